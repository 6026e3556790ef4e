//! Finds out from the first ops of an EDN or JSON text how its recorder departs from Jepsen's conventions. It may have its own
//! names for the key and the process, record no processes, or record no invocations.

use std::{collections::BTreeSet, iter, sync::Arc};

use super::{
    Caller, Clock, Field, Foreign, Kind, reader::Notation, records::Records, repair::Repair, short,
};
use crate::{Datum, edn};

/// The largest number of ops to look at.
const ENOUGH: usize = 1000;
/// The number of ops that show the unit of the times.
const TIMED: usize = 64;
/// Other names of the key, in lowercase and without punctuation.
pub(super) const KEYS: &[&str] = &[
    "key", "k", "keyid", "keyname", "obj", "object", "reg", "register", "resource", "var",
    "variable",
];
/// Other names of the process.
pub(super) const PROCESSES: &[&str] = &[
    "client",
    "clientid",
    "process",
    "processid",
    "proc",
    "session",
    "thread",
    "threadid",
    "worker",
    "workerid",
    "pid",
];
/// Parts of the names of fields that say when, where or how a call was made. Such a field is not the key.
const CIRCUMSTANCES: &[&str] = &[
    "attempt",
    "client",
    "consistency",
    "date",
    "endpoint",
    "host",
    "latency",
    "leader",
    "member",
    "node",
    "peer",
    "proc",
    "replica",
    "retry",
    "server",
    "term",
    "thread",
    "time",
    "version",
    "worker",
];

/// The ways in which a text departs from Jepsen's conventions.
#[derive(Default)]
pub(super) struct Layout {
    /// The name of the field that holds the key, if it is not `key`.
    pub(super) key: Option<Arc<str>>,
    /// The name of the field that holds the process, if it is not `process`.
    process: Option<Arc<str>>,
    /// The ignored fields that vary as a key would.
    pub(super) possible_keys: Vec<Arc<str>>,
    /// The repair that the ops need.
    pub(super) repair: Option<Repair>,
    /// What the first ops show of the times.
    pub(super) clock: Clock,
    /// Further notes for the user.
    pub(super) notes: Vec<String>,
}

impl Layout {
    /// Returns the layout of the text that begins with `head`.
    pub(super) fn of(head: &[u8], notation: &Notation) -> Self {
        let mut layout = Self::default();
        if !matches!(notation, Notation::Edn(_) | Notation::Json(_)) {
            return layout;
        }
        layout.clock = Clock::of(ops(head, notation).take(TIMED).map(|(op, _)| op));
        let mut ops = ops(head, notation).peekable();
        let Some((first, fields)) = ops.peek() else {
            return layout;
        };
        let named = fields.get("process").is_some();
        let has_no_other_key = !lacks_key(first) || ignored(fields).next().is_none();
        if named && first.kind == Kind::Invoke && has_no_other_key {
            return layout;
        }
        if !named {
            layout.process = ignored(fields)
                .find(|name| is_among(name, PROCESSES))
                .cloned();
        }
        let mut ops: Vec<(Foreign, Datum)> = ops.take(ENOUGH).collect();
        for (op, fields) in &mut ops {
            layout.rename(op, fields);
        }
        ops.retain(|(op, _)| op.caller.is_client());
        let named = layout.process.is_some()
            || ops
                .iter()
                .any(|(_, fields)| fields.get("process").is_some());
        let invokes = |(op, _): &(Foreign, Datum)| op.kind == Kind::Invoke;
        if !ops.iter().any(invokes) {
            layout.repair = Some(Repair::Invocations { named });
        } else {
            let overlap = ops.windows(2).any(|two| two.iter().all(invokes));
            layout.repair = (overlap && !named).then_some(Repair::Processes);
            ops.retain(invokes);
        }
        layout.find_key(&ops);
        layout
    }

    /// Returns the layout of records.
    pub(super) fn of_records(records: &Records) -> Self {
        let ops = records.ops.iter();
        let mut layout = Self {
            clock: Clock::of(ops.clone().take(TIMED).map(|(op, _)| op.clone())),
            notes: records.remarks.clone(),
            ..Self::default()
        };
        if let Some(unit) = records.unit {
            (layout.clock.unit, layout.clock.others) = (unit, Vec::new());
        }
        let calls = ops.filter(|(op, _)| op.kind == Kind::Invoke).take(ENOUGH);
        layout.find_key(&Vec::from_iter(calls.cloned()));
        layout
    }

    fn find_key(&mut self, calls: &[(Foreign, Datum)]) {
        let Some((_, first)) = calls.first() else {
            return;
        };
        if !calls.iter().all(|(op, _)| lacks_key(op)) {
            return;
        }
        for name in ignored(first) {
            let values = calls
                .iter()
                .map(|(_, fields)| fields.get(name).map(Datum::to_string));
            let Some(values) = values.collect::<Option<BTreeSet<String>>>() else {
                continue;
            };
            if is_among(name, KEYS) {
                self.key = Some(Arc::clone(name));
                self.possible_keys.clear();
                return;
            }
            let plain = plain(name);
            let describes = plain == "ts"
                || self.process.as_ref() == Some(name)
                || CIRCUMSTANCES.iter().any(|part| plain.contains(part));
            // A field that is different in every call identifies the call.
            if !describes && (2..calls.len()).contains(&values.len()) {
                self.possible_keys.push(Arc::clone(name));
            }
        }
    }

    /// Returns whether some field has an unusual name.
    pub(super) fn renames(&self) -> bool {
        self.key.is_some() || self.process.is_some()
    }

    /// Completes an op with those of its `fields` that have unusual names.
    pub(super) fn rename(&self, op: &mut Foreign, fields: &Datum) {
        let field = |name: &Option<Arc<str>>| fields.get(name.as_deref()?);
        if let Some(key) = field(&self.key).filter(|key| !key.is_nil()) {
            op.key = Some(key.clone());
        }
        if let Some(caller) = field(&self.process).and_then(Caller::of) {
            op.caller = caller;
        }
    }

    /// Describes the layout for the user.
    pub(super) fn remarks(&self) -> Vec<String> {
        let quoted = |name: &Arc<str>| short(&Datum::Text(Arc::clone(name)));
        let renamed = [(&self.key, "key"), (&self.process, "process")];
        let renamed = renamed.into_iter().filter_map(|(name, what)| {
            let name = quoted(name.as_ref()?);
            Some(format!(
                "assumed: the field {name} is the {what} of an operation"
            ))
        });
        let ignored = self.possible_keys.iter().map(|name| {
            let name = quoted(name);
            format!(
                "the field {name} is left out; if it is the key of an operation, rename it to \"key\""
            )
        });
        let repaired = self.repair.map(|repair| repair.remark().to_owned());
        let notes = self.notes.iter().cloned();
        notes
            .chain(renamed)
            .chain(ignored)
            .chain(repaired)
            .collect()
    }
}

/// Returns all fields of the op that is written in `text`; nil if they cannot be parsed.
pub(super) fn fields(text: &[u8], notation: &Notation) -> Datum {
    let parsed = match notation {
        Notation::Json(_) => serde_json::from_slice(text).ok(),
        _ => edn::parse(text).ok().flatten(),
    };
    match parsed {
        Some(Datum::Tagged(record)) => record.1,
        other => other.unwrap_or_default(),
    }
}

/// Returns the ops of the clients that are maps, each with all its fields. Stops at the first error.
fn ops(mut text: &[u8], notation: &Notation) -> impl Iterator<Item = (Foreign, Datum)> {
    let (mut notation, _) = notation.alike();
    let all = iter::from_fn(move || {
        loop {
            let step = notation.next(text, true, &mut None).ok()?;
            let (written, rest) = text.split_at(step.taken);
            text = rest;
            match step.op {
                Some(op) => return Some((op, fields(&written[step.begins..], &notation))),
                None if written.is_empty() => return None,
                None => {}
            }
        }
    });
    all.take(2 * ENOUGH)
        .filter(|(op, fields)| op.caller.is_client() && fields.as_map().is_some())
}

/// Returns the names of the ignored fields that hold an integer or a name.
fn ignored(fields: &Datum) -> impl Iterator<Item = &Arc<str>> {
    let entries = fields.as_map().unwrap_or_default().iter();
    entries
        .filter(|(_, value)| value.as_int().is_some() || value.as_name().is_some())
        .filter_map(|(name, _)| name.as_name())
        .filter(|name| Field::named(name.as_bytes()).is_none())
}

/// Returns whether an op has a key neither in the field `key` nor in its value.
fn lacks_key(op: &Foreign) -> bool {
    op.key.is_none()
        && match op.value.as_seq() {
            Some([_, to]) if op.f.as_deref() == Some("cas") => to.as_seq().is_none(),
            Some(_) => false,
            None => op.value.as_map().is_none(),
        }
}

fn plain(name: &str) -> String {
    name.replace(['-', '_'], "").to_ascii_lowercase()
}

fn is_among(name: &str, names: &[&str]) -> bool {
    names.contains(&plain(name).as_str())
}

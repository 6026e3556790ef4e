//! Reads histories as people record them, in JSON or CSV: one record for each call, with the times of its start and its end, or
//! two events for each call. The records become ops like those of Jepsen.

mod call;
mod events;
mod names;
mod objects;
mod table;

use std::{collections::BTreeMap, sync::Arc};

use self::{
    call::{Call, Values},
    names::{Columns, Role},
};
use super::{Caller, Foreign, ForeignError, Format, Kind, Place, Sniffed, Unit, short};
use crate::Datum;

/// The first number for a client's call that overlaps its previous one.
const OVERLAPPING: i64 = 4_000_000;

/// The way in which a text holds its records.
#[derive(Debug, Clone, Copy)]
pub(super) enum Form {
    /// JSON objects.
    Objects,
    /// Lines of CSV.
    Table(table::Header),
}

/// A record or an event, as it was written.
struct Row {
    place: Place,
    fields: Vec<(Arc<str>, Datum)>,
}

impl Row {
    /// Returns the value of a field; nil if there is none.
    fn get(&self, name: &str) -> &Datum {
        let found = self.fields.iter().find(|(known, _)| **known == *name);
        found.map_or(&Datum::Nil, |(_, value)| value)
    }

    fn wrong(&self, reason: String) -> ForeignError {
        super::convert::wrong(reason).at(self.place)
    }
}

/// The calls of a text.
pub(super) struct Records {
    /// The ops. If the calls have no keys, each comes with the fields that were not understood.
    pub(super) ops: Vec<(Foreign, Datum)>,
    /// Whether the ops must still be sorted by their times.
    pub(super) is_timed: bool,
    /// The unit that the names of the fields state.
    pub(super) unit: Option<Unit>,
    /// What the user should know about how the text was read.
    pub(super) remarks: Vec<String>,
}

impl Form {
    /// Returns the form of the text that begins with `head`, unless it is one of ops or of nothing known. `format` is what
    /// [`sniff`](super::sniff) takes it for.
    pub(super) fn of(head: &[u8], format: Option<Format>) -> Option<Self> {
        match format {
            Some(Format::Json | Format::Journal) => {
                objects::are_records(head).then_some(Self::Objects)
            }
            _ => table::Header::find(head)
                .filter(|header| header.is_complete || format.is_none())
                .map(Self::Table),
        }
    }

    /// Reads a whole text. If it `is_one_client`, calls that name no client belong together.
    pub(super) fn read(
        self,
        text: &[u8],
        is_one_client: bool,
    ) -> Result<(Sniffed, Records), ForeignError> {
        let mut remarks = Vec::new();
        let (notation, mut rows) = match self {
            Self::Objects => ("JSON", objects::rows(text)?),
            Self::Table(header) => {
                remarks.extend(header.remark());
                ("CSV", header.rows(text)?)
            }
        };
        if rows.is_empty() {
            return Err(ForeignError::Unrecognized("it has no records".to_owned()));
        }
        let paired = events::paired(&mut rows)?;
        let mut columns = Columns::of(rows.iter().flat_map(|row| &row.fields).map(|it| &it.0));
        columns.settle_type(&rows);
        columns.require()?;
        let values = Values::of(&rows, &columns);
        values.require(&rows, &columns)?;
        let calls = rows.into_iter().map(|row| Call::of(row, &columns, &values));
        let mut calls = calls.collect::<Result<Vec<_>, _>>()?;
        remarks.extend(columns.remarks(paired.is_some()));
        let is_named = is_one_client || columns.name(Role::Client).is_some();
        remarks.extend(assign_processes(&mut calls, is_named));
        remarks.extend(counts(&calls));
        let mut ops: Vec<_> = calls.into_iter().flat_map(Call::into_ops).collect();
        let is_timed = paired != Some(events::Clock::Lines);
        if !is_timed {
            ops.sort_by_key(|(op, _)| op.time);
            ops.iter_mut().for_each(|(op, _)| op.time = None);
        }
        let why = match paired {
            Some(_) => format!("{notation}: a start and a finish for each operation"),
            None => format!("{notation}: a record for each operation"),
        };
        let records = Records {
            ops,
            is_timed,
            unit: columns.unit()?,
            remarks,
        };
        let format = Format::Records;
        Ok((Sniffed { format, why }, records))
    }
}

/// Gives the calls processes that make one call at a time. A call that begins before or at the end of its client's previous one
/// gets another process, so that the two are concurrent. Only the owner of a lock keeps its process at a tie.
fn assign_processes(calls: &mut [Call], is_named: bool) -> Option<String> {
    calls.sort_by_key(|call| call.start);
    if !is_named {
        for (number, call) in (0..).zip(calls) {
            call.caller = Caller::Process(number);
        }
        return Some(
            "the records name no client, so each operation has a process of its own".into(),
        );
    }
    // For each client: its processes, each with the end of its last call.
    let mut processes: BTreeMap<Caller, Vec<(Caller, call::Time)>> = BTreeMap::new();
    let (mut next, mut moved) = (OVERLAPPING, 0);
    for call in calls.iter_mut().filter(|call| call.caller.is_client()) {
        let own = processes.entry(call.caller.clone()).or_default();
        let locks = matches!(&*call.f, "acquire" | "release");
        let is_free = |(_, end): &(_, _)| *end < call.start || locks && *end == call.start;
        let at = own.iter().position(is_free).unwrap_or_else(|| {
            let process = match own.is_empty() {
                true => call.caller.clone(),
                false => Caller::Process(next),
            };
            next += i64::from(!own.is_empty());
            own.push((process, call.end));
            own.len() - 1
        });
        own[at].1 = call.end;
        call.caller = own[at].0.clone();
        moved += usize::from(at > 0);
    }
    (moved > 0).then(|| {
        format!(
            "{moved} operations touch or overlap an earlier operation of their client; they count as concurrent with it, and their processes are numbered from {OVERLAPPING}"
        )
    })
}

/// Returns the remarks on calls that say little.
fn counts(calls: &[Call]) -> impl Iterator<Item = String> + use<> {
    let mut unknown = calls.iter().filter(|call| call.kind == Kind::Info);
    let unknown = unknown.next().map(|first| {
        let (count, line) = (1 + unknown.count(), first.place.line);
        let why = first.error.as_ref().map_or_else(String::new, short);
        format!(
            "{count} operations may or may not have taken effect, such as that in line {line}: {why}"
        )
    });
    let instant = |call: &&Call| call.kind == Kind::Ok && call.start == call.end;
    let instant = calls.iter().filter(instant).count();
    let coarse = (2 * instant > calls.len()).then(|| {
        format!("{instant} operations end at the time of their start; a finer clock would show more of their order")
    });
    unknown.into_iter().chain(coarse)
}

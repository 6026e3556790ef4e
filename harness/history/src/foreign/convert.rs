//! Converts histories from other test tools, such as Jepsen, into schism's typed histories. The input is a text that consists of
//! *ops*. Each op says that a call began, or how a call ended.
//!
//! Histories of other programs can be incomplete or ambiguous. This module handles them as follows, and [`Notes`] counts the
//! changes:
//! - Ops of the nemesis become faults, because it makes no calls. Any other caller that has a name instead of a
//!   number gets a process number.
//! - The order of events is the order of the text. If an index is missing or repeated, the event gets the next free one. If a
//!   time is missing or runs backwards, the event gets the time of the event before it. (In Jepsen's histories, times can run
//!   backwards, because an invocation records the time for which the call was scheduled.) However, the text is refused if its
//!   indices decrease, or if it has no indices and a call ended before a call that the lines put wholly before it. Its lines are then
//!   clearly out of order. Calls that overlap may record their completions in any order.
//! - The meaning of a completed read of nil depends on the program that wrote the history: see [`Nil`].

use std::{collections::BTreeMap, sync::Arc};

use serde_json::value::RawValue;

use super::{Caller, Foreign, ForeignError, Format, Kind, Place, answers::Answers, nemesis};
use crate::{
    Codec, Datum, Event, History, Index, Key, MALFORMED_ANSWER, Moment, Nanos, NodeId, Nodes,
    Operation, Outcome, Process, Reason, brief::brief, fault::FaultSpan, history::Pairing,
    stand_ins::identity,
};

/// The key of the register in a history that has only one register and no name for it.
pub(crate) const UNKEYED: Key = Key::Int(0);

/// The meaning of a completed read of nil.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nil {
    /// The result of the read is unknown, as in Knossos. Such a read is recorded as failed, because a failed read says nothing
    /// about the register either.
    Unknown,
    /// The register held nothing.
    Absent,
}

/// Facts about registers that the text does not state, and that are therefore assumed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Assumptions {
    /// The value that registers hold at first. Pass it to the checker with `Linearizable::starting_with`.
    pub initial: Option<i64>,
    /// The meaning of a read of nil.
    pub nil: Nil,
}

impl Assumptions {
    /// Returns the safe assumptions for a format. With them, the checker reports no violation for a correct register, whatever
    /// conventions the text follows.
    ///
    /// For EDN and JSON, the assumptions follow Knossos's examples: registers start at 0, and a read of nil has an unknown result.
    /// A register that really started empty passes, too, because its reads of nil are not checked. In Jepsen's logs, in Plume's
    /// format, in records and in schism's journal, nil means that the register held nothing.
    pub fn of(format: Format) -> Self {
        match format {
            Format::Edn | Format::Json => Self {
                initial: Some(0),
                nil: Nil::Unknown,
            },
            Format::Journal | Format::Log | Format::Plume | Format::Records => Self {
                initial: None,
                nil: Nil::Absent,
            },
        }
    }
}

/// The part of an op that holds its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Keys {
    /// The keys are in a field of their own, or missing.
    InField,
    /// The keys are in the values, `[key value]`, as in `jepsen.independent`.
    InValue,
}

/// A history, and the changes that were needed to import it.
#[derive(Debug)]
pub struct Imported<O: Operation> {
    /// The history.
    pub history: History<O>,
    /// The changes.
    pub notes: Notes,
    /// The faults of the nemesis. In a history without times, their times are the indices of the next events.
    pub faults: Vec<FaultSpan>,
}

/// The changes that were needed to import a text. Each field counts the affected ops.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Notes {
    /// Ops of the nemesis, which injects faults. They are no calls.
    pub of_others: u64,
    /// Reads of nil whose result is unknown.
    pub nil_reads: u64,
    /// Ops that got a new index.
    pub renumbered: u64,
    /// Ops whose time was missing or ran backwards.
    pub retimed: u64,
    /// Calls that a process made after a call with an unknown outcome. They are recorded as calls of a new process.
    pub resumed: u64,
    /// Calls that began, by their time, before the end of a call on an earlier line.
    pub began_earlier: u64,
    /// Calls that ended, by their time, before the beginning of a call on an earlier line.
    pub ended_earlier: u64,
    /// Processes that have a name instead of a number.
    pub named: u64,
}

/// Converts ops to a history, using the [`Codec`] of the operation type `O`. The codec receives the function, the key and the value
/// in the form that schism's journal uses. The value of a successful call may repeat the call's argument, as in Jepsen's histories.
pub fn history<O: Codec>(
    ops: impl IntoIterator<Item = Result<Foreign, ForeignError>>,
    keys: Keys,
) -> Result<Imported<O>, ForeignError> {
    converted(ops, keys, Answers::default())
}

/// Does the same as [`history`], but records a call whose result cannot be decoded as a [wrong answer](crate::WRONG_ANSWER), if the
/// other results show that the text has the expected form.
pub fn history_with_wrong_answers<O: Codec>(
    ops: impl IntoIterator<Item = Result<Foreign, ForeignError>>,
    keys: Keys,
) -> Result<Imported<O>, ForeignError> {
    converted(ops, keys, Answers::blaming())
}

fn converted<O: Codec>(
    ops: impl IntoIterator<Item = Result<Foreign, ForeignError>>,
    keys: Keys,
    mut answers: Answers,
) -> Result<Imported<O>, ForeignError> {
    let mut builder = Builder::default();
    for op in ops {
        let op = op?;
        let Some(process) = builder.process(&op)? else {
            continue;
        };
        let f = op.f.as_deref().unwrap_or_default();
        let (key, value) = match (&op.key, keys, op.keyed()) {
            (None, Keys::InValue, Some((key, value))) if O::takes_key(f) => (Some(key), value),
            (key, ..) => (key.as_ref(), &op.value),
        };
        let json = || match value {
            Datum::Nil => None,
            value if O::takes_any_integer() => RawValue::from_string(value.to_exact_json()).ok(),
            value => Some(RawValue::from_string(value.to_json()).expect("valid JSON")),
        };
        let moment = match op.kind {
            Kind::Invoke => {
                let call = O::decode_call(f, key.map(key_of), json().as_deref());
                Moment::Invoke(call.map_err(|reason| op.wrong(reason))?)
            }
            Kind::Ok => Moment::Complete(match builder.pairing.open(process) {
                Some(call) => {
                    let returned = O::decode_repeating(call, json().as_deref());
                    answers.outcome::<O>(&op, value.is_nil(), returned)?
                }
                None => orphan(),
            }),
            Kind::Fail => Moment::Complete(Outcome::Fail(reason(op.error.as_ref()))),
            Kind::Info => Moment::Complete(Outcome::Info(reason(op.error.as_ref()))),
        };
        builder.push(&op, process, moment)?;
    }
    answers.finish()?;
    Ok(builder.finish())
}

impl Foreign {
    pub(super) fn wrong(&self, reason: String) -> ForeignError {
        wrong(reason).at(self.place)
    }

    fn stamp(&self) -> Stamp<'_> {
        Stamp {
            kind: self.kind,
            index: self.index,
            time: self.time,
            // If the op names no node, and its caller has a name instead of a number, use that name as the node's name.
            node: self.node.as_ref().or(match &self.caller {
                Caller::Other(name) => Some(name),
                Caller::Process(_) => None,
            }),
        }
    }
}

/// The fields of an op apart from its argument or result.
pub(super) struct Stamp<'a> {
    pub(super) kind: Kind,
    pub(super) index: Option<i64>,
    pub(super) time: Option<i64>,
    pub(super) node: Option<&'a Arc<str>>,
}

/// Returns an error without its place in the text. The caller adds the place.
pub(super) fn wrong(reason: String) -> ForeignError {
    ForeignError::Wrong {
        place: Place::default(),
        reason: brief(reason),
    }
}

impl ForeignError {
    /// Returns the same error for the file with this number among [joined](super::join) ones.
    #[must_use]
    pub(super) fn in_file(mut self, file: u32) -> Self {
        if let Self::Wrong { place, .. } | Self::Malformed { place, .. } = &mut self {
            place.file = file;
        }
        self
    }

    /// Returns the same error with this place.
    pub(super) fn at(mut self, at: Place) -> Self {
        if let Self::Wrong { place, .. } | Self::Malformed { place, .. } = &mut self {
            *place = at;
        }
        self
    }
}

/// Returns an outcome for a completion that has no matching invocation. Such a completion is refused later, so any outcome will
/// do.
pub(super) fn orphan<R>() -> Outcome<R> {
    Outcome::Fail(Reason::new("orphan"))
}

pub(super) struct Builder<O: Operation> {
    pairing: Pairing<O>,
    pub(super) notes: Notes,
    last: Option<(u32, u64)>,
    nodes: Vec<Arc<str>>,
    /// The processes that have names instead of numbers.
    named: Vec<Arc<str>>,
    /// For each process that had a call with an unknown outcome: the number under which it continues.
    resumed: BTreeMap<Process, Process>,
    /// The most recent index that was read from the text, before any renumbering.
    written: Option<i64>,
    /// The latest time of a completion, as written in the text.
    completed: Option<i64>,
    /// The latest time of an invocation, as written in the text.
    invoked: Option<i64>,
    /// A cache of the failure reasons that have an error class and no detail. Each is stored once.
    reasons: Vec<Reason>,
    /// The ops of the nemesis, each with the index and the time of the event before it.
    nemesis: Vec<(Option<(u32, u64)>, Foreign)>,
}

/// The first process number for callers that have a name instead of a number.
const NAMED: u32 = 1_000_000;
/// The first process number for processes that continue after a call with an unknown outcome.
const RESUMED: u32 = 2_000_000;

impl<O: Operation> Default for Builder<O> {
    fn default() -> Self {
        Self {
            pairing: Pairing::default(),
            notes: Notes::default(),
            last: None,
            nodes: Vec::new(),
            named: Vec::new(),
            resumed: BTreeMap::new(),
            written: None,
            completed: None,
            invoked: None,
            reasons: Vec::new(),
            nemesis: Vec::new(),
        }
    }
}

impl<O: Operation> Builder<O> {
    /// Returns the open call of a process.
    pub(super) fn open(&self, process: Process) -> Option<&O::Call> {
        self.pairing.open(process)
    }

    /// Returns the process of an op. If the op belongs to the nemesis, keeps it and returns `None`.
    pub(super) fn process(&mut self, op: &Foreign) -> Result<Option<Process>, ForeignError> {
        let Some(process) = self.called(op)? else {
            return Ok(None);
        };
        Ok(Some(self.going_on(process, op.kind)))
    }

    /// Returns the process number under which the next op of `process` is recorded. `kind` is the type of that op. The number
    /// changes when the process begins a call after a call with an unknown outcome.
    pub(super) fn going_on(&mut self, process: Process, kind: Kind) -> Process {
        let known = self.resumed.get(&process).copied().unwrap_or(process);
        if kind != Kind::Invoke || !self.pairing.ended(known) {
            return known;
        }
        // The call with the unknown outcome may still take effect, and a process has only one call at a time. The next call
        // therefore belongs to a new process.
        let next = Process(RESUMED + self.notes.resumed as u32);
        self.notes.resumed += 1;
        self.resumed.insert(process, next);
        next
    }

    fn called(&mut self, op: &Foreign) -> Result<Option<Process>, ForeignError> {
        match &op.caller {
            Caller::Process(n) => match u32::try_from(*n) {
                Ok(n) => Ok(Some(Process(n))),
                Err(_) => Err(op.wrong(format!("process {n} is not between 0 and {}", u32::MAX))),
            },
            Caller::Other(name) if op.caller.is_client() => {
                let known = self.named.iter().position(|known| known == name);
                let at = known.unwrap_or_else(|| {
                    self.named.push(Arc::clone(name));
                    self.notes.named += 1;
                    self.named.len() - 1
                });
                Ok(Some(Process(NAMED + at as u32)))
            }
            Caller::Other(_) => {
                self.notes.of_others += 1;
                self.nemesis.push((self.last, op.clone()));
                Ok(None)
            }
        }
    }

    /// Returns the completion of a call that failed, or whose outcome is unknown.
    pub(super) fn failed(&mut self, kind: Kind, class: Option<&str>) -> Moment<O> {
        let reason = self.reason(class);
        Moment::Complete(match kind {
            Kind::Info => Outcome::Info(reason),
            _ => Outcome::Fail(reason),
        })
    }

    /// Returns the failure reason for this error class, from the cache if possible.
    fn reason(&mut self, class: Option<&str>) -> Reason {
        /// The largest number of reasons that are stored. Without a limit, there could be very many, because some systems put
        /// values into the classes of their errors.
        const REMEMBERED: usize = 32;
        let class = class.unwrap_or("unknown");
        if let Some(known) = self.reasons.iter().find(|known| known.class() == class) {
            return known.clone();
        }
        let reason = Reason::new(class);
        if self.reasons.len() < REMEMBERED {
            self.reasons.push(reason.clone());
        }
        reason
    }

    pub(super) fn push(
        &mut self,
        op: &Foreign,
        process: Process,
        moment: Moment<O>,
    ) -> Result<(), ForeignError> {
        // The mark may be on either op of a call. The call is open before its completion, and after its invocation.
        if op.is_final() {
            self.pairing.mark_final(process);
        }
        let added = self.add(&op.stamp(), process, moment);
        if op.is_final() {
            self.pairing.mark_final(process);
        }
        added.map_err(|error| error.at(op.place))
    }

    /// Adds the next event. If this returns an error, the caller must add the op's place in the text to the error.
    pub(super) fn add(
        &mut self,
        op: &Stamp<'_>,
        process: Process,
        moment: Moment<O>,
    ) -> Result<(), ForeignError> {
        self.in_order(op, process)?;
        let written = op.index.and_then(|n| u32::try_from(n).ok());
        let index = match (written, self.last) {
            (Some(index), None) => index,
            (Some(index), Some((last, _))) if index > last => index,
            (_, last) => {
                self.notes.renumbered += 1;
                let next = last.map_or(Some(0), |(last, _)| last.checked_add(1));
                next.ok_or_else(|| wrong("there is no index left for this event".to_owned()))?
            }
        };
        let written = op.time.and_then(|n| u64::try_from(n).ok());
        let before = self.last.map_or(0, |(_, time)| time);
        let time = match written {
            Some(time) if time >= before => time,
            _ => {
                self.notes.retimed += 1;
                before
            }
        };
        self.last = Some((index, time));
        let event = Event {
            index: Index(index),
            time: Nanos(time),
            process,
            node: op.node.map(|name| self.node(name)).transpose()?,
            moment,
        };
        let pushed = self.pairing.push(event);
        pushed.map_err(|malformed| ForeignError::Malformed {
            place: Place::default(),
            malformed,
        })
    }

    /// Refuses a text whose lines are clearly not in the order of the events, and counts the times that contradict the lines.
    fn in_order(&mut self, op: &Stamp<'_>, process: Process) -> Result<(), ForeignError> {
        let index = op.index.filter(|index| *index >= 0);
        if let Some(index) = index
            && let Some(last) = self.written.replace(index).filter(|last| *last > index)
        {
            return Err(wrong(format!(
                "this line has index {index}, but an earlier line has {last}: if one counter gave all indices, sort the lines by index; if each client had its own, give --order times"
            )));
        }
        let Some(time) = op.time.filter(|time| *time >= 0) else {
            return Ok(());
        };
        if op.kind == Kind::Invoke {
            self.notes.began_earlier += u64::from(Some(time) < self.completed);
            self.invoked = self.invoked.max(Some(time));
            return Ok(());
        }
        self.notes.ended_earlier += u64::from(Some(time) < self.invoked);
        self.completed = self.completed.max(Some(time));
        // A thread reads the clock before it writes its line, so another thread can write a later time first. But a call cannot
        // end before a time that was written above its invocation.
        let before = |began: Nanos| time.unsigned_abs() < began.0;
        if index.is_none()
            && Some(time) < self.completed
            && self.pairing.began(process).is_some_and(before)
        {
            return Err(wrong(
                "this operation ended before an operation that the lines put wholly before it: if one clock gave all times, give --order times to sort by them; if the lines are in order, give --order lines".to_owned(),
            ));
        }
        Ok(())
    }

    fn node(&mut self, name: &Arc<str>) -> Result<NodeId, ForeignError> {
        let known = self.nodes.iter().position(|node| node == name);
        let at = known.unwrap_or_else(|| {
            self.nodes.push(Arc::clone(name));
            self.nodes.len() - 1
        });
        match u16::try_from(at) {
            Ok(at) => Ok(NodeId(at)),
            Err(_) => Err(wrong("more than 65536 nodes".to_owned())),
        }
    }

    pub(super) fn finish(self) -> Imported<O> {
        let is_timed = self.last.is_some_and(|(_, time)| time > 0);
        let ops = self.nemesis.into_iter().map(|(before, op)| {
            let written = op.time.and_then(|time| u64::try_from(time).ok());
            let at = match is_timed {
                true => written.or(before.map(|it| it.1)),
                false => before.map(|it| u64::from(it.0) + 1),
            };
            (Nanos(at.unwrap_or(0)), op)
        });
        Imported {
            faults: nemesis::faults(&Vec::from_iter(ops)),
            history: self.pairing.finish(Nodes::new(self.nodes)),
            notes: self.notes,
        }
    }
}

/// Converts a key. Numbers and strings stay as they are. Anything else becomes its text, so that `:x` and `"x"` remain different.
/// Equal maps get equal texts.
pub(super) fn key_of(datum: &Datum) -> Key {
    match datum {
        Datum::Int(n) => Key::Int(*n),
        Datum::Text(name) => Key::Text(Arc::clone(name)),
        other => Key::Text(identity(other).into()),
    }
}

/// Converts an error to a reason. The error is `:class`, `[:class "detail"]`, a text, or anything else.
pub(super) fn reason(error: Option<&Datum>) -> Reason {
    let Some(error) = error else {
        return Reason::new("unknown");
    };
    if let Some(class) = error.as_name() {
        // Maelstrom has no class for this error. It records the message of an exception.
        if class.starts_with("indeterminate: Malformed RPC response") {
            let answer = class
                .split_once("instead received")
                .map_or(&**class, |(_, rest)| rest);
            let words = Vec::from_iter(answer.split_whitespace());
            return Reason::with_detail(MALFORMED_ANSWER, &brief(words.join(" ")));
        }
        return Reason::new(class);
    }
    match error.as_seq() {
        Some([class, details @ ..]) if class.as_name().is_some() => {
            let class = class.as_name().expect("checked by the match guard");
            let details: Vec<String> = details.iter().map(detail).collect();
            Reason::with_detail(class, &details.join(" "))
        }
        _ => Reason::with_detail("error", &error.to_string()),
    }
}

fn detail(datum: &Datum) -> String {
    match datum {
        Datum::Text(text) => text.to_string(),
        other => other.to_string(),
    }
}

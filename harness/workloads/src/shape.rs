//! Looks at the beginning of a history to find out which workload it belongs to.

mod registers;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
};

use history::{
    Datum,
    foreign::{self, Caller, Foreign, Keys, Kind},
};

use self::registers::Signs;
pub(crate) use self::registers::steps;
use crate::{Error, reading};

/// The number of ops (lines of a history) to look at. If they leave the workload open, as many again are looked at, and so on.
const ENOUGH: usize = 5000;
/// The number of elements at the start of a list that are searched for duplicates.
const LONG: usize = 32;

/// A summary of the first ops of a history.
#[derive(Debug, Clone, Default)]
pub struct Shape {
    functions: BTreeSet<Arc<str>>,
    steps: BTreeSet<Arc<str>>,
    seen: BTreeSet<Seen>,
    /// The kind of value that most reads returned.
    mostly: Option<Seen>,
    asked: Values,
    answered: Values,
    reads_name_keys: bool,
    lists: Lists,
    callers: BTreeSet<i64>,
    signs: Signs,
    halves: Halves,
}

/// What the halves of pairs show about keys.
#[derive(Debug, Clone, Default)]
struct Halves {
    /// The first half of each process's latest call.
    asked: BTreeMap<Caller, Datum>,
    /// Whether some call has no key in its value, or an answer has another key than its call.
    stray: bool,
    /// Whether some call has the value `[key nil]`.
    by_key: bool,
}

impl Halves {
    fn look(&mut self, op: &Foreign) {
        match (op.kind, op.keyed().filter(|_| op.key.is_none())) {
            (Kind::Invoke, Some((key, value))) => {
                self.by_key |= value.is_nil();
                self.asked.insert(op.caller.clone(), key.clone());
            }
            (Kind::Invoke, None) => self.stray = true,
            (Kind::Ok, Some((key, _))) => self.stray |= self.asked.get(&op.caller) != Some(key),
            _ => {}
        }
    }
}

/// A summary of the lists that reads return.
#[derive(Debug, Clone, Copy, Default)]
struct Lists {
    /// Whether some list contains an element twice.
    repeat: bool,
    /// Whether some list is not empty.
    hold: bool,
}

/// Whether some values are pairs, and whether some values are not pairs.
#[derive(Debug, Clone, Copy, Default)]
struct Values {
    pairs: bool,
    others: bool,
}

/// Whether values are pairs of a key and a value, as in `jepsen.independent`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Keyed {
    Yes,
    No,
    /// The values of calls are pairs, but the values of answers are not.
    Contradictory,
}

/// The kind of value that a read returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Seen {
    Scalar,
    List,
    ListOfMaps,
    Map,
}

impl Shape {
    /// Returns the shape of a history file in any supported format.
    pub fn of(path: &Path) -> Result<Self, Error> {
        Self::read(path, Self::is_open)
    }

    /// Returns the shape of the first ops alone. They are enough to tell where the keys are.
    pub(crate) fn of_head(path: &Path) -> Result<Self, Error> {
        Self::read(path, |_, _| false)
    }

    fn read(path: &Path, goes_on: fn(&Self, bool) -> bool) -> Result<Self, Error> {
        let mut shape = Self::default();
        let Some((sniffed, ops)) = reading::ops_of(path)? else {
            return Ok(shape);
        };
        let mut reads = Vec::new();
        for (count, op) in ops.enumerate() {
            if count >= ENOUGH && count.is_multiple_of(ENOUGH) {
                // A read of an empty register under a key says nothing.
                reads.retain(|read: &Datum| !matches!(read.as_seq(), Some([_, Datum::Nil])));
                if !goes_on(&shape, !reads.is_empty()) {
                    break;
                }
                // Only the kinds of values matter.
                reads.truncate(ENOUGH);
            }
            let op = match op {
                Ok(op) => op,
                // Stop here, and use the ops read so far. When the whole file is read later, the reader will report this error or
                // note that the last line is incomplete.
                Err(_) if sniffed.format == foreign::Format::Journal && !shape.asks_nothing() => {
                    break;
                }
                Err(_) if !shape.asks_nothing() && !goes_on(&shape, !reads.is_empty()) => break,
                Err(e) => return Err(reading::complaint(path, e)),
            };
            if op.caller.is_client() && !is_inspection(&op) {
                shape.look(&op, &mut reads);
                shape.signs.look(&op);
                shape.halves.look(&op);
            }
        }
        let keyed = shape.keyed() == Keyed::Yes;
        let mut counts: BTreeMap<Seen, usize> = BTreeMap::new();
        for value in reads {
            let value = match value.as_seq() {
                Some([_, value]) if keyed => value,
                _ => &value,
            };
            if let Some(seen) = seen(value) {
                *counts.entry(seen).or_default() += 1;
            }
            let list = value.as_set().unwrap_or_default();
            shape.lists.hold |= !list.is_empty();
            let twice = |(at, element): (usize, &Datum)| list[..at].contains(element);
            shape.lists.repeat |= list.iter().take(LONG).enumerate().any(twice);
        }
        shape.seen.extend(counts.keys());
        shape.mostly = counts.keys().rev().max_by_key(|seen| counts[seen]).copied();
        Ok(shape)
    }

    /// Returns the shape without the reads whose kind of value differs from that of most reads. Those may be wrong answers.
    #[must_use]
    pub fn of_most_reads(&self) -> Self {
        Self {
            seen: self.mostly.into_iter().collect(),
            ..self.clone()
        }
    }

    /// Returns whether all calls only read.
    pub fn only_reads(&self) -> bool {
        match self.only(&["txn"]) {
            true => self.steps.iter().map(|step| &**step).eq(["r"]),
            false => self.only(&["read"]),
        }
    }

    /// Returns whether later ops could change the workload. For example, Jepsen's set test reads only at its end, and until then it
    /// looks like a counter. `read` says whether a read has returned a value.
    fn is_open(&self, read: bool) -> bool {
        let changes = ["add", "insert", "write"].iter().any(|f| self.has(f));
        self.asks_nothing() || self.only_reads() || changes && !read && self.steps.is_empty()
    }

    /// Returns the name of a workload or model, if the values show it and the names of the functions would mislead.
    pub fn shown(&self) -> Option<&'static str> {
        let stores = self.has("get") || self.has("put");
        if self.versioned().is_some() && self.is_among(&["read", "write", "cas"]) {
            Some("versioned-register")
        } else if stores && self.is_among(&["get", "put", "write", "cas"]) {
            // The model `kv-append` takes the histories that only get and put strings.
            let more = self.signs.puts_no_text() || self.has("write") || self.has("cas");
            more.then_some("register")
        } else if self.is_among(&["txn", "read", "write"]) {
            self.signs.of_steps()
        } else {
            None
        }
    }

    /// Returns where the keys are, if the values have versions.
    pub(crate) fn versioned(&self) -> Option<Keys> {
        self.signs.versioned()
    }

    fn look(&mut self, op: &Foreign, reads: &mut Vec<Datum>) {
        self.callers.insert(match op.caller {
            Caller::Process(number) => number,
            Caller::Other(_) => -1,
        });
        let steps = op.value.as_seq().filter(|steps| {
            !steps.is_empty()
                && steps.iter().all(|step| {
                    let name = step.as_seq().and_then(|s| s.first()?.as_name());
                    name.is_some_and(|n| ["r", "w", "append", "send", "poll"].contains(&&**n))
                })
        });
        let f = match (&op.f, steps) {
            (None, Some(_)) => Arc::from("txn"),
            (None, None) => return,
            // A delete counts as a write that leaves no value.
            (Some(f), _) if ["delete", "set"].contains(&&**f) => Arc::from("write"),
            (Some(f), _) => Arc::clone(f),
        };
        if let Some(steps) = steps.filter(|_| &*f == "txn") {
            let names = steps.iter().filter_map(|s| s.as_seq()?.first()?.as_name());
            self.steps.extend(names.cloned());
        } else if matches!(op.kind, Kind::Invoke | Kind::Ok) && !op.value.is_nil() {
            let is_pair = match op.value.as_seq() {
                // The value of a cas is always a pair: `[old new]` without a key, and `[key [old new]]` with a key. So only the
                // second part shows whether there is a key.
                Some([_, value]) if &*f == "cas" => value.as_seq().is_some(),
                Some([_, _]) => true,
                _ => false,
            };
            let values = match op.kind {
                Kind::Invoke => &mut self.asked,
                _ => &mut self.answered,
            };
            values.pairs |= is_pair;
            values.others |= !is_pair;
            match op.kind {
                Kind::Ok if &*f == "read" => reads.push(op.value.clone()),
                // In a history of key-value pairs, a read is invoked with `[key nil]`. That does not count as a list of keys to
                // read, so check that the last element is not nil.
                Kind::Invoke if &*f == "read" => {
                    let last = op.value.as_seq().and_then(|keys| keys.last());
                    self.reads_name_keys |= last.is_some_and(|key| !key.is_nil());
                }
                _ => {}
            }
        }
        self.functions.insert(f);
    }

    /// Returns whether values are pairs of a key and a value.
    pub(crate) fn keyed(&self) -> Keyed {
        match (self.asked, self.answered.others) {
            (
                Values {
                    pairs: true,
                    others: false,
                },
                false,
            ) => Keyed::Yes,
            (
                Values {
                    pairs: true,
                    others: false,
                },
                true,
            ) => Keyed::Contradictory,
            _ => Keyed::No,
        }
    }

    /// Returns whether the value of every call is a pair, and every answer that is a pair has the same first half.
    pub(crate) fn keeps_keys(&self) -> bool {
        !self.halves.stray
    }

    /// Returns whether some call has the value `[key nil]`, as a read has in `jepsen.independent`.
    pub(crate) fn asks_by_key(&self) -> bool {
        self.halves.by_key
    }

    /// Returns whether no client made a call.
    pub fn asks_nothing(&self) -> bool {
        self.functions.is_empty()
    }

    /// Returns whether all functions of the calls are among `functions`.
    pub fn is_among(&self, functions: &[&str]) -> bool {
        !self.functions.is_empty() && self.functions.iter().all(|f| functions.contains(&&**f))
    }

    /// Returns whether the functions of the calls are exactly `functions`, which must be in alphabetical order.
    pub fn only(&self, functions: &[&str]) -> bool {
        self.functions
            .iter()
            .map(|f| &**f)
            .eq(functions.iter().copied())
    }

    /// Returns whether some call has this function.
    pub fn has(&self, function: &str) -> bool {
        self.functions.contains(function)
    }

    /// Returns whether some transaction has a step with this name: `r`, `w` or `append`.
    pub(crate) fn step(&self, name: &str) -> bool {
        self.steps.contains(name)
    }

    /// Returns whether process 0 made all calls. This is also true for a history that names no processes, because a call without
    /// a process is assigned to process 0.
    pub(crate) fn is_of_one_process(&self) -> bool {
        self.callers.iter().eq([&0])
    }

    /// Returns whether no read returned a value.
    pub fn reads_nothing(&self) -> bool {
        self.seen.is_empty()
    }

    /// Returns whether reads return lists and no other kind of value. A list of maps counts as another kind.
    pub(crate) fn reads_lists(&self) -> bool {
        self.seen.iter().eq([&Seen::List])
    }

    /// Returns whether reads return sets, which are lists without duplicates. At least one list must have an element, and the
    /// reads must not name keys.
    pub(crate) fn reads_sets(&self) -> bool {
        self.reads_lists() && !self.reads_name_keys && self.lists.hold && !self.lists.repeat
    }

    /// Returns whether some read returns a list of maps.
    pub(crate) fn reads_lists_of_maps(&self) -> bool {
        self.seen.contains(&Seen::ListOfMaps) && !self.reads_only_scalars()
    }

    /// Returns whether some read is invoked with a list of the keys to read.
    pub(crate) fn reads_name_keys(&self) -> bool {
        self.reads_name_keys
    }

    /// Returns whether reads return maps and no other kind of value.
    pub(crate) fn reads_maps(&self) -> bool {
        self.seen.iter().eq([&Seen::Map])
    }

    /// Returns whether reads return single values and no other kind of value.
    pub(crate) fn reads_only_scalars(&self) -> bool {
        self.seen.iter().eq([&Seen::Scalar])
    }

    /// Describes the shape in words: `the functions add, read, where reads see lists`.
    pub fn why(&self) -> String {
        let list = |names: &BTreeSet<Arc<str>>| {
            let quoted: Vec<String> = names.iter().map(|n| reading::brief(n, 40)).collect();
            quoted.join(", ")
        };
        if self.functions.is_empty() {
            return "no client operations".to_owned();
        }
        let mut why = format!("the functions {}", list(&self.functions));
        if !self.steps.is_empty() {
            why.push_str(&format!(" with the steps {}", list(&self.steps)));
        }
        let seen: Vec<&str> = self
            .seen
            .iter()
            .map(|seen| match seen {
                Seen::Scalar => "single values",
                Seen::List => "lists",
                Seen::ListOfMaps => "lists of maps",
                Seen::Map => "maps",
            })
            .collect();
        if !seen.is_empty() {
            why.push_str(&format!(", where reads see {}", seen.join(" and ")));
        }
        why
    }
}

/// Returns whether an op does nothing but inspect the system, as in Jepsen's tests of Kafka. Such ops are information for people
/// who read the history. No checker judges them.
pub(crate) fn is_inspection(op: &Foreign) -> bool {
    op.f.as_deref() == Some("debug-topic-partitions")
}

fn seen(value: &Datum) -> Option<Seen> {
    if value.is_nil() {
        None
    } else if value.as_map().is_some() {
        Some(Seen::Map)
    } else if let Some(elements) = value.as_seq().or(value.as_set()) {
        let maps = elements
            .first()
            .is_some_and(|first| first.as_map().is_some());
        Some(if maps { Seen::ListOfMaps } else { Seen::List })
    } else {
        Some(Seen::Scalar)
    }
}

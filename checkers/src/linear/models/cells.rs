//! The model of registers and lists that transactions read and write together. It extends the multi-register model of Knossos
//! (Jepsen's checker) with append-only lists. For transactions, linearizable means strictly serializable.
//!
//! Two keys are connected if one transaction uses both. Keys that are connected, directly or through other keys, are judged
//! together as one object. Keys that are not connected to each other are judged separately.

use std::collections::BTreeMap;

use history::{Key, Operation, Seen, Span, StandIns, Txn, TxnCall, TxnOp, TxnReturn};

use super::shared::Shared;
use crate::linear::{
    Calls, Effect, Forget, Marks, Model, Names, Object, Problem, once, prepare::FastMap,
};

/// The content of each key. A key can be a register and a list at the same time, and a read says which of the two it saw. A write of
/// [`StandIns::NIL`] deletes a register.
///
/// A witness is a set of calls that proves a violation. A transaction T may be removed from a witness if no other remaining
/// transaction saw any value that T wrote or appended. To see why, take a legal order of all transactions. Appended values stay
/// in a list forever. Since nobody saw T's values, no other transaction reads the list after T's appends. Likewise, a register
/// that T wrote is overwritten before another transaction reads it. So all other reads return the same values without T, and the
/// order stays legal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Cells {
    initial: Option<i64>,
    registers: BTreeMap<Key, i64>,
    lists: BTreeMap<Key, List>,
    prefixes: Option<Prefixes>,
}

/// A list that is not empty.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum List {
    Whole(Vec<i64>),
    /// Its number among the [`Prefixes`]. All lists that no read will ever see are equal, and have none.
    Prefix(Option<u32>),
}

/// The prefixes of all lists that were read, as a trie whose root is 0.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Prefixes(Shared<FastMap<(u32, i64), u32>>);

impl Prefixes {
    fn extended(&self, prefix: u32, value: i64) -> Option<u32> {
        self.0.get(&(prefix, value)).copied()
    }
}

impl Cells {
    fn has(&self, key: &Key, seen: &Seen<'_>) -> bool {
        let value = self.registers.get(key).copied().or(self.initial);
        match (seen, self.lists.get(key), &self.prefixes) {
            (Seen::Nothing, list, _) => value.is_none_or(|v| v == StandIns::NIL) && list.is_none(),
            (Seen::Value(v), ..) => value == Some(*v),
            (Seen::List(seen), None, _) => seen.is_empty(),
            (Seen::List(seen), Some(List::Whole(list)), _) => list == seen,
            (Seen::List(seen), Some(List::Prefix(Some(number))), Some(all)) => {
                seen.iter().try_fold(0, |at, v| all.extended(at, *v)) == Some(*number)
            }
            (Seen::List(_), Some(List::Prefix(_)), _) => false,
        }
    }

    fn append(&mut self, key: &Key, value: i64) {
        let empty = match self.prefixes {
            Some(_) => List::Prefix(Some(0)),
            None => List::Whole(Vec::new()),
        };
        match self.lists.entry(key.clone()).or_insert(empty) {
            List::Whole(list) => list.push(value),
            List::Prefix(number) => {
                *number = number.and_then(|it| self.prefixes.as_ref()?.extended(it, value));
            }
        }
    }
}

impl Model for Cells {
    type Op = Txn;

    fn step(&self, call: &TxnCall, ret: Option<&TxnReturn>) -> Option<Self> {
        let mut next = self.clone();
        let mut reads = ret.map(TxnReturn::reads);
        for step in &call.0 {
            match step.op {
                TxnOp::Append(v) => next.append(&step.key, v),
                TxnOp::Write(v) => {
                    next.registers.insert(step.key.clone(), v);
                }
                TxnOp::Read => {
                    let seen = reads.as_mut().and_then(Iterator::next);
                    if seen.is_some_and(|seen| !next.has(&step.key, &seen)) {
                        return None;
                    }
                }
            }
        }
        Some(next)
    }

    fn foreseeing<'a>(self, answers: impl Iterator<Item = &'a TxnReturn>) -> Self {
        let mut trie = FastMap::default();
        for seen in answers.flat_map(TxnReturn::reads) {
            let Seen::List(list) = seen else { continue };
            let mut at = 0;
            for value in list {
                let new = trie.len() as u32 + 1;
                at = *trie.entry((at, *value)).or_insert(new);
            }
        }
        Self {
            prefixes: Some(Prefixes(Shared::new(trie))),
            ..self
        }
    }

    /// A key is forgotten after its last read.
    fn forgetting(problem: &Problem<Self>) -> Option<Forget<Self>> {
        let mut last_reads = FastMap::<Key, u32>::default();
        for (call, _, end) in problem.calls().filter(|it| it.1.is_some()) {
            for step in call.0.iter().filter(|it| it.op == TxnOp::Read) {
                let last = last_reads.entry(step.key.clone()).or_default();
                *last = end.max(*last);
            }
        }
        Some(Box::new(move |state, time| {
            let is_read = |key: &Key| last_reads.get(key).is_some_and(|last| *last > time);
            let mut keys = state.registers.keys().chain(state.lists.keys());
            let mut smaller = (!keys.all(is_read)).then(|| state.clone())?;
            smaller.registers.retain(|key, _| is_read(key));
            smaller.lists.retain(|key, _| is_read(key));
            Some(smaller)
        }))
    }

    fn effect(call: &TxnCall) -> Effect {
        match call.0.iter().all(|step| step.op == TxnOp::Read) {
            true => Effect::Observes,
            false => Effect::Updates,
        }
    }
}

impl Object for Cells {
    const NAME: &'static str = "multi-register";
    type Recorded = Txn;

    fn initially(value: Option<i64>) -> Self {
        Self {
            initial: value,
            ..Self::default()
        }
    }

    fn asked(span: &Span<Txn>, _: usize) -> Calls<Self::Op> {
        once(span)
    }

    fn keys<'a>(call: &'a <Txn as Operation>::Call, each: &mut dyn FnMut(&'a Key)) {
        call.0.iter().for_each(|step| each(&step.key));
    }

    fn marks(spans: &[&Span<Txn>]) -> Vec<Marks> {
        let mut names = Names::default();
        let marks = spans.iter().map(|span| {
            let mut marks = Marks::alone();
            let mut reads = match &span.outcome {
                history::Outcome::Ok(ret) => Some(ret.reads()),
                _ => None,
            };
            for step in &span.call.0 {
                match step.op {
                    TxnOp::Append(v) => marks.makes(names.number((&step.key, true, v))),
                    TxnOp::Write(v) => marks.makes(names.number((&step.key, false, v))),
                    TxnOp::Read => match reads.as_mut().and_then(Iterator::next) {
                        Some(Seen::List(list)) => {
                            for v in list {
                                marks.sees(names.number((&step.key, true, *v)));
                            }
                        }
                        Some(Seen::Value(v)) => marks.sees(names.number((&step.key, false, v))),
                        Some(Seen::Nothing) => {
                            marks.sees(names.number((&step.key, false, StandIns::NIL)))
                        }
                        None => {}
                    },
                }
            }
            marks
        });
        marks.collect()
    }
}

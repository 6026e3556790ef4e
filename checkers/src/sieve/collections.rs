//! The sieves for lists in transactions, and for sets. Their keys are numbers that count up, and each key is in use for a short time.
//!
//! The sieve keeps all calls of a key until the key has been idle for [`Pace::horizon`] calls. It then keeps a [`Residue`]: hashes of
//! what the key must contain. The final reads are compared with the residues, and a key that differs is a suspect.
//!
//! The projection on some keys drops the steps on all other keys. This only removes dependencies, so it is legal if the whole history is.

use std::collections::BTreeSet;

use history::{
    Index, Key, Operation, Outcome, Seen, Span, Txn, TxnCall, TxnOp, TxnReturn,
    ops::{Set, SetOp, SetReturn},
};

use super::{Bench, Kinds, Map, Mesh, Pace, WindowedChecker};
use crate::convergence::mix;

/// The number of first keys that are always picked, in case the system has answered nothing for a long time in the end.
const FIRST: usize = 200;
/// How far the number of a key may be ahead of all earlier ones.
const AHEAD: usize = 1 << 20;

/// Returns the sieve for transactions on lists. `is_fresh` says whether a read must show every append that ended before it began.
pub fn lists(is_fresh: bool) -> WindowedChecker<Txn> {
    WindowedChecker(Box::new(Collections::<Txn>::new(is_fresh)))
}

/// Returns the sieve for sets. `is_fresh` says whether a read must show every element that was known when it began.
pub fn sets(is_fresh: bool) -> WindowedChecker<Set> {
    WindowedChecker(Box::new(Collections::<Set>::new(is_fresh)))
}

/// What a call does to one key.
#[derive(Clone, Copy)]
enum Step<'a> {
    Add(i64),
    /// The elements are there if the call succeeded.
    Read(Option<&'a [i64]>),
    Other,
}

/// Calls on keys that hold collections.
trait Collection: Operation {
    /// Whether the elements have an order.
    const ORDERED: bool;
    /// A suspect comes with this many keys before and after it, which were in use at the same time.
    const AROUND: usize;
    /// The largest number of keys whose residue makes them suspects.
    const SUSPECTS: usize;
    /// The code of a finding that a later read can refute.
    const PROVISIONAL: &str;

    fn steps<'a>(call: &'a Span<Self>, visit: impl FnMut(Option<&Key>, Step<'a>));
    /// Returns the steps of a call on some keys. The call has steps on these keys, and on others.
    fn project(call: &Span<Self>, keeps: impl Fn(Option<&Key>) -> bool) -> Span<Self>;
}

impl Collection for Txn {
    const ORDERED: bool = true;
    const AROUND: usize = 50;
    const SUSPECTS: usize = 200;
    const PROVISIONAL: &str = "";

    fn steps<'a>(call: &'a Span<Self>, mut visit: impl FnMut(Option<&Key>, Step<'a>)) {
        let mut reads = match &call.outcome {
            Outcome::Ok(answer) => Some(answer.reads()),
            _ => None,
        };
        for step in &call.call.0 {
            let does = match step.op {
                TxnOp::Append(value) => Step::Add(value),
                TxnOp::Write(_) => Step::Other,
                TxnOp::Read => match reads.as_mut().and_then(Iterator::next) {
                    Some(Seen::List(list)) => Step::Read(Some(list)),
                    Some(Seen::Nothing) => Step::Read(Some(&[])),
                    Some(Seen::Value(_)) => Step::Other,
                    None => Step::Read(None),
                },
            };
            visit(Some(&step.key), does);
        }
    }

    fn project(call: &Span<Self>, keeps: impl Fn(Option<&Key>) -> bool) -> Span<Self> {
        let steps = || call.call.0.iter();
        let outcome = match &call.outcome {
            Outcome::Ok(answer) => {
                let reads = steps()
                    .filter(|step| step.op == TxnOp::Read)
                    .zip(answer.reads());
                Outcome::Ok(TxnReturn::new(
                    reads
                        .filter(|(step, _)| keeps(Some(&step.key)))
                        .map(|(_, seen)| seen),
                ))
            }
            other => other.clone(),
        };
        Span {
            call: TxnCall(
                steps()
                    .filter(|step| keeps(Some(&step.key)))
                    .cloned()
                    .collect(),
            ),
            outcome,
            ..*call
        }
    }
}

impl Collection for Set {
    const ORDERED: bool = false;
    const AROUND: usize = 0;
    const SUSPECTS: usize = 3000;
    const PROVISIONAL: &str = "lost-element";

    fn steps<'a>(call: &'a Span<Self>, mut visit: impl FnMut(Option<&Key>, Step<'a>)) {
        let does = match (call.call.op, &call.outcome) {
            (SetOp::Add(element), _) => Step::Add(element),
            (SetOp::Read, Outcome::Ok(SetReturn::Elements(all))) => Step::Read(Some(all)),
            (SetOp::Read, _) => Step::Read(None),
        };
        visit(call.call.key.as_ref(), does);
    }

    fn project(call: &Span<Self>, _: impl Fn(Option<&Key>) -> bool) -> Span<Self> {
        call.clone()
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    InUse,
    Gone,
}

/// What is known about a key.
#[derive(Clone, Copy, Default)]
struct Residue {
    state: State,
    is_picked: bool,
    /// Whether the last read of a set lacked an element that was known, and no later read has shown it. Of a list: whether
    /// all reads have failed since the key was let go.
    is_behind: bool,
    was_read_late: bool,
    /// Whether a write took effect after the key was let go. A read at the same time need not show it.
    was_written_late: bool,
    /// The value of `Collections::clock` at the last call on the key.
    used: u32,
    /// The number of elements that must be there, and the sum of their hashes.
    count: u32,
    sum: u64,
    /// The length and the hash of the longest list that was read.
    length: u32,
    order: u64,
}

impl Residue {
    fn add(&mut self, element: i64) {
        self.count += 1;
        self.sum = self.sum.wrapping_add(mix(element as u64));
    }
}

fn order(list: &[i64]) -> u64 {
    list.iter()
        .fold(0, |hash, element| mix(hash ^ *element as u64))
}

/// Returns the number of a key. [`Mesh::began`] has checked that it has one.
fn number(key: Option<&Key>) -> usize {
    match key {
        Some(Key::Int(number)) => usize::try_from(*number).unwrap_or(usize::MAX),
        _ => usize::MAX,
    }
}

/// Returns the steps of a call on the keys that `keeps` accepts, if there are any.
fn part<O: Collection>(call: &Span<O>, keeps: impl Fn(usize) -> bool) -> Part<O> {
    let (mut some, mut all) = (false, true);
    O::steps(call, |key, _| {
        let is_kept = keeps(number(key));
        (some, all) = (some || is_kept, all && is_kept);
    });
    match (some, all) {
        (false, _) => Part::Nothing,
        (true, true) => Part::All,
        (true, false) => Part::Some(O::project(call, |key| keeps(number(key)))),
    }
}

enum Part<O: Operation> {
    Nothing,
    Some(Span<O>),
    All,
}

impl<O: Operation> Part<O> {
    fn or(self, whole: impl FnOnce() -> Span<O>) -> Option<Span<O>> {
        match self {
            Self::Nothing => None,
            Self::Some(part) => Some(part),
            Self::All => Some(whole()),
        }
    }
}

/// The calls on a key that is being let go.
#[derive(Default)]
struct Life<'a> {
    /// The elements whose writes succeeded, each with the end of its write.
    acknowledged: Vec<(i64, Option<Index>)>,
    unknown: Vec<i64>,
    reads: Vec<&'a [i64]>,
    /// The beginning of the last read.
    last_read: Option<Index>,
}

impl Life<'_> {
    fn was_read(&self, element: i64) -> bool {
        self.reads.iter().any(|read| read.contains(&element))
    }

    /// Returns the elements that must be there, and leaves in `unknown` those that may be.
    fn settle(&mut self) -> Vec<i64> {
        let (mut known, unknown): (Vec<i64>, _) = self
            .unknown
            .iter()
            .partition(|element| self.was_read(**element));
        self.unknown = unknown;
        known.extend(self.acknowledged.iter().map(|(element, _)| element));
        known
    }

    /// Returns whether the last read lacks one of these elements, although it was known.
    fn is_behind(&self, known: &[i64]) -> bool {
        let mut last = self
            .reads
            .last()
            .map_or_else(Vec::new, |read| read.to_vec());
        last.sort_unstable();
        let was_acknowledged = |element: i64| {
            self.acknowledged
                .iter()
                .any(|(it, end)| *it == element && *end < self.last_read)
        };
        let mut lacking = known
            .iter()
            .filter(|element| last.binary_search(element).is_err());
        lacking.any(|element| was_acknowledged(*element) || self.was_read(*element))
    }
}

struct Collections<O: Operation> {
    is_fresh: bool,
    /// The steps on the keys that are in use.
    kept: Vec<Span<O>>,
    /// The number of calls that were ever kept.
    clock: u32,
    /// The value of `clock` when the calls were last judged.
    judged: u32,
    keys: Vec<Residue>,
    /// For keys that were let go, the elements that may be there: their writes have an unknown outcome.
    possible: Map<usize, Vec<i64>>,
    kinds: Kinds,
    suspects: usize,
}

impl<O: Collection> Collections<O> {
    fn new(is_fresh: bool) -> Self {
        Self {
            is_fresh,
            kept: Vec::new(),
            clock: 0,
            judged: 0,
            keys: Vec::new(),
            possible: Map::default(),
            kinds: Kinds::default(),
            suspects: 0,
        }
    }

    fn in_use(&self, call: &Span<O>) -> Part<O> {
        part(call, |key| self.keys[key].state == State::InUse)
    }

    /// Makes a key a suspect. Returns false if it is one already, or if there are too many.
    fn suspect(&mut self, key: usize, bench: &mut Bench<O>) -> bool {
        if self.keys[key].is_picked {
            return false;
        }
        if self.suspects == O::SUSPECTS {
            bench.overflow();
            return false;
        }
        self.suspects += 1;
        let end = self.keys.len().min(key + O::AROUND + 1);
        let around = &mut self.keys[key.saturating_sub(O::AROUND)..end];
        around
            .iter_mut()
            .for_each(|residue| residue.is_picked = true);
        true
    }

    /// Compares a read with the residue of its key. If they agree, the read is what later reads must show.
    fn read_late(&mut self, key: usize, read: &[i64], call: &Span<O>, bench: &mut Bench<O>) {
        let known = self.keys[key];
        let mut unseen = self.possible.get(&key).cloned().unwrap_or_default();
        let (mut shown, mut due) = (Residue::default(), known);
        for element in read {
            shown.add(*element);
            if let Some(at) = unseen.iter().position(|possible| possible == element) {
                due.add(unseen.swap_remove(at));
                due.was_written_late = true;
            }
        }
        let start = read.get(..known.length as usize).map(order);
        if (shown.count, shown.sum) == (due.count, due.sum) && start == Some(known.order) {
            let ordered = if O::ORDERED { read } else { &[] };
            self.keys[key] = Residue {
                is_behind: false,
                was_read_late: true,
                length: ordered.len() as u32,
                order: order(ordered),
                ..due
            };
            self.possible
                .entry(key)
                .and_replace_entry_with(|_, _| Some(unseen));
            return;
        }
        let is_short = self.is_fresh && shown.count < known.count && !known.was_written_late;
        if self.suspect(key, bench) && is_short {
            let (has, lacks) = (read.len(), known.count - shown.count);
            let what = format!(
                "key {key}: a read returned {has} elements, and lacked at least {lacks} that were written earlier"
            );
            bench.alarm(what, vec![call.invoked]);
        }
    }

    fn added_late(&mut self, key: usize, element: i64, call: &Span<O>, bench: &mut Bench<O>) {
        let possible = self.possible.entry(key).or_default();
        match (possible.iter().position(|it| *it == element), &call.outcome) {
            (_, Outcome::Info(_)) | (None, Outcome::Ok(_)) => {}
            (Some(at), Outcome::Ok(_)) => self.keys[key].add(possible.swap_remove(at)),
            (Some(at), Outcome::Fail(_)) => _ = possible.swap_remove(at),
            (None, Outcome::Fail(_)) => _ = self.suspect(key, bench),
        }
    }

    /// Turns the calls of the keys that have been idle into residues.
    fn let_go(&mut self, open: &[Span<O>], horizon: u32) {
        let mut busy = BTreeSet::new();
        for call in open {
            O::steps(call, |key, _| _ = busy.insert(number(key)));
        }
        let mut lives: Map<usize, Life<'_>> = Map::default();
        for call in &self.kept {
            O::steps(call, |key, step| {
                let key = number(key);
                if self.clock - self.keys[key].used < horizon || busy.contains(&key) {
                    return;
                }
                let life = lives.entry(key).or_default();
                match (step, &call.outcome) {
                    (Step::Add(element), Outcome::Ok(_)) => {
                        life.acknowledged.push((element, call.completed))
                    }
                    (Step::Add(element), Outcome::Info(_)) => life.unknown.push(element),
                    (Step::Read(Some(read)), _) => {
                        life.reads.push(read);
                        life.last_read = Some(call.invoked);
                    }
                    _ => {}
                }
            });
        }
        for (key, mut life) in lives {
            let residue = &mut self.keys[key];
            residue.state = State::Gone;
            let known = life.settle();
            known.iter().for_each(|element| residue.add(*element));
            residue.is_behind = !O::ORDERED && life.is_behind(&known);
            if !life.unknown.is_empty() {
                self.possible.insert(key, life.unknown);
            }
            let longest = life
                .reads
                .iter()
                .filter(|_| O::ORDERED)
                .max_by_key(|read| read.len());
            let longest = longest.copied().unwrap_or_default();
            (residue.length, residue.order) = (longest.len() as u32, order(longest));
        }
        let kept = std::mem::take(&mut self.kept).into_iter();
        self.kept = kept
            .filter_map(|call| self.in_use(&call).or(|| call))
            .collect();
    }
}

impl<O: Collection> Mesh<O> for Collections<O> {
    fn began(&mut self, call: &Span<O>, bench: &mut Bench<O>) {
        O::steps(call, |key, step| {
            let key = number(key);
            if key > self.keys.len() + AHEAD {
                return bench.give_up("the keys are not used up as the run goes on");
            }
            if key >= self.keys.len() {
                self.keys.resize(key + 1, Residue::default());
            }
            if let (Step::Add(element), State::Gone) = (step, self.keys[key].state) {
                self.keys[key].was_written_late = true;
                self.possible.entry(key).or_default().push(element);
            }
        });
    }

    fn ended(&mut self, call: Span<O>, bench: &mut Bench<O>) {
        O::steps(&call, |key, step| {
            let key = number(key);
            match (self.keys[key].state, step) {
                (_, Step::Other) => bench.give_up("a key is used as a register"),
                (State::InUse, _) => self.keys[key].used = self.clock,
                (_, Step::Add(element)) => self.added_late(key, element, &call, bench),
                (_, Step::Read(Some(read))) => self.read_late(key, read, &call, bench),
                (_, Step::Read(None)) => {
                    let residue = &mut self.keys[key];
                    residue.is_behind |= O::ORDERED && !residue.was_read_late;
                }
            }
        });
        if let Some(call) = self.in_use(&call).or(|| call) {
            self.clock += 1;
            self.kept.push(call);
        }
    }

    fn sift(&mut self, open: &[Span<O>], bench: &mut Bench<O>) {
        if std::mem::replace(&mut self.judged, self.clock) == self.clock {
            return;
        }
        let parts: Vec<_> = open
            .iter()
            .filter_map(|call| self.in_use(call).or(|| call.clone()))
            .collect();
        for (finding, calls) in bench.judge(&mut self.kept, parts) {
            if (self.is_fresh || finding.code != O::PROVISIONAL) && self.kinds.admit(&finding) {
                for call in &calls {
                    O::steps(call, |key, _| self.keys[number(key)].is_picked = true);
                }
                bench.alarm(finding.explanation, finding.witness);
            }
        }
        self.let_go(open, bench.pace.horizon);
        bench.limit(self.kept.len());
    }

    fn close(&mut self, bench: &mut Bench<O>) {
        self.kept = Vec::new();
        for key in 0..self.keys.len() {
            self.keys[key].is_picked |= self.keys[key].state == State::InUse || key < FIRST;
            if self.keys[key].is_behind {
                self.suspect(key, bench);
            }
        }
    }

    fn pick(&mut self, call: &Span<O>) -> Option<Span<O>> {
        part(call, |key| {
            self.keys.get(key).is_some_and(|residue| residue.is_picked)
        })
        .or(|| call.clone())
    }

    fn blind_spot(&self, pace: Pace) -> Option<String> {
        O::ORDERED.then(|| {
            format!(
                "a cycle through a key that had been idle for {} operations before the cycle was complete; and, on such a key, an anomaly \
                 that reads show although they return every acknowledged append, such as a wrong order of its last appends",
                pace.horizon
            )
        })
    }
}

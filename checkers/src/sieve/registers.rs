//! The sieve for linearizable registers to which no value is written twice.
//!
//! The calls that wrote or read a value, and those of the values that compare-and-sets have chained to it, form a *block* (see
//! [`online::Registers`](crate::online::Registers)). The *barrier* of a key is its newest plain write that ended before all open calls
//! began. The sieve lets go of a block whose calls all ended before the barrier began. Nothing is missed in this way:
//!
//! - A later call that sees a value of the block contradicts the barrier. It is noticed, because no call that is kept wrote the value.
//! - If a later call contradicts the block in another way, a call of its own block ended before the barrier began. So it contradicts
//!   the barrier, too.
//!
//! Of the reads of one value, only the one that ended first and the one that began last matter. A write of unknown outcome may take
//! effect at any time, so it is set aside until a call sees its value.
//!
//! The projection on some values is legal if the whole history is, provided that a compare-and-set from another value becomes a write.
//! A refusal must also lose its claim about the register, because the value that made the claim true may be left out.

use std::{collections::BTreeSet, ops::RangeInclusive};

use history::{Index, Key, Outcome, Reason, Register, RegisterOp, RegisterReturn, Span};

use super::{Bench, Kinds, Map, Mesh, Pace, WindowedChecker};
use crate::linear::refusals::Claim;

/// A suspect comes with this many values before and after it. Values count up, so these are the calls around the violation, from
/// which the checker tells what kind of violation it is.
const AROUND: i64 = 200;
/// The number of oldest plain writes that come with a suspect: more than can overlap the barrier.
const OLDEST: usize = 200;
/// The number of keys that are picked without being suspects.
const KEYS: usize = 32;
/// The largest number of reads that are picked for one value, besides those of a witness.
const READS: u32 = 200;

/// Returns the sieve for linearizable registers that start empty.
pub fn registers() -> WindowedChecker<Register> {
    WindowedChecker(Box::new(Registers::default()))
}

#[derive(Default)]
struct Registers {
    keys: Map<Key, One>,
    kinds: Kinds,
    /// Whether a refusal said something about its register.
    has_claims: bool,
}

#[derive(Default)]
struct One {
    kept: Vec<Span<Register>>,
    /// The writes of unknown outcome that nobody has seen, by their values.
    aside: Map<i64, Span<Register>>,
    has_news: bool,
    has_let_go: bool,
    /// After a violation, the largest value until then. The sieve goes on with the projection on the later values.
    floor: Option<i64>,
    /// The largest value that a call has tried to write.
    newest: i64,
    /// The values that are picked, and the calls of a witness.
    values: Vec<RangeInclusive<i64>>,
    witness: BTreeSet<Index>,
    /// The number of reads that were picked for each value.
    reads: Map<Option<i64>, u32>,
}

fn written(call: &Span<Register>) -> Option<i64> {
    match call.call.op {
        RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. } => Some(value),
        RegisterOp::Read => None,
    }
}

/// Returns what a read returned, or what a compare-and-set expects.
fn seen(call: &Span<Register>) -> Option<Option<i64>> {
    match (call.call.op, &call.outcome) {
        (RegisterOp::Cas { from, .. }, _) => Some(Some(from)),
        (RegisterOp::Read, Outcome::Ok(RegisterReturn::Value(value))) => Some(*value),
        _ => None,
    }
}

/// Returns the value whose block a call belongs to.
fn own(call: &Span<Register>) -> Option<i64> {
    written(call).or(seen(call).flatten())
}

/// Returns what is left of a call in the projection on some values.
fn project(mut call: Span<Register>, keeps: impl Fn(i64) -> bool) -> Option<Span<Register>> {
    if let (Some(_), Outcome::Fail(why)) = (Claim::of(&call), &mut call.outcome) {
        *why = Reason::with_detail("refused", &why.to_string());
    }
    if let RegisterOp::Cas { from, to } = call.call.op
        && !keeps(from)
    {
        call.call.op = RegisterOp::Write(to);
    }
    own(&call).is_none_or(keeps).then_some(call)
}

fn is_ok(call: &Span<Register>) -> bool {
    matches!(call.outcome, Outcome::Ok(_))
}

impl One {
    /// Returns what is left of a call in the projection on the values since the last violation.
    fn above_floor(&self, call: Span<Register>) -> Option<Span<Register>> {
        project(call, |value| Some(value) > self.floor)
    }

    /// Brings back the writes that were set aside, if a call may have seen them.
    fn fetch(&mut self, open: &[Span<Register>]) {
        let mut wanted: Vec<i64> = self
            .kept
            .iter()
            .chain(open)
            .filter_map(|call| seen(call)?)
            .collect();
        while let Some(value) = wanted.pop() {
            if let Some(call) = self.aside.remove(&value) {
                wanted.extend(seen(&call).flatten());
                self.kept.push(call);
            }
        }
    }

    /// Returns, for each value, the value that its compare-and-set expects. Returns `None` if a value is written twice.
    fn sources(&self, open: &[Span<Register>]) -> Option<Map<i64, Option<i64>>> {
        let mut sources = Map::default();
        for call in self.kept.iter().chain(open) {
            if let Some(value) = written(call)
                && sources.insert(value, seen(call).flatten()).is_some()
            {
                return None;
            }
        }
        Some(sources)
    }

    /// Makes suspects of the calls of a witness, and of those that show how it relates to the calls that were let go.
    fn suspect(&mut self, witness: &[Span<Register>]) {
        for call in witness {
            self.witness.insert(call.invoked);
            for value in written(call).into_iter().chain(seen(call).flatten()) {
                self.pick_around(value);
            }
        }
        // The barrier is among the oldest calls that are kept.
        let plain = self
            .kept
            .iter()
            .filter(|call| is_ok(call) && matches!(call.call.op, RegisterOp::Write(_)));
        let oldest: Vec<i64> = plain.filter_map(written).take(OLDEST).collect();
        self.values
            .extend(oldest.into_iter().map(|value| value..=value));
        self.pick_around(self.newest);
    }

    fn pick_around(&mut self, value: i64) {
        self.values
            .push(value.saturating_sub(AROUND)..=value.saturating_add(AROUND));
    }

    /// Lets go of the finished calls. The calls must be free of violations.
    fn let_go(&mut self, open: &[Span<Register>], sources: &Map<i64, Option<i64>>) {
        // The first value in the chain of each value that has certainly been in the register.
        let mut roots: Map<i64, i64> = Map::default();
        let mut chain = Vec::new();
        for mut value in self.kept.iter().filter(|call| is_ok(call)).filter_map(own) {
            let root = loop {
                if let Some(root) = roots.get(&value) {
                    break *root;
                }
                chain.push(value);
                match sources.get(&value) {
                    Some(Some(from)) if chain.len() <= sources.len() => value = *from,
                    _ => break value,
                }
            };
            roots.extend(chain.drain(..).map(|value| (value, root)));
        }
        let block = |call: &Span<Register>| own(call).map(|value| roots[&value]);
        let mut ends: Map<Option<i64>, Option<Index>> = Map::default();
        let mut reads: Map<Option<i64>, (Option<Index>, Index)> = Map::default();
        let oldest = open
            .iter()
            .map(|call| call.invoked)
            .min()
            .unwrap_or(Index(u32::MAX));
        let mut barrier = None;
        for call in self.kept.iter().filter(|call| is_ok(call)) {
            let end = ends.entry(block(call)).or_default();
            *end = call.completed.max(*end);
            match call.call.op {
                RegisterOp::Write(_) if call.completed < Some(oldest) => {
                    barrier = barrier.max(Some(call.invoked))
                }
                RegisterOp::Read => {
                    let (first, last) = reads
                        .entry(own(call))
                        .or_insert((call.completed, call.invoked));
                    (*first, *last) = (call.completed.min(*first), call.invoked.max(*last));
                }
                _ => {}
            }
        }
        for call in std::mem::take(&mut self.kept) {
            match own(&call) {
                Some(value) if !roots.contains_key(&value) => _ = self.aside.insert(value, call),
                _ if ends[&block(&call)] < barrier => self.has_let_go = true,
                value => {
                    let matters = |(first, last): (Option<Index>, Index)| {
                        call.completed == first || call.invoked == last
                    };
                    if written(&call).is_some() || matters(reads[&value]) {
                        self.kept.push(call);
                    }
                }
            }
        }
    }
}

impl Mesh<Register> for Registers {
    fn ended(&mut self, call: Span<Register>, _: &mut Bench<Register>) {
        self.has_claims |= Claim::of(&call).is_some();
        let one = self.keys.entry_ref(&call.call.key).or_default();
        let Some(call) = one.above_floor(call) else {
            return;
        };
        // A call may have seen the value of a write that has failed since.
        one.has_news = true;
        one.newest = one.newest.max(written(&call).unwrap_or(0));
        let may_have_happened =
            matches!(call.outcome, Outcome::Info(_)) && written(&call).is_some();
        if may_have_happened || is_ok(&call) && (written(&call).is_some() || seen(&call).is_some())
        {
            one.kept.push(call);
        }
    }

    fn sift(&mut self, open: &[Span<Register>], bench: &mut Bench<Register>) {
        for (key, one) in &mut self.keys {
            if !std::mem::take(&mut one.has_news) {
                continue;
            }
            let open: Vec<_> = open
                .iter()
                .filter(|call| call.call.key == *key)
                .filter_map(|call| one.above_floor(call.clone()))
                .collect();
            if !one.aside.is_empty() {
                one.fetch(&open);
            }
            let Some(sources) = one.sources(&open) else {
                return bench.give_up("a value is written twice");
            };
            let findings = bench.judge(&mut one.kept, open.iter().cloned());
            if bench.doubt.is_some() && findings.is_empty() {
                return bench.give_up("a window could not be judged");
            }
            if findings.is_empty() {
                one.let_go(&open, &sources);
                continue;
            }
            for (finding, calls) in findings
                .into_iter()
                .filter(|(finding, _)| self.kinds.admit(finding))
            {
                let unwritten = calls
                    .iter()
                    .filter_map(|call| seen(call)?)
                    .find(|value| !sources.contains_key(value));
                let what = match unwritten {
                    Some(value) if one.has_let_go => {
                        format!(
                            "key {key}: an operation saw {value}, which had been replaced earlier or was never written"
                        )
                    }
                    _ => finding.explanation,
                };
                bench.alarm(what, finding.witness);
                one.suspect(&calls);
            }
            one.floor = sources.into_keys().chain([one.newest]).max();
            (one.kept, one.aside) = (Vec::new(), Map::default());
        }
        bench.limit(self.keys.values().map(|one| one.kept.len()).sum());
    }

    fn close(&mut self, _: &mut Bench<Register>) {
        for one in self.keys.values_mut().take(KEYS) {
            one.pick_around(one.newest);
        }
        for one in self.keys.values_mut() {
            one.values.sort_unstable_by_key(|range| *range.start());
            one.values.dedup_by(|later, range| {
                let overlaps = *later.start() <= range.end().saturating_add(1);
                if overlaps {
                    *range = *range.start()..=*range.end().max(later.end());
                }
                overlaps
            });
        }
    }

    fn pick(&mut self, call: &Span<Register>) -> Option<Span<Register>> {
        let one = self
            .keys
            .get_mut(&call.call.key)
            .filter(|one| !one.values.is_empty())?;
        let is_picked = |value: i64| {
            let at = one.values.partition_point(|range| *range.end() < value);
            one.values
                .get(at)
                .is_some_and(|range| range.contains(&value))
        };
        let call = project(call.clone(), is_picked)?;
        if call.call.op == RegisterOp::Read {
            let picked = one.reads.entry(seen(&call)?).or_default();
            *picked = picked.saturating_add(1);
            if *picked > READS && !one.witness.contains(&call.invoked) {
                return None;
            }
        }
        Some(call)
    }

    fn blind_spot(&self, _: Pace) -> Option<String> {
        self.has_claims
            .then(|| "a refusal that cannot be true".to_owned())
    }
}

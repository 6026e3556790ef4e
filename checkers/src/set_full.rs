//! The checker `set-full`: finds lost elements and wrong elements in sets from which nothing is removed. It looks at all reads.
//! The checker `set` does the same, but looks only at the last read.
//!
//! An element becomes *known* when its add is acknowledged or when a read returns it, whichever happens first. Every read that
//! begins later should return the element. An element is
//! - *lost* if a late read misses it. A read is late if it began after the element was known, and after the end of every read
//!   that returned the element. If another tool recorded final reads, each of them is late, too;
//! - *stable* if it was read and is not lost;
//! - *stale* if it is stable, but some read missed it although the element was known when that read began;
//! - *never read* if no read returned it, and no read began after it was known (this is not an error);
//! - *recovered* if it was read although its add was never acknowledged, which is legal.
//!
//! **Violations** are:
//! - an element is lost;
//! - a read returned an element twice;
//! - a read returned an element that cannot be there: no call added it, all its adds failed, or its add began after the read ended.
//!
//! With [`SetFull::linearizable`], there are three more:
//! - an element is stale;
//! - two reads are incomparable: each has an element that the other lacks;
//! - a read has an element b and lacks an element a, although the add of a was acknowledged before the add of b was called. This
//!   is called causal reverse. Strict serializability forbids it, and serializability allows it.
//!
//! Without `linearizable`, staleness is only measured (see [`Timeline`]).
//!
//! **Sound** if no call removes elements. If the outcome of an add is unknown, its element may appear at any time, or never.
//!
//! **Complete** with `linearizable` if every element is added at most once. The proof: if no two reads are incomparable, the sets
//! that they returned form a chain under inclusion. Assign each read to the set that it returned, and each add to the first set
//! that has its element. A linearization exists iff no call assigned to a larger set ends before a call assigned to a smaller set
//! begins. The checker tests this condition for two reads, for two adds, and for a read and an add.
//!
//! The check takes O(e log e + n log n) time for n calls, where e is the sum of the lengths of all reads. The checker follows
//! `checker/set` and `checker/set-full` of Jepsen, by Kyle Kingsbury. Jepsen's checkers differ in three points: they never find
//! duplicates, they ignore unexpected elements, and they accept incomparable reads.

use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

use hashbrown::HashMap;
use history::{
    History, Index, Key, Nanos, Outcome,
    ops::{Set, SetOp, SetReturn},
};

use crate::{
    Budget, Cause, Checker, Verdict,
    convergence::without_final_reads,
    final_reads::FinalReads,
    findings::{CERTAIN, Findings, Told, UNLESS_MISREPORTED, evidence},
    words::{Words, answered, capital, duration, on_key},
};

/// A checker of sets that only grow.
#[derive(Debug, Clone, Copy, Default)]
pub struct SetFull {
    linearizable: bool,
    last_only: bool,
}

impl SetFull {
    /// Returns a checker that allows elements to appear late, but not to disappear permanently.
    pub fn eventual() -> Self {
        Self::default()
    }
    /// Returns a checker that requires each read to have all elements that were known when the read began.
    pub fn linearizable() -> Self {
        Self {
            linearizable: true,
            last_only: false,
        }
    }
    /// Returns the checker `set`, which judges the last read and ignores all other reads.
    pub fn last_read() -> Self {
        Self {
            linearizable: false,
            last_only: true,
        }
    }
}

/// How many elements were stable, stale, lost and so on, and how long it took until elements were visible.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Timeline {
    /// The number of elements that clients tried to add.
    pub attempted: u64,
    /// The number of elements whose add was acknowledged.
    pub acknowledged: u64,
    /// The number of elements that were read although their add was never acknowledged.
    pub recovered: u64,
    /// The number of known elements that were present at the end.
    pub stable: u64,
    /// The number of known elements that were missing for a while.
    pub stale: u64,
    /// The number of known elements that were missing at the end.
    pub lost: u64,
    /// The number of known elements that no read returned, because no read began after they were known.
    pub never_read: u64,
    /// The visibility latencies of the stable elements, sorted. A latency begins when the element becomes known, and ends at the
    /// start of the last read that still missed the element.
    pub latencies: Vec<Duration>,
}

impl Timeline {
    /// Returns a quantile of `latencies`: the median for 0.5, and the largest for 1.
    pub fn latency(&self, quantile: f64) -> Option<Duration> {
        let last = self.latencies.len().checked_sub(1)?;
        let at = (last as f64 * quantile.clamp(0.0, 1.0)).round() as usize;
        self.latencies.get(at).copied()
    }
}

/// All calls on one set.
#[derive(Default)]
struct One<'a> {
    key: Option<&'a Key>,
    /// The reads, in the order of their invocations.
    reads: Vec<Read<'a>>,
    /// The final reads, as positions in `reads`.
    finals: Vec<u32>,
    elements: HashMap<i64, Element, foldhash::fast::FixedState>,
}

struct Read<'a> {
    at: usize,
    began: Index,
    ended: Index,
    start: Nanos,
    values: &'a [i64],
}

/// The calls about one element.
#[derive(Default)]
struct Element {
    /// The first call that may have added the element.
    first_add: Option<usize>,
    /// The last call that may have added the element.
    last_add: Option<usize>,
    failed: Option<usize>,
    /// The moment at which an add of the element was first acknowledged, and that add.
    acked: Option<(Index, usize)>,
    /// The moment at which a read first returned the element, and that read.
    seen: Option<(Index, usize)>,
    /// The reads that have the element, as positions in `One::reads`.
    present: Vec<u32>,
}

impl Element {
    /// Returns the moment from which the element was known, and the call that made it known.
    fn known(&self) -> Option<(Index, usize)> {
        self.acked.into_iter().chain(self.seen).min()
    }
}

impl Checker<Set> for SetFull {
    fn name(&self) -> &str {
        match self.last_only {
            true => "set",
            false => "set-full",
        }
    }

    fn decides(&self) -> String {
        match (self.last_only, self.linearizable) {
            (true, _) => "the last read has every element that was acknowledged before it, and nothing else",
            (_, true) => "every read has every element that was known when it began, and reads agree on their order",
            (_, false) => "no element that was acknowledged or read disappears, and none appears from nowhere",
        }
        .to_owned()
    }

    fn limits(&self) -> &'static str {
        match (self.last_only, self.linearizable) {
            (true, _) => "sound if nothing is removed; incomplete: only the last read is checked",
            (_, true) => {
                "sound if nothing is removed; complete if every element is added at most once"
            }
            (_, false) => {
                "sound if nothing is removed; incomplete: stale reads are measured, but do not fail"
            }
        }
    }

    fn check(&self, history: &History<Set>, _: Budget) -> Verdict {
        self.judge(history).0
    }
}

impl SetFull {
    /// Judges a history, and also returns the measurements.
    pub fn judge(&self, history: &History<Set>) -> (Verdict, Timeline) {
        let property = match (self.last_only, self.linearizable) {
            (true, _) => "set",
            (_, true) => "linearizable-set",
            (_, false) => "set-full",
        };
        let mut findings = Findings::new(history, property);
        let mut all = Timeline::default();
        let mut reads = 0;
        let mut sets = split(history, self.last_only);
        let finals = (!self.last_only && !self.linearizable)
            .then(|| FinalReads::of(history, |call| call.op == SetOp::Read));
        let finals = finals.flatten();
        for set in sets.values_mut() {
            if let Some(finals) = &finals {
                let reads = (0..).zip(&set.reads);
                set.finals = reads
                    .filter(|(_, read)| finals.contains(read.at))
                    .map(|(i, _)| i)
                    .collect();
            }
            reads += set.reads.len() as u64;
            judge_contents(history, set, &mut findings);
            judge_elements(history, set, self.linearizable, &mut findings, &mut all);
            if self.linearizable {
                judge_order(history, set, &mut findings);
            }
        }
        all.latencies.sort_unstable();
        let mut verdict = findings.or_else(|| conclude(&all, reads, sets.len() as u64));
        if let Some(finals) = finals {
            if finals.answered.is_empty() {
                without_final_reads(&mut verdict, &["lost-element"]);
            }
            verdict = finals.qualify(verdict);
        }
        (verdict, all)
    }
}

fn conclude(all: &Timeline, reads: u64, sets: u64) -> Verdict {
    let unknown = |code: &str, text: String| {
        Verdict::Unknown(Cause {
            code: format!("set/{code}"),
            text,
            remedy: "read every set at the end, after all faults are healed".to_owned(),
        })
    };
    if reads == 0 {
        return unknown("never-read", "the set was never read".to_owned());
    }
    if all.stable == 0 {
        let text = format!(
            "{} elements were acknowledged, but no read came late enough to show any of them",
            all.acknowledged
        );
        return unknown("nothing-stable", text);
    }
    let millis = |q| all.latency(q).unwrap_or_default().as_millis() as u64;
    let mut notes = Vec::new();
    if all.never_read > 0 {
        notes.push(format!(
            "{} elements were not checked: no read began after they were known",
            all.never_read
        ));
    }
    if let Some(worst) = all.latency(1.0).filter(|worst| !worst.is_zero()) {
        notes.push(format!(
            "the slowest element was still missing {} after it was known",
            duration(worst)
        ));
    }
    Verdict::Pass(evidence(
        [
            ("sets", sets),
            ("ok reads", reads),
            ("elements attempted", all.attempted),
            ("elements acknowledged", all.acknowledged),
            ("elements stable", all.stable),
            ("elements stale for a while", all.stale),
            ("elements never read", all.never_read),
            ("elements recovered", all.recovered),
            ("visibility latency, median ms", millis(0.5)),
            ("visibility latency, worst ms", millis(1.0)),
        ],
        notes,
    ))
}

/// Groups the calls by set, and within a set by element.
fn split(history: &History<Set>, last_only: bool) -> BTreeMap<Option<&Key>, One<'_>> {
    let mut sets: BTreeMap<Option<&Key>, One<'_>> = BTreeMap::new();
    for (at, span) in history.spans().iter().enumerate() {
        let key = span.call.key.as_ref();
        let set = sets.entry(key).or_insert_with(|| One {
            key,
            ..One::default()
        });
        match (span.call.op, &span.outcome) {
            (SetOp::Add(v), outcome) => {
                let element = set.elements.entry(v).or_default();
                if matches!(outcome, Outcome::Fail(_)) {
                    element.failed = Some(at);
                    continue;
                }
                element.first_add.get_or_insert(at);
                element.last_add = Some(at);
                let acked = answered(span).map(|index| (index, at));
                element.acked = element.acked.into_iter().chain(acked).min();
            }
            (SetOp::Read, Outcome::Ok(SetReturn::Elements(values))) => {
                if last_only {
                    set.reads.clear();
                }
                set.reads.push(Read {
                    at,
                    began: span.invoked,
                    ended: span.completed.expect("a successful call has an end"),
                    start: span.start,
                    values,
                });
            }
            (SetOp::Read, _) => {}
        }
    }
    for One {
        reads, elements, ..
    } in sets.values_mut()
    {
        for (i, read) in reads.iter().enumerate() {
            for v in read.values {
                let element = elements.entry(*v).or_default();
                let seen = (read.ended, read.at);
                element.seen = element.seen.into_iter().chain([seen]).min();
                if element.present.last() != Some(&(i as u32)) {
                    element.present.push(i as u32);
                }
            }
        }
    }
    sets
}

/// Finds elements that cannot be in the set, and elements that occur twice.
fn judge_contents(history: &History<Set>, set: &One<'_>, findings: &mut Findings<'_>) {
    let words = Words(history);
    let place = on_key(set.key);
    let told = |title: &str, explanation: String, confidence| Told {
        title: format!("{title}{place}"),
        explanation,
        key: set.key.cloned(),
        confidence,
        minimal: true,
    };
    let mut values = Vec::new();
    for read in &set.reads {
        values.clear();
        values.extend_from_slice(read.values);
        values.sort_unstable();
        let at = read.at;
        for twice in values.chunk_by(|a, b| a == b).filter(|same| same.len() > 1) {
            findings.add("duplicate-element", &[at], || {
                let text = format!(
                    "{} read the set and got {} {} times. A set contains an element only once.",
                    capital(&words.place(at)),
                    twice[0],
                    twice.len()
                );
                told("element read twice", text, CERTAIN)
            });
        }
        values.dedup();
        for v in &values {
            let element = &set.elements[v];
            let got = || format!("{} read the set and got {v}.", capital(&words.place(at)));
            match (element.first_add, element.failed) {
                (Some(add), _) if history.spans()[add].invoked > read.ended => {
                    findings.add("future-read", &[at, add], || {
                        let text = format!(
                            "{} It was added only later: {} called add at {}.",
                            got(),
                            words.who(add),
                            words.span(add).start
                        );
                        told("element read before it was added", text, CERTAIN)
                    });
                }
                (Some(_), _) => {}
                (None, Some(failed)) => findings.add("aborted-read", &[at, failed], || {
                    let text = format!("{} {} Nobody else added it.", got(), words.call(failed));
                    told("read of a failed add", text, UNLESS_MISREPORTED)
                }),
                (None, None) => findings.add("phantom-value", &[at], || {
                    let text = format!("{} Nobody ever tried to add it.", got());
                    told("element from nowhere", text, CERTAIN)
                }),
            }
        }
    }
}

/// Classifies each element and finds those that were lost.
fn judge_elements(
    history: &History<Set>,
    set: &One<'_>,
    linearizable: bool,
    findings: &mut Findings<'_>,
    all: &mut Timeline,
) {
    let words = Words(history);
    let mut elements: Vec<(&i64, &Element)> = set.elements.iter().collect();
    elements.sort_unstable_by_key(|(v, _)| **v);
    for (v, element) in elements {
        all.attempted += u64::from(element.first_add.is_some() || element.failed.is_some());
        all.acknowledged += u64::from(element.acked.is_some());
        all.recovered += u64::from(element.acked.is_none() && element.seen.is_some());
        let Some((known, by)) = element.known() else {
            continue;
        };
        // Find the last read that lacks the element: go backwards through the reads and skip those that have it.
        let mut having = element.present.iter().rev().peekable();
        let lacking = (0..set.reads.len()).rev().find(|i| {
            let has = having.next_if(|p| **p as usize == *i).is_some();
            !has
        });
        let lacking = lacking.map(|i| &set.reads[i]).filter(|r| r.began > known);
        let last = element.present.last().map(|i| &set.reads[*i as usize]);
        let last_end = element.present.iter().map(|i| set.reads[*i as usize].ended);
        let last_end = last_end.max();
        let Some(lacking) = lacking else {
            match last {
                Some(_) => {
                    all.stable += 1;
                    all.latencies.push(Duration::ZERO);
                }
                None => all.never_read += 1,
            }
            continue;
        };
        let first_missing = || {
            let from = set.reads.partition_point(|r| r.began <= known);
            let mut having = element.present.iter().peekable();
            let has = |i: usize, having: &mut std::iter::Peekable<std::slice::Iter<'_, u32>>| {
                while having.next_if(|p| (**p as usize) < i).is_some() {}
                having.peek().is_some_and(|p| **p as usize == i)
            };
            (from..set.reads.len())
                .find(|i| !has(*i, &mut having))
                .map_or(lacking.at, |i| set.reads[i].at)
        };
        let how_known = || match element.acked {
            Some((index, add)) if index == known => words.call(add),
            _ => format!("{} read the set and got {v}.", capital(&words.place(by))),
        };
        let told = |title: &str, explanation: String| Told {
            title: format!("{title}{}", on_key(set.key)),
            explanation,
            key: set.key.cloned(),
            confidence: CERTAIN,
            minimal: true,
        };
        // An add that was never acknowledged is part of the proof. The loss of an acknowledged one has a shorter proof, and is shown first.
        let unacked = element.last_add.filter(|_| element.acked.is_none());
        let proof = |by, read| Vec::from_iter(unacked.into_iter().chain([by, read]));
        let adding = || unacked.map_or(String::new(), |add| words.call(add) + " ");
        if last_end.is_none_or(|end| end < lacking.began) {
            all.lost += 1;
            let reads = element.present.iter().map(|i| &set.reads[*i as usize]);
            let last = reads.max_by_key(|read| read.ended).map(|read| read.at);
            let by = last.unwrap_or(by);
            findings.add("lost-element", &proof(by, lacking.at), || {
                let known = match last {
                    Some(_) => format!("{} read the set and got {v}.", capital(&words.place(by))),
                    None => words.call(by),
                };
                let text = format!(
                    "{known} {} later process {} read the set{}, and {v} was missing. No later read returned it.",
                    words.later(by, lacking.at),
                    words.span(lacking.at).process.0,
                    words.on(lacking.at)
                );
                told("lost element", adding() + &text)
            });
            continue;
        }
        let finals = set
            .finals
            .iter()
            .filter(|i| element.present.binary_search(i).is_err());
        if let Some(read) = finals
            .map(|i| &set.reads[*i as usize])
            .find(|read| read.began > known)
        {
            all.lost += 1;
            findings.add("lost-element", &proof(by, read.at), || {
                let text = format!(
                    "{} {} later {} made its final read{}, and {v} was missing.",
                    how_known(),
                    words.later(by, read.at),
                    words.who(read.at),
                    words.on(read.at)
                );
                told("lost element", adding() + &text)
            });
            continue;
        }
        all.stable += 1;
        all.stale += 1;
        let known_at = words.span(by).end.unwrap_or_default();
        all.latencies.push(lacking.start.since(known_at));
        if linearizable {
            let missing = first_missing();
            let present = element.present.iter().map(|i| &set.reads[*i as usize]);
            let again = present.max_by_key(|read| read.ended);
            let again = again.map_or(by, |read| read.at);
            findings.add_shown("stale-read", &[by, missing, again], missing, || {
                let text = format!(
                    "{} {} later process {} read the set{}, and {v} was missing. {} read the set, and it was there.",
                    how_known(),
                    words.later(by, missing),
                    words.span(missing).process.0,
                    words.on(missing),
                    capital(&words.place(again))
                );
                told("stale read", text)
            });
        }
    }
}

/// Finds pairs of incomparable reads. Also finds reads that have the element of a later add but lack the element of an earlier add.
fn judge_order(history: &History<Set>, set: &One<'_>, findings: &mut Findings<'_>) {
    let words = Words(history);
    let told = |title: &str, explanation: String| Told {
        title: format!("{title}{}", on_key(set.key)),
        explanation,
        key: set.key.cloned(),
        confidence: CERTAIN,
        minimal: true,
    };
    let mut sorted: Vec<(usize, Vec<i64>)> = Vec::with_capacity(set.reads.len());
    for read in &set.reads {
        let mut values = read.values.to_vec();
        values.sort_unstable();
        values.dedup();
        sorted.push((read.at, values));
    }
    sorted.sort_by_key(|(at, values)| (values.len(), *at));
    for pair in sorted.windows(2) {
        let [(small, few), (large, many)] = pair else {
            continue;
        };
        let lacks = |some: &[i64], all: &[i64]| {
            let mut all = all.iter().peekable();
            some.iter().copied().find(|v| {
                while all.next_if(|other| *other < v).is_some() {}
                all.peek() != Some(&v)
            })
        };
        let Some(only_small) = lacks(few, many) else {
            continue;
        };
        let only_large = lacks(many, few).expect("the larger set is not a part of the smaller");
        findings.add("incomparable-reads", &[*small, *large], || {
            let text = format!(
                "{} read the set and got {only_small}, but not {only_large}. {} got {only_large}, but not \
                 {only_small}. Whichever of the two was added first, one of these reads missed it but had the other.",
                capital(&words.place(*small)),
                capital(&words.place(*large)),
            );
            told("reads that disagree on the order of adds", text)
        });
    }
    // Sort the elements by the time at which their adds were acknowledged. If a read has an element b, it must also have every
    // element that was acknowledged before the add of b was called.
    let mut acked: Vec<(Index, usize, i64)> = set
        .elements
        .iter()
        .filter_map(|(v, e)| e.acked.map(|(index, add)| (index, add, *v)))
        .collect();
    acked.sort_unstable();
    for (at, values) in &sorted {
        let called = |v: &i64| Some((history.spans()[set.elements[v].first_add?].invoked, *v));
        let Some((latest, v)) = values.iter().filter_map(called).max() else {
            continue;
        };
        let due = acked.partition_point(|(index, ..)| *index < latest);
        let had = values.iter().filter(|v| {
            let acked = set.elements[*v].acked;
            acked.is_some_and(|(index, _)| index < latest)
        });
        if had.count() == due {
            continue;
        }
        let missing = acked[..due]
            .iter()
            .max_by_key(|(index, _, v)| (values.binary_search(v).is_err(), Reverse(*index)));
        let (_, add, missed) = missing.expect("the read lacks an element that is due");
        let later = set.elements[&v].first_add.expect("some call added `v`");
        findings.add("causal-reverse", &[*add, later, *at], || {
            let text = format!(
                "{} {} later {} called add {v}. {} read the set and got {v}, but not {missed}: the later add was seen without the earlier.",
                words.call(*add),
                words.later(*add, later),
                words.who(later),
                capital(&words.place(*at)),
            );
            told("a later add seen without an earlier one", text)
        });
    }
}

#[cfg(test)]
#[path = "set_full_tests.rs"]
mod tests;

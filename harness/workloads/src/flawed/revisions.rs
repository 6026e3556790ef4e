//! A store with revisions, and flaws that etcd has had or could have.

mod brute_force;

use std::collections::BTreeMap;

use checkers::Verdict;
use generator::{Rng, Seed};
use history::{
    History, Index, Nanos, Nodes, Outcome, Process, Reason, Span,
    ops::{Mvcc, MvccCall, MvccEntry, MvccRefusal, MvccReturn},
};
use rand::RngExt as _;

use super::{Arrival, assert_alone, codes, verdict};
use crate::{Revisions, Workload as _, reading::Assumed};

/// No flaw: an operator compacts the store, too.
const OPERATED: &str = "an operator compacts";
/// No flaw either: a clock is as fast as the checker allows.
const HASTY: &str = "leases last half of their time";

const SECOND: u64 = 1_000_000_000;

#[derive(Debug, Clone)]
pub(super) struct Store {
    flaw: &'static str,
    revision: i64,
    compacted: i64,
    pub(super) changes: Vec<MvccEntry>,
    /// The time at which each lease ends.
    leases: BTreeMap<i64, Nanos>,
}

impl Store {
    pub(super) fn new(flaw: &'static str) -> Self {
        Self {
            flaw,
            revision: 1,
            compacted: 0,
            changes: Vec::new(),
            leases: BTreeMap::new(),
        }
    }

    pub(super) fn state(&self, (from, to): (i64, i64), revision: i64) -> Vec<MvccEntry> {
        let changes = self
            .changes
            .iter()
            .filter(|it| it.changed <= revision && (from..=to).contains(&it.key));
        let last = BTreeMap::from_iter(changes.map(|it| (it.key, *it)));
        last.into_values().filter(|it| it.value.is_some()).collect()
    }

    fn delete(&mut self, entries: &[MvccEntry]) {
        for old in entries {
            let mut deletion = MvccEntry::default();
            (deletion.key, deletion.changed) = (old.key, self.revision + 1);
            self.changes.push(deletion);
        }
    }

    fn end(&mut self, lease: i64, is_expiry: bool) -> Result<(), MvccRefusal> {
        self.leases.remove(&lease).ok_or(MvccRefusal::NoLease)?;
        let mut keys = self.state((0, i64::MAX), i64::MAX);
        keys.retain(|it| it.lease == Some(lease) && self.flaw != "revoke keeps keys");
        if self.flaw == "expiry deletes one key" && is_expiry {
            keys.truncate(1);
        }
        self.delete(&keys);
        self.revision += i64::from(!keys.is_empty());
        Ok(())
    }

    fn needs(&self, revision: i64) -> Result<(), MvccRefusal> {
        match revision {
            _ if revision > self.revision => Err(MvccRefusal::Future),
            _ if revision < self.compacted && self.flaw != "reads what is compacted" => {
                Err(MvccRefusal::Compacted)
            }
            _ if revision == self.compacted && self.flaw == "compacts one too many" => {
                Err(MvccRefusal::Compacted)
            }
            _ => Ok(()),
        }
    }

    fn step(&mut self, step: &MvccCall) -> Result<Vec<MvccEntry>, MvccRefusal> {
        let keys = step.keys().expect("a step has keys");
        let found = self.state(keys, i64::MAX);
        match *step {
            MvccCall::Range {
                revision: Some(revision),
                ..
            } => return self.needs(revision).map(|()| self.state(keys, revision)),
            MvccCall::Put {
                lease: Some(lease), ..
            } if !self.leases.contains_key(&lease) => return Err(MvccRefusal::NoLease),
            MvccCall::Put { key, value, lease } => {
                let mut entry = found.first().copied().unwrap_or_default();
                (entry.key, entry.value, entry.lease, entry.changed) =
                    (key, Some(value), lease, self.revision + 1);
                entry.created = if entry.version == 0 {
                    entry.changed
                } else {
                    entry.created
                };
                entry.version += 1 + i64::from(self.flaw == "counts twice" && value % 400 == 4);
                self.changes.push(entry);
            }
            MvccCall::DeleteRange { .. } => self.delete(&found),
            _ => {}
        }
        Ok(found)
    }

    fn call(&mut self, call: &MvccCall, now: Nanos) -> Result<MvccReturn, MvccRefusal> {
        let (mut answer, mut steps) = (MvccReturn::default(), call.steps());
        match *call {
            _ if call.changes_twice() => return Err(MvccRefusal::Twice),
            MvccCall::CommitIf { key, changed, .. } => {
                answer.found.push(self.state((key, key), i64::MAX));
                let is = answer.found[0].first().map_or(0, |it| it.changed);
                answer.held = Some(is == changed || self.flaw == "absent keys match" && is == 0);
                steps = if answer.held == Some(true) {
                    steps
                } else {
                    &[]
                };
            }
            MvccCall::Compact { revision } if revision <= self.compacted => {
                return Err(MvccRefusal::Compacted);
            }
            MvccCall::Compact { revision } if revision > self.revision => {
                return Err(MvccRefusal::Future);
            }
            MvccCall::Compact { revision } => self.compacted = revision,
            MvccCall::Grant { lease, seconds } => {
                let second = match self.flaw {
                    "leases end early" => SECOND / 100,
                    "leases never end" => SECOND * 1000,
                    HASTY => SECOND / 2,
                    _ => SECOND,
                };
                self.leases
                    .entry(lease)
                    .or_insert(Nanos(now.0 + seconds as u64 * second));
            }
            MvccCall::Revoke { lease } => self.end(lease, false)?,
            MvccCall::Follow { revision, .. } if revision < self.compacted => {
                return Err(MvccRefusal::Compacted);
            }
            MvccCall::Follow { from, to, revision } => {
                let is_dropped = |it: &MvccEntry| {
                    let is_leased = |old: &MvccEntry| old.lease.is_some();
                    match self.flaw {
                        "compaction drops its deletions" => {
                            it.value.is_none() && it.changed == self.compacted
                        }
                        "watches lack the ends of leases" => {
                            it.value.is_none()
                                && self
                                    .state((it.key, it.key), it.changed - 1)
                                    .iter()
                                    .any(is_leased)
                        }
                        "watches are dead" => true,
                        "watches die" => it.changed > 200,
                        _ => false,
                    }
                };
                let events = self.changes.iter().filter(|it| {
                    (revision..revision + 20).contains(&it.changed) && (from..=to).contains(&it.key)
                });
                answer
                    .found
                    .push(events.filter(|it| !is_dropped(it)).copied().collect());
            }
            _ => {}
        }
        let before = self.changes.len();
        let found: Result<Vec<_>, _> = steps.iter().map(|step| self.step(step)).collect();
        if found.is_err() && self.flaw != "refuses too late" {
            self.changes.truncate(before);
        }
        self.revision += i64::from(self.changes.len() > before);
        answer.found.extend(found?);
        answer.revision = self.revision;
        Ok(answer)
    }

    fn expire(&mut self, now: Nanos) {
        if let Some((&lease, _)) = self.leases.iter().find(|(_, end)| **end < now) {
            self.end(lease, true).expect("the lease exists");
        }
    }

    fn reply(&mut self, call: &MvccCall, now: Nanos) -> MvccReturn {
        self.call(call, now).unwrap_or_else(|why| {
            let mut refusal = MvccReturn::default();
            refusal.refused = Some(why);
            refusal.compacted = (why == MvccRefusal::Compacted).then_some(self.compacted);
            refusal
        })
    }

    pub(super) fn answer(&mut self, call: &MvccCall, arrival: Arrival<'_>) -> MvccReturn {
        self.expire(arrival.now);
        let last = self.revision;
        match self.flaw {
            _ if !arrival.rng.random_bool(0.01) => {}
            "restart forgets a revision" => {
                self.changes.retain(|it| it.changed < last);
                self.revision -= 1;
            }
            "skips a revision" => self.revision += 1,
            "restart forgets leases" => self.leases.clear(),
            OPERATED | "compacts one too many" => self.compacted = last,
            "loses the last change" => self.changes.retain(|it| it.changed < last),
            _ => {}
        }
        let unharmed = (arrival.is_lost && arrival.rng.random()).then(|| self.clone());
        let answer = self.reply(call, arrival.now);
        if let Some(unharmed) = unharmed {
            *self = unharmed;
        }
        answer
    }
}

fn run(seed: u64, flaw: &'static str) -> History<Mvcc> {
    let mut store = Store::new(flaw);
    super::run::<Revisions>(seed, 1000, |call, arrival| {
        Outcome::Ok(store.answer(call, arrival))
    })
}

/// Returns any call on three keys and three leases.
fn any_call(rng: &mut Rng, store: &Store, value: i64) -> MvccCall {
    let revision = rng.random_range((store.revision - 6).max(1)..=store.revision);
    let mut step = |nth| {
        let (from, lease) = (rng.random_range(0..3), rng.random_range(0..5));
        let to = rng.random_range(from..3);
        match rng.random_range(0..8) {
            0 => MvccCall::DeleteRange { from, to },
            1 => MvccCall::Range {
                from,
                to,
                revision: None,
            },
            2 => MvccCall::Range {
                from,
                to,
                revision: Some(revision),
            },
            _ => MvccCall::Put {
                key: from,
                value: value * 3 + nth,
                lease: (lease < 3).then_some(lease),
            },
        }
    };
    let mut then = vec![step(0), step(1), step(2)];
    let (key, lease) = (rng.random_range(0..3), rng.random_range(0..3));
    match rng.random_range(0..20) {
        0 => MvccCall::Compact { revision },
        1 => MvccCall::Revoke { lease },
        2 => MvccCall::Grant { lease, seconds: 1 },
        3 | 4 => MvccCall::Follow {
            from: rng.random_range(0..=key),
            to: key,
            revision,
        },
        5..9 => {
            then.truncate(rng.random_range(1..=3));
            let entry = store
                .state((key, key), store.revision - rng.random_range(0..2))
                .pop();
            MvccCall::CommitIf {
                key,
                changed: entry.map_or(0, |it| it.changed),
                then,
            }
        }
        _ => then.swap_remove(0),
    }
}

/// Returns a short history in which many answers are lost. Such a call takes effect at any later time, or never. Leases expire, and
/// their ids are granted again. Watches end early. With some seeds, others write other keys.
fn rough(seed: u64, flaw: &'static str) -> History<Mvcc> {
    rough_for(150, seed, flaw)
}

fn has_others(seed: u64) -> bool {
    seed % 3 == 2
}

fn cases() -> u64 {
    std::env::var("SCHISM_PROPERTY_CASES").map_or(1000, |it| it.parse().expect("a number"))
}

/// The same, with three seconds in so many steps.
fn rough_for(ticks: u64, seed: u64, flaw: &'static str) -> History<Mvcc> {
    let (mut rng, mut store) = (Seed(seed).rng(), Store::new(flaw));
    let (losses, others) = (
        [0.0, 0.1, 0.3, 0.6][seed as usize % 4],
        if has_others(seed) { 0.2 } else { 0.0 },
    );
    let mut spans: Vec<Span<Mvcc>> = Vec::new();
    let (mut sent, mut open, mut index) = (Vec::new(), Vec::new(), 0);
    for tick in 0..ticks {
        let now = Nanos(tick * 3 * SECOND / ticks);
        store.expire(now);
        store.revision += i64::from(rng.random_bool(others));
        let at = spans.len();
        if open.len() < 3 && rng.random_bool(0.4) {
            let call = match at as i64 {
                lease @ 0..3 => MvccCall::Grant {
                    lease,
                    seconds: [1, 2, 3600][at],
                },
                value => any_call(&mut rng, &store, value),
            };
            let (outcome, process) = (Outcome::Info(Reason::new("timeout")), Process(at as u32));
            spans.push(Span {
                call,
                outcome,
                process,
                node: None,
                redirect: None,
                invoked: Index(index),
                completed: None,
                start: now,
                end: None,
            });
            index += 1;
            sent.push((at, rng.random_bool(losses)));
            open.push(at);
        }
        let is_due =
            |(_, is_lost): &mut (usize, bool)| rng.random_bool(if *is_lost { 0.15 } else { 0.6 });
        for (at, is_lost) in Vec::from_iter(sent.extract_if(.., is_due)) {
            let mut answer = store.reply(&spans[at].call, now);
            if let (MvccCall::Follow { .. }, [events]) = (&spans[at].call, &mut answer.found[..]) {
                let end = store.revision - rng.random_range(0..2);
                events.retain(|it| it.changed <= end);
            }
            if !is_lost {
                spans[at].outcome = Outcome::Ok(answer);
            }
        }
        for at in open.extract_if(.., |at| !sent.contains(&(*at, false)) && rng.random()) {
            (spans[at].completed, spans[at].end) =
                (Some(Index(index)), Some(Nanos(now.0 + SECOND / 100)));
            index += 1;
        }
    }
    for at in open {
        spans[at].outcome = Outcome::Info(Reason::new("timeout"));
    }
    History::of_spans(Nodes::default(), spans)
}

#[test]
fn lost_answers_leases_and_other_clients_raise_no_false_alarm() {
    for seed in 0..cases() {
        let level = if has_others(seed) {
            "revisions"
        } else {
            "gapless"
        };
        if let Verdict::Fail(found) = verdict::<Revisions>(&rough(seed, ""), level) {
            panic!("seed {seed}: {}", found[0].explanation);
        }
    }
}

#[test]
fn flaws_of_leases_are_found_among_lost_answers() {
    for (flaw, code) in [
        ("expiry deletes one key", "lease-outlived"),
        ("expiry deletes one key", "lost-write"),
        ("leases end early", "wrongly-refused"),
        ("watches lack the ends of leases", "missed-event"),
    ] {
        let is_found = |seed| match verdict::<Revisions>(&rough(seed, flaw), "revisions") {
            Verdict::Fail(found) => found.iter().any(|it| it.code == code),
            _ => false,
        };
        assert!((0..500).any(is_found), "{flaw}: {code}");
    }
}

#[test]
fn every_run_shows_a_wrong_time_of_leases_and_skipped_revisions() {
    for (flaw, level, right) in [
        ("leases never end", "revisions", "lease-outlived"),
        ("leases end early", "revisions", "wrongly-refused"),
        ("skips a revision", "gapless", "revision-skipped"),
        ("skips a revision", "revisions", "pass"),
    ] {
        let mut found = codes::<Revisions>(level, |seed| run(seed, flaw));
        assert!(
            found.remove(right) && !found.contains("pass"),
            "{flaw}: {found:?}"
        );
    }
}

#[test]
fn dead_watches_do_not_pass() {
    for flaw in ["watches are dead", "watches die"] {
        let found = codes::<Revisions>("revisions", |seed| run(seed, flaw));
        assert_eq!(Vec::from_iter(found), ["unknown"], "{flaw}");
    }
}

#[test]
fn an_excerpt_has_the_calls_that_explain_its_entries() {
    let whole = run(0, "");
    let reads = whole
        .spans()
        .iter()
        .filter(|it| Revisions::is_read(&it.call));
    for pair in Vec::from_iter(reads.map(|it| it.invoked)).chunks(2) {
        let (part, _) = Revisions::alone(&whole, whole.part(pair), &Assumed::default());
        if let Verdict::Fail(found) = verdict::<Revisions>(&part, "revisions") {
            panic!("{}", found[0].explanation);
        }
    }
}

#[test]
fn a_correct_store_passes_and_each_flaw_is_found() {
    for correct in ["", OPERATED, HASTY] {
        assert_eq!(
            Vec::from_iter(codes::<Revisions>("gapless", |seed| run(seed, correct))),
            ["pass"]
        );
    }
    for (flaw, expected) in [
        (
            "restart forgets a revision",
            &["revision-reused", "revision-backwards"][..],
        ),
        ("loses the last change", &["lost-write"]),
        ("counts twice", &["wrong-entry"]),
        ("refuses too late", &["aborted-read"]),
        ("absent keys match", &["wrong-branch"]),
        ("reads what is compacted", &["wrongly-accepted"]),
        ("restart forgets leases", &["wrongly-refused"]),
        ("compacts one too many", &["wrongly-refused"]),
        ("revoke keeps keys", &["lease-outlived"]),
        ("compaction drops its deletions", &["missed-event"]),
    ] {
        let found = codes::<Revisions>("revisions", |seed| run(seed, flaw));
        assert!(
            expected.iter().all(|code| found.contains(*code)),
            "{flaw}: {found:?}"
        );
    }
    assert_alone::<Revisions>(&run(0, "refuses too late"), "revisions");
}

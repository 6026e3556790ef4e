//! A store with revisions, and flaws that etcd has had or could have.

use std::collections::BTreeMap;

use history::{
    History, Nanos, Outcome,
    ops::{Mvcc, MvccCall, MvccEntry, MvccRefusal, MvccReturn},
};
use rand::RngExt as _;

use super::{Arrival, assert_alone, codes};
use crate::Revisions;

/// No flaw: an operator compacts the store, too.
const OPERATED: &str = "operated";

#[derive(Clone)]
struct Store {
    flaw: &'static str,
    revision: i64,
    compacted: i64,
    changes: Vec<MvccEntry>,
    /// The time at which each lease ends.
    leases: BTreeMap<i64, Nanos>,
}

impl Store {
    fn state(&self, (from, to): (i64, i64), revision: i64) -> Vec<MvccEntry> {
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

    fn end(&mut self, lease: i64) -> Result<(), MvccRefusal> {
        self.leases.remove(&lease).ok_or(MvccRefusal::NoLease)?;
        let mut keys = self.state((0, i64::MAX), i64::MAX);
        keys.retain(|it| it.lease == Some(lease) && self.flaw != "revoke keeps keys");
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
                entry.version += 1 + i64::from(self.flaw == "counts twice" && value % 400 == 0);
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
            MvccCall::Compact { revision } => self.compacted = revision,
            MvccCall::Grant { lease, seconds } => self
                .leases
                .extend([(lease, Nanos(now.0 + seconds as u64 * 100_000_000))]),
            MvccCall::Revoke { lease } => self.end(lease)?,
            MvccCall::Follow { revision, .. } if revision < self.compacted => {
                return Err(MvccRefusal::Compacted);
            }
            MvccCall::Follow { from, to, revision } => {
                let is_dropped = |it: &MvccEntry| {
                    self.flaw == "compaction drops its deletions"
                        && it.value.is_none()
                        && it.changed == self.compacted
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

    fn answer(&mut self, call: &MvccCall, arrival: Arrival<'_>) -> MvccReturn {
        if let Some(lease) = self
            .leases
            .iter()
            .find(|(_, end)| **end < arrival.now)
            .map(|(lease, _)| *lease)
        {
            self.end(lease).expect("the lease exists");
        }
        let last = self.revision;
        match self.flaw {
            _ if !arrival.rng.random_bool(0.01) => {}
            "restart forgets a revision" => {
                self.changes.retain(|it| it.changed < last);
                self.revision -= 1;
            }
            "restart forgets leases" => self.leases.clear(),
            OPERATED | "compacts one too many" => self.compacted = last,
            "loses the last change" => self.changes.retain(|it| it.changed < last),
            _ => {}
        }
        let unharmed = (arrival.is_lost && arrival.rng.random()).then(|| self.clone());
        let answer = self.call(call, arrival.now).unwrap_or_else(|why| {
            let mut refusal = MvccReturn::default();
            refusal.refused = Some(why);
            refusal.compacted = (why == MvccRefusal::Compacted).then_some(self.compacted);
            refusal
        });
        if let Some(unharmed) = unharmed {
            *self = unharmed;
        }
        answer
    }
}

fn run(seed: u64, flaw: &'static str) -> History<Mvcc> {
    let mut store = Store {
        flaw,
        revision: 1,
        compacted: 0,
        changes: Vec::new(),
        leases: BTreeMap::new(),
    };
    super::run::<Revisions>(seed, 1000, |call, arrival| {
        Outcome::Ok(store.answer(call, arrival))
    })
}

#[test]
fn a_correct_store_passes_and_each_flaw_is_found() {
    for correct in ["", OPERATED] {
        assert_eq!(
            Vec::from_iter(codes::<Revisions>("revisions", |seed| run(seed, correct))),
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

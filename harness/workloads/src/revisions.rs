//! The workload for key-value stores with revisions, such as etcd: puts, deletes, ranges, transactions, compactions, leases and watches,
//! all on a few keys. Some calls are such that the store must refuse them.

mod expiry;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicI64, Ordering::Relaxed},
    },
    time::Duration,
};

use checkers::{GaplessRevisions, RevisionOrder, convergence::Holds};
use generator::{Context, Generator, GeneratorExt as _, Next, Rng};
use history::{
    Event, History, Key, Moment, Outcome, Span,
    foreign::Imported,
    ops::{Mvcc, MvccCall, MvccReturn},
};
use rand::RngExt as _;
use serde::{Deserialize, Serialize};

use self::expiry::{Stage, Wait};
use crate::{
    Checks, Conditions, Error, Lacks, Load, Settings, Shape, Workload, excerpt, last,
    reading::{self, Assumed, Note, Reading, Text},
    workload::zero,
};

/// A store with revisions.
#[derive(Debug)]
#[non_exhaustive]
pub struct Revisions;

/// The settings of the workload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RevisionSettings {
    /// The number of keys.
    pub keys: u32,
    /// The kinds of call that clients leave out: some of [`OPTIONAL`](Revisions::OPTIONAL).
    pub(crate) without: Vec<String>,
}

impl Revisions {
    /// The kinds of call that can be left out. Without `grant`, there are no leases.
    pub const OPTIONAL: [&str; 4] = ["commit-if", "compact", "grant", "follow"];
}

impl Default for RevisionSettings {
    fn default() -> Self {
        Self {
            keys: 8,
            without: Vec::new(),
        }
    }
}

impl Settings for RevisionSettings {
    const KEYS: &'static [(&'static str, &'static str)] = &[
        ("keys", "keys"),
        (
            "without",
            "operations to leave out: commit-if, compact, grant, follow",
        ),
    ];

    fn wrong(&self) -> Option<(&'static str, String)> {
        let unknown = self
            .without
            .iter()
            .find(|name| !Revisions::OPTIONAL.contains(&name.as_str()));
        let unknown = unknown.map(|name| {
            (
                "without",
                format!("`{name}` is not one of {}", Revisions::OPTIONAL.join(", ")),
            )
        });
        zero(&[("keys", self.keys)]).or(unknown)
    }
}

/// The level of a store that has no other clients.
const GAPLESS: &str = "gapless";
/// A distance at which a revision is still to come, however fast the store is.
const FAR: i64 = 1_000_000_000;
/// A watch begins less than two to this power ahead of the newest revision.
const AHEAD: i64 = 16;
/// The number of values that each call may use.
const VALUES: i64 = 4;
/// The number of revisions that the final watches look back.
const TAIL: i64 = 10;

/// Makes calls that refer to the revisions and the leases that answers have shown.
struct Calls {
    rng: Rng,
    keys: i64,
    lacks: Lacks,
    /// The number of calls so far. Values and leases are named after it, so that they stay new if answers differ in a replay.
    count: i64,
    newest: i64,
    compacted: i64,
    /// The revision at which the final watches begin; 0 before the first call.
    tail: Arc<AtomicI64>,
    /// The revision of each key's last change, as far as it is known.
    changed: BTreeMap<i64, i64>,
    /// The leases that were granted, and some of them revoked; the newest last.
    leases: Vec<(i64, bool)>,
    /// The state of the further key, whose leases run out.
    stage: Stage,
    /// Whether that key has had a call.
    has_begun: Arc<AtomicBool>,
    open: BTreeMap<usize, MvccCall>,
}

impl Calls {
    fn range(&mut self, most: i64) -> (i64, i64) {
        let from = self.rng.random_range(0..self.keys);
        (
            from,
            (from + self.rng.random_range(0..most)).min(self.keys - 1),
        )
    }

    /// Returns a revision at or around the ends of those that can be read.
    fn revision(&mut self) -> i64 {
        let revision = match self.rng.random_range(0..10) {
            0 => self.compacted - 1,
            1 | 2 => self.compacted,
            3 | 4 => self.newest,
            _ => self
                .rng
                .random_range(self.compacted.max(self.newest - 200).min(self.newest)..=self.newest),
        };
        revision.max(1)
    }

    fn put(&mut self, key: i64, nth: i64) -> MvccCall {
        let leases = &self.leases[self.leases.len().saturating_sub(3)..];
        let lease = leases
            .get(self.rng.random_range(0..12))
            .map(|(lease, _)| *lease);
        MvccCall::Put {
            key,
            value: self.count * VALUES + nth,
            lease,
        }
    }

    fn read(&mut self) -> MvccCall {
        let (from, to) = if self.rng.random() {
            (0, self.keys - 1)
        } else {
            self.range(4)
        };
        let revision = match self.rng.random_range(0..20) {
            0 => Some(self.newest + FAR),
            1..10 => Some(self.revision()),
            _ => None,
        };
        MvccCall::Range { from, to, revision }
    }

    fn transaction(&mut self) -> MvccCall {
        let key = self.rng.random_range(0..self.keys);
        let mut then = vec![self.put(key, 0)];
        for nth in 1..=self.rng.random_range(0..VALUES - 1) {
            // Now and then, this changes a key twice.
            let (from, to) = self.range(2);
            then.push(match self.rng.random_range(0..3) {
                0 => self.put(from, nth),
                1 => MvccCall::DeleteRange { from, to },
                _ => self.read(),
            });
        }
        MvccCall::CommitIf {
            key,
            changed: self.changed.get(&key).copied().unwrap_or(0),
            then,
        }
    }

    fn call(&mut self) -> MvccCall {
        self.count += 1;
        if expiry::is_turn(self.count) && self.lacks.has("grant") {
            self.has_begun.store(true, Relaxed);
            let is_busy = self.open.values().any(|call| Stage::owns(call, self.keys));
            return if is_busy {
                self.read()
            } else {
                self.stage.call(self.keys, self.count, self.count * VALUES)
            };
        }
        let (from, to) = self.range(3);
        let alive = self.leases.iter().position(|(_, is_revoked)| !is_revoked);
        match (self.rng.random_range(0..100), alive) {
            (0..12, _) => MvccCall::DeleteRange { from, to },
            (12..34, _) => self.read(),
            (34..54, _) if self.lacks.has("commit-if") => self.transaction(),
            (54..58, _) if self.lacks.has("compact") => MvccCall::Compact {
                revision: if self.rng.random() {
                    self.newest
                } else {
                    self.revision()
                },
            },
            (58..61, _) if self.lacks.has("grant") && self.lacks.has("revoke") => MvccCall::Grant {
                lease: self.count,
                seconds: expiry::seconds(self.count),
            },
            (61..64, Some(oldest)) => {
                self.leases[oldest].1 = true;
                MvccCall::Revoke {
                    lease: self.leases[oldest].0,
                }
            }
            (64..69, _) if self.lacks.has("follow") => {
                let (from, to) = if self.rng.random() {
                    (0, self.keys - 1)
                } else {
                    (from, to)
                };
                MvccCall::Follow {
                    from,
                    to,
                    revision: self.revision(),
                }
            }
            // A client that comes from another member may ask for a revision that this one has not reached.
            (69..72, _) if self.lacks.has("follow") => MvccCall::Follow {
                from: 0,
                to: self.keys - 1,
                revision: self.newest + (1 << (self.count % AHEAD)),
            },
            _ => self.put(from, 0),
        }
    }

    fn learn(&mut self, call: &MvccCall, answer: &MvccReturn) {
        self.newest = self.newest.max(answer.revision);
        for step in call.steps().iter().filter(|_| answer.held != Some(false)) {
            match *step {
                MvccCall::Put { key, .. } => self.changed.extend([(key, answer.revision)]),
                MvccCall::DeleteRange { from, to } => {
                    self.changed.retain(|key, _| !(from..=to).contains(key))
                }
                _ => {}
            }
        }
        match *call {
            MvccCall::CommitIf { key, .. } if answer.held == Some(false) => {
                let entry = answer.found.iter().flatten().next();
                self.changed
                    .insert(key, entry.map_or(0, |entry| entry.changed));
            }
            MvccCall::Compact { revision } => self.compacted = self.compacted.max(revision),
            MvccCall::Grant { lease, .. } => {
                self.leases.retain(|(_, is_revoked)| !is_revoked);
                self.leases.push((lease, false));
            }
            _ => {}
        }
    }
}

impl Generator<Mvcc> for Calls {
    fn next(&mut self, cx: &Context) -> Next<MvccCall> {
        Next::Call(self.call(), cx.free)
    }

    fn update(&mut self, cx: &Context, event: &Event<Mvcc>) {
        let worker = cx.worker(event.process);
        match (&event.moment, self.open.remove(&worker)) {
            (Moment::Invoke(call), _) => self.open.extend([(worker, call.clone())]),
            (Moment::Complete(outcome), Some(call)) if Stage::owns(&call, self.keys) => {
                self.stage = Stage::after(&call, outcome)
            }
            (Moment::Complete(Outcome::Ok(answer)), Some(call)) if answer.refused.is_none() => {
                self.learn(&call, answer)
            }
            (Moment::Complete(Outcome::Ok(answer)), _) => {
                self.compacted = self.compacted.max(answer.compacted.unwrap_or(0))
            }
            _ => {}
        }
        self.tail
            .store(self.compacted.max(self.newest - TAIL), Relaxed);
    }
}

impl Workload for Revisions {
    type Op = Mvcc;
    type Settings = RevisionSettings;

    const NAME: &'static str = "revisions";
    const ABOUT: &'static str = "ranges, deletes, transactions, compactions, leases and watches agree with one order of revisions";
    const ASKS: &'static str =
        "Does each revision mean one state, whichever operation looks at it and whenever?";
    const HARM: &'static str =
        "A controller misses a deletion, or acts on a state that never existed.";
    const FUNCTIONS: &'static [&'static str] = &Mvcc::FUNCTIONS;
    const SMALLER: &'static [&'static str] = &["keys"];
    const ONLY_ALONE: &'static [&'static str] = &[GAPLESS];
    /// Keys with a lease are left out, because they may expire between the reads of two nodes.
    const HOLDS: Option<Holds<Mvcc>> = Some(|call, answer| {
        let entries = answer
            .found
            .iter()
            .flatten()
            .filter(|entry| entry.lease.is_none());
        let contents = entries.map(|entry| {
            (
                Some(Key::Int(entry.key)),
                Vec::from_iter(entry.value.into_iter().chain([entry.changed])),
            )
        });
        matches!(call, MvccCall::Range { revision: None, .. }).then(|| contents.collect())
    });

    fn expects() -> Vec<&'static str> {
        vec!["revisions", GAPLESS]
    }

    fn is_read(call: &MvccCall) -> bool {
        matches!(call, MvccCall::Range { .. })
    }

    fn shows(call: &MvccCall) -> bool {
        call.keys().is_some()
    }

    fn changes(call: &MvccCall) -> bool {
        call.steps().iter().any(|step| !Self::is_read(step))
    }

    fn checkers(_: &History<Mvcc>, _: &Assumed, expect: &str) -> Checks<Mvcc> {
        Ok(match expect {
            GAPLESS => vec![Box::new(GaplessRevisions::default())],
            _ => vec![Box::new(RevisionOrder::default())],
        })
    }

    fn waits_at_the_end(_: &Conditions) -> Duration {
        expiry::WAIT
    }

    /// Other histories have a function `put`, too.
    fn fits(shape: &Shape) -> bool {
        Mvcc::FUNCTIONS[1..].iter().any(|f| shape.has(f))
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Mvcc>, Vec<Note>), Error> {
        reading::plain(text, how)
    }

    /// Adds, as calls of unknown outcome: the puts since the seen entries were created, their leases, and the removals since the first
    /// seen value.
    fn alone(
        whole: &History<Mvcc>,
        part: History<Mvcc>,
        _: &Assumed,
    ) -> (History<Mvcc>, Option<String>) {
        let answers = part.spans().iter().filter_map(|span| match &span.outcome {
            Outcome::Ok(answer) => Some(answer),
            _ => None,
        });
        let entries = Vec::from_iter(answers.flat_map(|answer| answer.found.iter().flatten()));
        let seen = BTreeSet::from_iter(entries.iter().filter_map(|entry| entry.value));
        let is_seen = |call: &MvccCall| {
            call.steps()
                .iter()
                .any(|step| matches!(step, MvccCall::Put { value, .. } if seen.contains(value)))
        };
        let first = whole
            .spans()
            .iter()
            .filter(|span| is_seen(&span.call))
            .chain(part.spans())
            .map(|span| span.invoked)
            .min();
        let last = part.spans().iter().filter_map(|span| span.completed).max();
        let oldest = entries
            .iter()
            .filter(|entry| entry.value.is_some())
            .map(|entry| entry.created)
            .min();
        let is_put = |span: &Span<Mvcc>| {
            let is_since = match &span.outcome {
                Outcome::Ok(answer) => {
                    answer.held != Some(false)
                        && oldest.is_some_and(|oldest| oldest <= answer.revision)
                }
                _ => oldest.is_some(),
            };
            let puts = span
                .call
                .steps()
                .iter()
                .any(|step| matches!(step, MvccCall::Put { .. }));
            is_seen(&span.call) || puts && is_since && Some(span.invoked) < last
        };
        let steps = whole
            .spans()
            .iter()
            .filter(|span| is_put(span))
            .chain(part.spans())
            .flat_map(|span| span.call.steps());
        let leases = BTreeSet::from_iter(steps.filter_map(|step| match step {
            MvccCall::Put { lease, .. } => *lease,
            _ => None,
        }));
        let wanted = |span: &Span<Mvcc>| {
            let removes = matches!(
                span.call,
                MvccCall::Revoke { .. } | MvccCall::Compact { .. }
            ) || span
                .call
                .steps()
                .iter()
                .any(|step| matches!(step, MvccCall::DeleteRange { .. }));
            let is_over = matches!(span.outcome, Outcome::Ok(_)) && span.completed < first;
            let grants =
                matches!(span.call, MvccCall::Grant { lease, .. } if leases.contains(&lease));
            (is_put(span) || grants || removes && !is_over && Some(span.invoked) <= last)
                .then(|| span.call.clone())
        };
        let note = "the operations that explain the other entries are included, without their outcomes";
        (
            excerpt::with_unknown(whole, &part, wanted),
            Some(note.to_owned()),
        )
    }

    fn load(settings: &RevisionSettings, conditions: &Conditions) -> Option<Load<Mvcc>> {
        let keys = i64::from(settings.keys);
        let is_lacking = |name: &&str| {
            !conditions.lacks.has(name) || settings.without.iter().any(|it| it == name)
        };
        let calls = Calls {
            rng: conditions.seed.derive("revisions").rng(),
            keys,
            lacks: Lacks::these(Mvcc::FUNCTIONS.into_iter().filter(is_lacking)),
            count: 0,
            newest: 1,
            compacted: 1,
            tail: Arc::default(),
            changed: BTreeMap::new(),
            leases: Vec::new(),
            stage: Stage::Grant,
            has_begun: Arc::default(),
            open: BTreeMap::new(),
        };
        let all = MvccCall::Range {
            from: 0,
            to: keys,
            revision: None,
        };
        let wait = Wait::new(all.clone(), Arc::clone(&calls.has_begun)).time_limit(expiry::WAIT);
        let (tail, follows) = (Arc::clone(&calls.tail), calls.lacks.has("follow"));
        let watches = last::each_once::<Mvcc>(conditions.settle, move || {
            let revision = tail.load(Relaxed);
            Vec::from_iter((follows && revision > 0).then_some(MvccCall::Follow {
                from: 0,
                to: keys,
                revision,
            }))
        });
        let last = last::each_once::<Mvcc>(conditions.settle, || vec![all])
            .then(wait)
            .then(watches)
            .boxed();
        Some(Load {
            calls: Box::new(calls),
            last,
            watch: None,
        })
    }
}

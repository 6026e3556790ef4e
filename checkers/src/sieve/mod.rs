//! Judges a record that is too long to keep in memory.
//!
//! A *sieve* sees every call once. It keeps what later calls may still contradict, lets go of the rest, and notes *suspects*: keys or
//! values that may be part of a violation. Then the record is read again, and the sieve [picks](WindowedCheck::pick) the calls of the
//! suspects. The ordinary checkers judge these, so every finding is theirs, with its usual proof.
//!
//! **Sound**: the picked calls are a projection of the record, which is legal if the record is. Each sieve says why, and
//! [what it cannot see](WindowedCheck::blind_spot). A sieve knows the calls of schism's own workloads, and [gives up](WindowedCheck::gave_up) on
//! others.

mod banks;
mod collections;
mod logs;
mod queues;
mod registers;

use std::time::Duration;

pub use banks::banks;
pub use collections::{lists, sets};
use history::{Flow, History, Index, Listener, Nanos, Nodes, Operation, Span};
pub use logs::logs;
pub use queues::queues;
pub use registers::registers;

use crate::{Budget, Cause, Checker, Evidence, Finding, Verdict, online::Alarm};

type Map<K, V> = hashbrown::HashMap<K, V, foldhash::fast::FixedState>;

/// The largest number of calls that a sieve may keep after it has let go.
const MOST_KEPT: usize = 1_000_000;

/// A function that returns the ordinary checkers for a history.
type Judges<O> = dyn Fn(&History<O>) -> Vec<Box<dyn Checker<O>>> + Send;

/// How often a sieve judges, and how much it keeps.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    /// A stretch ends after this many calls.
    pub calls: u64,
    /// A stretch also ends after this time, so that a violation is reported soon.
    pub time: Duration,
    /// The number of calls for which a list or set is kept after its last use.
    pub horizon: u32,
}

impl Default for Pace {
    fn default() -> Self {
        Self {
            calls: 100_000,
            time: Duration::from_secs(20),
            horizon: 20_000,
        }
    }
}

/// The sieve for one kind of call.
pub struct WindowedChecker<O: Operation>(Box<dyn Mesh<O>>);

/// What differs between the sieves.
trait Mesh<O: Operation>: Send {
    fn began(&mut self, _call: &Span<O>, _bench: &mut Bench<O>) {}
    fn ended(&mut self, call: Span<O>, bench: &mut Bench<O>);
    /// Judges the calls that are kept, and lets go of those that are finished.
    fn sift(&mut self, _open: &[Span<O>], _bench: &mut Bench<O>) {}
    /// Notes the suspects that only the end of the record shows, and enough calls for a checker to pass.
    fn close(&mut self, bench: &mut Bench<O>);
    /// Returns what is left of a call in the projection on the suspects. Calls come in the order in which they ended.
    fn pick(&mut self, call: &Span<O>) -> Option<Span<O>>;
    fn blind_spot(&self, _pace: Pace) -> Option<String> {
        None
    }
}

/// The checkers that a sieve may use, and what it has concluded.
struct Bench<O: Operation> {
    judges: Box<Judges<O>>,
    nodes: Nodes,
    pace: Pace,
    /// The descriptions and the calls of the violations that nobody has fetched yet.
    alarms: Vec<(String, Vec<Index>)>,
    is_violated: bool,
    /// The reason why a pass would not be certain.
    doubt: Option<Cause>,
    gave_up: Option<&'static str>,
}

impl<O: Operation> Bench<O> {
    /// Judges the calls `kept` together with open ones, and leaves `kept` sorted. Returns each finding with the calls of its witness.
    fn judge(
        &mut self,
        kept: &mut Vec<Span<O>>,
        open: impl IntoIterator<Item = Span<O>>,
    ) -> Vec<(Finding, Vec<Span<O>>)> {
        let open: Vec<Span<O>> = open.into_iter().collect();
        let passing: Vec<Index> = open.iter().map(|call| call.invoked).collect();
        kept.extend(open);
        let history = History::of_spans(self.nodes.clone(), std::mem::take(kept));
        let mut findings = Vec::new();
        for checker in (self.judges)(&history) {
            match checker.check(&history, Budget::default()) {
                Verdict::Fail(found) => findings.extend(found),
                // Other causes say that a stretch shows too little, which other stretches make up for.
                Verdict::Unknown(cause) if Self::is_undecided(&cause) => self.doubt = Some(cause),
                Verdict::Unknown(_) | Verdict::Pass(_) => {}
            }
        }
        let with_calls = |finding: Finding| {
            let calls = history.part(&finding.witness).into_spans();
            (finding, calls)
        };
        let findings = findings.into_iter().map(with_calls).collect();
        *kept = history.into_spans();
        kept.retain(|call| call.completed.is_some() || !passing.contains(&call.invoked));
        findings
    }

    fn is_undecided(cause: &Cause) -> bool {
        [
            "budget/search",
            "checker/disagreement",
            "isolation/mixed-keys",
            "isolation/repeated-values",
        ]
        .contains(&cause.code.as_str())
    }

    /// Reports a violation that is certain.
    fn alarm(&mut self, what: String, calls: Vec<Index>) {
        self.is_violated = true;
        self.alarms.push((what, calls));
    }

    /// Records that a suspect was dropped, because there are too many.
    fn overflow(&mut self) {
        self.doubt
            .get_or_insert_with(|| Cause::of("long/too-many-suspects"));
    }

    fn give_up(&mut self, why: &'static str) {
        self.gave_up = Some(why);
    }

    fn limit(&mut self, kept: usize) {
        if kept > MOST_KEPT {
            self.give_up("too many operations stay unfinished");
        }
    }
}

/// A sieve at work. Give it every call of a record as a [`Listener`], [close](Self::close) it, and [pick](Self::pick) from the same
/// record.
pub struct WindowedCheck<O: Operation> {
    /// `None` after the sieve has given up.
    mesh: Option<Box<dyn Mesh<O>>>,
    bench: Bench<O>,
    calls: u64,
    stretches: u64,
    /// The number of calls and the time at which the current stretch began.
    since: (u64, Nanos),
    /// The newest event that ended a call.
    now: (Index, Nanos),
}

impl<O: Operation> WindowedCheck<O> {
    /// Starts a sieve. `judges` returns the ordinary checkers for a part of the record.
    pub fn new(
        sieve: WindowedChecker<O>,
        nodes: Nodes,
        pace: Pace,
        judges: impl Fn(&History<O>) -> Vec<Box<dyn Checker<O>>> + Send + 'static,
    ) -> Self {
        let judges = Box::new(judges);
        Self {
            mesh: Some(sieve.0),
            bench: Bench {
                judges,
                nodes,
                pace,
                alarms: Vec::new(),
                is_violated: false,
                doubt: None,
                gave_up: None,
            },
            calls: 0,
            stretches: 0,
            since: (0, Nanos(0)),
            now: (Index(0), Nanos(0)),
        }
    }

    /// Returns the violations that have become certain since the last call.
    pub fn alarms(&mut self) -> Vec<Alarm> {
        let (index, time) = self.now;
        let alarms = self.bench.alarms.drain(..);
        alarms
            .map(|(what, calls)| Alarm {
                index,
                time,
                watch: "sieve",
                what,
                calls,
            })
            .collect()
    }

    /// Returns why the sieve cannot judge this record, if that is so. The record must then be judged as a whole.
    pub fn gave_up(&self) -> Option<&'static str> {
        self.bench.gave_up
    }

    /// Describes the violations that the sieve misses although the ordinary checkers find them in a whole history.
    pub fn blind_spot(&self) -> Option<String> {
        self.mesh.as_ref()?.blind_spot(self.bench.pace)
    }

    /// Ends the record.
    pub fn close(&mut self) {
        self.stretches += 1;
        self.work(|mesh, bench| mesh.sift(&[], bench));
        self.work(|mesh, bench| mesh.close(bench));
    }

    /// Returns the part of a call that the checkers must see. Pass every call, in the order in which the calls ended.
    pub fn pick(&mut self, call: &Span<O>) -> Option<Span<O>> {
        self.mesh.as_mut()?.pick(call)
    }

    /// Returns the verdict on the whole record, given a checker's verdict on the picked calls.
    pub fn conclude(&self, of_picked: Verdict) -> Verdict {
        let of_some = |text: &str| format!("among the operations that got a second look: {text}");
        match (of_picked, &self.bench.doubt) {
            (Verdict::Fail(findings), _) => Verdict::Fail(findings),
            _ if self.bench.is_violated => Verdict::Unknown(Cause {
                text: "a violation was reported during the run, but the second look at its operations found none".to_owned(),
                ..Cause::of("checker/disagreement")
            }),
            (_, Some(doubt)) => Verdict::Unknown(doubt.clone()),
            (Verdict::Unknown(cause), _) => Verdict::Unknown(Cause {
                text: of_some(&cause.text),
                ..cause
            }),
(Verdict::Pass(Evidence { notes, anomalies, .. }), _) => {
 let notes = notes.iter().map(|it| of_some(it)).collect();
 let counts = [("calls", self.calls), ("stretches", self.stretches)];
 Verdict::Pass(Evidence { anomalies, ..crate::findings::evidence(counts, notes) })
            }
        }
    }

    /// Takes all steps on a history that is in memory, to compare the sieve with the checkers. Returns `None` if the sieve gives up.
    pub fn judge(mut self, history: &History<O>) -> Option<Verdict> {
        let mut flow = Flow::default();
        history
            .events()
            .try_for_each(|event| flow.push(event, &mut self))
            .ok()?;
        flow.finish(&mut self);
        self.close();
        self.mesh.as_ref()?;
        let mut calls: Vec<&Span<O>> = history.spans().iter().collect();
        calls.sort_by_key(|call| call.completed.unwrap_or(Index(u32::MAX)));
        let picked = calls
            .into_iter()
            .filter_map(|call| self.pick(call))
            .collect();
        let picked = History::of_spans(history.nodes().clone(), picked);
        let checkers = (self.bench.judges)(&picked).into_iter();
        checkers
            .map(|checker| self.conclude(checker.check(&picked, Budget::default())))
            .reduce(Verdict::and)
    }

    fn work(&mut self, work: impl FnOnce(&mut dyn Mesh<O>, &mut Bench<O>)) {
        if let Some(mesh) = &mut self.mesh {
            work(&mut **mesh, &mut self.bench);
        }
        if self.bench.gave_up.is_some() {
            self.mesh = None;
        }
    }
}

impl<O: Operation> Listener<O> for WindowedCheck<O> {
    fn began(&mut self, call: &Span<O>) {
        self.work(|mesh, bench| mesh.began(call, bench));
    }

    fn ended(&mut self, call: Span<O>, open: &[Span<O>]) {
        self.now = call.completed.zip(call.end).unwrap_or(self.now);
        self.calls += 1;
        self.work(|mesh, bench| mesh.ended(call, bench));
        let Pace { calls, time, .. } = self.bench.pace;
        if self.calls - self.since.0 >= calls || self.now.1.since(self.since.1) >= time {
            self.since = (self.calls, self.now.1);
            self.stretches += 1;
            self.work(|mesh, bench| mesh.sift(open, bench));
        }
    }
}

/// Limits the suspects to a few findings of each kind.
#[derive(Default)]
struct Kinds(Map<String, u32>);

impl Kinds {
    /// Counts a finding. Returns false if there are enough of its kind.
    fn admit(&mut self, finding: &Finding) -> bool {
        let count = self.0.entry_ref(finding.code.as_str()).or_default();
        *count += 1;
        *count <= 8
    }
}

//! The checker `sessions`: decides whether a system gives each session the promised guarantees, such as monotonic reads. A
//! session is the sequence of calls of one process, up to its first call of unknown outcome.

use std::{fmt, str::FromStr};

use history::{Codec, History, Outcome, Register};

use super::{
    causal, monotonic_reads, monotonic_writes,
    ops::{Known, Ops},
    pram, read_your_writes, seen, sequential,
    shrink::shrink,
    writes_follow_reads,
};
use crate::{
    Budget, Cause, Checker, Verdict,
    findings::{CERTAIN, Findings, Told, evidence},
};

/// A guarantee for sessions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Guarantee {
    /// A session reads its own last write, or a newer value.
    ReadYourWrites,
    /// A session never reads an older value than before.
    MonotonicReads,
    /// The writes of a session are seen in the order in which the session made them.
    MonotonicWrites,
    /// If a session reads a value and then writes, its write is seen after the value that it read.
    WritesFollowReads,
    /// Each session sees all writes in an order that respects the order of every session.
    Pram,
    /// Each session sees all writes in an order that respects the happened-before relation.
    Causal,
    /// For each key, there is one order of all reads and writes that respects the order of every session.
    SequentialKeys,
}

use Guarantee::*;

impl Guarantee {
    /// All guarantees.
    pub const ALL: [Self; 7] = [
        ReadYourWrites,
        MonotonicReads,
        MonotonicWrites,
        WritesFollowReads,
        Pram,
        Causal,
        SequentialKeys,
    ];

    /// Returns the name that is used on the command line, such as `monotonic-reads`.
    pub fn name(self) -> &'static str {
        match self {
            ReadYourWrites => "read-your-writes",
            MonotonicReads => "monotonic-reads",
            MonotonicWrites => "monotonic-writes",
            WritesFollowReads => "writes-follow-reads",
            Pram => "pram",
            Causal => "causal",
            SequentialKeys => "sequential-keys",
        }
    }

    /// Returns the guarantees that this one implies, including itself.
    pub fn implies(self) -> &'static [Self] {
        match self {
            ReadYourWrites => &[ReadYourWrites],
            MonotonicReads => &[MonotonicReads],
            MonotonicWrites => &[MonotonicReads, MonotonicWrites],
            WritesFollowReads => &[MonotonicReads, WritesFollowReads],
            Pram => &[ReadYourWrites, MonotonicReads, MonotonicWrites, Pram],
            Causal => &[
                ReadYourWrites,
                MonotonicReads,
                MonotonicWrites,
                WritesFollowReads,
                Pram,
                Causal,
            ],
            SequentialKeys => &[
                ReadYourWrites,
                MonotonicReads,
                MonotonicWrites,
                WritesFollowReads,
                SequentialKeys,
            ],
        }
    }

    fn find(self) -> fn(&Known<'_>) -> Vec<Vec<u32>> {
        match self {
            ReadYourWrites => read_your_writes::find,
            MonotonicReads => monotonic_reads::find,
            MonotonicWrites => monotonic_writes::find,
            WritesFollowReads => writes_follow_reads::find,
            Pram => pram::find,
            Causal => causal::find,
            SequentialKeys => sequential::find,
        }
    }

    /// Returns the code, the name and the meaning of a violation.
    fn violation(self) -> (&'static str, &'static str, &'static str) {
        match self {
            ReadYourWrites => (
                "own-write-missed",
                "own write not read",
                "A session must read what it wrote last, or something newer.",
            ),
            MonotonicReads => (
                "reads-went-back",
                "reads that went back",
                "Once a session has read something newer, it must not read the older value again.",
            ),
            MonotonicWrites => (
                "writes-out-of-order",
                "writes seen out of order",
                "A session's earlier write must not be read after its later write.",
            ),
            WritesFollowReads => (
                "write-before-its-cause",
                "write seen before its cause",
                "The session first read a value and then wrote its own. The value that it read is older, so it must not be read after that write.",
            ),
            Pram => (
                "no-order-for-session",
                "session without an order of writes",
                "There is no order that keeps the writes of each session in sequence, and in which every read of one session \
                 returns the last write before it.",
            ),
            Causal => (
                "no-causal-order-for-session",
                "session without a causal order",
                "There is no order that keeps causes before effects, and in which every read of one session returns \
                 the last write before it.",
            ),
            SequentialKeys => (
                "no-order-for-key",
                "key without an order",
                "No order of the values agrees with every session: some value would have to come before itself, or \
                 before the initial value.",
            ),
        }
    }
}

impl fmt::Display for Guarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name().replace('-', " "))
    }
}

impl FromStr for Guarantee {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|g| g.name() == name);
        found.ok_or_else(|| {
            let names = Self::ALL.map(Self::name).join(", ");
            format!("unknown guarantee {name:?}; available: {names}")
        })
    }
}

/// A checker of session guarantees.
#[derive(Debug, Clone)]
pub struct Sessions {
    pub(super) expected: Vec<Guarantee>,
    initial: Option<i64>,
}

/// The largest number of witnesses to shrink for each guarantee. A witness is a set of calls that proves a violation.
/// Shrinking removes the calls that the proof does not need.
const SHRUNK: usize = 8;

impl Sessions {
    /// Returns a checker of one guarantee, and of those that it implies.
    pub fn expecting(guarantee: Guarantee) -> Self {
        Self {
            expected: guarantee.implies().to_vec(),
            initial: None,
        }
    }

    /// Returns a checker of all guarantees.
    pub fn all() -> Self {
        Self {
            expected: Guarantee::ALL.to_vec(),
            initial: None,
        }
    }

    /// Sets the initial value of the registers. The default is no value.
    pub fn starting_with(mut self, initial: Option<i64>) -> Self {
        self.initial = initial;
        self
    }
}

impl Checker<Register> for Sessions {
    fn name(&self) -> &str {
        "sessions"
    }

    fn decides(&self) -> String {
        let names: Vec<String> = self.expected.iter().map(Guarantee::to_string).collect();
        format!("every session is given {}", names.join(", "))
    }

    fn limits(&self) -> &'static str {
        "sound; complete if each value is written once per key; other values are left out and counted"
    }

    fn check(&self, history: &History<Register>, budget: Budget) -> Verdict {
        let ops = Ops::of(history, self.initial);
        let known = Known::of(&ops.all);
        let sessions = known.sessions.len() as u64;
        let (mut verdict, mut costly) = (None, None);
        for guarantee in &self.expected {
            if matches!(guarantee, Pram | Causal) && seen::cost(&known) > budget.steps {
                costly = Some(*guarantee);
                continue;
            }
            let failed = judge(*guarantee, history, &ops, &known);
            verdict = match (verdict, failed) {
                (Some(all), Some(more)) => Some(Verdict::and(all, more)),
                (all, more) => all.or(more),
            };
        }
        if let Some(verdict) = verdict {
            return verdict;
        }
        let unknown = |code: &str, text: String, remedy: &str| {
            Verdict::Unknown(Cause {
                code: code.to_owned(),
                text,
                remedy: remedy.to_owned(),
            })
        };
        if let Some(guarantee) = costly {
            return unknown(
                "budget/search",
                format!("checking {guarantee} for {sessions} sessions exceeded the budget"),
                "check only the beginning of the history",
            );
        }
        let reads = (0..known.ops.len() as u32).filter(|op| known.read(*op).is_some());
        let reads = reads.count() as u64;
        if reads == 0 {
            return unknown(
                "sessions/nothing-read",
                "no read returned a value that identifies its write".to_owned(),
                "add reads to the workload, and write each value only once",
            );
        }
        let counts = [
            ("sessions", sessions),
            ("reads", reads),
            ("ops", known.ops.len() as u64),
            ("keys", ops.keys.len() as u64),
        ];
        let mut notes = vec![
            "a session is the operations of one process, up to its first operation of unknown outcome"
                .to_owned(),
        ];
        if ops.left_out > 0 {
            notes.push(format!(
                "{} reads left out: their values were written more than once, or never by an operation that may have taken effect",
                ops.left_out
            ));
        }
        Verdict::Pass(evidence(counts, notes))
    }
}

/// Returns the findings about one guarantee.
fn judge(
    guarantee: Guarantee,
    history: &History<Register>,
    ops: &Ops<'_>,
    known: &Known<'_>,
) -> Option<Verdict> {
    let find = guarantee.find();
    let mut found = find(known);
    if found.is_empty() {
        return None;
    }
    found.sort_by_key(Vec::len);
    let (code, name, means) = guarantee.violation();
    let mut findings = Findings::new(history, guarantee.name());
    for (i, witness) in found.iter().enumerate() {
        let (witness, minimal) = match i < SHRUNK {
            true => shrink(known, witness, find),
            false => (witness.clone(), false),
        };
        let mut calls: Vec<usize> = witness
            .iter()
            .map(|op| known.ops[*op as usize].at as usize)
            .collect();
        observe(history, known, &mut calls);
        calls.sort_unstable();
        calls.dedup();
        let keys = witness.iter().map(|op| known.key(*op));
        let (first, last) = (keys.clone().min(), keys.max());
        let key = first
            .filter(|_| first == last)
            .map(|key| ops.keys[key as usize].clone());
        findings.add(code, &calls, || Told {
            title: key
                .as_ref()
                .map_or(name.to_owned(), |key| format!("{name} on key {key}")),
            explanation: format!("{} {means}", story(history, &calls)),
            key: key.clone(),
            confidence: CERTAIN,
            minimal,
        });
    }
    Some(findings.or_else(|| unreachable!("something was found")))
}

/// Describes the calls of each session, in the order in which the session made them:
/// `Process 0 called write x=1 at 0:00.001, then read x → 2 at 0:00.004.`
fn story(history: &History<Register>, calls: &[usize]) -> String {
    let spans = || calls.iter().map(|at| &history.spans()[*at]);
    let mut processes: Vec<u32> = spans().map(|span| span.process.0).collect();
    processes.sort_unstable();
    processes.dedup();
    let told = processes.into_iter().map(|process| {
        let own = spans().filter(|span| span.process.0 == process);
        let own = own.map(|span| {
            let what = match &span.outcome {
                Outcome::Ok(ret) => Register::describe(&span.call, ret),
                _ => format!(
                    "{}, whose outcome it never learned,",
                    Register::describe_call(&span.call)
                ),
            };
            let on = span.node.map_or(String::new(), |_| {
                format!(" on {}", history.receiver_name(span))
            });
            format!("{what}{on} at {}", span.start)
        });
        let own: Vec<String> = own.collect();
        format!("Process {process} called {}.", own.join(", then "))
    });
    told.collect::<Vec<String>>().join(" ")
}

/// Adds a read to `calls` for each write whose outcome is unknown. The read returned the written value, which proves that the write
/// happened. Without that read, a checker that is given only `calls` would ignore the write.
fn observe(history: &History<Register>, known: &Known<'_>, calls: &mut Vec<usize>) {
    let unknown = |at: usize| matches!(history.spans()[at].outcome, Outcome::Info(_));
    let at = |op: usize| known.ops[op].at as usize;
    let mut next = 0;
    while let Some(call) = calls.get(next).copied() {
        next += 1;
        if !unknown(call) {
            continue;
        }
        let observers: Vec<usize> = (0..known.ops.len())
            .filter(|op| {
                let source = known.source[*op] as usize;
                source != *op && at(*op) != call && source < known.ops.len() && at(source) == call
            })
            .map(at)
            .collect();
        if observers.iter().any(|observer| calls.contains(observer)) {
            continue;
        }
        let certain = observers.iter().find(|observer| !unknown(**observer));
        calls.extend(certain.or(observers.first()));
    }
}

//! Explains in words why a register is not linearizable. The text describes the *witness*: the calls that prove the violation. It
//! names the process, node and time of each call, so readers need not know what linearizability is.

use std::time::Duration;

use history::{History, Index, Nanos, Outcome, Register, RegisterOp, RegisterReturn, Span};

use super::{
    prepare::{INITIAL, Kind, Op, Register1},
    story::{Story, read},
};
use crate::Finding;

/// The threshold for suspecting data loss. An empty register is taken as a sign of data loss only if at least this many distinct
/// values were written before the read.
const WRITES_BEFORE: usize = 3;

/// A finding, and the time between the two calls that contradict each other. The longer this time, the clearer the finding.
#[derive(Debug, Clone)]
pub(super) struct Told {
    pub(super) finding: Finding,
    pub(super) lapse: Duration,
    /// Whether the register lost its data: a read found it empty, and no later call saw any of its earlier values. The field is
    /// `None` unless the finding is about a read that found the register empty after several writes.
    pub(super) wiped: Option<bool>,
}

impl Told {
    /// Changes the finding from a stale read to a lost write. The checker does this if the whole system has lost its data.
    pub(super) fn call_it_lost(&mut self) {
        let finding = &mut self.finding;
        (finding.code, finding.harm) = ("lost-write".to_owned(), crate::Harm::Lost);
        if let Some(key) = &finding.key {
            finding.title = format!("acknowledged data lost on key {key}");
        }
        finding
            .explanation
            .push_str(" No previously written value was ever read again.");
    }
}

/// Returns the finding that describes a witness. `minimal` tells whether all unnecessary calls were removed from the witness.
pub(super) fn tell(
    history: &History<Register>,
    register: &Register1,
    witness: &[Op],
    minimal: bool,
) -> Told {
    let teller = Explainer { history, register };
    let story = read(register, witness);
    let (code, title, mut sentences) = teller.tell(&story, witness);
    let span = |op: &Op| teller.span(op);
    let end = |op: &Op| span(op).end.filter(|_| !op.is_info());
    let starts = witness.iter().map(|op| span(op).start);
    let until = witness.iter().filter_map(end).max().unwrap_or_default();
    let from = match &story {
        Story::FromNowhere { seen, .. } => span(seen).start,
        Story::Stale { by, .. } => span(by).start,
        Story::Backwards { newer, .. } => span(newer).start,
        _ => starts.min().unwrap_or_default(),
    };
    let doubtful = register.failed.iter().any(|(value, _)| {
        *value != INITIAL && witness.iter().any(|op| op.observes() == Some(*value))
    });
    if doubtful && !matches!(story, Story::FromNowhere { .. }) {
        sentences.push(
            "An operation that would have written one of these values was reported as failed; if it took effect after all, \
             this may not be a violation."
                .to_owned(),
        );
    }
    let lapse = match &story {
        Story::Stale { by, seen, .. } => span(seen).start.since(span(by).end.unwrap_or_default()),
        Story::Backwards { newer, older } => {
            span(older).start.since(span(newer).end.unwrap_or_default())
        }
        Story::Future { seen, made } => span(made).start.since(span(seen).end.unwrap_or_default()),
        Story::FromNowhere { .. } | Story::Forked { .. } | Story::Tangle => Duration::ZERO,
    };
    let wiped = match &story {
        Story::Stale { seen, .. } if seen.kind == Kind::Read && seen.value == INITIAL => {
            wiped(register, seen)
        }
        _ => None,
    };
    let mut calls: Vec<Index> = witness.iter().map(|op| Index(op.start - 1)).collect();
    if let Story::FromNowhere {
        failed: Some(span), ..
    } = story
    {
        calls.push(history.spans()[span as usize].invoked);
        calls.sort_unstable();
    }
    let finding = Finding {
        title: format!("{title} on key {}", register.key),
        property: "linearizable".to_owned(),
        explanation: sentences.join(" "),
        key: Some(register.key.clone()),
        witness: calls,
        from,
        until,
        minimal,
        confidence: match doubtful {
            true => "certain unless a failed operation was misreported".to_owned(),
            false => "certain".to_owned(),
        },
        ..Finding::new(code)
    };
    Told {
        finding,
        lapse,
        wiped,
    }
}

/// Returns whether the register lost its data, given that the read `seen` found it empty. The data counts as lost if no later
/// call saw any value that was written before the read. If the cause were only a lagging replica, the other replicas would still
/// have returned these values. Returns `None` if there were too few writes to tell.
fn wiped(register: &Register1, seen: &Op) -> Option<bool> {
    let mut old = vec![false; register.values.len()];
    let before = register.ops.iter().filter(|op| op.precedes(seen));
    for value in before.filter_map(Op::produces) {
        old[value as usize] = true;
    }
    if old.iter().filter(|old| **old).count() < WRITES_BEFORE {
        return None;
    }
    let mut later = register.ops.iter().filter(|op| op.start > seen.start);
    Some(!later.any(|op| op.observes().is_some_and(|value| old[value as usize])))
}

/// The history and the register whose calls are described.
struct Explainer<'a> {
    history: &'a History<Register>,
    register: &'a Register1,
}

impl Explainer<'_> {
    fn span(&self, op: &Op) -> &Span<Register> {
        &self.history.spans()[op.span as usize]
    }

    fn value(&self, v: u32) -> String {
        self.register.values[v as usize].map_or("nothing".to_owned(), |v| v.to_string())
    }

    /// Returns the words that name the node of a call, such as ` on n1`. The text is empty if the node is unknown.
    fn on(&self, span: &Span<Register>) -> String {
        span.node.map_or(String::new(), |_| {
            format!(" on {}", self.history.receiver_name(span))
        })
    }

    fn what(&self, span: &Span<Register>) -> String {
        let key = &span.call.key;
        match span.call.op {
            RegisterOp::Read => format!("read {key}"),
            RegisterOp::Write(v) => format!("write {key}={v}"),
            RegisterOp::Cas { from, to } => format!("cas {key}: {from}→{to}"),
        }
    }

    /// Returns a complete sentence about a mutation, which is a write or a compare-and-set.
    fn mutation(&self, op: &Op) -> String {
        let span = self.span(op);
        let (what, process) = (self.what(span), span.process.0);
        match span.end.filter(|_| !op.is_info()) {
            Some(end) if span.node.is_some() => format!(
                "{} acknowledged {what} to process {process} at {end}.",
                self.history.receiver_name(span)
            ),
            Some(end) => format!("The {what} of process {process} was acknowledged at {end}."),
            None => format!(
                "Process {process} called {what}{} at {} and never learned whether it happened.",
                self.on(span),
                span.start
            ),
        }
    }

    /// Describes an observation: `process 9 read key 17 on n1 and got 88`.
    fn observation(&self, op: &Op) -> String {
        let span = self.span(op);
        let (process, key, on) = (span.process.0, &self.register.key, self.on(span));
        match (span.call.op, &span.outcome) {
            (RegisterOp::Read, Outcome::Ok(RegisterReturn::Value(_))) => {
                let value = self.value(op.value);
                format!("process {process} read key {key}{on} and got {value}")
            }
            _ if op.is_info() => format!(
                "process {process} called {}{on}, which took effect, as other operations show",
                self.what(span)
            ),
            _ => format!("{} of process {process}{on} succeeded", self.what(span)),
        }
    }

    fn tell(&self, story: &Story, witness: &[Op]) -> (&'static str, &'static str, Vec<String>) {
        let start = |op: &Op| self.span(op).start;
        let end = |op: &Op| self.span(op).end.unwrap_or_default();
        let source = |v: u32| witness.iter().find(|op| op.produces() == Some(v));
        match story {
            Story::FromNowhere { seen, failed } => {
                let value = self.value(seen.observes().expect("`seen` observed a value"));
                let what = capital(&format!("at {} {}", start(seen), self.observation(seen)));
                match failed {
                    Some(failed) => {
                        let span = &self.history.spans()[*failed as usize];
                        let why = match &span.outcome {
                            Outcome::Fail(reason) => format!(" ({reason})"),
                            _ => String::new(),
                        };
                        let told = format!(
                            "Only the {} of process {}{} at {} could have produced {value}, but process {} was told \
                             that it failed{why}.",
                            self.what(span),
                            span.process.0,
                            self.on(span),
                            span.start,
                            span.process.0
                        );
                        (
                            "aborted-read",
                            "read of a failed write",
                            vec![format!("{what}."), told],
                        )
                    }
                    None => (
                        "phantom-value",
                        "value from nowhere",
                        vec![
                            format!("{what}."),
                            format!(
                                "No operation ever tried to set key {} to {value}.",
                                self.register.key
                            ),
                        ],
                    ),
                }
            }
            Story::Future { seen, made } => {
                let early = self.span(made).start.since(end(seen));
                (
                    "future-read",
                    "read from the future",
                    vec![
                        format!("{}, at {}.", capital(&self.observation(seen)), end(seen)),
                        format!(
                            "That value did not exist yet: the only operation that writes it, {} of process {}{}, began \
                             {} later, at {}.",
                            self.what(self.span(made)),
                            self.span(made).process.0,
                            self.on(self.span(made)),
                            duration(early),
                            start(made)
                        ),
                    ],
                )
            }
            Story::Forked { first, second } => {
                let from = self.value(first.observes().expect("a cas has an expected value"));
                (
                    "forked-cas",
                    "two compare-and-sets from one value",
                    vec![
                        format!("{} {}", self.mutation(first), self.mutation(second)),
                        format!(
                            "Both replaced {from}, but the key held that value only once: one of the two updates is lost."
                        ),
                    ],
                )
            }
            Story::Stale { by, seen, lost } => {
                let later = duration(start(seen).since(end(by)));
                let v = seen.observes().expect("`seen` observed a value");
                let old = match source(v) {
                    None => ", as if nothing had been written",
                    Some(source) if self.directly(witness, source, by) => ", the value before it",
                    Some(_) => ", an older value",
                };
                let first = self.mutation(by);
                match (seen.kind, lost) {
                    (Kind::Cas(_), _) => (
                        "lost-update",
                        "lost update",
                        vec![
                            first,
                            format!(
                                "{later} later {} began and succeeded, although {} had been replaced: {} was \
                                 overwritten without being seen.",
                                format_args!(
                                    "{} of process {}{}",
                                    self.what(self.span(seen)),
                                    self.span(seen).process.0,
                                    self.on(self.span(seen))
                                ),
                                self.value(v),
                                self.value(by.value)
                            ),
                        ],
                    ),
                    (_, true) => (
                        "lost-write",
                        "lost write",
                        vec![
                            first,
                            format!("{later} later {}{old}.", self.observation(seen)),
                            format!(
                                "Nobody ever read {}, and nothing was written after it.",
                                self.value(by.value)
                            ),
                        ],
                    ),
                    (_, false) => (
                        "stale-read",
                        "stale read",
                        vec![
                            first,
                            format!("{later} later {}{old}.", self.observation(seen)),
                        ],
                    ),
                }
            }
            Story::Backwards { newer, older } => {
                let later = duration(start(older).since(end(newer)));
                let mut sentences = vec![
                    format!("{}, at {}.", capital(&self.observation(newer)), end(newer)),
                    format!("{later} later {}.", self.observation(older)),
                ];
                let v = older.observes().expect("`older` observed a value");
                sentences.push(match self.register.values[v as usize] {
                    None => "But once a key has been written, it is never empty again.".to_owned(),
                    Some(older) => format!(
                        "But {older} came before {}: {}",
                        self.value(newer.value),
                        self.proof(witness, v, newer)
                    ),
                });
                ("non-monotonic-read", "read inversion", sentences)
            }
            Story::Tangle => {
                let mut sentences: Vec<String> = witness.iter().map(|op| self.line(op)).collect();
                sentences.push(format!(
                    "Each must have taken effect at one moment between its start and its end, but no choice of \
                     moments explains all {} results.",
                    witness.len()
                ));
                (
                    "non-linearizable",
                    "no order explains the operations",
                    sentences,
                )
            }
        }
    }

    /// Returns whether `by` directly replaced `old`: no other mutation in the register's history can have come between them.
    fn directly(&self, witness: &[Op], old: &Op, by: &Op) -> bool {
        let between = |op: &&Op| {
            op.mutates()
                && op.start != old.start
                && op.start != by.start
                && op.end > old.start
                && op.start < by.end
        };
        debug_assert!(witness.contains(old));
        !self.register.ops.iter().any(|op| between(&op))
    }

    /// Explains why the value `old` is older than the value that the call `newer` read.
    fn proof(&self, witness: &[Op], old: u32, newer: &Op) -> String {
        let made = |v: u32| witness.iter().find(|op| op.produces() == Some(v));
        let time = |op: &Op| {
            (
                self.span(op).start,
                self.span(op).end.unwrap_or(Nanos(u64::MAX)),
            )
        };
        let earlier = witness
            .iter()
            .find(|op| op.kind == Kind::Read && op.value == old && op.precedes(newer));
        if let Some(read) = earlier {
            return format!(
                "{} had read it by {}.",
                format_args!("process {}", self.span(read).process.0),
                time(read).1
            );
        }
        match (made(old), made(newer.value)) {
            (Some(a), Some(b)) if a.precedes(b) => format!(
                "{} was acknowledged at {}, before {} began.",
                self.what(self.span(a)),
                time(a).1,
                self.what(self.span(b))
            ),
            (None, _) => "it was the initial value.".to_owned(),
            (Some(a), _) if a.precedes(newer) => format!(
                "{} had been acknowledged by {}, before the first of the two reads.",
                self.what(self.span(a)),
                time(a).1
            ),
            _ => "the other operations of the proof allow no other order.".to_owned(),
        }
    }

    /// Describes a call in one line: `Process 4 on n3: write 17=93, 0:31.198 to 0:31.204.`
    fn line(&self, op: &Op) -> String {
        let span = self.span(op);
        let result = match op.kind {
            Kind::Read => format!(" → {}", self.value(op.value)),
            _ => String::new(),
        };
        let until = match span.end.filter(|_| !op.is_info()) {
            Some(end) => format!("to {end}"),
            None => "with unknown outcome".to_owned(),
        };
        format!(
            "Process {}{}: {}{result}, {} {until}.",
            span.process.0,
            self.on(span),
            self.what(span),
            span.start
        )
    }
}

fn capital(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or(String::new(), |first| {
        first.to_uppercase().chain(chars).collect()
    })
}

/// Returns a duration in words: `850 µs`, `407 ms`, `12.4 s`.
fn duration(d: Duration) -> String {
    match d.as_micros() {
        us if us < 1000 => format!("{us} µs"),
        us if us < 10_000 => format!("{:.1} ms", us as f64 / 1e3),
        us if us < 1_000_000 => format!("{} ms", us / 1000),
        us => format!("{:.1} s", us as f64 / 1e6),
    }
}

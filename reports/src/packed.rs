//! Packs the calls of a run into a compact format, for the timeline explorer of the HTML report. A call takes about eight bytes.
//!
//! The text that describes a call is called its *words*. The data have three parts: columns of variable-length integers (LEB128),
//! the words of all calls, and a JSON object with the tables that the columns refer to. Times are stored as differences. The data
//! are deflated (zlib) and written in base64, so that text from a system under test cannot act as HTML in the page. The script of
//! the page inserts the words as plain text only.
//!
//! ```text
//! n | index Δ | start Δ (µs) | length + 1 (µs; 0 = never ended) | process | node + 1 | 3 f + outcome | key + 1 |
//! reason + 1 | length of words | words | JSON
//! ```
//! `n` is the number of calls, Δ the difference from the previous call, and `f` the position of the function in its table. Each
//! column begins with its length in bytes, and so does the block of words. The JSON object takes the rest of the data. A node, key
//! or reason is stored as its position in its table plus 1, so that 0 can mean "none".

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine, engine::general_purpose::STANDARD};
use history::{Nanos, Row, Table};
use serde::Serialize;

use crate::{
    FaultView, FindingView, OutcomeKind, RunMeta,
    escape::{VALUE, inert},
};

/// The largest number of bytes that the calls may take in the page.
pub(crate) const BUDGET: usize = 11 << 20;
/// The largest number of characters in the words of a call. Longer texts are truncated.
const WORDS: usize = 120;
/// The largest number of entries in the table of keys. [`MAX_REASONS`] limits the table of failure reasons in the same way.
const MAX_KEYS: usize = 100_000;
const MAX_REASONS: usize = 500;
/// The margin before and after a finding, in nanoseconds. Calls that start within this margin are never left out.
const AROUND: u64 = 2_000_000_000;

/// The calls of a run, packed for the timeline explorer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Packed {
    /// The packed data in base64; empty if there is no call.
    pub data: String,
    /// The number of calls in the data.
    pub shown: u64,
    /// The number of calls in the run.
    pub of: u64,
}

/// The tables that the columns refer to, and the faults that are drawn beside the calls. This struct is
/// embedded in the page as JSON for the page's script, so the field names are kept short.
#[derive(Serialize)]
struct Tables<'a> {
    run: &'a str,
    /// The wall clock time when the run's own clock was at zero, in milliseconds since 1970.
    epoch: Option<i64>,
    timed: bool,
    /// Whether the faults of the run are known. A history from a file may not say which faults there were.
    faults_known: bool,
    of: u64,
    until: u64,
    nodes: Vec<String>,
    fs: Vec<String>,
    keys: Vec<String>,
    reasons: Vec<String>,
    faults: Vec<Fault<'a>>,
}

#[derive(Serialize)]
struct Fault<'a> {
    kind: &'a str,
    label: &'a str,
    from: u64,
    /// The time at which the fault was undone, or `None` if it lasted until the end.
    until: Option<u64>,
    seen: bool,
    how: String,
}

/// A finding, for the page's script.
#[derive(Serialize)]
struct Found<'a> {
    n: usize,
    title: &'a str,
    /// The time at which the harm was seen, and the call that shows it.
    at: u64,
    wrong: Option<u32>,
    ops: Vec<u32>,
}

/// Returns findings as JSON for the page's script. They are not packed with the calls, because they may be numbered anew later.
pub(crate) fn findings<'a>(all: impl Iterator<Item = &'a FindingView>) -> String {
    let found = all.take(crate::html::MAX_CARDS).map(|f| Found {
        n: f.number,
        title: &f.finding.title,
        at: f.finding.seen_at().0 / 1000,
        wrong: f.rows.iter().find(|r| f.is_wrong(r)).map(|r| r.index),
        ops: f.rows.iter().map(|r| r.index).collect(),
    });
    serde_json::to_string(&Vec::from_iter(found)).expect("text and numbers serialize to JSON")
}

/// The facts about a run that are packed together with its calls.
pub(crate) struct Beside<'a> {
    pub(crate) meta: &'a RunMeta,
    pub(crate) faults: &'a [FaultView],
    pub(crate) findings: &'a [FindingView],
    pub(crate) timed: bool,
    /// The number of calls in the run. The history of a long run has only some of them.
    pub(crate) calls: u64,
}

impl Packed {
    /// Packs a history into no more than about `budget` bytes. If the whole history is too large, calls are left out
    /// evenly. The calls of the findings, the calls around short findings, and all calls that are not `ok` always stay.
    pub(crate) fn new(history: &dyn Table, beside: &Beside<'_>, budget: usize) -> Self {
        let of = history.calls() as u64;
        if of == 0 {
            return Self::default();
        }
        let must = Must::new(beside);
        let mut keep = of;
        loop {
            let mut columns = Columns::new(of);
            let (mut others, mut kept) = (0_u64, 0_u64);
            for span in history.rows() {
                let chosen = keep == of || must.keeps(&span) || {
                    others += 1;
                    others * keep / of > (others - 1) * keep / of
                };
                if chosen {
                    kept += 1;
                    columns.push(history, &span, beside.timed);
                }
            }
            let data = columns.pack(history, beside);
            if data.len() <= budget || keep < 1_000 {
                return Self {
                    data,
                    shown: kept,
                    of: beside.calls,
                };
            }
            let ratio = budget as f64 / data.len() as f64 * 0.92;
            keep = ((keep as f64 * ratio) as u64).min(keep - 1);
        }
    }
}

/// The calls that are never left out.
struct Must {
    indices: BTreeSet<u32>,
    around: Vec<(u64, u64)>,
}

impl Must {
    fn new(beside: &Beside<'_>) -> Self {
        let findings = beside.findings.iter().take(crate::html::MAX_CARDS);
        Self {
            indices: findings
                .clone()
                .flat_map(|f| f.rows.iter().map(|r| r.index))
                .collect(),
            around: findings
                .map(|f| {
                    let (from, until) = (f.finding.from.0, f.finding.until.0);
                    // Around a long finding, there are too many calls to keep them all. Keep only those near its start.
                    let last = if until - from > 2 * AROUND {
                        from
                    } else {
                        until
                    };
                    (from.saturating_sub(AROUND), last + AROUND)
                })
                .collect(),
        }
    }

    fn keeps(&self, span: &Row<'_>) -> bool {
        !span.outcome.is_ok()
            || self.indices.contains(&span.invoked.0)
            || self
                .around
                .iter()
                .any(|(from, until)| (*from..=*until).contains(&span.start.0))
    }
}

#[derive(Default)]
struct Columns {
    n: u64,
    numbers: [Vec<u8>; 9],
    words: Vec<u8>,
    last: (u64, u64),
    fs: Interned,
    keys: Interned,
    reasons: Interned,
}

impl Columns {
    fn new(calls: u64) -> Self {
        Self {
            words: Vec::with_capacity(calls as usize * 12),
            ..Self::default()
        }
    }

    fn push(&mut self, history: &dyn Table, span: &Row<'_>, timed: bool) {
        let words = span.call.describe();
        let reason = span
            .outcome
            .reason()
            .map(|it| inert(&it.to_string(), VALUE));
        let words = inert(&history.stand_ins().as_edn(&words), WORDS);
        // If the events have no times, their order takes the place of time.
        let (start, end) = match timed {
            true => (span.start.0 / 1000, span.end.map(|e| e.0 / 1000)),
            false => (
                u64::from(span.invoked.0),
                span.completed.map(|i| u64::from(i.0)),
            ),
        };
        let index = u64::from(span.invoked.0);
        let length = end.map_or(0, |end| end.saturating_sub(start) + 1);
        let f = self.fs.number(span.call.name(), usize::MAX);
        let key = span.call.key().map(|k| inert(&k.to_string(), 60));
        let kind = OutcomeKind::of(span.outcome) as u64;
        let columns = [
            index - self.last.0,
            start.saturating_sub(self.last.1),
            length,
            u64::from(span.process.0),
            span.receiver.map_or(0, |n| u64::from(n.0) + 1),
            (f - 1) * 3 + kind,
            key.map_or(0, |k| self.keys.number(&k, MAX_KEYS)),
            reason.map_or(0, |r| self.reasons.number(&r, MAX_REASONS)),
            words.len() as u64,
        ];
        self.last = (index, start.max(self.last.1));
        for (column, n) in self.numbers.iter_mut().zip(columns) {
            leb128(column, n);
        }
        self.words.extend_from_slice(words.as_bytes());
        self.n += 1;
    }

    fn pack(self, history: &dyn Table, beside: &Beside<'_>) -> String {
        let us = |n: Nanos| if beside.timed { n.0 / 1000 } else { n.0 };
        let tables = Tables {
            run: &beside.meta.run,
            epoch: beside.meta.zero.map(|t| t.timestamp_millis()),
            timed: beside.timed,
            faults_known: !beside.meta.imported || !beside.faults.is_empty(),
            of: beside.calls,
            until: us(beside.meta.duration),
            nodes: history
                .nodes()
                .iter()
                .map(|(_, n)| inert(n, VALUE))
                .collect(),
            fs: self.fs.names,
            keys: self.keys.names,
            reasons: self.reasons.names,
            faults: beside
                .faults
                .iter()
                .filter(|f| f.span.injected.is_some() || !f.span.errors.is_empty())
                .map(|f| Fault {
                    kind: &f.span.kind,
                    label: &f.label,
                    from: us(f.span.began),
                    until: f.span.healed.map(us),
                    seen: f.span.took_effect(),
                    how: match beside.meta.imported {
                        true => "says the history".to_owned(),
                        false => f.verification(),
                    },
                })
                .collect(),
        };
        let mut bytes = Vec::with_capacity(self.words.len() * 2);
        leb128(&mut bytes, self.n);
        for column in self.numbers.iter().chain([&self.words]) {
            leb128(&mut bytes, column.len() as u64);
            bytes.extend_from_slice(column);
        }
        let json = serde_json::to_vec(&tables).expect("text and numbers serialize to JSON");
        bytes.extend_from_slice(&json);
        STANDARD.encode(miniz_oxide::deflate::compress_to_vec_zlib(&bytes, 6))
    }
}

/// A table that gives each text a number, from 1.
#[derive(Default)]
struct Interned {
    numbers: BTreeMap<String, u64>,
    names: Vec<String>,
}

impl Interned {
    /// Returns the number of a text, or 0 if the text is new and the table already has `max` texts.
    fn number(&mut self, text: &str, max: usize) -> u64 {
        if let Some(n) = self.numbers.get(text) {
            return *n;
        }
        if self.names.len() >= max {
            return 0;
        }
        self.names.push(text.to_owned());
        let n = self.names.len() as u64;
        self.numbers.insert(text.to_owned(), n);
        n
    }
}

fn leb128(out: &mut Vec<u8>, mut n: u64) {
    while n >= 0x80 {
        out.push(n as u8 | 0x80);
        n >>= 7;
    }
    out.push(n as u8);
}

#[cfg(test)]
mod tests {
    use history::{
        Event, History, Index, Key, Moment, Nodes, Outcome, Process, Reason, Register,
        RegisterCall, RegisterOp, RegisterReturn,
    };

    use super::*;

    /// Returns a history of `n` calls, one after another. Every hundredth call failed.
    fn calls(n: u32) -> History<Register> {
        let events = (0..n).flat_map(|i| {
            let event = move |k: u32, moment| Event {
                index: Index(2 * i + k),
                time: Nanos(u64::from(2 * i + k) * 700_000),
                process: Process(1),
                node: None,
                moment,
            };
            let key = Key::Int(i64::from(i % 32));
            let op = RegisterOp::Write(i64::from(i));
            let outcome = match i % 100 {
                0 => Outcome::Fail(Reason::new("refused")),
                _ => Outcome::Ok(RegisterReturn::Done),
            };
            [
                event(0, Moment::Invoke(RegisterCall { key, op })),
                event(1, Moment::Complete(outcome)),
            ]
        });
        History::new(Nodes::default(), events).expect("a well-formed history")
    }

    #[test]
    fn a_history_over_the_budget_is_thinned_out_and_counted() {
        let history = calls(20_000);
        let beside = Beside {
            calls: history.spans().len() as u64,
            meta: &RunMeta::default(),
            faults: &[],
            findings: &[],
            timed: true,
        };
        let whole = Packed::new(&history, &beside, BUDGET);
        assert_eq!((whole.shown, whole.of), (20_000, 20_000));
        let budget = whole.data.len() / 4;
        let part = Packed::new(&history, &beside, budget);
        assert!(part.data.len() <= budget, "{}", part.data.len());
        assert!((2_000..10_000).contains(&part.shown), "{}", part.shown);
        assert_eq!(part.of, 20_000);
        let none = Packed::new(&calls(0), &beside, BUDGET);
        assert_eq!(none, Packed::default());
    }

    #[test]
    fn numbers_take_as_many_bytes_as_they_need() {
        let mut out = Vec::new();
        for n in [0, 127, 128, u64::from(u32::MAX)] {
            leb128(&mut out, n);
        }
        assert_eq!(out, [0, 127, 0x80, 1, 0xff, 0xff, 0xff, 0xff, 0x0f]);
    }
}

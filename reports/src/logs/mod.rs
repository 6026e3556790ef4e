//! Puts the lines of the nodes' logs on the time axis of the run, beside the faults and findings.
//!
//! A log may have millions of lines, and a reader has little time. Therefore [`pick`] selects the lines about crashes
//! and leaders, and the lines near findings and faults. The report also says how many lines there are in total, and names
//! the log files.

mod align;
mod around;
mod line;
mod pick;
mod restart;
mod stamp;
mod words;

use std::collections::BTreeMap;

use history::Nanos;
use serde::Serialize;

use self::{align::Alignment, line::Line};
pub use self::{align::NodeClock, line::LogKind};
pub(crate) use self::{
    around::{Excerpt, wall_clock},
    line::message,
    restart::Restart,
    words::{clock, picked, time},
};
use crate::{
    Report,
    escape::{VALUE, inert},
};

/// The largest number of lines that are shown for one node.
pub(crate) const MAX_LINES: usize = 40;
/// The largest number of nodes whose lines are shown.
pub(crate) const MAX_NODES: usize = 30;
/// The largest number of log lines of one node that are marked on the time axis.
const MAX_MARKS: usize = 400;
/// The largest number of findings that are shown between the lines.
const MAX_FINDINGS: usize = 20;
/// The largest number of faults that are shown between the lines.
const MAX_FAULTS: usize = 60;

/// A log file as it was fetched from a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeLog {
    /// The name of the node that wrote the log.
    pub node: String,
    /// The path of the file within the directory of the run: `nodes/n1/etcd.log`.
    pub file: String,
    /// The text of the whole log, or only of its last part.
    pub text: String,
    /// The number of bytes at the start of the log that `text` leaves out.
    pub left_out: u64,
    /// How far the node's clock was off when the log was fetched, if that was measured.
    pub clock: Option<NodeClock>,
}

/// A line of a log, or several lines that repeat the same message.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LogLine {
    /// The node that wrote the line.
    pub node: String,
    /// The time of the line in nanoseconds since the run began; `None` if no time is known.
    pub at: Option<i64>,
    /// Whether the time was corrected because a fault had changed the node's clock.
    pub corrected: bool,
    /// Whether the line continues the line before it. This is assumed for a plain line without a timestamp.
    pub continues: bool,
    /// The kind of the line.
    pub kind: LogKind,
    /// The text of the line.
    pub text: String,
    /// The number of later lines that repeat this message and are not shown.
    pub more: u64,
}

/// A row of the table of logs. The rows are in order of time.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub enum LogRow {
    /// A line that a node wrote.
    Line(LogLine),
    /// A fault that was injected or healed.
    Fault {
        /// The number of the fault in the report.
        number: usize,
        /// The time of this step.
        at: Nanos,
        /// The step: `being injected`, `healed`.
        step: &'static str,
        /// The short description of the fault.
        label: String,
    },
    /// A finding, placed where its harm was seen.
    Finding {
        /// The number of the finding in the report.
        number: usize,
        /// That time.
        at: Nanos,
        /// The title of the finding.
        title: String,
    },
}

impl LogRow {
    fn at(&self) -> i64 {
        let signed = |at: &Nanos| i64::try_from(at.0).unwrap_or(i64::MAX);
        match self {
            Self::Line(line) => line.at.unwrap_or(i64::MAX),
            Self::Fault { at, .. } | Self::Finding { at, .. } => signed(at),
        }
    }
}

/// The summary of one node's logs.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct NodeLines {
    /// The name of the node.
    pub node: String,
    /// The paths of the log files.
    pub files: Vec<String>,
    /// The number of lines that were read from the files.
    pub lines: u64,
    /// The number of bytes that were not read.
    pub left_out: u64,
    /// The number of lines that the table accounts for: the lines that it shows, plus their omitted repeats.
    pub shown: u64,
    /// The number of lines of each kind except [`LogKind::Plain`].
    pub counts: BTreeMap<LogKind, u64>,
    /// The number of lines without a readable timestamp.
    pub undated: u64,
    /// The clock of the node, if it was measured.
    pub clock: Option<NodeClock>,
    /// The time and the kind of each line that is marked on the time axis.
    #[serde(skip)]
    pub(crate) marks: Vec<(Nanos, LogKind)>,
    /// The lines around each finding, by the finding's number.
    #[serde(skip)]
    around: BTreeMap<usize, Vec<LogLine>>,
    /// The last restart before each finding, by the finding's number.
    #[serde(skip)]
    restarts: BTreeMap<usize, Restart>,
}

/// The logs of all nodes.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LogsView {
    /// The summaries of the logs, one for each node.
    pub nodes: Vec<NodeLines>,
    /// The selected lines, with the faults and findings between them.
    pub rows: Vec<LogRow>,
    /// The number of nodes whose logs are left out.
    pub nodes_left_out: usize,
}

impl Report {
    /// Adds the logs of the nodes to the report. O(bytes of the logs).
    pub fn with_logs(mut self, logs: &[NodeLog]) -> Self {
        self.logs = (!logs.is_empty()).then(|| view(&self, logs));
        self
    }
}

fn view(report: &Report, logs: &[NodeLog]) -> LogsView {
    let mut by_node: BTreeMap<&str, Vec<&NodeLog>> = BTreeMap::new();
    for log in logs {
        by_node.entry(&log.node).or_default().push(log);
    }
    let nodes_left_out = by_node.len().saturating_sub(MAX_NODES);
    let mut rows = events(report);
    let mut nodes = Vec::new();
    for (node, logs) in by_node.into_iter().take(MAX_NODES) {
        let (summary, lines) = of_node(report, node, &logs);
        nodes.push(summary);
        rows.extend(lines.into_iter().map(LogRow::Line));
    }
    rows.sort_by_key(LogRow::at);
    LogsView {
        nodes,
        rows,
        nodes_left_out,
    }
}

/// Returns the faults and findings as rows. Their times count from the start of the run, whereas log lines have wall-clock times.
/// If the wall-clock time of the start is unknown, the two kinds of time cannot be compared, so the result is empty.
fn events(report: &Report) -> Vec<LogRow> {
    if report.meta.zero.is_none() {
        return Vec::new();
    }
    let mut rows = Vec::new();
    let applied = report.faults.iter().enumerate();
    let applied = applied.filter(|(_, fault)| fault.span.injected.is_some());
    for (i, fault) in applied.take(MAX_FAULTS) {
        let row = |at, step| LogRow::Fault {
            number: i + 1,
            at,
            step,
            label: fault.label.clone(),
        };
        rows.push(row(fault.span.began, "being injected"));
        rows.extend(fault.span.healed.map(|at| row(at, "healed")));
    }
    let findings = report.findings.iter().take(MAX_FINDINGS);
    rows.extend(
        findings
            .filter(|_| report.timed)
            .map(|view| LogRow::Finding {
                number: view.number,
                at: view.finding.seen_at(),
                title: view.finding.title.clone(),
            }),
    );
    rows
}

fn of_node(report: &Report, node: &str, logs: &[&NodeLog]) -> (NodeLines, Vec<LogLine>) {
    let name = inert(node, VALUE);
    let zero = report.meta.zero.and_then(|zero| zero.timestamp_nanos_opt());
    let mut all: Vec<LogLine> = Vec::new();
    let mut texts = Vec::new();
    let (mut undated, mut restarts) = (0, BTreeMap::new());
    for log in logs {
        let mut alignment = zero.map(|zero| Alignment::new(&name, zero, log.clock, &report.faults));
        let (begin, mut near) = (all.len(), zero);
        for raw in log.text.lines().filter(|raw| !raw.trim().is_empty()) {
            texts.push(raw);
            let line = Line::read_near(raw, near);
            near = line.stamp.or(near);
            undated += u64::from(line.stamp.is_none());
            let placed = alignment
                .as_mut()
                .zip(line.stamp)
                .map(|(alignment, stamp)| alignment.place(stamp));
            all.push(LogLine {
                node: name.clone(),
                at: placed.map(|(at, _)| at),
                corrected: placed.is_some_and(|(_, corrected)| corrected),
                continues: line.stamp.is_none() && line.kind == LogKind::Plain,
                kind: line.kind,
                text: inert(&line.text, VALUE),
                more: 0,
            });
        }
        borrow_times(&mut all[begin..]);
        restarts.extend(restart::select(
            report,
            node,
            &all[begin..],
            &texts[begin..],
        ));
    }
    let mut counts = BTreeMap::new();
    for line in all.iter().filter(|line| line.kind != LogKind::Plain) {
        *counts.entry(line.kind).or_default() += 1;
    }
    let marks = marks(&all, report.series.until);
    let lines = all.len() as u64;
    let around = around::select(report, &all, &texts);
    let told = pick::pick(all, report);
    let summary = NodeLines {
        node: name,
        files: logs.iter().map(|log| inert(&log.file, VALUE)).collect(),
        lines,
        left_out: logs.iter().map(|log| log.left_out).sum(),
        shown: told.iter().map(|line| line.more + 1).sum(),
        counts,
        undated,
        clock: logs.iter().find_map(|log| log.clock),
        marks,
        around,
        restarts,
    };
    (summary, told)
}

/// Gives a time to the lines that have none. Such a line, for example a line of a stack trace, gets the time of the line before
/// it. But a line that announces the start of a process gets the time of the line after it.
fn borrow_times(lines: &mut [LogLine]) {
    let mut next = None;
    for line in lines.iter_mut().rev() {
        match line.at {
            Some(at) => next = Some(at),
            None if line.kind == LogKind::Start => line.at = next,
            None => {}
        }
    }
    let mut last = None;
    for line in lines {
        line.at = line.at.or(last);
        last = line.at;
    }
}

fn marks(lines: &[LogLine], until: Nanos) -> Vec<(Nanos, LogKind)> {
    let mut marks: Vec<(Nanos, LogKind)> = lines
        .iter()
        .filter(|line| line.kind != LogKind::Plain)
        .filter_map(|line| Some((Nanos(u64::try_from(line.at?).ok()?), line.kind)))
        .filter(|(at, _)| *at <= until)
        .collect();
    // The most important kinds sort first, so their marks are kept if there are too many marks.
    marks.sort_by_key(|(_, kind)| *kind);
    marks.truncate(MAX_MARKS);
    marks
}

//! A detailed view of one call in a run. It shows the call's outcome, the calls just before and after it, and the faults and log
//! lines from the same time. It also lists the findings whose proof includes the call.

use chrono::{DateTime, Utc};
use history::{Index, Nanos, Row, Table};
use serde::Serialize;

use crate::{
    During, LogLine, LogRow, OpRow, Report,
    finding::during,
    number::{count, grouped, nanos},
    terminal::{Ink, Style, finish, wrap},
    text::{GLOSS, INDENT, rows, section},
};

/// The number of neighbouring calls that the view shows on each side of the call.
const BESIDE: usize = 5;
/// The largest distance in time between the call and a log line that is shown with it.
const NEAR: Nanos = Nanos(500_000_000);
/// The largest number of log lines that are shown.
const MAX_LINES: usize = 20;

/// A single call of a run, with the calls, faults, findings and log lines around it.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct OpView {
    /// The call itself.
    pub op: OpRow,
    /// The index of the event that ended the call, or `None` if its end was not recorded.
    pub completed: Option<u32>,
    /// The position of the answer in the system's own order, such as a revision number; `None` if no position was recorded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<i64>,
    /// The duration of the call; `None` if the call never ended or if no time is known.
    pub took: Option<Nanos>,
    /// The wall clock time at which the call was sent, if it is known.
    pub wall: Option<DateTime<Utc>>,
    /// The neighbouring calls, in order, including the call itself.
    pub beside: Vec<OpRow>,
    /// The faults that may have been in force during the call.
    pub faults: Vec<During>,
    /// The findings whose proof includes the call.
    pub findings: Vec<Naming>,
    /// The lines that the nodes wrote to their logs within half a second of the call.
    pub logs: Vec<LogLine>,
    /// The number of further log lines in the same period, which did not fit into `logs`.
    pub more_logs: usize,
}

/// A finding whose proof includes a certain call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Naming {
    /// The number of the finding in the report, from 1.
    pub number: usize,
    /// The code of the finding, such as `stale-read`.
    pub code: String,
    /// The title of the finding.
    pub title: String,
}

/// The reason why a given event number identifies no call. The events of a recorded history are numbered, and a call has two
/// events: its beginning and its end.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoSuchOp {
    /// The record has no calls.
    #[error("no operation was recorded")]
    Nothing,
    /// The record has no event with this number.
    #[error("the record has no event {}; of its {}, the first begins at event {} and the last at event {}", grouped(*.wanted), count(*.calls, "operation", "operations"), grouped(*.first), grouped(*.last))]
    Outside {
        /// The number that was asked for.
        wanted: u64,
        /// The number of calls in the record.
        calls: u64,
        /// The number of the event that began the first call.
        first: u64,
        /// The number of the event that began the last call.
        last: u64,
    },
    /// The record has an event with this number, but the event does not belong to a call.
    #[error("event {} does not belong to an operation; the next operation is {}", grouped(*.wanted), grouped(*.next))]
    Between {
        /// The number that was asked for.
        wanted: u64,
        /// The number of the event that began the next call. If no call comes after the wanted event, this is the event that
        /// began the last call.
        next: u64,
    },
}

impl OpView {
    /// Returns the view of the call that begins or ends with event `number` of the record.
    pub fn new(report: &Report, history: &dyn Table, number: u64) -> Result<Self, NoSuchOp> {
        let at = find(history, number)?;
        let span = history.row(at);
        let row = |span: Row<'_>| OpRow::new(history, &span, report.timed);
        let op = row(span);
        let until = span.end.unwrap_or(report.series.until.max(span.start));
        let near = at.saturating_sub(BESIDE)..(at + BESIDE + 1).min(history.calls());
        let (logs, more_logs) = lines(report, span.start, until);
        Ok(Self {
            completed: span.completed.map(|Index(end)| end),
            revision: None,
            took: span
                .end
                .filter(|_| report.timed)
                .map(|end| Nanos(end.0.saturating_sub(span.start.0))),
            wall: report.meta.zero.map(|zero| {
                zero + chrono::Duration::nanoseconds(i64::try_from(span.start.0).unwrap_or(0))
            }),
            beside: history.rows_at(near).map(row).collect(),
            faults: report
                .faults
                .iter()
                .enumerate()
                .filter(|(_, fault)| report.timed && fault.span.overlaps(span.start, until))
                .map(|(i, fault)| during(i + 1, fault, std::slice::from_ref(&op.node)))
                .collect(),
            findings: report
                .findings
                .iter()
                .filter(|view| view.finding.witness.contains(&span.invoked))
                .map(|view| Naming {
                    number: view.number,
                    code: view.finding.code.clone(),
                    title: view.finding.title.clone(),
                })
                .collect(),
            op,
            logs,
            more_logs,
        })
    }

    /// Returns the view as text for a terminal.
    pub fn card(&self, report: &Report, style: Style) -> String {
        let mut out = String::new();
        let op = &self.op;
        let title = format!("operation {}: {}", grouped(op.index.into()), op.text);
        out.push_str(&format!("  {}\n", style.ink(Ink::Bold, &title)));
        wrap(&mut out, &self.ending(), INDENT, style);
        if op.outcome.word() == "info" {
            wrap(&mut out, GLOSS, INDENT, style);
        }
        let asked = match op.node.as_str() {
            "?" => format!(
                "Process {} sent this operation to an unknown node.",
                op.process
            ),
            node => format!("Process {} sent this operation to {node}.", op.process),
        };
        wrap(&mut out, &asked, INDENT, style);
        if op.timed {
            wrap(&mut out, &self.when(), INDENT, style);
        }

        if let Some(revision) = self.revision {
            let own =
                format!("The answer came with revision {revision} in the system's own order.");
            wrap(&mut out, &own, INDENT, style);
        }

        out.push('\n');
        section(&mut out, style, "Findings");
        for Naming { number, title, .. } in &self.findings {
            wrap(&mut out, &format!("{number}  {title}"), INDENT, style);
        }
        if self.findings.is_empty() {
            wrap(&mut out, "no finding includes it", INDENT, style);
        }

        out.push('\n');
        section(&mut out, style, "Faults that may have been active");
        for fault in &self.faults {
            let line = format!("{}  {}", fault.number, fault.sentence);
            wrap(&mut out, &line, INDENT, style);
        }
        if self.faults.is_empty() {
            let none = match (report.meta.imported || !report.timed, self.op.end) {
                (true, _) => "unknown for this time",
                (false, _) => "none at the time",
            };
            wrap(&mut out, none, INDENT, style);
        }

        out.push('\n');
        section(&mut out, style, "Operations made just before and after");
        rows(&mut out, &self.beside, Some(op.index));

        if !self.logs.is_empty() {
            out.push('\n');
            section(&mut out, style, "Node log lines within half a second");
            for line in &self.logs {
                let at = line.at.and_then(|at| u64::try_from(at).ok());
                let at = at.map_or_else(|| "before".to_owned(), |at| Nanos(at).to_string());
                wrap(
                    &mut out,
                    &format!("{at}  {}  {}", line.node, line.text),
                    INDENT,
                    style,
                );
            }
            if self.more_logs > 0 {
                let more = format!(
                    "{} of {} shown; the others are in the run's nodes/ directory",
                    self.logs.len(),
                    count((self.logs.len() + self.more_logs) as u64, "line", "lines")
                );
                wrap(&mut out, &more, INDENT, style);
            }
        }
        finish(out, style)
    }

    /// Returns a sentence that says how the call ended.
    fn ending(&self) -> String {
        let took = self
            .took
            .map_or_else(String::new, |t| format!(" after {}", nanos(t)));
        let word = self.op.outcome.word();
        let because = match self.op.reason.as_str() {
            "" => String::new(),
            reason => format!(": {reason}"),
        };
        match self.completed {
            Some(end) => format!(
                "Ended {word}{took}, as event {}{because}",
                grouped(end.into())
            ),
            None => "Its end was not recorded.".to_owned(),
        }
    }

    /// Returns the time of the call, on the clock of the run and on the wall clock.
    fn when(&self) -> String {
        let wall = self.wall.map_or_else(String::new, |wall| {
            format!(", sent {}", wall.format("%Y-%m-%d %H:%M:%S%.3f UTC"))
        });
        format!("{}{wall}", self.op.when())
    }
}

/// Returns the position of the call that begins or ends with event `number`.
fn find(history: &dyn Table, number: u64) -> Result<usize, NoSuchOp> {
    let (Some(first), Some(last)) = (history.rows().next(), history.rows().next_back()) else {
        return Err(NoSuchOp::Nothing);
    };
    let wanted = u32::try_from(number).ok().map(Index);
    let begins = |index| history.position(index);
    let ends = |index| {
        history
            .rows()
            .position(|span| span.completed == Some(index))
    };
    let found = wanted.map(|index| (begins(index), ends(index)));
    let end = history.rows().filter_map(|span| span.completed).max();
    match found {
        Some((Ok(at), _)) | Some((_, Some(at))) => Ok(at),
        Some((Err(next), None)) if wanted > Some(first.invoked) && wanted < end => {
            let next = history.row(next.min(history.calls() - 1));
            Err(NoSuchOp::Between {
                wanted: number,
                next: next.invoked.0.into(),
            })
        }
        _ => Err(NoSuchOp::Outside {
            wanted: number,
            calls: history.calls() as u64,
            first: first.invoked.0.into(),
            last: last.invoked.0.into(),
        }),
    }
}

/// Returns the log lines from half a second before `from` until half a second after `until`, and the number of lines
/// that are left out.
fn lines(report: &Report, from: Nanos, until: Nanos) -> (Vec<LogLine>, usize) {
    let signed = |at: u64| i64::try_from(at).unwrap_or(i64::MAX);
    let from = signed(from.0).saturating_sub(signed(NEAR.0));
    let until = signed(until.0).saturating_add(signed(NEAR.0));
    let rows = report.logs.iter().flat_map(|logs| &logs.rows);
    let near = rows.filter_map(|row| match row {
        LogRow::Line(line) => Some(line),
        LogRow::Fault { .. } | LogRow::Finding { .. } => None,
    });
    let mut near: Vec<LogLine> = near
        .filter(|line| line.at.is_some_and(|at| (from..=until).contains(&at)))
        .cloned()
        .collect();
    let more = near.len().saturating_sub(MAX_LINES);
    near.truncate(MAX_LINES);
    (near, more)
}

#[cfg(test)]
mod tests {
    use history::{History, Register, dsl};

    use super::*;
    use crate::RunMeta;

    /// Returns a history of two calls. Events 0 and 2 are a write of process 0. Events 1 and 3 are a read of process 1.
    fn history() -> History<Register> {
        dsl::parse::<Register>(
            "
            p0: |-write x 1-|
            p1:    |-read x -> 1-|
        ",
        )
        .expect("the history diagram parses")
    }

    fn view(number: u64) -> Result<OpView, NoSuchOp> {
        let history = history();
        let report = Report::new(RunMeta::default(), &history, Vec::new(), Vec::new());
        OpView::new(&report, &history, number)
    }

    #[test]
    fn a_call_is_found_by_its_beginning_and_by_its_end() {
        let by_beginning = view(1).unwrap();
        assert_eq!(by_beginning.op.process, 1);
        let end = by_beginning.completed.unwrap();
        assert_eq!(view(end.into()).unwrap(), by_beginning);
        assert_eq!(by_beginning.beside.len(), 2);
    }

    #[test]
    fn an_unknown_event_number_is_reported_with_the_valid_range() {
        assert_eq!(
            view(u64::MAX).unwrap_err().to_string(),
            "the record has no event 18,446,744,073,709,551,615; of its 2 operations, the first begins at event 0 and the last at event 1"
        );
        let outside = view(4).unwrap_err().to_string();
        assert!(outside.contains("the last at event 1"), "{outside}");
        let empty: History<Register> = dsl::parse("").unwrap_or_else(|_| {
            History::new(history::Nodes::default(), []).expect("an empty history is valid")
        });
        let report = Report::new(RunMeta::default(), &empty, Vec::new(), Vec::new());
        assert_eq!(OpView::new(&report, &empty, 0), Err(NoSuchOp::Nothing));
    }
}

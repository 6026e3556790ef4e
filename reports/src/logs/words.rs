//! Writes the sentences with which the HTML report describes the nodes' logs.

use history::Nanos;

use super::{LogLine, LogRow, LogsView, NodeLines};
use crate::number::{count, grouped, nanos};

/// Returns what is known about a node's clock.
pub(crate) fn clock(node: &NodeLines) -> String {
    let Some(clock) = node.clock else {
        return "not measured; assumed to be correct".to_owned();
    };
    let off = match clock.error() {
        0 => "correct".to_owned(),
        1.. => format!("{} ahead", nanos(Nanos(clock.offset.unsigned_abs()))),
        _ => format!("{} behind", nanos(Nanos(clock.offset.unsigned_abs()))),
    };
    format!("{off}, accurate to {}", nanos(clock.uncertainty))
}

/// Returns a text that says how many log lines are shown, and how they were selected. `dated` says whether the start time of
/// the run was recorded.
pub(crate) fn picked(logs: &LogsView, dated: bool) -> String {
    let lines: u64 = logs.nodes.iter().map(|n| n.lines).sum();
    let shown: u64 = logs.nodes.iter().map(|n| n.shown).sum();
    let undated: u64 = logs.nodes.iter().map(|n| n.undated).sum();
    let mut text = format!(
        "{} of {} are shown below: crashes, changes of leader, warnings, and lines within half a second of a finding \
         or of the start or end of a fault.",
        grouped(shown),
        count(lines, "line", "lines")
    );
    if !dated && lines > 0 {
        text.push_str(
            " The start of the run was not recorded, so the lines are in the order of each log, not in chronological order.",
        );
    } else if undated > 0 {
        let placed = match undated {
            1 => "its own, so it is placed",
            _ => "their own, so they are placed",
        };
        text.push_str(&format!(
            " {} no timestamp of {placed} next to the line before or after.",
            count(undated, "line has", "lines have")
        ));
    }
    if logs
        .nodes
        .iter()
        .filter_map(|it| it.clock)
        .any(|it| it.error() != 0)
    {
        text.push_str(
            " The times of a node whose clock was wrong are shifted by the error in the table.",
        );
    }
    if logs
        .rows
        .iter()
        .any(|row| matches!(row, LogRow::Line(line) if line.corrected))
    {
        text.push_str(
            " A time with ≈ comes from a clock that a fault had changed; it is corrected by the measured error.",
        );
    }
    text
}

/// Returns the time of a line, with a minus sign if the line was written before the start of the run.
pub(crate) fn time(line: &LogLine) -> String {
    let Some(at) = line.at else {
        return "–".to_owned();
    };
    let about = if line.corrected { "≈ " } else { "" };
    let sign = if at < 0 { "-" } else { "" };
    format!("{about}{sign}{}", Nanos(at.unsigned_abs()))
}

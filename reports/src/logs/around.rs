//! Selects the log lines of all nodes around one finding, and writes them with their wall-clock times.

use std::collections::{BTreeMap, BTreeSet};

use chrono::TimeDelta;
use history::Nanos;

use super::{
    LogKind, LogLine,
    line::Line,
    pick::{TRACE, shape},
    words::time,
};
use crate::{FindingView, Report, escape::inert};

/// The number of findings that get lines.
const MAX_FINDINGS: usize = 20;
/// The number of lines that the nodes share, apart from a stack trace.
const LINES: usize = 48;
/// The number of characters after which a line is cut off.
const WIDTH: usize = 500;
/// The time before a finding in which lines count, in nanoseconds. An election or a recovery may have caused it.
const BEFORE: i64 = 5_000_000_000;
/// The time after a finding in which lines count.
const AFTER: i64 = 1_000_000_000;
/// The largest number of similar lines of one node.
const SAME: usize = 2;
/// The largest number of faults that are shown between the lines.
const MAX_FAULTS: usize = 6;

fn signed(at: Nanos) -> i64 {
    i64::try_from(at.0).unwrap_or(i64::MAX)
}

/// Returns the times between which lines count for a finding.
fn window(view: &FindingView) -> std::ops::RangeInclusive<i64> {
    signed(view.finding.from) - BEFORE..=signed(view.finding.seen_at()).saturating_add(AFTER)
}

/// Selects one node's lines for each finding, by the finding's number. `raw` has the text of each line as it is in the log.
pub(super) fn select(
    report: &Report,
    lines: &[LogLine],
    raw: &[&str],
) -> BTreeMap<usize, Vec<LogLine>> {
    let share = (LINES / report.meta.nodes.len().max(1)).clamp(2, 16);
    let whole = |at: usize| LogLine {
        text: inert(&Line::read(raw[at]).text.replace('\t', "    "), WIDTH),
        ..lines[at].clone()
    };
    let findings = report.findings.iter().take(MAX_FINDINGS);
    let each = findings.map(|view| {
        let chosen = choose(report, view, lines, share);
        (view.number, chosen.into_iter().map(whole).collect())
    });
    each.collect()
}

/// Returns the positions of the last panic with its stack trace, and of `share` lines that are nearest to the start of the
/// finding, its end, or the last fault before its end. Plain lines get only half of the places if others want them.
fn choose(report: &Report, view: &FindingView, lines: &[LogLine], share: usize) -> BTreeSet<usize> {
    let (from, until) = (view.finding.from, view.finding.seen_at());
    let window = window(view);
    let is_past = |line: &LogLine| line.at.is_none_or(|at| at <= *window.end());
    let mut chosen = BTreeSet::new();
    if let Some(panic) = lines
        .iter()
        .rposition(|l| l.kind == LogKind::Panic && is_past(l))
    {
        let trace = lines[panic + 1..].iter().take(TRACE);
        chosen.extend(panic..=panic + trace.take_while(|line| line.continues).count());
    }
    let mut faults = report.faults.iter().map(|fault| &fault.span);
    let last = faults.rfind(|fault| fault.overlaps(Nanos(0), until));
    let edges = last
        .into_iter()
        .flat_map(|f| [Some(f.began), f.healed])
        .flatten();
    let moments = Vec::from_iter(edges.chain([from, until]).map(signed));
    let distance = |(place, line): (usize, &LogLine)| {
        let at = line.at.filter(|at| window.contains(at))?;
        Some((
            moments.iter().map(|moment| moment.abs_diff(at)).min()?,
            place,
        ))
    };
    let mut near = Vec::from_iter(lines.iter().enumerate().filter_map(distance));
    near.sort_unstable();
    if near.is_empty() {
        // The node was silent, or its log has no times. Its last words are the best there is.
        let past = (0..lines.len()).rev().filter(|at| is_past(&lines[*at]));
        chosen.extend(past.take(2));
    }
    let mut alike: BTreeMap<String, usize> = BTreeMap::new();
    let mut taken = 0;
    for (plain_too, most) in [(false, share / 2), (true, share)] {
        for (_, place) in &near {
            let line = &lines[*place];
            if taken == most {
                break;
            }
            if chosen.contains(place) || (line.kind == LogKind::Plain && !plain_too) {
                continue;
            }
            let similar = alike.entry(shape(&line.text)).or_default();
            if *similar < SAME {
                *similar += 1;
                taken += 1;
                chosen.insert(*place);
            }
        }
    }
    chosen
}

/// Returns the wall-clock time of a moment of the run, such as `12:00:38.123`.
pub(crate) fn wall_clock(report: &Report, at: i64) -> Option<String> {
    let at = report
        .meta
        .zero?
        .checked_add_signed(TimeDelta::nanoseconds(at))?;
    Some(at.format("%H:%M:%S%.3f").to_string())
}

/// The log lines of all nodes around a finding.
pub(crate) struct Excerpt {
    /// Sentences that say how to read the lines.
    pub(crate) caption: String,
    /// The lines in order of time, with the faults and the finding between them.
    pub(crate) lines: Vec<String>,
}

impl Excerpt {
    /// Returns the excerpt for a finding, or `None` if no node has a line for it.
    pub(crate) fn of(report: &Report, view: &FindingView) -> Option<Self> {
        let nodes = &report.logs.as_ref()?.nodes;
        let own = nodes
            .iter()
            .filter_map(|node| node.around.get(&view.number));
        let row = |line: &LogLine| (line.at, time(line), format!("{}  {}", line.node, line.text));
        let mut rows = Vec::from_iter(own.flatten().map(row));
        if rows.is_empty() {
            return None;
        }
        let mut caption =
            "A selection; the run's folder has up to the last 16 MiB of each log, under nodes/."
                .to_owned();
        if let Some(zero) = report.meta.zero.filter(|_| report.timed) {
            let mark =
                |at: Nanos, text: String| (Some(signed(at)), at.to_string(), format!(">>  {text}"));
            let window = window(view);
            let applied = report.faults.iter().filter(|f| f.span.injected.is_some());
            let steps = applied.flat_map(|fault| {
                let healed = fault.span.healed.map(|at| (at, "fault has ended", fault));
                std::iter::once((fault.span.began, "fault begins", fault)).chain(healed)
            });
            let steps = steps.filter(|(at, ..)| window.contains(&signed(*at)));
            let last = steps.rev().take(2 * MAX_FAULTS);
            rows.extend(last.map(|(at, step, fault)| mark(at, format!("{step}: {}", fault.label))));
            rows.push(mark(
                view.finding.seen_at(),
                format!("seen: {}", view.finding.title),
            ));
            caption.push_str(&format!(
                " Each line has the time in UTC (the run began on {}), the time since the run began, and the node. Lines with >> are \
                 from the test.",
                zero.format("%Y-%m-%d")
            ));
        }
        rows.sort_by_key(|(at, ..)| at.unwrap_or(i64::MAX));
        let line = |(at, since, text): (Option<i64>, String, String)| match at
            .and_then(|at| wall_clock(report, at))
        {
            Some(wall) => format!("{wall}  {since}  {text}"),
            None => text,
        };
        let lines = rows.into_iter().map(line).collect();
        Some(Self { caption, lines })
    }
}

//! The check `logs`. A panic, a failed assertion or a sanitizer's report fails the run, unless it is excused like the end of its process.
//! Other leads are a warning, unless the user has asked to fail on them.

use checkers::{Cause, Evidence, Finding, Verdict, health::SUSPICIOUS_LOG};
use history::Nanos;
use nemesis::Lasts;
use reports::NodeLog;

pub use super::log_search::USUAL;
use super::{
    EXCUSED, Ended, Excuses, Gap, Judged, LogSearch, Logged, Unsearched,
    excuses::{Why, earlier},
    finding,
    words::shape,
};

/// The number of different lines that are quoted.
const QUOTED: usize = 3;

/// Adds the check `logs` if it has something to say or was asked for, and the warnings.
pub(super) fn judge(excuses: &Excuses<'_>, logs: &[NodeLog], judged: &mut Judged) {
    let (mut failing, mut leads, mut excused, mut doubt) =
        (Vec::new(), Vec::new(), Vec::new(), None);
    for logged in find(excuses, logs) {
        let is_failure = logged.failure.is_some() && excuses.terms.fails_on_panics;
        match is_failure.then(|| excuses.for_logged(&logged)) {
            Some(Some(Why::Allowed(why))) => excused.push((logged, why)),
            Some(Some(Why::Unproven(fault))) => {
                doubt = Some(Cause {
                    code: "excuse/unverified-fault".to_owned(),
                    text: format!(
                        "{} {fault} would allow that, but was not verified",
                        text(&[logged])
                    ),
                    remedy: "see in faults.jsonl why the fault was not verified, and run it again"
                        .to_owned(),
                });
            }
            None if !excuses.terms.fail_on_leads => leads.push(logged),
            _ => failing.push(logged),
        }
    }
    if let Some((logged, why)) = excused.first() {
        let text = format!(
            "{} That is allowed: {why}.",
            text(std::slice::from_ref(logged))
        );
        judged.warn(
            EXCUSED,
            text,
            "nothing to do; health.jsonl in the run's folder has the details",
        );
    }
    if !leads.is_empty() {
        let remedy = "read the log around this line; to fail on such lines, set run.fail_on_leads";
        judged.warn(SUSPICIOUS_LOG, text(&grouped(leads)), remedy);
    }
    let doubt = doubt.or(excuses.health.unsearched.first().map(unsearched));
    // The time of a line is not reliable enough to name faults, so the finding stands at the end of the run.
    let at = (excuses.health.recovery.as_ref()).map_or(Nanos(0), |it| it.until);
    failing.sort_by_key(|it| it.failure.is_none());
    let failing = grouped(failing);
    let verdict = match (failing.first(), doubt) {
        (Some(first), _) => {
            let title = format!("the log of {} suggests a bug", first.node);
            Verdict::Fail(vec![Finding {
                more: failing.len() as u64 - 1,
                ..finding(
                    (SUSPICIOUS_LOG, "self-consistent"),
                    &[&first.node],
                    title,
                    text(&failing),
                    (at, at),
                )
            }])
        }
        (None, Some(doubt)) => Verdict::Unknown(doubt),
        (None, None) if excuses.terms.fail_on_leads => Verdict::Pass(Evidence {
            counts: vec![("logs".to_owned(), logs.len() as u64)],
            ..Evidence::default()
        }),
        (None, None) => return,
    };
    judged.add(
        "logs",
        "no log has a panic, a failed assertion or another suspicious line",
        verdict,
    );
}

fn unsearched(Unsearched { file, why }: &Unsearched) -> Cause {
    let less = "let the server log less, or make shorter runs";
    let (why, remedy) = match why {
        Gap::Backlog => ("it grew faster than schism could read it", less),
        Gap::TooLarge => ("it is too large to be fetched", less),
        Gap::TooManyFailures => ("it has too many of them", less),
        Gap::Rotated => (
            "it was rotated before it was read",
            "let the server keep its rotated logs uncompressed, beside the log",
        ),
        Gap::Unreadable(error) => (error.as_str(), "make the log readable, and run it again"),
    };
    Cause {
        code: "logs/unsearched".to_owned(),
        text: format!("a part of {file} was not searched for failures: {why}"),
        remedy: remedy.to_owned(),
    }
}

/// Returns the lines that suggest a bug, in the order of the logs. Leaves out the last words of processes that ended: they are reported or
/// excused with the exit. `logs` are searched only if the run has not done so while they grew, as for a crash state.
pub fn find(excuses: &Excuses<'_>, logs: &[NodeLog]) -> Vec<Logged> {
    let search = |log: &NodeLog| {
        LogSearch::new(&log.node, &log.file, &excuses.terms.log_patterns)
            .search(log.text.as_bytes(), |_| None)
    };
    let mut all = match excuses.health.are_logs_searched {
        true => excuses.health.logged.clone(),
        false => logs.iter().flat_map(search).collect(),
    };
    all.retain(|logged| !excuses.health.exits.iter().any(|it| is_part_of(logged, it)));
    all.sort_by(|one, other| one.file.cmp(&other.file));
    all
}

/// Returns whether a line belongs to the end of a process: its last words have the line, or the line follows the report of its death.
fn is_part_of(logged: &Logged, Ended { exit, said, .. }: &Ended) -> bool {
    let (line, around) = (
        shape(&logged.line),
        logged.failure.iter().flat_map(|it| it.lines()),
    );
    let is_then = logged
        .written
        .map(|it| it.0 <= exit.seen && it.1 >= earlier(exit.alive, Lasts::GRACE));
    let is_here = logged.node == exit.node;
    let comes_after = || {
        around
            .into_iter()
            .any(|it| said.quoted.first().is_some_and(|first| first == it))
    };
    let follows_death = is_here && said.death().is_some() && is_then.unwrap_or_else(comes_after);
    let is_told = said.lines().any(|it| shape(it) == line);
    // A server that has survived a panic at another time or place has not died of it.
    follows_death || is_told && (logged.failure.is_none() || is_here && is_then != Some(false))
}

/// Returns the first of each sort of line, which stands for them all.
pub fn grouped(all: Vec<Logged>) -> Vec<Logged> {
    let mut groups: Vec<(String, Logged)> = Vec::new();
    for logged in all {
        let shape = shape(&logged.line);
        match groups.iter_mut().find(|(known, _)| *known == shape) {
            Some((_, first)) => first.times += logged.times,
            None => groups.push((shape, logged)),
        }
    }
    groups.into_iter().map(|(_, first)| first).collect()
}

fn text(leads: &[Logged]) -> String {
    let quote = |Logged {
                     node,
                     file,
                     line,
                     times,
                     ..
                 }: &Logged| match times {
        1 => format!("{node} logged “{line}” ({file})."),
        _ => format!("{node} logged “{line}” ({file}; {times} lines like it in all logs)."),
    };
    let mut text: Vec<String> = leads.iter().take(QUOTED).map(quote).collect();
    if leads.len() > QUOTED {
        text.push(format!(
            "There are {} other suspicious log lines.",
            leads.len() - QUOTED
        ));
    }
    text.join(" ")
}

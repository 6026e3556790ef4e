//! Builds the report's list of what a run tested, from the counts of the checker `coverage`.

use crate::{Doubt, Report, account, number::grouped};

/// The largest number of lines in the list.
const MAX_LINES: usize = 40;

/// Returns what the account says was not done. The reasons of a verdict `unknown` stand elsewhere.
pub(crate) fn untested(report: &Report) -> Vec<&str> {
    let Some(check) = report.checks.iter().find(|it| it.name == account::CHECK) else {
        return Vec::new();
    };
    let open = check.cause.iter().filter(|it| !report.causes.contains(it));
    let all = open.map(|it| &it.text).chain(&check.evidence.notes);
    all.map(String::as_str).collect()
}

/// Returns the lines of the list. They say what the run tested. They also say what it did not test, because the verdict `pass`
/// does not cover those things.
pub(crate) fn lines(report: &Report) -> Vec<Doubt> {
    let Some(check) = report.check("coverage") else {
        return Vec::new();
    };
    let counts = check.evidence.counts.iter().map(|(what, n)| Doubt {
        settled: *n > 0,
        text: format!("{} {what}", grouped(*n)),
    });
    let notes = check.evidence.notes.iter().map(|note| Doubt {
        settled: false,
        text: note.clone(),
    });
    let cause = check.cause.iter().map(|cause| Doubt {
        settled: false,
        text: format!(
            "{}, so a pass would mean little; {}",
            cause.text, cause.remedy
        ),
    });
    let untested = untested(report).into_iter().map(|text| Doubt {
        settled: false,
        text: format!("not tested: {text}"),
    });
    let mut all: Vec<Doubt> = cause.chain(untested).chain(counts).chain(notes).collect();
    let left_out = all.len().saturating_sub(MAX_LINES);
    if left_out > 0 {
        all.truncate(MAX_LINES);
        all.push(Doubt {
            settled: true,
            text: format!(
                "and {} more in the table of checks",
                grouped(left_out as u64)
            ),
        });
    }
    all
}

//! The checker `own-check`: turns what the user's check has said into a verdict. It is as sound and as complete as that check, and
//! takes linear time.
//!
//! Many programs give the same exit status for a violation and for a mistake of their own. So a violation counts only if the check
//! repeats it, never contradicts it, and has not reported it before the load. That holds for each code which the check prints.

use std::collections::BTreeSet;

use checkers::{
    Budget, Cause, Checker, Evidence, Finding, Verdict,
    own::{self, Code},
};
use history::{History, Outcome, Span};

use super::{
    CHECK_FAILED,
    op::{Call, Ended, Op},
};

/// How often the check must report a violation.
pub(super) const REPORTS: usize = 2;

/// Returns the checkers of a history. If some codes are findings and another is in doubt, a second one has that doubt, so that accepting
/// the findings does not hide it.
pub(super) fn checkers(history: &History<Op>) -> Vec<Box<dyn Checker<Op>>> {
    let (findings, doubt) = violations(history);
    let mut all: Vec<Box<dyn Checker<Op>>> = vec![Box::new(OwnCheck)];
    all.extend(
        doubt
            .filter(|_| !findings.is_empty())
            .map(|it| Box::new(OtherCodes(it)) as _),
    );
    all
}

struct OtherCodes(Cause);

impl Checker<Op> for OtherCodes {
    fn name(&self) -> &str {
        "other-codes"
    }

    fn decides(&self) -> String {
        "your own check reports no further violation".to_owned()
    }

    fn limits(&self) -> &'static str {
        OwnCheck.limits()
    }

    fn check(&self, _: &History<Op>, _: Budget) -> Verdict {
        Verdict::Unknown(self.0.clone())
    }
}

struct OwnCheck;

impl Checker<Op> for OwnCheck {
    fn name(&self) -> &str {
        "own-check"
    }

    fn decides(&self) -> String {
        "your own load has worked, and your own check finds no violation after the faults"
            .to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound and complete as far as your check is; a load that fails is no violation"
    }

    fn check(&self, history: &History<Op>, _: Budget) -> Verdict {
        match violations(history) {
            (findings, _) if !findings.is_empty() => return Verdict::Fail(findings),
            (_, Some(doubt)) => return Verdict::Unknown(doubt),
            (_, None) => {}
        }
        let (all, answers) = (|call| all(history, call), |call| answers(history, call));
        if answers(Call::Run).next().is_none() {
            return Verdict::Unknown(never_worked(history));
        }
        let passed = Vec::from_iter(answers(Call::Check));
        if passed.is_empty() {
            return Verdict::Unknown(Cause {
                code: "command/check-did-not-run".to_owned(),
                text: format!("your check could not run: {}", why_not(all(Call::Check).next_back())),
                remedy: "correct the check, or raise workloads.command.timeout; if this status means a violation, list it in workloads.command.violation".to_owned(),
            });
        }
        let (starts, good) = (all(Call::Run).count(), answers(Call::Run).count());
        let note = format!(
            "{} of {starts} starts of your load failed or were cut short, which is no violation",
            starts - good
        );
        let counts = [
            ("starts of the load", starts),
            ("starts that worked", good),
            ("checks that passed", passed.len()),
        ];
        Verdict::Pass(Evidence {
            counts: Vec::from(counts.map(|(what, n)| (what.to_owned(), n as u64))),
            notes: Vec::from_iter((good < starts).then_some(note)),
            ..Evidence::default()
        })
    }
}

fn all(history: &History<Op>, call: Call) -> impl DoubleEndedIterator<Item = &Span<Op>> {
    history.spans().iter().filter(move |it| it.call == call)
}

fn answers(history: &History<Op>, call: Call) -> impl Iterator<Item = (&Span<Op>, &Ended)> {
    all(history, call).filter_map(|span| match &span.outcome {
        Outcome::Ok(ended) => Some((span, ended)),
        _ => None,
    })
}

fn never_worked(history: &History<Op>) -> Cause {
    // A start that schism has cut short says least.
    let last = all(history, Call::Run).rev().take(2).last();
    Cause {
        code: "command/load-never-worked".to_owned(),
        text: format!("your load never worked: {}", why_not(last)),
        remedy: "make it exit with status 0 while the system is well, or stay connected to a node until it is stopped".to_owned(),
    }
}

/// Returns the codes in an answer of the check. `None` stands for a violation without one.
fn codes(ended: &Ended) -> BTreeSet<Option<&Code>> {
    let is_nameless = ended.is_violation() && ended.violations.is_empty() || ended.has_more;
    let named = ended.violations.0.keys().map(Some);
    named.chain(is_nameless.then_some(None)).collect()
}

/// Returns the violations that count, and why another one does not.
fn violations(history: &History<Op>) -> (Vec<Finding>, Option<Cause>) {
    let first = answers(history, Call::FirstCheck).next();
    let before = first.map(|it| codes(it.1)).unwrap_or_default();
    let last = Vec::from_iter(answers(history, Call::Check));
    let (mut findings, mut doubt) = (Vec::new(), None);
    for code in BTreeSet::from_iter(last.iter().flat_map(|it| codes(it.1))) {
        let violated = Vec::from_iter(last.iter().filter(|it| codes(it.1).contains(&code)));
        let Some(&&(span, ended)) = violated.last() else {
            continue;
        };
        let with = String::from_iter(code.map(|it| format!(" with {it}")));
        // A violation without a code may be any.
        let is_old = |old: &Option<&Code>| *old == code || old.is_none() || code.is_none();
        let begin = first.or(answers(history, Call::Run).next());
        let why_not = match (first, begin) {
            (Some((_, old)), _) if before.iter().any(is_old) => Cause {
                code: "command/check-failed-before".to_owned(),
                text: format!("your check had failed{with} before any load or fault, so its failure says nothing about the system. {}", said(old)),
                remedy: "correct the check or the setup; if the check needs the work of the load, set workloads.command.check_first to false".to_owned(),
            },
            _ if violated.len() < REPORTS.max(last.len()) => Cause {
                code: "command/check-unsteady".to_owned(),
                text: format!("your check failed{with} once, and did not do so again. {}", said(ended)),
                remedy: "let the check wait for data that may be late, and give it another exit status for its own errors".to_owned(),
            },
            (_, None) => never_worked(history),
            (_, Some((begin, _))) => {
                let contrast = match first {
                    Some(_) if before.is_empty() => ", although it had passed before the load",
                    _ => "",
                };
                let witness = std::iter::once(begin).chain(violated.iter().map(|it| it.0));
                let found = finding(code, ended);
                findings.push(Finding {
                    explanation: format!(
                        "At the end of the run, your check failed{with} {} times in a row{contrast}.{}",
                        violated.len(),
                        found.explanation
                    ),
                    witness: witness.map(|it| it.invoked).collect(),
                    // The damage may have been done at any time.
                    from: begin.start,
                    until: span.end.unwrap_or(span.start),
                    minimal: true,
                    ..found
                });
                continue;
            }
        };
        doubt.get_or_insert(why_not);
    }
    (findings, doubt)
}

/// Returns what the last answer of the check tells about a violation.
fn finding(code: Option<&Code>, ended: &Ended) -> Finding {
    let lines = ended.output.lines().map(str::to_owned);
    let Some((code, reported)) = code.and_then(|it| ended.violations.0.get_key_value(it)) else {
        let (lines, status) = (Vec::from_iter(lines), ended.status.unwrap_or_default());
        let (explanation, output) = match &lines[..] {
            [_, .., last] => (
                format!(
                    " It exited with status {status}, and its last line is: “{}”.",
                    last.trim()
                ),
                lines,
            ),
            _ => (format!(" {}", said(ended)), Vec::new()),
        };
        return Finding {
            title: "your check failed".to_owned(),
            property: own::PROPERTY.to_owned(),
            explanation,
            output,
            ..Finding::new(CHECK_FAILED)
        };
    };
    let says = Some(reported.says.trim()).filter(|it| !it.is_empty());
    Finding {
        explanation: String::from_iter(says.map(|it| format!(" It says: “{it}”."))),
        output: lines
            .filter(|it| serde_json::from_str::<own::Violation>(it).is_err())
            .collect(),
        more: reported.more,
        ..code.finding()
    }
}

/// Returns the output of a command as one line.
pub(super) fn flat(output: &str) -> String {
    let lines = output.lines().map(str::trim).filter(|it| !it.is_empty());
    Vec::from_iter(lines).join(" | ")
}

fn said(ended: &Ended) -> String {
    let status = ended.status.unwrap_or_default();
    match flat(&ended.output).as_str() {
        "" => format!("It exited with status {status}, and printed nothing."),
        output => format!("It exited with status {status}, and printed: “{output}”."),
    }
}

fn why_not(call: Option<&Span<Op>>) -> String {
    match call.map(|it| &it.outcome) {
        Some(Outcome::Fail(reason) | Outcome::Info(reason)) => match reason.detail() {
            "" => reason.class().to_owned(),
            detail => flat(detail),
        },
        _ => "it was not started".to_owned(),
    }
}

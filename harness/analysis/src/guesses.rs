//! Keeps the verdict on a history file from resting on a guess. If another plausible value of a guess gives another verdict, there
//! is none, and the user is told which flag states the truth.

use std::{collections::VecDeque, mem, path::Path, time::Duration};

use checkers::{Cause, Check, Verdict, txn::Level};
use exit::Failure;
use history::foreign::{Keys, Nil, Order, Unit};
use reports::{Conclusion, Report};
use workloads::reading::{Fact, Guess, Overturns};

use crate::{Ask, DynHistory, DynWorkload, Judged, headroom, own};

/// The code of the cause of a verdict that depends on a guess.
pub const CODE: &str = "history/assumption";
/// The largest number of other readings that are judged. Few histories have more than one.
const READINGS: usize = 24;

/// What is known about a history besides its file and the user's flags.
#[derive(Debug, Clone, Default)]
pub struct Origin {
    /// Whether the file is in a folder of Jepsen or Maelstrom. Their conventions are then no guesses.
    pub is_jepsens: bool,
    /// The guesses that were made before the file was read.
    pub guesses: Vec<Guess>,
}

impl DynWorkload {
    /// Returns the guess that a system promises only `taken`, if this subject has a stricter level that Elle checks by default.
    pub fn level_guess(&self, taken: &'static str) -> Option<Guess> {
        let elles = Level::StrictSerializable.name();
        let levels = (self.expects)();
        (taken != elles && levels.contains(&Level::ReadUncommitted.name()))
            .then(|| Guess::of(Fact::Level, taken, elles, Overturns::Pass))
    }

    /// Checks a history file. If a guess decides the verdict, the verdict is `unknown`. If that guess is about the very calls that
    /// the file holds, which is so for their order and their keys, the file is refused.
    pub fn judge_file(
        &'static self,
        path: &Path,
        ask: &Ask,
        origin: &Origin,
    ) -> Result<Judged, Failure> {
        headroom::guarded(|| {
            let history = self.open(path, &ask.reading)?;
            let mut report = history.judge(ask)?;
            let file = File {
                subject: self,
                path,
                ask,
                origin,
                history: &*history,
            };
            if let Some(cause) = failure_of_model(&report) {
                return Err(file.with_pairs(Failure::infrastructure(cause.text.clone())));
            }
            let Some((guesses, other)) = file.deciding(&report) else {
                // The command that checks the file again does not name the folder, so it must state what the folder implies.
                let settled = history.guesses().iter().filter(|guess| {
                    origin.is_jepsens
                        && file.is_settled(guess)
                        && may_change(guess, report.conclusion)
                });
                let mut facts: Vec<Fact> = settled.map(|guess| guess.taken).collect();
                facts.dedup();
                report
                    .meta
                    .argv
                    .extend(facts.into_iter().flat_map(Fact::option));
                return Ok(self.judged(history, report));
            };
            let cause = cause(&guesses, report.conclusion, other);
            let misreads = |guess: &Guess| matches!(guess.taken, Fact::Order(_) | Fact::Keys(_));
            if report.conclusion == Conclusion::Unknown {
                report.causes.push(cause);
            } else if guesses.iter().any(misreads) {
                return Err(refusal(path, &cause));
            } else {
                report = history.judge(&undecided(ask, cause))?;
            }
            Ok(self.judged(history, report))
        })
    }
}

/// Returns the refusal of a file for a cause with the code [`CODE`].
pub fn refusal(path: &Path, cause: &Cause) -> Failure {
    Failure::usage(format!(
        "{}: {}; {}",
        path.display(),
        cause.text,
        cause.remedy
    ))
}

/// A history file, as it was first read.
struct File<'a> {
    subject: &'static DynWorkload,
    path: &'a Path,
    ask: &'a Ask,
    origin: &'a Origin,
    history: &'a dyn DynHistory,
}

impl File<'_> {
    /// Returns the fewest guesses whose other values give another verdict than that of `report`, and that verdict.
    fn deciding(&self, report: &Report) -> Option<(Vec<Guess>, Conclusion)> {
        let first = report.conclusion;
        if report
            .causes
            .iter()
            .any(|cause| cause.code.starts_with("budget/"))
        {
            return None;
        }
        let mut waiting = VecDeque::from(self.further(&[], self.history, report, first));
        let mut tried: Vec<Vec<Guess>> = Vec::new();
        while let Some(guesses) = waiting.pop_front().filter(|_| tried.len() < READINGS) {
            let is_same = |old: &Vec<Guess>| {
                old.len() == guesses.len() && old.iter().all(|it| guesses.contains(it))
            };
            if tried.iter().any(is_same) {
                continue;
            }
            tried.push(guesses.clone());
            // A reading that is refused, or that a model's program cannot take, is not plausible.
            let judge = || self.judge(&guesses).ok();
            let judged = self
                .subject
                .model
                .map_or_else(judge, |it| it.quietly(judge));
            let Some((history, report)) = judged.filter(|it| failure_of_model(&it.1).is_none())
            else {
                continue;
            };
            // A pass stands if the other reading shows no violation either.
            let stands = first == Conclusion::Pass && report.conclusion == Conclusion::Unknown;
            if report.conclusion != first && !stands {
                return Some((guesses, report.conclusion));
            }
            let history = history.as_deref().unwrap_or(self.history);
            waiting.extend(self.further(&guesses, history, &report, first));
        }
        None
    }

    /// Judges the history with the other values of these guesses. Also returns the history if it had to be read again.
    fn judge(&self, guesses: &[Guess]) -> Result<(Option<Box<dyn DynHistory>>, Report), Failure> {
        let (mut ask, mut reads) = (self.ask.clone(), false);
        for guess in guesses {
            match guess.other {
                Fact::Level(level) => ask.expect = level,
                fact => (ask.reading, reads) = (ask.reading.with(fact), true),
            }
        }
        let history = reads.then(|| self.subject.open(self.path, &ask.reading));
        let history = history.transpose()?;
        let report = history.as_deref().unwrap_or(self.history).judge(&ask)?;
        Ok((history, report))
    }

    /// Returns `changed` with one more guess, for each guess that could change the verdict `first`. `history` and `report` are
    /// the results of reading the file with the other values of `changed`.
    fn further(
        &self,
        changed: &[Guess],
        history: &dyn DynHistory,
        report: &Report,
        first: Conclusion,
    ) -> Vec<Vec<Guess>> {
        // The check of transactions notes every anomaly, also those that the expected level allows.
        let has_anomaly = report
            .checks
            .iter()
            .any(|it| !it.evidence.anomalies.is_empty());
        let own = history
            .guesses()
            .iter()
            .filter(|guess| !self.is_settled(guess));
        let open = own.chain(&self.origin.guesses).filter(|guess| {
            let kind = mem::discriminant(&guess.taken);
            may_change(guess, first)
                && (has_anomaly || !matches!(guess.taken, Fact::Level(_)))
                && changed
                    .iter()
                    .all(|old| mem::discriminant(&old.taken) != kind)
        });
        open.map(|guess| [changed, &[*guess]].concat()).collect()
    }

    /// Returns whether a guess is the convention of the tool that wrote the file, or of the model that the user named.
    fn is_settled(&self, guess: &Guess) -> bool {
        let is_knossos = self.subject.option == "--model" && self.subject.workload.is_some();
        match guess.taken {
            Fact::Nil(Nil::Unknown) | Fact::Initial(_) => self.origin.is_jepsens || is_knossos,
            Fact::Order(Order::Lines)
            | Fact::Unit(Unit::Nanoseconds)
            | Fact::Keys(Keys::InValue) => self.origin.is_jepsens,
            _ => false,
        }
    }

    /// Extends the failure of a model's program, if the program may have been given halves of values.
    fn with_pairs(&self, mut failure: Failure) -> Failure {
        let mut guesses = self.history.guesses().iter();
        if let Some(guess) = guesses.find(|guess| matches!(guess.taken, Fact::Keys(_))) {
            let (taken, other) = (guess.taken.clause(), guess.other.option().join(" "));
            failure.message += &format!("\nassumed: {taken}; if not, give {other}");
        }
        failure
    }
}

fn failure_of_model(report: &Report) -> Option<&Cause> {
    report.causes.iter().find(|it| it.code == own::FAILED)
}

fn may_change(guess: &Guess, verdict: Conclusion) -> bool {
    !matches!(
        (guess.overturns, verdict),
        (Overturns::Pass, Conclusion::Fail) | (Overturns::Fail, Conclusion::Pass)
    )
}

/// Describes how the verdict depends on these guesses.
fn cause(guesses: &[Guess], taken: Conclusion, other: Conclusion) -> Cause {
    let each = |text: fn(&Guess) -> String, between| {
        Vec::from_iter(guesses.iter().map(text)).join(between)
    };
    let outcome = |verdict| match verdict {
        Conclusion::Pass => "passes",
        Conclusion::Fail => "fails",
        Conclusion::Unknown => "has no verdict",
    };
    let flags = |guess: &Guess| match guess.taken {
        Fact::Total(_) => "--total and the sum that the bank began with".to_owned(),
        _ => [guess.taken, guess.other]
            .map(|fact| fact.option().join(" "))
            .join(" or "),
    };
    Cause {
        code: CODE.to_owned(),
        text: format!(
            "the history {} if {}, but {} if {}",
            outcome(taken),
            each(|guess| guess.taken.clause(), " and "),
            outcome(other),
            each(|guess| guess.other.clause(), " and "),
        ),
        remedy: format!("say which is true: give {}", each(flags, ", and ")),
    }
}

/// Returns a request for a report whose only check is `unknown` for this cause.
fn undecided(ask: &Ask, cause: Cause) -> Ask {
    let mut ask = ask.clone();
    ask.circumstances.judged = Some(vec![Check {
        name: "assumptions".to_owned(),
        decides: "the verdict is the same for each plausible reading of the file".to_owned(),
        verdict: Verdict::Unknown(cause),
        took: Duration::ZERO,
    }]);
    ask
}

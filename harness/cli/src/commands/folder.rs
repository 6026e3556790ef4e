//! `schism check store/latest`: checks a run of Jepsen or Maelstrom, with the settings that its folder shows.

use analysis::{
    DynWorkload, Fact, Guess, Initial, Judged, Overturns,
    guesses::Origin,
    jepsen::{
        Folder,
        hints::{Assumption, Hints},
        results::Results,
    },
};
use args::CheckArgs;
use exit::Failure;
use reports::Report;

use crate::commands::check;

/// A run or a history file that was checked.
pub(super) struct Checked {
    /// The verdict, with all notes.
    pub(super) judged: Judged,
    /// The notes that say where a run of Jepsen was not judged as its folder says.
    pub(super) warnings: Vec<String>,
}

impl From<Judged> for Checked {
    fn from(judged: Judged) -> Self {
        Self {
            judged,
            warnings: Vec::new(),
        }
    }
}

/// Checks a run. The flags of the user take precedence over the folder. Returns `None` if the run made no calls.
pub(super) fn judge(
    folder: &Folder,
    args: &CheckArgs,
    told: Option<&'static DynWorkload>,
) -> Result<Option<Checked>, Failure> {
    let Some(history) = folder.history()? else {
        return Ok(None);
    };
    let mut hints = Hints::of(folder);
    if history.interrupted {
        hints.warn("the run did not finish; the operations in its log are checked".to_owned());
    }
    let subject = match told {
        Some(subject) => subject,
        None => hints.workload(&history.path)?,
    };
    let mut args = args.clone();
    let mut level_guess = None;
    if args.expect.is_none() {
        let level = hints.level(subject);
        level_guess = level
            .filter(|_| hints.lacks_level)
            .and_then(|level| subject.level_guess(level));
        args.expect = level.map(str::to_owned);
    }
    args.reading.total = args.reading.total.or_else(|| hints.total(subject));
    let judge_with = |initial, guess: Option<Guess>| {
        let origin = Origin {
            is_jepsens: true,
            guesses: level_guess.into_iter().chain(guess).collect(),
        };
        let mut args = args.clone();
        args.reading.initial = initial;
        check::file(
            &history.path,
            &args,
            Some(subject),
            history.interrupted,
            origin,
        )
    };
    let given = args.reading.initial;
    let mut judged = match hints.initial(subject).filter(|_| given.is_none()) {
        None => judge_with(given, None)?,
        Some(start) => {
            let hinted = judge_with(Some(start.value), None)?;
            let found = violations(&hinted.report);
            // The history contradicts the hint if some violations exist only because of the hint.
            let guess = Guess::of(
                Fact::Initial,
                Initial::Unknown,
                start.value,
                Overturns::Pass,
            );
            let plain = (found > 0 && !start.is_promised).then(|| judge_with(None, Some(guess)));
            match plain.transpose()? {
                Some(plain) if violations(&plain.report) < found => {
                    hints.warn(format!(
                        "the history contradicts --initial {}, so that is not assumed, although {}",
                        start.value, start.why
                    ));
                    plain
                }
                _ => {
                    hints.accept(start);
                    hinted
                }
            }
        }
    };
    let name = folder.path().display().to_string();
    judged.report.meta.run = reports::escape::inert(&name, reports::escape::PROSE);
    let text = |assumed: &Assumption| assumed.text.clone();
    judged
        .told
        .splice(0..0, hints.assumed.iter().map(text).map(Into::into));
    let warnings = hints.assumed.iter().filter(|assumed| assumed.is_warning);
    Ok(Some(Checked {
        judged,
        warnings: warnings.map(text).collect(),
    }))
}

fn violations(report: &Report) -> u64 {
    let findings = report.findings.iter();
    findings.map(|view| 1 + view.finding.more).sum()
}

/// The reason why a run without calls has no verdict.
pub(super) const NO_CALLS: &str = "the run recorded no operations, so there is nothing to check";

/// Returns a sentence that compares schism's verdict with the one in `results.edn`.
pub(super) fn compared(results: &Results, report: &Report) -> String {
    let (ours, theirs) = (report.conclusion.word(), results.described());
    match results.agrees(report.conclusion) {
        Some(true) => format!("results.edn agrees: {theirs}"),
        Some(false) => format!("results.edn disagrees: it says {theirs}, and schism says {ours}"),
        None => format!("results.edn says {theirs}"),
    }
}

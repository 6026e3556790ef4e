//! Repeats a new bug on fresh clusters, finds its cause, tries it on real filesystems, and writes its `schism.yaml` and `bug.md`.

use std::{path::Path, time::Instant};

use cause::{Cause, Occurrence};
use config::DEFAULT_FILE;
use exit::Failure;
use history::Nanos;
use nemesis::Filesystem;
use output::terminal::Terminal;
use reports::{
    FindingEntry,
    across::Fingerprint,
    escape::{PROSE, inert},
    hunt::{Standing, Trial, Trials},
};
use runner::store::RunDir;
use store::publish::{bug, rate::Rate};

use super::{record::path_of, tally::Tally, timers::SlowTimers};
use crate::repeat::{
    outcome::Symptom,
    replay::{Replay, Tried},
    shrink::{Attempt, Search, Stop, discard},
};

/// The greatest number of moments in a script that are all taken for causes of its bug.
const CAUSES: usize = 2;
/// The number of tries on each real filesystem, and with longer timers.
const ON_EACH: usize = 2;

/// A bug to examine.
pub(super) struct Task {
    pub(super) bug: Fingerprint,
    /// The run that showed it.
    pub(super) dir: RunDir,
    pub(super) symptom: Symptom,
    /// The beginning of the last episode before the bug, if the run was a search.
    pub(super) episode: Option<Nanos>,
    /// The options of the target that the hunt drew.
    pub(super) options: Vec<String>,
    /// The number of fresh clusters for each candidate.
    pub(super) tries: u32,
    /// The run in which it has come again, if it has been confirmed.
    pub(super) confirmed: Option<RunDir>,
}

/// What is known about a bug afterwards.
pub(super) struct Examined {
    rate: Rate,
    /// The run with the bug's files.
    dir: RunDir,
    /// The finding with which its `bug.md` begins.
    shown: FindingEntry,
    seen: Occurrence,
    recipe: String,
    moments: Vec<String>,
    /// The tries on real filesystems, if the bug needs a power failure.
    trials: Option<Trials>,
    /// The tries with longer timers, in words, if the bug was found with short ones.
    paces: Option<String>,
    /// The error that ended the tries early.
    pub(super) failure: Option<Failure>,
}

/// Examines a bug until there is nothing left to take away, or no time. The tries on real filesystems may come after the `deadline`. If
/// that `is_brief`, it ends as soon as the bug has come again. Returns `None` if nothing is added to what was known.
pub(super) fn examine(
    (task, known): (&Task, Option<Cause>),
    (deadline, is_brief): (Instant, bool),
    attempt: &Attempt<'_>,
    terminal: &Terminal,
) -> Result<Option<Examined>, Failure> {
    let first = task.symptom.finding.number;
    let whole = Replay::of(&format!("{}/{first}", task.dir.id()), None, terminal)?;
    // The tries with longer timers are slow, and must not be left without time.
    let is_paced = SlowTimers::of(&whole)?.is_some() && !is_brief;
    let deadline =
        deadline - deadline.saturating_duration_since(Instant::now()) / 2 * u32::from(is_paced);
    let mut search = Search::new(terminal, attempt, task.tries, deadline);
    search.is_brief = is_brief;
    let failure =
        match (task.tries > 0).then(|| search.confirm(&whole, task.episode, &task.options)) {
            Some(Err(Stop::Failed(failure))) => Some(failure),
            _ => None,
        };
    match (&task.confirmed, &search.best) {
        (Some(_), None) => return failure.map_or(Ok(None), Err),
        (Some(earlier), Some(_)) if earlier.path() != task.dir.path() => {
            discard(earlier, terminal)?
        }
        _ => {}
    }
    let missed = Rate {
        hits: 0,
        tries: search.made,
    };
    let is_state = whole.is_of_crashes();
    // The first run has the experiments on a crash state.
    let (dir, numbers) = match search.best.as_ref().filter(|_| !is_state) {
        Some(best) => (best.shown.dir.clone(), best.shown.findings.clone()),
        None => (task.dir.clone(), vec![first]),
    };
    let (shown, seen) = search.conclude(&whole, (&dir, &numbers), known.as_ref())?;
    if let Some(best) = search.best.as_ref().filter(|_| is_state) {
        discard(&best.shown.dir, terminal)?;
    }
    let (mut replay, rate) = search
        .best
        .map_or((whole, missed), |best| (best.replay, best.rate));
    let is_simulated = replay.config()?.run.filesystem == Filesystem::Simulated
        && (!is_state || seen.cause().tested)
        && !is_brief;
    let trials =
        (rate.hits > 0 && failure.is_none() && is_simulated && replay.loses_power()).then(|| {
            let mut trials = Trials::default();
            let each = Filesystem::REAL.iter();
            trials
                .0
                .extend(each.map(|it| trial(replay.on(*it), *it, attempt, terminal)));
            trials
        });
    let unhurried = SlowTimers::of(&replay)?.filter(|_| rate.hits > 0 && failure.is_none());
    let paces = unhurried.map(|it| match is_brief {
        true => format!(" {}; not yet tried {}", it.before, it.after),
        false => with_longer_timers(&it, attempt, terminal),
    });
    replay.end_at(shown.until)?;
    let repeat = rate.repeat_line();
    let text = |file: &Path| {
        Ok::<_, Failure>(format!(
            "# {}\n{repeat}{}",
            inert(&seen.sentence(), PROSE),
            replay.recipe(file)?
        ))
    };
    let learned = bug::Learned {
        rate: Some(rate),
        paces: paces.clone(),
        recipe: Some(text(&bug::recipe_file(&dir))?),
        trials: trials.clone().unwrap_or_default().0,
    };
    let recipe = text(&dir.path().join(DEFAULT_FILE))?;
    dir.write_text(DEFAULT_FILE, &recipe)?;
    bug::rewrite(&dir, Some(shown.number), learned, terminal)?;
    let mut moments = replay.moments()?;
    if rate.hits == 0 || moments.len() > CAUSES {
        moments.clear();
    }
    Ok(Some(Examined {
        seen,
        rate,
        dir,
        shown,
        recipe,
        moments,
        trials,
        paces,
        failure,
    }))
}

/// Tries a bug on a real filesystem.
fn trial(
    replay: Result<Replay, Failure>,
    filesystem: Filesystem,
    attempt: &Attempt<'_>,
    terminal: &Terminal,
) -> Trial {
    let mut rate = Rate::default();
    let hindrance = replay
        .and_then(|it| count(&it, &mut rate, attempt, terminal))
        .err();
    let mut trial = bug::trial(filesystem, rate);
    trial.hindrance = hindrance.map(|failure| failure.message);
    trial
}

/// Tries a bug with longer timers, and returns the words that follow its rate with the short ones.
fn with_longer_timers(run: &SlowTimers, attempt: &Attempt<'_>, terminal: &Terminal) -> String {
    let (SlowTimers { before, after, .. }, mut rate) = (run, Rate::default());
    match count(&run.replay, &mut rate, attempt, terminal) {
        Err(why) if rate.tries == 0 => format!(" {before}; not tried {after} ({})", why.message),
        _ => format!(" {before}; {} of {} {after}", rate.hits, rate.tries),
    }
}

fn count(
    replay: &Replay,
    rate: &mut Rate,
    attempt: &Attempt<'_>,
    terminal: &Terminal,
) -> Result<(), Failure> {
    (0..ON_EACH).try_for_each(|_| match attempt(replay)? {
        Tried::Judged {
            hits,
            dir,
            is_clear,
            ..
        } => {
            if is_clear {
                rate.add(!hits.is_empty());
            }
            discard(&dir, terminal)
        }
        Tried::Broken(why) => Err(Failure::infrastructure(why)),
        Tried::Interrupted => Err(Failure::infrastructure("the hunt ended first")),
    })
}

impl Examined {
    /// Returns the run with the bug's files, if the bug has come again.
    pub(super) fn confirmed(&self) -> Option<RunDir> {
        (self.rate.hits > 0).then(|| self.dir.clone())
    }

    /// Writes the result into the entry of a bug. It `replaces` an earlier result whose run is gone.
    pub(super) fn enter(&self, tally: &mut Tally, id: &Fingerprint, replaces: bool) {
        let hunt = &mut tally.record.hunt;
        // It may have turned out to be a part of another.
        let Some(bug) = hunt.bugs.iter_mut().find(|it| it.id == *id) else {
            return;
        };
        // Another job may have confirmed the bug meanwhile.
        if self.rate.hits < bug.hits && !replaces {
            return;
        }
        bug.tries = self.rate.tries + if self.rate.hits == 0 { bug.tries } else { 0 };
        bug.hits = self.rate.hits;
        hunt.filesystems
            .extend(self.trials.clone().map(|it| (bug.id.to_string(), it)));
        hunt.paces
            .extend(self.paces.clone().map(|it| (bug.id.to_string(), it)));
        bug.run = path_of(&self.dir);
        (bug.title, bug.explanation) = (self.shown.title.clone(), self.shown.explanation.clone());
        bug.code.clone_from(&self.shown.code);
        bug.recipe = Some(self.recipe.clone());
        if self.rate.hits > 0 {
            bug.standing = Standing::New;
        }
        if !self.moments.is_empty() {
            bug.moments.clone_from(&self.moments);
        }
        tally.describe(id, &self.seen);
    }
}

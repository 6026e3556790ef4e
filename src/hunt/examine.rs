//! Repeats a new bug on fresh clusters, makes it smaller, tries it on real filesystems, and writes its `schism.yaml` and `bug.md`.

use std::time::Instant;

use checkers::Finding;
use generator::Seed;
use history::Nanos;
use nemesis::Filesystem;
use reports::hunt::{Hunt, Standing, Trial, Trials};
use runner::store::RunDir;
use subject::exit::Failure;

use super::record::path_of;
use crate::{
    config::{DEFAULT_FILE, Layers},
    output::terminal::Terminal,
    publish::{bug, rate::Rate, rejudge},
    repeat::{
        outcome::{Outcome, Symptom},
        replay::{Replay, Tried},
        shrink::{Best, Search, Stop, discard},
    },
};

/// The greatest number of moments in a script that are all taken for causes of its bug.
const CAUSES: usize = 2;
/// The number of tries on each real filesystem, and at normal pace.
const ON_EACH: usize = 2;

/// A function that makes a run. It returns `None` if the user has stopped the hunt.
type Run<'a> = dyn Fn(&Layers, Seed) -> Result<Option<Outcome>, Failure> + 'a;

/// A bug to examine.
pub(super) struct Task {
    /// Its position among the bugs of the hunt.
    pub(super) bug: usize,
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
    shown: Option<Finding>,
    recipe: String,
    moments: Vec<String>,
    /// The tries on real filesystems, if the bug needs a power failure.
    trials: Option<Trials>,
    /// The tries at normal pace, in words, if the bug was found at another.
    paces: Option<String>,
    /// The error that ended the tries early.
    pub(super) failure: Option<Failure>,
}

/// Examines a bug until there is nothing left to take away, or no time. The tries on real filesystems may come after the `deadline`. If
/// that `is_brief`, it ends as soon as the bug has come again. Returns `None` if nothing is added to what was known.
pub(super) fn examine(
    task: &Task,
    (deadline, is_brief): (Instant, bool),
    run: &Run<'_>,
    terminal: &Terminal,
) -> Result<Option<Examined>, Failure> {
    let first = task.symptom.finding.number;
    let whole = Replay::of(&format!("{}/{first}", task.dir.id()), None, terminal)?;
    let attempt = |replay: &Replay| -> Result<Tried, Failure> {
        let (layers, seed) = replay.parts();
        let Some(outcome) = run(layers, seed)? else {
            return Ok(Tried::Interrupted);
        };
        let tried = replay.judge(&outcome)?;
        match (&tried, &outcome.dir) {
            (Tried::Broken(_) | Tried::Interrupted, Some(dir)) => discard(dir, terminal)?,
            (Tried::Judged { .. }, _) | (_, None) => {}
        }
        Ok(tried)
    };
    // The tries at normal pace are slow, and must not be left without time.
    let is_paced = whole.config()?.pace().is_some() && !is_brief;
    let deadline =
        deadline - deadline.saturating_duration_since(Instant::now()) / 2 * u32::from(is_paced);
    let mut search = Search::new(terminal, &attempt, task.tries, deadline);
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
    let (mut replay, rate, dir, number) = match search.best {
        // Its tries start on the directories of the first run.
        Some(best) if is_state => {
            discard(&best.shown.dir, terminal)?;
            (whole, best.rate, task.dir.clone(), Some(first))
        }
        Some(Best {
            replay,
            rate,
            shown,
        }) => (replay, rate, shown.dir, shown.findings.first().copied()),
        None => (whole, missed, task.dir.clone(), Some(first)),
    };
    let is_simulated =
        replay.config()?.run.filesystem == Filesystem::Simulated && !is_state && !is_brief;
    let trials =
        (rate.hits > 0 && failure.is_none() && is_simulated && replay.loses_power()).then(|| {
            let mut trials = Trials::default();
            let each = Filesystem::REAL.iter();
            trials
                .0
                .extend(each.map(|it| trial(replay.on(*it), *it, &attempt, terminal)));
            trials
        });
    let pace = replay
        .config()?
        .pace()
        .filter(|_| rate.hits > 0 && failure.is_none());
    let paces = pace.map(|pace| match is_brief {
        true => format!(" at pace {pace}; not yet tried at normal pace"),
        false => at_normal_pace(&replay, pace, &attempt, terminal),
    });
    let report = rejudge::run(&dir, terminal)?.report;
    let shown = report.findings.iter().find(|it| Some(it.number) == number);
    let shown = shown.map(|it| it.finding.clone());
    // A fault that began after the violation has not caused it.
    if let (Some(finding), Ok(mut lines)) = (&shown, replay.script()) {
        let all = lines.len();
        lines.retain(|it| it.at.is_none_or(|at| at.0 <= finding.until.since(Nanos(0))));
        if lines.len() < all {
            replay.set_script(lines)?;
        }
    }
    let learned = bug::Learned {
        rate: Some(rate),
        paces: paces.clone(),
        recipe: Some(replay.recipe(&bug::recipe_file(&dir))?),
        trials: trials.clone().unwrap_or_default().0,
    };
    let recipe = replay.recipe(&dir.path().join(DEFAULT_FILE))?;
    dir.write_text(DEFAULT_FILE, &recipe)?;
    bug::rewrite(&dir, number, learned, terminal)?;
    let mut moments = if is_state {
        Vec::new()
    } else {
        replay.moments()?
    };
    if rate.hits == 0 || moments.len() > CAUSES {
        moments.clear();
    }
    Ok(Some(Examined {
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

type Attempt<'a> = dyn Fn(&Replay) -> Result<Tried, Failure> + 'a;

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

/// Tries a bug at normal pace, and returns the words that follow its rate at the drawn `pace`.
fn at_normal_pace(
    replay: &Replay,
    pace: u64,
    attempt: &Attempt<'_>,
    terminal: &Terminal,
) -> String {
    let (mut normal, mut rate) = (replay.clone(), Rate::default());
    normal.unset(&["target", "pace"]);
    match count(&normal, &mut rate, attempt, terminal) {
        Err(why) if rate.tries == 0 => format!(
            " at pace {pace}; not tried at normal pace ({})",
            why.message
        ),
        _ => format!(
            " at pace {pace}; {} of {} at normal pace",
            rate.hits, rate.tries
        ),
    }
}

fn count(
    replay: &Replay,
    rate: &mut Rate,
    attempt: &Attempt<'_>,
    terminal: &Terminal,
) -> Result<(), Failure> {
    (0..ON_EACH).try_for_each(|_| match attempt(replay)? {
        Tried::Judged { hits, dir, .. } => {
            rate.add(!hits.is_empty());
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

    /// Writes the result into the entry of the bug at this position. It `replaces` an earlier result whose run is gone.
    pub(super) fn enter(&self, hunt: &mut Hunt, bug: usize, replaces: bool) {
        let bug = &mut hunt.bugs[bug];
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
        if let Some(shown) = &self.shown {
            (bug.title, bug.explanation) = (shown.title.clone(), shown.explanation.clone());
            bug.code.clone_from(&shown.code);
        }
        bug.recipe = Some(self.recipe.clone());
        if self.rate.hits > 0 {
            bug.standing = Standing::New;
        }
        if !self.moments.is_empty() {
            bug.moments.clone_from(&self.moments);
        }
    }
}

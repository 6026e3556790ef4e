//! Repeats a run. If the user names an earlier run, schism reuses that run's configuration, seed and recorded faults. If the user
//! names a configuration file, schism follows that file. Each repetition is called a *try*. A try is a normal run on a fresh
//! cluster, with a process and a directory of its own.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    time::Duration,
};

use analysis::{checker, health::Health, record::Record};
use args::RunArgs;
use cause::{Cause, Need};
use checkers::health::{CRASHED, NO_RECOVERY, NO_RESTART};
use config::{Config, Layers, Origin};
use exit::{Exit, Failure};
use files::{duration::Time, secrets::BLOT};
use history::Nanos;
use nemesis::{
    Cue, Filesystem, Kind, Line, Trigger,
    story::{Step, StepRecord},
};
use output::terminal::Terminal;
use process::signals::Signals;
use reports::{
    FindingEntry, VerdictFile,
    across::Ending,
    escape::{VALUE, inert},
};
use runner::store::{META, RunDir, Store};
use serde_yaml::Value;
use store::{
    publish::{rate::Rate, rejudge},
    recorded::{recipe, recipe::awaited_until, signature::Mark},
};

use super::{
    launch,
    outcome::{Outcome, Symptom, symptoms},
    wanted::{Beyond, Wanted},
};

/// A run to be repeated.
#[derive(Clone)]
pub struct Replay {
    /// The name of the original run or file, as the user gave it.
    pub name: String,
    layers: Layers,
    seed: generator::Seed,
    /// The violations to look for.
    pub wanted: Wanted,
    /// The time span of the original violation.
    pub(crate) seen: Option<(Nanos, Nanos)>,
    /// The number of steps of its story that had begun at its first sign.
    pub(crate) steps_begun: usize,
    /// The default path of the file to which the shrunk configuration is written.
    pub home: PathBuf,
    /// True if a try stops as soon as a violation is detected.
    pub fast: bool,
    /// The workload whose calls have shown the violation, if the run has several.
    pub(super) witness: Option<String>,
    /// The chores before the violation.
    pub(super) chores: Vec<String>,
}

/// The result of a try.
pub enum Tried {
    /// The try was checked.
    Judged {
        /// The numbers of the try's findings that are the violation. Empty if the try did not show it.
        hits: Vec<usize>,
        /// A short description of what the try showed.
        what: String,
        /// The directory of the try.
        dir: RunDir,
        /// Whether it has shown the violation, or could have. Other tries are no evidence.
        is_clear: bool,
        /// The duration of the try.
        took: Duration,
    },
    /// The try could not be completed because of an infrastructure error. The target is not to blame.
    Broken(String),
    /// The user stopped the try.
    Interrupted,
}

impl Tried {
    /// Returns whether the try has shown the violation, or `None` if it could not have.
    pub(crate) fn shows(&self) -> Option<bool> {
        match self {
            Self::Judged {
                hits,
                is_clear: true,
                ..
            } => Some(!hits.is_empty()),
            _ => None,
        }
    }
}

impl Replay {
    /// Prepares to repeat a run, one of its findings, or a configuration file.
    pub fn of(what: &str, class: Option<&str>, terminal: &Terminal) -> Result<Self, Failure> {
        let path = Path::new(what);
        let mut replay = match path.is_file() {
            true => Self::of_file(path)?,
            false => {
                let (run, finding) = rejudge::split(what);
                Self::of_run(run, finding, terminal)?
            }
        };
        if let Some(class) = class {
            replay.wanted.only(class);
        }
        Ok(replay)
    }

    fn of_file(path: &Path) -> Result<Self, Failure> {
        let named = RunArgs {
            what: vec![path.display().to_string()],
            ..RunArgs::default()
        };
        let (config, layers) = config::Sources::of(&named)?.for_test().single()?;
        if !config.cases.is_empty() {
            return Err(Failure::usage(format!(
                "{} contains several cases; name a run of one of them instead",
                path.display()
            )));
        }
        Self::of_layers(layers, &files::read_yaml(path).unwrap_or_default(), path)
    }

    /// Prepares to repeat the text of a bug's file on the program that `now` names. The file may be gone.
    pub(crate) fn of_recipe(text: &str, path: &Path, now: &Layers) -> Result<Self, Failure> {
        let mut layers = now.clone();
        layers.add_recorded(text, path)?;
        layers.relocate_to(now);
        Self::of_layers(layers, text, path)
    }

    fn of_layers(layers: Layers, text: &str, path: &Path) -> Result<Self, Failure> {
        let (layers, mut wanted) = (layers.of_one(), Wanted::in_file(text));
        let config = layers.config()?;
        wanted.beyond = config
            .schedule
            .crashes()
            .and_then(|it| it.cause.clone())
            .map_or(Beyond::Nothing, Beyond::Cause);
        Ok(Self {
            name: path.display().to_string(),
            layers,
            seed: run::choose(config.run.seed)?,
            wanted,
            seen: None,
            steps_begun: 0,
            home: path.with_extension("shrunk.yaml"),
            fast: false,
            witness: None,
            chores: Vec::new(),
        })
    }

    fn of_run(wanted: &str, finding: Option<usize>, terminal: &Terminal) -> Result<Self, Failure> {
        let dir = terminal.store()?.resolve(wanted)?;
        let record = Record::read(dir.path())?;
        let meta = &record.meta;
        if meta.config.is_empty() {
            return Err(Failure::usage(format!(
                "{wanted} cannot be repeated, because its {META} contains no configuration"
            )));
        }
        let mut layers = Layers::defaults();
        layers.add_recorded(&meta.config, &dir.path().join(META))?;
        if let Some(copy) = layers.fall_back_on_copy(dir.path(), &meta.target) {
            let blotted = std::fs::read_to_string(&copy).is_ok_and(|it| it.contains(BLOT));
            terminal.say(&format!(
                "the adapter is not where it was, so the run's copy is used: {}{}\n",
                copy.display(),
                match blotted {
                    true => format!("; its secrets read {BLOT}, and you may have to put them back"),
                    false => String::new(),
                }
            ));
            let list = dir.path().join(analysis::record::ADAPTER_LEFT_OUT);
            if list.exists() {
                terminal.say(&format!(
                    "the copy lacks the files in {}; put back those that the adapter needs\n",
                    list.display()
                ));
            }
        }
        for workload in &meta.workloads {
            let key = format!("workloads.{}.check", workload.name);
            let program = layers
                .config()?
                .workloads
                .checker(&workload.name)
                .map(PathBuf::from);
            let copy = (program.filter(|it| !it.exists())).and_then(|it| {
                checker::copy(dir.path(), &workload.name, &it)
                    .canonicalize()
                    .ok()
            });
            if let Some(copy) = copy.map(|it| it.display().to_string()) {
                terminal.say(&format!(
                    "the checker is not where it was, so the run's copy is used: {copy}\n"
                ));
                layers.set(&key, copy.into(), Origin::Flag("schism repro"))?;
            }
        }
        let report = rejudge::run(&dir, terminal)?.report;
        let counted: Vec<_> = match finding {
            None => report.findings.iter().collect(),
            Some(number) => {
                let found = report.findings.iter().find(|view| view.number == number);
                vec![found.ok_or_else(|| rejudge::no_finding(wanted, number, &report))?]
            }
        };
        if counted.is_empty() {
            return Err(Failure::usage(format!(
                "{wanted} has no violation to reproduce (its verdict is {}); `schism list --verdict fail` shows runs that have one",
                report.conclusion.word()
            )));
        }
        // A run that has recorded no caveats may be older than they are.
        let has_caveats = !Health::read(dir.path())?.caveats().is_empty();
        let all = symptoms(&dir, &record, &VerdictFile::new(&report, 0))?;
        let is_meant = |it: &&Symptom| {
            it.caveat.is_none()
                && it
                    .marks
                    .iter()
                    .any(|mark| finding.is_none_or(|number| number == mark.0))
        };
        let meant = all.iter().find(is_meant);
        let seen = meant.map(|it| it.seen.clone()).unwrap_or_default();
        let earliest = meant.map_or(counted[0].finding.until, |it| it.first_sign);
        let marks = all.into_iter().flat_map(|symptom| symptom.marks);
        let marks = marks.filter(|(number, _)| finding.is_none_or(|it| it == *number));
        let marks = marks.map(|(_, mut mark)| {
            mark.documented = mark.documented.filter(|_| has_caveats);
            mark
        });
        let codes = counted.iter().map(|view| view.finding.code.clone());
        let (layers, mut wanted) = (
            recipe::scripted(&dir, meta, layers)?,
            Wanted::new(codes, marks.collect()),
        );
        wanted.beyond = match layers
            .config()?
            .schedule
            .crashes()
            .and_then(|it| it.cause.clone())
        {
            Some(cause)
                if (&cause.needs, &cause.says) == (&seen.cause().needs, &seen.cause().says) =>
            {
                Beyond::Cause(cause)
            }
            None if finding.is_some() && seen.cause().logs.is_some() && seen.cause().is_named() => {
                Beyond::Outage(seen.cause().clone())
            }
            _ if seen.harm.is_lack() && seen.had.iter().any(Need::may_restart) => Beyond::Lack,
            _ => Beyond::Nothing,
        };
        Ok(Self {
            chores: seen
                .had
                .into_iter()
                .filter(|it| it.fault == Kind::Maintenance)
                .map(|it| it.how)
                .collect(),
            witness: counted
                .iter()
                .find_map(|it| report.workload_of(it.number))
                .map(str::to_owned),
            name: dir.id(),
            seed: run::choose(layers.config()?.run.seed)?,
            layers,
            wanted,
            seen: counted.first().map(|v| (v.finding.from, v.finding.until)),
            steps_begun: analysis::record::lines::<StepRecord>(&dir.path().join(StepRecord::FILE))?
                .partition_point(|it| it.at <= earliest),
            home: dir.path().join("shrunk.yaml"),
            fast: false,
        })
    }

    /// Returns the configuration that each try uses.
    pub fn config(&self) -> Result<Config, Failure> {
        Config::of(&self.layers)
    }

    /// Returns true if the other run has the same configuration and seed.
    pub(crate) fn is(&self, other: &Self) -> bool {
        self.to_yaml() == other.to_yaml()
    }

    /// Returns the script of faults: which fault begins when, and for how long. A configuration without a script is an error:
    /// the user has to run that configuration first, and then pass the resulting run to `schism shrink`.
    pub fn script(&self) -> Result<Vec<Line>, Failure> {
        match self.config()?.schedule.script() {
            Some(lines) => Ok(lines.to_vec()),
            _ if self.story().is_some() || self.is_of_crashes() => Ok(Vec::new()),
            _ => Err(Failure::usage(format!(
                "{} has no fault script to shrink; run it first, then shrink that run",
                self.name
            ))),
        }
    }

    /// Sets the script of faults, and removes all other faults.
    pub(crate) fn set_script(&mut self, lines: Vec<Line>) -> Result<(), Failure> {
        recipe::set_script(&mut self.layers, &lines)
    }

    /// Returns the steps, if the run is a story that lists them.
    pub fn story(&self) -> Option<Vec<Step>> {
        Some(self.config().ok()?.schedule.story()?.steps()?.to_vec())
    }

    /// Makes the run a story with these steps.
    pub(crate) fn set_story(&mut self, steps: &[Step]) -> Result<(), Failure> {
        recipe::set_story(&mut self.layers, steps)
    }

    /// Sets a value of the configuration.
    pub fn set(&mut self, path: &str, value: impl Into<Value>) -> Result<(), Failure> {
        self.layers.set(path, value.into(), Origin::SHRINK)
    }

    /// Applies the values of `--set`.
    pub fn add_sets(&mut self, all: &[String]) -> Result<(), Failure> {
        self.layers.add_sets(all)?;
        // No experiments are made on kept directories.
        if let Some(cause) = self
            .config()?
            .schedule
            .crashes()
            .filter(|it| it.state.is_some())
            .and_then(|it| it.cause.as_ref())
        {
            self.wanted.by_words(cause);
        }
        Ok(())
    }

    /// Lets the run record anew, and look for the cause of a crash state.
    pub(super) fn seek(&mut self, cause: &Cause) -> Result<(), Failure> {
        recipe::seek(&mut self.layers, cause)
    }

    /// Leaves out the faults of a script that begin after a violation, and so have not caused it.
    pub(crate) fn end_at(&mut self, until: Nanos) -> Result<(), Failure> {
        let (mut lines, until) = (self.script()?, until.since(Nanos(0)));
        if lines
            .extract_if(.., |it| it.at.is_some_and(|at| at.0 > until))
            .count()
            > 0
        {
            self.set_script(lines)?;
            self.set_time(
                self.config()?
                    .run
                    .time
                    .min(Time(Duration::from_secs(until.as_secs() + 3))),
            )?;
        }
        Ok(())
    }

    /// Returns the same run on another filesystem.
    pub fn on(&self, filesystem: Filesystem) -> Result<Self, Failure> {
        let mut other = match self
            .config()?
            .schedule
            .crashes()
            .and_then(|it| it.cause.as_ref())
        {
            Some(cause) if filesystem != Filesystem::Simulated => self.live(cause)?,
            _ => self.clone(),
        };
        let origin = Origin::Flag("--filesystem");
        other
            .layers
            .set("run.filesystem", filesystem.word().into(), origin)?;
        Ok(other)
    }

    /// Returns whether the run has crash states in place of live faults.
    pub fn is_of_crashes(&self) -> bool {
        self.config()
            .is_ok_and(|config| config.schedule.crashes().is_some())
    }

    /// Returns whether the power fails in this run.
    pub fn loses_power(&self) -> bool {
        let faults = self
            .config()
            .map(|config| config.faults.0)
            .unwrap_or_default();
        faults
            .iter()
            .any(|track| track.fault.kind() == Kind::LoseUnsynced)
    }

    /// Removes the value under these keys, so that its default applies.
    pub(crate) fn unset(&mut self, keys: &[&str]) {
        self.layers.unset(keys);
    }

    /// Returns the values and the seed of each try.
    pub(crate) fn parts(&self) -> (&Layers, generator::Seed) {
        (&self.layers, self.seed)
    }

    /// Returns the moments at which the faults of the script or the story strike.
    pub(crate) fn moments(&self) -> Result<Vec<String>, Failure> {
        let (lines, steps) = (self.script()?, self.story().unwrap_or_default());
        let cues = lines
            .iter()
            .filter_map(|line| line.on?.cue())
            .map(Cue::moment);
        // A story repeats its episode.
        let of_steps = BTreeSet::from_iter(
            steps
                .iter()
                .filter_map(|it| Some(it.moment.as_ref()?.moment())),
        );
        Ok(cues.chain(of_steps).collect())
    }

    /// Says how many faults or steps the run has.
    pub fn length(&self) -> Result<String, Failure> {
        Ok(match self.story() {
            Some(story) => steps(story.len()),
            None if self.is_of_crashes() => "crash states".to_owned(),
            None => faults(self.script()?.len()),
        })
    }

    /// Sets the duration of the run. The run stays long enough for each fault that waits for a moment.
    pub(crate) fn set_time(&mut self, time: Time) -> Result<(), Failure> {
        let time = Time(
            time.0
                .max(awaited_until(&self.script().unwrap_or_default())),
        );
        self.set("run.time", time.to_string())
    }

    /// Formats the configuration and the seed as a file for `schism run`.
    pub(crate) fn to_yaml(&self) -> String {
        self.layers.to_yaml(&run::seed_text(self.seed))
    }

    /// Formats the run as a short configuration, whose paths are relative to `file`.
    pub fn recipe(&self, file: &Path) -> Result<String, Failure> {
        let mut layers = self.layers.clone();
        layers.set("run.seed", run::seed_text(self.seed).into(), Origin::SHRINK)?;
        let lines = self.script()?;
        Ok(recipe::text(&layers, &lines, file)? + &self.wanted.comments())
    }

    /// Writes the configuration and the seed to a file for `schism run`, which repeats as often as the rate needs.
    pub fn write(&self, file: &Path, rate: Rate) -> Result<(), Failure> {
        let mut layers = self.layers.for_file(file);
        if let Some(lines) = self.config()?.schedule.script() {
            recipe::set_script(&mut layers, &recipe::outliving_a_fix(lines))?;
        }
        if rate.repeats() > 1 {
            layers.set("repeat", rate.repeats().into(), Origin::SHRINK)?;
        }
        let text = layers.to_yaml(&run::seed_text(self.seed)) + &self.wanted.comments();
        files::write(file, |out| out.write_all(text.as_bytes()))
            .map_err(|e| Failure::infrastructure(format!("cannot write {}: {e}", file.display())))
    }

    /// Repeats the run once, and returns the result of this try. The try is stopped by the signals that this process gets.
    pub fn attempt(&self, signals: &Signals, terminal: &Terminal) -> Result<Tried, Failure> {
        if signals.exit().is_some() {
            return Ok(Tried::Interrupted);
        }
        let mut layers = self.layers.clone();
        if self.fast {
            layers.set("run.fail_fast", Value::Bool(true), Origin::SHRINK)?;
        }
        let case = launch::case(&layers, &self.config()?.faults.name(), self.seed)?;
        let interrupts =
            || u32::from(signals.exit().is_some()) + u32::from(signals.heal_only().is_stopped());
        let outcome = launch::run(case, "a try", &terminal.muted(), &interrupts)?;
        Ok(self.judge(outcome, &terminal.store()?)?.0)
    }

    /// Says what a try has shown, and returns its runs, the one that was judged first. Crash states give each bug a run of its own.
    pub(crate) fn judge(
        &self,
        outcome: Outcome,
        store: &Store,
    ) -> Result<(Tried, Vec<Outcome>), Failure> {
        let mut runs = outcome.others(store)?;
        runs.insert(0, outcome);
        runs.sort_by_key(|run| self.hits(run).is_empty());
        Ok((self.tried(&runs[0])?, runs))
    }

    /// Returns the findings of a run that are wanted.
    fn hits<'a>(&self, outcome: &'a Outcome) -> Vec<&'a FindingEntry> {
        let findings = outcome.findings.iter();
        Vec::from_iter(findings.filter(|it| self.wanted.is_shown(it, outcome)))
    }

    /// Says what a run has shown. It is an error if the configuration was refused, or if schism has met a bug of its own.
    fn tried(&self, outcome: &Outcome) -> Result<Tried, Failure> {
        let hits = self.hits(outcome);
        let is_fatal =
            |exit: &Exit| outcome.verdict == Ending::Error && outcome.exit == exit.code();
        if let Some(exit) = [Exit::Usage, Exit::Bug].into_iter().find(is_fatal) {
            let message = outcome.why.clone();
            return Err(Failure { exit, message });
        }
        if hits.is_empty() && outcome.is_interrupted() {
            return Ok(Tried::Interrupted);
        }
        let is_judged = !hits.is_empty() || !outcome.is_broken();
        let Some(dir) = outcome.dir.clone().filter(|_| is_judged) else {
            return Ok(Tried::Broken(outcome.why.clone()));
        };
        let what = match (hits.first(), outcome.findings.first()) {
            (Some(hit), _) => hit.title.clone(),
            (None, Some(other)) => format!("{}{}", other.title, unlike(outcome.mark(other))),
            (None, None) if outcome.why.is_empty() => "no violation".to_owned(),
            (None, None) => format!("no violation; {}", outcome.why),
        };
        Ok(Tried::Judged {
            hits: hits.iter().map(|hit| hit.number).collect(),
            what,
            dir,
            took: outcome.took,
            is_clear: !hits.is_empty() || self.is_miss(outcome),
        })
    }

    /// Returns whether a run without the violation has got far enough to show it. Nobody reads the data of a server that does not start.
    fn is_miss(&self, outcome: &Outcome) -> bool {
        let has = |code| outcome.findings.iter().any(|it| it.code == code);
        let is_masked = has(NO_RESTART)
            || has(NO_RECOVERY)
            || has(CRASHED) && !self.wanted.signatures().is_empty();
        match (outcome.verdict, &outcome.crashes) {
            // Each state is a trial of its own.
            (Ending::Fail, Some(states)) => 2 * (states.failed + states.undecided) < states.tried,
            (Ending::Fail, None) => !(is_masked || outcome.has_open_check || self.fast),
            (verdict, _) => verdict.has_verdict(),
        }
    }
}

/// Says what sets a finding apart from the wanted one, where its title may not.
fn unlike(mark: Option<&Mark>) -> String {
    match mark {
        Some(it) if !it.signature.is_empty() => {
            format!(", but with “{}”", inert(&it.signature, VALUE))
        }
        Some(it) if it.documented == Some(true) => ", which is documented behaviour".to_owned(),
        _ => String::new(),
    }
}

/// Formats a number of faults.
pub(super) fn faults(count: usize) -> String {
    match count {
        0 => "no faults".to_owned(),
        1 => "1 fault".to_owned(),
        n => format!("{n} faults"),
    }
}

/// Formats a number of steps.
pub(super) fn steps(count: usize) -> String {
    reports::number::count(count as u64, "step", "steps")
}

/// Formats a script of faults for people, one fault per line.
pub fn lines_text(lines: &[Line]) -> String {
    let line = |line: &Line| {
        let at = line
            .at
            .map_or_else(String::new, |at| Nanos(at.0.as_nanos() as u64).to_string());
        let lasting = line.lasting.map_or_else(String::new, |l| {
            format!(" for {:.1} s", l.max.as_secs_f64())
        });
        let what = match (&line.was, &line.inject) {
            (Some(was), _) => was.clone(),
            (None, Some(fault)) => fault.to_string(),
            (None, None) => "heal".to_owned(),
        };
        match (line.on, &line.was) {
            (Some(Trigger::Moment(_)), Some(_)) => format!("  from {at}{lasting}: {what}\n"),
            (Some(on), None) => format!("  on {on}{lasting}: {what}\n"),
            _ => format!("  at {at}{lasting}: {what}\n"),
        }
    };
    lines.iter().map(line).collect()
}

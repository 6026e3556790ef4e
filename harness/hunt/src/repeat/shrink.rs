//! Searches for the smallest run that still shows a violation.
//!
//! A faulty system fails only with some probability. So the search runs each smaller configuration (a candidate) several times;
//! each of these runs is a try. A candidate is kept if it shows the violation at least half as often as the original configuration.
//!
//! The search starts with the faults. It first drops all faults that were not active when the violation happened. Then it drops
//! half of the remaining faults at a time, and finally single faults (see `smallest`). Each try ends shortly after its last fault
//! is healed. The search keeps the directory of one try that shows the violation, and deletes the directories of the other tries.
//!
//! What is left is not yet the cause. Each of its conditions is then taken away for as many tries as the rate calls for.

mod experiments;
#[cfg(test)]
mod nightly;

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use cause::{Diagnosis, Need};
use config::{CRASHES, Config, Rate as CallRate};
use exit::Failure;
use files::duration::Time;
use history::Nanos;
use kit::Deployment;
use nemesis::{
    Line,
    story::{Step, StepRecord, Verb},
};
use output::terminal::Terminal;
use reports::together::AND;
use runner::store::RunDir;
use store::publish::{
    bug::assignment,
    index,
    rate::{HITS, MOST, MOST_UNDECIDED, RISK, Rate},
};

use super::{
    delta_debugging::smallest,
    episodes::{episode_of_finding, shorter_episodes},
    replay::{Replay, Tried, faults, steps},
};

/// How long a run continues after its last fault is healed.
const MARGIN: Duration = Duration::from_secs(2);
/// How long a run lasts before an episode that is tried alone.
const WARM_UP: Duration = Duration::from_secs(3);
/// The greatest number of faults in an episode.
const EPISODE: usize = 3;

/// The reason for ending the search early.
pub enum Stop {
    /// The time limit is reached.
    Budget,
    /// The user stopped the search.
    Interrupted,
    /// An error occurred.
    Failed(Failure),
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

/// A function that makes one try.
pub(crate) type Attempt<'a> = dyn Fn(&Replay) -> Result<Tried, Failure> + 'a;

/// The state of a search.
pub struct Search<'a> {
    terminal: &'a Terminal,
    attempt: &'a Attempt<'a>,
    deadline: Instant,
    /// The maximum number of tries for each candidate.
    tries: u32,
    /// How many tries must show the violation for a candidate to be kept.
    needed: u32,
    /// The duration of the longest try so far.
    longest: Duration,
    /// Whether [`confirm`](Self::confirm) ends as soon as one try has shown the violation.
    pub(crate) is_brief: bool,
    /// The number of tries so far that were judged.
    pub made: u32,
    /// The result so far.
    pub best: Option<Best>,
    /// The experiments so far.
    diagnosis: Diagnosis,
    /// Whether the violation has come with its faults moved to the beginning, so that the rests between them can go too.
    has_early_faults: bool,
    /// The tries of all candidates that were kept.
    kept: Rate,
    /// The misses of each candidate that has never shown the violation, by its configuration.
    missed: HashMap<String, u32>,
}

/// The smallest run so far that shows the violation.
pub struct Best {
    /// The run.
    pub replay: Replay,
    /// How often it showed the violation.
    pub rate: Rate,
    /// A try that showed the violation.
    pub shown: Shown,
}

/// A try that showed the violation.
pub struct Shown {
    /// Its directory.
    pub dir: RunDir,
    /// The numbers of its findings that are the violation.
    pub findings: Vec<usize>,
}

/// When the tries of a candidate end.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Until {
    /// As soon as it is clear whether the candidate is kept.
    Decided,
    /// After all tries, which gives a rate.
    Measured,
    /// After all tries, unless the first two agree.
    Sampled,
    /// When there are enough hits for a rate.
    Gauged,
    /// As for `Decided`, but earlier misses of the same candidate count.
    Refuted,
}

impl<'a> Search<'a> {
    /// Prepares a search that tries each candidate at most `tries` times, and starts no try that would end after `deadline`.
    pub fn new(
        terminal: &'a Terminal,
        attempt: &'a Attempt<'a>,
        tries: u32,
        deadline: Instant,
    ) -> Self {
        Self {
            terminal,
            attempt,
            deadline,
            tries,
            needed: 1,
            longest: Duration::ZERO,
            is_brief: false,
            made: 0,
            best: None,
            diagnosis: Diagnosis::default(),
            has_early_faults: false,
            kept: Rate::default(),
            missed: HashMap::new(),
        }
    }

    /// Measures how often the whole run shows the violation, and then makes the run smaller.
    pub fn shrink(&mut self, whole: &Replay) -> Result<(), Stop> {
        if whole.is_of_crashes() {
            let mut anew = whole.clone();
            anew.unset(&["schedule", CRASHES, "state"]);
            anew.fast = false;
            return self.confirm(&anew, None, &[]);
        }
        if whole.config()?.schedule.has_episodes() {
            return self.confirm(whole, None, &[]);
        }
        let whole = &self.fewer_workloads(whole)?;
        if self.test(whole.clone(), "the whole run", Until::Measured)? {
            self.reduce(whole, whole.script()?, &[])?;
        }
        Ok(())
    }

    /// Does the same for a run of many episodes, but first tries the last episode alone, which takes a fraction of the time. Also
    /// puts these options of the target back to their defaults where it can. `episode` is the beginning of that episode, if known.
    pub(crate) fn confirm(
        &mut self,
        whole: &Replay,
        episode: Option<Nanos>,
        options: &[String],
    ) -> Result<(), Stop> {
        if whole.is_of_crashes() {
            return self
                .test(whole.clone(), "new recordings", Until::Measured)
                .map(drop);
        }
        let whole = &self.fewer_workloads(whole)?;
        if let Some(story) = whole.story() {
            if let Some(last) = episode_of_finding(&story, whole.steps_begun) {
                let mut part = whole.clone();
                part.set_story(&last)?;
                if self.test(part.clone(), "the last round", Until::Decided)? {
                    return self.reduce(&part, Vec::new(), options);
                }
            }
            // A story is long, and its rate says little about the short one that is wanted.
            return match self.test(whole.clone(), "the whole scenario", Until::Decided)? {
                true => self.reduce(whole, Vec::new(), options),
                false => Ok(()),
            };
        }
        let lines = whole.script()?;
        let last = last_episode(&lines, episode, whole.seen);
        if last != lines && self.with(whole, &last, Until::Sampled)? {
            self.has_early_faults = true;
            return self.reduce(whole, last, options);
        }
        if self.with(whole, &lines, Until::Sampled)?
            || !self.is_brief && self.with(whole, &lines, Until::Decided)?
        {
            self.reduce(whole, lines, options)?;
        }
        Ok(())
    }

    /// Returns the run with only the workloads that the violation needs. Mostly, that is the one which has shown it.
    fn fewer_workloads(&mut self, whole: &Replay) -> Result<Replay, Stop> {
        let (config, mut least) = (whole.config()?, whole.clone());
        let (all, is_brief) = (config.all_workloads(), self.is_brief);
        let witness = all.iter().find(|it| whole.witness.as_deref() == Some(**it));
        let mut only = |kept: &[&str]| {
            let (mut part, text) = (whole.clone(), kept.join(AND));
            if witness.is_some_and(|it| !kept.contains(it)) {
                return Ok(false);
            }
            part.set("workload", text.as_str())?;
            // Each workload keeps its own rate.
            if let CallRate::PerSecond(each) = config.rate_of_each() {
                let rate = each * part.parts().0.config()?.sharers();
                part.set("run.rate", format!("{rate}/s"))?;
            }
            // A story cannot steer every workload.
            let is_kept = part.config().is_ok()
                && self.test(part.clone(), &format!("only {text}"), Until::Decided)?;
            if is_kept {
                least = part;
            }
            Ok::<_, Stop>(is_kept)
        };
        if all.len() > 1 && !is_brief && !witness.map_or(Ok(false), |it| only(&[it]))? {
            let needs_more = |kept: &[&str]| witness.is_some() && kept.len() == 1;
            let (_, stop) = smallest(all.clone(), |kept| Ok(!needs_more(kept) && only(kept)?));
            stop.map_or(Ok::<_, Stop>(()), Err)?;
        }
        Ok(least)
    }

    fn reduce(&mut self, whole: &Replay, lines: Vec<Line>, options: &[String]) -> Result<(), Stop> {
        if self.is_brief {
            return Ok(());
        }
        let hits = self.best.as_ref().map_or(0, |best| best.rate.hits);
        self.needed = hits.min(self.tries).div_ceil(2).max(1);
        let usual = (self.tries, self.needed);
        // A fault that stays by chance here is tried again below.
        if self
            .best
            .as_ref()
            .is_some_and(|best| best.rate.tries == hits)
        {
            (self.tries, self.needed) = (self.tries.min(2), 1);
        }
        if whole.story().is_none() {
            self.drop_faults(whole, lines)?;
        }
        let mut whole = whole.clone();
        if self.measure_rate(usual.0)? {
            self.drop_audit(&mut whole)?;
            match whole.story() {
                Some(_) => self.weaken_story()?,
                None => {
                    self.drop_conditions(&whole)?;
                    self.weaken_faults()?;
                }
            }
            self.diagnosis.cause.tested = true;
        }
        (self.tries, self.needed) = usual;
        if let Some(story) = self.best.as_ref().and_then(|best| best.replay.story()) {
            self.shorten(&whole, story)?;
        }
        self.finish(options)
    }

    /// Measures the rate of the smallest run anew, since it was kept for its luck, and sets the tries that the experiments need. The
    /// number that the user has `asked` for does for a bug that has never missed. Returns false if the bug is too rare.
    fn measure_rate(&mut self, asked: u32) -> Result<bool, Stop> {
        let Some(Best { replay, rate, .. }) = &self.best else {
            return Ok(false);
        };
        let mut rate = *rate;
        (self.tries, self.needed) = (MOST / 2, 1);
        if self.kept.misses() > 0
            || rate.hits < asked.min(HITS - 1)
            || self.kept.hits < asked.min(HITS)
        {
            rate = self
                .measure(replay.clone(), "the same, for its rate", Until::Gauged)?
                .1;
        }
        self.tries = match self.kept.misses() {
            0 => self.kept.enough(RISK).min(asked),
            _ => rate.enough(RISK),
        };
        Ok(rate.hits > 0 && self.tries < MOST)
    }

    /// Takes steps out of a story, and then calls out of its steps. Nearly all candidates lack something that the violation needs, and
    /// little depends on timing, so each gets one try.
    fn shorten(&mut self, whole: &Replay, story: Vec<Step>) -> Result<(), Stop> {
        let usual = (self.tries, self.needed);
        (self.tries, self.needed) = (1, 1);
        let mut still = |part: &[Step]| {
            let mut candidate = whole.clone();
            candidate.set_story(part)?;
            self.test(candidate, &steps(part.len()), Until::Decided)
        };
        let (mut story, mut stop) = match whole.config()?.schedule.has_episodes() {
            true => shorter_episodes(&story, &mut still),
            false => smallest(story, &mut still),
        };
        for at in 0..story.len() {
            if stop.is_none()
                && story[at].node.is_none()
                && matches!(story[at].verb, Verb::Calls(2..))
            {
                let before = std::mem::replace(&mut story[at].verb, Verb::Calls(1));
                match still(&story) {
                    Ok(true) => {}
                    missed => (story[at].verb, stop) = (before, missed.err()),
                }
            }
        }
        (self.tries, self.needed) = usual;
        // The record has only the steps that made sense, with the nodes and roles that they really had.
        let is_quiet = !whole.config()?.schedule.has_episodes();
        if let Some(best) = self.best.as_mut().filter(|_| is_quiet) {
            let records: Vec<StepRecord> =
                analysis::record::lines(&best.shown.dir.path().join(StepRecord::FILE))?;
            best.replay
                .set_story(&Vec::from_iter(records.into_iter().map(|it| it.step)))?;
        }
        stop.map_or(Ok(()), Err)
    }

    fn drop_faults(&mut self, whole: &Replay, lines: Vec<Line>) -> Result<(), Stop> {
        let then = lines_then(&lines, whole.seen);
        // Faults that were moved no longer have the times of the violation.
        let lines = match !self.has_early_faults
            && then.len() < lines.len()
            && self.with(whole, &then, Until::Decided)?
        {
            true => then,
            false => lines,
        };
        // Of a bug that comes each time, most faults can go after a single try each.
        let (tries, mut lines) = (self.tries, lines);
        if (tries, self.needed) == (2, 1) && lines.len() > 2 {
            self.tries = 1;
            let (fewer, stop) = smallest(lines, |part| self.with(whole, part, Until::Decided));
            lines = stop.map_or(Ok(fewer), Err)?;
        }
        let (_, stop) = smallest(lines, |part| self.with(whole, part, Until::Decided));
        self.tries = tries;
        stop.map_or(Ok(()), Err)
    }

    /// Measures the rate, and takes away settings, nodes, keys and clients.
    fn finish(&mut self, options: &[String]) -> Result<(), Stop> {
        self.measure_smallest()?;
        self.defaults(options)?;
        self.fewer_nodes()?;
        self.sizes()?;
        self.measure_smallest()
    }

    /// The search takes two shortcuts: it keeps a candidate as soon as enough tries have shown the violation, and a try may stop at
    /// the first violation. To get an exact rate and a complete record, this repeats the smallest run without them.
    fn measure_smallest(&mut self) -> Result<(), Stop> {
        let hasty = |best: &&Best| best.replay.fast || best.rate.tries < self.tries;
        if let Some(best) = self.best.as_ref().filter(hasty) {
            let mut last = best.replay.clone();
            last.fast = false;
            self.test(last, "the smallest run, once more", Until::Measured)?;
        }
        Ok(())
    }

    /// Tries a run that injects only these faults.
    fn with(&mut self, whole: &Replay, lines: &[Line], until: Until) -> Result<bool, Stop> {
        self.test(self.part(whole, lines)?, &faults(lines.len()), until)
    }

    fn part(&self, whole: &Replay, lines: &[Line]) -> Result<Replay, Failure> {
        let (mut part, lines) = (
            whole.clone(),
            &if self.has_early_faults {
                without_rests(lines)
            } else {
                lines.to_vec()
            },
        );
        part.set_script(lines.clone())?;
        let time = part.config()?.run.time;
        if let Some(enough) = enough(lines).filter(|enough| *enough < time) {
            part.set_time(enough)?;
        }
        Ok(part)
    }

    /// Puts the settings of the server, and these options of the target, back to their defaults.
    fn defaults(&mut self, options: &[String]) -> Result<(), Stop> {
        let Some(best) = &self.best else {
            return Ok(());
        };
        let mut whole = best.replay.clone();
        let target = whole.config()?.target;
        let Some(entry) = registry::find(&target.adapter) else {
            return Ok(());
        };
        let mut changed: Vec<Vec<&str>> = Vec::new();
        let usual = entry.default_options();
        for option in options {
            if target.options.get(option) != usual.get(option) {
                changed.push(vec!["target", option]);
            }
        }
        let mut chosen = Deployment::default();
        if let Some(software) = entry.software() {
            chosen = entry.options(&target.options)?;
            // Name each tiny value, so that it can be taken away alone.
            for tiny in software.tiny.iter().filter(|_| chosen.tiny) {
                let setting = chosen.settings.entry(tiny.name.to_owned());
                let value = setting.or_insert_with(|| tiny.value.to_owned());
                whole.set(&format!("target.settings.{}", tiny.name), value.as_str())?;
            }
            whole.unset(&["target", "tiny"]);
        }
        let settings = chosen.settings.keys();
        changed.extend(settings.map(|name| vec!["target", "settings", name]));
        let mut only = |kept: &[Vec<&str>]| {
            let mut part = whole.clone();
            let others = changed.iter().filter(|keys| !kept.contains(keys));
            others.for_each(|keys| part.unset(keys));
            let names = Vec::from_iter(kept.iter().filter_map(|keys| keys.last().copied()));
            let what = match names.is_empty() {
                true => "default settings".to_owned(),
                false => format!("default settings except {}", names.join(", ")),
            };
            self.experiment(part, &format!("with {what}"))
        };
        if changed.is_empty() || only(&[])? {
            return Ok(());
        }
        let (needed, stop) = smallest(changed.clone(), only);
        stop.map_or(Ok(()), Err)?;
        let with_value = |keys: &Vec<&str>| match keys[..] {
            [_, _, name] => Some(format!("{name}={}", chosen.settings.get(name)?)),
            [_, name] => Some(assignment(name, target.options.get(name)?)),
            _ => None,
        };
        self.diagnosis.settings = needed.iter().filter_map(with_value).collect();
        Ok(())
    }

    /// Tries fewer keys or accounts, and fewer clients. Keeps each reduction if the run shows the violation as often as before.
    fn sizes(&mut self) -> Result<(), Stop> {
        let Some(best) = &self.best else {
            return Ok(());
        };
        self.needed = best.rate.hits.clamp(1, self.tries);
        let config = best.replay.config()?;
        for (name, now) in sizes(&config) {
            for fewer in [1, now / 4] {
                if fewer == 0 || fewer >= now {
                    continue;
                }
                let path = format!("workloads.{}.{name}", config.workload.0);
                if self.set(&path, fewer.into(), &size(name, fewer))? {
                    break;
                }
            }
        }
        let has_clients = config.workload.0 != clients::command::NAME;
        if has_clients && config.run.concurrency.of(1) > 1 && !config.schedule.has_episodes() {
            self.set("run.concurrency", "1n".into(), "one client per node")?;
        }
        Ok(())
    }

    fn set(&mut self, path: &str, value: serde_yaml::Value, what: &str) -> Result<bool, Stop> {
        let Some(best) = &self.best else {
            return Ok(false);
        };
        let mut part = best.replay.clone();
        part.set(path, value)?;
        // Not every number is valid. For example, a transfer needs at least two accounts.
        match part.config() {
            Ok(_) => self.test(part, what, Until::Decided),
            Err(_) => Ok(false),
        }
    }

    /// Tries a candidate, and keeps it if it shows the violation often enough.
    fn test(&mut self, candidate: Replay, what: &str, until: Until) -> Result<bool, Stop> {
        let (before, now) = (
            self.best
                .as_ref()
                .map(|it| it.replay.conditions())
                .unwrap_or_default(),
            candidate.conditions(),
        );
        let dropped = Vec::from_iter(
            before
                .iter()
                .filter(|it| !now.contains(it))
                .map(Need::words),
        );
        let length = |it: &Replay| {
            it.script().map_or(0, |lines| lines.len()) + it.story().map_or(0, |steps| steps.len())
        };
        let is_single = self
            .best
            .as_ref()
            .is_some_and(|it| length(&it.replay) == length(&candidate) + 1);
        let (kept, rate) = self.measure(candidate, what, until)?;
        // A miss without several conditions says nothing about any of them.
        if dropped.len() == 1 && is_single || kept && !dropped.is_empty() {
            self.diagnosis.count(
                &format!("without {}", dropped.join(" or ")),
                rate.hits,
                rate.tries,
            );
        }
        Ok(kept)
    }

    fn measure(
        &mut self,
        candidate: Replay,
        what: &str,
        until: Until,
    ) -> Result<(bool, Rate), Stop> {
        let (mut rate, mut shown, before) = (Rate::default(), None, self.made);
        if let Err(stop) = self.repeat(&candidate, until, &mut rate, &mut shown) {
            match shown {
                // A few tries are better than no result.
                Some(shown) if self.best.is_none() => self.keep(candidate, rate, shown)?,
                Some(shown) => self.remove(&shown.dir)?,
                None => {}
            }
            return Err(stop);
        }
        let kept = rate.hits >= self.needed;
        // A file must also be repeated for the runs in which its moment does not come.
        let all = Rate {
            tries: self.made - before,
            ..rate
        };
        match rate.hits {
            0 if all.tries == 0 => return Ok((false, rate)),
            0 => *self.missed.entry(candidate.to_yaml()).or_default() += rate.tries,
            _ if kept => self.kept = self.kept.and(all),
            _ => {}
        }
        let again = self.best.as_mut().filter(|best| best.replay.is(&candidate));
        if let (Some(best), false) = (again, kept) {
            best.rate = best.rate.and(all);
        }
        let word = match (rate.hits, kept) {
            (_, true) => "kept",
            _ if rate.tries == 0 => "no verdict",
            (0, false) => "not reproduced",
            (_, false) => "too rare",
        };
        self.terminal.say(&format!(
            "{what}: {} of {}, {word}\n",
            rate.hits, rate.tries
        ));
        match shown {
            Some(shown) if kept => self.keep(candidate, all, shown)?,
            Some(shown) => self.remove(&shown.dir)?,
            None => {}
        }
        Ok((kept, rate))
    }

    /// Makes the tries of a candidate, and counts them in `rate`. `shown` gets the first try that shows the violation.
    fn repeat(
        &mut self,
        candidate: &Replay,
        until: Until,
        rate: &mut Rate,
        shown: &mut Option<Shown>,
    ) -> Result<(), Stop> {
        let (mut broken, mut unclear) = (0, 0);
        let earlier = self
            .missed
            .get(&candidate.to_yaml())
            .copied()
            .unwrap_or_default();
        // A candidate may lack what leads to its moment, and so never get a verdict.
        while rate.tries < self.tries && unclear < self.tries {
            let (hits, misses) = (rate.hits, rate.tries - rate.hits);
            let enough = match until {
                _ if self.is_brief => hits > 0 || misses + unclear == 2,
                Until::Decided => hits >= self.needed || misses > self.tries - self.needed,
                Until::Sampled => rate.tries + unclear == 2 && hits != 1,
                Until::Gauged => hits + u32::from(misses + self.kept.misses() == 0) >= HITS,
                Until::Refuted => {
                    hits >= self.needed || earlier + misses > self.tries - self.needed
                }
                Until::Measured => false,
            };
            if enough {
                break;
            }
            if Instant::now() + self.longest > self.deadline {
                return Err(Stop::Budget);
            }
            match (self.attempt)(candidate)? {
                Tried::Judged {
                    hits,
                    dir,
                    took,
                    is_clear,
                    ..
                } => {
                    let hit = !hits.is_empty();
                    broken = 0;
                    match is_clear {
                        true => rate.add(hit),
                        false => unclear += 1,
                    }
                    self.made += 1;
                    self.longest = self.longest.max(took);
                    if hit && shown.is_none() {
                        *shown = Some(Shown {
                            dir,
                            findings: hits,
                        });
                    } else {
                        self.remove(&dir)?;
                    }
                }
                Tried::Broken(why) => {
                    broken += 1;
                    if broken == MOST_UNDECIDED {
                        return Err(Stop::Failed(Failure::infrastructure(why)));
                    }
                }
                Tried::Interrupted => return Err(Stop::Interrupted),
            }
        }
        Ok(())
    }

    fn keep(&mut self, replay: Replay, rate: Rate, shown: Shown) -> Result<(), Failure> {
        let best = Best {
            replay,
            rate,
            shown,
        };
        let before = self.best.replace(best);
        before.map_or(Ok(()), |before| self.remove(&before.shown.dir))
    }

    fn remove(&self, dir: &RunDir) -> Result<(), Failure> {
        discard(dir, self.terminal)
    }
}

/// Deletes a finished run and its line in the index. The run must have no faults left to heal.
pub(crate) fn discard(dir: &RunDir, terminal: &Terminal) -> Result<(), Failure> {
    let store = terminal.store()?;
    store.discard(dir)?;
    index::forget(&store, &dir.id())
}

/// Returns the faults from the time `from` to the violation, moved to the beginning of the run. Without that time, they are the last
/// ones that followed each other without a rest.
fn last_episode(lines: &[Line], from: Option<Nanos>, seen: Option<(Nanos, Nanos)>) -> Vec<Line> {
    let at = |line: &Line| line.at.unwrap_or_default().0;
    let until = seen.map_or(Duration::MAX, |(_, until)| until.since(Nanos(0)));
    let mut last: Vec<Line> = Vec::new();
    for line in lines.iter().rev().filter(|line| at(line) <= until) {
        let healed = line.lasting.map_or(until, |lasting| at(line) + lasting.max);
        let rest = last.first().map(|next| at(next).saturating_sub(healed));
        let is_earlier = match from {
            // The times of a script are rounded.
            Some(from) => at(line) + Duration::from_millis(1) < from.since(Nanos(0)),
            None => last.len() == EPISODE || rest > Some(Duration::from_millis(300)),
        };
        if is_earlier {
            break;
        }
        last.insert(0, line.clone());
    }
    let earlier = last.first().map(|first| at(first).saturating_sub(WARM_UP));
    for line in &mut last {
        line.at = line.at.map(|at| Time(at.0 - earlier.unwrap_or_default()));
    }
    last
}

/// Moves faults closer together, so that at most [`MARGIN`] passes without one.
fn without_rests(lines: &[Line]) -> Vec<Line> {
    let (mut end, mut saved) = (Duration::ZERO, Duration::ZERO);
    let closer = |line: &Line| {
        let at = line.at.unwrap_or_default().0;
        saved += at.saturating_sub(end.saturating_add(MARGIN));
        end = end.max(line.lasting.map_or(Duration::MAX, |it| at + it.max));
        Line {
            at: line.at.map(|_| Time(at.saturating_sub(saved))),
            ..line.clone()
        }
    };
    lines.iter().map(closer).collect()
}

/// Returns the faults that were active when the violation happened.
fn lines_then(lines: &[Line], seen: Option<(Nanos, Nanos)>) -> Vec<Line> {
    let Some((from, until)) = seen else {
        return lines.to_vec();
    };
    let nanos = |time: Duration| Nanos(time.as_nanos() as u64);
    let then = lines.iter().filter(|line| {
        let at = line.at.unwrap_or_default().0;
        let wait = line.on.and_then(|on| on.cue()?.within());
        let began = at + wait.unwrap_or_default().0;
        let healed = line.lasting.map(|lasting| nanos(began + lasting.max));
        nanos(at) <= until && healed.is_none_or(|healed| healed >= from)
    });
    then.cloned().collect()
}

/// Returns how long a run with these faults must last, or `None` if one of the faults lasts until the end of the run.
fn enough(lines: &[Line]) -> Option<Time> {
    let ends = lines.iter().map(|line| {
        let at = line.at?.0;
        line.lasting.map(|lasting| at + lasting.max)
    });
    let last = ends.collect::<Option<Vec<_>>>()?.into_iter().max()?;
    // Round up to a tenth of a second, which is precise enough.
    let tenths = (last + MARGIN).as_millis().div_ceil(100);
    Some(Time(Duration::from_millis(tenths as u64 * 100)))
}

/// Returns the workload settings that the search may lower, with their current values.
pub fn sizes(config: &Config) -> Vec<(&'static str, u64)> {
    let subject = analysis::named(config.workload.0).ok();
    let workload = subject.and_then(|subject| subject.workload);
    let Some((workload, settings)) = workload.zip(config.workloads.of(config.workload)) else {
        return Vec::new();
    };
    let settings = workload.settings.to_yaml(&settings);
    let names = workload.smaller.iter();
    names
        .filter_map(|name| Some((*name, settings.get(name)?.as_u64()?)))
        .collect()
}

/// Formats a size: `1 key`, `8 accounts`.
pub fn size(name: &str, count: u64) -> String {
    match count {
        1 => format!("1 {}", name.trim_end_matches('s')),
        n => format!("{n} {name}"),
    }
}

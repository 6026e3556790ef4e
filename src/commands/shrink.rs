//! `schism shrink`: finds the fewest faults, keys, clients and calls that still show a run's violation.
//!
//! A faulty system fails only with some probability. So the search runs each smaller configuration (a candidate) several times;
//! each of these runs is a try. A candidate is kept if it shows the violation at least half as often as the original configuration.
//!
//! The search starts with the faults. It first drops all faults that were not active when the violation happened. Then it drops
//! half of the remaining faults at a time, and finally single faults (see `smallest`). Each try ends shortly after its last fault
//! is healed. The search keeps the directory of one try that shows the violation, and deletes the directories of the other tries.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use history::Nanos;
use nemesis::{Line, Time};
use runner::store::RunDir;

use super::minimal;
use crate::{
    args::ShrinkArgs,
    config::Config,
    exit::{Exit, Failure},
    output::terminal::Terminal,
    repeat::{
        delta_debugging::smallest,
        rate::Rate,
        replay::{Interrupts, Replay, Tried, lines_text},
    },
    results::{baseline, index, rejudge},
    subject,
};

/// How long a run continues after its last fault is healed.
const MARGIN: Duration = Duration::from_secs(2);
/// The number of consecutive broken tries that ends the search. A try is broken if it ends with an error instead of a verdict.
const PATIENCE: u32 = 3;

/// Runs the search.
pub(crate) fn shrink(args: &ShrinkArgs, terminal: &Terminal) -> Result<Exit, Failure> {
    let budget: Time = args
        .budget
        .parse()
        .map_err(|e| Failure::usage(format!("--budget: {e}")))?;
    let mut whole = Replay::of(&args.what, args.class.as_deref(), terminal)?;
    // If the user asks for one kind of violation, a try must not end at the first violation, which may be of another kind.
    whole.fast = args.class.is_none();
    let lines = whole.script()?;
    terminal.say(&format!(
        "{}: {} over {}, looking for {}, time limit {budget}\n",
        whole.name,
        faults(lines.len()),
        whole.config()?.run.time,
        whole.classes_text(),
    ));
    let mut search = Search {
        terminal,
        interrupts: Interrupts::watch()?,
        deadline: Instant::now() + budget.0,
        tries: args.tries,
        needed: 1,
        longest: Duration::ZERO,
        best: None,
    };
    let stopped = search.run(&whole, lines).err();
    match stopped {
        Some(Stop::Failed(failure)) if search.best.is_none() => return Err(failure),
        Some(Stop::Failed(failure)) => terminal.say(&format!(
            "stopped: {}\n",
            reports::escape::inert(&failure.message, 500)
        )),
        Some(Stop::Budget) => terminal.say(&format!(
            "the time limit of {budget} was reached; raise it with --budget\n"
        )),
        Some(Stop::Interrupted) => terminal.say("stopped\n"),
        None => {}
    }
    // The search has deleted the directories of most tries. Write the overview page again, so that it no longer lists them.
    let store = terminal.store()?;
    index::render(&store, &baseline::read(terminal.baseline())?)?;
    let interrupted = search.interrupts.exit();
    let Some(best) = search.best else {
        terminal.print(&format!(
            "not reproduced: {} in {} with all the faults of the run, so there is nothing to shrink\n",
            whole.classes_text(),
            Rate {
                hits: 0,
                tries: args.tries
            }
        ));
        return Ok(interrupted.unwrap_or(Exit::Unknown));
    };
    best.publish(args.output.as_deref(), terminal)?;
    Ok(interrupted.unwrap_or(Exit::Fail))
}

/// The reason for ending the search early.
enum Stop {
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

struct Search<'a> {
    terminal: &'a Terminal,
    interrupts: Interrupts,
    deadline: Instant,
    /// The maximum number of tries for each candidate.
    tries: u32,
    /// How many tries must show the violation for a candidate to be kept.
    needed: u32,
    /// The duration of the longest try so far.
    longest: Duration,
    best: Option<Best>,
}

/// The smallest run so far that shows the violation.
struct Best {
    replay: Replay,
    rate: Rate,
    /// The directory of a try that showed the violation.
    shown: RunDir,
}

impl Search<'_> {
    fn run(&mut self, whole: &Replay, lines: Vec<Line>) -> Result<(), Stop> {
        let tries = self.tries;
        if !self.test(whole.clone(), "the whole run", true)? {
            return Ok(());
        }
        let hits = self.best.as_ref().map_or(0, |best| best.rate.hits);
        self.needed = hits.min(tries).div_ceil(2).max(1);

        let then = lines_then(&lines, whole.seen);
        let lines = match then.len() < lines.len() && self.with(whole, &then)? {
            true => then,
            false => lines,
        };
        let (lines, stop) = smallest(lines, |part| self.with(whole, part));
        if let Some(stop) = stop {
            return Err(stop);
        }
        if lines.len() == 1 {
            self.with(whole, &[])?;
        }
        // The steps above take two shortcuts: they keep a candidate as soon as enough tries have shown the violation, and a try
        // may stop at the first violation. To get an exact rate and a complete record, repeat the smallest run without them.
        let Some(best) = &self.best else {
            return Ok(());
        };
        let mut last = best.replay.clone();
        last.fast = false;
        self.test(last, "the smallest run, once more", true)?;
        self.settings()
    }

    /// Tries a run that injects only these faults.
    fn with(&mut self, whole: &Replay, lines: &[Line]) -> Result<bool, Stop> {
        let mut part = whole.clone();
        part.set_script(lines.to_vec())?;
        let time = part.config()?.run.time;
        if let Some(enough) = enough(lines).filter(|enough| *enough < time) {
            part.set_time(enough)?;
        }
        self.test(part, &faults(lines.len()), false)
    }

    /// Tries fewer keys or accounts, and fewer clients. Keeps each reduction if the run shows the violation as often as before.
    fn settings(&mut self) -> Result<(), Stop> {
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
        if config.run.concurrency.of(1) > 1 {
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
            Ok(_) => self.test(part, what, false),
            Err(_) => Ok(false),
        }
    }

    /// Tries a candidate, and keeps it if it shows the violation often enough. If `all` is true, measures the rate by making all
    /// tries, even when the decision is already clear.
    fn test(&mut self, candidate: Replay, what: &str, all: bool) -> Result<bool, Stop> {
        let mut rate = Rate::default();
        let mut shown = None;
        let mut broken = 0;
        while rate.tries < self.tries {
            let (hits, misses) = (rate.hits, rate.tries - rate.hits);
            if !all && (hits >= self.needed || misses > self.tries - self.needed) {
                break;
            }
            if self.interrupts.any() {
                return Err(Stop::Interrupted);
            }
            if Instant::now() + self.longest > self.deadline {
                return Err(Stop::Budget);
            }
            match candidate.attempt(self.terminal)? {
                Tried::Judged { hit, dir, took, .. } => {
                    broken = 0;
                    rate.add(hit);
                    self.longest = self.longest.max(took);
                    if hit && shown.is_none() {
                        shown = Some(dir);
                    } else {
                        self.remove(&dir)?;
                    }
                }
                Tried::Broken(why) => {
                    broken += 1;
                    if broken == PATIENCE {
                        return Err(Stop::Failed(Failure::infrastructure(why)));
                    }
                }
                Tried::Interrupted => return Err(Stop::Interrupted),
            }
        }
        let kept = rate.hits >= self.needed;
        let again = self.best.as_mut().filter(|best| best.replay.is(&candidate));
        if let (Some(best), false) = (again, kept) {
            best.rate.hits += rate.hits;
            best.rate.tries += rate.tries;
        }
        let word = match (rate.hits, kept) {
            (_, true) => "kept",
            (0, false) => "not reproduced",
            (_, false) => "too rare",
        };
        self.terminal.say(&format!(
            "{what}: {} of {}, {word}\n",
            rate.hits, rate.tries
        ));
        match shown {
            Some(shown) if kept => {
                let before = self.best.replace(Best {
                    replay: candidate,
                    rate,
                    shown,
                });
                if let Some(before) = before {
                    self.remove(&before.shown)?;
                }
            }
            Some(shown) => self.remove(&shown)?,
            None => {}
        }
        Ok(kept)
    }

    /// Deletes a finished run and its line in the index. The run must have no faults left to heal.
    fn remove(&self, dir: &RunDir) -> Result<(), Failure> {
        let store = self.terminal.store()?;
        store.discard(dir)?;
        index::forget(&store, &dir.id())
    }
}

impl Best {
    /// Writes the smallest configuration and describes it.
    fn publish(&self, to: Option<&Path>, terminal: &Terminal) -> Result<(), Failure> {
        let to = to.map_or_else(|| self.replay.home.clone(), Path::to_path_buf);
        files::write(&to, |out| out.write_all(self.replay.to_yaml().as_bytes()))
            .map_err(|e| Failure::infrastructure(format!("cannot write {}: {e}", to.display())))?;
        let config = self.replay.config()?;
        let lines = self.replay.script()?;
        terminal.print(&format!(
            "smallest: {}, {}{} in {}\n{}",
            faults(lines.len()),
            sizes(&config)
                .into_iter()
                .map(|(name, n)| size(name, n) + ", ")
                .collect::<String>(),
            config.run.time,
            self.rate,
            lines_text(&lines),
        ));
        self.calls(&to.with_extension("jsonl"), terminal)?;
        let class = match &self.replay.classes[..] {
            [one] => format!(" --class {one}"),
            _ => String::new(),
        };
        let file = shlex::try_quote(&to.display().to_string())
            .map_or_else(|_| to.display().to_string(), Into::into);
        terminal.print(&format!("to reproduce it: schism repro {file}{class}\n"));
        Ok(())
    }

    /// Writes the calls that prove the violation, taken from a try that showed it.
    fn calls(&self, to: &Path, terminal: &Terminal) -> Result<(), Failure> {
        let judged = rejudge::run(&self.shown, terminal)?;
        let counts =
            |code: &String| self.replay.classes.is_empty() || self.replay.classes.contains(code);
        // A finding about a node has no calls.
        let mut found = judged
            .report
            .findings
            .iter()
            .filter(|view| !view.rows.is_empty());
        let found = found.find(|view| counts(&view.finding.code));
        match found.map(|view| view.number) {
            Some(number) => minimal::minimal(&self.shown.id(), &judged, number, to, terminal),
            None => Ok(()),
        }
    }
}

/// Returns the faults that were active when the violation happened.
fn lines_then(lines: &[Line], seen: Option<(Nanos, Nanos)>) -> Vec<Line> {
    let Some((from, until)) = seen else {
        return lines.to_vec();
    };
    let nanos = |time: Duration| Nanos(time.as_nanos() as u64);
    let then = lines.iter().filter(|line| {
        let at = line.at.unwrap_or_default().0;
        let healed = line.lasting.map(|lasting| nanos(at + lasting.max));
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

fn faults(count: usize) -> String {
    match count {
        0 => "no faults".to_owned(),
        1 => "1 fault".to_owned(),
        n => format!("{n} faults"),
    }
}

/// Returns the workload settings that the search may lower, with their current values.
fn sizes(config: &Config) -> Vec<(&'static str, u64)> {
    let subject = subject::named(config.workload.0).ok();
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
fn size(name: &str, count: u64) -> String {
    match count {
        1 => format!("1 {}", name.trim_end_matches('s')),
        n => format!("{n} {name}"),
    }
}

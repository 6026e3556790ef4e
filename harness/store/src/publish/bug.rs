//! Collects what `bug.md` says beyond the report of a run: settings, notes on faults, and how to repeat the finding.

use std::path::PathBuf;

use analysis::{
    health::{Entry, LastWords},
    record::{FAULTS, UNDO_LOG, fault_events, lines},
};
use config::{Config, Layers, Schedule};
use exit::Failure;
use history::{Nanos, fault::FaultStep};
use nemesis::{
    Filesystem, Kind,
    story::{StepRecord, Verb},
};
use output::terminal::Terminal;
use reports::{
    Report,
    bug::{Facts, Said},
    hunt::{Trial, Trials},
};
use runner::store::RunDir;
use serde::{Deserialize, Serialize};
use serde_yaml::Value;

use super::{fault_words, rate::Rate, rejudge};
use crate::recorded::{causes, recipe, remains, server_settings, signature};

/// The file name of the bug report.
pub const BUG: &str = "bug.md";
/// The file that keeps [`Repeats`], so that `schism report` writes the same bug report again.
const REPEATS: &str = "repeats.json";

/// The largest number of faults that a recipe lists one by one.
const LINES: usize = 20;
/// The number of lines of a log that are shown before the last words of a process.
const BEFORE: usize = 3;

/// What later runs have shown about a finding.
#[derive(Default, Serialize, Deserialize)]
struct Repeats {
    finding: Option<usize>,
    hits: u32,
    tries: u32,
    recipe: Option<String>,
    #[serde(default)]
    trials: Trials,
    paces: Option<String>,
}

/// What some later runs have shown.
#[derive(Default)]
pub struct Learned {
    /// How often the finding came again.
    pub rate: Option<Rate>,
    /// The text of a configuration that repeats it.
    pub recipe: Option<String>,
    /// The tries on real filesystems.
    pub trials: Vec<Trial>,
    /// The words that follow the rate, if that is not for the normal pace.
    pub paces: Option<String>,
}

/// Returns the entry for tries on a real filesystem.
pub fn trial(filesystem: Filesystem, rate: Rate) -> Trial {
    Trial {
        filesystem: filesystem.name().to_owned(),
        tries: rate.tries,
        hits: rate.hits,
        hindrance: None,
    }
}

fn repeats(dir: &RunDir) -> Option<Repeats> {
    serde_json::from_slice(&std::fs::read(dir.path().join(REPEATS)).ok()?).ok()
}

/// Writes the bug report of a finished run again, and returns its path. It then begins with the finding of this number (by
/// default the first), and has what was `learned` in place of what was known before.
pub fn rewrite(
    dir: &RunDir,
    finding: Option<usize>,
    learned: Learned,
    terminal: &Terminal,
) -> Result<PathBuf, Failure> {
    let report = rejudge::run(dir, terminal)?.report;
    let mut repeats = repeats(dir).unwrap_or_default();
    repeats.finding = finding;
    if let Some(rate) = learned.rate {
        (repeats.hits, repeats.tries) = (rate.hits, rate.tries);
    }
    repeats.paces = learned.paces.or(repeats.paces);
    repeats.recipe = learned.recipe.or(repeats.recipe);
    for trial in learned.trials {
        (repeats.trials.0).retain(|it| it.filesystem != trial.filesystem);
        repeats.trials.0.push(trial);
    }
    dir.write_json(REPEATS, &repeats)?;
    let page = page(dir, &report).ok_or_else(|| rejudge::no_finding(&dir.id(), 1, &report))?;
    dir.write_text(BUG, &page)?;
    Ok(dir.path().join(BUG))
}

/// Does what [`rewrite`] does, but only warns of an error, so that the result of the tries is not lost.
pub fn update(dir: &RunDir, finding: Option<usize>, learned: Learned, terminal: &Terminal) {
    if let Err(failure) = rewrite(dir, finding, learned, terminal) {
        terminal.say(&format!("{BUG} does not have the rate: {failure}\n"));
    }
}

/// Returns the bug report, or `None` if the run has no finding.
pub(super) fn page(dir: &RunDir, report: &Report) -> Option<String> {
    let mut facts = Facts::default();
    let mut layers = Layers::defaults();
    // The record may be of a target that this build lacks. The report is then shorter.
    if layers.add_recorded(&report.meta.config, dir.path()).is_ok()
        && let Ok(config) = layers.config()
    {
        describe(&config, &mut facts);
        facts.has_episodes = config.schedule.has_episodes();
        facts.recipe = recipe_of(dir, report, &layers, &config);
        facts.disk = fault_words::of_disk(
            config.run.filesystem,
            report
                .meta
                .keeps_old_writes
                .then_some(config.run.write_back),
        );
        facts.remains = remains_of(dir, &config);
        facts.is_state = dir.path().join(remains::CRASH).exists();
    }
    let words = |kind: &Kind| (kind.word().to_owned(), fault_words::of(*kind));
    facts.faults = Kind::ALL.iter().map(words).collect();
    facts.configuration = server_settings::read(dir.path());
    quote(dir, report, &mut facts);
    if let Some(gist) = causes::gist(dir.path(), report) {
        (facts.finding, facts.experiments) = (Some(gist.finding), gist.experiments);
    }
    let story: Vec<StepRecord> = lines(&dir.path().join(StepRecord::FILE)).unwrap_or_default();
    let begins = |at: &usize| matches!(story[*at].step.verb, Verb::Episode(_));
    facts.episodes = (0..story.len()).filter(begins).collect();
    let order = |told: &StepRecord| {
        let fault = report
            .faults
            .iter()
            .find(|it| Some(it.span.id) == told.fault);
        let links = fault.map(|it| fault_words::of_links(&it.span.facts));
        fault_words::of_step(told) + &links.unwrap_or_default()
    };
    facts.story = story
        .iter()
        .map(|it| (it.at, order(it), it.fault))
        .collect();
    let events = fault_events(&dir.path().join(FAULTS)).unwrap_or_default();
    for event in &events {
        for said in &event.output {
            let told = facts.told.entry(event.fault).or_default();
            told.push((said.node.clone(), said.line.clone()));
        }
    }
    let events = events.into_iter();
    let plans = events.filter(|e| e.step == FaultStep::Plan && e.ok && !e.detail.is_empty());
    facts.notes = plans.map(|plan| (plan.fault, plan.detail)).collect();
    if let Some(Repeats {
        finding,
        hits,
        tries,
        recipe,
        trials,
        paces,
    }) = repeats(dir)
    {
        facts.filesystems = (!trials.0.is_empty()).then(|| trials.words());
        facts.finding = finding.or(facts.finding);
        facts.rate =
            (tries > 0).then(|| Rate { hits, tries }.to_string() + &paces.unwrap_or_default());
        let repeat = Rate { hits, tries }.repeat_line();
        facts.recipe = recipe.or(facts.recipe.map(|it| repeat + &it));
    }
    reports::bug::page(report, &facts)
}

/// Returns the file to whose folder the paths of a bug report's recipe are relative: the folder in which the runs are kept.
pub fn recipe_file(dir: &RunDir) -> PathBuf {
    let project = dir.path().ancestors().nth(4);
    project.unwrap_or(dir.path()).join("bug.yaml")
}

/// Returns a configuration with the faults that were injected: as a script if they are few, and else by their kinds.
fn recipe_of(dir: &RunDir, report: &Report, layers: &Layers, config: &Config) -> Option<String> {
    let faults = report.faults.iter().map(|fault| &fault.span);
    let injected = Vec::from_iter(faults.filter(|it| it.overlaps(Nanos(0), Nanos(u64::MAX))));
    let file = recipe_file(dir);
    if let Schedule::Crashes(_) | Schedule::Story(_) = config.schedule {
        return recipe::text(
            &recipe::scripted(dir, &report.meta, layers.clone()).ok()?,
            &[],
            &file,
        )
        .ok();
    }
    let is_script = config.schedule.script().is_some();
    if (injected.len() <= LINES || is_script) && dir.path().join(UNDO_LOG).exists() {
        let layers = recipe::scripted(dir, &report.meta, layers.clone()).ok()?;
        if let Some(lines) = layers.config().ok()?.schedule.script() {
            return recipe::text(&layers, lines, &file).ok();
        }
    }
    let mut changed = layers.for_file(&file).changed();
    let mut kinds = config.faults.clone();
    (kinds.0).retain(|track| {
        injected
            .iter()
            .any(|it| it.kind == track.fault.kind().word())
    });
    if is_script {
        changed.as_mapping_mut()?.remove("faults");
    } else if kinds != config.faults {
        changed["faults"] = serde_yaml::to_value(kinds).ok()?;
    }
    serde_yaml::to_string(&changed).ok()
}

/// Returns the sentences about the data directories that were kept, if any.
fn remains_of(dir: &RunDir, config: &Config) -> Option<String> {
    let names = remains::names(dir.path());
    let when = match remains::kept_each_time(config) {
        _ if config.schedule.crashes().is_some() => {
            "as the crash left it, before the server started again"
        }
        0 => "as it was at the end of the run",
        _ => {
            "as its last power failure left it, before the server started again; without one, as it was at the end of the run"
        }
    };
    (!names.is_empty()).then(|| {
        format!(
            "Beside this file: {}. Each has the data directory of a node, {when}. Of more than {} MB, the largest files are left out and \
             listed. Passwords that the test knows are overwritten.",
            names.join(", "),
            remains::MOST >> 20
        )
    })
}

/// Fills in for the findings about nodes what the server itself has said: why its process ended, or else its answer to the health check.
fn quote(dir: &RunDir, report: &Report, facts: &mut Facts) {
    let entries = analysis::health::entries(dir.path()).unwrap_or_default();
    for view in &report.findings {
        let found = &view.finding;
        let said = match signature::basis(found, &entries) {
            Some(Entry::Exit(it)) => {
                let last = last_lines(&it.said).map(|last| (view.number, last.to_vec()));
                facts.last_lines.extend(last);
                it.said.cause().map(|it| Said::Last(it.to_owned()))
            }
            Some(Entry::Recovery(it)) => {
                it.unwell.as_ref().map(|it| Said::Answer(it.answer.clone()))
            }
            _ => None,
        };
        facts.errors.extend(said.map(|it| (view.number, it)));
    }
}

/// Returns the line with which a process gave up, and those before it, if there are any. A failed assertion often only follows its reason.
fn last_lines(said: &LastWords) -> Option<&[String]> {
    let cause = said.cause()?;
    let at = said.tail.iter().rposition(|line| line == cause)?;
    (at > 0).then(|| &said.tail[at.saturating_sub(BEFORE)..=at])
}

/// Fills in the cluster, the load and the changed settings.
fn describe(config: &Config, facts: &mut Facts) {
    let (target, options) = (
        registry::find(&config.target.adapter),
        &config.target.options,
    );
    facts.cluster = match config.nodes {
        it if it.is_local => "processes on one machine",
        it if it.runs_images => "the images of a Compose file, in Linux namespaces on one machine",
        it if it.sets_up_servers && it.is_lab => {
            "Linux namespaces on one machine, each with its own network and files"
        }
        it if it.sets_up_servers => "separate hosts",
        it if it.has_few_faults => "containers, which keep their volumes from one run to the next",
        it if it.takes_only_calls => "servers that were already running",
        _ => "hosts on which the servers were already running",
    }
    .to_owned();
    let each = config
        .all_workloads()
        .into_iter()
        .filter_map(|it| analysis::named(it).ok());
    let each = each.map(|it| format!("{} ({})", it.name, it.about.trim_end_matches('.')));
    facts.load = format!(
        "Their workload is {}.",
        Vec::from_iter(each).join(" beside ")
    );
    let Some(target) = target else {
        return;
    };
    if let Some(Ok(release)) = target.release(options) {
        let settings = release.settings().iter();
        facts.settings = settings
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
    }
    for (name, usual, about) in target.described() {
        // The report has these in other places.
        let is_told =
            target.software().is_some() && ["version", "settings", "tiny"].contains(&name.as_str());
        let Some(value) = options.get(&name).filter(|set| **set != usual && !is_told) else {
            continue;
        };
        facts
            .options
            .push((assignment(&name, value), about.to_owned()));
    }
}

/// Returns an option as `NAME=VALUE`, on one line.
pub fn assignment(name: &str, value: &Value) -> String {
    match value {
        Value::String(text) => format!("{name}={text}"),
        other => format!(
            "{name}={}",
            serde_json::to_string(other).unwrap_or_default()
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_before_a_failed_assertion_is_shown() {
        let log = [
            "Unable to read page 5",
            "Assertion failure: buf0buf.cc:4123",
            "mysqld got signal 6 ;",
        ];
        let said = |from: usize| LastWords::of(&[log[from..].join("\n")]);
        assert_eq!(last_lines(&said(0)).unwrap(), &log[..2]);
        assert_eq!(last_lines(&said(1)), None);
    }
}

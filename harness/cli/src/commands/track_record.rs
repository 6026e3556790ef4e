//! `schism index --track-record`: writes a page of what the hunts, and each test case in the given configuration files, have found
//! over all their runs. A case can cite an earlier publication of its violation (`published:`). If a case found a violation but cites no
//! publication, the command exits with the same code as a run that found a violation.
//!
//! The results come from the indexed folder of runs. A case that has no runs in that folder keeps what the record has about it.
//! So a machine that tests only some systems can update its part of the record.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
};

use args::RunArgs;
use campaign::{Case, Flags};
use config::Sources;
use exit::{Exit, Failure};
use output::terminal::Terminal;
use registry::TargetKind;
use reports::{
    across::{Ending, Entry, Index},
    escape::markdown,
};
use serde::Serialize;
use store::{
    publish::baseline,
    recorded::track_record::{CaseRuns, TrackRecord, added, linked},
};

/// Updates the page `file` and its data. The cases come from the configuration files `configs`, and their runs from `index`.
pub(super) fn write(
    file: &Path,
    configs: &[PathBuf],
    index: &Index,
    terminal: &Terminal,
) -> Result<Exit, Failure> {
    let data = file.with_extension("jsonl");
    let (mut record, added) = kept(file, &data)?;
    let (mut never, mut news) = (0, Vec::new());
    for config in configs {
        let said = RunArgs {
            what: vec![config.display().to_string()],
            ..RunArgs::default()
        };
        let cases = campaign::expand(&Sources::of(&said)?, &Flags::default())?;
        for case in &cases {
            let versions = runs_by_version(case, index);
            never += usize::from(versions.is_empty());
            let mut runs = versions.values().flatten();
            if case.published.is_none() && runs.any(|entry| entry.verdict == Ending::Fail) {
                news.push(case.name());
            }
            for (release, runs) in versions {
                record.put(case_runs(release, config, case, &runs));
            }
            record.assume_time(&reproduce(config, case), case.config.run.time.0.as_secs());
        }
    }
    for hunted in hunt::read_all(&terminal.store()?, terminal) {
        record.put_hunt(&hunted.hunt);
    }
    let open = record.accept(&baseline::read(terminal.baseline())?.entries);
    for (path, text) in [(&*data, record.data()), (file, format!("{record}{added}"))] {
        files::write(path, |to| to.write_all(text.as_bytes()))
            .map_err(|e| Failure::infrastructure(format!("{}: {e}", path.display())))?;
    }
    terminal.print(&format!("{}\n", file.display()));
    if never > 0 {
        let cases = if never == 1 { "case has" } else { "cases have" };
        terminal.say(&format!("{never} {cases} never been run\n"));
    }
    if !open.is_empty() {
        terminal.say(&format!(
            "hunts found these bugs, which the baseline does not accept: {}\n",
            Vec::from_iter(open).join(", ")
        ));
    }
    if news.is_empty() {
        return Ok(Exit::Pass);
    }
    terminal.say(&format!(
        "these cases found a violation, but `published:` names no earlier report of it: {}\n",
        news.join(", ")
    ));
    Ok(Exit::Fail)
}

/// Reads what this command wrote before, if anything, and what the user has added to the page.
fn kept(file: &Path, data: &Path) -> Result<(TrackRecord, String), Failure> {
    let wrong = |path: &Path, why: &str| Failure::usage(format!("{}: {why}", path.display()));
    let read = |path: &Path| match files::read(path) {
        Ok(text) => Ok(text),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
        Err(error) => Err(wrong(path, &error.to_string())),
    };
    if file == data {
        let why = "that is the name of the data; name a page, such as record.md";
        return Err(wrong(file, why));
    }
    let page = read(file)?;
    if !TrackRecord::is_page(&page) {
        let why = "is not a track record; choose another file, or remove this one";
        return Err(wrong(file, why));
    }
    let record = TrackRecord::parse(&read(data)?).map_err(|why| wrong(data, &why))?;
    let record = record.with_page(&page).map_err(|why| wrong(file, &why))?;
    Ok((record, added(&page)))
}

/// Returns whether a run belongs to this case. The system under test must match, too, because cases for different systems may have
/// the same name.
fn is_of(entry: &Entry, case: &Case) -> bool {
    let system = registry::name_of(&case.config.target.adapter);
    let variant = entry.target.strip_prefix(&*system);
    entry.case == case.case
        && entry.faults == case.faults
        && variant.is_some_and(|variant| variant.is_empty() || variant.starts_with('-'))
}

/// Groups the runs of a case by the version of the system under test. Each key names the system and the version.
fn runs_by_version<'a>(case: &Case, index: &'a Index) -> BTreeMap<String, Vec<&'a Entry>> {
    let system = registry::name_of(&case.config.target.adapter);
    let entries: Vec<&Entry> = index
        .entries
        .iter()
        .filter(|entry| !entry.is_try && is_of(entry, case))
        .collect();
    // A run may end with an error before the system reports its version. Such a run is counted under the version that was most
    // recently reported in another run of this case.
    let known = entries
        .iter()
        .rev()
        .find_map(|entry| entry.target_version.as_deref());
    let mut runs: BTreeMap<String, Vec<&Entry>> = BTreeMap::new();
    for entry in entries {
        let version = entry
            .target_version
            .as_deref()
            .or(known)
            .unwrap_or_default();
        runs.entry(markdown(format!("{system} {version}").trim()))
            .or_default()
            .push(entry);
    }
    runs
}

fn case_runs(release: String, config: &Path, case: &Case, entries: &[&Entry]) -> CaseRuns {
    let count = |ending| entries.iter().filter(|e| e.verdict == ending).count() as u64;
    let mut found: BTreeMap<&str, u64> = BTreeMap::new();
    for entry in entries {
        let codes: BTreeSet<&str> = entry
            .findings
            .iter()
            .map(|seen| seen.code.as_str())
            .collect();
        for code in codes {
            *found.entry(code).or_default() += 1;
        }
    }
    let mut found: Vec<(&str, u64)> = found.into_iter().collect();
    found.sort_by_key(|(code, times)| (std::cmp::Reverse(*times), *code));
    let found: Vec<String> = found
        .iter()
        .map(|(code, n)| format!("{} ({n})", markdown(code)))
        .collect();
    let judged = entries.iter().filter(|entry| entry.verdict.has_verdict());
    CaseRuns {
        release,
        case: markdown(&case.case),
        settings: markdown(&settings(case)),
        workload: case.config.workloads_text(),
        faults: markdown(&case.faults),
        found: found.join(", "),
        failed: count(Ending::Fail),
        passed: count(Ending::Pass),
        undecided: count(Ending::Unknown) + count(Ending::Error),
        seconds: Some(judged.map(|entry| entry.duration.0).sum::<u64>() / 1_000_000_000),
        reproduce: reproduce(config, case),
        published: case.published.as_deref().map(linked).unwrap_or_default(),
    }
}

/// Returns the command that runs a case.
fn reproduce(config: &Path, case: &Case) -> String {
    let words = ["schism", "run", &config.display().to_string(), &case.name()];
    shlex::try_join(words).unwrap_or_default()
}

/// Returns the settings of the target that differ from the defaults.
fn settings(case: &Case) -> String {
    let config = &case.config.target;
    let Some(target) = registry::find(&config.adapter) else {
        return String::new();
    };
    if target.kind == TargetKind::Embedded
        && let Ok(options) = target.options::<embedded::Options>(&config.options)
    {
        return options.summary(config.nodes.into());
    }
    let defaults = target.default_options();
    let options = config.options.iter();
    let changed = options.filter(|(name, value)| defaults.get(*name) != Some(*value));
    let changed = changed.map(|(name, value)| format!("{}={}", plain(name), plain(value)));
    Vec::from_iter(changed).join(", ")
}

/// Formats a value as it is written in a configuration file, without quotes.
fn plain(value: &impl Serialize) -> String {
    let value = serde_json::to_string(value).unwrap_or_default();
    value.trim_matches('"').to_owned()
}

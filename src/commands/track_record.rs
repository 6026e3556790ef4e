//! `schism index --track-record`: writes a table of what each test case in the given configuration files has found over all its
//! runs. A case can cite an earlier publication of its violation (`published:`). If a case found a violation but cites no
//! publication, the command exits with the same code as a run that found a violation.
//!
//! The results come from the indexed folder of runs. A case that has no runs in that folder keeps its existing rows in the table.
//! So a machine that tests only some systems can update its part of the table.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
};

use reports::{
    across::{Ending, Entry, Index, wilson},
    escape::markdown,
};
use serde::Serialize;

use crate::{
    args::RunArgs,
    campaign::{self, Case, Flags},
    config::Sources,
    exit::{Exit, Failure},
    output::terminal::Terminal,
    registry::{self, TargetKind},
    runs::track_record::TrackRecord,
};

/// Updates the table in `file`. The cases come from the configuration files `configs`, and their runs come from `index`.
pub(super) fn write(
    file: &Path,
    configs: &[PathBuf],
    index: &Index,
    terminal: &Terminal,
) -> Result<Exit, Failure> {
    let mut record = kept(file)?;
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
            for (heading, runs) in versions {
                record.put(heading, &row(config, case, &runs));
            }
        }
    }
    files::write(file, |to| to.write_all(record.to_string().as_bytes()))
        .map_err(|e| Failure::infrastructure(format!("{}: {e}", file.display())))?;
    terminal.print(&format!("{}\n", file.display()));
    if never > 0 {
        let cases = if never == 1 { "case has" } else { "cases have" };
        terminal.say(&format!("{never} {cases} never been run\n"));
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

/// Reads the file that this command wrote before, if there is one.
fn kept(file: &Path) -> Result<TrackRecord, Failure> {
    let page = match std::fs::read_to_string(file) {
        Ok(page) => page,
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        Err(error) => return Err(Failure::usage(format!("{}: {error}", file.display()))),
    };
    TrackRecord::parse(&page).ok_or_else(|| {
        let text = "is not a track record; choose another file, or remove this one";
        Failure::usage(format!("{}: {text}", file.display()))
    })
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

/// Groups the runs of a case by the version of the system under test. Each key is the heading of that version's table.
fn runs_by_version<'a>(case: &Case, index: &'a Index) -> BTreeMap<String, Vec<&'a Entry>> {
    let system = registry::name_of(&case.config.target.adapter);
    let entries: Vec<&Entry> = index
        .entries
        .iter()
        .filter(|entry| is_of(entry, case))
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

fn row(config: &Path, case: &Case, entries: &[&Entry]) -> String {
    let count = |ending| entries.iter().filter(|e| e.verdict == ending).count() as u64;
    let (failed, passed) = (count(Ending::Fail), count(Ending::Pass));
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
    let found = match (&found[..], passed) {
        ([], 0) => "not enough evidence".to_owned(),
        ([], _) => "no violation".to_owned(),
        (found, _) => found.join(", "),
    };
    let without = count(Ending::Unknown) + count(Ending::Error);
    let without = match without {
        0 => String::new(),
        n => format!("; {n} more without a verdict"),
    };
    let again = shlex::try_join(["schism", "run", &config.display().to_string(), &case.name()]);
    let published = case
        .published
        .as_deref()
        .map(|text| match text.starts_with("https://") {
            true => format!("<{}>", text.replace(['|', '<', '>', ' '], "")),
            false => markdown(text),
        });
    format!(
        "| {} | {} | {}, {} | {found} | {}{without} | `{}` | {} |",
        markdown(&case.case),
        markdown(&settings(case)),
        case.workload,
        markdown(&case.faults),
        wilson(failed, failed + passed).text(),
        again.unwrap_or_default(),
        published.unwrap_or_default(),
    )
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

//! Reads and writes `baseline.yaml`, the list of findings that the user has accepted as known. Also computes the exit code of a
//! run from the list: a run that found only accepted violations exits as if it had found none.

use std::{collections::BTreeMap, path::Path};

use cause::Cause;
use chrono::NaiveDate;
use exit::{Exit, Failure};
use reports::{
    Report, VerdictFile,
    across::{
        Accepted, BASELINE_VERSION, Baseline, Fingerprint, Index, Outcome, Overview, Standing,
    },
};
use runner::store::Store;
use serde::{Deserialize, Serialize};

use super::{index, overview::Folder};

/// The baseline, with the causes of those entries that stand for one. Any other entry stands for a symptom.
#[derive(Default)]
pub struct Known {
    pub entries: Baseline,
    pub causes: BTreeMap<Fingerprint, Cause>,
}

impl std::ops::Deref for Known {
    type Target = Baseline;

    fn deref(&self) -> &Baseline {
        &self.entries
    }
}

/// The contents of the file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    version: u32,
    #[serde(default)]
    findings: Vec<Accepted>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    causes: BTreeMap<Fingerprint, Cause>,
}

impl Known {
    /// Forgets the bugs that a hunt in this setup of a system cannot meet. A hunt draws its own variants, so the bugs of hunts all stay.
    pub fn of_hunt(mut self, system: &str, setup: &str) -> Self {
        let Self { entries, causes } = &mut self;
        entries.findings.retain(|it| {
            let Some(cause) = causes.get(&it.fingerprint) else {
                return true;
            };
            let is_here = it.setup.as_deref() == Some(setup) || cause.has_last_words();
            it.case == system || it.target.as_deref() == Some(system) && is_here
        });
        causes.retain(|id, _| entries.find(id).is_some());
        self
    }
}

/// Reads the baseline. If the file is missing, no finding is accepted.
pub fn read(path: &Path) -> Result<Known, Failure> {
    let text = match files::read_yaml(path) {
        Ok(text) => text,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(Known::default()),
        Err(e) => {
            return Err(Failure::usage(format!(
                "cannot read {}: {e}",
                path.display()
            )));
        }
    };
    let baseline: File =
        files::from_yaml(&text).map_err(|e| Failure::usage(format!("{}: {e}", path.display())))?;
    if baseline.version != BASELINE_VERSION {
        return Err(Failure::usage(format!(
            "{}: unknown version {}; this schism reads version {BASELINE_VERSION}",
            path.display(),
            baseline.version
        )));
    }
    let File {
        version,
        findings,
        causes,
    } = baseline;
    Ok(Known {
        entries: Baseline { version, findings },
        causes,
    })
}

/// Writes the baseline atomically, through a temporary file, so that it is never incomplete.
pub fn write(path: &Path, known: &Known) -> Result<(), Failure> {
    let failed = |e: &dyn std::fmt::Display| {
        Failure::infrastructure(format!("cannot write {}: {e}", path.display()))
    };
    let mut file = File {
        version: known.version,
        findings: known.findings.clone(),
        causes: known.causes.clone(),
    };
    file.causes.retain(|id, _| known.find(id).is_some());
    let yaml = serde_yaml::to_string(&file).map_err(|e| failed(&e))?;
    let head = "# Accepted findings, written by `schism accept`. A run that finds only these exits as if it had found nothing.\n";
    files::write(path, |out| write!(out, "{head}{yaml}")).map_err(|e| failed(&e))
}

/// Returns today's date in the local time zone.
pub fn today() -> NaiveDate {
    chrono::Local::now().date_naive()
}

/// What the baseline says about the findings of a run.
pub struct Verdict {
    /// One line per finding.
    pub lines: Vec<String>,
    /// What the run amounts to.
    outcome: Outcome,
    /// True if the baseline has an outdated entry for the run's test case. An entry is outdated if it has expired, or if recent
    /// runs no longer show its finding.
    pub(crate) drifted: bool,
    /// The id of each finding's bug and whether it is accepted, by the number of the finding.
    pub(crate) bugs: BTreeMap<usize, (Fingerprint, bool)>,
}

impl Verdict {
    /// Adjusts the exit code of a run. If all findings are accepted, it is that which the run would have without them.
    pub fn apply(&self, exit: Exit) -> Exit {
        match (exit, self.outcome) {
            (Exit::Fail, Outcome::Known) => Exit::Pass,
            (Exit::Fail, Outcome::Unknown | Outcome::Interrupted) => Exit::Unknown,
            _ => exit,
        }
    }

    /// Returns the exit code for the state of the baseline, which counts under `--strict-baseline`.
    pub fn drift(&self) -> Exit {
        if self.drifted {
            Exit::Drift
        } else {
            Exit::Pass
        }
    }
}

/// Looks up the findings of a run in the baseline. Returns `None` if the run is not in `store`.
pub fn look_up(store: &Store, path: &Path, report: &Report) -> Result<Option<Verdict>, Failure> {
    let baseline = read(path)?;
    let Some(recorded) = index::of_report(store, &VerdictFile::new(report, 0), &report.meta.run)
    else {
        return Ok(None);
    };
    // The index of runs does not list this run until the run's directory is complete. Add the run here, so that it is included in
    // the rate at which each finding occurs.
    let others = index::completed(store, &mut index::Glances::new())?.entries;
    let all = Index::new(others.into_iter().chain([recorded.clone()]));
    let Overview { index, board, .. } = Folder::read(store, all, &baseline)?.overview;
    let entry = index
        .entries
        .iter()
        .find(|it| it.id == recorded.id)
        .unwrap_or(&recorded);
    let today = today();
    let mut lines = Vec::new();
    let all_known = !entry.findings.is_empty() && entry.outcome() != Outcome::Fail;
    let mut bugs = BTreeMap::new();
    for found in &entry.findings {
        let print = &found.fingerprint;
        let rate = board.find(print).map(|row| row.rate);
        let standing = baseline.standing_on(&board, print, today);
        bugs.insert(found.number, (print.clone(), found.is_known));
        let title = &found.title;
        let accepted = baseline.find(print).map(|a| a.words()).unwrap_or_default();
        lines.push(match standing {
            Standing::Known => format!("✗ known    {print}  {title}: {accepted}"),
            Standing::New if baseline.findings.is_empty() => continue,
            Standing::New => format!("✗ new      {print}  {title}"),
            Standing::Expired(day) => {
                format!("✗ expired  {print}  {title}: accepted until {day}")
            }
            Standing::TooOften(most) => format!(
                "✗ too often  {print}  {title}: seen in {}, but accepted in at most {:.0} % of runs",
                rate.map_or_else(String::new, |r| r.text()),
                most * 100.0
            ),
        });
    }
    let doubts = report.doubts();
    for doubt in doubts.iter().filter(|_| all_known) {
        lines.push(format!(
            "? unknown  {}: {}; {}",
            doubt.code, doubt.text, doubt.remedy
        ));
    }
    let stale = baseline.stale(today, &board);
    let stale: Vec<_> = stale
        .into_iter()
        .filter(|(accepted, _)| accepted.case == entry.case && !entry.shows(&accepted.fingerprint))
        .collect();
    for (accepted, why) in &stale {
        lines.push(format!(
            "! baseline  {}  {}: {why}; {}",
            accepted.fingerprint,
            accepted.title,
            reports::command::schism(format!("accept --remove {}", accepted.fingerprint))
        ));
    }
    Ok(Some(Verdict {
        lines,
        outcome: entry.outcome(),
        drifted: !stale.is_empty(),
        bugs,
    }))
}

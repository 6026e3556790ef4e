//! Reads and writes `baseline.yaml`, the list of findings that the user has accepted as known. Also computes the exit code of a
//! run from the list: a run that found only accepted violations exits with 0.

use std::{collections::BTreeMap, path::Path};

use checkers::health::{NO_RECOVERY, NO_RESTART};
use chrono::NaiveDate;
use reports::{
    FindingEntry, Report, VerdictFile,
    across::{Accepted, BASELINE_VERSION, Baseline, Board, Fingerprint, Index, Standing},
};
use runner::store::Store;
use serde::{Deserialize, Serialize};
use subject::exit::{Exit, Failure};

use crate::{cause::Cause, publish::index, recorded::causes::Scene};

/// The baseline, with the causes of those entries that stand for one. Any other entry stands for a symptom.
#[derive(Default)]
pub(crate) struct Known {
    pub(crate) entries: Baseline,
    pub(crate) causes: BTreeMap<Fingerprint, Cause>,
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
    /// Forgets the causes of other systems.
    pub(crate) fn of(mut self, system: &str) -> Self {
        self.causes
            .retain(|id, _| self.entries.find(id).is_some_and(|it| it.case == system));
        self
    }
}

/// Reads the baseline. If the file is missing, no finding is accepted.
pub(crate) fn read(path: &Path) -> Result<Baseline, Failure> {
    Ok(with_causes(path)?.entries)
}

/// Reads the baseline with its causes.
pub(crate) fn with_causes(path: &Path) -> Result<Known, Failure> {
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
pub(crate) fn write(path: &Path, known: &Known) -> Result<(), Failure> {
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
    let head = "# Accepted findings, written by `schism accept`. A run that finds only these exits with 0.\n";
    files::write(path, |out| write!(out, "{head}{yaml}")).map_err(|e| failed(&e))
}

/// Returns today's date in the local time zone.
pub(crate) fn today() -> NaiveDate {
    chrono::Local::now().date_naive()
}

/// What the baseline says about the findings of a run.
pub(crate) struct Verdict {
    /// One line per finding.
    pub(crate) lines: Vec<String>,
    /// True if there are findings and the baseline accepts all of them.
    pub(crate) all_known: bool,
    /// True if the baseline has an outdated entry for the run's test case. An entry is outdated if it has expired, or if recent
    /// runs no longer show its finding.
    pub(crate) drifted: bool,
    /// The fingerprints of the accepted findings.
    pub(crate) known: Vec<String>,
}

impl Verdict {
    /// Adjusts the exit code of a run: a failure becomes a pass if all findings are accepted. With `strict`, an outdated entry in the
    /// baseline gives `Exit::Drift`, unless the exit code is already worse.
    pub(crate) fn apply(&self, exit: Exit, strict: bool) -> Exit {
        let exit = match exit {
            Exit::Fail if self.all_known => Exit::Pass,
            exit => exit,
        };
        match strict && self.drifted {
            true => exit.worst(Exit::Drift),
            false => exit,
        }
    }
}

/// Looks up the findings of a run in the baseline. Returns `None` if the run is not in `store`.
pub(crate) fn look_up(
    store: &Store,
    path: &Path,
    report: &Report,
) -> Result<Option<Verdict>, Failure> {
    let baseline = with_causes(path)?.of(&report.meta.target);
    let Some(entry) = index::of_report(store, &VerdictFile::new(report, 0), &report.meta.run)
    else {
        return Ok(None);
    };
    // The index of runs does not list this run until the run's directory is complete. Add the run here, so that it is included in
    // the rate at which each finding occurs.
    let others = index::read(store)?.entries;
    let board = Board::new(&Index::new(others.into_iter().chain([entry.clone()])));
    let today = today();
    let mut lines = Vec::new();
    let mut all_known = !entry.findings.is_empty();
    let mut known = Vec::new();
    let dir = store
        .resolve(&entry.id)
        .ok()
        .filter(|_| !baseline.causes.is_empty());
    let scene = dir
        .as_ref()
        .map(|dir| Scene::read(dir.path(), report.meta.nodes.len()));
    let all = VerdictFile::new(report, 0).findings;
    let by_cause = |number: usize| {
        let is_down = |it: &&FindingEntry| it.code == NO_RESTART;
        let found = all.iter().find(|it| it.number == number)?;
        // Where a node does not start, it is no news that the cluster does not serve.
        let seen = scene.as_ref()?.sighting(
            all.iter()
                .find(is_down)
                .filter(|_| found.code == NO_RECOVERY)
                .unwrap_or(found),
        );
        baseline
            .causes
            .iter()
            .find(|it| it.1.is(seen.cause()))
            .map(|it| it.0)
    };
    for found in &entry.findings {
        let print = by_cause(found.number).unwrap_or(&found.fingerprint);
        let rate = board.find(&found.fingerprint).map(|row| row.rate);
        let standing = baseline.standing(print, today, rate);
        all_known &= standing.is_known();
        if standing.is_known() {
            known.push(found.fingerprint.to_string());
        }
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
    let stale = baseline.stale(today, &board);
    let stale: Vec<_> = stale
        .into_iter()
        .filter(|(accepted, _)| accepted.case == entry.case && !entry.shows(&accepted.fingerprint))
        .collect();
    for (accepted, why) in &stale {
        lines.push(format!(
            "! baseline  {}  {}: {why}; schism accept --remove {}",
            accepted.fingerprint, accepted.title, accepted.fingerprint
        ));
    }
    Ok(Some(Verdict {
        lines,
        all_known,
        drifted: !stale.is_empty(),
        known,
    }))
}

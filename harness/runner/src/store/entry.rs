//! Describes a run from the files in its directory, even if the run was interrupted.

use std::{
    fs,
    path::{Path, PathBuf},
};

use chrono::{DateTime, Utc};
use serde::Serialize;
use serde_json::Value;

use super::{STATE, State, VERDICT, name};

/// Whether a run is in progress, interrupted or complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RunState {
    /// The process of the run is alive.
    Running,
    /// The process is gone and left no verdict.
    Interrupted,
    /// The run has a verdict.
    Complete,
}

/// One run of a [`Store`](super::Store).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunEntry {
    /// The name of the run directory: `20261121T024512Z-k3f9`.
    pub id: String,
    /// The name of the case, made of the workload and the target: `register-etcd`.
    pub case: String,
    /// The names of the faults: `partition+kill`.
    pub faults: String,
    /// The start time, to the second.
    pub started: DateTime<Utc>,
    /// The verdict, if there is one: `pass`, `fail`, `unknown`, `error`.
    pub verdict: Option<String>,
    /// The state of the run.
    pub state: RunState,
    /// The last phase that the run reported.
    pub phase: Option<String>,
    /// The run directory.
    pub path: PathBuf,
}

/// A line of the store's index of runs.
#[derive(Serialize)]
pub(super) struct IndexLine<'a> {
    id: &'a str,
    case: &'a str,
    faults: &'a str,
    started: DateTime<Utc>,
    verdict: Option<&'a str>,
}

impl RunEntry {
    /// Returns whether a violation was found.
    pub fn failed(&self) -> bool {
        self.verdict.as_deref() == Some("fail")
    }

    pub(super) fn answers_to(&self, prefix: &str) -> bool {
        let suffix = name::parse_run_id(&self.id).map_or("", |(_, suffix)| suffix);
        !prefix.is_empty() && (self.id.starts_with(prefix) || suffix.starts_with(prefix))
    }

    pub(super) fn index_line(&self) -> IndexLine<'_> {
        IndexLine {
            id: &self.id,
            case: &self.case,
            faults: &self.faults,
            started: self.started,
            verdict: self.verdict.as_deref(),
        }
    }
}

/// Describes the run in a directory. Returns `None` if the name of the directory is not the id of a run. Missing and incomplete
/// files are not errors: they mean that the run is still in progress or was interrupted.
pub(super) fn read(path: &Path) -> Option<RunEntry> {
    let part = |p: &Path| Some(p.file_name()?.to_str()?.to_owned());
    let id = part(path)?;
    let (started, _) = name::parse_run_id(&id)?;
    let faults = path.parent()?;
    let verdict = json(&path.join(VERDICT)).and_then(|v| verdict_word(&v).map(str::to_owned));
    let state: Option<State> =
        json(&path.join(STATE)).and_then(|value| serde_json::from_value(value).ok());
    Some(RunEntry {
        case: part(faults.parent()?)?,
        faults: part(faults)?,
        started,
        state: match (&verdict, &state) {
            (Some(_), _) => RunState::Complete,
            (None, Some(state)) if state.owner.is_alive() => RunState::Running,
            (None, _) => RunState::Interrupted,
        },
        verdict,
        phase: state.map(|s| s.phase),
        id,
        path: path.to_owned(),
    })
}

/// Returns the field `verdict` of a verdict file, such as `pass`.
pub(super) fn verdict_word(verdict: &Value) -> Option<&str> {
    verdict.get("verdict")?.as_str()
}

fn json(path: &Path) -> Option<Value> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}

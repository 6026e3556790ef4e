//! Reads the faults and the description of a run from the run's directory, and computes statistics from its history. This works
//! even if the run was killed.

use std::{
    io::BufRead as _,
    path::{Path, PathBuf},
};

use exit::Failure;
use history::{
    Index,
    fault::{FaultEvent, FaultSpan},
};
use reports::{RunMeta, across::Numbers};
use runner::store::{HISTORY, META, VERDICT};
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The file in a run directory that lists the faults to undo (the ledger).
pub const UNDO_LOG: &str = "ledger.jsonl";
/// The file that records each step of each fault, such as its injection and its healing.
pub const FAULTS: &str = "faults.jsonl";
/// The file that says how to reach the run's nodes.
pub const ACCESS: &str = "cluster.json";
/// The folder with the copy of the run's adapter. The error output of the adapter's programs is in its parent folder.
pub const ADAPTER_COPY: &str = "adapter/source";
/// The list of the files that this copy lacks, with a line for each.
pub const ADAPTER_LEFT_OUT: &str = "adapter/left-out.txt";

/// The faults and the description of a run, as read from its directory.
pub struct Record {
    /// The faults that were injected.
    pub faults: Vec<FaultSpan>,
    /// The description of the run.
    pub meta: RunMeta,
}

impl Record {
    /// Reads a run directory. If the run was killed, the end times of its phases are missing, and the last line of a file may be
    /// incomplete.
    pub fn read(dir: &Path) -> Result<Self, Failure> {
        Ok(Self {
            faults: fault_track(&dir.join(FAULTS))?,
            meta: meta(dir)?,
        })
    }
}

fn fault_track(path: &Path) -> Result<Vec<FaultSpan>, Failure> {
    Ok(FaultSpan::collect(&fault_events(path)?))
}

/// Reads the steps of a run's faults.
pub fn fault_events(path: &Path) -> Result<Vec<FaultEvent>, Failure> {
    upgraded_lines(path, |all| all.iter_mut().for_each(migrate::fault_event))
}

/// Works like [`lines`], and lets `upgrade` change the values before they get their type.
pub(crate) fn upgraded_lines<T: DeserializeOwned>(
    path: &Path,
    upgrade: impl FnOnce(&mut [Value]),
) -> Result<Vec<T>, Failure> {
    let mut all: Vec<Value> = lines(path)?;
    upgrade(&mut all);
    let typed = |(value, line): (Value, usize)| {
        serde_json::from_value(value)
            .map_err(|e| Failure::usage(format!("{}:{line}: {e}", path.display())))
    };
    all.into_iter().zip(1..).map(typed).collect()
}

/// Reads a file with one JSON value on each line. A missing file is empty.
pub fn lines<T: DeserializeOwned>(path: &Path) -> Result<Vec<T>, Failure> {
    let text = match std::fs::read(path) {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(e) => {
            return Err(Failure::infrastructure(format!(
                "cannot read {}: {e}",
                path.display()
            )));
        }
    };
    let mut events = Vec::new();
    for (i, line) in text.split_inclusive('\n').enumerate() {
        match serde_json::from_str(line) {
            Ok(event) => events.push(event),
            // The line is incomplete because the process that wrote it died.
            Err(_) if !line.ends_with('\n') => break,
            Err(e) => {
                return Err(Failure::usage(format!("{}:{}: {e}", path.display(), i + 1)));
            }
        }
    }
    Ok(events)
}

/// Reads the description of a run.
pub fn meta(dir: &Path) -> Result<RunMeta, Failure> {
    let path = dir.join(META);
    let mut meta = json(&path)?;
    migrate::meta(&mut meta, dir);
    serde_json::from_value(meta).map_err(|e| Failure::usage(format!("{}: {e}", path.display())))
}

/// Reads the verdict of a run. It is a [`VerdictFile`](reports::VerdictFile), unless the run has ended with an error.
pub fn verdict(dir: &Path) -> Result<Value, Failure> {
    let mut verdict = json(&dir.join(VERDICT))?;
    migrate::verdict(&mut verdict, dir);
    Ok(verdict)
}

/// Returns the witnesses of the findings in the verdict of a run, if it has one.
pub(crate) fn proofs(dir: &Path) -> Vec<Vec<Index>> {
    let verdict = json(&dir.join(VERDICT)).unwrap_or_default();
    let findings = verdict["findings"].as_array().into_iter().flatten();
    findings
        .filter_map(|it| serde_json::from_value(it["witness"].clone()).ok())
        .collect()
}

fn json(path: &Path) -> Result<Value, Failure> {
    let name = path.display();
    let bytes =
        std::fs::read(path).map_err(|e| Failure::usage(format!("cannot read {name}: {e}")))?;
    serde_json::from_slice(&bytes)
        .map_err(|e| Failure::usage(format!("{name}:{}:{}: {e}", e.line(), e.column())))
}

/// Computes the statistics of a run, such as its speed, from its history. Only the calls of the workload phase count, not the
/// final reads. The result is empty if nothing was recorded.
pub fn numbers(dir: &Path) -> Numbers {
    Numbers::of_lines(
        journal_lines(dir),
        meta(dir).ok().and_then(|it| it.phases.workload),
    )
}

/// Returns the path of a run's journal, which is compressed if the run is long.
pub fn journal(dir: &Path) -> PathBuf {
    files::stored(&dir.join(HISTORY))
}

/// Returns the lines of a run's journal, as far as they can be read.
pub fn journal_lines(dir: &Path) -> impl Iterator<Item = Vec<u8>> + use<> {
    let text = files::open(&journal(dir)).ok().flatten();
    text.into_iter()
        .flat_map(|text| text.split(b'\n').map_while(Result::ok))
}

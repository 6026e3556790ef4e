//! Checks recorded runs. `schism check RUN` uses this module, and so does every other command that needs the findings of a run.

use std::path::Path;

use analysis::{Judged, checker::Source, health::Health, judge::RunRecord, record, record::Record};
use args::OnUnknown;
use exit::{Exit, Failure};
use output::{terminal::Terminal, ui::Ui};
use reports::{Report, VerdictFile, WorkloadMeta};
use runner::store::{HISTORY, RunDir, RunState, VERDICT};
use serde::Deserialize;
use workloads::reading::Note;

use crate::{
    publish::{baseline, index, pages},
    recorded::{
        causes, logs,
        together::{self, Parts},
    },
};

/// The result of a run that failed with an error before its first call to the target.
#[derive(Deserialize)]
pub struct Ended {
    /// The error that ended the run.
    pub error: String,
}

/// Returns the error of a run that failed before its first call to the target.
pub fn broken(dir: &RunDir) -> Option<Ended> {
    if record::journal(dir.path()).exists() {
        return None;
    }
    let verdict = std::fs::read(dir.path().join(VERDICT)).ok()?;
    serde_json::from_slice(&verdict).ok()
}

/// Checks a run with its own settings. A run that was killed is marked as interrupted.
pub fn run(dir: &RunDir, terminal: &Terminal) -> Result<Judged, Failure> {
    told(dir, None, None, terminal)
}

/// Works like [`run`], and takes the verdict of the user's checker from `checker`.
pub fn with_checker(
    dir: &RunDir,
    checker: &Source,
    terminal: &Terminal,
) -> Result<Judged, Failure> {
    Ok(joined(dir, parts(dir, None, None, checker, terminal)?))
}

/// Creates the report of a run from `found`, the results of an earlier check. If `found` is `None`, checks the run now. The call
/// of the event `focus` is in the history of the result even if the run is long.
pub fn told(
    dir: &RunDir,
    found: Option<&VerdictFile>,
    focus: Option<u64>,
    terminal: &Terminal,
) -> Result<Judged, Failure> {
    let parts = parts(dir, found, focus, &Source::Recorded, terminal)?;
    Ok(joined(dir, parts))
}

fn joined(dir: &RunDir, (parts, mut said): (Parts, Vec<Note>)) -> Judged {
    let mut judged = parts.joined();
    said.append(&mut judged.told);
    judged.told = said;
    judged.report = causes::told(dir.path(), judged.report);
    judged
}

/// Checks a run, and returns the result of one of its workloads, which it must have. The findings have their numbers in the run.
pub fn of_workload(
    dir: &RunDir,
    workload: &str,
    focus: Option<u64>,
    checker: &Source,
    terminal: &Terminal,
) -> Result<Judged, Failure> {
    let own = parts(dir, None, focus, checker, terminal)?.0.of(workload);
    own.ok_or_else(|| Failure::usage(format!("{} has no workload {workload}", dir.id())))
}

/// Checks each workload of a run. Also returns notes for the user.
fn parts(
    dir: &RunDir,
    found: Option<&VerdictFile>,
    focus: Option<u64>,
    checker: &Source,
    terminal: &Terminal,
) -> Result<(Parts, Vec<Note>), Failure> {
    if let Some(ended) = broken(dir) {
        return Err(Failure {
            exit: Exit::Infrastructure,
            message: format!(
                "there is nothing to check in {}, because it ended with an error: {}",
                dir.id(),
                ended.error
            ),
        });
    }
    let Record { faults, mut meta } = Record::read(dir.path())?;
    let (mut said, mut is_over) = (Vec::new(), true);
    if !dir.path().join(VERDICT).exists() {
        let running = terminal
            .store()?
            .list()?
            .iter()
            .any(|e| e.path == dir.path() && e.state == RunState::Running);
        if running {
            said.push(Note::from("this run is still in progress; its record so far is checked as if the run had been interrupted".to_owned()));
        }
        (meta.interrupted, is_over) = (true, !running);
    }
    meta.interrupted |= was_sealed_as_interrupted(dir);
    // What a model of the user's has said is known only from the verdict.
    let has_model = |it: &WorkloadMeta| together::model(dir.path(), &meta, &it.name).is_some();
    let needs_stored = found.is_none()
        && matches!(checker, Source::Recorded)
        && meta.workloads.iter().any(has_model);
    let stored = needs_stored
        .then(|| record::verdict(dir.path()).ok())
        .flatten();
    let stored: Option<VerdictFile> = stored.and_then(|it| serde_json::from_value(it).ok());
    let found = found.or(stored.as_ref());
    let parts = Parts::judge(
        dir.path(),
        RunRecord {
            messages: logs::messages(dir.path(), &meta),
            meta,
            faults,
            logs: logs::read(dir.path()),
            health: Health::read(dir.path())?,
            focus,
            checker: checker.clone(),
            records_answer: is_over && checker.starts_programs(),
            ..RunRecord::default()
        },
        found,
    )?;
    Ok((parts, said))
}

/// Returns whether the verdict of a run says that it was interrupted. A killed run could not note that in its own description.
fn was_sealed_as_interrupted(dir: &RunDir) -> bool {
    #[derive(Deserialize)]
    struct Sealed {
        interrupted: bool,
    }
    let verdict = std::fs::read(dir.path().join(VERDICT)).unwrap_or_default();
    serde_json::from_slice(&verdict).is_ok_and(|it: Sealed| it.interrupted)
}

/// Checks a run that was stopped before it could be checked, and writes its verdict. `exit` is the exit code of the run.
pub fn seal(
    dir: &RunDir,
    exit: Exit,
    on_unknown: OnUnknown,
    terminal: &Terminal,
    ui: &Ui,
) -> Result<Judged, Failure> {
    judge_and_seal(
        dir,
        &|_| Ok(exit),
        &Source::Recorded,
        on_unknown,
        terminal,
        ui,
    )
}

/// Checks a run and writes its verdict. `exit` computes the exit code from the report.
pub fn judge_and_seal(
    dir: &RunDir,
    exit: &dyn Fn(&Report) -> Result<Exit, Failure>,
    checker: &Source,
    on_unknown: OnUnknown,
    terminal: &Terminal,
    ui: &Ui,
) -> Result<Judged, Failure> {
    if !record::journal(dir.path()).exists() {
        // The run ended before its first call to the target. Its record is valid, but empty.
        dir.write_text(HISTORY, "")?;
    }
    let mut judged = with_checker(dir, checker, terminal)?;
    let exit = exit(&judged.report)?;
    let store = terminal.store()?;
    let said = match pages::publish(&store, dir, &judged.report, exit, on_unknown, ui) {
        Ok(_) => format!(
            "{} had not been checked when it ended; its verdict is now written",
            dir.id()
        ),
        // The caller still prints the result.
        Err(failure) => format!("the verdict could not be written: {}", failure.message),
    };
    judged.told.push(said.into());
    if store.root().join(index::PAGE).exists()
        && let Err(failure) =
            baseline::read(terminal.baseline()).and_then(|it| index::render(&store, &it))
    {
        ui.warn(&failure.message);
    }
    Ok(judged)
}

/// Returns the error for a finding that does not exist.
pub fn no_finding(what: &str, number: usize, report: &Report) -> Failure {
    Failure::usage(format!(
        "{what} has no finding {number}; it has {}",
        report.findings.len()
    ))
}

/// Splits `latest/1` into the run and the number of its finding. A path to a directory is not split.
pub fn split(what: &str) -> (&str, Option<usize>) {
    if Path::new(what).is_dir() {
        return (what, None);
    }
    match what.rsplit_once('/') {
        Some((run, number)) => match number.parse() {
            Ok(number) => (run, Some(number)),
            Err(_) => (what, None),
        },
        None => (what, None),
    }
}

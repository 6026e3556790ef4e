//! Lets a user's own program check a history. It gets the path of the history as a plain journal, and prints its
//! [violations](checkers::own).
//!
//! A run records the program's [`Answer`]. Only the run itself and `schism check --trust` start the program; all other commands take the record,
//! so that reading a folder from elsewhere executes nothing.

mod verdict;

use std::{
    io::{self, BufRead as _, BufWriter, Write},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use checkers::own::{self, Violations};
use exit::Failure;
use reports::{RunMeta, escape::inert};
use runner::store::{HISTORY, safe_name};
use serde::{Deserialize, Serialize};

pub(crate) use self::verdict::NAME;
use crate::{
    DynWorkload,
    judge::RunRecord,
    models,
    own::process::{self, Unfinished},
    record, typed,
};

/// The file beside a run's journal that has the answer of its checker.
const ANSWER: &str = "checker.json";
/// The time limit for an empty history.
const PATIENCE: Duration = Duration::from_secs(60);
/// The number of bytes of history for each of which the program gets one more second.
const BYTES_A_SECOND: u64 = 100_000;
/// The variable with the time at which a run's final reads began.
const FINAL_READS: &str = "RUN_FINAL_READS";

/// The calls of a file with any functions, which only the user's checker judges.
pub static ANY_CALLS: DynWorkload = DynWorkload {
    option: "--checker",
    about: "your own checker judges the operations",
    expects: || vec![own::PROPERTY],
    ..models::model("calls", |from, how| {
        typed::unjudged::<history::ops::Anything>(from, how, workloads::reading::anything)
    })
};

/// Where the verdict of a user's checker comes from.
#[derive(Debug, Clone, Default)]
pub enum Source {
    /// The run's record. Nothing is started.
    #[default]
    Recorded,
    /// The program that the run's configuration names. Only the run itself may ask for this.
    Configured,
    /// The run's copy of that program.
    Copy,
    /// A program that the user has named.
    Named {
        /// The program.
        program: PathBuf,
        /// The workload of the run; `None` for a history file.
        workload: Option<String>,
        /// Whether the run's model and its other checkers are started, from their copies.
        trusts: bool,
    },
}

impl Source {
    /// Returns whether the programs of a run may be started.
    pub fn starts_programs(&self) -> bool {
        match self {
            Self::Recorded => false,
            Self::Configured | Self::Copy => true,
            Self::Named { trusts, .. } => *trusts,
        }
    }
}

/// What a checker has said about a history.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Answer {
    /// The name of the program's file.
    program: String,
    violations: Violations,
    /// Why the violations cannot be used.
    #[serde(skip_serializing_if = "Option::is_none")]
    failed: Option<Failed>,
    /// The end of its standard error.
    #[serde(skip_serializing_if = "String::is_empty")]
    errors: String,
    took: Duration,
}

/// Why a checker has no verdict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Failed {
    /// It was not started, or did not end well.
    Run(String),
    /// It printed something else than violations.
    Output(String),
    /// The run has recorded no answer.
    Unasked,
}

/// Returns the reason why a program cannot be started.
pub fn refusal(program: &Path) -> Option<String> {
    let why = process::command(program).err()?;
    Some(format!("{}: {why}", program.display()))
}

/// Returns the place of a run's copy of a workload's checker.
pub fn copy(run: &Path, workload: &str, program: &Path) -> PathBuf {
    let folder = run.join("checkers").join(safe_name(workload));
    folder.join(safe_name(&name_of(program)))
}

fn name_of(program: &Path) -> String {
    let name = program.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

/// Returns the answer for the workload of a run, if that has a checker. `dir` is the folder of the run, and `own` that of the history.
pub(crate) fn of_run(dir: &Path, own: &Path, run: &RunRecord) -> Result<Option<Answer>, Failure> {
    let meta = &run.meta;
    let ask = |program: &Path| {
        let journal = record::journal(own);
        Answer::ask(program, meta, |out| whole_lines(&journal, out))
    };
    if let Source::Named {
        program, workload, ..
    } = &run.checker
        && workload.as_ref() == Some(&meta.workload)
    {
        return ask(program).map(Some);
    }
    let workload = meta.workloads.iter().find(|it| it.name == meta.workload);
    let configured = workload.and_then(|it| it.checker.as_deref());
    let Some(configured) = configured.filter(|_| run.judged.is_none()).map(Path::new) else {
        return Ok(None);
    };
    let file = own.join(ANSWER);
    let recorded = std::fs::read(&file).ok();
    let recorded = recorded.and_then(|it| serde_json::from_slice::<Answer>(&it).ok());
    let answer = match (&run.checker, &recorded) {
        (Source::Copy | Source::Named { trusts: true, .. }, _) => {
            ask(&copy(dir, &meta.workload, configured))?
        }
        (_, Some(answer)) => answer.clone(),
        (Source::Configured, None) => ask(configured)?,
        (_, None) => Answer {
            program: name_of(configured),
            failed: Some(Failed::Unasked),
            ..Answer::default()
        },
    };
    if recorded.is_none() && run.records_answer {
        // Without the file, later commands say that the checker was not asked.
        let _ = files::write(&file, |out| Ok(serde_json::to_writer_pretty(out, &answer)?));
    }
    Ok(Some(answer))
}

/// Copies a journal, which may be compressed, without the torn last line of a run that was killed.
fn whole_lines(journal: &Path, out: &mut dyn Write) -> io::Result<()> {
    let (Some(mut text), mut line) = (files::open(journal)?, Vec::new()) else {
        return Ok(());
    };
    while text.read_until(b'\n', &mut line)? > 0 && line.ends_with(b"\n") {
        out.write_all(&line)?;
        line.clear();
    }
    Ok(())
}

impl Answer {
    /// Runs a program on the journal that `write` writes.
    pub(crate) fn ask(
        program: &Path,
        meta: &RunMeta,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<Self, Failure> {
        let written = || {
            let folder = tempfile::TempDir::with_prefix("schism-checker-")?;
            let mut out = BufWriter::new(std::fs::File::create(folder.path().join(HISTORY))?);
            write(&mut out)?;
            let bytes = out.into_inner()?.metadata()?.len();
            Ok::<_, io::Error>((folder, bytes))
        };
        let (folder, bytes) = written().map_err(|e| {
            Failure::infrastructure(format!("cannot write the history for your checker: {e}"))
        })?;
        let limit = PATIENCE + Duration::from_secs(bytes / BYTES_A_SECOND);
        Ok(Self::of(program, &folder.path().join(HISTORY), meta, limit))
    }

    fn of(program: &Path, history: &Path, meta: &RunMeta, limit: Duration) -> Self {
        let (began, mut violations, mut malformed) = (Instant::now(), Violations::default(), None);
        let mut number = 0;
        let mut read = |line: &[u8]| {
            let line = String::from_utf8_lossy(line);
            number += 1;
            if malformed.is_some() || line.trim().is_empty() {
                return;
            }
            let line = files::secrets::quoted(line.trim());
            let added = serde_json::from_str(&line).map_err(|e| e.to_string());
            let added = added.and_then(|it| violations.add(it));
            malformed = added.err().map(|why| {
                let why = inert(why.split(" at line ").next().unwrap_or_default(), 200);
                format!(
                    "line {number} of its output is “{}”: {why}",
                    inert(&line, 200)
                )
            });
        };
        let mut errors = Vec::new();
        let ended = process::command(program).and_then(|mut command| {
            command.arg(history).env_remove(FINAL_READS);
            let final_reads = meta.phases.final_reads.filter(|_| !meta.interrupted);
            command.envs(final_reads.map(|it| (FINAL_READS, it.from.0.to_string())));
            match process::to_end(command, limit, &mut read, &mut errors) {
                Ok(status) if status.success() => Ok(()),
                Ok(status) => Err(format!("it ended with {status}")),
                Err(Unfinished::Late) => Err(format!("it did not end within {limit:?}")),
                Err(Unfinished::TooLong) => Err("it printed a line without end".to_owned()),
                Err(Unfinished::Broken(e)) => Err(format!("it could not be started: {e}")),
            }
        });
        let errors = String::from_utf8_lossy(&errors);
        let errors = files::secrets::quoted(errors.trim_end());
        Self {
            program: name_of(program),
            violations,
            failed: (ended.err().map(Failed::Run)).or(malformed.map(Failed::Output)),
            errors: errors[errors.ceil_char_boundary(errors.len().saturating_sub(2000))..].into(),
            took: began.elapsed(),
        }
    }

    /// Returns the events that the violations name.
    pub(crate) fn events(&self) -> impl Iterator<Item = history::Index> {
        let all = self.violations.0.values().flat_map(|it| &it.calls);
        all.map(|it| history::Index(*it))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn answer(script: &str, limit: Duration) -> Answer {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("check");
        std::fs::write(&program, format!("#!/bin/sh\n{script}")).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
        Answer::of(&program, &program, &RunMeta::default(), limit)
    }

    #[test]
    fn a_checker_that_hangs_is_ended_but_one_that_leaves_a_child_has_answered() {
        let began = Instant::now();
        let late = answer("sleep 600", Duration::from_millis(200));
        assert!(matches!(late.failed, Some(Failed::Run(_))));
        let done = answer(r#"sleep 600 & printf '{"code":"a"}'"#, PATIENCE);
        assert_eq!((done.failed, done.violations.0.len()), (None, 1));
        assert!(began.elapsed() < PATIENCE);
    }

    #[test]
    fn a_torn_last_line_is_left_out() {
        let (file, mut out) = (tempfile::NamedTempFile::new().unwrap(), Vec::new());
        std::fs::write(&file, "{}\n{\"ind").unwrap();
        whole_lines(file.path(), &mut out).unwrap();
        assert_eq!(out, b"{}\n");
    }
}

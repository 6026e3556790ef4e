//! Starts the runs of a hunt. Each is a campaign of one case, and so a process of its own.

use std::process::Stdio;

use chrono::Utc;
use generator::Seed;

use super::outcome::Outcome;
use crate::{
    campaign::{self, Case, Draw, Options, Suite},
    config::{Config, Layers},
    exit::{Exit, Failure},
    output::terminal::Terminal,
    run::survey::Survey,
};

/// The name of the folder in which the runs of hunts are, in place of the names of their faults.
const FOLDER: &str = "hunt";

/// Returns the case of a run.
pub(super) fn case(layers: &Layers, seed: Seed) -> Result<Case, Failure> {
    let name = Config::of(layers)?.case_name();
    campaign::checked(name, FOLDER, vec![Draw::Fixed(seed)], layers.clone())
}

/// Makes a run. Its messages go to `terminal`, behind `name`. `interrupts` says how many interrupts it should have got by now.
pub(super) fn run(
    case: Case,
    name: &str,
    terminal: &Terminal,
    interrupts: &dyn Fn() -> u32,
) -> Result<Outcome, Failure> {
    let suite = suite(case)?;
    let ended = campaign::alone(suite.path(), name, terminal, interrupts)?;
    Outcome::of(ended, &terminal.store()?)
}

/// Finds out what is possible on the cluster of a case.
pub(super) fn survey(case: Case, terminal: &Terminal) -> Result<Survey, Failure> {
    let suite = suite(case)?;
    let mut command = campaign::command(suite.path(), 0, terminal)?;
    command.args(["--survey", "--progress", "none"]);
    let broken = |e: &dyn std::fmt::Display| {
        Failure::infrastructure(format!("cannot look at the cluster: {e}"))
    };
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(|e| broken(&e))?;
    let said: Result<Survey, (u8, String)> =
        serde_json::from_slice(&output.stdout).map_err(|_| broken(&output.status))?;
    said.map_err(|(code, message)| match code == Exit::Usage.code() {
        true => Failure::usage(message),
        false => Failure {
            exit: Exit::of_case(code),
            message,
        },
    })
}

fn suite(case: Case) -> Result<tempfile::NamedTempFile, Failure> {
    let once = Options {
        repeat: 1,
        ..Options::default()
    };
    let suite = Suite::new(&[case], Seed(0), None, once, (Utc::now(), 0))?;
    let written = tempfile::NamedTempFile::with_prefix("hunt-").and_then(|file| {
        std::fs::write(&file, serde_json::to_vec(&suite)?)?;
        Ok(file)
    });
    written.map_err(|e| Failure::infrastructure(format!("cannot write a temporary file: {e}")))
}

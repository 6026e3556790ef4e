//! Tests on every target that nothing broken passes, and that nothing correct is blamed. Each file in `rows/` describes one system
//! (see [`row::Row`]), and gives two tests:
//!
//! - `WEIGHT::NAME::healthy`: a run without faults passes.
//! - `WEIGHT::NAME::broken`: the test stores garbage and aborts a server behind schism's back. The run fails, with the findings
//!   `corrupt-value` and `crashed`.
//!
//! After each run, nothing may be left. Every test has its own lab and looks only at what it started, so tests can run at once.
//! With `SCHISM_PROPERTY_INSTALL=1`, there are also the tests `install::NAME`, which fetch what the rows need.

mod place;
mod row;
mod trial;

use std::{
    env,
    path::PathBuf,
    process::{Command, ExitCode},
};

use libtest_mimic::{Arguments, Completion, Failed, Trial};
use serde_json::Value;

use crate::{
    row::{Row, Weight},
    trial::Condition,
};

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(1);
    let loud = arguments.nocapture;
    let mut trials = vec![Trial::test(
        "every_target_has_a_row",
        every_target_has_a_row,
    )];
    for (name, row) in row::all() {
        let name = name.replace('-', "_");
        let row = match row {
            Ok(row) => row,
            Err(why) => {
                trials.push(Trial::test(format!("rows::{name}::is_valid"), || {
                    Err(why.into())
                }));
                continue;
            }
        };
        if env::var_os("SCHISM_PROPERTY_INSTALL").is_some() && row.install.is_some() {
            let row = row.clone();
            let install = Trial::test(format!("install::{name}"), move || row.install());
            trials.push(install.with_ignored_flag(true));
        }
        let weight = match row.weight {
            Weight::Light => "light",
            Weight::Heavy => "heavy",
        };
        for (word, condition) in [
            ("healthy", Condition::Healthy),
            ("broken", Condition::Broken),
        ] {
            let row = row.clone();
            let test = move || attempt(&row, condition, loud);
            let test = Trial::ignorable_test(format!("{weight}::{name}::{word}"), test);
            trials.push(test.with_ignored_flag(true));
        }
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

/// Carries out a trial if this machine can. A trial that cannot run counts as ignored or as failed, and never as passed.
fn attempt(row: &Row, condition: Condition, loud: bool) -> Result<Completion, Failed> {
    if env::var("SCHISM_PROPERTY_ROOT").is_ok_and(|how| how == "elsewhere") {
        return Ok(Completion::ignored_with("another step runs it"));
    }
    let lacking = row.lacking();
    if lacking.is_empty() {
        return trial::run(row, condition, loud).map(|()| Completion::Completed);
    }
    let why = format!("this machine lacks {}", lacking.join(", "));
    match row.weight == Weight::Light && env::var_os("SCHISM_REQUIRE_ROOT").is_some() {
        true => Err(format!("SCHISM_REQUIRE_ROOT is set, but {why}").into()),
        false => Ok(Completion::ignored_with(why)),
    }
}

fn every_target_has_a_row() -> Result<(), Failed> {
    let list = Command::new(schism())
        .args(["list", "targets", "--json"])
        .output()?;
    let targets: Vec<Value> = serde_json::from_slice(&list.stdout)?;
    assert!(!targets.is_empty(), "schism lists no targets");
    let rows = row::all();
    let names = targets
        .iter()
        .map(|one| one["target"].as_str().expect("a name"));
    let missing: Vec<_> = names.filter(|name| !rows.contains_key(*name)).collect();
    match missing.is_empty() {
        true => Ok(()),
        false => Err(format!("tests/oracles/rows has no file for {}", missing.join(", ")).into()),
    }
}

/// Returns the program under test. The variable can name another build than the one that cargo made for this test.
fn schism() -> PathBuf {
    env::var_os("CARGO_BIN_EXE_schism").map_or(env!("CARGO_BIN_EXE_schism").into(), PathBuf::from)
}

/// Returns the root of the project.
fn project() -> String {
    env::var("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").to_owned())
}

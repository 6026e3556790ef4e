//! Tests on every target that nothing broken passes, and that nothing correct is blamed. Each file `targets/CRATE/oracles/NAME.yaml`
//! describes one system (see [`row::Row`]). If this build has that system, the file gives these tests:
//!
//! - `CRATE::NAME::healthy`: a run without faults passes.
//! - `CRATE::NAME::broken`: the test stores garbage and aborts a server behind schism's back. The run fails, with the findings
//!   `corrupt-value` and `crashed`.
//! - `CRATE::NAME::nightly::together`, if it has that key: many workloads pass at once, so they leave each other's data alone.
//! - `CRATE::NAME::nightly::without_WHAT`, for each of its `removals`: the test removes data during the run, which must not pass.
//! - `CRATE::NAME::install`, only with `SCHISM_PROPERTY_INSTALL=1`: fetches what the others need.
//!
//! After each run, `schism explain` must know each class of errors that was recorded, and nothing may be left. Every test has its
//! own lab and looks only at what it started, so tests can run at once.

mod place;
mod row;
mod trial;

use std::{
    env,
    path::PathBuf,
    process::{Command, ExitCode},
};

use libtest_mimic::{Arguments, Failed, Trial};
use serde_json::Value;

use crate::{row::Row, trial::Condition};

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(1);
    let loud = arguments.nocapture;
    let built = targets();
    let rows = row::all();
    let mut missing = built.clone();
    missing.retain(|target| !rows.keys().any(|(_, name)| name == target));
    let complete = move || match missing.is_empty() {
        true => Ok(()),
        false => Err(format!("there is no file in targets/*/oracles for {missing:?}").into()),
    };
    let removing = rows
        .iter()
        .filter(|(_, row)| row.as_ref().is_ok_and(|row| !row.removals.is_empty()));
    let removing = Vec::from_iter(removing.map(|((_, name), _)| name.clone()));
    let mut trials = vec![
        Trial::test("every_target_has_a_row", complete),
        Trial::test("every_hunted_system_has_a_removal", move || {
            are_all_hunted_among(&removing)
        }),
    ];
    for ((folder, name), row) in rows {
        let test = |word: &str| format!("{folder}::{}::{word}", name.replace('-', "_"));
        let row = match row {
            Ok(row)
                if folder == "adapter"
                    || built.contains(&name)
                    || row.run.first().is_some_and(|target| built.contains(target)) =>
            {
                row
            }
            Ok(_) => continue,
            Err(why) => {
                trials.push(Trial::test(test("is_valid"), || Err(why.into())));
                continue;
            }
        };
        if env::var_os("SCHISM_PROPERTY_INSTALL").is_some() && row.install.is_some() {
            let row = row.clone();
            let install = Trial::test(test("install"), move || row.install());
            trials.push(install.with_ignored_flag(true));
        }
        let usual = [
            ("healthy", Condition::Healthy),
            ("broken", Condition::Broken),
        ];
        let usual = usual.map(|(word, condition)| (test(word), row.clone(), condition));
        let removals = row.removals.iter().map(|(what, removal)| {
            (
                test(&format!("nightly::without_{what}")),
                row.with(removal),
                Condition::Removed(removal.clone()),
            )
        });
        let together = row
            .together()
            .map(|row| (test("nightly::together"), row, Condition::Healthy));
        for (name, row, condition) in usual.into_iter().chain(together).chain(removals) {
            let trial = Trial::test(name, move || attempt(&row, &condition, loud));
            trials.push(trial.with_ignored_flag(true));
        }
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

/// Fails unless each system that is hunted has one of these names.
fn are_all_hunted_among(names: &[String]) -> Result<(), Failed> {
    let hunted = "etcd kafka mariadb mongodb mysql nats postgres rabbitmq redis valkey zookeeper";
    let missing = hunted
        .split(' ')
        .filter(|system| names.iter().all(|it| it != system));
    let missing = Vec::from_iter(missing);
    match missing.is_empty() {
        true => Ok(()),
        false => Err(format!("targets/*/oracles has no `removals` for {missing:?}").into()),
    }
}

/// Carries out a trial. It fails if this machine lacks what the row needs.
fn attempt(row: &Row, condition: &Condition, loud: bool) -> Result<(), Failed> {
    match row.lacking() {
        lacking if lacking.is_empty() => trial::run(row, condition, loud),
        lacking => Err(format!("this machine lacks {}", lacking.join(", ")).into()),
    }
}

/// Returns the names of the targets in this build.
fn targets() -> Vec<String> {
    let mut list = Command::new(schism());
    let list = list.args(["list", "targets", "--json"]).output();
    let targets: Vec<Value> =
        serde_json::from_slice(&list.expect("schism starts").stdout).expect("a list of targets");
    assert!(!targets.is_empty(), "schism lists no targets");
    let built = targets.iter().filter(|one| one["built"] == true);
    let names = built.map(|one| one["target"].as_str());
    names.map(|name| name.expect("a name").to_owned()).collect()
}

/// Returns the program under test. The variable can name another build than the one that cargo made for this test.
fn schism() -> PathBuf {
    env::var_os("CARGO_BIN_EXE_schism").map_or(env!("CARGO_BIN_EXE_schism").into(), PathBuf::from)
}

/// Returns the root of the project.
fn project() -> String {
    env::var("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").to_owned())
}

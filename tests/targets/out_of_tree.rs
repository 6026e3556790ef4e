//! Tests the crate `examples/target`, which shows how to add a target and a workload. The crate uses only schism's public API.
//! For this test, cargo builds the crate's source as an example of this package. `.ci/nightly` also builds the crate on its own,
//! following the crate's README.

use std::{fs, path::Path, process::Command};

use crate::{
    support::{Shell, ended},
    targets::root,
};

/// Checks that cargo can resolve the dependencies of `examples/target` with this workspace's `Cargo.lock`.
fn resolve(shell: &Shell) {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR"));
    let (example, copy) = (
        workspace.join("examples/target"),
        shell.path().join("tickets"),
    );
    fs::create_dir_all(copy.join("src")).expect("writable");
    fs::copy(example.join("src/main.rs"), copy.join("src/main.rs")).expect("writable");
    let manifest = fs::read_to_string(example.join("Cargo.toml")).expect("part of the example");
    let here = workspace.display().to_string();
    fs::write(copy.join("Cargo.toml"), manifest.replace("../..", &here)).expect("writable");
    fs::copy(workspace.join("Cargo.lock"), copy.join("Cargo.lock")).expect("writable");
    let output = Command::new(env!("CARGO"))
        // Unlike `cargo metadata`, `cargo tree` needs only the packages for this platform. Those for other platforms were never
        // downloaded.
        .args(["tree", "--offline"])
        .current_dir(&copy)
        .output();
    ended(output.expect("cargo starts"))
        .code(0)
        .says("schism-checkers");
}

#[test]
#[ignore = "long"]
fn an_external_crate_adds_a_database_and_a_workload() {
    let Some(_alone) = root::or_skip() else {
        return;
    };
    let shell = Shell::new();
    resolve(&shell);
    let schism = Path::new(env!("CARGO_BIN_EXE_schism"));
    let program = schism.with_file_name("examples").join("tickets");
    let run = |args: &[&str]| {
        let mut command = Command::new(&program);
        command.args(args).current_dir(shell.path());
        command.env_remove("SCHISM_RUNS").env("NO_COLOR", "1");
        ended(command.output().expect("cargo test built `tickets`"))
    };
    run(&["list", "workloads"])
        .code(0)
        .says("whoever draws a number later gets a larger one");
    let args = ["run", "dispenser", "--lab", "1", "--workload", "tickets"];
    let kills = ["--faults", "kill", "--time", "8s"];
    let mut args = [&args[..], &kills].concat();
    // The target `dispenser` is a Redis server that issues increasing ticket numbers. By default, the server keeps its data only
    // in memory, so it forgets the issued numbers when it is killed.
    run(&args).code(1).says("was given after number");
    run(&["check", "latest"])
        .code(1)
        .says("ticket-out-of-order");
    args.extend(["--set", "target.durable=true"]);
    // While the only server is down, no client can read. So the verdict may be `unknown`, but only for lack of reads during the
    // fault.
    let durable = run(&args).says("tickets pass");
    if durable.code != Some(0) {
        durable.code(3).says("no-reads-during-fault");
    }
    run(&[
        "run",
        "dispenser",
        "--lab",
        "1",
        "--workload",
        "counter",
        "--faults",
        "none",
        "--time",
        "2s",
    ])
    .code(0)
    .says("PASS");
    root::assert_nothing_left(shell.path());
}

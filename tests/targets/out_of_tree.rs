//! Tests the crate `examples/target`, which shows how to add a target and a workload. The crate uses only schism's public API.
//! For this test, cargo builds the crate's source as an example of this package. `.ci/nightly` also builds the crate on its own,
//! following the crate's README.

use std::{fs, path::Path, process::Command};

use crate::{
    support::{Shell, ended},
    targets::root,
};

#[test]
fn the_manifest_of_the_external_crate_names_crates_that_exist() {
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/target");
    let read = |folder: &Path| fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
    let manifest = read(&example);
    let ours: Vec<_> = manifest
        .lines()
        .filter(|line| line.contains("path = \"../.."))
        .collect();
    assert!(!ours.is_empty(), "{manifest}");
    for line in ours {
        let value = |key: &str| line.split_once(&format!("{key} = \""))?.1.split('"').next();
        let package = value("package")
            .or_else(|| line.split(' ').next())
            .expect("a name");
        let theirs = read(&example.join(value("path").expect("a path")));
        assert!(
            theirs.contains(&format!("\nname = \"{package}\"\n")),
            "{line}"
        );
    }
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs root, sshd, nft and redis-server"]
    fn an_external_crate_adds_a_database_and_a_workload() {
        let _alone = root::alone(&["redis-server"]);
        let shell = Shell::new();
        let schism = Path::new(env!("CARGO_BIN_EXE_schism"));
        let program = schism.with_file_name("examples").join("tickets");
        assert!(
            program.exists(),
            "this test needs {}: run `cargo build --example tickets`",
            program.display()
        );
        let run = |args: &[&str]| {
            let mut command = Command::new(&program);
            command.args(args).current_dir(shell.path());
            command.env_remove("SCHISM_RUNS").env("NO_COLOR", "1");
            ended(command.output().expect("the program starts"))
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
        // While the only server is down, no client can read. So the verdict may be `unknown`, but only for lack of calls during or
        // around the fault.
        let durable = run(&args);
        let said = format!("{}{}", durable.out, durable.err);
        let unread =
            said.contains("no-reads-during-fault") || said.contains("no-calls-around-outage");
        let code = if unread { 3 } else { 0 };
        durable.code(code).says("tickets pass");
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
}

//! Tests `schism run` on node programs. Such a program implements one node of a distributed system and speaks Maelstrom's JSON
//! protocol, like the programs that users write for Maelstrom's exercises.
//!
//! Correct programs must pass. If a program's algorithm is wrong, the report must explain the violation. If a program breaks the
//! protocol, the error must name the mistake. The programs are in Python, JavaScript and Go, and were written from the
//! description of the protocol.

mod deaths;
mod health;
mod maelstrom;
mod mistakes;
use crate::support;
mod workloads;

use std::path::Path;

use support::{Ended, Shell};

/// Returns a shell whose working directory has copies of all the Python programs.
fn shell() -> Shell {
    crate::support::needs(&["python3"]);
    copied("tests/programs/nodes", "py")
}

/// Returns a shell whose working directory has copies of the files in `from` that have this extension.
fn copied(from: &str, extension: &str) -> Shell {
    let shell = Shell::new();
    let nodes = Path::new(env!("CARGO_MANIFEST_DIR")).join(from);
    for file in std::fs::read_dir(nodes).expect("a folder") {
        let file = file.expect("a file").path();
        if file.extension().is_some_and(|end| end == extension) {
            let name = file.file_name().expect("a name");
            std::fs::copy(&file, shell.path().join(name)).expect("writable");
        }
    }
    shell
}

/// Runs three copies of a Python program for a short time.
fn run(shell: &Shell, program: &str, workload: &str, more: &[&str]) -> Ended {
    let command = format!("python3 {program}");
    shell.schism(&arguments(&command, workload, more))
}

/// Returns the arguments for a short run on three nodes, each started with `command`.
fn arguments<'a>(command: &'a str, workload: &'a str, more: &[&'a str]) -> Vec<&'a str> {
    let args = [
        "run",
        "--program",
        command,
        "--workload",
        workload,
        "--nodes",
        "3",
        "--time",
        "3s",
        "--rate",
        "60/s",
        "--op-timeout",
        "1s",
        "--progress",
        "none",
    ];
    [&args, more].concat()
}

mod nightly {
    mod documents;
    mod languages;
}

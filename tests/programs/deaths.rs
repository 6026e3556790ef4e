//! Tests that the processes of all nodes end when a run ends, even if schism itself is killed.

use std::{fs, time::Duration};

use crate::{programs::shell, support::eventually};

/// Returns the number of processes whose command line contains this text.
fn processes(text: &str) -> usize {
    let all = fs::read_dir("/proc").expect("processes").flatten();
    let lines = all.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    lines
        .filter(|line| String::from_utf8_lossy(line).contains(text))
        .count()
}

#[test]
#[ignore = "needs python3"]
fn no_node_outlives_a_run_that_is_killed() {
    let shell = shell();
    // Start each node through a wrapper script, as many users do. The script runs the real program as a child process.
    let program = shell.path().join("wrapped.sh");
    let python = shell.path().join("unique_ids.py");
    let python = python.to_str().expect("UTF-8");
    shell.write("wrapped.sh", &format!("python3 {python}\n"));
    let program = format!("sh {}", program.display());
    let args = ["run", "--program", &program, "--workload", "unique-ids"];
    let mut run = shell.command(&args).spawn().expect("schism starts");
    let begun = eventually(Duration::from_secs(20), || processes(python) >= 5);
    let answered = eventually(Duration::from_secs(20), || {
        shell.path().join("runs/latest").exists()
    });
    run.kill().expect("schism can be killed");
    run.wait().expect("schism exits");
    assert!(begun && answered);
    let gone = eventually(Duration::from_secs(10), || processes(python) == 0);
    assert!(gone, "{} nodes are left", processes(python));
}

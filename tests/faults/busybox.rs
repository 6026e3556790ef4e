//! Tests that the scripts for controlling daemons on nodes work with the shell and the tools of BusyBox. A separate test,
//! `tests/hosts/run`, tries all faults on nodes that have only BusyBox.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command as Process};

use control::{Command, Daemon};

use crate::support::{Ended, Shell, ended, needs};

/// The tools that Debian's BusyBox lacks, each with a script that stands in for it. The scripts take only the options that
/// BusyBox takes.
const STAND_INS: [(&str, &str); 2] = [
    (
        "flock",
        r#"for word; do case $word in -[sxun] | [0-9]) ;; *) exit 1 ;; esac; done; exec /usr/bin/flock "$@""#,
    ),
    ("nohup", r#"trap '' HUP; exec "$@""#),
];

/// Returns a folder with all tools of BusyBox.
fn tools() -> Shell {
    let tools = Shell::new();
    for (name, script) in STAND_INS {
        tools.write(name, &format!("#!/bin/sh\n{script}\n"));
        fs::set_permissions(tools.path().join(name), fs::Permissions::from_mode(0o755))
            .expect("the script can be made executable");
    }
    let linked = Process::new("busybox")
        .args(["--install", "-s"])
        .arg(tools.path())
        .status();
    assert!(linked.expect("BusyBox is installed").success());
    tools
}

/// Runs a script with nothing but these tools.
fn run(tools: &Shell, script: &Command) -> Ended {
    let mut shell = Process::new(tools.path().join("sh"));
    shell.args(&script.argv[1..]).env("PATH", tools.path());
    ended(shell.output().expect("the shell starts"))
}

#[test]
#[ignore = "needs busybox"]
fn a_daemon_can_be_started_paused_and_stopped_under_busybox() {
    needs(&["busybox"]);
    let (tools, home) = (tools(), Shell::new());
    let path = |name: &str| home.path().join(name).display().to_string();
    let daemon = Daemon {
        argv: ["sh", "-c", "exec sleep 300"].map(str::to_owned).into(),
        directory: path("data"),
        log: path("log"),
        pid_file: path("pid"),
    };
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| run(&tools, &daemon.start()).code(0));
        }
    });
    let log = fs::read_to_string(&daemon.log).expect("the log exists");
    assert_eq!(log.matches("schism starts").count(), 1, "{log}");
    let fenced = daemon.while_gone("echo \"$1\"", ["fenced"]);
    run(&tools, &fenced).code(1).says("it is running");
    for (command, state) in [
        (daemon.pause(), "paused"),
        (daemon.resume(), "running"),
        (daemon.terminate(), "gone"),
        (daemon.start(), "running"),
        (daemon.kill(), "gone"),
    ] {
        run(&tools, &command).code(0);
        run(&tools, &daemon.state()).code(0).says(state);
    }
    run(&tools, &fenced).code(0).says("fenced");
}

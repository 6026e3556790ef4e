//! Tests how daemons are managed without an init system: starting, pausing, terminating and killing them, together with all their
//! child processes.
#![expect(
    clippy::unwrap_used,
    reason = "a panic is the right way to fail a test"
)]

use std::process::Command as Process;

use schism_control::{Command, Daemon};

fn run(command: &Command) -> (i32, String, String) {
    let out = Process::new(&command.argv[0])
        .args(&command.argv[1..])
        .output()
        .unwrap();
    let text = |b: &[u8]| String::from_utf8_lossy(b).trim().to_owned();
    (
        out.status.code().unwrap(),
        text(&out.stdout),
        text(&out.stderr),
    )
}

fn sleeper(dir: &std::path::Path, argv: &[&str]) -> Daemon {
    let path = |name: &str| dir.join(name).to_str().unwrap().to_owned();
    Daemon {
        argv: argv.iter().map(|s| (*s).to_owned()).collect(),
        directory: path("data dir"),
        log: path("logs/it's.log"),
        pid_file: path("run/d.pid"),
    }
}

#[test]
fn a_daemon_goes_through_its_life_and_every_command_may_be_repeated() {
    let dir = tempfile::tempdir().unwrap();
    let d = sleeper(dir.path(), &["sleep", "60"]);
    let state = || run(&d.state()).1;
    assert_eq!(state(), "gone");
    for _ in 0..2 {
        assert_eq!(run(&d.start()).0, 0);
        assert_eq!(state(), "running");
    }
    let pid = std::fs::read_to_string(dir.path().join("run/d.pid")).unwrap();
    for _ in 0..2 {
        assert_eq!(run(&d.pause()).0, 0);
        assert_eq!(state(), "paused");
    }
    for _ in 0..2 {
        assert_eq!(run(&d.resume()).0, 0);
        assert_eq!(state(), "running");
    }
    assert_eq!(
        std::fs::read_to_string(dir.path().join("run/d.pid")).unwrap(),
        pid
    );
    run(&d.pause());
    for _ in 0..2 {
        assert_eq!(run(&d.kill()).0, 0);
        assert_eq!(state(), "gone");
    }
    assert_eq!(
        run(&d.resume()).0,
        0,
        "resuming a daemon that was killed must succeed"
    );
    assert_eq!(run(&d.pause()).0, 1);
}

#[test]
fn child_processes_are_paused_and_killed_with_the_daemon() {
    let dir = tempfile::tempdir().unwrap();
    // The child has a session of its own, as the processes of PostgreSQL do, and it starts a grandchild.
    let script = "setsid sh -c 'sleep 61 & echo $! >grandchild; wait' & echo $! >child; wait";
    let d = sleeper(dir.path(), &["sh", "-c", script]);
    assert_eq!(run(&d.start()).0, 0);
    let state = |file: &str| {
        let pid = std::fs::read_to_string(dir.path().join("data dir").join(file)).unwrap();
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", pid.trim()));
        let stat = stat.unwrap_or_else(|_| "(gone) Z".to_owned());
        stat.rsplit_once(") ").unwrap().1[..1].to_owned()
    };
    assert_eq!(run(&d.pause()).0, 0);
    assert_eq!(
        (state("child"), state("grandchild")),
        ("T".to_owned(), "T".to_owned())
    );
    assert_eq!(run(&d.resume()).0, 0);
    assert_eq!(
        (state("child"), state("grandchild")),
        ("S".to_owned(), "S".to_owned())
    );
    assert_eq!(run(&d.kill()).0, 0);
    assert_eq!(
        (state("child"), state("grandchild")),
        ("Z".to_owned(), "Z".to_owned())
    );
}

#[test]
fn while_gone_refuses_to_run_until_the_daemon_is_gone() {
    let dir = tempfile::tempdir().unwrap();
    let d = sleeper(dir.path(), &["sleep", "60"]);
    let fence = d.while_gone("echo \"$1\"", ["fenced"]);
    assert_eq!(run(&d.start()).0, 0);
    assert_eq!(run(&fence), (1, String::new(), "it is running".to_owned()));
    assert_eq!(run(&d.kill()).0, 0);
    assert_eq!(run(&fence).1, "fenced");
}

#[test]
fn terminate_lets_the_daemon_shut_down_cleanly() {
    let dir = tempfile::tempdir().unwrap();
    let script = "trap 'echo bye >said; exit 0' TERM; while :; do sleep 0.05; done";
    let d = sleeper(dir.path(), &["sh", "-c", script]);
    assert_eq!(run(&d.start()).0, 0);
    for _ in 0..2 {
        assert_eq!(run(&d.terminate()).0, 0);
        assert_eq!(run(&d.state()).1, "gone");
    }
    let said = std::fs::read_to_string(dir.path().join("data dir/said"));
    assert_eq!(said.unwrap(), "bye\n");
}

#[test]
fn a_daemon_gets_the_variables_of_its_environment_file_if_there_is_one() {
    let dir = tempfile::tempdir().unwrap();
    let script = "echo \"$ONE|$TWO\" >>said; exec sleep 60";
    let d = sleeper(dir.path(), &["sh", "-c", script]);
    let file = dir.path().join("environment");
    let start = || {
        let mut start = d.start();
        for word in &mut start.argv {
            if *word == d.environment_file() {
                *word = file.to_str().unwrap().to_owned();
            }
        }
        assert_eq!(run(&start).0, 0);
        assert_eq!(run(&d.kill()).0, 0);
    };
    start();
    std::fs::write(&file, "run 7\nONE=it's $HOME\nTWO=a=b\n").unwrap();
    start();
    let said = std::fs::read_to_string(dir.path().join("data dir/said"));
    assert_eq!(said.unwrap(), "|\nit's $HOME|a=b\n");
    assert_eq!(d.environment_file(), "/var/lib/schism-environment/d");
}

#[test]
fn a_reused_pid_is_not_taken_for_the_daemon() {
    let dir = tempfile::tempdir().unwrap();
    let d = sleeper(dir.path(), &["sleep", "60"]);
    std::fs::create_dir_all(dir.path().join("run")).unwrap();
    std::fs::write(
        dir.path().join("run/d.pid"),
        format!("{} 1", std::process::id()),
    )
    .unwrap();
    assert_eq!(run(&d.state()).1, "gone");
    assert_eq!(run(&d.kill()).0, 0);
}

#[test]
fn concurrent_starts_launch_only_one_daemon() {
    let dir = tempfile::tempdir().unwrap();
    let d = sleeper(dir.path(), &["sh", "-c", "echo up >>starts; exec sleep 60"]);
    std::thread::scope(|scope| {
        for start in [(); 6].map(|()| scope.spawn(|| run(&d.start()))) {
            assert_eq!(start.join().unwrap().0, 0);
        }
    });
    let starts = std::fs::read_to_string(dir.path().join("data dir/starts"));
    assert_eq!(run(&d.kill()).0, 0);
    assert_eq!(starts.unwrap(), "up\n");
}

#[test]
fn a_daemon_that_ends_at_once_is_reported_with_its_log() {
    let dir = tempfile::tempdir().unwrap();
    let d = sleeper(dir.path(), &["sh", "-c", "echo no such port; exit 3"]);
    let (status, _, complaint) = run(&d.start());
    assert_eq!(status, schism_control::ENDED_AT_ONCE);
    assert!(complaint.contains("no such port"), "{complaint}");
}

#[test]
fn a_daemon_tells_how_it_ended() {
    let dir = tempfile::tempdir().unwrap();
    let failing = sleeper(dir.path(), &["sh", "-c", "exit 7"]);
    // On a busy machine, the first look may still find the process.
    assert!([0, schism_control::ENDED_AT_ONCE].contains(&run(&failing.start()).0));
    let ending = |daemon: &Daemon| {
        let gone = (0..600).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(50));
            run(&daemon.state()).1 == "gone"
        });
        assert!(gone);
        run(&daemon.ending()).1
    };
    assert_eq!(ending(&failing), "7");
    let aborting = sleeper(
        dir.path(),
        &["sh", "-c", "ulimit -c 0; sleep 0.5; kill -ABRT $$"],
    );
    run(&aborting.start());
    assert_eq!(ending(&aborting), "134");
    let sleeping = sleeper(dir.path(), &["sleep", "60"]);
    assert_eq!(run(&sleeping.start()).0, 0);
    assert_eq!(run(&sleeping.kill()).0, 0);
    assert_eq!(ending(&sleeping), schism_control::STOPPED);
}

#[test]
fn a_daemon_that_was_asked_to_end_in_vain_is_replaced_by_the_next_start() {
    let dir = tempfile::tempdir().unwrap();
    let daemon = sleeper(dir.path(), &["sleep", "60"]);
    let identity = || std::fs::read_to_string(&daemon.pid_file).unwrap();
    assert_eq!(run(&daemon.start()).0, 0);
    let first = identity();
    // This is what `terminate` leaves behind if the process does not end.
    std::fs::write(&daemon.pid_file, format!("{first}stopped\n")).unwrap();
    assert_eq!(run(&daemon.start()).0, 0);
    let second = identity();
    run(&daemon.kill());
    assert!(!second.starts_with(&first), "{second}");
}

#[test]
fn only_a_crash_at_a_stop_leaves_its_status_in_the_pid_file() {
    for (end, status) in [("kill -SEGV $$", Some("139")), ("exit 1", None)] {
        let dir = tempfile::tempdir().unwrap();
        let script =
            format!("ulimit -c 0; trap '{end}' TERM; echo ready; while :; do sleep 0.05; done");
        let daemon = sleeper(dir.path(), &["sh", "-c", &script]);
        assert_eq!(run(&daemon.start()).0, 0);
        assert!((0..600).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(50));
            std::fs::read_to_string(&daemon.log)
                .unwrap()
                .contains("ready")
        }));
        assert_eq!(run(&daemon.terminate()).0, 0);
        let notes = std::fs::read_to_string(&daemon.pid_file).unwrap_or_default();
        assert_eq!(notes.lines().last(), status);
        assert_eq!(run(&daemon.ending()).1, schism_control::STOPPED);
    }
}

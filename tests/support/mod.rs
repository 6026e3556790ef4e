//! Helpers for integration tests, which run schism as its users do. Each test binary uses only a part of this module.
#![allow(dead_code, unreachable_pub, reason = "shared by several test binaries")]

pub mod page;
pub mod root;
pub mod schemas;

use std::{
    fs::File,
    io::Write as _,
    path::Path,
    process::{Command, Output, Stdio},
    time::{Duration, Instant},
};

/// The arguments of a run that finds a stale read. The run partitions the network of a store in which one node is enough for
/// a read or a write. The test must add the duration, such as `--time 4s`.
pub const STALE: [&str; 14] = [
    "run",
    "embedded",
    "--mode",
    "quorum",
    "--read-quorum",
    "1",
    "--write-quorum",
    "1",
    "--faults",
    "partition",
    "--op-timeout",
    "1s",
    "--progress",
    "none",
];
/// The arguments of a run that makes no calls, and therefore reaches no conclusion.
pub const NOTHING: [&str; 10] = [
    "run",
    "embedded",
    "--faults",
    "kill",
    "--time",
    "1s",
    "--rate",
    "1/m",
    "--progress",
    "none",
];

/// A temporary directory in which a test runs schism.
pub struct Shell {
    dir: tempfile::TempDir,
}

/// The result of a command.
#[derive(Debug)]
pub struct Ended {
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

impl Shell {
    pub fn new() -> Self {
        Self {
            dir: tempfile::tempdir().expect("a temporary directory"),
        }
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    pub fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path().join(name), text).expect("the file is writable");
    }

    /// Returns a command that runs schism with these arguments, but does not start the command.
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_schism"));
        command
            .args(args)
            .current_dir(self.path())
            .env_remove("SCHISM_RUNS")
            .env("TMPDIR", self.path())
            .env("NO_COLOR", "1")
            .env("LC_ALL", "C.UTF-8")
            .stdin(Stdio::null());
        command
    }

    /// Runs schism and waits for it to exit.
    pub fn schism(&self, args: &[&str]) -> Ended {
        ended(self.command(args).output().expect("the program starts"))
    }

    /// Runs schism, and retries at most twice if it reaches no verdict, because other tests can slow the machine down so much that a
    /// run's calls or faults take too long. A verdict is returned at once, whether it is right or wrong. Each retry is logged.
    pub fn judged(&self, args: &[&str]) -> Ended {
        let mut last = self.schism(args);
        for _ in 0..2 {
            let Some(code @ (3 | 4)) = last.code else {
                break;
            };
            log(
                "retries",
                &format!("exit {code}: schism {}", args.join(" ")),
            );
            last = self.schism(args);
        }
        last
    }
}

/// Writes a line about the current test to standard error, where the test runner cannot hide it. Also appends the line to the file
/// `list` in the folder `SCHISM_ARTEFACTS`, which `.ci/run` reads.
fn log(list: &str, what: &str) {
    let thread = std::thread::current();
    let line = format!("{} {what}\n", thread.name().unwrap_or("?"));
    write!(std::io::stderr(), "{list}: {line}").expect("stderr is writable");
    if let Some(folder) = std::env::var_os("SCHISM_ARTEFACTS") {
        let path = Path::new(&folder).join(list);
        let file = File::options().create(true).append(true).open(path);
        file.and_then(|mut file| file.write_all(line.as_bytes()))
            .expect("the artefacts folder is writable");
    }
}

pub fn ended(output: Output) -> Ended {
    let text = |b: &[u8]| String::from_utf8_lossy(b).into_owned();
    Ended {
        code: output.status.code(),
        out: text(&output.stdout),
        err: text(&output.stderr),
    }
}

impl Ended {
    /// Checks the exit code. A test that fails here because schism reached no verdict is listed as `inconclusive`. Those are the
    /// only tests that `.ci/run` runs again.
    #[track_caller]
    pub fn code(self, code: i32) -> Self {
        if let (0 | 1, Some(got @ (3 | 4))) = (code, self.code) {
            log("inconclusive", &format!("exit {got} in place of {code}"));
        }
        assert_eq!(
            self.code,
            Some(code),
            "\nstdout:\n{}\nstderr:\n{}",
            self.out,
            self.err
        );
        self
    }
    #[track_caller]
    pub fn says(self, what: &str) -> Self {
        let said = format!("{}{}", self.out, self.err);
        assert!(
            said.contains(what),
            "{what:?} is not in\nstdout:\n{}\nstderr:\n{}",
            self.out,
            self.err
        );
        self
    }
}

/// Waits until the condition is true. Returns `false` if this takes longer than `within`.
pub fn eventually(within: Duration, mut condition: impl FnMut() -> bool) -> bool {
    let deadline = Instant::now() + within;
    while !condition() {
        if Instant::now() >= deadline {
            return false;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    true
}

/// Returns whether these programs are installed. Panics if one is missing and `SCHISM_REQUIRE_ETCD` is set, as in CI.
#[expect(clippy::print_stderr, reason = "a test that did not run must say so")]
pub fn have(programs: &[&str]) -> bool {
    let there = |program: &&&str| {
        let look = Command::new("sh")
            .args(["-c", "command -v \"$1\"", "sh", program])
            .output();
        look.is_ok_and(|out| out.status.success())
    };
    let missing: Vec<_> = programs.iter().filter(|p| !there(p)).collect();
    if missing.is_empty() {
        return true;
    }
    assert!(
        std::env::var_os("SCHISM_REQUIRE_ETCD").is_none(),
        "SCHISM_REQUIRE_ETCD forbids skipping this test, but {missing:?} are missing"
    );
    eprintln!("\n!!! NOT RUN: {missing:?} are missing.\n");
    false
}

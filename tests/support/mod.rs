//! Helpers for integration tests, which run schism as its users do. Each test binary uses only a part of this module.
#![allow(dead_code, unreachable_pub, reason = "shared by several test binaries")]

pub mod page;
pub mod planted;
pub mod recorded;
pub mod root;
pub mod schemas;

use std::{
    io::Write as _,
    path::Path,
    process::{Command, Output, Stdio},
    time::{Duration, Instant},
};

/// The arguments of a run that finds a stale read. The run partitions the network of a store in which one node is enough for
/// a read or a write. The test must say how long it runs: usually [`UNTIL_FOUND`].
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
/// The arguments of a run that ends at its first violation, however slow the machine is.
pub const UNTIL_FOUND: [&str; 3] = ["--time", "120s", "--fail-fast"];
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

    /// Reads the JSON values in a file of the latest run.
    pub fn records(&self, file: &str) -> Vec<serde_json::Value> {
        let text = std::fs::read_to_string(self.path().join("runs/latest").join(file))
            .expect("written by the run");
        serde_json::Deserializer::from_str(&text)
            .into_iter()
            .map(|it| it.expect("JSON"))
            .collect()
    }

    /// Reads a JSON file of the latest run.
    pub fn record(&self, file: &str) -> serde_json::Value {
        self.records(file).remove(0)
    }

    /// Returns the codes of the findings of the latest run.
    pub fn findings(&self) -> Vec<serde_json::Value> {
        let verdict = self.record("verdict.json");
        verdict["findings"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|it| it["code"].clone())
            .collect()
    }

    /// Reads the record of the latest hunt.
    pub fn hunted(&self) -> serde_json::Value {
        let hunts = std::fs::read_dir(self.path().join("runs/hunts")).expect("there are hunts");
        let records = hunts.flatten().map(|it| it.path().join("hunt.json"));
        let text = std::fs::read(records.filter(|it| it.exists()).max().expect("a record"));
        serde_json::from_slice(&text.expect("a file")).expect("JSON")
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
                "retried",
                &format!("exit {code}: schism {}", args.join(" ")),
            );
            last = self.schism(args);
        }
        last
    }
}

/// Writes a line about the current test to standard error, where the test runner cannot hide it. `.ci/apart` reads `mark`.
fn log(mark: &str, what: &str) {
    let thread = std::thread::current();
    let test = thread.name().unwrap_or_default();
    writeln!(std::io::stderr(), "\n{mark}: {what} ({test})").expect("stderr is writable");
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
    /// Checks the exit code. If a verdict was expected and schism reached none, the test is marked `inconclusive`. Those are the
    /// only tests that `.ci/apart` runs again.
    #[track_caller]
    pub fn code(self, code: i32) -> Self {
        match (code, self.code) {
            (_, got) if got == Some(code) => {}
            (0 | 1, Some(got @ (3 | 4))) => log("inconclusive", &format!("exit {got}")),
            (_, got) => log("wrong", &format!("exit {got:?} in place of {code}")),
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
        // Where a sentence is wrapped depends on the values in it.
        let unwrapped = Vec::from_iter(said.lines().map(str::trim)).join(" ");
        assert!(
            said.contains(what) || unwrapped.contains(what),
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

/// Returns a command for `kill`, to which the caller adds the signal and the process. It uses the shell's built-in command, because
/// not every machine has the program.
pub fn kill() -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", "kill \"$@\"", "kill"]);
    command
}

/// Panics unless these programs are installed. A test that calls this function has the attribute `#[ignore = "needs …"]`.
#[track_caller]
pub fn needs(programs: &[&str]) {
    let there = |program: &&&str| {
        let look = Command::new("sh")
            .args(["-c", "command -v \"$1\"", "sh", program])
            .output();
        look.is_ok_and(|out| out.status.success())
    };
    let missing: Vec<_> = programs.iter().filter(|p| !there(p)).collect();
    assert!(missing.is_empty(), "this test needs {missing:?}");
}

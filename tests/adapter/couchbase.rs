//! Tests the Couchbase adapter, which is the program through which schism calls Couchbase. The real database is not available,
//! so the tests use a mock of its query service.

use std::{
    io::{BufRead, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
};

use serde_json::Value;

use super::{Ended, Shell, bad, needs, support::ended, with, workloads::ALONE};

const NEEDED: [&str; 2] = ["python3", "setpriv"];

/// A mock, by default of the query service. Its options are explained in its source.
pub(super) struct Mock {
    child: Child,
    pub(super) at: String,
}

impl Mock {
    fn start(options: &[&str]) -> Self {
        Self::of("couchbase-mock.py", options)
    }

    pub(super) fn of(file: &str, options: &[&str]) -> Self {
        let program = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/adapter/files")
            .join(file);
        let mut child = Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "--", "python3"])
            .arg(program)
            .args(options)
            .stdout(Stdio::piped())
            .spawn()
            .expect("setpriv is installed");
        let out = child.stdout.take().expect("stdout is piped");
        let mut port = String::new();
        BufReader::new(out).read_line(&mut port).expect("a line");
        let at = format!("127.0.0.1:{}", port.trim());
        Self { child, at }
    }

    /// Runs schism against the mock, with the user and the password that the mock expects.
    fn schism(&self, shell: &Shell, args: &[&str]) -> Ended {
        let mut command = shell.command(&[args, &["--at", &self.at]].concat());
        command
            .env("COUCHBASE_USER", "schism")
            .env("COUCHBASE_PASSWORD", "secret");
        ended(command.output().expect("the program starts"))
    }
}

impl Drop for Mock {
    fn drop(&mut self) {
        // Ignore an error: the mock may have ended by itself.
        let _ = self.child.kill();
        self.child.wait().expect("the mock ends");
    }
}

/// A run: its workload, a change to the adapter, the options of the mock, and the expected exit code. The change is optional. It
/// is a pair of a text in the adapter's source and its replacement.
type Run = (
    &'static str,
    Option<(&'static str, &'static str)>,
    &'static [&'static str],
    i32,
);

const RUNS: [Run; 8] = [
    ("register", None, &[], 0),
    ("counter", None, &[], 0),
    // The option `--errors` makes the mock return errors that leave the outcome of a call unknown. A run must not report these
    // errors as violations.
    ("register", None, &["--errors", "0.05"], 0),
    ("counter", None, &["--errors", "0.05"], 0),
    // The option `--loses` makes the mock lose changes that it has acknowledged. A run must find the loss.
    ("register", None, &["--loses", "0.05"], 1),
    ("counter", None, &["--loses", "0.05"], 1),
    // After the errors 12009 and 17019, the call may have happened. Each of the next two runs changes the adapter so that it
    // wrongly reports `fail` for one of these errors. The run must therefore find a violation.
    (
        "register",
        Some(("(10000, 13014)", "(10000, 13014, 12009)")),
        &["--errors", "0.2"],
        1,
    ),
    (
        "counter",
        Some(("(17006, 17020)", "(17006, 17020, 17019)")),
        &["--errors", "0.2"],
        1,
    ),
];

#[test]
#[ignore = "needs python3"]
fn calls_can_be_tried_by_hand() {
    needs(&NEEDED);
    let shell = Shell::new();
    with(&shell, &[]);
    let mock = Mock::start(&[]);
    let attempt = |words: &[&str]| {
        let args = [&["adapter", "try", "couchbase.yaml"], words].concat();
        mock.schism(&shell, &args).code(0)
    };
    attempt(&["write", "key=1", "value=3"]).says("outcome  ok\n");
    attempt(&["cas", "key=1", "from=3", "to=4"]).says("outcome  ok\n");
    attempt(&["cas", "key=1", "from=3", "to=5"]).says("(cas-mismatch)");
    attempt(&["read", "key=1", "--workload", "register"]).says("outcome  ok 4\n");
    attempt(&["add", "key=1", "value=2"]).says("outcome  ok\n");
    attempt(&["prepare", "keys=2", "--workload", "counter"]).says("prepared the workload counter");
    attempt(&["add", "key=99", "value=2"]).says("(no-such-counter");
    attempt(&["read", "key=1", "--workload", "counter"]).says("outcome  ok 2\n");
    // If Couchbase does not know the user, the call certainly did not happen.
    with(
        &shell,
        &[("couchbase.py", "\"COUCHBASE_USER\"", "\"NOBODY\"")],
    );
    attempt(&["write", "key=1", "value=3"])
        .says("fail: the operation did not take effect (error-10000");
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs python3"]
    fn the_adapter_passes_its_checks() {
        let _alone = ALONE.lock();
        needs(&NEEDED);
        let shell = Shell::new();
        with(&shell, &[]);
        let test = [
            "adapter",
            "test",
            "couchbase.yaml",
            "--json",
            "--op-timeout",
            "2s",
        ];
        let said = Mock::start(&[]).schism(&shell, &test).code(0);
        let page: Value = serde_json::from_str(&said.out).expect("JSON");
        let checks = page["checks"].as_array().expect("a list");
        assert_eq!(bad(checks), [""; 0], "{page}");
        // There are twelve checks for the register and six for the counter.
        assert_eq!(checks.len(), 18, "{page}");
    }

    #[test]
    #[ignore = "needs python3"]
    fn runs_find_lost_changes_and_wrong_refusals_and_nothing_else() {
        let _alone = ALONE.lock();
        needs(&NEEDED);
        for (workload, change, options, code) in RUNS {
            let shell = Shell::new();
            let changes: Vec<_> = change
                .iter()
                .map(|(from, to)| ("couchbase.py", *from, *to))
                .collect();
            with(&shell, &changes);
            // A run that must find a violation stops as soon as it has one, so a long time limit makes the test no slower.
            let time = if code == 0 { "8s" } else { "60s" };
            let run = [
                "run",
                "couchbase.yaml",
                "--workload",
                workload,
                "--time",
                time,
                "--fail-fast",
                "--progress",
                "none",
            ];
            let said = Mock::start(options).schism(&shell, &run).code(code);
            said.says(&format!("{workload} × none × couchbase"));
        }
    }
}

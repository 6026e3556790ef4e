//! Tests of `schism run` against a user's own database, which schism calls through an adapter. The database is provided by each
//! test, not by the run under test. Schism injects no faults into a database that it did not start.

use std::{
    net::TcpListener,
    process::{Child, Command, Stdio},
    time::Duration,
};

use serde_json::Value;

use super::{Shell, needs, support::eventually, tested, with};

/// A Redis server that is started by the test, not by schism.
pub(super) struct Redis {
    child: Child,
    pub(super) at: String,
}

impl Redis {
    pub(super) fn start(shell: &Shell) -> Self {
        // Try several times, because another process may take the port before Redis does.
        let started = (0..5).find_map(|_| Self::try_to_start(shell));
        started.expect("Redis starts within five attempts")
    }

    fn try_to_start(shell: &Shell) -> Option<Self> {
        let port = TcpListener::bind("127.0.0.1:0")
            .expect("a port")
            .local_addr()
            .expect("the listener has an address")
            .port();
        let child = Command::new("setpriv")
            .args([
                "--pdeathsig",
                "KILL",
                "--",
                "redis-server",
                "--bind",
                "127.0.0.1",
                "--port",
            ])
            .arg(port.to_string())
            .args(["--save", "", "--dir"])
            .arg(shell.path())
            .stdout(Stdio::null())
            .spawn()
            .expect("setpriv is installed");
        let at = format!("127.0.0.1:{port}");
        let mut redis = Self { child, at };
        let mut ended = false;
        eventually(Duration::from_secs(120), || {
            ended = redis.child.try_wait().expect("a child").is_some();
            ended || std::net::TcpStream::connect(&redis.at).is_ok()
        });
        (!ended).then_some(redis)
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        // Ignore an error: the server may have ended by itself.
        let _ = self.child.kill();
        self.child.wait().expect("Redis exits");
    }
}

/// A stand-in for the user's database: a background run of schism's embedded store. The adapter under test sends its calls
/// to the nodes that this background run has started.
struct Toy(Child);

impl Toy {
    /// Starts the run. Also returns the address at which its first node serves.
    fn start(shell: &Shell) -> (Self, String) {
        let args = [
            "run", "embedded", "--nodes", "3", "--faults", "none", "--rate", "1/m", "--time", "90s",
        ];
        let mut command = shell.command(&[&args[..], &["--progress", "none"]].concat());
        let toy = Self(
            command
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .expect("schism starts"),
        );
        let port = || {
            let places = std::fs::read_dir(shell.path()).ok()?.flatten();
            let layouts = places.map(|place| place.path().join("store/cluster.json"));
            let text = layouts
                .filter_map(|path| std::fs::read_to_string(path).ok())
                .next()?;
            let layout: Value = serde_json::from_str(&text).ok()?;
            layout["members"][0]["port"].as_u64()
        };
        let up = || {
            port().is_some_and(|port| {
                std::net::TcpStream::connect(format!("127.0.0.1:{port}")).is_ok()
            })
        };
        assert!(
            eventually(Duration::from_secs(120), up),
            "the store does not serve"
        );
        (toy, format!("127.0.0.1:{}", port().expect("a port")))
    }
}

impl Drop for Toy {
    fn drop(&mut self) {
        self.0.kill().expect("the run can be killed");
        self.0.wait().expect("the run exits");
    }
}

#[test]
#[ignore = "needs redis-server and python3"]
fn the_checks_wait_for_a_running_server_that_is_silent_at_first() {
    needs(&["redis-server", "python3"]);
    let shell = Shell::new();
    with(&shell, &[]);
    let redis = Redis::start(&shell);
    let mut other = std::net::TcpStream::connect(&redis.at).expect("it listens");
    std::io::Write::write_all(&mut other, b"CLIENT PAUSE 5000\r\n").expect("it is sent");
    let (ended, checks) = tested(&shell, "redis.yaml", &["--at", &redis.at]);
    assert_eq!(ended.code, Some(0), "{checks:#?}");
}

#[test]
#[ignore = "long"]
fn a_project_from_schism_new_runs_unchanged() {
    let shell = Shell::new();
    let (_toy, at) = Toy::start(&shell);
    let url = format!("http://{at}");
    let new = ["new", "toy", "--http", &url];
    shell.schism(&new).code(0).says("cd toy && schism run");
    shell.schism(&new).code(2).says("toy already exists");
    let file = "toy/toy.yaml";
    let (ended, checks) = tested(&shell, file, &["--at", &at]);
    assert_eq!(ended.code, Some(0), "{checks:#?}");
    let run = [
        "run",
        "toy/schism.yaml",
        "--time",
        "6s",
        "--progress",
        "none",
    ];
    shell.schism(&run).code(0).says("register × none × toy");
    for made in ["toy/schism.yaml", ".github/workflows/schism-toy.yml"] {
        assert!(shell.path().join(made).exists(), "{made}");
    }
    shell
        .schism(&["new", "Toy Two", "--stdio", "python3 x.py"])
        .code(2)
        .says("lowercase letters");
    shell
        .schism(&["new", "toy-two", "--stdio", "'unfinished"])
        .code(2)
        .says("unclosed quote");
    assert!(!shell.path().join("toy-two").exists());
    shell
        .schism(&["new", "toy-two", "--stdio", "python3 x.py"])
        .code(0);
    shell.schism(&["new", "toy-three"]).code(2);
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs redis-server and python3"]
    fn running_servers_get_calls_but_no_faults() {
        needs(&["redis-server", "python3", "setpriv"]);
        let shell = Shell::new();
        with(&shell, &[]);
        let redis = Redis::start(&shell);
        let call = |words: &[&str]| {
            let args = [
                &["adapter", "try", "redis.yaml"],
                words,
                &["--at", &redis.at],
            ]
            .concat();
            shell.schism(&args).code(0)
        };
        call(&["write", "key=7", "value=93"]).says("outcome  ok\n");
        call(&["cas", "key=7", "from=1", "to=2"])
            .says("outcome  fail: the operation did not take effect (cas-mismatch)");
        call(&["read", "key=7"])
            .says("outcome  ok 93\n")
            .says("rule     it says ok\n");
        call(&["read", "key=8"]).says("outcome  ok, absent\n");

        // Run twice. The second run finds the data of the first run, and must not report it as a violation.
        shell.write(
            "schism.yaml",
            &format!("target: {{ adapter: redis.yaml, at: ['{}'] }}\n", redis.at),
        );
        for tested in [false, true] {
            let args = [
                "run",
                "--time",
                "10s",
                "--rate",
                "300/s",
                "--progress",
                "none",
            ];
            let said = shell
                .schism(&args)
                .code(0)
                .says("is already running, so no faults are injected");
            let warned = said.err.contains("redis has not passed its tests");
            assert_eq!(warned, !tested, "{said:?}");
            let test = [
                "adapter",
                "test",
                "redis.yaml",
                "--op-timeout",
                "2s",
                "--at",
                &redis.at,
            ];
            shell.schism(&test).code(0);
        }
        let verdict = std::fs::read_to_string(shell.path().join("runs/latest/verdict.json"))
            .expect("the run wrote a verdict");
        let verdict: Value = serde_json::from_str(&verdict).expect("JSON");
        assert_eq!(verdict["case"], "register × none × redis", "{verdict}");
        // The final reads alone are 64 calls, because each of four clients reads sixteen keys.
        assert!(verdict["ops"]["ok"].as_u64() > Some(64), "{verdict}");
        let calls = std::fs::read_to_string(shell.path().join("runs/latest/history.jsonl"))
            .expect("the run wrote a history");
        assert!(calls.contains("\"cas\""), "the run made no cas operation");

        let refused = shell.schism(&["run", "--faults", "kill", "--time", "2s"]);
        refused
            .code(2)
            .says("cannot inject faults into nodes that it did not start")
            .says("--lab 5");
        shell
            .schism(&["run", "redis.yaml", "--at", "localhost"])
            .code(2)
            .says("such as localhost:7000");
        shell
            .schism(&["run", "embedded", "--at", &redis.at])
            .code(2)
            .says("target.at");
    }

    #[test]
    #[ignore = "needs python3"]
    fn a_run_in_which_nothing_succeeds_ends_early_and_says_why() {
        needs(&["python3"]);
        let shell = Shell::new();
        // The adapter refuses every call after the first one, like a database whose disk has become full.
        shell.write(
            "full.py",
            r#"
import json, os, sys
input()
print(json.dumps({"ready": {"v": 1, "ops": ["read", "write", "cas"]}}), flush=True)
for call in map(json.loads, sys.stdin):
    said = {"fail": "read-only: the disk is full"} if os.path.exists("asked") else {"ok": None}
    open("asked", "w").close()
    print(json.dumps({"id": call["id"], **said}), flush=True)
"#,
        );
        shell.write(
            "full.yaml",
            "adapter: full\nport: 1\nstdio: python3 full.py\n",
        );
        let run = ["run", "full.yaml", "--at", "127.0.0.1:1"];
        let time = ["--time", "10m", "--rate", "100/s", "--progress", "none"];
        shell
            .schism(&[&run[..], &time].concat())
            .code(3)
            .says("no operation succeeded in the first 10s, so the run stops now: read-only × ")
            .says("The most frequent errors: read-only × ")
            .says("(n1: read-only: the disk is full)");
    }
}

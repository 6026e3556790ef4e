//! Tests adapters for workloads other than registers. An adapter tells schism how to call a database. Correct adapters must pass.
//! Adapters that lie about their calls must be caught, by `schism adapter test` or by a run.

use parking_lot::Mutex;
use serde_json::Value;

use super::{Shell, bad, needs, runs::Redis, tested, with};

const REDIS: [&str; 3] = ["redis-server", "python3", "setpriv"];

/// The lock for tests that start many programs, so that only one such test runs at a time. Tests that do not take the lock may
/// still run alongside that test.
pub(super) static ALONE: Mutex<()> = Mutex::new(());

/// Returns the results of the checks of a workload.
fn of<'a>(checks: &'a [Value], workload: &str) -> Vec<&'a Value> {
    let own = checks.iter().filter(|c| c["workload"] == workload);
    own.collect()
}

/// A deliberate bug in the SQLite adapter: the workload, the text replacements that introduce the bug, and the message expected
/// from the checks.
type Lie = (
    &'static str,
    &'static [(&'static str, &'static str)],
    &'static str,
);

const LIES: [Lie; 6] = [
    (
        "bank",
        &[("balance = balance - ?1", "balance = balance - 2 * ?1")],
        "the total of all accounts changed from 800 to",
    ),
    (
        "set-full",
        &[(
            "sql(\"INSERT INTO members VALUES (?, ?)\", key or 0, element)",
            "pass",
        )],
        "it was not visible",
    ),
    (
        "list-append",
        &[(
            "ORDER BY place\", step[1]",
            "ORDER BY place DESC\", step[1]",
        )],
        "appends must go to its end",
    ),
    (
        "unique-ids",
        &[(".lastrowid", ".lastrowid // 2")],
        "was returned twice",
    ),
    (
        "queue",
        &[(
            "return list(iter(lambda: dequeue(sql, key, value), None))",
            "return 2 * list(iter(lambda: dequeue(sql, key, value), None))",
        )],
        "it appeared 2 times",
    ),
    (
        "counter",
        &[("coalesce(sum(amount), 0)", "2 * coalesce(sum(amount), 0)")],
        "it appeared 2 times",
    ),
];

/// The edits to the Redis adapter that split a transfer into two Lua scripts. The first script takes the money from one account,
/// and the second adds it to the other. A read between the two scripts misses the money. Each edit is `(file, old text, new text)`.
const TORN: [(&str, &str, &str); 2] = [
    (
        "redis-lua.py",
        "\n        redis.call('hincrby', S, V.to, V.amount)\"\"\",",
        "\"\"\",\n    (\"bank\", \"arrive\"): \"redis.call('hincrby', S, V.to, V.amount)\",",
    ),
    (
        "redis-lua.py",
        "        said = {\"ok\": ask(\"EVAL\", *words)} if script else {\"fail\": \"unsupported\"}\n",
        "        said = {\"ok\": ask(\"EVAL\", *words)}\n        if call[\"f\"] == \"transfer\":\n            \
         ask(\"EVAL\", words[0].replace(script, SCRIPTS[\"bank\", \"arrive\"]), *words[1:])\n",
    ),
];

#[test]
#[ignore = "needs redis-server and python3"]
fn a_transfer_that_is_not_atomic_is_caught_by_a_run() {
    let _alone = ALONE.lock();
    needs(&REDIS);
    // A run that must find a violation stops as soon as it has one, so a long time limit makes the test no slower.
    let until_one = &["--time", "60s", "--fail-fast"][..];
    for (changes, code, time) in [(&[][..], 0, &["--time", "4s"][..]), (&TORN, 1, until_one)] {
        let shell = Shell::new();
        with(&shell, changes);
        let redis = Redis::start(&shell);
        let run = [
            "run",
            "redis-lua.yaml",
            "--at",
            &redis.at,
            "--workload",
            "bank",
            "--progress",
            "none",
        ];
        let said = shell.schism(&[&run[..], time].concat()).code(code);
        said.says("bank × none × redis-lua");
    }
}

#[test]
#[ignore = "needs redis-server and python3"]
fn any_function_can_be_tried_by_hand() {
    needs(&REDIS);
    let shell = Shell::new();
    with(&shell, &[]);
    let redis = Redis::start(&shell);
    let attempt = |words: &[&str], code| {
        let args = [
            &["adapter", "try", "redis-lua.yaml"],
            words,
            &["--at", &redis.at],
        ]
        .concat();
        shell.schism(&args).code(code)
    };
    attempt(&["prepare", "accounts=2", "balance=10"], 0).says("prepared the workload bank");
    attempt(&["transfer", "from=0", "to=1", "amount=3"], 0).says("outcome  ok\n");
    attempt(&["transfer", "from=0", "to=1", "amount=30"], 0)
        .says("fail: the operation did not take effect (no-money");
    attempt(&["read"], 0).says(r#"outcome  ok {"0":7,"1":13}"#);
    attempt(&["txn", r#"value=[["append",1,7],["r",1,null]]"#], 0)
        .says(r#"outcome  ok [["append",1,7],["r",1,[7]]]"#);
    attempt(&["transfer", "from=0"], 2).says("transfer cannot have the value");
    attempt(&["transfre"], 2).says("available: txn of list-append, transfer and read of bank");
    attempt(&["prepare", "acounts=2"], 2).says("has no setting \"acounts\"");
    attempt(&["read", "--workload", "queue"], 2)
        .says("does not serve the workload queue; it serves list-append, bank");
}

/// A bank that is called over HTTP.
const BANK: &str = r#"import http.server, json, sys, threading
balances, lock = {}, threading.Lock()


class Bank(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def log_message(self, *_):
        pass

    def asked(self):
        return json.loads(self.rfile.read(int(self.headers["Content-Length"])))

    def answer(self, status, value=None):
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        with lock:
            self.answer(200, {"accounts": balances})

    def do_PUT(self):
        account, asked = self.path.rsplit("/", 1)[1], self.asked()
        with lock:
            new = account not in balances
            balances.setdefault(account, asked["balance"])
        self.answer(201 if new else 409)

    def do_POST(self):
        asked = self.asked()
        with lock:
            enough = balances[str(asked["from"])] >= asked["amount"]
            if enough:
                balances[str(asked["from"])] -= asked["amount"]
                balances[str(asked["to"])] += asked["amount"]
        self.answer(200 if enough else 409)


http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Bank).serve_forever()
"#;

const BANK_FILE: &str = r#"adapter: http-bank
port: 7000
ops:
  prepare:  { put: "/{space}/{each}", each: accounts, json: { balance: "{balance}" }, mismatch: 409 }
  read:     { get: "/{space}", value: "$.accounts" }
  transfer: { post: "/{space}", json: { from: "{from}", to: "{to}", amount: "{amount}" }, mismatch: 409 }
launch: { command: "python3 bank.py {port}" }
"#;

#[test]
#[ignore = "needs python3"]
fn an_adapter_file_can_serve_the_bank_workload_over_http() {
    needs(&["python3"]);
    let shell = Shell::new();
    shell.write("bank.py", BANK);
    shell.write("bank.yaml", BANK_FILE);
    let (ended, checks) = tested(&shell, "bank.yaml", &[]);
    assert_eq!(bad(&checks), [""; 0], "{checks:#?}");
    assert_eq!((ended.code, checks.len()), (Some(0), 6));
    // Change the adapter file to report a timeout as `fail`, which claims that the call did not happen. A call that timed out
    // may still have happened, so the check "lie drill" must catch this false claim.
    let lies = "timeout: 1s\noutcomes: { fail: [refused, reset, timeout] }\nlaunch:";
    shell.write("bank.yaml", &BANK_FILE.replace("launch:", lies));
    let (_, checks) = tested(&shell, "bank.yaml", &[]);
    assert_eq!(bad(&checks), ["lie drill"], "{checks:#?}");
    // If the file has a mistake, the message says where the mistake is, and what to write instead.
    shell.write("bank.yaml", &BANK_FILE.replace("transfer:", "tranfser:"));
    shell
        .schism(&["adapter", "test", "bank.yaml"])
        .code(2)
        .says("bank.yaml:")
        .says("did you mean `transfer`?");
}

mod nightly {

    use super::*;

    #[test]
    #[ignore = "needs redis-server and python3"]
    fn honest_adapters_pass_the_checks_of_each_workload_that_they_serve() {
        let _alone = ALONE.lock();
        needs(&REDIS);
        for (file, workloads) in [
            ("redis-lua.yaml", &["bank", "list-append"][..]),
            (
                "sqlite.yaml",
                &[
                    "register",
                    "list-append",
                    "set-full",
                    "counter",
                    "bank",
                    "unique-ids",
                    "queue",
                ],
            ),
        ] {
            let shell = Shell::new();
            with(&shell, &[]);
            let (ended, checks) = tested(&shell, file, &[]);
            assert_eq!(bad(&checks), [""; 0], "{file}: {checks:#?}");
            assert_eq!(ended.code, Some(0));
            for workload in workloads {
                let made = of(&checks, workload);
                assert!(made.len() >= 6, "{file}: {workload}: {checks:#?}");
            }
        }
    }

    #[test]
    #[ignore = "needs python3"]
    fn a_lie_about_a_workload_is_caught_by_its_checks() {
        let _alone = ALONE.lock();
        needs(&["python3"]);
        for (workload, changes, told) in LIES {
            let shell = Shell::new();
            let changes: Vec<_> = changes.iter().map(|(a, b)| ("sqlite.py", *a, *b)).collect();
            with(&shell, &changes);
            let (ended, checks) = tested(&shell, "sqlite.yaml", &["--workload", workload]);
            assert_eq!(ended.code, Some(1), "{workload}: {checks:#?}");
            let caught = checks
                .iter()
                .find(|c| c["mark"] == "bad")
                .expect("one check fails");
            let saw = caught["saw"].as_str().expect("text");
            assert!(saw.contains(told), "{workload}: {caught}");
        }
    }

    #[test]
    #[ignore = "needs python3"]
    fn an_adapter_generated_for_a_workload_runs_unchanged() {
        needs(&["python3"]);
        let shell = Shell::new();
        shell
            .schism(&["new", "mine", "--workload", "bank"])
            .code(0)
            .says("mine/mine.py");
        let (ended, checks) = tested(&shell, "mine/mine.yaml", &[]);
        assert_eq!(ended.code, Some(0), "{checks:#?}");
        let run = [
            "run",
            "mine/schism.yaml",
            "--time",
            "8s",
            "--progress",
            "none",
        ];
        shell.schism(&run).code(0).says("bank × none × mine");
        let http = [
            "new",
            "web",
            "--workload",
            "bank",
            "--http",
            "localhost:7000",
        ];
        shell.schism(&http).code(0);
        let file =
            std::fs::read_to_string(shell.path().join("web/web.yaml")).expect("the file exists");
        assert!(file.contains("transfer: {"), "{file}");
        shell
            .schism(&["new", "no", "--workload", "bnak"])
            .code(2)
            .says("bank");
    }
}

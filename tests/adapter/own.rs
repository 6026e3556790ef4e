//! Tests workloads that an adapter declares, on a server that books seats and can be made to book one twice.

use std::{
    fs,
    net::{TcpListener, TcpStream},
    process::{Child, Command},
    time::Duration,
};

use serde_json::{Value, json};

use super::{
    Shell, bad,
    support::{UNTIL_FOUND, eventually, needs, root},
    tested,
};

const ADAPTER: &str = include_str!("files/seats.yaml");

/// Returns a folder with the adapter `x.yaml`, and all that it needs.
fn project(adapter: &str) -> Shell {
    needs(&["python3"]);
    let shell = Shell::new();
    shell.write("x.yaml", adapter);
    shell.write("seats.py", include_str!("files/seats.py"));
    shell.write("seat.py", include_str!("files/seat.py"));
    shell.write("seat_rules.py", include_str!("files/seat_rules.py"));
    shell.write("guest.py", include_str!("files/guest.py"));
    shell
}

/// Returns the adapter with `to` in place of the text from `from` up to `until`.
fn replaced(adapter: &str, from: &str, until: &str, to: &str) -> String {
    let (before, rest) = adapter.split_once(from).expect("the first text");
    let (_, after) = rest.split_once(until).expect("the second text");
    format!("{before}{to}{until}{after}")
}

fn by_program() -> String {
    replaced(ADAPTER, "ops:", "launch:", "stdio: python3 guest.py\n")
}

fn chosen_by_program() -> String {
    replaced(&by_program(), "calls:", "    model:", "calls: program\n")
}

/// A server on loopback, with its address.
struct Server(Child, String);

impl Server {
    fn start(shell: &Shell, mode: &str) -> Self {
        let free = TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr());
        let at = free.expect("a free port");
        let child = Command::new("python3")
            .args(["seats.py", "127.0.0.1", &at.port().to_string()])
            .args(["data", "127.0.0.1", mode])
            .current_dir(shell.path())
            .spawn();
        let server = Self(child.expect("python3 starts"), at.to_string());
        let listens = || TcpStream::connect(at).is_ok();
        assert!(eventually(Duration::from_secs(20), listens));
        server
    }

    fn run<'a>(&'a self, more: &[&'a str]) -> Vec<&'a str> {
        [
            &["run", "x.yaml", "--concurrency", "4", "--at", &self.1],
            more,
        ]
        .concat()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Runs an adapter on a sound server, and on one that books a seat twice.
fn passes_and_finds_a_double_booking(adapter: &str) {
    let shell = project(adapter);
    let sound = Server::start(&shell, "sound");
    // On a busy machine, the programs of the clients take a second to start.
    shell.judged(&sound.run(&["--time", "4s"])).code(0);
    let history = shell.records("history.jsonl");
    for f in ["book", "cancel", "look"] {
        assert!(history.iter().any(|it| it["f"] == f && it["type"] == "ok"));
    }
    assert!(history.iter().all(|it| it["f"] != "next"));
    let racy = Server::start(&shell, "racy");
    let until_found = [&UNTIL_FOUND[..], &["--keys", "1", "--rate", "400/s"]].concat();
    shell.judged(&racy.run(&until_found)).code(1).says("book");
}

#[test]
#[ignore = "needs python3"]
fn requests_find_a_double_booking() {
    passes_and_finds_a_double_booking(ADAPTER);
}

#[test]
#[ignore = "needs python3"]
fn calls_to_a_program_find_a_double_booking() {
    passes_and_finds_a_double_booking(&by_program());
}

#[test]
#[ignore = "needs python3"]
fn calls_that_a_program_chooses_find_a_double_booking() {
    passes_and_finds_a_double_booking(&chosen_by_program());
}

#[test]
#[ignore = "needs python3"]
fn a_run_is_judged_again_with_nothing_else_at_hand_and_only_trust_starts_its_model() {
    let shell = project(ADAPTER);
    let server = Server::start(&shell, "blind");
    shell.judged(&server.run(&["--time", "1s"])).code(1);
    let (run, other) = (shell.path().join("runs/latest"), Shell::new());
    let copy = other
        .path()
        .join("runs")
        .join(shell.record("meta.json")["run"].as_str().unwrap());
    fs::create_dir_all(copy.parent().unwrap()).unwrap();
    fs::rename(run.canonicalize().unwrap(), &copy).unwrap();
    drop((server, shell));
    let (model, started) = (copy.join("model/seat.py"), other.path().join("started"));
    let text = fs::read_to_string(&model).unwrap();
    fs::write(&model, format!("open({started:?}, 'w')\n{text}")).unwrap();
    let run = copy.to_str().unwrap();
    fs::remove_file(copy.join("report.html")).unwrap();
    other.schism(&["report", run]).code(0);
    assert!(
        fs::read_to_string(copy.join("report.html"))
            .unwrap()
            .contains("book")
    );
    other.schism(&["index"]).code(0);
    other.schism(&["show", run]).says("book");
    other
        .schism(&["export", run, "--to", "edn"])
        .code(0)
        .says(":book");
    other.schism(&["check", run]).code(1).says("--trust");
    other
        .schism(&["check", run, "--finding", "1", "--minimal"])
        .code(1);
    other.write("none.py", "");
    other
        .schism(&["check", run, "--checker", "none.py"])
        .code(3);
    assert!(!started.exists());
    other
        .schism(&["check", run, "--trust"])
        .code(1)
        .says("model/seat.py");
    assert!(started.exists());
    other
        .schism(&["check", run, "--trust", "--finding", "1", "--minimal"])
        .code(1)
        .says("--model");
}

#[test]
#[ignore = "needs python3"]
fn two_workloads_run_at_once_and_each_has_its_own_model() {
    let more = "  rows: { calls: { look: { final: true }, cancel: {} }, model: taken.py }\nops:\n  \
                rows: { look: { get: '/{space}/{key}', absent: 404 }, cancel: { delete: '/{space}/{key}' } }\n";
    let shell = project(&ADAPTER.replace("ops:\n", more));
    let server = Server::start(&shell, "sound");
    let both = server.run(&["--time", "1s", "--workload", "seats+rows"]);
    let model = include_str!("files/seat.py");
    shell.write("taken.py", model);
    shell.judged(&both).code(0);
    shell.write(
        "taken.py",
        &model
            .replace("[None]", "[7]")
            .replace("list(states)", "[7] * (call.get('returned') == 7)"),
    );
    shell.judged(&both).code(1);
    let verdict = shell.record("verdict.json");
    let findings = verdict["findings"].as_array().unwrap();
    assert!(
        findings.iter().all(|it| it["workload"] == "rows"),
        "{verdict}"
    );
}

#[test]
#[ignore = "needs python3"]
fn a_checker_judges_beside_the_model_or_in_its_place() {
    const BOOKED: &str = "import json, sys\nfor it in map(json.loads, open(sys.argv[1])):\n    \
        if it['f'] == 'book' and it['type'] == 'ok': print(json.dumps({'code': 'booked', 'calls': [it['index']]}))\n";
    for (judges, has_model) in [
        ("model: ./seat.py\n    check: c.py", true),
        ("observes: [look]\n    check: c.py", false),
    ] {
        let shell = project(&ADAPTER.replace("model: ./seat.py", judges));
        let server = Server::start(&shell, "blind");
        let run = server.run(&["--time", "1s"]);
        shell.write("c.py", "");
        shell.judged(&run).code(has_model.into());
        shell.write("c.py", BOOKED);
        shell.judged(&run).code(1);
        let found = shell.findings();
        assert!(found.contains(&"own/booked".into()), "{found:?}");
        assert_eq!(found.iter().any(|it| it != "own/booked"), has_model);
        shell.schism(&["accept", "latest"]).code(0);
        shell.schism(&["check", "latest"]).code(0);
    }
}

#[test]
#[ignore = "needs python3"]
fn the_test_of_an_adapter_asks_the_model() {
    let lying = ADAPTER.replace("launch:", "outcomes: { fail: [refused, reset] }\nlaunch:");
    for (adapter, wrong) in [
        (ADAPTER.to_owned(), None),
        (chosen_by_program(), None),
        (
            ADAPTER.replace(", mismatch: 412", ""),
            Some("does what it says"),
        ),
        (lying, Some("lie drill")),
    ] {
        let (_, checks) = tested(&project(&adapter), "x.yaml", &[]);
        assert_eq!(bad(&checks), Vec::from_iter(wrong), "{checks:#?}");
        let drill = checks.iter().find(|it| it["name"] == "lie drill").unwrap();
        assert!(wrong.is_some() || drill["mark"] == "good", "{drill}");
    }
}

#[test]
fn an_unknown_workload_or_function_is_answered_with_the_way_to_declare_it() {
    let shell = Shell::new();
    let adapter = |ops| format!("adapter: x\nport: 1\nops: {ops}\n");
    shell.write("a.yaml", &adapter("{ book: { put: / } }"));
    shell.write("b.yaml", &adapter("{ seats: { book: { put: / } } }"));
    shell.write("c.yaml", &adapter("{ register: { book: { put: / } } }"));
    for args in [
        &["run", "embedded", "--workload", "./seats.py"][..],
        &["run", "a.yaml"],
        &["run", "b.yaml"],
        &["run", "c.yaml"],
    ] {
        shell.schism(args).code(2).says("`workloads.NAME`");
    }
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_violation_before_the_crash_is_not_blamed_on_it() {
    let _alone = root::alone(&["python3"]);
    let shell = project(&ADAPTER.replace("default: sound", "default: blind"));
    let run = "run x.yaml --lab 1 --keys 1 --faults kill --time 5m --set schedule.crashes.rounds=1";
    shell.judged(&Vec::from_iter(run.split(' '))).code(1);
    let latest = shell.path().join("runs/latest").canonicalize().unwrap();
    let runs = fs::read_dir(latest.parent().unwrap()).unwrap().flatten();
    let causes = runs.filter_map(|it| fs::read(it.path().join("cause.json")).ok());
    let causes = Vec::from_iter(
        causes.map(|it| serde_json::from_slice::<Value>(&it).unwrap()["cause"].clone()),
    );
    let needs_nothing = |it: &Value| it["needs"] == json!([]) && it["tested"] == true;
    assert!(causes.iter().any(needs_nothing), "{causes:?}");
}

#[test]
#[ignore = "needs root, sshd, nft and python3"]
fn a_workload_of_ones_own_passes_under_faults() {
    let _alone = root::alone(&["python3"]);
    let shell = project(ADAPTER);
    shell.write(
        "schism.yaml",
        "{ target: x.yaml, cluster: { lab: 3 }, run: { time: 5s }, schedule: { script: [{ at: 1s, inject: kill@n2, for: 2s }] } }",
    );
    shell.judged(&["run"]).code(0).says("1 verified");
    root::assert_nothing_left(shell.path());
}

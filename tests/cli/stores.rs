//! Tests `schism check` on the store folders of Jepsen and Maelstrom, and its JSON on a terminal that knows only ASCII.

use std::{
    fs,
    io::Write,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use serde_json::{Value, json};

use crate::support::{self, Shell};

/// A successful call: its process, its function, its argument and its result.
type Call = (u8, &'static str, &'static str, &'static str);

const FRESH: &[Call] = &[
    (0, "write", "1", "1"),
    (0, "write", "2", "2"),
    (1, "read", "nil", "2"),
];
const STALE: &[Call] = &[
    (0, "write", "1", "1"),
    (0, "write", "2", "2"),
    (1, "read", "nil", "1"),
];
/// Serializable, but not strict serializable: the second transaction misses an append that was acknowledged before it began.
const BEHIND: &[Call] = &[
    (0, "txn", "[[:append 1 1]]", "[[:append 1 1]]"),
    (1, "txn", "[[:r 1 nil]]", "[[:r 1 []]]"),
    (2, "txn", "[[:r 1 nil]]", "[[:r 1 [1]]]"),
];
/// A write skew, which snapshot isolation allows.
const SKEW: &[Call] = &[
    (
        0,
        "txn",
        "[[:r 1 nil] [:append 2 1]]",
        "[[:r 1 []] [:append 2 1]]",
    ),
    (
        1,
        "txn",
        "[[:r 2 nil] [:append 1 1]]",
        "[[:r 2 []] [:append 1 1]]",
    ),
    (
        2,
        "txn",
        "[[:r 1 nil] [:r 2 nil]]",
        "[[:r 1 [1]] [:r 2 [1]]]",
    ),
];
const VALID: &str = "{:stats {:valid? true},\n :valid? true}\n";
const INVALID: &str =
    "{:perf {:valid? true},\n :workload {:expected [... 4], :valid? false},\n :valid? false}\n";
const MAELSTROM: &str =
    ":db #object[maelstrom.db$db$reify__1 \"0x1\" \"maelstrom.db$db$reify__1@1\"]";
const LOGGED: &str = "2026-01-02 03:04:05,678{GMT}\tINFO\t[jepsen test runner]";

fn lines(calls: &[Call], line: impl Fn(u8, &str, &str, &str) -> String) -> String {
    let call = |&(process, f, argument, result): &Call| {
        line(process, "invoke", f, argument) + &line(process, "ok", f, result)
    };
    calls.iter().map(call).collect()
}

fn edn(calls: &[Call]) -> String {
    lines(calls, |process, kind, f, value| {
        format!("{{:type :{kind}, :f :{f}, :value {value}, :process {process}}}\n")
    })
}

fn columns(prefix: &str, calls: &[Call]) -> String {
    lines(calls, |process, kind, f, value| {
        format!("{prefix}{process}\t:{kind}\t:{f}\t{value}\n")
    })
}

/// Returns the head of a log with these arguments, and these entries in its test map.
fn head(arguments: &str, entries: &str) -> String {
    format!(
        "{LOGGED} jepsen.core: Command line:\nlein run test --password opensesame {arguments}\n\
         {LOGGED} jepsen.core: Running test:\n{{:active-histories #<Atom@2ab8589a: #{{}}>,\n \
         :generator ({{:type :invoke, :isolation :read-uncommitted}} ...),\n {entries}}}\n\n"
    )
}

/// Returns a log that lists these calls.
fn log(calls: &[Call]) -> String {
    head("", "") + &columns(&format!("{LOGGED} jepsen.util: "), calls)
}

/// Writes a run to `store/NAME/TIME`, and points `store/latest` at it. A file whose name ends in `.gz` is compressed.
fn run(shell: &Shell, name: &str, files: &[(&str, &str)]) -> PathBuf {
    let store = shell.path().join("store");
    let earlier = fs::read_dir(store.join(name)).map_or(0, Iterator::count);
    let folder = format!("{name}/20260102T0304{earlier:02}.678+0100");
    for (name, text) in files {
        let path = store.join(&folder).join(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a new folder");
        let mut bytes = text.as_bytes().to_vec();
        if name.ends_with(".gz") {
            let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            packed.write_all(&bytes).expect("memory");
            bytes = packed.finish().expect("memory");
        }
        fs::write(path, bytes).expect("a new file");
    }
    let _ = fs::remove_file(store.join("latest"));
    symlink(&folder, store.join("latest")).expect("a new link");
    store.join(folder)
}

/// Writes a run, and checks it with these flags.
fn check(name: &str, files: &[(&str, &str)], flags: &[&str]) -> support::Ended {
    let shell = Shell::new();
    run(&shell, name, files);
    shell.schism(&[&["check", "store/latest"][..], flags].concat())
}

fn tree(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("a folder");
    let mut all: Vec<_> = entries
        .map(|entry| entry.expect("an entry").path())
        .collect();
    all.sort();
    let real = all
        .iter()
        .filter(|path| path.is_dir() && !path.is_symlink());
    let below: Vec<_> = real.flat_map(|path| tree(path)).collect();
    [all, below].concat()
}

#[test]
fn the_history_is_found_in_any_of_its_files() {
    for (calls, code) in [(FRESH, 0), (STALE, 1)] {
        let (edn, txt) = (edn(calls), columns("", calls));
        let log = format!(
            "{}{LOGGED} jepsen.core: Run complete, writing\n",
            log(calls)
        );
        for files in [
            &[("history.edn", &*edn)][..],
            &[("history.edn.gz", &edn)],
            &[("history.txt", &txt)],
            &[("history.edn", ""), ("history.txt.gz", &txt)],
            &[("jepsen.log", &log), ("test.jepsen", "JEPSEN")],
            &[("jepsen.log.gz", &log)],
        ] {
            check("etcd", files, &[]).code(code);
        }
    }
}

#[test]
fn a_run_without_a_readable_history_is_explained() {
    check("etcd", &[("test.fressian", "\u{1}")], &[])
        .code(2)
        .says("only in test.fressian");
    check("etcd", &[("results.edn", VALID)], &[])
        .code(2)
        .says("the history is missing");
    let crashed = [("jepsen.log", &*head("", "")), ("test.jepsen", "JEPSEN")];
    check("etcd", &crashed, &[])
        .code(2)
        .says("recorded no operations");
    check("etcd", &[("history.edn", "roses are red\n")], &[])
        .code(2)
        .says("history.edn");
}

#[test]
fn the_verdict_is_never_taken_from_the_results() {
    let said = check(
        "etcd",
        &[("history.edn", &edn(STALE)), ("results.edn", VALID)],
        &[],
    );
    said.code(1).says("results.edn disagrees: it says valid");
    let said = check(
        "etcd",
        &[("history.edn", &edn(FRESH)), ("results.edn", INVALID)],
        &["--json"],
    );
    let verdict: Value = serde_json::from_str(&said.code(0).out).expect("JSON");
    assert_eq!(verdict["run"], "store/latest");
    let theirs = json!({ "valid": false, "invalid_checkers": ["workload"], "agrees": false });
    assert_eq!(verdict["results_edn"], theirs);
}

#[test]
fn the_level_comes_from_the_log_or_the_name_unless_a_flag_gives_it() {
    let strict = ":consistency-models [:strict-serializable]";
    let weak = "--consistency-models read-committed,snapshot-isolation";
    let expected = ":isolation :serializable, :expected-consistency-model :snapshot-isolation";
    for (name, arguments, entries, calls, level, code) in [
        ("db", "", strict, BEHIND, "strict-serializable", 1),
        (
            "db",
            "",
            ":consistency-models (:strong-serializable)",
            BEHIND,
            "strict-serializable",
            1,
        ),
        ("db", "", MAELSTROM, BEHIND, "strict-serializable", 1),
        ("db", "", "", BEHIND, "serializable", 3),
        (
            "db",
            "",
            ":consistency-models [:quorum]",
            SKEW,
            "serializable",
            1,
        ),
        ("db", weak, MAELSTROM, SKEW, "snapshot-isolation", 0),
        (
            "db append S (S)",
            "",
            expected,
            SKEW,
            "snapshot-isolation",
            0,
        ),
        (
            "db",
            "--isolation=repeatable-read",
            "",
            SKEW,
            "monotonic-atomic-view",
            0,
        ),
        (
            "db append RR (SI) kill",
            "",
            "",
            SKEW,
            "snapshot-isolation",
            0,
        ),
    ] {
        let files = [
            ("history.edn", &*edn(calls)),
            ("jepsen.log", &head(arguments, entries)),
        ];
        let said = check(name, &files, &["--json"])
            .code(code)
            .says("(--expect)");
        assert!(!format!("{said:?}").contains("opensesame"));
        let verdict: Value = serde_json::from_str(&said.out).expect("JSON");
        assert_eq!(
            verdict["expectation"], level,
            "{name} {arguments} {entries}"
        );
    }
    let files = [
        ("history.edn", &*edn(BEHIND)),
        ("jepsen.log", &head("", strict)),
    ];
    check("db", &files, &["--expect", "serializable"]).code(0);
    check("db", &files, &[]).says("--expect strict-serializable --finding 1");
}

#[test]
fn a_counter_of_maelstrom_may_lag() {
    let lagging = edn(&[
        (0, "add", "2", "2"),
        (1, "read", "nil", "0"),
        (1, "read", "nil", "2"),
        (0, "read", "nil", "2"),
    ]);
    let entries =
        format!("{MAELSTROM} :workload :g-counter :consistency-models [:strict-serializable]");
    check("db", &[("history.edn", &lagging)], &[]).code(1);
    check("pn-counter", &[("history.edn", &lagging)], &[])
        .code(0)
        .says("says pn-counter");
    let files = [
        ("history.edn", &*lagging),
        ("jepsen.log", &head("", &entries)),
    ];
    check("db", &files, &[])
        .code(0)
        .says("jepsen.log says g-counter");
    let files = [
        files[0],
        ("jepsen.log", &head("--availability total", &entries)),
    ];
    check("db", &files, &[])
        .code(0)
        .says("--availability, which is not checked");
}

#[test]
fn the_workloads_of_yugabyte_name_their_levels() {
    let files = [("history.edn", &*edn(SKEW))];
    for (name, code) in [
        ("yb_2.9_ysql_si.append-table_nemesis_kill", 0),
        ("yb_2.9_ysql_append-rc", 0),
        ("yb_2.9_ysql_sz.append", 1),
        ("db append-single", 1),
    ] {
        check(name, &files, &[]).code(code);
    }
}

#[test]
fn the_name_says_whether_a_lock_may_be_held_twice() {
    let twice = |second| edn(&[0, second].map(|by| (by, "acquire", "nil", "nil")));
    let (by_one, by_two) = (twice(0), twice(1));
    let by_one = [("history.edn", &*by_one)];
    let by_two = [("history.edn", &*by_two)];
    check("db reentrant-lock", &by_one, &[]).code(0);
    check("db reentrant-lock", &by_two, &[]).code(1);
    check("db non-reentrant-lock", &by_one, &[]).code(1);
    check("db semaphore", &by_two, &[])
        .code(2)
        .says("--initial PERMITS");
    let permits = ["--model", "semaphore", "--initial", "2"];
    check("db semaphore", &by_two, &permits).code(0);
}

#[test]
fn a_workload_that_contradicts_the_history_yields() {
    let said = check("g-counter", &[("history.edn", &edn(FRESH))], &[]);
    said.code(0)
        .says("says g-counter, but the history is one of register");
    let said = check("lin-kv", &[("history.edn", &edn(BEHIND))], &[]);
    said.code(3).says("the history is one of list-append");
}

#[test]
fn the_initial_value_is_learned_and_yields_unless_the_protocol_prescribes_it() {
    let from_five = edn(&[
        (0, "read", "nil", "5"),
        (0, "write", "1", "1"),
        (1, "read", "nil", "1"),
    ]);
    let with = |name: &str, entries: &str, flags: &[&str]| {
        let files = [
            ("history.edn", &*from_five),
            ("jepsen.log", &head("", entries)),
        ];
        check(name, &files, flags)
    };
    let five = ":model #knossos.model.CASRegister{:value 5}";
    with("db", five, &[]).code(0).says("assumed: --initial 5");
    with("db", five, &["--initial", "4"]).code(1);
    with("db", ":model {:value nil}", &["--initial", "unknown"]).code(0);
    with("db", ":model {:value nil}", &[])
        .code(3)
        .says("contradicts --initial nil");
    with("lin-kv", "", &[])
        .code(3)
        .says("contradicts --initial nil");
    with("lin-kv", MAELSTROM, &[])
        .code(1)
        .says("assumed: --initial nil");
}

#[test]
fn a_run_that_was_stopped_is_not_blamed_for_what_had_yet_to_arrive() {
    let cut = log(&[(0, "add", "2", "2"), (1, "read", "nil", "0")]);
    check("g-counter", &[("jepsen.log", &cut)], &[])
        .code(3)
        .says("did not finish");
    let whole = format!("{cut}{LOGGED} jepsen.core: Run complete, writing\n");
    check("g-counter", &[("jepsen.log", &whole)], &[]).code(1);
}

#[test]
fn a_store_is_judged_run_by_run_and_left_as_it_was() {
    let shell = Shell::new();
    let (fresh, stale) = (edn(FRESH), edn(STALE));
    let part = ("independent/0/history.edn", &*stale);
    run(
        &shell,
        "a",
        &[("history.edn", &fresh), ("results.edn", VALID), part],
    );
    run(&shell, "a", &[("jepsen.log", &head("", ""))]);
    let last = run(
        &shell,
        "a",
        &[
            ("history.edn", &fresh),
            ("results.edn", "{:valid? :unknown}"),
        ],
    );
    let store = shell.path().join("store");
    symlink(&last, store.join("a/latest")).expect("a link");
    symlink("gone", store.join("current")).expect("a link");
    symlink("..", store.join("a/up")).expect("a link");
    shell
        .schism(&["check", "store"])
        .code(0)
        .says("3 runs: 2 pass, 1 empty");
    shell
        .schism(&["check", "store/a", "store/latest"])
        .code(0)
        .says("3 runs");

    run(
        &shell,
        "b",
        &[("test.jepsen", "JEPSEN"), ("results.edn", VALID)],
    );
    run(
        &shell,
        "c",
        &[("history.edn", &fresh), ("results.edn.gz", INVALID)],
    );
    shell
        .schism(&["check", "store"])
        .code(2)
        .says("only in test.jepsen");
    run(
        &shell,
        "d",
        &[("history.edn", &stale), ("results.edn", INVALID)],
    );
    let before = tree(shell.path());
    let said = shell.schism(&["check", "store/"]).code(1);
    let said = said.says("6 runs: 3 pass, 1 fail, 1 error, 1 empty");
    let said = said.says("agrees on 2 and disagrees on 1");
    let said = said.says("schism says pass, results.edn says invalid (workload)");
    let marked: Vec<_> = said
        .out
        .lines()
        .filter(|l| l.contains("DISAGREES"))
        .collect();
    assert!(
        matches!(marked[..], [line] if line.contains("store/c/2026")),
        "{marked:?}"
    );

    let said = shell.schism(&["check", "store", "--json"]).code(1);
    let parsed = |line: &str| serde_json::from_str(line).expect("JSON");
    let rows: Vec<Value> = said.out.lines().map(parsed).collect();
    let words: Vec<_> = rows
        .iter()
        .filter_map(|row| row["verdict"].as_str())
        .collect();
    assert_eq!(words, ["pass", "empty", "pass", "error", "pass", "fail"]);
    assert_eq!(rows[2]["results_edn"]["valid"], "unknown");
    assert_eq!(
        rows[6]["results_edn"],
        json!({ "agrees": 2, "disagrees": 1 })
    );
    shell.schism(&["check", "store", "--finding", "1"]).code(2);
    shell
        .schism(&["check", "store/latest", "--certify"])
        .code(2);
    assert_eq!(tree(shell.path()), before);
}

#[test]
fn a_store_without_any_history_does_not_pass() {
    let shell = Shell::new();
    run(&shell, "a", &[("jepsen.log", &head("", ""))]);
    shell
        .schism(&["check", "store"])
        .code(2)
        .says("1 run: 1 empty");
}

#[test]
fn json_keeps_its_values_on_a_terminal_that_knows_only_ascii() {
    let shell = Shell::new();
    shell.write("é.jsonl", &super::STALE.replace(r#""x""#, r#""café 😀""#));
    for args in [
        &["check", "é.jsonl", "--json"][..],
        &["check", "é.jsonl", "ü/missing", "--json"],
        &["run", "nö-such-target", "--json"],
    ] {
        let values = |text: &str| -> Vec<Value> {
            let values = serde_json::Deserializer::from_str(text).into_iter();
            let mut values: Vec<Value> = values.map(|value| value.expect("JSON")).collect();
            // Events have the elapsed time, which differs from run to run.
            for event in values.iter_mut().filter_map(Value::as_object_mut) {
                event.remove("t");
            }
            values
        };
        let plain = shell.schism(args).out;
        assert!(!plain.is_ascii(), "{args:?}: {plain}");
        let in_c = shell.command(args).env("LC_ALL", "C").output();
        let in_c = support::ended(in_c.expect("the program starts"));
        for said in [in_c, shell.schism(&[args, &["--ascii"]].concat())] {
            assert!(said.out.is_ascii(), "{}", said.out);
            assert_eq!(values(&said.out), values(&plain));
        }
    }
}

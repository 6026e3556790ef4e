//! Tests `schism check` on histories in the formats of other test tools. Each must be read correctly and get the correct verdict.

use std::io::Write as _;

use crate::support::Shell;

/// A test case: its name, a history in EDN or JSON, the options for `schism check`, the expected exit code, and a text that the
/// output must contain.
type Row = (
    &'static str,
    &'static str,
    &'static [&'static str],
    i32,
    &'static str,
);

const ROWS: &[Row] = &[
    (
        "names in registers",
        r#"{:process 0, :type :invoke, :f :write, :value "red"}
           {:process 0, :type :ok, :f :write, :value "red"}
           {:process 1, :type :invoke, :f :write, :value "blue"}
           {:process 1, :type :ok, :f :write, :value "blue"}
           {:process 0, :type :invoke, :f :read, :value nil}
           {:process 0, :type :ok, :f :read, :value "red"}"#,
        &[],
        1,
        r#""blue""#,
    ),
    (
        "names in a cas",
        r#"{:process 0, :type :invoke, :f :write, :value :a}
           {:process 0, :type :ok, :f :write, :value :a}
           {:process 0, :type :invoke, :f :cas, :value [:a :b]}
           {:process 0, :type :ok, :f :cas, :value [:a :b]}
           {:process 0, :type :invoke, :f :read, :value nil}
           {:process 0, :type :ok, :f :read, :value :b}"#,
        &["--workload", "register"],
        0,
        "no violation found",
    ),
    (
        "names in lists",
        r#"{:process 0, :type :invoke, :f :txn, :value [[:append :x "a"]]}
           {:process 0, :type :ok, :f :txn, :value [[:append :x "a"]]}
           {:process 1, :type :invoke, :f :txn, :value [[:r :x nil]]}
           {:process 1, :type :ok, :f :txn, :value [[:r :x ["a" "b"]]]}"#,
        &[],
        1,
        "value from nowhere",
    ),
    (
        "no processes",
        "{:type :invoke, :value [[:append 1 1]]}
         {:type :ok, :value [[:append 1 1]]}
         {:type :invoke, :value [[:r 1 nil]]}
         {:type :ok, :value [[:r 1 [1 2]]]}",
        &[],
        1,
        "value from nowhere",
    ),
    (
        "processes with names",
        r#"{"process":"web-1","type":"invoke","f":"write","value":3}
           {"process":"web-1","type":"ok","f":"write","value":3}
           {"process":"web-2","type":"invoke","f":"read","value":null}
           {"process":"web-2","type":"ok","f":"read","value":2}"#,
        &[],
        1,
        "web-2",
    ),
    (
        "the index first",
        r#"{"index": 0, "process": 0, "type": "invoke", "f": "write", "value": 3}
           {"index": 1, "process": 0, "type": "ok", "f": "write", "value": 3}
           {"index": 2, "process": 0, "type": "invoke", "f": "read", "value": null}
           {"index": 3, "process": 0, "type": "ok", "f": "read", "value": 3}"#,
        &[],
        0,
        "no violation found",
    ),
    (
        "an object of Java",
        "{:process :nemesis, :type :info, :f :cut, :value #object[a.Task 0x3d71d552 \"a.Task@3d71\"]}
         {:process 0, :type :invoke, :f :read, :value nil}
         {:process 0, :type :ok, :f :read, :value 0}",
        &[],
        0,
        "no violation found",
    ),
    (
        "lists as ids",
        r#"{:process 0, :type :invoke, :f :generate, :value nil}
           {:process 0, :type :ok, :f :generate, :value [7 "n1"]}
           {:process 1, :type :invoke, :f :generate, :value nil}
           {:process 1, :type :ok, :f :generate, :value [7 "n1"]}"#,
        &[],
        1,
        "[7,\"n1\"]",
    ),
    (
        "messages with names",
        "{:process 0, :type :invoke, :f :enqueue, :value :first}
         {:process 0, :type :ok, :f :enqueue, :value :first}
         {:process 1, :type :invoke, :f :dequeue, :value nil}
         {:process 1, :type :ok, :f :dequeue, :value :second}",
        &[],
        1,
        ":second",
    ),
    (
        "balances in a list",
        "{:process 0, :type :invoke, :f :transfer, :value {:from 0, :to 1, :amount 5}}
         {:process 0, :type :ok, :f :transfer, :value {:from 0, :to 1, :amount 5}}
         {:process 0, :type :invoke, :f :read, :value nil}
         {:process 0, :type :ok, :f :read, :value [10 10]}
         {:process 0, :type :invoke, :f :read, :value nil}
         {:process 0, :type :ok, :f :read, :value [10 7]}",
        &[],
        1,
        "3 units vanished",
    ),
    (
        "steps of a long fork",
        "{:process 0, :type :invoke, :f :write, :value [[:w 1 1]]}
         {:process 1, :type :invoke, :f :write, :value [[:w 2 1]]}
         {:process 2, :type :invoke, :f :read, :value [[:r 1 nil] [:r 2 nil]]}
         {:process 3, :type :invoke, :f :read, :value [[:r 2 nil] [:r 1 nil]]}
         {:process 2, :type :ok, :f :read, :value [[:r 1 1] [:r 2 nil]]}
         {:process 3, :type :ok, :f :read, :value [[:r 2 1] [:r 1 nil]]}
         {:process 0, :type :ok, :f :write, :value [[:w 1 1]]}
         {:process 1, :type :ok, :f :write, :value [[:w 2 1]]}",
        &["--workload", "snapshot"],
        1,
        "FAIL",
    ),
    (
        "rows of two tables",
        "{:process 0, :type :invoke, :f :insert, :value [3 [nil 6]]}
         {:process 1, :type :invoke, :f :insert, :value [3 [7 nil]]}
         {:process 0, :type :ok, :f :insert, :value [3 [nil 6]]}
         {:process 1, :type :ok, :f :insert, :value [3 [7 nil]]}",
        &["--workload", "write-skew"],
        1,
        "FAIL",
    ),
    (
        "transactions by what they do",
        "{:process 0, :type :invoke, :f :write, :value [[:w 9 1]]}
         {:process 0, :type :ok, :f :write, :value [[:w 9 1]]}
         {:process 0, :type :invoke, :f :read, :value [[:r 9 nil]]}
         {:process 0, :type :ok, :f :read, :value [[:r 9 1]]}",
        &["--workload", "rw-register"],
        0,
        "no violation found",
    ),
    (
        "one transaction after the other",
        "{:type :invoke, :value [[:append 1 1]]}
         {:type :ok, :value [[:append 1 1]]}
         {:type :invoke, :value [[:r 1 nil]]}
         {:type :ok, :value [[:r 1 []]]}",
        &[],
        1,
        "not strict-serializable",
    ),
    (
        "logs that are looked into",
        "{:process 0, :type :invoke, :f :send, :value [[:send 5 0]]}
         {:process 0, :type :ok, :f :send, :value [[:send 5 [0 0]]]}
         {:process 1, :type :invoke, :f :assign, :value [5]}
         {:process 1, :type :ok, :f :assign, :value [5]}
         {:process 1, :type :invoke, :f :poll, :value [[:poll]]}
         {:process 1, :type :ok, :f :poll, :value [[:poll {5 [[0 0]]}]]}
         {:process 1, :type :invoke, :f :crash, :value nil}
         {:process 1, :type :info, :f :crash, :value nil}
         {:process 2, :type :invoke, :f :debug-topic-partitions, :value [5]}
         {:process 2, :type :ok, :f :debug-topic-partitions, :value {5 {}}}",
        &[],
        0,
        "no violation found",
    ),
    (
        "registers that are deleted",
        "{:process 0, :type :invoke, :f :write, :value 1}
         {:process 0, :type :ok, :f :write, :value 1}
         {:process 0, :type :invoke, :f :delete, :value nil}
         {:process 0, :type :ok, :f :delete, :value nil}
         {:process 1, :type :invoke, :f :read, :value nil}
         {:process 1, :type :ok, :f :read, :value 1}",
        &[],
        1,
        "stale read",
    ),
    (
        "writes seen without earlier ones",
        "{:process 0, :type :invoke, :f :write, :value 4}
         {:process 0, :type :ok, :f :write, :value 4}
         {:process 0, :type :invoke, :f :write, :value 9}
         {:process 0, :type :ok, :f :write, :value 9}
         {:process 1, :type :invoke, :f :read, :value nil}
         {:process 1, :type :ok, :f :read, :value #{9}}",
        &[],
        1,
        "key 9 seen without the earlier key 4",
    ),
    (
        "a process after an unknown end",
        "{:process 0, :type :invoke, :f :write, :value 1}
         {:process 0, :type :info, :f :write, :value 1, :error :timeout}
         {:process 0, :type :invoke, :f :read, :value nil}
         {:process 0, :type :ok, :f :read, :value 0}
         {:process 0, :type :invoke, :f :read, :value nil}
         {:process 0, :type :ok, :f :read, :value 1}",
        &[],
        0,
        "whose previous operation had an unknown outcome",
    ),
    (
        "logs from their start",
        "{:process 0, :type :invoke, :f :send, :value [[:send 5 7] [:send 5 8]]}
         {:process 0, :type :ok, :f :send, :value [[:send 5 [0 7]] [:send 5 [1 8]]]}
         {:process 1, :type :invoke, :f :assign, :value [5], :seek-to-beginning? true}
         {:process 1, :type :ok, :f :assign, :value [5], :seek-to-beginning? true}
         {:process 1, :type :invoke, :f :poll, :value [[:poll]]}
         {:process 1, :type :ok, :f :poll, :value [[:poll {5 [[0 7] [1 8]]}]]}
         {:process 1, :type :invoke, :f :assign, :value [5], :seek-to-beginning? true}
         {:process 1, :type :ok, :f :assign, :value [5], :seek-to-beginning? true}
         {:process 1, :type :invoke, :f :poll, :value [[:poll]]}
         {:process 1, :type :ok, :f :poll, :value [[:poll {5 [[0 7] [1 8]]}]]}",
        &[],
        0,
        "no violation found",
    ),
    (
        "logs read twice",
        "{:process 0, :type :invoke, :f :send, :value [[:send 5 7] [:send 5 8]]}
         {:process 0, :type :ok, :f :send, :value [[:send 5 [0 7]] [:send 5 [1 8]]]}
         {:process 1, :type :invoke, :f :assign, :value [5]}
         {:process 1, :type :ok, :f :assign, :value [5]}
         {:process 1, :type :invoke, :f :poll, :value [[:poll]]}
         {:process 1, :type :ok, :f :poll, :value [[:poll {5 [[0 7] [1 8]]}]]}
         {:process 1, :type :invoke, :f :poll, :value [[:poll]]}
         {:process 1, :type :ok, :f :poll, :value [[:poll {5 [[0 7] [1 8]]}]]}",
        &[],
        1,
        "FAIL",
    ),
    (
        "appends made twice",
        "{:process 0, :type :invoke, :f :txn, :value [[:r x nil] [:append y 1]]}
         {:process 0, :type :ok, :f :txn, :value [[:r x []] [:append y 1]]}
         {:process 0, :type :invoke, :f :txn, :value [[:append y 1] [:r y nil]]}
         {:process 0, :type :ok, :f :txn, :value [[:append y 1] [:r y [1 1]]]}",
        &[],
        3,
        "written to a key more than once",
    ),
    (
        "two histories in one file",
        "{:index 0, :process 0, :type :invoke, :f :write, :value 1}
         {:index 1, :process 0, :type :ok, :f :write, :value 1}
         {:index 0, :process 0, :type :invoke, :f :read, :value nil}
         {:index 1, :process 0, :type :ok, :f :read, :value 0}",
        &[],
        2,
        "this line has index 0, but an earlier line has 1",
    ),
    (
        "lines in no order",
        "{:time 50, :process 0, :type :invoke, :f :write, :value 1}
         {:time 60, :process 0, :type :ok, :f :write, :value 1}
         {:time 30, :process 1, :type :invoke, :f :read, :value nil}
         {:time 40, :process 1, :type :ok, :f :read, :value 0}",
        &[],
        2,
        "--order times",
    ),
    (
        "processes as numbers with a point",
        r#"{"process":0.0,"type":"invoke","f":"write","value":3}
           {"process":0.0,"type":"ok","f":"write","value":3}
           {"process":1.0,"type":"invoke","f":"read","value":null}
           {"process":1.0,"type":"ok","f":"read","value":0}"#,
        &[],
        1,
        "stale read",
    ),
    ("nothing", "", &[], 2, "contains no client operations"),
    (
        "no reads",
        "{:process 0, :type :invoke, :f :write, :value 1}
         {:process 0, :type :ok, :f :write, :value 1}
         {:process 1, :type :invoke, :f :write, :value 2}
         {:process 1, :type :ok, :f :write, :value 2}",
        &[],
        3,
        "coverage/no-reads",
    ),
    (
        "one operation, which nothing contradicts",
        "{:process 0, :type :invoke, :f :write, :value 1}
         {:process 0, :type :ok, :f :write, :value 1}",
        &[],
        0,
        "no violation found",
    ),
    (
        "a cas that shows what it met",
        "{:process 0, :type :invoke, :f :write, :value 1}
         {:process 0, :type :ok, :f :write, :value 1}
         {:process 1, :type :invoke, :f :cas, :value [2 3]}
         {:process 1, :type :ok, :f :cas, :value [2 3]}",
        &[],
        1,
        "No operation ever tried to set key 0 to 2",
    ),
    (
        "no cas that succeeds",
        "{:process 0, :type :invoke, :f :write, :value 1}
         {:process 0, :type :ok, :f :write, :value 1}
         {:process 1, :type :invoke, :f :cas, :value [5 6]}
         {:process 1, :type :fail, :f :cas, :value [5 6]}
         {:process 1, :type :invoke, :f :read, :value nil}
         {:process 1, :type :ok, :f :read, :value 1}",
        &["--model", "cas-register"],
        0,
        "no violation found",
    ),
];

#[test]
fn histories_of_other_tools_get_the_expected_verdict() {
    let shell = Shell::new();
    for (what, text, options, code, says) in ROWS {
        let file = format!("{}.edn", what.replace(' ', "-"));
        shell.write(&file, text);
        shell
            .schism(&[&["check", file.as_str()][..], options].concat())
            .code(*code)
            .says(says);
    }
}

#[test]
fn bom_crlf_and_gzip_do_not_change_the_verdict() {
    let shell = Shell::new();
    let (_, text, ..) = ROWS[5];
    let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    shell.write("marked.jsonl", &marked);
    let packed = std::fs::File::create(shell.path().join("packed.jsonl.gz"));
    let mut packed =
        flate2::write::GzEncoder::new(packed.expect("a file"), flate2::Compression::default());
    packed.write_all(text.as_bytes()).expect("written");
    packed.finish().expect("finished");
    for file in ["marked.jsonl", "packed.jsonl.gz"] {
        let said = shell.schism(&["check", file]).code(0);
        said.says("no violation found in 2 ops");
    }
}

//! Tests the page of another tool's history.

use serde_json::json;

use super::chromium::browser;
use crate::support::Shell;

/// A stale read during a partition, and a kill after it. Each op has its time in seconds.
const OPS: [(u64, &str); 14] = [
    (1, ":type :invoke :process 0 :f :write :value 1"),
    (2, ":type :ok :process 0 :f :write :value 1"),
    (3, ":type :info :process :nemesis :f :start :value nil"),
    (
        4,
        r#":type :info :process :nemesis :f :start :value [:isolated {"a" #{"b" "c"} "b" #{"a"} "c" #{"a"}}]"#,
    ),
    (5, ":type :invoke :process 0 :f :write :value 2"),
    (6, ":type :ok :process 0 :f :write :value 2"),
    (7, ":type :invoke :process 1 :f :read :value nil"),
    (8, ":type :ok :process 1 :f :read :value 1"),
    (9, ":type :info :process :nemesis :f :stop :value nil"),
    (
        10,
        ":type :info :process :nemesis :f :stop :value :network-healed",
    ),
    (11, ":type :info :process :nemesis :f :kill :value :one"),
    (
        12,
        r#":type :info :process :nemesis :f :kill :value {"<b>" :killed}"#,
    ),
    (13, ":type :invoke :process 0 :f :read :value nil"),
    (14, ":type :ok :process 0 :f :read :value 2"),
];

#[test]
#[ignore = "needs Chromium"]
fn a_history_of_jepsen_gets_a_page_with_the_faults_of_its_nemesis() {
    let (shell, mut browser) = (Shell::new(), browser());
    for (is_timed, [cut, healed, killed]) in [
        (true, ["0:04.000", "0:10.000", "0:12.000"]),
        (false, ["event 2", "event 6", "event 6"]),
    ] {
        let line = |(time, op): (u64, &str)| match is_timed {
            true => format!("{{{op} :time {time}000000000}}\n"),
            false => format!("{{{op}}}\n"),
        };
        shell.write("history.edn", &OPS.map(line).concat());
        shell
            .schism(&["check", "history.edn", "--html", "page.html"])
            .code(1)
            .says("During: partition {a} | {b c}")
            .says("page.html");
        browser.open(&shell.path().join("page.html"));
        browser.until("window.schism");
        let mut texts = |selector: &str| {
            browser.eval(&format!(
                "[...document.querySelectorAll('{selector}')].map((it) => it.textContent)"
            ))
        };
        assert_eq!(
            texts("#faults tbody tr > *"),
            json!([
                "1",
                "partition {a} | {b c}",
                cut,
                healed,
                "2",
                "kill <b>",
                killed,
                "not recorded"
            ])
        );
        assert_eq!(texts(".card .during .tag"), json!(["fault 1"]));
        assert_eq!(texts("tr.wrong code"), json!(["read 0 → 1"]));
        assert_eq!(texts("#n-ok"), json!(["4"]));
        let headline = texts("h1").to_string();
        assert!(
            headline.contains("partition") && !headline.contains("kill"),
            "{headline}"
        );
        assert_eq!(browser.complaints(), [""; 0]);
    }
}

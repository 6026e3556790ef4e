//! Tests how a report shows each node's log and clock alongside the faults. Also tests the page for a run that ended with an
//! error before it could be judged.

use schism_reports::{
    LogKind, LogRow, NodeLog, RunMeta,
    broken::{self, Aftermath},
    html,
};

use super::{fixture, hostile::attacks, page_elements};

/// Returns each log line in `rows` as a tuple: (time in milliseconds, node, kind, text).
fn lines(rows: &[LogRow]) -> Vec<(Option<i64>, &str, LogKind, &str)> {
    rows.iter()
        .filter_map(|row| match row {
            LogRow::Line(line) => Some((
                line.at.map(|at| at / 1_000_000),
                line.node.as_str(),
                line.kind,
                line.text.as_str(),
            )),
            _ => None,
        })
        .collect()
}

#[test]
fn log_times_are_corrected_for_the_clock_error_of_each_node() {
    let report = fixture::whole();
    let logs = report.logs.as_ref().expect("the report has logs");
    let lines = lines(&logs.rows);
    // The clock of n3 is always two seconds ahead. A fault changed the clock of n2 for a while.
    assert!(
        lines.contains(&(
            Some(31_300),
            "n3",
            LogKind::Leader,
            "became leader at term 3"
        )),
        "{lines:#?}"
    );
    let wrong = logs.rows.iter().find_map(|row| match row {
        LogRow::Line(line) if line.kind == LogKind::Error => Some(line),
        _ => None,
    });
    let wrong = wrong.expect("the error line is shown");
    assert_eq!(wrong.at.map(|at| at / 1_000_000), Some(51_000));
    assert!(wrong.corrected, "the time is marked as corrected");
    // The line of the panic has no timestamp, so it gets the time of the line before it.
    let panic = lines.iter().find(|(_, _, kind, _)| *kind == LogKind::Panic);
    assert_eq!(panic.expect("the panic is shown").0, Some(48_000));
    let times: Vec<_> = lines.iter().map(|(at, ..)| *at).collect();
    assert!(times.is_sorted(), "in order of time: {times:?}");
}

#[test]
fn important_log_lines_are_shown_and_repeats_are_counted() {
    let report = fixture::whole();
    let logs = report.logs.as_ref().expect("the report has logs");
    let n1 = &logs.nodes[0];
    assert_eq!((n1.lines, n1.counts[&LogKind::Warning]), (280, 40));
    let of_n1: Vec<_> = lines(&logs.rows)
        .into_iter()
        .filter(|(_, node, ..)| *node == "n1")
        .collect();
    let noise = of_n1
        .iter()
        .filter(|(_, _, kind, _)| *kind == LogKind::Plain);
    assert!(noise.count() <= 3, "too many plain lines: {of_n1:#?}");
    let more: u64 = logs
        .rows
        .iter()
        .map(|row| match row {
            LogRow::Line(line) if line.kind == LogKind::Warning => line.more + 1,
            _ => 0,
        })
        .sum();
    assert_eq!(more, 40, "repeated warnings are all counted");
    let page = html::page(&report, None);
    for part in [
        "and 37 more with the same text",
        "goroutine 1 [running]",
        "2.0 s ahead, accurate to 2.0 ms",
        "≈ 0:51.000",
        "<b>being injected</b> <bdi>partition {n1 n2} | {n3 n4 n5}</bdi>",
    ] {
        assert!(page.contains(part), "{part:?}");
    }
    page_elements(&page);
}

#[test]
fn a_log_of_any_size_makes_a_page_of_bounded_size() {
    let line = |i: u64| {
        format!(
            "2026-11-21 02:45:{:02}.{:03} ERROR {} failed\n",
            27 + i % 30,
            i % 1000,
            "x".repeat(1 + (i % 97) as usize)
        )
    };
    let text: String = (0..50_000).map(line).collect();
    let logs: Vec<NodeLog> = (0..100)
        .map(|i| NodeLog {
            node: format!("n{i}"),
            file: format!("nodes/n{i}/log"),
            text: if i < 2 { text.clone() } else { line(i) },
            left_out: 7_000_000,
            clock: None,
        })
        .collect();
    let bare = html::page(&fixture::passing(), None).len();
    let page = html::page(&fixture::passing().with_logs(&logs), None);
    assert!(
        page.len() < bare + 400_000,
        "{} bytes more",
        page.len() - bare
    );
    for part in [
        "70 more nodes not shown",
        "the first 7,000,000 bytes were not read",
    ] {
        assert!(page.contains(part), "{part:?}");
    }
}

#[test]
fn the_page_mentions_missing_logs_and_a_missing_start_time() {
    let page = html::page(&fixture::passing(), None);
    assert!(page.contains("No logs were fetched from the nodes."));
    assert!(!page.contains(">Logs</h3>"));
    let mut report = fixture::passing();
    report.meta.zero = None;
    let report = report.with_logs(&fixture::logs());
    let page = html::page(&report, None);
    assert!(page.contains("The start of the run was not recorded"));
    let logs = report.logs.expect("the report has logs");
    assert!(lines(&logs.rows).iter().all(|(at, ..)| at.is_none()));
}

#[test]
fn sides_and_clocks_are_drawn_where_there_is_something_to_draw() {
    let page = html::page(&fixture::whole(), None);
    for part in [
        "Share of the reads and writes",
        "minority n1 n2: reads",
        ">+20.5 s</text>",
        "Measured clock error of each node",
        "during the fault",
        "after the fault",
    ] {
        assert!(page.contains(part), "{part:?}");
    }
    let bare = html::page(&fixture::quiet(), None);
    for part in [
        "Share of the reads",
        "Measured clock error",
        "Clock measurements",
    ] {
        assert!(!bare.contains(part), "{part:?}");
    }
}

#[test]
fn the_first_screen_explains_the_verdict_its_confidence_and_the_next_command() {
    let hero = |report: &schism_reports::Report| {
        let page = html::page(report, None);
        let end = page.find("<dl class=\"facts\">").expect("a list of facts");
        page[..end].to_owned()
    };
    for (report, parts) in [
        (
            fixture::failing(100),
            [
                "linearizable</bdi> means",
                "Certain; 3 operations prove it.",
                "schism repro 20261121T024512Z-k3f9 --tries 20",
            ],
        ),
        (
            fixture::passing(),
            [
                "linearizable</bdi> means",
                "This is evidence, not proof",
                "schism run etcd --lab 5 --time 60s --seed 0x5eed1a7c",
            ],
        ),
        (
            fixture::undecided(),
            [
                "linearizable</bdi> means",
                "there is too little evidence",
                "schism run etcd",
            ],
        ),
        (
            fixture::interrupted(),
            [
                "linearizable checked",
                "the run was stopped early",
                "schism run etcd",
            ],
        ),
    ] {
        let hero = hero(&report);
        for part in parts {
            assert!(hero.contains(part), "{part:?} is not in\n{hero}");
        }
    }
}

#[test]
fn the_page_of_a_broken_run_shows_the_error_the_node_and_the_next_commands() {
    let page = broken::page(&fixture::broken());
    for part in [
        "<title>! ERROR register × partition+kill × etcd</title>",
        "n2: cannot reach 10.77.0.2:22",
        "<dt>Where</dt><dd><bdi>n2</bdi>",
        "its SSH server is not running",
        "neither a pass nor a fail",
        "<code><bdi>schism doctor etcd</bdi></code>",
        "schism run etcd --lab 5 --time 60s --seed 0x5eed1a7c",
        "The last 40 of 60 lines of log.txt.",
        "No operation had been sent.",
    ] {
        assert!(page.contains(part), "{part:?} is not in\n{page}");
    }
    assert!(!page.contains("<script"));
    page_elements(&page);
    let later = broken::page(&Aftermath {
        calls: 12_345,
        phase: "workload".to_owned(),
        message: "n3: did not finish within 10s: etcd".to_owned(),
        in_force: vec!["partition {n1} | {n2 n3}".to_owned()],
        logs: fixture::logs(),
        ..fixture::broken()
    });
    for part in [
        "during the workload",
        "12,345 operations were recorded before, but not checked.",
        "schism check 20261121T024512Z-k3f9",
        "schism heal 20261121T024512Z-k3f9",
        "partition {n1} | {n2 n3}",
        "did not end in time",
        "nodes/n4/etcd.log",
    ] {
        assert!(later.contains(part), "{part:?} is not in\n{later}");
    }
    // There is a page even if nothing is known about the run.
    let nothing = broken::page(&Aftermath::default());
    assert!(nothing.contains("there is no verdict about the system"));
    page_elements(&nothing);
}

#[test]
fn hostile_text_is_inert_on_the_page_of_a_run_that_broke() {
    let page = |s: &str| {
        let text = || s.to_owned();
        broken::page(&Aftermath {
            meta: RunMeta {
                target: text(),
                run: text(),
                workload: text(),
                argv: vec![text(), text(), "--node".to_owned(), text()],
                config: text(),
                nodes: vec![text()],
                ..fixture::meta()
            },
            phase: text(),
            message: text(),
            calls: 1,
            in_force: vec![text()],
            log: vec![text()],
            logs: vec![NodeLog {
                node: text(),
                file: text(),
                text: s.replace('\n', " ") + "x",
                left_out: 0,
                clock: None,
            }],
        })
    };
    let benign = page_elements(&page("benign"));
    for attack in attacks() {
        let page = page(&attack);
        let mut counts = page_elements(&page);
        // The page gives advice that depends on words in the message, and a hostile text may contain these words. So the HTML
        // elements that hold advice are not counted.
        let mut wanted = benign.clone();
        for name in ["div", "dt", "dd", "li", "code", "span", "bdi"] {
            counts.remove(name);
            wanted.remove(name);
        }
        assert_eq!(counts, wanted, "{attack:?}");
        assert!(!page.contains(['\u{202e}', '\x1b', '\0']), "{attack:?}");
    }
}

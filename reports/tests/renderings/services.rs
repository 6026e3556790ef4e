//! Tests the output for CI services. Validates JUnit files against the schemas of Ant and Jenkins. Also checks that the summary
//! stays within its size limit, and that GitHub annotations escape hostile text.

use std::{
    io::Write,
    path::Path,
    process::{Command, Stdio},
};

use checkers::{Check, Finding, Verdict};
use schism_reports::{
    Broken, Report, RunMeta, Told,
    across::Ending,
    github::{self, Kind, Mark, Place},
    junit::{self, OnUnknown, Rerun, Suite},
    summary,
};

use super::{
    elements, fixture,
    hostile::{self, attacks},
};

const SCHEMAS: [&str; 2] = ["ant.xsd", "jenkins.xsd"];

/// Returns the errors that `xmllint` finds in a document, or `None` if the document is valid.
fn objection(schema: &str, document: &str) -> Option<String> {
    let schema = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/schemas")
        .join(schema);
    let mut lint = Command::new("xmllint")
        .args(["--noout", "--nonet", "--huge", "--schema"])
        .arg(&schema)
        .arg("-")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .expect("this test needs xmllint: apt-get install libxml2-utils");
    let mut input = lint.stdin.take().expect("stdin is piped");
    input.write_all(document.as_bytes()).expect("xmllint reads");
    drop(input);
    let said = lint.wait_with_output().expect("xmllint exits");
    (!said.status.success()).then(|| String::from_utf8_lossy(&said.stderr).into_owned())
}

#[track_caller]
fn valid(what: &str, document: &str) {
    for schema in SCHEMAS {
        if let Some(why) = objection(schema, document) {
            panic!("{what} does not conform to {schema}:\n{why}\n{document}");
        }
    }
}

/// Returns a report with `n` findings, each on a key of its own.
fn many_findings(n: usize) -> Report {
    let (history, one) = fixture::stale(0);
    let found = (0..n).map(|i| Finding {
        title: format!("stale read on key {i}"),
        ..one.clone()
    });
    let checks: Vec<Check> = vec![
        fixture::check("linearizable", Verdict::Fail(found.collect())),
        fixture::pass("coverage"),
    ];
    Report::new(
        fixture::meta(),
        &history,
        checks,
        vec![fixture::partition()],
    )
}

fn broken() -> Broken {
    Broken::new(
        fixture::meta(),
        "infrastructure",
        "n3: connection refused (10.0.0.3:22)",
    )
}

#[test]
#[ignore = "needs xmllint"]
fn junit_is_valid_by_both_schemas_however_a_run_ends() {
    let runs = [
        ("pass", fixture::passing()),
        ("fail", fixture::failing(0)),
        ("unknown", fixture::undecided()),
        ("interrupted", fixture::interrupted()),
        ("500 findings", many_findings(500)),
    ];
    for (what, report) in &runs {
        for on_unknown in [OnUnknown::Error, OnUnknown::Skip] {
            valid(what, &junit::document(report, on_unknown, &["report.html"]));
        }
    }
    let broken = broken();
    let mut suites = vec![Suite {
        run: Told::Broken(&broken),
        attachments: Vec::new(),
        reruns: Vec::new(),
    }];
    valid("broken", &junit::documents(&suites, OnUnknown::Error));
    suites.extend(runs.iter().map(|(_, report)| Suite {
        run: Told::Judged(report),
        attachments: vec!["runs/a/report.html".to_owned()],
        reruns: Vec::new(),
    }));
    let all = junit::documents(&suites, OnUnknown::Error);
    valid("a suite of all", &all);
    assert_eq!(elements(&all)["testsuite"], 6);
    valid("nothing", &junit::documents(&[], OnUnknown::Error));
}

#[test]
#[ignore = "needs xmllint"]
fn junit_is_valid_whatever_the_system_under_test_says() {
    for attack in attacks() {
        let document = junit::document(&hostile::report(&attack), OnUnknown::Error, &[&attack]);
        valid(&format!("{attack:?}"), &document);
        let broken = Broken::new(RunMeta::default(), "infrastructure", &attack);
        let broken = Broken {
            meta: RunMeta {
                started: fixture::meta().started,
                ..broken.meta.clone()
            },
            ..broken
        };
        let suite = Suite {
            run: Told::Broken(&broken),
            attachments: vec![attack.clone()],
            reruns: Vec::new(),
        };
        valid(
            &format!("broken {attack:?}"),
            &junit::documents(&[suite], OnUnknown::Skip),
        );
    }
}

/// Returns the document of each kind of run with and without reruns, and the number of errors that the run counts as.
fn with_and_without_reruns() -> [(String, String, usize); 3] {
    let (passing, failing, broken) = (fixture::passing(), fixture::failing(0), broken());
    let reruns = [
        Rerun {
            run: Some("20261121T024512Z-b7kx"),
            why: "n3: connection refused (10.0.0.3:22)",
        },
        Rerun {
            run: None,
            why: "]]><system-out>\u{1b}[31m",
        },
    ];
    let of = |run, reruns: &[Rerun<'static>]| {
        let suite = Suite {
            run,
            attachments: Vec::new(),
            reruns: reruns.to_vec(),
        };
        junit::documents(&[suite], OnUnknown::Error)
    };
    let (judged, failed) = (Told::Judged(&passing), Told::Judged(&failing));
    [(judged, 0), (failed, 0), (Told::Broken(&broken), 1)]
        .map(|(run, errors)| (of(run, &reruns), of(run, &[]), errors))
}

#[test]
fn reruns_are_reported_as_reruns_and_never_as_flaky() {
    for (with, without, errors) in with_and_without_reruns() {
        let told = elements(&with);
        assert_eq!(told["rerunError"], 2, "{with}");
        assert!(!told.keys().any(|name| name.starts_with("flaky")), "{with}");
        assert!(!with.contains('\u{1b}'), "{with}");
        // Only the last attempt counts as an error.
        assert!(with.contains(&format!(" errors=\"{errors}\"")), "{with}");
        assert!(!elements(&without).contains_key("rerunError"), "{without}");
        assert_eq!(told.get("failure"), elements(&without).get("failure"));
    }
}

/// Ant's schema has no element for reruns, so it rejects documents with reruns. Without the reruns, the same documents must be valid.
#[test]
#[ignore = "needs xmllint"]
fn only_the_schema_of_jenkins_allows_reruns() {
    for (with, without, _) in with_and_without_reruns() {
        assert_eq!(objection("jenkins.xsd", &with), None, "{with}");
        let why = objection("ant.xsd", &with).expect("Ant's schema rejects reruns");
        assert!(why.contains("rerunError"), "{why}");
        valid("without reruns", &without);
    }
}

/// Checks that the schemas reject wrong documents. A validator that accepts everything would prove nothing.
#[test]
#[ignore = "needs xmllint"]
fn the_schemas_refuse_what_each_forbids() {
    let good = junit::document(&fixture::failing(0), OnUnknown::Error, &[]);
    let wrong = [
        // Neither schema allows this attribute on the root element.
        ("<testsuites>", "<testsuites skipped=\"0\">", [true, true]),
        ("<system-err/>", "", [true, false]),
        ("<properties>", "<stranger/><properties>", [true, true]),
        (" tests=\"2\"", " tests=\"two\"", [true, false]),
        ("<failure type=\"stale-read\"", "<failure", [true, false]),
        (" failures=\"1\"", "", [true, true]),
    ];
    for (from, to, refused) in wrong {
        let bad = good.replacen(from, to, 1);
        assert_ne!(bad, good, "{from} is missing from the document");
        let said = SCHEMAS.map(|schema| objection(schema, &bad).is_some());
        assert_eq!(said, refused, "{from} → {to}");
    }
}

#[test]
fn junit_counts_each_outcome_as_failure_error_or_skip() {
    let broken = broken();
    let undecided = fixture::undecided();
    let failing = fixture::failing(0);
    let of = |run, on_unknown| {
        let (attachments, reruns) = (Vec::new(), Vec::new());
        let suite = Suite {
            run,
            attachments,
            reruns,
        };
        junit::documents(&[suite], on_unknown)
    };
    let said = of(Told::Broken(&broken), OnUnknown::Error);
    assert!(
        said.contains(
            r#"<error type="infrastructure" message="n3: connection refused (10.0.0.3:22)">"#
        ),
        "{said}"
    );
    assert!(
        said.contains(r#"tests="1" failures="0" errors="1" skipped="0""#),
        "{said}"
    );
    let said = of(Told::Judged(&undecided), OnUnknown::Error);
    assert!(said.contains(r#"<error type="inconclusive""#), "{said}");
    assert!(
        said.contains(r#"tests="2" failures="0" errors="1" skipped="0""#),
        "{said}"
    );
    let said = of(Told::Judged(&undecided), OnUnknown::Skip);
    assert!(
        said.contains("<skipped message=\"coverage/no-reads-during-fault"),
        "{said}"
    );
    assert!(
        said.contains(r#"failures="0" errors="0" skipped="1""#),
        "{said}"
    );
    let said = of(Told::Judged(&failing), OnUnknown::Skip);
    assert!(said.contains(r#"<failure type="stale-read" message="stale read on key 17">"#));
    assert!(said.contains(r#"<testcase name="linearizable" classname="register.partition+kill""#));
    assert!(said.contains(r#"<property name="seed" value="0x5eed1a7c"/>"#));
    assert!(!said.contains("flaky"), "{said}");
}

#[test]
fn system_out_fits_its_limit_and_keeps_all_attachments() {
    let report = hostile::report(&"é".repeat(1 << 20));
    let paths: Vec<String> = (0..40).map(|n| format!("runs/{n}/report.html")).collect();
    let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
    let document = junit::document(&report, OnUnknown::Error, &paths);
    let out = document.split("<system-out>").nth(1).expect("a start tag");
    let out = out.split("</system-out>").next().expect("its content");
    assert!(out.len() <= junit::MAX_OUT, "{} bytes", out.len());
    for path in paths {
        assert!(out.contains(&format!("[[ATTACHMENT|{path}]]")), "{path}");
    }
}

/// Checks that a summary fits its size limit without broken markup: every table row is complete, and every `<details>` is closed.
#[track_caller]
fn whole(what: &str, page: &str) {
    assert!(
        page.len() <= summary::MAX_BYTES,
        "{what}: {} bytes",
        page.len()
    );
    let count = |s: &str| page.matches(s).count();
    assert_eq!(count("<details>"), count("</details>"), "{what}");
    assert_eq!(count("<summary>"), count("</summary>"), "{what}");
    assert!(page.ends_with('\n'), "{what}");
    let mut cells = None;
    for line in page.lines() {
        let here = line.starts_with('|').then(|| line.matches('|').count());
        if let (Some(before), Some(here)) = (cells, here) {
            assert_eq!(here, before, "{what}: {line}");
        }
        cells = here;
    }
}

/// Checks that the configuration fits into the summary, however little room the findings leave. To vary that room, the test
/// varies the length of `story`, the text that describes the run.
#[test]
fn a_full_summary_always_ends_with_the_configuration() {
    let mut report = many_findings(500);
    for length in (0..3_000).step_by(20) {
        report.story = "x".repeat(length);
        let page = summary::page(&report);
        assert!(page.len() <= summary::MAX_BYTES, "story of {length} bytes");
        assert!(page.contains("seed: 0x5eed1a7c"), "story of {length} bytes");
    }
}

#[test]
fn a_summary_of_500_findings_fits_its_limit_without_broken_markup() {
    let report = many_findings(500);
    let page = summary::page(&report);
    whole("500 findings", &page);
    let shown = page.matches("<details>").count();
    assert!(shown > 20, "only {shown} findings are shown");
    assert!(
        page.contains(&format!(
            "{} further findings are not shown here",
            500 - shown
        )),
        "{page}"
    );
    assert!(
        page.contains("seed: 0x5eed1a7c"),
        "the seed is missing from the end of the summary"
    );
    // Hostile text of any length must not break the markup of the summary either.
    for attack in attacks() {
        whole(&attack, &summary::page(&hostile::report(&attack)));
        whole(
            &attack,
            &summary::page(&hostile::report(&attack.repeat(9_000))),
        );
    }
}

#[test]
fn a_summary_of_many_runs_puts_the_worst_first_and_counts_what_it_leaves_out() {
    let (failing, passing, undecided) = (
        fixture::failing(0),
        fixture::passing(),
        fixture::undecided(),
    );
    let broken = broken();
    let mut runs = vec![Told::Judged(&passing); 9];
    runs.push(Told::Judged(&undecided));
    runs.push(Told::Broken(&broken));
    runs.push(Told::Judged(&failing));
    let page = summary::pages(&runs);
    whole("12 cases", &page);
    assert!(
        page.starts_with("## ✗ 12 cases: 9 pass · 1 unknown · 1 error · 1 fail\n"),
        "{page}"
    );
    let row = |n: usize| page.lines().filter(|l| l.starts_with('|')).nth(n + 2);
    assert!(row(0).is_some_and(|r| r.contains("✗ **FAIL**")), "{page}");
    assert!(row(1).is_some_and(|r| r.contains("! error") && r.contains("connection refused")));
    assert!(row(2).is_some_and(|r| r.contains("? unknown")));
    assert!(page.contains("stale read on key 17</b>"), "{page}");
    assert_eq!(Told::worst(&runs), Ending::Fail);

    let many = summary::pages(&vec![Told::Judged(&failing); 500]);
    whole("500 cases", &many);
    assert!(many.contains("\n30 of 500 cases shown.\n"), "{many}");
    assert!(many.contains("further findings are not shown here"));

    let alone = summary::pages(&[Told::Broken(&broken)]);
    assert!(alone.starts_with("## ! ERROR register"), "{alone}");
    assert!(alone.contains("there is no verdict about the target"));
    whole("nothing", &summary::pages(&[]));
}

#[test]
fn annotations_are_inert_whatever_the_system_under_test_says() {
    for attack in attacks() {
        let mark = Mark {
            kind: Kind::Error,
            fingerprint: None,
            title: attack.clone(),
            text: attack.clone(),
            place: Some(Place {
                file: attack.clone(),
                line: 1,
            }),
        };
        let said = github::annotations(&[mark]) + &github::group(&attack);
        let lines: Vec<&str> = said.lines().collect();
        assert_eq!(lines.len(), 2, "{attack:?}: {said:?}");
        assert!(lines[0].starts_with("::error file="), "{said:?}");
        assert!(lines[1].starts_with("::group::"), "{said:?}");
        let odd = |c: char| (c.is_control() && c != '\n') || ['\u{202e}', '\u{fffe}'].contains(&c);
        assert!(!said.contains(odd), "{said:?}");
        for marker in ["##[", "##vso[", "##teamcity["] {
            assert!(!said.contains(marker), "{said:?}");
        }
        // The hostile text must add no separators. The three properties are separated by two commas, and end at the `::` before
        // the message. They must contain no other comma and no colon.
        let head = lines[0][2..].split("::").next().expect("the properties");
        assert_eq!(head.matches(',').count(), 2, "{said:?}");
        assert!(!head.contains(':'), "{said:?}");
    }
}

//! Tests the check `assertions` on lines in the form that the SDKs write.

use checkers::{
    Detail,
    assertion::AssertionState::{Broken, NotReached, Reached},
};
use serde_json::json;

use super::*;

/// Returns the line for an assertion whose condition was true or false, or that is only listed.
fn line(function: &str, message: &str, condition: Option<bool>) -> String {
    let (kind, must_hit) = match function {
        "always_or_unreachable" => ("always", false),
        "reachable" => ("reachability", true),
        "unreachable" => ("reachability", false),
        other => (other, true),
    };
    let said = json!({
        "assert_type": kind, "message": message, "id": message, "must_hit": must_hit,
        "hit": condition.is_some(), "condition": condition == Some(true),
        "location": { "file": "db.go", "begin_line": 7 }, "details": { "seq": 3 },
    });
    format!("{}\n", json!({ "antithesis_assert": said }))
}

/// Returns the record of a run in which the nodes n1, n2 and so on write these texts, one each second. It has been stored and read.
fn recorded(texts: &[&str]) -> Vec<Entry> {
    let mut search = AssertionSearch::default();
    let each = (1..).zip(texts).flat_map(|(second, text)| {
        let by = Reporter::Server(format!("n{second}"));
        search.search(text.as_bytes(), &by, Written(at(second), at(second + 1)))
    });
    let stored = serde_json::to_string(&Vec::from_iter(each)).unwrap();
    serde_json::from_str(&stored).unwrap()
}

fn findings(texts: &[&str]) -> Vec<Finding> {
    let checks = judged(terms(), "kill", recorded(texts), "").checks;
    match checks.into_iter().find(|it| it.name == "assertions") {
        Some(Check {
            verdict: Verdict::Fail(findings),
            ..
        }) => findings,
        _ => Vec::new(),
    }
}

#[test]
fn only_a_false_always_and_a_reached_unreachable_are_findings() {
    for (function, condition, state) in [
        ("always", None, NotReached),
        ("always", Some(true), Reached),
        ("always", Some(false), Broken),
        ("always_or_unreachable", None, NotReached),
        ("always_or_unreachable", Some(false), Broken),
        ("unreachable", None, NotReached),
        ("unreachable", Some(false), Broken),
        ("unreachable", Some(true), Broken),
        ("sometimes", None, NotReached),
        ("sometimes", Some(false), NotReached),
        ("sometimes", Some(true), Reached),
        ("reachable", None, NotReached),
        ("reachable", Some(true), Reached),
    ] {
        let (listed, text) = (line(function, "m", None), line(function, "m", condition));
        let texts = [&*listed, &text, &listed];
        let all = Health::from_iter(recorded(&texts)).assertions();
        assert_eq!(Vec::from_iter(all.iter().map(|it| it.state)), [state]);
        assert_eq!(findings(&texts).len(), usize::from(state == Broken));
    }
}

#[test]
fn each_broken_assertion_is_one_finding_with_its_place_its_nodes_and_its_first_time() {
    let [one, two] = ["limit 1", "limit 2"].map(|it| line("always", it, Some(false)));
    let fine = line("always", "limit 1", Some(true));
    let [first, second] = &findings(&[&fine, &one.repeat(2), &(two + &one)])[..] else {
        panic!("two findings");
    };
    assert_eq!(first.nodes, ["n2", "n3"]);
    assert_eq!((first.from, first.until), (at(2), at(3)));
    let Some(Detail::Assertion(assertion)) = &first.detail else {
        panic!("an assertion");
    };
    assert_eq!(assertion.place().unwrap(), "db.go:7");
    assert!(first.explanation.contains(r#"{"seq":3}"#));
    assert_ne!(first.detail, second.detail);
}

#[test]
fn a_torn_line_and_the_lines_of_the_sdk_itself_are_no_findings_and_hide_none() {
    let broken = line("always", "m", Some(false));
    let torn = &broken[..broken.len() - 9];
    let without_cgo = line(
        "always",
        "Go application under test compiled with CGO enabled",
        Some(false),
    );
    let others = format!(
        "{{\"antithesis_sdk\":{{}}}}\n{}{torn}",
        without_cgo.replace("db.go", "")
    );
    assert_eq!(recorded(&[&others]), []);
    for before in [torn, "\0\0\0"] {
        assert_eq!(findings(&[&format!("{before}{broken}")]).len(), 1);
    }
}

#[test]
fn the_record_is_bounded_and_a_full_one_still_takes_a_broken_assertion() {
    let goal = |n| line("reachable", &format!("request {n}"), Some(true));
    let long = line("always", &"m".repeat(100_000), Some(false));
    let entries = recorded(&[&String::from_iter((0..5100).map(goal)), &long]);
    let [.., Entry::Warning(_), last @ Entry::Asserted(it)] = &entries[..] else {
        panic!("a warning, and the broken one");
    };
    assert_eq!((entries.len(), it.result.state), (5002, Broken));
    assert!(serde_json::to_string(last).unwrap().len() < 1000);
}

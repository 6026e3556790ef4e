//! Tests the reports that summarize many runs: the index page, and the track record, which tells how often each finding was seen.

use chrono::{DateTime, TimeDelta, TimeZone, Utc};
use history::fault::{FaultEvent, FaultId, FaultSpan, FaultStep};
use schism_reports::{
    RunMeta,
    across::{
        Baseline, Board, Campaign, Campaigns, Ending, Entry, Files, Fingerprint, Grid, Health,
        Index, Night, Outcome, Overview, Planned, RunFiles, Status, Trend, index_page,
        track_record,
    },
};
use serde_json::{Value, json};

const HOSTILE: &str = "</script><img src=x onerror=alert(1)>\u{1b}[31m\n::error::x\u{202e}&\"'";

fn night(n: i64) -> DateTime<Utc> {
    Utc.with_ymd_and_hms(2026, 11, 1, 2, 0, 0).unwrap() + TimeDelta::days(n)
}

fn step(step: FaultStep, at: u64, ok: bool) -> FaultEvent {
    FaultEvent {
        time: history::Nanos(at),
        until: history::Nanos(at),
        fault: FaultId(0),
        step,
        ok,
        kind: "partition".to_owned(),
        what: "{n1} | {n2 n3}".to_owned(),
        nodes: vec!["n1".to_owned()],
        sides: Vec::new(),
        detail: String::new(),
        ..FaultEvent::default()
    }
}

/// Returns a partition from 10 ns to 20 ns after the start of the run. `bites` says whether the partition was confirmed by
/// its probe, which is the check that a fault has an effect.
fn partition(bites: bool) -> Vec<FaultSpan> {
    FaultSpan::collect(&[
        step(FaultStep::Inject, 10, true),
        step(FaultStep::Verify, 11, bites),
        step(FaultStep::Heal, 20, true),
    ])
}

fn stale(from: u64, title: &str) -> Value {
    json!({"number": 1, "code": "stale-read", "title": title, "property": "linearizable",
           "from": from, "until": from + 1, "witness": [1, 2, 3]})
}

fn run(n: i64, verdict: Value, bites: bool, version: &str) -> Entry {
    let id = format!("{}-r{n:03}", night(n).format("%Y%m%dT%H%M%SZ"));
    Entry::new(RunFiles {
        id: &id,
        case: "register-etcd",
        faults: "partition",
        started: night(n),
        verdict: &verdict,
        meta: RunMeta {
            target_version: Some(version.to_owned()),
            ..RunMeta::default()
        },
        spans: &partition(bites),
        brief: None,
    })
    .expect("the files of the run are complete")
}

fn pass(n: i64) -> Entry {
    run(n, json!({"verdict": "pass"}), true, "3.1")
}

fn fail(n: i64, title: &str) -> Entry {
    run(
        n,
        json!({"verdict": "fail", "findings": [stale(12, title)]}),
        true,
        "3.2",
    )
}

#[test]
fn the_same_violation_has_the_same_fingerprint_whatever_its_values_and_times() {
    let (a, b) = (
        fail(0, "stale read on key 1"),
        fail(9, "stale read on key 7"),
    );
    assert_eq!(a.findings[0].fingerprint, b.findings[0].fingerprint);
    assert_eq!(a.findings[0].faults, ["partition"]);
    // If the same violation happens before the partition begins, it gets a different fingerprint.
    let early = run(
        2,
        json!({"verdict": "fail", "findings": [stale(1, "x")]}),
        true,
        "3.2",
    );
    assert!(early.findings[0].faults.is_empty());
    assert_ne!(a.findings[0].fingerprint, early.findings[0].fingerprint);
    // A fault counts only if a probe confirmed its effect.
    let toothless = run(
        3,
        json!({"verdict": "fail", "findings": [stale(12, "x")]}),
        false,
        "3.2",
    );
    assert_eq!(
        toothless.findings[0].fingerprint,
        early.findings[0].fingerprint
    );
}

#[test]
fn a_rate_counts_only_runs_that_could_have_shown_it() {
    let mut runs: Vec<Entry> = (0..6).map(pass).collect();
    runs.push(fail(6, "stale read"));
    runs.push(run(7, json!({"verdict": "pass"}), false, "3.2"));
    runs.push(run(
        8,
        json!({"verdict": "error", "error": "ssh: no route"}),
        true,
        "3.2",
    ));
    runs.push(run(
        9,
        json!({"verdict": "unknown", "interrupted": true}),
        true,
        "3.2",
    ));
    let board = Board::new(&Index::new(runs));
    let [row] = &board.rows[..] else {
        panic!("{board:?}")
    };
    assert_eq!((row.rate.seen, row.rate.of, row.blind), (1, 7, 3));
    assert!(
        row.rate.low > 0.02 && row.rate.high < 0.52,
        "{:?}",
        row.rate
    );
    assert_eq!(row.quiet, 0, "the newest run that counts has the finding");
    let hint = row.version.as_ref().unwrap();
    assert_eq!((hint.before.of, hint.after.of), (6, 1));
}

#[test]
fn a_trend_is_reported_only_if_it_is_statistically_significant() {
    let of = |runs: Vec<Entry>| Board::new(&Index::new(runs)).rows[0].trend;
    let appears = (0..8).map(pass).chain((8..16).map(|n| fail(n, "x")));
    assert_eq!(of(appears.collect()), Some(Trend::More));
    let goes = (0..8).map(|n| fail(n, "x")).chain((8..16).map(pass));
    assert_eq!(of(goes.collect()), Some(Trend::Less));
    assert_eq!(of(vec![pass(0), pass(1), fail(2, "x"), fail(3, "x")]), None);
}

#[test]
fn the_grid_marks_a_finding_as_new_only_the_first_time() {
    let grid = Grid::new(&Index::new([pass(0), fail(1, "x"), fail(2, "x")]));
    let new: Vec<bool> = grid.rows[0].cells.iter().map(|c| c.new).collect();
    assert_eq!(new, [false, true, false]);
    assert!(grid.rows[0].last_green.as_ref().unwrap().ends_with("r000"));
}

#[test]
fn harness_errors_are_counted_separately_and_grouped() {
    let broken = |n, port| {
        run(
            n,
            json!({"verdict": "error", "error": format!("port {port}: refused")}),
            false,
            "3",
        )
    };
    let health = Health::new(&Index::new([broken(0, 81), broken(1, 9000), pass(2)]));
    assert_eq!(health.errors, [("port #: refused".to_owned(), 2)]);
    assert_eq!((health.runs, health.toothless), (3, 0));
}

#[test]
fn the_index_survives_a_round_trip_and_counts_torn_lines() {
    let index = Index::new([fail(1, "x"), pass(0)]);
    assert_eq!(
        index.entries[0].verdict,
        Ending::Pass,
        "the oldest run must be first"
    );
    let text = index.to_jsonl();
    assert_eq!(Index::parse(&text), index);
    let again = Index::parse(&format!("{text}{text}{{\"id\":\"torn"));
    assert_eq!((again.entries.len(), again.unreadable), (2, 1));
}

/// Returns an index in which one run has `attack` in every field that can contain it. The index is parsed, as if it came from a
/// file, because the program must also be safe with an index that somebody else wrote.
fn hostile_index(attack: &str) -> Index {
    let mut hostile = fail(3, attack);
    hostile.case = format!("../{attack}");
    hostile.findings[0].fingerprint = "0123456789ab".parse().expect("a fingerprint");
    hostile.target_version = Some(attack.to_owned());
    hostile.reasons = vec![attack.to_owned()];
    Index::parse(&Index::new([pass(0), fail(1, "stale read on key 1"), hostile]).to_jsonl())
}

/// Returns the page under a baseline whose only entry has expired, and has this text wherever it can.
fn page_of(index: &Index, text: &str) -> String {
    let entry = json!({"fingerprint": "0123456789ab", "case": text, "title": text, "issue": text, "owner": text,
                       "since": "2026-01-01", "expires": "2026-02-01"});
    let entries = Vec::from_iter((!text.is_empty()).then_some(entry));
    let baseline: Baseline =
        serde_json::from_value(json!({"version": 1, "findings": entries})).expect("a baseline");
    let all = Overview::new(index.clone(), Vec::new(), &baseline, night(0).date_naive());
    index_page(&all, Files::ALL)
}

/// Tries each hostile text in `hostile.json`. The tests of the other outputs use the same texts.
#[test]
fn no_attack_comes_through_the_index_or_the_track_record() {
    let attacks: Vec<String> =
        serde_json::from_str(include_str!("hostile.json")).expect("a list of texts");
    let tags = |page: &str| page.matches('<').count();
    let known = |text: &str| page_of(&hostile_index(text), text);
    let benign = tags(&known("benign"));
    for attack in attacks {
        let page = known(&attack);
        assert_eq!(tags(&page), benign, "{attack:?} injected HTML tags");
        let record = track_record(&Board::new(&hostile_index(&attack)));
        for (name, text) in [("index", &page), ("record", &record)] {
            let odd = |c: char| {
                (c.is_control() && c != '\n') || matches!(c, '\u{202e}' | '\u{2028}' | '\u{fffe}')
            };
            assert!(!text.contains(odd), "{attack:?} in the {name}");
            let commands = text.lines().filter(|l| l.trim_start().starts_with("::"));
            assert_eq!(commands.count(), 0, "{attack:?} in the {name}");
            for bad in [
                "<img",
                "<svg",
                "</script",
                "##[",
                "##vso[",
                "href=\"javascript",
            ] {
                assert!(!text.contains(bad), "{attack:?}: {bad} in the {name}");
            }
        }
    }
}

#[test]
fn the_index_page_escapes_hostile_text_and_shows_the_findings() {
    let index = hostile_index(HOSTILE);
    let page = page_of(&index, HOSTILE);
    for bad in [
        "<script",
        "<img",
        "\u{1b}",
        "\u{202e}",
        "onclick",
        "href=\"..",
        "NaN",
    ] {
        assert!(!page.contains(bad), "{bad}");
    }
    assert!(
        page.contains("default-src 'none'"),
        "the content security policy must forbid everything by default"
    );
    for good in [
        "stale read on key 1",
        "1/2 (50.0%; 9–91 %)",
        "schism show",
        "✗ fail",
    ] {
        assert!(page.contains(good), "{good}\n{page}");
    }
}

#[test]
fn ten_thousand_runs_fit_a_page_that_says_what_it_leaves_out() {
    let index = Index::new((0..10_000).map(|n| if n % 50 == 0 { fail(n, "x") } else { pass(n) }));
    let page = page_of(&index, "");
    assert!(page.contains("The newest 200 of 10,000 runs"));
    assert!(page.len() < 400_000, "{}", page.len());
}

#[test]
fn runs_that_were_made_together_are_one_row_that_links_to_each() {
    let mut index = Index::new([pass(0), pass(1), fail(2, "stale read on key 1"), pass(3)]);
    assert!(
        !page_of(&index, "").contains("id=\"suites\""),
        "without campaigns, the page must have no section for suites"
    );
    let planned = |id: Option<&str>, ending| Planned {
        id: id.map(str::to_owned),
        ending,
    };
    let ids: Vec<String> = index.entries.iter().map(|e| e.id.clone()).collect();
    index.campaigns = Campaigns {
        newest: vec![Campaign {
            id: "20261121T024512Z-b7kx".to_owned(),
            started: index.entries[0].started,
            shard: Some("1/4".to_owned()),
            // The first run of the index does not belong to the campaign. Of the runs in the campaign, one has no
            // folder any more, one was refused, and one never began.
            runs: vec![
                planned(Some(&ids[1]), Some(Ending::Pass)),
                planned(Some(&ids[2]), Some(Ending::Fail)),
                planned(Some("20200101T000000Z-gone"), Some(Ending::Pass)),
                planned(None, Some(Ending::Error)),
                planned(None, None),
            ],
        }],
        of: 60,
    };
    let page = page_of(&index, "");
    let start = page.find("id=\"suites\"").expect("a section");
    let section = &page[start..start + page[start..].find("</section>").expect("a closing tag")];
    for said in [
        "20261121T024512Z-b7kx",
        "5 runs, shard 1/4: 1 fail · 1 error · 2 pass · 1 without a verdict",
        "1 finding, 1 run with a new one",
        "1 of 60 suites",
    ] {
        assert!(section.contains(said), "{said}: {section}");
    }
    let links: Vec<usize> = index
        .entries
        .iter()
        .filter_map(|e| section.find(&format!("href=\"{}/report.html\"", e.path())))
        .collect();
    assert_eq!(links.len(), 2, "{section}");
    assert!(
        links[1] < links[0],
        "the failed run must be first: {section}"
    );
}

#[test]
fn an_empty_index_has_a_page() {
    let page = page_of(&Index::default(), "");
    assert!(page.contains("No runs yet"), "{page}");
}

#[test]
fn the_last_night_leaves_out_earlier_ones_and_a_bug_is_gone_when_its_entry_is_stale() {
    let id = fail(0, "x").findings[0].fingerprint.clone();
    let entry =
        json!({"fingerprint": id, "case": "register-etcd", "title": "x", "since": "2026-01-01"});
    let accepted =
        serde_json::from_value(json!({"version": 1, "findings": [entry]})).expect("a baseline");
    let (none, quiet) = (Baseline::default(), Baseline::QUIET as i64);
    for (baseline, passes, outcome, status, leads) in [
        (&none, 0, Outcome::Fail, Status::New, true),
        (&none, 1, Outcome::Pass, Status::Unseen, false),
        (&none, quiet, Outcome::Pass, Status::Gone, true),
        (&none, quiet + 1, Outcome::Pass, Status::Gone, false),
        (&accepted, 0, Outcome::Known, Status::Known, true),
        (&accepted, quiet - 1, Outcome::Pass, Status::Known, false),
        (&accepted, quiet + 1, Outcome::Pass, Status::Gone, true),
    ] {
        // Tries that miss say nothing.
        let tries = (100..130).map(|n| Entry {
            is_try: true,
            ..pass(n)
        });
        let runs = (1..=passes).map(pass).chain([fail(0, "x")]).chain(tries);
        let today = night(0).date_naive();
        let all = Overview::new(Index::new(runs), Vec::new(), baseline, today);
        let last = Night::new(&all, Files::ALL);
        let bugs = if leads { &last.bugs } else { &last.earlier };
        assert_eq!(
            (last.outcome(), Vec::from_iter(bugs.iter().map(|it| it.0))),
            (Some(outcome), vec![status]),
            "{passes}"
        );
        let is_stale = !baseline.stale(today, &all.board).is_empty();
        assert_eq!(is_stale, baseline == &accepted && status == Status::Gone);
    }
}

#[test]
fn a_bug_that_goes_within_a_night_is_not_new_and_hides_no_other() {
    let later = |n, entry| Entry {
        started: night(0) + TimeDelta::minutes(n),
        ..entry
    };
    let mut other = later(99, fail(99, "y"));
    other.case = "bank-etcd".to_owned();
    other.findings[0].fingerprint = Fingerprint::new("bank-etcd", "", "", []);
    let unexplained = Entry {
        findings: Vec::new(),
        ..other.clone()
    };
    let undecided = Entry {
        is_undecided: true,
        ..later(-1, fail(98, "x"))
    };
    let interrupted = Entry {
        interrupted: true,
        ..later(-1, fail(98, "x"))
    };
    for (other, outcome, statuses) in [
        (None, Outcome::Known, &[Status::Gone][..]),
        (Some(undecided), Outcome::Unknown, &[Status::Gone]),
        (Some(interrupted), Outcome::Interrupted, &[Status::Gone]),
        (Some(unexplained), Outcome::Fail, &[Status::Gone]),
        (Some(other), Outcome::Fail, &[Status::New, Status::Gone]),
    ] {
        let passes = (1..=Baseline::QUIET as i64).map(|n| later(n, pass(n)));
        let index = Index::new(passes.chain([fail(0, "x")]).chain(other));
        let today = night(0).date_naive();
        let all = Overview::new(index, Vec::new(), &Baseline::default(), today);
        let last = Night::new(&all, Files::ALL);
        assert_eq!(last.outcome(), Some(outcome));
        assert_eq!(Vec::from_iter(last.bugs.iter().map(|it| it.0)), statuses);
    }
}

#[test]
fn a_bug_has_the_title_of_the_proof_that_its_card_shows() {
    let mut longer = fail(1, "stale read on key 2");
    longer.findings[0].calls += 1;
    let index = Index::new([fail(0, "stale read on key 1"), longer]);
    let all = Overview::new(
        index,
        Vec::new(),
        &Baseline::default(),
        night(0).date_naive(),
    );
    let last = Night::new(&all, Files::ALL);
    assert_eq!(last.bugs[0].1.title, "stale read on key 1");
}

//! Tests the judging of nodes in both directions: what is broken fails, and what is correct does not.

use control::Excused;
use history::fault::FaultSpan;
use nemesis::{ExitContext, Lasts};
use reports::NodeLog;

use super::*;

mod assertions;
mod audit;
mod hidden;
mod logs;
mod narrow;

fn at(seconds: u64) -> Nanos {
    Nanos::from_secs(seconds)
}

fn terms() -> Terms {
    Terms {
        recovers_within: at(15),
        watched: true,
        nodes: 3,
        ..Terms::default()
    }
}

/// Returns a fault on n1 from second 10 to second 12.
fn fault(kind: &str) -> FaultSpan {
    FaultSpan {
        id: FaultId(1),
        kind: kind.to_owned(),
        what: "n1".to_owned(),
        nodes: vec!["n1".to_owned()],
        injected: Some(at(10)),
        began: at(10),
        verified: Some((true, String::new())),
        healed: Some(at(12)),
        ..FaultSpan::default()
    }
}

/// Returns an excuse of [`fault`].
fn allows(covers: Excused, lasts: Lasts) -> Entry {
    let why = "it may".to_owned();
    Entry::Excused(FaultExcuses {
        fault: FaultId(1),
        nodes: vec!["n1".to_owned()],
        allowances: vec![Allowance { covers, lasts, why }],
    })
}

fn exit(node: &str, second: u64, when: ExitContext, ending: &str, log: &str) -> Entry {
    Entry::Exit(Ended {
        hidden: None,
        exit: ProcessExit {
            node: node.to_owned(),
            alive: at(second),
            seen: at(second + 1),
            ending: ending.to_owned(),
            when,
            restarted_by: Some(FaultId(1)),
        },
        said: LastWords::of(&[log.to_owned()]),
    })
}

fn abort(node: &str, second: u64) -> Entry {
    exit(node, second, ExitContext::Running, "134", "panic: index 7")
}

fn recovery(down: &[&str], unwell: Option<Unwell>) -> Entry {
    Entry::Recovery(Recovery {
        from: at(60),
        until: at(105),
        down: down.iter().map(|&node| node.to_owned()).collect(),
        unwell,
    })
}

fn unwell(overload: Option<&str>) -> Option<Unwell> {
    Some(Unwell {
        node: "n2".to_owned(),
        answer: "no leader".to_owned(),
        said: LastWords::default(),
        also_said: Vec::new(),
        overload: overload.map(str::to_owned),
        is_loss: false,
    })
}

fn digests(each: &[(&str, &str, &str)]) -> Entry {
    let digest = |&(node, position, digest): &(&str, &str, &str)| Digest {
        node: node.to_owned(),
        of: "the keys".to_owned(),
        position: position.to_owned(),
        digest: digest.to_owned(),
    };
    Entry::Digests(Digests {
        at: at(110),
        digests: each.iter().map(digest).collect(),
        error: None,
        stuck: Vec::new(),
        overload: None,
    })
}

fn judged(terms: Terms, kind: &str, entries: Vec<Entry>, log: &str) -> Judged {
    judged_after(fault(kind), terms, entries, log)
}

fn judged_after(fault: FaultSpan, terms: Terms, entries: Vec<Entry>, log: &str) -> Judged {
    // Each entry takes the way through its line in the file.
    let reread =
        |entry: Entry| serde_json::from_str(&serde_json::to_string(&entry).unwrap()).unwrap();
    let entries = [Entry::Terms(terms)].into_iter().chain(entries);
    judge(&RunRecord {
        health: entries.map(reread).collect(),
        faults: vec![fault],
        logs: vec![NodeLog {
            node: "n3".to_owned(),
            file: "nodes/n3/db.log".to_owned(),
            text: log.to_owned(),
            left_out: 0,
            clock: None,
        }],
        ..RunRecord::default()
    })
}

/// Returns the codes of the findings, the doubts and the warnings. A warning begins with `!`.
fn codes(judged: &Judged) -> Vec<String> {
    let of_checks = judged.checks.iter().flat_map(|check| match &check.verdict {
        Verdict::Pass(_) => Vec::new(),
        Verdict::Fail(found) => found.iter().map(|f| f.code.clone()).collect(),
        Verdict::Unknown(cause) => vec![cause.code.clone()],
    });
    let warnings = judged.warnings.iter().map(|w| format!("!{}", w.code));
    of_checks.chain(warnings).collect()
}

fn plain(entries: Vec<Entry>) -> Vec<String> {
    codes(&judged(terms(), "fill", entries, ""))
}

#[test]
fn an_error_of_the_disk_excuses_a_stop_but_not_a_bad_pointer() {
    let after = |kind, log| {
        let ended = exit("n1", 11, ExitContext::Running, "2", log);
        let entries = vec![allows(Excused::Exit, Lasts::Fault), ended];
        codes(&judged(terms(), kind, entries, ""))
    };
    let nil = "panic: runtime error: invalid memory address or nil pointer dereference";
    assert_eq!(after("disk", "panic: cannot write the log"), ["!excused"]);
    assert_eq!(after("disk", nil), ["crashed"]);
    assert_eq!(after("disk", "mysqld got signal 11 ;"), ["crashed"]);
    assert_eq!(after("memory", nil), ["!excused"]);
}

#[test]
fn a_late_stop_is_excused_only_if_it_names_the_error_of_the_disk() {
    let after = |kind, node, log| {
        let ended = exit(node, 40, ExitContext::Running, "1", log);
        let entries = vec![allows(Excused::Exit, Lasts::Fault), ended];
        codes(&judged(terms(), kind, entries, ""))
    };
    let eio = "panic: msync: Input/output error";
    assert_eq!(after("disk", "n1", eio), ["!excused"]);
    let full = "java.io.IOException: No space left on device";
    assert_eq!(after("disk", "n1", full), ["!excused"]);
    assert_eq!(after("disk", "n1", "panic: index 7"), ["crashed"]);
    assert_eq!(after("disk", "n2", eio), ["crashed"]);
    assert_eq!(after("fill", "n1", eio), ["crashed"]);
}

#[test]
fn a_crash_fails_and_quotes_the_signal_and_the_last_words() {
    assert_eq!(plain(vec![recovery(&[], None)]), [""; 0]);
    let judged = judged(terms(), "kill", vec![abort("n2", 11), abort("n3", 40)], "");
    let Verdict::Fail(found) = &judged.checks[0].verdict else {
        panic!("{judged:?}");
    };
    assert_eq!((found[0].title.as_str(), found[0].more), ("n2 crashed", 1));
    for part in ["by SIGABRT", "“panic: index 7”", "also ended on n3"] {
        assert!(found[0].explanation.contains(part), "{found:?}");
    }
}

#[test]
fn a_fault_excuses_an_exit_only_on_its_node_and_only_for_a_while() {
    let under_fill = |exit| plain(vec![allows(Excused::Exit, Lasts::Fault), exit]);
    assert_eq!(under_fill(abort("n1", 11)), ["!excused"]);
    let full = |second| exit("n1", second, ExitContext::Running, "1", "write: ENOSPC");
    assert_eq!(under_fill(full(21)), ["!excused"]);
    assert_eq!(under_fill(full(23)), ["crashed"]);
    for (node, second) in [("n2", 11), ("n1", 5), ("n1", 13)] {
        assert_eq!(
            under_fill(abort(node, second)),
            ["crashed"],
            "{node} {second}"
        );
    }
    let damaged = allows(Excused::Exit, Lasts::Run);
    assert_eq!(plain(vec![damaged, abort("n1", 50)]), ["!excused"]);
}

#[test]
fn an_exit_by_design_needs_its_fault_and_its_words() {
    let excuse = Excuse::new(Excused::Exit, "it fences itself").after(&["partition"]);
    let terms = Terms {
        excuses: vec![excuse.saying("session .* expired")],
        ..terms()
    };
    let ends = |kind, second, log| {
        let exit = exit("n2", second, ExitContext::Replaced, "", log);
        codes(&judged(terms.clone(), kind, vec![exit], ""))
    };
    assert_eq!(ends("partition", 20, "session 4 expired"), ["!excused"]);
    assert_eq!(ends("partition", 40, "session 4 expired"), ["crashed"]);
    assert_eq!(ends("partition", 20, "panic: nil"), ["crashed"]);
    assert_eq!(ends("pause", 20, "session 4 expired"), ["crashed"]);
    let any = Terms {
        excuses: vec![Excuse::new(Excused::Exit, "it gives up").after(&["*"])],
        ..terms.clone()
    };
    let at = |second| codes(&judged(any.clone(), "pause", vec![abort("n2", second)], ""));
    assert_eq!([at(5), at(20)], [["crashed"], ["!excused"]]);
}

#[test]
fn in_a_record_of_release_0_2_an_outage_by_design_may_show_in_the_log_of_another_node() {
    let excuse = Excuse::new(Excused::Outage, "it stops writing").after(&["disk"]);
    let terms = Terms {
        excuses: vec![excuse.saying("write error")],
        nodes: 0,
        excuses_are_shared: true,
        ..terms()
    };
    let judge = |kind, log: &str| {
        let unwell = unwell(None).map(|it| Unwell {
            also_said: vec![LastWords::default(), LastWords::of(&[log.to_owned()])],
            ..it
        });
        codes(&judged(
            terms.clone(),
            kind,
            vec![recovery(&[], unwell)],
            "",
        ))
    };
    assert_eq!(judge("disk", "write error"), ["!excused"]);
    assert_eq!(judge("kill", "write error"), ["no-recovery"]);
    let restarted = "write error\n=== schism starts db\nready";
    assert_eq!(judge("disk", restarted), ["no-recovery"]);
}

#[test]
fn the_machine_is_not_the_system() {
    let starved = exit("n1", 30, ExitContext::Running, "out of memory", "");
    assert_eq!(plain(vec![starved]), ["machine/out-of-memory"]);
    assert_eq!(
        plain(vec![recovery(&[], unwell(Some("a load of 40")))]),
        ["machine/overloaded"]
    );
    assert_eq!(plain(vec![recovery(&[], unwell(None))]), ["no-recovery"]);
}

#[test]
fn failed_starts_are_one_finding_and_only_damage_excuses_them() {
    let refuses = |second| exit("n1", second, ExitContext::Starting, "1", "bad log");
    let series = || vec![refuses(11), refuses(60), recovery(&["n1"], None)];
    let after = |first| plain([vec![first], series()].concat());
    assert_eq!(plain(series()), ["no-restart"]);
    assert_eq!(after(abort("n1", 3)), ["no-restart", "crashed"]);
    let alike = exit("n2", 30, ExitContext::Running, "1", "bad log");
    assert_eq!(after(alike), ["no-restart"]);
    assert_eq!(after(allows(Excused::Exit, Lasts::Fault)), ["no-restart"]);
    assert_eq!(after(allows(Excused::Outage, Lasts::Run)), ["!excused"]);
}

#[test]
fn a_failure_to_restart_is_placed_at_the_fault_that_restarted_the_node() {
    let from = |alive, seen| {
        let mut first = abort("n1", alive);
        if let Entry::Exit(ended) = &mut first {
            ended.exit.seen = at(seen);
        }
        let entries = vec![first, abort("n1", 61), recovery(&["n1"], None)];
        match &judged(terms(), "power", entries, "").checks[0].verdict {
            Verdict::Fail(found) => (found.len(), found[0].from),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!([from(14, 15), from(40, 41)], [(1, at(10)), (1, at(40))]);
    assert_eq!(from(12, 41), (1, at(10)), "the end was noticed late");
}

#[test]
fn only_a_node_that_may_be_down_needs_no_final_read() {
    let down = |first: Vec<Entry>| {
        let refuses = exit("n1", 60, ExitContext::Starting, "1", "bad log");
        let entries = [first, vec![refuses, recovery(&["n1"], None)]].concat();
        judged(terms(), "corrupt", entries, "").may_be_down
    };
    assert_eq!(down(vec![allows(Excused::Outage, Lasts::Run)]), ["n1"]);
    assert_eq!(down(Vec::new()), [""; 0]);
}

#[test]
fn only_nodes_at_the_same_position_are_compared() {
    let three = |third| digests(&[("n2", "7", "a"), ("n3", "7", "a"), third]);
    assert_eq!(plain(vec![three(("n1", "7", "a"))]), [""; 0]);
    assert_eq!(plain(vec![three(("n1", "6", "b"))]), [""; 0]);
    assert_eq!(plain(vec![three(("n1", "7", "b"))]), ["diverged"]);
    let damaged = allows(Excused::Divergence, Lasts::Run);
    assert_eq!(plain(vec![damaged, three(("n1", "7", "b"))]), ["!excused"]);
    let apart = digests(&[("n1", "6", "a"), ("n2", "7", "b")]);
    assert_eq!(plain(vec![apart]), ["!not-compared"]);
}

#[test]
fn a_lead_is_a_warning_unless_the_user_asks_for_more() {
    let of = |terms, entries, log| codes(&judged(terms, "kill", entries, log));
    let (calm, odd) = (
        "elected leader\nall is well\n",
        "ok\nAssertion `i < n' failed.\n",
    );
    assert_eq!(of(terms(), vec![], calm), [""; 0]);
    assert_eq!(of(terms(), vec![], odd), ["!suspicious-log"]);
    let strict = || Terms {
        fail_on_leads: true,
        log_patterns: vec!["^lost \\d+ rows".to_owned()],
        ..terms()
    };
    assert_eq!(of(strict(), vec![], calm), [""; 0]);
    assert_eq!(of(strict(), vec![], "ok\nlost 3 rows"), ["suspicious-log"]);
    // The last words of a process that ended are told with its exit.
    assert_eq!(
        of(terms(), vec![abort("n3", 30)], "panic: index 9\n"),
        ["crashed"]
    );
}

#[test]
fn warn_only_turns_a_finding_into_a_warning() {
    let mut judged = judged(terms(), "kill", vec![abort("n2", 11)], "");
    let lenient = |code: &str| Terms {
        warn_only: vec![code.to_owned()],
        ..terms()
    };
    assert_eq!(soften(&mut judged.checks[0], &lenient("diverged")), []);
    assert_eq!(codes(&judged), ["crashed"]);
    judged.warnings = soften(&mut judged.checks[0], &lenient("crashed"));
    assert_eq!(codes(&judged), ["!crashed"]);
}

#[test]
fn a_run_says_if_its_faults_struck_only_companions() {
    let with = |companion: &str| {
        let mut health = Health::from_iter([Entry::Terms(terms())]);
        health.companions = vec![companion.to_owned()];
        codes(&judge(&RunRecord {
            health,
            faults: vec![fault("kill")],
            ..RunRecord::default()
        }))
    };
    assert_eq!(with("n1"), ["!only-companions"]);
    assert!(with("n2").is_empty());
}

#[test]
fn a_difference_fails_even_if_the_nodes_agree_later() {
    let after = |first: &str, last: &str| {
        let each = [("3", first), ("4", last)]
            .map(|(at, own)| digests(&[("n1", at, own), ("n2", at, "a")]));
        codes(&judged(terms(), "partition", each.into(), ""))
    };
    assert!(after("a", "a").is_empty());
    assert_eq!(after("b", "a"), ["diverged"]);
    assert_eq!(after("b", "b"), ["diverged"]);
}

#[test]
fn writes_are_demanded_only_while_every_group_has_its_majority() {
    let without = |absent: &[&str]| {
        let layout = control::Layout::from_iter(control::Group::of_role("s", 2, 3));
        let (absent, present): (Vec<_>, Vec<_>) = layout
            .nodes()
            .into_iter()
            .partition(|it| absent.contains(&it.as_str()));
        let asked = |node: &String| Asked {
            seen: Unwell::named(node),
            has_served: false,
            refused: 5,
        };
        let writes = Writes {
            from: at(10),
            until: at(60),
            taken: false,
            is_to_blame: true,
            nodes: present.iter().map(asked).collect(),
            overload: None,
        };
        let entries = [
            Entry::Terms(terms()),
            Entry::Standstill(Standstill { absent, writes }),
        ];
        let health = Health {
            layout,
            ..entries.into_iter().collect()
        };
        codes(&judge(&RunRecord {
            health,
            ..RunRecord::default()
        }))
    };
    assert_eq!(without(&["s1-1", "s2-1"]), ["no-recovery"]);
    assert_eq!(without(&["s1-1", "s1-2"]), [super::nodes::UNPROVEN]);
}

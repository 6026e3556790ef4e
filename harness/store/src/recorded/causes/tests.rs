//! Reads causes from the records of runs that never ran.

use cause::Likeness;
use serde_json::json;

use super::*;

/// Returns a finding after one fault, which has a kind, a description and a detail in format 1.
fn seen(found: (&str, &str), [kind, what, detail]: [&str; 3], log: &str) -> Occurrence {
    seen_after(
        found,
        json!({ "kind": kind, "what": what, "detail": detail }),
        log,
    )
}

fn seen_after((code, title): (&str, &str), mut fault: serde_json::Value, log: &str) -> Occurrence {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(dir.path().join("nodes/n2")).unwrap();
    let step = json!({ "time": 1, "until": 2, "fault": 0, "step": "inject", "ok": true });
    fault
        .as_object_mut()
        .unwrap()
        .extend(step.as_object().unwrap().clone());
    let unwell =
        json!({ "node": "n1", "answer": "no answer", "said": { "quoted": [], "tail": [] } });
    let health = json!({ "type": "recovery", "from": 3, "until": 9, "down": [], "unwell": unwell });
    for (name, text) in [
        (FAULTS, fault.to_string()),
        (health::HEALTH, health.to_string()),
        ("nodes/n2/db.log", log.to_owned()),
    ] {
        std::fs::write(dir.path().join(name), text + "\n").unwrap();
    }
    let mut found = finding(code, &[], json!([]));
    (found.finding.title, found.finding.until) = (title.to_owned(), Nanos(9));
    found.finding.nodes = vec!["n1".to_owned()];
    RunFacts::read(dir.path()).occurrence(&found)
}

#[test]
fn with_all_sentences_reworded_the_ids_stay() {
    let mut ids = std::collections::BTreeSet::new();
    for (old, facts) in [
        (
            ["disk", "syncs fail on n1", ""],
            json!({ "trouble": "eio-sync" }),
        ),
        (
            ["disk", "slow disk on n1", ""],
            json!({ "trouble": "slow" }),
        ),
        (
            [
                "disk",
                "one operation fails on n1, just before “rename #.tmp” on n1",
                "",
            ],
            json!({ "trouble": "one-error", "moment": "rename #.tmp" }),
        ),
        (["kill", "kill -9 n1", ""], json!({})),
        (
            [
                "kill",
                "kill -9 n1, just before “first-write wal” on n1",
                "",
            ],
            json!({ "moment": "first-write wal" }),
        ),
        (
            ["maintenance", "defrag n1", ""],
            json!({ "chores": ["defrag"] }),
        ),
        (
            [
                "lose-unsynced",
                "power loss (with a torn write) of n1",
                "> n1: wal: 9 bytes → 0; never synced",
            ],
            json!({ "torn": true, "takes": ["write wal"] }),
        ),
    ] {
        let new = json!({ "kind": old[0], "what": "reads fail, “so to say”", "detail": "> n1: x: lost all", "origin": "schedule", "facts": facts });
        for (code, title) in [
            ("lost-write", "lost write on key 1"),
            (NO_RECOVERY, "n1 does not serve"),
        ] {
            let id = seen((code, title), old, "").cause().id("kv");
            assert_eq!(
                seen_after((code, "woe"), new.clone(), "").cause().id("kv"),
                id,
                "{old:?}"
            );
            assert!(ids.insert(id), "{old:?}");
        }
    }
}

#[test]
fn outages_with_one_answer_differ_by_the_complaints_of_any_node() {
    let outage = |log: &str| seen((NO_RECOVERY, "n1 does not serve"), ["kill", "", ""], log);
    let deletes = "[7] [WRN] Detected orphaned stream 'schism > schism_queue', will cleanup";
    let again = deletes.replace("queue", "probe") + "\n[8] [ERR] the cache is cold";
    for (one, other, likeness) in [
        ("", deletes, Likeness::Other),
        (deletes, "", Likeness::Other),
        (deletes, &again, Likeness::Same),
        (
            "ERROR the index is stuck",
            "ERROR the lock is stuck",
            Likeness::Other,
        ),
        (
            "",
            "[ERR] cannot connect to n3\n[WRN] slow\n[INF] deleting an old file",
            Likeness::Same,
        ),
        (
            "",
            "ERROR the lock is stuck\n=== schism starts db",
            Likeness::Same,
        ),
    ] {
        assert_eq!(
            outage(other).likeness(outage(one).cause()),
            likeness,
            "{other}"
        );
    }
    assert!(outage(deletes).sentence().contains("orphaned stream"));
    let released = Cause {
        logs: None,
        ..outage("").cause().clone()
    };
    assert_eq!(outage(deletes).likeness(&released), Likeness::Same);
}

fn finding(code: &str, witness: &[u32], order: serde_json::Value) -> FindingEntry {
    let finding = checkers::Finding {
        witness: witness.iter().map(|it| history::Index(*it)).collect(),
        until: Nanos(99),
        order: serde_json::from_value(order).unwrap(),
        ..checkers::Finding::new(code)
    };
    FindingEntry {
        number: 1,
        finding,
        during: Vec::new(),
    }
}

#[test]
fn the_kill_of_an_audit_is_a_suspect_of_what_comes_after_it() {
    let dir = tempfile::tempdir().unwrap();
    let story = [(1, "episode plain n1"), (2, "cut n1"), (3, "settle")];
    let story = story.map(|(at, step)| format!("{}\n", json!({ "at": at, "step": step })));
    std::fs::write(dir.path().join(StepRecord::FILE), story.concat()).unwrap();
    let kill = json!({ "time": 50, "until": 51, "fault": 7, "origin": "audit", "step": "inject", "ok": true, "kind": "kill", "what": "" });
    std::fs::write(dir.path().join(FAULTS), format!("{kill}\n")).unwrap();
    let suspects = |until| {
        let mut found = finding("lost-element", &[0, 2], json!([]));
        found.finding.until = Nanos(until);
        let seen = RunFacts::read(dir.path()).occurrence(&found);
        assert_eq!(seen.had, seen.cause().needs);
        Vec::from_iter(seen.had.iter().map(|it| it.fault))
    };
    assert_eq!(suspects(40), [Kind::Partition]);
    assert_eq!(suspects(60), [Kind::Partition, Kind::Kill]);
}

#[test]
fn a_headline_claims_no_more_than_its_proof_and_leaves_the_cause_as_it_is() {
    for (code, shows, never) in [
        ("lost-message", "lost", "data"),
        ("lost-write", "lost", "lost"),
        ("stale-read", "stale", "stale"),
        ("wrong-total", "half", "transaction"),
        ("torn-appends", "half", "missing"),
        ("counter-too-high", "twice", "write"),
        ("incompatible-order", "incompatible-order", "isolated"),
        ("malformed-answer", "malformed-answer", "each other"),
    ] {
        let seen = seen((code, ""), ["kill", "", ""], "");
        assert_eq!(seen.cause().shows, shows);
        assert!(!seen.sentence().contains(never), "{}", seen.sentence());
    }
    let cycle = |kind| {
        let order = json!([{ "before": 0, "after": 2, "kind": kind, "because": "" }]);
        Harm::Isolation.headline(&finding("G0-realtime", &[0, 2], order))
    };
    assert_ne!(cycle("rt"), cycle("ww"));
}

#[test]
fn a_death_is_named_by_its_reason_its_function_or_else_its_signal() {
    let trace = |function| {
        format!("7:M 21 Nov 2026 12:00:01.5 # db crashed by signal: 11\ndb({function}+0xab)[0x57]")
    };
    let banner = "--- RDB ERROR DETECTED ---";
    for (log, words) in [
        (trace("apply"), "“db crashed by signal: 11” in apply"),
        (trace("compact"), "“db crashed by signal: 11” in compact"),
        (format!("{banner}\nUnexpected EOF\nbye"), "“Unexpected EOF”"),
        (banner.to_owned(), "“RDB ERROR DETECTED”"),
        ("serving".to_owned(), "it ended by SIGSEGV"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("nodes/n1")).unwrap();
        std::fs::write(dir.path().join("nodes/n1/db.log"), &log).unwrap();
        let ending = if log.starts_with(banner) { "1" } else { "139" };
        let exit =
            json!({ "node": "n1", "alive": 0, "seen": 1, "ending": ending, "when": "starting" });
        let ended = analysis::health::Ended {
            hidden: None,
            exit: serde_json::from_value(exit).unwrap(),
            said: analysis::health::LastWords::of(&[log]),
        };
        assert_eq!(signature::in_words(dir.path(), &ended).unwrap(), words);
    }
}

#[test]
fn only_a_node_that_rejects_its_data_to_the_end_is_stuck() {
    let rejects = "# Failed to load snapshot 7\n";
    let kill = ["kill", "", ""];
    for (fault, log, is_stuck) in [
        (kill, rejects.repeat(390), true),
        (kill, rejects.repeat(3), false),
        (kill, rejects.repeat(390) + &"loaded\n".repeat(50), false),
        (kill, "ERROR still in recovery\n".repeat(390), false),
        (kill, "failed to load: timed out\n".repeat(390), false),
        (["disk", "reads fail", ""], rejects.repeat(390), false),
    ] {
        let seen = seen((NO_RECOVERY, "n1 does not serve"), fault, &log);
        assert_eq!(seen.is_permanent, is_stuck, "{}", seen.sentence());
        assert!(!is_stuck || seen.sentence().contains("snapshot 7” 390 times"));
    }
}

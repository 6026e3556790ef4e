//! Reads causes from the records of runs that never ran.

use serde_json::json;

use super::*;
use crate::cause::Likeness;

/// Returns a finding after one fault, which has a kind, a description and a detail.
fn seen((code, title): (&str, &str), [kind, what, detail]: [&str; 3], log: &str) -> Sighting {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(dir.path().join("nodes/n2")).unwrap();
    let fault = json!({ "time": 1, "until": 2, "fault": 0, "step": "inject", "ok": true, "kind": kind, "what": what, "detail": detail });
    let unwell =
        json!({ "node": "n1", "answer": "no answer", "said": { "quoted": [], "tail": [] } });
    let health = json!({ "type": "recovery", "from": 3, "until": 9, "down": [], "unwell": unwell });
    for (name, text) in [
        (FAULTS, fault.to_string()),
        (HEALTH, health.to_string()),
        ("nodes/n2/db.log", log.to_owned()),
    ] {
        std::fs::write(dir.path().join(name), text + "\n").unwrap();
    }
    let found = json!({
        "number": 1, "code": code, "title": title, "property": "", "explanation": title, "witness": [], "from": 0, "until": 9,
        "minimal": true, "confidence": "", "more": 0, "during": [],
    });
    Scene::read(dir.path(), 3).sighting(&serde_json::from_value(found).unwrap())
}

#[test]
#[cfg(feature = "agent")]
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
        let facts: nemesis::Facts = serde_json::from_value(facts).unwrap();
        let new = [
            old[0],
            "reads fail, “so to say”",
            &format!("> n1: x: lost all\n{}", facts.line()),
        ];
        for (code, title) in [
            ("lost-write", "lost write on key 1"),
            (NO_RECOVERY, "n1 does not serve"),
        ] {
            let id = seen((code, title), old, "").cause().id("kv");
            assert_eq!(
                seen((code, "woe to n1"), new, "").cause().id("kv"),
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

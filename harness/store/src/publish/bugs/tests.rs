//! Which findings of runs an accepted bug covers, and which it does not.

use serde_json::{Value, json};

use super::*;

const ACCEPTED: &str = "aaaaaaaaaaaa";
const OWN: &str = "bbbbbbbbbbbb";

fn yaml(text: &str) -> Value {
    serde_yaml::from_str(text).unwrap()
}

/// Returns a run with one finding, whose cause has only the faults near it.
fn run(id: &str, case: &str, fingerprint: &str, cause: &str) -> Entry {
    let cause = yaml(cause);
    let found = json!({
        "fingerprint": fingerprint, "number": 1, "code": "", "title": "", "property": "", "faults": [], "calls": 0,
        "identity": { "had": cause["needs"], "cause": cause },
    });
    serde_json::from_value(json!({
        "v": 1, "id": id, "case": case, "faults": "", "started": "2027-01-01T00:00:00Z", "verdict": "fail",
        "target": "kv", "setup": case.split_once('-').map_or("kv", |it| it.1), "findings": [found],
    }))
    .unwrap()
}

/// Returns a baseline with one bug. `place` has the fields that say where it was seen.
fn baseline(place: &str, cause: &str) -> Known {
    let entries = format!(
        "{{ version: 1, findings: [{{ fingerprint: {ACCEPTED}, title: x, since: 2027-01-01, {place} }}] }}"
    );
    let cause = (!cause.is_empty()).then(|| {
        (
            ACCEPTED.parse().unwrap(),
            serde_yaml::from_str(cause).unwrap(),
        )
    });
    Known {
        entries: serde_yaml::from_str(&entries).unwrap(),
        causes: cause.into_iter().collect(),
    }
}

fn ids(known: &Known, runs: impl IntoIterator<Item = Entry>) -> Vec<String> {
    let runs = identified(Index::new(runs), known, Vec::new()).entries;
    runs.iter()
        .map(|it| it.findings[0].fingerprint.to_string())
        .collect()
}

#[test]
fn an_accepted_bug_covers_its_findings_and_no_others() {
    const WAL: &str = "{ fault: lose-unsynced, takes: [write wal] }";
    let lost = format!("{{ needs: [{WAL}], shows: lost, tested: true }}");
    let stale = "{ needs: [{ fault: partition }], shows: stale, tested: true }";
    let panic = "{ needs: [{ fault: partition }, { fault: kill, at: [rename snap] }], says: 'crashed: bad index', shows: crash, tested: true }";
    let silent = "{ needs: [{ fault: partition }, { fault: kill }], says: 'crashed:', shows: crash, tested: true }";
    for (bug, needs, rest, is_covered) in [
        (&*lost, WAL, "shows: lost", true),
        (
            &lost,
            &format!("{{ fault: pause }}, {WAL}"),
            "shows: G2",
            true,
        ),
        (
            &lost,
            &format!("{{ fault: disk, how: write }}, {WAL}"),
            "shows: lost",
            false,
        ),
        (
            &lost,
            "{ fault: lose-unsynced, takes: [rename snap] }",
            "shows: lost",
            false,
        ),
        (&lost, "{ fault: kill }", "shows: lost", false),
        (
            stale,
            "{ fault: kill }, { fault: partition }",
            "shows: stale",
            true,
        ),
        (stale, "{ fault: partition }", "shows: lost", false),
        (stale, "{ fault: clock }", "shows: stale", false),
        (stale, "", "shows: stale", false),
        (
            stale,
            "{ fault: partition }, { fault: kill }",
            "shows: stale, tested: true",
            false,
        ),
        (
            panic,
            "{ fault: kill, at: [rename snap] }",
            "says: 'crashed: bad index', tested: true",
            true,
        ),
        (
            panic,
            "{ fault: pause }, { fault: kill }",
            "says: 'crashed: bad index'",
            true,
        ),
        (
            panic,
            "{ fault: clock }",
            "says: 'crashed: bad index'",
            false,
        ),
        (
            panic,
            "{ fault: partition }, { fault: kill }",
            "says: 'crashed: bad lock'",
            false,
        ),
        (
            silent,
            "{ fault: kill }",
            "says: 'crashed:', tested: true",
            false,
        ),
    ] {
        let found = run(
            "1",
            "set-kv",
            OWN,
            &format!("{{ needs: [{needs}], {rest} }}"),
        );
        let id = ids(&baseline("case: kv", bug), [found]).remove(0);
        assert_eq!(id == ACCEPTED, is_covered, "{bug}: {needs}, {rest}");
    }
}

#[test]
fn only_last_words_carry_a_bug_to_another_variant_or_named_case() {
    let stale = "{ needs: [{ fault: partition }], shows: stale }";
    let panic = "{ needs: [{ fault: kill }], says: 'crashed: bad index' }";
    for (place, cause, case, is_covered) in [
        (
            "case: set-kv-async, target: kv, setup: kv-async",
            stale,
            "bank-kv-async",
            true,
        ),
        (
            "case: set-kv-async, target: kv, setup: kv-async",
            stale,
            "set-kv-sync",
            false,
        ),
        (
            "case: set-kv-async, target: kv, setup: kv-async",
            panic,
            "set-kv-sync",
            true,
        ),
        (
            "case: pair, target: kv, setup: pair",
            stale,
            "voters",
            false,
        ),
        ("case: kv, setup: kv", stale, "voters", true),
        ("case: other", panic, "set-kv", false),
    ] {
        let id = ids(&baseline(place, cause), [run("1", case, OWN, cause)]).remove(0);
        assert_eq!(id == ACCEPTED, is_covered, "{place}: {case}");
    }
}

#[test]
fn equal_findings_in_two_variants_are_filed_apart() {
    let stale = "{ needs: [{ fault: partition }], shows: stale }";
    let known = baseline("case: set-kv-async, target: kv, setup: kv-async", stale);
    let runs = [("1", "set-kv-async"), ("2", "set-kv-sync")];
    let runs = runs.map(|(id, case)| run(id, case, OWN, stale));
    assert_eq!(ids(&known, runs), [ACCEPTED, OWN]);
}

#[test]
fn a_fingerprint_covers_other_last_words_only_if_its_entry_has_no_cause() {
    let crash = |words| format!("{{ needs: [{{ fault: kill }}], says: 'crashed: {words}' }}");
    let runs = || {
        [("1", "bad index"), ("2", "bad lock"), ("3", "bad lock")]
            .map(|(id, words)| run(id, "set-kv", ACCEPTED, &crash(words)))
    };
    assert_eq!(ids(&baseline("case: set-kv", ""), runs()), [ACCEPTED; 3]);
    for known in [
        baseline("case: set-kv", &crash("bad index")),
        Known::default(),
    ] {
        let ids = ids(&known, runs());
        assert!(
            ids[0] == ACCEPTED && ids[1] != ACCEPTED && ids[2] == ids[1],
            "{ids:?}"
        );
    }
}

//! Tests that the catalogue of anomalies has a row for every code, such as `lost-write`, that the checkers can report. Also
//! tests that the reference page matches the catalogue.
#![expect(
    clippy::disallowed_methods,
    reason = "with UPDATE_DOCS, the test rewrites its expected output"
)]

use std::{collections::BTreeSet, fs, path::Path};

use schism_checkers::catalogue;

/// Strings that look like a code of the catalogue, but are not: names of checkers, properties and levels, and classes of errors.
const NOT_CODES: &[&str] = &[
    "own-invariant",
    "one-way",
    "no-progress",
    "no-start",
    "taken-back",
    "unparsable-answer",
    "atomic-commit",
    "bounded-staleness",
    "crash-loop",
    "delete-min",
    "kebab-case",
    "linearizable-set",
    "lose-unsynced",
    "monotonic-reads",
    "read-only",
    "rolling-restart",
    "monotonic-writes",
    "mutual-exclusion",
    "no-connection",
    "producer-order",
    "read-your-writes",
    "sequential-keys",
    "set-full",
    "total-queue",
    "unique-ids",
    "writes-follow-reads",
    "write-skew",
];

/// Collects the path and the text of each source file under `folder`. Leaves out the tests and the catalogue.
fn sources(folder: &Path, all: &mut Vec<(String, String)>) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            sources(&path, all);
            continue;
        }
        let name = path.display().to_string();
        let of_tests = [
            "differential.rs",
            "_tests.rs",
            "/tests",
            "textbook",
            "witnesses.rs",
            "levels.rs",
        ];
        if name.contains("catalogue") || of_tests.iter().any(|test| name.contains(test)) {
            continue;
        }
        let text = fs::read_to_string(&path).expect("a source");
        let text = text
            .split("#[cfg(test)]\nmod tests {")
            .next()
            .unwrap_or_default();
        all.push((name, text.to_owned()));
    }
}

/// Returns the string literals in a source file that look like a code, such as `lost-write` or `coverage/no-reads`.
fn codes(text: &str) -> BTreeSet<&str> {
    let lines = text
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"));
    let strings = lines.flat_map(|line| line.split('"').skip(1).step_by(2));
    let shaped = |s: &&str| {
        let small = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        s.contains(['-', '/'])
            && s.split(['-', '/'])
                .all(|word| !word.is_empty() && word.chars().all(small))
    };
    strings.filter(shaped).collect()
}

fn known() -> BTreeSet<String> {
    let rows = catalogue::rows().into_iter().map(|row| row.code.to_owned());
    let doubts = catalogue::doubts()
        .iter()
        .map(|doubt| doubt.code.to_owned());
    rows.chain(doubts).collect()
}

#[test]
fn every_code_of_a_checker_is_in_the_catalogue_and_the_other_way_round() {
    let mut all = Vec::new();
    sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &mut all);
    assert!(all.len() > 20, "only {} sources", all.len());
    let known = known();
    let levels = schism_checkers::txn::Level::ALL.map(|level| level.name());
    let models = schism_checkers::linear::models::NAMES.map(|(name, _)| name);
    let mut unknown = Vec::new();
    let mut used: BTreeSet<String> = BTreeSet::new();
    for (name, text) in &all {
        for code in codes(text) {
            // Some checkers add a prefix to their codes.
            let prefixed = [
                ("coverage.rs", "coverage"),
                ("coverage/nodes.rs", "coverage"),
                ("set_full.rs", "set"),
            ];
            let prefixed = prefixed.iter().find(|(file, _)| name.ends_with(file));
            let prefixed = prefixed.map(|(_, prefix)| format!("{prefix}/{code}"));
            let full = prefixed.filter(|full| known.contains(full));
            let full = full.unwrap_or_else(|| code.to_owned());
            if known.contains(&full) {
                used.insert(full);
            } else if !levels.contains(&code)
                && !models.contains(&code)
                && !NOT_CODES.contains(&code)
            {
                unknown.push(format!("{name}: {code}"));
            }
        }
    }
    assert!(
        unknown.is_empty(),
        "these need a row in checkers/src/catalogue, or an entry in NOT_CODES: {unknown:#?}"
    );
    let txn = schism_checkers::txn::Anomaly::ALL.map(|anomaly| anomaly.entry().code);
    let dead: Vec<&String> = known
        .iter()
        .filter(|code| !used.contains(*code) && !txn.contains(&code.as_str()))
        // The codes of phantoms come from the same table as their rows.
        .filter(|code| !code.contains("-predicate"))
        // Checkers have no clock, and start no programs.
        .filter(|code| !["budget/time", "model/failed"].contains(&code.as_str()))
        // The account of a run reports it.
        .filter(|code| *code != "coverage/script-not-followed")
        // It comes from comparing the verdicts on several readings of a file.
        .filter(|code| *code != "history/assumption")
        .filter(|code| !schism_checkers::health::CODES.contains(&code.as_str()))
        .filter(|code| !schism_checkers::health::Intact::reports(&history::Reason::new(code)))
        .collect();
    assert!(dead.is_empty(), "no checker reports these codes: {dead:?}");
}

#[test]
fn every_row_is_complete_and_unique() {
    for row in catalogue::rows() {
        let texts = [
            row.code,
            row.name,
            row.words,
            row.example,
            row.causes,
            row.source,
        ];
        assert!(texts.iter().all(|text| !text.is_empty()), "{row:?}");
        assert!(
            !row.excluded_by.is_empty() && !row.words.ends_with('.'),
            "{row:?}"
        );
    }
    let rows = catalogue::rows();
    let names: BTreeSet<_> = rows
        .iter()
        .map(|row| (row.code, &row.excluded_by))
        .collect();
    assert_eq!(names.len(), rows.len(), "duplicate code for one property");
}

#[test]
fn explain_ignores_the_case_of_a_code() {
    assert_eq!(
        catalogue::explain("g1A").expect("it is known"),
        "G1a: aborted read\na committed transaction read a value written by one that failed.\n  for example  T1: \
         append x 1, fails · T2: r x → [1]\n  excluded by  read-committed\n  usual cause  reads without locks or \
         snapshots; an operation reported as failed although it took effect\n  defined in   Adya 1999, 4.2.1\n"
    );
    let stale = catalogue::explain("stale-read").expect("it is known");
    assert!(
        stale.contains("excluded by  linearizable\n")
            && stale.contains("excluded by  linearizable-set\n")
    );
    assert!(
        catalogue::explain("coverage/no-faults")
            .is_some_and(|text| text.contains("what to do   raise --time"))
    );
    assert_eq!(catalogue::explain("no-such-code"), None);
}

#[test]
fn the_reference_page_is_what_the_catalogue_says() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/anomalies.md");
    let page = catalogue::markdown();
    if std::env::var_os("UPDATE_DOCS").is_some() {
        fs::write(&path, &page).expect("the page can be written");
    }
    let there = fs::read_to_string(&path).unwrap_or_default();
    assert!(
        there == page,
        "docs/reference/anomalies.md is out of date; regenerate it with UPDATE_DOCS=1 cargo test -p schism-checkers --test main catalogue"
    );
}

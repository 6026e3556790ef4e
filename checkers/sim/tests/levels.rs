//! Tests the simulated transactional stores with the isolation checker. An honest store is one without a bug. It must show the
//! anomalies that its isolation level allows, and no others. A broken store has a deliberate bug, which the checker must report
//! as the expected anomaly. Despite its bug, a broken store still provides some levels, and must never violate those.

use std::collections::BTreeSet;

use cases::cases;
use checkers::{
    Budget, Isolation,
    txn::{Anomaly, Level},
};
use history::{History, Txn};
use rayon::prelude::*;
use schism_sim::{Objects, Promise, Simulated, nodes, stores};

use crate::cases;

/// The anomalies that each honest store must show at least once. The store's level allows them, and they are frequent enough to
/// occur in the test runs. Runs with registers need not show the anomalies for which `only_lists` returns true. Anomalies that a
/// level excludes must never occur.
const SHOWN: [(&str, &[&str]); 18] = [
    ("strict-serializable", &[]),
    ("timestamps-of-one-clock", &[]),
    (
        "strong-session-serializable",
        &["G-single-realtime", "G0-realtime"],
    ),
    (
        "serializable",
        &[
            "G-single-realtime",
            "G-single-session",
            "G0-realtime",
            "G0-session",
            "G1c-session",
        ],
    ),
    ("strong-snapshot-isolation", &["G2-item"]),
    (
        "strong-session-snapshot-isolation",
        &["G2-item", "G-single-realtime"],
    ),
    (
        "snapshot-isolation",
        &[
            "G2-item",
            "G-single-realtime",
            "G-single-session",
            "G-nonadjacent-session",
        ],
    ),
    (
        "parallel-snapshot-isolation",
        &[
            "G2-item",
            "G-nonadjacent",
            "G-single-realtime",
            "G-single-session",
        ],
    ),
    ("repeatable-read", &[]),
    (
        "prefix",
        &["G2-item", "G-single", "lost-update", "G-single-realtime"],
    ),
    (
        "causal",
        &[
            "G2-item",
            "G-nonadjacent",
            "G-single",
            "lost-update",
            "G-single-realtime",
        ],
    ),
    (
        "pram",
        &[
            "G2-item",
            "G-nonadjacent",
            "G-single",
            "lost-update",
            "G-single-realtime",
        ],
    ),
    (
        "read-atomic",
        &[
            "G2-item",
            "G-nonadjacent",
            "G-single",
            "lost-update",
            "G-single-session",
            "G-single-realtime",
        ],
    ),
    (
        "monotonic-atomic-view",
        &[
            "G2-item",
            "G-single",
            "lost-update",
            "fractured-read",
            "non-repeatable-read",
        ],
    ),
    (
        "read-committed",
        &[
            "G2-item",
            "G-single",
            "lost-update",
            "fractured-read",
            "non-repeatable-read",
            "non-monotonic-view",
        ],
    ),
    (
        "short-read-locks",
        &[
            "G2-item",
            "G-single",
            "lost-update",
            "fractured-read",
            "non-repeatable-read",
        ],
    ),
    (
        "read-uncommitted",
        &[
            "G1a",
            "G1b",
            "G1c",
            "incompatible-order",
            "non-monotonic-view",
            "fractured-read",
            "non-repeatable-read",
            "lost-update",
            "G-single",
            "G2-item",
        ],
    ),
    (
        "eventual",
        &[
            "G1b",
            "non-monotonic-view",
            "fractured-read",
            "non-repeatable-read",
            "lost-update",
            "G-single",
            "G2-item",
        ],
    ),
];

/// Parses the name of a level that a store promises.
fn level(name: &str) -> Level {
    match name {
        "prefix" => Level::PrefixConsistency,
        name => name.parse().expect("the checker knows this level"),
    }
}

fn history(store: &Simulated<Txn>, seed: u64) -> History<Txn> {
    let concurrency = [2, 3, 5, 8, 12][seed as usize % 5];
    let events = store.run(seed, 60, concurrency);
    History::new(nodes(), events).expect("well formed")
}

/// Runs the store once for each seed below `seeds`. Returns every anomaly that was found, with the first seed that showed it.
fn shown(store: &Simulated<Txn>, seeds: u64) -> Vec<(Anomaly, u64)> {
    let judge = |seed| {
        let checker = Isolation::expecting(Level::StrictSerializable);
        let judgement = checker.judge(&history(store, seed), Budget::default());
        assert_eq!(judgement.undecided, [], "{}, seed {seed}", store.name);
        judgement.found.iter().map(|f| (f.anomaly, seed)).collect()
    };
    let runs: Vec<Vec<(Anomaly, u64)>> = (0..seeds).into_par_iter().map(judge).collect();
    let mut all = runs.concat();
    all.sort_unstable();
    all.dedup_by_key(|(anomaly, _)| *anomaly);
    all
}

/// Runs a store many times, and returns the codes of the anomalies found. Panics if a level in `levels` excludes one of them.
fn shown_within(
    store: &Simulated<Txn>,
    objects: Objects,
    levels: &[&str],
) -> BTreeSet<&'static str> {
    let shown = shown(store, cases(250));
    for (anomaly, seed) in &shown {
        for name in levels {
            assert!(
                !anomaly.excluded_by(level(name)),
                "{objects:?}, {}, seed {seed}: {anomaly:?}, which {name} excludes",
                store.name
            );
        }
    }
    shown
        .iter()
        .map(|(anomaly, _)| anomaly.entry().code)
        .collect()
}

/// Returns whether the store must show this anomaly in runs with lists, but need not in runs with registers. With registers, the
/// anomaly may be invisible: a register forgets its earlier values, so the order of its versions is seldom known.
///
/// G-single (a cycle with a single anti-dependency) is invisible in this way if the store preserves causal order or session
/// order. In these stores, the cycle arises only when a transaction overwrites a version without having seen it. A register does
/// not reveal which of the two versions came first.
fn only_lists(store: &str, code: &str) -> bool {
    match code {
        "G0-realtime" | "G0-session" | "G1c-session" | "incompatible-order" => true,
        "G-single" => matches!(store, "prefix" | "causal" | "pram"),
        _ => false,
    }
}

#[test]
#[ignore = "long"]
fn an_honest_store_shows_what_its_level_allows_and_nothing_else() {
    for objects in [Objects::Lists, Objects::Registers] {
        let mut table = SHOWN.iter();
        for store in stores(objects) {
            let Promise::Honest(level) = store.promise else {
                continue;
            };
            let (name, expected) = table.next().expect("a row for each store");
            assert_eq!(*name, store.name);
            let shown = shown_within(&store, objects, &[level]);
            let lists = objects == Objects::Lists;
            let expected = expected
                .iter()
                .filter(|code| lists || !only_lists(name, code));
            for code in expected {
                assert!(
                    shown.contains(code),
                    "{objects:?}, {name}: no {code} in {shown:?}"
                );
            }
        }
        assert_eq!(table.next(), None);
    }
}

#[test]
#[ignore = "long"]
fn each_broken_store_shows_its_expected_anomaly() {
    for objects in [Objects::Lists, Objects::Registers] {
        for store in stores(objects) {
            let Promise::Broken(bug) = store.promise else {
                continue;
            };
            let shown = shown_within(&store, objects, bug.keeps);

            assert!(
                shown.contains(bug.code),
                "{objects:?}, {}: {shown:?}",
                store.name
            );
        }
    }
}

#[test]
fn the_same_seed_gives_the_same_history() {
    for store in stores(Objects::Lists) {
        for seed in 0..3 {
            assert_eq!(
                store.run(seed, 40, 5),
                store.run(seed, 40, 5),
                "{}",
                store.name
            );
        }
    }
}

//! The checker `isolation` for transactions with predicates. Beside the anomalies of single rows, it finds *phantoms*: cycles in which
//! a transaction missed a row that matched its condition (Adya 1999, 3.1.4 and 3.2.3).
//!
//! **The order of a row's versions** is in the row itself, as its list of amounts. No row is inserted twice, so the state before the
//! insert is the first version, and the state after the delete is the last.
//!
//! **The version that a predicate read saw** is known for the rows that it returned. Of any other row, it saw a version that does not
//! match. These versions form *gaps*, between the versions that match:
//! - The read comes before the write that ends the last gap. That is a predicate anti-dependency.
//! - If the reader depends on a write that ends a gap, it saw a later gap, or else there is a cycle with one anti-dependency. So at the
//!   levels that exclude such cycles, the read comes after the write that begins the next gap. That is a predicate read-dependency.
//! - At those levels, the read saw no gap after a version that its transaction read. If the level keeps the order of sessions or of real
//!   time, that order also rules out gaps, on both sides.
//!
//! **Writes of unknown outcome** that nobody saw can only follow a row's last version. At those levels, a transaction is *beyond* that
//! version if only such a write explains why it missed the row, or if it made such a write, committed, and must have seen the insert. It
//! then comes after the writer and the readers of the last version.
//!
//! The workload moves each row into the predicates only, or out of them only, so that one gap remains. A read of an absent row by its
//! key is a predicate read, too.
//!
//! The checker is **sound**, whatever the data. It is **incomplete** if several gaps remain, as after a write of unknown outcome, and
//! the evidence counts these cases. Without a cycle it takes O(n log n) time for n steps, if groups have few rows.

mod dependencies;
#[cfg(test)]
mod differential;
pub(super) mod scans;
mod tell;
mod versions;
mod view;

use history::{History, Outcome, ops::Predicates};

use self::{dependencies::Dependencies, tell::Explainer, versions::Versions};
use super::{
    Anomaly, CycleKind, Level, Tier,
    cycles::{self, Cycle},
    graph::{Edge, Graph, Label},
    isolation::SHARE,
    order,
};
use crate::{
    Budget, Cause, Checker, Evidence, Finding, Verdict, findings::evidence, words::answered,
};

/// A checker that decides whether a history of transactions with predicates satisfies an isolation level.
#[derive(Debug, Clone, Copy)]
pub struct Phantoms {
    expected: Level,
}

/// What a history can show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Shown {
    /// A step returned a row twice, or one that it did not ask for.
    WrongMatch,
    /// An anomaly of single rows.
    Item(Anomaly),
    /// A cycle that needs a predicate. It has an anti-dependency.
    Phantom(CycleKind, Tier),
}

impl Shown {
    /// Returns the code, and the name for people.
    pub(crate) fn names(self) -> (&'static str, &'static str) {
        const CODES: [[&str; 3]; 3] = [
            [
                "G-single-predicate",
                "G-single-predicate-session",
                "G-single-predicate-realtime",
            ],
            [
                "G-nonadjacent-predicate",
                "G-nonadjacent-predicate-session",
                "G-nonadjacent-predicate-realtime",
            ],
            [
                "G2-predicate",
                "G2-predicate-session",
                "G2-predicate-realtime",
            ],
        ];
        const NAMES: [[&str; 3]; 3] = [
            [
                "phantom read",
                "phantom in a session",
                "stale read of a predicate",
            ],
            [
                "long fork of phantoms",
                "long fork of phantoms with sessions",
                "long fork of phantoms in real time",
            ],
            [
                "write skew by a phantom",
                "write skew by a phantom, with sessions",
                "write skew by a phantom, in real time",
            ],
        ];
        match self {
            Self::WrongMatch => ("wrong-match", "a row that does not match"),
            Self::Item(anomaly) => (anomaly.entry().code, anomaly.entry().name),
            Self::Phantom(kind, tier) => {
                let (kind, tier) = (
                    (kind as usize).saturating_sub(CycleKind::GSingle as usize),
                    tier as usize,
                );
                (CODES[kind][tier], NAMES[kind][tier])
            }
        }
    }

    /// Returns whether a level excludes it. Adya's repeatable read is serializability without the phantoms.
    fn excluded_by(self, level: Level) -> bool {
        match self {
            Self::WrongMatch => level.implies(Level::ReadCommitted),
            Self::Item(anomaly) => anomaly.excluded_by(level),
            Self::Phantom(kind, tier) => {
                level != Level::RepeatableRead && Anomaly::Cycle(kind, tier).excluded_by(level)
            }
        }
    }

    /// Returns the names of the weakest levels that exclude it.
    pub(crate) fn weakest(self) -> Vec<&'static str> {
        let all = Vec::from_iter(
            Level::ALL
                .into_iter()
                .filter(|level| self.excluded_by(*level)),
        );
        Level::weakest(&all).into_iter().map(Level::name).collect()
    }
}

impl Phantoms {
    /// The levels that the checker decides. The first is the usual one.
    pub const LEVELS: &[Level] = &[
        Level::Serializable,
        Level::ReadUncommitted,
        Level::ReadCommitted,
        Level::ParallelSnapshotIsolation,
        Level::RepeatableRead,
        Level::SnapshotIsolation,
        Level::StrongSessionSnapshotIsolation,
        Level::StrongSnapshotIsolation,
        Level::StrongSessionSerializable,
        Level::StrictSerializable,
    ];

    /// Returns a checker that expects one of [`LEVELS`](Self::LEVELS).
    pub fn expecting(expected: Level) -> Self {
        Self { expected }
    }
}

/// Returns the edges of sessions and of real time, and the number of nodes with their hubs.
fn orders(history: &History<Predicates>, committed: &[bool]) -> (Vec<Edge>, u32) {
    let (spans, txns) = (history.spans(), committed.len() as u32);
    let processes = Vec::from_iter(spans.iter().map(|span| span.process.0));
    let invoked = Vec::from_iter(spans.iter().map(|span| span.invoked.0));
    let ended = |txn: u32| answered(&spans[txn as usize]).map(|at| at.0);
    let (mut edges, hubs) = order::realtime(&invoked, ended, committed, txns);
    edges.extend(order::processes(&processes, committed));
    (edges, txns + hubs)
}

impl Checker<Predicates> for Phantoms {
    fn name(&self) -> &str {
        "isolation"
    }

    fn decides(&self) -> String {
        format!(
            "the transactions and their predicates show no anomaly that {} excludes",
            self.expected
        )
    }

    fn limits(&self) -> &'static str {
        "sound; incomplete where a row may have been absent from a read for several reasons, which the evidence counts"
    }

    fn check(&self, history: &History<Predicates>, budget: Budget) -> Verdict {
        let spans = history.spans();
        let mut teller = Explainer::new(history, self.expected);
        let versions = Versions::new(history, &mut teller);
        let known = Dependencies::new(history, &versions, self.expected, &mut teller);
        let (orders, nodes) = orders(history, &versions.committed);
        let is_ok = |txn: u32| matches!(spans[txn as usize].outcome, Outcome::Ok(_));
        let mut undecided = Vec::new();
        // The shortest cycle of a class may be one of single rows, so phantoms get a search of their own.
        for through in [None, Some(Label::RwNext)] {
            let edges = known.links.iter().map(|link| &link.edge).chain(&orders);
            let graph = Graph::new(spans.len() as u32, nodes, edges, |edge| {
                through.is_some() || edge.label != Label::RwNext
            });
            let cycles = cycles::search_through(&graph, through, budget.steps / SHARE, is_ok);
            let shown = |anomaly, is_phantom| match (anomaly, is_phantom) {
                (Anomaly::Cycle(kind, tier), true) => {
                    Shown::Phantom(kind.max(CycleKind::GSingle), tier)
                }
                _ => Shown::Item(anomaly),
            };
            undecided.extend(
                cycles
                    .undecided
                    .iter()
                    .map(|it| shown(*it, through.is_some())),
            );
            for Cycle {
                anomaly,
                edges,
                more,
                ..
            } in &cycles.found
            {
                let shown = shown(
                    *anomaly,
                    edges
                        .iter()
                        .any(|edge| known.link(*edge).is_some_and(|it| it.is_predicate())),
                );
                teller.cycle(shown, edges, *more, (&versions, &known));
            }
        }
        let (excluded, allowed): (Vec<(Shown, Finding)>, _) = teller
            .found
            .into_iter()
            .partition(|(shown, _)| shown.excluded_by(self.expected));
        if !excluded.is_empty() {
            return Verdict::Fail(excluded.into_iter().map(|(_, finding)| finding).collect());
        }
        if undecided
            .iter()
            .any(|shown| shown.excluded_by(self.expected))
        {
            return Verdict::Unknown(Cause::of("budget/search"));
        }
        if versions.repeated > 0 {
            return Verdict::Unknown(Cause::of("isolation/repeated-rows"));
        }
        if known.returned == 0 {
            return Verdict::Unknown(Cause::of("isolation/nothing-read"));
        }
        let note = |(shown, _): (Shown, _)| {
            let ((code, name), levels) = (
                shown.names(),
                shown.weakest().join(" or ").replace('-', " "),
            );
            format!("found {code} ({name}), which {levels} excludes")
        };
        let counts = [
            (
                "ok transactions",
                (0..spans.len() as u32).filter(|txn| is_ok(*txn)).count() as u64,
            ),
            ("rows read", known.returned),
            ("rows missed at a known version", known.missed),
            ("rows missed at one of several versions", known.unplaced),
            ("edges", known.links.len() as u64),
        ];
        Verdict::Pass(Evidence {
            anomalies: allowed.into_iter().map(note).collect(),
            ..evidence(counts, Vec::new())
        })
    }
}

#[cfg(test)]
mod tests {
    use history::dsl;

    use super::*;
    use crate::oracle::codes;

    /// Judges transactions that all overlap. Each is its steps and its outcome.
    fn verdict(level: Level, txns: &[&str]) -> Verdict {
        let line = |(txn, process)| format!("p{process}: |-transact {txn}-|\n");
        let drawing = String::from_iter(txns.iter().zip(0..).map(line));
        Phantoms::expecting(level)
            .check(&dsl::parse(&drawing).expect("a drawing"), Budget::default())
    }

    fn first(level: Level, txns: &[&str]) -> String {
        codes(verdict(level, txns)).remove(0)
    }

    const READ: &str = r#"[["range",0,0,9]] -> [[[1,[5]],[2,[6]]]]"#;

    #[test]
    fn two_inserts_into_a_range_that_both_found_empty_are_only_not_serializable() {
        let txns = [
            r#"[["where",0,1,9],["insert",0,1,5]] -> [[],[]]"#,
            r#"[["where",0,1,9],["insert",0,2,6]] -> [[],[]]"#,
            READ,
        ];
        for level in [
            Level::ReadCommitted,
            Level::RepeatableRead,
            Level::StrongSnapshotIsolation,
        ] {
            let Verdict::Pass(evidence) = verdict(level, &txns) else {
                panic!("{level}")
            };
            assert_eq!(
                evidence.anomalies,
                ["found G2-predicate (write skew by a phantom), which serializable excludes"]
            );
        }
        let Verdict::Fail(found) = verdict(Level::Serializable, &txns) else {
            panic!("a pass")
        };
        assert_eq!(
            (&*found[0].code, found[0].witness.len()),
            ("G2-predicate", 2)
        );
        assert_eq!(
            found[0].order[0].because,
            "T1 did not find row 0.2 in its step \"read the rows of group 0 with values from 1 to 9\", and the row has matched \
             since T2 inserted it with the value 6"
        );
    }

    #[test]
    fn a_row_that_appears_in_the_second_read_is_a_phantom_which_repeatable_read_allows() {
        let txns = [
            r#"[["insert",0,1,5]] -> [[]]"#,
            r#"[["range",0,0,9],["range",0,0,9]] -> [[],[[1,[5]]]]"#,
        ];
        assert_eq!(first(Level::SnapshotIsolation, &txns), "G-single-predicate");
        assert_eq!(first(Level::RepeatableRead, &txns), "pass");
    }

    #[test]
    fn a_reader_that_sees_a_delete_must_see_the_rest_of_its_transaction() {
        let with = |delete: &str| {
            let fill = r#"[["insert",0,1,5],["insert",0,2,6]] -> [[],[]]"#;
            first(
                Level::SnapshotIsolation,
                &[fill, delete, r#"[["range",0,0,9]] -> [[[2,[6]]]]"#],
            )
        };
        let delete = r#"[["delete",0,1],["update",0,2,1]]"#;
        assert_eq!(
            with(&format!("{delete} -> [[[1,[5]]],[[2,[6,1]]]]")),
            "G-single-predicate"
        );
        assert_eq!(with(&format!("{delete} fail")), "G-single-predicate");
        assert_eq!(with(r#"[["delete",0,1]] -> [[[1,[5]]]]"#), "pass");
        assert_eq!(with(r#"[["delete",0,1]] info"#), "pass");
    }

    const FILL: &str = r#"[["insert",0,1,5],["insert",0,2,6]] -> [[],[]]"#;

    /// Judges transactions that run one after the other, each in the process with its number.
    fn in_turn(level: Level, txns: &[(u32, &str)]) -> Vec<String> {
        let line = |(at, (process, txn)): (usize, &(u32, &str))| {
            format!("p{process}: {}|-transact {txn}-|\n", " ".repeat(150 * at))
        };
        let drawing = String::from_iter(txns.iter().enumerate().map(line));
        codes(
            Phantoms::expecting(level)
                .check(&dsl::parse(&drawing).expect("a drawing"), Budget::default()),
        )
    }

    #[test]
    fn a_transaction_of_unknown_outcome_is_seen_whole_or_not_at_all() {
        let half = r#"[["range",0,0,9]] -> [[[1,[5,3]],[2,[6]]]]"#;
        for other in [r#"["update",0,2,4]"#, r#"["delete",0,2]"#] {
            let both = format!(r#"[["update",0,1,3],{other}] info"#);
            assert_eq!(
                first(Level::SnapshotIsolation, &[FILL, &both, half]),
                "G-single"
            );
            assert_eq!(first(Level::ReadCommitted, &[FILL, &both, half]), "pass");
            assert_eq!(
                first(Level::StrictSerializable, &[FILL, &both, READ]),
                "pass"
            );
        }
        let twice = r#"[["update",0,1,3],["update",0,1,4]] info"#;
        assert_eq!(first(Level::ReadCommitted, &[FILL, twice, half]), "G1b");
    }

    #[test]
    fn an_unseen_update_is_demanded_only_if_its_transaction_must_have_seen_the_row() {
        let unknown = r#"[["insert",0,3,7],["update",0,2,4]] info"#;
        let read = r#"[["range",0,2,9]] -> [[[2,[6]],[3,[7]]]]"#;
        let by = |level, process| in_turn(level, &[(0, FILL), (process, unknown), (2, read)]);
        assert_eq!(by(Level::StrictSerializable, 1), ["G-single-realtime"]);
        assert_eq!(by(Level::StrongSessionSerializable, 1), ["pass"]);
        assert_eq!(
            by(Level::StrongSessionSerializable, 0),
            ["G-single-session"]
        );
        assert_eq!(by(Level::Serializable, 0), ["pass"]);
    }

    #[test]
    fn a_write_of_unknown_outcome_does_not_explain_a_row_that_is_still_there() {
        let (delete, lacks) = (
            r#"[["delete",0,1]] info"#,
            r#"[["where",0,0,9]] -> [[[2,[6]]]]"#,
        );
        let both = r#"[["where",0,0,9],["get",0,1]] -> [[[2,[6]]],[[1,[5]]]]"#;
        assert_eq!(
            first(Level::SnapshotIsolation, &[FILL, delete, both]),
            "G-single-predicate"
        );
        let back = [(0, FILL), (1, delete), (2, lacks), (3, READ)];
        assert_eq!(
            in_turn(Level::StrictSerializable, &back),
            ["G-single-predicate-realtime"]
        );
        assert_eq!(in_turn(Level::Serializable, &back), ["pass"]);
        let gone = [(0, FILL), (1, delete), (2, READ), (3, lacks)];
        assert_eq!(in_turn(Level::StrictSerializable, &gone), ["pass"]);
    }

    #[test]
    fn sessions_and_real_time_say_on_which_side_of_its_life_a_row_was_absent() {
        let absent = r#"[["get",0,1]] -> [[]]"#;
        for delete in [
            r#"[["delete",0,1]] -> [[[1,[5]]]]"#,
            r#"[["delete",0,1]] info"#,
        ] {
            let by = |level, process| {
                in_turn(
                    level,
                    &[
                        (0, FILL),
                        (process, absent),
                        (process, delete),
                        (2, r#"[["get",0,2]] -> [[[2,[6]]]]"#),
                    ],
                )
            };
            assert_eq!(
                by(Level::StrictSerializable, 1),
                ["G-single-predicate-realtime"]
            );
            assert_eq!(by(Level::StrongSessionSerializable, 1), ["pass"]);
            assert_eq!(
                by(Level::StrongSessionSerializable, 0),
                ["G-single-predicate-session"]
            );
        }
    }

    #[test]
    fn at_repeatable_read_a_row_that_was_read_stays() {
        let delete = r#"[["delete",0,1]] -> [[[1,[5]]]]"#;
        for second in [r#"["get",0,1]"#, r#"["where",0,5,5]"#] {
            let twice = format!(r#"[["get",0,1],{second}] -> [[[1,[5]]],[]]"#);
            assert_eq!(
                first(Level::RepeatableRead, &[FILL, delete, &twice]),
                "non-repeatable-read"
            );
            assert_eq!(
                first(Level::RepeatableRead, &[FILL, &twice]),
                "non-repeatable-read"
            );
            assert_eq!(first(Level::ReadCommitted, &[FILL, delete, &twice]), "pass");
        }
    }

    #[test]
    fn wrong_rows_need_no_cycle() {
        let insert = r#"[["insert",0,1,5]] -> [[]]"#;
        for (other, code) in [
            (&[r#"[["where",0,6,9]] -> [[[1,[5]]]]"#][..], "wrong-match"),
            (
                &[r#"[["range",0,0,9]] -> [[[1,[5]],[1,[5]]]]"#],
                "wrong-match",
            ),
            (&[r#"[["get",0,1]] -> [[[1,[5,3]]]]"#], "garbage-read"),
            (
                &[
                    r#"[["update",0,1,3]] fail"#,
                    r#"[["get",0,1]] -> [[[1,[5,3]]]]"#,
                ],
                "G1a",
            ),
            (
                &[r#"[["update",0,1,3],["get",0,1]] -> [[[1,[5,3]]],[]]"#],
                "internal",
            ),
            (
                &[
                    r#"[["update",0,1,3]] -> [[[1,[5,3]]]]"#,
                    r#"[["update",0,1,4]] -> [[[1,[5,4]]]]"#,
                ],
                "incompatible-order",
            ),
            (
                &[
                    r#"[["delete",0,1]] -> [[[1,[5]]]]"#,
                    r#"[["update",0,1,4]] -> [[[1,[5,4]]]]"#,
                ],
                "incompatible-order",
            ),
            (
                &[
                    r#"[["update",0,1,3],["delete",0,1]] -> [[[1,[5,3]]],[[1,[5,3]]]]"#,
                    r#"[["get",0,1]] -> [[[1,[5,3]]]]"#,
                ],
                "G1b",
            ),
            (&[insert, r#"[["get",0,1]] -> [[[1,[5]]]]"#], "unknown"),
        ] {
            assert_eq!(
                first(Level::ReadCommitted, &[&[insert], other].concat()),
                code,
                "{other:?}"
            );
        }
    }
}

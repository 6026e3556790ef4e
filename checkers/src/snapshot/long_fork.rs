//! The checker `long-fork`: no two reads see two writes in opposite orders.
//!
//! In a long fork, one read sees the write to x but not the write to y, and another read sees y but not x. The first read shows
//! that x was written before y, and the second read shows the opposite. Snapshot isolation and serializability forbid long forks.
//! Parallel snapshot isolation allows them (Sovran, Power, Aguilera & Li, "Transactional Storage for Geo-Replicated Systems",
//! SOSP 2011, section 3). The two reads contradict each other even if the history does not record the writes.
//!
//! **Sound** if each key is written once. **Complete** for forks of two writes. O(n·k²) for n reads of k keys. The checker
//! follows Jepsen's `long-fork`.

use hashbrown::HashMap;
use history::{History, ops::Snapshot};

use super::Looks;
use crate::{
    Budget, Checker, Verdict,
    findings::{CERTAIN, Findings, Told},
    words::{Words, capital},
};

/// The checker `long-fork`, for reads of several keys.
#[derive(Debug, Clone, Copy, Default)]
pub struct LongFork;

impl Checker<Snapshot> for LongFork {
    fn name(&self) -> &str {
        "long-fork"
    }

    fn decides(&self) -> String {
        "no two reads see two writes in opposite orders".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound if each key is written once; complete for pairs of writes"
    }

    fn check(&self, history: &History<Snapshot>, _: Budget) -> Verdict {
        let words = Words(history);
        let mut findings = Findings::new(history, "snapshot-isolation");
        let looks = Looks::of(history).with_unrecorded(history);
        // For each ordered pair of writes: the earliest read that sees the first write but not the second.
        let mut orders: HashMap<(usize, usize), usize, foldhash::fast::FixedState> =
            HashMap::default();
        for look in &looks.all {
            for first in &look.has {
                for second in &look.lacks {
                    let at = look.at;
                    orders.entry((*first, *second)).or_insert(at);
                    let Some(before) = orders.get(&(*second, *first)).copied() else {
                        continue;
                    };
                    let mut calls = vec![*first, *second, before, at];
                    calls.retain(|call| *call < history.spans().len());
                    findings.add("long-fork", &calls, || {
                        let (x, y) = (looks.key_of(history, *first), looks.key_of(history, *second));
                        Told {
                            title: format!("long fork of {x} and {y}"),
                            explanation: format!(
                                "{} read both keys in one transaction, and saw the write to {y}, but nothing in {x}. \
                                 {} saw the write to {x}, but nothing in {y}. So each write would have to come \
                                 before the other.",
                                capital(&words.place(before)),
                                capital(&words.place(at))
                            ),
                            key: None,
                            confidence: CERTAIN,
                            minimal: true,
                        }
                    });
                }
            }
        }
        findings.or_else(|| looks.pass("long-fork/nothing-partial"))
    }
}

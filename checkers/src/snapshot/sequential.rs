//! The checker `sequential`: a read that sees one write of a client must also see all earlier writes of that client.
//!
//! This is sequential consistency of single writes: the writes of each client take effect in the client's order (Lamport, "How
//! to Make a Multiprocessor Computer", 1979). A read is allowed to miss a write whose outcome is unknown. That write is always
//! the last call of its client, so no later write depends on it.
//!
//! The checker is **sound** if each key is written once: it then never reports a system that is strong session serializable or
//! causally consistent. It is **complete** for any two writes whose keys are covered by a single read: if that read sees only the
//! later write, the checker reports it. The cost is O(n·k log k) for n reads of k keys. The checker is modelled on Jepsen's
//! `sequential` test. That test reads the keys one by one, starting with the key written last.

use std::collections::BTreeMap;

use history::{History, Outcome, ops::Snapshot};

use super::{Looks, key_of};
use crate::{
    Budget, Checker, Verdict,
    findings::{CERTAIN, Findings, Told},
    words::{Words, capital},
};

/// The checker `sequential`, for reads of several keys.
#[derive(Debug, Clone, Copy, Default)]
pub struct Sequential;

impl Checker<Snapshot> for Sequential {
    fn name(&self) -> &str {
        "sequential"
    }

    fn decides(&self) -> String {
        "all reads see the writes of a client in the order in which it made them".to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound if each key is written once; complete for pairs of writes in one read"
    }

    fn check(&self, history: &History<Snapshot>, _: Budget) -> Verdict {
        let words = Words(history);
        let spans = history.spans();
        let mut findings = Findings::new(history, "sequential");
        let looks = Looks::of(history);
        for look in &looks.all {
            // For each client, the earliest acknowledged write that this read missed.
            let mut missing: BTreeMap<u32, usize> = BTreeMap::new();
            for write in &look.lacks {
                if matches!(spans[*write].outcome, Outcome::Ok(_)) {
                    let first = missing.entry(spans[*write].process.0).or_insert(*write);
                    *first = (*first).min(*write);
                }
            }
            for later in &look.has {
                let Some(earlier) = missing.get(&spans[*later].process.0) else {
                    continue;
                };
                // Calls are numbered in the order in which they began.
                if earlier >= later {
                    continue;
                }
                findings.add("sequential-violation", &[*earlier, *later, look.at], || {
                    let (x, y) = (key_of(history, *earlier), key_of(history, *later));
                    Told {
                        title: format!("{y} seen without {x}, which its client wrote first"),
                        explanation: format!(
                            "{} Then the same client wrote {y}. {} read both in one transaction, and saw the write \
                             to {y}, but nothing in {x}.",
                            words.call(*earlier),
                            capital(&words.place(look.at))
                        ),
                        key: None,
                        confidence: CERTAIN,
                        minimal: true,
                    }
                });
            }
        }
        findings.or_else(|| looks.pass("sequential/nothing-partial"))
    }
}

//! Judges prefix consistency: all commits form one order, and each transaction sees a prefix of that order. The prefix includes the
//! earlier transactions of the same session.
//!
//! Formally, this isolation level requires an order of commits that preserves the order within each session and puts writers before
//! their readers. A transaction T3 must see the transactions that it read from, the earlier transactions of its session, and all
//! transactions that come before one of these in the order of commits. Suppose that T1 and T2 both wrote x, and that T3 read T1's
//! value. *If T3 must see T2, then T2 comes before T1* (Biswas & Enea 2019). Burckhardt et al. 2015 call this level the global
//! sequence protocol.
//!
//! The level can also be defined by dependencies. An anti-dependency leads from a read of a value to the write that replaced it.
//! A cycle is forbidden if each of its anti-dependencies comes directly after a session-order edge or a write-read edge
//! (Bernardi & Gotsman, "Robustness against consistency models with atomic visibility", CONCUR 2016). The level excludes long
//! forks and allows lost updates. Snapshot isolation differs only in that it excludes lost updates, too.
//!
//! The check is exact if the order of versions is known, as for lists. For registers, the problem is NP-complete, and the check
//! uses only those anti-dependencies that are certain. These have four sources: the initial value, a transaction that read a key
//! and then wrote it, the constraints of causal consistency (called ties), and the session order. So for registers the check may
//! miss a violation, but every violation that it reports is real. It takes O(n) time for n reads and writes.

use super::{
    Tie,
    facts::Facts,
    ties::{Newer, Sorted},
};
use crate::txn::incident::NOBODY;

/// Returns the reads whose version was replaced by another transaction, sorted by reader. The order of the versions follows from
/// sessions and from `ties`, the constraints of causal consistency.
pub(super) fn newer(facts: &Facts, ties: &Sorted<Tie>) -> Sorted<Newer> {
    let mut all = Vec::new();
    for reader in 0..facts.len() as u32 {
        for read in facts.reads(reader) {
            let source = read.source;
            if source == NOBODY || facts.lists[read.key as usize].is_some() {
                continue;
            }
            let newer = |writer, tie| Newer {
                reader,
                writer,
                key: read.key,
                source,
                tie,
            };
            for at in ties.of(source) {
                let tie = ties.get(at);
                if tie.key == read.key && tie.to != reader {
                    all.push(newer(tie.to, Some(at as u32)));
                }
            }
            let session = facts.session[source as usize];
            let runs = facts.runs(read.key);
            if let Ok(own) = runs.binary_search_by_key(&session, |run| run.session)
                && let Some(next) = facts.next(&runs[own], facts.place[source as usize])
                && next.txn != reader
            {
                all.push(newer(next.txn, None));
            }
        }
    }
    Sorted::new(all, facts.len(), |newer| newer.reader)
}

//! Judges PRAM consistency of transactions, with one order of commits for all sessions. At this level, a session sees its own
//! earlier transactions, and sees the writes of any other session in the order in which that session made them.
//!
//! The level requires an order of commits that respects the order of each session, and in which writers come before their
//! readers. Suppose that T3 read the value that T1 wrote to x, and that T2 also wrote x. Then T2 must come before T1 in each of
//! these cases:
//! - T2 comes before T3 in the same session.
//! - T3 or an earlier transaction of its session read from T2, or from a later transaction of T2's session.
//!
//! Lipton & Sandberg ("PRAM: a scalable shared memory", 1988) allow each session its own order (see [`weak`](crate::weak)). This
//! module instead follows Viotti & Vukolić ("Consistency in non-transactional distributed storage systems", 2016, 3.5), who require
//! one order for all sessions. Under their definition, causal consistency implies PRAM.
//!
//! The check keeps a vector for each session S. For every other session R, the vector stores the last transaction of R that S has
//! read from. A check of causal consistency would also merge in the vectors of the transactions that S reads from; the check of PRAM
//! does not. The check takes O(n·k) for n steps in k sessions.

use super::{Ties, View, facts::Facts};
use crate::txn::incident::NOBODY;

/// Determines which writers each reader should see under PRAM, and records these constraints in `ties`.
pub(super) fn find(facts: &Facts, ties: &mut Ties) {
    let mut seen = vec![0u32; facts.sessions.len()];
    for (session, txns) in facts.sessions.iter().enumerate() {
        seen.fill(0);
        for reader in txns {
            seen[session] = seen[session].max(facts.place[*reader as usize] - 1);
            for read in facts.reads(*reader) {
                if read.source != NOBODY && read.source != *reader {
                    let theirs = &mut seen[facts.session[read.source as usize] as usize];
                    *theirs = (*theirs).max(facts.place[read.source as usize]);
                }
            }
            for read in facts.reads(*reader) {
                for run in facts.runs(read.key) {
                    if let Some(writer) = facts.latest(run, seen[run.session as usize]) {
                        ties.note(facts, View::Pram, *reader, *read, writer);
                    }
                }
            }
        }
    }
}

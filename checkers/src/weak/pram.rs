//! Finds the sessions for which a system violated PRAM (pipelined RAM) consistency. A session has this guarantee if there is one
//! order of its own reads and the writes of all sessions in which each read returns the latest value written to its key. In this
//! order, the calls of every session must come in the order in which that session made them.
//!
//! Each session may have an order of its own. PRAM is equivalent to read your writes, monotonic reads and monotonic writes
//! together, across all keys (Lipton & Sandberg, "PRAM: a scalable shared memory", 1988; Brzezinski et al., "From session
//! causality to causal consistency", 2004). The check is sound and complete if each value is written once. The module `seen`
//! looks for the orders, and describes the cost.

use super::{
    ops::Known,
    seen::{self, Keeps},
};

/// Returns one entry for each session that does not have the guarantee: the ops that prove this.
pub(super) fn find(known: &Known<'_>) -> Vec<Vec<u32>> {
    seen::find(known, Keeps::OwnReads)
}

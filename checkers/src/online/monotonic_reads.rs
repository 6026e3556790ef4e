//! A watch for grow-only sets: once a client has read an element, all later reads by that client must return the element too. A
//! watch is a checker that judges calls during the run.
//!
//! The property is called monotonic reads. It is defined in Terry et al., "Session Guarantees for Weakly Consistent Replicated
//! Data", 1994. Each process counts as one client. **Exact**: the watch raises an alarm at the first read that violates the
//! property, and raises no false alarms. The watch stores each process's last read of each set.

use history::{
    Index, Key, Outcome, Process,
    ops::{Set, SetOp, SetReturn},
};

use super::{Ended, Map, Watch};

/// A watch for the reads of all clients.
#[derive(Debug, Default)]
pub struct MonotonicReads {
    last: Map<(Process, Option<Key>), (Index, Vec<i64>)>,
}

impl Watch<Set> for MonotonicReads {
    fn name(&self) -> &'static str {
        "monotonic-reads"
    }

    fn ended(&mut self, ended: &Ended<'_, Set>) -> Option<(String, Vec<Index>)> {
        let (SetOp::Read, Outcome::Ok(SetReturn::Elements(all))) = (ended.call.op, ended.outcome)
        else {
            return None;
        };
        let mut sorted = all.clone();
        sorted.sort_unstable();
        let client = (ended.process, ended.call.key.clone());
        let (before, seen) = self
            .last
            .insert(client, (ended.invoked, sorted.clone()))
            .unwrap_or((ended.invoked, Vec::new()));
        let gone = seen.iter().find(|e| sorted.binary_search(e).is_err())?;
        Some((
            format!(
                "process {} had read {gone}, but missed it later",
                ended.process.0
            ),
            vec![before, ended.invoked],
        ))
    }
}

//! Measures the load of a node in the sharded store: the number of calls on the keys that the node holds.

use std::collections::{BTreeMap, BTreeSet};

/// The calls on the keys of one node.
#[derive(Debug, Default)]
pub(super) struct Load {
    /// The number of calls since the node was started.
    pub(super) all: u64,
    /// The number of calls on each slot (a group of keys) since the node last chose a slot to move to another node.
    pub(super) recent: BTreeMap<u64, u64>,
}

impl Load {
    /// Counts a call that needs keys of these slots.
    pub(super) fn count(&mut self, slots: &BTreeSet<u64>) {
        self.all += 1;
        for slot in slots {
            *self.recent.entry(*slot).or_default() += 1;
        }
    }
}

/// Describes how the calls were distributed over the nodes. The count is `None` for a node that did not answer.
pub(crate) fn distribution<'a>(nodes: impl IntoIterator<Item = (&'a str, Option<u64>)>) -> String {
    let nodes: Vec<_> = nodes.into_iter().collect();
    let all: u64 = nodes.iter().filter_map(|(_, calls)| *calls).sum();
    let each = nodes.iter().map(|(node, calls)| match calls {
        Some(calls) => format!("{node} {calls} ({}%)", (100 * calls + all / 2) / all.max(1)),
        None => format!("{node} does not answer"),
    });
    let each: Vec<String> = each.collect();
    let each = each.join(", ");
    format!("operations on the keys of each node since it was last started: {each}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_distribution_shows_a_hot_spot() {
        assert_eq!(
            distribution([("n1", Some(970)), ("n2", Some(30)), ("n3", None)]),
            "operations on the keys of each node since it was last started: n1 970 (97%), n2 30 (3%), n3 does not answer"
        );
        assert!(distribution([("n1", Some(0))]).ends_with("n1 0 (0%)"));
    }
}

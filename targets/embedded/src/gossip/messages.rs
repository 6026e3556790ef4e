//! Stores clients' messages, which spread to all nodes by gossip. The *origin* of a message is the node that got it from
//! a client. Each origin numbers its messages, and nodes store them in that order without gaps. So one count per origin describes
//! which messages a node has, and a peer can send exactly the missing ones.

use std::collections::BTreeMap;

use history::Key;
use serde::{Deserialize, Serialize};

/// The largest number of messages in one answer to a peer. Any remaining messages are sent in later answers.
const MOST: usize = 2000;

/// The number of known messages from each origin.
pub(super) type Seen = BTreeMap<usize, usize>;

/// Consecutive messages from one origin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Batch {
    /// The index of the origin among the nodes.
    by: usize,
    /// The number of the first of these messages.
    first: usize,
    /// The messages. A client adds each message to a set, so each is paired with the key of that set.
    messages: Vec<(Key, i64)>,
}

/// All messages that a node has, grouped by their origin.
#[derive(Debug, Default)]
pub(super) struct Messages(BTreeMap<usize, Vec<(Key, i64)>>);

impl Messages {
    /// Returns a batch with a single message, which a client has just given to the node `by`.
    pub(super) fn next(&self, by: usize, set: Key, message: i64) -> Batch {
        Batch {
            by,
            first: self.0.get(&by).map_or(0, Vec::len),
            messages: vec![(set, message)],
        }
    }

    /// Returns the number of known messages from each origin.
    pub(super) fn seen(&self) -> Seen {
        let counts = self.0.iter();
        counts.map(|(by, all)| (*by, all.len())).collect()
    }

    /// Returns messages that another node lacks. `seen` says which messages that node has.
    pub(super) fn lacking(&self, seen: &Seen) -> Vec<Batch> {
        let mut room = MOST;
        let mut batches = Vec::new();
        for (by, all) in &self.0 {
            let first = seen.get(by).copied().unwrap_or(0);
            let rest = all.get(first..).unwrap_or_default();
            let messages = rest[..rest.len().min(room)].to_vec();
            room -= messages.len();
            if !messages.is_empty() {
                batches.push(Batch {
                    by: *by,
                    first,
                    messages,
                });
            }
        }
        batches
    }

    /// Returns the part of a batch that this node does not have yet.
    pub(super) fn new_in(&self, batch: Batch) -> Option<Batch> {
        let Batch {
            by,
            first,
            mut messages,
        } = batch;
        let known = self.0.get(&by).map_or(0, Vec::len);
        // If messages before the batch are missing, drop the batch. A later answer will bring both the missing messages and the
        // batch.
        let old = known.checked_sub(first)?;
        messages.drain(..old.min(messages.len()));
        (!messages.is_empty()).then_some(Batch {
            by,
            first: known,
            messages,
        })
    }

    /// Adds a batch that this node does not have yet.
    pub(super) fn add(&mut self, batch: Batch) {
        self.0.entry(batch.by).or_default().extend(batch.messages);
    }

    /// Returns the messages of a set.
    pub(super) fn of(&self, set: &Key) -> Vec<i64> {
        let all = self.0.values().flatten();
        let all = all.filter(|(of, _)| of == set);
        all.map(|(_, message)| *message).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_gets_what_it_lacks_once() {
        let set = Key::Int(0);
        let (mut one, mut other) = (Messages::default(), Messages::default());
        for message in 0..MOST as i64 + 5 {
            one.add(one.next(1, set.clone(), message));
        }
        one.add(one.next(2, Key::Int(7), -1));
        let mut answers = 0;
        while one.seen() != other.seen() {
            for batch in one.lacking(&other.seen()) {
                for batch in [batch.clone(), batch] {
                    if let Some(new) = other.new_in(batch) {
                        other.add(new);
                    }
                }
            }
            answers += 1;
        }
        assert_eq!(answers, 2);
        assert_eq!(other.of(&set), one.of(&set));
        assert_eq!(other.of(&Key::Int(7)), [-1]);
        assert!(one.lacking(&other.seen()).is_empty());
        let late = Batch {
            by: 4,
            first: 3,
            messages: vec![(set, 3)],
        };
        assert_eq!(one.new_in(late), None, "the first three are missing");
    }
}

//! The keys and values of one node of the embedded store in the modes `quorum` and `multi-primary`, which have no replicated
//! log. The entries are kept in memory, and also in a [`Journal`] so that they survive a restart.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher},
    io,
    path::Path,
};

use serde::{Serialize, de::DeserializeOwned};

use crate::{homes::preferred, journal::Journal};

/// A value that two replicas can merge. The result must not depend on the order in which replicas exchange their values, nor on
/// how often they do so.
pub(crate) trait Merge:
    Clone + PartialEq + Hash + Serialize + DeserializeOwned + Send + Sync + 'static
{
    /// Adds what another replica knows.
    fn merge(&mut self, other: &Self);
}

/// The keys and their values.
pub(crate) type Entries<V> = BTreeMap<String, V>;

/// A note for hinted handoff. The *homes* of a key are the nodes that should store it. A hint records that a home missed an entry,
/// and consists of the index of that home and the key.
pub(crate) type Hint = (usize, String);

/// The entries of one node.
#[derive(Debug)]
pub(crate) struct Replica<V> {
    me: usize,
    /// The number of homes of each key.
    homes: usize,
    entries: Entries<V>,
    /// For each node, the XOR of the hashes of all entries that belong to both that node and this one. If two nodes have the same
    /// entries, they have equal digests for each other, whatever the order of their writes.
    digests: Vec<u64>,
    /// The entries that this node must hand over to their homes.
    hints: BTreeSet<Hint>,
    journal: Journal,
}

impl<V: Merge> Replica<V> {
    /// Opens the entries of node `me`. `nodes` is the number of all nodes, and `homes` is the number of homes of each key.
    pub(crate) fn open(path: &Path, me: usize, nodes: usize, homes: usize) -> io::Result<Self> {
        let (journal, records) = Journal::open::<(String, V)>(path)?;
        let mut replica = Self {
            me,
            homes,
            entries: Entries::new(),
            digests: vec![0; nodes],
            hints: BTreeSet::new(),
            journal,
        };
        for (key, value) in records {
            replica.take(&key, &value);
        }
        // The journal does not store hints, so they are recreated here. If this node is not a home of a key, hand the entry over
        // to all homes, although some homes may already have it.
        let keys: Vec<String> = replica.entries.keys().cloned().collect();
        for key in keys {
            let homes = replica.homes_of(&key);
            if !homes.contains(&me) {
                let hints = homes.into_iter().map(|home| (home, key.clone()));
                replica.hints.extend(hints);
            }
        }
        Ok(replica)
    }

    /// Returns the value of a key.
    pub(crate) fn get(&self, key: &str) -> Option<&V> {
        self.entries.get(key)
    }

    /// Merges these entries into those of this node.
    pub(crate) fn merge<'a>(
        &mut self,
        news: impl IntoIterator<Item = (&'a String, &'a V)>,
    ) -> io::Result<()> {
        for (key, value) in news {
            if self.take(key, value) {
                self.journal.push(&(key, value))?;
            }
        }
        self.journal.write()
    }

    /// Returns the digest of the entries that belong to both this node and another one.
    pub(crate) fn digest(&self, with: usize) -> Option<u64> {
        self.digests.get(with).copied()
    }

    /// Returns the entries that belong to both this node and another one.
    pub(crate) fn shared(&self, with: usize) -> Entries<V> {
        self.differing(with, &Entries::new())
    }

    /// Merges the entries of another node into those of this node, and returns the entries that the other node lacks.
    pub(crate) fn exchange(&mut self, with: usize, theirs: &Entries<V>) -> io::Result<Entries<V>> {
        self.merge(theirs)?;
        Ok(self.differing(with, theirs))
    }

    /// Adds hints. This node must already have the entries that the hints refer to.
    pub(crate) fn remind(&mut self, hints: impl IntoIterator<Item = Hint>) {
        self.hints.extend(hints);
    }

    /// Returns whether this node must hand over any entries.
    pub(crate) fn has_hints(&self) -> bool {
        !self.hints.is_empty()
    }

    /// Returns the entries that this node must hand over to a home.
    pub(crate) fn hinted(&self, home: usize) -> Entries<V> {
        let keys = self.hints.iter().filter(|(to, _)| *to == home);
        let entries = keys.filter_map(|(_, key)| Some((key.clone(), self.get(key)?.clone())));
        entries.collect()
    }

    /// Removes the hints for these entries, which a home has received. A hint stays if its entry has changed in the meantime.
    pub(crate) fn handed_over(&mut self, home: usize, entries: &Entries<V>) {
        let current = &self.entries;
        self.hints.retain(|(to, key)| {
            let is_done = *to == home && entries.get(key) == current.get(key);
            !is_done
        });
    }

    /// Returns the entries that belong to both this node and another one, except those with the same value in `known`.
    fn differing(&self, with: usize, known: &Entries<V>) -> Entries<V> {
        let entries = self.entries.iter();
        let entries = entries.filter(|(key, value)| {
            known.get(*key) != Some(*value) && self.sharing(key).contains(&with)
        });
        entries
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect()
    }

    fn homes_of(&self, key: &str) -> Vec<usize> {
        let mut order = preferred(key, self.digests.len());
        order.truncate(self.homes);
        order
    }

    /// Returns the homes of a key if this node is one of them. Otherwise, returns an empty list, because two nodes compare an
    /// entry only if both are homes of its key.
    fn sharing(&self, key: &str) -> Vec<usize> {
        let homes = self.homes_of(key);
        match homes.contains(&self.me) {
            true => homes,
            false => Vec::new(),
        }
    }

    /// Merges a value into the entry of a key. Returns whether the entry has changed.
    fn take(&mut self, key: &str, value: &V) -> bool {
        let old = self.entries.get(key);
        let mut new = value.clone();
        if let Some(old) = old {
            new.merge(old);
        }
        if old == Some(&new) {
            return false;
        }
        let change = old.map_or(0, |old| hash(key, old)) ^ hash(key, &new);
        for node in self.sharing(key) {
            self.digests[node] ^= change;
        }
        self.entries.insert(key.to_owned(), new);
        true
    }
}

fn hash(key: &str, value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    (key, value).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{stamped::Stamped, value::Value};

    fn stamped(time: i64, by: usize) -> Stamped {
        let value = Value::Number(10 * time + by as i64);
        Stamped { time, by, value }
    }

    #[test]
    fn the_last_write_wins_in_any_order_and_equal_replicas_have_equal_digests() {
        let dir = tempfile::tempdir().unwrap();
        let (old, new, tie) = (stamped(1, 4), stamped(2, 0), stamped(2, 1));
        let replica = |name: &str, me, order: [&Stamped; 3]| {
            let mut replica = Replica::open(&dir.path().join(name), me, 5, 5).unwrap();
            for stamped in order {
                replica.merge([(&"x".to_owned(), stamped)]).unwrap();
            }
            replica
        };
        let a = replica("a", 0, [&old, &new, &tie]);
        let b = replica("b", 1, [&tie, &new, &old]);
        assert_eq!(a.get("x"), Some(&tie));
        assert_eq!(a.entries, b.entries);
        assert_eq!(a.digest(1), b.digest(0));
        let reopened = Replica::<Stamped>::open(&dir.path().join("a"), 0, 5, 5).unwrap();
        assert_eq!(reopened.digest(1), a.digest(1));
    }

    #[test]
    fn a_hint_stays_until_the_newest_value_is_handed_over() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.jsonl");
        let order = preferred("x", 5);
        let (home, other) = (order[0], order[4]);
        let mut replica = Replica::open(&path, other, 5, 3).unwrap();
        let key = "x".to_owned();
        replica.merge([(&key, &stamped(1, 0))]).unwrap();
        replica.remind([(home, key.clone())]);
        let sent = replica.hinted(home);
        assert_eq!(sent, Entries::from([(key.clone(), stamped(1, 0))]));
        assert!(replica.hinted(order[1]).is_empty());
        assert!(replica.shared(home).is_empty(), "this node is not a home");

        replica.merge([(&key, &stamped(2, 0))]).unwrap();
        replica.handed_over(home, &sent);
        let sent = replica.hinted(home);
        assert_eq!(sent, Entries::from([(key, stamped(2, 0))]));
        replica.handed_over(home, &sent);
        assert!(!replica.has_hints());

        let reopened = Replica::<Stamped>::open(&path, other, 5, 3).unwrap();
        assert!(order[..3].iter().all(|home| reopened.hinted(*home) == sent));
    }
}

//! The sets that the embedded store keeps. Elements can be added, but never removed.

use std::collections::{BTreeMap, BTreeSet};

use history::Key;

/// Sets and their elements.
#[derive(Debug, Default, Hash)]
pub(super) struct Sets(BTreeMap<Key, BTreeSet<i64>>);

impl Sets {
    /// Adds an element to a set.
    pub(super) fn insert(&mut self, set: Key, element: i64) {
        self.0.entry(set).or_default().insert(element);
    }

    /// Returns the elements of a set, in ascending order.
    pub(super) fn elements(&self, set: &Key) -> Vec<i64> {
        self.0.get(set).into_iter().flatten().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_element_is_in_a_set_once() {
        let mut sets = Sets::default();
        for element in [2, 1, 2] {
            sets.insert(Key::Int(0), element);
        }
        assert_eq!(sets.elements(&Key::Int(0)), [1, 2]);
        assert!(sets.elements(&Key::Int(1)).is_empty());
    }
}

//! The counters in the state machine of the embedded store.

use std::collections::BTreeMap;

use history::Key;

/// A map of counters to their sums.
#[derive(Debug, Default, Hash)]
pub(super) struct Counters(BTreeMap<Key, i64>);

impl Counters {
    /// Adds an amount, and returns the sum. If the sum would overflow, it stays at the largest or smallest integer.
    pub(super) fn add(&mut self, counter: Key, amount: i64) -> i64 {
        let sum = self.0.entry(counter).or_default();
        *sum = sum.saturating_add(amount);
        *sum
    }

    /// Returns the sum of a counter; zero if nothing was ever added to it.
    pub(super) fn sum(&self, counter: &Key) -> i64 {
        self.0.get(counter).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_counter_has_its_own_sum() {
        let mut counters = Counters::default();
        assert_eq!(counters.add(Key::Int(0), 5), 5);
        assert_eq!(counters.add(Key::Int(0), -7), -2);
        assert_eq!(counters.sum(&Key::Int(0)), -2);
        assert_eq!(counters.sum(&Key::Int(1)), 0);
    }
}

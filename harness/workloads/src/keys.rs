//! Chooses the keys that calls use. Each key gets a random number of writes, and is then replaced by a new key.
//!
//! Some keys are in use for less time than one fault lasts, and others stay in use over several faults. Short-lived and long-lived
//! keys each find bugs that the other kind misses. Some keys are much more popular than others (a Zipf distribution). As a result,
//! many calls contend for the most popular key, while the other keys still get some calls.

use std::sync::{
    Arc,
    atomic::{AtomicI64, Ordering::Relaxed},
};

use generator::{Rng, Seed};
use history::Key;
use rand::RngExt as _;

/// The upper limits for the random number of writes to a key. Each key gets one of these limits at random. `Keys::most` caps
/// the limit.
const LIVES: [u32; 3] = [4, 16, u32::MAX];

/// The keys that calls choose from.
#[derive(Debug)]
pub(crate) struct Keys {
    rng: Rng,
    most: u32,
    /// The keys in use, the most popular first.
    live: Vec<Live>,
    begun: Begun,
}

/// A key in use.
#[derive(Debug, Clone, Copy)]
struct Live {
    key: i64,
    left: u32,
    value: i64,
}

/// The number `n` of keys that were ever in use. These keys are `0..n`. The final calls of a run need `n` to read every key.
#[derive(Debug, Clone, Default)]
pub(crate) struct Begun(Arc<AtomicI64>);

impl Begun {
    /// Returns all keys that were ever in use.
    pub(crate) fn all(&self) -> impl Iterator<Item = Key> + use<> {
        (0..self.0.load(Relaxed)).map(Key::Int)
    }
}

impl Keys {
    /// Keeps `live` keys in use, each for at most `most` writes.
    pub(crate) fn new(seed: Seed, live: u32, most: u32) -> Self {
        let mut keys = Self {
            rng: seed.derive("keys").rng(),
            most: most.max(1),
            live: Vec::new(),
            begun: Begun::default(),
        };
        for _ in 0..live.max(1) {
            let fresh = keys.fresh();
            keys.live.push(fresh);
        }
        keys
    }

    /// Returns a shared counter of all keys that were ever in use. It also counts keys that come into use later.
    pub(crate) fn begun(&self) -> Begun {
        self.begun.clone()
    }

    /// Returns a key to read.
    pub(crate) fn read(&mut self) -> Key {
        let place = self.place();
        Key::Int(self.live[place].key)
    }

    /// Returns a key to write, and a value that was never written to this key before.
    pub(crate) fn write(&mut self) -> (Key, i64) {
        let place = self.place();
        let live = &mut self.live[place];
        live.value += 1;
        let written = (Key::Int(live.key), live.value);
        self.wear(place);
        written
    }

    /// Counts a write to `key`. Call this method only if the key did not come from [`write`](Self::write), which counts its own
    /// writes.
    pub(crate) fn wrote(&mut self, key: &Key) {
        let place = self.live.iter().position(|live| Key::Int(live.key) == *key);
        if let Some(place) = place {
            self.wear(place);
        }
    }

    /// Notes that a call has used `key`, which it may have got from another instance. The final calls then read it.
    pub(crate) fn saw(&self, key: &Key) {
        if let Key::Int(key) = key {
            self.begun.0.fetch_max(key + 1, Relaxed);
        }
    }

    /// Returns whether a key is in use.
    pub(crate) fn is_live(&self, key: &Key) -> bool {
        self.live.iter().any(|live| Key::Int(live.key) == *key)
    }

    fn wear(&mut self, place: usize) {
        self.live[place].left -= 1;
        if self.live[place].left == 0 {
            self.live[place] = self.fresh();
        }
    }

    fn fresh(&mut self) -> Live {
        let life = LIVES[self.rng.random_range(0..LIVES.len())].min(self.most);
        Live {
            key: self.begun.0.fetch_add(1, Relaxed),
            left: self.rng.random_range(1..=life),
            value: 0,
        }
    }

    /// Picks a position in `live` at random. The positions have the weights 1, 1/2, 1/3, and so on.
    fn place(&mut self) -> usize {
        let weight = |place: usize| 1.0 / (place + 1) as f64;
        let all: f64 = (0..self.live.len()).map(weight).sum();
        let mut drawn = self.rng.random_range(0.0..all);
        for place in 0..self.live.len() {
            drawn -= weight(place);
            if drawn < 0.0 {
                return place;
            }
        }
        0
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    #[test]
    fn keys_are_replaced_and_values_never_repeat() {
        let mut keys = Keys::new(Seed(1), 4, 64);
        let mut written: BTreeMap<Key, Vec<i64>> = BTreeMap::new();
        for _ in 0..5000 {
            let (key, value) = keys.write();
            written.entry(key).or_default().push(value);
        }
        let lives: BTreeSet<usize> = written.values().map(Vec::len).collect();
        assert!(lives.contains(&1) && lives.iter().any(|life| *life > 32));
        assert!(lives.iter().all(|life| *life <= 64), "{lives:?}");
        for values in written.values() {
            assert!(values.iter().copied().eq(1..=values.len() as i64));
        }
        let all: Vec<Key> = keys.begun().all().collect();
        assert!(written.keys().all(|key| all.contains(key)));
    }

    #[test]
    fn some_keys_are_more_popular_than_others() {
        let mut keys = Keys::new(Seed(1), 10, 64);
        let first = (0..10_000).filter(|_| keys.read() == Key::Int(0)).count();
        assert!((2900..4000).contains(&first), "{first} of 10000");
    }
}

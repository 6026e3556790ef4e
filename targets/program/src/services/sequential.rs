//! The store `seq-kv`, a service that the programs under test can call. It is sequentially consistent: all nodes see the same
//! changes in the same order, but not at the same time.
//!
//! The store keeps its recent states, and numbers them. A change is always applied to the newest state. A request that changes
//! nothing may be answered from an older state. This includes a `cas` from a value to the same value. However, the sender of a
//! request never goes back in time: once it has seen state 5, its requests are answered from state 5 or later.

use std::collections::BTreeMap;

use serde_json::Value;

use super::request::Request;
use crate::{message::Body, network::share};

/// How many states are kept for requests: the newest state, and the states just before it.
const STATES: u64 = 32;

#[derive(Debug)]
pub(super) struct Sequential {
    seed: u64,
    asked: u64,
    /// The index of the newest state. State 0 is empty, and every change creates the next state.
    newest: u64,
    /// The values of each key, oldest first. Each value is paired with the index of the state that its write created.
    values: BTreeMap<String, Vec<(u64, Value)>>,
    /// The index of the newest state that each sender saw.
    seen: BTreeMap<String, u64>,
}

impl Sequential {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            seed,
            asked: 0,
            newest: 0,
            values: BTreeMap::new(),
            seen: BTreeMap::new(),
        }
    }

    pub(super) fn answer(&mut self, from: &str, request: &Request) -> Body {
        self.asked += 1;
        let seen = self.seen.get(from).copied().unwrap_or(0);
        let oldest = seen.max((self.newest + 1).saturating_sub(STATES));
        let choice = share(self.seed, self.asked) * (self.newest - oldest + 1) as f64;
        let state = oldest + choice as u64;
        let done = request.on(self.value(&request.key, state));
        if done.change.is_none() {
            self.seen.insert(from.to_owned(), state);
            return done.answer;
        }
        let done = request.on(self.value(&request.key, self.newest));
        if let Some(value) = done.change {
            self.newest += 1;
            let values = self.values.entry(request.key.clone()).or_default();
            values.push((self.newest, value));
            // Remove values that no request can see any more. Of the values from before the oldest visible state, keep only the
            // last one.
            let old = self.newest.saturating_sub(STATES);
            let needless = values.iter().filter(|(began, _)| *began <= old).count();
            values.drain(..needless.saturating_sub(1));
        }
        self.seen.insert(from.to_owned(), self.newest);
        done.answer
    }

    fn value(&self, key: &str, state: u64) -> Option<&Value> {
        let values = self.values.get(key)?.iter().rev();
        let mut then = values.skip_while(|(began, _)| *began > state);
        then.next().map(|(_, value)| value)
    }
}

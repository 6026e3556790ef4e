//! `lww-kv` is a key-value store that schism offers as a service to the node programs under test. It has two replicas, which get
//! each other's changes with a delay. Of two changes to a key, the later one wins.
//!
//! Each request goes to one of the two replicas at random. So a read may miss a key that was just written, or return an older
//! value than an earlier read.

use std::collections::BTreeMap;

use serde_json::Value;

use super::request::{Action, Request};
use crate::{message::Body, network::share};

#[derive(Debug)]
pub(super) struct LastWriteWins {
    seed: u64,
    asked: u64,
    /// The values of each replica. Each value has a timestamp: the number of the request that wrote it.
    replicas: [BTreeMap<String, (u64, Value)>; 2],
}

impl LastWriteWins {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            seed,
            asked: 0,
            replicas: Default::default(),
        }
    }

    pub(super) fn answer(&mut self, request: &Request) -> Body {
        self.asked += 1;
        let asked = usize::from(share(self.seed, 2 * self.asked) < 0.5);
        // For half of the requests, the replica first gets the changes of the other replica.
        if share(self.seed, 2 * self.asked + 1) < 0.5 {
            self.replicate(1 - asked, asked);
        }
        let mut request = request.clone();
        if let Action::Cas { create, .. } = &mut request.action {
            // This store ignores the option `create_if_not_exists`.
            *create = false;
        }
        let replica = &mut self.replicas[asked];
        let present = replica.get(&request.key).map(|(_, value)| value);
        let done = request.on(present);
        if let Some(value) = done.change {
            replica.insert(request.key, (self.asked, value));
        }
        done.answer
    }

    fn replicate(&mut self, from: usize, to: usize) {
        for (key, (written, value)) in self.replicas[from].clone() {
            let place = self.replicas[to].entry(key);
            let known = place.or_insert((written, value.clone()));
            if known.0 < written {
                *known = (written, value);
            }
        }
    }
}

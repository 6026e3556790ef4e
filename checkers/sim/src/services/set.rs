//! Simulates grow-only sets. A set without replicas is linearizable, unless its `Rules` add a bug. In a replicated set, an add
//! reaches only one replica. The replicas are merged later, so the element takes some time to appear everywhere.

use std::collections::BTreeSet;

use history::{
    Process,
    ops::{Set, SetCall, SetOp, SetReturn},
};
use rand::RngExt;

use crate::{
    service::Service,
    system::{Clients, Progress, Rng},
};

/// The behaviour of a set without replicas. The default methods describe a correct set; an override introduces a bug.
pub(crate) trait Rules {
    /// Returns how many elements a read sees. `all` is the number of stored elements.
    fn visible(&self, all: usize, _: &mut Rng) -> usize {
        all
    }
    /// Returns how many elements survive a crash. `all` is the number of stored elements.
    fn durable(&self, all: usize, _: &mut Rng) -> usize {
        all
    }
    /// Returns how many copies of the element one add stores.
    fn times(&self, _: &mut Rng) -> usize {
        1
    }
}

/// The rules of a set without bugs.
pub(crate) struct Honest;

impl Rules for Honest {}

/// A set without replicas.
pub(crate) struct OnePlace<R> {
    rules: R,
    elements: Vec<i64>,
}

impl<R> OnePlace<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            elements: Vec::new(),
        }
    }
}

impl<R: Rules> Service<Set> for OnePlace<R> {
    type Stage = ();

    fn serve(
        &mut self,
        _: Process,
        call: &SetCall,
        (): &mut (),
        rng: &mut Rng,
    ) -> Progress<SetReturn> {
        Progress::Done(match call.op {
            SetOp::Add(element) => {
                let times = self.rules.times(rng);
                self.elements.extend(std::iter::repeat_n(element, times));
                SetReturn::Done
            }
            SetOp::Read => {
                let visible = self.rules.visible(self.elements.len(), rng);
                SetReturn::Elements(self.elements[..visible].to_vec())
            }
        })
    }

    fn crash(&mut self, rng: &mut Rng) {
        let durable = self.rules.durable(self.elements.len(), rng);
        self.elements.truncate(durable);
    }
}

const REPLICAS: usize = 3;

/// A set on several replicas.
#[derive(Default)]
pub(crate) struct Merging {
    replicas: [BTreeSet<i64>; REPLICAS],
}

impl Service<Set> for Merging {
    type Stage = ();

    fn serve(
        &mut self,
        _: Process,
        call: &SetCall,
        (): &mut (),
        rng: &mut Rng,
    ) -> Progress<SetReturn> {
        let replica = &mut self.replicas[rng.random_range(0..REPLICAS)];
        Progress::Done(match call.op {
            SetOp::Add(element) => {
                replica.insert(element);
                SetReturn::Done
            }
            SetOp::Read => SetReturn::Elements(replica.iter().copied().collect()),
        })
    }

    fn background(&mut self, rng: &mut Rng) {
        let from = self.replicas[rng.random_range(0..REPLICAS)].clone();
        self.replicas[rng.random_range(0..REPLICAS)].extend(from);
    }

    fn settle(&mut self) {
        let all: BTreeSet<i64> = self.replicas.iter().flatten().copied().collect();
        self.replicas.fill(all);
    }
}

/// Clients that add elements and read. At the end, they read once more.
#[derive(Default)]
pub(crate) struct Callers {
    element: i64,
    read: bool,
}

impl Clients<Set> for Callers {
    fn next(&mut self, _: Process, rng: &mut Rng) -> SetCall {
        let op = match rng.random_bool(0.5) {
            true => SetOp::Read,
            false => {
                self.element += 1;
                SetOp::Add(self.element)
            }
        };
        SetCall { key: None, op }
    }

    fn finally(&mut self) -> Option<SetCall> {
        let first = !std::mem::replace(&mut self.read, true);
        first.then_some(SetCall {
            key: None,
            op: SetOp::Read,
        })
    }
}

//! Simulates guarded inserts: a transaction inserts a row into a group only if the group is empty. A lock on this condition (a
//! predicate lock) prevents other inserts into the group between the check and the insert.

use std::collections::BTreeSet;

use history::{
    Key, Process,
    ops::{Guarded, GuardedCall, GuardedReturn},
};
use rand::RngExt;

use crate::{
    service::Service,
    system::{Clients, Progress, Rng},
};

/// The behaviour of the locks. The default implementation describes honest locks, which are locks without a bug.
pub(crate) trait Rules {
    /// Returns whether the locks keep other transactions from inserting a row between the check and the insert.
    fn locks_predicates(&self) -> bool {
        true
    }
}

/// The rules of honest locks.
pub(crate) struct Honest;

impl Rules for Honest {}

/// Groups of rows.
pub(crate) struct Groups<R> {
    rules: R,
    rows: BTreeSet<(Key, i64)>,
}

impl<R> Groups<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            rows: BTreeSet::new(),
        }
    }
}

impl<R: Rules> Service<Guarded> for Groups<R> {
    /// Whether the call has checked the group.
    type Stage = bool;

    fn serve(
        &mut self,
        _: Process,
        call: &GuardedCall,
        looked: &mut bool,
        _: &mut Rng,
    ) -> Progress<GuardedReturn> {
        if !*looked && self.rows.iter().any(|(group, _)| *group == call.key) {
            return Progress::Failed("not-empty");
        }
        if !*looked && !self.rules.locks_predicates() {
            *looked = true;
            return Progress::Going;
        }
        self.rows.insert((call.key.clone(), call.row));
        Progress::Done(GuardedReturn)
    }
}

/// Clients that insert one row with each call. Consecutive calls often choose the same group, so they compete for it.
#[derive(Default)]
pub(crate) struct Callers {
    row: i64,
}

impl Clients<Guarded> for Callers {
    fn next(&mut self, _: Process, rng: &mut Rng) -> GuardedCall {
        self.row += 1;
        GuardedCall {
            key: Key::Int(self.row / 3 + rng.random_range(0..2)),
            row: self.row,
        }
    }
}

//! Remembers what each injection was meant to be, which the record of its steps does not say.

use std::collections::BTreeMap;

use history::fault::FaultId;
use parking_lot::{Mutex, MutexGuard};

use super::Injector;
use crate::FaultSpec;

/// The circumstances of an injection.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Attempt {
    /// The target that was drawn from the fault's own list, such as `leader`.
    pub aim: Option<String>,
    /// The chores that were drawn.
    pub chores: Vec<String>,
    /// Whether other faults were in force, so that they may have been in its way.
    pub was_crowded: bool,
    /// Whether the run ended before the injection did.
    pub was_cut_short: bool,
}

#[derive(Default)]
pub(super) struct Attempts(Mutex<BTreeMap<FaultId, Attempt>>);

impl Attempts {
    pub(super) fn amend(&self, fault: FaultId, change: impl FnOnce(&mut Attempt)) {
        self.lock().entry(fault).and_modify(change);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<FaultId, Attempt>> {
        self.0.lock()
    }
}

impl Injector {
    /// Returns the circumstances of each injection so far.
    pub fn attempts(&self) -> BTreeMap<FaultId, Attempt> {
        self.attempts.lock().clone()
    }

    /// Notes the circumstances of `inject`.
    pub(super) fn attempting<T>(
        &self,
        fault: FaultId,
        spec: &FaultSpec,
        seed: u64,
        inject: impl FnOnce() -> T,
    ) -> T {
        let is_crowded = || self.registry.active().iter().any(|it| *it != fault);
        let attempt = Attempt {
            aim: spec.aim_for(seed),
            was_crowded: is_crowded(),
            was_cut_short: true,
            chores: Vec::new(),
        };
        self.attempts.lock().insert(fault, attempt);
        let outcome = inject();
        let (is_crowded, is_over) = (is_crowded(), self.registry.closed());
        self.attempts.amend(fault, |it| {
            it.was_crowded |= is_crowded;
            it.was_cut_short = is_over;
        });
        outcome
    }
}

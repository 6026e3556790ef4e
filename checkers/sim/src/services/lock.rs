//! Simulates a lock service. A lock belongs to the session of its owner. The owner keeps the lock until it releases the lock, or
//! until its session ends. Every owner gets a fencing token that is larger than all earlier tokens.

use std::collections::BTreeSet;

use history::{
    Outcome, Process,
    ops::{Lock, LockCall, LockOp, LockReturn},
};

use crate::{
    service::Service,
    system::{Clients, Progress, Rng},
};

/// The behaviour of a lock service. The default methods are those of the honest lock service, which has no bug.
pub(crate) trait Rules {
    /// Returns whether the service revokes a lock although the owner's session has not ended.
    fn takes_back(&self, _: &mut Rng) -> bool {
        false
    }
    /// Returns the last token that the service remembers after a crash.
    fn remembers(&self, token: i64) -> i64 {
        token
    }
    /// Returns whether the service gives out tokens.
    fn tokens(&self) -> bool {
        true
    }
}

/// The rules of the honest lock service.
pub(crate) struct Honest;

impl Rules for Honest {}

/// A lock service.
pub(crate) struct Sessions<R> {
    rules: R,
    owner: Option<Process>,
    token: i64,
    ended: BTreeSet<Process>,
}

impl<R> Sessions<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            owner: None,
            token: 0,
            ended: BTreeSet::new(),
        }
    }
}

impl<R: Rules> Service<Lock> for Sessions<R> {
    type Stage = ();

    fn serve(
        &mut self,
        from: Process,
        call: &LockCall,
        (): &mut (),
        _: &mut Rng,
    ) -> Progress<LockReturn> {
        if self.ended.contains(&from) {
            return Progress::Failed("session-ended");
        }
        match call.op {
            LockOp::Acquire if self.owner.is_some() => Progress::Failed("held"),
            LockOp::Acquire => {
                self.owner = Some(from);
                self.token += 1;
                Progress::Done(match self.rules.tokens() {
                    true => LockReturn::Token(self.token),
                    false => LockReturn::Done,
                })
            }
            LockOp::Release if self.owner == Some(from) => {
                self.owner = None;
                Progress::Done(LockReturn::Done)
            }
            LockOp::Release => Progress::Failed("not-held"),
        }
    }

    fn gone(&mut self, process: Process) {
        self.ended.insert(process);
        self.owner = self.owner.filter(|owner| *owner != process);
    }

    fn background(&mut self, rng: &mut Rng) {
        if self.rules.takes_back(rng) {
            self.owner = None;
        }
    }

    fn crash(&mut self, _: &mut Rng) {
        self.token = self.rules.remembers(self.token);
    }
}

/// Clients that acquire the lock, and release it if they own it.
#[derive(Default)]
pub(crate) struct Callers {
    owners: BTreeSet<Process>,
}

impl Clients<Lock> for Callers {
    fn next(&mut self, of: Process, _: &mut Rng) -> LockCall {
        let op = match self.owners.contains(&of) {
            true => LockOp::Release,
            false => LockOp::Acquire,
        };
        LockCall { key: None, op }
    }

    fn ended(&mut self, of: Process, call: &LockCall, outcome: &Outcome<LockReturn>) {
        match (call.op, outcome) {
            (LockOp::Acquire, Outcome::Ok(_)) => self.owners.insert(of),
            _ => self.owners.remove(&of),
        };
    }
}

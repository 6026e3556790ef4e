//! Two models of registers for linearizability checks. [`CasRegister`] supports read, write and compare-and-set. The checker
//! [`Linearizable`](crate::Linearizable) produces certificates, which prove that a history is linearizable. `CasRegister` is used
//! to verify them. [`VersionedRegister`] has the same operations. It also has a version number that counts its writes.

use history::{
    Register, Span,
    ops::{Versioned, VersionedCall, VersionedOp, VersionedReturn},
};

use crate::linear::{Calls, CasRegister, Effect, Model, Object, once};

/// This model needs no special rules for shrinking a witness (the calls that prove a violation), because
/// [`Linearizable`](crate::Linearizable) has its own code for shrinking the witnesses of registers.
impl Object for CasRegister {
    const NAME: &'static str = "cas-register";
    type Recorded = Register;

    fn initially(value: Option<i64>) -> Self {
        Self(value)
    }

    fn asked(span: &Span<Register>, _: usize) -> Calls<Register> {
        once(span)
    }
}

/// A register whose version is the number of its writes. If an answer states a version, the version must be correct.
///
/// Only reads may be removed from a witness (the calls that prove a violation), since removing a write would change all later
/// version numbers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct VersionedRegister {
    version: u64,
    value: Option<i64>,
}

impl Model for VersionedRegister {
    type Op = Versioned;

    fn step(&self, call: &VersionedCall, ret: Option<&VersionedReturn>) -> Option<Self> {
        let written = |to| Self {
            version: self.version + 1,
            value: Some(to),
        };
        let next = match call.op {
            VersionedOp::Read if ret.is_some_and(|ret| ret.value != self.value) => return None,
            VersionedOp::Read => *self,
            VersionedOp::Write(to) => written(to),
            VersionedOp::Cas { from, to } if self.value == Some(from) => written(to),
            VersionedOp::Cas { .. } => return None,
        };
        let told = ret.and_then(|ret| ret.version);
        told.is_none_or(|told| told == next.version).then_some(next)
    }

    fn effect(call: &VersionedCall) -> Effect {
        match call.op {
            VersionedOp::Read => Effect::Observes,
            VersionedOp::Write(_) | VersionedOp::Cas { .. } => Effect::Updates,
        }
    }
}

impl Object for VersionedRegister {
    const NAME: &'static str = "versioned-register";
    type Recorded = Versioned;

    fn initially(value: Option<i64>) -> Self {
        Self { version: 0, value }
    }

    fn asked(span: &Span<Versioned>, _: usize) -> Calls<Self::Op> {
        once(span)
    }
}

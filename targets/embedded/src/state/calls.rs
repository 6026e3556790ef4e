//! Applies the calls of clients to the state of the embedded store. A call is either an operation on a register or a
//! `Command`, such as a transaction, a bank transfer or an operation on a queue.

use serde::{Deserialize, Serialize};

use super::State;
use crate::{
    value::Value,
    wire::{Answer, Call, Op, Request},
};

/// The result of applying an entry of the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Applied {
    /// No result: the entry did not come from a client, or it is a read of a register.
    Nothing,
    /// The operation took effect.
    Done,
    /// A compare-and-set did not find the expected value.
    Mismatch,
    /// The answer of a command, in JSON.
    Answer(String),
}

impl From<Applied> for Answer {
    fn from(applied: Applied) -> Self {
        match applied {
            Applied::Mismatch => Self::Mismatch,
            Applied::Done | Applied::Nothing => Self::Done,
            Applied::Answer(json) => Self::Json(json),
        }
    }
}

impl State {
    /// Answers a read-only call.
    pub(crate) fn answer(&mut self, call: Call) -> Answer {
        debug_assert!(call.only_reads(), "{call:?}");
        match call {
            Call::Register(Request { key, .. }) => Answer::Value(self.cells.get(&key).cloned()),
            Call::Command(command) => Answer::Json(self.apply(command, 0)),
        }
    }

    /// Applies a call. `now` is used to decide whether leases have expired. It is the time according to the Raft log (see
    /// `consensus/time.rs`), not the wall-clock time.
    pub(crate) fn perform(&mut self, call: Call, now: u64) -> Applied {
        let Request { key, op } = match call {
            Call::Register(request) => request,
            Call::Command(command) => return Applied::Answer(self.apply(command, now)),
        };
        let to = match op {
            Op::Read => return Applied::Nothing,
            Op::Write(value) => value,
            Op::Cas { from, to } if self.cells.get(&key) == Some(&Value::Number(from)) => {
                Value::Number(to)
            }
            Op::Cas { .. } => return Applied::Mismatch,
        };
        self.cells.set(key, to);
        Applied::Done
    }
}

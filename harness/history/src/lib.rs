//! The record of a test run, as data: the calls of the clients, their outcomes, and the injected faults. Most other crates of the
//! workspace build on this one. This crate uses no clock and reads no files. It uses threads only to parse a history in parallel.

mod brief;
mod codec;
mod datum;
pub mod dsl;
pub mod edn;
mod event;
mod exact;
pub mod fault;
mod flow;
pub mod foreign;
mod history;
pub mod journal;
mod lines;
mod op;
mod open_calls;
pub mod ops;
mod reading;
mod register;
mod stand_ins;
mod table;
mod txn;

pub use codec::{Codec, Fields};
pub use datum::Datum;
pub use event::{Event, Moment, NodeId, Nodes};
pub use exact::canonical;
pub use flow::{Flow, Listener};
pub use history::{History, Malformed, Span};
pub use op::{
    CAS_NO_KEY, CORRUPT_VALUE, Index, KEY_DOES_NOT_EXIST, Key, MALFORMED_ANSWER, Nanos, Operation,
    Outcome, PRECONDITION_FAILED, Process, Reason, WRONG_ANSWER,
};
pub use open_calls::OpenCalls;
pub use reading::ClockReading;
pub use register::{Register, RegisterCall, RegisterOp, RegisterReturn};
pub use stand_ins::StandIns;
pub use table::{Describe, Row, Status, Table};
pub use txn::{Reads, Seen, Txn, TxnCall, TxnOp, TxnReturn, TxnStep};

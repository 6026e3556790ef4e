//! Runs a test: makes client calls against a real system, and records them. The crate also manages the directory that holds the
//! records of all runs.
//!
//! A [`Driver`] gets the calls from a generator, and makes them against a [`Target`], the system under test. All times come
//! from one [`RunClock`]. Every event goes to the [`Sink`]s of the run, such as the one that writes the history to a file. The
//! [`store`] holds the files of all runs.

mod blocking;
mod client;
mod clock;
mod cut_off;
mod driver;
mod limits;
mod log;
mod phase;
mod receiver;
mod recorder;
mod sink;
mod stop;
pub mod store;
mod worker;

pub use blocking::blocking;
pub use client::{AnyClient, BoxFuture, BoxedClient, Choice, Client, Clients, Target};
pub use clock::RunClock;
pub use cut_off::CutOff;
pub use driver::Driver;
pub use limits::Limits;
pub use phase::{Ending, PhaseSummary, RunError};
pub use receiver::sent_to;
pub use sink::{
    Collector, Counters, ErrorCount, JournalSink, Notice, Outcomes, Second, Sink, SinkError,
    Snapshot,
};
pub use stop::StopToken;
pub use worker::{CLIENT_PANIC, CLIENT_STUCK, NO_CONNECTION, TIMEOUT};

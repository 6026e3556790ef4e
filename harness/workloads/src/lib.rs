//! Defines the workloads. Each [`Workload`] tests one property of a system, such as "no money is lost", and has its own file.
//! A workload defines the types of its calls and answers, which together are called its *operation*. A workload also defines the
//! calls that clients make, the checkers that judge the answers, and the final calls that read what the system has kept.
//!
//! [`every_workload!`] is the only list of all workloads. If the function `load` of a workload returns `None`, the workload never
//! runs against a system: it only judges histories that other programs recorded.

mod excerpt;
#[cfg(test)]
mod honest;
mod keys;
mod last;
mod levels;
#[cfg(test)]
mod long_runs;
mod names;
pub mod own;
pub mod pace;
pub mod read_all_nodes;
pub mod reading;
mod reads;
mod shape;
mod spread;
mod streams;
mod transactions;
mod workload;

pub use levels::covers;
pub use reads::Reads;
pub use shape::Shape;
pub use workload::{
    CallOf, Checks, Conditions, LINEARIZABLE, Lacks, Load, MakesJudge, Settings, Workload,
};

/// The reason why a history cannot be judged as requested.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The user's request makes no sense, or the text of the history is malformed.
    #[error("{0}")]
    Asked(String),
    /// The operating system reported an error, for example when a file was read.
    #[error("{0}")]
    Broken(String),
}

macro_rules! workloads {
    ($($file:ident::$workload:ident),* $(,)?) => {
        $(pub mod $file;)*
        $(pub use $file::$workload;)*

        /// Passes the list of all workloads, `Registers, ListAppend, …`, to a macro.
        #[macro_export]
        macro_rules! every_workload {
            ($with:ident) => { $with! { $($workload),* } };
        }
    };
}

workloads! {
    register::Registers,
    list_append::ListAppend,
    rw_register::RwRegister,
    set::Sets,
    counter::Counters,
    bank::Banks,
    unique_ids::UniqueIds,
    queue::Queues,
    lock::Locks,
    election::Elections,
    consensus::Decisions,
    atomic_commit::Commits,
    snapshot::Snapshots,
    write_skew::WriteSkew,
    monotonic::Timestamps,
    log::Logs,
    watch::Watches,
    dirty_read::Documents,
    echo::Echoes,
    broadcast::Broadcasts,
    job::Jobs,
    predicates::Tables,
    revisions::Revisions,
    consumers::Consumers,
}

// It uses `every_workload!`, and so must follow it.
#[cfg(test)]
mod flawed;

pub use register::Values;
pub use streams::StreamSettings;
pub use transactions::TransactionSettings;

impl From<Error> for exit::Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Asked(why) => Self::usage(why),
            Error::Broken(why) => Self::infrastructure(why),
        }
    }
}

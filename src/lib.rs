//! The library behind the program `schism`. It combines all other crates of the workspace. You need this library only if you
//! build a version of the program with additional targets or workloads. It exports what the example in `examples/target` and the
//! manual show, and the types in the signatures of those traits.

use std::process::ExitCode;

pub use cli::main;

/// What a target implements: a [`Product`](kit::Product), which returns a [`Service`](kit::Service) with a client for each workload.
///
/// A client implements [`Session`](kit::Session), which says what each error means for its call, and the trait of each workload
/// that it serves, such as [`Registers`](kit::Registers).
pub mod kit {
    pub use ::kit::{
        AsClient, Attached, Attaching, Bank, Broadcast, CORRUPT_VALUE, Caveat, Certainty, Client,
        ClientCertificate, ConnectError, Consumer, Counter, Echo, Election, ErrorClass, Excuse,
        Excused, ExternalServers, FailurePolicy, Groups, Holding, ImageSettings, Job, JobState,
        Key, Lacks, Lock, Log, Login, Node, Product, Queue, Registers, Release, Revised, Rows,
        Seen, Server, Servers, Service, Session, Set, Snapshot, Software, Source, Stated, Timers,
        TimestampedRows, Tiny, Tls, Transactions, TxnCall, TxnOp, TxnReturn, TxnStep, UniqueIds,
        Version, Way, WorkloadClient,
    };

    pub use crate::checkers::caveat;
}

/// How a target installs, starts and stops its servers: a [`System`](control::System), and the capabilities that faults need.
pub mod control {
    pub use ::control::{
        Administration, Chore, Clocks, Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error,
        Excuse, Excused, Group, Illness, Layout, Membership, Net, Node, Output, Owners, Primaries,
        Processes, Remote, RemoteExt, Replicas, System, Upgrades,
    };
}

/// The trait [`Workload`](workloads::Workload), and the built-in workloads.
pub mod workloads {
    pub use ::workloads::{
        Banks, Broadcasts, CallOf, Checks, Commits, Conditions, Consumers, Counters, Decisions,
        Documents, Echoes, Elections, Error, Jobs, Lacks, ListAppend, Load, Locks, Logs,
        MakesJudge, Queues, Reads, Registers, Revisions, RwRegister, Sets, Settings, Shape,
        Snapshots, Tables, Timestamps, UniqueIds, Watches, Workload, WriteSkew,
    };

    /// How a history of another tool is read.
    pub mod reading {
        pub use ::workloads::reading::{Assumed, Note, Reading, Text};
    }
}

/// The trait [`Checker`](checkers::Checker), which judges a history, and its verdicts.
pub mod checkers {
    pub use ::checkers::{
        AtWork, Budget, Cause, Caveat, Checker, Dependency, Detail, Evidence, Finding, Harm,
        Precedence, Verdict,
    };

    /// When a [`Caveat`] applies: the kinds of finding, the kinds of fault, and their limits.
    pub mod caveat {
        pub use ::checkers::caveat::{
            CRASHES, DUPLICATES, LOSS, Limits, OUTAGE, POWER_FAILURES, STALENESS,
        };
    }

    /// What a read shows that a node holds.
    pub mod convergence {
        pub use ::checkers::convergence::Holds;
    }

    /// Whether the final reads show every acknowledged write.
    pub mod durability {
        pub use ::checkers::durability::Durability;
    }

    /// Linearizability.
    pub mod linear {
        pub use ::checkers::linear::Judge;
    }

    /// Checks during a run.
    pub mod online {
        pub use ::checkers::online::OnlineChecker;
    }

    /// Checks of a long run, in stretches.
    pub mod sieve {
        pub use ::checkers::sieve::WindowedChecker;
    }
}

/// The streams of calls that a workload makes.
pub mod generator {
    pub use ::generator::{
        Boxed, Context, Generator, GeneratorExt, Next, Seed, calls, each_process, from_fn, mix,
        repeat,
    };
}

/// What has happened in a run, as data.
pub mod history {
    pub use ::history::{
        Codec, Event, Fields, History, Index, Key, Moment, Nanos, Operation, Outcome, Process,
        Reason, Register, RegisterCall, RegisterOp, RegisterReturn, Seen, Span, Txn, TxnCall,
        TxnOp, TxnReturn, TxnStep, ops,
    };

    /// The histories of other tools.
    pub mod foreign {
        pub use ::history::foreign::{Format, Imported};
    }
}

/// A builder that adds targets and workloads from other crates to the program `schism`, and then runs the program.
///
/// ```no_run
/// # use std::process::ExitCode;
/// fn main() -> ExitCode {
///     schism::Registry::default().main()
/// }
/// ```
///
/// Add your own targets and workloads with `target::<MyDatabase>()` and `workload::<MyQuestion>()`.
#[derive(Default)]
pub struct Registry {
    targets: Vec<fn() -> registry::RegisteredTarget>,
    workloads: Vec<analysis::DynWorkload>,
}

impl Registry {
    /// Adds a target (a system to test), which `schism run NAME` then runs.
    #[must_use]
    pub fn target<P: kit::Product>(mut self) -> Self {
        self.targets.push(registry::RegisteredTarget::of::<P>);
        self
    }

    /// Adds a workload, which `--workload NAME` then selects.
    #[must_use]
    pub fn workload<W: workloads::Workload>(mut self) -> Self {
        self.workloads.push(analysis::DynWorkload::of::<W>());
        self
    }

    /// Runs the program with the arguments of the command line.
    pub fn main(self) -> ExitCode {
        registry::add(self.targets);
        analysis::add(self.workloads);
        main()
    }
}

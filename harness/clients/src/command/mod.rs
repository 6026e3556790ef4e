//! The workload `command`: a user's own program makes the load, and another one checks the user's own invariant.
//!
//! It needs no client, so every target serves it, and none lists it. Its history has a call for each start of a command (`op`).
//! `clients` makes these calls, in a `session` with an `environment`, and `checker` judges them.

mod checker;
mod clients;
mod environment;
mod op;
mod session;

use std::{any::TypeId, sync::Arc, time::Duration};

use files::duration::Time;
use history::{History, Operation};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use workloads::{Checks, Workload, reading::Assumed};

pub use self::{
    clients::Starter,
    op::{Call, Ended, Op},
};
use crate::settings::Settings;

/// The name of the workload.
pub const NAME: &str = "command";

/// The code of a violation for which the check prints none.
pub const CHECK_FAILED: &str = "check-failed";

/// Returns the folder `RUN_SCRATCH` of the run that has had these settings. Dropping it deletes it.
pub fn take_scratch(settings: &Settings) -> Option<TempDir> {
    let options = settings.of::<Commands>();
    let unused = options.prepared.lock().take().map(|it| it.scratch);
    options.scratch.lock().take().or(unused)
}

/// Returns the key of a command that a run needs and these settings lack, and what to do. A single source of the configuration may
/// lack it.
pub fn missing(settings: &Settings) -> Option<(&'static str, &'static str)> {
    let Options { run, check, .. } = settings.of::<Commands>();
    if run.trim().is_empty() {
        return Some((
            "workloads.command.run",
            "the workload command needs the command that makes the load, such as `pgbench -T 2`",
        ));
    }
    check.trim().is_empty().then_some((
        "workloads.command.check",
        "the workload command needs the command that checks your data after the faults; with `exit 0`, only the nodes are judged",
    ))
}

/// Returns whether these are the calls of this workload, of which nobody knows the node.
pub fn has_op<O: Operation>() -> bool {
    TypeId::of::<O>() == TypeId::of::<Op>()
}

/// The workload.
pub struct Commands;

impl Workload for Commands {
    type Op = Op;
    type Settings = Options;

    const NAME: &'static str = NAME;
    const ABOUT: &'static str = "your own program makes the load, and your own check judges";
    const ASKS: &'static str = "Is the data of my own application still right after the faults?";
    const HARM: &'static str = "A rule that your application relies on is broken.";
    const FUNCTIONS: &'static [&'static str] = &op::FUNCTIONS;
    const READS_BACK: bool = false;

    fn expects() -> Vec<&'static str> {
        vec![checkers::own::PROPERTY]
    }

    /// What the load reads is unknown. It takes the place of reads during the faults, even while it fails.
    fn is_read(call: &Call) -> bool {
        matches!(call, Call::KeepRunning | Call::Check)
    }

    fn changes(call: &Call) -> bool {
        *call == Call::Run
    }

    fn checkers(history: &History<Op>, _: &Assumed, _: &str) -> Checks<Op> {
        Ok(checker::checkers(history))
    }
}

/// The settings under `workloads.command`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    setup: String,
    run: String,
    check: String,
    violation: Vec<u8>,
    check_first: bool,
    timeout: Time,
    directory: String,
    /// What the preparation leaves for the clients. All copies of the settings share it.
    #[serde(skip)]
    prepared: Arc<Mutex<Option<clients::Prepared>>>,
    /// The folder of the commands, once the load has begun.
    #[serde(skip)]
    scratch: Arc<Mutex<Option<TempDir>>>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            setup: String::new(),
            run: String::new(),
            check: String::new(),
            violation: vec![1],
            check_first: true,
            timeout: Time(Duration::from_secs(60)),
            directory: String::new(),
            prepared: Arc::default(),
            scratch: Arc::default(),
        }
    }
}

impl workloads::Settings for Options {
    const KEYS: &'static [(&'static str, &'static str)] = &[
        ("setup", "a shell command that runs once, before the faults"),
        (
            "run",
            "the shell command that makes the load; it is started again whenever it ends",
        ),
        (
            "check",
            "the shell command that checks the data after the faults; exit status 0 means that it found no violation",
        ),
        (
            "violation",
            "the exit statuses by which the check reports a violation; all others but 0 mean that it could not run",
        ),
        (
            "check_first",
            "whether the check also runs before the load; if it reports a violation there, it can make no finding",
        ),
        ("timeout", "the time limit of the setup, and of each check"),
        (
            "directory",
            "the working directory of the commands; by default, that of the file which has them",
        ),
    ];

    fn wrong(&self) -> Option<(&'static str, String)> {
        let is_free = |status: &u8| (1..126).contains(status);
        if self.violation.is_empty() || !self.violation.iter().all(is_free) {
            let why = "it must list exit statuses from 1 to 125; the shell uses the higher ones";
            return Some(("violation", why.to_owned()));
        }
        let why = || "it must be longer than 0, such as 60s".to_owned();
        self.timeout.0.is_zero().then(|| ("timeout", why()))
    }
}

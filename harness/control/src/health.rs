//! What a target tells schism about the health of its nodes: how to compare their copies of the data, and which failures are
//! part of the system's design.

use std::{os::unix::process::ExitStatusExt as _, process::ExitStatus};

use documented::{Documented, DocumentedFields};
use serde::{Deserialize, Serialize};

use crate::{Cluster, Command, Error};

/// The exit status of [`Processes::start`](crate::Processes::start) if the process was started and then ended by itself. Any
/// other failure of the command counts as a problem of schism or of the machine.
pub const ENDED_AT_ONCE: i32 = 86;

/// What [`Processes::ending`](crate::Processes::ending) prints if the kernel killed the process for lack of memory.
pub const STARVED: &str = "out of memory";
/// What [`Processes::ending`](crate::Processes::ending) prints if schism itself ended the process.
pub const STOPPED: &str = "stopped";

/// Returns the number of processes that the kernel of this machine has killed for lack of memory.
pub fn starved() -> Option<u64> {
    u64::try_from(*procfs::vmstat().ok()?.get("oom_kill")?).ok()
}

/// Says how a process on this machine ended, in the words of [`Processes::ending`](crate::Processes::ending). `before` is the result
/// of [`starved`] at its start.
pub fn ending(status: ExitStatus, before: Option<u64>) -> String {
    const SIGKILL: i32 = 9;
    match status.signal() {
        Some(SIGKILL) if starved() != before => STARVED.to_owned(),
        Some(signal) => (128 + signal).to_string(),
        None => status.code().unwrap_or_default().to_string(),
    }
}

/// Returns a command for [`Processes::waits`](crate::Processes::waits). The first word that `find` prints is the ID of the server's
/// main process.
pub fn waits(find: Command) -> Command {
    Command {
        root: find.root,
        ..Command::script(include_str!("waits.sh"), find.argv).idempotent()
    }
}

/// The reason why a health check failed.
#[derive(Debug)]
#[non_exhaustive]
pub enum Illness {
    /// A node does not serve, but it may only be late.
    Late(Error),
    /// Something is gone, and waiting will not bring it back. A busy machine explains nothing, and the system gets only its
    /// recovery time.
    Loss(Error),
}

impl From<Error> for Illness {
    fn from(error: Error) -> Self {
        Self::Late(error)
    }
}

impl Illness {
    /// Returns the error alone.
    pub fn into_error(self) -> Error {
        let (Self::Late(error) | Self::Loss(error)) = self;
        error
    }
}

/// The capability to compare the copies of the data that the nodes hold.
pub trait Replicas: Send + Sync {
    /// Returns a digest of each node's own copy. Schism calls this method after the final reads, when no client writes, and
    /// repeats it until the nodes are at the same position. A node that holds no copy, or that does not answer, is left out.
    fn digests(&self, cluster: &Cluster) -> Result<Vec<Digest>, Error>;
}

/// A summary of one node's copy of some data. In a correct system, two nodes with the same `of` and the same `position` have
/// the same `digest`. Nodes at different positions are never compared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// The name of the node.
    pub node: String,
    /// The data, in words: `the key space`, `stream orders`.
    pub of: String,
    /// How far the node has applied the replicated log, in words: `raft index 5120`.
    pub position: String,
    /// The contents at this position, in one short line: `revision 4800, hash 3391820212`.
    pub digest: String,
}

/// A failure of a node that can be correct behaviour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Excused {
    /// The process ends. Without an excuse, this is the finding `crashed`.
    Exit,
    /// The node does not start or does not serve until an operator helps. Without an excuse, this is the finding `no-restart`
    /// or `no-recovery`.
    Outage,
    /// The node's copy differs from the others. Without an excuse, this is the finding `diverged`.
    Divergence,
}

/// An entry of `excuses`: a failure that the system's maintainers document as intended, such as a server that ends when it loses its
/// session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Documented, DocumentedFields)]
#[serde(deny_unknown_fields)]
pub struct Excuse {
    /// `exit`, `outage` (the node needs an operator) or `divergence`.
    pub covers: Excused,
    /// The kinds of fault that can cause it, or `*` for any. The fault must have been verified, and an exit must come during it or
    /// within the recovery time after it. Faults of files and limits count only on the same node, unless the list also has another kind
    /// or `@any`. Default: it needs no fault.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<String>,
    /// A regular expression for one of the node's last log lines, or for the answer of its health check. The line must not be older
    /// than the fault, and an exit must follow it soon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub says: Option<String>,
    /// Why the failure is correct, as a clause: `a NameNode ends when it cannot reach a majority of its journal nodes`.
    pub why: String,
}

impl Excuse {
    /// The entry of [`after`](Self::after) which says that a fault on one node can cause the failure on another.
    pub const ANY_NODE: &str = "@any";

    /// Returns an excuse without conditions.
    pub fn new(covers: Excused, why: impl Into<String>) -> Self {
        Self {
            covers,
            after: Vec::new(),
            says: None,
            why: why.into(),
        }
    }

    /// Limits the excuse to runs with one of these kinds of fault.
    #[must_use]
    pub fn after(mut self, faults: &[&str]) -> Self {
        self.after.extend(faults.iter().map(|&kind| kind.into()));
        self
    }

    /// Lets a fault on one node excuse the failure on another.
    #[must_use]
    pub fn on_any_node(self) -> Self {
        self.after(&[Self::ANY_NODE])
    }

    /// Limits the excuse to nodes whose last words match a regular expression.
    #[must_use]
    pub fn saying(mut self, pattern: impl Into<String>) -> Self {
        self.says = Some(pattern.into());
        self
    }
}

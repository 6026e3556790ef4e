//! A fault that stops processes with SIGSTOP, and resumes them with SIGCONT. To its peers, a paused node looks dead. When the
//! node resumes, it continues as if no time had passed, and may rely on leases that have long expired.

use serde::{Deserialize, Serialize};

use super::{
    choice,
    process::{self, ProcessAction},
};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Fault, Plan, Skip, View},
};

/// A fault that pauses processes and later resumes them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pause {
    /// The ways to choose the affected nodes. Each injection uses one entry of the list. By default, the entries are a random node
    /// and, if the system has one, the leader.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
}

const ACTION: ProcessAction = ProcessAction {
    kind: Kind::Pause,
    words: "SIGSTOP",
    apply: |processes, node| processes.pause(node),
    undo: |processes, node| processes.resume(node),
    state: "paused",
};

impl Fault for Pause {
    fn about(&self) -> About {
        About {
            does: "stops the processes of a node with SIGSTOP, and resumes them later",
            needs: "processes that schism started, on the nodes",
            verified: "the process is stopped, and so is any process that accepts connections on the client port",
            healed: "the process gets SIGCONT, and runs again",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        process::plan(&ACTION, &self.at, view, seed)
    }
}

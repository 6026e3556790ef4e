//! Kills processes with SIGKILL, and starts them again with their data. A kill loses only the data that is still in the
//! memory of the process. Data in the operating system's page cache survives a kill, although a power failure would lose it.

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

/// A fault that kills processes and starts them again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Kill {
    /// The possible targets. Each injection chooses one of them. By default, it chooses between a random node and the
    /// leader (if the system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
}

const ACTION: ProcessAction = ProcessAction {
    kind: Kind::Kill,
    words: "kill -9",
    apply: |processes, node| processes.kill(node),
    undo: |processes, node| processes.start(node),
    state: "gone",
};

impl Fault for Kill {
    fn about(&self) -> About {
        About {
            does: "kills the processes of a node with SIGKILL, and restarts them with their existing data",
            needs: "processes that schism started, on the nodes",
            verified: "the process is gone, and the client port accepts no connections",
            healed: "the process is started again",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let own = process::controlled(view)?.kill_words();
        let words = own.unwrap_or(ACTION.words);
        process::plan(&ProcessAction { words, ..ACTION }, &self.at, view, seed)
    }
}

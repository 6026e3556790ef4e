//! The fault `terminate`: shuts processes down with SIGTERM, and restarts them with their existing data. Before it exits, a
//! process can clean up, hand over its leadership, or inform its peers.

use control::Node;
use serde::{Deserialize, Serialize};

use super::{choice, process};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Skip, View},
};

/// A fault that ends processes with SIGTERM and starts them again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Terminate {
    /// The possible targets. Each injection chooses one of them. The default targets are a random node and, if the system
    /// has a leader, the leader.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) at: Vec<Aim>,
}

impl Fault for Terminate {
    fn about(&self) -> About {
        About {
            does: "shuts down the processes of a node with SIGTERM, and restarts them with their existing data",
            needs: "processes that schism started, on the nodes",
            verified: "the process is gone, and the client port accepts no connections",
            healed: "the process is started again",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
        let nodes = case.cluster.nodes();
        let deaf = |processes: &dyn control::Processes| {
            nodes.iter().any(|node| processes.terminate(node).is_none())
        };
        if case.system.processes().is_some_and(deaf) {
            case.refuse(
                format!("{} cannot be shut down gracefully", case.system.name()),
                "use kill",
            );
        }
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let processes = process::controlled(view)?;
        let act = |node: &Node| {
            let apply = processes.terminate(node).ok_or_else(|| {
                Skip(format!(
                    "the process of {node} cannot be shut down gracefully"
                ))
            })?;
            Ok(Action {
                node: node.name.clone(),
                apply,
                undo: processes.start(node),
                probe: process::state(processes, node, Expect::Prints("gone".into())),
            })
        };
        let plan = process::each(Kind::Terminate, "SIGTERM", &self.at, view, seed, act)?;
        process::silent(plan, view)
    }
}

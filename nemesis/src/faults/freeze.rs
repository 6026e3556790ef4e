//! Freezes processes, as if their container or virtual machine were suspended. The fault uses the kernel's control groups for this.
//! Unlike SIGSTOP, freezing stops a process and all its descendants at the same moment, and notifies neither these processes nor
//! their parents.

use control::{Command, Node};
use serde::{Deserialize, Serialize};

use super::{
    choice,
    on_node::{line, mark, same_login},
    process,
};
use crate::{
    Case, ExclusiveResource, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Ask, Expect, Fault, Plan, Probe, Skip, View},
};

const APPLY: &str = concat!(
    include_str!("freeze/group.sh"),
    include_str!("freeze/apply.sh")
);
const UNDO: &str = concat!(
    include_str!("freeze/group.sh"),
    include_str!("freeze/undo.sh")
);
const PROBE_SCRIPT: &str = concat!(
    include_str!("freeze/group.sh"),
    include_str!("freeze/look.sh")
);
/// A script that checks whether processes can be frozen, and prints the reason if they cannot.
const POSSIBLE: &str = concat!(include_str!("freeze/group.sh"), "exit 0");

/// A fault that freezes and thaws processes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Freeze {
    /// The possible targets. Each injection chooses one of them. The default targets are a random node and the leader (if
    /// the system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) at: Vec<Aim>,
}

impl Fault for Freeze {
    fn about(&self) -> About {
        About {
            does: "freezes the processes of a node with all their descendants, as if their container were suspended",
            needs: "root, writable control groups on the nodes, and processes that schism started, with pid files",
            verified: "the kernel says that the group is frozen",
            healed: "the processes are thawed and back in their original group",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
        case.pid_files();
        let possible = Command::script(POSSIBLE, ["check"]).root().idempotent();
        let nodes = case.cluster.nodes();
        let answers = case
            .cluster
            .on_each(nodes, |_, remote| remote.exec(&possible));
        for (node, answer) in nodes.iter().zip(answers) {
            let why = match answer {
                Ok(output) if output.success() => continue,
                Ok(output) => output.complaint(),
                Err(error) => error.to_string(),
            };
            case.refuse(format!("{node}: {why}"), "use pause");
        }
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let processes = process::controlled(view)?;
        process::each(
            Kind::Freeze,
            "freeze",
            &self.at,
            view,
            seed,
            |node: &Node| {
                let pid_file = processes
                    .pid_file(node)
                    .ok_or_else(|| Skip(format!("the process of {node} has no pid file")))?;
                let state = processes.state(node);
                same_login(&[&state, &Command::new(["true"]).root()])?;
                let mark = mark(view, node, seed);
                let script = |script: &str, word: &str| {
                    Command::script(script, [&mark, word]).root().idempotent()
                };
                Ok(Action {
                    node: node.name.clone(),
                    apply: script(APPLY, &pid_file),
                    undo: script(UNDO, ""),
                    probe: Probe {
                        ask: Ask::On {
                            node: node.name.clone(),
                            command: script(PROBE_SCRIPT, &line(&state)?),
                        },
                        ..process::state(processes, node, Expect::Prints("frozen".into()))
                    },
                })
            },
        )
        .map(|plan| plan.alone_with(&[ExclusiveResource::Threads]))
    }
}

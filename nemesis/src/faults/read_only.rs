//! Makes data directories read-only, as after a disk error. Each directory is mounted over itself, read-only. Only processes on
//! the affected node see this mount. Creating a file or opening one for writing fails with EROFS. Files that a process already has
//! open for writing stay writable, since the mount only affects paths.

use control::{Command, Node};
use serde::{Deserialize, Serialize};

use super::{
    choice,
    on_node::{chain, effect, mark},
    process,
};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Skip, View},
};

const APPLY: &str = concat!(
    include_str!("read_only/mounts.sh"),
    include_str!("read_only/apply.sh")
);
const UNDO: &str = concat!(
    include_str!("read_only/mounts.sh"),
    include_str!("read_only/undo.sh")
);
const PROBE_SCRIPT: &str = concat!(
    include_str!("read_only/mounts.sh"),
    include_str!("read_only/look.sh")
);

/// A fault that makes data read-only.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadOnly {
    /// The ways to choose the affected nodes. Each injection uses one entry of the list. By default, the entries are a random node
    /// and, if the system has one, the leader.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) at: Vec<Aim>,
}

impl Fault for ReadOnly {
    fn about(&self) -> About {
        About {
            does: "makes the data directories of a node read-only; files that are already open stay writable",
            needs: "root with permission to mount, and a target that says where its data is",
            verified: "the kernel says that nobody can write there",
            healed: "the mount is gone, and root can write there; the process runs",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
        case.data_files();
        case.root();
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let processes = process::controlled(view)?;
        let data = view
            .system
            .data_files()
            .ok_or_else(|| Skip("this target does not say where its data is".into()))?;
        let mut probes = Vec::new();
        let act = |node: &Node| {
            let directories = data.directories(node);
            let script = |script: &str, words: Vec<String>| Command::script(script, words).root();
            let words = [vec![mark(view, node, seed)], directories.clone()].concat();
            let undo = script(UNDO, words[..1].to_vec()).idempotent();
            let (during, after) = ["read-only", "writable"]
                .map(|said| Expect::Prints(said.into()))
                .into();
            probes.push(effect(
                node,
                script(PROBE_SCRIPT, directories).idempotent(),
                during,
                after,
            ));
            Ok(Action {
                node: node.name.clone(),
                apply: script(APPLY, words),
                // Also start the process, because the read-only data may have made it crash.
                undo: chain(&[&undo, &processes.start(node)])?,
                probe: process::state(processes, node, Expect::Anything),
            })
        };
        let plan = process::each(
            Kind::ReadOnly,
            "read-only data on",
            &self.at,
            view,
            seed,
            act,
        )?;
        Ok(Plan { probes, ..plan })
    }
}

//! The disk-full fault: one file takes all the free space of the filesystem that holds a node's data. To protect other programs,
//! the fault refuses to fill the root filesystem. It also refuses any filesystem with more free space than the option `most` allows.

use std::time::Duration;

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

const CHECK: &str = concat!(include_str!("fill/room.sh"), include_str!("fill/check.sh"));
const APPLY: &str = concat!(include_str!("fill/room.sh"), include_str!("fill/apply.sh"));
/// Removes the file that fills the disk. Arguments: `MARK DATA…`. `MARK` is part of the file's name, and `DATA…` are the data
/// directories.
const UNDO: &str = r#"
mark=$1
shift
for data; do rm -f "$data/.schism-fill-$mark" || exit 1; done
"#;
/// Prints the free space, in KiB, for the data directory that has the least. The arguments are the data directories.
const PROBE_SCRIPT: &str = r#"
least=
for data; do
  free=$(($(stat -f -c '%a * %S' "$data") / 1024)) || exit 1
  [ -n "$least" ] && [ "$least" -le "$free" ] || least=$free
done
echo "$least KiB free"
"#;
/// The default of the option `most`, in MiB.
const MOST: u64 = 512;
/// A disk counts as full if at most this many KiB are free.
const NOTHING: i64 = 63;

/// A fault that leaves no free space.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fill {
    /// The possible targets. Each injection chooses one of them. By default, these are a random node and the leader (if the
    /// system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) at: Vec<Aim>,
    /// The maximum space to fill, in MiB. A disk with more free space than this is not filled at all. The default is 512.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) most: Option<u64>,
}

impl Fill {
    fn most(&self) -> u64 {
        self.most.unwrap_or(MOST)
    }
}

impl Fault for Fill {
    fn about(&self) -> About {
        About {
            does: "fills the file system that holds the data of a node",
            needs: "root, and data on a small file system of its own, never the root file system",
            verified: "the file system reports no free space",
            healed: "the file that filled it is gone; the process runs",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
        case.data_files();
        case.root();
        let Some(data) = case.system.data_files() else {
            return;
        };
        let most = self.most().to_string();
        let nodes = case.cluster.nodes();
        let answers = case.cluster.on_each(nodes, |node, remote| {
            let words = [vec![String::new(), most.clone()], data.directories(node)].concat();
            remote.exec(&Command::script(CHECK, words).root().idempotent())
        });
        for (node, answer) in nodes.iter().zip(answers) {
            let why = match answer {
                Ok(output) if output.success() => continue,
                Ok(output) => output.complaint(),
                Err(error) => error.to_string(),
            };
            case.refuse(
                format!("{node}: {why}"),
                "put the data on a small file system of its own, or raise `most`",
            );
        }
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
            let mark = mark(view, node, seed);
            let script = |script: &str, words: &[String]| {
                Command::script(script, [words, &directories].concat()).root()
            };
            let undo = script(UNDO, std::slice::from_ref(&mark)).idempotent();
            probes.push(effect(
                node,
                script(PROBE_SCRIPT, &[]).idempotent(),
                Expect::Between(0, NOTHING),
                Expect::Between(NOTHING + 1, i64::MAX),
            ));
            Ok(Action {
                node: node.name.clone(),
                apply: script(APPLY, &[mark, self.most().to_string()])
                    .deadline(Duration::from_secs(60)),
                // Also start the process, in case the full disk made it crash.
                undo: chain(&[&undo, &processes.start(node)])?,
                probe: process::state(processes, node, Expect::Anything),
            })
        };
        let plan = process::each(Kind::Fill, "fill the disk of", &self.at, view, seed, act)?;
        Ok(Plan { probes, ..plan })
    }
}

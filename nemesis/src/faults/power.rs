//! The fault that cuts the power of a node: all its processes end at once, the contents of memory are lost, and the node boots
//! again with its old disk. The system under test is not restarted on that node until the fault is healed.
//!
//! How the power is cut depends on whether the node belongs to a *lab*, a cluster of namespaces on this machine:
//! - A lab node cuts its own power with `schism node power`, and the lab's supervisor boots the node again. The node's unsynced
//!   data survives, because it is in the page cache of the host, which keeps running. To lose that data too, use the fault
//!   `lose-unsynced`.
//! - For other nodes, the user must set the command that cuts the power, such as `echo b >/proc/sysrq-trigger`. The node runs this
//!   command as root.
//!
//! Normally, a timer on each node heals the faults if schism dies. But a power cut also kills this timer. So if schism dies during
//! this fault, the system under test stays down on the node until somebody runs `schism heal`.

use std::time::Duration;

use control::{Command, Node};
use serde::{Deserialize, Serialize};

use super::{
    choice,
    on_node::{line, mark, same_login},
    process,
};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Ask, Expect, Fault, Plan, Probe, Skip, View},
};

/// Writes an ID of the current boot to the disk. Arguments: `MARK COMMAND`. `MARK` is the name of the fault on the node. `COMMAND`
/// cuts the power, and runs in the background shortly after this script has returned.
const APPLY: &str = r#"
dir=/var/lib/schism-power
mkdir -p "$dir" || exit 1
boot=$(cat /proc/sys/kernel/random/boot_id; sed 's/.*) //' /proc/1/stat | cut -d' ' -f20) || exit 1
echo "$boot" >"$dir/$1" && sync -f "$dir/$1" || exit 1
setsid /bin/sh -c 'sleep 0.3; eval "$1"' schism-power "$2" </dev/null >/dev/null 2>&1 &
"#;
/// Checks whether the node has booted again and the process of the system under test is gone. Arguments: `MARK STATE`. `STATE` is a
/// command that prints the state of that process.
const LOOK: &str = r#"
note=/var/lib/schism-power/$1
state=$(sh -c "$2") || exit 1
boot=$(cat /proc/sys/kernel/random/boot_id; sed 's/.*) //' /proc/1/stat | cut -d' ' -f20) || exit 1
if [ ! -e "$note" ]; then echo "$state"
elif [ "$boot" = "$(cat "$note")" ]; then echo "$state, not booted again"
elif [ "$state" = gone ]; then echo "booted again"
else echo "$state, booted again"
fi
"#;
/// Starts the process if it is down, and removes the boot ID that `APPLY` wrote. Arguments: `MARK START ENDED`. `ENDED` is the
/// status of `START` for a process that ends at once; the script passes it on.
const UNDO: &str = r#"
dir=/var/lib/schism-power
sh -c "$2"
status=$?
[ $status = 0 ] || [ $status = "$3" ] || exit 1
rm -f "$dir/$1"
rmdir "$dir" 2>/dev/null
exit $status
"#;
/// The file with an ID that changes at every boot of a kernel.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// The longest time that a node may take to boot.
const BOOT: Duration = Duration::from_secs(120);

/// A fault that cuts the power of nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Power {
    /// The possible targets. Each injection chooses one of them. By default, these are a random node and the leader (if the
    /// system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
    /// The shell command that reboots a node immediately, without a clean shutdown. It runs as root. Lab nodes need no command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

impl Fault for Power {
    fn about(&self) -> About {
        About {
            does: "cuts the power of a node, and boots it again with the same disk",
            needs: "a lab, or root on the nodes and a `command` that reboots a node at once",
            verified: "the node has booted again, and the process is gone",
            healed: "the process is started, and runs",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
        case.root();
        if self.command.is_some() {
            own_kernel(case);
            return;
        }
        case.helper();
        let nodes = case.cluster.nodes();
        let possible = |node: &Node, remote: &dyn control::Remote| {
            let Some(helper) = case.capabilities.helper.get(&node.name) else {
                return Ok(true);
            };
            let check = Command::new([helper, "node", "power", "check"])
                .root()
                .idempotent();
            remote.exec(&check).map(|output| output.success())
        };
        let answers = case.cluster.on_each(nodes, possible);
        for (node, answer) in nodes.iter().zip(answers) {
            if !matches!(answer, Ok(true)) {
                case.refuse(
                    format!(
                        "{node} is not a lab node, and schism does not know how to cut its power"
                    ),
                    "set a command, for example `power: { command: echo b >/proc/sysrq-trigger }`",
                );
            }
        }
    }
    choice::aims!();
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let processes = process::controlled(view)?;
        process::each(Kind::Power, "power loss of", &self.at, view, seed, |node| {
            let off = match &self.command {
                Some(command) => command.clone(),
                None => line(&Command::new([view.helper(node)?, "node", "power", "off"]))?,
            };
            let (start, state) = (processes.start(node), processes.state(node));
            same_login(&[&start, &Command::new(["true"]).root()])?;
            let mark = mark(view, node, seed);
            let script =
                |script: &str, word: String| Command::script(script, [mark.clone(), word]).root();
            Ok(Action {
                node: node.name.clone(),
                apply: script(APPLY, off),
                undo: Command::script(
                    UNDO,
                    [
                        mark.clone(),
                        line(&start)?,
                        control::ENDED_AT_ONCE.to_string(),
                    ],
                )
                .root()
                .idempotent()
                .deadline(BOOT),
                probe: Probe {
                    ask: Ask::On {
                        node: node.name.clone(),
                        command: script(LOOK, line(&state)?).idempotent(),
                    },
                    ..process::state(processes, node, Expect::Prints("booted again".into()))
                },
            })
        })
    }
    fn wants_leader(&self, _nodes: usize, has_leader: bool, seed: u64) -> bool {
        process::wants_leader(&self.at, has_leader, seed)
    }
}

/// Refuses nodes that run on the same kernel as schism. They are this machine itself, or containers on it, and the fault would
/// restart the whole machine.
fn own_kernel(case: &mut Case<'_>) {
    let ours = std::fs::read_to_string(BOOT_ID).unwrap_or_default();
    let look = Command::new(["cat", BOOT_ID]).idempotent();
    let nodes = case.cluster.nodes();
    let answers = case.cluster.on_each(nodes, |_, remote| remote.exec(&look));
    for (node, answer) in nodes.iter().zip(answers) {
        let why = match answer {
            Ok(output) if !output.success() => output.complaint(),
            Ok(output) if output.text() == ours.trim() => {
                "it runs on this machine's kernel, so this whole machine would go down with it"
                    .into()
            }
            Ok(_) => continue,
            Err(error) => error.to_string(),
        };
        case.refuse(
            format!("{node}: {why}"),
            "use kill, or nodes that are separate machines",
        );
    }
}

//! The fault that cuts the power of a node: all its processes end at once, the contents of memory are lost, and the node boots
//! again with its old disk. The system under test is not restarted on that node until the fault is healed.
//!
//! How the power is cut depends on whether the node belongs to a *lab*, a cluster of namespaces on this machine:
//! - A lab node cuts its own power with `schism node power`, and the lab's supervisor boots the node again. The data directories
//!   are on the simulated disk, which ends with the node and loses what was not synced, as with `lose-unsynced`.
//! - For other nodes, the user must set the command that cuts the power, such as `echo b >/proc/sysrq-trigger`. The node runs this
//!   command as root.
//!
//! Normally, a timer on each node heals the faults if schism dies. A power cut also kills this timer, and schism starts a new one when
//! the node is back. So if schism dies while the node is down, the system under test stays down there until somebody runs `schism heal`.

use std::time::Duration;

use control::{Command, Node};
use serde::{Deserialize, Serialize};

use super::{
    choice,
    on_node::{chain, line, mark, same_login},
    process,
};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Ask, Expect, Fault, NO_EFFECT, Plan, Probe, Skip, View},
};

/// The beginning of all scripts. `$1` is the name of the fault on the node. The note has the ID of the boot in which the fault began.
const NOTE: &str = r#"
dir=/var/lib/schism-power
note=$dir/$1
boot=$(cat /proc/sys/kernel/random/boot_id; sed 's/.*) //' /proc/1/stat | cut -d' ' -f20) || exit 1
read -r up _ </proc/uptime
up=${up%.*}
"#;
/// Writes the note. The command `$2` cuts the power, and runs in the background shortly after this script has returned.
const APPLY: &str = r#"
mkdir -p "$dir" && echo "$up" >"$note.at" && echo "$boot" >"$note" && sync -f "$note" || exit 1
setsid /bin/sh -c 'sleep 0.3; (eval "$1") >"$0.said" 2>&1 || echo "exit status $?" >"$0.failed"' "$note" "$2" </dev/null >/dev/null 2>&1 &
"#;
/// Checks whether the node has booted again and the process of the system under test is gone. The command `$2` prints the state of that
/// process. Exits with `$3` if the power will not fail.
const PROBE_SCRIPT: &str = r#"
state=$(sh -c "$2") || exit 1
if [ ! -e "$note" ]; then echo "$state"
elif [ "$boot" != "$(cat "$note")" ]; then [ "$state" = gone ] && echo "booted again" || echo "$state, booted again"
elif [ -s "$note.failed" ]; then echo "the command failed with $(cat "$note.failed"): $(tail -n 1 "$note.said")" >&2; exit "$3"
else echo "$state, not booted again"
fi
"#;
/// Starts the process with the command `$2` if it is down, and removes the note. `$3` is the status for a process that ends at once; the
/// script passes it on. `$4` is a command that restores what the node has lost in its reboot, if there is one.
const UNDO: &str = r#"
if [ "$boot" = "$(cat "$note" 2>/dev/null)" ] && [ ! -s "$note.failed" ] && [ $((up - $(cat "$note.at"))) -lt 20 ]; then
    echo "the power has not failed yet" >&2
    exit 1
fi
sh -c "$4" >/dev/null || exit 1
sh -c "$2"
status=$?
[ $status = 0 ] || [ $status = "$3" ] || exit 1
rm -f "$note" "$note".*
rmdir "$dir" 2>/dev/null
exit $status
"#;
/// The file with an ID that changes at every boot of a kernel.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// The time limit of the undo in the undo log. A run allows the time in [`control::Cluster::boots_within`] instead.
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
    pub(crate) at: Vec<Aim>,
    /// The shell command that reboots a node immediately, without a clean shutdown. It runs as root. Lab nodes need no command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) command: Option<String>,
}

impl Fault for Power {
    fn about(&self) -> About {
        About {
            does: "cuts the power of a node, which loses what it had not synced, and boots it again",
            needs: "a lab with /dev/fuse and a target that says where its data is, or root on the nodes and a `command` that reboots a node at once",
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
        case.fuse();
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
    choice::aims!(of processes);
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
            let script = |script: &str, words: &[&str]| {
                Command::script(&format!("{NOTE}{script}"), [&[&*mark], words].concat()).root()
            };
            let (ended, no_effect) = (control::ENDED_AT_ONCE.to_string(), NO_EFFECT.to_string());
            Ok(Action {
                node: node.name.clone(),
                apply: script(APPLY, &[&off]),
                undo: script(UNDO, &[&line(&start)?, &ended])
                    .idempotent()
                    .deadline(BOOT),
                probe: Probe {
                    ask: Ask::On {
                        node: node.name.clone(),
                        command: script(PROBE_SCRIPT, &[&line(&state)?, &no_effect]).idempotent(),
                    },
                    ..process::state(processes, node, Expect::Prints("booted again".into()))
                },
            })
        })
    }
}

/// Makes a power cut run a line of the shell just before the power fails.
pub(super) fn precede(apply: &mut Command, line: &str) {
    if let Some(off) = apply.argv.last_mut() {
        *off = format!("{line} && {off}");
    }
}

/// Returns the undo of a power cut that also runs `restore` once the node is back, before it starts the process.
pub(crate) fn restoring(undo: &Command, restore: &[Command]) -> Result<Command, Skip> {
    let mut undo = undo.clone();
    undo.argv.push(line(&chain(&Vec::from_iter(restore))?)?);
    Ok(undo)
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

impl crate::Faults {
    /// Returns whether one of the faults is a power loss that needs a disk of ours to lose what was not synced. A machine that a command
    /// reboots has a real one.
    pub fn lose_unsynced_data(&self) -> bool {
        self.0.iter().any(|track| match &track.fault {
            crate::FaultSpec::Power(power) => power.command.is_none(),
            other => other.kind() == Kind::LoseUnsynced,
        })
    }
}

//! Restarts nodes one after the other, as for an upgrade. Each node is stopped gracefully and started again, with a pause before
//! the next node. Operators do this regularly, so a system must survive it.

use std::time::Duration;

use control::{Command, ENDED_AT_ONCE, Node, Processes};
use files::duration::Time;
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

/// Waits for the node's turn, restarts the process there, and records its old process ID. Arguments:
/// `MARK WAIT DOWN PID_FILE STOP START MEANWHILE`. `MARK` identifies the fault, and names the file that records the ID. `WAIT` is the number
/// of seconds until the node's turn, and `DOWN` is the number of seconds for which the process stays down. `STOP`, `START` and
/// `MEANWHILE`, which runs between them, are shell commands.
const RESTART: &str = r#"
dir=/run/schism/restarts
sleep "$2"
before=$(cat "$4") || { echo "there is no process to restart" >&2; exit 1; }
sh -c "$5" || exit 1
sh -c "$7" || exit 1
sleep "$3"
sh -c "$6" || exit 1
mkdir -p "$dir" && echo "$before" >"$dir/$1"
"#;
/// Prints `restarted` if the process is running and its process ID differs from the recorded one. If no ID is recorded, prints
/// the state of the process. Arguments: `MARK PID_FILE STATE`. `STATE` is the shell command that prints this state.
const PROBE_SCRIPT: &str = r#"
dir=/run/schism/restarts
state=$(sh -c "$3") || exit 1
[ -e "$dir/$1" ] || { echo "$state"; exit 0; }
now=$(cat "$2" 2>/dev/null)
if [ "$state" = running ] && [ "$now" != "$(cat "$dir/$1")" ]; then echo restarted; else echo "$state, not restarted"; fi
"#;
/// Starts the process if it is down, and removes the recorded process ID. Arguments: `MARK START ENDED`. `ENDED` is the
/// status of `START` for a process that ends at once; the script passes it on.
const UNDO: &str = r#"
dir=/run/schism/restarts
sh -c "$2"
status=$?
[ $status = 0 ] || [ $status = "$3" ] || exit 1
rm -f "$dir/$1"
rmdir "$dir" /run/schism 2>/dev/null
exit $status
"#;

/// A fault that restarts nodes one after the other.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RollingRestart {
    /// The choices of which nodes to restart, such as one node or a minority. Each injection picks one entry of the list. If the
    /// list is empty, all nodes are restarted.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) at: Vec<Aim>,
    /// The time from the beginning of one node's restart to the beginning of the next node's restart. The default is three seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) gap: Option<Time>,
    /// The time that each node is down. The default is half a second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) down: Option<Time>,
}

impl RollingRestart {
    fn at(&self) -> &[Aim] {
        if self.at.is_empty() {
            &[Aim::All]
        } else {
            &self.at
        }
    }
}

impl Fault for RollingRestart {
    fn about(&self) -> About {
        About {
            does: "restarts nodes one after the other, as for an upgrade",
            needs: "root, and processes that schism started, with pid files, on the nodes",
            verified: "each node runs a new process",
            healed: "processes that are down are started again",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(self.at());
        case.pid_files();
    }
    choice::aims!();
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let processes = process::controlled(view)?;
        let gap = self.gap.map_or(Duration::from_secs(3), |time| time.0);
        let down = self.down.map_or(Duration::from_millis(500), |time| time.0);
        let mut turn = 0;
        let act = |node: &Node| {
            let wait = gap * turn;
            turn += 1;
            let restart = Restart {
                wait,
                down,
                meanwhile: None,
            };
            restart.action(view, processes, node, seed)
        };
        process::each(Kind::RollingRestart, "restart", self.at(), view, seed, act)
    }
    fn wants_leader(&self, _nodes: usize, has_leader: bool, seed: u64) -> bool {
        process::wants_leader(self.at(), has_leader, seed)
    }
}

/// The restart of one node.
pub(super) struct Restart {
    /// The time until the node's turn.
    pub(super) wait: Duration,
    /// The time for which the process stays down.
    pub(super) down: Duration,
    /// A command to run while the process is down.
    pub(super) meanwhile: Option<Command>,
}

impl Restart {
    pub(super) fn action(
        self,
        view: &View<'_>,
        processes: &dyn Processes,
        node: &Node,
        seed: u64,
    ) -> Result<Action, Skip> {
        let Self {
            wait,
            down,
            meanwhile,
        } = self;
        let pid_file = processes
            .pid_file(node)
            .ok_or_else(|| Skip(format!("the process of {node} has no pid file")))?;
        let stop = processes
            .terminate(node)
            .unwrap_or_else(|| processes.kill(node));
        let (start, state) = (processes.start(node), processes.state(node));
        let root = same_login(&[&stop, &start, &state])?;
        let mark = mark(view, node, seed);
        let script = |script: &str, args: Vec<String>| Command {
            root,
            ..Command::script(script, [vec![mark.clone()], args].concat())
        };
        let seconds = |time: Duration| time.as_secs_f64().to_string();
        let lines = [line(&stop)?, line(&start)?, line(&state)?];
        let [stop_line, start_line, state_line] = lines;
        let words = vec![
            seconds(wait),
            seconds(down),
            pid_file.clone(),
            stop_line,
            start_line.clone(),
            meanwhile.as_ref().map_or(Ok(":".to_owned()), line)?,
        ];
        let probe = Probe {
            ask: Ask::On {
                node: node.name.clone(),
                command: script(PROBE_SCRIPT, vec![pid_file, state_line]).idempotent(),
            },
            ..process::state(processes, node, Expect::Prints("restarted".into()))
        };
        Ok(Action {
            node: node.name.clone(),
            apply: script(RESTART, words).deadline(wait + down + stop.deadline + start.deadline),
            undo: script(UNDO, vec![start_line, ENDED_AT_ONCE.to_string()]).idempotent(),
            probe,
        })
    }
}

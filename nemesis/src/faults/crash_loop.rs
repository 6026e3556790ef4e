//! Makes the processes of a node crash repeatedly. While the fault is in force, a loop on that node kills the processes with
//! SIGKILL and starts them again. So each recovery is interrupted by the next crash, and the other nodes cannot rely on a node
//! that has just returned.

use std::time::Duration;

use control::Command;
use files::duration::Time;
use serde::{Deserialize, Serialize};

use super::{
    choice,
    on_node::{chain, effect, line, mark, none, same_login, some},
    process,
};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Skip, View},
};

const START: &str = concat!(
    include_str!("crash_loop/place.sh"),
    include_str!("crash_loop/start.sh")
);
const STOP: &str = concat!(
    include_str!("crash_loop/place.sh"),
    include_str!("crash_loop/stop.sh")
);
const COUNT: &str = concat!(
    include_str!("crash_loop/place.sh"),
    include_str!("crash_loop/count.sh")
);
/// The time after which the loop ends by itself, even if schism has died.
const LONGEST: Duration = Duration::from_secs(900);

/// A fault that kills and starts processes repeatedly.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CrashLoop {
    /// The ways to select the affected nodes. Each injection uses one of them. The default list has a random node, and the leader
    /// if the system has one.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) at: Vec<Aim>,
    /// The time for which the process runs before it is killed again. The default is two seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) up: Option<Time>,
    /// The time for which the process is down before it is started again. The default is half a second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) down: Option<Time>,
}

impl Fault for CrashLoop {
    fn about(&self) -> About {
        About {
            does: "kills the processes of a node and restarts them, again and again",
            needs: "processes that schism started, on the nodes",
            verified: "a loop on the node has seen the process end repeatedly",
            healed: "the loop has ended; the process is started, and runs",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.processes(&self.at);
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let processes = process::controlled(view)?;
        let tenths = |time: Option<Time>, default: u64| {
            let time = time.map_or(Duration::from_millis(default), |time| time.0);
            time.as_millis().div_ceil(100).max(1)
        };
        let (up, down) = (tenths(self.up, 2000), tenths(self.down, 500));
        let rounds = (LONGEST.as_millis() / 100).div_ceil(up + down);
        let mut probes = Vec::new();
        let act = |node: &control::Node| {
            let (kill, start) = (processes.kill(node), processes.start(node));
            let root = same_login(&[&kill, &start])?;
            let mark = mark(view, node, seed);
            let script = |script: &str, args: &[String]| Command {
                root,
                idempotent: true,
                ..Command::script(script, [std::slice::from_ref(&mark), args].concat())
            };
            let numbers = [down, up, rounds].map(|number| number.to_string());
            let daemon = processes.as_daemon(node);
            let ending = daemon.map_or(Ok(":".to_owned()), |it| line(&it.ending()))?;
            let args = [&[line(&kill)?, line(&start)?][..], &numbers, &[ending]].concat();
            probes.push(effect(node, script(COUNT, &[]), some(), none()));
            Ok(Action {
                node: node.name.clone(),
                apply: script(START, &args),
                undo: chain(&[&script(STOP, &[]), &start])?,
                probe: process::state(processes, node, Expect::Anything),
            })
        };
        let plan = process::each(Kind::CrashLoop, "crash loop", &self.at, view, seed, act)?;
        Ok(Plan { probes, ..plan })
    }
}

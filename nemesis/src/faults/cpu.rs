//! Starves nodes of CPU time, with one busy thread for each CPU. The processes of a starved node are delayed. To other nodes, these
//! delays look like a slow network. To the starved node, they look like jumps in time.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{choice, pressure};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Fault, Plan, Skip, View},
};

/// A fault that uses up processor time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cpu {
    /// The possible targets. Each injection chooses one of them. The default targets are a random node and the leader (if
    /// the system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
    /// The number of threads. The default is the number of processors of the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub threads: Option<u32>,
    /// The nice value of the threads, from -20 to 19. The default is 0. At -20, the system under test gets almost no CPU time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nice: Option<i8>,
}

impl Fault for Cpu {
    fn about(&self) -> About {
        About {
            does: "burns CPU time on a node with one thread per processor",
            needs: "root; nodes that share a machine share its processors, too",
            verified: "the processor time that the threads use, from /proc",
            healed: "the process that burned CPU time is gone",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        pressure::check(case, &self.at);
        if self.nice.is_some_and(|nice| !(-20..=19).contains(&nice)) {
            case.refuse(
                "`nice` must be between -20 and 19",
                "choose a value in this range",
            );
        }
        if self
            .threads
            .is_some_and(|threads| !(1..=1024).contains(&threads))
        {
            case.refuse(
                "`threads` must be between 1 and 1024",
                "choose a value in this range",
            );
        }
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let load = json!({ "cpu": { "threads": self.threads, "nice": self.nice.unwrap_or(0) } });
        pressure::plan(Kind::Cpu, "CPU load on", &self.at, view, seed, |_| {
            Ok(load.clone())
        })
    }
}

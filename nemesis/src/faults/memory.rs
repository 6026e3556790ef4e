//! Puts nodes under memory pressure. A helper process allocates and uses so much memory that the kernel must shrink its caches
//! and swap out idle processes. The helper takes at most the amount that `/proc/meminfo` reports as `MemAvailable`. This amount
//! includes reclaimable caches. If memory runs out anyway, the kernel kills the helper first.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{choice, pressure};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Fault, Plan, Skip, View},
};

/// A fault that takes memory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Memory {
    /// The possible targets. Each injection chooses one of them. By default, these are a random node and the leader (if the
    /// system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
    /// The amount of memory to take, in MiB. The fault takes less if less is available. The default is 1024.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub megabytes: Option<u64>,
}

impl Fault for Memory {
    fn about(&self) -> About {
        About {
            does: "takes the given amount of memory on a node, but never more than is free",
            needs: "root; nodes that share a machine share its memory, too",
            verified: "/proc shows how much of the memory is resident",
            healed: "the process that held the memory is gone",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        pressure::check(case, &self.at);
        if self.megabytes == Some(0) {
            case.refuse("`megabytes` is 0", "set it to 1 or more");
        }
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let load = json!({ "memory": { "megabytes": self.megabytes.unwrap_or(1024) } });
        pressure::plan(
            Kind::Memory,
            "memory pressure on",
            &self.at,
            view,
            seed,
            |_| Ok(load.clone()),
        )
    }
}

//! Prevents processes from opening more files. prlimit(2) lowers each process's limit on open files to the number of files that
//! it has open. So the next attempt to open a file, open a connection or accept a client fails with EMFILE. If a process closes
//! files, its limit is lowered again. The effect is like that of a file descriptor leak, but no other program is affected.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{choice, pressure, process};
use crate::{
    Case, ExclusiveResource, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Fault, Plan, Skip, View},
};

/// A fault that lowers the limit on open files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Descriptors {
    /// The possible targets. Each injection chooses one of them. By default, these are a random node and the leader (if the
    /// system has one).
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
    /// The number of additional files that the process may open. Closing files does not let it open more. The default is zero.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spare: Option<u64>,
}

impl Fault for Descriptors {
    fn about(&self) -> About {
        About {
            does: "prevents the processes of a node from opening more files or connections",
            needs: "root, and processes that schism started, with pid files, on the nodes",
            verified: "the limit of the processes, from /proc",
            healed: "the limit is what it was before",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        pressure::check(case, &self.at);
        case.processes(&[]);
        case.pid_files();
    }
    choice::aims!(of processes);
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let processes = process::controlled(view)?;
        let spare = self.spare.unwrap_or(0);
        pressure::plan(
            Kind::Descriptors,
            "no more open files for",
            &self.at,
            view,
            seed,
            |node| {
                let pid_file = processes
                    .pid_file(node)
                    .ok_or_else(|| Skip(format!("the process of {node} has no pid file")))?;
                Ok(json!({ "limit": { "pid_file": pid_file, "spare": spare } }))
            },
        )
        .map(|plan| plan.alone_with(&[ExclusiveResource::OpenFiles]))
    }
}

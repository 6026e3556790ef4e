//! The description of a run: its workload, target, faults, seed and times. The history does not contain these facts.
//! The program writes them to `meta.json`.

use chrono::{DateTime, Utc};
use history::Nanos;
use serde::{Deserialize, Serialize};

/// The description of a run: what was run, against which system, how and when. A field is empty if its value is not
/// known, for example because the history came from a file.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunMeta {
    /// The format of the run's folder.
    pub schema: u32,
    /// The id of the run, such as `20261121T024512Z-k3f9`.
    pub run: String,
    /// The name of the workload, such as `register`.
    pub workload: String,
    /// The kinds of fault that were asked for, such as `["partition", "kill"]`.
    pub faults: Vec<String>,
    /// The name of the target, such as `etcd`.
    pub target: String,
    /// The version of the target, as the target reports it.
    pub target_version: Option<String>,
    /// The names of the nodes.
    pub nodes: Vec<String>,
    /// The number of objects that the workload used.
    pub keys: Option<u64>,
    /// The property that the target is expected to have, such as `linearizable`.
    pub expectation: String,
    /// The seed of all random decisions of the run, such as `0x5eed1a7c`.
    pub seed: Option<String>,
    /// The wall clock time at which the run started.
    pub started: Option<DateTime<Utc>>,
    /// The wall clock time of the control node (the machine on which schism runs) when the run's own clock was at zero. The
    /// times of calls, faults and findings count from this moment.
    pub zero: Option<DateTime<Utc>>,
    /// The time from the start of the run to its end.
    pub duration: Nanos,
    /// The command line that started the run, beginning with the program's name. For a history from a file, it is the command
    /// that judges the file.
    pub argv: Vec<String>,
    /// The result of merging all defaults, files and flags, as YAML. A comment gives the origin of each value.
    pub config: String,
    /// Whether the run was stopped before its end.
    pub interrupted: bool,
    /// Whether the history came from a file. If so, the field `run` names the file. Schism cannot vouch for the clock and
    /// the connections that were used to record an imported history, and knows only the faults that the file records.
    pub imported: bool,
    /// The facts that a reader must know before blaming the target, such as
    /// `reads are serializable, which etcd documents as possibly stale`.
    pub caveats: Vec<String>,
    /// The nodes on which the target had exited by itself. A node is listed if the target was still down there after all
    /// faults had been undone.
    pub ended: Vec<String>,
    /// The name of the control node.
    pub host: String,
    /// The kernel of the control node.
    pub kernel: String,
    /// The version of schism.
    pub schism: String,
    /// The times at which the phases of the run began and ended.
    pub phases: Phases,
    /// All workloads of the run, in the user's order. `workload` and `expectation` are those of the one that is being judged.
    pub workloads: Vec<WorkloadMeta>,
    /// The target with its variant, such as `embedded-primary`. A known bug of one setup says nothing about another.
    pub setup: String,
    /// The kind of story, if the schedule is one.
    pub story: Option<StoryKind>,
    /// Whether a power failure keeps the writes that are older than `run.write_back`.
    pub keeps_old_writes: bool,
}

/// One workload of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WorkloadMeta {
    /// Its name.
    pub name: String,
    /// The property that the target is expected to have in it.
    pub expectation: String,
    /// The folder with its history, within that of the run. Empty if it is the run's own.
    pub folder: String,
    /// Whether its clients call steadily, while the schedule steers those of another workload.
    pub is_beside: bool,
    /// The path of the user's checker, as it was when the run began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checker: Option<String>,
}

/// How a story moves from step to step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StoryKind {
    /// The cluster settles after each step.
    Quiet,
    /// Nothing settles between the steps of an episode.
    Episodes,
}

impl RunMeta {
    /// Returns the name of the case, such as `register × partition+kill × etcd`. For an imported history, parts that are not
    /// known are left out.
    pub fn case(&self) -> String {
        self.case_with(&self.faults)
    }

    /// Returns the name of the case, with these kinds of fault in it.
    pub(crate) fn case_with(&self, faults: &[String]) -> String {
        let faults = match faults {
            [] if self.imported || self.workload.is_empty() => String::new(),
            _ => joined(faults),
        };
        let parts: Vec<&str> = [self.workload.as_str(), &faults, &self.target]
            .into_iter()
            .filter(|part| !part.is_empty())
            .collect();
        match parts.as_slice() {
            [] => "history".to_owned(),
            parts => parts.join(" × "),
        }
    }

    /// Returns the command that judges this run or file again, or `None` if the field `run` is empty.
    pub fn judging(&self) -> Option<String> {
        match (self.run.as_str(), self.imported, self.argv.as_slice()) {
            ("", ..) => None,
            (_, true, [_, args @ ..]) => {
                let args = args.iter().map(String::as_str);
                shlex::try_join(std::iter::once("schism").chain(args)).ok()
            }
            (run, ..) => Some(crate::command::schism(format!("check {run}"))),
        }
    }

    /// Returns the command that shows one finding of this run or file, or `None` if the field `run` is empty.
    pub fn showing(&self, finding: usize) -> Option<String> {
        match self.imported {
            true => Some(format!("{} --finding {finding}", self.judging()?)),
            false if self.run.is_empty() => None,
            false => Some(crate::command::schism(format!(
                "show {}/{finding}",
                self.run
            ))),
        }
    }
}

/// Returns kinds of fault as `partition+kill`, or `none`.
pub(crate) fn joined(faults: &[String]) -> String {
    match faults {
        [] => "none".to_owned(),
        faults => faults.join("+"),
    }
}

/// A part of a run, between two times.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Window {
    /// The time at which the part begins.
    pub from: Nanos,
    /// The time at which the part ends.
    pub until: Nanos,
}

/// The times at which the phases of a run began and ended. A phase is `None` if the run never reached it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Phases {
    /// The phase in which clients make calls, while faults are applied and undone.
    pub workload: Option<Window>,
    /// The phase in which every fault is undone and the cluster recovers.
    pub heal: Option<Window>,
    /// The phase in which every object is read once more.
    pub final_reads: Option<Window>,
}

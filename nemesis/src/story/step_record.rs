//! The record of a step.

use history::{Nanos, fault::FaultId};
use serde::{Deserialize, Serialize};

use super::Step;

/// A step that was carried out: a line of `story.jsonl`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StepRecord {
    /// The time at which it began.
    pub at: Nanos,
    /// The step, with the real name of its node.
    pub step: Step,
    /// The fault that it has injected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault: Option<FaultId>,
    /// The calls that it has made, in words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<String>,
    /// The leader, if the step is of an episode, and the system has named one during it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// The group that it leads, if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
}

impl StepRecord {
    /// The name of the file.
    pub const FILE: &str = "story.jsonl";

    pub(super) fn of(at: Nanos, step: Step) -> Self {
        Self {
            at,
            step,
            fault: None,
            calls: Vec::new(),
            leader: None,
            group: None,
        }
    }
}

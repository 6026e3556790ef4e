//! The record of a step, and the narrow interface to a quiet story that other programs use. A [`Director`] does the work.

use history::{Nanos, fault::FaultId};
use serde::{Deserialize, Serialize};

use super::{Director, Step, Story};
use crate::{Coverage, Faults, Injector, Progress};

/// The number of writes that a teller has seen.
const NO_WRITES: fn() -> u64 = || 0;

/// A step that was carried out: a line of `story.jsonl`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Told {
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

impl Told {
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

/// A quiet story in progress. Calls, and the waits between the steps, are the work of its caller.
pub struct Teller<'a>(Director<'a, fn() -> u64>);

impl<'a> Teller<'a> {
    /// Begins a story. Fails with a message for the user if it cannot be told on these nodes.
    pub fn new(
        injector: &'a Injector,
        story: &Story,
        faults: &'a Faults,
        seed: u64,
    ) -> Result<Self, String> {
        if !story.cues().is_empty() {
            return Err("only a `Director` can wait for a moment".to_owned());
        }
        let (means, what) = ((injector, None, None), (story, faults, seed));
        Director::open(means, what, true, (&|| false, &NO_WRITES)).map(Self)
    }

    /// Returns what becomes of the written steps.
    #[doc(hidden)]
    pub fn progress(&self) -> &Progress {
        self.0.progress()
    }

    /// Returns the next step, or `None` at the end. `skipped` gets the written steps that make no sense at their place.
    pub fn step(&mut self, skipped: &dyn Fn(&Step)) -> Option<Step> {
        self.0.next_step(true, skipped)
    }

    /// Returns the positions of the nodes that have left their group.
    #[doc(hidden)]
    pub fn removed(&self) -> Vec<usize> {
        self.0.removed()
    }

    /// Carries out a step, except for its calls. Returns `None` if it has changed nothing, and an error if the state of a node is in
    /// doubt.
    pub fn act(&mut self, step: Step) -> Result<Option<Told>, String> {
        let acted = self.0.take(step)?;
        while self.0.quiet.iter().any(|it| !it.implied.is_empty())
            && let Some(implied) = self.0.step(true)
        {
            self.0.take(implied)?;
        }
        Ok(acted.is_recorded.then_some(acted.told))
    }

    /// Returns the positions of the nodes that run and are connected.
    pub fn present(&self) -> Vec<usize> {
        self.0.present()
    }

    /// Returns the positions of the nodes that are cut off.
    pub fn cut_off(&self) -> Vec<usize> {
        self.0.cut_off()
    }

    /// Returns whether the nodes that are present are a majority.
    pub fn has_majority(&self) -> bool {
        self.0.has_majority()
    }

    /// Returns the sequences of steps that were drawn.
    pub fn coverage(&self) -> Coverage {
        self.0.coverage().unwrap_or_default()
    }
}

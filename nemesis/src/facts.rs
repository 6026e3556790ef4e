//! What an injection was, for programs. Its description is for people, and may be reworded.

use std::collections::BTreeSet;

use history::fault::{FaultEvent, FaultStep};
use serde::{Deserialize, Serialize};

use crate::{Cue, FaultSpec, Survive, Trouble};

/// The beginning of the line with the facts, in the detail of an injection. A [`FaultEvent`] has no field for them.
const MARK: &str = "= ";
/// The beginning of a line with which a node names a moment whose effect a power failure took.
pub(crate) const TOOK: &str = "schism took: ";

/// The variety of a fault, where it fell, and what it took.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Facts {
    /// How the disk failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trouble: Option<Trouble>,
    /// The chores, in the order of their nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub chores: Vec<String>,
    /// Whether a power failure tore a write.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub torn: bool,
    /// Whether the nodes of a power failure sent nothing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub silent: bool,
    /// Whether a chore got no answer in time. It may still take effect.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub timed_out: bool,
    /// The moment at which it struck.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moment: Option<String>,
    /// The moments whose effect a power failure took.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub takes: BTreeSet<String>,
}

impl Facts {
    /// Returns what is known of a fault before it is planned. The chores are those that it may choose from.
    pub fn foreseen(spec: &FaultSpec, seed: u64, cue: Option<&Cue>) -> Self {
        let mut facts = Self {
            moment: cue.map(Cue::moment),
            ..Self::default()
        };
        match spec {
            FaultSpec::Disk(it) => facts.trouble = Some(it.drawn(seed).0),
            FaultSpec::LoseUnsynced(it) => facts.torn = it.drawn(seed).0 == Survive::Torn,
            FaultSpec::Maintenance(it) => facts.chores.clone_from(&it.chore),
            _ => {}
        }
        facts
    }

    /// Reads the facts of an injection. Releases up to 0.3.0 recorded none.
    pub fn of(event: &FaultEvent) -> Option<Self> {
        let mut lines = event
            .detail
            .lines()
            .filter(|_| event.step == FaultStep::Inject);
        serde_json::from_str(lines.next_back()?.strip_prefix(MARK)?).ok()
    }

    /// Returns the last line for the detail of an injection.
    pub fn line(&self) -> String {
        format!("{MARK}{}", serde_json::json!(self))
    }
}

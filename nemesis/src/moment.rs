//! Describes the moment that a fault waits for. A *moment* is something that a node does, named without numbers: a kind of
//! operation on a kind of file (`rename snap/#.tmp`), or a kind of log line (`log saved snapshot`).

use std::fmt;

use files::duration::Time;
use history::fault::Facts;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::{FaultSpec, Trouble};

/// The place that stands for the node on which the moment came, as in `partition@there`.
pub(crate) const THERE: &str = "there";
/// The end of the text of a moment that came while its process was starting.
const WHILE_STARTING: &str = " while starting";

/// The value of `on` in a script line that waits for a moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Cue {
    /// The file, as a shape or a glob, relative to the data directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) file: Option<String>,
    /// The operation on the file. The default is any change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) op: Option<FileOp>,
    /// A part of a log line, or of its shape.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) log: Option<String>,
    /// How many times the moment must come on one node. The default is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) nth: Option<u64>,
    /// The phase that the process must be in. The default is either.
    #[serde(rename = "while", skip_serializing_if = "Option::is_none")]
    pub(crate) phase: Option<Phase>,
    /// The nodes to watch: `leader`, or names joined by `+`. The default is all nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) node: Option<String>,
    /// Whether only this operation waits for the fault, while the other changes to the disk go on.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) alone: bool,
    /// The longest wait. The default is until the end of the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) within: Option<Time>,
    /// Whether the fault strikes at the end of that wait, if the moment has not come. A fix may remove the very operation.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) anyway: bool,
}

/// A kind of change to the files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FileOp {
    Create,
    FirstWrite,
    Write,
    Sync,
    Rename,
    Remove,
    Truncate,
}

/// A part of the life of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Phase {
    Starting,
    Serving,
}

impl Cue {
    /// Returns the cue for the text of a moment, or `None` if the text is not one.
    pub(crate) fn of(moment: &str) -> Option<Self> {
        let (verb, rest) = moment.split_once(' ')?;
        if verb == "log" {
            return Some(Self {
                log: Some(rest.to_owned()),
                ..Self::default()
            });
        }
        let starting = rest.strip_suffix(WHILE_STARTING);
        Some(Self {
            file: Some(starting.unwrap_or(rest).to_owned()),
            op: Some(serde_json::from_value(verb.into()).ok()?),
            phase: starting.map(|_| Phase::Starting),
            ..Self::default()
        })
    }

    /// Returns the longest time for which the fault waits.
    pub fn within(&self) -> Option<Time> {
        self.within
    }

    /// Returns the same cue for a fault that strikes even if its wait is in vain.
    pub fn anyway(&self) -> &'static Self {
        Self {
            anyway: self.within.is_some(),
            ..self.clone()
        }
        .kept()
    }

    /// Returns the moment as text, as [`Coverage`](crate::Coverage) names it.
    pub fn moment(&self) -> String {
        let Some(file) = &self.file else {
            return format!("log {}", self.log.as_deref().unwrap_or_default());
        };
        let op = serde_json::json!(self.op);
        let phase = match self.phase {
            Some(Phase::Starting) => WHILE_STARTING,
            Some(Phase::Serving) | None => "",
        };
        format!("{} {file}{phase}", op.as_str().unwrap_or("change"))
    }

    /// Checks that the keys fit together.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        match (&self.file, &self.log) {
            (Some(_), Some(_)) | (None, None) => Err("a trigger point has either `file` or `log`"),
            (Some(text), _) | (_, Some(text)) if text.is_empty() => {
                Err("`file` and `log` cannot be empty")
            }
            (None, _) if self.op.is_some() || self.phase.is_some() || self.alone => {
                Err("`op`, `while` and `alone` can only be used with `file`")
            }
            _ if self.anyway && self.within.is_none() => Err("`anyway` needs `within`"),
            _ if self.nth == Some(0) => Err("`nth` counts from 1"),
            _ => Ok(()),
        }
    }

    /// Returns an equal cue that lives as long as the program, so that a [`Trigger`](crate::Trigger) can be copied. Each distinct
    /// cue is stored once.
    pub(crate) fn kept(self) -> &'static Self {
        static KEPT: Mutex<Vec<&'static Cue>> = Mutex::new(Vec::new());
        let mut kept = KEPT.lock();
        if let Some(known) = kept.iter().find(|known| ***known == self) {
            return known;
        }
        let new = Box::leak(Box::new(self));
        kept.push(new);
        new
    }
}

impl fmt::Display for Cue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.nth {
            None | Some(1) => write!(f, "“{}”", self.moment()),
            Some(nth) => write!(f, "“{}” number {nth}", self.moment()),
        }
    }
}

impl FaultSpec {
    /// Returns what is known of a fault before it is planned. The chores are those that it may choose from.
    pub fn facts(&self, seed: u64, cue: Option<&Cue>) -> Facts {
        let mut facts = Facts {
            moment: cue.map(Cue::moment),
            ..Facts::default()
        };
        match self {
            Self::Disk(it) => facts.trouble = Some(it.drawn(seed).0),
            Self::LoseUnsynced(it) => facts.torn = it.drawn(seed).0 == crate::Survive::Torn,
            Self::Maintenance(it) => facts.chores.clone_from(&it.chore),
            _ => {}
        }
        facts
    }

    /// Returns the possible targets, as users write them.
    pub fn aims(&self) -> Vec<String> {
        let places = self.fault().places();
        places
            .split(" or ")
            .filter(|at| !at.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// Returns the target that the fault draws from its own list. That is the first random choice of every plan.
    pub(crate) fn aim_for(&self, seed: u64) -> Option<String> {
        use rand::{SeedableRng as _, seq::IndexedRandom as _};
        self.aims()
            .choose(&mut rand_pcg::Pcg64::seed_from_u64(seed))
            .cloned()
    }

    /// Returns this fault with other targets. A fault that takes no targets stays as it is.
    pub(crate) fn aimed(&self, places: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut written = serde_json::json!(self);
        if let Some(options) = written[self.kind().word()].as_object_mut() {
            options.remove("at");
        }
        let mut fault: Self = serde_json::from_value(written).unwrap_or_else(|_| self.clone());
        for at in places {
            fault.fault_mut().aim(at.as_ref());
        }
        fault
    }

    /// Returns this fault with the target `from` replaced by `to`.
    pub(crate) fn moved(&self, from: &str, to: &str) -> Self {
        let aims = self.aims();
        match aims.iter().any(|at| at == from) {
            true => self.aimed(aims.iter().map(|at| if at == from { to } else { at })),
            false => self.clone(),
        }
    }

    /// Returns whether the disk can stay stopped at a moment until this fault is applied. Other faults need the process or the
    /// disk to answer.
    pub(crate) fn strikes_held_disk(&self) -> bool {
        match self {
            Self::Kill(_) | Self::LoseUnsynced(_) | Self::Partition(_) => true,
            Self::Disk(disk) => {
                !disk.how.is_empty()
                    && disk
                        .how
                        .iter()
                        .all(|how| matches!(how, Trouble::OneError | Trouble::Stall))
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Kind, TrackSpec};

    #[test]
    fn the_text_of_a_moment_reads_back() {
        for text in [
            "first-write a b/#.log",
            "rename snap/#.tmp while starting",
            "log lost leader",
        ] {
            assert_eq!(Cue::of(text).unwrap().moment(), text);
        }
        assert_eq!(Cue::of("dance all night"), None);
    }

    #[test]
    fn every_fault_that_takes_targets_can_be_moved() {
        for kind in Kind::ALL {
            if let Ok(track) = format!("{kind}@there").parse::<TrackSpec>() {
                assert_eq!(track.fault.moved(THERE, "n2").aims(), ["n2"], "{kind}");
            }
        }
    }
}

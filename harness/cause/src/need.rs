//! One condition of a bug: a kind of fault, with what it took or where it fell.

use std::collections::BTreeSet;

use history::fault::Facts;
use nemesis::{
    Kind, Line, Trigger, Trouble,
    story::{Step, Verb},
};
use reports::number::list;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::neutral;

/// The values of [`Need::how`] that decisions rest on.
pub const TORN: &str = "torn";
const SLOW: &str = "slow";

/// A condition. Its texts stand in users' baselines, and must stay as they are.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Need {
    #[schemars(with = "String")]
    pub fault: Kind,
    /// The chore, the operation that fails, or another variety of the fault.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub how: String,
    /// The moments whose effect a power failure takes.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub takes: BTreeSet<String>,
    /// The moment after which the danger begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// The moments at which the fault does its harm. The last one ends the danger.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub at: Vec<String>,
}

/// Whether a fault was what a bug needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Met {
    No,
    Perhaps,
    Yes,
}

/// Returns a moment without what differs between the runs of one bug.
fn plain(moment: &str) -> &str {
    moment
        .trim_start_matches("first-")
        .trim_end_matches(" while starting")
}

impl Need {
    pub fn new(fault: Kind, how: &str) -> Self {
        Self {
            fault,
            how: how.to_owned(),
            takes: BTreeSet::new(),
            after: None,
            at: Vec::new(),
        }
    }

    /// Returns the condition that a fault has met.
    pub fn of(fault: Kind, facts: Facts) -> Self {
        let moment = facts.moment.as_deref().map(plain);
        let how = match (fault, facts.trouble) {
            (Kind::Disk, Some(trouble)) if trouble.only_delays() => SLOW,
            (Kind::Disk, Some(Trouble::EioRead)) => "read",
            (Kind::Disk, Some(Trouble::EioSync)) => "sync",
            (Kind::Disk, Some(Trouble::OneError)) => moment
                .and_then(|it| it.split(' ').next())
                .unwrap_or_default(),
            (Kind::Disk, Some(_)) => "write",
            (Kind::Maintenance, _) => facts.chores.first().map_or("", String::as_str),
            (Kind::LoseUnsynced, _) if facts.torn => TORN,
            _ => "",
        };
        Self {
            takes: facts.takes,
            at: moment.into_iter().map(Into::into).collect(),
            ..Self::new(fault, how)
        }
    }

    /// Returns the fault of a line of a script.
    pub fn of_line(line: &Line) -> Option<Self> {
        let (spec, cue) = (line.inject.as_ref()?, line.on.and_then(Trigger::cue));
        let mut facts = spec.facts(line.seed.unwrap_or_default(), cue);
        if facts.chores.len() != 1 {
            facts.chores = Vec::from_iter(line.was.as_deref().and_then(migrate::chore_of));
        }
        Some(Self::of(spec.kind(), facts))
    }

    /// Returns the fault of a step of a story.
    pub fn of_step(step: &Step) -> Option<Self> {
        if let Some((kind, facts)) = step.verb.kind().zip(step.facts()) {
            return Some(Self::of(kind, facts));
        }
        let how = match &step.verb {
            Verb::Release(_) | Verb::Drip | Verb::Trickle(_) => {
                return Some(Self::new(Kind::Partition, "late"));
            }
            Verb::Strand => "strand",
            Verb::Reset => "reset",
            Verb::Elect => "elect",
            Verb::Stall => SLOW,
            Verb::Chore(name) => name,
            _ => "",
        };
        let moment = step.moment.iter().map(|it| plain(&it.moment()).to_owned());
        Some(Self {
            at: moment.collect(),
            ..Self::new(step.verb.kind()?, how)
        })
    }

    /// Returns the fault without what it took and where it fell.
    pub fn bare(&self) -> Self {
        Self::new(self.fault, if self.how == TORN { "" } else { &self.how })
    }

    /// Returns the condition without our own names in its paths.
    pub fn neutral(&self) -> Self {
        Self {
            takes: self.takes.iter().map(|it| neutral(it)).collect(),
            after: self.after.as_deref().map(neutral),
            at: self.at.iter().map(|it| neutral(it)).collect(),
            ..Self::new(self.fault, &self.how)
        }
    }

    /// Returns whether it is a kill or a clean stop, at any time. A server under load is always between a write to its log and the
    /// sync, so a danger that has only these moments was ended by the clients' calls.
    pub fn is_any_restart(&self) -> bool {
        let file = |operation| self.at.iter().find_map(|it| it.strip_prefix(operation));
        let is_steady =
            self.at.len() == 2 && file("write ").is_some() && file("write ") == file("sync ");
        matches!(self.fault, Kind::Kill | Kind::Terminate) && (self.at.is_empty() || is_steady)
    }

    /// Returns whether a power failure has taken back a creation, a rename or a removal.
    pub fn takes_names(&self) -> bool {
        self.takes
            .iter()
            .any(|it| !it.starts_with("write ") && !it.starts_with("truncate "))
    }

    /// Returns whether a fault has met this condition, and was no worse. A power loss is a kill too, but may do harm that no kill does.
    pub(super) fn is_all_of(&self, had: &Self) -> bool {
        self.met_by(had) == Met::Yes
            && (self.fault, &self.how) == (had.fault, &had.how)
            && (self.takes_names() || self.takes.is_empty() || !had.takes_names())
    }

    /// Returns whether the other condition is this one, or asks for less.
    pub(super) fn includes(&self, other: &Self) -> bool {
        self.bare() == other.bare()
            && (other.how != TORN || self.how == TORN)
            && other.takes.is_subset(&self.takes)
            && other.at.iter().all(|it| self.at.contains(it))
    }

    pub fn is_disk_error(&self) -> bool {
        self.fault == Kind::Disk && self.how != SLOW
    }

    pub fn is_crash(&self) -> bool {
        matches!(
            self.fault,
            Kind::Kill | Kind::LoseUnsynced | Kind::CrashLoop | Kind::Power
        )
    }

    /// Returns whether the server may have started anew afterwards.
    pub fn may_restart(&self) -> bool {
        self.fault.ends_process() || self.is_disk_error()
    }

    /// Returns whether the condition is so narrow that two flaws rarely share it.
    pub(super) fn is_narrow(&self) -> bool {
        !self.takes.is_empty() || !self.at.is_empty() || self.is_disk_error()
    }

    /// Returns whether the fault only brings about what also happens by itself.
    pub(super) fn is_occasion(&self) -> bool {
        self.how == SLOW && self.at.is_empty()
            || matches!(self.fault, Kind::Maintenance)
            || self.fault == Kind::Terminate && self.at.is_empty()
    }

    /// Returns whether two series of experiments have come to the same condition. Live ones find only one moment of several.
    pub(super) fn is(&self, other: &Self) -> bool {
        let is_within = |one: &Self, window: &Self| {
            one.after.is_none() && one.at.last().is_some_and(|it| window.at.contains(it))
        };
        (self.fault, &self.how, &self.takes) == (other.fault, &other.how, &other.takes)
            && (self.at.last() == other.at.last()
                || self.is_any_restart() && other.is_any_restart()
                || is_within(self, other)
                || is_within(other, self))
    }

    /// Says whether a fault has met this condition.
    pub fn met_by(&self, had: &Self) -> Met {
        let fell_there = had.at.iter().any(|it| self.at.contains(it));
        let (is_possible, is_sure) = match self.fault {
            Kind::Terminate if self.at.is_empty() => (had.may_restart(), true),
            Kind::Kill if self.at.is_empty() => (had.may_restart(), had.is_crash()),
            Kind::Kill if self.is_any_restart() && had.at.is_empty() => {
                (had.may_restart(), had.is_crash())
            }
            // A server may end at an error, and a power failure may take back the operation that had ended the danger.
            Kind::Kill => (
                had.may_restart(),
                fell_there || self.at.last().is_some_and(|it| had.takes.contains(it)),
            ),
            _ => (
                self.bare() == had.bare() && self.takes.is_subset(&had.takes),
                (self.how != TORN || had.how == TORN) && (self.at.is_empty() || fell_there),
            ),
        };
        match (is_possible, is_sure) {
            (false, _) => Met::No,
            (true, false) => Met::Perhaps,
            (true, true) => Met::Yes,
        }
    }

    /// Returns the condition as a part of a sentence.
    pub fn words(&self) -> String {
        let mut words = match (self.fault, self.how.as_str()) {
            (Kind::Kill, _) => "a kill".to_owned(),
            (Kind::Terminate, _) => "a restart".to_owned(),
            (Kind::LoseUnsynced, _) => "a power loss".to_owned(),
            (Kind::Pause, _) => "a pause".to_owned(),
            (Kind::WrongClock, _) => "a wrong clock".to_owned(),
            (Kind::Membership, _) => "a change of members".to_owned(),
            (Kind::MoveLeader, _) => "a handover of the leadership".to_owned(),
            (Kind::Upgrade, _) => "an upgrade".to_owned(),
            (Kind::Partition, "late") => "late messages".to_owned(),
            (Kind::Partition, "strand") => "a silent connection".to_owned(),
            (Kind::Partition, "reset") => "a reset connection".to_owned(),
            (Kind::Partition, "elect") => "a new leader that is cut off".to_owned(),
            (Kind::Partition, _) => "a partition".to_owned(),
            (Kind::Disk, SLOW) => "a slow disk".to_owned(),
            (other, "") => format!("the fault {other}"),
            (Kind::Maintenance, chore) => format!("the admin operation {chore}"),
            (_, operation) => format!("a failed {operation} of the disk"),
        };
        let taken = |moment: &String| match moment.strip_prefix("write ").map(brief) {
            Some(file) if self.how == TORN => format!("tears the last write to {file}"),
            Some(file) => format!("takes the unsynced writes to {file}"),
            None => format!("undoes “{moment}”"),
        };
        match self.takes.len() {
            0 => {}
            1 | 2 => {
                words += &format!(
                    " that {}",
                    list(&Vec::from_iter(self.takes.iter().map(taken)))
                )
            }
            many => words += &format!(" that takes {many} kinds of unsynced change"),
        }
        match (&self.after, self.at.last()) {
            (Some(first), Some(last)) => format!("{words} between “{first}” and “{last}”"),
            (None, Some(moment)) => format!("{words} at “{moment}”"),
            (_, None) => words,
        }
    }
}

/// Leaves out the folders of a file whose name says enough.
fn brief(path: &str) -> &str {
    path.rsplit('/')
        .next()
        .filter(|name| name.len() > 12)
        .unwrap_or(path)
}

/// Returns each condition once, in the order in which they first come.
pub fn distinct(all: impl IntoIterator<Item = Need>) -> Vec<Need> {
    let mut distinct = Vec::new();
    for need in all {
        if !distinct.contains(&need) {
            distinct.push(need);
        }
    }
    distinct
}

//! The cause of a bug is what it needs. Experiments find that: `repeat` makes them with live faults, and `execute::crashes` with crash states.
//! This module compares causes and puts them into words. It starts no process and reads no file.

mod harm;
pub(crate) mod need;
#[cfg(test)]
mod tests;

use nemesis::Kind;
use reports::{across::Fingerprint, number::list};
use serde::{Deserialize, Serialize};

pub(crate) use self::{
    harm::Harm,
    need::{Met, Need, distinct},
};
use crate::recorded::signature::is_same;

/// The largest number of conditions that a sentence names.
const NAMED: usize = 4;

/// What a bug needs. A condition stays until there is evidence against it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Cause {
    /// The conditions, in their order.
    pub(crate) needs: Vec<Need>,
    /// For a failed server, the code and the signature.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) says: String,
    /// The harm. It counts only if the rest is too wide to tell one flaw from another.
    pub(crate) shows: String,
    /// Whether the crash falls in the first start.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) first_start: bool,
    /// Whether the bug was tried without each condition. Otherwise they are only the faults around it.
    pub(crate) tested: bool,
}

/// How a finding stands to a cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Likeness {
    Other,
    /// Nothing tells them apart, and nothing shows that they are one.
    Perhaps,
    /// It had the conditions among others.
    Among,
    Same,
}

/// A cause with its evidence: the contents of `cause.json`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Diagnosis {
    pub(crate) cause: Cause,
    /// What the first run had, and the bug has come without.
    pub(crate) needless: Vec<String>,
    pub(crate) experiments: Vec<Experiment>,
    /// The options and settings, as `NAME=VALUE`, with whose defaults the bug has not come.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) settings: Vec<String>,
}

/// The tries with one change.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Experiment {
    what: String,
    hits: u32,
    tries: u32,
}

/// One finding, with what is known about its cause.
#[derive(Debug, Clone, Default)]
pub(crate) struct Sighting {
    pub(crate) harm: Harm,
    /// The last words of the server, or the title of a vague harm.
    pub(crate) detail: Option<String>,
    pub(crate) diagnosis: Diagnosis,
    /// All faults before the finding.
    pub(crate) had: Vec<Need>,
}

impl Cause {
    /// Returns whether the cause names a flaw by itself, whatever the harm is.
    pub(crate) fn is_narrow(&self) -> bool {
        self.tested && (!self.says.is_empty() || self.needs.iter().any(Need::is_narrow))
    }

    /// Returns those of these conditions that do more than give the occasion for this cause.
    pub(crate) fn essential<'a>(&self, needs: &'a [Need]) -> Vec<&'a Need> {
        let has = |test: fn(&Need) -> bool| self.tested && self.needs.iter().any(test);
        // What an error has damaged shows at the next start, whatever brings that about.
        let is_restart =
            |need: &Need| has(Need::is_disk_error) && *need == Need::new(Kind::Kill, "");
        needs
            .iter()
            .filter(|need| !(has(Need::is_narrow) && need.is_occasion() || is_restart(need)))
            .collect()
    }

    /// Returns the id of a bug of this system that is first seen with this cause.
    pub(crate) fn id(&self, system: &str) -> Fingerprint {
        let part =
            |it: &&Need| serde_json::json!([it.fault, it.how, it.takes, it.at.last()]).to_string();
        let mut parts = Vec::from_iter(self.essential(&self.needs).iter().map(part));
        parts.extend((!self.is_narrow()).then(|| self.shows.clone()));
        let sort = if self.first_start {
            "cause in the first start"
        } else {
            "cause"
        };
        Fingerprint::new(system, sort, &self.says, parts.iter().map(String::as_str))
    }

    /// Returns whether experiments have come to this cause again.
    pub(crate) fn is(&self, other: &Self) -> bool {
        other.tested && self.compare(other, &[]) == Likeness::Same
    }

    /// Compares the cause of a finding with this one. `had` are all faults before the finding.
    pub(crate) fn compare(&self, found: &Self, had: &[Need]) -> Likeness {
        let most = match (self.first_start, found.first_start) {
            _ if !is_same(&self.says, &found.says) => Likeness::Other,
            // A first start passes through many states that the same check refuses.
            (true, true) if !self.says.is_empty() => return Likeness::Same,
            (true, false) if found.tested => Likeness::Other,
            (true, false) => Likeness::Perhaps,
            _ if self.is_narrow() || self.shows == found.shows => Likeness::Same,
            _ if self.needs.is_empty() || found.needs.is_empty() => Likeness::Other,
            _ => Likeness::Perhaps,
        };
        most.min(if found.tested {
            self.to_tested(found)
        } else {
            self.to_untested(found, had)
        })
    }

    fn to_tested(&self, found: &Self) -> Likeness {
        let (ours, theirs) = (self.essential(&self.needs), found.essential(&found.needs));
        let is_within =
            |some: &[&Need], all: &[&Need]| some.iter().all(|one| all.iter().any(|it| one.is(it)));
        let may_be_within = |some: &[&Need], all: &[&Need]| {
            some.iter()
                .all(|one| all.iter().any(|it| one.bare().met_by(it) > Met::No))
        };
        let are_apart = [&ours, &theirs]
            .iter()
            .all(|it| it.iter().any(|need| need.is_narrow()))
            && self.tested;
        if is_within(&ours, &theirs) && is_within(&theirs, &ours) {
            Likeness::Same
        } else if !are_apart
            && (may_be_within(&ours, &theirs)
                || may_be_within(&theirs, &ours)
                || self.shares_a_wide_need(found))
        {
            Likeness::Perhaps
        } else {
            Likeness::Other
        }
    }

    /// Many ways of cutting a network lead to one flaw.
    fn shares_a_wide_need(&self, found: &Self) -> bool {
        !(self.is_narrow() && self.says.is_empty())
            && self
                .needs
                .iter()
                .any(|one| found.needs.iter().any(|it| it.fault == one.fault))
    }

    fn to_untested(&self, found: &Self, had: &[Need]) -> Likeness {
        let (ours, near) = (self.essential(&self.needs), self.essential(&found.needs));
        let came_in_order = |least: Met| {
            let mut rest = had.iter();
            // Only as the last condition does a power loss do for a kill: it leaves nothing unsynced.
            ours.iter().all(|need| {
                rest.any(|it| {
                    need.met_by(it) >= least
                        && (it.fault == need.fault || Some(need) == ours.last())
                })
            })
        };
        let is_ours = |it: &&Need| ours.iter().any(|need| need.met_by(it) == Met::Yes);
        match came_in_order(Met::Yes) && near.iter().any(is_ours) {
            _ if ours.is_empty() => Likeness::Same,
            true if near.iter().all(is_ours) => Likeness::Same,
            true => Likeness::Among,
            false if came_in_order(Met::Perhaps) || self.shares_a_wide_need(found) => {
                Likeness::Perhaps
            }
            false if !self.tested && !self.says.is_empty() => Likeness::Perhaps,
            false => Likeness::Other,
        }
    }

    /// Gives up the untested conditions without which the same symptom has come.
    pub(crate) fn narrow(&mut self, had: &[Need]) {
        let was_met = |need: &Need| had.iter().any(|it| need.met_by(it) == Met::Yes);
        let left = distinct(
            self.needs
                .iter()
                .filter_map(|it| [it.clone(), it.bare()].into_iter().find(was_met)),
        );
        if !(self.tested || left.is_empty() && self.says.is_empty()) {
            self.needs = left;
        }
    }

    /// Returns the conditions as a part of a sentence.
    pub(crate) fn words(&self) -> String {
        // Without their moments, several faults of one kind would read as a single one.
        let is_brief = !self.tested && distinct(self.needs.iter().map(Need::bare)).len() > 1;
        let needs = distinct(
            self.needs
                .iter()
                .map(|it| if is_brief { it.bare() } else { it.clone() }),
        );
        let mut each = Vec::from_iter(needs.iter().take(NAMED).map(Need::words));
        each.extend((needs.len() > NAMED).then(|| "further faults".to_owned()));
        let early = if self.first_start {
            ", in the first start"
        } else {
            ""
        };
        match self.tested {
            _ if each.is_empty() => "without any fault".to_owned(),
            true if each.len() <= 2 => format!("after {}{early}", each.join(", then ")),
            true => format!("after {}{early}", list(&each)),
            false => format!(
                "after {}{early} (not yet shown to be the cause)",
                list(&each)
            ),
        }
    }
}

impl Diagnosis {
    /// Counts tries with one change.
    pub(crate) fn count(&mut self, what: &str, hits: u32, tries: u32) {
        match self.experiments.iter_mut().find(|it| it.what == what) {
            Some(same) => (same.hits, same.tries) = (same.hits + hits, same.tries + tries),
            None => self.experiments.push(Experiment {
                what: what.to_owned(),
                hits,
                tries,
            }),
        }
    }

    /// Returns the evidence, a line for each piece.
    pub(crate) fn lines(&self) -> Vec<String> {
        let each = self
            .experiments
            .iter()
            .map(|it| format!("{}: seen in {} of {}", it.what, it.hits, it.tries));
        each.chain(
            (!self.needless.is_empty())
                .then(|| format!("does not need {}", self.needless.join(", "))),
        )
        .collect()
    }
}

impl Sighting {
    pub(crate) fn cause(&self) -> &Cause {
        &self.diagnosis.cause
    }

    /// Compares it with a cause.
    pub(crate) fn likeness(&self, cause: &Cause) -> Likeness {
        cause.compare(self.cause(), &self.had)
    }

    /// Returns the harm and the cause in one sentence.
    pub(crate) fn sentence(&self) -> String {
        let detail = self.detail.as_ref().map(|it| format!(" ({it})"));
        let (cause, settings) = (self.cause(), &self.diagnosis.settings);
        // `narrow` gives up each condition that one run lacks, which can leave none.
        let words = match cause.needs.is_empty() && !cause.tested && !self.had.is_empty() {
            true => "after faults that differ from run to run (not yet shown to be the cause)"
                .to_owned(),
            false => cause.words(),
        };
        let with = (!settings.is_empty()).then(|| format!(", with {}", list(settings)));
        format!(
            "{}{} {}{}.",
            self.harm.words(),
            detail.unwrap_or_default(),
            words,
            with.unwrap_or_default()
        )
    }
}

//! The cause of a bug is what it needs. Experiments find that: `repeat` makes them with live faults, and `execute::crashes` with crash states.
//! This module compares causes and puts them into words. It starts no process and reads no file.
#![expect(missing_docs, reason = "only the program uses this crate")]

mod identity;
mod names;
pub mod need;
pub mod signature;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

pub use checkers::Harm;
use nemesis::Kind;
use reports::{across::Fingerprint, number::list};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::signature::is_same;
pub use self::{
    identity::Identity,
    names::neutral,
    need::{Met, Need, distinct},
};

/// The largest number of conditions that a sentence names.
const NAMED: usize = 4;

/// What a bug needs. A condition stays until there is evidence against it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Cause {
    /// The conditions, in their order.
    pub needs: Vec<Need>,
    /// For a failed server, the code and the signature.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub says: String,
    /// For a system that does not serve, the shapes of the worst complaints in its logs. A health check gives one answer for many
    /// failures. A cause without them stands for any complaints.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub logs: Option<BTreeSet<String>>,
    /// The harm. It counts only if the rest is too wide to tell one flaw from another.
    pub shows: String,
    /// Whether the crash falls in the first start.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub first_start: bool,
    /// Whether the bug was tried without each condition. Otherwise they are only the faults around it.
    pub tested: bool,
}

/// How a finding stands to a cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Likeness {
    Other,
    /// Nothing tells them apart, and nothing shows that they are one.
    Perhaps,
    /// It had the conditions among others, or in a worse form. Only a try with them alone can tell whether they suffice.
    Among,
    Same,
}

/// A cause with its evidence: the contents of `cause.json`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Diagnosis {
    pub cause: Cause,
    /// What the first run had, and the bug has come without.
    pub needless: Vec<String>,
    pub experiments: Vec<Experiment>,
    /// The options and settings, as `NAME=VALUE`, with whose defaults the bug has not come.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
}

/// The tries with one change.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Experiment {
    what: String,
    hits: u32,
    tries: u32,
}

/// One finding, with what is known about its cause.
#[derive(Debug, Clone, Default)]
pub struct Occurrence {
    pub harm: Harm,
    /// What was seen, if that is known better than by the harm.
    pub headline: Option<&'static str>,
    /// The last words of the server, or the title of a vague harm.
    pub detail: Option<String>,
    pub diagnosis: Diagnosis,
    /// All faults before the finding.
    pub had: Vec<Need>,
    /// The kinds of fault that came only after its first wrong answer.
    pub late: Vec<Kind>,
    /// Whether a node has lost something, or fails at its own data again and again. A slow machine does not explain that.
    pub is_permanent: bool,
}

impl Cause {
    /// Returns whether the cause names a flaw by itself, whatever the harm is.
    pub fn is_narrow(&self) -> bool {
        self.tested && (!self.says.is_empty() || self.needs.iter().any(Need::is_narrow))
    }

    /// Returns those of these conditions that do more than give the occasion for this cause.
    pub fn essential<'a>(&self, needs: &'a [Need]) -> Vec<&'a Need> {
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
    pub fn id(&self, system: &str) -> Fingerprint {
        let part =
            |it: &&Need| serde_json::json!([it.fault, it.how, it.takes, it.at.last()]).to_string();
        let own = self.neutral();
        let mut parts = Vec::from_iter(own.essential(&own.needs).iter().map(part));
        parts.extend(self.logs.iter().flatten().cloned());
        parts.extend((!self.is_narrow()).then(|| self.shows.clone()));
        let sort = if self.first_start {
            "cause in the first start"
        } else {
            "cause"
        };
        Fingerprint::new(system, sort, &own.says, parts.iter().map(String::as_str))
    }

    /// Returns whether experiments have come to this cause again.
    pub fn is(&self, other: &Self) -> bool {
        other.tested && self.compare(other, &[]) == Likeness::Same
    }

    fn neutral(&self) -> Self {
        Self {
            needs: self.needs.iter().map(Need::neutral).collect(),
            says: neutral(&self.says),
            ..self.clone()
        }
    }

    /// Compares what has gone wrong, whatever the faults were.
    pub fn compare_failure(&self, found: &Self) -> Likeness {
        let by_logs = match self.logs.as_ref().zip(found.logs.as_ref()) {
            Some((ours, theirs)) if ours != theirs && ours.is_disjoint(theirs) => Likeness::Other,
            Some((ours, theirs)) if !theirs.is_subset(ours) => Likeness::Perhaps,
            _ => Likeness::Same,
        };
        // What a restart has lost may be written again before the last reads.
        let is_milder = self.shows == Harm::Lost.shows("")
            && found.shows == Harm::Stale.shows("")
            && self.needs.last().is_some_and(Need::may_restart);
        by_logs.min(match (self.first_start, found.first_start) {
            _ if !is_same(&self.says, &found.says) => Likeness::Other,
            (true, false) if found.tested => Likeness::Other,
            (true, false) => Likeness::Perhaps,
            _ if self.is_narrow() || self.shows == found.shows || is_milder => Likeness::Same,
            _ if self.needs.is_empty() || found.needs.is_empty() => Likeness::Other,
            _ => Likeness::Perhaps,
        })
    }

    /// Compares the cause of a finding with this one. `had` are all faults before the finding.
    pub fn compare(&self, found: &Self, had: &[Need]) -> Likeness {
        let (own, found) = (self.neutral(), found.neutral());
        own.compare_failure(&found).min(match found.tested {
            // A first start passes through many states that the same check refuses.
            _ if own.first_start && found.first_start && !own.says.is_empty() => Likeness::Same,
            _ if own.includes(&found) || own.has_last_words() && own.needs_more_than(&found) => {
                Likeness::Same
            }
            true => own.to_tested(&found),
            false => own.to_untested(&found, &Vec::from_iter(had.iter().map(Need::neutral))),
        })
    }

    /// Returns whether the other cause has only a part of these conditions, none of which was shown to be needed.
    fn includes(&self, found: &Self) -> bool {
        let is_ours = |it: &Need| {
            self.needs
                .iter()
                .any(|need| need.is_all_of(it) || need.includes(it))
        };
        !self.tested && !found.needs.is_empty() && found.needs.iter().all(is_ours)
    }

    /// Returns whether the other cause has only some of these conditions.
    fn needs_more_than(&self, found: &Self) -> bool {
        let is_ours = |it: &Need| {
            self.needs
                .iter()
                .any(|need| need.is(it) || need.is_all_of(it))
        };
        found.needs.len() < self.needs.len() && found.needs.iter().all(is_ours)
    }

    /// Returns whether a failed server has said what tells this failure from others.
    pub fn has_last_words(&self) -> bool {
        let words = self.says.split_once(':').map(|it| it.1);
        self.is_named() && words.is_some_and(|it| !it.is_empty() || self.logs.is_some())
    }

    /// Returns whether these faults have met all conditions.
    pub fn is_met_by(&self, had: &[Need]) -> bool {
        let is_met = |need: &&Need| {
            had.iter()
                .any(|it| need.neutral().met_by(&it.neutral()) == Met::Yes)
        };
        self.essential(&self.needs).iter().all(is_met)
    }

    /// Returns whether a finding is of this bug, as far as one can tell without further experiments. It is if the comparison says so. It
    /// also is if it had the conditions among other faults, unless one of these does harm in a way of its own, as a failed write does.
    /// The same last words outweigh such faults, and a moment that nobody has watched for.
    pub fn explains(&self, found: &Self, had: &[Need]) -> bool {
        let (own, near) = (self.neutral(), found.neutral().needs);
        let is_harmless = |it: &Need| {
            !it.is_narrow()
                || own
                    .needs
                    .iter()
                    .any(|need| need.is_all_of(it) || need.includes(it))
        };
        let may_have_come =
            |need: &&Need| had.iter().any(|it| need.met_by(&it.neutral()) > Met::No);
        match self.compare(found, had) {
            Likeness::Same => true,
            Likeness::Among => {
                own.has_last_words() || !found.tested && near.iter().all(is_harmless)
            }
            Likeness::Perhaps => {
                own.has_last_words()
                    && !found.tested
                    && self.compare_failure(found) == Likeness::Same
                    && own.essential(&own.needs).last().is_some_and(may_have_come)
            }
            Likeness::Other => false,
        }
    }

    /// Returns whether a finding shows this cause, if its run was given no other conditions. Chance decides what a power loss takes.
    pub fn is_shown_alone_by(&self, seen: &Occurrence) -> bool {
        match seen.likeness(self) {
            likeness if seen.cause().tested => likeness == Likeness::Same,
            likeness
                if self.tested
                    && self
                        .needs
                        .iter()
                        .any(|it| it.is_narrow() && !it.is_any_restart()) =>
            {
                likeness >= Likeness::Among
            }
            _ => self.compare_failure(seen.cause()) == Likeness::Same,
        }
    }

    /// Returns whether the words of a server tell this failure from others.
    pub fn is_named(&self) -> bool {
        !self.says.is_empty() && !self.logs.as_ref().is_some_and(BTreeSet::is_empty)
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
        // The experiments may have failed to take away an earlier fault or a moment. Those on crash states try no clean stop.
        let covers = |one: &Need, it: &Need| {
            one.is(it) || one.is_all_of(it) || one.is_any_restart() && it.fault == Kind::Kill
        };
        let has_more = ours
            .last()
            .zip(theirs.last())
            .is_some_and(|(one, it)| covers(one, it))
            && ours
                .iter()
                .all(|one| theirs.iter().any(|it| covers(one, it)));
        if is_within(&ours, &theirs) && is_within(&theirs, &ours) {
            Likeness::Same
        } else if has_more {
            Likeness::Among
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
            _ if ours.is_empty() && (near.is_empty() || !self.tested) => Likeness::Same,
            _ if ours.is_empty() => Likeness::Among,
            true if near
                .iter()
                .all(|it| ours.iter().any(|need| need.is_all_of(it))) =>
            {
                Likeness::Same
            }
            true => Likeness::Among,
            // A loss may show only at the last reads, long after the fault that did it.
            false
                if self.is_narrow()
                    && found.shows == Harm::Lost.shows("")
                    && self.shows == found.shows
                    && came_in_order(Met::Yes) =>
            {
                Likeness::Among
            }
            false if came_in_order(Met::Perhaps) || self.shares_a_wide_need(found) => {
                Likeness::Perhaps
            }
            false if !self.tested && self.is_named() => Likeness::Perhaps,
            false => Likeness::Other,
        }
    }

    /// Gives up the untested conditions without which the same symptom has come.
    pub fn narrow(&mut self, had: &[Need]) {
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

    /// Returns whether a bug with the other cause may be listed as perhaps the same. Faults in common are not enough.
    pub fn is_akin(&self, other: &Self) -> bool {
        self.is_narrow() || other.is_narrow() || Harm::are_akin(&self.shows, &other.shows)
    }

    /// Returns the conditions as a part of a sentence.
    pub fn words(&self) -> String {
        self.words_among(None)
    }

    /// Works like [`words`](Self::words). Untested conditions may be only some of so many faults.
    fn words_among(&self, faults: Option<usize>) -> String {
        // Without their moments, several faults of one kind would read as a single one.
        let is_brief = !self.tested && distinct(self.needs.iter().map(Need::bare)).len() > 1;
        let adds_nothing = |it: &Need| {
            !self.tested
                && self
                    .needs
                    .iter()
                    .any(|other| other != it && other.bare() == *it)
        };
        let needs = distinct(
            self.needs
                .iter()
                .filter(|it| !adds_nothing(it))
                .map(|it| if is_brief { it.bare() } else { it.clone() }),
        );
        let mut each = Vec::from_iter(needs.iter().take(NAMED).enumerate().map(|(at, need)| {
            let (words, is_repeat) = (
                need.words(),
                needs[..at].iter().any(|it| it.bare() == need.bare()),
            );
            match words.strip_prefix("a ").filter(|_| is_repeat) {
                Some(rest) => format!("another {rest}"),
                None => words,
            }
        }));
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
                "after {}{early} ({}not yet shown to be the cause)",
                list(&each),
                faults.map_or(String::new(), |it| format!("among {it} faults; "))
            ),
        }
    }
}

impl Diagnosis {
    /// Counts tries with one change.
    pub fn count(&mut self, what: &str, hits: u32, tries: u32) {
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
    pub fn lines(&self) -> Vec<String> {
        let each = self.experiments.iter().map(|it| match it.tries {
            0 => format!("{}: no verdict", it.what),
            tries => format!("{}: seen in {} of {tries}", it.what, it.hits),
        });
        each.chain(
            (!self.needless.is_empty())
                .then(|| format!("does not need {}", self.needless.join(", "))),
        )
        .collect()
    }
}

impl Occurrence {
    pub fn cause(&self) -> &Cause {
        &self.diagnosis.cause
    }

    /// Compares it with a cause.
    pub fn likeness(&self, cause: &Cause) -> Likeness {
        cause.compare(self.cause(), &self.had)
    }

    /// Returns the faults that are suspected until there are experiments, as a part of a sentence.
    fn suspects(&self) -> String {
        let mut cause = self.cause().clone();
        let is_early = |it: &Need| !self.late.contains(&it.fault);
        if cause.needs.iter().any(is_early) {
            cause.needs.retain(is_early);
        }
        let names = |cause: &Cause, kind: Kind| cause.needs.iter().any(|it| it.fault == kind);
        // What a power loss has taken may be missed only at a much later start.
        let loss = self.had.iter().rfind(|it| it.fault == Kind::LoseUnsynced);
        if let (Harm::NoStart, Some(loss)) = (self.harm, loss)
            && !names(&cause, loss.fault)
            && self.diagnosis.lines().is_empty()
        {
            cause.needs.insert(0, loss.clone());
        }
        let is_left_out = |it: &Need| is_early(it) && !names(&cause, it.fault);
        cause.words_among(self.had.iter().any(is_left_out).then_some(self.had.len()))
    }

    /// Returns the harm and the cause in one sentence.
    pub fn sentence(&self) -> String {
        let detail = self.detail.as_ref().map(|it| format!(" ({it})"));
        let (cause, settings) = (self.cause(), &self.diagnosis.settings);
        // `narrow` gives up each condition that one run lacks, which can leave none.
        let words = match cause.needs.is_empty() && !cause.tested && !self.had.is_empty() {
            true => "after faults that differ from run to run (not yet shown to be the cause)"
                .to_owned(),
            false if cause.tested => cause.words(),
            false => self.suspects(),
        };
        let with = (!settings.is_empty()).then(|| format!(", with {}", list(settings)));
        let harm = match cause.shows.as_str() {
            clients::command::CHECK_FAILED => "A rule of the application is broken",
            _ => self.headline.unwrap_or(self.harm.words()),
        };
        format!(
            "{harm}{} {}{}.",
            detail.unwrap_or_default(),
            words,
            with.unwrap_or_default()
        )
    }
}

//! Files each finding under the bug whose cause it has. A finding whose cause is open gets an entry of its own, which experiments may
//! later join with another.

use std::collections::BTreeSet;

use cause::{Cause, Likeness, Need, Occurrence};
use checkers::health::NO_RECOVERY;
use reports::{
    across::Fingerprint,
    hunt::{Bug, Standing},
};

use super::Tally;
use crate::{
    record::path_of,
    repeat::outcome::{Outcome, Symptom},
    swarm::Plan,
};

/// The number of times that a bug is examined before it counts as one that does not repeat.
const MOST_EXAMINATIONS: u64 = 2;
/// The largest number of entries with one symptom whose causes are open.
const OPEN: usize = 4;

/// A symptom, filed under a bug.
pub(crate) struct Filed {
    pub(crate) bug: Fingerprint,
    /// Whether the bug should be repeated from this run.
    pub(crate) examine: bool,
    /// Whether the symptom is new, or has come without a kind of fault that it always had so far. Its cause may then be another.
    pub(super) is_news: bool,
}

/// A bug whose conditions may suffice for a finding.
pub(crate) struct Suspect {
    pub(crate) id: Fingerprint,
    pub(crate) cause: Cause,
    pub(crate) is_accepted: bool,
    /// Whether this hunt has seen it.
    pub(crate) is_there: bool,
}

/// What is remembered of an entry while the hunt lasts.
#[derive(Default)]
pub(super) struct Notes {
    /// The first finding.
    symptom: Option<Symptom>,
    /// All faults before the finding that stands for it.
    had: Vec<Need>,
    /// The moments that came right before it.
    suspects: BTreeSet<String>,
    /// The kinds of fault that came before it every time.
    kinds: BTreeSet<String>,
}

fn rank(seen: &Occurrence) -> u8 {
    if seen.cause().first_start {
        u8::MAX
    } else {
        seen.harm as u8
    }
}

impl Tally {
    fn accepts(&self, id: &Fingerprint) -> bool {
        self.baseline.standing(id, self.today, None).is_known()
    }

    /// Returns whether the baseline has this id without a cause.
    pub(crate) fn accepts_symptom(&self, id: &Fingerprint) -> bool {
        self.accepts(id) && !self.baseline.causes.contains_key(id)
    }

    /// Returns the causes that a finding may have: first the accepted ones, then those of this hunt, then those of earlier hunts. Only
    /// experiments can show that a finding has a cause whose own file no longer fails.
    fn causes(&self, found: &Cause) -> impl Iterator<Item = (&Fingerprint, &Cause)> {
        let accepted = self.baseline.causes.iter().filter(|it| self.accepts(it.0));
        let earlier = self.earlier.iter().map(|it| (&it.bug.id, &it.cause));
        let others = self
            .record
            .causes
            .iter()
            .chain(earlier)
            .filter(|it| it.1.tested);
        let is_gone = |id: &Fingerprint| {
            self.record.bug(id).is_none()
                && self
                    .earlier
                    .iter()
                    .any(|it| it.bug.id == *id && it.is_gone())
        };
        let is_tested = found.tested;
        accepted
            .chain(others)
            .filter(move |it| is_tested || !is_gone(it.0))
    }

    /// Returns the bugs that fail as a finding does and may suffice for it, unless its place is clear.
    pub(crate) fn suspects(&self, symptom: &Symptom) -> Vec<Suspect> {
        let seen = &symptom.seen;
        if symptom.bug.is_some()
            || symptom.caveat.is_some()
            || symptom.ids().all(|id| self.accepts(id))
        {
            return Vec::new();
        }
        let mut all: Vec<Suspect> = Vec::new();
        for (id, cause) in self.causes(seen.cause()) {
            let is_accepted = self.accepts(id);
            let is_likely = match seen.likeness(cause) {
                Likeness::Same => {
                    all.retain(|it| it.is_accepted && !is_accepted);
                    break;
                }
                Likeness::Among => true,
                Likeness::Perhaps => {
                    is_accepted
                        && !seen.cause().tested
                        && cause.compare_failure(seen.cause()) == Likeness::Same
                }
                Likeness::Other => false,
            };
            if is_likely && !symptom.unlike.contains(id) && all.iter().all(|it| it.id != *id) {
                let is_there = self.record.bug(id).is_some();
                all.push(Suspect {
                    id: id.clone(),
                    cause: cause.clone(),
                    is_accepted,
                    is_there,
                });
            }
        }
        all
    }

    /// Returns the id and the standing of the entry for a symptom, and its cause unless the entry stands for the symptom itself.
    fn place(
        &self,
        symptom: &Symptom,
        outcome: &Outcome,
    ) -> (Fingerprint, Standing, Option<Cause>) {
        let (seen, bugs) = (&symptom.seen, &self.record.hunt.bugs);
        let by_symptom = |standing| {
            let same = bugs
                .iter()
                .find(|it| it.standing == standing && symptom.ids().any(|id| *id == it.id));
            (
                same.map_or(&symptom.id, |it| &it.id).clone(),
                standing,
                None,
            )
        };
        if symptom.caveat.is_some() {
            return by_symptom(Standing::Documented);
        }
        let mut same = self
            .causes(seen.cause())
            .filter(|it| seen.likeness(it.1) == Likeness::Same);
        let same = symptom
            .bug
            .clone()
            .or_else(|| same.next().map(|it| (it.0.clone(), it.1.clone())));
        let is_doubtful = symptom.finding.code == NO_RECOVERY
            && !(symptom.is_cured || seen.is_permanent || seen.cause().tested);
        let open = if is_doubtful {
            Standing::Doubtful
        } else {
            Standing::New
        };
        // A run takes a finding for an accepted bug without the experiments that a hunt makes.
        let is_in_question =
            !symptom.unlike.is_empty() || self.suspects(symptom).iter().any(|it| it.is_accepted);
        match same {
            Some((id, cause)) if self.accepts(&id) => (id, Standing::Known, Some(cause)),
            _ if symptom.ids().all(|id| self.accepts(id))
                || outcome.is_accepted() && !is_in_question =>
            {
                by_symptom(Standing::Known)
            }
            Some((id, cause)) => (id, open, Some(cause)),
            None => (
                self.open_entry(symptom)
                    .unwrap_or_else(|| self.new_id(seen.cause())),
                open,
                Some(seen.cause().clone()),
            ),
        }
    }

    /// Returns an entry that waits for experiments which would do for this symptom too.
    fn open_entry(&self, symptom: &Symptom) -> Option<Fingerprint> {
        let found = symptom.seen.cause();
        // The id of a failed server's symptom has our own names, and lacks the complaints.
        let is_alike = |first: &Symptom| match found.says.is_empty() {
            true => first.id == symptom.id || first.is_widespread() && symptom.is_widespread(),
            false => first.seen.cause().compare_failure(found) == Likeness::Same,
        };
        let has_symptom = |id| {
            let first = self.notes.get(id).and_then(|it| it.symptom.as_ref());
            first.is_some_and(|first| {
                is_alike(first) && symptom.unlike.iter().all(|it| first.unlike.contains(it))
            })
        };
        let all = self
            .record
            .causes
            .iter()
            .filter(|(id, cause)| !cause.tested && !self.accepts(id) && has_symptom(*id));
        let all = Vec::from_iter(all.filter(|_| !symptom.seen.cause().tested));
        let had = |need: &Need| symptom.seen.had.iter().any(|it| it.bare() == need.bare());
        let fits = |(id, cause): &&(&Fingerprint, &Cause)| match self
            .record
            .bug(id)
            .is_some_and(|it| it.hits > 0)
        {
            true => cause.needs.iter().all(had),
            // Such damage may be much older than the faults near which it is seen.
            false if symptom.is_widespread() => true,
            false => symptom.seen.likeness(cause) > Likeness::Other,
        };
        all.iter()
            .find(fits)
            .or(all
                .get(OPEN - 1)
                .filter(|_| found.says.is_empty() || found.is_named()))
            .map(|it| it.0.clone())
    }

    /// Returns an id that no other bug has. A bug keeps its id while experiments narrow its cause.
    fn new_id(&self, cause: &Cause) -> Fingerprint {
        let mut id = cause.id(&self.record.hunt.system);
        while self.record.bug(&id).is_some()
            || self.baseline.find(&id).is_some()
            || self
                .earlier
                .iter()
                .any(|it| it.bug.id == id && it.cause != *cause)
        {
            id = cause.id(id.as_str());
        }
        id
    }

    pub(super) fn file(
        &mut self,
        symptom: &Symptom,
        plan: &Plan,
        now: f64,
        outcome: &Outcome,
    ) -> Filed {
        let (id, standing, cause) = self.place(symptom, outcome);
        let (found, kinds) = (
            &symptom.finding,
            BTreeSet::from_iter(symptom.after.iter().map(|it| it.0.clone())),
        );
        if self.record.bug(&id).is_none() {
            self.record.hunt.bugs.push(Bug {
                id: id.clone(),
                also: Vec::new(),
                standing,
                code: found.code.clone(),
                title: found.title.clone(),
                explanation: found.explanation.clone(),
                caveat: symptom.caveat.clone(),
                cluster: plan.what.clone(),
                first: now,
                seen: 0,
                tries: 0,
                hits: 0,
                moments: Vec::new(),
                run: outcome.dir.as_ref().map(path_of).unwrap_or_default(),
                recipe: None,
            });
            self.notes.insert(
                id.clone(),
                Notes {
                    symptom: Some(symptom.clone()),
                    kinds: kinds.clone(),
                    ..Notes::default()
                },
            );
            let mut seen = symptom.seen.clone();
            if let Some(cause) = cause.clone().filter(|_| !seen.cause().tested) {
                seen.diagnosis.cause = cause;
            }
            self.record.causes.extend(cause.map(|it| (id.clone(), it)));
            self.describe(&id, &seen);
        } else if let Some(cause) = self.record.causes.get_mut(&id) {
            cause.narrow(&symptom.seen.had);
        }
        let Some(bug) = self
            .record
            .hunt
            .bugs
            .iter_mut()
            .find(|it| it.id == id || it.also.contains(&id))
        else {
            unreachable!("the entry was there, or has just been made");
        };
        (bug.seen, bug.standing) = (bug.seen + 1, bug.standing.min(standing));
        let symptoms = &mut self
            .record
            .hunt
            .accounts
            .entry(bug.id.to_string())
            .or_default()
            .symptoms;
        for found in outcome
            .findings
            .iter()
            .filter(|it| symptom.codes.contains(&it.code))
        {
            if symptoms.iter().all(|it| it.0 != found.code) {
                symptoms.push((found.code.clone(), found.title.clone()));
            }
        }
        let is_open = matches!(bug.standing, Standing::New | Standing::Doubtful);
        // The last episode may be innocent, so its moments are blamed only the second time.
        let notes = self.notes.entry(bug.id.clone()).or_default();
        for moment in symptom.moments(&outcome.moments) {
            if !notes.suspects.insert(moment.clone()) && !bug.moments.contains(moment) {
                bug.moments.push(moment.clone());
            }
        }
        // The worst harm of a cause stands for it.
        let is_worse = symptom.seen.cause().tested
            && rank(&symptom.seen) < self.record.hunt.accounts[bug.id.as_str()].rank;
        let is_news = bug.seen == 1 || !notes.kinds.is_subset(&kinds);
        notes.kinds.retain(|kind| kinds.contains(kind));
        let chances = if self.record.causes.get(&bug.id).is_some_and(|it| it.tested) {
            1
        } else {
            MOST_EXAMINATIONS
        };
        Filed {
            bug: bug.id.clone(),
            is_news,
            examine: is_open && bug.hits == 0 && (bug.seen <= chances || is_worse),
        }
    }

    /// Lets a finding stand for an entry.
    pub(crate) fn describe(&mut self, id: &Fingerprint, seen: &Occurrence) {
        let account = self.record.hunt.accounts.entry(id.to_string()).or_default();
        (account.sentence, account.experiments) = (seen.sentence(), seen.diagnosis.lines());
        account.rank = rank(seen);
        self.record
            .causes
            .entry(id.clone())
            .and_modify(|it| it.clone_from(seen.cause()));
        self.notes
            .entry(id.clone())
            .or_default()
            .had
            .clone_from(&seen.had);
    }

    /// Makes an entry a part of another bug, which this hunt may not have seen yet.
    pub(crate) fn join(&mut self, entry: &Fingerprint, (id, cause): (&Fingerprint, &Cause)) {
        let is_accepted = self.accepts(id);
        self.record.join(entry, id);
        self.record.causes.entry(id.clone()).and_modify(|it| {
            if !it.tested {
                it.clone_from(cause)
            }
        });
        for bug in self
            .record
            .hunt
            .bugs
            .iter_mut()
            .filter(|it| it.id == *id && is_accepted)
        {
            bug.standing = Standing::Known;
        }
    }

    /// Joins the entries whose causes have turned out to be the same, and notes which are perhaps so. An entry yields only to an accepted
    /// one, or to one of which more is known.
    pub(crate) fn regroup(&mut self) {
        let mut open = Vec::from_iter(
            self.record
                .causes
                .clone()
                .into_iter()
                .filter(|it| !self.accepts(&it.0)),
        );
        open.sort_by_cached_key(|(id, cause)| {
            let bug = self.record.bug(id).map(|it| {
                (
                    it.standing,
                    it.hits == 0,
                    self.record.hunt.account(it).map(|it| it.rank),
                )
            });
            (
                cause.first_start,
                !cause.is_narrow(),
                !cause.tested,
                cause.needs.iter().all(|it| it.after.is_none()),
                bug,
            )
        });
        let mut apart: Vec<(Fingerprint, Cause)> = Vec::new();
        for (place, (id, cause)) in open.iter().enumerate() {
            let had = self
                .notes
                .get(id)
                .map(|it| it.had.clone())
                .unwrap_or_default();
            // Shrinking may slip from a new bug to a known one, which must not make the first finding known.
            let first = self.notes.get(id).and_then(|it| it.symptom.as_ref());
            // Nor may the faults that several findings happen to share.
            let least = if cause.tested {
                Likeness::Perhaps
            } else {
                Likeness::Same
            };
            let has_slipped = |(_, its): &(&Fingerprint, &Cause)| {
                first.is_some_and(|it| it.seen.likeness(its) < least)
            };
            let is_behind = |other: &Fingerprint| open[place..].iter().any(|it| it.0 == *other);
            let same = self.causes(cause).find(|it| {
                !is_behind(it.0) && !has_slipped(it) && it.1.compare(cause, &had) == Likeness::Same
            });
            if let Some((other, its)) = same.map(|it| (it.0.clone(), it.1.clone())) {
                self.join(id, (&other, &its));
                apart.push((other, its));
                continue;
            }
            let others = apart
                .iter()
                .map(|it| (&it.0, &it.1))
                .chain(self.causes(cause).filter(|it| self.accepts(it.0)));
            let like = others
                .filter(|it| it.1.is_akin(cause))
                .map(|it| (it.0, it.1.compare(cause, &had)))
                .filter(|it| it.1 > Likeness::Other);
            let perhaps = like
                .min_by_key(|it| std::cmp::Reverse(it.1))
                .map(|it| it.0.clone());
            if perhaps.as_ref().is_none_or(|it| self.accepts(it)) {
                apart.push((id.clone(), cause.clone()));
            }
            self.record
                .hunt
                .accounts
                .entry(id.to_string())
                .or_default()
                .perhaps = perhaps.map(Into::into);
        }
        self.record.hunt.unseen = self
            .earlier
            .iter()
            .filter(|it| self.record.bug(&it.bug.id).is_none())
            .map(|it| it.unseen())
            .collect();
        for bug in &self.record.hunt.bugs {
            let is_old = self
                .earlier
                .iter()
                .any(|it| it.bug.id == bug.id || bug.also.contains(&it.bug.id));
            self.record
                .hunt
                .accounts
                .entry(bug.id.to_string())
                .or_default()
                .is_old = is_old;
        }
    }
}

//! Decides which bug each finding of the index is of. Exit codes, `accept` and the index all rest on this.
//!
//! A finding is of an accepted bug if the cause of that bug [explains](Cause::explains) it, wherever it was accepted. Otherwise it is of
//! the first bug of a hunt that does, or else of an earlier run. A new bug gets the fingerprint of its first finding as its id.

#[cfg(test)]
mod tests;

use std::collections::HashMap;

use cause::{Cause, Identity, Likeness};
use reports::{
    across::{Entry, Fingerprint, Index, Seen},
    hunt::{self, Aliases, Standing},
};
use serde::Deserialize as _;

use super::{baseline::Known, hunts::Record};

/// A bug, with the place where it was seen first.
pub(super) struct Bug {
    id: Fingerprint,
    /// A bug without a cause stands for all findings with its id as their fingerprint.
    cause: Option<Cause>,
    case: String,
    target: String,
    setup: Option<String>,
}

impl Bug {
    /// Returns whether a run can have this bug. One variant of a target may do by design what is a bug in another, so only a server's last
    /// words identify a bug across variants.
    fn can_be_in(&self, run: &Entry, cause: &Cause) -> bool {
        let is_same_setup = self
            .setup
            .iter()
            .all(|it| *it == run.setup || *it == run.case);
        self.case == run.case
            || self.target == run.target && (is_same_setup || cause.has_last_words())
    }
}

/// Returns what the index has recorded about the bug of a finding.
pub fn identity(found: &Seen) -> Option<Identity> {
    Identity::deserialize(found.identity.as_ref()?).ok()
}

/// Returns the setup to which a bug of this run is confined: the run's case if that has a name of its own, or else the target's variant.
pub fn setup(run: &Entry) -> String {
    let is_default = !run.setup.is_empty() && run.case.ends_with(&format!("-{}", run.setup));
    if is_default { &run.setup } else { &run.case }.clone()
}

/// Returns the run that shows the bug of a hunt.
pub fn run_of<'a>(bug: &hunt::Bug, index: &'a Index) -> Option<&'a Entry> {
    let id = bug.run.rsplit('/').next()?;
    index.entries.iter().rfind(|it| it.id == id)
}

/// Returns the setup to which the bug of a hunt is confined.
pub fn setup_of(bug: &hunt::Bug, index: &Index) -> Option<String> {
    Some(run_of(bug, index)?.setup.clone()).filter(|it| !it.is_empty())
}

/// Returns for each entry of these hunts the id of its bug. That is its own, unless a later hunt has joined it with another, or the
/// baseline could not tell it from the entry above it.
pub(super) fn joined(records: &[Record], known: &Known) -> Aliases {
    let mut ids = Aliases::new();
    let mut join = |part: &Fingerprint, whole: &Fingerprint| {
        let id = ids.entry(whole.clone()).or_insert(whole.clone()).clone();
        if known.find(part).is_none() {
            ids.entry(part.clone()).or_insert(id);
        }
    };
    for Record { hunt, causes, .. } in records.iter().rev() {
        let covers = |whole: &Fingerprint, part: &Fingerprint| {
            let both = causes.get(whole).zip(causes.get(part));
            both.is_some_and(|(whole, part)| whole.compare(part, &part.needs) == Likeness::Same)
        };
        for bug in &hunt.bugs {
            let Some(above) = hunt.above(bug) else {
                continue;
            };
            let (part, whole) = match known.find(&bug.id) {
                Some(_) => (&above.id, &bug.id),
                None => (&bug.id, &above.id),
            };
            if covers(whole, part) {
                join(part, whole);
            }
        }
        for bug in &hunt.bugs {
            for part in bug.also.iter().chain([&bug.id]) {
                join(part, &bug.id);
            }
        }
    }
    ids
}

/// Returns the bugs of these hunts as `schism accept` would enter them, the latest first.
pub(super) fn of_hunts(records: &[Record], joined: &Aliases, index: &Index) -> Vec<Bug> {
    let mut all: Vec<Bug> = Vec::new();
    for Record { hunt, causes, .. } in records.iter().rev() {
        for bug in hunt.ranked() {
            let is_own = joined.get(&bug.id) == Some(&bug.id) && bug.standing == Standing::New;
            if is_own && causes.contains_key(&bug.id) && all.iter().all(|it| it.id != bug.id) {
                all.push(Bug {
                    id: bug.id.clone(),
                    cause: causes.get(&bug.id).cloned(),
                    case: hunt.system.clone(),
                    target: hunt.system.clone(),
                    setup: setup_of(bug, index),
                });
            }
        }
    }
    all
}

/// Returns the index with the id of each finding's bug in place of its fingerprint.
pub(super) fn identified(mut index: Index, known: &Known, of_hunts: Vec<Bug>) -> Index {
    let mut bugs = Vec::from_iter(known.findings.iter().map(|it| Bug {
        id: it.fingerprint.clone(),
        cause: known.causes.get(&it.fingerprint).cloned(),
        case: it.case.clone(),
        target: it.target.clone().unwrap_or_else(|| it.case.clone()),
        setup: it.setup.clone(),
    }));
    // A bug whose entry has expired must not keep another entry from accepting the finding.
    bugs.sort_by_key(|it| {
        !known
            .standing(&it.id, super::baseline::today(), None)
            .is_known()
    });
    let (accepted, mut ids) = (bugs.len(), HashMap::new());
    bugs.extend(
        of_hunts
            .into_iter()
            .filter(|it| known.find(&it.id).is_none()),
    );
    for run in &mut index.entries {
        let mut findings = std::mem::take(&mut run.findings);
        // The finding from which others follow founds their bug.
        findings.sort_by_key(|it| {
            it.identity
                .as_ref()
                .is_some_and(|it| it.get("follows").is_some())
        });
        for found in &mut findings {
            let key = (
                [&run.case, &run.target, &run.setup].map(String::clone),
                found.fingerprint.clone(),
                found.identity.as_ref().map(ToString::to_string),
            );
            let id = ids
                .entry(key)
                .or_insert_with(|| file(&mut bugs, accepted, run, found));
            let own = std::mem::replace(&mut found.fingerprint, id.clone());
            found.replaced = Some(own).filter(|own| own != id);
        }
        findings.sort_by_key(|it| it.number);
        run.findings = findings;
    }
    index
}

/// Returns the id of a finding's bug, and adds that bug if it is new. The first so many bugs are those of the baseline.
fn file(bugs: &mut Vec<Bug>, accepted: usize, run: &Entry, found: &Seen) -> Fingerprint {
    let Some(identity) = identity(found) else {
        return found.fingerprint.clone();
    };
    let by_fingerprint = |bug: &&Bug| {
        bug.id == found.fingerprint && !bug.cause.iter().any(|it| identity.contradicts(it))
    };
    let by_cause = |bug: &&Bug| {
        bug.cause
            .iter()
            .any(|it| bug.can_be_in(run, it) && identity.is_of(it))
    };
    let among = |bugs: &[Bug]| {
        Some(
            bugs.iter()
                .find(by_fingerprint)
                .or_else(|| bugs.iter().find(by_cause))?
                .id
                .clone(),
        )
    };
    if let Some(id) = among(&bugs[..accepted]).or_else(|| among(&bugs[accepted..])) {
        return id;
    }
    let mut id = found.fingerprint.clone();
    while bugs.iter().any(|it| it.id == id) {
        id = identity.cause.id(id.as_str());
    }
    bugs.push(Bug {
        id: id.clone(),
        cause: Some(identity.cause),
        case: run.case.clone(),
        target: run.target.clone(),
        setup: Some(setup(run)),
    });
    id
}

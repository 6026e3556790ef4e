//! Joins what the hunts, the runs and the baseline say about each bug.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, NaiveDate, Utc};

use crate::{
    across::{Accepted, Baseline, Fingerprint, Hunted, Overview, Standing},
    command::schism,
    escape::{PROSE, VALUE, inert},
    hunt,
    number::count,
};

/// A bug, wherever it was seen.
#[derive(Debug, Clone)]
pub struct Bug {
    /// The id by which commands know it.
    pub id: Fingerprint,
    /// The other ids that it has had.
    pub also: BTreeSet<Fingerprint>,
    /// Its one title: that of the baseline, or else of the latest hunt, or else of the proof that its card shows.
    pub title: String,
    /// What the baseline says about it today.
    pub standing: Standing,
    /// Its entry in the baseline.
    pub accepted: Option<Accepted>,
    /// Whether a slow machine may have caused all that was seen of it.
    pub is_doubtful: bool,
    /// A bug from which a hunt could not tell it.
    pub perhaps: Option<Fingerprint>,
    /// When it was seen first and last.
    pub seen: Option<(DateTime<Utc>, DateTime<Utc>)>,
    /// The hunts that have seen it, the oldest first: the id of each, and that of its entry there.
    pub hunts: Vec<(String, Fingerprint)>,
    /// The configuration that repeats it.
    pub recipe: Option<Recipe>,
    /// The evidence that it is no longer there.
    pub gone: Option<Gone>,
}

/// The file of a bug. Of several, it is the latest with which the bug has come again.
#[derive(Debug, Clone)]
pub struct Recipe {
    /// The id of the hunt that wrote it.
    pub hunt: String,
    /// The folder of the run that has it, within the folder of runs.
    pub run: String,
    /// Its contents.
    pub text: String,
    /// How many tries showed the bug.
    pub hits: u32,
    /// That rate in words.
    pub rate: String,
}

/// The tries or runs that would have shown a bug.
#[derive(Debug, Clone)]
pub struct Gone {
    /// The time since which they are enough.
    pub since: DateTime<Utc>,
    /// Their number.
    pub misses: u64,
    /// Whether they were tries of the bug's file.
    pub are_tries: bool,
}

/// Returns all bugs. The most recently seen comes first.
pub(super) fn of(all: &Overview, baseline: &Baseline, today: NaiveDate) -> Vec<Bug> {
    let new = |id: &Fingerprint| Bug {
        id: id.clone(),
        also: BTreeSet::new(),
        title: (all.board.find(id)).map_or_else(String::new, |it| it.shortest.title.clone()),
        standing: baseline.standing_on(&all.board, id, today),
        accepted: baseline.find(id).cloned(),
        is_doubtful: false,
        perhaps: None,
        seen: None,
        hunts: Vec::new(),
        recipe: None,
        gone: None,
    };
    let accepted = baseline.findings.iter().map(|it| &it.fingerprint);
    let mut bugs = BTreeMap::from_iter(accepted.map(|id| (id, new(id))));
    for run in all.own_runs() {
        for found in &run.findings {
            let id = &found.fingerprint;
            let bug = bugs.entry(id).or_insert_with(|| new(id));
            bug.see(run.started);
        }
    }
    for hunted in &all.hunts {
        let entries = hunted.hunt.bugs.iter();
        for entry in entries.filter(|it| it.standing != hunt::Standing::Documented) {
            let id = hunted.id_of(&entry.id);
            // Without its run, an entry that stands for an accepted symptom belongs to no bug.
            if entry.standing != hunt::Standing::Known || bugs.contains_key(id) {
                bugs.entry(id).or_insert_with(|| new(id)).add(hunted, entry);
            }
        }
    }
    let ids = BTreeSet::from_iter(bugs.keys().copied());
    let mut bugs = Vec::from_iter(bugs.into_values());
    for bug in &mut bugs {
        let row = all.board.find(&bug.id);
        bug.also.extend(row.iter().flat_map(|it| it.also.clone()));
        bug.also.retain(|it| !ids.contains(it));
        let title = bug.accepted.as_ref().map_or(&bug.title, |it| &it.title);
        bug.title = inert(title, PROSE);
        let by_hunts = all.hunts.iter().filter_map(|it| {
            Some(Gone {
                since: it.hunt.started,
                misses: (*it.gone.get(&bug.id)?).into(),
                are_tries: true,
            })
        });
        // Runs say nothing about a bug that only hunts have shown.
        let by_runs = row.filter(|it| it.rate.seen > 0).and_then(|it| {
            Some(Gone {
                since: it.gone?,
                misses: it.quiet,
                are_tries: false,
            })
        });
        let last = bug.last();
        let gone = by_hunts.chain(by_runs).find(|it| Some(it.since) > last);
        bug.gone = gone;
    }
    bugs.sort_by_key(|it| std::cmp::Reverse(it.last()));
    bugs
}

impl Bug {
    fn see(&mut self, time: DateTime<Utc>) {
        let (first, last) = self.seen.unwrap_or((time, time));
        self.seen = Some((first.min(time), last.max(time)));
    }

    fn add(&mut self, hunted: &Hunted, entry: &hunt::Bug) {
        let hunt = &hunted.hunt;
        self.is_doubtful =
            entry.standing == hunt::Standing::Doubtful && (self.is_doubtful || self.seen.is_none());
        self.see(hunted.at(entry.first));
        self.hunts.push((hunt.id.clone(), entry.id.clone()));
        self.also.insert(entry.id.clone());
        let above = hunt.above(entry).map(|it| hunted.id_of(&it.id));
        self.perhaps = above.filter(|it| **it != self.id).cloned();
        let is_better = entry.hits > 0 || self.recipe.as_ref().is_none_or(|it| it.hits == 0);
        if is_better {
            hunt.sentence(entry).clone_into(&mut self.title);
        }
        if let Some(text) = entry.recipe.clone().filter(|_| is_better) {
            self.recipe = Some(Recipe {
                hunt: hunt.id.clone(),
                run: entry.run.clone(),
                text,
                hits: entry.hits,
                rate: inert(&hunt.rate(entry), PROSE),
            });
        }
    }

    pub(super) fn last(&self) -> Option<DateTime<Utc>> {
        self.seen.map(|it| it.1)
    }

    /// Returns whether a run or a hunt that shows it fails.
    pub fn fails(&self) -> bool {
        !self.standing.is_known() && !self.is_doubtful
    }

    /// Returns its id, and the others that it has had.
    pub(super) fn ids(&self) -> String {
        let others = self.also.iter().map(|it| format!(", also {it}"));
        self.id.to_string() + &String::from_iter(others)
    }

    /// Returns what the baseline has about it, in words.
    pub(crate) fn acceptance(&self) -> Option<String> {
        let accepted = self.accepted.as_ref()?;
        let mut parts = vec![format!("accepted on {}", accepted.since)];
        parts.extend(
            [&accepted.issue, &accepted.owner]
                .into_iter()
                .flatten()
                .cloned(),
        );
        parts.extend(accepted.expires.map(|day| match self.standing {
            Standing::Expired(_) => format!("expired on {day}"),
            _ => format!("until {day}"),
        }));
        let share = |most: f64| format!("in at most {:.0} % of runs", most * 100.0);
        parts.extend(accepted.max_rate.map(share));
        Some(inert(&parts.join(", "), PROSE))
    }

    /// Returns the evidence that it is gone, in words.
    pub(crate) fn absence(&self) -> Option<String> {
        let gone = self.gone.as_ref()?;
        let misses = match gone.are_tries {
            true => count(gone.misses, "try of its file", "tries of its file"),
            false => count(gone.misses, "run", "runs"),
        };
        Some(format!("not shown by {misses}"))
    }

    /// Returns the commands for it, each with what it does.
    pub(crate) fn commands(&self) -> Vec<(String, String)> {
        let id = &self.id;
        let repeat = self.recipe.iter().map(|it| repeating(id, &it.rate));
        let is_over = self.gone.is_some() || self.seen.is_none() && !self.standing.is_known();
        let change = match &self.accepted {
            Some(_) if is_over => Some(("Remove its entry", format!("accept --remove {id}"))),
            _ if is_over || self.standing.is_known() => None,
            None => return repeat.chain([accepting(id)]).collect(),
            Some(old) => {
                let flags = [("issue", &old.issue), ("owner", &old.owner)];
                let flags = flags.into_iter().filter_map(|(flag, value)| {
                    let value = inert(value.as_ref()?, VALUE);
                    Some(format!(" --{flag}={}", shlex::try_quote(&value).ok()?))
                });
                let command = format!("accept {id}{}", String::from_iter(flags));
                Some(("Accept it again, without a limit", command))
            }
        };
        let change = change.map(|(what, command)| (what.to_owned(), schism(command)));
        repeat.chain(change).collect()
    }
}

/// Returns the command that repeats a bug with its file, after what it does.
pub(crate) fn repeating(id: &Fingerprint, rate: &str) -> (String, String) {
    (format!("Repeat it ({rate})"), schism(format!("repro {id}")))
}

/// Returns the command that accepts a bug, after what it does.
pub(crate) fn accepting(id: &Fingerprint) -> (String, String) {
    ("Accept it".to_owned(), schism(format!("accept {id}")))
}

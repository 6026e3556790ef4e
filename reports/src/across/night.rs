//! The last night: what ran, how it ended, and what has become of the bugs. The index leads with it, and CI shows it beside the job.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};

use crate::{
    across::{Bug, Files, Fingerprint, Outcome, Overview, Standing, activity::Activity},
    escape::{markdown, mute_commands},
    number::{count, list},
};

/// The largest number of bugs, and of hunts and runs, in the summary.
const MAX_ROWS: usize = 50;

/// What has become of a bug. The most serious comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// It was seen last night, and is not in the baseline.
    New,
    /// It was seen last night, and its entry has expired.
    Expired,
    /// It was seen last night, and comes more often than its entry allows.
    TooOften,
    /// It was seen last night, but a slow machine may have caused it.
    Doubtful,
    /// It was not seen last night, and its entry has expired.
    Outdated,
    /// Enough tries or runs have not shown it.
    Gone,
    /// The baseline accepts it.
    Known,
    /// It is not accepted, and neither seen last night nor shown to be gone.
    Unseen,
}

impl Status {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Expired => "expired",
            Self::TooOften => "over its rate",
            Self::Doubtful => "doubtful",
            Self::Outdated => "expired, not seen",
            Self::Gone => "gone",
            Self::Known => "known",
            Self::Unseen => "not seen lately",
        }
    }

    pub(super) fn css_class(self) -> &'static str {
        match self {
            Self::New | Self::Expired | Self::TooOften => "fail",
            Self::Doubtful | Self::Outdated | Self::Unseen => "unknown",
            Self::Gone => "pass",
            Self::Known => "known",
        }
    }

    fn counted(self, n: u64) -> String {
        let (one, many) = match self {
            Self::New => ("new bug", "new bugs"),
            Self::Expired => (
                "bug whose entry has expired",
                "bugs whose entries have expired",
            ),
            Self::TooOften => ("bug over its rate", "bugs over their rates"),
            Self::Doubtful => ("doubtful finding", "doubtful findings"),
            Self::Outdated => ("expired entry", "expired entries"),
            Self::Gone => ("bug gone", "bugs gone"),
            Self::Known => ("known bug", "known bugs"),
            Self::Unseen => ("earlier bug not seen", "earlier bugs not seen"),
        };
        count(n, one, many)
    }
}

/// The last night of a folder of runs.
pub struct Night<'a> {
    /// Its hunts and runs, the worst first.
    pub(super) activities: Vec<Activity>,
    /// The bugs that it has news of, the most serious first.
    pub bugs: Vec<(Status, &'a Bug)>,
    /// All other bugs.
    pub earlier: Vec<(Status, &'a Bug)>,
}

impl<'a> Night<'a> {
    /// Picks the last night out of all that is known.
    pub fn new(all: &'a Overview, files: Files<'_>) -> Self {
        let dusk = all.dusk();
        let is_recent = |time: Option<DateTime<Utc>>| dusk.is_some() && time >= dusk;
        let runs = all.own_runs().filter(|it| is_recent(Some(it.started)));
        // A try shows in the list only if it is what makes a bug recent.
        let runs = runs.filter(|it| !it.is_try || it.outcome() == Outcome::Fail);
        let hunts = all
            .hunts
            .iter()
            .filter(|it| is_recent(Some(it.at(it.hunt.seconds))) || it.is_running);
        let unfinished = all.unfinished.iter();
        let unfinished = unfinished.filter(|it| it.running || is_recent(Some(it.started)));
        let campaigns = all.index.campaigns.newest.iter();
        let campaigns = campaigns.filter(|it| is_recent(Some(it.started)));
        let mut activities = Vec::from_iter(
            (hunts.rev().map(|it| Activity::of_hunt(all, it, files)))
                .chain(runs.rev().map(|it| Activity::of_run(all, it, files)))
                .chain(unfinished.map(|it| Activity::of_unfinished(it, files)))
                .chain(campaigns.filter_map(Activity::of_rest)),
        );
        activities.sort_by_key(|it| it.outcome);
        let status = |bug: &Bug| match (is_recent(bug.last()), &bug.standing) {
            _ if bug.gone.is_some() => Status::Gone,
            (true, Standing::New) if bug.is_doubtful => Status::Doubtful,
            (true, Standing::New) => Status::New,
            (true, Standing::Expired(_)) => Status::Expired,
            (true, Standing::TooOften(_)) => Status::TooOften,
            (_, Standing::Known) => Status::Known,
            (_, Standing::Expired(_)) => Status::Outdated,
            _ => Status::Unseen,
        };
        let mut bugs = Vec::from_iter(all.bugs.iter().map(|it| (status(it), it)));
        bugs.sort_by_key(|it| it.0);
        let (bugs, earlier) = bugs.into_iter().partition(|(status, bug)| match status {
            Status::Gone if bug.accepted.is_none() => {
                is_recent(bug.gone.as_ref().map(|it| it.since))
            }
            Status::Gone | Status::Outdated => true,
            _ => is_recent(bug.last()),
        });
        Self {
            activities,
            bugs,
            earlier,
        }
    }

    /// Returns the worst outcome of its hunts and runs, if it has any. A bug that has gone since counts as known.
    pub fn outcome(&self) -> Option<Outcome> {
        self.activities.iter().map(|it| it.today).min()
    }

    /// Returns the class that colours its headline.
    pub(super) fn css_class(&self) -> &'static str {
        match self.outcome() {
            Some(Outcome::Known) => "pass",
            outcome => outcome.map_or("unknown", Outcome::css_class),
        }
    }

    /// Returns the number of its bugs with each status. One that is perhaps the same as a new one does not count.
    fn counts(&self) -> BTreeMap<Status, u64> {
        let is_new = |id: &Fingerprint| {
            self.bugs
                .iter()
                .any(|it| it.0 == Status::New && it.1.id == *id)
        };
        let mut counts = BTreeMap::new();
        for (status, bug) in &self.bugs {
            if *status != Status::New || !bug.perhaps.as_ref().is_some_and(is_new) {
                *counts.entry(*status).or_default() += 1;
            }
        }
        counts
    }

    /// Returns its result in a few words: `1 new bug, 2 known bugs; 1 run killed`.
    pub fn headline(&self) -> String {
        if self.activities.is_empty() {
            return "No runs yet".to_owned();
        }
        let counts = self.counts();
        let mut parts = Vec::from_iter(counts.iter().map(|(status, n)| status.counted(*n)));
        if self.outcome() != Some(Outcome::Fail) {
            let none = if self.bugs.is_empty() {
                "No bug found"
            } else {
                "No new bug"
            };
            parts.insert(0, none.to_owned());
        }
        let mut troubles = BTreeMap::<_, u64>::new();
        for it in &self.activities {
            *troubles.entry((it.today, it.sort)).or_default() += 1;
        }
        let troubles = troubles.into_iter().filter_map(|((outcome, sort), n)| {
            let how = match outcome {
                Outcome::Fail if counts.is_empty() => "failed",
                Outcome::Fail | Outcome::Known | Outcome::Pass => return None,
                Outcome::Error => "broke",
                Outcome::Unknown => "without a verdict",
                Outcome::Drift => "with an outdated baseline",
                Outcome::Killed | Outcome::Interrupted | Outcome::Running => outcome.word(),
            };
            Some(format!("{} {how}", sort.counted(n)))
        });
        let halves = [parts, troubles.collect()].map(|it| it.join(", "));
        Vec::from_iter(halves.into_iter().filter(|it| !it.is_empty())).join("; ")
    }

    /// Says what ran, and when: `1 hunt and 2 runs, begun 2027-01-08 02:17 to 2027-01-08 02:19 UTC`.
    pub(super) fn extent(&self) -> Option<String> {
        let mut sorts = BTreeMap::<_, u64>::new();
        for it in &self.activities {
            *sorts.entry(it.sort).or_default() += 1;
        }
        let sorts = Vec::from_iter(sorts.into_iter().map(|(sort, n)| sort.counted(n)));
        let starts = self.activities.iter().map(|it| when(&it.started));
        let mut times = vec![starts.clone().min()?, starts.max()?];
        times.dedup();
        Some(format!(
            "{}, begun {} UTC",
            list(&sorts),
            times.join(" to ")
        ))
    }

    /// Returns the text that a CI service shows beside the job, in Markdown.
    pub fn summary(&self) -> String {
        let table = |head: &str, rows: Vec<[String; 3]>| {
            let each = rows.iter().take(MAX_ROWS).map(|cells| {
                format!(
                    "| {} |\n",
                    cells.each_ref().map(|it| markdown(it)).join(" | ")
                )
            });
            let more = (rows.len() > MAX_ROWS)
                .then(|| format!("\nindex.html has {} more.\n", rows.len() - MAX_ROWS));
            match String::from_iter(each.chain(more)) {
                rows if rows.is_empty() => rows,
                rows => format!("\n{head}\n|---|---|---|\n{rows}"),
            }
        };
        let bugs = self.bugs.iter().map(|(status, bug)| {
            let perhaps = (bug.perhaps.as_ref()).map(|it| format!("perhaps the same as {it}"));
            let notes = [perhaps, bug.absence(), bug.acceptance()]
                .into_iter()
                .flatten();
            let notes = String::from_iter(notes.map(|it| format!("; {it}")));
            [
                status.word().to_owned() + &notes,
                bug.title.clone(),
                bug.id.to_string(),
            ]
        });
        let activities = self.activities.iter().map(|it| {
            [
                it.outcome.word().to_owned(),
                it.what.clone(),
                it.words.clone(),
            ]
        });
        mute_commands(&format!(
            "# schism: {}\n\n{}\n{}{}\n",
            markdown(&self.headline()),
            self.extent().unwrap_or_default(),
            table("| status | bug | id |", bugs.collect()),
            table("| outcome | what | result |", activities.collect()),
        ))
    }
}

pub(super) fn when(time: &DateTime<Utc>) -> String {
    time.format("%Y-%m-%d %H:%M").to_string()
}

//! A hunt or a run as a row of a table.

use chrono::{DateTime, Utc};

use crate::{
    across::{Campaign, Ending, Entry, Files, Fingerprint, Hunted, Outcome, Overview, Unfinished},
    command::schism,
    escape::{VALUE, inert},
    hunt::{self, Standing, clock},
    number::{count, nanos},
};

/// What a row stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sort {
    Hunt,
    Run,
    Try,
    Suite,
}

impl Sort {
    pub(super) fn counted(self, n: u64) -> String {
        match self {
            Self::Hunt => count(n, "hunt", "hunts"),
            Self::Run => count(n, "run", "runs"),
            Self::Try => count(n, "try", "tries"),
            Self::Suite => count(n, "suite", "suites"),
        }
    }
}

/// A row.
pub(super) struct Activity {
    pub(super) sort: Sort,
    pub(super) outcome: Outcome,
    /// Its outcome without the bugs that have gone since.
    pub(super) today: Outcome,
    /// What was tested.
    pub(super) what: String,
    pub(super) id: String,
    pub(super) started: DateTime<Utc>,
    /// The duration, and the exit code with which it ended.
    pub(super) ending: Vec<String>,
    /// What it has found, or why it has no verdict.
    pub(super) words: String,
    /// The address of its page.
    pub(super) page: Option<String>,
    /// Further addresses, each after its label.
    pub(super) links: Vec<(&'static str, String)>,
    /// The commands that it calls for.
    pub(super) commands: Vec<String>,
}

impl Activity {
    fn new(sort: Sort, outcome: Outcome, id: &str, started: DateTime<Utc>) -> Self {
        Self {
            sort,
            outcome,
            today: outcome,
            what: String::new(),
            id: inert(id, VALUE),
            started,
            ending: Vec::new(),
            words: String::new(),
            page: None,
            links: Vec::new(),
            commands: Vec::new(),
        }
    }

    pub(super) fn of_run(overview: &Overview, run: &Entry, files: Files<'_>) -> Self {
        let titles = run.findings.iter().map(|it| &it.title);
        let all = Vec::from_iter(titles.chain(&run.reasons).map(String::as_str));
        let (sort, of) = match run.is_try {
            true => (Sort::Try, "a try of "),
            false => (Sort::Run, ""),
        };
        let is_there = files.find(&run.path(), "verdict.json").is_some();
        Self {
            today: run.outcome_without(|it| it.is_known || is_gone(overview, &it.fingerprint)),
            what: format!("{of}{}", run.case_and_faults()),
            ending: ending(nanos(run.duration), run.exit),
            words: match all.len() {
                0..=3 => all.join("; "),
                n => format!("{}; and {} more", all[..3].join("; "), n - 3),
            },
            page: files.find(&run.path(), "report.html"),
            links: match files.is_served && is_there {
                true => served(&run.path(), &run.id, files),
                false => Vec::new(),
            },
            ..Self::new(sort, run.outcome(), &run.id, run.started)
        }
    }

    pub(super) fn of_unfinished(run: &Unfinished, files: Files<'_>) -> Self {
        let (id, phase) = (&run.id, inert(&run.phase, VALUE));
        let folder = format!("{}/{}/{id}", run.case, run.faults);
        let (outcome, words, commands) = match run.running {
            true => (Outcome::Running, phase, &[][..]),
            false => (
                Outcome::Killed,
                format!("interrupted in {phase}"),
                &["heal", "check"][..],
            ),
        };
        Self {
            what: format!("{} × {}", run.case, run.faults),
            words,
            page: match files.is_served {
                true => Some(format!("live/{id}")),
                // A hunt deletes most of its runs when they have ended.
                false => files.find(&folder, "log.txt").filter(|_| !run.running),
            },
            links: match files.is_served {
                true => served(&folder, id, files),
                false => Vec::new(),
            },
            commands: commands
                .iter()
                .map(|it| schism(format!("{it} {id}")))
                .collect(),
            ..Self::new(Sort::Run, outcome, id, run.started)
        }
    }

    pub(super) fn of_hunt(all: &Overview, hunted: &Hunted, files: Files<'_>) -> Self {
        let hunt = hunted.hunt.today(&hunted.aliases, all);
        let is_thin = !hunt.lacks().is_empty() || hunt.count(Standing::Doubtful) > 0;
        let otherwise = match (hunt.exit, Outcome::of_exit(hunt.exit)) {
            (None, _) if hunted.is_running => Outcome::Running,
            (None, _) => Outcome::Killed,
            (_, Some(outcome)) => outcome,
            _ if hunt.stopped => Outcome::Interrupted,
            // Nobody asks for the evidence of a hunt that has found a bug.
            (Some(1), _) => Outcome::Known,
            (Some(3), _) => Outcome::Unknown,
            _ if is_thin => Outcome::Unknown,
            _ if hunt.count(Standing::Known) > 0 => Outcome::Known,
            _ => Outcome::Pass,
        };
        let folder = hunt::folder(&hunt.id);
        let shard = hunt.shard.iter().map(|it| format!(", {it}"));
        let clusters = count(hunt.clusters.len() as u64, "cluster", "clusters");
        let merged = files.find(&folder, hunt::MERGED_PAGE);
        let new = Vec::from_iter(hunt.bugs.iter().filter(|it| it.standing == Standing::New));
        let failed_if = |has_bugs| if has_bugs { Outcome::Fail } else { otherwise };
        let outcome = failed_if(!new.is_empty());
        Self {
            today: failed_if(new.iter().any(|it| !is_gone(all, hunted.id_of(&it.id)))),
            what: inert(
                &format!("hunt in {}{}", hunt.system, String::from_iter(shard)),
                VALUE,
            ),
            ending: ending(clock(hunt.seconds), hunt.exit),
            words: format!("{}; {clusters}", hunt.headline()),
            page: files.find(&folder, hunt::PAGE),
            links: Vec::from_iter(merged.map(|it| ("merged", it))),
            ..Self::new(Sort::Hunt, outcome, &hunt.id, hunt.started)
        }
    }

    /// Returns a row for the runs of a campaign that have no folder, if there are any.
    pub(super) fn of_rest(campaign: &Campaign) -> Option<Self> {
        let rest = Vec::from_iter(campaign.runs.iter().filter(|it| it.id.is_none()));
        let endings = rest.iter().map(|it| it.ending.unwrap_or(Ending::Unknown));
        let outcome = endings.map(Outcome::from).min()?;
        let all = count(campaign.runs.len() as u64, "run", "runs");
        Some(Self {
            what: "suite".to_owned(),
            words: format!("{} of {all} had not begun, or were refused", rest.len()),
            page: Some("#suites".to_owned()),
            ..Self::new(Sort::Suite, outcome, &campaign.id, campaign.started)
        })
    }
}

fn is_gone(all: &Overview, id: &Fingerprint) -> bool {
    all.bug(id).is_some_and(|it| it.gone.is_some())
}

fn ending(took: String, exit: Option<u8>) -> Vec<String> {
    let exit = exit.map(|it| format!("exit code {it}"));
    [took].into_iter().chain(exit).collect()
}

/// Returns the pages that a server has for a run.
fn served(folder: &str, id: &str, files: Files<'_>) -> Vec<(&'static str, String)> {
    let journals = ["history.jsonl", "history.jsonl.zst"];
    let journal = journals.iter().find_map(|it| files.find(folder, it));
    let history = journal.map(|_| ("history", format!("history/{id}")));
    let others = [
        ("log", format!("live/{id}")),
        ("files", format!("files/{id}")),
        ("download", format!("download/{id}.tar.gz")),
    ];
    history.into_iter().chain(others).collect()
}

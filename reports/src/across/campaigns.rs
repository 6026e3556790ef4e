//! Builds the table of campaigns on the index page. A campaign is a set of runs that one command started. Each campaign has one
//! row, even if its runs test several configurations.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, Utc};

use crate::{
    across::{
        Cell, Ending, Entry, Index, Outcome,
        grid::{cell, newcomers},
    },
    number::{count, grouped},
};

/// The largest number of campaigns that are shown.
pub const MAX_CAMPAIGNS: usize = 50;
/// The largest number of runs that are shown for one campaign.
const MAX_CELLS: usize = 100;

/// A campaign, as read from the file that records it. The strings are already free of invisible and control characters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Campaign {
    /// The name of the campaign.
    pub id: String,
    /// The time at which the campaign started.
    pub started: DateTime<Utc>,
    /// The shard of this campaign, if the runs were divided among several campaigns. `1/4` means the first of four shards.
    pub shard: Option<String>,
    /// The runs that the campaign has planned.
    pub runs: Vec<Planned>,
}

/// A planned run of a campaign.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Planned {
    /// The id of the run, if it got far enough to have one.
    pub id: Option<String>,
    /// The result of the run, if it has ended. A run that was refused has a result, but no id.
    pub ending: Option<Ending>,
}

/// The campaigns of a folder.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Campaigns {
    /// The newest campaigns, at most [`MAX_CAMPAIGNS`]. The newest one comes first.
    pub newest: Vec<Campaign>,
    /// The total number of campaigns.
    pub of: usize,
}

/// A campaign, with the results of its runs.
#[derive(Debug, Clone, PartialEq)]
pub struct CampaignRow {
    /// The name of the campaign.
    pub id: String,
    /// The time at which the campaign started.
    pub started: DateTime<Utc>,
    /// How the runs ended, in words: `12 runs, shard 1/4: 9 pass · 1 fail · 2 without a verdict`.
    pub words: String,
    /// The number of distinct findings, and the number of runs with a finding that no earlier run had:
    /// `3 findings, 1 run with a new one`.
    pub findings: String,
    /// The worst result among the runs; `None` while no run has ended.
    pub worst: Option<Outcome>,
    /// The runs that have ended, the worst first.
    pub cells: Vec<Cell>,
    /// The number of finished runs that did not fit in `cells`.
    pub more: usize,
}

/// Returns one row for each campaign, in the order of the index.
pub(super) fn rows(index: &Index) -> Vec<CampaignRow> {
    let new = newcomers(index);
    let entries: BTreeMap<&str, &Entry> =
        index.entries.iter().map(|e| (e.id.as_str(), e)).collect();
    let row = |campaign: &Campaign| row(campaign, &entries, &new);
    let newest = index.campaigns.newest.iter().take(MAX_CAMPAIGNS);
    newest.map(row).collect()
}

fn row(campaign: &Campaign, entries: &BTreeMap<&str, &Entry>, new: &BTreeSet<&str>) -> CampaignRow {
    let mut ended: Vec<&Entry> = campaign
        .runs
        .iter()
        .filter_map(|run| entries.get(run.id.as_deref()?).copied())
        .collect();
    ended.sort_by_key(|entry| entry.outcome());
    let mut outcomes = BTreeMap::<Outcome, usize>::new();
    for run in &campaign.runs {
        let entry = run.id.as_deref().and_then(|id| entries.get(id));
        if let Some(ending) = run.ending {
            let outcome = entry.map_or(ending.into(), |it| it.outcome());
            *outcomes.entry(outcome).or_default() += 1;
        }
    }
    let counts = outcomes.iter();
    let mut counts =
        Vec::from_iter(counts.map(|(it, n)| format!("{} {}", grouped(*n as u64), it.word())));
    let open = campaign.runs.len() - outcomes.values().sum::<usize>();
    if open > 0 {
        counts.push(format!("{} without a verdict", grouped(open as u64)));
    }
    let shard = campaign.shard.as_ref();
    let words = format!(
        "{}{}: {}",
        count(campaign.runs.len() as u64, "run", "runs"),
        shard.map_or_else(String::new, |shard| format!(", shard {shard}")),
        counts.join(" · ")
    );
    let kinds: BTreeSet<_> = ended
        .iter()
        .flat_map(|e| e.findings.iter().map(|f| &f.fingerprint))
        .collect();
    let fresh = ended.iter().filter(|e| new.contains(e.id.as_str())).count();
    let mut findings = count(kinds.len() as u64, "finding", "findings");
    if fresh > 0 {
        let runs = count(fresh as u64, "run", "runs");
        findings.push_str(&format!(", {runs} with a new one"));
    }
    let shown = ended.iter().take(MAX_CELLS).map(|entry| {
        let cell = cell(entry, new.contains(entry.id.as_str()));
        Cell {
            words: format!("{}, {}", entry.case_and_faults(), cell.words),
            ..cell
        }
    });
    CampaignRow {
        id: campaign.id.clone(),
        started: campaign.started,
        words,
        findings,
        worst: outcomes.keys().next().copied(),
        cells: shown.collect(),
        more: ended.len().saturating_sub(MAX_CELLS),
    }
}

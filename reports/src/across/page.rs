//! Renders `index.html`, a static page that leads with the last night. The page loads nothing and runs no script. `schism serve` shows
//! the same page, with links to its further ones.

use std::collections::BTreeSet;

use askama::Template;

use crate::{
    across::{
        Bug, CampaignRow, Cell, Files, Grid, Health, Night, Outcome, Overview, Row, Status, Trend,
        activity::Activity, campaigns, night::when,
    },
    command::schism,
    escape::{PROSE, inert},
    hunt,
    number::{count, grouped, list},
};

/// The files beside the index that it links to, each with its label.
pub const BESIDE: [(&str, &str); 2] = [
    ("TRACK_RECORD.md", "Track record"),
    ("designs.html", "Designs of the demo"),
];
/// The largest number of runs in the list of all.
const MAX_RUNS: usize = 200;
/// The number of the night's hunts and runs after which those that have passed are left out.
const MAX_PASSED: usize = 12;
/// The largest number of bugs in each list.
const MAX_FINDINGS: usize = 500;
/// The largest number of reasons that the page lists for runs that ended with an error or without a conclusion.
const MAX_REASONS: usize = 20;

/// The content security policy of the page: nothing is loaded, and nothing runs. The page contains this policy. A
/// server should also send the policy in an HTTP header.
pub const POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";

/// Returns the page.
pub fn index_page(all: &Overview, files: Files<'_>) -> String {
    // A hunt that has not ended may yet delete its runs.
    let runs = all.index.entries.iter().rev();
    let runs = runs.filter(|run| all.hunt_of(run).is_none_or(|it| !it.is_running));
    let killed = all.unfinished.iter().filter(|it| !it.running);
    let mut runs = Vec::from_iter(
        (runs
            .take(MAX_RUNS)
            .map(|it| Activity::of_run(all, it, files)))
        .chain(killed.map(|it| Activity::of_unfinished(it, files))),
    );
    runs.sort_by(|a, b| (b.started, &b.id).cmp(&(a.started, &a.id)));
    let hunts = all.hunts.iter().rev();
    let page = Page {
        night: Night::new(all, files),
        hunts: hunts.map(|it| Activity::of_hunt(all, it, files)).collect(),
        grid: Grid::new(&all.index),
        health: Health::new(&all.index),
        campaigns: campaigns::rows(&all.index),
        runs,
        all,
        files,
    };
    page.render().expect("the template writes to memory")
}

#[derive(Template)]
#[template(path = "index.html")]
struct Page<'a> {
    all: &'a Overview,
    files: Files<'a>,
    night: Night<'a>,
    hunts: Vec<Activity>,
    runs: Vec<Activity>,
    grid: Grid,
    health: Health,
    campaigns: Vec<CampaignRow>,
}

/// What the page says about a bug.
struct Card<'a> {
    status: Status,
    bug: &'a Bug,
    /// Texts and addresses, each after its label.
    facts: Vec<(&'static str, String)>,
    links: Vec<(String, String)>,
    commands: Vec<(String, String)>,
}

/// The functions that the template calls.
impl Page<'_> {
    fn n(&self, n: &u64) -> String {
        grouped(*n)
    }

    fn text(&self, text: &str) -> String {
        inert(text, PROSE)
    }

    fn rebuilding(&self) -> String {
        schism("index --rebuild")
    }

    fn beside(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        BESIDE.into_iter().filter(|it| (self.files.has)(it.0))
    }

    /// Returns the rows of the night that need a look, and some of those that have passed.
    fn recent(&self) -> &[Activity] {
        let all = &self.night.activities;
        let troubled = all.partition_point(|it| it.outcome < Outcome::Known);
        &all[..troubled.clamp(MAX_PASSED, MAX_RUNS).min(all.len())]
    }

    fn cards<'b>(&self, bugs: &[(Status, &'b Bug)]) -> Vec<Card<'b>> {
        let shown = bugs.iter().take(MAX_FINDINGS);
        shown.map(|it| self.card(it.0, it.1)).collect()
    }

    fn card<'b>(&self, status: Status, bug: &'b Bug) -> Card<'b> {
        let row = self.all.board.find(&bug.id);
        let sampled = row.filter(|it| it.rate.of > 0);
        let seen = bug
            .seen
            .map(|(first, last)| match [when(&first), when(&last)] {
                [first, last] if first == last => first,
                [first, last] => format!("{last}, first {first}"),
            });
        let hunts = BTreeSet::from_iter(bug.hunts.iter().map(|it| &it.0)).len() as u64;
        let hunts = (hunts > 0).then(|| format!(", by {}", count(hunts, "hunt", "hunts")));
        let facts = [
            ("Gone", bug.absence()),
            ("Baseline", bug.acceptance()),
            ("Seen", seen.map(|it| it + &hunts.unwrap_or_default())),
            ("In runs", sampled.map(rate)),
            ("Version", sampled.and_then(version)),
            (
                "Perhaps the same as",
                bug.perhaps.as_ref().map(ToString::to_string),
            ),
        ];
        let of_hunt = bug.hunts.last().and_then(|(hunt, entry)| {
            let page = self.files.find(&hunt::folder(hunt), hunt::PAGE)?;
            Some(("its last hunt".to_owned(), format!("{page}#bug-{entry}")))
        });
        let of_recipe = ["bug.md", "schism.yaml"].into_iter().filter_map(|name| {
            Some((
                name.to_owned(),
                self.files.find(&bug.recipe.as_ref()?.run, name)?,
            ))
        });
        let proof = row.map(|it| &it.shortest).and_then(|it| {
            let label = format!(
                "shortest proof, {}",
                count(it.calls as u64, "operation", "operations")
            );
            Some((label, self.files.find(&it.path, "report.html")?))
        });
        let show = row
            .and_then(|it| it.shortest.showing())
            .filter(|_| bug.recipe.is_none());
        let show = show.map(|it| ("Show its proof".to_owned(), it));
        Card {
            status,
            bug,
            facts: Vec::from_iter(facts.into_iter().filter_map(|it| Some((it.0, it.1?)))),
            links: of_hunt.into_iter().chain(of_recipe).chain(proof).collect(),
            commands: show.into_iter().chain(bug.commands()).collect(),
        }
    }

    fn bugs_left_out(&self, bugs: &[(Status, &Bug)]) -> Option<String> {
        (bugs.len() > MAX_FINDINGS).then(|| {
            format!(
                "{MAX_FINDINGS} of {} are shown.",
                grouped(bugs.len() as u64)
            )
        })
    }

    fn left_out(&self) -> Option<String> {
        let all = self.all.index.entries.len();
        (all > MAX_RUNS).then(|| {
            format!(
                "The newest {MAX_RUNS} of {} runs; {} shows all.",
                grouped(all as u64),
                schism("list")
            )
        })
    }

    fn campaigns_left_out(&self) -> Option<String> {
        let (all, shown) = (self.all.index.campaigns.of, self.campaigns.len());
        (shown < all).then(|| {
            format!(
                "{} of {} suites shown; suites/ has the records of all.",
                grouped(shown as u64),
                grouped(all as u64)
            )
        })
    }

    fn reasons<'b>(&self, reasons: &'b [(String, u64)]) -> &'b [(String, u64)] {
        &reasons[..reasons.len().min(MAX_REASONS)]
    }

    fn more_reasons(&self, reasons: &[(String, u64)]) -> Option<String> {
        let more = reasons.len().saturating_sub(MAX_REASONS);
        (more > 0).then(|| format!("and {} more", grouped(more as u64)))
    }

    fn classes(&self, cell: &Cell) -> String {
        let mut classes = cell.outcome.css_class().to_owned();
        for (is, class) in [(cell.interrupted, " hollow"), (cell.new, " new")] {
            if is {
                classes.push_str(class);
            }
        }
        classes
    }

    /// Returns the points of a sparkline through these values. The line is 90 wide and 18 high, and its vertical axis starts at
    /// zero.
    fn spark(&self, values: &[f64]) -> Option<String> {
        let top = values.iter().copied().fold(0.0, f64::max);
        if values.len() < 2 || top <= 0.0 {
            return None;
        }
        let step = 88.0 / (values.len() - 1) as f64;
        let points = values.iter().enumerate();
        let points: Vec<String> = points
            .map(|(i, v)| format!("{:.1},{:.1}", 1.0 + i as f64 * step, 17.0 - v / top * 16.0))
            .collect();
        Some(points.join(" "))
    }
}

/// Says how often runs have shown a bug.
fn rate(row: &Row) -> String {
    let mut words = format!("{} of {}", row.rate.text(), row.case);
    if !row.last_seen.faults.is_empty() {
        words += &format!(", during {}", list(&row.last_seen.faults));
    }
    if row.blind > 0 {
        words += &format!("; {} more could not have shown it", grouped(row.blind));
    }
    words
        + match row.trend {
            Some(Trend::More) => "; more often lately",
            Some(Trend::Less) => "; less often lately",
            None => "",
        }
}

fn version(row: &Row) -> Option<String> {
    row.version.as_ref().map(|v| {
        format!(
            "first seen in {}: {}/{} before, {}/{} since; p = {:.3}",
            v.version, v.before.seen, v.before.of, v.after.seen, v.after.of, v.p
        )
    })
}

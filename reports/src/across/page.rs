//! Renders `index.html`, a static page that summarizes all runs. The page loads nothing and runs no script. `schism serve` shows
//! the same page, together with the runs in progress.

use askama::Template;

use crate::{
    across::{Board, CampaignRow, Cell, Ending, Entry, Grid, Health, Index, Row, Trend, campaigns},
    escape::{VALUE, inert},
    number::{count, grouped, list, nanos},
    property,
};

/// The largest number of runs in the list.
const MAX_RUNS: usize = 200;
/// The largest number of findings that the page lists.
const MAX_FINDINGS: usize = 500;
/// The largest number of reasons that the page lists for runs that ended with an error or without a conclusion.
const MAX_REASONS: usize = 20;

/// The content security policy of the page: nothing is loaded, and nothing runs. The page contains this policy. A
/// server should also send the policy in an HTTP header.
pub const POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";

/// The live information that only a server can add to the page. The strings are already free of invisible and control characters.
#[derive(Debug, Clone, Default)]
pub struct Now {
    /// The runs without a verdict. Runs in progress come first.
    pub unfinished: Vec<Unfinished>,
    /// The problems that occurred while the page was made.
    pub notes: Vec<String>,
}

/// A run without a verdict.
#[derive(Debug, Clone)]
pub struct Unfinished {
    /// The id of the run, which is the name of its directory.
    pub id: String,
    /// The name of the case: `register-etcd`.
    pub case: String,
    /// The kinds of fault that were asked for: `partition+kill`.
    pub faults: String,
    /// The time at which the run started.
    pub started: chrono::DateTime<chrono::Utc>,
    /// Whether the run is still in progress.
    pub running: bool,
    /// The last message of the run about its progress.
    pub phase: String,
}

/// Returns the page. The callback `known` looks up a finding in the baseline (the list of known findings). It returns a label
/// such as `known until 2026-12-01`, or `None` if the finding is not in the baseline.
pub fn index_page(index: &Index, known: &dyn Fn(&Row) -> Option<String>) -> String {
    render(index, known, None)
}

/// Returns the page as a server shows it: with the runs in progress, and with links to pages that only a server has.
pub fn live_index_page(index: &Index, known: &dyn Fn(&Row) -> Option<String>, now: &Now) -> String {
    render(index, known, Some(now))
}

fn render(index: &Index, known: &dyn Fn(&Row) -> Option<String>, now: Option<&Now>) -> String {
    let (grid, board, health) = (Grid::new(index), Board::new(index), Health::new(index));
    let newest = grid.rows.iter().filter_map(|row| row.cells.last());
    let mut today = Ending::ALL.map(|ending| (ending, 0));
    for cell in newest {
        for (ending, n) in &mut today {
            *n += u64::from(cell.ending == *ending);
        }
    }
    Page {
        known: board
            .rows
            .iter()
            .map(|row| known(row).map(|words| inert(&words, VALUE)))
            .collect(),
        runs: index.entries.iter().rev().take(MAX_RUNS).collect(),
        campaigns: campaigns::rows(index),
        i: index,
        grid,
        board,
        health,
        today,
        now,
    }
    .render()
    .expect("the template writes to memory")
}

#[derive(Template)]
#[template(path = "index.html")]
struct Page<'a> {
    i: &'a Index,
    grid: Grid,
    board: Board,
    known: Vec<Option<String>>,
    health: Health,
    runs: Vec<&'a Entry>,
    campaigns: Vec<CampaignRow>,
    /// For each verdict (fail, error, unknown, pass), the number of rows in the grid whose newest run had that verdict. A row holds
    /// the runs of one case with the same kinds of fault.
    today: [(Ending, u64); 4],
    now: Option<&'a Now>,
}

/// The functions that the template calls.
impl Page<'_> {
    fn worst(&self) -> &'static str {
        let worst = self.today.iter().find(|(_, n)| *n > 0);
        worst.map_or("unknown", |(ending, _)| ending.word())
    }

    fn total(&self) -> String {
        count(self.i.entries.len() as u64, "run", "runs")
    }

    fn open(&self) -> String {
        let open = self.board.rows.iter().filter(|r| r.open).count();
        count(open as u64, "open finding", "open findings")
    }

    fn n(&self, n: &u64) -> String {
        grouped(*n)
    }

    fn findings(&self) -> impl Iterator<Item = (&Row, &Option<String>)> {
        self.board.rows.iter().zip(&self.known).take(MAX_FINDINGS)
    }

    fn left_out(&self) -> Option<String> {
        let (all, shown) = (self.i.entries.len(), self.runs.len());
        (shown < all).then(|| {
            format!(
                "The newest {} of {} runs; schism list shows all.",
                grouped(shown as u64),
                grouped(all as u64)
            )
        })
    }

    fn campaigns_left_out(&self) -> Option<String> {
        let (all, shown) = (self.i.campaigns.of, self.campaigns.len());
        (shown < all).then(|| {
            format!(
                "{} of {} suites shown; suites/ has the records of all.",
                grouped(shown as u64),
                grouped(all as u64)
            )
        })
    }

    fn findings_left_out(&self) -> Option<String> {
        let all = self.board.rows.len();
        (all > MAX_FINDINGS).then(|| {
            format!(
                "{MAX_FINDINGS} of {} findings shown, most recent first.",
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
        let mut classes = cell.ending.word().to_owned();
        for (is, class) in [(cell.interrupted, " hollow"), (cell.new, " new")] {
            if is {
                classes.push_str(class);
            }
        }
        classes
    }

    fn trend(&self, row: &Row) -> &'static str {
        match row.trend {
            Some(Trend::More) => "↑ more often lately",
            Some(Trend::Less) => "↓ less often lately",
            None => "",
        }
    }

    fn during(&self, row: &Row) -> String {
        match row.last_seen.faults.as_slice() {
            [] => "no active fault".to_owned(),
            faults => format!("during {}", list(faults)),
        }
    }

    fn blind(&self, row: &Row) -> Option<String> {
        (row.blind > 0).then(|| {
            let all = row.blind + row.rate.of;
            format!(
                "{} of {} could not have shown this finding",
                grouped(row.blind),
                count(all, "run", "runs")
            )
        })
    }

    fn version(&self, row: &Row) -> Option<String> {
        row.version.as_ref().map(|v| {
            format!(
                "first seen in {}: {}/{} before, {}/{} since; p = {:.3}",
                v.version, v.before.seen, v.before.of, v.after.seen, v.after.of, v.p
            )
        })
    }

    fn when(&self, time: &chrono::DateTime<chrono::Utc>) -> String {
        time.format("%Y-%m-%d %H:%M").to_string()
    }

    fn p99(&self, entry: &Entry) -> String {
        entry.brief.map_or("–".to_owned(), |b| nanos(b.p99))
    }

    fn took(&self, entry: &Entry) -> String {
        nanos(entry.duration)
    }

    fn what(&self, entry: &Entry) -> String {
        let titles = entry.findings.iter().map(|f| &f.title);
        let all: Vec<&str> = titles.chain(&entry.reasons).map(String::as_str).collect();
        match all.len() {
            0..=3 => all.join("; "),
            n => format!("{}; and {} more", all[..3].join("; "), n - 3),
        }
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

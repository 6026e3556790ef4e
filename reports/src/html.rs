//! Renders `report.html`, the report of one run. The page is a single self-contained file, and loads nothing else.
//!
//! Everything except the timeline explorer is static. The page's content security policy forbids loading any resource, and allows
//! only one script, which is identified by its hash. So malicious text in a report would be harmless even if it were not escaped.
//! The template only arranges the data of the [`Report`].

use std::borrow::Borrow;

use askama::Template;
use base64::{Engine, engine::general_purpose::STANDARD};
use checkers::Harm;
use history::{ClockReading, Nanos};
use sha2::{Digest, Sha256};

use crate::{
    Cell, Conclusion, Doubt, FindingView, LogLine, LogRow, LogsView, NodeLines, Report, Row,
    Window, availability, brief, cap, charts, circle, clocks, exercised,
    finding::rerun,
    gist::{self, Gist},
    glossary, lanes, logs, messages,
    number::{count, grouped, list, nanos, percent, span},
    picture::{self, Picture},
    property, ribbon, story, text, timeline,
};

/// The only script of the page. It draws the timeline explorer and switches the colour scheme.
const SCRIPT: &str = concat!(
    "\"use strict\";(() => {\n",
    include_str!("../templates/explorer/data.js"),
    include_str!("../templates/explorer/lanes.js"),
    include_str!("../templates/explorer/draw.js"),
    include_str!("../templates/explorer/main.js"),
    "})();"
);

/// The largest number of findings that get a full card. The other findings are listed in rows.
pub const MAX_CARDS: usize = 50;
/// The largest number of calls that a card shows from the proof of its finding.
pub const MAX_PROOF: usize = 40;
/// The largest number of faults that a card names.
pub const MAX_DURING: usize = 8;
/// The largest number of rows for findings that have no card.
pub const MAX_REST: usize = 1_000;
/// The largest number of faults that the table shows.
pub const MAX_FAULTS: usize = 500;

/// Returns the page of a run. With a gist, the page begins with that of a finding.
pub fn page(report: &Report, gist: Option<&Gist>) -> String {
    let (mut all, bugs) = (Vec::from_iter(&report.findings), report.bugs());
    let lead = all
        .iter()
        .position(|it| gist.is_some_and(|gist| gist.finding == it.number));
    if let Some(at @ ..MAX_CARDS) = lead {
        all[..=at].rotate_right(1);
    }
    let echoes = |view: &FindingView| {
        bugs.iter()
            .find(|it| it.0.number == view.number)
            .map(|it| it.1.clone())
    };
    Page {
        lead: gist,
        picture: gist.and_then(|it| picture::of(it, report)),
        r: report,
        cards: (all.iter().take(MAX_CARDS))
            .map(|view| card(report, view, echoes(view).unwrap_or_default()))
            .collect(),
        rest: all.iter().skip(MAX_CARDS).copied().collect(),
        lanes: lanes::drawing(report),
        throughput: charts::throughput(report),
        latency: charts::latency(report),
        rerun: rerun(&report.meta).map(|(command, _)| command),
        ribbon: ribbon::drawing(report),
        availability: availability::drawing(report),
        clocks: clocks::drawing(report),
        messages: messages::drawing(&report.messages),
        readings: clocks::readings(report),
        script: SCRIPT,
        policy: policy(),
    }
    .render()
    .expect("the template writes to memory")
}

/// Returns the content security policy of the page: nothing is loaded, and one script may run. The page embeds this
/// policy, and a web server should also send it as a header.
pub fn policy() -> String {
    format!(
        "default-src 'none'; script-src {}; style-src 'unsafe-inline'; img-src data: blob:; base-uri 'none'; form-action 'none'",
        hash(SCRIPT)
    )
}

/// Returns the expression that allows this script in a content security policy.
pub(crate) fn hash(script: &str) -> String {
    format!("'sha256-{}'", STANDARD.encode(Sha256::digest(script)))
}

#[derive(Template)]
#[template(path = "report.html")]
struct Page<'a> {
    r: &'a Report,
    lead: Option<&'a Gist>,
    picture: Option<Picture>,
    cards: Vec<Card<'a>>,
    rest: Vec<&'a FindingView>,
    lanes: String,
    throughput: String,
    latency: String,
    rerun: Option<String>,
    ribbon: Option<String>,
    availability: Option<String>,
    clocks: Option<String>,
    messages: Option<String>,
    readings: Vec<&'a ClockReading>,
    script: &'static str,
    policy: String,
}

struct Card<'a> {
    view: &'a FindingView,
    /// The workload that has shown it, if the run has several.
    workload: Option<&'a str>,
    /// The findings of other workloads that are probably the same bug.
    echoes: Vec<&'a FindingView>,
    drawing: Option<String>,
    circle: Option<String>,
    /// The steps of the dependency cycle, each with the order (`T1 before T2`), the kind of the dependency (`ww`) and the reason.
    steps: Vec<(String, &'static str, &'a str)>,
    size: String,
    logs: Option<logs::Excerpt>,
}

fn card<'a>(report: &'a Report, view: &'a FindingView, echoes: Vec<&'a FindingView>) -> Card<'a> {
    let workload = report.workload_of(view.number);
    let order = &view.finding.order;
    let name = |i: usize| format!("T{}", i % order.len() + 1);
    Card {
        view,
        workload,
        echoes,
        circle: circle::drawing(view).filter(|_| report.timed),
        steps: order
            .iter()
            .enumerate()
            .map(|(i, step)| {
                let names = format!("{} before {}", name(i), name(i + 1));
                (names, step.kind.code(), step.because.as_str())
            })
            .collect(),
        drawing: timeline::drawing(view, &report.faults).filter(|_| report.timed),
        size: view.size(report.stats.counts),
        logs: logs::Excerpt::of(report, view),
    }
}

/// Returns whether an anomaly rests on a loss, so that its usual causes do not apply.
fn is_loss(view: &FindingView) -> bool {
    let is_loss = |harm| matches!(harm, Harm::Lost | Harm::TakenBack);
    is_loss(view.finding.harm) && !is_loss(Harm::of(&view.finding.code))
}

/// The functions that the template calls.
impl Page<'_> {
    fn css_class(&self, c: &Conclusion) -> &'static str {
        match c {
            Conclusion::Pass => "pass",
            Conclusion::Unknown => "unknown",
            Conclusion::Fail => "bad",
        }
    }

    fn plain(&self, text: &str) -> String {
        crate::escape::inert(text, crate::escape::PROSE)
    }

    /// Returns the points of an explanation, without those that the steps of a cycle repeat.
    fn points<'v>(&self, card: &Card<'v>) -> Vec<&'v str> {
        let mut points = gist::points(&card.view.finding.explanation);
        let is_step = |point: &&str| card.steps.iter().any(|step| point.contains(step.2));
        if let (Some(first @ 1..), Some(last), Some(_)) = (
            points.iter().position(is_step),
            points.iter().rposition(is_step),
            &card.circle,
        ) {
            points.drain(first..(last + 2).min(points.len()));
        }
        points
    }

    /// Returns whether the top of the page tells what has happened in this finding.
    fn is_told(&self, view: &FindingView) -> bool {
        self.lead.is_some_and(|it| it.finding == view.number)
    }

    /// Returns the finding with which the page begins.
    fn first(&self) -> Option<&FindingView> {
        let lead = self.lead.and_then(|it| it.view(self.r));
        lead.or(self.r.findings.first())
    }

    /// Returns the points of its explanation.
    fn opening(&self) -> Vec<&str> {
        match self.cards.iter().find(|it| self.is_told(it.view)) {
            Some(card) => self.points(card),
            None => (self.first()).map_or(Vec::new(), |it| gist::points(&it.finding.explanation)),
        }
    }

    /// Returns the usual causes of an anomaly, unless the run points elsewhere. They are mostly those of a cluster.
    fn usual(&self, view: &FindingView) -> Option<&'static str> {
        let is_known = self.lead.is_some_and(|it| {
            !it.faults.is_empty() && (self.r.meta.nodes.len() == 1 || !it.experiments.is_empty())
        });
        view.models.causes.filter(|_| !is_known && !is_loss(view))
    }

    fn n(&self, n: impl Borrow<u64>) -> String {
        grouped(*n.borrow())
    }

    fn len<T>(&self, items: &[T]) -> String {
        grouped(items.len() as u64)
    }

    fn share(&self, part: &u64, whole: u64) -> String {
        percent(*part, whole)
    }

    fn time(&self, n: &Nanos) -> String {
        nanos(*n)
    }

    fn moment(&self, at: &Nanos) -> String {
        crate::finding::moment(at, self.r.timed)
    }

    fn started(&self) -> Option<String> {
        self.r
            .meta
            .started
            .map(|t| t.format("%-d %B %Y, %H:%M:%S UTC").to_string())
    }

    fn under_test(&self) -> String {
        let meta = &self.r.meta;
        match &meta.target_version {
            Some(version) => format!("{} {version}", meta.target),
            None => meta.target.clone(),
        }
    }

    /// Returns the verdict in a sentence, for the line under the headline.
    fn gist(&self) -> String {
        match self.r.conclusion {
            Conclusion::Pass => format!(
                "No violation found in {}",
                crate::states::tried(self.r).unwrap_or_else(|| count(
                    self.r.stats.counts.total(),
                    "operation",
                    "operations"
                ))
            ),
            Conclusion::Unknown => "No violation found, but not enough evidence to pass".to_owned(),
            Conclusion::Fail => {
                let all = &self.r.findings;
                let mut violated: Vec<String> = (all.iter())
                    .map(|it| property::violated(&it.finding.property))
                    .collect();
                violated.sort_unstable();
                violated.dedup();
                format!(
                    "{}, {}",
                    count(all.len() as u64, "violation", "violations"),
                    list(&violated)
                )
            }
        }
    }

    /// Returns whether the faults of the run are known. They are unknown if the history was imported from a file and lists no faults.
    fn knows_faults(&self) -> bool {
        !self.r.meta.imported || !self.r.faults.is_empty()
    }

    /// Returns sentences that say which consistency models a finding violates or rules out, and which are still possible.
    fn model(&self, view: &FindingView) -> String {
        let property = view.finding.property.as_str();
        let mut expected = self.r.meta.expectation.split(crate::together::AND);
        let mut text = property.replace('-', " ");
        if expected.any(|it| it == property) {
            text.push_str(", which the system was expected to provide");
        }
        text.push('.');
        let reach = &view.models;
        let others = |models: &[String]| -> Vec<String> {
            let others = models.iter().filter(|m| m.replace(' ', "-") != property);
            others.cloned().collect()
        };
        let broken = others(&reach.broken);
        if !broken.is_empty() {
            text.push_str(&format!(
                " This already violates {}, and every stronger model.",
                list(&broken)
            ));
        } else if !reach.impossible.is_empty() {
            text.push_str(&format!(
                " This also rules out {}.",
                list(&reach.impossible)
            ));
        }
        // Another finding of the run may rule out what this one leaves open.
        let all = self.r.findings.iter().map(|it| &it.models);
        let is_open = |model: &&String| {
            all.clone()
                .all(|it| !it.broken.contains(model) && !it.impossible.contains(model))
        };
        let open = Vec::from_iter(reach.open.iter().filter(is_open));
        if !open.is_empty() {
            text.push_str(&format!(" Still possible: {}.", list(&open)));
        }
        text
    }

    fn calls(&self, n: &u64) -> String {
        count(*n, "operation", "operations")
    }

    fn cell_class(&self, row: &Row, cell: &Cell) -> &'static str {
        match cell {
            Cell::Broken(_) | Cell::Implied(_) if row.promised => "c-broken",
            Cell::Broken(_) | Cell::Implied(_) => "c-allowed",
            Cell::Clear(_) => "c-clear",
            Cell::Untold | Cell::Inconclusive => "c-untold",
            Cell::NotTested => "c-none",
        }
    }

    fn cell_text(&self, cell: &Cell) -> String {
        match cell {
            Cell::Clear(n) => format!(" {}", grouped(*n)),
            Cell::Implied(_) => " implied".to_owned(),
            _ => String::new(),
        }
    }

    /// Returns the id of the HTML element that shows the finding with this number.
    fn place(&self, number: &usize) -> String {
        match *number <= MAX_CARDS {
            true => format!("f{number}"),
            false => "findings".to_owned(),
        }
    }

    fn any_promise(&self) -> bool {
        self.r.matrix.rows.iter().any(|r| r.promised)
    }

    fn exercised(&self) -> Vec<Doubt> {
        exercised::lines(self.r)
    }

    /// Returns the workloads whose calls the explorer has, each with its name, its report, and its findings as JSON.
    fn explored(&self) -> Vec<(&str, &Report, String)> {
        let is_own = |view: &&FindingView| {
            self.r
                .workload_of(view.number)
                .is_none_or(|it| Some(it) == self.r.drawn_workload())
        };
        let own = crate::packed::findings(self.r.findings.iter().filter(is_own));
        let others = self.r.others.iter().map(|it| {
            (
                it.meta.workload.as_str(),
                it,
                crate::packed::findings(it.findings.iter()),
            )
        });
        let all = [(self.r.drawn_workload().unwrap_or_default(), self.r, own)]
            .into_iter()
            .chain(others);
        all.filter(|it| !it.1.calls.data.is_empty()).collect()
    }

    /// Returns a note about the calls that the explorer leaves out, or `None` if it has all calls.
    fn thinned(&self, report: &Report) -> Option<String> {
        let calls = &report.calls;
        let chosen = match self
            .r
            .warnings
            .iter()
            .any(|warning| warning.code == crate::Overview::WARNING)
        {
            true => "those of the findings, the first ones around each fault",
            false => "all that were not ok, all around the findings",
        };
        let rest = match self.r.meta.imported {
            true => String::new(),
            false => format!(
                " The run's journal has all operations; `schism serve` shows them at history/{}.",
                self.r.meta.run
            ),
        };
        (calls.shown < calls.of).then(|| {
            format!(
                "Showing {} of {} operations: {chosen}, and an even sample of the others.{rest}",
                grouped(calls.shown),
                grouped(calls.of),
            )
        })
    }

    fn all(&self) -> String {
        text::all(&self.r.meta)
    }

    fn faults_line(&self) -> String {
        text::faults_line(self.r)
    }

    fn evidence(&self, check: &crate::CheckView) -> String {
        check
            .evidence
            .counts
            .iter()
            .map(|(what, n)| format!("{} {what}", grouped(*n)))
            .collect::<Vec<_>>()
            .join(" · ")
    }

    fn clocks_left_out(&self) -> usize {
        clocks::left_out(&self.readings)
    }

    fn has_marks(&self) -> bool {
        let logs = self.r.logs.iter();
        logs.flat_map(|logs| &logs.nodes)
            .any(|node| !node.marks.is_empty())
    }

    fn of_kind(&self, node: &NodeLines, kind: &str) -> String {
        let all = node.counts.iter().filter(|(k, _)| k.word() == kind);
        grouped(all.map(|(_, n)| n).sum())
    }

    fn clock_of(&self, node: &NodeLines) -> String {
        logs::clock(node)
    }

    fn picked(&self, logs: &LogsView) -> String {
        logs::picked(logs, self.r.meta.zero.is_some())
    }

    fn log_time(&self, line: &LogLine) -> String {
        logs::time(line)
    }

    /// Returns whether anything is known about how the run was made.
    fn has_facts(&self) -> bool {
        let meta = &self.r.meta;
        let words = [&meta.target, &meta.expectation, &meta.run];
        words.iter().any(|word| !word.is_empty())
            || self.r.timed
            || meta.started.is_some()
            || meta.seed.is_some()
    }

    fn meanings(&self) -> Vec<glossary::Entry> {
        brief::meanings(self.r)
    }

    /// Returns each of several workloads, with its level and its verdict.
    fn workloads(&self) -> Vec<(&str, &str, Conclusion)> {
        let levels = self
            .r
            .meta
            .workloads
            .iter()
            .map(|it| it.expectation.as_str());
        let each = self.r.verdicts().into_iter().zip(levels);
        each.map(|((name, verdict), level)| (name, level, verdict))
            .collect()
    }

    fn sure(&self) -> String {
        brief::sure(self.r, self.first())
    }

    fn next(&self) -> Vec<(String, String)> {
        brief::next(self.r, self.first())
    }

    fn silence(&self, w: &Window) -> String {
        format!("{} (from {})", span(w.until.since(w.from)), w.from)
    }

    fn faults_shown(&self) -> &[crate::FaultView] {
        &self.r.faults[..self.r.faults.len().min(MAX_FAULTS)]
    }

    fn dots_note(&self) -> Option<String> {
        let s = &self.r.series;
        let shown = s.points.len() as u64;
        let mut parts = Vec::new();
        if shown < s.points_of {
            parts.push(format!(
                "{} of {} operations are drawn: a sample of each outcome, and the slowest ok operation of every {}",
                grouped(shown),
                grouped(s.points_of),
                nanos(s.width)
            ));
        }
        if s.unended > 0 {
            parts.push(format!(
                "{} never ended and so {} no latency",
                count(s.unended, "operation", "operations"),
                if s.unended == 1 { "has" } else { "have" }
            ));
        }
        (!parts.is_empty()).then(|| parts.join("; "))
    }
}

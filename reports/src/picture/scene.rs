//! Chooses the faults and the calls of a picture, and their words.

use std::collections::BTreeSet;

use history::{Nanos, fault::FaultSpan};

use crate::{
    FindingView, Gist, OpRow, OutcomeKind, Report, abridge, escape::inert, lanes::short,
    number::list, ribbon::MAX_NODES,
};

/// The largest number of faults, and of calls, besides a write and the read that missed it.
const MOST: usize = 4;
/// The largest number of characters in a line of a box, and in a line above a band.
const IN_BOX: usize = 32;
const ABOVE_BAND: usize = 100;
/// The largest number of lines for a call.
const LINES: usize = 12;
/// The lane of what has happened on no single node.
const CLUSTER: &str = "cluster";

/// What a picture shows.
pub(super) struct Scene<'a> {
    /// The nodes, with each side of the last partition together. If no node is known, these are the processes.
    pub(super) lanes: Vec<String>,
    pub(super) bands: Vec<Band<'a>>,
    pub(super) marks: Vec<Mark>,
    /// The positions in `marks` of a write, and of the read that missed it.
    pub(super) missed: Option<(usize, usize)>,
    /// The number of faults and calls that are not shown.
    pub(super) left_out: usize,
}

/// A fault.
pub(super) struct Band<'a> {
    pub(super) fault: &'a FaultSpan,
    pub(super) name: String,
    pub(super) when: String,
    /// Who could not reach whom, or what else the name does not say.
    pub(super) detail: String,
}

/// A call, or a harm that no single call shows.
pub(super) struct Mark {
    pub(super) lane: usize,
    pub(super) from: Nanos,
    pub(super) until: Nanos,
    pub(super) outcome: &'static str,
    call: Vec<String>,
    note: Option<String>,
    pub(super) harm: Vec<String>,
}

impl<'a> Scene<'a> {
    pub(super) fn of(gist: &Gist, report: &'a Report) -> Option<Self> {
        let (view, nodes) = (gist.view(report)?, &report.meta.nodes);
        if nodes.len() > MAX_NODES || !report.timed || nodes.is_empty() && view.rows.is_empty() {
            return None;
        }
        let row = |index: history::Index| view.rows.iter().find(|it| it.index == index.0);
        let missed = (gist.missed)
            .and_then(|(write, read)| row(write).zip(row(read)))
            .filter(|(write, read)| end(write) <= read.start);
        let wrong = missed
            .map(|it| it.1)
            .or_else(|| view.rows.iter().find(|it| view.is_wrong(it)));
        // A fault that came after the first wrong answer has not caused it.
        let seen = missed.map_or(view.finding.seen_at(), |it| end(it.1));
        let faults = gist.faults.iter().filter_map(|(id, words)| {
            let fault = report.faults.iter().find(|it| it.span.id == *id)?;
            (fault.span.began <= seen).then_some((fault, words))
        });
        let faults = Vec::from_iter(faults);
        let bands = Vec::from_iter(ends(&faults).map(|(fault, words)| {
            let mut band = Band {
                fault: &fault.span,
                name: short(&fault.label, ABOVE_BAND),
                when: fault.when(),
                detail: inert(words, 2 * ABOVE_BAND),
            };
            band.detail = short(&band.reach(nodes).unwrap_or(band.detail), ABOVE_BAND);
            band
        }));
        let mut rows = Vec::from_iter(ends(&view.rows));
        rows.extend(missed.into_iter().flat_map(<[_; 2]>::from));
        rows.extend(wrong);
        rows.sort_by_key(|it| it.index);
        rows.dedup_by_key(|it| it.index);
        let place = |row: &OpRow| rows.iter().position(|it| it.index == row.index);
        let lane = |row: &OpRow| match nodes.is_empty() {
            true => format!("p{}", row.process),
            false => row.node.clone(),
        };
        let lanes = match nodes.is_empty() {
            true => Vec::from_iter(BTreeSet::from_iter(rows.iter().map(|it| lane(it)))),
            false => by_side(nodes, &bands)
                .into_iter()
                .map(str::to_owned)
                .collect(),
        };
        let mut scene = Self {
            lanes,
            missed: missed.and_then(|(write, read)| place(write).zip(place(read))),
            left_out: faults.len() - bands.len() + view.rows.len() - rows.len(),
            marks: Vec::new(),
            bands,
        };
        rows.iter()
            .for_each(|row| scene.add_call(row, view, &lane(row)));
        scene.add_harm(view, wrong.and_then(place), nodes);
        Some(scene)
    }

    fn lane(&mut self, node: &str) -> usize {
        let place = |name: &str| self.lanes.iter().position(|it| *it == name);
        place(node).or(place(CLUSTER)).unwrap_or_else(|| {
            self.lanes.push(CLUSTER.to_owned());
            self.lanes.len() - 1
        })
    }

    fn add_call(&mut self, row: &OpRow, view: &FindingView, lane: &str) {
        let note = match row.outcome {
            OutcomeKind::Info => format!("outcome unknown · {}", row.start),
            outcome => format!("{} · {}", outcome.word(), row.when()),
        };
        let name = view.name_of(row).map(|it| it + " · ").unwrap_or_default();
        let lane = self.lane(lane);
        self.marks.push(Mark {
            lane,
            from: row.start,
            until: end(row),
            outcome: row.outcome.word(),
            call: abridge::lines(&row.steps, IN_BOX, LINES),
            note: Some(format!("{name}p{} · {note}", row.process)),
            harm: Vec::new(),
        });
    }

    /// Marks the call at this position, or adds a mark of its own if no call shows the harm.
    fn add_harm(&mut self, view: &FindingView, wrong: Option<usize>, nodes: &[String]) {
        let found = &view.finding;
        let harm = abridge::lines(&[format!("✗ {}", short(&found.title, 70))], IN_BOX, LINES);
        if let Some(at) = wrong {
            self.marks[at].harm = harm;
            return;
        }
        let is_named = |node: &&String| found.nodes.contains(node);
        let lane = self.lane(match Vec::from_iter(nodes.iter().filter(is_named))[..] {
            [node] => node,
            _ => CLUSTER,
        });
        self.marks.push(Mark {
            lane,
            from: found.until,
            until: found.until,
            outcome: "",
            call: Vec::new(),
            note: Some(found.until.to_string()),
            harm,
        });
    }

    /// Returns the faults and the calls in order of time, each with the name of its style, for those who cannot see the picture.
    pub(super) fn in_words(&self) -> Vec<(&'static str, String)> {
        let bands = self.bands.iter().map(|it| {
            let detail = if it.detail.is_empty() {
                String::new()
            } else {
                format!(": {}", it.detail)
            };
            (
                it.fault.injected.unwrap_or(it.fault.began),
                "blow",
                format!("{}, {}{detail}", it.name, it.when),
            )
        });
        let marks = self.marks.iter().map(|it| {
            let lines = Vec::from_iter(it.lines().map(|it| it.1));
            let style = if it.harm.is_empty() {
                "asked"
            } else {
                "asked wrong"
            };
            (
                it.from,
                style,
                format!("{}: {}", self.lanes[it.lane], lines.join("\n")),
            )
        });
        let mut all = Vec::from_iter(bands.chain(marks));
        all.sort_by_key(|it| it.0);
        all.into_iter().map(|it| (it.1, it.2)).collect()
    }
}

impl Band<'_> {
    /// Returns whether the fault was aimed at this node, and not at links.
    pub(super) fn strikes(&self, node: &str) -> bool {
        self.fault.sides.len() < 2 && self.fault.nodes.iter().any(|it| it == node)
    }

    /// Returns whether the fault came between two nodes.
    pub(super) fn parts(&self, one: &str, other: &str) -> bool {
        let (ours, theirs) = (self.sides_of(one), self.sides_of(other));
        !ours.is_empty() && !theirs.is_empty() && ours.iter().all(|it| !theirs.contains(it))
    }

    fn sides_of(&self, node: &str) -> Vec<usize> {
        let sides = self.fault.sides.iter().enumerate();
        let own = sides.filter(|(_, side)| side.iter().any(|it| it == node));
        own.map(|it| it.0).collect()
    }

    /// Says who could not reach whom. The name of a partition in one direction says that itself.
    fn reach(&self, nodes: &[String]) -> Option<String> {
        let facts = &self.fault.facts;
        if self.fault.kind != "partition" || facts.cut.one_way || facts.only_clients {
            return None;
        }
        let nodes = by_side(nodes, std::slice::from_ref(self));
        let mut cuts: Vec<(Vec<&str>, Vec<&str>)> = Vec::new();
        for (at, node) in nodes.iter().enumerate() {
            let later = nodes[at..].iter().copied();
            let beyond = Vec::from_iter(later.filter(|it| self.parts(node, it)));
            match cuts.iter_mut().find(|it| it.1 == beyond) {
                Some(same) => same.0.push(node),
                None => cuts.push((vec![node], beyond)),
            }
        }
        let cuts = cuts.iter().filter(|it| !it.1.is_empty());
        let each = cuts.map(|(few, rest)| format!("{} cannot reach {}", list(few), list(rest)));
        Some(Vec::from_iter(each).join("; "))
    }
}

impl Mark {
    /// Returns each line with the name of its style.
    pub(super) fn lines(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let call = self.call.iter().map(|it| ("call", it.as_str()));
        let harm = self.harm.iter().map(|it| ("harm", it.as_str()));
        call.chain(harm)
            .chain(self.note.as_deref().map(|it| ("when", it)))
    }
}

/// Returns the time of a call's answer. The moment at which a client gave up means nothing, so such a call ends where it starts.
fn end(row: &OpRow) -> Nanos {
    let answered = row.end.filter(|_| row.outcome != OutcomeKind::Info);
    answered.unwrap_or(row.start)
}

fn by_side<'a>(nodes: &'a [String], bands: &[Band<'_>]) -> Vec<&'a str> {
    let mut nodes = Vec::from_iter(nodes.iter().map(String::as_str));
    if let Some(cut) = bands.iter().rfind(|it| it.fault.sides.len() > 1) {
        nodes.sort_by_cached_key(|node| {
            let sides = cut.sides_of(node);
            (sides.is_empty(), sides)
        });
    }
    nodes
}

/// Returns the first item and the last ones.
fn ends<T>(all: &[T]) -> impl Iterator<Item = &T> {
    all.iter()
        .take(1)
        .chain(all.iter().skip(all.len().saturating_sub(MOST) + 1))
}

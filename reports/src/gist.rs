//! What a reader sees first of a finding: one sentence, and one picture. The picture is a table with a lane for each node. Its columns are
//! events, and not times, since calls take microseconds and faults seconds.

use history::{
    Nanos,
    fault::{FaultId, LEADER},
};

use crate::{
    FindingView, Report,
    escape::{PROSE, inert},
    lanes::short,
    models::is_about_a_node,
    ribbon::MAX_NODES,
};

/// The largest number of faults, and of calls, in the picture.
const MOST: usize = 5;
/// An explanation with more characters than this becomes a list.
const PARAGRAPH: usize = 320;

/// What is known about the harm and the cause of a finding. All texts are plain.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Gist {
    /// The number of the finding.
    pub finding: usize,
    /// The harm and the cause.
    pub sentence: String,
    /// What the experiments have shown, a line for each.
    pub experiments: Vec<String>,
    /// The faults that it needs, or may need, each in a few words.
    pub faults: Vec<(FaultId, String)>,
    /// The times at which nodes were known to lead.
    pub leaders: Vec<(Nanos, String)>,
}

/// A column of the picture.
pub(crate) struct Event {
    pub(crate) at: Nanos,
    pub(crate) nodes: Vec<String>,
    /// The name of its style.
    pub(crate) class: &'static str,
    pub(crate) text: String,
    pub(crate) note: String,
    pub(crate) leader: Option<String>,
}

/// The picture of a finding.
pub(crate) struct Picture<'a> {
    pub(crate) nodes: &'a [String],
    pub(crate) events: Vec<Event>,
    /// The number of faults and calls that have no room.
    pub(crate) left_out: usize,
}

impl Event {
    pub(crate) fn is_led_by(&self, node: &str) -> bool {
        self.leader.as_deref() == Some(node)
    }

    pub(crate) fn is_on(&self, node: &str) -> bool {
        self.nodes.iter().any(|it| it == node)
    }

    /// Returns whether the lane of this node has the text.
    pub(crate) fn is_told_on(&self, node: &str) -> bool {
        self.nodes.first().is_some_and(|it| it == node)
    }
}

impl Report {
    /// Puts the sentence of a gist before the story, as a line of its own. Every rendering then begins with it.
    #[must_use]
    pub fn with_gist(mut self, gist: &Gist) -> Self {
        self.story = format!("{}\n{}", inert(&gist.sentence, PROSE), self.paragraph());
        self
    }

    /// Returns the sentence that [`with_gist`](Self::with_gist) has added.
    pub fn sentence(&self) -> Option<&str> {
        self.story.split_once('\n').map(|it| it.0)
    }

    /// Returns the story without that sentence.
    pub(crate) fn paragraph(&self) -> &str {
        self.story.split_once('\n').map_or(&self.story, |it| it.1)
    }
}

impl Gist {
    pub(crate) fn view<'a>(&self, report: &'a Report) -> Option<&'a FindingView> {
        report.findings.iter().find(|it| it.number == self.finding)
    }

    pub(crate) fn picture<'a>(&self, report: &'a Report) -> Option<Picture<'a>> {
        let (view, all) = (self.view(report)?, &report.meta.nodes);
        let event = |at: Nanos, mut nodes: Vec<String>, class, text, note| {
            nodes.retain(|it| all.contains(it));
            let leader = self
                .leaders
                .iter()
                .rfind(|it| it.0 <= at)
                .map(|it| it.1.clone());
            Event {
                at,
                nodes: if nodes.is_empty() { all.clone() } else { nodes },
                class,
                text,
                note,
                leader,
            }
        };
        let mut events = Vec::new();
        for (id, words) in ends(&self.faults) {
            let fault = &report.faults.iter().find(|it| it.span.id == *id)?.span;
            let most = fault
                .sides
                .iter()
                .filter(|it| 2 * it.len() > all.len())
                .max_by_key(|it| it.len());
            let hit = most.map_or(fault.nodes.clone(), |most| {
                all.iter()
                    .filter(|it| !most.contains(it))
                    .cloned()
                    .collect()
            });
            let note = fault
                .healed
                .filter(|at| at.since(fault.began).as_millis() > 1)
                .map(|at| format!("until {at}"));
            let mut event = event(
                fault.began,
                hit,
                "blow",
                inert(words, 120),
                note.unwrap_or_default(),
            );
            if let ([node], true) = (
                &event.nodes[..],
                fault.what.contains(LEADER) && all.len() > 1,
            ) {
                event.leader = Some(node.clone());
            }
            events.push(event);
        }
        for row in ends(&view.rows) {
            let note = format!("p{} · {}", row.process, row.outcome.word());
            events.push(event(
                row.start,
                vec![row.node.clone()],
                "asked",
                abridged(&row.text, &view.finding.explanation),
                note,
            ));
        }
        events.sort_by_key(|it| it.at);
        let found = &view.finding;
        let harmed = match view
            .rows
            .iter()
            .max_by_key(|row| row.end.filter(|end| *end <= found.until))
        {
            Some(last) if !is_about_a_node(found) => vec![last.node.clone()],
            _ => all
                .iter()
                .filter(|node| checkers::health::names(&found.title, node))
                .cloned()
                .collect(),
        };
        let left_out = self.faults.len() + view.rows.len() - events.len();
        events.push(event(
            found.until,
            harmed,
            "harm",
            format!("✗ {}", short(&found.title, 70)),
            String::new(),
        ));
        (1..=MAX_NODES).contains(&all.len()).then_some(Picture {
            nodes: all,
            events,
            left_out,
        })
    }
}

/// Returns the first item and the last ones.
fn ends<T>(all: &[T]) -> impl Iterator<Item = &T> {
    all.iter()
        .take(1)
        .chain(all.iter().skip(all.len().saturating_sub(MOST) + 1))
}

/// Leaves out the steps of a call that the explanation leaves out, and then its middle, because lists differ at their ends.
fn abridged(call: &str, explanation: &str) -> String {
    let steps = Vec::from_iter(
        call.split(", ")
            .filter(|step| explanation.contains(&format!(" {step},"))),
    );
    let text = if steps.is_empty() {
        call.to_owned()
    } else {
        steps.join(", ")
    };
    match Vec::from_iter(text.chars()) {
        all if all.len() > 64 => {
            String::from_iter([&all[..30], &[' ', '…', ' '], &all[all.len() - 28..]].concat())
        }
        _ => text,
    }
}

/// Returns a short explanation whole, and a long one sentence by sentence.
pub(crate) fn points(explanation: &str) -> Vec<&str> {
    let (mut all, mut from) = (Vec::new(), 0);
    for (at, _) in explanation
        .match_indices(". ")
        .filter(|_| explanation.len() > PARAGRAPH)
    {
        let point = &explanation[from..=at];
        if point.matches('“').count() == point.matches('”').count() {
            all.push(point);
            from = at + 2;
        }
    }
    all.push(&explanation[from..]);
    all
}

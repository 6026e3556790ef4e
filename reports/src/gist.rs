//! What a reader sees first of a finding: one sentence, and what its [picture](crate::picture) needs beyond the report.

use history::{Index, Nanos, fault::FaultId};

use crate::{
    FindingView, Report,
    escape::{PROSE, inert},
};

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
    /// The faults that it needs, or may need, each with what its label does not say, or with an empty text.
    pub faults: Vec<(FaultId, String)>,
    /// The times at which nodes were known to lead.
    pub leaders: Vec<(Nanos, String)>,
    /// The invocations of a call that wrote or saw a value, and of the first later read in the proof that lacks it.
    pub missed: Option<(Index, Index)>,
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

//! What a reader sees first of a finding: one sentence, and what its [picture](crate::picture) needs beyond the report.

use std::collections::BTreeSet;

use history::{Index, Nanos, fault::FaultId};

use crate::{
    FindingView, Report,
    escape::{PROSE, inert},
    number::list,
};

/// An explanation with more characters than this becomes a list.
const PARAGRAPH: usize = 320;

/// What is known about the harm and the cause of a finding. All texts are plain.
#[derive(Debug, Clone, Default)]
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
    /// Makes the sentence of a gist the headline, with which every rendering begins.
    #[must_use]
    pub fn with_gist(mut self, gist: &Gist) -> Self {
        self.headline = Some(inert(&gist.sentence, PROSE));
        self
    }
}

impl Gist {
    /// Returns the gist of the earliest finding of a history file, with the faults amid its calls, or else the last one before them.
    pub fn of_file(report: &Report) -> Option<Self> {
        let seen = |view: &&FindingView| (view.finding.seen_at(), view.finding.shown_by);
        let view = report.findings.iter().min_by_key(seen)?;
        let found = &view.finding;
        let amid = Vec::from_iter(
            view.during
                .iter()
                .map(|it| &report.faults[it.number - 1].span),
        );
        let begun = |at: Nanos| match report.timed {
            true => at <= found.seen_at(),
            false => found.witness.first().is_some_and(|it| at.0 <= it.0.into()),
        };
        let last = report
            .faults
            .iter()
            .map(|it| &it.span)
            .rfind(|it| begun(it.began));
        let (word, faults) = match amid.is_empty() {
            true => ("after", Vec::from_iter(last)),
            false => ("during", amid),
        };
        let kinds = Vec::from_iter(BTreeSet::from_iter(faults.iter().map(|it| &it.kind)));
        let when = match (kinds.is_empty(), report.faults.is_empty()) {
            (true, true) => String::new(),
            (true, false) => " before the first fault".to_owned(),
            (false, _) => format!(
                " {word} the nemesis's {} (not shown to be the cause)",
                list(&kinds)
            ),
        };
        Some(Self {
            finding: view.number,
            sentence: format!("{}{when}.", found.harm.headline(found)),
            faults: faults.iter().map(|it| (it.id, String::new())).collect(),
            missed: found.missed.zip(found.shown_by),
            ..Self::default()
        })
    }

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

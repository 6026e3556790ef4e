//! Collects the violations that a checker finds. For each kind of violation, only the clearest and the earliest one are described in
//! full, and the others are counted.
//!
//! The clearest violation is the one with the fewest calls. If there is a tie, the violation that ended first wins. A
//! description is written only if the violation is clearer or earlier than all others of its kind so far. A million violations
//! therefore cost a million comparisons but only a few sentences.

use std::collections::BTreeMap;

use history::{Index, Key, Nanos, Status, Table};

use crate::{Detail, Evidence, Finding, Verdict};

/// The description of a violation.
pub(crate) struct Told {
    /// See [`Finding::title`].
    pub(crate) title: String,
    /// See [`Finding::explanation`].
    pub(crate) explanation: String,
    /// See [`Finding::key`].
    pub(crate) key: Option<Key>,
    /// See [`Finding::confidence`].
    pub(crate) confidence: &'static str,
    /// See [`Finding::minimal`].
    pub(crate) minimal: bool,
}

/// The confidence of a finding whose calls prove the violation, whatever the other calls of the history did.
pub(crate) const CERTAIN: &str = "certain";
/// The confidence of a finding that would be wrong if a call was reported as failed but took effect.
pub(crate) const UNLESS_MISREPORTED: &str = "certain unless a failed operation was misreported";

/// The findings about one property.
pub(crate) struct Findings<'a> {
    history: &'a dyn Table,
    property: &'static str,
    kinds: BTreeMap<&'static str, Kind>,
}

/// The violations with one code.
#[derive(Default)]
struct Kind {
    /// The clearest one, with the number of its calls and its end.
    clearest: Option<((usize, Nanos), Finding)>,
    /// The earliest one, with the event that shows it.
    earliest: Option<(Index, Finding)>,
    count: u64,
}

/// What a checker may know about a violation besides its calls.
#[derive(Default)]
struct Extra<'n> {
    shown_by: Option<usize>,
    detail: Option<Detail>,
    node: Option<&'n str>,
}

impl<'a> Findings<'a> {
    pub(crate) fn new(history: &'a dyn Table, property: &'static str) -> Self {
        Self {
            history,
            property,
            kinds: BTreeMap::new(),
        }
    }

    /// Adds a violation. `code` names its kind, and `calls` has the positions of its calls in the history. `tell` writes the
    /// description. It is called only if this violation is the clearest or the earliest of its kind so far.
    pub(crate) fn add(&mut self, code: &'static str, calls: &[usize], tell: impl FnOnce() -> Told) {
        self.add_any(code, calls, &Extra::default(), &mut once(tell));
    }

    /// Works like [`add`](Self::add) if the proof goes on after the call `shown_by`, which shows the harm.
    pub(crate) fn add_shown(
        &mut self,
        code: &'static str,
        calls: &[usize],
        shown_by: usize,
        tell: impl FnOnce() -> Told,
    ) {
        let extra = Extra {
            shown_by: Some(shown_by),
            ..Extra::default()
        };
        self.add_any(code, calls, &extra, &mut once(tell));
    }

    /// Works like [`add`](Self::add) for a violation that has a [detail](Finding::detail). `node` is the node at fault, if there is one.
    pub(crate) fn add_detailed(
        &mut self,
        code: &'static str,
        calls: &[usize],
        detail: Detail,
        node: Option<&str>,
        tell: impl FnOnce() -> Told,
    ) {
        let extra = Extra {
            shown_by: None,
            detail: Some(detail),
            node,
        };
        self.add_any(code, calls, &extra, &mut once(tell));
    }

    /// Does the work of [`add`](Self::add), and is compiled once for all its closures.
    fn add_any(
        &mut self,
        code: &'static str,
        calls: &[usize],
        extra: &Extra<'_>,
        tell: &mut dyn FnMut() -> Told,
    ) {
        let history = self.history;
        let last_event = |at: &usize| {
            let call = history.row(*at);
            let known = !matches!(call.outcome, Status::Info(_));
            let end = call.completed.zip(call.end).filter(|_| known);
            end.unwrap_or((call.invoked, call.start))
        };
        let (last, until) = calls
            .iter()
            .map(last_event)
            .max()
            .unwrap_or((Index(0), Nanos(0)));
        let seen = extra.shown_by.map_or(last, |at| last_event(&at).0);
        let rank = (calls.len(), until);
        let kind = self.kinds.entry(code).or_default();
        kind.count += 1;
        let is_clearest = kind.clearest.as_ref().is_none_or(|it| rank < it.0);
        let is_earliest = kind.earliest.as_ref().is_none_or(|it| seen < it.0);
        if !is_clearest && !is_earliest {
            return;
        }
        let spans = || calls.iter().map(|at| history.row(*at));
        let mut witness: Vec<Index> = spans().map(|span| span.invoked).collect();
        witness.sort_unstable();
        witness.dedup();
        let told = tell();
        let finding = Finding {
            title: told.title,
            property: self.property.to_owned(),
            explanation: told.explanation,
            key: told.key,
            witness,
            from: spans().map(|span| span.start).min().unwrap_or_default(),
            until,
            minimal: told.minimal,
            confidence: told.confidence.to_owned(),
            shown_by: extra.shown_by.map(|at| history.row(at).invoked),
            shown_at: extra.shown_by.map_or(Nanos(0), |at| last_event(&at).1),
            detail: extra.detail.clone(),
            nodes: Vec::from_iter(extra.node.map(str::to_owned)),
            ..Finding::new(code)
        };
        if is_earliest {
            kind.earliest = Some((seen, finding.clone()));
        }
        if is_clearest {
            kind.clearest = Some((rank, finding));
        }
    }

    /// Counts another violation of a kind that was added before. The description of the earlier violation stays.
    pub(crate) fn another(&mut self, code: &'static str) {
        if let Some(kind) = self.kinds.get_mut(code) {
            kind.count += 1;
        }
    }

    /// Returns the findings, the most frequent first. If there are none, returns the verdict of `otherwise`.
    pub(crate) fn or_else(self, otherwise: impl FnOnce() -> Verdict) -> Verdict {
        let told = |kind: Kind| {
            let finding = kind.clearest?.1.preceded_by(kind.earliest?.1);
            Some(Finding {
                more: kind.count - 1,
                ..finding
            })
        };
        let mut findings = Vec::from_iter(self.kinds.into_values().filter_map(told));
        findings.sort_by(|a, b| (b.more, &a.code).cmp(&(a.more, &b.code)));
        match findings.is_empty() {
            true => otherwise(),
            false => Verdict::Fail(findings),
        }
    }
}

fn once(tell: impl FnOnce() -> Told) -> impl FnMut() -> Told {
    let mut tell = Some(tell);
    move || tell.take().expect("it is called once")()
}

/// Returns the evidence for a pass.
pub(crate) fn evidence<const N: usize>(counts: [(&str, u64); N], notes: Vec<String>) -> Evidence {
    Evidence {
        counts: counts.map(|(what, n)| (what.to_owned(), n)).to_vec(),
        notes,
        ..Evidence::default()
    }
}

//! The consistency matrix of a report, with a row for each consistency model and a column for each kind of fault. Each cell says
//! whether a violation of that model was found during that kind of fault. Finding none does not prove that the model holds.
//!
//! A violation appears in the column of every kind of fault that may have been active when the violation happened. It appears in
//! the column "no fault" only if no fault was active.
//!
//! For each type of anomaly, a checker describes only the clearest and the earliest violation, and merely counts the others. The report does not
//! know when those other violations happened, so they could belong in any column. If some violations of a model were only counted,
//! the model's row therefore shows "unknown" instead of "no violation found".

use std::collections::BTreeSet;

use history::{Nanos, Table};
use serde::Serialize;

use crate::{
    CheckView, Conclusion, FaultView, FindingView, RunMeta,
    models::{Family, Says, words},
};

/// The results for each model under each kind of fault.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Matrix {
    /// The columns: no fault, each kind of fault, and the whole run.
    pub columns: Vec<Column>,
    /// The models, the strongest first.
    pub rows: Vec<Row>,
}

/// A column: the part of the run with a kind of fault, the part without faults, or the whole run.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Column {
    /// The name of the column: `no fault`, `partition`, `whole run`.
    pub name: String,
    /// The number of calls that overlapped this part of the run. The column for a kind of fault counts a call only if the call
    /// overlapped a fault whose effect a probe confirmed. The column `no fault` counts the calls that overlapped no fault at all.
    pub calls: u64,
    /// Whether a probe confirmed the effect of at least one fault of this column's kind. Always true for the columns `no fault`
    /// and `whole run`.
    pub seen: bool,
}

/// The row of one model.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Row {
    /// The name of the model.
    pub model: String,
    /// Whether this is the model that the target is expected to satisfy.
    pub expected: bool,
    /// Whether the target is expected to satisfy this model or a stronger one. If so, a violation of this model is a bug.
    pub promised: bool,
    /// The cells, one for each column.
    pub cells: Vec<Cell>,
}

/// The result for one model in one column.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cell {
    /// These findings violate the model.
    Broken(Vec<usize>),
    /// These findings violate a weaker model, and so rule out this model, too.
    Implied(Vec<usize>),
    /// No violation was found in this many calls.
    Clear(u64),
    /// Some violations were only counted, and may belong in this cell.
    Untold,
    /// The model was checked without a conclusion.
    Inconclusive,
    /// The model was not tested.
    NotTested,
}

impl Cell {
    /// Returns the symbol that the cell shows.
    pub fn glyph(&self) -> &'static str {
        match self {
            Self::Broken(_) | Self::Implied(_) => "✗",
            Self::Clear(_) => "○",
            Self::Untold | Self::Inconclusive => "?",
            Self::NotTested => "·",
        }
    }

    /// Returns the findings that violate the model or rule it out, each as its number in the report.
    pub fn findings(&self) -> &[usize] {
        match self {
            Self::Broken(n) | Self::Implied(n) => n,
            _ => &[],
        }
    }

    /// Returns the meaning of the symbol, for screen readers.
    pub fn words(&self) -> &'static str {
        match self {
            Self::Broken(_) => "violated",
            Self::Implied(_) => "ruled out, because a weaker model is violated",
            Self::Clear(_) => "no violation found",
            Self::Untold => "unknown: there are further violations that were only counted",
            Self::Inconclusive => "checked without a conclusion",
            Self::NotTested => "not tested",
        }
    }
}

/// The facts from which a matrix is made.
pub(crate) struct Known<'a> {
    pub(crate) family: Family,
    pub(crate) findings: &'a [FindingView],
    pub(crate) checks: &'a [CheckView],
    pub(crate) faults: &'a [FaultView],
    pub(crate) meta: &'a RunMeta,
    pub(crate) periods: Option<&'a crate::overview::Periods>,
}

impl Matrix {
    /// Creates a matrix. O(n · k · log f) for n calls, k kinds of faults, and f faults.
    pub(crate) fn new(known: &Known<'_>, history: &dyn Table) -> Self {
        let mut judged = Judged::new(known);
        judged.answered = history.rows().any(|call| call.outcome.is_ok());
        let models = judged.models();
        if models.is_empty() {
            return Self::default();
        }
        let kinds: BTreeSet<&str> = known
            .faults
            .iter()
            .filter(|f| f.span.overlaps(Nanos(0), Nanos(u64::MAX)))
            .map(|f| f.span.kind.as_str())
            .collect();
        let columns = columns(&kinds, known, history);
        let rows = models
            .iter()
            .map(|model| Row {
                model: words(model),
                expected: judged.expected == *model,
                // Without a lattice, the rows are the rules that the expected level has had checked.
                promised: known.family == Family::Others
                    || known.family.implies(&judged.expected, model),
                cells: columns
                    .iter()
                    .map(|column| judged.cell(model, column, &kinds))
                    .collect(),
            })
            .collect();
        Self { columns, rows }
    }
}

/// The names of the first and the last column. The kinds of fault stand between them.
const CALM: &str = "no fault";
const ALL: &str = "whole run";

fn columns(
    kinds: &BTreeSet<&str>,
    &Known {
        faults,
        periods,
        meta,
        ..
    }: &Known<'_>,
    history: &dyn Table,
) -> Vec<Column> {
    let all = periods.map_or(history.calls() as u64, |periods| {
        periods.calls(Nanos(0), Nanos(u64::MAX))
    });
    let whole = Column {
        name: ALL.to_owned(),
        calls: all,
        seen: true,
    };
    if kinds.is_empty() {
        return vec![whole];
    }
    let is_timed = history.end() > Nanos(0);
    let windows = |kind: Option<&str>| {
        let of_kind = faults.iter().filter(|f| match kind {
            Some(kind) => kind == f.span.kind && (f.span.took_effect() || meta.imported),
            None => f.span.overlaps(Nanos(0), Nanos(u64::MAX)),
        });
        merged(of_kind.map(|f| (f.span.began, f.end(Nanos(u64::MAX)))))
    };
    let during = |windows: &[(Nanos, Nanos)]| {
        if let Some(periods) = periods {
            return windows
                .iter()
                .map(|(from, until)| periods.calls(*from, *until))
                .sum();
        }
        let open = history.rows().filter(|call| {
            let (from, until) = match is_timed {
                true => (call.start, call.end.unwrap_or(call.start)),
                false => [call.invoked, call.completed.unwrap_or(call.invoked)]
                    .map(|it| Nanos(it.0.into()))
                    .into(),
            };
            let after = windows.partition_point(|w| w.1 < from);
            windows.get(after).is_some_and(|w| w.0 <= until)
        });
        open.count() as u64
    };
    let calm = Column {
        name: CALM.to_owned(),
        calls: all - during(&windows(None)),
        seen: true,
    };
    let of_kinds = kinds.iter().map(|kind| {
        let windows = windows(Some(kind));
        Column {
            name: (*kind).to_owned(),
            calls: during(&windows),
            seen: !windows.is_empty(),
        }
    });
    [calm].into_iter().chain(of_kinds).chain([whole]).collect()
}

/// Merges the intervals of time that overlap, and returns all intervals in order.
fn merged(windows: impl Iterator<Item = (Nanos, Nanos)>) -> Vec<(Nanos, Nanos)> {
    let mut windows: Vec<_> = windows.collect();
    windows.sort_unstable();
    let mut merged: Vec<(Nanos, Nanos)> = Vec::new();
    for (from, until) in windows {
        match merged.last_mut() {
            Some(last) if from <= last.1 => last.1 = last.1.max(until),
            _ => merged.push((from, until)),
        }
    }
    merged
}

/// The facts about a run, with the model that the target was expected to satisfy.
struct Judged<'a> {
    known: &'a Known<'a>,
    /// The expected model. If the run does not name one, it is the first model that a check or a finding names.
    expected: String,
    /// Whether any call succeeded. If none did, nothing was tested.
    answered: bool,
}

impl<'a> Judged<'a> {
    fn new(known: &'a Known<'a>) -> Self {
        let models = known.family.models();
        let is_model = |name: &str| models.contains(&name);
        let of_meta = known.meta.expectation.trim().replace(' ', "-");
        let of_checks = known.checks.iter().map(|c| c.name.as_str());
        let of_findings = known.findings.iter().map(|f| f.finding.property.as_str());
        let expected = [of_meta.as_str()]
            .into_iter()
            .chain(of_checks)
            .chain(of_findings)
            .find(|name| is_model(name))
            .unwrap_or_default();
        Self {
            known,
            expected: expected.to_owned(),
            answered: true,
        }
    }

    fn models(&self) -> Vec<String> {
        if self.known.family != Family::Others {
            let models = self.known.family.models().into_iter();
            return models.map(str::to_owned).collect();
        }
        let mut properties: Vec<String> = Vec::new();
        for check in self.checks() {
            let of_findings: BTreeSet<&str> = self
                .known
                .findings
                .iter()
                .filter(|f| check.findings.contains(&f.number))
                .map(|f| f.finding.property.as_str())
                .collect();
            match of_findings.is_empty() {
                true => properties.push(check.name.clone()),
                false => properties.extend(of_findings.into_iter().map(str::to_owned)),
            }
        }
        properties
    }

    /// Returns the checks that judge the answers to calls. The other checks judge the nodes, or the run itself, for example
    /// whether it made enough calls.
    fn checks(&self) -> impl Iterator<Item = &'a CheckView> {
        let of_the_run =
            |name: &str| checkers::OF_EVERY_RUN.contains(&name) || name == crate::account::CHECK;
        self.known
            .checks
            .iter()
            .filter(move |c| !of_the_run(&c.name))
    }

    fn cell(&self, model: &str, column: &Column, kinds: &BTreeSet<&str>) -> Cell {
        let family = self.known.family;
        let numbers = |says: Says, here: bool| -> Vec<usize> {
            let findings = self.known.findings.iter().filter(|f| {
                family.says(&f.finding, model) == says && (!here || self.lies_in(f, column, kinds))
            });
            findings.map(|f| f.number).collect()
        };
        let broken = numbers(Says::Broken, true);
        if !broken.is_empty() {
            return Cell::Broken(broken);
        }
        let implied = numbers(Says::Implied, true);
        if !implied.is_empty() {
            return Cell::Implied(implied);
        }
        let elsewhere = [numbers(Says::Broken, false), numbers(Says::Implied, false)].concat();
        // The findings of a long run count only some of its violations.
        let is_long = self.known.periods.is_some();
        let untold =
            |f: &&FindingView| (f.finding.more > 0 || is_long) && elsewhere.contains(&f.number);
        if self.known.findings.iter().any(|f| untold(&f)) {
            return Cell::Untold;
        }
        match self.judging(model) {
            _ if !self.answered => Cell::NotTested,
            None => Cell::NotTested,
            Some(Conclusion::Unknown) => Cell::Inconclusive,
            Some(_) if column.calls == 0 => Cell::NotTested,
            Some(_) => Cell::Clear(column.calls),
        }
    }

    fn lies_in(&self, finding: &FindingView, column: &Column, kinds: &BTreeSet<&str>) -> bool {
        let mut during = finding
            .during
            .iter()
            .filter_map(|d| self.known.faults.get(d.number - 1))
            .map(|f| f.span.kind.as_str())
            .filter(|kind| kinds.contains(kind));
        match column.name.as_str() {
            ALL => true,
            CALM => during.next().is_none(),
            kind => during.any(|k| k == kind),
        }
    }

    /// Returns the conclusion of the checks that say something about a model, or `None` if there are none. If the checks have
    /// different conclusions, the most favourable one counts. A failed check of linearizability says nothing about weaker models,
    /// because that checker does not check them.
    fn judging(&self, model: &str) -> Option<Conclusion> {
        let family = self.known.family;
        let speaks = |check: &CheckView| match (family, check.name.as_str()) {
            (Family::Transactions, "isolation") => family.implies(&self.expected, model),
            (Family::Registers, "linearizable") => match check.conclusion {
                Conclusion::Pass | Conclusion::Unknown => family.implies(&check.name, model),
                Conclusion::Fail => check.name == model,
            },
            (Family::Registers, "sessions") => family.implies(&self.expected, model),
            (Family::Others, name) => {
                name == model || {
                    let of_it = |f: &&FindingView| check.findings.contains(&f.number);
                    let mut findings = self.known.findings.iter().filter(of_it);
                    findings.any(|f| f.finding.property == model)
                }
            }
            _ => false,
        };
        let checks = self.checks().filter(|c| speaks(c));
        checks.map(|c| c.conclusion).min()
    }
}

//! Joins the reports of workloads that ran at once into one. The name of each workload's check then begins with that of the workload, as
//! in `watch/order`. The checks of the nodes and the account are there once, under their usual names.

use std::collections::BTreeMap;

use checkers::{Cause, Verdict};

use crate::{
    CheckView, Conclusion, Counts, FindingView, Report, Stats,
    account::{self, Account},
    report::{clean_cause, clean_evidence, interrupted},
    story,
};

/// What stands between the names of workloads that run at once.
pub const AND: &str = "+";
/// What stands between the name of a workload and that of its check or call.
const OF: char = '/';

/// Returns the name of a check without that of its workload.
pub(crate) fn checker<'a>(name: &'a str, workload: Option<&str>) -> &'a str {
    workload
        .and_then(|it| name.strip_prefix(it)?.strip_prefix(OF))
        .unwrap_or(name)
}

/// Puts a workload's name before those of its checks, except the `shared` ones. If other reports come first, with `earlier` findings,
/// they have the shared checks: these are then removed, and the findings are numbered on.
pub fn set_apart(report: &mut Report, shared: &[String], earlier: Option<usize>) {
    if let Some(earlier) = earlier {
        report.checks.retain(|it| !shared.contains(&it.name));
        let checks = &mut report.checks;
        (report.findings).retain(|view| checks.iter().any(|it| it.findings.contains(&view.number)));
        let mut numbers = BTreeMap::new();
        for (view, number) in report.findings.iter_mut().zip(earlier + 1..) {
            let [old, new] = [view.number, number].map(|it| report.meta.showing(it));
            let showing = view.again.iter_mut().find(|it| Some(&it.0) == old.as_ref());
            if let Some((showing, new)) = showing.zip(new) {
                showing.0 = new;
            }
            numbers.insert(std::mem::replace(&mut view.number, number), number);
        }
        for number in checks.iter_mut().flat_map(|it| &mut it.findings) {
            *number = numbers[number];
        }
    }
    for check in report
        .checks
        .iter_mut()
        .filter(|it| !shared.contains(&it.name))
    {
        check.name = format!("{}{OF}{}", report.meta.workload, check.name);
        check.workload = Some(report.meta.workload.clone());
    }
}

/// Adds the `others` to a report, all after [`set_apart`]. The tables of consistency and nodes stay those of the report's own workload.
/// Each other workload with findings keeps its charts and calls.
pub fn join(report: &mut Report, others: &[&Report], account: Option<&Account>) {
    let each = || [&*report].into_iter().chain(others.iter().copied());
    let stats = sum(each());
    let mut doubts = Vec::from_iter(interrupted(&report.meta));
    for other in others {
        report.findings.extend(other.findings.iter().cloned());
        report.checks.extend(other.checks.iter().cloned());
        if !other.findings.is_empty() {
            report.others.push((*other).clone());
        }
        for warning in &other.warnings {
            if !report.warnings.contains(warning) {
                report.warnings.push(warning.clone());
            }
        }
    }
    let (names, levels): (Vec<_>, Vec<_>) = report
        .meta
        .workloads
        .iter()
        .map(|it| (it.name.as_str(), it.expectation.as_str()))
        .unzip();
    (report.meta.workload, report.meta.expectation) = (names.join(AND), levels.join(AND));
    (report.stats, report.meta.keys) = (stats, None);
    let closed = report
        .checks
        .iter_mut()
        .find(|it| it.name == account::CHECK);
    if let Some((view, account)) = closed.zip(account) {
        (view.conclusion, view.evidence, view.cause) = match account.check().verdict {
            Verdict::Pass(evidence) => (Conclusion::Pass, clean_evidence(evidence), None),
            Verdict::Unknown(cause) => (
                Conclusion::Unknown,
                Default::default(),
                Some(clean_cause(&cause)),
            ),
            Verdict::Fail(_) => unreachable!("an account has no findings"),
        };
    }
    doubts.extend(report.checks.iter().filter_map(|check| {
        let cause = check.cause.clone()?;
        Some(match &check.workload {
            Some(workload) => Cause {
                text: format!("{workload}: {}", cause.text),
                ..cause
            },
            None => cause,
        })
    }));
    (report.conclusion, report.causes) = match (report.findings.is_empty(), doubts.is_empty()) {
        (false, _) => (Conclusion::Fail, Vec::new()),
        (true, false) => (Conclusion::Unknown, doubts),
        (true, true) => (Conclusion::Pass, doubts),
    };
    report.story = story::paragraph(report);
}

/// Returns the calls and errors of all workloads, with the latency and the nodes of the first.
fn sum<'a>(each: impl Iterator<Item = &'a Report>) -> Stats {
    let named = each.map(|report| {
        let mut stats = report.stats.clone();
        let calls = stats.calls.iter_mut().map(|it| &mut it.f);
        for name in calls.chain(stats.errors.iter_mut().map(|it| &mut it.class)) {
            *name = format!("{}{OF}{name}", report.meta.workload);
        }
        stats
    });
    let sum = named.reduce(|mut sum, one| {
        sum.counts = Counts::sum([sum.counts, one.counts]);
        sum.calls.extend(one.calls);
        sum.errors.extend(one.errors);
        sum.errors_left_out += one.errors_left_out;
        sum
    });
    let mut sum = sum.expect("a run has a workload");
    sum.errors.sort_by_key(|it| std::cmp::Reverse(it.count));
    sum
}

impl Report {
    /// Returns the workload whose calls show a finding, if the run has several.
    pub fn workload_of(&self, finding: usize) -> Option<&str> {
        let own = self
            .checks
            .iter()
            .find(|it| it.findings.contains(&finding))?;
        own.workload.as_deref()
    }

    /// Returns the first workload whose calls are drawn, if the run has several.
    pub(crate) fn drawn_workload(&self) -> Option<&str> {
        self.checks.iter().find_map(|it| it.workload.as_deref())
    }

    /// Returns the check with this name. Of several workloads, it is that of the one whose calls are drawn.
    pub(crate) fn check(&self, name: &str) -> Option<&CheckView> {
        (self.checks.iter()).find(|it| checker(&it.name, it.workload.as_deref()) == name)
    }

    /// Returns the verdict on each of several workloads, and then that of each other check.
    pub(crate) fn verdicts(&self) -> Vec<(&str, Conclusion)> {
        let of = |workload| {
            self.checks
                .iter()
                .filter(move |it| it.workload.as_ref() == workload)
        };
        let workloads = self.meta.workloads.iter().filter_map(|it| {
            Some((
                it.name.as_str(),
                of(Some(&it.name)).map(|it| it.conclusion).max()?,
            ))
        });
        workloads
            .chain(of(None).map(|it| (it.name.as_str(), it.conclusion)))
            .collect()
    }

    /// Returns the findings that are told in full, each with the later ones that are probably the same bug: those of other workloads
    /// with the same harm that overlap it or share a fault with it. Documented behaviour is never taken for a bug, nor the reverse.
    pub fn bugs(&self) -> Vec<(&FindingView, Vec<&FindingView>)> {
        let is_documented = |view: &FindingView| {
            view.doubts
                .iter()
                .any(|it| self.meta.caveats.contains(&it.text))
        };
        let is_echo = |first: &FindingView, later: &FindingView| {
            let (one, other) = (&first.finding, &later.finding);
            let shares_a_fault = || {
                let mut faults = first.during.iter().filter(|it| it.verified);
                faults.any(|fault| later.during.iter().any(|it| it.number == fault.number))
            };
            self.workload_of(first.number)
                .zip(self.workload_of(later.number))
                .is_some_and(|(one, other)| one != other)
                && one.harm == other.harm
                && is_documented(first) == is_documented(later)
                && (one.from <= other.until && other.from <= one.until || shares_a_fault())
        };
        let has_several = self.drawn_workload().is_some();
        let mut all: Vec<(&FindingView, Vec<&FindingView>)> = Vec::new();
        for view in &self.findings {
            let earlier = if has_several { &mut all[..] } else { &mut [] };
            match earlier.iter_mut().find(|it| is_echo(it.0, view)) {
                Some((_, echoes)) => echoes.push(view),
                None => all.push((view, Vec::new())),
            }
        }
        all
    }

    /// Names a finding that [`bugs`](Self::bugs) has put under another.
    pub(crate) fn echo(&self, view: &FindingView) -> String {
        let workload = self.workload_of(view.number).unwrap_or_default();
        let showing = self.meta.showing(view.number).map(|it| format!(" ({it})"));
        format!(
            "{workload}: {}{}",
            view.finding.title,
            showing.unwrap_or_default()
        )
    }
}

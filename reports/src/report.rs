//! The [`Report`]: everything that a report can show about a run, as plain data. The renderers work on this data and never see
//! the typed operations of the history.

use checkers::{
    Cause, Caveat, Check, Evidence, Verdict,
    cap::{Card, Service},
    caveat::Scene,
};
use history::{Nanos, Table, fault::FaultSpan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    FaultCounts, FaultView, FindingView, LogsView, Matrix, Measures, Packed, Passage, RunMeta,
    Series, Stats, Window, cap,
    escape::{DOCUMENT, PROSE, VALUE, inert, inert_lines},
    finding::Run,
    matrix::Known,
    models::Family,
    overview::Periods,
    packed::{self, Beside},
    series, story,
};

/// The verdict on a whole run.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Conclusion {
    /// No violation was found, and the evidence is sufficient.
    Pass,
    /// No violation was found, but the evidence is not sufficient.
    Unknown,
    /// A property is violated.
    Fail,
}

impl Conclusion {
    /// Returns `pass`, `unknown` or `fail`.
    pub fn word(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Unknown => "unknown",
            Self::Fail => "fail",
        }
    }

    /// Returns `PASS`, `UNKNOWN` or `FAIL`.
    pub fn loud(self) -> &'static str {
        match self {
            Self::Pass => "PASS",
            Self::Unknown => "UNKNOWN",
            Self::Fail => "FAIL",
        }
    }

    /// Returns the sign of the verdict: `✓`, `?` or `✗`. With this sign, readers need not rely on colour.
    pub fn glyph(self) -> &'static str {
        match self {
            Self::Pass => "✓",
            Self::Unknown => "?",
            Self::Fail => "✗",
        }
    }
}

/// The conclusion of one checker.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CheckView {
    /// The name of the checker. If the run has several workloads, the name of the check's own comes first: `watch/order`.
    pub name: String,
    /// That workload.
    pub workload: Option<String>,
    /// The question that the checker decides, in a sentence.
    pub decides: String,
    /// The conclusion of the checker.
    pub conclusion: Conclusion,
    /// The evidence that a pass is based on; empty for other conclusions.
    pub evidence: Evidence,
    /// The reason why the conclusion is `unknown`; `None` for other conclusions.
    pub cause: Option<Cause>,
    /// The checker's findings, each given by its number in the report. The report numbers its findings from 1.
    pub findings: Vec<usize>,
    /// The duration of the check.
    pub took: Nanos,
}

/// Everything about a run, as plain data. All text in it is sanitized: see [`escape`](crate::escape).
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Report {
    /// The description of the run: its workload, target, faults, seed and times.
    pub meta: RunMeta,
    /// The verdict on the run.
    pub conclusion: Conclusion,
    /// The reasons why the verdict is `unknown`; empty otherwise.
    pub causes: Vec<Cause>,
    /// What a reader should know although it does not change the verdict, such as a panic in the log of a living process.
    pub warnings: Vec<Cause>,
    /// The harm and the cause of the worst finding, in a sentence; see [`Report::with_gist`].
    pub headline: Option<String>,
    /// A paragraph about what happened in the run.
    pub story: String,
    /// The findings: first those that overlap a fault, then the others. Within each group, they are in the order of the checkers.
    pub findings: Vec<FindingView>,
    /// The conclusions of the checkers, in the order in which the checkers ran.
    pub checks: Vec<CheckView>,
    /// The faults, in the order in which they were planned.
    pub faults: Vec<FaultView>,
    /// How many faults were planned, injected, verified and healed.
    pub fault_counts: FaultCounts,
    /// How many calls and errors there were, how long the calls took, and how each node answered.
    pub stats: Stats,
    /// How many calls ended, and how long they took, in each part of the run.
    pub series: Series,
    /// The consistency matrix: what was found about each consistency model under each kind of fault.
    pub matrix: Matrix,
    /// The availability and consistency of each side of each partition, if they were judged; see [`Report::with_service`].
    pub cap: Option<Card>,
    /// The lines that the nodes wrote to their logs, if the logs were fetched; see [`Report::with_logs`].
    pub logs: Option<LogsView>,
    /// How the nodes served their clients during the faults; see [`Report::with_service`].
    #[serde(skip)]
    pub service: Service,
    /// The messages between the processes, if the run simulated their network; see [`Report::with_messages`].
    #[serde(skip)]
    pub messages: Vec<Passage>,
    /// The total number of messages. The field `messages` holds only the earliest messages.
    #[serde(skip)]
    pub all_messages: usize,
    /// The messages per call and the stable latency, if they were measured; see [`Report::with_measures`].
    #[serde(skip_serializing_if = "Measures::is_empty")]
    pub measures: Measures,
    /// The system's own assertions; see [`Report::with_assertions`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub assertions: Vec<checkers::assertion::AssertionResult>,
    /// All calls, for the timeline explorer of the HTML page; empty after [`Report::without_calls`].
    #[serde(skip)]
    pub calls: Packed,
    /// Whether any event has a time. A history that another program recorded may have no times.
    pub timed: bool,
    /// Of several workloads, the reports of the further ones that have findings, for their charts and calls.
    #[serde(skip)]
    pub others: Vec<Self>,
}

/// The counts and times that can be computed from the history alone, before any checker has judged it.
#[derive(Debug, Clone)]
pub struct Summary {
    /// The time at which the last call ended, or the end of the run if that was later.
    pub(crate) until: Nanos,
    /// Whether any event has a time.
    pub(crate) timed: bool,
    pub(crate) series: Series,
    pub(crate) stats: Stats,
    /// The calls between the steps of faults, if the history that goes with this summary has only some calls of the run.
    pub(crate) periods: Option<Periods>,
    pub(crate) groups: Vec<Vec<String>>,
}

impl Summary {
    /// Computes the summary of this run's history. O(n log n) in the number of calls.
    pub fn new(meta: &RunMeta, history: &dyn Table) -> Self {
        let until = series::until(history, meta.duration);
        let zero = |time: Option<Nanos>| time.is_none_or(|time| time == Nanos(0));
        let mut spans = history.rows();
        let timed = !spans.all(|span| zero(Some(span.start)) && zero(span.end));
        let from = Nanos(0);
        let workload = meta.phases.workload.unwrap_or(Window { from, until });
        let (series, stats) = rayon::join(
            || Series::new(history, until),
            || Stats::new(history, workload, timed),
        );
        Self {
            until,
            timed,
            series,
            stats,
            periods: None,
            groups: Vec::new(),
        }
    }

    /// Names the groups of nodes that each need a majority, unless all nodes are one.
    pub fn with_groups(self, groups: Vec<Vec<String>>) -> Self {
        Self { groups, ..self }
    }

    /// Returns the counts and latencies.
    pub fn stats(&self) -> &Stats {
        &self.stats
    }
}

impl Report {
    /// Creates a report, with all calls for the timeline explorer. O(n log n) in the number of calls, plus O(calls
    /// during faults).
    pub fn new(
        meta: RunMeta,
        history: &dyn Table,
        checks: Vec<Check>,
        faults: Vec<FaultSpan>,
    ) -> Self {
        Self::without_calls(meta, history, checks, faults).with_calls(history)
    }

    /// Adds all calls to the report, for the timeline explorer of the HTML page.
    pub fn with_calls(mut self, history: &dyn Table) -> Self {
        let beside = Beside {
            meta: &self.meta,
            faults: &self.faults,
            findings: &self.findings,
            timed: self.timed,
            calls: self.stats.counts.total(),
        };
        self.calls = Packed::new(history, &beside, packed::BUDGET);
        self
    }

    /// Creates a report without the calls for the timeline explorer. Use this function if no HTML page is needed: packing all
    /// calls for the page takes longer than running most checkers.
    pub fn without_calls(
        meta: RunMeta,
        history: &dyn Table,
        checks: Vec<Check>,
        faults: Vec<FaultSpan>,
    ) -> Self {
        let summary = Summary::new(&meta, history);
        Self::summarized(meta, history, checks, faults, summary)
    }

    /// Creates a report without the calls for the timeline explorer, from a summary that was computed while the history
    /// was judged.
    pub fn summarized(
        meta: RunMeta,
        history: &dyn Table,
        checks: Vec<Check>,
        faults: Vec<FaultSpan>,
        summary: Summary,
    ) -> Self {
        let Summary {
            until,
            timed,
            series,
            stats,
            periods,
            groups,
        } = summary;
        let mut meta = clean(meta);
        if meta.nodes.is_empty() {
            meta.nodes = history
                .nodes()
                .iter()
                .map(|(_, n)| inert(n, VALUE))
                .collect();
        }
        let faults: Vec<FaultView> = faults
            .into_iter()
            .map(|f| FaultView::new(f, history.nodes(), &groups))
            .collect();
        if meta.duration == Nanos(0) && timed {
            meta.duration = until;
        }
        let mut findings = Vec::new();
        let mut numbers = numbers(&checks, &faults).into_iter();
        let run = Run {
            history,
            is_whole: periods.is_none(),
            faults: &faults,
            meta: &meta,
            timed,
        };
        let checks: Vec<CheckView> = checks
            .into_iter()
            .map(|check| view(check, &run, &mut numbers, &mut findings))
            .collect();
        findings.sort_by_key(|found: &FindingView| found.number);
        let causes = causes(&checks, &meta);
        let family = Family::of(checks.iter().map(|c| c.name.as_str()));
        for finding in &mut findings {
            finding.place(family);
        }
        let matrix = Matrix::new(
            &Known {
                family,
                findings: &findings,
                checks: &checks,
                faults: &faults,
                meta: &meta,
                periods: periods.as_ref(),
            },
            history,
        );
        let conclusion = if !findings.is_empty() {
            Conclusion::Fail
        } else if !causes.is_empty() {
            Conclusion::Unknown
        } else {
            Conclusion::Pass
        };
        let mut report = Self {
            conclusion,
            causes: if conclusion == Conclusion::Unknown {
                causes
            } else {
                Vec::new()
            },
            warnings: Vec::new(),
            headline: None,
            story: String::new(),
            findings,
            checks,
            fault_counts: FaultCounts::of(&faults),
            faults,
            stats: in_order(stats, &meta.nodes),
            series,
            matrix,
            cap: None,
            messages: Vec::new(),
            all_messages: 0,
            measures: Measures::default(),
            assertions: Vec::new(),
            logs: None,
            service: Service::default(),
            calls: Packed::default(),
            timed,
            others: Vec::new(),
            meta,
        };
        report.story = story::paragraph(&report);
        report
    }

    /// Adds the earliest messages between the processes to the report. `all` is the total number of messages.
    pub fn with_messages(mut self, messages: Vec<Passage>, all: usize) -> Self {
        self.messages = messages;
        self.all_messages = all;
        self
    }

    /// Adds the measurements of the run to the report.
    pub fn with_measures(mut self, measures: Measures) -> Self {
        self.measures = measures;
        self
    }

    /// Adds warnings to the report.
    pub fn with_warnings(mut self, warnings: &[Cause]) -> Self {
        self.warnings.extend(warnings.iter().map(clean_cause));
        self
    }

    /// Returns whether the report shows the caveat beside the finding with this number.
    pub fn shows_caveat(&self, finding: usize, caveat: &Caveat) -> bool {
        let text = inert(&caveat.text, PROSE);
        let views = self.findings.iter().filter(|view| view.number == finding);
        views
            .flat_map(|view| &view.doubts)
            .any(|doubt| doubt.text == text)
    }

    /// Takes each caveat away from the findings that it does not explain in this scene. Until then, every finding shows all caveats
    /// of the run.
    pub fn with_caveats(mut self, scene: &Scene<'_>, caveats: &[Caveat]) -> Self {
        for view in &mut self.findings {
            let mut doubts = std::mem::take(&mut view.doubts);
            let applies = |c: &Caveat| scene.explains(c, &view.finding);
            let fits = |text: &str| {
                let mut same = caveats
                    .iter()
                    .filter(|c| inert(&c.text, PROSE) == text)
                    .peekable();
                same.peek().is_none() || same.any(applies)
            };
            let mut shown = std::collections::BTreeSet::new();
            doubts.retain(|doubt| shown.insert(doubt.text.clone()) && fits(&doubt.text));
            view.doubts = doubts;
        }
        self
    }

    /// Adds the measured availability to the report, and the CAP card if there is one.
    pub fn with_service(mut self, service: Service, card: Option<Card>) -> Self {
        (self.service, self.cap) = (service, card);
        cap::clean(&mut self);
        self
    }

    /// Returns the kinds of fault that the verdict is about. For a pass, these are only the kinds of which a fault was verified. For
    /// other verdicts, they are the kinds that were asked for.
    pub fn kinds(&self) -> Vec<String> {
        let asked = &self.meta.faults;
        if self.conclusion != Conclusion::Pass {
            return asked.clone();
        }
        let verified = self.scheduled().filter(|span| span.took_effect());
        let mut kinds = Vec::from_iter(verified.map(|span| span.kind.clone()));
        kinds.sort_by_cached_key(|kind| (asked.iter().position(|it| it == kind), kind.clone()));
        kinds.dedup();
        kinds
    }

    /// Returns the faults without those of audits, which are no evidence for a fault that was asked for.
    fn scheduled(&self) -> impl Iterator<Item = &FaultSpan> {
        let spans = self.faults.iter().map(|fault| &fault.span);
        spans.filter(|span| span.is_scheduled())
    }

    /// Returns the kinds of fault that were asked for or planned, but that a pass says nothing about. It is empty for other verdicts.
    pub fn unverified(&self) -> Vec<String> {
        if self.conclusion != Conclusion::Pass {
            return Vec::new();
        }
        let asked = self.meta.faults.iter().filter(|kind| *kind != "all");
        let planned = self.scheduled().map(|span| &span.kind);
        let verified = self.kinds();
        let left = asked.chain(planned).filter(|kind| !verified.contains(kind));
        Vec::from_iter(std::collections::BTreeSet::from_iter(left.cloned()))
    }

    /// Returns the name of the case with the faults of [`Self::kinds`], such as `register × partition × etcd`.
    pub fn case(&self) -> String {
        self.meta.case_with(&self.kinds())
    }

    /// Returns the headline of the report: `✗ FAIL register × partition × etcd — 1 finding`.
    pub fn title(&self) -> String {
        let mut title = format!(
            "{} {} {}",
            self.conclusion.glyph(),
            self.conclusion.loud(),
            self.case()
        );
        if !self.findings.is_empty() {
            title.push_str(" — ");
            title.push_str(&crate::number::count(
                self.findings.len() as u64,
                "finding",
                "findings",
            ));
        }
        title
    }
}

/// Sorts the per-node statistics to match `nodes`, the run's list of nodes. (The history orders nodes by their first call.)
fn in_order(mut stats: Stats, nodes: &[String]) -> Stats {
    let place = |name: &String| nodes.iter().position(|node| node == name);
    stats
        .nodes
        .sort_by_key(|node| place(&node.name).unwrap_or(usize::MAX));
    stats
}

/// Numbers the findings from 1: first those that overlap a fault, then the others. Returns the number of each finding, in the
/// order in which `checks` lists the findings.
fn numbers(checks: &[Check], faults: &[FaultView]) -> Vec<usize> {
    let found = checks.iter().flat_map(|check| match &check.verdict {
        Verdict::Fail(found) => found.as_slice(),
        _ => &[],
    });
    let calm: Vec<bool> = found
        .map(|finding| {
            let during = |fault: &FaultView| {
                fault.span.took_effect() && fault.span.overlaps(finding.from, finding.until)
            };
            !faults.iter().any(during)
        })
        .collect();
    let mut order: Vec<usize> = (0..calm.len()).collect();
    order.sort_by_key(|at| calm[*at]);
    let mut numbers = vec![0; calm.len()];
    for (place, at) in order.into_iter().enumerate() {
        numbers[at] = place + 1;
    }
    numbers
}

/// Returns the view of a check, and adds its findings to `findings` under the next `numbers`.
fn view(
    check: Check,
    run: &Run<'_>,
    numbers: &mut impl Iterator<Item = usize>,
    findings: &mut Vec<FindingView>,
) -> CheckView {
    let mut view = CheckView {
        name: inert(&check.name, VALUE),
        workload: None,
        decides: inert(&check.decides, PROSE),
        conclusion: Conclusion::Pass,
        evidence: Evidence::default(),
        cause: None,
        findings: Vec::new(),
        took: Nanos(u64::try_from(check.took.as_nanos()).unwrap_or(u64::MAX)),
    };
    match in_own_values(check.verdict, run.history.stand_ins()) {
        Verdict::Pass(evidence) => view.evidence = clean_evidence(evidence),
        Verdict::Fail(found) => {
            view.conclusion = Conclusion::Fail;
            for finding in found {
                let number = numbers.next().unwrap_or(findings.len() + 1);
                view.findings.push(number);
                findings.push(FindingView::new(number, finding, run));
            }
            view.findings.sort_unstable();
        }
        Verdict::Unknown(cause) => {
            view.conclusion = Conclusion::Unknown;
            view.cause = Some(clean_cause(&cause));
        }
    }
    view
}

/// Replaces the stand-ins in the texts of a verdict with the values of the file that was checked.
fn in_own_values(mut verdict: Verdict, table: &history::StandIns) -> Verdict {
    let texts: Vec<&mut String> = match &mut verdict {
        _ if table.is_empty() => Vec::new(),
        Verdict::Pass(evidence) => evidence
            .notes
            .iter_mut()
            .chain(&mut evidence.anomalies)
            .collect(),
        Verdict::Unknown(cause) => vec![&mut cause.text, &mut cause.remedy],
        Verdict::Fail(findings) => findings
            .iter_mut()
            .flat_map(|finding| {
                let reasons = finding.order.iter_mut().map(|edge| &mut edge.because);
                reasons.chain([&mut finding.title, &mut finding.explanation])
            })
            .collect(),
    };
    for text in texts {
        *text = table.as_edn(text).into_owned();
    }
    verdict
}

pub(crate) fn clean_evidence(evidence: Evidence) -> Evidence {
    let counts = evidence.counts.into_iter();
    Evidence {
        counts: counts.map(|(what, n)| (inert(&what, VALUE), n)).collect(),
        notes: evidence.notes.iter().map(|n| inert(n, PROSE)).collect(),
        anomalies: evidence.anomalies.iter().map(|n| inert(n, PROSE)).collect(),
    }
}

pub(crate) fn clean_cause(cause: &Cause) -> Cause {
    Cause {
        code: inert(&cause.code, VALUE),
        text: inert(&cause.text, PROSE),
        remedy: inert(&cause.remedy, PROSE),
    }
}

pub(crate) fn interrupted(meta: &RunMeta) -> Option<Cause> {
    meta.interrupted.then(|| Cause {
        code: "interrupted".to_owned(),
        text: "the run was stopped early; everything recorded until then was checked".to_owned(),
        remedy: "run it again, and let it finish".to_owned(),
    })
}

impl Report {
    /// Returns why the run would be `unknown` without its findings.
    pub fn doubts(&self) -> Vec<Cause> {
        causes(&self.checks, &self.meta)
    }
}

fn causes(checks: &[CheckView], meta: &RunMeta) -> Vec<Cause> {
    let mut causes = Vec::from_iter(interrupted(meta));
    if checks.is_empty() {
        causes.push(Cause {
            code: "coverage/no-checks".to_owned(),
            text: "no checker has checked this run".to_owned(),
            remedy: "run `schism check RUN`".to_owned(),
        });
    }
    for cause in checks.iter().filter_map(|c| c.cause.as_ref()) {
        if !causes.contains(cause) {
            causes.push(cause.clone());
        }
    }
    causes
}

pub(crate) fn clean(mut meta: RunMeta) -> RunMeta {
    let all = |v: Vec<String>, max| -> Vec<String> { v.iter().map(|s| inert(s, max)).collect() };
    let one = |s: &String| inert(s, VALUE);
    meta.run = one(&meta.run);
    meta.workload = one(&meta.workload);
    meta.faults = all(meta.faults, VALUE);
    meta.target = one(&meta.target);
    meta.target_version = meta.target_version.as_ref().map(one);
    meta.nodes = all(meta.nodes, VALUE);
    meta.expectation = one(&meta.expectation);
    for it in &mut meta.workloads {
        (it.name, it.expectation) = (one(&it.name), one(&it.expectation));
    }
    meta.seed = meta.seed.as_ref().map(one);
    meta.argv = all(meta.argv, PROSE);
    meta.config = inert_lines(&meta.config, DOCUMENT);
    meta.caveats = all(meta.caveats, PROSE);
    meta.ended = all(meta.ended, VALUE);
    meta.host = one(&meta.host);
    meta.kernel = one(&meta.kernel);
    meta.schism = one(&meta.schism);
    meta
}

//! The file `verdict.json`, which holds the verdict and the findings of a run. The file is small. It is written last, so its
//! presence shows that a run is complete.

use std::{ops::Deref, time::Duration};

use checkers::{
    Cause, Check, Evidence, Finding, Verdict,
    cap::{Card, Impact},
};
use history::Nanos;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Conclusion, Counts, FaultCounts, Measures, Report};

/// The version of [`VerdictFile`] that this program writes.
pub const VERDICT_SCHEMA: u32 = 1;

/// The content of `verdict.json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VerdictFile {
    /// The version of this structure: [`VERDICT_SCHEMA`].
    pub schema: u32,
    /// The id of the run.
    pub run: String,
    /// The name of the case, such as `register × partition × etcd`. For a pass, it has only the kinds of fault that were verified.
    pub case: String,
    /// The name of the workload.
    #[serde(default)]
    pub workload: String,
    /// The property that the target was expected to have.
    #[serde(default)]
    pub expectation: String,
    /// The verdict on the run.
    pub verdict: Conclusion,
    /// The exit code of the process that judged the run.
    pub exit_code: u8,
    /// Whether the run was stopped before its end.
    pub interrupted: bool,
    /// The harm and the cause of the worst finding, in a sentence.
    pub headline: Option<String>,
    /// That sentence as a line of its own, and a paragraph about what happened in the run.
    pub story: String,
    /// The reasons why the verdict is `unknown`; empty otherwise.
    pub causes: Vec<Cause>,
    /// What a reader should know although it does not change the verdict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Cause>,
    /// The violations that were found.
    pub findings: Vec<FindingEntry>,
    /// The verdicts of the checkers.
    pub checks: Vec<CheckEntry>,
    /// How many calls ended with each outcome.
    pub ops: Counts,
    /// The messages per call and the stable latency, if they were measured.
    #[serde(default, skip_serializing_if = "Measures::is_empty")]
    pub measures: Measures,
    /// The assertions that the system's programs have reported through Antithesis's SDKs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assertions: Vec<checkers::assertion::AssertionResult>,
    /// How many faults were planned, injected, verified and healed.
    pub faults: FaultCounts,
    /// How the nodes served their clients during each fault.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub availability: Vec<Impact>,
    /// What the sides of each shape of partition gave up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cap: Option<Card>,
    /// The seed of all random decisions of the run, if it is known.
    pub seed: Option<String>,
    /// The duration of the run.
    pub duration: Nanos,
}

/// The content of `verdict.json` for a run that has ended with an error.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ErrorFile<'a> {
    /// The version of this structure: [`VERDICT_SCHEMA`].
    pub schema: u32,
    /// The id of the run.
    pub run: &'a str,
    /// Always `error`.
    #[schemars(extend("const" = "error"))]
    pub verdict: &'a str,
    /// The exit code of the run's process.
    pub exit_code: u8,
    /// What has gone wrong.
    pub error: &'a str,
}

/// A violation that a checker found.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FindingEntry {
    /// The number of the finding, for `schism show RUN/N`.
    pub number: usize,
    /// The finding.
    #[serde(flatten)]
    pub finding: Finding,
    /// The faults that may have been in force while the violation happened.
    pub during: Vec<String>,
}

impl Deref for FindingEntry {
    type Target = Finding;

    fn deref(&self) -> &Finding {
        &self.finding
    }
}

/// The verdict of one checker.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CheckEntry {
    /// The name of the checker. If the run has several workloads, the name of the check's own comes first: `watch/order`.
    pub name: String,
    /// That workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload: Option<String>,
    /// The verdict of the checker.
    pub verdict: Conclusion,
    /// The evidence for a pass, and the limits of that evidence.
    #[serde(default)]
    pub evidence: Evidence,
    /// The reason why there is no conclusion; `None` if there is one.
    pub cause: Option<Cause>,
    /// The question that the checker decides, in a sentence.
    #[serde(default)]
    pub decides: String,
    /// The numbers of the checker's findings (see `FindingEntry::number`).
    #[serde(default)]
    pub findings: Vec<usize>,
    /// The duration of the check. It is left out when a history is judged again, so that the same history always
    /// produces the same file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub took: Option<Nanos>,
}

impl VerdictFile {
    /// Creates the content of the file from a report. The caller supplies the exit code.
    pub fn new(report: &Report, exit_code: u8) -> Self {
        let findings = report
            .findings
            .iter()
            .map(|view| FindingEntry {
                number: view.number,
                finding: view.finding.clone(),
                during: view.during.iter().map(|d| d.label.clone()).collect(),
            })
            .collect();
        Self {
            schema: VERDICT_SCHEMA,
            run: report.meta.run.clone(),
            case: report.case(),
            workload: report.meta.workload.clone(),
            expectation: report.meta.expectation.clone(),
            verdict: report.conclusion,
            exit_code,
            interrupted: report.meta.interrupted,
            headline: report.headline.clone(),
            story: match &report.headline {
                Some(headline) => format!("{headline}\n{}", report.story),
                None => report.story.clone(),
            },
            causes: report.causes.clone(),
            warnings: report.warnings.clone(),
            findings,
            checks: report
                .checks
                .iter()
                .map(|c| CheckEntry {
                    name: c.name.clone(),
                    workload: c.workload.clone(),
                    verdict: c.conclusion,
                    evidence: c.evidence.clone(),
                    cause: c.cause.clone(),
                    decides: c.decides.clone(),
                    findings: c.findings.clone(),
                    took: Some(c.took),
                })
                .collect(),
            ops: report.stats.counts,
            measures: report.measures,
            assertions: report.assertions.clone(),
            faults: report.fault_counts,
            availability: report.service.faults.clone(),
            cap: report.cap.clone(),
            seed: report.meta.seed.clone(),
            duration: report.meta.duration,
        }
    }

    /// Removes the durations of the checks.
    pub fn untimed(mut self) -> Self {
        for check in &mut self.checks {
            check.took = None;
        }
        self
    }

    /// Returns the verdicts of one workload's checkers and of those of the whole run, so that a report can be made from them again.
    pub fn judged(&self, workload: &str) -> Vec<Check> {
        let own = self
            .checks
            .iter()
            .filter(|it| it.workload.as_ref().is_none_or(|it| it == workload));
        own.map(|entry| self.check(entry)).collect()
    }

    fn check(&self, entry: &CheckEntry) -> Check {
        let of_it = |finding: &&FindingEntry| entry.findings.contains(&finding.number);
        let findings = self.findings.iter().filter(of_it);
        Check {
            name: crate::together::checker(&entry.name, entry.workload.as_deref()).to_owned(),
            decides: entry.decides.clone(),
            verdict: match (entry.verdict, &entry.cause) {
                (Conclusion::Fail, _) => {
                    Verdict::Fail(findings.map(|it| it.finding.clone()).collect())
                }
                (Conclusion::Unknown, Some(cause)) => Verdict::Unknown(cause.clone()),
                _ => Verdict::Pass(entry.evidence.clone()),
            },
            took: Duration::from_nanos(entry.took.unwrap_or_default().0),
        }
    }

    /// Returns the text of the file: indented JSON with a trailing newline.
    pub fn to_json(&self) -> String {
        let mut text =
            serde_json::to_string_pretty(self).expect("plain data always has a JSON form");
        text.push('\n');
        text
    }
}

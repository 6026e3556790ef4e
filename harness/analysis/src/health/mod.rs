//! Judges the nodes themselves: whether their processes kept running, came back after the faults, and hold the same data. The
//! history does not show these things, so a run records what it sees of them in `health.jsonl`. The verdict depends only on that
//! file, the faults and the logs, so a run can be judged again.

mod assertions;
mod audit;
mod data;
mod excuses;
mod exits;
mod frames;
pub mod leads;
mod log_search;
mod nodes;
mod origin;
mod recovery;
mod replicas;
#[cfg(test)]
mod tests;
mod words;

use std::path::Path;

use checkers::{
    Cause, Caveat, Check, Evidence, Finding, Verdict, cap::Progress, health::SUSPICIOUS_LOG,
};
use control::{Digest, Excuse};
use exit::Failure;
use history::{Nanos, fault::FaultId};
use nemesis::{Allowance, ProcessExit};
use serde::{Deserialize, Serialize};

pub use self::{
    assertions::{Asserted, AssertionSearch, Reporter},
    audit::{Audit, missed_by},
    data::{Changed, Data, ELSEWHERE},
    excuses::{Excuses, PASSING},
    exits::STARTED_AGAIN,
    log_search::{FAILURES, LogSearch, Logged},
    origin::Origin,
    replicas::{differing, is_settled, lags, unheard},
    words::{LastWords, Written},
};
use crate::{judge::RunRecord, record};

/// The file in a run directory with one [`Entry`] on each line.
pub const HEALTH: &str = "health.jsonl";

/// The code of the warning about failures that are excused.
pub const EXCUSED: &str = "excused";

/// A line of `health.jsonl`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Entry {
    /// The terms on which the run is judged. This is the first line.
    Terms(Terms),
    /// What a fault excuses.
    Excused(FaultExcuses),
    /// A process ended by itself.
    Exit(Ended),
    /// What happened after all faults had ended.
    Recovery(Recovery),
    /// A node that had stopped serving by design was started again.
    Restart(Restart),
    /// No write succeeded after the faults, or the nodes were asked because one did not serve.
    Writes(Writes),
    /// The nodes that were present in a story took no write.
    Standstill(Standstill),
    /// The last digests of the nodes' copies.
    Digests(Digests),
    /// A log has a line that suggests a bug.
    Logged(Logged),
    /// A program has reported one of its own assertions.
    Asserted(Asserted),
    /// A part of a log was not searched for such lines.
    Unsearched(Unsearched),
    /// The logs were searched to their ends, so the lines above are all.
    LogsSearched,
    /// The servers were asked to end at this time, after the run had been judged once.
    LastStop {
        /// The time.
        at: Nanos,
    },
    /// A node had no space left after the faults.
    DiskFull {
        /// The node.
        node: String,
    },
    /// Where the servers keep their data.
    Data(Data),
    /// After this end at a start, schism went on to the next start.
    Retried(ProcessExit),
    /// The node of the last [`Recovery`] has passed its health check. Its answer is that to a client's read.
    Refusing,
    /// More about the [`Standstill`] of an episode.
    Stalled(Stalled),
    /// Something that changes no verdict.
    Warning(Cause),
    /// These nodes had not served since a fault of this kind, which leaves nothing behind. A restart has cured them.
    Cured {
        /// The nodes.
        nodes: Vec<String>,
        /// The kind of fault.
        after: String,
        /// The time at which that fault began.
        since: Nanos,
    },
    /// The nodes have roles and groups.
    Groups {
        /// The groups.
        groups: control::Layout,
    },
    /// The kernel of a node does not tell schism how processes end.
    OnlyMainProcess {
        /// The node.
        node: String,
    },
    /// An audit has ended.
    Audit(Audit),
    /// Any other line.
    #[serde(other)]
    Other,
}

/// What the user and the target have said about judging the nodes.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Terms {
    /// The codes of the findings that are only warnings.
    pub warn_only: Vec<String>,
    /// Whether a lead in a log fails the run.
    pub fail_on_leads: bool,
    /// Whether a panic, a failed assertion or a sanitizer's report does. Otherwise they are leads.
    pub fails_on_panics: bool,
    /// The share of the calls that must succeed, from 0 to 1.
    pub availability: f64,
    /// The longest outages during partitions.
    #[serde(skip_serializing_if = "Progress::is_empty")]
    pub progress: Progress,
    /// The regular expressions for leads, from the user and the target.
    pub log_patterns: Vec<String>,
    /// The failures that are part of the system's design.
    pub excuses: Vec<Excuse>,
    /// The documented behaviour that can explain findings.
    pub caveats: Vec<Caveat>,
    /// The time that the system may take to recover.
    pub recovers_within: Nanos,
    /// Whether nobody has stated that time, so that schism has waited as long as real servers may need.
    pub is_recovery_assumed: bool,
    /// Whether schism can see the system's processes.
    pub watched: bool,
    /// The number of nodes.
    pub nodes: usize,
    /// Whether the excuse of one node holds for all, because the record does not tell which node a failure is due to.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub excuses_are_shared: bool,
    /// Whether the faults go on after a crash. Crashes with other last words are then findings of their own.
    pub goes_on: bool,
}

impl Terms {
    /// Returns whether a finding with this code fails the run.
    pub(crate) fn fails_on(&self, code: &str) -> bool {
        code == SUSPICIOUS_LOG && self.fail_on_leads || !self.warn_only.iter().any(|c| c == code)
    }

    /// Returns the clause that says why the time after which the run has stopped waiting was enough.
    fn time_allowed(&self) -> String {
        match self.is_recovery_assumed {
            true => "which is as long as schism waits unless `recovers_within` or run.settle gives a time".to_owned(),
            false => format!("although it may take only {} s to recover", self.recovers_within.as_secs_f64()),
        }
    }
}

/// A log of which a part was not searched.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Unsearched {
    /// Its path in the run's folder.
    pub file: String,
    /// The reason.
    pub why: Gap,
}

/// The reason why a part of a log was not searched.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gap {
    /// The log grew faster than it was read.
    Backlog,
    /// The log can only be fetched as a whole, and is too large for that.
    TooLarge,
    /// More lines report failures than are kept.
    TooManyFailures,
    /// The log began anew, and its unread lines are in no file.
    Rotated,
    /// Reading failed with this error.
    Unreadable(String),
}

/// The failures that a fault excuses on its nodes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FaultExcuses {
    /// The fault.
    pub fault: FaultId,
    /// The nodes that it hits.
    pub nodes: Vec<String>,
    /// The failures.
    pub allowances: Vec<Allowance>,
}

/// A process that ended by itself, with the end of its log at that moment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Ended {
    /// The end of the process.
    pub exit: ProcessExit,
    /// The end of its log.
    pub said: LastWords,
    /// The circumstances, if no look at the main process shows the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden: Option<Hidden>,
}

/// The state of the system after all faults had ended.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Recovery {
    /// The time at which the last fault had ended.
    pub from: Nanos,
    /// The time at which the run stopped waiting.
    pub until: Nanos,
    /// The nodes whose process ended at every start.
    pub down: Vec<String>,
    /// The node that ran but did not serve in the end, if any.
    pub unwell: Option<Unwell>,
}

/// A node that does not serve.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Unwell {
    /// The name of the node.
    pub node: String,
    /// The last answer of the health check.
    pub answer: String,
    /// The end of its log.
    pub said: LastWords,
    /// Further words that may excuse it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also_said: Vec<LastWords>,
    /// The lack of processor time in words, if it is so great that it may be the cause.
    pub overload: Option<String>,
    /// Whether the health check has found something gone for good.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_loss: bool,
}

impl Unwell {
    /// Returns a node of which nothing else is known.
    pub fn named(node: &str) -> Self {
        Self {
            node: node.to_owned(),
            ..Self::default()
        }
    }
}

/// The restart of a node that had stopped serving by design.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Restart {
    /// The name of the node.
    pub node: String,
    /// The time of the restart.
    pub at: Nanos,
    /// The reason of the excuse.
    pub why: String,
}

/// The calls with which the workload went on after the faults.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Writes {
    /// The time of the first call.
    pub from: Nanos,
    /// The time at which the run stopped trying.
    pub until: Nanos,
    /// Whether a write succeeded.
    pub taken: bool,
    /// Whether schism can tell the system's trouble from that of the network.
    pub is_to_blame: bool,
    /// All nodes.
    pub nodes: Vec<Asked>,
    /// See [`Unwell::overload`].
    pub overload: Option<String>,
}

/// The calls with which a story has demanded a write in vain.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Standstill {
    /// The nodes that were down or cut off.
    pub absent: Vec<String>,
    /// The calls, and the other nodes.
    pub writes: Writes,
}

/// What a node did with those calls.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Asked {
    /// The node, with the error of its last write.
    #[serde(flatten)]
    pub seen: Unwell,
    /// Whether any call succeeded.
    pub has_served: bool,
    /// The number of writes that failed.
    pub refused: u32,
}

/// The result of asking the nodes for digests.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Digests {
    /// The time of the last answer.
    pub at: Nanos,
    /// The last answer.
    pub digests: Vec<Digest>,
    /// Why there are no digests, if asking for them failed.
    pub error: Option<String>,
    /// The nodes that lag, and whose positions have not moved for the whole recovery time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stuck: Vec<String>,
    /// See [`Unwell::overload`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overload: Option<String>,
}

/// An end that no look at the server's main process shows: that of a worker, or one during a stop.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Hidden {
    /// The name of the process, unless it is the main one.
    pub worker: Option<String>,
    /// Whether the server had been asked to end.
    pub at_stop: bool,
}

/// The circumstances in which an episode has demanded progress in vain.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Stalled {
    /// The state of the links in words, unless all worked.
    pub links: Option<String>,
    /// The node that did not follow, if the others took writes.
    pub behind: Option<String>,
    /// Whether all was well once the faults had ended. They were then the cause, and not the machine.
    pub is_cured: bool,
}

/// Everything in `health.jsonl`.
#[derive(Debug, Clone, Default)]
pub struct Health {
    /// The terms. They are missing if the nodes were not judged, as in imported histories.
    pub(crate) terms: Option<Terms>,
    excused: Vec<FaultExcuses>,
    exits: Vec<Ended>,
    logged: Vec<Logged>,
    asserted: Vec<Asserted>,
    unsearched: Vec<Unsearched>,
    are_logs_searched: bool,
    last_stop: Option<Nanos>,
    full_disks: Vec<String>,
    recovery: Option<Recovery>,
    is_refusing: bool,
    restarts: Vec<Restart>,
    writes: Option<Writes>,
    standstill: Option<Standstill>,
    digests: Option<Digests>,
    data: Option<Data>,
    /// The circumstances of a standstill.
    pub stalled: Stalled,
    retried: Vec<ProcessExit>,
    only_main_process: bool,
    layout: control::Layout,
    /// The nodes that neither serve clients nor keep their data, such as sentinels.
    pub companions: Vec<String>,
    /// What the run was asked for.
    pub(crate) account: Option<reports::account::Account>,
    /// Gets the account when the checks have closed it. Copies share it.
    #[doc(hidden)]
    pub closed: std::sync::Arc<std::sync::OnceLock<reports::account::Account>>,
    /// The digests before the last ones.
    earlier: Vec<Digests>,
    audits: Vec<Audit>,
    warnings: Vec<Cause>,
    pub(crate) cured: Option<(Vec<String>, String, Nanos)>,
}

impl Health {
    /// Returns the groups that each need a majority. There are none if all nodes are one group.
    pub(crate) fn quorums(&self) -> Vec<Vec<String>> {
        let all = self.layout.groups();
        all.iter()
            .filter(|it| it.keeps_data && all.len() > 1)
            .map(|it| it.nodes.clone())
            .collect()
    }

    /// Reads the file of a run.
    pub fn read(dir: &Path) -> Result<Self, Failure> {
        let mut health = Self::from_iter(entries(dir)?);
        health.account = crate::account::read(dir)?;
        Ok(health)
    }

    /// Returns the ends of processes, in the order in which they were recorded.
    #[doc(hidden)]
    pub fn exits(&self) -> &[Ended] {
        &self.exits
    }

    /// Returns the audits.
    #[doc(hidden)]
    pub fn audits(&self) -> &[Audit] {
        &self.audits
    }

    /// Returns why the nodes gave no digests in the end.
    pub(crate) fn digest_error(&self) -> Option<&str> {
        self.digests.as_ref()?.error.as_deref()
    }

    fn was_retried(&self, ended: &Ended) -> bool {
        self.retried.contains(&ended.exit)
    }

    /// Returns the caveats of the target, with their conditions.
    pub fn caveats(&self) -> &[Caveat] {
        self.terms.as_ref().map_or(&[], |terms| &terms.caveats)
    }
}

/// Reads the lines of a run's `health.jsonl`.
pub fn entries(dir: &Path) -> Result<Vec<Entry>, Failure> {
    record::upgraded_lines(&dir.join(HEALTH), |all| migrate::health(all, dir))
}

impl FromIterator<Entry> for Health {
    fn from_iter<I: IntoIterator<Item = Entry>>(entries: I) -> Self {
        let mut health = Self::default();
        for entry in entries {
            match entry {
                Entry::Terms(terms) => health.terms = Some(terms),
                Entry::Excused(excused) => health.excused.push(excused),
                Entry::Exit(ended) => health.exits.push(ended),
                Entry::Recovery(recovery) => health.recovery = Some(recovery),
                Entry::Restart(restart) => health.restarts.push(restart),
                Entry::Writes(writes) => health.writes = Some(writes),
                Entry::Standstill(standstill) => health.standstill = Some(standstill),
                Entry::Digests(digests) => health.earlier.extend(health.digests.replace(digests)),
                Entry::Logged(logged) => health.logged.push(logged),
                Entry::Asserted(it) => health.asserted.push(it),
                Entry::Unsearched(log) => health.unsearched.push(log),
                Entry::LogsSearched => health.are_logs_searched = true,
                Entry::LastStop { at } => health.last_stop = Some(at),
                Entry::DiskFull { node } => health.full_disks.push(node),
                Entry::Refusing => health.is_refusing = true,
                Entry::Data(data) => health.data = Some(data),
                Entry::Retried(exit) => health.retried.push(exit),
                Entry::OnlyMainProcess { .. } => health.only_main_process = true,
                Entry::Stalled(it) => health.stalled = it,
                Entry::Groups { groups } => {
                    // Behind routers, any group may have the data. So may shards, and a group with a leader.
                    let all = groups.groups().iter();
                    let is_direct = all.clone().any(|it| it.serves_clients && it.keeps_data);
                    let helping = all.filter(|it| {
                        is_direct && !it.serves_clients && !it.has_leader && it.name == it.role
                    });
                    health.companions = helping.flat_map(|it| it.nodes.clone()).collect();
                    health.layout = groups.quorums();
                }
                Entry::Warning(it) => health.warnings.push(it),
                Entry::Cured {
                    nodes,
                    after,
                    since,
                } => health.cured = Some((nodes, after, since)),
                Entry::Audit(it) => health.audits.push(it),
                Entry::Other => {}
            }
        }
        health
    }
}

/// The checks of the nodes, and what the reader should know besides.
#[derive(Debug, Default)]
pub struct Judged {
    /// The checks.
    pub checks: Vec<Check>,
    /// The warnings.
    pub(crate) warnings: Vec<Cause>,
    /// The nodes whose data may differ from that of the others.
    pub(crate) may_differ: Vec<String>,
    /// The nodes that did not come back, if that is excused or only a warning.
    pub(crate) may_be_down: Vec<String>,
}

impl Judged {
    fn add(&mut self, name: &str, decides: &str, verdict: Verdict) {
        self.checks.push(Check {
            name: name.to_owned(),
            decides: decides.to_owned(),
            verdict,
            took: std::time::Duration::ZERO,
        });
    }

    fn warn(&mut self, code: &str, text: String, remedy: &str) {
        let (code, remedy) = (code.to_owned(), remedy.to_owned());
        self.warnings.push(Cause { code, text, remedy });
    }
}

/// Judges the nodes of a run.
pub fn judge(run: &RunRecord) -> Judged {
    let mut judged = Judged::default();
    if let Some(excuses) = Excuses::of(&run.health, &run.faults) {
        nodes::judge(&excuses, &run.meta.target, &mut judged);
        replicas::judge(&excuses, &mut judged);
        assertions::judge(&run.health, &mut judged);
        judged.warnings.extend(run.health.warnings.clone());
        if let Some(data) = &run.health.data {
            data.judge(&mut judged);
        }
        let verified = run
            .faults
            .iter()
            .filter(|it| matches!(it.verified, Some((true, _))) && it.is_scheduled());
        let mut struck = verified.flat_map(|it| &it.nodes).peekable();
        if struck.peek().is_some() && struck.all(|it| run.health.companions.contains(it)) {
            judged.warn(
                "only-companions",
                "the faults hit only companions, and no server that has clients".to_owned(),
                "run for longer, or also aim a fault at such a server",
            );
        }
        // A finding is what an audit ends at.
        let has_found = judged
            .checks
            .iter()
            .any(|it| matches!(it.verdict, Verdict::Fail(_)));
        if let Some(what) = missed_by(&run.health.audits).filter(|_| !has_found) {
            judged.warn(
                Audit::INCOMPLETE,
                format!("The audit was not complete: {what}."),
                "health.jsonl in the run's folder has what it did",
            );
        }
        let differs = |node: &&String| {
            let why = excuses.for_divergence(node, Nanos(u64::MAX));
            why.and_then(excuses::Why::allowed).is_some()
        };
        judged.may_differ = run.meta.nodes.iter().filter(differs).cloned().collect();
        leads::judge(&excuses, &run.logs, &mut judged);
    }
    judged
}

/// Takes the findings that the user wants only as warnings out of a check, and returns the warnings. Each finding leaves a note in
/// a check that passes as a result.
pub(crate) fn soften(check: &mut Check, terms: &Terms) -> Vec<Cause> {
    let Verdict::Fail(findings) = &mut check.verdict else {
        return Vec::new();
    };
    let soft = findings.extract_if(.., |finding| !terms.fails_on(&finding.code));
    let warnings: Vec<Cause> = soft
        .map(|finding| Cause {
            remedy: format!(
                "to fail on this, take {} out of run.warn_only",
                finding.code
            ),
            code: finding.code,
            text: finding.explanation,
        })
        .collect();
    if findings.is_empty() {
        let note = |warning: &Cause| format!("{} is only a warning in this run", warning.code);
        check.verdict = Verdict::Pass(Evidence {
            notes: warnings.iter().map(note).collect(),
            ..Evidence::default()
        });
    }
    warnings
}

/// Returns a finding whose evidence comes from the nodes. `nodes` are those at fault.
pub(crate) fn finding(
    (code, property): (&str, &str),
    nodes: &[&str],
    title: String,
    explanation: String,
    (from, until): (Nanos, Nanos),
) -> Finding {
    Finding {
        title,
        property: property.to_owned(),
        explanation,
        nodes: nodes.iter().map(|it| (*it).to_owned()).collect(),
        from,
        until,
        ..Finding::new(code)
    }
}

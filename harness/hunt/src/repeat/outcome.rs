//! Reads what a run in another process has found, and groups its findings by their probable cause.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use analysis::{
    crashes::Tally,
    health::{Entry, Health},
    record,
    record::Record,
};
use campaign::Ended;
use cause::{Cause, Occurrence};
use checkers::{
    health::{CODES, DIVERGED, NO_RECOVERY, NO_RESTART},
    own::is_own,
};
use exit::{Exit, Failure};
use history::{Nanos, fault::FaultSpan};
use nemesis::{Coverage, story};
use reports::{
    Conclusion, FindingEntry, VerdictFile,
    account::{Account, Sort},
    across::{Ending, Fingerprint},
};
use runner::store::{RunDir, Store};
use store::recorded::{causes::RunFacts, signature, signature::Mark};
use workloads::{Watches, Workload as _};

impl Outcome {
    /// Returns whether the run has findings, and the baseline accepts them all.
    pub(crate) fn is_accepted(&self) -> bool {
        self.verdict == Ending::Fail
            && [Exit::Pass, Exit::Unknown]
                .map(Exit::code)
                .contains(&self.exit)
    }

    /// Takes the run for a pass of its other workloads, if only some have no verdict.
    pub(crate) fn pass_in_part(&mut self) {
        if !self.undecided.is_empty() {
            (self.verdict, self.exit) = (Ending::Pass, Exit::Pass.code());
            let names = Vec::from_iter(self.undecided.iter().cloned());
            self.why = format!("no verdict on {}: {}", names.join(", "), self.why);
        }
    }

    /// Returns whether the run is evidence. One with only accepted findings is none if it would be `unknown` without them.
    pub(crate) fn is_evidence(&self) -> bool {
        self.verdict.has_verdict() && self.exit != Exit::Unknown.code()
    }
}

/// How a run ended.
pub(crate) struct Outcome {
    /// The exit code of its process.
    pub(crate) exit: u8,
    pub(crate) verdict: Ending,
    /// The findings, the doubts or the error, in a few words.
    pub(crate) why: String,
    /// The codes of the doubts.
    pub(crate) doubts: Vec<String>,
    pub(crate) took: Duration,
    /// The duration of the workload.
    pub(crate) worked: Duration,
    pub(crate) dir: Option<RunDir>,
    /// The version that the server reported.
    pub(crate) version: Option<String>,
    /// The number of faults that were injected.
    pub(crate) faults: u64,
    /// Their kinds.
    pub(crate) kinds: BTreeSet<String>,
    /// The number of verified faults of each kind.
    pub(crate) strikes: BTreeMap<String, u64>,
    /// How many of them hit only nodes that serve no clients.
    pub(crate) of_companions: u64,
    /// The chores that were done.
    pub(crate) chores: BTreeSet<String>,
    pub(crate) account: Account,
    pub(crate) calls: u64,
    /// For a pass, the kinds of fault that were verified, if they differ from those that were asked for.
    pub(crate) verified: Vec<String>,
    pub(crate) warnings: Vec<checkers::Cause>,
    pub(crate) moments: Coverage,
    pub(crate) story: story::Tally,
    pub(crate) findings: Vec<FindingEntry>,
    pub(crate) symptoms: Vec<Symptom>,
    /// Whether a check has come to no conclusion.
    pub(crate) has_open_check: bool,
    /// The workloads without a verdict, if nothing else has kept the run from a pass, and another workload has passed.
    pub(crate) undecided: BTreeSet<String>,
    /// The crash states that were tried.
    pub(crate) crashes: Option<Tally>,
}

/// Findings of one run that probably have one cause.
#[derive(Clone)]
pub(crate) struct Symptom {
    /// The id of the first finding.
    pub(crate) id: Fingerprint,
    /// The ids of the other findings.
    pub(crate) also: Vec<Fingerprint>,
    /// The codes of all the findings.
    pub(crate) codes: Vec<String>,
    /// The number and the mark of each finding.
    pub(crate) marks: Vec<(usize, Mark)>,
    /// The first finding, which does the worst harm.
    pub(crate) finding: FindingEntry,
    /// The workloads whose calls show the findings.
    pub(crate) workloads: BTreeSet<String>,
    /// For a failed node, the shape of its last words, and the top of its stack trace.
    pub(crate) signature: String,
    /// The documented behaviour that explains the findings.
    pub(crate) caveat: Option<String>,
    /// The faults that began before the first finding ended, each as its kind and what it did.
    pub(crate) after: Vec<(String, String)>,
    /// The harm of the first finding, and what is known about its cause.
    pub(crate) seen: Occurrence,
    /// The time of the first fault amid its calls, if there are few.
    pub(crate) first_suspect: Option<Nanos>,
    /// The time by which the earliest of the findings was certain. A loss is so only at the last reads, long after its episode.
    pub(crate) first_sign: Nanos,
    /// The bug to which experiments have shown it to belong.
    pub(crate) bug: Option<(Fingerprint, Cause)>,
    /// The bugs whose conditions do not suffice for it.
    pub(crate) unlike: Vec<Fingerprint>,
    /// Whether it is a standstill that ended with its faults.
    pub(crate) is_cured: bool,
}

impl Outcome {
    /// Reads the folder of a run whose process has ended.
    pub(crate) fn of(ended: Ended, store: &Store) -> Result<Self, Failure> {
        let mut outcome = Self {
            exit: ended.exit,
            verdict: Ending::Error,
            why: ended.error.unwrap_or_default(),
            took: Duration::from_secs_f64(ended.seconds),
            worked: Duration::ZERO,
            doubts: Vec::new(),
            dir: ended.run.and_then(|id| store.resolve(&id).ok()),
            version: None,
            faults: 0,
            kinds: BTreeSet::new(),
            strikes: BTreeMap::new(),
            of_companions: 0,
            chores: BTreeSet::new(),
            undecided: BTreeSet::new(),
            account: Account::default(),
            calls: 0,
            verified: ended.verified,
            warnings: Vec::new(),
            moments: Coverage::default(),
            story: Default::default(),
            findings: Vec::new(),
            symptoms: Vec::new(),
            has_open_check: false,
            crashes: None,
        };
        // A violation must not pass for a run that merely broke.
        let without_verdict = |outcome: Self| match outcome.exit == Exit::Fail.code() {
            true => Err(Failure::infrastructure(
                "a run found a violation, but its verdict cannot be read",
            )),
            false => Ok(outcome),
        };
        let Some(dir) = outcome.dir.clone() else {
            return without_verdict(outcome);
        };
        outcome.moments = Coverage::read(&dir.path().join(Coverage::FILE)).unwrap_or_default();
        outcome.crashes = Tally::read(dir.path());
        let verdict = ended.unwritten.or_else(|| record::verdict(dir.path()).ok());
        let verdict = serde_json::from_value::<VerdictFile>(verdict.unwrap_or_default());
        // The file of a run that broke has another form.
        let Ok(verdict) = verdict else {
            return without_verdict(outcome);
        };
        let record = Record::read(dir.path())?;
        let steps = record::lines(&dir.path().join(story::StepRecord::FILE))?;
        steps.iter().for_each(|record| outcome.story.add(record));
        let mut endings = Ending::ALL.into_iter();
        let ending = endings.find(|ending| ending.word() == verdict.verdict.word());
        outcome.verdict = ending.unwrap_or(Ending::Error);
        let titles = verdict.findings.iter().map(|f| f.title.as_str());
        outcome.doubts = verdict.causes.iter().map(|it| it.code.clone()).collect();
        let doubts = outcome.doubts.iter().map(String::as_str);
        let why = Vec::from_iter(titles.chain(doubts).take(3));
        if !why.is_empty() {
            outcome.why = why.join("; ");
        }
        outcome.has_open_check = verdict
            .checks
            .iter()
            .any(|it| it.verdict == Conclusion::Unknown);
        outcome.faults = verdict.faults.injected;
        let drawn = record.faults.iter().filter(|it| it.is_scheduled());
        let injected = drawn.clone().filter(|it| it.injected.is_some());
        outcome.kinds = injected.map(|it| it.kind.clone()).collect();
        outcome.account = analysis::account::read(dir.path())?.unwrap_or_default();
        let companions = Health::read(dir.path())?.companions;
        for fault in drawn.filter(|it| it.took_effect()) {
            let spares_members = fault.nodes.iter().all(|it| companions.contains(it));
            outcome.of_companions += u64::from(spares_members && !fault.nodes.is_empty());
            *outcome.strikes.entry(fault.kind.clone()).or_default() += 1;
            outcome.chores.extend(fault.facts.chores.iter().cloned());
        }
        outcome.undecided = undecided(&verdict, &outcome.account);
        (outcome.calls, outcome.warnings) = (verdict.ops.total(), verdict.warnings.clone());
        let window = record.meta.phases.workload;
        outcome.worked = window.map_or(Duration::ZERO, |it| it.until.since(it.from));
        outcome.findings.clone_from(&verdict.findings);
        outcome.symptoms = symptoms(&dir, &record, &verdict)?;
        outcome.version = record.meta.target_version;
        Ok(outcome)
    }

    /// Returns the runs beside this one, which have the further bugs of its crash states.
    pub(crate) fn others(&self, store: &Store) -> Result<Vec<Self>, Failure> {
        let read = |id: &String| {
            let ended = Ended {
                run: Some(id.clone()),
                exit: self.exit,
                ..Ended::default()
            };
            Ok(Self {
                crashes: None,
                calls: 0,
                strikes: BTreeMap::new(),
                ..Self::of(ended, store)?
            })
        };
        self.crashes
            .iter()
            .flat_map(|it| &it.others)
            .map(read)
            .collect()
    }

    /// Returns the mark of one of the run's findings.
    pub(super) fn mark(&self, found: &FindingEntry) -> Option<&Mark> {
        let mut marks = self.symptoms.iter().flat_map(|it| &it.marks);
        marks.find(|it| it.0 == found.number).map(|it| &it.1)
    }

    /// Returns true if the run ended with an error of its own, or could not heal its nodes.
    pub(crate) fn is_broken(&self) -> bool {
        let error = self.verdict == Ending::Error && !self.is_interrupted();
        error || self.exit == Exit::Infrastructure.code()
    }

    /// Returns true if the run's undo log has faults that were not undone. A run with a violation does not show that in its exit code.
    pub(crate) fn left_faults(&self) -> bool {
        let undo_log = self
            .dir
            .as_ref()
            .map(|dir| dir.path().join(analysis::record::UNDO_LOG));
        let undo_log = undo_log
            .filter(|path| path.exists())
            .map(|path| nemesis::UndoLog::open(&path));
        undo_log.is_some_and(|undo_log| {
            !undo_log.is_ok_and(|undo_log| undo_log.outstanding().is_empty())
        })
    }

    /// Returns true if the run was stopped.
    pub(crate) fn is_interrupted(&self) -> bool {
        Exit::of_case(self.exit).is_interrupt()
    }
}

impl Symptom {
    /// Returns the ids of all the findings.
    pub(crate) fn ids(&self) -> impl Iterator<Item = &Fingerprint> {
        [&self.id].into_iter().chain(&self.also)
    }

    /// Returns true if the findings are about what clients saw, and not about a node.
    pub(crate) fn is_in_history(&self) -> bool {
        !CODES.contains(&self.finding.code.as_str())
    }

    pub(crate) fn is_of_a_watch(&self) -> bool {
        self.finding.workload.as_deref() == Some(Watches::NAME)
    }

    /// Returns whether the nodes differ, or several workloads see the damage.
    pub(crate) fn is_widespread(&self) -> bool {
        self.workloads.len() > 1 || self.codes.iter().any(|it| it == DIVERGED)
    }

    /// Returns the moments that were struck right before a node failed. Lost or different data shows too late to blame any episode.
    pub(crate) fn moments<'a>(&self, of_run: &'a Coverage) -> &'a [String] {
        let episode = of_run.episode_before(self.finding.until);
        let episode = episode.filter(|_| !self.is_in_history() && !self.is_widespread());
        episode.map_or(&[], |it| &it.moments)
    }
}

/// Returns the value of [`Outcome::undecided`].
fn undecided(verdict: &VerdictFile, account: &Account) -> BTreeSet<String> {
    let open = verdict
        .checks
        .iter()
        .filter(|it| it.verdict == Conclusion::Unknown);
    // The account repeats what the workloads and their checks lack.
    let is_repeated = account
        .open()
        .all(|it| matches!(it.sort, Sort::Workload | Sort::Check));
    let open = open.filter(|it| !(is_repeated && it.name == reports::account::CHECK));
    let mut names =
        Option::<BTreeSet<_>>::from_iter(open.map(|it| it.workload.clone())).unwrap_or_default();
    let idle = account
        .open()
        .filter(|it| it.sort == Sort::Workload && !names.is_empty());
    names.extend(Vec::from_iter(idle.map(|it| it.name.clone())));
    let mut all = verdict.checks.iter().flat_map(|it| &it.workload);
    let has_passed = verdict.verdict == Conclusion::Unknown
        && !verdict.interrupted
        && all.any(|it| !names.contains(it));
    names.retain(|_| has_passed);
    names
}

/// Groups the findings of a run. One lost write shows as several anomalies, so those of the history count as one symptom. Findings
/// about nodes are one symptom if they have the same signature. So are those about watches, where each anomaly has causes of its own.
/// Nodes that differ show in many ways, so all findings of the history belong to that one. Each code of a user's checker is a symptom.
pub(super) fn symptoms(
    dir: &RunDir,
    Record { faults, meta }: &Record,
    verdict: &VerdictFile,
) -> Result<Vec<Symptom>, Failure> {
    let findings = verdict.findings.clone();
    if findings.is_empty() {
        return Ok(Vec::new());
    }
    let run_facts = RunFacts::read(dir.path());
    let explained = store::recorded::explained::findings(dir.path());
    let is_down = findings.iter().any(|found| found.code == NO_RESTART);
    let has_diverged = findings.iter().any(|found| found.code == DIVERGED);
    let mut all: Vec<Symptom> = Vec::new();
    let mut findings = Vec::from_iter(
        findings
            .into_iter()
            .map(|it| (run_facts.occurrence(&it), it)),
    );
    findings.sort_by_key(|it| it.0.harm);
    for (seen, found) in findings {
        // Where a node does not start, it is no news that the cluster does not serve.
        if is_down && found.code == NO_RECOVERY {
            continue;
        }
        let caveat = explained.get(&found.number);
        let signature =
            signature::of_finding(dir.path(), &found, &run_facts.entries).unwrap_or_default();
        let documented = caveat.map(|_| "documented");
        let before = |fault: &&FaultSpan| fault.overlaps(Nanos(0), found.until);
        let after = faults.iter().filter(before);
        let mark = Mark::new(&found.code, &signature, Some(documented.is_some()));
        let basis = signature::basis(&found, &run_facts.entries);
        let symptom = Symptom {
            seen,
            first_suspect: run_facts.first_suspect(&found),
            first_sign: found.until,
            bug: None,
            unlike: Vec::new(),
            is_cured: matches!(basis, Some(Entry::Standstill(_)))
                && Health::read(dir.path())?.stalled.is_cured,
            id: Fingerprint::new(
                &meta.target,
                mark.oracle(),
                cause::signature::last_words(&signature),
                documented,
            ),
            marks: vec![(found.number, mark)],
            workloads: BTreeSet::from_iter(
                found
                    .workload
                    .clone()
                    .filter(|_| !CODES.contains(&found.code.as_str())),
            ),
            also: Vec::new(),
            codes: vec![found.code.clone()],
            caveat: caveat.map(|caveat| caveat.text.clone()),
            after: after.map(|f| (f.kind.clone(), f.what.clone())).collect(),
            finding: found,
            signature,
        };
        let same = |other: &&mut Symptom| {
            let is_alike = has_diverged
                || !(other.is_of_a_watch() || symptom.is_of_a_watch())
                || !other.signature.is_empty() && other.signature == symptom.signature;
            let is_built_in = |it: &Symptom| {
                it.finding.code == DIVERGED || it.is_in_history() && !is_own(&it.finding.code)
            };
            let both = is_built_in(other) && is_built_in(&symptom) && is_alike;
            other.id == symptom.id && other.signature == symptom.signature
                || both && other.caveat.is_some() == symptom.caveat.is_some()
        };
        match all.iter_mut().find(same) {
            Some(other) => {
                other.first_sign = other.first_sign.min(symptom.first_sign);
                other.codes.extend(symptom.codes);
                other.workloads.extend(symptom.workloads);
                other.marks.extend(symptom.marks);
                if other.ids().all(|id| *id != symptom.id) {
                    other.also.push(symptom.id);
                }
            }
            None => all.push(symptom),
        }
    }
    Ok(all)
}

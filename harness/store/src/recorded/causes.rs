//! Reads from the folder of a run what is known about the causes of its findings: the faults around each, or the result of experiments.

#[cfg(test)]
mod tests;

use std::path::Path;

use analysis::{
    health,
    health::Entry,
    record::{FAULTS, fault_events, lines},
};
use cause::{Cause, Diagnosis, Harm, Identity, Met, Need, Occurrence, distinct, neutral};
use checkers::health::{BROKEN_ASSERTION, NO_RECOVERY, NO_RESTART, SUSPICIOUS_LOG};
use history::{
    Nanos,
    fault::{FaultId, FaultSpan},
};
use nemesis::{
    Kind,
    story::{StepRecord, Verb},
};
use reports::{FindingEntry, Gist, Report, VerdictFile, escape::inert};

use super::{
    complaints, explained, logs,
    remains::CRASH,
    signature::{self, Mark},
};

/// The name of the file with a [`Diagnosis`].
pub const FILE: &str = "cause.json";
/// The number of faults before a finding that are suspected if its calls point to none.
const LAST: usize = 3;
/// What was seen if a health check has found something gone.
const FAILED_FOR_GOOD: &str = "The system has failed for good";

/// Returns what experiments have shown about a run.
pub fn diagnosis(dir: &Path) -> Option<Diagnosis> {
    serde_json::from_slice(&std::fs::read(dir.join(FILE)).ok()?).ok()
}

/// Returns the gist of a run: that of the worst finding whose cause is known, or else of the worst.
pub(crate) fn gist(dir: &Path, report: &Report) -> Option<Gist> {
    report.findings.first().filter(|_| !report.meta.imported)?;
    let (run_facts, explained) = (RunFacts::read(dir), explained::findings(dir));
    let (mut all, bugs) = (VerdictFile::new(report, 0).findings, report.bugs());
    all.retain(|found| bugs.iter().any(|it| it.0.number == found.number));
    let seen = all.iter().map(|found| (found, run_facts.occurrence(found)));
    let (found, _) = seen.min_by_key(|(found, it)| {
        (
            explained.contains_key(&found.number),
            !it.cause().tested,
            // A repeated write makes transactions look torn, and not the other way round.
            if it.harm == Harm::Twice {
                Harm::Half
            } else {
                it.harm
            },
            it.harm != Harm::Twice,
            found.seen_at(),
        )
    })?;
    // The identity of a bug has the faults of its whole proof. The sentence has only those that began before the harm was seen.
    let mut found = found.clone();
    found.finding.until = found.seen_at();
    let (found, seen) = (&found, run_facts.occurrence(&found));
    let mut gist = Gist::default();
    (gist.finding, gist.sentence, gist.experiments) =
        (found.number, seen.sentence(), seen.diagnosis.lines());
    gist.faults = run_facts.to_draw(found, seen.cause());
    gist.missed = found.missed.zip(found.shown_by);
    gist.leaders = run_facts
        .story
        .iter()
        .filter_map(|it| Some((it.at, it.leader.clone()?)))
        .collect();
    Some(gist)
}

/// Returns the report of a run with its sentence.
pub fn told(dir: &Path, report: Report) -> Report {
    match gist(dir, &report) {
        Some(gist) => report.with_gist(&gist),
        None => report,
    }
}

/// What has happened to the nodes of a run.
pub struct RunFacts<'a> {
    dir: &'a Path,
    faults: Vec<(FaultSpan, Need)>,
    story: Vec<StepRecord>,
    pub entries: Vec<Entry>,
    diagnosis: Option<Diagnosis>,
}

impl<'a> RunFacts<'a> {
    /// Reads a run. It was judged from the same files, so their errors have been reported.
    pub fn read(dir: &'a Path) -> Self {
        let events = fault_events(&dir.join(FAULTS)).unwrap_or_default();
        let with_need = |span: FaultSpan| {
            let kind = *Kind::ALL.iter().find(|it| it.word() == span.kind)?;
            let need = Need::of(kind, span.facts.clone());
            Some((span, need))
        };
        // The kill that follows each crash state is a part of its trial.
        let crash: Option<serde_json::Value> = std::fs::read(dir.join(CRASH))
            .ok()
            .and_then(|it| serde_json::from_slice(&it).ok());
        let until = Nanos(crash.and_then(|it| it["at"].as_u64()).unwrap_or(u64::MAX));
        let mut faults = Vec::from_iter(
            FaultSpan::collect(&events)
                .into_iter()
                .filter(|it| it.overlaps(Nanos(0), until))
                .filter_map(with_need),
        );
        faults.sort_by_key(|it| it.0.began);
        Self {
            dir,
            faults,
            story: lines(&dir.join(StepRecord::FILE)).unwrap_or_default(),
            entries: health::entries(dir).unwrap_or_default(),
            diagnosis: diagnosis(dir),
        }
    }

    fn before(&self, found: &FindingEntry) -> &[(FaultSpan, Need)] {
        &self.faults[..self.faults.partition_point(|it| it.0.began <= found.until)]
    }

    /// Returns the steps of the episode in which a finding came.
    fn episode(&self, found: &FindingEntry) -> Option<&[StepRecord]> {
        let told = &self.story[..self.story.partition_point(|it| it.at <= found.until)];
        let last = told
            .iter()
            .rposition(|it| Need::of_step(&it.step).is_some())?;
        Some(
            &told[told[..last]
                .iter()
                .rposition(|it| matches!(it.step.verb, Verb::Episode(_)))?..],
        )
    }

    /// Returns the faults of a finding's episode, or those amid its calls, or else the last ones before it.
    fn near(&self, found: &FindingEntry) -> Vec<&(FaultSpan, Need)> {
        let (all, episode) = (self.before(found), self.episode(found));
        let from = episode.map_or(found.from, |it| it[0].at);
        // What an error of the disk has damaged stays hidden until the next crash.
        let crashed = all
            .iter()
            .rfind(|it| it.1.is_crash() && !it.0.overlaps(from, found.until))
            .map_or(Nanos(0), |it| it.0.began);
        let amid = Vec::from_iter(all.iter().filter(|it| {
            it.0.overlaps(
                if it.1.is_disk_error() { crashed } else { from },
                found.until,
            )
        }));
        match amid.is_empty() || found.witness.is_empty() && episode.is_none() {
            true => all[all.len().saturating_sub(LAST)..].iter().collect(),
            false => amid,
        }
    }

    /// Returns the time of the first fault near a finding, if they are few.
    pub fn first_suspect(&self, found: &FindingEntry) -> Option<Nanos> {
        let near = self.near(found);
        near.first()
            .filter(|_| near.len() <= 2 * LAST && !found.witness.is_empty())
            .map(|it| it.0.began)
    }

    /// Returns the conditions of the steps of episodes, whose links the record of faults does not tell apart. Among them are the
    /// faults of audits `until` a time, which no step names.
    fn of_steps(&self, steps: &[StepRecord], until: Nanos) -> Vec<Need> {
        let of_step = |told: &StepRecord| {
            let fault = self
                .faults
                .iter()
                .find(|it| Some(it.0.id) == told.fault && it.1.fault == Kind::LoseUnsynced);
            fault
                .map(|it| it.1.clone())
                .or_else(|| Need::of_step(&told.step))
                .map(|need| (told.at, need))
        };
        let time = steps.first().map_or(until, |it| it.at)..=until;
        let audits = self
            .faults
            .iter()
            .filter(|it| !it.0.is_scheduled() && time.contains(&it.0.began))
            .map(|it| (it.0.began, it.1.clone()));
        let mut all = Vec::from_iter(steps.iter().filter_map(of_step).chain(audits));
        all.sort_by_key(|it| it.0);
        all.into_iter().map(|it| it.1).collect()
    }

    pub fn occurrence(&self, found: &FindingEntry) -> Occurrence {
        let (all, near) = (self.before(found), self.near(found));
        let harm = found.harm;
        let signature = signature::of_finding(self.dir, found, &self.entries).unwrap_or_default();
        let says = Mark::new(&found.code, &signature, None).says();
        let wrong = found.missed.map_or(found.until, |_| found.shown_at);
        let (early, late) = all.split_at(all.partition_point(|it| it.0.began <= wrong));
        let late = late.iter().map(|it| it.1.fault);
        let late = late.filter(|kind| early.iter().all(|it| it.1.fault != *kind));
        let (had, near) = match self.episode(found) {
            Some(steps) => (
                self.of_steps(
                    &self.story[..self.story.partition_point(|it| it.at <= found.until)],
                    found.until,
                ),
                self.of_steps(steps, wrong),
            ),
            None => (
                all.iter().map(|it| it.1.clone()).collect(),
                near.iter().map(|it| it.1.clone()).collect(),
            ),
        };
        // The trial of a crash state adds the last warning of a server to its signature.
        let is_about_it = |it: &Diagnosis| {
            (it.cause.says.starts_with(&says)
                || neutral(&it.cause.says).starts_with(&neutral(&says)))
                && it.cause.says.is_empty() == says.is_empty()
        };
        let mut diagnosis = self
            .diagnosis
            .clone()
            .filter(is_about_it)
            // What is only suspected of a later finding cannot explain one from before the first fault.
            .filter(|it| it.cause.tested || !all.is_empty() || it.cause.needs.is_empty())
            .unwrap_or_else(|| Diagnosis {
                cause: Cause {
                    needs: distinct(near),
                    says,
                    shows: harm.shows(&found.code),
                    ..Cause::default()
                },
                ..Diagnosis::default()
            });
        let logs = [NO_RECOVERY, SUSPICIOUS_LOG]
            .contains(&found.code.as_str())
            .then(|| logs::read(self.dir));
        let complaints = logs.as_ref().map(|it| complaints::worst(it, &self.entries));
        diagnosis.cause.logs = complaints.as_ref().map(|it| it.keys().cloned().collect());
        let endless = logs.as_deref().and_then(complaints::endless);
        let logged = match &endless {
            Some((node, line, times)) => {
                format!("; {node} logs “{}” {times} times", inert(line, 100))
            }
            None => (complaints.iter().flatten())
                .map(|it| format!("; a log says “{}”", inert(it.1, 100)))
                .collect(),
        };
        let basis = signature::basis(found, &self.entries);
        let loss = match basis {
            Some(Entry::Recovery(it)) => it.unwell.as_ref().filter(|it| it.is_loss),
            _ => None,
        };
        let detail = match basis {
            _ if let Some(loss) = loss => Some(inert(&loss.answer, 200) + &logged),
            Some(Entry::Exit(it)) => signature::in_words(self.dir, it),
            _ if found.code == BROKEN_ASSERTION => Some(found.title.clone()),
            _ => {
                (harm.is_vague() || harm == Harm::NoProgress).then(|| found.title.clone() + &logged)
            }
        };
        Occurrence {
            harm,
            headline: Some(loss.map_or(harm.headline(found), |_| FAILED_FOR_GOOD)),
            detail,
            diagnosis,
            // Under a failing disk, the repeats prove nothing.
            is_permanent: loss.is_some()
                || endless.is_some() && !had.iter().any(Need::is_disk_error),
            late: late.collect(),
            had,
        }
    }

    /// Returns the identity of the bug behind each of a run's findings.
    pub(crate) fn identities(&self, all: &[FindingEntry]) -> Vec<Identity> {
        // Where a node does not start, it is no news that the cluster does not serve.
        let down = all.iter().find(|it| it.code == NO_RESTART);
        let of = |found: &FindingEntry| {
            Identity::of(
                &self.occurrence(down.filter(|_| found.code == NO_RECOVERY).unwrap_or(found)),
            )
        };
        let mut each = Vec::from_iter(all.iter().map(of));
        let is_wrong_data =
            |at: &usize| all[*at].workload.is_some() && each[*at].cause.says.is_empty();
        let wrong = Vec::from_iter((0..all.len()).filter(is_wrong_data));
        if let Some(worst) = wrong
            .iter()
            .min_by_key(|at| all[**at].harm)
            .filter(|at| all[**at].harm < Harm::Stale)
        {
            let shows = each[*worst].cause.shows.clone();
            for at in &wrong {
                let own = &each[*at].cause.shows;
                each[*at].follows =
                    (*own != shows && Harm::are_akin(own, &shows)).then(|| shows.clone());
            }
        }
        each
    }

    /// Returns all faults of the run.
    pub fn needs(&self) -> Vec<Need> {
        let of_steps = self.story.iter().filter_map(|it| Need::of_step(&it.step));
        self.faults
            .iter()
            .map(|it| it.1.clone())
            .chain(of_steps)
            .collect()
    }

    /// Returns the faults for the picture of a finding, each with what it has taken.
    fn to_draw(&self, found: &FindingEntry, cause: &Cause) -> Vec<(FaultId, String)> {
        let drawn = |span: &FaultSpan, need: &Need| {
            let words = (!need.takes.is_empty()).then(|| need.words());
            (span.id, words.unwrap_or_default())
        };
        let (mut rest, near) = (self.before(found), self.near(found));
        if !cause.tested || self.episode(found).is_some() {
            return near.iter().map(|(span, need)| drawn(span, need)).collect();
        }
        let mut all = Vec::new();
        for need in cause.needs.iter().rev() {
            let fit = |at: &usize| {
                (
                    need.bare().met_by(&rest[*at].1),
                    rest[*at].1.fault == need.fault,
                    need.met_by(&rest[*at].1),
                )
            };
            if let Some(at) = (0..rest.len())
                .filter(|at| fit(at).0 > Met::No)
                .max_by_key(fit)
            {
                all.insert(0, drawn(&rest[at].0, need));
                rest = &rest[..at];
            }
        }
        all
    }
}

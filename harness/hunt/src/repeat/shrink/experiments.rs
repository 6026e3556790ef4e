//! Tries weaker faults in the smallest run, and says what is left: the cause.

use cause::{Cause, Met, Need, Occurrence, distinct};
use exit::{Exit, Failure};
use nemesis::{Kind, Line};
use reports::{FindingEntry, VerdictFile};
use runner::store::RunDir;
use store::{
    publish::{pages, rejudge},
    recorded::causes::RunFacts,
};

use super::{Search, Stop, Until, enough};
use crate::repeat::{replay::Replay, weaker};

impl Search<'_> {
    /// Tries a candidate that the words describe. One that the target refuses is not kept.
    pub(super) fn experiment(&mut self, candidate: Replay, what: &str) -> Result<bool, Stop> {
        match self.measure(candidate, what, Until::Refuted) {
            Ok((kept, rate)) => {
                self.diagnosis.count(what, rate.hits, rate.tries);
                Ok(kept)
            }
            Err(Stop::Failed(failure)) if failure.exit == Exit::Usage => Ok(false),
            Err(stop) => Err(stop),
        }
    }

    fn smallest(&self) -> Option<Replay> {
        self.best.as_ref().map(|best| best.replay.clone())
    }

    /// Takes away the audit at the end, whose kill of all nodes is a condition like any other.
    pub(super) fn drop_audit(&mut self, whole: &mut Replay) -> Result<(), Stop> {
        if let Some(mut candidate) = self.smallest()
            && candidate.config()?.run.audit
        {
            candidate.set("run.audit", false)?;
            if self.experiment(candidate, "without the audit")? {
                whole.set("run.audit", false)?;
            }
        }
        Ok(())
    }

    /// Takes each kind of fault out of the script.
    pub(super) fn drop_conditions(&mut self, whole: &Replay) -> Result<(), Stop> {
        let mut tried = Vec::new();
        while let Some(best) = self.smallest()
            && let Some(need) = best.conditions().into_iter().find(|it| !tried.contains(it))
        {
            let mut lines = best.script()?;
            lines.retain(|line| Need::of_line(line).is_none_or(|it| it.bare() != need));
            self.experiment(
                self.part(whole, &lines)?,
                &format!("without {}", need.words()),
            )?;
            tried.push(need);
        }
        Ok(())
    }

    /// Makes each fault of the script as weak as it can be.
    pub(super) fn weaken_faults(&mut self) -> Result<(), Stop> {
        let mut tried = Vec::new();
        while let Some(mut candidate) = self.smallest() {
            let (mut lines, config) = (candidate.script()?, candidate.config()?);
            let end = |line: &Line| line.on.is_none().then_some(line.at?.0 + line.lasting?.max);
            let (others, is_alone) = (
                lines.iter().filter_map(end).max(),
                config.nodes.own_lab == Some(1),
            );
            let mut all = lines.iter().enumerate().flat_map(|(at, line)| {
                weaker::of_line(line, others, is_alone)
                    .into_iter()
                    .map(move |(what, it)| ((at, what), it))
            });
            let Some(((at, what), line)) = all.find(|it| !tried.contains(&it.0)) else {
                break;
            };
            lines[at] = line;
            let time = config.run.time.max(enough(&lines).unwrap_or_default());
            if candidate
                .set_script(lines)
                .and_then(|()| candidate.set_time(time))
                .is_ok()
            {
                self.experiment(candidate, &what)?;
            }
            tried.push((at, what));
        }
        Ok(())
    }

    /// Takes each kind of fault out of the story, or makes it weaker.
    pub(super) fn weaken_story(&mut self) -> Result<(), Stop> {
        let mut tried = Vec::new();
        while let Some(whole) = self.smallest()
            && let Some(need) = whole
                .conditions()
                .into_iter()
                .rfind(|it| !tried.contains(it))
        {
            for (what, steps) in weaker::of_story(&whole.story().unwrap_or_default(), &need) {
                let (mut candidate, what) = (
                    whole.clone(),
                    what.map_or(format!("without {}", need.words()), Into::into),
                );
                if candidate.set_story(&steps).is_ok() && self.experiment(candidate, &what)? {
                    break;
                }
            }
            tried.push(need);
        }
        Ok(())
    }

    /// Tries a single server, if the faults need no other.
    pub(super) fn fewer_nodes(&mut self) -> Result<(), Stop> {
        let is_local =
            |it: &Need| it.may_restart() || matches!(it.fault, Kind::Maintenance | Kind::Disk);
        if let Some(mut candidate) = self
            .smallest()
            .filter(|it| it.story().is_none() && it.conditions().iter().all(is_local))
            && candidate.config()?.nodes.own_lab > Some(1)
            && !candidate.config()?.nodes.runs_images
            && run::provision::roles::wanted(&candidate.config()?).is_empty()
        {
            candidate.set("cluster.lab", 1)?;
            self.experiment(candidate, "on a single node")?;
        }
        Ok(())
    }

    /// Puts the cause on the pages of the run that shows it in these findings, and returns the worst of them. `known` is what was known before.
    pub fn conclude(
        &mut self,
        whole: &Replay,
        (dir, numbers): (&RunDir, &[usize]),
        known: Option<&Cause>,
    ) -> Result<(FindingEntry, Occurrence), Failure> {
        let report = rejudge::run(dir, self.terminal)?.report;
        let run_facts = RunFacts::read(dir.path());
        let all = VerdictFile::new(&report, 0)
            .findings
            .into_iter()
            .filter(|it| numbers.contains(&it.number));
        let worst = all
            .map(|it| (run_facts.occurrence(&it), it))
            .min_by_key(|it| it.0.harm);
        let (mut seen, found) = worst.ok_or_else(|| rejudge::no_finding(&dir.id(), 1, &report))?;
        let diagnosis = &mut seen.diagnosis;
        match &mut self.best {
            Some(best) if whole.is_of_crashes() && diagnosis.cause.tested => {
                best.replay.seek(&diagnosis.cause)?
            }
            Some(best) if !whole.is_of_crashes() => {
                let left = best.replay.conditions();
                if self.diagnosis.cause.tested {
                    diagnosis.cause.tested = true;
                    let had = if best.replay.config()?.schedule.has_episodes() {
                        &diagnosis.cause.needs
                    } else {
                        &seen.had
                    };
                    diagnosis.cause.needs = distinct(had.iter().map(|it| steady(it, known)));
                }
                let is_needed = |it: &Need| {
                    left.contains(it)
                        || diagnosis
                            .cause
                            .needs
                            .iter()
                            .any(|need| it.met_by(need) == Met::Yes)
                };
                diagnosis.needless = whole
                    .conditions()
                    .iter()
                    .filter(|it| !is_needed(it))
                    .map(Need::words)
                    .collect();
                diagnosis
                    .experiments
                    .clone_from(&self.diagnosis.experiments);
                diagnosis.settings.clone_from(&self.diagnosis.settings);
            }
            _ => {}
        }
        if let Some(known) = known.filter(|it| {
            !diagnosis.cause.tested && (it.tested || self.best.is_none()) && !whole.is_of_crashes()
        }) {
            diagnosis.cause.clone_from(known);
        }
        if !whole.is_of_crashes() {
            pages::diagnosed(dir, report, diagnosis)?;
        }
        Ok((found, seen))
    }
}

/// Returns a condition without the losses that an earlier run with the same bug did not have.
fn steady(need: &Need, earlier: Option<&Cause>) -> Need {
    let mut steady = need.clone();
    steady.takes.retain(|moment| {
        earlier
            .iter()
            .flat_map(|it| &it.needs)
            .any(|it| it.takes.contains(moment))
    });
    if steady.takes.is_empty() {
        need.clone()
    } else {
        steady
    }
}

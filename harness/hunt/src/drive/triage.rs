//! What a job does with bugs: it tries those of earlier hunts, confirms a new one, and finds its cause.

use std::time::{Duration, Instant};

use config::DEFAULT_FILE;
use exit::Failure;
use reports::{escape::inert, hunt::Standing};

use super::{HuntState, Hunter};
use crate::{
    earlier::Earlier,
    examine,
    examine::Task,
    repeat::{
        outcome::Outcome,
        replay::{Replay, Tried},
        shrink::discard,
    },
    swarm::Plan,
};

/// Confirming bugs gets one part in so many of the budget while the search lasts. Finding their causes gets the last such part, and
/// may take as much beyond the budget.
const EXAMINING: u32 = 10;
/// The time for the tries that decide whether a late finding is an accepted bug. They get at most a third of the budget.
const LEAST: Duration = Duration::from_secs(90);
/// No try of an earlier bug is begun after one part in so many of the budget.
const RETRYING: u32 = 3;

impl Hunter<'_> {
    /// Returns the end of the budget that the search leaves to experiments.
    pub(super) fn reserved(&self, state: &HuntState) -> Duration {
        let (budget, part) = (self.terms.budget, self.terms.budget / EXAMINING);
        let for_accepted = LEAST.saturating_sub(part).min(budget / 3);
        (part * u32::from(!state.waiting.is_empty()))
            .max(for_accepted * u32::from(state.tally.accepts_any()))
    }

    /// Returns the time of the hunt at which all experiments end.
    pub(super) fn closing(&self) -> Duration {
        self.terms.budget + self.terms.budget / EXAMINING
    }

    /// Makes a try, unless the user has stopped the hunt or its time `until` has come. Returns its runs, the one that was judged first.
    pub(super) fn attempt(
        &self,
        job: usize,
        replay: &Replay,
        until: Duration,
    ) -> Result<(Tried, Vec<Outcome>), Failure> {
        if self.signals.exit().is_some() || self.began.elapsed() >= until {
            return Ok((Tried::Interrupted, Vec::new()));
        }
        let outcome = self.run(job, replay.parts(), until, &|| false)?;
        self.healed(&outcome)?;
        replay.judge(outcome, &self.store)
    }

    pub(super) fn discard(&self, runs: &[Outcome]) -> Result<(), Failure> {
        runs.iter()
            .flat_map(|it| &it.dir)
            .try_for_each(|dir| discard(dir, &self.aside()))
    }

    /// Tries the file of an earlier bug. Returns false if there is none left, or no time.
    pub(super) fn retry(&self, job: usize) -> Result<bool, Failure> {
        let mut state = self.state();
        let (place, is_late) = (
            state.retried,
            self.began.elapsed() > self.terms.budget / RETRYING || self.is_over(&state),
        );
        let Some(earlier) = state
            .tally
            .earlier
            .get(place)
            .filter(|_| !is_late && self.disposable && self.terms.args.tries > 0)
            .cloned()
        else {
            return Ok(false);
        };
        (state.retried, state.retrying) = (place + 1, state.retrying + 1);
        drop(state);
        self.doing(job, format!("the earlier bug {}", earlier.bug.id));
        let tasks = self.try_earlier(job, place, &earlier);
        let mut state = self.state();
        state.retrying -= 1;
        // The bug keeps its title, whichever harm this try has shown, until experiments say more.
        let accounts = &mut state.tally.record.hunt.accounts;
        if let Some(account) = accounts.get_mut(earlier.bug.id.as_str()) {
            account.sentence.clone_from(&earlier.sentence);
        }
        drop(state);
        match tasks {
            Ok(tasks) => tasks
                .into_iter()
                .try_for_each(|task| self.confirm(job, task))?,
            // Its file may name a chore or a setting that is gone.
            Err(failure) => self.screen.say(&format!(
                "⚠ {} was not tried again: {}\n",
                earlier.bug.id,
                inert(&failure.message, 500)
            )),
        }
        Ok(true)
    }

    fn try_earlier(
        &self,
        job: usize,
        place: usize,
        earlier: &Earlier,
    ) -> Result<Vec<Task>, Failure> {
        let Earlier { bug, cause, .. } = earlier;
        let file = self.store.root().join(&bug.run).join(DEFAULT_FILE);
        let replay = Replay::of_recipe(
            bug.recipe.as_deref().unwrap_or_default(),
            &file,
            &self.swarm.common()?,
        )?;
        let (plan, mut tasks) = (
            Plan::again(&replay, format!("the file of the earlier bug {}", bug.id))?,
            Vec::new(),
        );
        for _ in 0..earlier.tries() {
            let began = self.began.elapsed().as_secs_f64();
            let (tried, runs) = self.attempt(job, &replay, self.terms.budget)?;
            let (hits, is_clear) = match tried {
                Tried::Judged { hits, is_clear, .. } => (hits, is_clear),
                _ => (Vec::new(), false),
            };
            self.state().tally.earlier[place].misses += u32::from(hits.is_empty() && is_clear);
            for (number, mut run) in runs.into_iter().enumerate() {
                for symptom in run
                    .symptoms
                    .iter_mut()
                    .filter(|it| number == 0 && it.marks.iter().any(|mark| hits.contains(&mark.0)))
                {
                    // A script has only the conditions of its bug, but a recording also has the states of others.
                    symptom.bug =
                        (!replay.is_of_crashes()).then(|| (bug.id.clone(), cause.clone()));
                }
                match run.symptoms.is_empty() {
                    true => self.discard(&[run])?,
                    false => tasks.extend(self.count(&plan, began, &run, true)?),
                }
            }
            if !hits.is_empty() || self.began.elapsed() > self.terms.budget / RETRYING {
                break;
            }
        }
        Ok(tasks)
    }

    /// Tries a bug again until it has come once more, and leaves the rest until the search has ended.
    pub(super) fn confirm(&self, job: usize, mut task: Task) -> Result<(), Failure> {
        let (began, budget) = (Instant::now(), self.terms.budget);
        let mut state = self.state();
        if self.is_over(&state) && task.tries > 0 {
            state.waiting.push(task);
            return Ok(());
        }
        // A bug whose cause is known has come more than once, and only gets its files now.
        let share = budget * self.terms.jobs.unwrap_or(1) / EXAMINING
            * u32::from(!task.symptom.seen.cause().tested && task.symptom.bug.is_none());
        let allowed = share.saturating_sub(state.examining).min(self.left());
        // Other jobs may find bugs meanwhile. A try that has begun goes on, so theirs would take the same time again.
        state.examining += allowed;
        drop(state);
        let examined = self.examine(job, &mut task, (began + allowed, true), budget);
        let mut state = self.state();
        state.examining = state.examining - allowed + began.elapsed();
        if task.tries > 0 {
            state
                .waiting
                .retain(|other| other.bug != task.bug || other.confirmed.is_some());
            let is_first = state.waiting.iter().all(|other| other.bug != task.bug);
            state.waiting.extend(is_first.then_some(task));
        }
        examined
    }

    /// Finds the cause of a bug after the search. Returns false if there is none left.
    pub(super) fn shrink(&self, job: usize) -> Result<bool, Failure> {
        let (mut state, now) = (self.state(), self.began.elapsed());
        let mut waiting = std::mem::take(&mut state.waiting);
        let record = &state.tally.record;
        // Without time for a try, a bug that has its files would only be checked again.
        let is_late = now + state.tally.overhead >= self.closing();
        waiting.retain(|it| !is_late || record.bug(&it.bug).is_some_and(|it| it.recipe.is_none()));
        waiting.retain(|task| {
            record
                .bug(&task.bug)
                .is_some_and(|it| it.id == task.bug && it.standing < Standing::Known)
        });
        if waiting.is_empty() || state.failure.is_some() {
            return Ok(false);
        }
        // The cause of one entry may explain those below it. Then come bugs that have not come again, because that decides whether they count.
        let is_below = |task: &Task| {
            record
                .bug(&task.bug)
                .and_then(|it| record.hunt.above(it))
                .is_some()
        };
        waiting.sort_by_key(|task| {
            (
                task.symptom.seen.cause().first_start,
                is_below(task),
                task.confirmed.is_some(),
            )
        });
        let mut task = waiting.remove(0);
        let rivals = waiting
            .iter()
            .filter(|it| !is_below(it) && !it.symptom.seen.cause().first_start)
            .count();
        let until = self.closing();
        state.is_closing = true;
        let deadline = Instant::now() + until.saturating_sub(now) / (1 + rivals as u32 / 2);
        state.waiting = waiting;
        drop(state);
        self.attribute(job, &task.dir, &mut task.symptom, true)?;
        match task.symptom.bug.clone().filter(|it| it.0 != task.bug) {
            Some((id, cause)) => self.state().tally.join(&task.bug, (&id, &cause)),
            None => self.examine(job, &mut task, (deadline, false), until)?,
        }
        Ok(true)
    }

    /// Examines a bug, and shows the result. No try goes on after the time `until` of the hunt.
    fn examine(
        &self,
        job: usize,
        task: &mut Task,
        terms: (Instant, bool),
        until: Duration,
    ) -> Result<(), Failure> {
        let made = std::cell::Cell::new(0);
        let attempt = |replay: &Replay| {
            made.set(made.get() + 1);
            let doing = if terms.1 { "repeating" } else { "shrinking" };
            self.doing(
                job,
                format!(
                    "{doing}, try {}: {}",
                    made.get(),
                    task.symptom.finding.title
                ),
            );
            let (tried, runs) = self.attempt(job, replay, until)?;
            self.discard(&runs[usize::from(matches!(tried, Tried::Judged { .. }))..])
                .map(|()| tried)
        };
        let known = self.state().tally.record.causes.get(&task.bug).cloned();
        let Some(examined) =
            examine::examine((task, known), terms, &attempt, &self.aside()).transpose()
        else {
            return Ok(());
        };
        let mut state = self.state();
        if let Ok(examined) = &examined {
            examined.enter(&mut state.tally, &task.bug, task.confirmed.is_some());
            task.confirmed = examined.confirmed();
        }
        let failure = examined.map_or_else(Some, |examined| examined.failure);
        if let Some(failure) = &failure {
            self.screen.say(&format!(
                "⚠ {} was not examined to the end: {}\n",
                task.bug,
                inert(&failure.message, 500)
            ));
        }
        self.save(&mut state)?;
        let record = &state.tally.record;
        if let Some(bug) = record.bug(&task.bug) {
            self.screen.emit(crate::events::HuntEvent::Bug(bug));
            let (word, sentence, rate) = (
                bug.standing.word(),
                inert(record.hunt.sentence(bug), 400),
                record.hunt.rate(bug),
            );
            let trials = record
                .hunt
                .trials(bug)
                .map(|it| format!("; {}", inert(&it.words(), 500)));
            self.screen.note(&format!(
                "         {word} {}: {sentence} ({rate}{})",
                bug.id,
                trials.unwrap_or_default()
            ));
        }
        failure.filter(|_| !self.disposable).map_or(Ok(()), Err)
    }
}

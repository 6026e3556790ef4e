//! What the labs of a run share: the states that wait, and the results so far.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use analysis::crashes::Tally;
use parking_lot::{Condvar, Mutex, MutexGuard};
use store::recorded::signature::Mark;

use super::{
    Plan,
    diagnose::Causes,
    origin::{Origin, Task},
    queue::{Class, FAILED, LATE, Queue},
    trial::{End, Tried},
};

/// The memory for recordings of recoveries. Beyond it, their states come before those that would add more.
const MEMORY: u64 = 1 << 30;
/// The largest number of bugs that are kept. Those of the first start, and those whose cause is open, count apart.
const BUGS: usize = 8;

pub(super) struct WorkQueue {
    shared: Mutex<QueueState>,
    news: Condvar,
    causes: Mutex<Causes>,
}

pub(super) struct QueueState {
    queue: Queue<Task>,
    pub(super) tally: Tally,
    /// The number of states that are being tried, and one more until the first states are there.
    busy: usize,
    /// The end of the time for new trials.
    until: Option<Instant>,
    pub(super) is_over: bool,
    rounds: Option<u32>,
    /// What has come of each trouble at a start, by its shape and by whether the power failed. `None` while a trial waits for it.
    troubles: HashMap<Trouble, Option<End>>,
    /// The failures to which those shapes have led.
    pub(super) marks: HashMap<String, Mark>,
    /// The number of sought states that have passed: first crashes, and second ones.
    pub(super) sought: [u64; 2],
    /// Whether a recovery has had a sought state.
    pub(super) has_sought_in_recovery: bool,
    recoveries: Vec<(Weak<Origin>, u64)>,
    /// The first trial of each bug.
    pub(super) bugs: Vec<Tried>,
    /// The trial that stands for the run if there is no bug.
    pub(super) example: Option<Tried>,
    /// The number of trials in [`Tally::milliseconds`].
    timed: f64,
}

pub(super) type Trouble = (String, bool);

/// What a trial has cost.
pub(super) struct TrialCost {
    /// What it has waited for.
    pub(super) trouble: Option<Trouble>,
    /// Its whole duration.
    pub(super) time: Duration,
    /// Whether that was far more than usual.
    pub(super) is_slow: bool,
}

impl WorkQueue {
    pub(super) fn new(plan: &Plan<'_>) -> Self {
        let shared = QueueState {
            queue: Queue::new(plan.seed.derive("states")),
            tally: Tally::default(),
            busy: 1,
            until: None,
            is_over: false,
            rounds: plan.options.rounds.map(Into::into),
            troubles: HashMap::new(),
            marks: HashMap::new(),
            sought: [0; 2],
            has_sought_in_recovery: false,
            recoveries: Vec::new(),
            bugs: Vec::new(),
            example: None,
            timed: 0.0,
        };
        Self {
            shared: Mutex::new(shared),
            news: Condvar::new(),
            causes: Mutex::default(),
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.shared.lock()
    }

    /// Returns what is known about causes. Only one lab at a time makes experiments, so that none are made twice.
    pub(super) fn causes(&self) -> MutexGuard<'_, Causes> {
        self.causes.lock()
    }

    /// Returns the way in which a trial has failed.
    pub(super) fn mark(&self, tried: &Tried) -> Option<Mark> {
        match &tried.end {
            End::Failed(mark) => Some(mark.clone()),
            End::FailedAgain => self.lock().marks.get(tried.trouble.as_ref()?).cloned(),
            _ => None,
        }
    }

    /// Begins the trials, for this long.
    pub(super) fn open(&self, tasks: Vec<(Class, Task)>, time: Duration) {
        self.causes().first.clone_from(&tasks);
        let mut shared = self.lock();
        shared.add(tasks);
        (shared.until, shared.busy) = (Instant::now().checked_add(time), 0);
        self.news.notify_all();
    }

    /// Lets no further trial begin.
    pub(super) fn close(&self) {
        self.lock().is_over = true;
        self.news.notify_all();
    }

    /// Waits for the next state. Returns `None` if there will be none.
    pub(super) fn take(&self) -> Option<(Class, Task)> {
        let mut shared = self.lock();
        while !shared.is_over && shared.until.is_none_or(|until| Instant::now() < until) {
            shared
                .recoveries
                .retain(|(origin, _)| origin.strong_count() > 0);
            let (rounds, held) = (
                shared.rounds,
                shared.recoveries.iter().map(|it| it.1).sum::<u64>(),
            );
            if let Some(next) = shared.queue.take(rounds, held > MEMORY) {
                shared.busy += 1;
                return Some(next);
            }
            if shared.busy == 0 {
                break;
            }
            self.news.wait(&mut shared);
        }
        shared.is_over = true;
        self.news.notify_all();
        None
    }

    /// Says how a trial ends whose servers have this trouble at their start, or `None` if it must wait for them. One trial at a time
    /// waits for a trouble, unless it `is_due`.
    pub(super) fn gate(
        &self,
        class: &Class,
        trouble: &Trouble,
        is_due: bool,
        is_alone: bool,
    ) -> Option<End> {
        let mut shared = self.lock();
        // What fails after a kill has no better excuse after a power failure.
        if let Some(Some(End::FailedAgain)) = shared.troubles.get(&(trouble.0.clone(), false)) {
            return Some(End::FailedAgain);
        }
        match shared.troubles.get(trouble).cloned() {
            // The other nodes of a cluster must still be read.
            Some(Some(End::Excused)) if !is_alone => None,
            Some(Some(end)) => Some(end),
            Some(None) if !is_due => Some(End::PutOff),
            _ => {
                shared.troubles.insert(trouble.clone(), None);
                shared.queue.put_off(class, FAILED);
                None
            }
        }
    }

    /// Counts a trial, and adds the states of its recovery.
    pub(super) fn finish(
        &self,
        class: Class,
        mut task: Task,
        tried: &Tried,
        TrialCost {
            trouble,
            time,
            is_slow,
        }: TrialCost,
        further: Vec<(Class, Task)>,
    ) {
        let mut shared = self.lock();
        if let Some(trouble) = trouble {
            match &tried.end {
                // Servers that were only late have not caused what their clients saw.
                End::Failed(mark) if !mark.says().is_empty() => {
                    shared.marks.insert(trouble.0.clone(), mark.clone());
                    shared.troubles.insert(trouble, Some(End::FailedAgain))
                }
                End::Excused => shared.troubles.insert(trouble, Some(End::Excused)),
                _ => shared.troubles.remove(&trouble),
            };
        }
        let is_failed = matches!(tried.end, End::Failed(_) | End::FailedAgain);
        match &tried.end {
            End::Passed => {
                shared.sought[usize::from(class.is_second)] += u64::from(class.is_sought)
            }
            End::PutOff => shared.queue.put_off(&class, LATE),
            _ => shared
                .queue
                .put_off(&class, if is_slow { LATE } else { FAILED }),
        }
        // The kill was judged in place of the power failure, which had promised more.
        let is_doubt = matches!(tried.end, End::Undecided(_)) && tried.violent_end.is_some();
        let was_twin =
            task.state.loses_power && tried.crash.as_ref().is_some_and(|it| !it.loses_power());
        if tried.end == End::PutOff || was_twin && !is_failed && !is_doubt {
            task.is_due |= tried.end == End::PutOff;
            task.state.twin.take_if(|_| tried.end != End::PutOff);
            shared.queue.add(class, task);
        } else {
            shared.count(&tried.end);
            shared.add(further);
        }
        if let (Some([servers, calls]), End::Passed) = (tried.took, &tried.end) {
            shared.timed += 1.0;
            let (count, parts) = (
                shared.timed,
                [servers, calls, time.saturating_sub(servers + calls)],
            );
            for (mean, part) in shared.tally.milliseconds.iter_mut().zip(parts) {
                *mean += (part.as_secs_f64() * 1e3 - *mean) / count;
            }
        }
        shared.busy -= 1;
        self.news.notify_all();
    }
}

impl QueueState {
    fn add(&mut self, tasks: Vec<(Class, Task)>) {
        self.tally.states += tasks.len() as u64;
        self.has_sought_in_recovery |= tasks
            .iter()
            .any(|(class, _)| class.is_second && class.is_sought);
        if let Some((_, Task { origin, .. })) = tasks.first().filter(|(class, _)| class.is_second) {
            self.tally.in_recovery += tasks.len() as u64;
            self.recoveries
                .push((Arc::downgrade(origin), origin.recording.weight()));
        }
        tasks
            .into_iter()
            .for_each(|(class, task)| self.queue.add(class, task));
        self.tally.classes = self.queue.classes() as u64;
    }

    /// Returns the number of troubles for which a trial waits.
    pub(super) fn waiting(&self) -> usize {
        self.troubles.values().filter(|end| end.is_none()).count()
    }

    pub(super) fn count(&mut self, end: &End) {
        let tally = &mut self.tally;
        match end {
            End::PutOff => return,
            End::Passed => {}
            End::Excused => tally.excused += 1,
            End::Failed(_) | End::FailedAgain => tally.failed += 1,
            End::Undecided(why) => {
                tally.doubt(Some(why.clone()));
                tally.undecided += 1;
            }
        }
        tally.tried += 1;
    }

    /// Returns whether a trial is the first of a bug, or says more than the example so far. A record without a crash says least; then
    /// come a pass, a pass after more calls or a power failure, one with a second start, and a doubt.
    pub(super) fn wants(&self, tried: &Tried) -> bool {
        let worth = |it: &Tried| {
            let crash = it
                .crash
                .as_ref()
                .filter(|_| it.dir.path().join(runner::store::META).exists())?;
            let is_doubt = matches!(it.end, End::Undecided(_));
            let second = crash.at.0 / 1_000_000_000;
            Some((
                is_doubt,
                it.started_again.is_some(),
                it.end == End::Passed,
                crash.loses_power() && !is_doubt,
                if is_doubt { 0 } else { second },
            ))
        };
        match &tried.end {
            End::Failed(_) => {
                let sort = |it: &Tried| {
                    it.diagnosis
                        .as_ref()
                        .map(|it| (it.cause.tested, it.cause.first_start))
                };
                let like = Vec::from_iter(
                    self.bugs
                        .iter()
                        .filter(|bug| sort(tried).is_none() || sort(bug) == sort(tried)),
                );
                like.len() < BUGS
                    && (matches!(sort(tried), Some((true, _)))
                        || like.iter().all(|bug| bug.end != tried.end))
            }
            End::FailedAgain | End::PutOff => false,
            _ => self
                .example
                .as_ref()
                .is_none_or(|example| worth(tried) > worth(example)),
        }
    }

    /// Keeps a trial, if it is still wanted.
    pub(super) fn keep(&mut self, tried: Tried) {
        match (self.wants(&tried), &tried.end) {
            (false, _) => {}
            (true, End::Failed(_)) => self.bugs.push(tried),
            (true, _) => self.example = Some(tried),
        }
    }
}

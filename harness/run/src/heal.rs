//! Undoes every fault, and gives the system time to recover.
//!
//! Processes that have ended by themselves are started again, and so is a server that has stopped serving by design. The run waits
//! until the system passes its health check and takes a write, or until it is certain that it will not. [`RecoveryWait`] has the rules.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use analysis::{
    health::{Asked, Entry, LastWords, PASSING, Recovery, Restart, Unwell, Writes},
    record::Record,
};
use clients::{ClientPool, writes::Tally};
use control::{Illness, Node};
use exit::Failure;
use history::Nanos;
use nemesis::{Injector, ProcessState};
use runner::{RunError, StopToken, blocking};

use super::{
    monitor::NodeMonitor,
    overload::Waits,
    recovery_wait::{Answer, RETRY_PAUSE, RecoveryWait, Step},
    start::while_patient,
};

/// How often the nodes are helped again because writes fail.
const MOST_REPAIRS: u32 = 2;

/// Undoes all active faults. Returns a message for each one that could not be undone.
pub(super) async fn heal(injector: &Arc<Injector>) -> Vec<String> {
    let injector = Arc::clone(injector);
    let unhealed = blocking(move || injector.heal_all(Duration::from_secs(30))).await;
    let tell = |u: &nemesis::Unhealed| {
        format!(
            "{} could not be undone on {}: {}",
            u.what,
            u.nodes.join(", "),
            u.why
        )
    };
    unhealed.iter().map(tell).collect()
}

/// The result of waiting for the system.
#[derive(Default)]
pub(super) struct Recovered {
    /// The nodes whose process had ended by itself, and had to be started.
    pub(super) ended: Vec<String>,
    /// True if the run fails because the system did not come back.
    pub(super) lost: bool,
    /// The error, if a process could not be started for a reason that is not the system's.
    pub(super) failure: Option<Failure>,
    /// The time at which the last process was started.
    started: Option<Nanos>,
    /// True if a node runs, but fails the health check.
    is_unwell: bool,
    /// True if a node does not start.
    pub(super) is_down: bool,
}

impl Recovered {
    /// Returns whether all nodes run and serve.
    pub(super) fn is_whole(&self) -> bool {
        !self.is_unwell && !self.is_down
    }
}

/// The wait for a system after its faults.
#[derive(Clone)]
pub(super) struct Recovering {
    pub(super) monitor: NodeMonitor,
    pub(super) injector: Arc<Injector>,
    /// The recovery time of the system.
    pub(super) settle: Duration,
    /// False if a fault is still in force, or if schism cannot tell the system's trouble from that of the network. The wait is then
    /// short, and leads to no finding.
    pub(super) blame: bool,
    pub(super) stop: StopToken,
}

impl Recovering {
    /// Runs work that blocks.
    pub(super) async fn aside<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> T {
        let this = self.clone();
        blocking(move || work(&this)).await
    }

    /// Waits until the system passes its health check, and records the result.
    pub(super) async fn serves(&self) -> Recovered {
        self.aside(Self::recover).await
    }

    /// Waits like [`serves`](Self::serves), and remembers which processes had ended before.
    pub(super) async fn serves_again(&self, recovered: &mut Recovered) {
        let mut ended = std::mem::take(&mut recovered.ended);
        *recovered = self.serves().await;
        ended.retain(|node| !recovered.ended.contains(node));
        recovered.ended.extend(ended);
    }

    /// Lets the clients go on until a write succeeds, unless one has that began after `calm` and after the last start of a process.
    /// Records the result if none does.
    pub(super) async fn takes_writes(
        &self,
        clients: &mut dyn ClientPool,
        calm: Nanos,
        recovered: &mut Recovered,
    ) -> Result<(), RunError> {
        let monitor = &self.monitor;
        let mut since = recovered.started.map_or(calm, |started| started.max(calm));
        // If the health check names the wrong node, the calls show which nodes serve.
        let survey = recovered.is_unwell && monitor.so_far(|it| it.knows_outages()) == Some(true);
        let is_due = clients.wrote().is_some_and(|wrote| wrote < since);
        if !clients.knows_writes() || !survey && (recovered.lost || !is_due) {
            return Ok(());
        }
        let (mut from, mut rounds, mut helps) = (monitor.clock.now(), 0, 0);
        let (mut waits, mut tallies) = (None, Vec::new());
        if survey {
            tallies = clients
                .write(&self.stop, (since, true), self.settle)
                .await?;
            self.record(clients, from, since, tallies.clone(), None)
                .await;
            recovered.lost = monitor.so_far(|excuses| excuses.is_lost()) == Some(true);
        }
        while !recovered.lost && clients.wrote().is_some_and(|wrote| wrote < since) {
            // A server may crash at every write. That is one bug, and more writes would only cost the final reads.
            if monitor.so_far(|excuses| excuses.has_crashed()) == Some(true) {
                break;
            }
            let is_whole = self.blame && recovered.is_whole();
            if self.stop.is_stopped() || recovered.failure.is_some() {
                return Ok(());
            }
            if rounds >= if is_whole { monitor.recovery_factor } else { 1 } {
                self.record(clients, from, since, tallies, waits).await;
                return Ok(());
            }
            if rounds == 1 {
                waits = Some(self.aside(|this| Waits::begin(&this.monitor)).await);
            }
            tallies = clients
                .write(&self.stop, (since, false), self.settle)
                .await?;
            rounds += 1;
            let answers = tallies.clone();
            let help = move |this: &Self| this.help(&answers);
            let may_help = is_whole && helps < MOST_REPAIRS && clients.wrote() < Some(since);
            if may_help && !self.stop.is_stopped() && self.aside(help).await {
                self.serves_again(recovered).await;
                (from, rounds, helps) = (monitor.clock.now(), 0, helps + 1);
                since = from;
            }
        }
        if survey && !recovered.lost {
            self.record(clients, from, since, tallies, None).await;
        }
        Ok(())
    }

    /// Finds out whether a restart ends an outage that has followed errors of a disk or the like, and records that.
    pub(super) async fn try_restart(&self, clients: &mut dyn ClientPool) -> Result<(), RunError> {
        let mut faults = Record::read(self.monitor.dir.path())
            .map(|it| it.faults)
            .unwrap_or_default();
        faults.retain(|it| {
            it.took_effect() && it.kind.parse().is_ok_and(|kind| PASSING.contains(&kind))
        });
        let first = faults
            .iter()
            .find(|it| it.healed >= clients.wrote())
            .or(faults.last());
        let Some((after, since)) = first.map(|it| (it.kind.clone(), it.began)) else {
            return Ok(());
        };
        let restart = move |this: &Self| {
            let cluster = &this.monitor.cluster;
            let struck = Vec::from_iter(
                cluster
                    .nodes()
                    .iter()
                    .filter(|node| faults.iter().any(|it| it.nodes.contains(&node.name))),
            );
            let is_well = struck
                .iter()
                .all(|it| this.injector.restart(it) == Ok(true))
                && matches!(this.check_health(this.settle), Some(Ok(())));
            is_well.then(|| struck.iter().map(|it| it.name.clone()).collect())
        };
        if let Some(nodes) = self.aside(restart).await {
            let now = self.monitor.clock.now();
            clients.write(&self.stop, (now, false), self.settle).await?;
            if clients.wrote() >= Some(now) {
                self.monitor.record(&Entry::Cured {
                    nodes,
                    after,
                    since,
                });
            }
        }
        Ok(())
    }

    /// Records the calls that were made `from` a time on, to get a write that began `since` another.
    async fn record(
        &self,
        clients: &mut dyn ClientPool,
        from: Nanos,
        since: Nanos,
        tallies: Vec<Tally>,
        waits: Option<Waits>,
    ) {
        let taken = clients.wrote() >= Some(since);
        let record = move |Self { monitor, blame, .. }: &Self| {
            let asked = |(node, tally): (&Node, &Tally)| Asked {
                seen: seen(monitor, &node.name, &tally.refusal),
                has_served: tally.succeeded > 0,
                refused: tally.refused,
            };
            monitor.record(&Entry::Writes(Writes {
                from,
                until: monitor.clock.now(),
                taken,
                is_to_blame: *blame,
                overload: waits.and_then(|waits| waits.overload(monitor)),
                nodes: (monitor.cluster.nodes().iter().zip(&tallies))
                    .map(asked)
                    .collect(),
            }));
        };
        self.aside(record).await;
    }

    /// Restarts the nodes that refuse writes by design. Returns whether there were any, or whether a process has ended.
    fn help(&self, tallies: &[Tally]) -> bool {
        let nodes = self.monitor.cluster.nodes();
        let refusal = |node: &Node| {
            let index = nodes.iter().position(|other| other == node)?;
            Some(tallies.get(index)?.refusal.clone())
        };
        let mut lives = nodes.iter().map(|node| self.injector.look_at(node));
        lives.any(|life| life == ProcessState::Gone) || self.restart_stopped(refusal)
    }

    /// Restarts each node that has stopped serving by design, but only once in a run. `answer` returns what a node has said to a
    /// client or to the health check. Returns whether any node was restarted.
    fn restart_stopped(&self, answer: impl Fn(&Node) -> Option<String> + Sync) -> bool {
        let monitor = &self.monitor;
        if monitor.system.processes().is_none()
            || monitor.so_far(|it| it.knows_outages()) != Some(true)
        {
            return false;
        }
        let each = monitor.cluster.on_each(monitor.cluster.nodes(), |node, _| {
            let seen = seen(monitor, &node.name, &answer(node).unwrap_or_default());
            let at = monitor.clock.now();
            let why = monitor.so_far(|excuses| excuses.to_restart(&seen, at));
            let Some(why) = why.flatten() else {
                return Ok(false);
            };
            let name = monitor.system.name();
            (monitor.ui).note(&format!("starting {name} on {node} again, because {why}"));
            // If the process does not stay, the next look finds it gone.
            if let Err(why) = self.injector.restart(node) {
                (monitor.ui).warn(&format!("cannot restart {name} on {node}: {why}"));
                return Ok(false);
            }
            let node = seen.node;
            monitor.record(&Entry::Restart(Restart { node, at, why }));
            Ok(true)
        });
        each.into_iter().flatten().any(|restarted| restarted)
    }

    /// Runs the health check. Returns `None` if the run is stopped meanwhile; the check then ends by itself.
    fn check_health(&self, within: Duration) -> Option<Result<(), Illness>> {
        let (system, cluster) = (
            Arc::clone(&self.monitor.system),
            self.monitor.cluster.clone(),
        );
        let patient = || (!self.stop.is_stopped()).then_some(()).ok_or(());
        while_patient(move || system.check_health(&cluster, within), patient).ok()
    }

    fn recover(&self) -> Recovered {
        let Self {
            monitor,
            injector,
            stop,
            ..
        } = self;
        let (cluster, from, began) = (&monitor.cluster, monitor.clock.now(), Instant::now());
        let mut wait = RecoveryWait::new(self.settle, monitor.recovery_factor);
        let mut recovered = Recovered::default();
        let (mut down, mut illness, mut waits) = (Vec::new(), None, None);
        let blame = loop {
            let tend = |node: &Node| match injector.look_at(node) {
                ProcessState::Gone if !wait.may_start(&node.name) => {
                    (ProcessState::Gone, Ok(false))
                }
                ProcessState::Gone => (ProcessState::Gone, injector.revive(node)),
                life => (life, Ok(true)),
            };
            let tended = cluster.on_each(cluster.nodes(), |node, _| Ok(tend(node)));
            let mut blame = self.blame;
            for (node, (life, stays)) in cluster.nodes().iter().zip(tended.into_iter().flatten()) {
                blame &= life != ProcessState::Unseen || monitor.system.processes().is_none();
                if life == ProcessState::Gone {
                    wait.ended(&node.name, began.elapsed());
                    (recovered.started, illness, waits) = (Some(monitor.clock.now()), None, None);
                }
                match stays {
                    Ok(true) => {}
                    Ok(false) => down.push(node.name.clone()),
                    Err(why) => {
                        let what = format!("cannot start {} again: {why}", monitor.system.name());
                        recovered.failure = Some(Failure::infrastructure(what));
                    }
                }
            }
            if !down.is_empty() || recovered.failure.is_some() {
                break blame;
            }
            let complaint = illness.as_ref().and_then(complaint);
            let answer = |node: &Node| {
                let (named, answer) = complaint.as_ref()?;
                (*named == node.name).then(|| answer.clone())
            };
            if blame && complaint.is_some() && !stop.is_stopped() && self.restart_stopped(answer) {
                wait.started(began.elapsed());
                (recovered.started, illness, waits) = (Some(monitor.clock.now()), None, None);
            }
            let within = match wait.next(began.elapsed(), blame, stop.is_stopped()) {
                Step::Over => break blame,
                Step::Watch => None,
                Step::Check(within) => Some(within),
            };
            if illness.is_some() || within.is_none() {
                std::thread::sleep(RETRY_PAUSE);
            }
            let Some(within) = within else {
                continue;
            };
            if illness.is_some() && waits.is_none() {
                waits = Some(Waits::begin(monitor));
            }
            let Some(answer) = self.check_health(within) else {
                break blame;
            };
            illness = answer.err();
            wait.answered(match illness {
                None => Answer::Well,
                Some(Illness::Loss(_)) => Answer::Loss,
                Some(_) => Answer::Late,
            });
        };
        let waited = Duration::from_secs(wait.waited(began.elapsed()).as_secs());
        recovered.ended = wait.into_ended();
        (recovered.is_unwell, recovered.is_down) = (illness.is_some(), !down.is_empty());
        let complaint = illness.as_ref().map(complaint);
        let may_be_late = !matches!(illness, Some(Illness::Loss(_)));
        if let Some(why) = illness.map(Illness::into_error) {
            (monitor.ui).warn(&format!(
                "the cluster did not recover within {waited:?}: {why}"
            ));
        }
        if !blame || stop.is_stopped() || recovered.failure.is_some() || complaint == Some(None) {
            return recovered;
        }
        let unwell = complaint.flatten().map(|(named, answer)| {
            let nodes = cluster.nodes();
            let node = nodes.iter().find(|node| node.name == named);
            let waits = may_be_late.then(|| waits.unwrap_or_else(|| Waits::begin(monitor)));
            Unwell {
                overload: waits.and_then(|waits| waits.overload(monitor)),
                is_loss: !may_be_late,
                ..seen(monitor, &node.unwrap_or(&nodes[0]).name, &answer)
            }
        });
        let until = monitor.clock.now();
        monitor.record(&Entry::Recovery(Recovery {
            from,
            until,
            down,
            unwell,
        }));
        recovered.lost = monitor.so_far(|excuses| excuses.is_lost()) == Some(true);
        if recovered.is_down && !recovered.lost {
            // The run goes on without that node. The others still need their time, and only the health check can wait for them.
            self.check_health(self.settle);
        }
        recovered
    }
}

/// Returns the node that a failed health check names, and its answer. Returns `None` if the check failed because schism could not
/// reach or use the node.
pub(super) fn complaint(illness: &Illness) -> Option<(String, String)> {
    let (Illness::Late(error) | Illness::Loss(error)) = illness else {
        return None;
    };
    let answer = match error {
        control::Error::Io { reason, .. } => reason.clone(),
        control::Error::Status { stderr, .. } => stderr.clone(),
        control::Error::Deadline { after, .. } => format!("no answer within {after:?}"),
        _ => return None,
    };
    Some((error.node().to_owned(), answer))
}

/// Describes a node that has given this answer.
pub(super) fn seen(monitor: &NodeMonitor, node: &str, answer: &str) -> Unwell {
    Unwell {
        answer: files::secrets::quoted(answer).into_owned(),
        said: monitor.words(node, |logs| {
            let words = monitor.so_far(|it| it.words_of_running(logs));
            words.unwrap_or_else(|| LastWords::of(logs))
        }),
        ..Unwell::named(node)
    }
}

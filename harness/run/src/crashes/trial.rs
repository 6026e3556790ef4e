//! Tries one state: starts the servers on it, reads, writes, kills them, starts them again, and reads again.
//!
//! As long as the servers come back in their usual time, only the residents are used. If they do not, the steps of an ordinary run take
//! over, with their whole time limits. So the quick way can pass a state, but never accuse one.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use agent::crashes::{Filling, Recording};
use analysis::{
    health::{EXCUSED, Ended, Entry, Excuses, Health, Recovery, STARTED_AGAIN},
    record::FAULTS,
};
use cause::{Diagnosis, Harm};
use checkers::health::NO_RECOVERY;
use clients::{ClientPool, PREPARING, Setup, WorkloadRunner, prefix::HistoryPrefix};
use control::{Cluster, Node};
use exit::{Exit, Failure};
use history::{
    Nanos,
    fault::{FaultEvent, FaultSpan},
};
use kit::{Lacks, Service};
use nemesis::{ExitContext, Injector, Kind, ProcessExit};
use reports::{Conclusion, RunMeta, VerdictFile, Window};
use runner::{
    Counters, RunClock, blocking,
    store::{HISTORY, META, RunDir, run_suffix},
};
use store::recorded::{logs, signature};
use tokio::runtime::Runtime;

use super::{
    Plan,
    crash::{Crash, DOWN, Fault, Stage},
    origin::{Origin, Task},
    queue::Class,
    trial_runner::{ExitPhase, Start, TrialRunner},
};
use crate::{
    context, drive,
    heal::{Recovered, Recovering},
    monitor::NodeMonitor,
    random,
};

/// The servers are late after three times their usual time, and this much more.
const SLACK: Duration = Duration::from_secs(1);

/// A state to try.
pub(super) struct Attempt<'a> {
    pub(super) fillings: Vec<Filling>,
    pub(super) crash: Crash,
    /// Returns a kill that leaves the same files. If the servers do not come back, that is the simpler story.
    pub(super) twin: Option<&'a dyn Fn() -> Crash>,
    pub(super) journal: &'a [u8],
    /// Whether the recovery is recorded.
    pub(super) records: bool,
    /// Is asked before a long wait. It gets the crash and the shape of what is wrong, and may end the trial.
    pub(super) gate: &'a dyn Fn(&Crash, &str) -> Option<End>,
}

/// How a trial has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum End {
    Passed,
    /// A node has failed, as its design allows.
    Excused,
    Failed(signature::Mark),
    /// The servers fail as they did on an earlier state that has failed.
    FailedAgain,
    Undecided(String),
    /// It was not worth the wait now, or the run was stopped.
    PutOff,
}

/// A trial that is over. Its record is removed with it.
pub(super) struct Tried {
    pub(super) end: End,
    pub(super) dir: RunDir,
    /// The title of its first finding.
    pub(super) title: String,
    /// The harm of that finding.
    pub(super) harm: Harm,
    /// Whether the calls that prove it had all ended before the first fault.
    pub(super) is_before_faults: bool,
    /// See [`analysis::health::Excuses::violent_end`].
    pub(super) violent_end: Option<String>,
    /// The warning about a server that ended at a start.
    pub(super) started_again: Option<String>,
    pub(super) crash: Option<Crash>,
    recovery: Option<Origin>,
    /// The shape of what was wrong at a start.
    pub(super) trouble: Option<String>,
    pub(super) diagnosis: Option<Diagnosis>,
    /// If the servers came back at once, the time that they took for it, and the time of the calls.
    pub(super) took: Option<[Duration; 2]>,
}

impl Tried {
    /// Takes the states of the recovery from a state.
    pub(super) fn further(&mut self, plan: &Plan<'_>, parent: &Task) -> Vec<(Class, Task)> {
        let recovery = self.recovery.take().map(|it| Origin {
            parent: Some(parent.clone()),
            ..it
        });
        recovery
            .map(|it| Arc::new(it).tasks(plan.ways, Duration::MAX).0)
            .unwrap_or_default()
    }
}

impl Drop for Tried {
    fn drop(&mut self) {
        // What stays is removed with the whole scratch folder.
        let _ = std::fs::remove_dir_all(self.dir.path());
    }
}

/// The record of a trial, or of the first recording, while it is written. It has the files of an ordinary run.
pub(super) struct Log {
    pub(super) monitor: NodeMonitor,
    pub(super) meta: RunMeta,
    pub(super) faults: Vec<FaultEvent>,
    pub(super) runtime: Runtime,
    pub(super) settle: Duration,
    injector: Arc<Injector>,
    /// The number of steps of faults that are in the file.
    written: usize,
}

impl Plan<'_> {
    fn driven(&self) -> Result<&'static dyn WorkloadRunner, Failure> {
        let workload = analysis::named(self.config.workload.0)?.workload;
        Ok(workload
            .expect("the configuration names a workload that schism can run")
            .driven)
    }

    pub(super) fn prepare(&self, service: &Service, cluster: &Cluster) -> Result<Lacks, Failure> {
        self.driven()?
            .prepare(service, self.settings, cluster.members(), PREPARING)
    }

    /// Returns an error if the user has stopped the run.
    pub(super) fn go_on(&self) -> Result<(), Failure> {
        let signals = process::signals::Signals::watch()?;
        signals
            .failure("stopped before the first crash state")
            .map_or(Ok(()), Err)
    }
}

impl Log {
    /// Begins a record whose times count from `zero`.
    pub(super) fn new(
        plan: &Plan<'_>,
        runner: &TrialRunner,
        service: &Service,
        zero: Instant,
    ) -> Result<Self, Failure> {
        let now = chrono::Utc::now();
        let dir = runner
            .store
            .create("crash", "state", now, &run_suffix(now, random()?))?;
        let monitor = context::monitor(
            plan.config,
            service,
            &dir,
            &runner.cluster,
            RunClock::since(zero),
            &Arc::new(plan.ui.muted()),
        );
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        Ok(Self {
            meta: RunMeta {
                zero: Some(now - zero.elapsed()),
                ..plan.meta.clone()
            },
            faults: Vec::new(),
            runtime: runtime
                .map_err(|e| Failure::infrastructure(format!("cannot start threads: {e}")))?,
            settle: context::settle(plan.config, service),
            injector: Arc::new(monitor.without_faults(runner.store.root())?),
            written: 0,
            monitor,
        })
    }

    /// Opens clients that work for this long, or continue a past.
    pub(super) fn clients(
        &self,
        plan: &Plan<'_>,
        service: &Service,
        lacks: Lacks,
        past: Option<HistoryPrefix<'_>>,
        time: Duration,
    ) -> Result<Box<dyn ClientPool>, Failure> {
        let (
            NodeMonitor {
                dir,
                cluster,
                clock,
                ui,
                ..
            },
            run,
        ) = (&self.monitor, &plan.config.run);
        let _within = self.runtime.enter();
        // If it cannot be removed, it cannot be created either.
        let _ = std::fs::remove_file(dir.path().join(HISTORY));
        plan.driven()?.open(Setup {
            service,
            settings: plan.settings,
            lacks,
            seed: plan.seed,
            expect: &plan.meta.expectation,
            clients: run.concurrency.of(cluster.members().len()),
            rate: run.rate,
            reads: run.reads,
            time,
            settle: self.settle,
            nodes: cluster.members().to_vec(),
            limits: context::limits(plan.config, service),
            clock: *clock,
            dir,
            counters: &Counters::new(),
            ui: &(ui.clone() as Arc<dyn clients::Listener>),
            fail_fast: None,
            long_after: u64::MAX,
            windowed_result: Default::default(),
            past,
            has_spare_clients: false,
        })
    }

    pub(super) fn journal(&self) -> Result<Vec<u8>, Failure> {
        let path = self.monitor.dir.path().join(HISTORY);
        std::fs::read(&path)
            .map_err(|e| Failure::infrastructure(format!("cannot read {}: {e}", path.display())))
    }

    /// Returns a kill of all servers. `why` ends its description.
    pub(super) fn kill(&self, why: &str, times: [Nanos; 3]) -> Fault {
        Fault {
            kind: Kind::Kill,
            facts: history::fault::Facts::default(),
            what: format!("kill -9 {}{why}", self.meta.nodes.join(" ")),
            nodes: self.meta.nodes.clone(),
            node_reports: Vec::new(),
            verified: (true, "the processes are gone".to_owned()),
            times,
        }
    }

    /// Notes each process that has ended by itself.
    pub(super) fn look(&self, runner: &TrialRunner) {
        runner
            .cluster
            .nodes()
            .iter()
            .for_each(|node| _ = self.injector.look_at(node));
        self.monitor.count_all_dead();
    }

    /// Notes that processes have ended after the time `alive`. Returns the shape of their last words.
    pub(super) fn ended(&self, all: &[(Node, String)], alive: Nanos, when: ExitPhase) -> String {
        let note = |(node, ending): &(Node, String)| {
            let (seen, said) = (
                self.monitor.clock.now(),
                self.monitor.last_words(&node.name),
            );
            let shape = signature::shape(said.reason().unwrap_or_default()) + ending;
            let exit = ProcessExit {
                node: node.name.clone(),
                alive,
                seen,
                ending: ending.clone(),
                when: match when {
                    ExitPhase::Running => ExitContext::Running,
                    ExitPhase::Starting | ExitPhase::Retried => ExitContext::Starting,
                },
                restarted_by: self.faults.last().map(|it| it.fault),
            };
            if when == ExitPhase::Retried {
                self.monitor.record(&Entry::Retried(exit.clone()));
            }
            self.monitor.record(&Entry::Exit(Ended {
                exit,
                said,
                hidden: None,
            }));
            shape
        };
        String::from_iter(BTreeSet::from_iter(all.iter().map(note)))
    }

    fn write_faults(&mut self) -> Result<(), Failure> {
        let new = &self.faults[std::mem::replace(&mut self.written, self.faults.len())..];
        Ok(new
            .iter()
            .try_for_each(|event| self.monitor.dir.append_json(FAULTS, event))?)
    }

    pub(super) fn collect_logs(&self) {
        // A report can do without them.
        logs::collect(
            &self.monitor.cluster,
            &*self.monitor.system,
            &self.monitor.dir,
        );
    }

    fn into_tried(self, end: End) -> Tried {
        let health = Health::read(self.monitor.dir.path()).unwrap_or_default();
        let faults = FaultSpan::collect(&self.faults);
        self.runtime.shutdown_background();
        Tried {
            end,
            violent_end: Excuses::of(&health, &faults).and_then(|it| it.violent_end()),
            started_again: None,
            dir: self.monitor.dir,
            title: String::new(),
            harm: Harm::default(),
            is_before_faults: false,
            crash: None,
            recovery: None,
            trouble: None,
            diagnosis: None,
            took: None,
        }
    }

    /// Lets the ordinary checkers judge the record.
    pub(super) fn judge(mut self) -> Result<Tried, Failure> {
        self.write_faults()?;
        let dir = self.monitor.dir.clone();
        if let Some(lost) = self.monitor.unrecorded.get() {
            return Err(Failure::infrastructure(lost));
        }
        self.collect_logs();
        self.meta.duration = self.monitor.clock.now();
        dir.write_json(META, &self.meta)?;
        let report = analysis::run(
            dir.path(),
            dir.path(),
            drive::circumstances(&dir, self.meta.clone())?,
        )?
        .report;
        let verdict = VerdictFile::new(&report, Exit::Pass.code());
        let health = Health::read(dir.path())?;
        let is_documented = |number| {
            health
                .caveats()
                .iter()
                .any(|it| report.shows_caveat(number, it))
        };
        let Some(found) = verdict
            .findings
            .iter()
            .min_by_key(|it| (is_documented(it.number), it.harm))
        else {
            let is_excused = verdict.warnings.iter().any(|it| it.code == EXCUSED);
            let again = verdict.warnings.iter().find(|it| it.code == STARTED_AGAIN);
            // Nobody can read from a node that may be down, or from a cluster that is not formed.
            let is_unread =
                (is_excused || again.is_some()) && self.meta.phases.final_reads.is_none();
            let doubt = verdict
                .causes
                .iter()
                .filter(|it| !(is_unread && it.code.starts_with("coverage/")))
                .min_by_key(|it| it.code.starts_with("coverage/"));
            let mut tried = self.into_tried(match doubt {
                Some(doubt) if report.conclusion != Conclusion::Pass => {
                    End::Undecided(doubt.text.clone())
                }
                _ if is_excused => End::Excused,
                _ => End::Passed,
            });
            tried.started_again = again.map(|it| it.text.clone());
            return Ok(tried);
        };
        let entries = analysis::health::entries(dir.path())?;
        let signature = signature::of_finding(dir.path(), found, &entries).unwrap_or_default();
        let mut mark =
            signature::Mark::new(&found.code, &signature, Some(is_documented(found.number)));
        mark.code = mark.oracle().to_owned();
        let is_later = |it: &FaultSpan| found.finding.until < it.began;
        let is_before_faults = !found.finding.witness.is_empty()
            && FaultSpan::collect(&self.faults).iter().all(is_later);
        let mut tried = self.into_tried(End::Failed(mark));
        tried.is_before_faults = is_before_faults;
        tried.title.clone_from(&found.title);
        tried.harm = found.harm;
        Ok(tried)
    }
}

/// A trial in progress.
struct Trial<'a> {
    plan: &'a Plan<'a>,
    attempt: &'a Attempt<'a>,
    crash: Crash,
    log: Log,
    /// The time of the last start.
    started: Nanos,
    /// The time at which the cluster was ready for calls after the crash.
    ready: Option<Nanos>,
    took: Option<[Duration; 2]>,
    /// The shape of the last warning of a single server that was late. The health check gives one answer for many causes.
    warning: String,
    trouble: Option<String>,
}

/// How a life of the servers has ended.
enum ServerRun {
    /// They have answered the calls.
    Served,
    /// They have not come back.
    Lost,
    Early(End),
}

impl TrialRunner {
    /// Tries a state.
    pub(super) fn try_state(
        &mut self,
        plan: &Plan<'_>,
        attempt: &Attempt<'_>,
    ) -> Result<Tried, Failure> {
        let stage = attempt.crash.stage;
        // The health check of a target may remember what it has put on the servers since their first start.
        let is_deployed = plan.config.nodes.sets_up_servers;
        let fresh = (stage != Stage::Working && is_deployed).then(|| {
            plan.entry
                .service(&plan.config.target.options, self.cluster.nodes().to_vec())
        });
        let fresh = fresh.flatten().transpose()?;
        let records = attempt.records && stage != Stage::Unformed;
        self.trial_nodes.rewind()?;
        self.trial_nodes.fill(
            &attempt.fillings,
            records.then_some(plan.config.run.write_back.0),
        )?;
        let began = Instant::now();
        let start = self.start(plan, fresh.as_ref(), stage)?;
        let served = began.elapsed();
        let crash = match (&start, attempt.twin) {
            (Start::Ended(..) | Start::Late(_), Some(twin)) => twin(),
            _ => attempt.crash.clone(),
        };
        let started = Nanos(crash.at.0 + DOWN);
        let zero = began - Duration::from_nanos(started.0);
        let mut log = Log::new(plan, self, fresh.as_ref().unwrap_or(&self.service), zero)?;
        log.faults.clone_from(&crash.faults);
        log.meta.phases.workload = Some(Window {
            from: Nanos(0),
            until: crash.at,
        });
        let took = Some([served, Duration::ZERO]);
        let mut trial = Trial {
            plan,
            attempt,
            crash,
            log,
            started,
            ready: None,
            took,
            warning: String::new(),
            trouble: None,
        };
        let mut lived = trial.live(self, fresh.as_ref(), start, attempt.journal)?;
        let mut recovery = None;
        if let ServerRun::Served = lived {
            let (clock, journal) = (trial.log.monitor.clock, trial.log.journal()?);
            let killing = clock.now();
            self.trial_nodes.kill()?;
            if let Some(ready) = trial.ready.filter(|_| records) {
                let traces = self.trial_nodes.traces()?;
                recovery = Some(Origin {
                    recording: Recording::recovery(
                        attempt.fillings.clone(),
                        traces,
                        began,
                        Instant::now(),
                    ),
                    places: self.trial_nodes.places(),
                    zero,
                    journal: journal.clone(),
                    faults: trial.crash.faults.clone(),
                    after: Some(trial.crash.clone()),
                    parent: None,
                    ready,
                    early: Some(stage),
                });
            }
            trial.started = clock.now();
            let kill = trial.log.kill(
                " after the recovery",
                [killing, trial.started, trial.started],
            );
            kill.add_to(&mut trial.log.faults);
            let start = self.start(plan, fresh.as_ref(), stage)?;
            trial
                .took
                .iter_mut()
                .for_each(|took| took[0] += clock.now().since(trial.started));
            lived = trial.live(self, fresh.as_ref(), start, &journal)?;
        }
        let Trial {
            log,
            crash,
            took,
            warning,
            trouble,
            ..
        } = trial;
        let mut tried = match lived {
            _ if plan.stop.is_stopped() => log.into_tried(End::PutOff),
            ServerRun::Early(end) => log.into_tried(end),
            ServerRun::Served | ServerRun::Lost => log.judge()?,
        };
        if let End::Failed(mark) = &mut tried.end
            && mark.code == NO_RECOVERY
        {
            mark.signature += &warning;
        }
        tried.recovery = recovery.filter(|_| tried.end == End::Passed);
        (tried.crash, tried.took, tried.trouble) = (Some(crash), took, trouble);
        Ok(tried)
    }

    /// Starts the servers, and waits for them for about their usual time.
    fn start(
        &mut self,
        plan: &Plan<'_>,
        fresh: Option<&Service>,
        stage: Stage,
    ) -> Result<Start, Failure> {
        let system = fresh.unwrap_or(&self.service).system();
        self.trial_nodes.start()?;
        let check = || match stage {
            Stage::Unformed => Ok(()),
            Stage::Unprepared | Stage::Working => {
                system.check_health(&self.cluster, Duration::ZERO)
            }
        };
        self.trial_nodes
            .await_start(self.usual * 3 + SLACK, &plan.stop, check)
    }
}

impl Trial<'_> {
    /// Follows the servers from a start until they have answered the calls. `journal` has the calls so far.
    fn live(
        &mut self,
        runner: &mut TrialRunner,
        fresh: Option<&Service>,
        start: Start,
        journal: &[u8],
    ) -> Result<ServerRun, Failure> {
        let (plan, is_first) = (self.plan, self.ready.is_none());
        self.log.write_faults()?;
        let past = HistoryPrefix {
            journal,
            until: if is_first {
                self.crash.at
            } else {
                self.started
            },
            crashes: self.crash.number + usize::from(!is_first),
        };
        let trouble = match start {
            Start::Serves => None,
            Start::Late(_) if self.crash.stage == Stage::Unformed => None,
            Start::Late(answer) => {
                if let [node] = runner.cluster.members() {
                    let said = self.log.monitor.last_words(&node.name);
                    self.warning = signature::shape(said.warning().unwrap_or_default());
                }
                Some((signature::shape(&answer) + &self.warning, None))
            }
            Start::Ended(all, when) => Some((self.log.ended(&all, self.started, when), Some(all))),
        };
        let recovering = Recovering {
            monitor: self.log.monitor.clone(),
            injector: Arc::clone(&self.log.injector),
            settle: self.log.settle,
            blame: true,
            stop: plan.stop.clone(),
        };
        let mut recovered = Recovered::default();
        if let Some((shape, ended)) = trouble {
            (self.took, self.trouble) = (None, Some(shape.clone()));
            if let Some(end) = (self.attempt.gate)(&self.crash, &shape) {
                return Ok(ServerRun::Early(end));
            }
            match ended.filter(|_| self.crash.stage == Stage::Unformed) {
                Some(ended) => recovered = self.start_again(runner, &ended)?,
                None => recovered = self.log.runtime.block_on(recovering.serves()),
            }
        } else if self.crash.stage == Stage::Unformed {
            self.took = None;
            return Ok(ServerRun::Early(End::Passed));
        }
        recovered.failure.take().map_or(Ok(()), Err)?;
        let service = fresh.unwrap_or(&runner.service);
        let is_alone = runner.cluster.members().len() == 1;
        let is_lost = recovered.lost || is_alone && !recovered.is_whole() || plan.stop.is_stopped();
        if is_first
            && !is_lost
            && self.crash.stage == Stage::Unprepared
            && let Err(failure) = plan.prepare(service, &runner.cluster)
        {
            return Ok(ServerRun::Early(End::Undecided(failure.message)));
        }
        let mut clients = self.log.clients(
            plan,
            service,
            runner.lacks.clone(),
            Some(past),
            Duration::ZERO,
        )?;
        let (clock, settle, monitor) = (
            self.log.monitor.clock,
            self.log.settle,
            self.log.monitor.clone(),
        );
        let ready = clock.now();
        self.ready.get_or_insert(ready);
        self.log.meta.phases.heal = Some(Window {
            from: self.crash.at,
            until: ready,
        });
        self.log.meta.phases.final_reads = self.log.runtime.block_on(async {
            let mut read = None;
            if !is_lost {
                let phase = clients.look(&plan.stop, settle).await?;
                read = Some(Window {
                    from: phase.started,
                    until: phase.ended,
                });
            }
            if !is_lost && is_first {
                clients.expect_writes();
                recovering
                    .takes_writes(&mut *clients, clock.now(), &mut recovered)
                    .await?;
            } else if !is_lost && !is_alone {
                let stop = plan.stop.clone();
                blocking(move || monitor.compare(settle, true, &stop)).await;
            }
            clients.close().await.map(|()| read)
        })?;
        self.took
            .iter_mut()
            .for_each(|took| took[1] += clock.now().since(ready));
        // The injector may have noticed an end already, but only if it was needed.
        match self.took.is_some() && recovered.ended.is_empty() {
            true => {
                _ = self
                    .log
                    .ended(&runner.trial_nodes.ended()?, ready, ExitPhase::Running);
                if runner.trial_nodes.have_deaths()? {
                    self.log.monitor.count_all_dead();
                }
            }
            false => self.log.look(runner),
        }
        let is_over = is_lost
            || recovered.lost
            || is_first && self.log.monitor.so_far(|it| it.is_lost()) == Some(true);
        Ok(if is_over {
            ServerRun::Lost
        } else {
            ServerRun::Served
        })
    }

    /// Starts a server again that has ended at its start, and cannot be asked for more than to stay.
    fn start_again(
        &self,
        runner: &mut TrialRunner,
        ended: &[(Node, String)],
    ) -> Result<Recovered, Failure> {
        let from = self.log.monitor.clock.now();
        runner.trial_nodes.kill()?;
        if let Start::Ended(again, _) = runner.start(self.plan, None, Stage::Unformed)? {
            self.log.ended(&again, from, ExitPhase::Starting);
            let twice = again
                .into_iter()
                .filter(|(node, _)| ended.iter().any(|it| it.0 == *node));
            self.log.monitor.record(&Entry::Recovery(Recovery {
                from,
                until: self.log.monitor.clock.now(),
                down: twice.map(|(node, _)| node.name).collect(),
                unwell: None,
            }));
        }
        let mut recovered = Recovered::default();
        recovered.lost = true;
        Ok(recovered)
    }
}

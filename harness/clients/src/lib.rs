//! Creates and runs the clients, which make the calls of a run. Also creates the generator of these calls, the journal that
//! records them, and the live checks, which look for violations during the run. This module hides the type of the workload's
//! operations from the rest of the program.
//!
//! The code below is compiled once per workload, and not again for every target, because [`Service`] hides the type of a
//! target's clients.

pub mod command;
pub mod controlled;
pub mod listener;
pub mod prefix;
mod refusing;
pub mod revisions;
pub mod settings;
pub mod sinks;
mod spare;
pub mod step_calls;
mod unsent;
mod until_stalled;
pub mod windowed;
pub mod writes;

use std::{
    marker::PhantomData,
    path::Path,
    pin::Pin,
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use checkers::{
    online::{OnlineChecker, SoFar},
    sieve::WindowedCheck,
};
use control::Node;
use exit::Failure;
use generator::{Boxed, GeneratorExt as _, Seed, Workers};
use history::{Codec, Nanos, Nodes};
use kit::{Lacks, Service};
use runner::{
    BoxFuture, Clients, Counters, CutOff, Driver, JournalSink, Limits, PhaseSummary, RunClock,
    RunError, Sink, StopToken,
    store::{HISTORY, RunDir},
};
use serde::{Deserialize, Serialize};
use workloads::{Conditions, Load, Reads, Workload, pace::Rate, read_all_nodes::ReadAllNodes};

pub use self::listener::Listener;
use crate::{
    controlled::{ClientControl, ControlledCalls},
    prefix::{ContinuingSink, HistoryPrefix},
    refusing::Refusing,
    revisions::Revisions,
    settings::Settings,
    sinks::{Calls, LastKey, Live, Notices},
    spare::SpareClients,
    step_calls::{StepCalls, StepRequest, StepResults},
    until_stalled::UntilStalled,
    windowed::{WindowedResult, WindowedSink},
    writes::{Tally, Writing},
};

/// The usual time limit for preparing a system for a workload, including all tries.
pub const PREPARING: Duration = Duration::from_secs(30);
/// How long to wait between two tries.
const AGAIN: Duration = Duration::from_millis(200);

/// The time limit of the final phase as a whole. Its generators end long before that, when they make no progress.
const FINAL_PHASE: Duration = Duration::from_secs(7 * 24 * 3600);

/// The fewest and the most calls per second with which a workload goes on after the faults.
const GOING_ON: (f64, f64) = (5.0, 50.0);

/// The same after a crash, where each millisecond counts.
const AFTER_A_CRASH: f64 = 2000.0;

/// The shortest time for which a replica may lag at the end of a run, whatever the recovery time is.
const LAG: Duration = Duration::from_secs(2);

/// The time beyond the recovery time for which the final reads may go on without progress, to show that nothing more comes.
const GRACE: Duration = Duration::from_secs(10);

/// The rules by which a run makes its final reads. They are saved in the run's directory, because the checkers need them. A run
/// without the file is not judged as if it had asked every node and waited for replicas.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct FinalReads {
    /// The time for which the reads are repeated if the nodes disagree.
    patience: Nanos,
    /// Whether they are also repeated if they lack a write.
    #[serde(default)]
    pub awaits_writes: bool,
}

impl FinalReads {
    const FILE: &str = "final-reads.json";

    /// Returns the rules of the run that recorded this history file, if there are any.
    pub fn beside(history: &Path) -> Option<Self> {
        serde_json::from_slice(&std::fs::read(history.with_file_name(Self::FILE)).ok()?).ok()
    }

    /// Returns the time for which the reads are repeated if the nodes disagree.
    pub fn patience(self) -> Duration {
        Duration::from_nanos(self.patience.0)
    }
}

/// The clients of a run.
pub trait ClientPool: Send {
    /// Makes the calls of the workload until the time is up or `stop` is requested. `cap` is a time limit for this phase.
    fn work<'a>(
        &'a mut self,
        stop: &'a StopToken,
        cap: Duration,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>>;
    /// Returns the time at which the last write began that has succeeded. Returns `None` if there is none, or if the workload's writes
    /// say nothing about the health of the system.
    fn wrote(&self) -> Option<Nanos>;
    /// Returns false if nobody knows which calls write, as with a user's own program. No write is then demanded of the system.
    fn knows_writes(&self) -> bool;
    /// Makes a write due although none has succeeded yet.
    fn expect_writes(&self);
    /// Goes on with the workload on all nodes, for at most `within`, until a write succeeds that began no earlier than `since`. With
    /// `survey`, goes on until each node has answered or is silent. Returns what each node has done in all such phases with this `since`.
    fn write<'a>(
        &'a mut self,
        stop: &'a StopToken,
        goal: (Nanos, bool),
        within: Duration,
    ) -> BoxFuture<'a, Result<Vec<Tally>, RunError>>;
    /// Makes the last calls of a run, which read the final state of the system. They are given up if they make no
    /// progress for `patience`, and for the recovery time. Asking the other nodes, and waiting for them to agree, has a time limit of its own.
    fn look<'a>(
        &'a mut self,
        stop: &'a StopToken,
        patience: Duration,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>>;
    /// Makes the calls of a step of a story, on the nodes at these positions, for at most `within`.
    fn step<'a>(
        &'a mut self,
        stop: &'a StopToken,
        wish: (StepRequest, &[usize]),
        within: Duration,
    ) -> BoxFuture<'a, Result<StepResults, RunError>>;
    /// Makes the calls that a client control orders, until it ends them.
    fn steered<'a>(
        &'a mut self,
        stop: &'a StopToken,
        client_control: ClientControl,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>>;

    /// After the final reads, asks a node again that has stopped answering reads, and waits at most `within`. Returns its name and
    /// its error if it still refuses. The call is not part of the history.
    fn refusal(&mut self, within: Duration) -> BoxFuture<'_, Option<(String, String)>>;

    /// Returns a switch. While it is on, the workload begins no call.
    fn suspension(&self) -> Arc<AtomicBool>;
    /// Makes the clients obey this switch in place of their own.
    fn suspend_by(&mut self, switch: Arc<AtomicBool>);
    /// Makes every other client of a node give up its calls after this time.
    fn make_impatient(&mut self, after: Duration);
    /// Returns the handle that tells clients which nodes are cut off.
    fn cut_off(&self) -> CutOff;
    /// Returns the handle that names a key in use, if the system can tell its owner.
    fn last_key(&self) -> LastKey;
    /// Closes the journal. Afterwards, all recorded calls are on disk.
    fn close(self: Box<Self>) -> BoxFuture<'static, Result<(), RunError>>;
}

/// Everything that is needed to create clients.
pub struct Setup<'a> {
    /// The system and how to reach it.
    pub service: &'a Service,
    /// The settings of the workload.
    pub settings: &'a Settings,
    /// The operations of the workload that the target does not support, such as `cas`.
    pub lacks: Lacks,
    /// The seed of all random choices.
    pub seed: Seed,
    /// The expected consistency level.
    pub expect: &'a str,
    /// The number of clients.
    pub clients: usize,
    /// The number of calls per second.
    pub rate: Rate,
    /// The share of reads.
    pub reads: Reads,
    /// The duration of the workload.
    pub time: Duration,
    /// The longest time that the system may take to recover.
    pub settle: Duration,
    /// The nodes that the clients call.
    pub nodes: Vec<Node>,
    /// The time limits of calls.
    pub limits: Limits,
    /// The run's clock.
    pub clock: RunClock,
    /// The directory that records the run.
    pub dir: &'a RunDir,
    /// The counters of all calls.
    pub counters: &'a Counters,
    /// The output of the run.
    pub ui: &'a Arc<dyn Listener>,
    /// With `--fail-fast`, the token that stops the clients at the first violation.
    pub fail_fast: Option<StopToken>,
    /// The number of bytes after which the journal is compressed.
    pub long_after: u64,
    /// The place where the workload's sieve is left when the clients are closed.
    pub windowed_result: WindowedResult,
    /// The calls before a crash, if the clients continue after one. They then make only final calls and writes.
    pub past: Option<HistoryPrefix<'a>>,
    /// Whether spare clients keep asking a node while all of its own wait, if the workload allows that.
    pub has_spare_clients: bool,
}

impl Setup<'_> {
    /// Returns the number of workers. Every node needs one for the final reads. Workers beyond the number of clients make no other
    /// calls.
    fn workers(&self) -> usize {
        self.clients.max(self.nodes.len())
    }

    fn names(&self) -> Nodes {
        Nodes::new(self.nodes.iter().map(|n| n.name.as_str()))
    }
}

/// A workload that can be run. The trait hides the types of its operations and settings.
pub trait WorkloadRunner: Send + Sync {
    /// Returns true if the workload has calls to make. Some workloads have none, and can only check an existing history.
    fn is_driven(&self) -> bool;
    /// Returns true if a long run can be checked for this level in stretches.
    fn has_sieve(&self, expect: &str) -> bool;
    /// Returns true if reads show the state of the workload, and leave it as it is.
    fn can_be_read(&self) -> bool;
    /// Returns true if this level can be checked only if the system has no other clients.
    fn must_be_alone(&self, expect: &str) -> bool;
    /// Returns true if a system serves the workload.
    fn is_served_by(&self, service: &Service) -> bool;
    /// Prepares a system for the workload, and may give up after `time`, which is usually [`PREPARING`]. Returns the operations of the
    /// workload that the system does not support.
    fn prepare(
        &self,
        service: &Service,
        settings: &Settings,
        nodes: &[Node],
        time: Duration,
    ) -> Result<Lacks, Failure>;
    /// Creates the clients.
    fn open(&self, setup: Setup<'_>) -> Result<Box<dyn ClientPool>, Failure>;
}

/// Implements [`WorkloadRunner`] for the workload `W`.
pub struct Of<W> {
    name: &'static str,
    workload: PhantomData<fn() -> W>,
}

impl<W: Workload> Of<W> {
    /// The workload under its own name.
    pub const THIS: Self = Self::named(W::NAME);

    /// Returns the workload under the name that a user has given it.
    pub const fn named(name: &'static str) -> Self {
        Self {
            name,
            workload: PhantomData,
        }
    }
}

impl<W: Workload> WorkloadRunner for Of<W> {
    fn is_driven(&self) -> bool {
        let conditions = Conditions {
            seed: Seed(0),
            clients: 1,
            lacks: Lacks::default(),
            settle: Duration::ZERO,
        };
        W::load(&W::Settings::default(), &conditions).is_some()
    }

    fn has_sieve(&self, expect: &str) -> bool {
        W::sieve(expect).is_some()
    }

    fn can_be_read(&self) -> bool {
        W::HOLDS.is_some()
    }

    fn must_be_alone(&self, expect: &str) -> bool {
        W::ONLY_ALONE.contains(&expect)
    }

    fn is_served_by(&self, service: &Service) -> bool {
        service.client_factory_as::<W>(self.name).is_some()
    }

    fn prepare(
        &self,
        service: &Service,
        settings: &Settings,
        nodes: &[Node],
        time: Duration,
    ) -> Result<Lacks, Failure> {
        let factory = service.client_factory_as::<W>(self.name);
        let factory = factory.ok_or_else(|| unserved(service, self.name))?;
        let settings: W::Settings = settings.of::<W>();
        let preparation = Preparation {
            workload: self.name,
            // If the workload needs background work, such as jobs, starting that work may take as long as recovering from a fault.
            within: match W::AT_WORK {
                Some(_) => time.max(service.failings().recovers_within),
                None => time,
            },
            through: &|node| Box::pin(factory.prepare(node, &settings)),
            await_replicas: Box::pin(factory.await_replicas(nodes, &settings)),
        };
        preparation.run(service, nodes)
    }

    fn open(&self, setup: Setup<'_>) -> Result<Box<dyn ClientPool>, Failure> {
        self.open_watched(setup, None)
    }
}

impl<W: Workload> Of<W> {
    /// Creates the clients. `watch` takes the place of the workload's live check.
    pub fn open_watched(
        &self,
        setup: Setup<'_>,
        watch: Option<Box<dyn OnlineChecker<W::Op>>>,
    ) -> Result<Box<dyn ClientPool>, Failure> {
        let factory = setup.service.client_factory_as::<W>(self.name);
        let factory = factory.ok_or_else(|| unserved(setup.service, self.name))?;
        let conditions = Conditions {
            seed: setup.seed,
            clients: setup.workers(),
            lacks: setup.lacks.clone(),
            settle: setup.settle,
        };
        let settings = setup.settings.of::<W>();
        let (waits_at_the_end, reads) = (W::waits_at_the_end(&conditions), setup.reads);
        let anew = move || {
            W::load_with(&settings, &conditions, reads).or_else(|| W::load(&settings, &conditions))
        };
        let mut load = anew().ok_or_else(|| {
            Failure::usage(format!(
                "the workload {} can only be checked, not run",
                self.name
            ))
        })?;
        // The workload's own live check is valid only for the default consistency level. Drop it for all other levels.
        load.watch = load
            .watch
            .filter(|_| W::expects().first() == Some(&setup.expect));
        load.watch = watch.or(load.watch);
        // If the workload's own live check is missing or was dropped, use a slower one: repeatedly run the normal checkers on the
        // history recorded so far.
        if load.watch.is_none() && !W::ONLY_AT_THE_END.contains(&setup.expect) {
            let expect = setup.expect.to_owned();
            load.watch = Some(Box::new(SoFar::new(self.name, move |history| {
                windowed::checkers::<W>(history, &expect)
            })));
        }
        let patience = setup.settle.max(LAG);
        let rules = FinalReads {
            patience: Nanos(patience.as_nanos() as u64),
            awaits_writes: true,
        };
        setup.dir.write_json(FinalReads::FILE, &rules)?;
        let everywhere = W::HOLDS.map(|holds| {
            ReadAllNodes::new(setup.nodes.len(), patience, W::is_read, holds)
                .awaiting(W::durability(setup.expect))
        });
        let names = setup.nodes.iter().map(|node| node.name.clone()).collect();
        let parts = Parts {
            clients: factory.clients.clone(),
            load,
            quiet: StepCalls::new(Box::new(anew), [W::is_read, W::changes], names),
            everywhere,
            sifting: windowed::sifting::<W>(setup.expect, setup.names()),
            waits_at_the_end,
            spare: SpareClients::of(&setup).filter(|_| W::ANY_CLIENT),
            // Background work, such as a job, may take longer than any recovery.
            changes: if W::AT_WORK.is_some() {
                |_| false
            } else {
                W::changes
            },
        };
        driver(parts, setup)
    }
}

/// A future that stays on its thread.
type Local<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// The steps that prepare a system for a workload, without the workload's types.
struct Preparation<'a> {
    workload: &'static str,
    /// The time limit of all tries.
    within: Duration,
    /// Makes one try, through this node.
    through: &'a dyn Fn(&'a Node) -> Local<'a, Result<Lacks, String>>,
    await_replicas: Local<'a, ()>,
}

impl<'a> Preparation<'a> {
    /// Prepares the system through any of its nodes. Even a healthy cluster may be busy for a while. So the nodes are tried in
    /// turn, again and again, until one succeeds or the time is up.
    fn run(self, service: &Service, nodes: &'a [Node]) -> Result<Lacks, Failure> {
        let Self {
            workload,
            within,
            through,
            await_replicas,
        } = self;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|e| Failure::infrastructure(format!("cannot start threads: {e}")))?;
        let mut why = String::new();
        let name = service.system().name();
        let attempt = async |node: &'a Node| {
            let unknown = service.survey(workload, node).await?;
            Ok::<_, String>(match unknown.refusal() {
                Some(why) => Err(Failure::usage(format!(
                    "{name} cannot serve the workload {workload}: {why}"
                ))),
                None => Ok(unknown.added_to(through(node).await?)),
            })
        };
        let trying = async {
            for node in Iterator::cycle(nodes.iter()) {
                match attempt(node).await {
                    Ok(prepared) => return prepared,
                    Err(e) => why = format!("{node}: {e}"),
                }
                tokio::time::sleep(AGAIN).await;
            }
            unreachable!("a cluster has a node")
        };
        let interrupted = async {
            while !control::interrupt::is_due() {
                tokio::time::sleep(AGAIN).await;
            }
            Failure::infrastructure("stopped before the first operation to the target")
        };
        let prepared = runtime.block_on(async {
            tokio::select! {
                prepared = tokio::time::timeout(within, trying) => Ok(prepared),
                failure = interrupted => Err(failure),
            }
        })?;
        if matches!(prepared, Ok(Ok(_))) {
            runtime.block_on(await_replicas);
        }
        prepared.map_err(|_| {
            Failure::infrastructure(format!(
                "could not prepare {name} for the workload {workload} within {within:?}: {why}"
            ))
        })?
    }
}

fn unserved(service: &Service, workload: &str) -> Failure {
    Failure::usage(format!(
        "{} does not serve the workload {workload}; it serves {}",
        service.system().name(),
        service.workloads().join(", ")
    ))
}

/// What a workload contributes to its driver.
struct Parts<O: Codec> {
    clients: Clients<O>,
    load: Load<O>,
    quiet: StepCalls<O>,
    everywhere: Option<ReadAllNodes<O>>,
    sifting: Option<WindowedCheck<O>>,
    waits_at_the_end: Duration,
    spare: Option<SpareClients>,
    /// Returns true for the calls of which one must succeed after the faults.
    changes: fn(&O::Call) -> bool,
}

/// Creates the driver. This function is compiled once per operation type.
fn driver<O: Codec>(parts: Parts<O>, setup: Setup<'_>) -> Result<Box<dyn ClientPool>, Failure> {
    let Parts {
        clients,
        load,
        quiet,
        everywhere,
        sifting,
        waits_at_the_end,
        spare,
        changes,
    } = parts;
    let (workers, names) = (setup.workers(), setup.names());
    let Setup {
        service,
        seed,
        rate,
        time,
        settle,
        nodes,
        limits,
        clock,
        dir,
        counters,
        ui,
        fail_fast,
        long_after,
        windowed_result,
        past,
        clients: count,
        ..
    } = setup;
    let journal =
        JournalSink::<O>::compressed_after(&dir.path().join(HISTORY), names.clone(), long_after)?;
    let calls = match &everywhere {
        Some(everywhere) => everywhere.watching(load.calls),
        None => load.calls,
    };
    let writing = Writing::new(calls, changes);
    let mut sinks: Vec<Box<dyn Sink<O>>> = vec![Box::new(counters.sink::<O>())];
    if let Some(past) = past {
        sinks.push(Box::new(ContinuingSink::new(
            past,
            (&names, workers),
            &mut writing.calls(),
            journal,
        )?));
    } else {
        sinks.insert(0, Box::new(journal));
        sinks.push(Box::new(Notices::new(ui, &names)));
        sinks.push(Box::new(Revisions::new(dir, long_after / 8)));
        if let Some(watch) = load.watch {
            sinks.push(Box::new(Live::new(
                watch,
                sifting.is_some(),
                ui,
                fail_fast.clone(),
            )));
        }
        if let Some(sifting) = sifting {
            let sieving = WindowedSink::start(sifting, windowed_result, ui, fail_fast);
            sinks.push(Box::new(sieving.map_err(|e| {
                Failure::infrastructure(format!("cannot start threads: {e}"))
            })?));
        }
    }
    if ui.shows_calls() {
        sinks.push(Box::new(Calls::<O>::new(ui, &names)));
    }
    let last_key = LastKey::default();
    if service.system().owners().is_some() {
        sinks.push(Box::new(last_key.clone()));
    }
    let node_count = nodes.len();
    let refusing = Refusing::new(
        clients.clone(),
        nodes.clone(),
        quiet.is_read,
        everywhere.is_some(),
    );
    let all = workers + spare.map_or(0, SpareClients::count);
    let driver = Driver::new(Arc::new(clients), nodes, all, limits, clock, sinks)?;
    let going_on = match rate {
        _ if past.is_some() => AFTER_A_CRASH,
        Rate::Unlimited => GOING_ON.1,
        Rate::PerSecond(rate) => rate.clamp(GOING_ON.0, GOING_ON.1),
    };
    let calls = match rate {
        Rate::Unlimited => writing.calls().boxed(),
        Rate::PerSecond(0.0) => Box::new(generator::sleep(time)),
        Rate::PerSecond(rate) => writing.calls().rate(rate, seed.derive("rate")).boxed(),
    };
    let mut calls = calls.on(Workers::all(count)).boxed();
    if let Some(spare) = spare {
        calls = spare.beside(
            calls,
            writing.calls().boxed(),
            [quiet.is_read, quiet.changes],
        );
    }
    Ok(Box::new(TypedClients {
        driver,
        last_key,
        calls: Some(calls.time_limit(time).boxed()),
        workers: Workers::all(workers),
        writing,
        refusing,
        quiet,
        going_on: (going_on, seed.derive("going on")),
        nodes: node_count,
        last: Some(load.last),
        everywhere,
        waits_at_the_end,
        settle,
        counters: counters.clone(),
        ui: Arc::clone(ui),
    }))
}

struct TypedClients<O: Codec> {
    driver: Driver<O, Clients<O>>,
    last_key: LastKey,
    calls: Option<Boxed<O>>,
    /// All workers but the spare ones.
    workers: Workers,
    writing: Writing<O>,
    refusing: Refusing<O>,
    quiet: StepCalls<O>,
    /// The rate of the calls after the faults, and the seed of their pauses.
    going_on: (f64, Seed),
    nodes: usize,
    last: Option<Boxed<O>>,
    everywhere: Option<ReadAllNodes<O>>,
    waits_at_the_end: Duration,
    settle: Duration,
    counters: Counters,
    ui: Arc<dyn Listener>,
}

impl<O: Codec> ClientPool for TypedClients<O> {
    fn work<'a>(
        &'a mut self,
        stop: &'a StopToken,
        cap: Duration,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        let calls = self.calls.take().unwrap_or_else(nothing);
        Box::pin(
            self.driver
                .run(self.refusing.watching(calls, false), stop, cap),
        )
    }

    fn knows_writes(&self) -> bool {
        true
    }

    fn wrote(&self) -> Option<Nanos> {
        self.writing.wrote()
    }

    fn expect_writes(&self) {
        self.writing.expect_writes();
    }

    fn write<'a>(
        &'a mut self,
        stop: &'a StopToken,
        (since, survey): (Nanos, bool),
        within: Duration,
    ) -> BoxFuture<'a, Result<Vec<Tally>, RunError>> {
        let (rate, seed) = self.going_on;
        let calls = self.writing.again(self.nodes, since, survey);
        let calls = calls.rate(rate, seed).time_limit(within);
        let calls = calls.on(self.workers).boxed();
        Box::pin(async move {
            self.driver.run(calls, stop, FINAL_PHASE).await?;
            Ok(self.writing.tallies())
        })
    }

    fn look<'a>(
        &'a mut self,
        stop: &'a StopToken,
        patience: Duration,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        let ui = Arc::clone(&self.ui);
        let last = Box::new(UntilStalled::new(
            self.last.take().unwrap_or_else(nothing),
            patience.max(self.settle + GRACE) + self.waits_at_the_end,
            // A transaction leaves several keys behind.
            16 * self.counters.snapshot().outcomes.total() + 1000,
            Box::new(move |done, left| ui.steps(done, left)),
        ));
        let last = match self.everywhere.take() {
            Some(everywhere) => everywhere.after(last),
            None => last,
        };
        let last = self.refusing.watching(last, true).on(self.workers);
        Box::pin(self.driver.run(last.boxed(), stop, FINAL_PHASE))
    }

    fn step<'a>(
        &'a mut self,
        stop: &'a StopToken,
        (wish, on): (StepRequest, &[usize]),
        within: Duration,
    ) -> BoxFuture<'a, Result<StepResults, RunError>> {
        let calls = self
            .quiet
            .calls(wish, self.writing.calls().boxed(), on, within);
        let calls = self
            .refusing
            .watching(calls, false)
            .on(self.workers)
            .boxed();
        Box::pin(async move {
            self.driver.run(calls, stop, FINAL_PHASE).await?;
            Ok(self.quiet.heard())
        })
    }

    fn steered<'a>(
        &'a mut self,
        stop: &'a StopToken,
        client_control: ClientControl,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        let is_read = self.everywhere.as_ref().map(|_| self.quiet.is_read);
        let calls = ControlledCalls::new(
            client_control,
            self.writing.calls().boxed(),
            is_read,
            self.quiet.changes,
        );
        let calls = self
            .refusing
            .watching(Box::new(calls), false)
            .on(self.workers);
        Box::pin(self.driver.run(calls.boxed(), stop, FINAL_PHASE))
    }

    fn refusal(&mut self, within: Duration) -> BoxFuture<'_, Option<(String, String)>> {
        Box::pin(self.refusing.refusal(within))
    }

    fn suspension(&self) -> Arc<AtomicBool> {
        self.writing.suspension()
    }

    fn suspend_by(&mut self, switch: Arc<AtomicBool>) {
        self.writing.suspend_by(switch);
    }

    fn make_impatient(&mut self, after: Duration) {
        self.driver.make_impatient(after);
    }

    fn last_key(&self) -> LastKey {
        self.last_key.clone()
    }

    fn cut_off(&self) -> CutOff {
        self.driver.cut_off()
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, Result<(), RunError>> {
        Box::pin(self.driver.close())
    }
}

/// Returns a generator that makes no calls.
fn nothing<O: Codec>() -> Boxed<O> {
    Box::new(None::<Boxed<O>>)
}

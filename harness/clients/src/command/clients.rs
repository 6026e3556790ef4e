//! Starts a user's commands in the phases of a run, and records each start as a call.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use control::Node;
use exit::{Exit, Failure};
use history::{Event, Index, Moment, Nanos, Nodes, Outcome, Process, Reason};
use kit::{Lacks, Service};
use runner::{
    BoxFuture, CutOff, Ending, JournalSink, Outcomes, PhaseSummary, RunClock, RunError, Sink,
    StopToken, store::HISTORY,
};
use rustix::process::Signal;
use signal_hook::consts::{SIGINT, SIGTERM};
use tempfile::TempDir;
use tokio::time::{Instant, sleep, timeout};

use super::{
    Commands, Options,
    checker::{REPORTS, flat},
    environment::Environment,
    op::{Call, Ended, Op},
    session::Session,
};
use crate::{
    ClientPool, Listener, Setup, WorkloadRunner,
    controlled::ClientControl,
    settings::Settings,
    sinks::{Calls, LastKey},
    step_calls::{StepRequest, StepResults},
    writes::Tally,
};

/// The error class of a command that has ended with another exit status than it should.
const EXITED: &str = "command-exited";
/// The error class of a command that schism has stopped before it was seen to work.
const STOPPED: &str = "command-stopped";
/// The error class of a command that schism or the shell could not start.
const UNSTARTED: &str = "command-not-started";

/// The pause before the load is started again after a failure.
const AGAIN: Duration = Duration::from_millis(250);
/// The pause between two checks.
const RECHECK: Duration = Duration::from_secs(1);
/// The time between two looks for a connection of the load.
const LOOK: Duration = Duration::from_millis(100);
/// The time by which a load that is stopped must have outlived its failures.
const STEADY: Duration = Duration::from_secs(1);
/// How often a load that has not worked yet is started after the faults.
const LAST_STARTS: usize = 2;

/// What the preparation leaves for the clients.
#[derive(Debug)]
pub(super) struct Prepared {
    pub(super) scratch: TempDir,
    first_check: Option<Outcome<Ended>>,
}

impl Prepared {
    fn new() -> Result<Self, Failure> {
        let scratch = TempDir::with_prefix("schism-command-")
            .map_err(|e| Failure::infrastructure(format!("cannot make a temporary folder: {e}")))?;
        Ok(Self {
            scratch,
            first_check: None,
        })
    }
}

/// The driver of the workload.
pub struct Starter;

impl WorkloadRunner for Starter {
    fn is_driven(&self) -> bool {
        true
    }

    fn has_sieve(&self, _: &str) -> bool {
        false
    }

    fn can_be_read(&self) -> bool {
        false
    }

    fn must_be_alone(&self, _: &str) -> bool {
        false
    }

    fn is_served_by(&self, _: &Service) -> bool {
        true
    }

    fn prepare(
        &self,
        service: &Service,
        settings: &Settings,
        nodes: &[Node],
        _: Duration,
    ) -> Result<Lacks, Failure> {
        let (options, mut prepared) = (settings.of::<Commands>(), Prepared::new()?);
        let scratch = prepared.scratch.path();
        let environment = Environment::new(service, nodes, &options.directory, scratch)?;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|e| Failure::infrastructure(format!("cannot start threads: {e}")))?;
        // A session of its own does not get the user's Ctrl-C.
        let signal = Arc::new(AtomicUsize::new(0));
        let ears = [SIGINT, SIGTERM]
            .map(|it| signal_hook::flag::register_usize(it, Arc::clone(&signal), it as usize));
        let is_stopped = || signal.load(Ordering::Relaxed) != 0;
        let done = runtime.block_on(async {
            if !options.setup.trim().is_empty() {
                let setup = once(&options.setup, &[], &options, &environment, &is_stopped);
                setup.await?;
            }
            if options.check_first {
                prepared.first_check = Some(check(&options, &environment, &is_stopped).await);
            }
            Ok::<_, Reason>(())
        });
        for ear in ears.into_iter().flatten() {
            signal_hook::low_level::unregister(ear);
        }
        if is_stopped() {
            return Err(Failure {
                exit: Exit::of_case(128 + signal.load(Ordering::Relaxed) as u8),
                message: "stopped before the load began".to_owned(),
            });
        }
        done.map_err(|why| {
            Failure::infrastructure(format!("workloads.command.setup failed: {}", why.detail()))
        })?;
        *(options.prepared.lock()) = Some(prepared);
        Ok(Lacks::default())
    }

    fn open(&self, setup: Setup<'_>) -> Result<Box<dyn ClientPool>, Failure> {
        let options = setup.settings.of::<Commands>();
        let prepared = options.prepared.lock().take();
        let Prepared {
            scratch,
            first_check,
        } = prepared.map_or_else(Prepared::new, Ok)?;
        let (nodes, directory) = (&setup.nodes, &options.directory);
        let environment = Environment::new(setup.service, nodes, directory, scratch.path())?
            .with("RUN_SEED", setup.seed.0.to_string());
        *options.scratch.lock() = Some(scratch);
        let (path, names) = (setup.dir.path().join(HISTORY), Nodes::default());
        let journal = JournalSink::<Op>::compressed_after(&path, names.clone(), setup.long_after)?;
        let mut sinks: Vec<Box<dyn Sink<Op>>> =
            vec![Box::new(journal), Box::new(setup.counters.sink::<Op>())];
        if setup.ui.shows_calls() {
            sinks.push(Box::new(Calls::<Op>::new(setup.ui, &names)));
        }
        let mut record = Record {
            sinks,
            clock: setup.clock,
            events: 0,
            processes: [0, 1, 2],
            outcomes: Outcomes::default(),
        };
        if let Some(outcome) = first_check {
            record.begin(Call::FirstCheck)?;
            record.end(Call::FirstCheck, outcome)?;
        }
        Ok(Box::new(Running {
            cut_off: CutOff::new(nodes.len()),
            options,
            environment,
            record,
            time: setup.time,
            settle: setup.settle,
            ui: Arc::clone(setup.ui),
            suspension: Arc::default(),
            has_connected: false,
            has_worked: false,
            longest_failure: None,
        }))
    }
}

/// Describes a command that has not done what it should.
fn reason(class: &str, what: &str, ended: &Ended) -> Reason {
    match ended.output.as_str() {
        "" => Reason::with_detail(class, &format!("{what}, and printed nothing")),
        output => Reason::with_detail(class, &format!("{what}, and printed: {output}")),
    }
}

fn exited(status: u8, ended: &Ended) -> Reason {
    let class = match status {
        126 | 127 => UNSTARTED,
        _ => EXITED,
    };
    reason(class, &format!("it exited with status {status}"), ended)
}

fn unstarted(error: std::io::Error) -> Reason {
    Reason::with_detail(UNSTARTED, &format!("it could not be started: {error}"))
}

/// Runs a command to its end. It must exit with 0 or one of the `other` statuses.
async fn once(
    script: &str,
    other: &[u8],
    options: &Options,
    environment: &Environment,
    is_stopped: &(dyn Fn() -> bool + Sync),
) -> Result<Ended, Reason> {
    let (mut session, began) = (
        Session::start(script, environment)
            .map_err(unstarted)?
            .of_check(),
        Instant::now(),
    );
    let mut status = None;
    while status.is_none() && began.elapsed() < options.timeout.0 && !is_stopped() {
        status = session.poll().await;
    }
    let ended = session.end(status).await;
    match status {
        Some(status) if status == 0 || other.contains(&status) => Ok(ended),
        Some(status) => Err(exited(status, &ended)),
        None if is_stopped() => Err(reason(STOPPED, "it was stopped", &ended)),
        None => {
            let what = format!("it did not end within {}", options.timeout);
            Err(reason(runner::TIMEOUT, &what, &ended))
        }
    }
}

/// Runs the check. It cannot have seen a violation on servers that are out of reach.
async fn check(
    options: &Options,
    environment: &Environment,
    is_stopped: &(dyn Fn() -> bool + Sync),
) -> Outcome<Ended> {
    let (script, other) = (&options.check, &options.violation);
    match once(script, other, options, environment, is_stopped).await {
        Ok(ended) if ended.is_violation() && !environment.is_reachable().await => {
            let what = "it failed while no node accepted a connection";
            Outcome::Fail(reason(runner::NO_CONNECTION, what, &ended))
        }
        Ok(ended) => Outcome::Ok(ended),
        Err(why) => Outcome::Fail(why),
    }
}

/// The history so far.
struct Record {
    sinks: Vec<Box<dyn Sink<Op>>>,
    clock: RunClock,
    events: u32,
    /// The process of each kind of call that may be open beside the others.
    processes: [u32; 3],
    /// The outcomes of this phase.
    outcomes: Outcomes,
}

impl Record {
    fn begin(&mut self, call: Call) -> Result<(), RunError> {
        self.event(call, Moment::Invoke(call))
    }

    fn end(&mut self, call: Call, outcome: Outcome<Ended>) -> Result<(), RunError> {
        *match outcome {
            Outcome::Ok(_) => &mut self.outcomes.ok,
            Outcome::Fail(_) => &mut self.outcomes.fail,
            Outcome::Info(_) => &mut self.outcomes.info,
        } += 1;
        self.event(call, Moment::Complete(outcome))
    }

    fn event(&mut self, call: Call, moment: Moment<Op>) -> Result<(), RunError> {
        let process = &mut self.processes[match call {
            Call::FirstCheck | Call::Run | Call::Check => 0,
            Call::KeepRunning => 1,
            Call::Connected => 2,
        }];
        let event = Event {
            index: Index(self.events),
            time: self.clock.now(),
            process: Process(*process),
            node: None,
            moment,
        };
        if matches!(event.moment, Moment::Complete(Outcome::Info(_))) {
            *process += 3;
        }
        self.events += 1;
        self.sinks.iter_mut().for_each(|sink| sink.event(&event));
        self.tick()
    }

    fn tick(&mut self) -> Result<(), RunError> {
        let now = self.clock.now();
        Ok(self.sinks.iter_mut().try_for_each(|sink| sink.tick(now))?)
    }

    /// Ends the phase that began at this time.
    fn summary(&mut self, started: Nanos, stop: &StopToken) -> PhaseSummary {
        PhaseSummary {
            started,
            ended: self.clock.now(),
            ending: match stop.is_stopped() {
                true => Ending::Stopped,
                false => Ending::Finished,
            },
            outcomes: std::mem::take(&mut self.outcomes),
            abandoned: 0,
        }
    }
}

/// The commands of a run.
struct Running {
    options: Options,
    environment: Environment,
    record: Record,
    time: Duration,
    settle: Duration,
    ui: Arc<dyn Listener>,
    suspension: Arc<AtomicBool>,
    cut_off: CutOff,
    /// Whether any start of the load was seen with a connection to a node.
    has_connected: bool,
    has_worked: bool,
    /// The longest time after which a start of the load has failed.
    longest_failure: Option<Duration>,
}

impl Running {
    /// Returns how long a start of the load must last to count as working although it has not ended. A program that always fails
    /// after some time does not work before that time either.
    fn steady(&self) -> Duration {
        self.longest_failure.unwrap_or_default().mul_f64(1.25) + STEADY
    }

    /// Starts the load, and lets it run until this time at most. Returns whether it has worked.
    async fn load(&mut self, stop: &StopToken, until: Instant) -> Result<bool, RunError> {
        self.record.begin(Call::Run)?;
        let mut session = match Session::start(&self.options.run, &self.environment) {
            Ok(session) => session,
            Err(e) => return self.failed(Outcome::Fail(unstarted(e)), Duration::ZERO),
        };
        let began = Instant::now();
        let (mut status, mut is_connected, mut is_suspended, mut look) =
            (None, false, false, began);
        while status.is_none() && Instant::now() < until && !stop.is_stopped() {
            status = session.poll().await;
            self.record.tick()?;
            if is_suspended != self.suspension.load(Ordering::Relaxed) {
                is_suspended = !is_suspended;
                session.signal(if is_suspended {
                    Signal::STOP
                } else {
                    Signal::CONT
                });
            }
            if !is_connected && status.is_none() && Instant::now() >= look {
                look = Instant::now() + LOOK;
                is_connected = (session.peers().iter()).any(|it| self.environment.is_server(*it));
                if is_connected {
                    self.has_connected = true;
                    self.record.begin(Call::Connected)?;
                    (self.record).end(Call::Connected, Outcome::Ok(Ended::default()))?;
                }
            }
        }
        let took = began.elapsed();
        let ended = session.end(status).await;
        let outcome = match status {
            Some(0) => Outcome::Ok(ended),
            Some(status) => return self.failed(Outcome::Info(exited(status, &ended)), took),
            None if is_connected && took >= self.steady() => Outcome::Ok(ended),
            None if is_connected => {
                let what = "it was stopped too early to tell whether it works";
                Outcome::Info(reason(STOPPED, what, &ended))
            }
            None => {
                let what = "it was stopped without having been seen with a connection to a node";
                Outcome::Info(reason(STOPPED, what, &ended))
            }
        };
        let has_worked = matches!(outcome, Outcome::Ok(_));
        self.has_worked |= has_worked;
        self.record.end(Call::Run, outcome).map(|()| has_worked)
    }

    /// Records a start of the load that has failed, and shows the first one.
    fn failed(&mut self, outcome: Outcome<Ended>, took: Duration) -> Result<bool, RunError> {
        if let (None, Outcome::Fail(why) | Outcome::Info(why)) = (self.longest_failure, &outcome) {
            let why = reports::escape::inert(&flat(why.detail()), 400);
            (self.ui).warn(&format!("your load is started again, because {why}"));
        }
        self.longest_failure = self.longest_failure.max(Some(took));
        self.record.end(Call::Run, outcome).map(|()| false)
    }

    async fn keep_running(&mut self, stop: &StopToken, time: Duration) -> Result<(), RunError> {
        let until = Instant::now() + time;
        self.record.begin(Call::KeepRunning)?;
        while Instant::now() < until && !stop.is_stopped() {
            if self.suspension.load(Ordering::Relaxed) || !self.load(stop, until).await? {
                sleep(AGAIN.min(until.saturating_duration_since(Instant::now()))).await;
            }
        }
        (self.record).end(Call::KeepRunning, Outcome::Ok(Ended::default()))
    }

    /// Checks until the check passes, has confirmed a violation, or has had the time that the system may take to recover.
    async fn conclude(&mut self, stop: &StopToken) -> Result<(), RunError> {
        // A fault may have ended each start of a load that does work.
        for _ in 0..LAST_STARTS {
            if self.has_connected && !self.has_worked && !stop.is_stopped() {
                let until = Instant::now() + self.steady() + STEADY;
                self.load(stop, until).await?;
            }
        }
        let (until, mut reports) = (Instant::now() + self.settle, 0);
        while !stop.is_stopped() {
            self.record.begin(Call::Check)?;
            let outcome = check(&self.options, &self.environment, &|| stop.is_stopped()).await;
            let is_over = match &outcome {
                Outcome::Ok(ended) => {
                    reports += 1;
                    !ended.is_violation() || reports == REPORTS
                }
                Outcome::Fail(why) | Outcome::Info(why) => {
                    why.class() == UNSTARTED || Instant::now() >= until
                }
            };
            self.record.end(Call::Check, outcome)?;
            if is_over {
                break;
            }
            let _ = timeout(RECHECK, stop.stopped()).await;
        }
        Ok(())
    }
}

impl ClientPool for Running {
    fn work<'a>(
        &'a mut self,
        stop: &'a StopToken,
        cap: Duration,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        Box::pin(async move {
            let started = self.record.clock.now();
            self.keep_running(stop, self.time.min(cap)).await?;
            Ok(self.record.summary(started, stop))
        })
    }

    fn knows_writes(&self) -> bool {
        false
    }

    fn wrote(&self) -> Option<Nanos> {
        None
    }

    fn expect_writes(&self) {}

    fn write<'a>(
        &'a mut self,
        _: &'a StopToken,
        _: (Nanos, bool),
        _: Duration,
    ) -> BoxFuture<'a, Result<Vec<Tally>, RunError>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn look<'a>(
        &'a mut self,
        stop: &'a StopToken,
        _: Duration,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        Box::pin(async move {
            let started = self.record.clock.now();
            self.conclude(stop).await?;
            Ok(self.record.summary(started, stop))
        })
    }

    /// A configuration with a story is refused, because a command makes no single calls.
    fn step<'a>(
        &'a mut self,
        _: &'a StopToken,
        _: (StepRequest, &[usize]),
        _: Duration,
    ) -> BoxFuture<'a, Result<StepResults, RunError>> {
        Box::pin(async { Err(RunError::Closed) })
    }

    /// Episodes are a story too.
    fn steered<'a>(
        &'a mut self,
        _: &'a StopToken,
        _: ClientControl,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        Box::pin(async { Err(RunError::Closed) })
    }

    fn refusal(&mut self, _: Duration) -> BoxFuture<'_, Option<(String, String)>> {
        Box::pin(async { None })
    }

    fn make_impatient(&mut self, _: Duration) {}

    fn last_key(&self) -> LastKey {
        LastKey::default()
    }

    fn suspension(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.suspension)
    }

    fn suspend_by(&mut self, switch: Arc<AtomicBool>) {
        self.suspension = switch;
    }

    fn cut_off(&self) -> CutOff {
        self.cut_off.clone()
    }

    fn close(mut self: Box<Self>) -> BoxFuture<'static, Result<(), RunError>> {
        Box::pin(runner::blocking(move || {
            let Record { sinks, clock, .. } = &mut self.record;
            Ok(sinks.iter_mut().try_for_each(|it| it.close(clock.now()))?)
        }))
    }
}

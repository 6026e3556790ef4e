//! Runs further workloads beside the first. The schedule steers only the first one; the others call steadily until it ends. After the
//! faults, all must take a write and make their final reads.

use std::{
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use clients::{
    ClientPool, PREPARING, Setup, WorkloadRunner,
    controlled::ClientControl,
    settings::Settings,
    sinks::LastKey,
    step_calls::{StepRequest, StepResults},
    writes::Tally,
};
use config::{Config, Schedule, WorkloadName};
use exit::Failure;
use futures::future::join_all;
use history::Nanos;
use kit::Lacks;
use output::ui::Ui;
use process::bug_report;
use reports::{
    Window,
    account::{Sort, State},
};
use runner::{BoxFuture, Counters, CutOff, PhaseSummary, RunError, StopToken};

use super::{
    context::{RunContext, SLACK},
    drive::PreparedRun,
};

/// The time of the workloads beside a story, which ends by its steps.
const ENDLESS: Duration = Duration::from_secs(365 * 24 * 3600);

/// In episodes, the first workload has so many times the clients of the others, because it must call while earlier calls hang.
const FIRST_WORKLOAD_FACTOR: usize = 6;

type Clients = Box<dyn ClientPool>;

/// A further workload, for which the target is prepared.
pub(crate) struct Prepared {
    name: &'static str,
    settings: Settings,
    lacks: Lacks,
}

pub(super) fn driven(name: &str) -> Result<&'static dyn WorkloadRunner, Failure> {
    let asked = analysis::named(name)?.workload;
    Ok(asked
        .expect("a configuration names only workloads that run")
        .driven)
}

/// Prepares the target for all workloads. Returns what it lacks of the first one, and the others.
pub(super) fn prepare(ready: &PreparedRun) -> Result<(Lacks, Vec<Prepared>), Failure> {
    let PreparedRun {
        config, service, ..
    } = ready;
    let nodes = &ready.cluster.called();
    let first = driven(config.workload.0)?.prepare(service, &ready.settings, nodes, PREPARING)?;
    let further = config.beside.iter().map(|&name| {
        let settings = config.workloads.of(WorkloadName(name));
        let settings = settings.expect("a workload that runs has settings");
        let lacks = driven(name)?.prepare(service, &settings, nodes, PREPARING)?;
        Ok(Prepared {
            name,
            settings,
            lacks,
        })
    });
    Ok((first, further.collect::<Result<_, Failure>>()?))
}

/// Says what the server lacks, and enters it in the account.
pub(super) fn name_lacks(ready: &mut PreparedRun, ui: &Ui) {
    let all = std::iter::once(&ready.lacks).chain(ready.beside.iter().map(|it| &it.lacks));
    for (name, why) in all.flat_map(Lacks::explained) {
        if ready.asked.get(Sort::Feature, name).is_none() {
            ui.warn(&format!("left out: {name} ({why})"));
            ready.asked.report(Sort::Feature, name, State::Untried, why);
        }
    }
}

/// Creates the clients of the further workloads, and their folders. `first` returns the setup of the first workload.
pub(super) fn open<'a>(
    config: &Config,
    all: &[Prepared],
    recorded: &[reports::WorkloadMeta],
    first: &dyn Fn() -> Setup<'a>,
) -> Result<(Vec<Clients>, Vec<Counters>), Failure> {
    let (mut clients, mut counters) = (Vec::new(), Vec::new());
    for (
        Prepared {
            name,
            settings,
            lacks,
        },
        recorded,
    ) in all.iter().zip(recorded.iter().filter(|it| it.is_beside))
    {
        let (first, counted) = (first(), Counters::new());
        let expect = config.level(name, first.service.promise(name));
        clients.push(
            driven(name)?.open(Setup {
                settings,
                lacks: lacks.clone(),
                seed: first.seed.derive(name),
                expect,
                clients: match config.schedule.has_episodes() {
                    true => {
                        first
                            .clients
                            .div_ceil(FIRST_WORKLOAD_FACTOR * first.nodes.len())
                            * first.nodes.len()
                    }
                    false => first.clients,
                },
                time: time(config),
                dir: &first.dir.folder(&recorded.folder)?,
                counters: &counted,
                windowed_result: Default::default(),
                has_spare_clients: false,
                ..first
            })?,
        );
        counters.push(counted);
    }
    Ok((clients, counters))
}

fn time(config: &Config) -> Duration {
    match config.schedule {
        Schedule::Story(_) => ENDLESS,
        _ => config.run.time.0,
    }
}

/// Lets the `further` clients work while the schedule plays, and then hands them back in `worked`.
pub(super) async fn beside(
    context: &Arc<RunContext>,
    playing: impl Future<Output = Result<Window, Failure>>,
    further: Vec<Clients>,
    worked: &mut Vec<Clients>,
) -> Result<Window, Failure> {
    let (over, time) = (StopToken::new(), time(&context.config));
    // A schedule may block its thread, so each workload has a task of its own.
    let tasks = Vec::from_iter(further.into_iter().map(|mut clients| {
        let (context, over) = (Arc::clone(context), over.clone());
        tokio::spawn(async move {
            let cap = time + context.config.run.op_timeout.0 + SLACK;
            let working = bug_report::caught_async(clients.work(&over, cap));
            let ended = context.passing_on(&over, working).await;
            let ended = ended.and_then(|it| Ok(it?));
            (clients, ended.inspect_err(|_| context.enough.stop()))
        })
    }));
    let mut played = bug_report::caught_async(playing).await.flatten();
    if played.is_err() || time == ENDLESS {
        over.stop();
    }
    for task in tasks {
        let (clients, ended) = task
            .await
            .map_err(|it| bug_report::failure(&*it.into_panic()))?;
        worked.push(clients);
        played = played.and_then(|window| {
            let until = window.until.max(ended?.ended);
            Ok(Window { until, ..window })
        });
    }
    played
}

/// Returns the clients of all workloads as one, for the end of a run.
pub(super) fn all(first: Clients, mut further: Vec<Clients>) -> Clients {
    if further.is_empty() {
        return first;
    }
    further.insert(0, first);
    Box::new(All(further))
}

struct All(Vec<Clients>);

/// Returns one summary of phases that have run at once.
fn joined(all: Vec<Result<PhaseSummary, RunError>>) -> Result<PhaseSummary, RunError> {
    let all = all.into_iter().collect::<Result<Vec<_>, _>>()?;
    let widen = |sum: PhaseSummary, one: PhaseSummary| PhaseSummary {
        started: sum.started.min(one.started),
        ended: sum.ended.max(one.ended),
        ..sum
    };
    all.into_iter().reduce(widen).ok_or(RunError::Closed)
}

impl ClientPool for All {
    fn work<'a>(
        &'a mut self,
        stop: &'a StopToken,
        cap: Duration,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        let each = join_all(self.0.iter_mut().map(|it| it.work(stop, cap)));
        Box::pin(async { joined(each.await) })
    }

    /// The workload that has waited longest counts.
    fn wrote(&self) -> Option<Nanos> {
        self.0.iter().filter_map(|it| it.wrote()).min()
    }

    fn expect_writes(&self) {
        self.0[0].expect_writes();
    }

    /// Returns the tallies of a workload that has had no write, if there is one.
    fn write<'a>(
        &'a mut self,
        stop: &'a StopToken,
        goal: (Nanos, bool),
        within: Duration,
    ) -> BoxFuture<'a, Result<Vec<Tally>, RunError>> {
        let has_writers = self.wrote().is_some();
        let writers = self
            .0
            .iter_mut()
            .filter(|it| !has_writers || it.wrote().is_some());
        let each = join_all(writers.map(|it| async move {
            let tallies = it.write(stop, goal, within).await?;
            Ok((it.wrote() >= Some(goal.0), tallies))
        }));
        Box::pin(async {
            let all = each
                .await
                .into_iter()
                .collect::<Result<Vec<_>, RunError>>()?;
            Ok(all.into_iter().min_by_key(|it| it.0).unwrap_or_default().1)
        })
    }

    fn look<'a>(
        &'a mut self,
        stop: &'a StopToken,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        let each = join_all(self.0.iter_mut().map(|it| it.look(stop, timeout)));
        Box::pin(async { joined(each.await) })
    }

    fn step<'a>(
        &'a mut self,
        stop: &'a StopToken,
        wish: (StepRequest, &[usize]),
        within: Duration,
    ) -> BoxFuture<'a, Result<StepResults, RunError>> {
        self.0[0].step(stop, wish, within)
    }

    fn refusal(&mut self, within: Duration) -> BoxFuture<'_, Option<(String, String)>> {
        let each = join_all(self.0.iter_mut().map(|it| it.refusal(within)));
        Box::pin(async { each.await.into_iter().flatten().next() })
    }

    fn steered<'a>(
        &'a mut self,
        stop: &'a StopToken,
        client_control: ClientControl,
    ) -> BoxFuture<'a, Result<PhaseSummary, RunError>> {
        self.0[0].steered(stop, client_control)
    }

    fn knows_writes(&self) -> bool {
        self.0.iter().any(|it| it.knows_writes())
    }

    fn make_impatient(&mut self, after: Duration) {
        self.0.iter_mut().for_each(|it| it.make_impatient(after));
    }

    fn last_key(&self) -> LastKey {
        self.0[0].last_key()
    }

    fn suspend_by(&mut self, switch: Arc<AtomicBool>) {
        self.0[0].suspend_by(switch);
    }

    fn suspension(&self) -> Arc<AtomicBool> {
        self.0[0].suspension()
    }

    fn cut_off(&self) -> CutOff {
        self.0[0].cut_off()
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, Result<(), RunError>> {
        let each = join_all(self.0.into_iter().map(ClientPool::close));
        Box::pin(async { each.await.into_iter().collect() })
    }
}

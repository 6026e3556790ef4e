//! An audit looks for damage that lies hidden: on a disk whose server still answers from memory, or on a follower that nobody asks.
//!
//! ```text
//! compare ─► kill and start all nodes ─► compare ─► for each node: let it lead ─► read ─► write ─► compare
//! ```
//! It has no verdict of its own. Its faults, calls, recoveries and digests are recorded and judged like all others. It ends at the first
//! thing that is wrong, because another step might repair that.

use std::{sync::Arc, time::Duration};

use analysis::{
    health,
    health::{Audit, Digests, Entry},
    record::Record,
};
use clients::{ClientPool, step_calls::StepRequest};
use config::Config;
use control::{Cluster, Group, System};
use exit::Failure;
use history::{Outcome, fault::FaultId};
use nemesis::{
    Aim, DeadMan, FaultSpec, Faults, Injector, Kill, Kind, MoveLeader, NemesisOp, NemesisResult,
    TrackSpec, preflight,
};
use process::{bug_report::caught_async, current_exe::ourselves};

use super::{
    context::RunContext,
    heal::{Recovered, Recovering},
};

/// The number of the first fault of a run's audits. No schedule gets that far.
const FIRST_FAULT: FaultId = FaultId(1_000_000);

/// The longest time that the nodes get to meet at one position after a step. A node that stays behind is judged at the end of the run.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns why there can be no audit on these nodes, if that is so.
pub(super) fn obstacle(config: &Config, cluster: &Cluster, system: &dyn System) -> Option<String> {
    match config.nodes.has_own_servers {
        true => Some("it restarts only servers that schism has started".to_owned()),
        false => refusal(Kind::Kill, cluster, system),
    }
}

/// Returns why a kind of fault is not possible.
fn refusal(kind: Kind, cluster: &Cluster, system: &dyn System) -> Option<String> {
    let faults = Faults(vec![TrackSpec::of(kind)]);
    match ourselves() {
        Ok(exe) => Some(
            preflight(&faults, cluster, system, &exe)
                .err()?
                .first()?
                .why
                .clone(),
        ),
        Err(failure) => Some(failure.message),
    }
}

/// Makes an audit in the midst of a run. The caller must have healed its faults, and must let no client work meanwhile. Unless the audit
/// has [`ended_well`](Audit::ended_well), more steps would only hide what has gone wrong.
pub(super) async fn audit(
    context: &RunContext,
    clients: &mut dyn ClientPool,
) -> Result<Audit, Failure> {
    let by = Recovering {
        monitor: context.monitor.clone(),
        injector: Arc::clone(&context.injector),
        settle: context.settle,
        blame: true,
        stop: context.enough.clone(),
    };
    let mut auditor = Auditor::new(context, &by, clients);
    let steps = async {
        auditor.may_begin().await?;
        auditor.serves().await?;
        auditor.writes().await?;
        auditor.run().await
    };
    let ended = steps.await;
    auditor.close(ended)
}

/// Makes the audit at the end of a run, between its recovery and its final reads. `hindrance` says why the cluster is not fit for one.
/// The run's injector takes no more faults, so `by` gets another, which the caller must heal in its turn.
pub(super) async fn last(
    context: &RunContext,
    by: &mut Recovering,
    recovered: &mut Recovered,
    clients: &mut dyn ClientPool,
    hindrance: Option<&str>,
) -> Result<(), Failure> {
    if hindrance.is_none() {
        context.monitor.ui.phase(Audit::NAME, Duration::ZERO);
        by.injector = Arc::new(successor(context)?);
        // It dates the end of a process by its own last look.
        let look = |by: &Recovering| {
            by.monitor
                .cluster
                .on_each(by.monitor.cluster.nodes(), |node, _| {
                    Ok(by.injector.look_at(node))
                })
        };
        by.aside(look).await;
    }
    let mut auditor = Auditor::new(context, by, clients);
    std::mem::swap(&mut auditor.recovered, recovered);
    let steps = async {
        hindrance.map_or(Ok(()), |why| Err(EarlyEnd::because(why)))?;
        auditor.may_begin().await?;
        auditor.run().await
    };
    let ended = caught_async(steps)
        .await
        .unwrap_or_else(|bug| Err(bug.into()));
    std::mem::swap(&mut auditor.recovered, recovered);
    auditor.close(ended).map(drop)
}

/// Returns an injector that follows the run's own.
fn successor(context: &RunContext) -> Result<Injector, Failure> {
    let RunContext {
        config, monitor, ..
    } = context;
    let deadman = match config.nodes.sets_up_servers && !config.nodes.has_own_lab() {
        true => {
            let name = format!("{}-{}", monitor.dir.id(), Audit::NAME);
            DeadMan::new(monitor.cluster.clone(), &name, config.cluster.lease.0)
        }
        false => DeadMan::none(),
    };
    Ok(monitor
        .with_plain_faults(deadman)?
        .with_residents(config.is_brisk()))
}

/// Why an audit ends early.
enum EarlyEnd {
    Because(String),
    Broken(Failure),
}

impl EarlyEnd {
    fn because(why: impl Into<String>) -> Self {
        Self::Because(why.into())
    }
}

impl<E: Into<Failure>> From<E> for EarlyEnd {
    fn from(error: E) -> Self {
        Self::Broken(error.into())
    }
}

/// An audit in progress.
struct Auditor<'a> {
    context: &'a RunContext,
    by: &'a Recovering,
    clients: &'a mut dyn ClientPool,
    recovered: Recovered,
    audit: Audit,
}

impl<'a> Auditor<'a> {
    fn new(context: &'a RunContext, by: &'a Recovering, clients: &'a mut dyn ClientPool) -> Self {
        let mut audit = Audit::default();
        audit.from = context.monitor.clock.now();
        Self {
            context,
            by,
            clients,
            recovered: Recovered::default(),
            audit,
        }
    }

    async fn may_begin(&mut self) -> Result<(), EarlyEnd> {
        let config = self.context.config.clone();
        let look =
            move |by: &Recovering| obstacle(&config, &by.monitor.cluster, &*by.monitor.system);
        match self.by.aside(look).await {
            Some(why) => Err(EarlyEnd::Because(why)),
            None if self.by.injector.outstanding().is_empty() => self.goes_on(),
            None => Err(EarlyEnd::because("a fault was in force")),
        }
    }

    async fn run(&mut self) -> Result<(), EarlyEnd> {
        // The restart would cure what is wrong only in memory.
        self.compare().await?;
        self.reads().await?;
        let all = FaultSpec::Kill(Kill { at: vec![Aim::All] });
        let killed = self.strike(all).await?;
        self.audit.restarted = killed.is_ok();
        self.serves().await?;
        killed.map_err(|why| EarlyEnd::because(format!("the restart failed: {why}")))?;
        // A write might cover a difference, or a loss.
        self.compare().await?;
        self.reads().await?;
        self.writes().await?;
        self.take_turns().await
    }

    /// Lets each node lead its group.
    async fn take_turns(&mut self) -> Result<(), EarlyEnd> {
        let monitor = &self.context.monitor;
        let (cluster, system) = (&monitor.cluster, &monitor.system);
        let names = Vec::from_iter(cluster.nodes().iter().map(|it| it.name.clone()));
        let mut groups = match cluster.layout().groups() {
            [] => vec![Group::new("", "", names)],
            groups => groups.to_vec(),
        };
        groups.retain(|it| it.has_leader && it.nodes.len() > 1 && system.primaries().is_some());
        if groups.is_empty() {
            return Ok(());
        }
        let look =
            |by: &Recovering| refusal(Kind::MoveLeader, &by.monitor.cluster, &*by.monitor.system);
        if let Some(why) = self.by.aside(look).await {
            self.audit
                .lacks
                .push(format!("the leader was not moved: {why}"));
            return Ok(());
        }
        for group in groups {
            let nodes = group.among(cluster.nodes());
            let moves = system
                .administration()
                .and_then(|it| it.move_leader(&nodes[0], &nodes[1]));
            if moves.is_none() {
                self.audit
                    .lacks
                    .push(format!("no command moves the leader of {}", group.name));
                continue;
            }
            for node in &group.nodes {
                self.lead(node).await?;
            }
        }
        Ok(())
    }

    /// Gives a node its turn, unless it has had one.
    async fn lead(&mut self, node: &str) -> Result<(), EarlyEnd> {
        self.note_leaders().await;
        if self.audit.led.contains(node) {
            return Ok(());
        }
        let at = vec![Aim::Nodes(vec![node.to_owned()])];
        let moved = self
            .strike(FaultSpec::MoveLeader(MoveLeader { at }))
            .await?;
        self.audit
            .led
            .extend(moved.is_ok().then(|| node.to_owned()));
        self.serves().await?;
        // A move may take effect although its command has failed.
        self.note_leaders().await;
        if let (Err(why), false) = (moved, self.audit.led.contains(node)) {
            self.audit
                .missed
                .push(format!("{node} did not lead: {why}"));
        }
        self.reads().await?;
        self.writes().await?;
        self.compare().await
    }

    async fn note_leaders(&mut self) {
        let ask = |by: &Recovering| {
            by.monitor
                .system
                .primaries()?
                .primaries(&by.monitor.cluster)
                .ok()
        };
        let leaders = self.by.aside(ask).await.unwrap_or_default();
        self.audit.led.extend(leaders.into_iter().map(|it| it.name));
    }

    /// Injects a fault and heals it. The inner error says why it was not seen to take effect.
    async fn strike(&mut self, spec: FaultSpec) -> Result<Result<(), String>, EarlyEnd> {
        self.goes_on()?;
        let earlier = Record::read(self.context.monitor.dir.path())?.faults;
        let next = earlier.iter().map(|it| FaultId(it.id.0 + 1));
        let fault = next.fold(FIRST_FAULT, Ord::max);
        self.by
            .injector
            .set_origin(fault, history::fault::Origin::Audit);
        let seed = self.context.seed.wrapping_add(fault.0.into());
        let orders = [
            NemesisOp::Inject { fault, spec, seed },
            NemesisOp::Heal { fault },
        ];
        let carry_out = move |by: &Recovering| orders.map(|it| by.injector.carry_out(&it));
        match self.by.aside(carry_out).await {
            [_, Outcome::Fail(why) | Outcome::Info(why)] => Err(EarlyEnd::because(format!(
                "its fault was not undone: {why}"
            ))),
            [Outcome::Fail(why) | Outcome::Info(why), _] => Ok(Err(why.to_string())),
            [
                Outcome::Ok(NemesisResult::Injected { verified: true, .. }),
                _,
            ] => Ok(Ok(())),
            [Outcome::Ok(_), _] => Ok(Err("no probe saw its effect".to_owned())),
        }
    }

    /// Ends the audit unless the cluster is well.
    fn goes_on(&self) -> Result<(), EarlyEnd> {
        let recovered = &self.recovered;
        let why = match () {
            () if self.by.stop.is_stopped() => "the run was stopped",
            () if self.by.monitor.so_far(|it| it.has_crashed()) != Some(false) => "a node crashed",
            () if recovered.lost || recovered.failure.is_some() || !recovered.is_whole() => {
                "the cluster did not recover"
            }
            () => return Ok(()),
        };
        Err(EarlyEnd::because(why))
    }

    async fn serves(&mut self) -> Result<(), EarlyEnd> {
        self.by.serves_again(&mut self.recovered).await;
        self.goes_on()
    }

    async fn writes(&mut self) -> Result<(), EarlyEnd> {
        let now = self.by.monitor.clock.now();
        self.by
            .takes_writes(self.clients, now, &mut self.recovered)
            .await?;
        self.goes_on()?;
        match self.clients.wrote().is_some_and(|wrote| wrote < now) {
            true => Err(EarlyEnd::because("no write succeeded")),
            false => Ok(()),
        }
    }

    async fn reads(&mut self) -> Result<(), EarlyEnd> {
        if config::can_be_read(self.context.config.workload.0) {
            let all = Vec::from_iter(0..self.by.monitor.cluster.members().len());
            self.clients
                .step(&self.by.stop, (StepRequest::TryReads, &all), self.by.settle)
                .await?;
        }
        Ok(())
    }

    /// Compares the nodes' data and catalogues. Before the restart, a node that lags must catch up by itself.
    async fn compare(&mut self) -> Result<(), EarlyEnd> {
        let is_first = !self.audit.restarted;
        let data = move |by: &Recovering| match is_first {
            true => by.monitor.digests(by.settle, true, &by.stop),
            false => by
                .monitor
                .digests(CONVERGENCE_TIMEOUT.min(by.settle), false, &by.stop),
        };
        let data = self.by.aside(data).await;
        let nodes = self.agreeing("data", data)?;
        self.audit.data.extend(nodes);
        let lists = |by: &Recovering| {
            by.monitor
                .catalogues(CONVERGENCE_TIMEOUT.min(by.settle), by.settle, &by.stop)
        };
        let lists = self.by.aside(lists).await;
        let nodes = self.agreeing("catalogues", lists)?;
        self.audit.catalogues.extend(nodes);
        Ok(())
    }

    /// Records an answer in which nodes differ. Otherwise, returns the nodes that it shows to agree after the restart.
    fn agreeing(&mut self, what: &str, answer: Option<Digests>) -> Result<Vec<String>, EarlyEnd> {
        self.goes_on()?;
        let Some(answer) = answer else {
            return Ok(Vec::new());
        };
        if let Some(of) = health::differing(&answer.digests).first() {
            self.by.monitor.record(&Entry::Digests(answer));
            return Err(EarlyEnd::because(format!("the nodes differed in {of}")));
        }
        if let Some(node) = answer.stuck.first() {
            return Err(EarlyEnd::because(format!("{node} stayed behind")));
        }
        let missed = answer
            .error
            .map(|why| format!("the {what} could not be compared: {why}"));
        if let Some(missed) = missed.filter(|it| !self.audit.missed.contains(it)) {
            self.audit.missed.push(missed);
        }
        let nodes = Audit::compared(&answer.digests);
        Ok(nodes.filter(|_| self.audit.restarted).collect())
    }

    /// Records and tells what was done.
    fn close(self, ended: Result<(), EarlyEnd>) -> Result<Audit, Failure> {
        let (monitor, mut audit) = (&self.context.monitor, self.audit);
        (audit.until, audit.ended_well) = (monitor.clock.now(), ended.is_ok());
        let (why, failure) = match ended {
            Ok(()) => (None, self.recovered.failure),
            Err(EarlyEnd::Because(why)) => (Some(why), self.recovered.failure),
            Err(EarlyEnd::Broken(failure)) => (Some(failure.message.clone()), Some(failure)),
        };
        audit
            .missed
            .extend(why.map(|why| format!("it ended early, because {why}")));
        for (what, compared) in [("data", &audit.data), ("catalogue", &audit.catalogues)] {
            let names = monitor.cluster.nodes().iter().map(|it| it.name.as_str());
            let others = Vec::from_iter(names.filter(|it| !compared.contains(*it))).join(" ");
            if audit.ended_well && monitor.cluster.nodes().len() > 1 && !others.is_empty() {
                audit
                    .lacks
                    .push(format!("{others} gave no {what} to compare"));
            }
        }
        monitor.record(&Entry::Audit(audit.clone()));
        monitor.ui.note(&audit.words());
        failure.map_or(Ok(audit), Err)
    }
}

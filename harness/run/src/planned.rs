//! Faults that come by a plan: at random times, in a sequence or by a script. The plan is a generator of orders, such as to inject or heal
//! a fault. A second driver, like that of the clients, sends them to the injector as if it were a target.

use std::{sync::Arc, time::Duration};

use clients::{ClientPool, Listener, sinks::Notices};
use config::Config;
use control::Node;
use exit::Failure;
use history::{Nanos, Nodes, Outcome};
use nemesis::{Injector, Kind, Nemesis, NemesisOp, NemesisResult, Schedule, ScheduleSpec};
use reports::Window;
use runner::{Client, Driver, Limits, Sink, Target, blocking};

use super::context::RunContext;

/// The time limit for one step of a fault.
const STEP_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) async fn play(
    context: &RunContext,
    spec: &ScheduleSpec,
    clients: &mut dyn ClientPool,
) -> Result<Window, Failure> {
    let RunContext {
        config, monitor, ..
    } = context;
    let (nodes, time) = (monitor.cluster.nodes().to_vec(), context.time());
    let until = Nanos(time.as_nanos() as u64);
    let mut plan = Schedule::arranged(spec, &config.faults, until, context.seed)
        .map_err(|e| Failure::usage(e.to_string()))?
        .taking_turns();
    if may_all_fail(config, nodes.len()) {
        plan = plan.widened();
    }
    context.progress.get_or_init(|| plan.progress());
    let mut timeout = STEP_TIMEOUT + monitor.cluster.slack() * 4;
    if config.nodes.hosts > 0 && config.faults.kinds().contains(&Kind::Power) {
        timeout += monitor.cluster.boots_within();
    }
    let limits = Limits {
        op_deadline: timeout,
        // A node may take a long time to restart.
        stall: timeout,
        ..Limits::default()
    };
    let names = Nodes::new(nodes.iter().map(|it| &it.name));
    let notices = Notices::new(&(monitor.ui.clone() as Arc<dyn Listener>), &names);
    let sinks: Vec<Box<dyn Sink<_>>> = vec![
        Box::new(notices),
        Box::new(super::nemesis_log::NemesisLog::new(&monitor.dir)),
    ];
    let target = Arc::new(Injecting(Arc::clone(&context.injector)));
    let (workers, enough) = (plan.workers().max(1), context.enough.clone());
    let mut nemesis = Driver::new(target, nodes, workers, limits, monitor.clock, sinks)?;
    let faults = async move {
        let ended = nemesis.run(Box::new(plan), &enough, time + timeout).await;
        ended.and(nemesis.close().await).map_err(|e| e.to_string())
    };
    context.work_beside(clients, faults).await
}

/// Returns whether faults without a target may hit most or all of these nodes. A target that declares no safe setups may keep nothing
/// on disk, or need an operator after such an outage.
fn may_all_fail(config: &Config, nodes: usize) -> bool {
    let withstands = registry::find(&config.target.adapter).is_some_and(|it| !it.safe().is_empty());
    withstands && nodes > 1 && config.nodes.sets_up_servers
}

/// The injector as a target, and as each of its clients.
struct Injecting(Arc<Injector>);

impl Target<Nemesis> for Injecting {
    type Client = Self;
    async fn connect(&self, _: &Node) -> Result<Self, String> {
        Ok(Self(Arc::clone(&self.0)))
    }
}

impl Client<Nemesis> for Injecting {
    async fn invoke(&mut self, order: &NemesisOp) -> Outcome<NemesisResult> {
        let (injector, order) = (Arc::clone(&self.0), order.clone());
        blocking(move || injector.carry_out(&order)).await
    }
}

//! Connects the nemesis, which injects the faults, to the driver. The driver is the code that makes the clients' calls to a
//! target (a system under test). To the driver, the nemesis looks like one more target. Each call to this target is an order to
//! the nemesis, for example to inject or heal a fault. The order is carried out on a thread that is allowed to block.
//! A search has no schedule to drive: it runs on such a thread as a whole.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use control::Node;
use history::Outcome;
use nemesis::{Carried, Coverage, Ending, Faults, Injector, Nemesis, Order, Search, Stage};
use runner::{Client, StopToken, Target, blocking};

use super::watch::Watch;
use crate::{
    config::{Config, NodeSource},
    registry,
};

/// The number of episodes after which a search compares the data of the nodes.
const COMPARES: usize = 5;

/// Returns whether faults without a target may hit most or all of these nodes. A target that declares no safe setups may keep nothing
/// on disk, or need an operator after such an outage.
pub(super) fn may_all_fail(config: &Config, nodes: usize) -> bool {
    let withstands = registry::find(&config.target.adapter).is_some_and(|it| !it.safe().is_empty());
    withstands && nodes > 1 && config.source == NodeSource::Machines
}

/// The target that receives orders for faults.
pub(crate) struct FaultTarget(pub Arc<Injector>);

/// A client of this target; all clients share the injector.
pub(crate) struct FaultClient(Arc<Injector>);

impl Target<Nemesis> for FaultTarget {
    type Client = FaultClient;
    async fn connect(&self, _: &Node) -> Result<FaultClient, String> {
        Ok(FaultClient(Arc::clone(&self.0)))
    }
}

impl Client<Nemesis> for FaultClient {
    async fn invoke(&mut self, order: &Order) -> Outcome<Carried> {
        let (injector, order) = (Arc::clone(&self.0), order.clone());
        blocking(move || injector.carry_out(&order)).await
    }
}

/// A search that is ready to run.
pub(super) struct Searcher {
    pub(super) options: Search,
    pub(super) faults: Faults,
    pub(super) seed: u64,
    pub(super) injector: Arc<Injector>,
    pub(super) watch: Watch,
    /// The planned duration of the workload.
    pub(super) time: Duration,
    /// The time that the system may take to recover.
    pub(super) settle: Duration,
    /// The switch that keeps the clients from making calls.
    pub(super) hush: Arc<AtomicBool>,
    /// The token that ends the faults.
    pub(super) calm: StopToken,
    /// The token that ends the workload.
    pub(super) enough: StopToken,
}

impl Searcher {
    /// Searches, and keeps the table of moments in the run's folder up to date. Ends the workload with the search.
    pub(super) fn run(self) -> Result<(), String> {
        let Watch { dir, clock, ui, .. } = &self.watch;
        let began = clock.now();
        let is_over = || {
            self.calm.is_stopped()
                || self.enough.is_stopped()
                || clock.now().since(began) >= self.time
        };
        let (mut last, mut written) = (Coverage::default(), Ok(()));
        let mut keep = |coverage: &Coverage| {
            written = dir.write_json(Coverage::FILE, coverage);
            last.clone_from(coverage);
            if coverage.episodes.len() % COMPARES == COMPARES - 1 && !is_over() {
                self.hush.store(true, Ordering::Relaxed);
                if self.watch.differs(&self.enough) {
                    ui.note("the nodes hold different data, so the search ends here");
                    self.enough.stop();
                }
                self.hush.store(false, Ordering::Relaxed);
            }
        };
        let stage = Stage::new(&self.injector, self.settle, &is_over).hushing(&self.hush);
        if stage.search(&self.options, &self.faults, self.seed, &mut keep)? == Ending::Unwell {
            ui.note("the system has not recovered from the last faults, so the search ends here");
        }
        self.enough.stop();
        let seen = last.moments.iter().filter(|(_, moment)| moment.seen > 0);
        let struck = seen.map(|(name, moment)| (name.as_str(), moment.tries().struck > 0));
        ui.note(&format!(
            "search: {} episodes; {}; {} lists them",
            last.episodes.len(),
            reports::hunt::Moments::of(struck).words(),
            Coverage::FILE,
        ));
        written.map_err(|e| e.to_string())
    }
}

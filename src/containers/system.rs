//! A system under test that runs in the user's own containers. Faults are injected through the container engine or the
//! Kubernetes cluster that runs these containers.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Container, Error, Excuse, Net, Node, Primaries, Processes, Remote as _,
    Replicas, System,
};

/// The container engine or the Kubernetes cluster that runs the containers of the nodes.
pub(super) trait Housing: Send + Sync {
    /// Prepares the containers for faults, before the run starts.
    fn prepare(&self, _cluster: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    /// Returns the means to kill and pause containers.
    fn processes(&self) -> &dyn Processes;
    /// Returns a way to cut links between the containers, or `None` if this machine's packet filter can cut them.
    fn net(&self) -> Option<&dyn Net> {
        None
    }
    /// Returns the failures of nodes that the engine or the cluster causes on purpose.
    fn excuses(&self) -> Vec<Excuse> {
        Vec::new()
    }
}

/// A system that already runs in containers.
pub(super) struct Contained {
    /// The system with all its nodes.
    pub(super) system: Arc<dyn System>,
    /// One `System` value per node, for health checks. Each value knows only its own node. The whole system is healthy when all
    /// of these values report that they are healthy.
    pub(super) each: Vec<Arc<dyn System>>,
    /// The engine or the cluster that runs the containers.
    pub(super) housing: Arc<dyn Housing>,
}

impl System for Contained {
    fn name(&self) -> &str {
        self.system.name()
    }
    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        self.system.version(cluster)
    }
    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        self.housing.prepare(cluster)
    }
    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        self.system.start(cluster)
    }
    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let until = std::time::Instant::now() + within;
        self.each.iter().try_for_each(|node| {
            let left = until.saturating_duration_since(std::time::Instant::now());
            node.await_healthy(cluster, left)
        })
    }
    fn recovers_within(&self) -> Duration {
        self.system.recovers_within()
    }
    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        self.system.stop(cluster)
    }
    fn client_port(&self, node: &Node) -> u16 {
        self.system.client_port(node)
    }
    fn processes(&self) -> Option<&dyn Processes> {
        Some(self.housing.processes())
    }
    fn net(&self) -> Option<&dyn Net> {
        self.housing.net()
    }
    fn primaries(&self) -> Option<&dyn Primaries> {
        self.system.primaries()
    }
    fn replicas(&self) -> Option<&dyn Replicas> {
        self.system.replicas()
    }
    fn excuses(&self) -> Vec<Excuse> {
        [self.system.excuses(), self.housing.excuses()].concat()
    }
    fn leads(&self) -> Vec<String> {
        self.system.leads()
    }
    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![Container::LOG.to_owned()]
    }
}

/// The nodes' containers, when a container engine runs them rather than Kubernetes.
pub(super) struct Engines(pub(super) Vec<Container>);

impl Engines {
    fn of(&self, node: &Node) -> &Container {
        let found = self.0.iter().find(|c| c.node().name == node.name);
        found.expect("a node of this system")
    }
}

impl Housing for Engines {
    fn processes(&self) -> &dyn Processes {
        self
    }
}

impl Processes for Engines {
    fn kill(&self, node: &Node) -> Command {
        self.of(node).kill()
    }
    fn start(&self, node: &Node) -> Command {
        self.of(node).start()
    }
    fn pause(&self, node: &Node) -> Command {
        self.of(node).pause()
    }
    fn resume(&self, node: &Node) -> Command {
        self.of(node).resume()
    }
    fn state(&self, node: &Node) -> Command {
        self.of(node).state()
    }
    fn restarted(&self, node: &Node) -> Option<Command> {
        Some(self.of(node).restarted())
    }
    fn ending(&self, node: &Node) -> Option<Command> {
        Some(self.of(node).ending())
    }
    fn serves(&self, node: &Node, port: u16) -> Option<Command> {
        Some(self.of(node).serves(port))
    }
    fn terminate(&self, node: &Node) -> Option<Command> {
        Some(self.of(node).terminate())
    }
}

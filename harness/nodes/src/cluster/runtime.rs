//! A system under test that its target does not start, but into which schism can inject faults. They go through whatever runs the
//! system: a container engine, Kubernetes, a supervisor on the user's hosts, or a lab with the images of a Compose file.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Container, DataFiles, Error, Excuse, Illness, Net, Node, Primaries,
    Processes, Replicas, System,
};
use exit::Failure;

/// That which runs the servers of the nodes.
pub trait Runtime: Send + Sync {
    /// Prepares the nodes for faults, before the run starts.
    fn prepare(&self, _cluster: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    /// Returns whether the servers begin without data in [`start`](Self::start), and lose it in [`leave`](Self::leave).
    fn is_ours(&self) -> bool {
        false
    }
    /// Starts the servers, unless something else has.
    fn start(&self, _cluster: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    /// Returns whether the node of a companion has turned out to have no server, once the servers were started.
    fn is_done(&self, _node: &Node) -> bool {
        false
    }
    /// Refuses servers that schism has taken for one system, and that show no sign of being one. They must be healthy.
    fn confirm(&self) -> Result<(), Failure> {
        Ok(())
    }
    /// Returns how the servers differ from what the user has described.
    fn warnings(&self) -> Vec<checkers::Cause> {
        Vec::new()
    }
    /// Returns the images of the servers, as the end of a version names them.
    fn images(&self) -> Option<String> {
        None
    }
    /// Returns the folders of the servers' data, if faults may touch them.
    fn data_files(&self) -> Option<&dyn DataFiles> {
        None
    }
    /// Removes what [`prepare`](Self::prepare) has left on the nodes.
    fn leave(&self, _cluster: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    /// Returns whether this is a supervisor on the user's hosts.
    fn is_supervisor(&self) -> bool {
        false
    }
    /// Returns the port at which the server of a node listens, if clients may call another.
    fn port(&self, _node: &Node) -> Option<u16> {
        None
    }
    /// Returns the log of a node, and the command that brings it up to date if it needs one.
    fn log(&self, _node: &Node) -> Option<(String, Option<Command>)> {
        Some((Container::LOG.to_owned(), None))
    }
    /// Returns the means to kill and pause the servers.
    fn processes(&self) -> &dyn Processes;
    /// Returns a way to cut links between the nodes, or `None` if the usual packet filter can cut them.
    fn net(&self) -> Option<&dyn Net> {
        None
    }
    /// Returns the failures of nodes that the engine or the cluster causes on purpose.
    fn excuses(&self) -> Vec<Excuse> {
        Vec::new()
    }
}

/// A system that already runs.
pub struct RunningSystem {
    /// The system with all its nodes.
    pub system: Arc<dyn System>,
    /// One `System` value per node, for health checks. Each value knows only its own node. The whole system is healthy when all
    /// of these values report that they are healthy.
    pub each: Vec<Arc<dyn System>>,
    /// The nodes that serve clients.
    pub members: Vec<Node>,
    /// That which runs the servers.
    pub runtime: Arc<dyn Runtime>,
    /// The roles of its adapter, if that has any.
    pub roles: Option<adapter::Contained>,
    /// Whether another node can take the leader's place.
    pub fails_over: bool,
}

impl RunningSystem {
    /// Describes a system on the nodes of a cluster, without checks of their health.
    pub fn new(
        system: &Arc<dyn System>,
        cluster: &Cluster,
        runtime: Arc<dyn Runtime>,
        roles: Option<adapter::Contained>,
    ) -> Self {
        Self {
            fails_over: (system.primaries()).is_some_and(|it| it.fails_over(cluster.layout())),
            system: Arc::clone(system),
            each: Vec::new(),
            members: cluster.members().to_vec(),
            runtime,
            roles,
        }
    }
}

impl System for RunningSystem {
    fn name(&self) -> &str {
        self.system.name()
    }
    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        match (self.system.version(cluster), self.runtime.images()) {
            (Ok(version), Some(images)) => Ok(format!("{version} {images}")),
            (version, images) => images.map_or(version, Ok),
        }
    }
    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        self.runtime.prepare(cluster)
    }
    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        self.runtime.start(cluster)?;
        self.system.start(cluster)
    }
    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.check_health(cluster, within)
            .map_err(Illness::into_error)
    }
    fn check_health(&self, cluster: &Cluster, within: Duration) -> Result<(), Illness> {
        let until = std::time::Instant::now() + within;
        self.each.iter().try_for_each(|node| {
            let left = until.saturating_duration_since(std::time::Instant::now());
            node.check_health(cluster, left)
        })
    }
    fn recovers_within(&self) -> Duration {
        self.system.recovers_within()
    }
    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        match self.runtime.is_ours() {
            true => self.runtime.leave(cluster),
            false => self.system.stop(cluster).and(self.runtime.leave(cluster)),
        }
    }
    fn data_files(&self) -> Option<&dyn DataFiles> {
        self.runtime.data_files()
    }
    fn client_port(&self, node: &Node) -> u16 {
        let own = self.runtime.port(node);
        own.unwrap_or_else(|| self.called_port(node))
    }
    fn called_port(&self, node: &Node) -> u16 {
        match self.members.iter().any(|it| it.name == node.name) {
            true => self.system.client_port(node),
            false => 0,
        }
    }
    fn processes(&self) -> Option<&dyn Processes> {
        Some(self.runtime.processes())
    }
    fn net(&self) -> Option<&dyn Net> {
        self.runtime.net()
    }
    fn primaries(&self) -> Option<&dyn Primaries> {
        match &self.roles {
            Some(roles) => roles.leaders(),
            None => self.system.primaries().filter(|_| self.fails_over),
        }
    }
    fn replicas(&self) -> Option<&dyn Replicas> {
        match &self.roles {
            Some(roles) => roles.replicas(),
            None => self.system.replicas().filter(|_| self.members.len() > 1),
        }
    }
    fn excuses(&self) -> Vec<Excuse> {
        [self.system.excuses(), self.runtime.excuses()].concat()
    }
    fn leads(&self) -> Vec<String> {
        self.system.leads()
    }
    fn log_files(&self, node: &Node) -> Vec<String> {
        Vec::from_iter(self.runtime.log(node).map(|(file, _)| file))
    }
    fn renew_logs(&self, node: &Node) -> Option<Command> {
        self.runtime.log(node)?.1
    }
    fn is_supervised(&self) -> bool {
        self.runtime.is_supervisor()
    }
}

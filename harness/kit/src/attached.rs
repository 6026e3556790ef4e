//! A database system whose servers are run by other people. Schism sends requests to these servers, but never installs, starts or
//! stops them. At the end of a run, it removes the data that the run created there.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, Instant},
};

use control::{Cluster, Error, Excuse, Node, Primaries, Replicas, System};

use crate::{ConnectError, Server, block_on, within};

/// The time limit for a server's answer.
const ANSWER: Duration = Duration::from_secs(5);
/// The time limit for a health check while the server has never answered. It is short, because the server should be running already.
const FIRST: Duration = Duration::from_secs(10);
/// The time limit for removing the data of a run.
const REMOVAL: Duration = Duration::from_secs(60);

/// The operations on servers that other people run.
pub trait ExternalServers: Send + Sync + 'static {
    /// The name of the target.
    const NAME: &'static str;
    /// Asks a server for its version. A server that answers counts as healthy. The version is empty if it is a clone that tells none.
    fn version(&self, node: &Node) -> impl Future<Output = Result<String, ConnectError>>;
    /// Removes all data that the run created.
    fn remove(&self, node: &Node) -> impl Future<Output = Result<(), String>>;
    /// Describes the data that the run created. If the removal fails, this text tells the user what to remove by hand.
    fn leftovers(&self) -> String;
    /// Returns the interface for finding the leader, if the system has a leader and the servers report it.
    fn primaries(&self) -> Option<&dyn Primaries> {
        None
    }
    /// Returns the interface for comparing the servers' copies of the run's data, if the servers offer a digest or a local read.
    fn replicas(&self) -> Option<&dyn Replicas> {
        None
    }
    /// Returns the failures of nodes that are part of the system's design. See [`System::excuses`].
    fn excuses(&self) -> Vec<Excuse> {
        Vec::new()
    }
    /// Returns regular expressions for log lines that suggest a bug. See [`System::leads`].
    fn leads(&self) -> Vec<String> {
        Vec::new()
    }
}

/// A system of servers that other people run.
#[derive(Debug)]
pub struct Attached<A> {
    servers: Vec<Server>,
    external: A,
    /// Whether the first server has ever answered a health check.
    answered: AtomicBool,
}

impl<A: ExternalServers> Attached<A> {
    /// Attaches to these servers. The first one answers questions about the whole system.
    pub fn new(servers: Vec<Server>, external: A) -> Self {
        Self {
            servers,
            external,
            answered: AtomicBool::new(false),
        }
    }

    fn first(&self) -> &Node {
        &self.servers[0].node
    }

    fn ask(&self) -> Result<String, ConnectError> {
        let answer = async { Ok(self.external.version(self.first()).await) };
        block_on(within(ANSWER, answer))?
    }

    fn error(&self, what: String, reason: String) -> Error {
        let node = self.first().name.clone();
        Error::Io { node, what, reason }
    }
}

impl<A: ExternalServers> System for Attached<A> {
    fn name(&self) -> &str {
        A::NAME
    }

    fn version(&self, _: &Cluster) -> Result<String, Error> {
        let said = match self.ask() {
            Ok(version) if version.is_empty() => Err("the server tells none".to_owned()),
            said => said.map_err(|reason| reason.text),
        };
        said.map_err(|reason| self.error("reading the version".to_owned(), reason))
    }

    fn install(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }

    fn start(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }

    fn await_healthy(&self, _: &Cluster, within: Duration) -> Result<(), Error> {
        let patience = match self.answered.load(Ordering::Relaxed) {
            true => within,
            false => within.min(FIRST),
        };
        let deadline = Instant::now() + patience;
        loop {
            let Err(reason) = self.ask() else {
                self.answered.store(true, Ordering::Relaxed);
                return Ok(());
            };
            if Instant::now() >= deadline || reason.permanent || control::interrupt::is_due() {
                let what = format!("cannot connect to {}", A::NAME);
                return Err(self.error(what, reason.text));
            }
            std::thread::sleep(Duration::from_millis(200));
        }
    }

    fn stop(&self, _: &Cluster) -> Result<(), Error> {
        let removal = self.external.remove(self.first());
        block_on(within(REMOVAL, removal)).map_err(|reason| {
            self.error(
                format!("could not remove {}", self.external.leftovers()),
                reason,
            )
        })
    }

    fn primaries(&self) -> Option<&dyn Primaries> {
        self.external.primaries()
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.external.replicas()
    }

    fn excuses(&self) -> Vec<Excuse> {
        self.external.excuses()
    }

    fn leads(&self) -> Vec<String> {
        self.external.leads()
    }

    fn client_port(&self, node: &Node) -> u16 {
        let server = self.servers.iter().find(|s| s.node.name == node.name);
        server.unwrap_or(&self.servers[0]).port
    }
}

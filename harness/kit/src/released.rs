//! Names from earlier releases, for the targets that were written against them.

use control::{Excuse, Node, Primaries, Replicas};
use workloads::Workload;

pub use crate::{AsClient as Via, ClientFactory as Opening, WorkloadClient as Speaks};
use crate::{ClientFactory, ConnectError, ExternalServers, Service};

impl Service {
    /// The earlier name of [`client_factory`](Self::client_factory).
    pub fn opening<W: Workload>(&self) -> Option<&ClientFactory<W>> {
        self.client_factory()
    }
}

/// The earlier form of [`ExternalServers`], in which a target recognises a permanent error by its text.
pub trait Attachment: Send + Sync + 'static {
    /// The name of the target.
    const NAME: &'static str;
    /// Asks a server for its version. A server that answers counts as healthy.
    fn version(&self, node: &Node) -> impl Future<Output = Result<String, String>>;
    /// Returns whether an error is permanent, so that waiting cannot help. An example is a wrong password.
    fn stays(error: &str) -> bool;
    /// Removes all data that the run created.
    fn remove(&self, node: &Node) -> impl Future<Output = Result<(), String>>;
    /// Describes the data that the run created. If the removal fails, this text tells the user what to remove by hand.
    fn made(&self) -> String;
    /// Returns the interface for finding the leader, if the system has a leader and the servers report it.
    fn primaries(&self) -> Option<&dyn Primaries> {
        None
    }
    /// Returns the interface for comparing the servers' copies of the run's data, if the servers offer a digest or a local read.
    fn replicas(&self) -> Option<&dyn Replicas> {
        None
    }
    /// Returns the failures of nodes that are part of the system's design. See [`control::System::excuses`].
    fn excuses(&self) -> Vec<Excuse> {
        Vec::new()
    }
    /// Returns regular expressions for log lines that suggest a bug. See [`control::System::leads`].
    fn leads(&self) -> Vec<String> {
        Vec::new()
    }
}

impl<A: Attachment> ExternalServers for A {
    const NAME: &'static str = <A as Attachment>::NAME;

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let version = Attachment::version(self, node).await;
        version.map_err(|text| ConnectError::new(A::stays(&text), text))
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        Attachment::remove(self, node).await
    }

    fn leftovers(&self) -> String {
        self.made()
    }

    fn primaries(&self) -> Option<&dyn Primaries> {
        Attachment::primaries(self)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Attachment::replicas(self)
    }

    fn excuses(&self) -> Vec<Excuse> {
        Attachment::excuses(self)
    }

    fn leads(&self) -> Vec<String> {
        Attachment::leads(self)
    }
}

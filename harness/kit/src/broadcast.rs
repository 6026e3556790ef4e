//! The interface of a client for the broadcast workload. The client makes the same calls as for a [`Set`](crate::Set): it adds a
//! message at one node, and the message must later be in the sets of all nodes.

use std::future::Future;

use workloads::{Broadcasts, Lacks};

use crate::{AsClient, Set, WorkloadClient};

/// A client of a system that spreads messages to all of its nodes.
pub trait Broadcast: Set {
    /// Tells the nodes who their neighbours are, if they need to know.
    fn introduce(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
}

impl<S: Broadcast> WorkloadClient<Broadcasts> for AsClient<S> {
    async fn prepare(&mut self, _: &()) -> Result<Lacks, String> {
        let introduced = self.0.introduce().await;
        introduced.map_err(|e| e.to_string())?;
        Ok(Lacks::these(S::LACKS.iter().copied()))
    }
}

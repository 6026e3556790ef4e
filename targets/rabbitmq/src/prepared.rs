//! Declares all queues before the first call. Calls never declare one, because that would hide that the server has lost it.

use history::{Operation, Outcome};
use kit::{Client, Key, Lacks, Node, WorkloadClient};
use workloads::{Workload, queue::QueueSettings};

use crate::{RabbitmqClient, client::Clients};

/// A client of the workload `queue` or `consumers`.
pub(crate) struct Prepared<C> {
    client: C,
    clients: Clients,
    node: Node,
}

impl<C> Prepared<C> {
    pub(crate) async fn open(
        clients: Clients,
        node: Node,
        wrap: fn(RabbitmqClient) -> C,
    ) -> Result<Self, String> {
        let client = wrap(clients.clone().open(node.clone()).await?);
        Ok(Self {
            client,
            clients,
            node,
        })
    }
}

impl<O: Operation, C: Client<O>> Client<O> for Prepared<C> {
    fn invoke(&mut self, call: &O::Call) -> impl Future<Output = Outcome<O::Return>> + Send {
        self.client.invoke(call)
    }
}

impl<W: Workload<Settings = QueueSettings>, C: Client<W::Op>> WorkloadClient<W> for Prepared<C> {
    async fn prepare(&mut self, settings: &QueueSettings) -> Result<Lacks, String> {
        // A queue's first leader is the node that declares it, so the nodes take turns. The first one, which leads autoheal, comes last.
        let mut nodes = self.clients.nodes.iter().rev().cycle();
        for queue in (0..i64::from(settings.keys)).map(Key::Int) {
            let node = nodes.next().unwrap_or(&self.node).clone();
            let client = self.clients.clone().open(node).await?;
            client
                .create_queue(&client.queue(&queue), self.clients.kind)
                .await
                .map_err(|e| e.text)?;
        }
        Ok(Lacks::default())
    }
}

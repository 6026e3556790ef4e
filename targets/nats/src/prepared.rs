//! Creates the stream and the consumers of all queues before the first call. Calls never create a consumer, because a new one would hide
//! that the server has lost the old one.

use history::{Operation, Outcome};
use kit::{AsClient, Client, Connector as _, Key, Lacks, Node, WorkloadClient};
use workloads::{Workload, queue::QueueSettings};

use crate::{
    NatsClient,
    client::{Clients, read},
    queue::{consumer, make_consumer},
};

/// A client of the workload `queue` or `consumers`.
pub(crate) struct Prepared<C> {
    client: C,
    clients: Clients,
    node: Node,
}

impl<C> Prepared<C> {
    pub(crate) async fn open(
        clients: Clients,
        workload: &'static str,
        node: Node,
        wrap: fn(NatsClient) -> C,
    ) -> Result<Self, String> {
        let client = wrap(clients.clone().connect(workload, node.clone()).await?.0);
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

    fn revision(&self) -> Option<i64> {
        self.client.revision()
    }
}

impl<W: Workload<Settings = QueueSettings>, C: Client<W::Op>> WorkloadClient<W> for Prepared<C> {
    async fn prepare(&mut self, settings: &QueueSettings) -> Result<Lacks, String> {
        let AsClient(mut client) = self
            .clients
            .clone()
            .connect(W::NAME, self.node.clone())
            .await?;
        client.make_stream().await.map_err(|e| e.text)?;
        let (link, stream) = (client.link().await.map_err(|e| e.text)?, &client.stream);
        for queue in (0..i64::from(settings.keys)).map(Key::Int) {
            let (name, subject) = (consumer(&queue), stream.subject(&queue));
            read(make_consumer(&link, &stream.name, &name, &subject))
                .await
                .map_err(|e| e.text)?;
        }
        self.clients
            .layout
            .consumers()
            .insert(stream.name.clone(), settings.keys);
        Ok(Lacks::default())
    }
}

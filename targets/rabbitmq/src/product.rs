//! The entry point of `schism run rabbitmq`.

use std::{sync::Arc, time::Duration};

use control::{Node, System};
use kit::{AsClient, Attached, Servers, Service};
use workloads::{Logs, Queues as QueueWorkload};

use crate::{
    Options, PartitionHandling, Queues, Rabbitmq,
    attached::RunningServers,
    caveats,
    client::{Clients, Declared},
    connection::Access,
    log::Reader,
};

/// The time within which a client must log in. A busy server checks passwords slowly.
const CONNECTS: Duration = Duration::from_secs(5);

/// The target for RabbitMQ.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    const SAFE: &'static str = include_str!("safe.yaml");
    type Options = Options;
    const NAME: &'static str = "rabbitmq";
    const ABOUT: &'static str = "RabbitMQ, alone or as a cluster, over SSH; or a server that is already running: --at HOST:PORT";

    const DEFAULTS: &'static [(&'static str, &'static str)] = &[("workload", "queue")];

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "queues",
            "the type of the queues: quorum, mirrored, classic",
        ),
        (
            "partition_handling",
            "what a node does when it is cut off: pause-minority, ignore, autoheal",
        ),
    ];

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        let several = nodes.len() > 1;
        let rabbitmq = Rabbitmq::new(nodes, &options);
        let access = Arc::clone(&rabbitmq.access);
        let declared = Arc::default();
        let service = serving(rabbitmq, access, &options, "schism", declared);
        let caveats = caveats::all(&options, several);
        Ok(caveats.into_iter().fold(service, Service::explaining))
    }

    fn attached(options: Options, servers: Servers) -> Result<Service, String> {
        if options.partition_handling != PartitionHandling::default() {
            return Err(
                "partition_handling: cannot be set for servers that are already running".to_owned(),
            );
        }
        if options.queues == Queues::Mirrored {
            return Err(
                "queues: mirrored cannot be set for a server that is already running; use classic, with a policy on the server"
                    .to_owned(),
            );
        }
        let access = Arc::new(Access::new(servers.at.clone(), servers.login));
        let declared = Arc::<Declared>::default();
        let others = RunningServers {
            access: Arc::clone(&access),
            declared: Arc::clone(&declared),
            space: servers.space.clone(),
        };
        let caveats = caveats::all(&options, servers.at.len() > 1);
        let others = Attached::new(servers.at, others);
        let service = serving(others, access, &options, &servers.space, declared);
        Ok(caveats.into_iter().fold(service, Service::explaining))
    }

    fn variant(options: &Options) -> Option<String> {
        let mut words = Vec::new();
        if options.queues != Queues::default() {
            words.push(options.queues.word());
        }
        if options.partition_handling != PartitionHandling::default() {
            words.push(options.partition_handling.word());
        }
        (!words.is_empty()).then(|| words.join("-"))
    }
}

/// Builds the `Service`: the system, with clients for the workloads `queue` and `log`. For `queue`, the service promises
/// at-least-once delivery.
fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    options: &Options,
    space: &str,
    declared: Arc<Declared>,
) -> Service {
    let clients = Clients {
        access,
        kind: options.queues.kind(),
        space: space.into(),
        declared,
    };
    let readers = clients.clone();
    let open = move |node| {
        let opening = clients.clone().open(node);
        async { opening.await.map(AsClient) }
    };
    let read = move |node| {
        let opening = Reader::open(readers.clone(), node);
        async { opening.await.map(AsClient) }
    };
    Service::new(system)
        .connecting_within(CONNECTS)
        .serves::<QueueWorkload, _, _>(open)
        .promising::<QueueWorkload>("at-least-once")
        .serves::<Logs, _, _>(read)
}

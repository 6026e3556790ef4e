//! The entry point of `schism run rabbitmq`.

use std::{sync::Arc, time::Duration};

use control::{Node, System};
use kit::{AsClient, Attached, Attaching, ClientCertificate, Release, Servers, Service, Software};
use workloads::{Consumers, Logs, Queues as QueueWorkload};

use crate::{
    Options, PartitionHandling, Queues, Rabbitmq,
    attached::RunningServers,
    caveats,
    client::{Clients, Declared},
    configuration,
    connection::Access,
    log::Reader,
    options::USUAL_VHOST,
    prepared::Prepared,
    software::SOFTWARE,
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
        ("vhost", "the virtual host; only with --at"),
    ];

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const ATTACHES: bool = true;

    const ATTACHING: Attaching = Attaching {
        schemes: &[("amqp", Some(false)), ("amqps", Some(true))],
        ports: Some([crate::PORT, 5671]),
        path: Some("vhost"),
        tls: true,
        certificate: true,
        password: true,
        ..Attaching::PLAIN
    };

    const SOFTWARE: Option<&'static Software> = Some(&SOFTWARE);
    const TIMERS: Option<kit::Timers> =
        Some(kit::Timers::FIXED.by_makers(150, &[("net_ticktime", "60")]));
    const IMAGE: Option<kit::ImageSettings> = Some(kit::ImageSettings::login(
        "^RABBITMQ_DEFAULT_USER",
        "^RABBITMQ_DEFAULT_PASS",
    ));

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Self::deployed(options, Release::usual(&SOFTWARE), nodes)
    }

    fn deployed(
        mut options: Options,
        release: Release,
        nodes: Vec<Node>,
    ) -> Result<Service, String> {
        if options.vhost != USUAL_VHOST && !nodes.is_empty() {
            return Err("vhost: can be set only for a server that is already running".to_owned());
        }
        if release.is_image() {
            return Err("image: RabbitMQ needs the entry point of its image; name it in a Compose file, and use --compose FILE --lab N".to_owned());
        }
        let settings = release.settings();
        configuration::check(settings)?;
        // The health check and the caveats depend on this setting.
        let handling = settings.get("cluster_partition_handling");
        if let Some(handling) = handling.and_then(|name| PartitionHandling::named(name)) {
            options.partition_handling = handling;
        }
        let mut caveats = caveats::all(&options, nodes.len() > 1);
        caveats.extend(caveats::of_settings(settings));
        let rabbitmq = Rabbitmq::new(release, nodes.clone(), &options);
        let access = Arc::clone(&rabbitmq.access);
        let declared = Arc::default();
        let service = serving(rabbitmq, access, &options, "schism", declared, &nodes);
        Ok(caveats.into_iter().fold(service, Service::explaining))
    }

    fn attached(
        options: Options,
        servers: Servers,
        certificate: Option<ClientCertificate>,
    ) -> Result<Service, String> {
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
        let access = Access::new(servers.at.clone(), servers.login);
        let access = Arc::new(access.attaching(&options.vhost, certificate)?);
        let declared = Arc::<Declared>::default();
        let others = RunningServers {
            access: Arc::clone(&access),
            declared: Arc::clone(&declared),
            space: servers.space.clone(),
        };
        let caveats = caveats::all(&options, servers.at.len() > 1);
        let others = Attached::new(servers.at, others);
        let service = serving(others, access, &options, &servers.space, declared, &[]);
        Ok(caveats.into_iter().fold(service, Service::explaining))
    }

    fn failings(_: &Options, nodes: usize) -> kit::FailurePolicy {
        // The nodes try to find each other every ten seconds. After that, the nodes that paused themselves during a partition
        // restart their servers.
        kit::FailurePolicy::recovering_in(if nodes > 1 { 60 } else { 30 })
            .suspecting(caveats::leads())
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

/// Builds the `Service`: the system, with clients for the workloads `queue`, `consumers` and `log`. For `queue`, the service promises
/// at-least-once delivery.
fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    options: &Options,
    space: &str,
    declared: Arc<Declared>,
    nodes: &[Node],
) -> Service {
    let login = access.login.clone();
    let clients = Clients {
        access,
        kind: options.queues.kind(),
        space: space.into(),
        declared,
        nodes: nodes.into(),
    };
    let (readers, consumers) = (clients.clone(), clients.clone());
    let consume = move |node| Prepared::open(consumers.clone(), node, kit::Holding::new);
    let open = move |node| Prepared::open(clients.clone(), node, AsClient);
    let read = move |node| {
        let opening = Reader::open(readers.clone(), node);
        async { opening.await.map(AsClient) }
    };
    Service::new(system)
        .exporting_login(&login)
        .connecting_within(CONNECTS)
        .serves::<QueueWorkload, _, _>(open)
        .promising::<QueueWorkload>("at-least-once")
        .serves::<Consumers, _, _>(consume)
        .serves::<Logs, _, _>(read)
}

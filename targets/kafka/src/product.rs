//! The entry point of `schism run kafka`: declares the target's options and its workloads.

use std::{sync::Arc, time::Duration};

use control::{Node, System};
use kit::{
    Attached, Attaching, Caveat, ClientCertificate, Deployment, Release, Servers, Service, Software,
};
use workloads::{Consumers, Logs, Queues, Sets, UniqueIds, Workload as _};

use crate::{
    Acks, Isolation, Kafka, Mechanism, Options, attached::RunningServers, caveats, client::Clients,
    connection::Access, jars::SOFTWARE, roles, settings::Settings,
};

/// The prefix of all topic names on servers that schism started.
const SPACE: &str = "schism";
/// The timeout for a client to connect and to find out which servers are the leaders.
const CONNECTS: Duration = Duration::from_secs(3);

/// The target for Kafka.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    const SAFE: &'static str = include_str!("safe.yaml");
    type Options = Options;
    const NAME: &'static str = "kafka";
    const ABOUT: &'static str = "Apache Kafka, alone or as a cluster, over SSH; or servers that are already running: --at HOST:PORT";

    const DEFAULTS: &'static [(&'static str, &'static str)] = &[("workload", "log")];

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "acks",
            "which replicas must have a message before it is acknowledged: all (the in-sync replicas), 1 (the leader), 0 (none)",
        ),
        (
            "min_insync_replicas",
            "with acks=all, how many replicas must have a message: 1 to 3",
        ),
        (
            "isolation_level",
            "what consumers receive: read_committed, or read_uncommitted (also messages of aborted transactions)",
        ),
        (
            "transactions",
            "whether producers in the log workload also send in transactions; needs acks=all",
        ),
        (
            "transaction_version",
            "the transaction protocol version: 0, 1 or 2; the newest by default",
        ),
        Deployment::BINARIES,
        (
            "mechanism",
            "how clients log in to your own servers: plain, scram-sha256, scram-sha512",
        ),
        (
            "controllers",
            "the number of nodes that are only controllers; with 0, each broker is a controller too",
        ),
        (
            "brokers",
            "the number of brokers; by default 3 with `controllers`, and otherwise one on each node",
        ),
    ];

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const ATTACHES: bool = true;

    const ATTACHING: Attaching = Attaching {
        schemes: &[
            ("kafka", None),
            ("kafka+ssl", Some(true)),
            ("plaintext", Some(false)),
            ("ssl", Some(true)),
            ("sasl_plaintext", Some(false)),
            ("sasl_ssl", Some(true)),
        ],
        ports: Some([crate::PORT, 9093]),
        path: None,
        parameters: &[("mechanism", "mechanism")],
        tls: true,
        certificate: true,
        password: true,
    };

    const SOFTWARE: Option<&'static Software> = Some(&SOFTWARE);
    const TIMERS: Option<kit::Timers> = Some(kit::Timers::FIXED.by_makers(
        180,
        &[
            ("broker.session.timeout.ms", "9000"),
            ("broker.heartbeat.interval.ms", "2000"),
            ("controller.quorum.election.timeout.ms", "1000"),
            ("controller.quorum.fetch.timeout.ms", "2000"),
            ("replica.lag.time.max.ms", "30000"),
        ],
    ));

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Self::deployed(options, Release::usual(&SOFTWARE), nodes)
    }

    fn deployed(
        mut options: Options,
        release: Release,
        nodes: Vec<Node>,
    ) -> Result<Service, String> {
        // Each topic gets the option as its own setting, which would hide that of the servers.
        if let Some(least) = release.settings().get("min.insync.replicas") {
            let least = least.parse();
            options.min_insync_replicas =
                least.map_err(|_| "settings: min.insync.replicas must be a number from 1 to 3")?;
        }
        options.check()?;
        if options.mechanism != Mechanism::default() {
            return Err("mechanism: servers that schism starts need no login".to_owned());
        }
        let brokers = roles::split(&nodes).0.to_vec();
        let clients = |access| Clients {
            access,
            servers: Some(brokers.len()),
            space: SPACE.into(),
            options: options.clone(),
            made: Arc::default(),
            producers: Arc::default(),
        };
        let settings = Settings::of(&options, release.settings());
        let kafka = Kafka::new(nodes, &options, release);
        let clients = clients(Arc::clone(&kafka.access));
        let caveats = caveats::of(&options, &settings, &["*"], &brokers);
        Ok(serving(kafka, clients, caveats))
    }

    fn attached(
        options: Options,
        servers: Servers,
        certificate: Option<ClientCertificate>,
    ) -> Result<Service, String> {
        options.check()?;
        if options.transaction_version.is_some() {
            return Err(
                "binaries, transaction_version: cannot be set for a server that is already running"
                    .to_owned(),
            );
        }
        let access = Access::new(servers.at.clone(), servers.login, options.mechanism);
        let access = Arc::new(access.showing(certificate)?);
        let first = servers.at.first();
        let (settings, unread) = first
            .map(|first| Settings::ask(&access, &first.node))
            .unwrap_or_default();
        // The operators of these servers may cause faults that schism does not know of.
        let brokers = Vec::from_iter(servers.at.iter().map(|it| it.node.clone()));
        let caveats = caveats::of(&options, &settings, &[], &brokers);
        let others = RunningServers {
            access: Arc::clone(&access),
            space: servers.space.clone(),
        };
        let clients = Clients {
            access,
            options,
            servers: None,
            space: servers.space.into(),
            made: Arc::default(),
            producers: Arc::default(),
        };
        Ok(serving(Attached::new(servers.at, others), clients, caveats).unaware(unread))
    }

    fn failings(_: &Options, _: usize) -> kit::FailurePolicy {
        let why = "Kafka does not sync its logs, so a replica can lose committed messages in a power failure";
        let unsynced = kit::Excuse::new(kit::Excused::Divergence, why);
        // A killed server starts again, and then copies the messages that it missed.
        kit::FailurePolicy::recovering_in(120)
            .excusing([unsynced.after(kit::caveat::POWER_FAILURES)])
            .suspecting([
                "Encountered (fatal|quorum controller|metadata (loading|publishing)) fault",
                // A follower has removed messages that it knew to be committed.
                "Truncating .* below high watermark",
                "UnexpectedAppendOffsetException|OffsetsOutOfOrderException",
            ])
    }

    fn variant(options: &Options) -> Option<String> {
        let in_sync = options.min_insync_replicas;
        let mut words = match options.acks {
            Acks::All if in_sync < 2 => vec![format!("min-insync-{in_sync}")],
            Acks::All => Vec::new(),
            Acks::Leader => vec!["acks-1".to_owned()],
            Acks::Nobody => vec!["acks-0".to_owned()],
        };
        if options.isolation_level == Isolation::ReadUncommitted {
            words.push("read-uncommitted".to_owned());
        }
        if let Some(version @ (0 | 1)) = options.transaction_version {
            words.push(format!("transactions-{version}"));
        }
        (!words.is_empty()).then(|| words.join("-"))
    }
}

/// Returns the service for a system. The options in `clients` decide which workloads the service offers.
fn serving(system: impl System + 'static, clients: Clients, caveats: Vec<Caveat>) -> Service {
    let acks = clients.options.acks;
    let (log, consumers) = (clients.clone(), clients.clone());
    let consume = move |node| {
        let opening = consumers.clone().open(node);
        async {
            opening
                .await
                .map(|kit::AsClient(client)| kit::Holding::new(client))
        }
    };
    let open = move |node| clients.clone().open(node);
    let service = Service::new(system)
        .keeping_apart(&[&[Queues::NAME, Consumers::NAME]])
        .connecting_within(CONNECTS)
        .serves::<Logs, _, _>(move |node| log.clone().open_log(node))
        .serves::<Queues, _, _>(open.clone())
        .serves::<Consumers, _, _>(consume)
        // A poll may return the late answer to an earlier one.
        .promising::<Consumers>("final-acks-with-prefetch")
        .serves::<Sets, _, _>(open.clone());
    let service = caveats.into_iter().fold(service, Service::explaining);
    match acks {
        Acks::All | Acks::Leader => service.serves::<UniqueIds, _, _>(open),
        // With `acks=0`, producers get no offsets back. The unique-ids workload uses offsets as ids, so it is not offered.
        Acks::Nobody => service,
    }
}

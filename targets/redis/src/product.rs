//! The entry point of `schism run redis`: declares the target's options, its workloads, and the guarantee for each workload.

use std::sync::Arc;

use control::{Node, Password, System};
use kit::{
    AsClient, Attached, Attaching, ClientCertificate, Login, Release, Servers, Service, Software,
};
use workloads::{
    Banks, Counters, ListAppend, Locks, Logs, Queues, Registers, RwRegister, Sets, UniqueIds,
};

use crate::{
    Flush, Options, Redis, Topology,
    attached::RunningServers,
    client::Clients,
    configuration,
    connection::{Access, Guide},
    redlock::Redlock,
    roles,
    settings::Settings,
    software::SOFTWARE,
    system::SPACE,
};

/// The target for Redis.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    const SAFE: &'static str = include_str!("safe.yaml");
    type Options = Options;
    const NAME: &'static str = "redis";
    const ABOUT: &'static str = "Redis or Valkey, alone, with replicas and Sentinel or as a Redis Cluster, over SSH; or any server that speaks its protocol: --at HOST:PORT";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "topology",
            "how several servers work together: sentinel, cluster (Redis Cluster), redlock (independent servers; a lock needs a majority)",
        ),
        (
            "flush",
            "when a commit reaches the disk: commit, second, lazy",
        ),
        (
            "wait",
            "how many replicas a client waits for after each change",
        ),
        (
            "min_replicas",
            "the number of replicas that a primary needs before it accepts writes",
        ),
        (
            "streams",
            "whether a queue is a stream with a consumer group instead of a list",
        ),
        ("database", "the number of the database; only with --at"),
        (
            "sentinels",
            "the number of nodes that run only a sentinel; with 0, each server has a sentinel on its node",
        ),
        (
            "servers",
            "the number of servers; by default 3 with `sentinels`, and otherwise one on each node",
        ),
    ];

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const ATTACHES: bool = true;

    const ATTACHING: Attaching = Attaching {
        schemes: &[
            ("redis", Some(false)),
            ("rediss", Some(true)),
            ("valkey", Some(false)),
            ("valkeys", Some(true)),
        ],
        ports: Some([crate::PORT; 2]),
        path: Some("database"),
        tls: true,
        certificate: true,
        password: true,
        ..Attaching::PLAIN
    };

    const SOFTWARE: Option<&'static Software> = Some(&SOFTWARE);
    const TIMERS: Option<kit::Timers> = Some(kit::Timers::FIXED.by_makers(
        400,
        &[
            ("repl-timeout", "60"),
            ("min-replicas-max-lag", "10"),
            ("cluster-node-timeout", "15000"),
            ("sentinel.down-after-milliseconds", "30000"),
            ("sentinel.failover-timeout", "180000"),
        ],
    ));
    const IMAGE: Option<kit::ImageSettings> = Some(kit::ImageSettings {
        password_variables: &["REDISCLI_AUTH"],
        option: |stated| {
            let is_clustered = stated("(?:^|--)cluster-enabled").is_some_and(|it| it == "yes")
                || stated("^(?:REDIS|VALKEY)_NODES").is_some();
            is_clustered.then(|| ("topology", "cluster".to_owned()))
        },
        ..kit::ImageSettings::login(
            "^REDIS_USERNAME",
            "(?:(?:^|--)requirepass|^(?:REDIS|VALKEY)_PASSWORD)",
        )
    });

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Self::deployed(options, Release::usual(&SOFTWARE), nodes)
    }

    fn deployed(options: Options, release: Release, nodes: Vec<Node>) -> Result<Service, String> {
        if options.database != 0 && !nodes.is_empty() {
            return Err(
                "database: can be set only for a server that is already running".to_owned(),
            );
        }
        configuration::check(release.settings())?;
        let (nodes, sentinels) = roles::split(&nodes);
        if !sentinels.is_empty() && Guide::of(options.topology, nodes.len()) != Guide::Sentinel {
            return Err(
                "sentinels: they need the topology sentinel, and two servers or more".to_owned(),
            );
        }
        let replicas = match nodes.len() {
            0 => 0,
            servers => options.topology.replicas(servers)?,
        };
        if usize::from(options.wait.max(options.min_replicas)) > replicas && !nodes.is_empty() {
            return Err(format!(
                "wait, min_replicas: cannot exceed the number of replicas of each primary ({replicas})"
            ));
        }
        let settings = Settings::chosen(options.flush, release.settings(), replicas > 0);
        let redis = Redis::new(release, nodes.clone(), sentinels, &options, replicas);
        let access = Arc::clone(&redis.access);
        Ok(explained(
            serving(redis, access, &options, SPACE, nodes),
            &settings,
        ))
    }

    fn attached(
        options: Options,
        servers: Servers,
        certificate: Option<ClientCertificate>,
    ) -> Result<Service, String> {
        if options.flush != Flush::default() || options.min_replicas > 0 {
            return Err(
                "flush, min_replicas: cannot be set for a server that is already running"
                    .to_owned(),
            );
        }
        // `REDISCLI_AUTH` is the variable from which `redis-cli` reads its password.
        let said = std::env::var("REDISCLI_AUTH")
            .ok()
            .filter(|text| !text.is_empty());
        let login = Login {
            password: servers.login.password.or_else(|| said.map(Password::new)),
            ..servers.login
        };
        // Clients talk to the server that the user named. They do not ask any sentinel.
        let guide = Guide::of(options.topology, 1);
        let access = Arc::new(
            Access::new(servers.at.clone(), login, guide)
                .attaching(options.database, certificate)?,
        );
        let nodes = servers.at.iter().map(|server| server.node.clone());
        let nodes: Vec<Node> = nodes.collect();
        let (settings, unread) = Settings::read(&access, &nodes);
        let others = RunningServers {
            access: Arc::clone(&access),
            nodes: nodes.clone(),
            space: servers.space.clone(),
            has_info: false.into(),
        };
        let others = Attached::new(servers.at, others);
        let asked = (Arc::clone(&access), options.clone(), servers.space.clone());
        let service = serving(others, access, &options, &servers.space, nodes)
            .surveying(move |workload, node| crate::survey::ask(asked.clone(), workload, node));
        Ok(explained(service, &settings).unaware(unread))
    }

    fn failings(_: &Options, nodes: usize) -> kit::FailurePolicy {
        // Sentinels poll the state of the servers only every ten seconds.
        kit::FailurePolicy::recovering_in(if nodes > 1 { 30 } else { 10 })
            .excusing(crate::settings::excuses())
            .suspecting(crate::settings::leads())
    }

    fn variant(options: &Options) -> Option<String> {
        let mut words = Vec::new();
        match options.topology {
            Topology::Sentinel => {}
            Topology::Cluster => words.push("cluster"),
            Topology::Redlock => words.push("redlock"),
        }
        if options.streams {
            words.push("streams");
        }
        match options.flush {
            Flush::Commit => {}
            Flush::Second => words.push("flush-second"),
            Flush::Lazy => words.push("flush-lazy"),
        }
        if options.wait > 0 {
            words.push("wait");
        }
        if options.min_replicas > 0 {
            words.push("min-replicas");
        }
        (!words.is_empty()).then(|| words.join("-"))
    }
}

/// Returns the workloads that Redis supports, and its guarantee for each. The guarantees rely on the fact that Redis runs no other
/// command during a script or a transaction.
fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    options: &Options,
    space: &str,
    nodes: Vec<Node>,
) -> Service {
    let password = access
        .login
        .password
        .as_ref()
        .map(|it| it.reveal().to_owned());
    let service = Service::new(system)
        .exporting_login(&access.login)
        .exporting([("REDISCLI_AUTH", password)]);
    let clients = Clients {
        access,
        options: Arc::new(options.clone()),
        space: space.into(),
    };
    if options.topology == Topology::Redlock {
        let open = move |_| {
            let redlock = Redlock::new(clients.clone(), &nodes);
            async { Ok(AsClient(redlock)) }
        };
        return service
            .serves::<Locks, _, _>(open)
            .promising::<Locks>("fenced");
    }
    service
        .keeping_apart(&[])
        .serves_with::<Registers>(&clients)
        .serves_with::<ListAppend>(&clients)
        .serves_with::<RwRegister>(&clients)
        .serves_with::<Banks>(&clients)
        .promising::<Banks>("no-overdraft")
        .serves_with::<Sets>(&clients)
        .promising::<Sets>("linearizable")
        .serves_with::<Counters>(&clients)
        .serves_with::<Queues>(&clients)
        .serves_with::<Logs>(&clients)
        .serves_with::<Locks>(&clients)
        .promising::<Locks>("fenced")
        .serves_with::<UniqueIds>(&clients)
}

/// Adds the caveats of the servers' settings, and weakens the guarantees if some clients read from a replica.
fn explained(service: Service, settings: &Settings) -> Service {
    let service = settings
        .caveats()
        .into_iter()
        .fold(service, Service::explaining);
    // Redlock serves only locks.
    if !settings.replica_reads || service.client_factory::<Registers>().is_none() {
        return service;
    }
    service
        .promising::<Registers>("sequential-keys")
        .promising::<ListAppend>("serializable")
        .promising::<RwRegister>("serializable")
        .promising::<Sets>("eventual")
        .promising::<Counters>("eventual")
}

#[cfg(test)]
mod tests {
    use kit::Product as _;
    use workloads::Workload as _;

    use super::*;

    #[test]
    fn reads_from_a_replica_may_be_stale() {
        let service = Product::service(Options::default(), Vec::new()).expect("valid options");
        assert_eq!(service.promise(Sets::NAME), Some("linearizable"));
        let settings = Settings {
            replica_reads: true,
            ..Settings::default()
        };
        let service = explained(service, &settings);
        assert_eq!(service.promise(Sets::NAME), Some("eventual"));
        assert_eq!(service.promise(Counters::NAME), Some("eventual"));
    }
}

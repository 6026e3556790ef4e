//! The entry point of `schism run mongodb`: declares the target's options, its workloads, and the guarantee for each workload.

use std::sync::Arc;

use control::{Node, System};
use kit::{
    Attached, Attaching, Caveat, ClientCertificate, Deployment, Release, Servers, Service, Software,
};
use workloads::{
    Banks, Counters, ListAppend, Queues, Registers, RwRegister, Sets, Tables, UniqueIds,
};

use crate::{
    Mongodb, Options, PORT, ReadConcern, ReadPreference, WriteConcern, attached::RunningServers,
    client::Clients, configuration, connection::Access, promises, software, system::SPACE,
    topology,
};

/// The target for MongoDB.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    const SAFE: &'static str = include_str!("safe.yaml");
    const TIMERS: Option<kit::Timers> = Some(
        kit::Timers::settings(
            5,
            &[
                ("rs.settings.electionTimeoutMillis", "3000"),
                ("rs.settings.heartbeatIntervalMillis", "500"),
            ],
        )
        .by_makers(
            90,
            &[
                ("rs.settings.electionTimeoutMillis", "10000"),
                ("rs.settings.heartbeatIntervalMillis", "2000"),
            ],
        ),
    );
    type Options = Options;
    const NAME: &'static str = "mongodb";
    const ABOUT: &'static str = "MongoDB from conda-forge, a replica set or shards over SSH; or servers that are already running: --at HOST:PORT";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "write_concern",
            "how many nodes must have a change before it is acknowledged: majority, or a number of nodes",
        ),
        (
            "read_concern",
            "what reads may return: linearizable, majority, local",
        ),
        (
            "read_preference",
            "the node that answers reads: primary, or nearest (the client's own node)",
        ),
        Deployment::BINARIES,
        (
            "auth_source",
            "with --at, the database that defines the user: admin by default, or $external to log in with the certificate",
        ),
        (
            "sharded",
            "a sharded cluster instead of one replica set: 2 routers, 3 config servers, and 2 shards of 3 nodes",
        ),
    ];

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const ATTACHES: bool = true;

    const ATTACHING: Attaching = Attaching {
        schemes: &[("mongodb", None)],
        ports: Some([PORT; 2]),
        path: Some("auth_source"),
        parameters: &[
            ("authSource", "auth_source"),
            ("w", "write_concern"),
            ("readConcernLevel", "read_concern"),
            ("readPreference", "read_preference"),
            // These name no option, and are ignored: the driver finds the set and the mechanism, and schism decides on retries.
            ("replicaSet", "replicaSet"),
            ("authMechanism", "authMechanism"),
            ("appName", "appName"),
            ("retryReads", "retryReads"),
            ("retryWrites", "retryWrites"),
        ],
        tls: true,
        certificate: true,
        password: true,
    };

    const SOFTWARE: Option<&'static Software> = Some(&software::SOFTWARE);
    const IMAGE: Option<kit::ImageSettings> = Some(kit::ImageSettings::login(
        "^(?:MONGO_INITDB_ROOT_USERNAME|MONGODB_ROOT_USER)",
        "^(?:MONGO_INITDB|MONGODB)_ROOT_PASSWORD",
    ));

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Self::deployed(options, Release::usual(&software::SOFTWARE), nodes)
    }

    fn deployed(options: Options, release: Release, nodes: Vec<Node>) -> Result<Service, String> {
        check(&options)?;
        // The option `sharded` has given the nodes their names.
        if topology::fits(&nodes) {
            check_sharded(&options, &release)?;
        }
        if let WriteConcern::Nodes(wanted) = options.write_concern
            && !nodes.is_empty()
            && wanted as usize > nodes.len()
        {
            return Err(format!(
                "write_concern: cannot exceed the number of nodes ({})",
                nodes.len()
            ));
        }
        let journals = configuration::journals(release.settings());
        let mongodb = Mongodb::new(nodes, &options, release);
        let access = [&mongodb.access, &mongodb.routed].map(Arc::clone);
        let caveats = promises::caveats(&options, &["*"], journals);
        Ok(serving(mongodb, access, options, SPACE, caveats))
    }

    fn attached(
        options: Options,
        servers: Servers,
        certificate: Option<ClientCertificate>,
    ) -> Result<Service, String> {
        check(&options)?;
        let access = Access::to_others(
            servers.at.clone(),
            servers.login,
            &options.auth_source,
            certificate,
        )?;
        let access = Arc::new(access);
        let others = RunningServers {
            access: Arc::clone(&access),
            space: servers.space.clone(),
            nodes: servers
                .at
                .iter()
                .map(|server| server.node.clone())
                .collect(),
        };
        let journals = others.journals();
        // The operators of these servers may cause faults that schism does not know of.
        let caveats = promises::caveats(&options, &[], journals != Ok(false));
        let others = Attached::new(servers.at, others);
        Ok(serving(
            others,
            [Arc::clone(&access), access],
            options,
            &servers.space,
            caveats,
        )
        .unaware(journals.err()))
    }

    fn failings(_: &Options, _: usize) -> kit::FailurePolicy {
        let why = "a member that has fallen behind the oldest entry of the oplog needs a new initial sync";
        let stale = kit::Excuse::new(kit::Excused::Outage, why).after(&["*"]);
        // An election takes some seconds. Then the old primary rolls back the changes that never reached the other nodes.
        kit::FailurePolicy::recovering_in(60)
            .excusing([stale.saying("(?i)too stale")])
            // Lines of the severity "fatal", and the assertions that the server survives.
            .suspecting([r#""s":"F""#, "Tripwire assertion"])
    }

    fn variant(options: &Options) -> Option<String> {
        let mut words = Vec::new();
        if let WriteConcern::Nodes(nodes) = options.write_concern {
            words.push(format!("w{nodes}"));
        }
        match options.read_concern {
            ReadConcern::Linearizable => {}
            ReadConcern::Majority => words.push("read-majority".to_owned()),
            ReadConcern::Local => words.push("read-local".to_owned()),
        }
        if options.read_preference == ReadPreference::Nearest {
            words.push("nearest".to_owned());
        }
        (!words.is_empty()).then(|| words.join("-"))
    }
}

/// Checks whether the options fit together. Returns an error if they do not.
fn check(options: &Options) -> Result<(), String> {
    match (options.read_concern, options.read_preference) {
        (ReadConcern::Linearizable, ReadPreference::Nearest) => Err(
            "read_preference: only the primary answers linearizable reads: add --set target.read_concern=majority"
                .to_owned(),
        ),
        _ => Ok(()),
    }
}

/// Refuses what a sharded cluster cannot do.
fn check_sharded(options: &Options, release: &Release) -> Result<(), String> {
    match options.write_concern {
        WriteConcern::Nodes(wanted) if wanted as usize > topology::MEMBERS => Err(format!("write_concern: cannot exceed the number of nodes in a shard ({})", topology::MEMBERS)),
        _ if release.upgrades().is_some() => Err("upgrade_to: MongoDB demands that the roles of a sharded cluster are upgraded in a fixed order, which schism does not keep; upgrade a replica set instead".to_owned()),
        _ => Ok(()),
    }
}

/// Returns the workloads that the system serves, and the guarantee that it gives for each.
fn serving(
    system: impl System + 'static,
    [access, routed]: [Arc<Access>; 2],
    options: Options,
    space: &str,
    caveats: Vec<Caveat>,
) -> Service {
    let promised = promises::of(&options);
    let clients = Clients {
        access,
        routed,
        latest: Arc::default(),
        are_routers: Arc::default(),
        options: Arc::new(options),
        space: space.into(),
    };
    let service = Service::new(system)
        .keeping_apart(&[])
        .serves_with::<Registers>(&clients)
        .promising::<Registers>(promised.registers)
        .serves_with::<ListAppend>(&clients)
        .promising::<ListAppend>("snapshot-isolation")
        .serves_with::<RwRegister>(&clients)
        .promising::<RwRegister>("snapshot-isolation")
        .serves_with::<Tables>(&clients)
        .promising::<Tables>("snapshot-isolation")
        .serves_with::<Banks>(&clients)
        .promising::<Banks>("no-overdraft")
        .serves_with::<Sets>(&clients)
        .promising::<Sets>(promised.sets)
        .serves_with::<Counters>(&clients)
        .promising::<Counters>(promised.counters)
        .serves_with::<Queues>(&clients)
        .serves_with::<UniqueIds>(&clients);
    caveats.into_iter().fold(service, Service::explaining)
}

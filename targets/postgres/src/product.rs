//! The entry point of `schism run postgres`.

use std::{sync::Arc, time::Duration};

use control::{Node, System};
use kit::{
    Attached, Attaching, Caveat, ClientCertificate, Deployment, Login, Release, Servers, Service,
    Software,
};
use workloads::{
    Banks, Counters, ListAppend, Queues, Registers, RwRegister, Sets, Snapshots, Tables, UniqueIds,
    Workload as _, WriteSkew,
};

use crate::{
    Isolation, Options, PORT, Postgres, Replication, Writes, attached::RunningServers, caveats,
    client::Clients, connection::Access, replicas::Copies, settings::Settings, software,
};

/// The time within which a client must connect. It is generous, because a server forks a process for each client, and many
/// clients connect at once when a run begins.
const CONNECTED: Duration = Duration::from_secs(5);

/// The schema of a run on servers that schism has started.
pub(crate) const SPACE: &str = "schism";

/// The target for PostgreSQL.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    const SAFE: &'static str = include_str!("safe.yaml");
    const CLIENT_OPTIONS: &'static [&'static str] = &["isolation", "writes", "find_by"];
    type Options = Options;
    const NAME: &'static str = "postgres";
    const ABOUT: &'static str = "PostgreSQL 12 or later, alone or with standbys, over SSH; or any server that speaks its protocol: --at HOST:PORT";

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const OPTIONS: &'static [(&'static str, &'static str)] = kit::options_with_style![
        (
            "isolation",
            "the isolation level of all transactions: read-committed, repeatable-read, serializable",
        ),
        (
            "writes",
            "how to write a row that may not exist: upsert, update-or-insert, read-then-update",
        ),
        ("find_by", "how rows are found: primary-key, secondary-key"),
        (
            "savepoints",
            "whether a savepoint undoes an insert that conflicts; set it to false for servers without savepoints",
        ),
        (
            "standby_reads",
            "whether reads go to the client's own node, which may lag behind the primary",
        ),
        (
            "replication",
            "what a commit waits for: quorum, synchronous, asynchronous",
        ),
        (
            "failover",
            "whether a standby takes over when the primary's process is gone",
        ),
        Deployment::BINARIES,
        (
            "upgrade",
            "like upgrade_to with a folder, and adds the admin operation upgrade to --faults maintenance",
        ),
        (
            "database",
            "the name of the database on a server that is already running",
        ),
    ];

    const ATTACHES: bool = true;

    const ATTACHING: Attaching = Attaching {
        schemes: &[("postgresql", None), ("postgres", None)],
        ports: Some([PORT; 2]),
        path: Some("database"),
        parameters: &[("dbname", "database")],
        tls: true,
        certificate: true,
        password: true,
    };

    const SOFTWARE: Option<&'static Software> = Some(&software::SOFTWARE);
    const TIMERS: Option<kit::Timers> = Some(kit::Timers::FIXED.by_makers(
        90,
        &[
            ("wal_receiver_timeout", "60s"),
            ("wal_sender_timeout", "60s"),
            ("wal_retrieve_retry_interval", "5s"),
        ],
    ));
    const IMAGE: Option<kit::ImageSettings> = Some(kit::ImageSettings {
        default_user: Some("postgres"),
        user_variables: &["PGUSER"],
        password_variables: &["PGPASSWORD"],
        option: |stated| {
            let database = stated("^(?:POSTGRES_DB|POSTGRESQL_DATABASE)")?;
            std::env::var_os("PGDATABASE")
                .is_none()
                .then_some(("database", database))
        },
        ..kit::ImageSettings::login(
            "^(?:POSTGRES_USER|PATRONI_SUPERUSER_USERNAME|POSTGRESQL_USERNAME)",
            "^(?:POSTGRES|PATRONI_SUPERUSER|POSTGRESQL)_PASSWORD",
        )
    });

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Self::deployed(options, Release::usual(&software::SOFTWARE), nodes)
    }

    fn deployed(options: Options, release: Release, nodes: Vec<Node>) -> Result<Service, String> {
        let replicated = nodes.len() > 1;
        let settings = Settings::chosen(&release);
        let postgres = Postgres::new(nodes, options.clone(), release)?;
        let access = Arc::clone(&postgres.access);
        let mut known = settings.undurable();
        if replicated {
            let failovers = &match options.failover {
                true => caveats::restarts(),
                false => vec!["move-leader"],
            };
            let asynchronous = options.replication == Replication::Asynchronous
                && settings.get("synchronous_standby_names").is_none();
            known.push(match asynchronous || settings.are_asynchronous() {
                true => caveats::asynchronous(failovers),
                false => caveats::unacknowledged(failovers),
            });
        }
        if replicated && options.standby_reads {
            known.extend(caveats::standby_reads());
        }
        Ok(serving(postgres, access, &options, SPACE, known))
    }

    fn attached(
        mut options: Options,
        servers: Servers,
        certificate: Option<ClientCertificate>,
    ) -> Result<Service, String> {
        if !options.upgrade.is_empty() {
            return Err(
                "binaries, upgrade: cannot be set for a server that is already running".to_owned(),
            );
        }
        // Fall back on PostgreSQL's standard environment variables for the user, the password and the database.
        let said = |name| std::env::var(name).ok().filter(|text| !text.is_empty());
        let login = Login {
            user: servers.login.user.or_else(|| said("PGUSER")),
            password: servers
                .login
                .password
                .or_else(|| said("PGPASSWORD").map(control::Password::new)),
            tls: servers.login.tls,
        };
        let database = match options.database.as_str() {
            "" => said("PGDATABASE").unwrap_or_default(),
            database => database.to_owned(),
        };
        let access = Access::new(servers.at.clone(), &login, certificate, &database)?;
        let access = Arc::new(access.sharing_sessions());
        let nodes: Vec<Node> = servers.at.iter().map(|at| at.node.clone()).collect();
        let settings = nodes.first().map(|node| Settings::read(&access, node));
        let unread = settings.as_ref().and_then(|it| it.as_ref().err().cloned());
        let mut settings = settings.and_then(Result::ok).unwrap_or_default();
        let unread = unread.or(settings.ask_patroni(&nodes).err());
        options.isolation = settings.isolation(options.isolation);
        let mut known = settings.caveats(nodes.len() > 1);
        if options.standby_reads {
            known.extend(caveats::standby_reads());
        }
        let others = RunningServers {
            has_version: false.into(),
            access: Arc::clone(&access),
            space: servers.space.clone(),
            copies: Copies {
                access: Arc::clone(&access),
                nodes,
                space: servers.space.clone(),
            },
        };
        let others = Attached::new(servers.at, others);
        let service = serving(others, Arc::clone(&access), &options, &servers.space, known);
        let survey = move |_, node| crate::attached::survey(Arc::clone(&access), node);
        Ok(service.surveying(survey).unaware(unread))
    }

    fn failings(_: &Options, nodes: usize) -> kit::FailurePolicy {
        // A standby that has lost its data or fallen too far behind must copy all of the primary's data again.
        kit::FailurePolicy::recovering_in(30)
            .excusing(crate::health::excuses(nodes))
            .suspecting(crate::health::leads())
    }

    fn variant(options: &Options) -> Option<String> {
        let usual = Options::default();
        let mut words = Vec::new();
        if options.isolation != usual.isolation {
            words.push(options.isolation.word());
        }
        if options.standby_reads {
            words.push("standby-reads");
        }
        if options.replication == Replication::Asynchronous {
            words.push("asynchronous");
        }
        if options.writes == Writes::ReadThenUpdate {
            words.push("read-then-update");
        }
        (!words.is_empty()).then(|| words.join("-"))
    }
}

/// Returns the workloads that the system serves, and the guarantee that it gives for each with these settings. The isolation
/// level matters only for calls with several statements, because a single statement is atomic at every level. `known` are the
/// caveats that follow from how the servers are set up.
pub(crate) fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    options: &Options,
    space: &str,
    mut known: Vec<Caveat>,
) -> Service {
    let clients = Clients {
        access,
        options: Arc::new(options.clone()),
        space: space.into(),
    };
    let service = Service::new(system)
        .keeping_apart(&[&[Registers::NAME, Snapshots::NAME]])
        .exporting(clients.access.variables())
        .connecting_within(CONNECTED)
        // These transactions always run on the primary.
        .serves_with::<Tables>(&clients)
        .promising::<Tables>(options.isolation.promise())
        .serves_with::<Registers>(&clients)
        .serves_with::<ListAppend>(&clients)
        .serves_with::<RwRegister>(&clients)
        .serves_with::<Banks>(&clients)
        .promising::<Banks>("no-overdraft")
        .serves_with::<Sets>(&clients)
        .serves_with::<Counters>(&clients)
        .serves_with::<Queues>(&clients)
        .promising::<Queues>("exactly-once")
        .serves_with::<UniqueIds>(&clients)
        .serves_with::<Snapshots>(&clients)
        .serves_with::<WriteSkew>(&clients)
        .promising::<WriteSkew>(match options.isolation {
            Isolation::Serializable => "serializable",
            Isolation::ReadCommitted | Isolation::RepeatableRead => "read-committed",
        });
    let service = match (options.standby_reads, options.isolation) {
        (false, isolation) => service
            .promising::<ListAppend>(isolation.promise())
            .promising::<RwRegister>(isolation.promise())
            .promising::<Sets>("linearizable"),
        // Standbys make commits visible in the order of the write-ahead log. The primary may make them visible in a different
        // order. So two readers may disagree on which of two commits came first, and reads from standbys are not serializable.
        (true, isolation) => {
            let level = match isolation {
                Isolation::ReadCommitted => "read-committed",
                Isolation::RepeatableRead | Isolation::Serializable => {
                    "parallel-snapshot-isolation"
                }
            };
            service
                .promising::<Registers>("monotonic-writes")
                .promising::<ListAppend>(level)
                .promising::<RwRegister>(level)
                .promising::<Sets>("eventual")
                .promising::<Counters>("eventual")
        }
    };
    if (options.writes, options.isolation) == (Writes::ReadThenUpdate, Isolation::ReadCommitted) {
        known.push(caveats::read_then_update());
    }
    known.into_iter().fold(service, Service::explaining)
}

#[cfg(test)]
mod tests {
    use kit::Product as _;

    use super::*;

    fn service(nodes: usize, options: Options) -> Service {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        Product::service(options, (1..=nodes).map(node).collect()).unwrap()
    }

    /// Returns the texts of the caveats that explain findings with this code.
    fn explaining(service: &Service, code: &str) -> String {
        let all = service.explanations().iter();
        let fitting = all.filter(|caveat| caveat.explains.iter().any(|listed| listed == code));
        fitting.map(|caveat| caveat.text.as_str()).collect()
    }

    #[test]
    fn lag_weakens_the_promise_for_counters_and_does_not_explain_a_long_fork() {
        let options = Options {
            standby_reads: true,
            ..Options::default()
        };
        let service = service(2, options);
        assert_eq!(service.promise("counter"), Some("eventual"));
        assert!(explaining(&service, "stale-read").contains("may lag"));
        let fork = explaining(&service, "long-fork");
        assert!(fork.contains("another order") && !fork.contains("may lag"));
    }

    #[test]
    fn only_a_primary_with_standbys_may_lose_what_it_showed_after_a_restart() {
        let lost = |nodes| explaining(&service(nodes, Options::default()), "lost-element");
        assert!(lost(3).contains("when a primary restarts"));
        assert_eq!(lost(1), "");
    }
}

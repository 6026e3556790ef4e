//! The entry point of `schism run postgres`.

use std::{sync::Arc, time::Duration};

use control::{Node, System};
use kit::{Attached, Login, Servers, Service};
use workloads::{
    Banks, Counters, ListAppend, Queues, Registers, RwRegister, Sets, Snapshots, UniqueIds,
    WriteSkew,
};

use crate::{
    Isolation, Options, Postgres, Replication, Writes, client::Clients, connection::Access,
    others::Others,
};

/// The time within which a client must connect. It is generous, because a server forks a process for each client, and many
/// clients connect at once when a run begins.
const CONNECTED: Duration = Duration::from_secs(5);

/// A note for reports of runs with asynchronous replication. It explains why acknowledged data may be missing after a standby
/// took over.
pub(crate) const ASYNCHRONOUS: &str = "replication is asynchronous: acknowledged writes may be lost when the primary fails, as \
                                       PostgreSQL documents";

/// The target for PostgreSQL.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    type Options = Options;
    const NAME: &'static str = "postgres";
    const ABOUT: &'static str = "PostgreSQL, alone or with standbys, over SSH; or any server that speaks its protocol: --at HOST:PORT";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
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
        (
            "binaries",
            "a directory on the nodes with the binaries of another version",
        ),
        (
            "upgrade",
            "a directory with the binaries that --faults maintenance upgrades nodes to, and downgrades them from",
        ),
        (
            "database",
            "the name of the database on a server that is already running",
        ),
    ];

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        let replicated = nodes.len() > 1;
        let postgres = Postgres::new(nodes, options.clone())?;
        let access = Arc::clone(&postgres.access);
        let service = serving(postgres, access, &options, "schism");
        Ok(match options.replication {
            Replication::Asynchronous if replicated => service.with_caveat(ASYNCHRONOUS),
            _ => service,
        })
    }

    fn attached(options: Options, servers: Servers) -> Result<Service, String> {
        if !options.binaries.is_empty() || !options.upgrade.is_empty() {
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
        let access = Arc::new(Access::new(servers.at.clone(), &login, &database)?);
        let others = Others {
            access: Arc::clone(&access),
            space: servers.space.clone(),
        };
        let others = Attached::new(servers.at, others);
        Ok(serving(others, access, &options, &servers.space))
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
/// level matters only for calls with several statements, because a single statement is atomic at every level.
pub(crate) fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    options: &Options,
    space: &str,
) -> Service {
    let clients = Clients {
        access,
        options: Arc::new(options.clone()),
        space: space.into(),
    };
    macro_rules! opens {
        ($workload:ty) => {{
            let clients = clients.clone();
            move |node| clients.clone().open::<$workload>(node)
        }};
    }
    let service = Service::new(system)
        .connecting_within(CONNECTED)
        .serves::<Registers, _, _>(opens!(Registers))
        .serves::<ListAppend, _, _>(opens!(ListAppend))
        .serves::<RwRegister, _, _>(opens!(RwRegister))
        .serves::<Banks, _, _>(opens!(Banks))
        .promising::<Banks>("no-overdraft")
        .serves::<Sets, _, _>(opens!(Sets))
        .serves::<Counters, _, _>(opens!(Counters))
        .serves::<Queues, _, _>(opens!(Queues))
        .promising::<Queues>("exactly-once")
        .serves::<UniqueIds, _, _>(opens!(UniqueIds))
        .serves::<Snapshots, _, _>(opens!(Snapshots))
        .serves::<WriteSkew, _, _>(opens!(WriteSkew))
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
                .with_caveat("reads go to standbys, which may lag behind the primary, as PostgreSQL documents")
        }
    };
    match (options.writes, options.isolation) {
        (Writes::ReadThenUpdate, Isolation::ReadCommitted) => service.with_caveat(
            "clients read, compute and write back, which is not safe at read committed: updates may be lost, as documented",
        ),
        _ => service,
    }
}

//! The entry point of `schism run mariadb`.

use std::{sync::Arc, time::Duration};

use control::{Node, Password, System};
use kit::{Attached, Login, Servers, Service};
use workloads::{
    Banks, Counters, ListAppend, Queues, Registers, RwRegister, Sets, Snapshots, UniqueIds,
    WriteSkew,
};

use crate::{
    Isolation, Mariadb, Options, Writes, client::Clients, connection::Access, options::Flush,
    others::Others,
};

/// The time within which a client must connect. It is longer than the default, because many clients connect at once when a run
/// begins.
const CONNECTED: Duration = Duration::from_secs(5);

/// The target for MariaDB.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    type Options = Options;
    const NAME: &'static str = "mariadb";
    const ABOUT: &'static str = "MariaDB, alone or as a Galera cluster, over SSH; or any server that speaks its protocol, such as MySQL: --at HOST:PORT";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "isolation",
            "the isolation level of all transactions: read-uncommitted, read-committed, repeatable-read, serializable",
        ),
        (
            "writes",
            "how to write a row that may not exist: upsert, read-then-update",
        ),
        (
            "snapshot_isolation",
            "innodb_snapshot_isolation: repeatable-read refuses to change rows that another transaction has changed since the snapshot",
        ),
        (
            "flush",
            "when a commit reaches the disk: commit, second, lazy",
        ),
        (
            "sync_wait",
            "wsrep_sync_wait: a cluster node answers only after it has applied the commits of the other nodes",
        ),
    ];

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        let cluster = nodes.len() > 1;
        let mariadb = Mariadb::new(nodes, &options);
        let access = Arc::clone(&mariadb.access);
        let service = serving(mariadb, access, &options, "schism", cluster);
        Ok(match options.flush {
            Flush::Commit => service,
            Flush::Second | Flush::Lazy => service.with_caveat(
                "commits reach the disk after they are acknowledged: those of the last second may be lost, as MariaDB documents",
            ),
        })
    }

    fn attached(options: Options, servers: Servers) -> Result<Service, String> {
        if options.flush != Flush::default() {
            return Err("flush: cannot be set for a server that is already running".to_owned());
        }
        // Fall back on the environment variables that MariaDB's own clients read.
        let said = |name| std::env::var(name).ok().filter(|text| !text.is_empty());
        let login = Login {
            user: servers.login.user.or_else(|| said("USER")),
            password: servers
                .login
                .password
                .or_else(|| said("MYSQL_PWD").map(Password::new)),
            tls: servers.login.tls,
        };
        let cluster = servers.at.len() > 1;
        let access = Arc::new(Access::new(servers.at.clone(), login));
        let others = Others {
            access: Arc::clone(&access),
            space: servers.space.clone(),
        };
        let others = Attached::new(servers.at, others);
        Ok(serving(others, access, &options, &servers.space, cluster))
    }

    fn variant(options: &Options) -> Option<String> {
        let usual = Options::default();
        let mut words = Vec::new();
        if options.isolation != usual.isolation {
            words.push(options.isolation.word());
        }
        if options.snapshot_isolation {
            words.push("snapshot");
        }
        if options.writes == Writes::ReadThenUpdate {
            words.push("read-then-update");
        }
        match options.flush {
            Flush::Commit => {}
            Flush::Second => words.push("flush-second"),
            Flush::Lazy => words.push("flush-lazy"),
        }
        (!words.is_empty()).then(|| words.join("-"))
    }
}

/// Returns the guarantee for transactions, under the name that the checkers use. The guarantee is usually the configured isolation
/// level, but a cluster guarantees at most snapshot isolation.
fn promise(options: &Options, cluster: bool) -> &'static str {
    match options.isolation {
        Isolation::Serializable if cluster => "snapshot-isolation",
        Isolation::RepeatableRead if cluster || options.snapshot_isolation => "snapshot-isolation",
        // The checkers and the `isolation` option use the same names for the isolation levels.
        isolation => isolation.word(),
    }
}

/// Returns the workloads that the system serves, and the guarantee that it gives for each with these settings. The isolation
/// level matters only for calls with several statements, because a single statement is atomic at every level.
fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    options: &Options,
    space: &str,
    cluster: bool,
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
    let level = promise(options, cluster);
    let service = Service::new(system)
        .connecting_within(CONNECTED)
        .serves::<Registers, _, _>(opens!(Registers))
        .serves::<ListAppend, _, _>(opens!(ListAppend))
        .promising::<ListAppend>(level)
        .serves::<RwRegister, _, _>(opens!(RwRegister))
        .promising::<RwRegister>(level)
        .serves::<Banks, _, _>(opens!(Banks))
        .promising::<Banks>("no-overdraft")
        .serves::<Sets, _, _>(opens!(Sets))
        .serves::<Counters, _, _>(opens!(Counters))
        .serves::<Queues, _, _>(opens!(Queues))
        .promising::<Queues>("exactly-once")
        .serves::<UniqueIds, _, _>(opens!(UniqueIds))
        .serves::<Snapshots, _, _>(opens!(Snapshots))
        .serves::<WriteSkew, _, _>(opens!(WriteSkew))
        .promising::<WriteSkew>(match level {
            "serializable" => "serializable",
            _ => "read-committed",
        });
    if cluster && !options.sync_wait {
        return service
            .promising::<Registers>("monotonic-writes")
            .promising::<Sets>("eventual")
            .promising::<Counters>("eventual")
            .with_caveat("nodes may answer before they have applied all commits, as Galera documents; to prevent this, use \
                          --set target.sync_wait=true");
    }
    service.promising::<Sets>("linearizable")
}

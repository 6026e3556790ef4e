//! The entry point of `schism run mariadb`.

use std::{sync::Arc, time::Duration};

use control::{Node, Password, System};
use kit::{Attached, Login, Servers, Service};
use workloads::{
    Banks, Counters, ListAppend, Queues, Registers, RwRegister, Sets, Snapshots, UniqueIds,
    WriteSkew,
};

use crate::{
    Isolation, Mariadb, Options, Writes,
    attached::RunningServers,
    caveats,
    client::Clients,
    connection::Access,
    options::Flush,
    replicas::Copies,
    settings::{Settings, Tidb},
};

/// The time within which a client must connect. It is longer than the default, because many clients connect at once when a run
/// begins.
const CONNECTED: Duration = Duration::from_secs(5);

/// The database of a run on servers that schism has started.
pub(crate) const SPACE: &str = "schism";

/// The target for MariaDB.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    const SAFE: &'static str = include_str!("safe.yaml");
    type Options = Options;
    const NAME: &'static str = "mariadb";
    const ABOUT: &'static str = "MariaDB, alone or as a Galera cluster, over SSH; or any server that speaks its protocol, such as MySQL: --at HOST:PORT";

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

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
            "innodb_snapshot_isolation: repeatable-read refuses to change rows that another transaction has changed since the snapshot; if not set, off, or with --at as the server has it",
        ),
        (
            "flush",
            "when a commit reaches the disk: commit, second, lazy",
        ),
        (
            "sync_wait",
            "wsrep_sync_wait: a cluster node answers only after it has applied the commits of the other nodes; if not set, off, or with --at as the server has it",
        ),
    ];

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        // The promise must be known before a server runs, so it cannot depend on the defaults of the server's version.
        let options = Options {
            no_snapshot_isolation: !options.snapshot_isolation,
            no_sync_wait: !options.sync_wait,
            ..options
        };
        let settings = Settings::of(&options, nodes.len());
        let mariadb = Mariadb::new(nodes, &options);
        let access = Arc::clone(&mariadb.access);
        Ok(serving(mariadb, access, &options, SPACE, &settings))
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
        let access = Arc::new(Access::new(servers.at.clone(), login));
        let nodes: Vec<Node> = servers.at.iter().map(|at| at.node.clone()).collect();
        let settings = Settings::read(&access, &nodes, &options);
        let lacking = [Isolation::Serializable, Isolation::ReadUncommitted];
        if settings.tidb.is_some() && lacking.contains(&options.isolation) {
            return Err(format!(
                "isolation: TiDB does not have the level {}; use --set target.isolation=repeatable-read",
                options.isolation.word()
            ));
        }
        let others = RunningServers {
            copies: Copies {
                access: Arc::clone(&access),
                nodes,
                space: servers.space.clone(),
            },
            access: Arc::clone(&access),
            space: servers.space.clone(),
        };
        let others = Attached::new(servers.at, others);
        Ok(serving(others, access, &options, &servers.space, &settings))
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
/// level, but a cluster guarantees at most snapshot isolation, and TiDB's repeatable read is not the checkers' level of that name.
fn promise(isolation: Isolation, settings: &Settings) -> &'static str {
    let refuses = settings.snapshot_isolation == Some(true);
    match isolation {
        // TiDB's documentation, "Transaction Restraints" and "Pessimistic Transaction Mode".
        Isolation::RepeatableRead if settings.tidb == Some(Tidb::Changes) => "read-committed",
        Isolation::RepeatableRead if settings.tidb == Some(Tidb::Refuses) => "snapshot-isolation",
        Isolation::Serializable if settings.cluster => "snapshot-isolation",
        Isolation::RepeatableRead if settings.cluster || refuses => "snapshot-isolation",
        // The checkers and the `isolation` option use the same names for the isolation levels.
        isolation => isolation.word(),
    }
}

/// Returns the workloads that the system serves, and the guarantee that it gives for each with these settings. A single
/// statement reads from one snapshot at every level but read uncommitted.
fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    options: &Options,
    space: &str,
    settings: &Settings,
) -> Service {
    let clients = Clients {
        access,
        options: Arc::new(options.clone()),
        space: space.into(),
    };
    let level = promise(options.isolation, settings);
    let service = Service::new(system)
        .connecting_within(CONNECTED)
        .serves_with::<Registers>(&clients)
        .serves_with::<ListAppend>(&clients)
        .promising::<ListAppend>(level)
        .serves_with::<RwRegister>(&clients)
        .promising::<RwRegister>(level)
        .serves_with::<Banks>(&clients)
        .promising::<Banks>("no-overdraft")
        .serves_with::<Sets>(&clients)
        .serves_with::<Counters>(&clients)
        .serves_with::<Queues>(&clients)
        .promising::<Queues>("exactly-once")
        .serves_with::<UniqueIds>(&clients)
        .serves_with::<Snapshots>(&clients)
        .serves_with::<WriteSkew>(&clients)
        .promising::<WriteSkew>(match level {
            "serializable" => "serializable",
            _ => "read-committed",
        });
    let lags = settings.cluster && !settings.reads_wait;
    let torn = options.isolation == Isolation::ReadUncommitted;
    let sets = if lags || torn {
        "eventual"
    } else {
        "linearizable"
    };
    let mut service = service.promising::<Sets>(sets);
    if lags {
        service = service.promising::<Counters>("eventual");
    }
    // A compare-and-set is an update, and it reads.
    if lags || settings.cluster && !settings.updates_wait {
        service = service.promising::<Registers>("monotonic-writes");
    }
    let known = caveats::all(options, settings).into_iter();
    known.fold(service, Service::explaining)
}

#[cfg(test)]
mod tests {
    use kit::Product as _;
    use workloads::Workload as _;

    use super::*;

    #[test]
    fn repeatable_read_promises_what_the_settings_make_of_it() {
        let level = |snapshot_isolation, tidb| {
            let settings = Settings {
                snapshot_isolation: Some(snapshot_isolation),
                tidb,
                ..Settings::of(&Options::default(), 1)
            };
            promise(Isolation::RepeatableRead, &settings)
        };
        assert_eq!(level(false, None), "repeatable-read");
        assert_eq!(level(true, None), "snapshot-isolation");
        assert_eq!(level(false, Some(Tidb::Refuses)), "snapshot-isolation");
        assert_eq!(level(false, Some(Tidb::Changes)), "read-committed");
    }

    #[test]
    fn a_single_statement_is_not_atomic_at_read_uncommitted() {
        let at = |isolation| {
            let options = Options {
                isolation,
                ..Options::default()
            };
            let service = Product::service(options, vec![Node::new("n1", "10.77.0.1")]).unwrap();
            let mut explained = service.explanations().iter().flat_map(|c| &c.explains);
            let wrong_total = explained.any(|code| code == "wrong-total");
            (service.promise(Sets::NAME), wrong_total)
        };
        assert_eq!(at(Isolation::ReadUncommitted), (Some("eventual"), true));
        assert_eq!(at(Isolation::ReadCommitted), (Some("linearizable"), false));
    }
}

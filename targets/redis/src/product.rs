//! The entry point of `schism run redis`: declares the target's options, its workloads, and the guarantee for each workload.

use std::sync::Arc;

use control::{Node, Password, System};
use kit::{Attached, Login, Servers, Service, Via};
use workloads::{
    Banks, Counters, ListAppend, Locks, Logs, Queues, Registers, RwRegister, Sets, UniqueIds,
};

use crate::{
    Flush, Options, Redis, Topology,
    client::Clients,
    connection::{Access, Guide},
    others::Others,
    redlock::Redlock,
};

/// The target for Redis.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    type Options = Options;
    const NAME: &'static str = "redis";
    const ABOUT: &'static str = "Redis, alone, with replicas and Sentinel or as a Redis Cluster, over SSH; or any server that speaks its protocol: --at HOST:PORT";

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
    ];

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        let replicas = match nodes.len() {
            0 => 0,
            servers => options.topology.replicas(servers)?,
        };
        if usize::from(options.wait.max(options.min_replicas)) > replicas && !nodes.is_empty() {
            return Err(format!(
                "wait, min_replicas: cannot exceed the number of replicas of each primary ({replicas})"
            ));
        }
        let redis = Redis::new(nodes.clone(), &options, replicas);
        let access = Arc::clone(&redis.access);
        let service = serving(redis, access, &options, "schism", nodes);
        let service = match options.flush {
            Flush::Commit => service,
            Flush::Second | Flush::Lazy => service.with_caveat(
                "changes reach the disk after they are acknowledged, if at all: the last ones may be lost, as Redis documents",
            ),
        };
        Ok(match replicas {
            0 => service,
            _ => service.with_caveat(
                "replication is asynchronous: acknowledged writes may be lost when the primary fails, as Redis documents",
            ),
        })
    }

    fn attached(options: Options, servers: Servers) -> Result<Service, String> {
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
        let access = Arc::new(Access::new(servers.at.clone(), login, guide));
        let others = Others {
            access: Arc::clone(&access),
            space: servers.space.clone(),
        };
        let nodes = servers.at.iter().map(|server| server.node.clone());
        let nodes = nodes.collect();
        let others = Attached::new(servers.at, others);
        Ok(serving(others, access, &options, &servers.space, nodes))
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
    let clients = Clients {
        access,
        options: Arc::new(options.clone()),
        space: space.into(),
    };
    if options.topology == Topology::Redlock {
        let open = move |_| {
            let redlock = Redlock::new(clients.clone(), &nodes);
            async { Ok(Via(redlock)) }
        };
        return Service::new(system)
            .serves::<Locks, _, _>(open)
            .promising::<Locks>("fenced");
    }
    macro_rules! opens {
        ($workload:ty) => {{
            let clients = clients.clone();
            move |node| clients.clone().open::<$workload>(node)
        }};
    }
    Service::new(system)
        .serves::<Registers, _, _>(opens!(Registers))
        .serves::<ListAppend, _, _>(opens!(ListAppend))
        .serves::<RwRegister, _, _>(opens!(RwRegister))
        .serves::<Banks, _, _>(opens!(Banks))
        .promising::<Banks>("no-overdraft")
        .serves::<Sets, _, _>(opens!(Sets))
        .promising::<Sets>("linearizable")
        .serves::<Counters, _, _>(opens!(Counters))
        .serves::<Queues, _, _>(opens!(Queues))
        .serves::<Logs, _, _>(opens!(Logs))
        .serves::<Locks, _, _>(opens!(Locks))
        .promising::<Locks>("fenced")
        .serves::<UniqueIds, _, _>(opens!(UniqueIds))
}

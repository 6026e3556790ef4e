//! The entry point of `schism run zookeeper`.

use std::sync::Arc;

use control::{Node, System};
use kit::{Attached, Servers, Service};
use serde::{Deserialize, Serialize};
use workloads::{Counters, Elections, Locks, Queues, Registers, Sets, UniqueIds};

use crate::{Zookeeper, client::Clients, connection::Access, others::Others};

/// The target for ZooKeeper.
#[derive(Debug)]
pub struct Product;

/// The settings of a run against ZooKeeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// Whether the client calls `sync` before each read, so that the server first catches up with the leader.
    pub sync: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self { sync: true }
    }
}

impl kit::Product for Product {
    type Options = Options;
    const NAME: &'static str = "zookeeper";
    const ABOUT: &'static str =
        "ZooKeeper from Debian's package, over SSH; or any server: --at HOST:PORT";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[(
        "sync",
        "whether a server catches up with the leader before it answers a read",
    )];

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        let ensemble = Zookeeper::new(nodes);
        let access = Arc::clone(&ensemble.access);
        Ok(serving(ensemble, access, options, "schism"))
    }

    fn attached(options: Options, servers: Servers) -> Result<Service, String> {
        if servers.login.user.is_none() && servers.login.password.is_some() {
            return Err(
                "password: ZooKeeper accepts a password only together with a user".to_owned(),
            );
        }
        let access = Arc::new(Access::new(servers.at.clone(), servers.login));
        let others = Others {
            access: Arc::clone(&access),
            space: servers.space.clone(),
        };
        let others = Attached::new(servers.at, others);
        Ok(serving(others, access, options, &servers.space))
    }

    fn variant(options: &Options) -> Option<String> {
        (!options.sync).then(|| "no-sync".to_owned())
    }
}

/// Returns the workloads that the system serves, and the guarantee that it gives for each. `space` is the name under which the
/// clients store all data of the run.
fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    options: Options,
    space: &str,
) -> Service {
    let clients = Clients {
        access,
        sync: options.sync,
        space: space.into(),
    };
    macro_rules! opens {
        ($workload:ty) => {{
            let clients = clients.clone();
            move |node| clients.clone().open::<$workload>(node)
        }};
    }
    let service = Service::new(system)
        .serves::<Registers, _, _>(opens!(Registers))
        .serves::<Sets, _, _>(opens!(Sets))
        .serves::<Counters, _, _>(opens!(Counters))
        .serves::<Queues, _, _>(opens!(Queues))
        .promising::<Queues>("exactly-once")
        .serves::<Locks, _, _>(opens!(Locks))
        // After a pause, a client may believe that it still has a lock although its session has ended. The fencing tokens keep
        // such a client from writing.
        .promising::<Locks>("fenced")
        .serves::<Elections, _, _>(opens!(Elections))
        .serves::<UniqueIds, _, _>(opens!(UniqueIds));
    // ZooKeeper Programmer's Guide, "Consistency Guarantees": writes are linearizable. Reads see the writes in order, but may be
    // stale.
    match options.sync {
        true => service.promising::<Sets>("linearizable"),
        false => service
            .promising::<Registers>("sequential-keys")
            .promising::<Sets>("eventual")
            .with_caveat(
                "each server answers reads locally, so they may be stale, as ZooKeeper documents",
            ),
    }
}

//! The entry point of `schism run nats`.

use std::sync::Arc;

use control::{Node, Password, System};
use kit::{Attached, Login, Servers, Service};
use workloads::{Logs, Queues, Registers, Sets, UniqueIds};

use crate::{
    Nats, Options, attached::RunningServers, caveats, client::Clients, connection::Access,
    health::SPACE,
};

/// The target `nats`.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    const SAFE: &'static str = include_str!("safe.yaml");
    type Options = Options;
    const NAME: &'static str = "nats";
    const ABOUT: &'static str = "NATS with JetStream, alone or as a cluster, over SSH; or servers that are already running: --at HOST:PORT";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "sync_interval",
            "when a message reaches the disk: always (before it is acknowledged), or a duration; the default is `always` if the server supports it",
        ),
        (
            "replicas",
            "replicas of each stream; 0 for one on each server, up to five",
        ),
        (
            "binaries",
            "the directory with another version of nats-server",
        ),
    ];

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        options.check(nodes.len())?;
        let replicas = options.replicas_on(nodes.len());
        let nats = Nats::new(nodes, &options);
        let access = Arc::clone(&nats.access);
        let service = serving(nats, access, replicas, SPACE);
        let caveats = caveats::all(Some(&options.sync_interval), replicas);
        Ok(caveats.into_iter().fold(service, Service::explaining))
    }

    fn attached(options: Options, servers: Servers) -> Result<Service, String> {
        if !options.sync_interval.is_empty() || !options.binaries.is_empty() {
            return Err(
                "sync_interval, binaries: cannot be set for a server that is already running"
                    .to_owned(),
            );
        }
        // The environment variables below are the same ones that NATS's own client reads.
        let said = |name| std::env::var(name).ok().filter(|text| !text.is_empty());
        let Login {
            user,
            password,
            tls,
        } = servers.login;
        let login = Login {
            user: user.or_else(|| said("NATS_USER")),
            password: password.or_else(|| said("NATS_PASSWORD").map(Password::new)),
            tls,
        };
        let replicas = options.replicas_on(servers.at.len());
        let access = Arc::new(Access::new(servers.at.clone(), login));
        let others = RunningServers {
            access: Arc::clone(&access),
            space: servers.space.clone(),
        };
        let others = Attached::new(servers.at, others);
        let service = serving(others, access, replicas, &servers.space);
        let caveats = caveats::all(None, replicas);
        Ok(caveats.into_iter().fold(service, Service::explaining))
    }

    fn variant(options: &Options) -> Option<String> {
        let interval = &options.sync_interval;
        let lazy = !interval.is_empty() && interval != "always";
        lazy.then(|| format!("sync-{interval}"))
    }
}

/// Returns the workloads that the system serves, and the guarantee that it gives for each.
fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    replicas: usize,
    space: &str,
) -> Service {
    let clients = Clients {
        access,
        replicas,
        space: space.into(),
    };
    let service = Service::new(system)
        .serves_with::<Registers>(&clients)
        .serves_with::<Logs>(&clients)
        .serves_with::<Queues>(&clients)
        .serves_with::<Sets>(&clients)
        .serves_with::<UniqueIds>(&clients);
    match replicas {
        1 => service.promising::<Sets>("linearizable"),
        // Reads may be stale: a leader answers them without asking the other servers, and may not know yet that it was replaced.
        _ => service.promising::<Registers>("sequential-keys"),
    }
}

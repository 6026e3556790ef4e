//! The entry point of `schism run zookeeper`.

use std::{sync::Arc, time::Duration};

use control::{Node, System};
use kit::{Attached, Attaching, ClientCertificate, Padding, Release, Servers, Service, Software};
use serde::{Deserialize, Serialize};
use workloads::{Counters, Elections, Locks, Queues, Registers, Sets, UniqueIds};

use crate::{
    Zookeeper, attached::RunningServers, caveats, client::Clients, connection::Access,
    release::SOFTWARE, system::SPACE,
};

/// The time within which a server that other people run must report its status.
const ANSWER: Duration = Duration::from_secs(2);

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
    const SAFE: &'static str = include_str!("safe.yaml");
    const TIMERS: Option<kit::Timers> = Some(
        kit::Timers::settings(8, &[("tickTime", "1000")])
            .by_makers(50, &[("tickTime", "2000"), ("syncLimit", "5")]),
    );
    type Options = Options;
    const NAME: &'static str = "zookeeper";
    const ABOUT: &'static str =
        "ZooKeeper from Debian's package or Maven, over SSH; or any server: --at HOST:PORT";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[(
        "sync",
        "whether a server catches up with the leader before it answers a read",
    )];

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const ATTACHES: bool = true;

    const ATTACHING: Attaching = Attaching {
        schemes: &[("zk", None), ("zookeeper", None)],
        ports: Some([crate::CLIENT_PORT, 2281]),
        tls: true,
        certificate: true,
        password: true,
        ..Attaching::PLAIN
    };

    const SOFTWARE: Option<&'static Software> = Some(&SOFTWARE);

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Self::deployed(options, Release::usual(&SOFTWARE), nodes)
    }

    fn deployed(options: Options, release: Release, nodes: Vec<Node>) -> Result<Service, String> {
        let standalone = nodes.len() == 1;
        let padding = release.padding();
        let ensemble = Zookeeper::new(nodes, release);
        let (access, syncs) = (Arc::clone(&ensemble.access), ensemble.syncs());
        let service = serving(ensemble, access, (options, padding), SPACE, standalone);
        Ok(match syncs {
            true => service,
            false => service.explaining(caveats::of_unsynced()),
        })
    }

    fn attached(
        options: Options,
        servers: Servers,
        certificate: Option<ClientCertificate>,
    ) -> Result<Service, String> {
        if servers.login.user.is_none() && servers.login.password.is_some() {
            return Err(
                "password: ZooKeeper accepts a password only together with a user".to_owned(),
            );
        }
        let access = Arc::new(Access::new(servers.at.clone(), servers.login, certificate)?);
        let nodes = servers.at.iter().map(|server| server.node.clone());
        let nodes: Vec<Node> = nodes.collect();
        // A server that does not say otherwise may belong to an ensemble.
        let said = kit::ask_all(&nodes, ANSWER, async |node: &Node| {
            access.status(node).await
        });
        let standalone = matches!(&said[..], [(_, Ok(status))] if status.standalone);
        let others = RunningServers {
            access: Arc::clone(&access),
            nodes,
            space: servers.space.clone(),
        };
        let others = Attached::new(servers.at, others);
        Ok(serving(
            others,
            access,
            (options, Padding::default()),
            &servers.space,
            standalone,
        )
        .unaware(kit::first_failure(&said).filter(|_| said.len() == 1)))
    }

    fn failings(_: &Options, nodes: usize) -> kit::FailurePolicy {
        // A server that was cut off needs time to notice that it has lost its leader, and more time to find the new leader. If that
        // leader fails to gather its followers, they wait for ten seconds (`initLimit`) before they elect another.
        kit::FailurePolicy::recovering_in(if nodes > 1 { 20 } else { 10 })
            .excusing(caveats::excuses())
            .suspecting(caveats::leads())
    }

    fn variant(options: &Options) -> Option<String> {
        (!options.sync).then(|| "no-sync".to_owned())
    }
}

/// Returns the workloads that the system serves, and the guarantee that it gives for each. `space` is the name under which the
/// clients store all data of the run. `standalone` says that there is only one server.
fn serving(
    system: impl System + 'static,
    access: Arc<Access>,
    (options, padding): (Options, Padding),
    space: &str,
    standalone: bool,
) -> Service {
    let clients = Clients {
        access,
        sync: options.sync,
        space: space.into(),
        padding,
    };
    let service = Service::new(system)
        .keeping_apart(&[])
        .serves_with::<Registers>(&clients)
        .serves_with::<Sets>(&clients)
        .serves_with::<Counters>(&clients)
        .serves_with::<Queues>(&clients)
        .promising::<Queues>("exactly-once")
        .serves_with::<Locks>(&clients)
        // After a pause, a client may believe that it still has a lock although its session has ended. The fencing tokens keep
        // such a client from writing.
        .promising::<Locks>("fenced")
        .serves_with::<Elections>(&clients)
        .serves_with::<UniqueIds>(&clients);
    // ZooKeeper Programmer's Guide, "Consistency Guarantees": writes are linearizable. Reads see the writes in order, but may be
    // stale.
    let service = match options.sync || standalone {
        true => service.promising::<Sets>("linearizable"),
        false => service
            .promising::<Registers>("sequential-keys")
            .promising::<Sets>("eventual")
            .promising::<Counters>("eventual"),
    };
    match standalone {
        true => service,
        false => service.explaining(caveats::of_reads(options.sync)),
    }
}

#[cfg(test)]
mod tests {
    use kit::Product as _;
    use workloads::Workload as _;

    use super::*;

    fn service(sync: bool, servers: u8) -> Service {
        let nodes = (1..=servers).map(|n| Node::new(format!("n{n}"), format!("10.77.0.{n}")));
        Product::service(Options { sync }, nodes.collect()).expect("valid options")
    }

    #[test]
    fn counters_may_be_stale_only_in_an_ensemble_without_sync() {
        assert_eq!(service(false, 3).promise(Counters::NAME), Some("eventual"));
        assert_eq!(service(true, 3).promise(Counters::NAME), None);
        assert_eq!(service(false, 1).promise(Counters::NAME), None);
    }

    #[test]
    fn a_stale_read_after_sync_needs_a_replaced_leader() {
        let ensemble = service(true, 3);
        let caveat = &ensemble.explanations()[0];
        let after = &caveat.after;
        let has = |kind| after.iter().any(|it| it.split(' ').next() == Some(kind));
        assert!(has("pause") && has("membership"), "{after:?}");
        assert!(!has("kill") && !has("maintenance"), "{after:?}");
        let explains = |code| caveat.explains.iter().any(|it| it == code);
        assert!(explains("stale-read") && !explains("lost-element") && !explains("diverged"));
        assert_eq!(service(true, 1).explanations(), []);
    }
}

//! The entry point of `schism run etcd`.

use std::sync::Arc;

use control::{Node, System};
use kit::{
    Attached, Attaching, Caveat, ClientCertificate, Release, Servers, Service, Software,
    caveat::STALENESS,
};
use serde::{Deserialize, Serialize};
use workloads::{
    Elections, ListAppend, Locks, Registers, Revisions, RwRegister, Sets, Tables, Watches,
};

use crate::{
    CLIENT_PORT, Etcd,
    access::Access,
    attached::RunningServers,
    client::Clients,
    security::Security,
    software::{self, ETCD},
    watch::Watching,
};

/// The target for etcd.
#[derive(Debug)]
pub struct Product;

/// The settings of the clients and of the members.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    /// Whether reads may come from a member's own state, which may be stale.
    pub serializable: bool,
    /// The number of raft entries after which a member takes a snapshot. `None` leaves etcd's default.
    pub snapshot_count: Option<u64>,
    /// Whether watchers ask for progress. By default, they ask only versions of etcd whose answers have no known bug.
    pub progress: Option<bool>,
    /// Whether the workloads `watch` and `revisions` compact etcd's history. By default, they compact only members that schism has started.
    pub compact: Option<bool>,
}

impl kit::Product for Product {
    const SAFE: &'static str = include_str!("safe.yaml");
    const TIMERS: Option<kit::Timers> = Some(
        kit::Timers::settings(
            4,
            &[("heartbeat-interval", "50"), ("election-timeout", "500")],
        )
        .by_makers(
            30,
            &[("heartbeat-interval", "100"), ("election-timeout", "1000")],
        ),
    );
    type Options = Options;
    const NAME: &'static str = "etcd";
    const ABOUT: &'static str =
        "etcd in any release from 3.4 on, over SSH; or any members: --at HOST:PORT, --compose FILE";

    const ERROR_CLASSES: &'static [kit::ErrorClass] = crate::errors::CLASSES;

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "serializable",
            "whether reads come from a member's own state, which may be stale",
        ),
        (
            "snapshot_count",
            "raft entries between two snapshots; a low number makes members that lag load a snapshot",
        ),
        (
            "progress",
            "whether watchers ask for progress; by default only from etcd 3.4.31 and 3.5.13 on",
        ),
        (
            "compact",
            "whether the workloads watch and revisions compact; by default only members that schism starts",
        ),
    ];

    const ATTACHES: bool = true;

    const ATTACHING: Attaching = Attaching {
        schemes: &[("http", Some(false)), ("https", Some(true))],
        ports: Some([CLIENT_PORT; 2]),
        tls: true,
        certificate: true,
        password: true,
        ..Attaching::PLAIN
    };

    const SOFTWARE: Option<&'static Software> = Some(&ETCD);

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Self::deployed(options, Release::usual(&ETCD), nodes)
    }

    fn deployed(options: Options, release: Release, nodes: Vec<Node>) -> Result<Service, String> {
        if options.snapshot_count == Some(0) {
            return Err("snapshot_count: it must be at least 1".to_owned());
        }
        let mut etcd = Etcd::new(nodes);
        etcd.snapshot_count = options.snapshot_count;
        let caveats = software::caveats(&release);
        let mut access = Access::default();
        access.padding = release.padding();
        etcd.release = release;
        let compact = options.compact.or(Some(true));
        // Nobody else writes to members that schism has started.
        let service =
            serving(etcd, access, Options { compact, ..options }).promising::<Revisions>("gapless");
        Ok(caveats.into_iter().fold(service, Service::explaining))
    }

    fn attached(
        options: Options,
        servers: Servers,
        certificate: Option<ClientCertificate>,
    ) -> Result<Service, String> {
        let Servers { at, login, space } = servers;
        if options.snapshot_count.is_some() {
            return Err(
                "snapshot_count: schism can set this only for members that it starts".to_owned(),
            );
        }
        let access = Access::new(at.clone(), &space, Security::new(login, certificate)?);
        let others = RunningServers {
            has_version: false.into(),
            access: access.clone(),
            nodes: at.iter().map(|server| server.node.clone()).collect(),
        };
        Ok(serving(Attached::new(at, others), access.clone(), options)
            .surveying(move |workload, node| crate::survey::ask(access.clone(), workload, node)))
    }

    fn failings(_: &Options, _: usize) -> kit::FailurePolicy {
        // A member that has started announces itself to the cluster before it serves. If it finds no leader, it tries again
        // after five seconds plus two election timeouts.
        kit::FailurePolicy::recovering_in(10).suspecting([crate::system::LEADS])
    }

    fn variant(options: &Options) -> Option<String> {
        options.serializable.then(|| "serializable".to_owned())
    }
}

/// Returns a service that lists the workloads that etcd serves, and the guarantees that etcd gives for them.
fn serving(system: impl System + 'static, mut access: Access, options: Options) -> Service {
    let serializable = options.serializable;
    access.watching = Watching {
        progress: options.progress,
        compactor: (options.compact == Some(true)).then(Arc::default),
        ..Watching::default()
    };
    let clients = Clients {
        access,
        serializable,
    };
    let service = Service::new(system)
        .keeping_apart(&[])
        .serves_with::<Registers>(&clients)
        .serves_with::<ListAppend>(&clients)
        .serves_with::<RwRegister>(&clients)
        .serves_with::<Sets>(&clients)
        .serves_with::<Locks>(&clients)
        .serves_with::<Elections>(&clients)
        .serves_with::<Watches>(&clients)
        .serves_with::<Tables>(&clients)
        .serves_with::<Revisions>(&clients)
        // After a pause, a client may believe that it still holds a lock, although its lease has expired. Fencing tokens keep
        // that client from writing.
        .promising::<Locks>("fenced");
    // etcd documentation, "API guarantees": transactions are strictly serializable. Everything except watches is linearizable,
    // unless a read asks for a weaker guarantee.
    match serializable {
        false => service
            .promising::<ListAppend>("strict-serializable")
            .promising::<RwRegister>("strict-serializable")
            .promising::<Tables>("strict-serializable")
            .promising::<Sets>("linearizable"),
        true => service
            .promising::<ListAppend>("serializable")
            .promising::<RwRegister>("serializable")
            .promising::<Sets>("eventual")
            .explaining(
                Caveat::new("reads are serializable, which etcd documents as possibly stale")
                    .explains(STALENESS),
            ),
    }
}

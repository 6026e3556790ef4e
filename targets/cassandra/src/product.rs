//! The entry point of `schism run cassandra`.

use std::sync::Arc;

use control::{Node, System};
use kit::{Attached, Servers, Service};
use workloads::{Counters, Registers, Sets};

use crate::{
    Cassandra, CommitlogSync, Consistency, Options, PaxosVariant, client::Clients,
    connection::Access, others::Others, registers::Plain, system::SPACE,
};

/// The time within which a client must connect. It is generous, because a server that has just started is slow.
const CONNECTS: std::time::Duration = std::time::Duration::from_secs(3);

/// The target `cassandra`.
#[derive(Debug)]
pub struct Product;

impl kit::Product for Product {
    type Options = Options;
    const NAME: &'static str = "cassandra";
    const ABOUT: &'static str =
        "Apache Cassandra, a cluster over SSH; or servers that are already running: --at HOST:PORT";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "consistency",
            "serial (lightweight transactions), or plain reads and writes at this level: all, quorum, local-quorum, one",
        ),
        (
            "commitlog_sync",
            "when a write reaches the disk: batch (before it is acknowledged), periodic (up to 10 s later)",
        ),
        (
            "paxos_variant",
            "how replicas agree: v2, v1, v1_without_linearizable_reads_or_rejected_writes",
        ),
        (
            "binaries",
            "the directory with another version's jars; if unset, Maven fetches Cassandra",
        ),
    ];

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        let cassandra = Cassandra::new(nodes, &options);
        let clients = Clients {
            access: Arc::clone(&cassandra.access),
            consistency: options.consistency,
            paxos: options.paxos_variant,
            space: SPACE.into(),
        };
        let service = serving(cassandra, clients);
        Ok(match options.commitlog_sync {
            CommitlogSync::Batch => service,
            CommitlogSync::Periodic => service.with_caveat(
                "commitlog_sync is periodic: writes reach the disk up to 10 s after they are acknowledged, and are lost if all \
                 replicas lose power before then, as Cassandra documents",
            ),
        })
    }

    fn attached(options: Options, servers: Servers) -> Result<Service, String> {
        let usual = Options {
            consistency: options.consistency,
            ..Options::default()
        };
        if options != usual {
            return Err(
                "commitlog_sync, paxos_variant, binaries: cannot be set for servers that are already running"
                    .to_owned(),
            );
        }
        let access = Arc::new(Access::new(servers.at.clone(), servers.login));
        let others = Others {
            access: Arc::clone(&access),
            space: servers.space.clone(),
        };
        let clients = Clients {
            access,
            consistency: options.consistency,
            // The Paxos variant of these servers is unknown. `V1` is the safe assumption, because it makes the client treat fewer
            // errors as proof that a write had no effect.
            paxos: PaxosVariant::V1,
            space: servers.space.into(),
        };
        Ok(serving(Attached::new(servers.at, others), clients))
    }

    fn variant(options: &Options) -> Option<String> {
        let mut words = Vec::new();
        match options.consistency {
            Consistency::Serial => {}
            Consistency::All => words.push("all"),
            Consistency::Quorum => words.push("quorum"),
            Consistency::LocalQuorum => words.push("local-quorum"),
            Consistency::One => words.push("one"),
        }
        if options.commitlog_sync == CommitlogSync::Periodic {
            words.push("periodic");
        }
        if options.paxos_variant == PaxosVariant::V1WithoutLinearizableReadsOrRejectedWrites {
            words.push("old-paxos");
        }
        (!words.is_empty()).then(|| words.join("-"))
    }
}

/// Returns the workloads that the system serves, and the guarantee that it gives for each.
fn serving(system: impl System + 'static, clients: Clients) -> Service {
    let (consistency, paxos) = (clients.consistency, clients.paxos);
    let open = move |node| clients.clone().open(node);
    let plain = {
        let open = open.clone();
        move |node| {
            let client = open(node);
            async move { client.await.map(Plain) }
        }
    };
    let service = Service::new(system)
        .connecting_within(CONNECTS)
        .serves::<Sets, _, _>(open.clone())
        .serves::<Counters, _, _>(open.clone());
    match consistency {
        Consistency::Serial => {
            let service = service.serves::<Registers, _, _>(open);
            match paxos {
                PaxosVariant::V1 | PaxosVariant::V2 => service.promising::<Sets>("linearizable"),
                PaxosVariant::V1WithoutLinearizableReadsOrRejectedWrites => service
                    .promising::<Registers>("monotonic-writes")
                    .with_caveat("this paxos_variant is not linearizable, as its name says"),
            }
        }
        // A read asks several replicas at slightly different moments. If elements are added to a set meanwhile, the read may
        // return a new element but miss an earlier one. So sets are not linearizable.
        Consistency::All | Consistency::Quorum | Consistency::LocalQuorum => service
            .serves::<Registers, _, _>(plain)
            .with_caveat(
                "Cassandra orders plain writes by the clocks of the nodes: if the clocks differ, an older value may win",
            ),
        Consistency::One => service
            .serves::<Registers, _, _>(plain)
            .promising::<Registers>("monotonic-writes")
            .promising::<Counters>("eventual")
            .with_caveat("consistency is one: reads may be stale, as Cassandra documents"),
    }
}

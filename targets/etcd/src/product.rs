//! The entry point of `schism run etcd`.

use control::{Node, System};
use kit::{Attached, Servers, Service, Tls};
use serde::{Deserialize, Serialize};
use workloads::{Elections, ListAppend, Locks, Registers, RwRegister, Sets, Watches};

use crate::{Etcd, EtcdClient, access::Access, others::Others};

/// The target for etcd.
#[derive(Debug)]
pub struct Product;

/// The settings of the clients.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    /// Whether reads may come from a member's own state, which may be stale.
    pub serializable: bool,
}

impl kit::Product for Product {
    type Options = Options;
    const NAME: &'static str = "etcd";
    const ABOUT: &'static str =
        "etcd from Debian's package, over SSH; or any members: --at HOST:PORT, --compose FILE";

    const OPTIONS: &'static [(&'static str, &'static str)] = &[(
        "serializable",
        "whether reads come from a member's own state, which may be stale",
    )];

    const ATTACHES: bool = true;

    fn service(options: Options, nodes: Vec<Node>) -> Result<Service, String> {
        Ok(serving(Etcd::new(nodes), Access::default(), options))
    }

    fn attached(options: Options, servers: Servers) -> Result<Service, String> {
        let Servers { at, login, space } = servers;
        if login.user.is_some() || login.password.is_some() {
            return Err("user: schism cannot log in to etcd".to_owned());
        }
        if login.tls != Tls::Off {
            return Err(
                "tls: schism supports only unencrypted connections to etcd: --set target.tls=off"
                    .to_owned(),
            );
        }
        let access = Access::new(at.clone(), &space);
        let others = Others {
            access: access.clone(),
            nodes: at.iter().map(|server| server.node.clone()).collect(),
        };
        Ok(serving(Attached::new(at, others), access, options))
    }

    fn variant(options: &Options) -> Option<String> {
        options.serializable.then(|| "serializable".to_owned())
    }
}

/// Returns a service that lists the workloads that etcd serves, and the guarantees that etcd gives for them.
fn serving(
    system: impl System + 'static,
    access: Access,
    Options { serializable }: Options,
) -> Service {
    macro_rules! opens {
        ($workload:ty) => {{
            let access = access.clone();
            move |node| EtcdClient::open::<$workload>(access.clone(), serializable, node)
        }};
    }
    let service = Service::new(system)
        .serves::<Registers, _, _>(opens!(Registers))
        .serves::<ListAppend, _, _>(opens!(ListAppend))
        .serves::<RwRegister, _, _>(opens!(RwRegister))
        .serves::<Sets, _, _>(opens!(Sets))
        .serves::<Locks, _, _>(opens!(Locks))
        .serves::<Elections, _, _>(opens!(Elections))
        .serves::<Watches, _, _>(opens!(Watches))
        // After a pause, a client may believe that it still holds a lock, although its lease has expired. Fencing tokens keep
        // that client from writing.
        .promising::<Locks>("fenced");
    // etcd documentation, "API guarantees": transactions are strictly serializable. Everything except watches is linearizable,
    // unless a read asks for a weaker guarantee.
    match serializable {
        false => service
            .promising::<ListAppend>("strict-serializable")
            .promising::<RwRegister>("strict-serializable")
            .promising::<Sets>("linearizable"),
        true => service
            .promising::<ListAppend>("serializable")
            .promising::<RwRegister>("serializable")
            .promising::<Sets>("eventual")
            .with_caveat("reads are serializable, which etcd documents as possibly stale"),
    }
}

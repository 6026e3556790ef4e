//! schism with one more target, `memory`: a store inside the process, which answers as fast as the clients can ask. With it, a run
//! makes the calls of a whole night in minutes. `benches/night/measure` measures such runs.

mod store;

use std::{io::Write as _, process::ExitCode, sync::Arc};

use parking_lot::Mutex;
use schism::{
    history::{Outcome, Reason},
    kit::{
        self, Attached, Client, ConnectError, ExternalServers, Node, Servers, Service,
        WorkloadClient,
    },
    workloads::{Banks, ListAppend, Logs, Queues, Registers, Sets, Workload},
};
use serde::{Deserialize, Serialize};

use crate::store::{Serves, Store};

#[path = "../../src/memory.rs"]
mod allocator;

#[global_allocator]
static MEMORY: allocator::LargePages = allocator::LargePages;

/// One call in this many loses its answer.
const LOST: u64 = 50_000;

fn main() -> ExitCode {
    schism::Registry::default().target::<Memory>().main()
}

struct Memory;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    mistake_at: u64,
}

impl kit::Product for Memory {
    type Options = Options;

    const NAME: &'static str = "memory";
    const ABOUT: &'static str =
        "a store in the memory of schism itself; the addresses of --at only name its nodes";
    const OPTIONS: &'static [(&'static str, &'static str)] = &[(
        "mistake_at",
        "the number of the operation at which the store spoils its oldest data; 0 for never",
    )];

    const ATTACHES: bool = true;

    fn service(_: Options, _: Vec<Node>) -> Result<Service, String> {
        Err("use --at".to_owned())
    }

    fn attached(
        options: Options,
        servers: Servers,
        _: Option<schism::kit::ClientCertificate>,
    ) -> Result<Service, String> {
        let store = Arc::new(Mutex::new(Store::default()));
        let connect = move |_: Node| {
            let session = Session {
                store: Arc::clone(&store),
                mistake_at: options.mistake_at,
                positions: Vec::new(),
            };
            async { Ok(session) }
        };
        Ok(Service::new(Attached::new(servers.at, Self))
            .serves::<Registers, _, _>(connect.clone())
            .serves::<ListAppend, _, _>(connect.clone())
            .promising::<ListAppend>("strict-serializable")
            .serves::<Sets, _, _>(connect.clone())
            .promising::<Sets>("linearizable")
            .serves::<Banks, _, _>(connect.clone())
            .promising::<Banks>("constant-total")
            .serves::<Queues, _, _>(connect.clone())
            .promising::<Queues>("exactly-once")
            .serves::<Logs, _, _>(connect))
    }
}

struct Session {
    store: Arc<Mutex<Store>>,
    mistake_at: u64,
    /// The offsets from which this client polls the logs. Empty if it reads with the group.
    positions: Vec<usize>,
}

impl<O: Serves> Client<O> for Session {
    async fn invoke(&mut self, call: &O::Call) -> Outcome<O::Return> {
        let mut store = self.store.lock();
        store.calls += 1;
        if store.calls == self.mistake_at {
            let _ = writeln!(std::io::stderr(), "the store spoils its data");
            store.spoil();
        }
        let outcome = O::serve(&mut store, &mut self.positions, call);
        match store.calls.is_multiple_of(LOST) && O::may_lose(call) {
            true => Outcome::Info(Reason::new("timeout")),
            false => outcome,
        }
    }
}

impl<W: Workload<Op: Serves>> WorkloadClient<W> for Session {}

impl ExternalServers for Memory {
    const NAME: &'static str = "memory";

    async fn version(&self, _: &Node) -> Result<String, ConnectError> {
        Ok(env!("CARGO_PKG_VERSION").to_owned())
    }

    async fn remove(&self, _: &Node) -> Result<(), String> {
        Ok(())
    }

    fn leftovers(&self) -> String {
        String::new()
    }
}

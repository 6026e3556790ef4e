//! The test bench for checking adapters. An adapter tells schism how to call a database. The bench provides fresh keys, and
//! workers that call the adapter in the same way as a real run does.

use std::{
    io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use control::Node;
use history::{
    Key, Outcome, Reason, RegisterCall, RegisterOp, RegisterReturn,
    ops::{Anything, AnythingCall, AnythingReturn},
};
use kit::{Client, Lacks};
use serde_json::Value;
use tokio::time::timeout;

use super::proxy::Proxy;
use crate::{
    AdapterClient, AdapterFile, AdapterTarget, Address, json_workload::JsonWorkload,
    stdio::REGISTER,
};

/// The environment in which an adapter is checked.
pub(super) struct Bench {
    pub(super) file: Arc<AdapterFile>,
    pub(super) at: Address,
    pub(super) deadline: Duration,
    pub(super) complaints: PathBuf,
    /// The workload that is checked.
    pub(super) workload: &'static JsonWorkload,
    /// The name that separates the data of this test from other data. All workers share it, so that each can read what the
    /// others wrote.
    space: String,
    /// The number that is added to the keys of a scene, which are the same in every test.
    shift: i64,
    next_key: AtomicI64,
    /// Whether the adapter is given the address of the node, and not that of a relay.
    pub(super) is_direct: bool,
}

impl Bench {
    pub(super) fn new(
        file: Arc<AdapterFile>,
        at: Address,
        deadline: Duration,
        complaints: PathBuf,
        workload: &'static JsonWorkload,
    ) -> Self {
        // Begin with a random key, because the node may still hold keys from an earlier test. All keys stay below 2^31,
        // because some databases store keys as 32-bit integers.
        let mut random = [0; 4];
        // Ignore an error: the only consequence is that keys of an earlier test may be used again.
        let _ = rustix::rand::getrandom(&mut random, rustix::rand::GetRandomFlags::empty());
        let first = (1 << 30) + i64::from(u32::from_ne_bytes(random) >> 3);
        Self {
            file,
            at,
            deadline,
            complaints,
            workload,
            space: format!("s{first:x}"),
            shift: if workload.name == REGISTER { 0 } else { first },
            next_key: AtomicI64::new(first),
            is_direct: false,
        }
    }

    /// Returns why no check can cut the adapter's connection, if that is so.
    pub(super) fn uncut(&self) -> Option<String> {
        match self.is_direct {
            true => Some(format!(
                "{}: it works only without schism's relay, as a client of a second port does",
                super::NOT_TESTED
            )),
            false => (self.at.port == 0 || self.file.is_library())
                .then(|| "there is no connection to cut".to_owned()),
        }
    }

    /// Returns a key that was never written.
    pub(super) fn key(&self) -> i64 {
        self.next_key.fetch_add(1, Ordering::Relaxed)
    }

    /// Creates a worker that reaches the node through its own proxy, which can drop data on purpose. The worker's client is
    /// opened on first use.
    pub(super) async fn worker(&self) -> io::Result<Worker> {
        self.worker_at(self.is_direct).await
    }

    /// Creates a worker, which may go past its proxy.
    pub(super) async fn worker_at(&self, is_direct: bool) -> io::Result<Worker> {
        let proxy = Proxy::to(&self.at).await?;
        let at = if is_direct { &self.at } else { &proxy.address };
        let node = Node::new("n1", &at.host);
        let addresses = [(node.name.clone(), at.clone())];
        let target = AdapterTarget::new(Arc::clone(&self.file), addresses, self.deadline)
            .relaying_to(&self.at)
            .in_space(&self.space)
            .keys_from(self.shift)
            .complaining_into(self.complaints.clone());
        Ok(Worker {
            proxy,
            node,
            target,
            workload: self.workload,
            client: None,
            deadline: self.deadline,
            strays: Vec::new(),
        })
    }
}

/// A worker that makes calls as in a run. It opens a new client after a call whose outcome is unknown (`info`), and after a call
/// that failed because it could not connect.
pub(super) struct Worker {
    pub(super) proxy: Proxy,
    node: Node,
    target: AdapterTarget,
    workload: &'static JsonWorkload,
    client: Option<AdapterClient>,
    deadline: Duration,
    /// Stray output of the worker's clients: lines that are not part of the protocol.
    pub(super) strays: Vec<String>,
}

pub(super) type Told = Outcome<RegisterReturn>;

/// A call: its function, the object that it is about, and its argument.
pub(super) type Line = (&'static str, Option<Key>, Value);

impl Worker {
    /// Returns the client, and opens one if there is none.
    pub(super) async fn client(&mut self) -> Result<&mut AdapterClient, String> {
        if self.client.is_none() {
            self.client = Some(self.target.open_for(&self.node, self.workload.name).await?);
        }
        Ok(self.client.as_mut().expect("the client is open"))
    }

    /// Prepares the node for the workload, and returns the workload's functions that the adapter does not support.
    pub(super) async fn prepare(&mut self) -> Result<Lacks, String> {
        let workload = self.workload;
        let client = self.client().await?;
        workload.prepare(client, workload.settings()).await
    }

    /// Performs an operation on a register.
    pub(super) async fn ask(&mut self, key: i64, op: RegisterOp) -> Told {
        let call = RegisterCall {
            key: Key::Int(key),
            op,
        };
        self.patiently(async |client| client.ask(&call).await.outcome)
            .await
    }

    /// Makes a call of the workload that is checked.
    pub(super) async fn say(&mut self, (f, key, value): Line) -> Outcome<Value> {
        let workload = self.workload;
        let said = async |client: &mut AdapterClient| {
            let asked = workload.ask(client, f, key, value).await;
            asked.expect("the workload has this call").outcome
        };
        self.patiently(said).await
    }

    /// Returns the call that a run would make in place of this one of a declared workload.
    pub(super) async fn choose(&mut self, call: &AnythingCall) -> Result<AnythingCall, String> {
        let deadline = self.deadline;
        let Some(choice) = Client::<Anything>::choose(self.client().await?, call) else {
            return Ok(call.clone());
        };
        let chosen = timeout(deadline, choice).await;
        chosen.map_err(|_| format!("the program chose no operation within {deadline:?}"))?
    }

    /// Makes a call of a declared workload.
    pub(super) async fn make(&mut self, call: &AnythingCall) -> Outcome<AnythingReturn> {
        self.patiently(async |client| client.call::<Anything>(call).await.outcome)
            .await
    }

    async fn patiently<R>(
        &mut self,
        call: impl AsyncFnOnce(&mut AdapterClient) -> Outcome<R>,
    ) -> Outcome<R> {
        let deadline = self.deadline;
        let outcome = match self.client().await {
            Err(why) => return Outcome::Fail(Reason::with_detail(kit::NO_CONNECTION, &why)),
            Ok(client) => timeout(deadline, call(client)).await,
        };
        let outcome = outcome.unwrap_or_else(|_| Outcome::Info(Reason::new("timeout")));
        self.listen();
        let lost = |reason: &Reason| reason.class() == kit::NO_CONNECTION;
        if matches!(&outcome, Outcome::Info(_)) || matches!(&outcome, Outcome::Fail(r) if lost(r)) {
            self.client = None;
        }
        outcome
    }

    pub(super) async fn read(&mut self, key: i64) -> Told {
        self.ask(key, RegisterOp::Read).await
    }

    pub(super) async fn write(&mut self, key: i64, value: i64) -> Told {
        self.ask(key, RegisterOp::Write(value)).await
    }

    pub(super) async fn cas(&mut self, key: i64, from: i64, to: i64) -> Told {
        self.ask(key, RegisterOp::Cas { from, to }).await
    }

    /// Adds the client's stray output to `strays`.
    pub(super) fn listen(&mut self) {
        if let Some(client) = self.client.as_mut().and_then(AdapterClient::program) {
            for stray in client.strays() {
                if !self.strays.contains(stray) {
                    self.strays.push(stray.clone());
                }
            }
        }
    }
}

/// Returns whether the worker gave up before the adapter answered. Returns `false` if the adapter itself reported a timeout.
/// Both cases have the reason `timeout`, but only the adapter adds a detail to the reason.
pub(super) fn was_given_up<R>(told: &Outcome<R>) -> bool {
    matches!(told, Outcome::Info(why) if why.class() == "timeout" && why.detail().is_empty())
}

/// Describes an outcome in words, such as `ok 7` or `fail (timeout: …)`.
pub(super) fn words(told: &Told) -> String {
    match told {
        Outcome::Ok(RegisterReturn::Done) => "ok".to_owned(),
        Outcome::Ok(RegisterReturn::Value(Some(value))) => format!("ok {value}"),
        Outcome::Ok(RegisterReturn::Value(None)) => "ok, absent".to_owned(),
        Outcome::Fail(why) => format!("fail ({why})"),
        Outcome::Info(why) => format!("info ({why})"),
    }
}

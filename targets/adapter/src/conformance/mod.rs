//! Tests whether an adapter tells the truth, before any verdict relies on it. An adapter tells schism how to call a database,
//! and what the answers mean.
//!
//! The first violations that a new adapter seems to find are mostly mistakes of the adapter. The worst mistake is to report
//! `fail` for a call that took effect. This mistake stays hidden as long as the node always answers. So the test puts a relay
//! between the adapter and the node. The relay lets the node carry out a call, but drops the answer. A later read shows whether the
//! adapter's report was true.
//!
//! A client may ask its node for the leader or for a shard, and call that past the relay. This is no mistake, but what needs the relay
//! is then [not tested](NOT_TESTED).

mod bench;
mod checks;
mod drills;
mod node;
mod others;
mod own;
mod proxy;
mod scenes;
mod victim;

use std::{path::PathBuf, sync::Arc, time::Duration};

use control::{Cluster, System};
use history::{History, Outcome, ops::Anything};
use workloads::own::OwnSettings;

use self::{bench::Bench, node::OwnNode, scenes::SCENES, victim::Victim};
use crate::{AdapterFile, Address, Launch, json_workload::JsonWorkload, stdio::REGISTER};

/// The time limit for a new node to accept connections.
const SERVES: Duration = Duration::from_secs(30);
/// The time limit for a new node to answer reads after it has accepted a connection.
const SETTLES: Duration = Duration::from_secs(10);
/// The time limit for a cluster to become healthy.
pub const HEALTHY: Duration = Duration::from_secs(60);

/// The first words of a skipped check that applies to the adapter, but could not be made.
pub const NOT_TESTED: &str = "not tested";

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// The adapter does what it should.
    Good,
    /// The adapter is not wrong, but it could be better.
    Advice,
    /// The adapter is wrong, so verdicts that rely on it cannot be trusted.
    Bad,
    /// The check was not made.
    Skipped,
}

/// A check and its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Checked {
    /// The name of the check.
    pub name: &'static str,
    /// The result of the check.
    pub mark: Mark,
    /// A description of what the check has seen.
    pub saw: String,
    /// Advice for the author of the adapter; empty if there is none.
    pub fix: String,
}

/// Returns the names of the checks for this workload, in their order.
pub fn names(file: &AdapterFile, workload: &JsonWorkload) -> &'static [&'static str] {
    match workload.name {
        REGISTER if !file.has_one_object(REGISTER) => &checks::NAMES,
        _ => &others::NAMES,
    }
}

/// A function that returns why a model does not pass a history.
pub type ByModel = Box<dyn Fn(&History<Anything>) -> Result<(), String> + Send + Sync>;

/// What is known about a declared workload once its model has been asked.
pub struct Understanding {
    /// The settings of the workload.
    pub settings: OwnSettings,
    /// Its model, if it has one.
    pub judge: Option<ByModel>,
}

/// The settings of a test.
pub struct Trial {
    /// The adapter.
    pub file: Arc<AdapterFile>,
    /// The workload that is tested.
    pub workload: &'static JsonWorkload,
    /// What is known about it, if the adapter's file declares it.
    pub own: Option<Understanding>,
    /// The address of a running node. If it is `None`, schism starts a node as the `launch` entry of the adapter's file
    /// describes. If the file has no such entry, a node must already listen at the port that the file names.
    pub at: Option<Address>,
    /// The time limit of a call.
    pub deadline: Duration,
    /// The directory for the error output of programs.
    pub complaints: PathBuf,
}

/// Runs all checks, and passes each result to `tell` when the check is done. Returns `Err` if there is no node for the test.
pub fn conduct(trial: &Trial, tell: &mut dyn FnMut(&Checked)) -> Result<Vec<Checked>, String> {
    let (at, own) = match (&trial.at, &trial.file.launch) {
        (Some(at), _) => (at.clone(), None),
        (None, Some(launch)) if !trial.file.is_library() => {
            let node = start(&trial.file, launch)?;
            (node.address.clone(), Some(node))
        }
        (None, _) => (trial.file.here(), None),
    };
    // Port 0 means that the database has no server, so there is nothing to wait for.
    if at.port != 0 {
        kit::block_on(listens(&at, own.as_ref())).map_err(|why| match &own {
            Some(node) => format!("the node was started, but does not accept connections: {why}\n{}", node.last_words()),
            None => format!("no server is listening at {at}: {why}\nstart a node there, name another with --at HOST:PORT, or add \
                `launch` to the adapter's file so that schism starts one"),
        })?;
    }
    checked(trial, at, own.map(Victim::Own), tell)
}

/// Runs all checks like [`conduct`], against the first node of a cluster on which `system` has been started. Ignores `trial.at`.
pub fn conduct_on(
    trial: &Trial,
    cluster: &Cluster,
    system: &Arc<dyn System>,
    tell: &mut dyn FnMut(&Checked),
) -> Result<Vec<Checked>, String> {
    system
        .await_healthy(cluster, HEALTHY)
        .map_err(|e| e.to_string())?;
    let node = &cluster.nodes()[0];
    let at = Address {
        host: node.address.clone(),
        port: system.client_port(node),
    };
    checked(
        trial,
        at,
        Some(Victim::First(cluster.clone(), Arc::clone(system))),
        tell,
    )
}

/// Starts a node on this machine, unless that would need what only the nodes of a cluster get.
fn start(file: &AdapterFile, launch: &Launch) -> Result<OwnNode, String> {
    if let count @ 1.. = file.layout().nodes().len() {
        return Err(format!(
            "the roles of {} need a cluster: add --lab {count} (as root), or name a running node with --at HOST:PORT",
            file.name
        ));
    }
    let needs = [
        (!launch.setup.is_empty(), "`launch.setup`"),
        (!launch.bootstrap.is_empty(), "`launch.bootstrap`"),
        (file.release().is_some_and(|it| it.is_image()), "an image"),
        (file.release().is_some_and(|it| !it.is_usual()), "a release"),
    ];
    match needs.iter().find(|(needed, _)| *needed) {
        Some((_, what)) => Err(format!(
            "{} needs {what}, which only the nodes of a lab get: add --lab 3 (as root), or name a running node with --at HOST:PORT",
            file.name
        )),
        None => OwnNode::start(file, launch).map_err(|e| format!("cannot start a node: {e}")),
    }
}

fn checked(
    trial: &Trial,
    at: Address,
    own: Option<Victim>,
    tell: &mut dyn FnMut(&Checked),
) -> Result<Vec<Checked>, String> {
    match kit::block_on(trial.file.transport.check(&at)) {
        Err(error) if error.permanent => return Err(format!("{at}: {error}")),
        _ => {}
    }
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(|e| format!("cannot start threads: {e}"))?;
    let (file, complaints) = (Arc::clone(&trial.file), trial.complaints.clone());
    let mut bench = Bench::new(file, at, trial.deadline, complaints, trial.workload);
    Ok(runtime.block_on(async {
        // Ignore the result: if the adapter cannot read, the checks report this.
        let _ = match own {
            Some(_) => tokio::time::timeout(SETTLES, settle(&mut bench)).await,
            None => tokio::time::timeout(SETTLES, outwait_silence(&bench)).await,
        };
        match (trial.workload.name, &trial.own) {
            (_, Some(known)) => own::all(&bench, known, tell).await,
            (REGISTER, _) if !trial.file.has_one_object(REGISTER) => {
                checks::all(&bench, own, tell).await
            }
            _ => others::all(&bench, tell).await,
        }
    }))
}

/// Waits until a new node can be prepared and read. The checks would otherwise blame the adapter for an election. If the adapter works
/// only with the node's own address, the bench does without its relay.
async fn settle(bench: &mut Bench) {
    let (Ok(mut relayed), Ok(mut direct)) = (bench.worker().await, bench.worker_at(true).await)
    else {
        return;
    };
    while answers(bench, &mut relayed).await != Some(true) {
        match answers(bench, &mut direct).await {
            Some(true) => {
                bench.is_direct = answers(bench, &mut relayed).await != Some(true);
                return;
            }
            Some(false) => tokio::time::sleep(Duration::from_millis(100)).await,
            None => return,
        }
    }
    // Only the writes may go to the other port.
    let fails = async |worker: &mut bench::Worker| {
        !matches!(worker.write(bench.key(), 1).await, Outcome::Ok(_))
    };
    bench.is_direct = bench.workload.name == REGISTER
        && fails(&mut relayed).await
        && !fails(&mut direct).await
        && fails(&mut relayed).await;
}

/// Waits while the reads of a running node time out, because its user may have just started it. Any other error is worth no wait.
async fn outwait_silence(bench: &Bench) {
    let (REGISTER, Ok(mut worker)) = (bench.workload.name, bench.worker().await) else {
        return;
    };
    while let Outcome::Fail(why) | Outcome::Info(why) = worker.read(bench.key()).await
        && why.class() == "timeout"
    {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Returns whether the node answers a worker, or `None` if the adapter does not start.
async fn answers(bench: &Bench, worker: &mut bench::Worker) -> Option<bool> {
    worker.client().await.ok()?;
    let scene = SCENES.iter().find(|it| it.workload == bench.workload.name);
    let answered = worker.prepare().await.is_ok()
        && match (bench.workload.name, scene) {
            (REGISTER, _) => matches!(worker.read(bench.key()).await, Outcome::Ok(_)),
            (_, Some(scene)) => matches!(worker.say((scene.look)()).await, Outcome::Ok(_)),
            (_, None) => true,
        };
    Some(answered)
}

async fn listens(at: &Address, own: Option<&OwnNode>) -> Result<(), String> {
    let patience = own.map_or(Duration::from_secs(2), |_| SERVES);
    let connect = async {
        loop {
            match (
                tokio::net::TcpStream::connect((at.host.as_str(), at.port)).await,
                own,
            ) {
                (Ok(_), _) => return Ok(()),
                (Err(e), None) => return Err(e.to_string()),
                (Err(_), Some(node)) if node.has_ended() => {
                    return Err("its process has ended".to_owned());
                }
                (Err(_), Some(_)) => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    };
    let connected = tokio::time::timeout(patience, connect).await;
    connected.unwrap_or_else(|_| Err(format!("no connection within {patience:?}")))
}

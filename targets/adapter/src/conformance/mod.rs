//! Tests whether an adapter tells the truth, before any verdict relies on it. An adapter tells schism how to call a database,
//! and what the answers mean.
//!
//! The first violations that a new adapter seems to find are mostly mistakes of the adapter. The worst mistake is to report
//! `fail` for a call that took effect. This mistake stays hidden as long as the node always answers. So the test puts a relay
//! between the adapter and the node. The relay lets the node carry out a call, but drops the answer. A later read shows whether the
//! adapter's report was true.

mod bench;
mod checks;
mod drills;
mod node;
mod others;
mod proxy;
mod scenes;

use std::{path::PathBuf, sync::Arc, time::Duration};

use self::{bench::Bench, node::OwnNode};
use crate::{AdapterFile, Address, Attached, spoken::Spoken, stdio::REGISTER, system::serving};

/// The time limit for a new node to accept connections.
const SERVES: Duration = Duration::from_secs(30);
/// The time limit for a new node to answer reads after it has accepted a connection.
const SETTLES: Duration = Duration::from_secs(10);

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
pub fn names(workload: &Spoken) -> &'static [&'static str] {
    match workload.name {
        REGISTER => &checks::NAMES,
        _ => &others::NAMES,
    }
}

/// The settings of a test.
#[derive(Debug, Clone)]
pub struct Trial {
    /// The adapter.
    pub file: Arc<AdapterFile>,
    /// The workload that is tested.
    pub workload: &'static Spoken,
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
    let Trial {
        file,
        workload,
        at,
        deadline,
        complaints,
    } = trial;
    let mut own = None;
    let at = match (at, &file.launch) {
        (Some(at), _) => at.clone(),
        (None, Some(launch)) => {
            let node =
                OwnNode::start(file, launch).map_err(|e| format!("cannot start a node: {e}"))?;
            own.insert(node).address.clone()
        }
        (None, None) => file.here(),
    };
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(|e| format!("cannot start threads: {e}"))?;
    // Port 0 means that the database has no server, so there is nothing to wait for.
    let heard = match at.port {
        0 => Ok(()),
        _ => listens(&runtime, &at, own.is_some()),
    };
    heard.map_err(|why| match &own {
        Some(node) => format!("the node was started, but does not accept connections: {why}\n{}", node.last_words()),
        None => format!("no server is listening at {at}: {why}\nstart a node there, name another with --at HOST:PORT, or add \
            `launch` to the adapter's file so that schism starts one"),
    })?;
    let bench = Bench::new(
        Arc::clone(file),
        at.clone(),
        *deadline,
        complaints.clone(),
        workload,
    );
    if own.is_some() {
        // The node accepts connections, but may not answer calls yet. Wait until it does, because the checks would otherwise
        // blame the adapter.
        let alone = Attached::new(Arc::clone(file), &[at]);
        // Ignore the result: if the adapter cannot read, the checks report this.
        let _ = serving(file, alone.addresses(), SETTLES, &alone.offers());
    }
    Ok(runtime.block_on(async {
        match workload.name {
            REGISTER => checks::all(&bench, own, tell).await,
            _ => others::all(&bench, tell).await,
        }
    }))
}

fn listens(runtime: &tokio::runtime::Runtime, at: &Address, started: bool) -> Result<(), String> {
    let patience = if started {
        SERVES
    } else {
        Duration::from_secs(2)
    };
    let connect = async {
        loop {
            match tokio::net::TcpStream::connect((at.host.as_str(), at.port)).await {
                Ok(_) => return Ok(()),
                Err(e) if !started => return Err(e.to_string()),
                Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    };
    let bounded = async { tokio::time::timeout(patience, connect).await };
    runtime
        .block_on(bounded)
        .unwrap_or_else(|_| Err(format!("no connection within {patience:?}")))
}

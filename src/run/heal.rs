//! Step 5 of a run: every fault is undone, and the system gets time to recover.
//!
//! A process may also have exited on its own, without being killed by a fault. For example, a database can exit because its disk
//! is full, or because it has reached its limit of open files. Such processes are restarted for the final reads, and the run
//! reports that they had exited.

use std::{sync::Arc, time::Duration};

use control::{Cluster, Node, Processes, Remote, RemoteExt, System};
use nemesis::Injector;
use runner::blocking;

/// A node whose process had ended.
pub(super) struct Ended {
    /// The name of the node.
    pub(super) node: String,
    /// The result of the attempt to start the process again.
    pub(super) then: Then,
}

/// The result of the attempt to start a process that had ended.
pub(super) enum Then {
    /// The process was started for the final reads.
    Started,
    /// The process could not be started, for this reason.
    Stays(String),
    /// Something else had already started the process, such as the restart policy of a container.
    WasBack,
}

impl Ended {
    /// Describes what happened, with the name of the system.
    pub(super) fn sentence(&self, system: &str) -> String {
        let ended = format!(
            "{system} on {} had exited on its own, not because of a fault; its log may say why",
            self.node
        );
        match &self.then {
            Then::Started => format!("{ended}. It was restarted for the final reads"),
            Then::Stays(error) => format!("{ended}. It could not be restarted: {error}"),
            Then::WasBack => format!("{ended}. Its restart policy started it again"),
        }
    }
}

/// Restarts all processes that have ended. Call this function only after all faults are undone.
pub(super) fn revive(cluster: &Cluster, system: &dyn System) -> Vec<Ended> {
    let Some(processes) = system.processes() else {
        return Vec::new();
    };
    let ended = cluster.on_each(cluster.nodes(), |node, remote| {
        if is_gone(processes, node, remote) {
            return Ok(Some(start(processes, node, remote)));
        }
        Ok(was_back(processes, node, remote).then(|| Ended {
            node: node.name.clone(),
            then: Then::WasBack,
        }))
    });
    ended.into_iter().flatten().flatten().collect()
}

/// Returns true if the process has ended. Returns false if the node does not answer: that problem is reported later, when the
/// run waits for the cluster to become healthy.
fn is_gone(processes: &dyn Processes, node: &Node, remote: &dyn Remote) -> bool {
    let state = remote.run(&processes.state(node));
    state.is_ok_and(|state| state.text().trim() == "gone")
}

/// Returns true if the process ended during the run, and something other than schism started it again.
fn was_back(processes: &dyn Processes, node: &Node, remote: &dyn Remote) -> bool {
    let said = processes.restarted(node).map(|ask| remote.run(&ask));
    said.is_some_and(|said| said.is_ok_and(|said| said.text() == "restarted"))
}

fn start(processes: &dyn Processes, node: &Node, remote: &dyn Remote) -> Ended {
    let started = remote.run(&processes.start(node));
    Ended {
        node: node.name.clone(),
        then: match started {
            Ok(_) => Then::Started,
            Err(error) => Then::Stays(error.to_string()),
        },
    }
}

/// Undoes all active faults. Returns a message for each one that could not be undone.
pub(super) async fn heal(injector: &Arc<Injector>) -> Vec<String> {
    let injector = Arc::clone(injector);
    let unhealed = blocking(move || injector.heal_all(Duration::from_secs(30))).await;
    let tell = |u: &nemesis::Unhealed| {
        format!(
            "{} could not be undone on {}: {}",
            u.what,
            u.nodes.join(", "),
            u.why
        )
    };
    unhealed.iter().map(tell).collect()
}

/// Waits until the cluster serves requests again.
pub(super) async fn recover(
    cluster: &Cluster,
    system: &Arc<dyn System>,
    within: Duration,
) -> Result<(), String> {
    let (cluster, system) = (cluster.clone(), Arc::clone(system));
    blocking(move || {
        system
            .await_healthy(&cluster, within)
            .map_err(|e| e.to_string())
    })
    .await
}

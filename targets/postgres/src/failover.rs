//! Replaces the PostgreSQL primary when its process is gone, and only then. The standby with the longest log takes over.
//!
//! A primary that is paused or cut off keeps leading, because replacing it would create a second primary. Before a promotion, a failover writes
//! the address of the new primary to a file on the old primary's node. A lock keeps the old server from starting during this step.
//! When that server starts later, the file makes it a standby. So there is never a second primary.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

use control::{Cluster, Daemon, Node, RemoteExt as _};

use crate::{
    connection::{Access, To},
    errors::words,
    system::{HOME, positions},
};

/// The time between two checks of the primary.
const BEAT: Duration = Duration::from_millis(250);
/// The time for which the process of a primary must be gone before the primary is replaced.
const PATIENCE: Duration = Duration::from_secs(1);

/// The time limit for one attempt to promote a standby.
const PROMOTION: Duration = Duration::from_secs(12);

/// The script that writes the address of the primary (`$2`) to the file `leader` in the directory `$1`.
pub(crate) const NAME_LEADER: &str = r#"printf '%s' "$2" >"$1/leader.new" && chown --reference="$1" "$1/leader.new" && mv "$1/leader.new" "$1/leader""#;

/// A thread that watches the primary until this value is dropped.
pub(crate) struct Operator {
    ends: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Drop for Operator {
    fn drop(&mut self) {
        self.ends.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            // A panic in the thread has already been printed.
            let _ = thread.join();
        }
    }
}

impl Operator {
    /// Starts to watch these nodes. The first node is the primary. A standby can only take over if at least `needed` standbys
    /// answer. The standby with the longest log is chosen.
    pub(crate) fn start(
        cluster: Cluster,
        nodes: Vec<Node>,
        access: Arc<Access>,
        daemon: Daemon,
        needed: usize,
    ) -> Self {
        let ends = Arc::new(AtomicBool::new(false));
        let watch = Watch {
            leader: nodes[0].clone(),
            ends: Arc::clone(&ends),
            cluster,
            nodes,
            access,
            daemon,
            needed,
            promoted: true,
        };
        let thread = std::thread::Builder::new().name("schism-operator".to_owned());
        Self {
            ends,
            thread: thread.spawn(|| watch.run()).ok(),
        }
    }
}

struct Watch {
    cluster: Cluster,
    nodes: Vec<Node>,
    access: Arc<Access>,
    /// The description of the first node's server process. It is used for the other nodes too, because the commands that this
    /// module needs are the same on all nodes.
    daemon: Daemon,
    needed: usize,
    leader: Node,
    /// Whether `leader` has accepted writes. A fault may strike between the choice of a standby and its promotion.
    promoted: bool,
    ends: Arc<AtomicBool>,
}

impl Watch {
    fn run(mut self) {
        let mut gone_since = None;
        while !self.ends.load(Ordering::Relaxed) {
            std::thread::sleep(BEAT);
            if !self.is_gone() {
                gone_since = None;
                self.promoted = self.promoted || self.promote();
                continue;
            }
            let since: Instant = *gone_since.get_or_insert_with(Instant::now);
            if since.elapsed() >= PATIENCE && self.replace().is_some() {
                gone_since = None;
            }
        }
    }

    /// Returns whether the process of the primary is known to be gone. Returns `false` if the node does not answer.
    fn is_gone(&self) -> bool {
        let remote = self.cluster.remote(&self.leader.name);
        let state = remote.run(&self.daemon.state());
        state.is_ok_and(|state| state.text() == "gone")
    }

    /// Chooses the standby with the longest log, or finds a server that already leads. Returns `None` if the attempt must be
    /// repeated.
    fn replace(&mut self) -> Option<()> {
        let others: Vec<Node> = self
            .nodes
            .iter()
            .filter(|n| **n != self.leader)
            .cloned()
            .collect();
        let all = positions(&self.access, &others).into_iter();
        let standbys: Vec<_> = all.filter_map(|(node, p)| Some((p.ok()?, node))).collect();
        if let Some((_, leader)) = standbys.iter().find(|(position, _)| position.leads) {
            // Another server was promoted by hand.
            self.leader = leader.clone();
            self.promoted = true;
            return Some(());
        }
        if standbys.len() < self.needed {
            return None;
        }
        let (_, next) = standbys
            .into_iter()
            .max_by_key(|(position, _)| position.log)?;
        let names = |node: &Node| [HOME.to_owned(), node.address.clone()];
        let named = self.cluster.on_all(&others, |_, remote| {
            let name = control::Command::script(NAME_LEADER, names(&next));
            remote.run(&name.root().idempotent())
        });
        named.ok()?;
        // The old primary is told last, because it never leads again after this step.
        let old = self.cluster.remote(&self.leader.name);
        old.run(&self.daemon.while_gone(NAME_LEADER, names(&next)))
            .ok()?;
        self.leader = next;
        self.promoted = self.promote();
        Some(())
    }

    /// Tries to promote the new primary, and returns whether it accepts writes.
    fn promote(&self) -> bool {
        let promoted = kit::block_on(kit::within(PROMOTION, async {
            let connection = self.access.connect(&self.leader, To::Itself).await?;
            let ask = "SELECT pg_is_in_recovery() AND NOT pg_promote(true, 10)";
            let row = connection.client.query_typed_one(ask, &[]).await;
            row.map(|row| !row.get::<_, bool>(0)).map_err(|e| words(&e))
        }));
        promoted == Ok(true)
    }
}

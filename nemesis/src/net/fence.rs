//! Keeps strangers from servers that run anybody's job, and ends these servers if schism dies.
//!
//! The processes of a job listen at any port. So each node refuses all new TCP connections, except those from the cluster and from
//! schism, and those to the ports at which other programs, such as sshd, listened before the run.

use std::{
    collections::BTreeSet,
    fmt::Write as _,
    net::IpAddr,
    sync::atomic::{AtomicUsize, Ordering},
};

use control::{Cluster, Command, Daemon, Error, Node, RemoteExt as _, Sockets, System};

use super::Addresses;
use crate::{DeadMan, UndoLog};

/// Removes the table, whether it exists or not.
const DELETE: &str = "add table inet schism_fence\ndelete table inet schism_fence\n";
/// Writes the rules on its input to the file `$1`, so that they survive a power failure, and loads them.
const SET_UP: &str = r#"cat >"$1" && sync "$1" "${1%/*}" && nft -f "$1""#;
/// Kills the daemon with the command after `$2`, and removes the table with the rules `$2`. The undo of a fault may still try to start
/// the daemon, which fails at the file `$1` from now on.
const END: &str = r#"echo 'the run has ended' >"$1" && rules=$2 && shift 2 && "$@" && printf %s "$rules" | nft -f -"#;

/// The packet filter around the [fenced](Daemon::fenced) daemons of a run.
pub struct Fence {
    cluster: Cluster,
    daemons: Vec<(Node, Daemon)>,
    /// The number of daemons whose nodes may have the filter.
    begun: AtomicUsize,
    /// Timers of its own, because those of the faults end before the servers do.
    deadman: DeadMan,
}

impl Fence {
    /// Describes the fence of a system. Returns `None` if it has no fenced daemon. `deadman` must serve nothing else.
    pub fn around(cluster: &Cluster, system: &dyn System, deadman: DeadMan) -> Option<Self> {
        let fenced = |node: &Node| {
            let daemon = system.processes()?.as_daemon(node)?;
            daemon.is_fenced().then(|| (node.clone(), daemon))
        };
        let daemons = Vec::from_iter(cluster.nodes().iter().filter_map(fenced));
        (!daemons.is_empty()).then(|| Self {
            cluster: cluster.clone(),
            daemons,
            begun: AtomicUsize::new(0),
            deadman,
        })
    }

    /// Sets up the filter on each node. Call this before the system starts, and [`remove`](Self::remove) even if it fails.
    pub fn set_up(&self, system: &dyn System, undo_log: &UndoLog) -> Result<(), String> {
        let (cluster, addresses) = (&self.cluster, Addresses::resolve(&self.cluster));
        let names = cluster.nodes().iter().map(|it| &it.address);
        let named = names.chain(&cluster.control_addresses);
        let further = cluster.nodes().iter().flat_map(|it| addresses.further(it));
        let admitted = named.flat_map(|it| addresses.of(it)).chain(further);
        let admitted = BTreeSet::from_iter(admitted.copied());
        let on = |node: &Node| cluster.remote(&node.name);
        for (node, _) in &self.daemons {
            let can = Command::new(["nft", "--check", DELETE]).root().idempotent();
            let said = on(node).run(&can);
            said.map_err(|e| format!("{e}; install nftables there, or use a lab"))?;
        }
        for (node, daemon) in &self.daemons {
            let sockets = Sockets::of(&**on(node), system).map_err(|e| e.to_string())?;
            let others = sockets.listeners().filter(|it| !it.is_servers);
            let others = others.filter(|it| !it.local.ip().is_loopback());
            let rules = rules(&admitted, &others.map(|it| it.local.port()).collect());
            let (name, end) = (&node.name, end(daemon));
            self.deadman.arm_for_run(name, "fence", &end, undo_log)?;
            undo_log.timer(name, &forget()).map_err(|e| e.to_string())?;
            self.begun.fetch_add(1, Ordering::Relaxed);
            let set_up = Command::script(SET_UP, [Daemon::FENCE]).stdin(rules);
            let done = on(node).run(&set_up.root().idempotent());
            done.map_err(|e| e.to_string())?;
        }
        Ok(())
    }

    /// Kills the daemons if they still run, and removes the filter. If this fails, the nodes do it when the lease expires.
    pub fn remove(self) -> Result<(), Error> {
        for (node, daemon) in &self.daemons[..self.begun.into_inner()] {
            let remote = self.cluster.remote(&node.name);
            remote.run(&end(daemon))?;
            remote.run(&forget())?;
        }
        self.deadman.unused().end();
        Ok(())
    }
}

fn end(daemon: &Daemon) -> Command {
    let words = [Daemon::FENCE, DELETE].map(str::to_owned).into_iter();
    let end = Command::script(END, words.chain(daemon.kill().argv));
    end.root().idempotent()
}

fn forget() -> Command {
    let remove = Command::new(["rm", "-f", Daemon::FENCE]);
    remove.root().idempotent()
}

/// Returns the rules that admit these addresses to all ports, and everybody to the `open` ones. They need no tracking of connections.
fn rules(admitted: &BTreeSet<IpAddr>, open: &BTreeSet<u16>) -> String {
    let mut rules = format!(
        "{DELETE}table inet schism_fence {{\nchain input {{\n\
         type filter hook input priority -10; policy accept;\niifname lo accept\n"
    );
    for ip in admitted {
        let family = if ip.is_ipv4() { "ip" } else { "ip6" };
        let _ = writeln!(rules, "{family} saddr {ip} accept");
    }
    for port in open {
        let _ = writeln!(rules, "tcp dport {port} accept");
    }
    rules + "tcp flags & (syn | ack) == syn drop\n}\n}\n"
}

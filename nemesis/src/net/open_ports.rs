//! Finds the TCP ports at which probes can call each node. A cut is confirmed by a call that fails, which proves nothing unless the call
//! has worked before. The firewall of a user's host may close any port, also that of SSH, and may admit only the servers' traffic.

use std::{collections::BTreeSet, net::SocketAddr};

use control::{Cluster, Command, Error, Node, Sockets, System};

use super::{PacketFilter, reach};
use crate::PROBE_PORT;

/// The number of calls at once that an open port must answer. A firewall that rejects calls looks like a closed port of the host, but
/// Linux lets it send only six such answers at once.
const BURST: usize = 8;
/// The largest number of ports that are tried together.
const MOST: usize = 8;

impl PacketFilter {
    /// Finds the ports, while all links are intact. Returns the reason and the advice for each node that does not answer.
    pub(crate) fn find_open_ports(
        &mut self,
        cluster: &Cluster,
        system: &dyn System,
    ) -> Vec<(String, String)> {
        let nodes = cluster.nodes();
        let found = cluster.on_each(nodes, |to, _| {
            let from = caller(nodes, to);
            let probe = |ports: &[u16]| self.probe(from, to, ports);
            match cluster.has_firewalls {
                true => through_firewall(cluster, system, to, &probe),
                false => Ok(ports(answers(cluster, to, &probe(&[self.probe_port]))?)),
            }
        });
        let mut refused = Vec::new();
        for (to, ports) in nodes.iter().zip(found) {
            let from = caller(nodes, to);
            let port = match system.client_port(to) {
                _ if !cluster.has_firewalls => self.probe_port,
                0 => reach::DISCARD,
                port => port,
            };
            let why = match ports {
                Ok(ports) if ports.is_empty() => {
                    format!("{from} does not reach {to} on port {port}")
                }
                Ok(ports) => {
                    self.open_ports.insert(to.name.clone(), ports);
                    continue;
                }
                Err(error) => error.to_string(),
            };
            refused.push((
                format!("{why}, so a probe could not confirm a cut"),
                format!("let the nodes reach each other on TCP port {port}"),
            ));
        }
        refused
    }
}

/// Runs a probe of a node on its [`caller`].
fn answers(cluster: &Cluster, to: &Node, probe: &Command) -> Result<Vec<SocketAddr>, Error> {
    let from = cluster.remote(&caller(cluster.nodes(), to).name);
    Ok(reach::answers(&from.exec(probe)?.text()))
}

fn ports(addresses: Vec<SocketAddr>) -> Vec<u16> {
    Vec::from_iter(BTreeSet::from_iter(addresses.iter().map(SocketAddr::port)))
}

/// Returns the ports at which a host answers another. The best is one at which nothing listens, since calls to it disturb nobody. Then
/// come the ports of the server, and then those of other programs.
pub(super) fn through_firewall(
    cluster: &Cluster,
    system: &dyn System,
    to: &Node,
    probe: &dyn Fn(&[u16]) -> Command,
) -> Result<Vec<u16>, Error> {
    let call = |ports: &[u16]| answers(cluster, to, &probe(ports));
    let listening = || {
        let sockets = Sockets::of(&**cluster.remote(&to.name), system).unwrap_or_default();
        let all = sockets.listeners().map(|it| it.local);
        let all = ports(all.filter(|it| !it.ip().is_loopback()).collect());
        // sshd may lock out a host that calls it again and again without logging in.
        let (ssh, others) = all
            .into_iter()
            .partition::<Vec<_>, _>(|it| *it == PROBE_PORT);
        [others, ssh]
    };
    let choices = [vec![reach::DISCARD], of_server(system, to)].into_iter();
    let mut unsteady = Vec::new();
    for choice in choices.chain(std::iter::once_with(listening).flatten()) {
        let mut steady = Vec::new();
        for port in ports(call(&choice[..choice.len().min(MOST)])?) {
            match call(&[port; BURST])?.len() >= BURST {
                true => steady.push(port),
                false => unsteady.push(port),
            }
        }
        if !steady.is_empty() {
            return Ok(steady);
        }
    }
    Ok(unsteady)
}

/// Returns the node that calls this one: the nearest before it that is on another host, if there is one.
fn caller<'a>(nodes: &'a [Node], to: &'a Node) -> &'a Node {
    let (before, rest) = nodes.split_at(nodes.iter().position(|it| it == to).unwrap_or_default());
    let mut all = rest.iter().chain(before).rev();
    let nearest = all.clone().next().unwrap_or(to);
    all.find(|it| it.address != to.address).unwrap_or(nearest)
}

/// Returns the port of a server's clients, and the numbers in its command that may be ports.
fn of_server(system: &dyn System, node: &Node) -> Vec<u16> {
    let daemon = system.processes().and_then(|it| it.as_daemon(node));
    let line = daemon.map(|it| it.argv.join(" ")).unwrap_or_default();
    let named = line.split(|c: char| !c.is_ascii_alphanumeric());
    let named = BTreeSet::from_iter(named.filter_map(|it| it.parse::<u16>().ok()));
    let own = system.client_port(node);
    let named = named.into_iter().filter(|it| *it >= 1024 && *it != own);
    (own != 0).then_some(own).into_iter().chain(named).collect()
}

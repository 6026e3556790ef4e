//! Checks the way from the clients on this machine to the servers on hosts. That SSH reaches a host says nothing about it, since SSH may
//! go through a jump host or a forwarded port.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, ErrorKind},
    net::{IpAddr, SocketAddr, TcpStream, ToSocketAddrs},
    time::{Duration, Instant},
};

use control::{Cluster, Error, Node, Remote, Sockets, System};
use exit::Failure;
use kit::host_port;
use nemesis::HostNetwork;

/// How long a host has to accept or refuse a connection. A lost first packet is sent again after a second.
const CONNECT_TIME: Duration = Duration::from_millis(2500);
/// The time between two looks at servers that are starting.
const LOOK_INTERVAL: Duration = Duration::from_secs(2);

const OPEN_IT: &str = "open that port to this machine, or run schism on a machine that reaches it. \
    With an adapter or with cluster.supervised, you can also forward a port to each server, and list these ports in target.at";
const FORWARD_IT: &str = "correct target.at, or forward that port to the server's address and port";

fn connect(host: &str, port: u16, slack: Duration) -> io::Result<TcpStream> {
    let mut result = Err(ErrorKind::NotFound.into());
    for to in (host, port).to_socket_addrs()? {
        match TcpStream::connect_timeout(&to, CONNECT_TIME + slack) {
            Ok(stream) => return Ok(stream),
            Err(_) if result.as_ref().is_err_and(is_refusal) => {}
            failed => result = failed,
        }
    }
    result
}

fn is_refusal(error: &io::Error) -> bool {
    error.kind() == ErrorKind::ConnectionRefused
}

/// Returns whether a host accepts or refuses a connection.
pub(super) fn answers(host: &str, port: u16, slack: Duration) -> bool {
    connect(host, port, slack)
        .err()
        .is_none_or(|it| is_refusal(&it))
}

/// Returns whether a port of this machine accepts a connection.
pub(super) fn accepts(host: &str, port: u16) -> bool {
    connect(host, port, Duration::ZERO).is_ok()
}

fn is_loopback(host: &str) -> bool {
    let all = (host, 0).to_socket_addrs();
    all.is_ok_and(|mut all| all.any(|it| it.ip().is_loopback()))
}

/// Says that the clients do not reach a node whose server has this port, and what to do.
fn words(cluster: &Cluster, node: &Node, port: u16, why: &dyn std::fmt::Display) -> String {
    let (host, port) = cluster.called_at(node, port);
    let instead = match cluster.forwarded.contains_key(&node.name) {
        true => FORWARD_IT,
        false => OPEN_IT,
    };
    format!(
        "the clients on this machine cannot reach {node} at {} ({why}), although SSH reaches it\n{instead}",
        host_port(&host, port)
    )
}

/// Refuses hosts that the clients cannot reach, whether their servers run or not. `port` returns the port of a node's server. If
/// `may_open`, the start of a server may open its port in the host's firewall, as Docker does.
pub fn reachable(
    cluster: &Cluster,
    port: &(dyn Fn(&Node) -> u16 + Sync),
    may_open: bool,
) -> Result<(), Failure> {
    let check = |node: &Node| {
        let (host, called) = cluster.called_at(node, Some(port(node)).filter(|it| *it != 0)?);
        let error = connect(&host, called, cluster.slack()).err()?;
        let is_final = match error.kind() {
            // A forwarded port of this machine accepts connections even while its server is down.
            ErrorKind::ConnectionRefused => {
                cluster.forwarded.contains_key(&node.name) && is_loopback(&host)
            }
            ErrorKind::TimedOut | ErrorKind::HostUnreachable => !may_open,
            _ => true,
        };
        is_final.then(|| Failure::usage(words(cluster, node, port(node), &error)))
    };
    let each = cluster.on_each(cluster.members(), |node, _| Ok(check(node)));
    each.into_iter()
        .flatten()
        .flatten()
        .next()
        .map_or(Ok(()), Err)
}

/// What becomes of a connection to a server.
enum Call {
    /// Nothing on the node listens where the clients could get.
    NoServer,
    Failed(io::Error),
    /// It was accepted, but the node does not have it. A container on the node might, unless the server itself listens.
    Unseen {
        server_listens: bool,
    },
    /// The node has it, and sees it come from this address, if that can be told.
    Seen(Option<IpAddr>),
}

/// Connects to the server of a node, and looks for the connection on the node.
fn call(cluster: &Cluster, system: &dyn System, remote: &dyn Remote) -> Result<Call, Error> {
    let node = remote.node();
    let port = system.client_port(node);
    let (host, called) = cluster.called_at(node, port);
    let before = Sockets::of(remote, system)?;
    let listeners = before.listeners().filter(|it| it.local.port() == port);
    let mut listeners = listeners.filter(|it| !it.local.ip().is_loopback() || is_loopback(&host));
    let Some(listener) = listeners.next() else {
        return Ok(Call::NoServer);
    };
    let stream = match connect(&host, called, cluster.slack()) {
        Ok(stream) => stream,
        Err(error) => return Ok(Call::Failed(error)),
    };
    let callers = |sockets: &Sockets| {
        let accepted = sockets.connections().filter(|it| it.local.port() == port);
        BTreeSet::<SocketAddr>::from_iter(accepted.map(|it| it.remote))
    };
    // A jump host needs a moment to pass the connection on.
    for _ in 0..3 {
        let new = &callers(&Sockets::of(remote, system)?) - &callers(&before);
        // A NAT keeps the port if it can. A jump host makes a connection of its own.
        let own = stream.local_addr().map(|it| it.port()).ok();
        let ours = new.iter().find(|it| Some(it.port()) == own);
        let mut all = BTreeSet::from_iter(new.iter().map(SocketAddr::ip));
        if let Some(first) = all.pop_first() {
            let only = all.is_empty().then_some(first);
            return Ok(Call::Seen(ours.map(SocketAddr::ip).or(only)));
        }
    }
    Ok(Call::Unseen {
        server_listens: listener.is_servers,
    })
}

/// Calls the servers, which must run, and sets the clients' addresses to those that the hosts see. A NAT or a forwarded port changes
/// them. They become unknown if a fault could not tell the clients from a node. `is_guess` says whether schism has chosen the address of
/// a node, at which this machine's network may have another server.
pub fn identify(
    cluster: &mut Cluster,
    system: &dyn System,
    is_guess: &dyn Fn(&Node) -> bool,
) -> Result<(), Failure> {
    let calls = cluster.on_each(cluster.members(), |_, remote| {
        Ok((call(cluster, system, remote)?, HostNetwork::of(remote)?))
    });
    let (calls, networks): (Vec<_>, Vec<_>) = calls.into_iter().collect::<Result<_, _>>()?;
    let (mut seen, mut are_all_seen, mut are_known) = (BTreeSet::new(), true, true);
    for (node, call) in cluster.members().iter().zip(calls) {
        let refusal = |why: &dyn std::fmt::Display| {
            Err(Failure::usage(words(
                cluster,
                node,
                system.client_port(node),
                why,
            )))
        };
        let is_forwarded = cluster.forwarded.contains_key(&node.name);
        match call {
            Call::Failed(error) => return refusal(&error),
            Call::Unseen { .. } if is_guess(node) && !is_forwarded => {
                return refusal(&"another server seems to answer there");
            }
            Call::Seen(Some(ip)) => {
                are_known &=
                    !ip.is_loopback() && !networks.iter().any(|it| it.addresses.contains(&ip));
                seen.insert(ip.to_string());
            }
            _ => (are_all_seen, are_known) = (false, are_known && !is_forwarded),
        }
    }
    if !are_all_seen {
        seen.extend(cluster.control_addresses.clone());
    }
    cluster.control_addresses = Vec::from_iter(seen.into_iter().filter(|_| are_known));
    Ok(())
}

/// Watches servers that are starting, so that a run does not wait for one that listens where the clients cannot reach it.
pub struct Startup {
    next: Instant,
    /// The nodes that the clients have not reached yet, each with whether the last look has failed.
    open: BTreeMap<Node, bool>,
}

impl Startup {
    /// Begins to watch these nodes.
    pub fn of(nodes: &[Node]) -> Self {
        Self {
            next: Instant::now() + LOOK_INTERVAL,
            open: nodes.iter().map(|it| (it.clone(), false)).collect(),
        }
    }

    /// Calls the servers if it is time. Fails if one has not been reached twice in a row.
    pub fn look(&mut self, cluster: &Cluster, system: &dyn System) -> Result<(), Failure> {
        if Instant::now() < self.next {
            return Ok(());
        }
        let nodes = Vec::from_iter(self.open.keys().cloned());
        let calls = cluster.on_each(&nodes, |_, remote| call(cluster, system, remote));
        for (node, call) in nodes.iter().zip(calls) {
            let why = match call {
                Ok(Call::NoServer) | Err(_) => None,
                Ok(Call::Failed(error)) => Some(error.to_string()),
                Ok(Call::Unseen {
                    server_listens: true,
                }) if cluster.forwarded.contains_key(&node.name) => {
                    Some("connections do not arrive at the server".to_owned())
                }
                Ok(_) => {
                    self.open.remove(node);
                    continue;
                }
            };
            if let (Some(true), Some(why)) = (self.open.insert(node.clone(), why.is_some()), why) {
                let port = system.client_port(node);
                return Err(Failure::infrastructure(words(cluster, node, port, &why)));
            }
        }
        self.next = Instant::now() + LOOK_INTERVAL;
        Ok(())
    }
}

//! Checks that a fault of the network lies in the way of the servers' own traffic. Probes only show that schism's packets are stopped.
//!
//! The check reads the TCP sockets of all nodes, and follows each connection of a server: through other programs on the nodes, such as
//! proxies, until it reaches another server or leaves the nodes. The traffic goes around the fault in these cases:
//! - It arrives at the other end of an affected link by an address that the fault does not know, or through a third node.
//! - It goes to a host that is no node, and that host connects to the server at the other end.
//! - It goes to such a host, and the servers have never been seen to talk directly.
//!
//! Servers that do not talk to each other at all have no traffic that could go around. UDP is cut like TCP, but is not followed.
//!
//! A fault that is limited to ports also misses the traffic if the servers use none of them on its links.

use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
};

use control::{Socket, Sockets};

use crate::PROBE_PORT;

/// The largest number of programs through which a connection is followed.
const RELAYS: usize = 4;

/// A node, with its sockets at one moment.
pub(crate) struct NodeSockets {
    pub(crate) name: String,
    /// The addresses by which faults know the node.
    pub(crate) addresses: Vec<IpAddr>,
    /// The port at which its server serves clients.
    pub(crate) client_port: u16,
    pub(crate) sockets: Sockets,
}

/// Two nodes, by their places in the cluster. A connection needs both directions, so the lower place is first.
type Link = (usize, usize);

fn link(a: usize, b: usize) -> Link {
    (a.min(b), a.max(b))
}

/// What has been seen of the servers' traffic in a run. It is kept because a fault may end the connections that it hits.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    /// The links that servers have used.
    used: BTreeSet<Link>,
    /// The ports at which servers have been called by other servers.
    ports: BTreeSet<u16>,
    /// The ports at which servers have listened for other hosts.
    listening: BTreeSet<u16>,
    /// The ports at which the servers' connections have arrived on other nodes, also at proxies.
    called: BTreeSet<u16>,
    /// The ports at which the nodes serve clients.
    client_ports: BTreeSet<u16>,
    /// The ports of TCP, and those of UDP, at which servers could be reached. If no process is known as a server, all count.
    open: [BTreeSet<u16>; 2],
}

/// The way of one connection of a server.
#[derive(Clone)]
struct Route {
    from: usize,
    /// The links on the way, if faults know both of their addresses.
    links: Vec<Link>,
    /// The first place on the way that faults do not know, or that is on a third node.
    detour: Option<String>,
    to: Goal,
    /// Whether the other end has accepted it. A probe of a port at which nobody listens never is.
    is_established: bool,
}

#[derive(Clone, Copy)]
enum Goal {
    /// A port of a node, and whether its server is what listens there.
    Node(usize, u16, bool),
    Outside(SocketAddr),
}

/// The nodes, and the addresses of schism's clients.
pub(crate) struct Endpoints<'a> {
    pub(crate) node_sockets: &'a [NodeSockets],
    pub(crate) clients: &'a [IpAddr],
}

impl Traffic {
    /// Takes note of the servers' connections. Returns how many of them use the links between the `affected` pairs of nodes, and
    /// one of the `ports` if there are any; or where the traffic goes instead.
    pub(crate) fn meets(
        &mut self,
        scene: &Endpoints<'_>,
        affected: &[(String, String)],
        ports: &[u16],
    ) -> Result<usize, String> {
        let place = |name: &String| scene.node_sockets.iter().position(|it| it.name == *name);
        let affected = affected.iter();
        let affected = affected.filter_map(|(a, b)| Some(link(place(a)?, place(b)?)));
        let affected = BTreeSet::from_iter(affected);
        let routes = scene.routes();
        self.learn(scene, &routes);
        let is_hit = |route: &&Route| route.links.iter().any(|it| affected.contains(it));
        let (hit, spared): (Vec<_>, Vec<_>) = routes.iter().partition(is_hit);
        let is_at_port = |route: &&Route| {
            ports.is_empty() || matches!(route.to, Goal::Node(_, port, _) if ports.contains(&port))
        };
        match spared
            .iter()
            .find_map(|it| self.around(scene, it, &affected))
        {
            Some(way) => Err(way),
            None => Ok(hit.into_iter().filter(is_at_port).count()),
        }
    }

    /// Returns the ports at which the servers call each other. If they were never seen to, returns those at which they listen.
    pub(crate) fn server_ports(&self) -> Vec<u16> {
        let ports = if self.ports.is_empty() {
            &self.listening
        } else {
            &self.ports
        };
        ports.iter().copied().collect()
    }

    /// Returns whether the servers may use a port between each other. They may call some only now and then, such as one for
    /// snapshots. That of the clients does not count, once the servers have been seen to call each other elsewhere.
    pub(crate) fn is_peers_port(&self, port: u16) -> bool {
        let [tcp, udp] = &self.open;
        // A container's published port has no listener on its node.
        let may_call = match self.client_ports.contains(&port) {
            true => self.called.is_empty(),
            false => tcp.contains(&port),
        };
        may_call || self.called.contains(&port) || udp.contains(&port)
    }

    /// Returns whether the clients may use a port.
    pub(crate) fn is_clients_port(&self, port: u16) -> bool {
        let [tcp, _] = &self.open;
        self.client_ports.contains(&port) || tcp.contains(&port) && !self.called.contains(&port)
    }

    fn learn_open_ports(&mut self, scene: &Endpoints<'_>) {
        let nodes = scene.node_sockets.iter();
        self.client_ports
            .extend(nodes.clone().map(|it| it.client_port));
        let tcp = Vec::from_iter(nodes.clone().flat_map(|it| it.sockets.listeners()));
        let udp = Vec::from_iter(nodes.flat_map(|it| it.sockets.udp()));
        for (open, sockets) in self.open.iter_mut().zip([tcp, udp]) {
            let counts = |it: &&Socket| {
                (it.is_servers || self.listening.is_empty()) && !it.local.ip().is_loopback()
            };
            open.extend(sockets.into_iter().filter(counts).map(|it| it.local.port()));
        }
    }

    fn learn(&mut self, scene: &Endpoints<'_>, routes: &[Route]) {
        let listeners = scene
            .node_sockets
            .iter()
            .flat_map(|it| it.sockets.listeners());
        let open = listeners.filter(|it| it.is_servers && !it.local.ip().is_loopback());
        self.listening.extend(open.map(|it| it.local.port()));
        self.learn_open_ports(scene);
        for route in routes {
            self.used.extend(&route.links);
            if let Goal::Node(_, port, is_server) = route.to {
                self.called.extend(route.is_established.then_some(port));
                self.ports.extend(is_server.then_some(port));
            }
        }
        // Of a short connection, only one closed end may be left. At the clients' port, that may be from a probe.
        for (here, sockets_of) in scene.node_sockets.iter().enumerate() {
            for socket in sockets_of.sockets.connections() {
                let Some(there) = scene.owner(socket.remote.ip()).filter(|it| *it != here) else {
                    continue;
                };
                let ends = [
                    (sockets_of, socket.local),
                    (&scene.node_sockets[there], socket.remote),
                ];
                let is_peers = |(of, end): &(&NodeSockets, SocketAddr)| {
                    end.port() != of.client_port && of.serves(end.port())
                };
                if ends.iter().any(is_peers) {
                    self.used.insert(link(here, there));
                }
            }
        }
    }

    /// Says how a route that uses no affected link goes around one, if it does.
    fn around(
        &self,
        scene: &Endpoints<'_>,
        route: &Route,
        affected: &BTreeSet<Link>,
    ) -> Option<String> {
        let name = |place: usize| &scene.node_sockets[place].name;
        let is_across = |other: &usize| affected.contains(&link(route.from, *other));
        let from = name(route.from);
        let outside = match route.to {
            Goal::Node(to, _, is_server) => {
                let detour = route.detour.as_ref()?;
                return (is_server && is_across(&to))
                    .then(|| format!("{from} reaches {} {detour}", name(to)));
            }
            Goal::Outside(address) => address,
        };
        let across = Vec::from_iter((0..scene.node_sockets.len()).filter(is_across));
        let is_called = |to: &&usize| {
            let (sockets_of, is_used) = (
                &scene.node_sockets[**to],
                self.used.contains(&link(route.from, **to)),
            );
            sockets_of.sockets.connections().any(|socket| {
                let port = socket.local.port();
                let is_client =
                    port == sockets_of.client_port && scene.clients.contains(&outside.ip());
                socket.remote.ip() == outside.ip()
                    && sockets_of.serves(port)
                    && !is_client
                    && (!is_used || self.ports.contains(&port))
            })
        };
        if let Some(to) = across.iter().find(is_called) {
            return Some(format!("{from} reaches {} through {outside}", name(*to)));
        }
        let is_alone = !(self.used.iter()).any(|(a, b)| [*a, *b].contains(&route.from));
        (!across.is_empty() && (is_alone || self.used.is_disjoint(affected))).then(|| {
            format!("{from} is connected to {outside}, and to no server on the affected links")
        })
    }
}

impl NodeSockets {
    fn listener(&self, port: u16) -> Option<&Socket> {
        let listeners = self.sockets.listeners();
        (listeners.filter(|it| it.local.port() == port)).max_by_key(|it| it.is_servers)
    }

    fn serves(&self, port: u16) -> bool {
        port != PROBE_PORT && self.listener(port).is_some_and(|it| it.is_servers)
    }

    /// Returns the connections that this node has made, as opposed to accepted.
    fn calls(&self) -> impl Iterator<Item = &Socket> {
        let listening = BTreeSet::from_iter(self.sockets.listeners().map(|it| it.local.port()));
        let connections = self.sockets.connections();
        connections.filter(move |it| !listening.contains(&it.local.port()))
    }
}

impl Endpoints<'_> {
    fn owner(&self, address: IpAddr) -> Option<usize> {
        (self.node_sockets.iter()).position(|it| it.addresses.contains(&address))
    }

    /// Returns whether a server on any node runs this program. One that has just been started may not be known as a server yet.
    fn is_server(&self, program: &str) -> bool {
        let listeners = self
            .node_sockets
            .iter()
            .flat_map(|it| it.sockets.listeners());
        let mut holders = listeners
            .filter(|it| it.is_servers)
            .flat_map(|it| &it.holder);
        holders.any(|(_, name)| name == program)
    }

    fn routes(&self) -> Vec<Route> {
        let mut routes = Vec::new();
        for (from, sockets_of) in self.node_sockets.iter().enumerate() {
            // In a container, all sockets count as the server's, also those of probes.
            let is_probe = |it: &Socket| {
                let port = it.remote.port();
                port == PROBE_PORT || (port == sockets_of.client_port && !it.is_established)
            };
            for call in sockets_of
                .calls()
                .filter(|it| it.is_servers && !is_probe(it))
            {
                let route = Route {
                    from,
                    links: Vec::new(),
                    detour: None,
                    to: Goal::Outside(call.remote),
                    is_established: call.is_established,
                };
                self.follow(from, call, route, &mut Vec::new(), &mut routes);
            }
        }
        routes
    }

    /// Adds the routes that go on with a connection that a node has made. `relays` has the processes that were already followed.
    fn follow(
        &self,
        here: usize,
        call: &Socket,
        mut route: Route,
        relays: &mut Vec<(usize, u32)>,
        routes: &mut Vec<Route>,
    ) {
        let Some((there, source)) = self.arrival(here, call) else {
            route.to = Goal::Outside(call.remote);
            return routes.push(route);
        };
        // The nodes of one host all see its sockets.
        let (host, port) = (&self.node_sockets[there].addresses, call.remote.port());
        let is_called =
            |it: &NodeSockets| !host.is_empty() && it.addresses == *host && it.serves(port);
        let there = self
            .node_sockets
            .iter()
            .position(is_called)
            .unwrap_or(there);
        let sockets_of = &self.node_sockets[there];
        if there != here {
            let unknown = [(here, source), (there, call.remote.ip())].into_iter();
            let mut unknown =
                unknown.filter(|(of, ip)| !self.node_sockets[*of].addresses.contains(ip));
            match unknown.next() {
                Some((_, ip)) => drop(route.detour.get_or_insert(format!("by the address {ip}"))),
                None => route.links.push(link(here, there)),
            }
            route.to = Goal::Node(there, port, sockets_of.serves(port));
            routes.push(route.clone());
        }
        let relay = sockets_of.listener(port).filter(|it| !it.is_servers);
        let Some((process, program)) = relay.and_then(|it| it.holder.as_ref()) else {
            return;
        };
        if relays.len() >= RELAYS || relays.contains(&(there, *process)) || self.is_server(program)
        {
            return;
        }
        relays.push((there, *process));
        if there != route.from {
            let through = format!("through {program} on {}", sockets_of.name);
            route.detour.get_or_insert(through);
        }
        let is_its = |it: &&Socket| it.holder.as_ref().is_some_and(|(id, _)| id == process);
        for next in sockets_of.calls().filter(is_its) {
            self.follow(there, next, route.clone(), relays, routes);
        }
    }

    /// Returns the node at which a connection arrives, and the address from which it seems to come there.
    fn arrival(&self, here: usize, call: &Socket) -> Option<(usize, IpAddr)> {
        let (from, to) = (call.local, call.remote);
        if to.ip().is_loopback() || to.ip() == from.ip() {
            return Some((here, from.ip()));
        }
        let other_end = |fits: &dyn Fn(SocketAddr) -> bool| {
            self.node_sockets
                .iter()
                .enumerate()
                .find_map(|(there, sockets_of)| {
                    let mut all = sockets_of.sockets.connections();
                    let end = all.find(|it| it.local == to && fits(it.remote))?;
                    Some((there, end.remote.ip()))
                })
        };
        // A NAT changes the address of the source, but keeps its port if it can. By chance, a client may have that port too.
        let is_translated = |seen: SocketAddr| {
            let is_other = self.clients.contains(&seen.ip())
                || self.owner(seen.ip()).is_some_and(|it| it != here);
            seen.port() == from.port() && !is_other
        };
        // The other end may be closed, or behind a NAT of its own.
        let by_address = || {
            Some((
                self.owner(to.ip())?,
                *self.node_sockets[here].addresses.first()?,
            ))
        };
        (other_end(&|seen| seen == from))
            .or_else(|| other_end(&is_translated))
            .or_else(by_address)
    }
}

#[cfg(test)]
mod tests;

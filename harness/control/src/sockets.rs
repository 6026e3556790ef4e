//! The sockets of a node, and whose they are. They show whose server listens at a port, and where the servers' traffic goes. They
//! are read from `/proc`, so the node needs only shell tools.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use crate::{Daemon, Error, Node, Remote, RemoteExt, System};

/// The sockets of a node at one moment.
#[derive(Debug, Clone, Default)]
pub struct Sockets(Vec<Socket>);

/// A socket of TCP or UDP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Socket {
    /// The node's own end. An IPv4 address never appears in the form of IPv6.
    pub local: SocketAddr,
    /// The other end.
    pub remote: SocketAddr,
    role: Role,
    /// Whether it is an open connection, and neither opening nor closing.
    pub is_established: bool,
    /// The ID and the name of a process that holds it. A closed socket lingers without one.
    pub holder: Option<(u32, String)>,
    /// Whether a process of the system under test holds it.
    pub is_servers: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Listener,
    Connection,
    Udp,
}

impl Sockets {
    /// Reads the sockets of a node on which `system` runs, or is to run.
    pub fn of(remote: &dyn Remote, system: &dyn System) -> Result<Self, Error> {
        let look = server(system, remote.node()).sockets();
        let look = look.deadline(Duration::from_secs(10));
        let Some(container) = remote.container() else {
            return Ok(Self::parse(&remote.run(&look)?.text()));
        };
        let Self(mut all) = Self::parse(&remote.run(&container.within(look))?.text());
        for socket in &mut all {
            socket.is_servers = socket.holder.is_some();
        }
        Ok(Self(all))
    }

    /// Reads what `daemon/sockets.sh` prints, and ignores all other lines.
    pub fn parse(text: &str) -> Self {
        let mut family = BTreeSet::new();
        let (mut holders, mut names) = (BTreeMap::new(), BTreeMap::new());
        let (mut rows, mut process, mut is_udp) = (Vec::new(), 0, false);
        for line in text.lines() {
            if let Some(ids) = line.strip_prefix("family ") {
                family.extend(ids.split(' ').filter_map(|id| id.parse::<u32>().ok()));
            } else if let Some((id, rest)) =
                (line.strip_prefix("/proc/")).and_then(|path| path.split_once('/'))
            {
                process = id.parse().unwrap_or_default();
                names.extend(rest.strip_prefix("comm:").map(|name| (process, name)));
            } else if let Some((_, inode)) = line.split_once("-> socket:[") {
                let holder = holders
                    .entry(inode.trim_end_matches(']'))
                    .or_insert(process);
                if family.contains(&process) {
                    *holder = process;
                }
            } else if line == "udp" {
                is_udp = true;
            } else {
                rows.push((line, is_udp));
            }
        }
        let socket = |(row, is_udp): (&str, bool)| {
            // The columns of /proc/net/tcp are described in the kernel's proc_net_tcp.rst.
            let columns = Vec::from_iter(row.split_whitespace());
            let holder = holders.get(columns.get(9)?);
            let name = |id| names.get(id).copied().unwrap_or_default().to_owned();
            Some(Socket {
                local: address(columns[1])?,
                remote: address(columns[2])?,
                role: match columns[3] {
                    _ if is_udp => Role::Udp,
                    "0A" => Role::Listener,
                    _ => Role::Connection,
                },
                is_established: columns[3] == "01",
                holder: holder.map(|id| (*id, name(id))),
                is_servers: holder.is_some_and(|id| family.contains(id)),
            })
        };
        Self(rows.into_iter().filter_map(socket).collect())
    }

    /// Returns the sockets that wait for connections.
    pub fn listeners(&self) -> impl Iterator<Item = &Socket> {
        self.with(Role::Listener)
    }

    /// Returns the connections in all states.
    pub fn connections(&self) -> impl Iterator<Item = &Socket> {
        self.with(Role::Connection)
    }

    /// Returns the sockets of UDP, which are neither listeners nor connections.
    pub fn udp(&self) -> impl Iterator<Item = &Socket> {
        self.with(Role::Udp)
    }

    fn with(&self, role: Role) -> impl Iterator<Item = &Socket> {
        self.0.iter().filter(move |socket| socket.role == role)
    }
}

/// Returns a daemon whose processes are those of the system on a node. It has none if the system does not name them.
fn server(system: &dyn System, node: &Node) -> Daemon {
    let processes = system.processes();
    processes
        .and_then(|it| it.as_daemon(node))
        .unwrap_or_else(|| Daemon {
            argv: Vec::new(),
            directory: String::new(),
            log: String::new(),
            pid_file: (processes.and_then(|it| it.pid_file(node))).unwrap_or_default(),
        })
}

/// Parses an address as the kernel of a little-endian machine prints it: `0100007F:094B` is 127.0.0.1:2379.
fn address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let ip = match ip.len() {
        8 => IpAddr::from(u32::from_str_radix(ip, 16).ok()?.to_le_bytes()),
        32 => {
            let mut bytes = u128::from_str_radix(ip, 16).ok()?.to_be_bytes();
            bytes.chunks_mut(4).for_each(<[u8]>::reverse);
            IpAddr::from(bytes).to_canonical()
        }
        _ => return None,
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream, UdpSocket};

    use super::*;
    use crate::Local;

    #[test]
    fn the_addresses_of_both_families_are_read() {
        for (text, meant) in [
            ("0100007F:094B", "127.0.0.1:2379"),
            ("0000000000000000FFFF00000B014D0A:094C", "10.77.1.11:2380"),
            ("010077FD000000000000000012000000:0016", "[fd77:1::12]:22"),
        ] {
            assert_eq!(address(text), meant.parse().ok(), "{text}");
        }
        for bad in [
            "",
            "local_address",
            "0100007F",
            "01é0007:1",
            "0100007F:10000",
        ] {
            assert_eq!(address(bad), None, "{bad}");
        }
    }

    #[test]
    fn a_socket_of_this_process_is_found_with_its_holder() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let at = listener.local_addr().unwrap();
        let _client = TcpStream::connect(at).unwrap();
        let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
        let nobody = Daemon {
            argv: Vec::new(),
            directory: String::new(),
            log: String::new(),
            pid_file: String::new(),
        };
        let look = crate::Command {
            root: false,
            ..nobody.sockets()
        };
        let said = Local::new(Node::new("n1", "127.0.0.1")).run(&look);
        let sockets = Sockets::parse(&said.unwrap().text());
        let own = sockets.listeners().find(|it| it.local == at).unwrap();
        assert!(own.holder.is_some() && !own.is_servers, "{own:?}");
        let mut connections = sockets.connections();
        assert!(connections.any(|it| it.remote == at && it.is_established));
        let mut bound = sockets.udp();
        assert!(bound.any(|it| it.local == udp.local_addr().unwrap() && it.holder.is_some()));
    }
}

//! Describes where servers listen and how clients log in to them, also for servers that schism does not start (`--at HOST:PORT`).

use std::path::PathBuf;

use control::{Node, Password};

/// A server that clients connect to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    /// The server's host address, and the node name (such as `n1`) by which a run refers to the server.
    pub node: Node,
    /// The port for clients.
    pub port: u16,
}

impl Server {
    /// Returns one server on each of these nodes, all with the same port.
    pub fn on_each(nodes: &[Node], port: u16) -> Vec<Self> {
        let nodes = nodes.iter().cloned();
        nodes.map(|node| Self { node, port }).collect()
    }

    /// Finds the server of a node.
    pub fn of<'a>(servers: &'a [Self], node: &Node) -> Result<&'a Self, String> {
        let server = servers.iter().find(|server| server.node.name == node.name);
        server.ok_or_else(|| format!("there is no server on {}", node.name))
    }

    /// Returns the address for clients; see [`host_port`].
    pub fn address(&self) -> String {
        host_port(&self.node.address, self.port)
    }
}

/// Returns `HOST:PORT`, with brackets around an IPv6 address, as in a URL.
pub fn host_port(host: &str, port: u16) -> String {
    match host.contains(':') {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    }
}

/// The credentials of clients, and the encryption of connections.
#[derive(Debug, Clone, Default)]
pub struct Login {
    /// The name of the user; `None` for the system's default user.
    pub user: Option<String>,
    /// The user's password.
    pub password: Option<Password>,
    /// The encryption of connections.
    pub tls: Tls,
}

/// The encryption of connections.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Tls {
    /// No encryption.
    #[default]
    Off,
    /// Encryption, with a check of the server's certificate.
    Verified {
        /// The file with the trusted certificate authorities; `None` to use those of the operating system.
        ca: Option<PathBuf>,
    },
    /// Encryption, without a check of the server's certificate.
    Unverified,
}

/// Servers that other people run, with the information that a run needs to use them.
#[derive(Debug, Clone)]
pub struct Servers {
    /// The servers.
    pub at: Vec<Server>,
    /// The credentials of clients.
    pub login: Login,
    /// The name under which a run stores all its data: lowercase letters, digits and underscores. No other program uses it.
    pub space: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_of_a_node_is_fit_for_a_url() {
        let nodes = [Node::new("n1", "db.example"), Node::new("n2", "::1")];
        let servers = Server::on_each(&nodes, 80);
        let address = |node: &Node| Server::of(&servers, node).map(Server::address);
        assert_eq!(address(&nodes[0]).as_deref(), Ok("db.example:80"));
        assert_eq!(address(&nodes[1]).as_deref(), Ok("[::1]:80"));
        assert!(address(&Node::new("n3", "::1")).is_err());
    }
}

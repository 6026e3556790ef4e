//! Describes existing servers that schism tests but does not start (`--at HOST:PORT`), and how clients log in to them.

use std::path::PathBuf;

use control::{Node, Password};

/// A server that other people run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    /// The server's host address, and the node name (such as `n1`) by which a run refers to the server.
    pub node: Node,
    /// The port for clients.
    pub port: u16,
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

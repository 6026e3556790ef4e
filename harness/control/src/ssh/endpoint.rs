//! The settings of an SSH connection: the address of the node, the ways to log in, and the host keys that are trusted.

use std::{fmt, path::PathBuf, time::Duration};

use crate::{Error, Node};

/// A secret that is never printed.
#[derive(Clone, PartialEq, Eq)]
pub struct Password(String);

impl Password {
    /// Creates a password from its text.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }
    /// Returns the text of the password, for code that logs in or calls sudo.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(secret)")
    }
}

/// A way to log in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Auth {
    /// The keys in the SSH agent of the user.
    Agent,
    /// A private key.
    Key {
        /// The file with the key.
        file: PathBuf,
        /// The passphrase of the key, if the key is encrypted.
        passphrase: Option<Password>,
    },
    /// A password.
    Password(Password),
}

/// The host keys that are trusted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HostKeys {
    /// The keys in this file, which has the format of OpenSSH's `known_hosts`.
    Known(PathBuf),
    /// Only this key, in the form `ssh-ed25519 AAAA…`. This is for hosts that schism itself created.
    Pinned(String),
}

/// The settings for logging in to a node.
#[derive(Debug, Clone)]
pub struct Endpoint {
    pub(super) node: Node,
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) user: String,
    pub(super) auth: Vec<Auth>,
    pub(super) host_keys: HostKeys,
    pub(super) sudo_password: Option<Password>,
    pub(super) patience: Duration,
    pub(super) slack: Option<Duration>,
    pub(super) key_name: Option<String>,
    pub(super) proxy: Option<Vec<String>>,
}

impl Endpoint {
    /// Creates the settings for logging in to `node` as `user`, trusting `host_keys`. By default, the connection uses the node's
    /// own address, port 22, and the keys of the SSH agent.
    pub fn new(node: Node, user: impl Into<String>, host_keys: HostKeys) -> Self {
        Self {
            host: node.address.clone(),
            node,
            port: 22,
            user: user.into(),
            auth: vec![Auth::Agent],
            host_keys,
            sudo_password: None,
            patience: Duration::from_secs(10),
            slack: None,
            key_name: None,
            proxy: None,
        }
    }
    /// Sets the port of the SSH server.
    pub fn port(mut self, port: u16) -> Self {
        self.port = port;
        self
    }
    /// Sets the ways to log in. They are tried in this order.
    pub fn auth(mut self, auth: Vec<Auth>) -> Self {
        self.auth = auth;
        self
    }
    /// Sets the password for sudo.
    pub fn sudo_password(mut self, password: Option<Password>) -> Self {
        self.sudo_password = password;
        self
    }
    /// Sets the total time allowed for connecting and logging in. An open session gets the same time to accept a new command.
    pub fn patience(mut self, patience: Duration) -> Self {
        self.patience = patience;
        self
    }
    /// Sets the time that every limit gets in addition: see [`Remote::slack`](crate::Remote::slack). With `None`, it is measured.
    pub fn slack(mut self, slack: Option<Duration>) -> Self {
        self.slack = slack;
        self
    }
    /// Sets the name under which `known_hosts` lists the host's key, if that name is not the host's address.
    pub fn key_name(mut self, name: Option<String>) -> Self {
        self.key_name = name;
        self
    }
    /// Sets a proxy command, for an SSH server that cannot be reached directly. The connection then uses the standard input and
    /// output of this command.
    pub fn proxy(mut self, command: Option<Vec<String>>) -> Self {
        self.proxy = command;
        self
    }
    /// Gives the node another address, which SSH does not use.
    pub fn set_node_address(&mut self, address: String) {
        self.node.address = address;
    }
    /// Returns the host and the port as people write them: `host:port`.
    pub(super) fn address(&self) -> String {
        match self.host.contains(':') {
            true => format!("[{}]:{}", self.host, self.port),
            false => format!("{}:{}", self.host, self.port),
        }
    }
    /// Returns the name of the host in `known_hosts`. The name is `key_name` if that is set. Otherwise it is `host` for port 22,
    /// and `[host]:port` for any other port.
    pub(super) fn known_as(&self) -> String {
        if let Some(name) = &self.key_name {
            return name.to_ascii_lowercase();
        }
        let host = self.host.to_ascii_lowercase();
        match self.port {
            22 => host,
            port => format!("[{host}]:{port}"),
        }
    }
    pub(super) fn unreachable(&self, reason: String) -> Error {
        Error::Unreachable {
            node: self.node.name.clone(),
            address: self.address(),
            reason,
        }
    }
}

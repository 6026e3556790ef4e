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
    /// The keys in these files, which have the format of OpenSSH's `known_hosts`. A new key belongs into the first.
    Known(Vec<PathBuf>),
    /// Only this key, in the form `ssh-ed25519 AAAA…`. This is for hosts that schism itself created.
    Pinned(String),
    /// Only the key that OpenSSH has trusted at the first login.
    Seen {
        /// The type of the key, such as `ssh-ed25519`.
        kind: String,
        /// The fingerprint, in the form `SHA256:…`.
        fingerprint: String,
    },
}

/// How OpenSSH's `ssh` logs in to a node.
#[derive(Debug, Clone, Default)]
pub struct OpenSsh {
    /// The name of the host, as the user would give it to `ssh`.
    pub destination: String,
    /// The options for `ssh`.
    pub arguments: Vec<String>,
    /// The setting `ProxyJump` or `ProxyCommand` of the host.
    pub proxy: Option<String>,
    /// The socket at which the user may have a connection open.
    pub control_path: Option<PathBuf>,
    /// True if the host's settings have nothing that a connection of libssh2 would lack.
    pub is_plain: bool,
    /// The passphrase of locked keys.
    pub passphrase: Option<Password>,
    /// The password of the node.
    pub password: Option<Password>,
    /// The password of the jump hosts.
    pub jump_password: Option<Password>,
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
    pub(super) openssh: Option<OpenSsh>,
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
            openssh: None,
        }
    }
    /// Sets the port of the SSH server.
    pub fn port(mut self, port: u16) -> Self {
        self.port = port;
        self
    }
    /// Sets the ways in which libssh2 logs in. They are tried in this order.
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
    /// Lets OpenSSH make the first login, and all further ones unless libssh2 can repeat it.
    pub fn openssh(mut self, how: Option<OpenSsh>) -> Self {
        self.openssh = how;
        self
    }
    /// Returns a name for the server that a connection meets first. Nodes behind one jump host have the same.
    pub(super) fn first_server(&self) -> String {
        let proxy = self.openssh.as_ref().and_then(|it| it.proxy.clone());
        proxy.unwrap_or_else(|| self.address())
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
    /// Returns the name of the host in `known_hosts`: `host` for port 22, and `[host]:port` for any other port.
    pub(super) fn known_as(&self) -> String {
        let host = self.host.to_ascii_lowercase();
        match self.port {
            22 => host,
            port => format!("[{host}]:{port}"),
        }
    }
    pub(super) fn refused(&self, reason: String) -> Error {
        Error::Auth {
            node: self.node.name.clone(),
            user: self.user.clone(),
            reason,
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

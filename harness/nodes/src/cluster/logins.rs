//! Works out how to log in to each host, from the user's settings for schism and for `ssh`.

use std::path::{Path, PathBuf};

use config::{ClusterConfig, LoginConfig, Secret, SshConfig, nodes::NodeSpec};
use control::{Auth, Endpoint, HostKeys, Node, OpenSsh, Password};
use exit::Failure;
use files::passwords;

use crate::cluster::{access::name_of, ssh_config::Host};

/// How to log in to hosts.
pub struct Logins {
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) hosts: Vec<(String, u16)>,
}

impl Logins {
    /// Returns the position of the first node with the same address and port as the one at this position.
    pub fn first_beside(&self, at: usize) -> usize {
        self.hosts
            .iter()
            .position(|it| *it == self.hosts[at])
            .unwrap_or(at)
    }

    /// Reads the settings, keys and secrets. No host is contacted.
    pub fn of(nodes: &[NodeSpec], ssh: &SshConfig) -> Result<Self, Failure> {
        for spec in nodes {
            if let Some((lab, node)) = lab::Lab::whose(&spec.host) {
                return Err(Failure::usage(format!(
                    "{}: this is {node} of lab {lab}; use --lab {lab}",
                    spec.host
                )));
            }
        }
        let home = std::env::var_os("HOME").map(PathBuf::from);
        let home = home.unwrap_or_default();
        let mut endpoints = Vec::new();
        let mut hosts = Vec::new();
        for (place, spec) in nodes.iter().enumerate() {
            let host = Host::of(spec, ssh, &home)?;
            hosts.push((host.address.clone(), host.port));
            let node = Node::new(name_of(place, spec), host.address.clone());
            endpoints.push(endpoint(node, spec, ssh, host, &home)?);
        }
        Ok(Self { endpoints, hosts })
    }
}

pub(super) fn lab_endpoint(to: lab::SshAccess) -> Endpoint {
    let key = Auth::Key {
        file: to.private_key,
        passphrase: None,
    };
    Endpoint::new(to.node, to.user, HostKeys::Pinned(to.host_key))
        .port(to.port)
        .auth(vec![key])
}

/// Returns the way to log in to a node. The node's own settings take precedence over those of the cluster.
fn endpoint(
    node: Node,
    spec: &NodeSpec,
    ssh: &SshConfig,
    host: Host,
    home: &Path,
) -> Result<Endpoint, Failure> {
    let user = host.user.ok_or_else(|| {
        Failure::usage(format!(
            "{spec}: no user to log in as; set one with --ssh-user NAME"
        ))
    })?;
    let either = |own: &Option<Secret>, shared: &Option<Secret>| {
        secret(if own.is_some() { own } else { shared })
    };
    let passphrase = either(&spec.passphrase, &ssh.passphrase)?;
    let password = either(&spec.password, &ssh.password)?;
    let sudo = either(&spec.sudo_password, &ssh.sudo_password)?.or(password.clone());
    let key = |file| Auth::Key {
        file,
        passphrase: passphrase.clone(),
    };
    let mut auth = match host.key {
        Some(file) => vec![key(file)],
        None => {
            let usual = ["id_ed25519", "id_ecdsa", "id_rsa"].map(|it| home.join(".ssh").join(it));
            let there = usual.into_iter().filter(|file| file.is_file()).map(key);
            [Auth::Agent].into_iter().chain(there).collect()
        }
    };
    auth.extend(password.clone().map(Auth::Password));
    let openssh = match host.openssh {
        Some(how) => Some(OpenSsh {
            // A node's own password is for no other host.
            jump_password: how
                .proxy
                .as_ref()
                .map_or(Ok(None), |_| secret(&ssh.password))?,
            passphrase,
            password,
            ..how
        }),
        None => None,
    };
    Ok(Endpoint::new(node, user, HostKeys::Known(host.known_hosts))
        .port(host.port)
        .auth(auth)
        .openssh(openssh)
        .slack(ssh.slack.map(|it| it.0))
        .sudo_password(sudo))
}

/// Reads a secret, if there is one.
pub(crate) fn secret(of: &Option<Secret>) -> Result<Option<Password>, Failure> {
    let Some(of) = of else { return Ok(None) };
    of.read().map(|text| Some(Password::new(&text)))
}

/// Returns the texts of all secrets that can be read now, so that they can be hidden in output.
pub fn secrets(cluster: &ClusterConfig, login: &LoginConfig) -> Vec<String> {
    let (ssh, hosts) = (
        &cluster.ssh,
        cluster.nodes.iter().chain(&cluster.engine_host),
    );
    let shared = [
        &ssh.passphrase,
        &ssh.password,
        &ssh.sudo_password,
        &login.password,
    ];
    let own = hosts.flat_map(|it| [&it.passphrase, &it.password, &it.sudo_password]);
    // Hiding a secret means printing it once, for the CI service to read. The password of a URL is not even printed for that.
    let of_url = |secret: &&Secret| matches!(secret, Secret::Env(name) if name.starts_with(passwords::VARIABLE));
    let texts = shared
        .into_iter()
        .chain(own)
        .flatten()
        .filter(|secret| !of_url(secret))
        .map(Secret::read);
    texts.filter_map(Result::ok).collect()
}

//! Works out how to log in to each host, from the user's settings for schism and for `ssh`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use config::{LoginConfig, Secret, SshConfig, nodes::NodeSpec};
use control::{Auth, Endpoint, HostKeys, Node, Password};
use exit::Failure;
use files::passwords;

use crate::cluster::{access::name_of, known_hosts::KnownHosts, ssh_config::Host};

/// How to log in to hosts.
pub struct Logins {
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) hosts: Vec<(String, u16)>,
    pub(super) trusted: BTreeMap<String, KnownHosts>,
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
        let mut trusted = BTreeMap::new();
        for (place, spec) in nodes.iter().enumerate() {
            let known = Host::of(&spec.host, &home)?;
            let address = known.address.clone().unwrap_or_else(|| spec.host.clone());
            let port = spec.port.or(known.port).unwrap_or(22);
            hosts.push((address.clone(), port));
            let node = Node::new(name_of(place, spec), address);
            let files = known_hosts(ssh, &known, &home)?;
            let to = endpoint(node, spec, ssh, known, files.keys(), &home)?;
            endpoints.push(to.port(port));
            trusted.insert(name_of(place, spec), files);
        }
        Ok(Self {
            endpoints,
            hosts,
            trusted,
        })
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

/// Returns the files of trusted host keys for a host: only the one that the user gave to schism, or else all that `ssh` reads.
fn known_hosts(ssh: &SshConfig, host: &Host, home: &Path) -> Result<KnownHosts, Failure> {
    if let Some(file) = &ssh.known_hosts {
        return KnownHosts::of(vec![files::home(file.clone())], Vec::new());
    }
    let usual = |first: PathBuf| {
        let mut second = first.clone();
        second.as_mut_os_string().push("2");
        vec![first, second]
    };
    let (own, global) = (host.known_hosts.clone(), host.global_known_hosts.clone());
    KnownHosts::of(
        own.unwrap_or_else(|| usual(home.join(".ssh/known_hosts"))),
        global.unwrap_or_else(|| usual("/etc/ssh/ssh_known_hosts".into())),
    )
}

/// Returns the way to log in to a node. The user's settings for schism take precedence over `~/.ssh/config`.
fn endpoint(
    node: Node,
    spec: &NodeSpec,
    ssh: &SshConfig,
    host: Host,
    host_keys: HostKeys,
    home: &Path,
) -> Result<Endpoint, Failure> {
    let user = spec
        .user
        .clone()
        .or_else(|| ssh.user.clone())
        .or(host.user)
        .or_else(|| std::env::var("USER").ok());
    let user = user.ok_or_else(|| {
        Failure::usage(format!(
            "{spec}: no user to log in as; set one with --ssh-user NAME"
        ))
    })?;
    let passphrase = secret(&ssh.passphrase)?;
    let mut auth = Vec::new();
    match ssh.key.clone().map(files::home) {
        Some(file) if !file.is_file() => {
            return Err(Failure::usage(format!(
                "the private key {} does not exist",
                file.display()
            )));
        }
        Some(file) => auth.push(Auth::Key { file, passphrase }),
        None => {
            let usual =
                ["id_ed25519", "id_ecdsa", "id_rsa"].map(|name| home.join(".ssh").join(name));
            let keys = match host.keys.is_empty() {
                true => usual.to_vec(),
                false => host.keys.into_iter().map(files::home).collect(),
            };
            let there = keys.into_iter().filter(|file| file.is_file());
            auth.extend(there.map(|file| Auth::Key {
                file,
                passphrase: passphrase.clone(),
            }));
            let agent = if host.only_keys { auth.len() } else { 0 };
            auth.insert(agent, Auth::Agent);
        }
    }
    auth.extend(secret(&ssh.password)?.map(Auth::Password));
    let sudo = secret(&ssh.sudo_password)?;
    Ok(Endpoint::new(node, user, host_keys)
        .auth(auth)
        .key_name(host.key_name)
        .proxy(host.proxy)
        .slack(ssh.slack.map(|it| it.0))
        .sudo_password(sudo))
}

/// Reads a secret, if there is one.
pub(crate) fn secret(of: &Option<Secret>) -> Result<Option<Password>, Failure> {
    let Some(of) = of else { return Ok(None) };
    of.read().map(|text| Some(Password::new(&text)))
}

/// Returns the texts of all secrets that can be read now, so that they can be hidden in output.
pub fn secrets(ssh: &SshConfig, login: &LoginConfig) -> Vec<String> {
    let all = [
        &ssh.passphrase,
        &ssh.password,
        &ssh.sudo_password,
        &login.password,
    ];
    // Hiding a secret means printing it once, for the CI service to read. The password of a URL is not even printed for that.
    let of_url = |secret: &&Secret| matches!(secret, Secret::Env(name) if name.starts_with(passwords::VARIABLE));
    let texts = all
        .into_iter()
        .flatten()
        .filter(|secret| !of_url(secret))
        .map(Secret::read);
    texts.filter_map(Result::ok).collect()
}

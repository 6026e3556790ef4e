//! Checks the host key of a server for libssh2, and words the refusal of one, also for OpenSSH. schism sends no password and no
//! command until the server has passed this check.
//!
//! A server has several keys of different types, and presents a key of the type that the client prefers. So schism reads the
//! trusted keys first, and tells the server that it prefers keys of those types. OpenSSH does the same (ssh_config(5),
//! `HostKeyAlgorithms`). Otherwise, a host whose RSA key is trusted could present its Ed25519 key, for example, and would count as
//! unknown or changed.
//!
//! If OpenSSH is not installed, schism reads `known_hosts` in its place (sshd(8), "SSH_KNOWN_HOSTS FILE FORMAT"). Host names may be plain or hashed. For a
//! port other than 22, the name is `[host]:port`. If no key is listed for `[host]:port`, a key listed for `host` alone is
//! accepted instead. Patterns and certificate authorities are not supported, so a host that is trusted only through one of them
//! counts as unknown. A key that is revoked for any host is refused for all hosts.

use std::{
    fs,
    io::ErrorKind,
    path::{Path, PathBuf},
};

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, STANDARD_NO_PAD},
};
use ssh2::{CheckResult, HashType, KnownHostFileKind, MethodType, Session};

use super::{Endpoint, HostKeys};
use crate::Error;

/// The keys that are trusted for one host, and the keys that are refused for all hosts.
#[derive(Default)]
pub(super) struct Trusted {
    /// The keys listed for the host's name and port.
    own: Vec<Vec<u8>>,
    /// The keys listed for the host's name alone, without a port. This list is used only if the port is not 22. Its keys may belong
    /// to another SSH server on the same host.
    shared: Vec<Vec<u8>>,
    /// The keys that were revoked.
    revoked: Vec<Vec<u8>>,
}

impl Trusted {
    /// Reads the keys that are trusted for a host. Sends nothing over `session`: libssh2 just requires a session for its
    /// `known_hosts` functions.
    pub(super) fn read(session: &Session, to: &Endpoint) -> Result<Self, Error> {
        match &to.host_keys {
            HostKeys::Pinned(line) => Ok(Self {
                own: line
                    .split_whitespace()
                    .nth(1)
                    .and_then(blob)
                    .into_iter()
                    .collect(),
                ..Self::default()
            }),
            HostKeys::Seen { .. } => Ok(Self::default()),
            HostKeys::Known(files) => {
                let mut text = String::new();
                for file in files {
                    match fs::read(file) {
                        Ok(bytes) => text += &(String::from_utf8_lossy(&bytes) + "\n"),
                        Err(e) if e.kind() == ErrorKind::NotFound => {}
                        Err(e) => {
                            let why = format!("{} cannot be read: {e}", file.display());
                            return Err(refusal(to, why));
                        }
                    }
                }
                Ok(Self::parse(session, to, &text))
            }
        }
    }

    fn parse(session: &Session, to: &Endpoint, text: &str) -> Self {
        let mut trusted = Self::default();
        let name = to.host.to_ascii_lowercase();
        for line in text.lines().map(str::trim) {
            let (marker, line) = match line.split_once(char::is_whitespace) {
                Some((marker, rest)) if marker.starts_with('@') => (marker, rest.trim_start()),
                _ => ("", line),
            };
            let Some(key) = line.split_whitespace().nth(2).and_then(blob) else {
                continue;
            };
            if marker == "@revoked" {
                trusted.revoked.push(key);
            } else if marker.is_empty() && is_for(session, line, &key, &to.known_as()) {
                trusted.own.push(key);
            } else if marker.is_empty() && is_for(session, line, &key, &name) {
                trusted.shared.push(key);
            }
        }
        trusted
    }

    /// Makes the session ask the server first for keys of the trusted types.
    pub(super) fn prefer(&self, session: &Session, to: &Endpoint) -> Result<(), ssh2::Error> {
        let keys = match self.own.is_empty() {
            true => &self.shared,
            false => &self.own,
        };
        let types = match &to.host_keys {
            HostKeys::Seen { kind, .. } => vec![kind.as_str()],
            _ => keys.iter().filter_map(|key| key_type(key)).collect(),
        };
        let mut methods = session.supported_algs(MethodType::HostKey)?;
        methods.retain(|method| !method.contains("-cert-"));
        methods.sort_by_key(|method| !types.contains(&signs_for(method)));
        session.method_pref(MethodType::HostKey, &methods.join(","))
    }

    /// Checks the key that the server presented.
    pub(super) fn check(&self, session: &Session, to: &Endpoint) -> Result<(), Error> {
        let Some((key, _)) = session.host_key() else {
            return Err(refusal(to, "the server showed no host key".to_owned()));
        };
        let among = |keys: &[Vec<u8>]| keys.iter().any(|k| k == key);
        let (address, print) = (to.address(), fingerprint(session));
        let reason = match &to.host_keys {
            _ if among(&self.revoked) => revoked(to, &print),
            _ if among(&self.own) => return Ok(()),
            HostKeys::Pinned(_) => {
                format!(
                    "{address} shows a different host key from the one that was generated for it ({print})"
                )
            }
            HostKeys::Seen { fingerprint, .. } if *fingerprint == print => return Ok(()),
            HostKeys::Seen { fingerprint, .. } => format!(
                "THE HOST KEY OF {address} HAS CHANGED since the first login, from {fingerprint} to {print}"
            ),
            HostKeys::Known(files) if !self.own.is_empty() => {
                changed(to, &to.known_as(), &in_use(files), &print)
            }
            HostKeys::Known(_) if among(&self.shared) => return Ok(()),
            HostKeys::Known(_) => unknown(to, &print, None),
        };
        Err(refusal(to, reason))
    }
}

pub(super) fn refusal(to: &Endpoint, reason: String) -> Error {
    Error::HostKey {
        node: to.node.name.clone(),
        reason,
    }
}

/// Returns the first file, and the others that have something.
fn in_use(files: &[PathBuf]) -> Vec<&Path> {
    let has_keys = |file: &&PathBuf| file.metadata().is_ok_and(|it| it.len() > 0);
    let others = files.iter().skip(1).filter(has_keys);
    Vec::from_iter(
        files
            .first()
            .into_iter()
            .chain(others)
            .map(PathBuf::as_path),
    )
}

fn either(files: &[&Path]) -> String {
    Vec::from_iter(files.iter().map(|it| it.display().to_string())).join(" or ")
}

pub(super) fn revoked(to: &Endpoint, print: &str) -> String {
    format!("the host key of {} is revoked ({print})", to.address())
}

/// `by_hand` is the name for `ssh`, if `ssh-keyscan` cannot fetch the key or would list it under the wrong name.
pub(super) fn unknown(to: &Endpoint, print: &str, by_hand: Option<&str>) -> String {
    let files = match &to.host_keys {
        HostKeys::Known(files) => in_use(files),
        HostKeys::Pinned(_) | HostKeys::Seen { .. } => Vec::new(),
    };
    let kept = files.first().filter(|it| **it != Path::new("/dev/null"));
    let file = kept.map_or("FILE".into(), |it| it.to_string_lossy());
    let add = match by_hand {
        Some(name) => format!(
            "ssh -o StrictHostKeyChecking=ask -o UserKnownHostsFile={file} -p {} {name} true",
            to.port
        ),
        None => format!("ssh-keyscan -p {} {} >> {file}", to.port, to.host),
    };
    let then = match kept {
        Some(_) => "",
        None => {
            ", and pass --known-hosts FILE. Your settings keep no keys for this host, but schism always checks them, \
             whatever StrictHostKeyChecking says"
        }
    };
    format!(
        "the host key of {} is not in {} ({print}); compare it with the one that the host itself shows, then add it: {add}{then}",
        to.address(),
        either(&files),
    )
}

/// One of the `files` has another key under the `name`.
pub(super) fn changed(to: &Endpoint, name: &str, files: &[&Path], print: &str) -> String {
    let remove = |file: &&Path| format!("ssh-keygen -R '{name}' -f {}", file.display());
    format!(
        "THE HOST KEY OF {} HAS CHANGED: it shows {print}, and {} has another. Somebody may be listening in, or the host \
         was reinstalled. Remove the old key only if you are sure that the host was reinstalled: {}",
        to.address(),
        either(files),
        Vec::from_iter(files.iter().map(remove)).join("; ")
    )
}

/// Returns whether a line of `known_hosts` is for a host with this name. `key` is the key in this line.
fn is_for(session: &Session, line: &str, key: &[u8], name: &str) -> bool {
    session.known_hosts().is_ok_and(|mut known| {
        known.read_str(line, KnownHostFileKind::OpenSSH).is_ok()
            && matches!(known.check(name, key), CheckResult::Match)
    })
}

fn blob(base64: &str) -> Option<Vec<u8>> {
    STANDARD.decode(base64).ok()
}

/// Returns the type of a key. The type is the first string in the key (RFC 4253, section 6.6).
fn key_type(key: &[u8]) -> Option<&str> {
    let (length, rest) = key.split_first_chunk::<4>()?;
    let length = usize::try_from(u32::from_be_bytes(*length)).ok()?;
    std::str::from_utf8(rest.get(..length)?).ok()
}

/// Returns the type of key that a signature method needs. RSA keys have several methods (RFC 8332).
fn signs_for(method: &str) -> &str {
    match method {
        "rsa-sha2-256" | "rsa-sha2-512" => "ssh-rsa",
        other => other,
    }
}

/// Returns the fingerprint of the server's key as OpenSSH prints it: `SHA256:…`.
fn fingerprint(session: &Session) -> String {
    session.host_key_hash(HashType::Sha256).map_or_else(
        || "no fingerprint".to_owned(),
        |hash| format!("SHA256:{}", STANDARD_NO_PAD.encode(hash)),
    )
}

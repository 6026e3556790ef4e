//! Reaches a node over SSH, with libssh2 (through the `ssh2` crate).
//!
//! # Connections
//!
//! A libssh2 session has a single stream of packets, and must finish sending one packet before it starts the next. This module
//! therefore gives each running command its own session, so nothing depends on the order of interleaved packets.
//!
//! Each node has a small *pool* that keeps a few idle sessions for later commands. The first session is opened at once, and stays
//! open for the whole run unless it breaks. If a slow command occupies this session, the next command opens another session. So
//! a slow command never delays a fast one, and a fast command usually needs no new login.
//!
//! # Timeouts
//!
//! There are three timeouts: one for connecting and logging in, one for the server to accept a new command, and one for the
//! command to finish. When the SSH client gives up, the command on the node does not notice and keeps running. So each command
//! runs under `timeout -s KILL` (coreutils), which kills it shortly after its deadline, even if schism itself was killed.
//! `timeout` does not kill daemons that the command started with `setsid`. TCP keepalive detects within a minute that a host has
//! vanished.
//!
//! Two waits have no timeout: resolving a host name, and waiting for an SSH agent that prompts its user.
//!
//! # Retries
//!
//! A broken session is thrown away. Its command is retried once on a new session if either of these conditions holds:
//!
//! - The command is marked as idempotent.
//! - The session came from the pool, and broke before the command was sent.
//!
//! In all other cases the command fails, and the error says whether the command may have run. A command that took too long or
//! printed too much is never retried. An SSH error never becomes the outcome of a call to the system under test.

#[cfg_attr(
    not(feature = "ssh"),
    expect(dead_code, reason = "sessions make these errors")
)]
mod broken;
#[cfg_attr(
    not(feature = "ssh"),
    expect(dead_code, reason = "sessions read these settings")
)]
mod endpoint;
#[cfg(feature = "ssh")]
mod host_key;
#[cfg(feature = "ssh")]
mod login;
mod long_line;
#[cfg(feature = "ssh")]
mod proxy;
#[cfg(feature = "ssh")]
mod session;
#[cfg(not(feature = "ssh"))]
#[path = "ssh/no_session.rs"]
mod session;
#[cfg(feature = "ssh")]
mod socket;
mod turn;

use std::{
    path::Path,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use broken::Broken;
pub use endpoint::{Auth, Endpoint, HostKeys, Password};
use session::Session;
use turn::Turn;

use crate::{Command, Error, Node, Output, Remote, RemoteExt, sudo};

/// The largest number of unused sessions that the pool keeps.
const KEPT: usize = 8;

/// A node that is reached over SSH.
pub struct Ssh {
    endpoint: Endpoint,
    /// The sessions that nobody uses at the moment. The session that was used last is at the end.
    idle: Mutex<Vec<Session>>,
}

impl std::fmt::Debug for Ssh {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ssh")
            .field("endpoint", &self.endpoint)
            .finish_non_exhaustive()
    }
}

impl Ssh {
    /// Connects to the node, checks its host key, and logs in.
    pub fn connect(endpoint: Endpoint) -> Result<Self, Error> {
        let first = log_in(&endpoint)?;
        Ok(Self {
            endpoint,
            idle: Mutex::new(vec![first]),
        })
    }

    /// Runs a function with a session that nobody else uses. If the session breaks, retries once with a new session, but only if
    /// a retry is safe.
    fn with<T>(
        &self,
        work: impl Fn(&Session) -> Result<T, Broken>,
        idempotent: bool,
    ) -> Result<T, Error> {
        let taken = self.idle().pop();
        let old = taken.is_some();
        let session = match taken {
            Some(session) => session,
            None => log_in(&self.endpoint)?,
        };
        let result = match self.attempt(session, &work) {
            Err(Broken::Lost { unsent, .. }) if idempotent || (unsent && old) => {
                // The other unused sessions are as old as this one, and have most likely broken with it.
                let others = std::mem::take(&mut *self.idle());
                drop(others);
                self.attempt(log_in(&self.endpoint)?, &work)
            }
            result => result,
        };
        result.map_err(Broken::into_error)
    }

    /// Runs a function with a session, and keeps the session if it can be used again.
    fn attempt<T>(
        &self,
        session: Session,
        work: impl Fn(&Session) -> Result<T, Broken>,
    ) -> Result<T, Broken> {
        let result = work(&session);
        if matches!(result, Ok(_) | Err(Broken::Command(_))) {
            let mut idle = self.idle();
            if idle.len() < KEPT {
                idle.push(session);
            }
        }
        result
    }

    fn idle(&self) -> std::sync::MutexGuard<'_, Vec<Session>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn needs_sudo(&self, command: &Command) -> bool {
        command.root && self.endpoint.user != "root"
    }

    fn io(&self, what: impl Into<String>, reason: impl ToString) -> Error {
        Error::Io {
            node: self.endpoint.node.name.clone(),
            what: what.into(),
            reason: reason.to_string(),
        }
    }
}

impl Remote for Ssh {
    fn node(&self) -> &Node {
        &self.endpoint.node
    }

    fn exec(&self, command: &Command) -> Result<Output, Error> {
        let timed = command.under_timer();
        let password = self.endpoint.sudo_password.as_ref().map(Password::reveal);
        let (words, prefix) = match self.needs_sudo(command) {
            true => sudo::wrap(timed, password),
            false => (timed, String::new()),
        };
        let line = crate::quote(&words).map_err(|e| self.io("sending a command", e))?;
        let input = prefix + command.stdin.as_deref().unwrap_or_default();
        let (line, input) = long_line::shortened(line, input);
        let mut output = self.with(
            |s| s.exec(&line, input.as_bytes(), command),
            command.idempotent,
        )?;
        if self.needs_sudo(command) {
            let (node, user) = (&self.endpoint.node.name, &self.endpoint.user);
            sudo::admitted(&mut output.stderr, node, user)?;
        }
        Ok(output)
    }

    fn upload(&self, contents: &[u8], to: &str, mode: u32) -> Result<(), Error> {
        // The script runs as root, so that it can write anywhere. The contents travel as Base64, which every node can decode.
        // If the connection breaks, the script just sees the end of its input. The script therefore checks the size of the file
        // to detect an incomplete upload.
        let script = r#"
umask 077
beside="$1.schism-$$"
trap 'rm -f -- "$beside"' EXIT
trap '' PIPE
base64 -d >"$beside" || exit 1
[ "$(wc -c <"$beside")" -eq "$3" ] || { echo "only part of the file arrived" >&2; exit 1; }
chmod "$2" -- "$beside" && mv -fT -- "$beside" "$1"
"#;
        let size = contents.len().to_string();
        let put = Command::script(script, [to.to_owned(), format!("{mode:o}"), size])
            .root()
            .idempotent()
            .stdin(encode(contents))
            .deadline(Duration::from_secs(120));
        self.run(&put).map(drop)
    }

    fn download(&self, from: &str, to: &Path, limit: u64) -> Result<u64, Error> {
        let io = |reason| self.io(format!("fetching {from} to {}", to.display()), reason);
        let size = Command::new(["stat", "-Lc", "%s", "--", from])
            .root()
            .idempotent();
        let size = self.run(&size)?.text();
        let size: u64 = size.parse().map_err(|_| {
            self.io(
                format!("asking for the size of {from}"),
                format!("{size:?}"),
            )
        })?;
        let mut file = std::fs::File::create(to).map_err(io)?;
        // The file is fetched in pieces, so that no log is too large for memory.
        let mut at = size.saturating_sub(limit);
        while at < size {
            let piece = (size - at).min(crate::remote::OUTPUT_LIMIT / 2);
            let read = "tail -c +\"$2\" -- \"$1\" | head -c \"$3\"";
            let read = Command::script(
                read,
                [from.to_owned(), (at + 1).to_string(), piece.to_string()],
            );
            let bytes = self
                .run(&read.root().idempotent().deadline(Duration::from_secs(120)))?
                .stdout;
            if bytes.is_empty() {
                // The file was truncated while it was read, as can happen to logs.
                break;
            }
            std::io::Write::write_all(&mut file, &bytes).map_err(io)?;
            at += bytes.len() as u64;
        }
        Ok(size)
    }
}

/// Opens a session. Waits first if too many logins to the same server are in progress.
fn log_in(endpoint: &Endpoint) -> Result<Session, Error> {
    let _turn = Turn::take(endpoint.address(), endpoint.patience);
    Session::open(endpoint)
}

/// Returns the bytes as Base64 (RFC 4648).
fn encode(bytes: &[u8]) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::STANDARD.encode(bytes)
}

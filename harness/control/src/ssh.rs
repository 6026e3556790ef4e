//! Reaches a node over SSH, with libssh2 (through the `ssh2` crate) or, for the logins that it lacks, with OpenSSH's `ssh`.
//! [`session`] chooses between them. All that follows holds for both.
//!
//! # Connections
//!
//! A libssh2 session has a single stream of packets, and must finish sending one packet before it starts the next. This module
//! therefore gives each running command its own session, so nothing depends on the order of interleaved packets.
//!
//! Each node has a *pool* of open sessions. If all are in use, a command begins a login, and takes whichever session is ready
//! first. So a slow command never delays a fast one by more than a login, and a slow login delays nothing while sessions become free.
//!
//! # Timeouts
//!
//! There are three timeouts: one for connecting and logging in, one for the server to accept a new command, and one for the
//! command to finish. When the SSH client gives up, the command on the node does not notice and keeps running. So each command
//! runs under `timeout -s KILL` (coreutils), which kills it shortly after its deadline, even if schism itself was killed.
//! `timeout` does not kill daemons that the command started with `setsid`. TCP keepalive detects within a minute that a host has
//! vanished.
//!
//! Every timeout is extended by the node's [slack](slack).
//!
//! With libssh2, two waits have no timeout: resolving a host name, and waiting for an SSH agent that prompts its user.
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
mod exchange;
mod exec;
#[cfg(feature = "ssh")]
mod host_key;
#[cfg(feature = "ssh")]
mod libssh2;
#[cfg(feature = "ssh")]
mod login;
#[cfg(feature = "ssh")]
mod openssh;
mod pool;
#[cfg(feature = "ssh")]
mod session;
#[cfg(not(feature = "ssh"))]
#[path = "ssh/no_session.rs"]
mod session;
mod shell;
mod slack;
#[cfg(feature = "ssh")]
mod socket;
mod turn;

use std::{path::Path, sync::Arc, time::Duration};

use broken::Broken;
pub use endpoint::{Auth, Endpoint, HostKeys, OpenSsh, Password};
use pool::{Pool, log_in};
use session::Session;
use slack::Slack;
use turn::Turn;

use crate::{Command, Error, Node, Output, Parcel, Remote, RemoteExt};

/// The slowest rate at which a file may travel, in bytes per second.
const SLOWEST: u64 = 32 << 10;

/// Returns the time limit for sending so many bytes.
fn time_for(bytes: u64) -> Duration {
    Duration::from_secs(120 + bytes / SLOWEST)
}

/// A node that is reached over SSH.
pub struct Ssh {
    pool: Arc<Pool>,
    slack: Arc<Slack>,
    sudo: Arc<exec::KnownSudo>,
}

impl std::fmt::Debug for Ssh {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ssh")
            .field("endpoint", &self.pool.endpoint)
            .finish_non_exhaustive()
    }
}

impl Ssh {
    /// Connects to the node, checks its host key, and logs in.
    pub fn connect(mut endpoint: Endpoint) -> Result<Self, Error> {
        endpoint.patience += endpoint.slack.unwrap_or_default();
        let turn = Turn::take(endpoint.first_server(), endpoint.patience);
        let first = Session::first(&mut endpoint)?;
        drop(turn);
        let slack = match endpoint.slack {
            Some(set) => Slack::Set(set),
            None => {
                let measured = Slack::measure(&first, endpoint.patience);
                endpoint.patience += measured.now();
                measured
            }
        };
        shell::check(&first, &endpoint)?;
        Ok(Self {
            pool: Pool::new(endpoint, first),
            slack: Arc::new(slack),
            sudo: Arc::default(),
        })
    }

    /// Runs a function with a session that nobody else uses. If the session breaks, retries once with a new session, but only if
    /// a retry is safe.
    fn with<T>(
        &self,
        work: impl Fn(&Session) -> Result<T, Broken>,
        idempotent: bool,
    ) -> Result<T, Error> {
        let attempt = |session: Session| {
            let result = work(&session);
            let is_usable = matches!(result, Ok(_) | Err(Broken::Command(_)));
            self.pool.give_back(is_usable.then_some(session));
            result
        };
        let (session, old) = self.pool.take()?;
        let result = match attempt(session) {
            // The unused sessions are as old as this one, and have most likely broken with it.
            Err(Broken::Lost { unsent, .. }) if idempotent || (unsent && old) => {
                attempt(self.pool.take_new()?)
            }
            result => result,
        };
        result.map_err(Broken::into_error)
    }

    /// Writes a file of `size` bytes, which the command `unpack` makes of `sent`. It is written as root, so it can be anywhere.
    fn send(
        &self,
        (sent, unpack): (&[u8], &str),
        size: usize,
        to: &str,
        mode: u32,
    ) -> Result<(), Error> {
        let time = time_for(sent.len() as u64);
        let (mode, size, seconds) = (format!("{mode:o}"), size.to_string(), time.as_secs());
        let words = [to, &mode, &size, &seconds.to_string(), unpack];
        // The script outlives its own time limit, so that it can clean up.
        let put = Command::script(include_str!("ssh/receive.sh"), words)
            .root()
            .idempotent()
            .deadline(time + Duration::from_secs(30));
        self.succeeded(&put, self.feed(&put, sent)?).map(drop)
    }

    fn io(&self, what: impl Into<String>, reason: impl ToString) -> Error {
        Error::Io {
            node: self.node().name.clone(),
            what: what.into(),
            reason: reason.to_string(),
        }
    }
}

impl Remote for Ssh {
    fn node(&self) -> &Node {
        &self.pool.endpoint.node
    }

    fn exec(&self, command: &Command) -> Result<Output, Error> {
        self.feed(command, &[])
    }

    fn upload(&self, contents: &[u8], to: &str, mode: u32) -> Result<(), Error> {
        self.send((contents, "cat"), contents.len(), to, mode)
    }

    fn deliver(&self, parcel: &Parcel, to: &str, mode: u32) -> Result<(), Error> {
        let look = Command::script("command -v gzip", [""; 0]);
        match self.exec(&look.root().idempotent())?.success() {
            true => self.send(
                (parcel.gzip(), "gzip -dc"),
                parcel.contents().len(),
                to,
                mode,
            ),
            false => self.upload(parcel.contents(), to, mode),
        }
    }

    fn slack(&self) -> Duration {
        self.slack.now()
    }

    fn open_sessions(&self, commands: usize) {
        self.pool.fill(commands);
    }

    fn apart(&self) -> Option<Arc<dyn Remote>> {
        let endpoint = self.pool.endpoint.clone();
        let first = log_in(&endpoint).ok()?;
        Some(Arc::new(Self {
            pool: Pool::new(endpoint, first),
            slack: Arc::clone(&self.slack),
            sudo: Arc::clone(&self.sudo),
        }))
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
                .run(&read.root().idempotent().deadline(time_for(piece)))?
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

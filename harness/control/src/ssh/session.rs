//! A login to a node, on which one thread at a time runs commands. libssh2 or OpenSSH's `ssh` carries it.

use std::time::Duration;

use super::{
    Endpoint,
    broken::Broken,
    libssh2,
    openssh::{self, Refusal},
};
use crate::{Command, Error, Output};

/// A session that is logged in.
pub(super) enum Session {
    Libssh2(libssh2::Session),
    OpenSsh(openssh::Session),
}

impl Session {
    /// Logs in for the first time, and leaves in the endpoint how to log in from now on.
    ///
    /// OpenSSH goes first, because only it knows what the user's settings mean, and libssh2 could find that out only by failed logins.
    /// If it needed no more than a key's file or a password, libssh2 takes over, which needs no process for each command.
    pub(super) fn first(to: &mut Endpoint) -> Result<Self, Error> {
        let Some(how) = &to.openssh else {
            return Self::open(to);
        };
        let (by_openssh, plain) = match openssh::Session::first(to, how) {
            Ok(session) => {
                let plain = session.plain(to, how);
                (Ok(Self::OpenSsh(session)), plain)
            }
            // libssh2 also takes a key that others may read, as that of a checkout is.
            Err(refusal @ Refusal::OpenKey(_)) if how.is_plain => {
                (Err(refusal.into_error(to)), Some(to.clone()))
            }
            Err(refusal) => return Err(refusal.into_error(to)),
        };
        if let Some(plain) = plain.map(|it| it.openssh(None))
            && let Ok(session) = Self::open(&plain)
        {
            *to = plain;
            return Ok(session);
        }
        by_openssh
    }

    /// Connects, checks the host key, and logs in.
    pub(super) fn open(to: &Endpoint) -> Result<Self, Error> {
        match &to.openssh {
            None => libssh2::Session::open(to).map(Self::Libssh2),
            Some(how) => openssh::Session::open(to, how)
                .map(Self::OpenSsh)
                .map_err(|refusal| refusal.into_error(to)),
        }
    }

    /// Runs a line on the node, and waits for it to end. The line is one command with its arguments, and may begin with `exec`.
    /// The server has the time `patience` to accept it.
    pub(super) fn exec(
        &self,
        line: (&str, &[u8]),
        command: &Command,
        patience: Duration,
    ) -> Result<Output, Broken> {
        match self {
            Self::Libssh2(session) => session.exec(line, command, patience),
            Self::OpenSsh(session) => session.exec(line, command, patience),
        }
    }
}

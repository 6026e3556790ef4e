//! Logs in to a node with libssh2. Tries the configured authentication methods in order.

use std::time::Instant;

use ssh2::{ErrorCode, Session};

use super::{Auth, Endpoint, libssh2::limit};
use crate::Error;

/// The error codes of libssh2 for a lost connection: cannot send, timed out, closed, socket timed out, cannot receive.
const GONE: [i32; 5] = [-7, -9, -13, -30, -43];
/// The error code of libssh2 for a key that it cannot read.
const UNREADABLE: ErrorCode = ErrorCode::Session(-16);

/// Logs in, with the deadline `until`. If the server refuses all methods, returns an error that lists them.
pub(super) fn log_in(session: &Session, to: &Endpoint, until: Instant) -> Result<(), Error> {
    let mut tried = Vec::new();
    for auth in &to.auth {
        limit(session, until);
        let outcome = match auth {
            Auth::Agent => agent(session, &to.user, until),
            Auth::Key { file, passphrase } => {
                let passphrase = passphrase.as_ref().map(super::Password::reveal);
                session
                    .userauth_pubkey_file(&to.user, None, file, passphrase)
                    .map_err(Refused::Ssh)
            }
            Auth::Password(password) => session
                .userauth_password(&to.user, password.reveal())
                .map_err(Refused::Ssh),
        };
        match outcome {
            Ok(()) if session.authenticated() => return Ok(()),
            Ok(()) => tried.push(format!(
                "{}: accepted, but the server requires another method as well",
                name(auth)
            )),
            // A lost connection counts as an unreachable server only during the first method. Later, the server may have hung up
            // because it refused an earlier method.
            Err(Refused::Ssh(e)) if tried.is_empty() && is_gone(&e) => {
                return Err(to.unreachable(format!(
                    "the connection was lost while logging in: {}",
                    e.message()
                )));
            }
            Err(Refused::Ssh(e))
                if matches!(auth, Auth::Key { file, .. } if file.is_file())
                    && e.code() == UNREADABLE =>
            {
                tried.push(format!(
                    "{}: it is damaged, or it is locked and cluster.ssh.passphrase is not its passphrase",
                    name(auth)
                ));
            }
            Err(why) => tried.push(format!("{}: {why}", name(auth))),
        }
    }
    let tried = if tried.is_empty() {
        "there was no key, agent or password to try".to_owned()
    } else {
        tried.join("; ")
    };
    Err(to.refused(format!(
        "{tried}. Name a key that the host accepts (--ssh-key FILE), or the user (--ssh-user NAME). Certificates, \
         keyboard-interactive passwords and ~/.ssh/config need OpenSSH's client"
    )))
}

#[derive(Debug, thiserror::Error)]
enum Refused {
    #[error("not running (SSH_AUTH_SOCK is not set)")]
    NoAgent,
    #[error("it has no keys")]
    NoKeys,
    #[error("{}", .0.message())]
    Ssh(#[from] ssh2::Error),
}

/// Tries the keys of the SSH agent in their order. Each attempt may use all the time that is left.
fn agent(session: &Session, user: &str, until: Instant) -> Result<(), Refused> {
    if std::env::var_os("SSH_AUTH_SOCK").is_none() {
        return Err(Refused::NoAgent);
    }
    let mut agent = session.agent()?;
    agent.connect()?;
    agent.list_identities()?;
    let mut outcome = Err(Refused::NoKeys);
    for key in agent.identities()? {
        limit(session, until);
        outcome = agent.userauth(user, &key).map_err(Refused::Ssh);
        match &outcome {
            Err(Refused::Ssh(e)) if !is_gone(e) => {}
            _ => break,
        }
    }
    outcome
}

fn is_gone(error: &ssh2::Error) -> bool {
    matches!(error.code(), ErrorCode::Session(code) if GONE.contains(&code))
}

fn name(auth: &Auth) -> String {
    match auth {
        Auth::Agent => "agent".to_owned(),
        Auth::Key { file, .. } => format!("key {}", file.display()),
        Auth::Password(_) => "password".to_owned(),
    }
}

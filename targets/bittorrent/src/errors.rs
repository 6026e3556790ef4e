//! Decides whether a call that ended with an error may have taken effect.

use std::fmt;

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Refused, Status, Unanswered, Unconnected};
use kit::{CallError, Certainty, NO_CONNECTION};

/// An error of a request to a Transmission daemon.
#[derive(Debug)]
pub(crate) enum RpcError {
    /// Nothing was sent.
    Unconnected(String),
    /// The request was sent, perhaps only in part, but there was no complete answer.
    Unanswered(String),
    /// The answer has this HTTP status, and is not a valid RPC response.
    Strange { status: u16, body: String },
    /// The daemon refused the request, and this is its reason.
    Refused(String),
}

impl fmt::Display for RpcError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unconnected(why) => write!(f, "no connection: {why}"),
            Self::Unanswered(why) => write!(f, "no answer: {why}"),
            Self::Strange { status, body } => write!(f, "unexpected answer, HTTP {status}: {body}"),
            Self::Refused(why) => f.write_str(why),
        }
    }
}

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
    /// Nothing was sent.
    Unconnected,
    /// The request was sent, perhaps only in part, but there was no complete answer.
    Unanswered,
    /// The answer has this HTTP status.
    Status(u16),
    /// The daemon refused the request with this text.
    Refused(&'static str),
}

/// A row of the error table: an error, and whether a call with this error may have taken effect.
pub type Row = kit::ErrorRow<Why>;

const NOT_SENT: &str = "reqwest, Error::is_connect: there was no connection yet";
const LATE: &str = "Transmission, rpcimpl.c, addTorrentImpl: the torrent is added first, whether or not the client waits for the answer";
const CHECKED: &str =
    "Transmission, rpc-server.c, handle_request: this is checked before the request is read";
const CORRUPT: &str = "Transmission, rpcimpl.c, addTorrentImpl: no torrent is added in this case";

/// The errors of a request that adds a torrent. After any error that is not listed here, the torrent may have been added.
pub const ROWS: &[Row] = &[
    Row::new(Unconnected, DidNotHappen, NO_CONNECTION, NOT_SENT),
    Row::new(Unanswered, MayHaveHappened, "connection-lost", LATE),
    Row::new(Status(401), DidNotHappen, "permission-denied", CHECKED),
    Row::new(Status(403), DidNotHappen, "permission-denied", CHECKED),
    Row::new(Status(409), DidNotHappen, "rejected", CHECKED),
    Row::new(
        Refused("invalid or corrupt torrent file"),
        DidNotHappen,
        "rejected",
        CORRUPT,
    ),
];

/// Converts an error into a `CallError`. The failed request was the one that adds the torrent.
pub(crate) fn of_addition(error: &RpcError) -> CallError {
    let (certainty, class) = judge(error);
    CallError {
        certainty,
        class,
        text: error.to_string(),
    }
}

/// Converts an error into a `CallError`. The failed request was sent after the torrent had been added, so the torrent may be
/// published despite the error.
pub(crate) fn after_addition(error: &RpcError) -> CallError {
    CallError {
        certainty: MayHaveHappened,
        ..of_addition(error)
    }
}

fn judge(error: &RpcError) -> (Certainty, &'static str) {
    let is = |row: &&Row| match (row.why, error) {
        (Unconnected, RpcError::Unconnected(_)) | (Unanswered, RpcError::Unanswered(_)) => true,
        (Status(known), RpcError::Strange { status, .. }) => known == *status,
        (Refused(known), RpcError::Refused(why)) => known == why,
        _ => false,
    };
    let known = ROWS.iter().find(is);
    known.map_or((MayHaveHappened, "server-error"), |row| {
        (row.certainty, row.class)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_error_is_there_twice_and_each_has_a_source() {
        for (at, row) in ROWS.iter().enumerate() {
            let again = ROWS[..at].iter().any(|other| other.why == row.why);
            assert!(!again && !row.source.is_empty(), "{row:?}");
        }
    }

    #[test]
    fn a_torrent_may_have_been_added_unless_it_was_refused_or_never_sent() {
        let status = |status| RpcError::Strange {
            status,
            body: String::new(),
        };
        let refused = |why: &str| RpcError::Refused(why.to_owned());
        for (error, expected) in [
            (RpcError::Unconnected(String::new()), DidNotHappen),
            (status(401), DidNotHappen),
            (refused("invalid or corrupt torrent file"), DidNotHappen),
            (RpcError::Unanswered(String::new()), MayHaveHappened),
            (status(500), MayHaveHappened),
            (refused("no space"), MayHaveHappened),
        ] {
            assert_eq!(of_addition(&error).certainty, expected, "{error}");
            assert_eq!(after_addition(&error).certainty, MayHaveHappened, "{error}");
        }
    }
}

//! Decides whether a call that ended with an error may have taken effect.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Refused, Status, Unanswered, Unconnected};
use kit::{CallError, Certainty, ErrorClass, ErrorTable, NO_CONNECTION, http};

/// An error of a request to a Transmission daemon. A refusal is the `result` with which the daemon answered.
pub(crate) type RpcError = http::Error<String>;

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Why {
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
pub(crate) type Row = kit::ErrorRow<Why>;

/// The kind of every error that has no row of its own.
const OTHER: Why = Refused("");

const NOT_SENT: &str = "reqwest, Error::is_connect: there was no connection yet";
const LATE: &str = "Transmission, rpcimpl.c, addTorrentImpl: the torrent is added first, whether or not the client waits for the answer";
const CHECKED: &str =
    "Transmission, rpc-server.c, handle_request: this is checked before the request is read";
const CORRUPT: &str = "Transmission, rpcimpl.c, addTorrentImpl: no torrent is added in this case";
const UNSURE: &str = "an error that is not known to come before the change proves nothing";

/// The errors of a request that adds a torrent. After any error that is not listed here, the torrent may have been added.
pub(crate) const ROWS: &[Row] = &[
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
    Row::new(OTHER, MayHaveHappened, "server-error", UNSURE),
];

pub(crate) const NO_DISK: ErrorClass = ErrorClass::new(
    "not-sent",
    "schism could not write or read the files on the node's disk, so the operation did not take effect",
);
pub(crate) const ABORTED: ErrorClass = ErrorClass::new(
    "abort",
    "schism's own task that publishes the file ended early, so the message may have been published",
);

/// Every class of errors that a client records.
pub(crate) const CLASSES: &[ErrorClass] = &[
    http::CONNECTION_LOST,
    NO_DISK,
    ABORTED,
    ErrorClass::new(
        "permission-denied",
        "the daemon refused the client's password or address, so it did not carry out the request",
    ),
    ErrorClass::new(
        "rejected",
        "the daemon refused the request's session ID or torrent, so it did not carry out the request",
    ),
    ErrorClass::new(
        "server-error",
        "the daemon gave an error or an unexpected answer that does not say whether it added the torrent",
    ),
];

const TABLE: ErrorTable<Why> = ErrorTable::new(ROWS, CLASSES);

/// Converts an error into a `CallError`. The failed request was the one that adds the torrent.
pub(crate) fn of_addition(error: &RpcError) -> CallError {
    TABLE.of_change(&why(error), error.to_string())
}

/// Converts an error into a `CallError`. The failed request was sent after the torrent had been added, so the torrent may be
/// published despite the error.
pub(crate) fn after_addition(error: &RpcError) -> CallError {
    CallError {
        certainty: MayHaveHappened,
        ..of_addition(error)
    }
}

/// Returns the kind of an error.
fn why(error: &RpcError) -> Why {
    let is = |why: &Why| match (why, error) {
        (Unconnected, RpcError::NotConnected(_)) | (Unanswered, RpcError::NoAnswer(_)) => true,
        (Status(known), RpcError::Malformed { status, .. }) => known == status,
        (Refused(known), RpcError::Refused(result)) => known == result,
        _ => false,
    };
    ROWS.iter().map(|row| row.why).find(is).unwrap_or(OTHER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn a_torrent_may_have_been_added_unless_it_was_refused_or_never_sent() {
        let status = |status| RpcError::malformed(status, "");
        let refused = |why: &str| RpcError::Refused(why.to_owned());
        for (error, expected) in [
            (RpcError::NotConnected(String::new()), DidNotHappen),
            (status(401), DidNotHappen),
            (refused("invalid or corrupt torrent file"), DidNotHappen),
            (RpcError::NoAnswer(String::new()), MayHaveHappened),
            (status(500), MayHaveHappened),
            (refused("no space"), MayHaveHappened),
        ] {
            assert_eq!(of_addition(&error).certainty, expected, "{error}");
            assert_eq!(after_addition(&error).certainty, MayHaveHappened, "{error}");
        }
    }
}

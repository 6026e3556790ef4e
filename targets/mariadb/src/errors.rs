//! Decides whether a MariaDB call that ended with an error may have taken effect.
//!
//! If an error comes before `COMMIT` is sent, the transaction certainly has no effect: the client rolls it back, or the server
//! does so if the connection is lost. If `COMMIT` or an autocommitted statement fails, [`CODES`] says whether the transaction
//! may have taken effect.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty, NO_CONNECTION};
use mysql_async::Error;

/// An error code of the server, and whether a commit that failed with this code may have taken effect.
#[derive(Debug)]
pub struct Code {
    /// The number of the error.
    pub number: u16,
    /// Whether the commit may have taken effect.
    pub certainty: Certainty,
    /// A short name.
    pub class: &'static str,
    /// The evidence for `certainty`.
    pub source: &'static str,
}

const fn code(
    number: u16,
    certainty: Certainty,
    class: &'static str,
    source: &'static str,
) -> Code {
    Code {
        number,
        certainty,
        class,
        source,
    }
}

/// The error class for a statement that the server does not understand.
pub(crate) const BAD_STATEMENT: &str = "bad-statement";

const ITSELF: &str = "the error message itself: the statement was refused";
const INNODB: &str =
    "MySQL's documentation, InnoDB Error Handling: the statement or the transaction is rolled back";
const UNSURE: &str =
    "this error can occur after the commit but before its answer, so the outcome is unknown";
const NOT_READY: &str = "MariaDB's documentation, Galera Cluster, Known Limitations: a node without a majority refuses the statement";

/// The errors whose meaning is known. After any other error, a commit may have happened.
pub const CODES: &[Code] = &[
    code(1020, DidNotHappen, "serialization-failure", INNODB),
    code(1040, DidNotHappen, "too-many-connections", ITSELF),
    code(1045, DidNotHappen, "refused", ITSELF),
    code(1047, DidNotHappen, "not-ready", NOT_READY),
    code(1053, MayHaveHappened, "shutting-down", UNSURE),
    code(1062, DidNotHappen, "duplicate", INNODB),
    code(1064, DidNotHappen, BAD_STATEMENT, ITSELF),
    code(1146, DidNotHappen, "no-table", ITSELF),
    code(1205, DidNotHappen, "locked", INNODB),
    code(1213, DidNotHappen, "deadlock", INNODB),
    code(1290, DidNotHappen, "read-only", ITSELF),
    code(1317, MayHaveHappened, "interrupted", UNSURE),
    code(1792, DidNotHappen, "read-only", ITSELF),
    code(1836, DidNotHappen, "read-only", ITSELF),
];

/// Returns whether a commit that failed with this error code may have taken effect, and the short name of the code.
fn look_up(number: u16) -> (Certainty, &'static str) {
    let known = CODES.iter().find(|code| code.number == number);
    known.map_or((MayHaveHappened, "error"), |code| {
        (code.certainty, code.class)
    })
}

/// Converts the error of a statement that came before the commit. Whatever the error is, the transaction is not committed.
pub(crate) fn before_commit(error: &Error) -> CallError {
    let class = match error {
        Error::Server(server) => look_up(server.code).1,
        // After an error of this class, schism opens a new connection.
        _ => NO_CONNECTION,
    };
    CallError::unsent(class, words(error))
}

/// Converts the error of a statement that commits.
pub(crate) fn of_commit(error: &Error) -> CallError {
    let (certainty, class) = match error {
        Error::Server(server) => look_up(server.code),
        _ => (MayHaveHappened, "connection-lost"),
    };
    CallError {
        certainty,
        class,
        text: words(error),
    }
}

/// Returns the server's error message if the server answered, and otherwise the causes of the error.
pub(crate) fn words(error: &Error) -> String {
    match error {
        Error::Server(server) => format!("{} [{}]", server.message, server.code),
        error => kit::causes(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_unique_and_an_unknown_code_may_have_committed() {
        for (at, code) in CODES.iter().enumerate() {
            let again = CODES[..at].iter().any(|other| other.number == code.number);
            assert!(!again && !code.source.is_empty(), "{}", code.number);
        }
        assert_eq!(look_up(1213), (DidNotHappen, "deadlock"));
        assert_eq!(look_up(9999), (MayHaveHappened, "error"));
    }
}

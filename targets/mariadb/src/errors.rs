//! Decides whether a MariaDB call that ended with an error may have taken effect.
//!
//! If an error comes before `COMMIT` is sent, the transaction certainly has no effect: the client rolls it back, or the server
//! does so if the connection is lost. If `COMMIT` or an autocommitted statement fails, `ROWS` says whether the transaction
//! may have taken effect.

use std::{error::Error as _, io, iter::successors};

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty, ConnectError, ErrorClass, ErrorRow, ErrorTable, NO_CONNECTION};
use mysql_async::{DriverError, Error, IoError};

const ITSELF: &str = "the error message itself: the statement was refused";
const INNODB: &str =
    "MySQL's documentation, InnoDB Error Handling: the statement or the transaction is rolled back";
const UNSURE: &str =
    "this error can occur after the commit but before its answer, so the outcome is unknown";
const NOT_READY: &str = "MariaDB's documentation, Galera Cluster, Known Limitations: a node without a majority refuses the statement";
const GROUP: &str = "a member that leaves its group rolls back the commits that it has sent, but the others may have received them";

/// The classes of the errors with which a server says that it is no primary, or no full member of its cluster.
pub(crate) const READ_ONLY: &str = "read-only";
pub(crate) const UNREADY: &str = "not-ready";
/// `ER_PARSE_ERROR`.
pub(crate) const NOT_UNDERSTOOD: u16 = 1064;

/// The errors whose meaning is known. After any other error, a commit may have happened.
pub(crate) const ROWS: &[ErrorRow<u16>] = &[
    ErrorRow::new(1020, DidNotHappen, "serialization-failure", INNODB),
    ErrorRow::new(1040, DidNotHappen, "too-many-connections", ITSELF),
    ErrorRow::new(1045, DidNotHappen, "refused", ITSELF),
    ErrorRow::new(1047, DidNotHappen, UNREADY, NOT_READY),
    ErrorRow::new(1053, MayHaveHappened, "shutting-down", UNSURE),
    ErrorRow::new(1062, DidNotHappen, "duplicate", INNODB),
    ErrorRow::new(NOT_UNDERSTOOD, DidNotHappen, BAD_STATEMENT.name, ITSELF),
    ErrorRow::new(1146, DidNotHappen, "no-table", ITSELF),
    ErrorRow::new(1205, DidNotHappen, "locked", INNODB),
    ErrorRow::new(1213, DidNotHappen, "deadlock", INNODB),
    ErrorRow::new(1290, DidNotHappen, READ_ONLY, ITSELF),
    ErrorRow::new(1317, MayHaveHappened, "interrupted", UNSURE),
    ErrorRow::new(1412, DidNotHappen, "table-changed", ITSELF),
    ErrorRow::new(1792, DidNotHappen, READ_ONLY, ITSELF),
    ErrorRow::new(1836, DidNotHappen, READ_ONLY, ITSELF),
    ErrorRow::new(3100, MayHaveHappened, "unconfirmed", GROUP),
    ErrorRow::new(3101, MayHaveHappened, "unconfirmed", GROUP),
    ErrorRow::new(3796, DidNotHappen, UNREADY, ITSELF),
];

pub(crate) const BAD_KEY: ErrorClass = ErrorClass::new(
    "bad-key",
    "the workload used a key that is not a number, which the tables cannot store, so the operation did not take effect",
);
pub(crate) const NO_ACCOUNT: ErrorClass = ErrorClass::new(
    "no-account",
    "an account of the transfer has no row, so no money moved",
);
pub(crate) const NO_ID: ErrorClass = ErrorClass::new(
    "no-id",
    "the server returned no id for the inserted row, so the operation has no id",
);
const CONNECTION_LOST: ErrorClass = ErrorClass::new(
    "connection-lost",
    "the connection broke before the answer came, so a commit may have taken effect",
);
pub(crate) const BAD_STATEMENT: ErrorClass = ErrorClass::new(
    "bad-statement",
    "the server does not understand the statement, so the operation did not take effect",
);

/// Every class of errors that a client records.
pub(crate) const CLASSES: &[ErrorClass] = &[
    BAD_KEY,
    NO_ACCOUNT,
    NO_ID,
    CONNECTION_LOST,
    BAD_STATEMENT,
    ErrorClass::new(
        "serialization-failure",
        "another transaction has changed a row since this one took its snapshot, so this one was rolled back",
    ),
    ErrorClass::new(
        "too-many-connections",
        "the server had no connection to spare, so the operation did not take effect",
    ),
    ErrorClass::new(
        "refused",
        "the server denied access to the user, so the operation did not take effect",
    ),
    ErrorClass::new(
        UNREADY,
        "the node is not in a cluster with a majority, or has not caught up yet, so the operation did not take effect",
    ),
    ErrorClass::new(
        "shutting-down",
        "the server was stopping, so a commit may have taken effect",
    ),
    ErrorClass::new(
        "duplicate",
        "a row with the same unique key already exists, so the operation did not take effect",
    ),
    ErrorClass::new(
        "no-table",
        "a table of the workload does not exist on this server, so the operation did not take effect",
    ),
    ErrorClass::new(
        "locked",
        "the statement could not get a lock in time, so the operation did not take effect",
    ),
    ErrorClass::new(
        "deadlock",
        "the transaction was rolled back, because it waited for locks in a cycle or, in a Galera cluster, conflicted with another node's commit",
    ),
    ErrorClass::new(
        READ_ONLY,
        "the server or the transaction accepts no writes, so the operation did not take effect",
    ),
    ErrorClass::new(
        "table-changed",
        "a table was rebuilt after the transaction took its snapshot, so the operation did not take effect",
    ),
    ErrorClass::new(
        "unconfirmed",
        "the replication group did not confirm the commit to this member, so it may have taken effect",
    ),
    ErrorClass::new(
        "interrupted",
        "the server killed the statement, so a commit may have taken effect",
    ),
];

const TABLE: ErrorTable<u16> = ErrorTable::new(ROWS, CLASSES);

/// `ER_DBACCESS_DENIED_ERROR`, `ER_ACCESS_DENIED_ERROR` and `ER_ACCESS_DENIED_NO_PASSWORD_ERROR`.
pub(crate) const ACCESS_DENIED: [u16; 3] = [1044, 1045, 1698];
/// `ER_SECURE_TRANSPORT_REQUIRED`.
pub(crate) const NEEDS_TLS: u16 = 3159;

/// Converts the error of a login, or of the first statement after it. Waiting cannot mend the credentials or the settings of TLS.
pub(crate) fn of_login(error: &Error) -> ConnectError {
    let permanent = match error {
        Error::Server(server) => ACCESS_DENIED.contains(&server.code) || server.code == NEEDS_TLS,
        Error::Io(IoError::Tls(_)) => !is_of_network(error),
        Error::Driver(DriverError::NoClientSslFlagFromServer) => true,
        _ => false,
    };
    ConnectError::new(permanent, words(error))
}

/// Returns whether the connection itself failed, as when it is reset during the TLS handshake.
pub(crate) fn is_of_network(error: &Error) -> bool {
    successors(error.source(), |&cause| cause.source()).any(|cause| cause.is::<io::Error>())
}

/// Converts the error of a statement that came before the commit. Whatever the error is, the transaction is not committed.
pub(crate) fn before_commit(error: &Error) -> CallError {
    let class = match error {
        Error::Server(server) => TABLE.classify(&server.code).1,
        // After an error of this class, schism opens a new connection.
        _ => NO_CONNECTION,
    };
    CallError::unsent(class, words(error))
}

/// Converts the error of a statement that commits.
pub(crate) fn of_commit(error: &Error) -> CallError {
    let (certainty, class) = match error {
        Error::Server(server) => TABLE.classify(&server.code),
        _ => (MayHaveHappened, CONNECTION_LOST.name),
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

    fn refusal(code: u16) -> Error {
        Error::Server(mysql_async::ServerError {
            code,
            message: "TLS certificate".to_owned(),
            state: String::new(),
        })
    }

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn a_commit_with_an_unknown_code_may_have_happened() {
        let judged = |code| {
            let error = of_commit(&refusal(code));
            (error.certainty, error.class)
        };
        assert_eq!(judged(1213), (DidNotHappen, "deadlock"));
        assert_eq!(judged(9999), (MayHaveHappened, "error"));
    }

    #[test]
    fn the_code_of_a_refusal_says_whether_waiting_can_help() {
        assert!(of_login(&refusal(1045)).permanent);
        assert!(!of_login(&refusal(1040)).permanent);
        assert!(!of_login(&Error::Driver(DriverError::ConnectionClosed)).permanent);
    }
}

//! Decides whether an HDFS call that ended with an error may have taken effect.
//!
//! A client prepares a change under a temporary name, and then makes it visible by a single rename. So if an error comes before
//! the rename, nothing was changed. The change may have happened only if the error comes from the rename itself.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Strange, Thrown, Unanswered, Unconnected};
use kit::{CallError, Certainty, ErrorClass, ErrorTable, NO_CONNECTION, http};

use crate::web::{ABSENT, EXISTS, WebError};

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Why {
    /// There was no connection.
    Unconnected,
    /// The request was sent, perhaps only in part, but there was no complete answer.
    Unanswered,
    /// The answer is not one that WebHDFS gives.
    Strange,
    /// The server answered with a Java exception of this class.
    Thrown(&'static str),
}

/// An error, and whether the failed call may have taken effect.
pub(crate) type Row = kit::ErrorRow<Why>;

/// The kind of every error that has no row of its own.
const OTHER: Why = Thrown("");

// The sources that the rows of `ROWS` cite.
const NOT_SENT: &str = "reqwest, Error::is_connect: the request was not sent";
const LATE: &str = "namenode/FSNamesystem.java, renameTo: a change is made and then written to the log, whether or not the client waits";
const ACCEPTED: &str = "RFC 9110, section 15: a status that WebHDFS does not document cannot prove that nothing happened";
const SAFE_MODE: &str =
    "namenode/FSNamesystem.java, renameTo: checkNameNodeSafeMode comes before the change";
const STANDBY: &str =
    "namenode/FSNamesystem.java, renameTo: checkOperation comes before the change";
const STARTING: &str = "namenode/web/resources/NamenodeWebHdfsMethods.java, getRpcClientProtocol: there is no server yet that could rename";
const RENAMING: &str =
    "namenode/FSDirRenameOp.java, unprotectedRenameTo: both names are checked before the change";
const UNSURE: &str = "an error that is not known to come before the change proves nothing";

/// The errors of the request that makes a change visible. If this request ends with an exception that is not in the table, the
/// change may have happened.
pub(crate) const ROWS: &[Row] = &[
    Row::new(Unconnected, DidNotHappen, NO_CONNECTION, NOT_SENT),
    Row::new(Unanswered, MayHaveHappened, "connection-lost", LATE),
    Row::new(Strange, MayHaveHappened, "strange-answer", ACCEPTED),
    Row::new(
        Thrown("SafeModeException"),
        DidNotHappen,
        "safe-mode",
        SAFE_MODE,
    ),
    Row::new(
        Thrown("StandbyException"),
        DidNotHappen,
        "no-leader",
        STANDBY,
    ),
    Row::new(
        Thrown("RetriableException"),
        DidNotHappen,
        UNAVAILABLE.name,
        STARTING,
    ),
    Row::new(Thrown(EXISTS), DidNotHappen, "exists", RENAMING),
    Row::new(Thrown(ABSENT), DidNotHappen, MISSING.name, RENAMING),
    Row::new(OTHER, MayHaveHappened, "server-error", UNSURE),
];

/// The class of a call that came before the system was ready.
pub const UNAVAILABLE: ErrorClass = ErrorClass::new(
    "unavailable",
    "the server was not ready yet, so the operation did not take effect",
);
/// The class of a call that lacked a file.
pub const MISSING: ErrorClass = ErrorClass::new(
    "absent",
    "a file or a folder that the operation needs is missing or has lost its content, so the operation did not take effect",
);

/// Every class of errors that a client records.
pub(crate) const CLASSES: &[ErrorClass] = &[
    http::CONNECTION_LOST,
    http::STRANGE_ANSWER,
    UNAVAILABLE,
    MISSING,
    ErrorClass::new(
        "safe-mode",
        "the NameNode was in safe mode, as it is until the DataNodes have reported their blocks, so the operation did not take effect",
    ),
    ErrorClass::new(
        "no-leader",
        "the NameNode was a standby, so the operation did not take effect",
    ),
    ErrorClass::new(
        "exists",
        "a file of that name already exists, so the operation did not take effect",
    ),
    ErrorClass::new(
        "server-error",
        "HDFS reported an error that does not say whether the change took effect",
    ),
];

const TABLE: ErrorTable<Why> = ErrorTable::new(ROWS, CLASSES);

/// Converts the error of the rename that makes a change visible. The call may have taken effect, depending on the error.
pub(crate) fn of_change(error: &WebError) -> CallError {
    TABLE.of_change(&why(error), error.to_string())
}

/// Converts the error of a read, or of a request that only prepares a change. The call certainly had no effect.
pub(crate) fn before_change(error: &WebError) -> CallError {
    TABLE.of_read(&why(error), error.to_string())
}

/// Returns the kind of an error.
fn why(error: &WebError) -> Why {
    match error {
        WebError::NotConnected(_) => Unconnected,
        WebError::NoAnswer(_) => Unanswered,
        WebError::Malformed { .. } => Strange,
        WebError::Refused(thrown) => {
            let mut known = ROWS.iter().map(|row| row.why);
            let known = known.find(|why| matches!(why, Thrown(name) if *name == thrown.class));
            known.unwrap_or(OTHER)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn thrown(exception: &str) -> WebError {
        WebError::Refused(crate::web::Exception {
            class: exception.to_owned(),
            message: String::new(),
        })
    }

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn a_rename_may_have_happened_unless_hdfs_refused_it_or_never_got_it() {
        for (error, expected) in [
            (thrown("SafeModeException"), DidNotHappen),
            (thrown(EXISTS), DidNotHappen),
            (WebError::NotConnected(String::new()), DidNotHappen),
            (thrown("IOException"), MayHaveHappened),
            (WebError::NoAnswer(String::new()), MayHaveHappened),
        ] {
            assert_eq!(of_change(&error).certainty, expected, "{error}");
        }
    }

    #[test]
    fn an_exception_without_a_row_is_a_server_error() {
        assert_eq!(of_change(&thrown("IOException")).class, "server-error");
    }

    #[test]
    fn what_failed_before_the_rename_changed_nothing() {
        let error = before_change(&WebError::NoAnswer(String::new()));
        assert_eq!(
            (error.certainty, error.class),
            (DidNotHappen, "connection-lost")
        );
    }
}

//! Decides whether an HDFS call that ended with an error may have taken effect.
//!
//! A client prepares a change under a temporary name, and then makes it visible by a single rename. So if an error comes before
//! the rename, nothing was changed. The change may have happened only if the error comes from the rename itself.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Strange, Thrown, Unanswered, Unconnected};
use kit::{CallError, Certainty, NO_CONNECTION};

use crate::web::{ABSENT, EXISTS, WebError};

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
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
pub type Row = kit::ErrorRow<Why>;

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

/// The errors of the request that makes a change visible. If this request ends with an exception that is not in the table, the
/// change may have happened.
pub const ROWS: &[Row] = &[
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
        "unavailable",
        STARTING,
    ),
    Row::new(Thrown(EXISTS), DidNotHappen, "exists", RENAMING),
    Row::new(Thrown(ABSENT), DidNotHappen, "absent", RENAMING),
];

/// Converts the error of the rename that makes a change visible. The call may have taken effect, depending on the error.
pub(crate) fn of_change(error: &WebError) -> CallError {
    let (certainty, class) = judge(error);
    CallError {
        certainty,
        class,
        text: error.to_string(),
    }
}

/// Converts the error of a read, or of a request that only prepares a change. The call certainly had no effect.
pub(crate) fn before_change(error: &WebError) -> CallError {
    CallError::unsent(judge(error).1, error.to_string())
}

fn judge(error: &WebError) -> (Certainty, &'static str) {
    let is = |row: &&Row| match (row.why, error) {
        (Unconnected, WebError::Unconnected(_))
        | (Unanswered, WebError::Unanswered(_))
        | (Strange, WebError::Strange { .. }) => true,
        (Thrown(name), error) => error.is(name),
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

    fn thrown(exception: &str) -> WebError {
        WebError::Thrown {
            exception: exception.to_owned(),
            message: String::new(),
        }
    }

    #[test]
    fn each_error_is_listed_once_and_has_a_source() {
        for (at, row) in ROWS.iter().enumerate() {
            let again = ROWS[..at].iter().any(|other| other.why == row.why);
            assert!(!again && !row.source.is_empty(), "{row:?}");
        }
    }

    #[test]
    fn a_rename_may_have_happened_unless_hdfs_refused_it_or_never_got_it() {
        for (error, expected) in [
            (thrown("SafeModeException"), DidNotHappen),
            (thrown(EXISTS), DidNotHappen),
            (WebError::Unconnected(String::new()), DidNotHappen),
            (thrown("IOException"), MayHaveHappened),
            (WebError::Unanswered(String::new()), MayHaveHappened),
        ] {
            assert_eq!(of_change(&error).certainty, expected, "{error}");
        }
    }

    #[test]
    fn what_failed_before_the_rename_changed_nothing() {
        let error = before_change(&WebError::Unanswered(String::new()));
        assert_eq!(
            (error.certainty, error.class),
            (DidNotHappen, "connection-lost")
        );
    }
}

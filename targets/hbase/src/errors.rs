//! Decides whether an HBase call that ended with an error may have taken effect.
//!
//! Calls go through HBase's REST server, which forwards each request to one region server and never retries. So if that single
//! attempt was refused, nothing was changed.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Strange, Thrown, Unanswered, Unconnected};
use kit::{CallError, Certainty, ErrorClass, ErrorTable, NO_CONNECTION, http};

use crate::rest::RestError;

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Why {
    /// There was no connection to the REST server.
    Unconnected,
    /// The request was sent, perhaps only in part, but there was no complete answer.
    Unanswered,
    /// The answer is not one that the REST server should give.
    Strange,
    /// The REST server got a Java exception that begins with this text. The text is the class name, optionally followed by the
    /// start of the message.
    Thrown(&'static str),
}

/// An error, and whether the failed call may have taken effect.
pub(crate) type Row = kit::ErrorRow<Why>;

/// The kind of every error that has no row of its own.
const OTHER: Why = Thrown("");

const NOT_SENT: &str = "reqwest, Error::is_connect: the request was not sent";
const LATE: &str =
    "\"ACID properties of HBase\", Atomicity: an operation that times out may have succeeded";
const UNKNOWN: &str = "RFC 9110, section 15: a status that the REST server does not document cannot prove that nothing happened";
const REFUSED: &str = "hbase-client, ipc/IPCUtil.java, wrapException: the connection to the region server was refused";
const AVOIDED: &str = "hbase-client, ipc/AbstractRpcClient.java, getConnection: the client does not connect to a server that has just refused a connection";
const NOWHERE: &str = "hbase-client, client/ConnectionImplementation.java, locateRegionInMeta: no region server has the region";
const ELSEWHERE: &str =
    "hbase-server, regionserver/HRegion.java, startRegionOperation: checked before the change";
const MOVED: &str = "hbase-server, regionserver/HRegionServer.java, getRegionByEncodedName: checked before the change";
const BUSY: &str =
    "hbase-server, regionserver/HRegion.java, checkResources and lock: checked before the change";
const FULL: &str = "hbase-server, ipc/ServerRpcConnection.java, processRequest: the request is dropped instead of queued";
const UNSURE: &str = "an error that is not known to come before the change proves nothing";

/// The errors of a request that changes something. After an exception that is not in this table, the change may have happened.
pub(crate) const ROWS: &[Row] = &[
    Row::new(Unconnected, DidNotHappen, NO_CONNECTION, NOT_SENT),
    Row::new(Unanswered, MayHaveHappened, "connection-lost", LATE),
    Row::new(Strange, MayHaveHappened, "strange-answer", UNKNOWN),
    // This row also matches the start of the message. A region server that cannot connect to HDFS during a change reports a
    // `ConnectException` too, with a different message. That change may have happened, so it must not match.
    Row::new(
        Thrown("ConnectException: Call to address="),
        DidNotHappen,
        "unavailable",
        REFUSED,
    ),
    Row::new(
        Thrown("FailedServerException: "),
        DidNotHappen,
        "unavailable",
        AVOIDED,
    ),
    Row::new(
        Thrown("NoServerForRegionException: "),
        DidNotHappen,
        "unavailable",
        NOWHERE,
    ),
    Row::new(
        Thrown("NotServingRegionException: "),
        DidNotHappen,
        "unavailable",
        ELSEWHERE,
    ),
    Row::new(
        Thrown("RegionOpeningException: "),
        DidNotHappen,
        "unavailable",
        MOVED,
    ),
    Row::new(
        Thrown("RegionMovedException: "),
        DidNotHappen,
        "unavailable",
        MOVED,
    ),
    Row::new(
        Thrown("RegionTooBusyException: "),
        DidNotHappen,
        "too-many-requests",
        BUSY,
    ),
    Row::new(
        Thrown("CallQueueTooBigException: "),
        DidNotHappen,
        "too-many-requests",
        FULL,
    ),
    Row::new(OTHER, MayHaveHappened, "server-error", UNSURE),
];

/// Every class of errors that a client records.
pub(crate) const CLASSES: &[ErrorClass] = &[
    http::CONNECTION_LOST,
    http::STRANGE_ANSWER,
    ErrorClass::new(
        "unavailable",
        "no region server was serving the row, as while a region moves or recovers, so the operation did not take effect",
    ),
    ErrorClass::new(
        "too-many-requests",
        "the region server was overloaded, so the operation did not take effect",
    ),
    ErrorClass::new(
        "server-error",
        "HBase reported an error that does not say whether the change took effect",
    ),
];

const TABLE: ErrorTable<Why> = ErrorTable::new(ROWS, CLASSES);

/// Converts the error of a request that changes data. `ROWS` decides whether the change may have happened.
pub(crate) fn of_change(error: &RestError) -> CallError {
    TABLE.of_change(&why(error), error.to_string())
}

/// Converts the error of a read-only request. Such a request cannot have changed any data.
pub(crate) fn before_change(error: &RestError) -> CallError {
    TABLE.of_read(&why(error), error.to_string())
}

/// Returns the kind of an error.
fn why(error: &RestError) -> Why {
    match error {
        RestError::NotConnected(_) => Unconnected,
        RestError::NoAnswer(_) => Unanswered,
        RestError::Malformed { .. } => Strange,
        RestError::Refused(exception) => {
            let mut known = ROWS.iter().map(|row| row.why);
            let known =
                known.find(|why| matches!(why, Thrown(start) if exception.starts_with(start)));
            known.unwrap_or(OTHER)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn thrown(text: &str) -> RestError {
        RestError::Refused(text.to_owned())
    }

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn a_change_may_have_happened_unless_a_region_server_refused_it_or_never_got_it() {
        for (error, expected) in [
            (RestError::NotConnected(String::new()), DidNotHappen),
            (RestError::NoAnswer(String::new()), MayHaveHappened),
            (
                thrown("NotServingRegionException: schism1 is not online"),
                DidNotHappen,
            ),
            (
                thrown("ConnectException: Call to address=10.77.0.2:16020 failed"),
                DidNotHappen,
            ),
            // The region server did not reach HDFS.
            (
                thrown("ConnectException: Call From n2 to n1:8020 failed"),
                MayHaveHappened,
            ),
            (
                thrown("CallTimeoutException: Call[id=1] timed out"),
                MayHaveHappened,
            ),
            (
                thrown("IOException: NotServingRegionException: "),
                MayHaveHappened,
            ),
        ] {
            assert_eq!(of_change(&error).certainty, expected, "{error}");
        }
    }

    #[test]
    fn a_read_that_failed_changed_nothing() {
        let error = before_change(&RestError::NoAnswer(String::new()));
        assert_eq!(
            (error.certainty, error.class),
            (DidNotHappen, "connection-lost")
        );
    }
}

//! Decides whether an HBase call that ended with an error may have taken effect.
//!
//! Calls go through HBase's REST server, which forwards each request to one region server and never retries. So if that single
//! attempt was refused, nothing was changed.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Strange, Thrown, Unanswered, Unconnected};
use kit::{CallError, Certainty, NO_CONNECTION};

use crate::rest::RestError;

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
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
pub type Row = kit::ErrorRow<Why>;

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

/// The errors of a request that changes something. After an exception that is not in this table, the change may have happened.
pub const ROWS: &[Row] = &[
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
];

/// Converts the error of a request that changes data. `ROWS` decides whether the change may have happened.
pub(crate) fn of_change(error: &RestError) -> CallError {
    let (certainty, class) = judge(error);
    CallError {
        certainty,
        class,
        text: error.to_string(),
    }
}

/// Converts the error of a read-only request. Such a request cannot have changed any data.
pub(crate) fn before_change(error: &RestError) -> CallError {
    CallError::unsent(judge(error).1, error.to_string())
}

fn judge(error: &RestError) -> (Certainty, &'static str) {
    let is = |row: &&Row| match (row.why, error) {
        (Unconnected, RestError::Unconnected(_))
        | (Unanswered, RestError::Unanswered(_))
        | (Strange, RestError::Strange { .. }) => true,
        (Thrown(text), RestError::Thrown(exception)) => exception.starts_with(text),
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

    fn thrown(text: &str) -> RestError {
        RestError::Thrown(text.to_owned())
    }

    #[test]
    fn no_error_is_there_twice_and_each_has_a_source() {
        for (at, row) in ROWS.iter().enumerate() {
            let again = ROWS[..at].iter().any(|other| other.why == row.why);
            assert!(!again && !row.source.is_empty(), "{row:?}");
        }
    }

    #[test]
    fn a_change_may_have_happened_unless_a_region_server_refused_it_or_never_got_it() {
        for (error, expected) in [
            (RestError::Unconnected(String::new()), DidNotHappen),
            (RestError::Unanswered(String::new()), MayHaveHappened),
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
        let error = before_change(&RestError::Unanswered(String::new()));
        assert_eq!(
            (error.certainty, error.class),
            (DidNotHappen, "connection-lost")
        );
    }
}

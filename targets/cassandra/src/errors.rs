//! Decides whether a Cassandra call that ended with an error may have taken effect.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty, ErrorClass, ErrorTable, NO_CONNECTION};
use scylla::errors::{DbError, ExecutionError, PrepareError, RequestAttemptError};

use crate::PaxosVariant;

/// The reason why a call failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Why {
    /// Nothing was sent: there is no connection.
    Unconnected,
    /// Nothing was sent for another reason.
    Unsent,
    /// Too few replicas are up.
    Unavailable,
    /// Too many writes are queued for replicas that are down.
    Overloaded,
    /// `Unavailable` or `Overloaded`, but perhaps after the replicas had agreed on the change.
    Late,
    /// The server is still starting.
    Starting,
    /// The server does not understand the call, or does not allow it.
    Refused,
    /// Too few replicas answered in time.
    TimedOut,
    /// Too many replicas failed, or the server does not know what the replicas agreed on.
    Failed,
    /// There was no answer, or none that the driver understands.
    Unanswered,
}

/// An error, and whether the failed call may have taken effect.
pub(crate) type Row = kit::ErrorRow<Why>;

pub(crate) const REJECTED: ErrorClass = ErrorClass::new(
    "rejected",
    "the server refused the statement, or the table could not be created, so the operation did not take effect",
);
pub(crate) const STRANGE_ANSWER: ErrorClass = ErrorClass::new(
    "strange-answer",
    "the answer does not have the expected form, so a change may have taken effect",
);

/// Every class of errors that the clients record.
pub(crate) const CLASSES: &[ErrorClass] = &[
    REJECTED,
    STRANGE_ANSWER,
    ErrorClass::new(
        "connection-lost",
        "there was no answer, or none that the driver understands, so a change may have taken effect",
    ),
    ErrorClass::new(
        "not-sent",
        "the driver could not prepare or send the statement, so the operation did not take effect",
    ),
    ErrorClass::new(
        "server-error",
        "replicas failed, or became unavailable in the middle of a lightweight transaction, so a change may have taken effect",
    ),
    ErrorClass::new(
        "server-timeout",
        "too few replicas answered the coordinator in time, so a change may have taken effect",
    ),
    ErrorClass::new(
        "too-many-requests",
        "the coordinator is overloaded and refused the operation, so it did not take effect",
    ),
    ErrorClass::new(
        "unavailable",
        "too few replicas are up for the consistency level, or the node is still starting, so the operation did not take effect",
    ),
];

const DRIVER: &str = "scylla, errors.rs, ExecutionError: no attempt was made";
const LIVE: &str = "service/StorageProxy.java, performWrite: it checks which replicas are alive before it sends anything; so does \
    service/paxos/Paxos.java, cas";
const HINTS: &str = "service/StorageProxy.java, sendToHintedReplicas: it counts the pending hints before it sends anything";
const COMMIT: &str =
    "service/StorageProxy.java, commitPaxos: it repeats both checks after the replicas have agreed";
const PROTOCOL: &str = "native_protocol_v5.spec, Error codes: refused before it runs";
const UNKNOWN: &str = "native_protocol_v5.spec, Error codes: replicas that did not answer may have the write, or receive it later";

/// All errors of calls that change something.
pub(crate) const ROWS: &[Row] = &[
    Row::new(Why::Unconnected, DidNotHappen, NO_CONNECTION, DRIVER),
    Row::new(Why::Unsent, DidNotHappen, "not-sent", DRIVER),
    Row::new(Why::Unavailable, DidNotHappen, "unavailable", LIVE),
    Row::new(Why::Overloaded, DidNotHappen, "too-many-requests", HINTS),
    Row::new(Why::Late, MayHaveHappened, "server-error", COMMIT),
    Row::new(Why::Starting, DidNotHappen, "unavailable", PROTOCOL),
    Row::new(Why::Refused, DidNotHappen, REJECTED.name, PROTOCOL),
    Row::new(Why::TimedOut, MayHaveHappened, "server-timeout", UNKNOWN),
    Row::new(Why::Failed, MayHaveHappened, "server-error", UNKNOWN),
    Row::new(Why::Unanswered, MayHaveHappened, "connection-lost", UNKNOWN),
];

const TABLE: ErrorTable<Why> = ErrorTable::new(ROWS, CLASSES);

/// The way in which a change is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Way {
    /// A plain write.
    Plain,
    /// A lightweight transaction.
    Agreed(PaxosVariant),
}

/// Returns the error of a call that changes something.
pub(crate) fn of_change(error: &ExecutionError, way: Way) -> CallError {
    let why = match (why(error), way) {
        (Why::Unavailable | Why::Overloaded, Way::Agreed(paxos)) if paxos != PaxosVariant::V2 => {
            Why::Late
        }
        (why, _) => why,
    };
    TABLE.of_change(&why, words(error))
}

/// Returns the error of a read-only call. A read certainly makes no change of its own, although a read at the consistency
/// level `SERIAL` may finish changes that other calls began.
pub(crate) fn of_read(error: &ExecutionError) -> CallError {
    TABLE.of_read(&why(error), words(error))
}

fn why(error: &ExecutionError) -> Why {
    match error {
        ExecutionError::ConnectionPoolError(_)
        | ExecutionError::PrepareError(
            PrepareError::ConnectionPoolError(_)
            | PrepareError::AllAttemptsFailed {
                first_attempt: RequestAttemptError::BrokenConnectionError(_),
            },
        ) => Why::Unconnected,
        ExecutionError::BadQuery(_)
        | ExecutionError::EmptyPlan
        | ExecutionError::PrepareError(_) => Why::Unsent,
        ExecutionError::LastAttemptError(RequestAttemptError::DbError(error, _)) => match error {
            DbError::Unavailable { .. } => Why::Unavailable,
            DbError::Overloaded => Why::Overloaded,
            DbError::IsBootstrapping => Why::Starting,
            DbError::SyntaxError
            | DbError::Invalid
            | DbError::ConfigError
            | DbError::AlreadyExists { .. }
            | DbError::Unauthorized
            | DbError::AuthenticationError
            | DbError::Unprepared { .. } => Why::Refused,
            DbError::WriteTimeout { .. } | DbError::ReadTimeout { .. } => Why::TimedOut,
            _ => Why::Failed,
        },
        _ => Why::Unanswered,
    }
}

/// Returns the server's error message, or the driver's if the server sent none.
pub(crate) fn words(error: &ExecutionError) -> String {
    match error {
        ExecutionError::LastAttemptError(RequestAttemptError::DbError(_, said))
            if !said.is_empty() =>
        {
            said.clone()
        }
        _ => kit::causes(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(error: DbError) -> ExecutionError {
        RequestAttemptError::DbError(error, "so".to_owned()).into()
    }

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn replicas_that_agreed_before_one_died_may_have_made_the_change() {
        let overloaded = said(DbError::Overloaded);
        let of = |way| of_change(&overloaded, way).certainty;
        assert_eq!(of(Way::Plain), DidNotHappen);
        assert_eq!(of(Way::Agreed(PaxosVariant::V2)), DidNotHappen);
        assert_eq!(of(Way::Agreed(PaxosVariant::V1)), MayHaveHappened);
    }

    #[test]
    fn a_write_with_an_unknown_error_may_have_happened() {
        for error in [
            DbError::ServerError,
            DbError::Other(0x1700),
            DbError::Other(1),
        ] {
            let error = of_change(&said(error), Way::Plain);
            assert_eq!(error.certainty, MayHaveHappened, "{error}");
        }
    }
}

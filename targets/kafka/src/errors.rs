//! Decides whether a call to Kafka that ended with an error may have taken effect.

use std::time::Duration;

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Aborted, Code, Open, Unacknowledged, Unsent};
use kit::{CallError, Certainty, ConnectError, ErrorClass, ErrorTable};
use krafka::{KrafkaError, error::ErrorCode};

/// The reason why a call failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Why {
    /// Nothing was sent.
    Unsent,
    /// Something was sent, perhaps more than once, but never acknowledged.
    Unacknowledged,
    /// A server answered with this error.
    Code(ErrorCode),
    /// The transaction was aborted, and its coordinator confirmed the abort.
    Aborted,
    /// It is unknown whether the transaction was committed or aborted.
    Open,
}

/// An error, and whether the failed call may have taken effect.
pub(crate) type Row = kit::ErrorRow<Why>;

pub(crate) const IN_FLIGHT: ErrorClass = ErrorClass::new(
    "in-flight",
    "other consumers have received messages but not acknowledged them yet, so it is unknown whether the queue is empty",
);
const NO_ANSWER: ErrorClass = ErrorClass::new(
    "no-answer",
    "a request that changes no message failed or was not answered in time, so the operation did not take effect",
);
pub(crate) const NO_OFFSET: ErrorClass = ErrorClass::new(
    "no-offset",
    "the message was written, but the broker did not report its offset, so the operation has no id to return",
);
const TOO_LATE: ErrorClass = ErrorClass::new(
    "lock-expired",
    "the broker refused the only attempt to acknowledge a message, because the client no longer holds it, so the operation did not take effect",
);
pub(crate) const UNSUPPORTED: ErrorClass = ErrorClass::new(
    "unsupported",
    "the operation names a set by a text, and sets on Kafka have numbers, so nothing was sent",
);

/// Every class of errors that the clients record.
pub(crate) const CLASSES: &[ErrorClass] = &[
    kit::NOT_HELD,
    IN_FLIGHT,
    NO_ANSWER,
    NO_OFFSET,
    TOO_LATE,
    UNSUPPORTED,
    ErrorClass::new(
        "aborted",
        "the transaction was aborted, so none of its messages were committed",
    ),
    ErrorClass::new(
        "given-to-others",
        "the broker refused to acknowledge a message that the client no longer holds; an earlier attempt may have acknowledged it",
    ),
    ErrorClass::new(
        "no-acknowledgement",
        "no broker confirmed the operation in time, so it may have taken effect",
    ),
    ErrorClass::new(
        "not-sent",
        "the client could not send the operation, usually because it found no leader or coordinator, so the operation did not take effect",
    ),
    ErrorClass::new(
        "perhaps-committed",
        "nobody confirmed whether the transaction was committed or aborted",
    ),
    ErrorClass::new(
        "refused",
        "the broker refused the message as invalid or too large, so it was not written",
    ),
];

// The sources that the rows of `ROWS` cite. `krafka` is the driver (the client library); the other files are Kafka's own.
const UNSENT: &str = "krafka, producer/mod.rs, enqueue: it fails only before a message is queued";
const UNACKNOWLEDGED: &str = "cluster/Partition.scala, checkEnoughReplicasReachOffset: a leader that is replaced while it waits for \
    the others answers NOT_LEADER_OR_FOLLOWER, and its successor may have what it wrote";
const REFUSED: &str = "storage/internals/log/UnifiedLog.java, append: a message is validated before it is written, and is \
    refused every time";
const ABORTED: &str = "core/coordinator/transaction/TransactionCoordinator.scala, endTransaction: a transaction that was committed \
    cannot be aborted; the answer is INVALID_TXN_STATE";
const OPEN: &str = "clients/producer/KafkaProducer.java, commitTransaction: after a timeout, the commit may already be in the progress \
    of completing";
const LOCK: &str = "krafka, share_consumer/acks.rs: after a network error, the driver sends an acknowledgement again. If the first \
    one was applied, the server refuses the second with this error";

/// The errors whose meaning is known. After any other error, the call may have taken effect, because the driver retries, and an
/// earlier attempt may have written the message.
pub(crate) const ROWS: &[Row] = &[
    Row::new(Unsent, DidNotHappen, "not-sent", UNSENT),
    Row::new(
        Unacknowledged,
        MayHaveHappened,
        "no-acknowledgement",
        UNACKNOWLEDGED,
    ),
    Row::new(
        Code(ErrorCode::MessageTooLarge),
        DidNotHappen,
        "refused",
        REFUSED,
    ),
    Row::new(
        Code(ErrorCode::InvalidRecord),
        DidNotHappen,
        "refused",
        REFUSED,
    ),
    Row::new(
        Code(ErrorCode::InvalidRecordState),
        MayHaveHappened,
        "given-to-others",
        LOCK,
    ),
    Row::new(Aborted, DidNotHappen, "aborted", ABORTED),
    Row::new(Open, MayHaveHappened, "perhaps-committed", OPEN),
];

const TABLE: ErrorTable<Why> = ErrorTable::new(ROWS, CLASSES);

/// Converts an error that occurred while connecting.
pub(crate) fn of_connection(error: KrafkaError) -> ConnectError {
    let permanent = matches!(
        error,
        // `Auth` includes a refused certificate, and `Config` a file of certificates that cannot be read.
        KrafkaError::Auth { .. }
            | KrafkaError::Config { .. }
            | KrafkaError::Broker {
                code: ErrorCode::SaslAuthenticationFailed | ErrorCode::UnsupportedSaslMechanism,
                ..
            }
    );
    ConnectError::new(permanent, kit::causes(&error))
}

/// Creates the error for a call that sent nothing.
pub(crate) fn unsent(error: &KrafkaError) -> CallError {
    of(Unsent, error)
}

/// Creates the error for a call that changes data and was sent.
pub(crate) fn of_change(error: &KrafkaError) -> CallError {
    match error {
        KrafkaError::Broker { code, .. } => of(Code(*code), error),
        _ => of(Unacknowledged, error),
    }
}

/// The shortest time that the driver waits before it repeats a failed request (krafka, share_consumer/state.rs, `BACKOFF_INITIAL`).
const RESENT_AFTER: Duration = Duration::from_millis(100);

/// Creates the error for an acknowledgement. The driver does not tell whether it has sent it twice, but a quick answer shows that it has not.
pub(crate) fn of_acknowledgement(error: &KrafkaError, took: Duration) -> CallError {
    match error {
        KrafkaError::Broker {
            code: ErrorCode::InvalidRecordState,
            ..
        } if took < RESENT_AFTER => CallError::unsent(TOO_LATE.name, kit::causes(error)),
        _ => of_change(error),
    }
}

/// Creates the error for a read-only call. Such a call has no effect, so it counts as unsent even if it reached a server.
pub(crate) fn of_read(error: &KrafkaError) -> CallError {
    CallError::unsent(NO_ANSWER.name, kit::causes(error))
}

/// Creates the error for a stored message whose value is not what clients write there.
pub(crate) fn corrupt(topic: &str, offset: i64, value: Option<&[u8]>, expected: &str) -> CallError {
    let quote = |value| format!("{:?}", String::from_utf8_lossy(value));
    let quoted = value.map_or_else(|| "null".to_owned(), quote);
    CallError::corrupt(format!(
        "offset {offset} of {topic} holds {quoted:.200} instead of {expected}"
    ))
}

fn of(why: Why, error: &KrafkaError) -> CallError {
    because(why, kit::causes(error))
}

/// Creates the error for a call that failed for the reason `why`, with the message `text`.
pub(crate) fn because(why: Why, text: String) -> CallError {
    TABLE.of_change(&why, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn only_a_refused_login_is_permanent() {
        let permanent =
            |code| of_connection(KrafkaError::broker(code, "TLS authentication")).permanent;
        assert!(permanent(ErrorCode::SaslAuthenticationFailed));
        assert!(!permanent(ErrorCode::BrokerNotAvailable));
        assert!(of_connection(KrafkaError::auth("refused")).permanent);
    }

    #[test]
    fn a_call_with_an_unlisted_error_may_have_happened() {
        let answered = |code| of_change(&KrafkaError::broker(code, "")).certainty;
        assert_eq!(answered(ErrorCode::NotEnoughReplicas), MayHaveHappened);
        assert_eq!(answered(ErrorCode::MessageTooLarge), DidNotHappen);
    }

    #[test]
    fn a_refused_acknowledgement_has_failed_unless_it_may_be_a_retry() {
        let refused = KrafkaError::broker(ErrorCode::InvalidRecordState, "");
        let other = KrafkaError::broker(ErrorCode::NotLeaderForPartition, "");
        let after =
            |error, millis| of_acknowledgement(error, Duration::from_millis(millis)).certainty;
        assert_eq!(after(&refused, 5), DidNotHappen);
        assert_eq!(after(&refused, 100), MayHaveHappened);
        assert_eq!(after(&other, 5), MayHaveHappened);
    }

    #[test]
    fn a_corrupt_message_is_quoted_briefly() {
        let of = |value| corrupt("t", 7, value, "a number");
        assert_eq!(
            of(Some(b"4x2")),
            CallError::corrupt("offset 7 of t holds \"4x2\" instead of a number")
        );
        assert_eq!(
            of(None).text,
            "offset 7 of t holds null instead of a number"
        );
        assert!(of(Some(&[b'x'; 4000])).text.len() < 300);
    }

    #[test]
    fn a_sent_message_may_have_been_written_even_if_the_driver_says_otherwise() {
        let late = KrafkaError::delivery_timeout(false, "");
        assert_eq!(of_change(&late).certainty, MayHaveHappened);
    }
}

//! Decides whether a call to Kafka that ended with an error may have taken effect.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Aborted, Code, Open, Unacknowledged, Unsent};
use kit::{CallError, Certainty};
use krafka::{KrafkaError, error::ErrorCode};

/// The reason why a call failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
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
pub type Row = kit::ErrorRow<Why>;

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
pub const ROWS: &[Row] = &[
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

/// Creates the error for a read-only call. Such a call has no effect, so it counts as unsent even if it reached a server.
pub(crate) fn of_read(error: &KrafkaError) -> CallError {
    CallError::unsent("no-answer", kit::causes(error))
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
    let known = ROWS.iter().find(|known| known.why == why);
    let (certainty, class) = known.map_or((MayHaveHappened, "error"), |k| (k.certainty, k.class));
    CallError {
        certainty,
        class,
        text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_unique_and_a_call_with_an_unlisted_error_may_have_happened() {
        for (at, row) in ROWS.iter().enumerate() {
            let again = ROWS[..at].iter().any(|other| other.why == row.why);
            assert!(!again && !row.source.is_empty(), "{row:?}");
        }
        let answered = |code| of_change(&KrafkaError::broker(code, "")).certainty;
        assert_eq!(answered(ErrorCode::NotEnoughReplicas), MayHaveHappened);
        assert_eq!(answered(ErrorCode::MessageTooLarge), DidNotHappen);
    }

    #[test]
    fn a_refused_acknowledgement_may_be_the_retry_of_one_that_was_applied() {
        let refused = KrafkaError::broker(ErrorCode::InvalidRecordState, "");
        assert_eq!(of_change(&refused).certainty, MayHaveHappened);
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

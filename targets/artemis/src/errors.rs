//! Classifies the errors that occur when a client sends a message to Artemis. For each error, decides whether the message may be
//! in the queue despite the error.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Refused, Unanswered, Unsent};
use fe2o3_amqp::types::{
    definitions::{AmqpError, ErrorCondition},
    messaging::Outcome,
};
use kit::{CallError, Certainty, NO_CONNECTION};

/// The reason why a message was not accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Why {
    /// The message was not sent.
    Unsent,
    /// The message was sent, but there was no answer.
    Unanswered,
    /// The broker rejected the message with this condition.
    Refused(AmqpError),
}

/// A known error, and whether the message may be in the queue after this error.
pub type Row = kit::ErrorRow<Why>;

/// The known errors that a send can end with. After any other error, the message may be in the queue. For example, the AMQP error
/// condition `failed` is not listed, because Artemis uses it for errors that may occur while the message is being stored.
pub const ROWS: &[Row] = &[
    Row::new(
        Unsent,
        DidNotHappen,
        NO_CONNECTION,
        "fe2o3-amqp, sender_link.rs, send_payload: the last step gives the message to the connection",
    ),
    Row::new(
        Unanswered,
        MayHaveHappened,
        "connection-lost",
        "Artemis, AMQPSessionCallback.java, inSessionSend: the message is routed before the broker answers",
    ),
    Row::new(
        Refused(AmqpError::UnauthorizedAccess),
        DidNotHappen,
        "permission-denied",
        "Artemis, ServerSessionImpl.java, doSend: the user is checked before the message is routed",
    ),
    Row::new(
        Refused(AmqpError::ResourceLimitExceeded),
        DidNotHappen,
        "queue-full",
        "Artemis, AMQPSessionCallback.java, serverSend: the size of the address is checked before the message is routed",
    ),
];

/// Creates the error for a message that was not accepted. `why` is the reason.
pub(crate) fn of_message(why: &Why, text: String) -> CallError {
    let known = ROWS.iter().find(|row| row.why == *why);
    let (certainty, class) = known.map_or((MayHaveHappened, "rejected"), |row| {
        (row.certainty, row.class)
    });
    CallError {
        certainty,
        class,
        text,
    }
}

/// Converts the AMQP outcome of a message into an error, or into `Ok` if the broker has accepted the message.
pub(crate) fn of_outcome(outcome: Outcome) -> Result<(), CallError> {
    let error = match outcome {
        Outcome::Accepted(_) => return Ok(()),
        Outcome::Rejected(rejected) => rejected.error,
        Outcome::Released(_) | Outcome::Modified(_) => None,
    };
    let text = error.as_ref().map_or_else(
        || "the broker did not accept the message".to_owned(),
        ToString::to_string,
    );
    match error.map(|error| error.condition) {
        Some(ErrorCondition::AmqpError(condition)) => Err(of_message(&Refused(condition), text)),
        _ => Err(CallError {
            certainty: MayHaveHappened,
            class: "rejected",
            text,
        }),
    }
}

#[cfg(test)]
mod tests {
    use fe2o3_amqp::types::{
        definitions::Error,
        messaging::{Accepted, Rejected, Released},
    };

    use super::*;

    #[test]
    fn no_error_is_there_twice_and_each_has_a_source() {
        for (at, row) in ROWS.iter().enumerate() {
            let again = ROWS[..at].iter().any(|other| other.why == row.why);
            assert!(!again && !row.source.is_empty(), "{row:?}");
        }
    }

    #[test]
    fn a_rejected_message_may_be_in_the_queue_unless_it_was_refused_before_it_was_routed() {
        let rejected = |condition: ErrorCondition| {
            let error = Some(Error::new(condition, None, None));
            of_outcome(Outcome::Rejected(Rejected { error })).unwrap_err()
        };
        assert_eq!(of_outcome(Outcome::Accepted(Accepted {})), Ok(()));
        let denied = rejected(AmqpError::UnauthorizedAccess.into());
        assert_eq!(denied.certainty, DidNotHappen);
        for error in [
            rejected(AmqpError::InternalError.into()),
            rejected(ErrorCondition::Custom("failed".into())),
            of_outcome(Outcome::Released(Released {})).unwrap_err(),
        ] {
            assert_eq!(error.certainty, MayHaveHappened, "{error}");
        }
    }
}

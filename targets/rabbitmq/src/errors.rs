//! Classifies RabbitMQ's errors: decides whether a message may have reached its queue although sending it failed.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty, NO_CONNECTION};
use lapin::{Error, ErrorKind};

/// A reply code of AMQP with which a server refuses a message.
#[derive(Debug)]
pub struct Refusal {
    /// The code.
    pub code: u16,
    /// A short name.
    pub class: &'static str,
    /// The document or source code that shows that a message refused with this code is in no queue.
    pub source: &'static str,
}

const fn refusal(code: u16, class: &'static str, source: &'static str) -> Refusal {
    Refusal {
        code,
        class,
        source,
    }
}

/// The replies that prove that a message is in no queue. After any other reply, the message may be in a queue. An example is
/// `basic.nack`, which means "an internal error occurred in the Erlang process responsible for a queue". The process may have
/// stored the message before the error.
pub const REFUSALS: &[Refusal] = &[
    refusal(
        311,
        "too-large",
        "rabbit_channel.erl, basic.publish: check_msg_size comes first",
    ),
    refusal(
        312,
        "no-queue",
        "AMQP 0-9-1, basic.return: the message could not be routed",
    ),
    refusal(
        403,
        "refused",
        "rabbit_channel.erl, basic.publish: check_write_permitted comes before routing",
    ),
    refusal(
        404,
        "no-exchange",
        "rabbit_channel.erl, basic.publish: the exchange is looked up before routing",
    ),
];

/// Creates the error of a message to which the server replied with this code.
pub(crate) fn of_reply(code: u16, text: String) -> CallError {
    let known = REFUSALS.iter().find(|known| known.code == code);
    CallError {
        certainty: known.map_or(MayHaveHappened, |_| DidNotHappen),
        class: known.map_or("error", |known| known.class),
        text,
    }
}

/// Converts an error that occurred after a message was sent.
pub(crate) fn of_message(error: &Error) -> CallError {
    match error.kind() {
        ErrorKind::ProtocolError(reply) => of_reply(reply.get_id(), error.to_string()),
        _ => CallError {
            certainty: MayHaveHappened,
            class: "connection-lost",
            text: error.to_string(),
        },
    }
}

/// Creates the error for a failed request that cannot have added or removed a message. The server closes the channel after an
/// error, so schism opens a new connection.
pub(crate) fn of_question(error: &Error) -> CallError {
    CallError::unsent(NO_CONNECTION, error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_in_the_table_certainly_did_not_happen() {
        for (at, refusal) in REFUSALS.iter().enumerate() {
            let again = REFUSALS[..at]
                .iter()
                .any(|other| other.code == refusal.code);
            assert!(!again && !refusal.source.is_empty(), "{}", refusal.code);
            assert_eq!(
                of_reply(refusal.code, String::new()).certainty,
                DidNotHappen
            );
        }
        // These are CONNECTION_FORCED, which a node sends when an operator stops it, and INTERNAL_ERROR.
        for code in [320, 541] {
            assert_eq!(of_reply(code, String::new()).certainty, MayHaveHappened);
        }
        let lost = Error::from(ErrorKind::MissingHeartbeatError);
        assert_eq!(of_message(&lost).certainty, MayHaveHappened);
    }
}

//! Classifies RabbitMQ's errors: decides whether a message may have reached its queue even though the send failed.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty, NO_CONNECTION};
use lapin::{Error, ErrorKind};

/// An AMQP reply code that means that the server refused a message.
#[derive(Debug)]
pub struct Refusal {
    /// The code.
    pub code: u16,
    /// A short name.
    pub class: &'static str,
    /// The evidence, in a document or in source code, that the refused message never reached a queue.
    pub source: &'static str,
}

const fn refusal(code: u16, class: &'static str, source: &'static str) -> Refusal {
    Refusal {
        code,
        class,
        source,
    }
}

/// The replies that prove that a message never reached a queue. After any other reply, the message may be in a queue. For
/// example, `basic.nack` means "an internal error occurred in the Erlang process responsible for a queue", and that process may
/// have stored the message before the error.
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

/// Creates the error for a message that the server answered with the reply code `code`.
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
/// error. The returned error therefore has the class `NO_CONNECTION`, which makes schism open a new connection.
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
        // 320 is CONNECTION_FORCED, which a node sends when an operator stops the node. 541 is INTERNAL_ERROR.
        for code in [320, 541] {
            assert_eq!(of_reply(code, String::new()).certainty, MayHaveHappened);
        }
        let lost = Error::from(ErrorKind::MissingHeartbeatError);
        assert_eq!(of_message(&lost).certainty, MayHaveHappened);
    }
}

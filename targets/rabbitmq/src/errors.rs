//! Classifies RabbitMQ's errors: decides whether a message may have reached its queue even though the send failed.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty, ConnectError, ErrorClass, ErrorRow, ErrorTable, NO_CONNECTION};
use lapin::{Error, ErrorKind};

pub(crate) const CONNECTION_LOST: ErrorClass = ErrorClass::new(
    "connection-lost",
    "the connection or the subscription ended; a message that was sent before may be in the queue",
);
pub(crate) const NACK: ErrorClass = ErrorClass::new(
    "nack",
    "the server answered that it cannot take responsibility for the message, which may still be in the queue",
);
pub(crate) const NOT_BEGUN: ErrorClass = ErrorClass::new(
    "not-begun",
    "a subscription to a stream did not begin in time, as happens while the stream has no leader",
);
pub(crate) const NOT_SENT: ErrorClass = ErrorClass::new(
    "not-sent",
    "a client of a log had no connection or channel, so the operation did not take effect; the client keeps its position and connects again",
);

/// Every class of errors that the clients record.
pub(crate) const CLASSES: &[ErrorClass] = &[
    kit::NOT_HELD,
    CONNECTION_LOST,
    NACK,
    NOT_BEGUN,
    NOT_SENT,
    ErrorClass::new(
        "no-exchange",
        "the exchange does not exist, so the message reached no queue",
    ),
    ErrorClass::new(
        "no-queue",
        "the server found no queue for the message and returned it",
    ),
    ErrorClass::new(
        "refused",
        "the user may not write to the exchange, so the message reached no queue",
    ),
];

/// The reply code for a wrong password or a missing permission.
const ACCESS_REFUSED: u16 = 403;
/// The reply code for a virtual host that does not exist, or that the user may not use.
const NOT_ALLOWED: u16 = 530;

/// A row of the table. The AMQP reply code identifies the error.
type Row = ErrorRow<u16>;

/// The replies that prove that a message never reached a queue. After any other reply, the message may be in a queue. For
/// example, `basic.nack` means "an internal error occurred in the Erlang process responsible for a queue", and that process may
/// have stored the message before the error.
const ROWS: &[Row] = &[
    Row::new(
        312,
        DidNotHappen,
        "no-queue",
        "AMQP 0-9-1, basic.return: the message could not be routed",
    ),
    Row::new(
        ACCESS_REFUSED,
        DidNotHappen,
        "refused",
        "rabbit_channel.erl, basic.publish: check_write_permitted comes before routing",
    ),
    Row::new(
        404,
        DidNotHappen,
        "no-exchange",
        "rabbit_channel.erl, basic.publish: the exchange is looked up before routing",
    ),
];

pub(crate) const TABLE: ErrorTable<u16> = ErrorTable::new(ROWS, CLASSES);

/// Converts an error that occurred while connecting.
pub(crate) fn of_connection(error: Error) -> ConnectError {
    let permanent = matches!(error.kind(), ErrorKind::ProtocolError(reply) if [ACCESS_REFUSED, NOT_ALLOWED].contains(&reply.get_id()));
    ConnectError::new(permanent, kit::causes(&error))
}

/// Converts an error that occurred after a message was sent.
pub(crate) fn of_message(error: &Error) -> CallError {
    match error.kind() {
        ErrorKind::ProtocolError(reply) => TABLE.of_change(&reply.get_id(), error.to_string()),
        _ => CallError {
            certainty: MayHaveHappened,
            class: CONNECTION_LOST.name,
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
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn only_what_is_in_the_table_certainly_did_not_happen() {
        for refusal in ROWS {
            assert_eq!(TABLE.classify(&refusal.why), (DidNotHappen, refusal.class));
        }
        // 320 is CONNECTION_FORCED, which a node sends when an operator stops the node. 541 is INTERNAL_ERROR.
        // 406 is PRECONDITION_FAILED, the reply to a message that is too large, but also to much else on its channel.
        for code in [320, 406, 541] {
            assert_eq!(TABLE.classify(&code).0, MayHaveHappened);
        }
        let lost = Error::from(ErrorKind::MissingHeartbeatError);
        assert_eq!(of_message(&lost).certainty, MayHaveHappened);
    }

    #[test]
    fn only_a_refused_login_is_permanent() {
        let permanent = |code| {
            let reply = lapin::protocol::AMQPError::from_id(code, "".into());
            of_connection(ErrorKind::ProtocolError(reply.expect("a reply code")).into()).permanent
        };
        assert_eq!(
            [403, 530, 320, 541].map(permanent),
            [true, true, false, false]
        );
    }
}

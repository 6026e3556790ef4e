//! Classifies the errors of NATS: decides whether a call may have taken effect although it ended with an error.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Code, Silent, Unanswered, Unheard, Unsent};
use kit::{CallError, Certainty, ErrorClass, ErrorTable, NO_CONNECTION};

/// The reason why a call failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Why {
    /// There was no connection, so nothing was sent.
    Unsent,
    /// The server answered that nobody listens to the subject.
    Unheard,
    /// The connection was lost before an answer arrived.
    Unanswered,
    /// No answer arrived in time.
    Silent,
    /// JetStream answered with an error that has this `err_code`.
    Code(u64),
}

/// An error, and whether the failed call may have taken effect.
pub(crate) type Row = kit::ErrorRow<Why>;

/// The `err_code` for a compare-and-set that found a different revision than it expected.
pub(crate) const WRONG_REVISION: u64 = 10071;
/// The `err_code` if a read found no message.
pub(crate) const NO_MESSAGE: u64 = 10037;
/// The `err_code` if a stream does not exist.
pub(crate) const NO_STREAM: u64 = 10059;
/// The `err_code` if a stream did not store a message. Only the text tells a full stream from a failed disk.
const NOT_STORED: u64 = 10077;
/// The texts of a stream that has reached `max_bytes` or `max_msgs`. Source: server/store.go.
const FULL: [&str; 2] = ["maximum bytes exceeded", "maximum messages exceeded"];

pub(crate) const CONNECTION_LOST: ErrorClass = ErrorClass::new(
    "connection-lost",
    "the connection broke before an answer arrived, or the answer could not be read, so a change may have taken effect",
);
const GONE: ErrorClass = ErrorClass::new(
    "no-stream",
    "the stream does not exist, so the operation did not take effect",
);
pub(crate) const IN_FLIGHT: ErrorClass = ErrorClass::new(
    "in-flight",
    "other consumers have received messages but not acknowledged them yet, so it is unknown whether the queue is empty",
);
pub(crate) const NOT_CONNECTED: ErrorClass = ErrorClass::new(
    "not-connected",
    "a client of a log had no connection, so the operation did not take effect; the client keeps its position and connects again",
);
pub(crate) const SET_CHANGED: ErrorClass = ErrorClass::new(
    "set-changed",
    "a set changed between two pages of one read, so the read has no result",
);
pub(crate) const STRANGE_ANSWER: ErrorClass = ErrorClass::new(
    "strange-answer",
    "the server returned an empty page in the middle of a set, so the read has no result",
);

/// Every class of errors that the clients record.
pub(crate) const CLASSES: &[ErrorClass] = &[
    kit::NOT_HELD,
    kit::OVER_QUOTA,
    GONE,
    IN_FLIGHT,
    NOT_CONNECTED,
    SET_CHANGED,
    STRANGE_ANSWER,
    CONNECTION_LOST,
    ErrorClass::new(
        "no-answer",
        "the server did not answer in time, as happens while a stream has no leader",
    ),
    ErrorClass::new(
        "no-jetstream",
        "JetStream is off for the server or the account, so the operation did not take effect",
    ),
    ErrorClass::new(
        "no-responders",
        "no server listens to the subject, because the stream or consumer is gone or has no leader, or JetStream is off, so the operation did not take effect",
    ),
    ErrorClass::new(
        "not-stored",
        "a replica could not store the message; other replicas may have it",
    ),
    ErrorClass::new(
        "out-of-space",
        "a replica has no resources left for the message; other replicas may have it",
    ),
    ErrorClass::new(
        "wrong-revision",
        "the key was not at the revision that the write expected, so nothing was written",
    ),
];

const UNSENT: &str = "this client: it checks that it is connected before it sends";
const UNHEARD: &str = "server/client.go, processInboundClientMsg: 503 is returned only if the message was not delivered to any subscriber";
const UNANSWERED: &str = "the request may still be in transit, or may have been carried out";
const BEFORE: &str = "server/jetstream_cluster.go, processClusteredInboundMsg, and server/stream.go, processJetStreamMsg: \
    checked before a message is stored";
const REQUEST: &str = "server/jetstream_api.go: an API request is refused before anything is done";
const APPLIED: &str = "server/stream.go, processJetStreamMsg: one replica reports this after the message was committed";

/// The errors whose meaning is known. After any other error, a change may have happened.
pub(crate) const ROWS: &[Row] = &[
    Row::new(Unsent, DidNotHappen, NO_CONNECTION, UNSENT),
    Row::new(Unheard, DidNotHappen, "no-responders", UNHEARD),
    Row::new(
        Unanswered,
        MayHaveHappened,
        CONNECTION_LOST.name,
        UNANSWERED,
    ),
    Row::new(Silent, MayHaveHappened, "no-answer", UNANSWERED),
    Row::new(Code(WRONG_REVISION), DidNotHappen, "wrong-revision", BEFORE),
    Row::new(Code(NO_STREAM), DidNotHappen, GONE.name, REQUEST),
    Row::new(Code(10039), DidNotHappen, "no-jetstream", REQUEST),
    Row::new(Code(10076), DidNotHappen, "no-jetstream", REQUEST),
    Row::new(Code(10023), MayHaveHappened, "out-of-space", APPLIED),
    Row::new(Code(NOT_STORED), MayHaveHappened, "not-stored", APPLIED),
];

const TABLE: ErrorTable<Why> = ErrorTable::new(ROWS, CLASSES);

/// The error that ended a call.
#[derive(Debug, Clone)]
pub(crate) struct Ended {
    pub(crate) why: Why,
    /// The message from the server or from the client library.
    pub(crate) text: String,
}

impl Ended {
    pub(crate) fn new(why: Why, text: impl Into<String>) -> Self {
        let text = text.into();
        Self { why, text }
    }

    /// Converts the error of a call that changes something.
    pub(crate) fn of_change(self) -> CallError {
        let mut error = TABLE.of_change(&self.why, self.text);
        if self.why == Code(NOT_STORED) && FULL.iter().any(|it| error.text.starts_with(it)) {
            error.class = kit::OVER_QUOTA.name;
        }
        error
    }

    /// Converts the error of a call that only reads.
    pub(crate) fn of_read(self) -> CallError {
        match self.why {
            // Report the class `NO_CONNECTION`, because it makes schism open a new connection.
            Unanswered => CallError::unsent(NO_CONNECTION, self.text),
            why => TABLE.of_read(&why, self.text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn a_full_stream_is_told_from_a_failed_disk() {
        let of = |text| Ended::new(Code(NOT_STORED), text).of_change().class;
        assert_eq!(of("maximum bytes exceeded (10077)"), "over-quota");
        assert_eq!(of("write 1.blk: input/output error (10077)"), "not-stored");
    }

    #[test]
    fn unknown_errors_may_have_happened() {
        let of = |why| Ended::new(why, "").of_change().certainty;
        assert_eq!(of(Code(1)), MayHaveHappened);
        assert_eq!(of(Unanswered), MayHaveHappened);
        assert_eq!(of(Unheard), DidNotHappen);
    }
}

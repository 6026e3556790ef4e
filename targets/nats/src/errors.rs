//! Classifies the errors of NATS: decides whether a call may have taken effect although it ended with an error.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Code, Silent, Unanswered, Unheard, Unsent};
use kit::{CallError, Certainty, NO_CONNECTION};

/// The reason why a call failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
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
pub type Row = kit::ErrorRow<Why>;

/// The `err_code` for a compare-and-set that found a different revision than it expected.
pub(crate) const WRONG_REVISION: u64 = 10071;
/// The `err_code` if a read found no message.
pub(crate) const NO_MESSAGE: u64 = 10037;
/// The `err_code` if a stream does not exist.
pub(crate) const NO_STREAM: u64 = 10059;

/// The error class for a stream that does not exist.
pub(crate) const GONE: &str = "no-stream";

const UNSENT: &str = "this client: it checks that it is connected before it sends";
const UNHEARD: &str = "server/client.go, processInboundClientMsg: 503 is returned only if the message was not delivered to any subscriber";
const UNANSWERED: &str = "the request may still be in transit, or may have been carried out";
const BEFORE: &str = "server/jetstream_cluster.go, processClusteredInboundMsg, and server/stream.go, processJetStreamMsg: \
    checked before a message is stored";
const REQUEST: &str = "server/jetstream_api.go: an API request is refused before anything is done";
const APPLIED: &str = "server/stream.go, processJetStreamMsg: one replica reports this after the message was committed";

/// The errors whose meaning is known. After any other error, a change may have happened.
pub const ROWS: &[Row] = &[
    Row::new(Unsent, DidNotHappen, NO_CONNECTION, UNSENT),
    Row::new(Unheard, DidNotHappen, "no-responders", UNHEARD),
    Row::new(Unanswered, MayHaveHappened, "connection-lost", UNANSWERED),
    Row::new(Silent, MayHaveHappened, "no-answer", UNANSWERED),
    Row::new(Code(WRONG_REVISION), DidNotHappen, "wrong-revision", BEFORE),
    Row::new(Code(NO_STREAM), DidNotHappen, GONE, REQUEST),
    Row::new(Code(10039), DidNotHappen, "no-jetstream", REQUEST),
    Row::new(Code(10076), DidNotHappen, "no-jetstream", REQUEST),
    Row::new(Code(10023), MayHaveHappened, "out-of-space", APPLIED),
    Row::new(Code(10077), MayHaveHappened, "not-stored", APPLIED),
];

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
        let known = ROWS.iter().find(|known| known.why == self.why);
        let (certainty, class) =
            known.map_or((MayHaveHappened, "error"), |k| (k.certainty, k.class));
        CallError {
            certainty,
            class,
            text: self.text,
        }
    }

    /// Converts the error of a call that only reads.
    pub(crate) fn of_read(self) -> CallError {
        match self.why {
            // Report the class `NO_CONNECTION`, because it makes schism open a new connection.
            Unanswered => CallError::unsent(NO_CONNECTION, self.text),
            _ => CallError {
                certainty: DidNotHappen,
                ..self.of_change()
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_unique_and_unknown_errors_may_have_happened() {
        for (at, row) in ROWS.iter().enumerate() {
            let again = ROWS[..at].iter().any(|other| other.why == row.why);
            assert!(!again && !row.source.is_empty(), "{row:?}");
        }
        let of = |why| Ended::new(why, "").of_change().certainty;
        assert_eq!(of(Code(1)), MayHaveHappened);
        assert_eq!(of(Unanswered), MayHaveHappened);
        assert_eq!(of(Unheard), DidNotHappen);
    }
}

//! Decides whether a ZooKeeper call that ended with an error may have taken effect.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty, NO_CONNECTION};
use zookeeper_client::Error;

/// An error which proves that the server has changed nothing.
#[derive(Debug)]
pub struct Refusal {
    /// The error.
    pub error: Error,
    /// A short name.
    pub class: &'static str,
    /// The place in ZooKeeper's source code that shows that nothing was changed.
    pub source: &'static str,
}

const fn refusal(error: Error, class: &'static str, source: &'static str) -> Refusal {
    Refusal {
        error,
        class,
        source,
    }
}

const CREATE: &str =
    "server/PrepRequestProcessor.java, pRequest2TxnCreate: checked before a transaction is created";
const CHANGE: &str =
    "server/PrepRequestProcessor.java, pRequest2Txn: checked before a transaction is created";

/// The errors that prove that nothing was changed. After any other error, a change may have happened. Two errors are left out on
/// purpose. The first is "marshalling error", which a server can report either before or after a change. The second is the error
/// for an ended session: the client library returns it for all calls of the session, whether or not they changed something.
pub static REFUSALS: &[Refusal] = &[
    refusal(Error::BadVersion, "cas-mismatch", CHANGE),
    refusal(Error::InvalidAcl, "refused", CREATE),
    refusal(Error::NoAuth, "refused", CHANGE),
    refusal(Error::NoChildrenForEphemerals, "refused", CREATE),
    refusal(Error::NoNode, "no-node", CHANGE),
    refusal(Error::NodeExists, "node-exists", CREATE),
    refusal(Error::NotEmpty, "not-empty", CHANGE),
    refusal(Error::QuotaExceeded, "no-space", CHANGE),
];

fn known(error: &Error) -> Option<&'static Refusal> {
    REFUSALS.iter().find(|known| known.error == *error)
}

/// Converts the error of a request that changes something.
pub(crate) fn of_change(error: Error) -> CallError {
    let (certainty, class) = match known(&error) {
        Some(known) => (DidNotHappen, known.class),
        None => (MayHaveHappened, "connection-lost"),
    };
    CallError {
        certainty,
        class,
        text: error.to_string(),
    }
}

/// Converts the error of a request that cannot make the call take effect: a read, or a step that prepares a later change.
pub(crate) fn of_read(error: Error) -> CallError {
    // Any error other than a refusal gets the class `NO_CONNECTION`, which makes schism open a new session.
    let class = known(&error).map_or(NO_CONNECTION, |known| known.class);
    CallError::unsent(class, error.to_string())
}

/// The maximum number of bytes of a value that an error quotes.
const QUOTED: usize = 200;

/// Creates the error for data in the znode `path` that no client wrote.
pub(crate) fn corrupt(path: &str, data: impl AsRef<[u8]>) -> CallError {
    let data = data.as_ref();
    let quoted = data[..data.len().min(QUOTED)].escape_ascii();
    CallError::corrupt(format!("{path} holds \"{quoted}\""))
}

/// Parses text from the znode `path` as an integer. Clients write only decimal integers, so anything else is corrupt.
pub(crate) fn number(path: &str, text: &str) -> Result<i64, CallError> {
    let number = text.parse().ok().filter(|n: &i64| n.to_string() == text);
    number.ok_or_else(|| corrupt(path, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_a_client_writes_is_a_number() {
        assert_eq!(number("/k", "-42"), Ok(-42));
        assert_eq!(
            number("/k", "4x2"),
            Err(CallError::corrupt("/k holds \"4x2\""))
        );
        for garbage in ["", "+4", "042"] {
            assert_eq!(
                number("/k", garbage).expect_err("garbage").class,
                kit::CORRUPT_VALUE
            );
        }
    }

    #[test]
    fn each_refusal_is_listed_once_and_has_a_source() {
        for (at, refusal) in REFUSALS.iter().enumerate() {
            let again = REFUSALS[..at].iter().any(|o| o.error == refusal.error);
            assert!(!again && !refusal.source.is_empty(), "{}", refusal.error);
        }
    }

    #[test]
    fn after_a_session_error_a_change_may_have_happened() {
        for error in [
            Error::ConnectionLoss,
            Error::SessionExpired,
            Error::ClientClosed,
            Error::Timeout,
            Error::MarshallingError,
            Error::UnexpectedErrorCode(-1),
        ] {
            assert_eq!(
                of_change(error.clone()).certainty,
                MayHaveHappened,
                "{error}"
            );
            assert_eq!(of_read(error).class, NO_CONNECTION);
        }
        assert_eq!(of_change(Error::BadVersion).certainty, DidNotHappen);
    }
}

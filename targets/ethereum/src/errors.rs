//! Decides whether a payment (an Ethereum transaction) may have been made although its request ended with an error.

use Certainty::{DidNotHappen, MayHaveHappened};
use Why::{Refused, Strange, Unanswered, Unconnected};
use kit::{CallError, Certainty, NO_CONNECTION};

use crate::rpc::RpcError;

/// The reason why a request failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
    /// There was no connection, so nothing was sent.
    Unconnected,
    /// The request was sent, perhaps only in part, but there was no complete answer.
    Unanswered,
    /// The answer is not in the format that an Ethereum node uses.
    Strange,
    /// The node answered with an error whose text begins with these words.
    Refused(&'static str),
}

/// A row of the error table: an error, and whether the payment may have been made despite the error.
pub type Row = kit::ErrorRow<Why>;

const NOT_SENT: &str = "reqwest, Error::is_connect: the request was not sent";
const LATE: &str = "internal/ethapi/api.go, SubmitTransaction: the payment is in the node's pool before the node answers";
const ACCEPTED: &str = "only an error from geth shows that a payment is not in the pool";
const UNSIGNED: &str =
    "internal/ethapi/api.go, SendTransaction: the payment is signed before it is sent anywhere";
const INVALID: &str =
    "core/txpool/legacypool/legacypool.go, add: validateTx comes before the payment is in the pool";
const TAKEN: &str = "core/txpool/legacypool/legacypool.go, add: the pool keeps the payment that it has, and not the new one";
const FULL: &str = "core/txpool/legacypool/legacypool.go, add: the pool returns the error before it adds the payment";

/// The errors of `eth_sendTransaction`. If geth returns an error that is not listed here, the payment may still be made.
pub const ROWS: &[Row] = &[
    Row::new(Unconnected, DidNotHappen, NO_CONNECTION, NOT_SENT),
    Row::new(Unanswered, MayHaveHappened, "connection-lost", LATE),
    Row::new(Strange, MayHaveHappened, "strange-answer", ACCEPTED),
    refused("authentication needed", "locked", UNSIGNED),
    refused("unknown account", "locked", UNSIGNED),
    refused("nonce too low", "nonce-taken", INVALID),
    refused("insufficient funds", "insufficient-funds", INVALID),
    refused("replacement transaction underpriced", "nonce-taken", TAKEN),
    refused("txpool is full", "pool-full", FULL),
];

/// Creates the row for an error that means that the node refused the payment.
const fn refused(text: &'static str, class: &'static str, source: &'static str) -> Row {
    Row::new(Refused(text), DidNotHappen, class, source)
}

/// Returns the error of a request to make a payment.
pub(crate) fn of_payment(error: &RpcError) -> CallError {
    let (certainty, class) = judge(error);
    CallError {
        certainty,
        class,
        text: error.to_string(),
    }
}

/// Returns the error of a request that failed after the node had accepted the payment. The payment may still be made.
pub(crate) fn after_payment(error: &RpcError) -> CallError {
    CallError {
        certainty: MayHaveHappened,
        ..of_payment(error)
    }
}

/// Returns the error of a call that only reads.
pub(crate) fn of_read(error: &RpcError) -> CallError {
    CallError::unsent(judge(error).1, error.to_string())
}

/// Returns the error for a payment that its node has forgotten. A node forgets a payment if the chain has another payment with the
/// same nonce. (The nonce is the sequence number of a payment within its account.) The outcome is unknown, because the chain may
/// still be replaced by one that has the forgotten payment.
pub(crate) fn forgotten() -> CallError {
    CallError {
        certainty: MayHaveHappened,
        class: "nonce-taken",
        text: "another payment from the same account has replaced it".to_owned(),
    }
}

fn judge(error: &RpcError) -> (Certainty, &'static str) {
    let is = |row: &&Row| match (row.why, error) {
        (Unconnected, RpcError::Unconnected(_))
        | (Unanswered, RpcError::Unanswered(_))
        | (Strange, RpcError::Strange(_)) => true,
        (Refused(text), RpcError::Refused(said)) => said.starts_with(text),
        _ => false,
    };
    let known = ROWS.iter().find(is);
    known.map_or((MayHaveHappened, "server-error"), |row| {
        (row.certainty, row.class)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_error_is_there_twice_and_each_has_a_source() {
        for (at, row) in ROWS.iter().enumerate() {
            let again = ROWS[..at].iter().any(|other| other.why == row.why);
            assert!(!again && !row.source.is_empty(), "{row:?}");
        }
    }

    #[test]
    fn a_payment_may_be_made_unless_the_node_refused_it_or_never_got_it() {
        let refusal = |text: &str| RpcError::Refused(text.to_owned());
        for (error, expected) in [
            (RpcError::Unconnected(String::new()), DidNotHappen),
            (
                refusal("nonce too low: next nonce 7, tx nonce 6"),
                DidNotHappen,
            ),
            (refusal("already known"), MayHaveHappened),
            (refusal("request timed out"), MayHaveHappened),
            (RpcError::Unanswered(String::new()), MayHaveHappened),
        ] {
            assert_eq!(of_payment(&error).certainty, expected, "{error}");
        }
    }

    #[test]
    fn an_accepted_payment_has_an_unknown_outcome_after_any_later_error() {
        let error = after_payment(&RpcError::Unconnected(String::new()));
        assert_eq!(
            (error.certainty, error.class),
            (MayHaveHappened, NO_CONNECTION)
        );
    }
}

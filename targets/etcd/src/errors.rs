//! Decides whether a call that ended with an error may have changed something.
//!
//! A change certainly did not happen if there was no connection, or if etcd refused the change without applying it. After any
//! other error, the change may have happened: etcd can commit a proposal after its client has given up. The function `judge` lists
//! the refusals. It lists only messages whose meaning was checked in etcd's source code. The comments in `judge` name source files
//! of etcd 3.4, under `etcdserver/`.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CORRUPT_VALUE, Certainty, NO_CONNECTION};

/// An error of a request.
#[derive(Debug, thiserror::Error)]
pub enum GatewayError {
    /// There was no connection, so nothing was sent.
    #[error("no connection: {0}")]
    Connect(String),
    /// The request was sent, perhaps only in part, but there was no complete answer.
    #[error("connection lost: {0}")]
    Lost(String),
    /// etcd refused the request.
    #[error("{message} (gRPC code {code})")]
    Refused {
        /// The gRPC status code.
        code: i64,
        /// The message from etcd.
        message: String,
    },
    /// The answer does not have the format of etcd's JSON gateway for gRPC.
    #[error("unexpected answer, HTTP {status}: {body}")]
    Strange {
        /// The HTTP status.
        status: u16,
        /// The beginning of the answer's body.
        body: String,
    },
    /// etcd returned a stored value that no client could have written. The text names the key and quotes the value.
    #[error("{0}")]
    Corrupt(String),
}

/// An error of a call. A call may need several requests.
#[derive(Debug, thiserror::Error)]
pub enum EtcdError {
    /// The main request of the call failed. That is the request which reads or changes the data that the call is about.
    #[error(transparent)]
    Request(#[from] GatewayError),
    /// A request before the main request failed, so nothing was changed.
    #[error("nothing was changed: {0}")]
    Before(GatewayError),
    /// Another client changed a key between the read and the change, so etcd did nothing.
    #[error("another client changed a key in the meantime")]
    Conflict,
    /// The changes before this revision were compacted before the watcher saw them. schism's own client does not return
    /// this error: it reports a compaction in the answer to a poll.
    #[error("changes before revision {0} were compacted")]
    Compacted(i64),
}

/// The message with which etcd refuses a request for a lease that has ended.
const LEASE_NOT_FOUND: &str = "etcdserver: requested lease not found";

/// Decides from etcd's error message whether a change may have happened. Also returns the class of the error for
/// statistics.
fn judge(words: &str) -> (Certainty, &'static str) {
    match words {
        // v3_server.go, processInternalRaftRequestOnce: `Propose` failed, so the request is in no member's log.
        "raft proposal dropped" => (DidNotHappen, "proposal-dropped"),
        // v3_server.go, processInternalRaftRequestOnce: checked before anything is proposed.
        "etcdserver: too many requests" => (DidNotHappen, "too-many-requests"),
        "etcdserver: request is too large" => (DidNotHappen, "too-large"),
        // api/v3rpc/interceptor.go, newUnaryInterceptor: checked before the request is handled.
        "etcdserver: no leader" => (DidNotHappen, "no-leader"),
        // api/v3rpc/key.go, checkPutRequest, checkTxnRequest, checkIntervals: checked before anything is proposed.
        "etcdserver: key is not provided"
        | "etcdserver: too many operations in txn request"
        | "etcdserver: duplicate key given in txn request" => (DidNotHappen, "bad-request"),
        // apply_auth.go, authApplierV3: checked before the request is applied, with the same result on all members.
        "etcdserver: permission denied" => (DidNotHappen, "permission-denied"),
        // apply.go, Put and checkRequestPut: checked before the request is applied, with the same result on all members.
        LEASE_NOT_FOUND => (DidNotHappen, "rejected"),
        // apply.go, quotaApplierV3: applies the change, and then reports that there was no space. api/v3rpc/quota.go returns the
        // same error before anything is proposed. A client cannot tell the two cases apart.
        "etcdserver: mvcc: database space exceeded" => (MayHaveHappened, "no-space"),
        // v3_server.go, parseProposeCtxErr: the request was proposed, but not applied in time. Some messages continue with a
        // reason.
        _ if words.starts_with("etcdserver: request timed out") => {
            (MayHaveHappened, "server-timeout")
        }
        // For example `server stopped`, from processInternalRaftRequestOnce in v3_server.go: the request was proposed, and then the
        // member stopped.
        _ => (MayHaveHappened, "server-error"),
    }
}

impl GatewayError {
    /// Returns whether the change may have happened, and the class of the error for statistics.
    pub fn classify(&self) -> (Certainty, &'static str) {
        match self {
            Self::Connect(_) => (DidNotHappen, NO_CONNECTION),
            Self::Lost(_) => (MayHaveHappened, "connection-lost"),
            // This includes an answer with HTTP 202. It says that the request was accepted, but not that it was carried out (RFC
            // 9110, section 15.3.3).
            Self::Strange { .. } => (MayHaveHappened, "strange-answer"),
            Self::Corrupt(_) => (MayHaveHappened, CORRUPT_VALUE),
            Self::Refused { message, .. } => judge(message),
        }
    }

    /// Returns whether the error says that a lease has ended.
    pub(crate) fn is_lease_not_found(&self) -> bool {
        matches!(self, Self::Refused { message, .. } if message == LEASE_NOT_FOUND)
    }

    /// Creates an error for a stored value that no client could have written.
    pub(crate) fn corrupt(key: &[u8], value: &[u8]) -> Self {
        let shown = |bytes: &[u8]| bytes[..bytes.len().min(200)].escape_ascii().to_string();
        Self::Corrupt(format!("key {} holds \"{}\"", shown(key), shown(value)))
    }

    /// Creates an error for a complete answer that makes no sense.
    pub(crate) fn strange(answer: &impl ToString) -> Self {
        Self::Strange {
            status: 200,
            body: answer.to_string().chars().take(200).collect(),
        }
    }
}

impl EtcdError {
    /// Returns whether the change may have happened, and the class of the error for statistics.
    pub fn classify(&self) -> (Certainty, &'static str) {
        match self {
            Self::Request(error) => error.classify(),
            Self::Before(error) => (DidNotHappen, error.classify().1),
            Self::Conflict => (DidNotHappen, "cas-mismatch"),
            Self::Compacted(_) => (DidNotHappen, "rejected"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(message: &str) -> GatewayError {
        let message = message.to_owned();
        GatewayError::Refused { code: 14, message }
    }

    #[test]
    fn only_what_was_refused_before_it_was_applied_certainly_did_not_happen() {
        for (words, expected) in [
            ("etcdserver: no leader", (DidNotHappen, "no-leader")),
            ("raft proposal dropped", (DidNotHappen, "proposal-dropped")),
            (LEASE_NOT_FOUND, (DidNotHappen, "rejected")),
            (
                "etcdserver: mvcc: database space exceeded",
                (MayHaveHappened, "no-space"),
            ),
            (
                "etcdserver: request timed out",
                (MayHaveHappened, "server-timeout"),
            ),
            (
                "etcdserver: request timed out, possibly due to previous leader failure",
                (MayHaveHappened, "server-timeout"),
            ),
            (
                "etcdserver: server stopped",
                (MayHaveHappened, "server-error"),
            ),
            // This message is not on the list, so the change may have happened.
            (
                "etcdserver: no leader, or so they say",
                (MayHaveHappened, "server-error"),
            ),
        ] {
            assert_eq!(said(words).classify(), expected, "{words}");
        }
        assert_eq!(
            GatewayError::Connect(String::new()).classify().0,
            DidNotHappen
        );
        assert_eq!(
            GatewayError::Lost(String::new()).classify().0,
            MayHaveHappened
        );
    }

    #[test]
    fn an_error_before_the_main_request_means_that_nothing_changed() {
        let lost = || GatewayError::Lost(String::new());
        let class = "connection-lost";
        assert_eq!(
            EtcdError::Request(lost()).classify(),
            (MayHaveHappened, class)
        );
        assert_eq!(EtcdError::Before(lost()).classify(), (DidNotHappen, class));
        assert_eq!(
            EtcdError::Conflict.classify(),
            (DidNotHappen, "cas-mismatch")
        );
    }
}

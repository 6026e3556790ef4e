//! Decides whether a call that ended with an error may have changed something.
//!
//! A change certainly did not happen if there was no connection, or if etcd refused the change without applying it. After any
//! other error, the change may have happened: etcd can commit a proposal after its client has given up. `ROWS` lists the refusals
//! whose meaning was checked in etcd's source code. It cites files of etcd 3.4, under `etcdserver/`.

use Certainty::{DidNotHappen, MayHaveHappened};
use Refusal::{
    BadLogin, BadRequest, LeaseNotFound, NoLeader, NoSpace, NoUser, Other, PermissionDenied,
    ProposalDropped, StaleToken, TimedOut, TooLarge, TooManyRequests,
};
use history::ops::MvccRefusal;
use kit::{
    CORRUPT_VALUE, Certainty, ConnectError, ErrorClass, ErrorRow, ErrorTable, NO_CONNECTION,
    http::{CONNECTION_LOST, STRANGE_ANSWER},
};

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

/// The kind of a refusal. gRPC's codes are too coarse for this: a missing leader and a timeout are both `Unavailable`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Refusal {
    ProposalDropped,
    TooManyRequests,
    TooLarge,
    NoLeader,
    BadRequest,
    PermissionDenied,
    NoUser,
    BadLogin,
    StaleToken,
    LeaseNotFound,
    NoSpace,
    TimedOut,
    Other,
}

impl Refusal {
    /// Parses one of the fixed messages by which etcd's own clients know its errors (api/v3rpc/rpctypes/error.go).
    fn of(message: &str) -> Self {
        match message {
            "raft proposal dropped" => ProposalDropped,
            "etcdserver: too many requests" => TooManyRequests,
            "etcdserver: request is too large" => TooLarge,
            "etcdserver: no leader" => NoLeader,
            "etcdserver: key is not provided"
            | "etcdserver: too many operations in txn request"
            | "etcdserver: duplicate key given in txn request" => BadRequest,
            "etcdserver: permission denied" => PermissionDenied,
            "etcdserver: user name is empty" | "auth: user name is empty" => NoUser,
            "etcdserver: authentication failed, invalid user ID or password"
            | "etcdserver: authentication is not enabled" => BadLogin,
            "etcdserver: invalid auth token" | "etcdserver: revision of auth store is old" => {
                StaleToken
            }
            "etcdserver: requested lease not found" => LeaseNotFound,
            "etcdserver: mvcc: database space exceeded" => NoSpace,
            // Some of these messages continue with a reason.
            _ if message.starts_with("etcdserver: request timed out") => TimedOut,
            _ => Other,
        }
    }
}

const UNPROPOSED: &str = "v3_server.go, processInternalRaftRequestOnce: `Propose` failed, so the request is in no member's log";
const EARLY: &str =
    "v3_server.go, processInternalRaftRequestOnce: checked before anything is proposed";
const INTERCEPTED: &str =
    "api/v3rpc/interceptor.go, newUnaryInterceptor: checked before the request is handled";
const INVALID: &str = "api/v3rpc/key.go, checkPutRequest, checkTxnRequest, checkIntervals: checked before anything is proposed";
const DENIED: &str = "apply_auth.go, authApplierV3: checked before the request is applied, with the same result on all members";
const LEASE: &str = "apply.go, Put and checkRequestPut: checked before the request is applied, with the same result on all members";
const QUOTA: &str = "apply.go, quotaApplierV3: applies the change, and then reports the same error as api/v3rpc/quota.go does before a proposal";
const LATE: &str =
    "v3_server.go, parseProposeCtxErr: the request was proposed, but not applied in time";
const UNSURE: &str = "v3_server.go, processInternalRaftRequestOnce: errors such as `server stopped` come after the proposal";

const ROWS: &[ErrorRow<Refusal>] = &[
    ErrorRow::new(
        ProposalDropped,
        DidNotHappen,
        "proposal-dropped",
        UNPROPOSED,
    ),
    ErrorRow::new(TooManyRequests, DidNotHappen, "too-many-requests", EARLY),
    ErrorRow::new(TooLarge, DidNotHappen, "too-large", EARLY),
    ErrorRow::new(NoLeader, DidNotHappen, "no-leader", INTERCEPTED),
    ErrorRow::new(BadRequest, DidNotHappen, "bad-request", INVALID),
    ErrorRow::new(PermissionDenied, DidNotHappen, "permission-denied", DENIED),
    ErrorRow::new(LeaseNotFound, DidNotHappen, REJECTED.name, LEASE),
    ErrorRow::new(NoSpace, MayHaveHappened, "no-space", QUOTA),
    ErrorRow::new(TimedOut, MayHaveHappened, "server-timeout", LATE),
    ErrorRow::new(NoUser, MayHaveHappened, "server-error", UNSURE),
    ErrorRow::new(BadLogin, MayHaveHappened, "server-error", UNSURE),
    ErrorRow::new(StaleToken, MayHaveHappened, "server-error", UNSURE),
    ErrorRow::new(Other, MayHaveHappened, "server-error", UNSURE),
];

const REJECTED: ErrorClass = ErrorClass::new(
    "rejected",
    "the lease or the revision that the operation needs no longer exists, so the operation did not take effect",
);
const CAS_MISMATCH: ErrorClass = ErrorClass::new(
    "cas-mismatch",
    "a key did not have the value or the revision that the operation expected, so nothing was changed",
);

/// Every class of errors that a client records.
pub(crate) const CLASSES: &[ErrorClass] = &[
    CONNECTION_LOST,
    STRANGE_ANSWER,
    REJECTED,
    CAS_MISMATCH,
    ErrorClass::new(
        "proposal-dropped",
        "the member dropped the request before it reached any log, as during an election, so the operation did not take effect",
    ),
    ErrorClass::new(
        "too-many-requests",
        "the member was too far behind with applying its log, so the operation did not take effect",
    ),
    ErrorClass::new(
        "too-large",
        "etcd refused the request as too large, so the operation did not take effect",
    ),
    ErrorClass::new(
        "no-leader",
        "the member had no leader, as during an election, so the operation did not take effect",
    ),
    ErrorClass::new(
        "bad-request",
        "etcd refused the request as malformed, so the operation did not take effect",
    ),
    ErrorClass::new(
        "permission-denied",
        "etcd denied access to the key, so the operation did not take effect",
    ),
    ErrorClass::new(
        "no-space",
        "etcd's database has reached its quota; the change may still have taken effect",
    ),
    ErrorClass::new(
        "server-timeout",
        "the member timed out waiting for its cluster, as it does without a majority, so a change may have taken effect",
    ),
    ErrorClass::new(
        "server-error",
        "etcd reported an error that does not say whether the change took effect",
    ),
];

const TABLE: ErrorTable<Refusal> = ErrorTable::new(ROWS, CLASSES);

/// Converts the error of a request that checks whether a member can be used. It is no use waiting for a member that refuses the user.
pub(crate) fn of_probe(error: GatewayError) -> ConnectError {
    let refused = [NoUser, BadLogin, PermissionDenied]
        .into_iter()
        .any(|kind| error.is(kind));
    // This is how the gateway refuses a client's certificate that has a common name.
    let unfit = matches!(error, GatewayError::Strange { status: 400, .. });
    ConnectError::new(refused || unfit, error.to_string())
}

impl GatewayError {
    /// Returns whether the server says that it has no such method. That is gRPC's code 12, or what a gateway says to an unknown path.
    /// etcd's own errors with the code 5 are about a lease or a member.
    pub(crate) fn is_unimplemented(&self) -> bool {
        match self {
            Self::Refused { code, message } => {
                *code == 12 || matches!(code, 0 | 5) && message.eq_ignore_ascii_case("not found")
            }
            Self::Strange { status, .. } => matches!(status, 404 | 405 | 501),
            _ => false,
        }
    }

    /// Returns whether the change may have happened, and the class of the error for statistics.
    pub(crate) fn classify(&self) -> (Certainty, &'static str) {
        match self {
            Self::Connect(_) => (DidNotHappen, NO_CONNECTION),
            Self::Lost(_) => (MayHaveHappened, CONNECTION_LOST.name),
            // This includes an answer with HTTP 202. It says that the request was accepted, but not that it was carried out (RFC
            // 9110, section 15.3.3).
            Self::Strange { .. } => (MayHaveHappened, STRANGE_ANSWER.name),
            Self::Corrupt(_) => (MayHaveHappened, CORRUPT_VALUE),
            Self::Refused { message, .. } => TABLE.classify(&Refusal::of(message)),
        }
    }

    /// Returns whether the error says that a lease has ended.
    pub(crate) fn is_lease_not_found(&self) -> bool {
        self.is(LeaseNotFound)
    }

    /// Returns the reason, if etcd has refused a request for what it asks of the store.
    pub(crate) fn refusal(&self) -> Option<MvccRefusal> {
        let Self::Refused { message, .. } = self else {
            return None;
        };
        match message.as_str() {
            "etcdserver: mvcc: required revision has been compacted" => {
                Some(MvccRefusal::Compacted)
            }
            "etcdserver: mvcc: required revision is a future revision" => Some(MvccRefusal::Future),
            "etcdserver: duplicate key given in txn request" => Some(MvccRefusal::Twice),
            _ => self.is_lease_not_found().then_some(MvccRefusal::NoLease),
        }
    }

    /// Returns whether the error says that the client must log in again.
    pub(crate) fn is_stale_token(&self) -> bool {
        self.is(StaleToken)
    }

    fn is(&self, kind: Refusal) -> bool {
        matches!(self, Self::Refused { message, .. } if Refusal::of(message) == kind)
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
            Self::Conflict => (DidNotHappen, CAS_MISMATCH.name),
            Self::Compacted(_) => (DidNotHappen, REJECTED.name),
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
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn waiting_helps_unless_etcd_asks_for_a_user() {
        assert!(of_probe(said("etcdserver: user name is empty")).permanent);
        assert!(!of_probe(said("etcdserver: no leader")).permanent);
    }

    #[test]
    fn only_what_was_refused_before_it_was_applied_certainly_did_not_happen() {
        for (words, expected) in [
            ("etcdserver: no leader", (DidNotHappen, "no-leader")),
            ("raft proposal dropped", (DidNotHappen, "proposal-dropped")),
            (
                "etcdserver: requested lease not found",
                (DidNotHappen, "rejected"),
            ),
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

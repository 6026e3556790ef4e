//! The classes of errors that schism gives to the calls of adapters. An adapter program can add classes of its own: the first
//! words of its error.

use kit::ErrorClass;

pub(crate) const CONNECTION_LOST: ErrorClass = ErrorClass::new(
    "connection-lost",
    "the connection ended before the answer was complete; the adapter's rule for `reset` decides whether the operation may have taken effect",
);
pub(crate) const CLIENT_TIMEOUT: ErrorClass = ErrorClass::new(
    "client-timeout",
    "no answer came within the adapter's own `timeout`; its rule for `timeout` decides whether the operation may have taken effect. Or a transaction was too slow, and sent no commit",
);
pub(crate) const REFUSED: ErrorClass = ErrorClass::new(
    "refused",
    "the database refused the operation because of the stored data, as the request's `mismatch` defines it, so the operation did not take effect",
);
pub(crate) const CAS_MISMATCH: ErrorClass = ErrorClass::new(
    "cas-mismatch",
    "a compare-and-set found a different value, so it changed nothing",
);
pub(crate) const REDIRECTED: ErrorClass = ErrorClass::new(
    "redirected",
    "a client that may hold locks or positions was sent to another node; the outcome counts as unknown, so that a new client takes over there",
);
pub(crate) const STRANGE: ErrorClass = ErrorClass::new(
    "strange-answer",
    "the answer says that the operation succeeded, but its value cannot be read, so a change may have taken effect",
);
pub(crate) const UNPARSABLE: ErrorClass = ErrorClass::new(
    checkers::health::UNPARSABLE_ANSWER,
    "a complete answer says that the operation succeeded, but cannot be parsed; this fails the run, unless a fault may explain it",
);
pub(crate) const UNSUPPORTED: ErrorClass = ErrorClass::new(
    "unsupported",
    "the adapter does not offer this operation, so nothing was sent",
);
pub(crate) const ENDED: ErrorClass = ErrorClass::new(
    "adapter-ended",
    "the adapter's program gave no valid reply, so a change may have taken effect",
);
pub(crate) const FAIL: ErrorClass = ErrorClass::new(
    "adapter-fail",
    "the adapter's program replied `fail` without words that can serve as a class, so the operation did not take effect",
);
pub(crate) const INFO: ErrorClass = ErrorClass::new(
    "adapter-info",
    "the adapter's program replied `info` without words that can serve as a class, so a change may have taken effect",
);

/// The classes of errors that schism gives to the calls of adapters, apart from [`kit::COMMON_CLASSES`]. `http-NNN` stands for
/// one class for each HTTP status, such as `http-503`.
pub const ERROR_CLASSES: &[ErrorClass] = &[
    CONNECTION_LOST,
    CLIENT_TIMEOUT,
    REFUSED,
    CAS_MISMATCH,
    REDIRECTED,
    STRANGE,
    UNPARSABLE,
    UNSUPPORTED,
    ENDED,
    FAIL,
    INFO,
    ErrorClass::new(
        "http-NNN",
        "the server answered with the HTTP status NNN; the adapter's `outcomes` decide whether the operation may have taken effect",
    ),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_class_has_one_meaning() {
        let table = kit::ErrorTable::<()>::new(&[], ERROR_CLASSES);
        assert_eq!(table.mistakes(), [""; 0]);
    }
}

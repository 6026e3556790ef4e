//! Decides whether a PostgreSQL call that ended with an error may have taken effect.
//!
//! If a statement fails, the server answers with a SQLSTATE. The transaction has then been rolled back, or will be (PostgreSQL's
//! documentation, "Message Flow" and "Transactions"). So if an error comes before `COMMIT` is sent, the transaction certainly has
//! no effect. For later errors, `ROWS` says whether the transaction may have taken effect. But an error that ends the session
//! proves nothing, whatever its code: a full disk causes a `PANIC` when the commit may already be in the log.

use std::fmt;

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{Certainty, ErrorClass, ErrorRow, ErrorTable, NO_CONNECTION};
use tokio_postgres::error::{Severity, SqlState};

/// An error of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PostgresError {
    /// Whether the call may have taken effect.
    pub(crate) certainty: Certainty,
    /// A short name, by which errors are counted.
    pub(crate) class: &'static str,
    /// The message, in the server's words if it sent any.
    pub(crate) text: String,
}

const APPENDIX: &str = "PostgreSQL's documentation, appendix A";
const FLOW: &str = "PostgreSQL's documentation, Message Flow: an error rolls the transaction back";
const RETRIES: &str = "PostgreSQL's documentation, Serialization Failure Handling";
const SHUTDOWN: &str =
    "src/backend/tcop/postgres.c, ProcessInterrupts: it can occur between a commit and its answer";

/// The SQLSTATEs and prefixes of SQLSTATEs with a known meaning. The first row that matches counts. After any other error, a commit
/// may have happened.
pub(crate) const ROWS: &[ErrorRow<&str>] = &[
    ErrorRow::new("08001", DidNotHappen, "refused", APPENDIX),
    ErrorRow::new("08004", DidNotHappen, "refused", APPENDIX),
    ErrorRow::new("08", MayHaveHappened, CONNECTION_LOST.name, APPENDIX),
    ErrorRow::new("22", DidNotHappen, "bad-value", FLOW),
    ErrorRow::new("23", DidNotHappen, "constraint", FLOW),
    ErrorRow::new("25006", DidNotHappen, "read-only", FLOW),
    ErrorRow::new("25P03", DidNotHappen, "idle-too-long", FLOW),
    ErrorRow::new("25P04", DidNotHappen, "transaction-too-long", FLOW),
    ErrorRow::new("40001", DidNotHappen, SERIALIZATION_FAILURE.name, RETRIES),
    ErrorRow::new(
        "40003",
        MayHaveHappened,
        "completion-unknown",
        "CockroachDB's documentation, Common Errors: result is ambiguous",
    ),
    ErrorRow::new("40P01", DidNotHappen, DEADLOCK.name, RETRIES),
    ErrorRow::new("40", DidNotHappen, "rolled-back", RETRIES),
    ErrorRow::new("42", DidNotHappen, "bad-statement", FLOW),
    ErrorRow::new("53", DidNotHappen, "out-of-resources", FLOW),
    ErrorRow::new("55P03", DidNotHappen, "locked", FLOW),
    ErrorRow::new("57014", DidNotHappen, "canceled", FLOW),
    ErrorRow::new("57P03", DidNotHappen, "not-ready", APPENDIX),
    ErrorRow::new("57P", MayHaveHappened, "shutting-down", SHUTDOWN),
    // Errors of the server's files and of the server itself. Other databases that speak PostgreSQL's protocol also use these
    // codes for errors that have no code of their own.
    ErrorRow::new("58", MayHaveHappened, "system-error", APPENDIX),
    ErrorRow::new("F0", MayHaveHappened, "system-error", APPENDIX),
    ErrorRow::new("XX", MayHaveHappened, "internal-error", APPENDIX),
];

pub(crate) const BAD_KEY: ErrorClass = ErrorClass::new(
    "bad-key",
    "the workload used a key that is not a number, which the tables cannot store, so the operation did not take effect",
);
pub(crate) const NO_ACCOUNT: ErrorClass = ErrorClass::new(
    "no-account",
    "an account of the transfer has no row, so no money moved",
);
pub(crate) const NO_ID: ErrorClass = ErrorClass::new(
    "no-id",
    "the sequence returned no value, so the operation has no id",
);
const CONNECTION_LOST: ErrorClass = ErrorClass::new(
    "connection-lost",
    "the connection broke before the answer came, so a commit may have taken effect",
);
pub(crate) const STRANGE_ANSWER: ErrorClass = ErrorClass::new(
    "strange-answer",
    "the server returned a column of a type that the client cannot read, so a change may have taken effect",
);
const SERIALIZATION_FAILURE: ErrorClass = ErrorClass::new(
    "serialization-failure",
    "the transaction conflicted with another one and was rolled back, which is normal at repeatable read and serializable",
);
const DEADLOCK: ErrorClass = ErrorClass::new(
    "deadlock",
    "transactions waited for each other's locks, and the server rolled this one back",
);

/// Every class of errors that a client records.
pub(crate) const CLASSES: &[ErrorClass] = &[
    BAD_KEY,
    NO_ACCOUNT,
    NO_ID,
    CONNECTION_LOST,
    STRANGE_ANSWER,
    SERIALIZATION_FAILURE,
    DEADLOCK,
    ErrorClass::new(
        "refused",
        "the server could not open a connection that the operation needed, so the operation did not take effect",
    ),
    ErrorClass::new(
        "bad-value",
        "the server refused a value, such as a number that is out of range, and rolled the transaction back",
    ),
    ErrorClass::new(
        "constraint",
        "the change would have violated a constraint, such as a unique key, so the transaction was rolled back",
    ),
    ErrorClass::new(
        "read-only",
        "the server accepts no writes, as a standby does not, so the operation did not take effect",
    ),
    ErrorClass::new(
        "idle-too-long",
        "the server ended a session that left its transaction idle for too long",
    ),
    ErrorClass::new(
        "transaction-too-long",
        "the server ended a session whose transaction lasted too long",
    ),
    ErrorClass::new(
        "completion-unknown",
        "the server does not know whether the transaction was committed",
    ),
    ErrorClass::new(
        "rolled-back",
        "the server rolled the transaction back, for a reason other than a serialization failure or a deadlock",
    ),
    ErrorClass::new(
        "bad-statement",
        "the server refused the statement because of its syntax, a missing table or a missing privilege, so the operation did not take effect",
    ),
    ErrorClass::new(
        "out-of-resources",
        "the server lacked disk space, memory or connections; the operation did not take effect, unless the error ended the session during the commit",
    ),
    ErrorClass::new(
        "locked",
        "the statement could not get a lock in time, so the operation did not take effect",
    ),
    ErrorClass::new(
        "canceled",
        "the statement was canceled, as by statement_timeout, so the operation did not take effect",
    ),
    ErrorClass::new(
        "not-ready",
        "the server was starting, stopping or recovering, so the operation did not take effect",
    ),
    ErrorClass::new(
        "shutting-down",
        "the server ended the session, as it does when it stops, so a commit may have taken effect",
    ),
    ErrorClass::new(
        "system-error",
        "the server had an error of its operating system or its files, so a commit may have taken effect",
    ),
    ErrorClass::new(
        "internal-error",
        "the server reported an internal error or damaged data, so a commit may have taken effect",
    ),
];

const TABLE: ErrorTable<&str> = ErrorTable::new(ROWS, CLASSES);

/// Returns whether a commit that failed with this SQLSTATE may have taken effect, and the short name of the error.
fn look_up(code: &str) -> (Certainty, &'static str) {
    TABLE.classify_by(|prefix| code.starts_with(prefix))
}

/// Returns the same as [`look_up`], but for an error that may have ended the session.
fn at_commit(code: &str, ends_session: bool) -> (Certainty, &'static str) {
    match look_up(code) {
        (_, class) if ends_session => (MayHaveHappened, class),
        known => known,
    }
}

impl PostgresError {
    /// Converts the error of a statement that came before the commit. Whatever the error is, the transaction is not committed.
    pub(crate) fn before_commit(error: &tokio_postgres::Error) -> Self {
        let class = match error.code() {
            Some(code) if !ends_session(error) => look_up(code.code()).1,
            // The class `NO_CONNECTION` makes schism open a new connection.
            _ => NO_CONNECTION,
        };
        Self {
            certainty: DidNotHappen,
            class,
            text: words(error),
        }
    }

    /// Converts the error of a statement that commits.
    pub(crate) fn of_commit(error: &tokio_postgres::Error) -> Self {
        let (certainty, class) = match error.code() {
            Some(code) => at_commit(code.code(), ends_session(error)),
            None => (MayHaveHappened, CONNECTION_LOST.name),
        };
        Self {
            certainty,
            class,
            text: words(error),
        }
    }

    /// Creates the error for a call that was never sent.
    pub(crate) fn unsent(class: &'static str, text: impl Into<String>) -> Self {
        Self {
            certainty: DidNotHappen,
            class,
            text: text.into(),
        }
    }

    /// Returns whether the same transaction may succeed if it is tried again.
    pub(crate) fn is_conflict(&self) -> bool {
        self.certainty == DidNotHappen
            && [SERIALIZATION_FAILURE.name, DEADLOCK.name].contains(&self.class)
    }
}

/// Returns whether a unique index refused a row.
pub(crate) fn is_duplicate(error: &tokio_postgres::Error) -> bool {
    error.code() == Some(&SqlState::UNIQUE_VIOLATION)
}

/// Returns whether the server ended the session with this error.
fn ends_session(error: &tokio_postgres::Error) -> bool {
    // `severity` is in the server's language. Old servers send only that.
    let fatal = error
        .as_db_error()
        .is_some_and(|e| match e.parsed_severity() {
            Some(severity) => matches!(severity, Severity::Fatal | Severity::Panic),
            None => matches!(e.severity(), "FATAL" | "PANIC"),
        });
    error.is_closed() || fatal
}

/// Returns the server's error message if the server answered. Otherwise returns the text of the error and of its causes.
pub(crate) fn words(error: &tokio_postgres::Error) -> String {
    match error.as_db_error() {
        Some(db) => {
            let detail = db.detail().map(|d| format!(" ({d})")).unwrap_or_default();
            format!("{}{detail} [{}]", db.message(), db.code().code())
        }
        None => kit::causes(error),
    }
}

impl fmt::Display for PostgresError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_code_that_fits_decides() {
        assert_eq!(look_up("40001"), (DidNotHappen, "serialization-failure"));
        assert_eq!(look_up("40003"), (MayHaveHappened, "completion-unknown"));
        assert_eq!(look_up("40002"), (DidNotHappen, "rolled-back"));
        assert_eq!(look_up("57P01"), (MayHaveHappened, "shutting-down"));
        assert_eq!(look_up("57P03"), (DidNotHappen, "not-ready"));
        assert_eq!(look_up("0A000"), (MayHaveHappened, "error"));
    }

    #[test]
    fn a_commit_may_have_happened_if_its_error_ended_the_session() {
        assert_eq!(
            at_commit("53100", true),
            (MayHaveHappened, "out-of-resources")
        );
        assert_eq!(
            at_commit("53100", false),
            (DidNotHappen, "out-of-resources")
        );
        assert_eq!(at_commit("40001", true).0, MayHaveHappened);
    }

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn no_prefix_hides_a_longer_code() {
        for state in ROWS {
            let own = (state.certainty, state.class);
            assert_eq!(look_up(state.why), own, "{}", state.why);
        }
    }
}

//! Decides whether a PostgreSQL call that ended with an error may have taken effect.
//!
//! If a statement fails, the server answers with a SQLSTATE. The transaction has then been rolled back, or will be (PostgreSQL's
//! documentation, "Message Flow" and "Transactions"). So if an error comes before `COMMIT` is sent, the transaction certainly has
//! no effect. For later errors, [`STATES`] says whether the transaction may have taken effect. But an error that ends the session
//! proves nothing, whatever its code: a full disk causes a `PANIC` when the commit may already be in the log.

use std::fmt;

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{Certainty, NO_CONNECTION};
use tokio_postgres::error::{Severity, SqlState};

/// An error of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PostgresError {
    /// Whether the call may have taken effect.
    pub certainty: Certainty,
    /// A short name, by which errors are counted.
    pub class: &'static str,
    /// The message, in the server's words if it sent any.
    pub text: String,
}

/// A SQLSTATE or a prefix of SQLSTATEs, and whether a commit that failed with such a code may have taken effect.
#[derive(Debug)]
pub struct State {
    /// A prefix of the SQLSTATE. If several entries match, the longest one counts.
    pub code: &'static str,
    /// Whether the commit may have taken effect.
    pub certainty: Certainty,
    /// A short name.
    pub class: &'static str,
    /// The source that documents the meaning of this code.
    pub source: &'static str,
}

const fn state(
    code: &'static str,
    certainty: Certainty,
    class: &'static str,
    source: &'static str,
) -> State {
    State {
        code,
        certainty,
        class,
        source,
    }
}

const APPENDIX: &str = "PostgreSQL's documentation, appendix A";
const FLOW: &str = "PostgreSQL's documentation, Message Flow: an error rolls the transaction back";
const RETRIES: &str = "PostgreSQL's documentation, Serialization Failure Handling";
const SHUTDOWN: &str =
    "src/backend/tcop/postgres.c, ProcessInterrupts: it can occur between a commit and its answer";

/// The SQLSTATEs with a known special meaning. After any other error, a commit may have happened.
pub const STATES: &[State] = &[
    state("08", MayHaveHappened, "connection-lost", APPENDIX),
    state("08001", DidNotHappen, "refused", APPENDIX),
    state("08004", DidNotHappen, "refused", APPENDIX),
    state("22", DidNotHappen, "bad-value", FLOW),
    state("23", DidNotHappen, "constraint", FLOW),
    state("25006", DidNotHappen, "read-only", FLOW),
    state("25P03", DidNotHappen, "idle-too-long", FLOW),
    state("25P04", DidNotHappen, "transaction-too-long", FLOW),
    state("40", DidNotHappen, "rolled-back", RETRIES),
    state("40001", DidNotHappen, "serialization-failure", RETRIES),
    state(
        "40003",
        MayHaveHappened,
        "completion-unknown",
        "CockroachDB's documentation, Common Errors: result is ambiguous",
    ),
    state("40P01", DidNotHappen, "deadlock", RETRIES),
    state("42", DidNotHappen, "bad-statement", FLOW),
    state("53", DidNotHappen, "out-of-resources", FLOW),
    state("55P03", DidNotHappen, "locked", FLOW),
    state("57014", DidNotHappen, "canceled", FLOW),
    state("57P", MayHaveHappened, "shutting-down", SHUTDOWN),
    state("57P03", DidNotHappen, "not-ready", APPENDIX),
    // Errors of the server's files and of the server itself. Other databases that speak PostgreSQL's protocol also use these
    // codes for errors that have no code of their own.
    state("58", MayHaveHappened, "system-error", APPENDIX),
    state("F0", MayHaveHappened, "system-error", APPENDIX),
    state("XX", MayHaveHappened, "internal-error", APPENDIX),
];

/// Returns whether a commit that failed with this SQLSTATE may have taken effect, and the short name of the error.
fn look_up(code: &str) -> (Certainty, &'static str) {
    let known = STATES.iter().filter(|state| code.starts_with(state.code));
    match known.max_by_key(|state| state.code.len()) {
        Some(state) => (state.certainty, state.class),
        None => (MayHaveHappened, "error"),
    }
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
            None => (MayHaveHappened, "connection-lost"),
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
            && ["serialization-failure", "deadlock"].contains(&self.class)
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
    fn each_sqlstate_is_listed_once_with_a_source() {
        for (at, state) in STATES.iter().enumerate() {
            let again = STATES[..at].iter().any(|other| other.code == state.code);
            assert!(!again && !state.source.is_empty(), "{}", state.code);
        }
    }
}

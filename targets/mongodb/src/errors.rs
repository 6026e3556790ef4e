//! Decides whether a call that ended with an error may have taken effect.
//!
//! If an error comes before the commit is sent, a transaction certainly has no effect, because the server rolls it back. After
//! any error of a commit, the transaction may have taken effect. For errors of changes outside of transactions, [`CODES`] says
//! whether the change may have taken effect.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty};
use mongodb::error::{Error, ErrorKind, RETRYABLE_ERROR, SYSTEM_OVERLOADED_ERROR, WriteFailure};

/// An error code of the server, and whether a change that failed with this code may have taken effect.
#[derive(Debug)]
pub struct Code {
    /// The number of the error.
    pub number: i32,
    /// Whether the change may have taken effect.
    pub certainty: Certainty,
    /// A short name.
    pub class: &'static str,
    /// The source that documents the meaning of this code.
    pub source: &'static str,
}

const fn code(
    number: i32,
    certainty: Certainty,
    class: &'static str,
    source: &'static str,
) -> Code {
    Code {
        number,
        certainty,
        class,
        source,
    }
}

const ITSELF: &str = "the error message itself: the command was refused";
const BEFORE: &str = "Server Discovery And Monitoring specification, \"not writable primary\" errors: refused before it runs";
const UNSURE: &str = "Server Discovery And Monitoring specification, \"node is recovering\" errors: it may interrupt a command \
                      that has already changed data";
const CONFLICT: &str = "MongoDB's documentation, Production Considerations for transactions, In-progress Transactions and Write \
     Conflicts: the change is undone";
const COMMIT: &str = "Transactions specification, UnknownTransactionCommitResult: the driver retries a commit if necessary, and \
                      the retry may return this error";

/// The error code IllegalOperation. A server that is not in a replica set refuses transactions with this code.
const ALONE: i32 = 20;

/// The errors whose meaning is known. After any other error, a change may have happened.
pub const CODES: &[Code] = &[
    code(13, DidNotHappen, "refused", ITSELF),
    code(18, DidNotHappen, "refused", ITSELF),
    code(ALONE, DidNotHappen, "no-replica-set", ITSELF),
    code(24, DidNotHappen, "locked", CONFLICT),
    code(91, MayHaveHappened, "shutting-down", UNSURE),
    code(112, DidNotHappen, "write-conflict", CONFLICT),
    code(123, DidNotHappen, "no-replica-set", ITSELF),
    code(189, MayHaveHappened, "stepped-down", UNSURE),
    code(246, DidNotHappen, "no-snapshot", ITSELF),
    code(251, MayHaveHappened, "no-transaction", COMMIT),
    code(10107, DidNotHappen, "not-primary", BEFORE),
    code(11000, DidNotHappen, "duplicate", ITSELF),
    code(11600, MayHaveHappened, "shutting-down", UNSURE),
    code(11602, MayHaveHappened, "stepped-down", UNSURE),
    code(13435, DidNotHappen, "not-primary", BEFORE),
    code(13436, DidNotHappen, "not-ready", ITSELF),
];

/// Returns whether a change may have taken effect despite the error, and the short name of the error.
fn look_up(error: &Error) -> (Certainty, &'static str) {
    match &*error.kind {
        // The driver found no server for the call, so nothing was sent.
        ErrorKind::ServerSelection { .. } => (DidNotHappen, "no-primary"),
        ErrorKind::Authentication { .. } => (DidNotHappen, "refused"),
        _ if was_shed(|label| error.contains_label(label)) => (DidNotHappen, "not-connected"),
        // If a server stops answering, the driver aborts calls with this error, even calls that were already sent.
        ErrorKind::ConnectionPoolCleared { .. } => (MayHaveHappened, "connection-lost"),
        ErrorKind::Command(command) => server(command.code, &command.message),
        ErrorKind::Write(WriteFailure::WriteError(write)) => server(write.code, &write.message),
        // The primary has the change, but may lose it.
        ErrorKind::Write(WriteFailure::WriteConcernError(_)) => (MayHaveHappened, "not-replicated"),
        ErrorKind::Io(_) => (MayHaveHappened, "connection-lost"),
        _ => (MayHaveHappened, "error"),
    }
}

/// Returns the meaning of an error that a server returned.
fn server(number: i32, message: &str) -> (Certainty, &'static str) {
    // With these errors (BadValue and TypeMismatch), the server refuses to change a stored value of the wrong type.
    let proofs = [
        (2, "must be an array but is of type"),
        (14, "Cannot apply $inc to a value of non-numeric type"),
    ];
    if proofs
        .iter()
        .any(|(code, says)| *code == number && message.contains(says))
    {
        return (DidNotHappen, kit::CORRUPT_VALUE);
    }
    let known = CODES.iter().find(|code| code.number == number);
    known.map_or((MayHaveHappened, "error"), |code| {
        (code.certainty, code.class)
    })
}

/// Returns whether the labels of an error say that the command never ran: the server turned it away, or the driver could not
/// open a connection. The first label alone is not enough, because an overloaded server may also interrupt a running command
/// (Client Backpressure specification).
fn was_shed(has_label: impl Fn(&str) -> bool) -> bool {
    has_label(SYSTEM_OVERLOADED_ERROR) && has_label(RETRYABLE_ERROR)
}

/// Converts the error of a change that was made outside of a transaction.
pub(crate) fn of_change(error: &Error) -> CallError {
    let (certainty, class) = look_up(error);
    CallError {
        certainty,
        class,
        text: words(error),
    }
}

/// Converts the error of a commit. The driver always retries a commit once, so an earlier attempt may have succeeded even if
/// the server refused the last one.
pub(crate) fn of_commit(error: &Error) -> CallError {
    CallError {
        certainty: MayHaveHappened,
        ..of_change(error)
    }
}

/// Converts the error of a read, or of a transaction whose commit was never sent. Such a call has no effect.
pub(crate) fn without_effect(error: &Error) -> CallError {
    CallError::unsent(look_up(error).1, words(error))
}

/// Returns the text of an error, in the server's own words if they help.
pub(crate) fn words(error: &Error) -> String {
    match &*error.kind {
        // For this error, the driver hides the server's message behind a message of its own. So state the real cause here.
        ErrorKind::Command(command) if command.code == ALONE => {
            format!("only members of a replica set support transactions [{ALONE}]")
        }
        ErrorKind::Command(command) => format!("{} [{}]", command.message, command.code),
        ErrorKind::Write(WriteFailure::WriteError(write)) => {
            format!("{} [{}]", write.message, write.code)
        }
        ErrorKind::Write(WriteFailure::WriteConcernError(concern)) => {
            format!("{} [{}]", concern.message, concern.code)
        }
        ErrorKind::ServerSelection { message, .. } => unsuited(message),
        kind => kind.to_string(),
    }
}

/// Returns a short reason why no server was suitable for a call. The driver's own `message` is too long to show, because it
/// describes every server.
fn unsuited(message: &str) -> String {
    let cause = message.split("Error: Kind: ").nth(1);
    let cause = cause.and_then(|rest| rest.split(", labels: ").next());
    match cause {
        Some(cause) if message.contains("No available servers") => {
            format!("no server can be reached: {cause}")
        }
        _ => "there is no primary, or it cannot be reached".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[test]
    fn codes_are_unique_and_a_lost_connection_leaves_a_change_uncertain() {
        for (at, code) in CODES.iter().enumerate() {
            let again = CODES[..at].iter().any(|other| other.number == code.number);
            assert!(!again && !code.source.is_empty(), "{}", code.number);
        }
        let lost = Error::from(io::Error::from(io::ErrorKind::ConnectionReset));
        assert_eq!(of_change(&lost).certainty, MayHaveHappened);
        assert_eq!(without_effect(&lost).certainty, DidNotHappen);
    }

    #[test]
    fn an_overloaded_server_may_have_run_a_command_unless_it_allows_a_retry() {
        assert!(!was_shed(|label| label == "SystemOverloadedError"));
        assert!(was_shed(|label| [
            "SystemOverloadedError",
            "RetryableError"
        ]
        .contains(&label)));
    }

    #[test]
    fn a_refusal_because_of_the_stored_type_proves_a_corrupt_value() {
        let push = "The field 'value' must be an array but is of type string in document {_id: 0}";
        assert_eq!(server(2, push).1, kit::CORRUPT_VALUE);
        let add = "Plan executor error during findAndModify :: caused by :: Cannot apply $inc to a value of non-numeric type.";
        assert_eq!(server(14, add).1, kit::CORRUPT_VALUE);
        assert_eq!(server(2, "unknown operator"), (MayHaveHappened, "error"));
    }

    #[test]
    fn a_server_selection_error_is_shortened_to_its_cause() {
        let said = "Server selection timeout: No available servers. Topology: { Type: Single, Servers: [ { Address: a:1, Type: \
                    Unknown, Error: Kind: I/O error: refused, labels: {}, source: None } ] }";
        assert_eq!(
            unsuited(said),
            "no server can be reached: I/O error: refused"
        );
        let said = said.replace(
            "No available servers",
            "None of the available servers suitable",
        );
        assert!(unsuited(&said).starts_with("there is no primary"));
    }
}

//! Decides whether a call that ended with an error may have taken effect.

use std::fmt::Display;

use kit::{
    CORRUPT_VALUE, CallError,
    Certainty::{DidNotHappen, MayHaveHappened},
    ConnectError, ErrorClass, ErrorRow, ErrorTable, NO_CONNECTION,
};
use redis::RedisError;

use crate::{lines::Failure, stored::Stored};

pub(crate) const CONNECTION_LOST: ErrorClass = ErrorClass::new(
    "connection-lost",
    "the connection broke before an answer arrived, so a change may have taken effect",
);
pub(crate) const GROUP_EXISTS: ErrorClass = ErrorClass::new(
    "group-exists",
    "another client had already created the consumer group, so the command changed nothing",
);
pub(crate) const IN_FLIGHT: ErrorClass = ErrorClass::new(
    "in-flight",
    "other consumers have received messages but not acknowledged them yet, so it is unknown whether the queue is empty",
);
pub(crate) const NO_GROUP: ErrorClass = ErrorClass::new(
    "no-group",
    "the stream or its consumer group does not exist, so no message was delivered",
);
pub(crate) const NO_MAJORITY: ErrorClass = ErrorClass::new(
    "no-majority",
    "the Redis Cluster is down and refused the command, or too few servers of Redlock answered",
);
pub(crate) const NO_RESOURCE: ErrorClass = ErrorClass::new(
    "no-resource",
    "a Redlock client could not connect to the server of the protected resource, so the operation was not sent",
);
pub(crate) const NOT_CONNECTED: ErrorClass = ErrorClass::new(
    "not-connected",
    "a client of a log had no connection, so the operation did not take effect; the client keeps its position and connects again",
);
pub(crate) const PARTLY_DONE: ErrorClass = ErrorClass::new(
    "partly-done",
    "one command of the operation failed, but others may have run, so a change may have taken effect",
);
pub(crate) const STRANGE_ANSWER: ErrorClass = ErrorClass::new(
    "strange-answer",
    "the answer does not have the expected form, so a change may have taken effect",
);
pub(crate) const TOO_FEW_REPLICAS: ErrorClass = ErrorClass::new(
    "too-few-replicas",
    "the primary refused a write because too few replicas follow it, or made a change that too few replicas acknowledged in time",
);

/// Every class of errors that the clients record.
pub(crate) const CLASSES: &[ErrorClass] = &[
    CONNECTION_LOST,
    GROUP_EXISTS,
    IN_FLIGHT,
    NO_GROUP,
    NO_MAJORITY,
    NO_RESOURCE,
    NOT_CONNECTED,
    PARTLY_DONE,
    STRANGE_ANSWER,
    TOO_FEW_REPLICAS,
    ErrorClass::new(
        "cannot-write",
        "the server cannot write to its disk, so it refused the change",
    ),
    ErrorClass::new(
        "moved",
        "another server holds the key, or the key is being migrated, so the command did not run",
    ),
    ErrorClass::new(
        "no-primary",
        "the replica has lost its primary, so it refused the command",
    ),
    ErrorClass::new(
        "not-ready",
        "the server is still loading its data, so the command did not run",
    ),
    ErrorClass::new(
        "out-of-memory",
        "the server has reached its memory limit, so it refused the change",
    ),
    ErrorClass::new(
        "read-only",
        "the server is a replica, perhaps since a failover, so it refused the change",
    ),
    ErrorClass::new(
        "refused",
        "the server refused the command or the whole transaction, so nothing changed",
    ),
];

const BEFORE: &str = "src/server.c, processCommand: a command is refused before it runs";
const CLUSTER: &str = "src/cluster.c, getNodeByQuery: a server that does not hold the keys of a command refuses it before it runs";
const GROUP: &str =
    "src/t_stream.c, xreadCommand: the group is looked up before anything is delivered";
const BUSY: &str =
    "src/t_stream.c, streamCreateCG: the name is looked up before a group is created";

/// A row of the table. The first word of the server's message identifies the error.
type Row = ErrorRow<&'static str>;

/// The errors that prove a command changed nothing. After any other error, a change may have happened. The same is true if a
/// command fails in the middle of a script or a transaction, because Redis does not undo the commands before it.
const ROWS: &[Row] = &[
    Row::new("ASK", DidNotHappen, "moved", CLUSTER),
    Row::new("BUSYGROUP", DidNotHappen, GROUP_EXISTS.name, BUSY),
    Row::new("CLUSTERDOWN", DidNotHappen, NO_MAJORITY.name, CLUSTER),
    Row::new("CROSSSLOT", DidNotHappen, "refused", CLUSTER),
    Row::new("ERR", DidNotHappen, "refused", BEFORE),
    Row::new("EXECABORT", DidNotHappen, "refused", BEFORE),
    Row::new("LOADING", DidNotHappen, "not-ready", BEFORE),
    Row::new("MASTERDOWN", DidNotHappen, "no-primary", BEFORE),
    Row::new("MISCONF", DidNotHappen, "cannot-write", BEFORE),
    Row::new("MOVED", DidNotHappen, "moved", CLUSTER),
    Row::new("NOAUTH", DidNotHappen, "refused", BEFORE),
    Row::new("NOGROUP", DidNotHappen, NO_GROUP.name, GROUP),
    Row::new("NOREPLICAS", DidNotHappen, TOO_FEW_REPLICAS.name, BEFORE),
    Row::new("OOM", DidNotHappen, "out-of-memory", BEFORE),
    Row::new("READONLY", DidNotHappen, "read-only", BEFORE),
    Row::new("TRYAGAIN", DidNotHappen, "moved", CLUSTER),
];

const TABLE: ErrorTable<&str> = ErrorTable::new(ROWS, CLASSES);

/// The messages after `ERR` that prove a refusal. The word alone proves nothing: a proxy also says it after a timeout (twemproxy,
/// notes/recommendation.md), and a replicated store when it loses the lead.
const REFUSALS: &[&str] = &[
    "unknown command",
    "wrong number of arguments",
    "syntax error",
    "max number of clients",
    "increment or decrement would overflow",
    "the account does not exist",
];

/// What an error message of the server says. The protocol has no codes beyond the first word of the message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// One of schism's scripts found a value that no client wrote. The rest of the message is that value.
    Garbage,
    /// A key holds something that the command cannot work with.
    WrongType,
    /// A command failed in the middle of a script.
    InScript,
    /// An `ERR` that is none of the known refusals.
    CatchAll,
    /// Any other error. The table says what its first word means.
    Other,
}

impl Kind {
    fn of(word: &str, rest: &str) -> Self {
        match word {
            "GARBAGE" => Self::Garbage,
            "WRONGTYPE" => Self::WrongType,
            // Before Redis 7, an error in a script begins with `ERR`, and the original word is part of the rest.
            _ if rest.contains("WRONGTYPE") || rest.contains("value is not an integer") => {
                Self::WrongType
            }
            "ERR" if rest.contains("user_script") => Self::InScript,
            "ERR" if !REFUSALS.iter().any(|it| rest.starts_with(it)) => Self::CatchAll,
            _ => Self::Other,
        }
    }

    /// Returns an error if the message proves that a key holds something that no client wrote.
    fn corruption(self, key: &str, word: &str, rest: &str) -> Option<CallError> {
        match self {
            Self::Garbage => Some(Stored(rest.into()).corrupt(key)),
            Self::WrongType => Some(CallError::corrupt(format!(
                "the server refuses what {key} holds: {word} {rest}"
            ))),
            Self::InScript | Self::CatchAll | Self::Other => None,
        }
    }
}

/// Returns whether the server says that it has no such command. Redis says `ERR unknown command`, and its clones vary that.
pub(crate) fn is_unknown(error: &RedisError) -> bool {
    const WORDS: [&str; 6] = [
        "unknown command",
        "unsupported command",
        "unknown or disabled command",
        "command not supported",
        "command not implemented",
        "not implemented",
    ];
    let said = message(error).to_lowercase();
    let said = said.trim_start_matches("err ");
    WORDS.iter().any(|it| said.starts_with(it))
}

/// Converts an error that occurred while connecting, or while asking a server about itself.
pub(crate) fn of_connection(error: RedisError) -> ConnectError {
    // `DENIED` comes from a server in protected mode. The driver's own kind `AuthenticationFailed` would not do, because it
    // includes a server that has too many clients at the moment.
    let permanent = matches!(
        error.code(),
        Some("DENIED" | "NOAUTH" | "NOPERM" | "WRONGPASS")
    );
    ConnectError::new(permanent, kit::causes(&error))
}

/// Converts the error of a call that changes something. `key` is the key that the call is about.
pub(crate) fn of_change(key: &str, failure: Failure) -> CallError {
    let error = match failure {
        Failure::Unsent(why) => return CallError::unsent(NO_CONNECTION, why),
        Failure::Asked(error) => error,
        Failure::Aborted(cause) => return CallError::unsent("refused", message(&cause)),
        Failure::Partly(errors) => return of_transaction(key, &errors),
    };
    let Some(code) = error.code() else {
        return unknown(CONNECTION_LOST.name, &error);
    };
    let detail = error.detail().unwrap_or_default();
    let kind = Kind::of(code, detail);
    if let Some(corrupt) = kind.corruption(key, code, detail) {
        return corrupt;
    }
    if kind == Kind::InScript {
        return unknown(PARTLY_DONE.name, &message(&error));
    }
    let (certainty, class) = TABLE.classify_by(|word| *word == code && kind == Kind::Other);
    CallError {
        certainty,
        class,
        text: message(&error),
    }
}

/// Returns an error as the server has sent it. The driver would replace its first word, which an adapter's `outcomes` look for.
fn message(error: &RedisError) -> String {
    Vec::from_iter(error.code().into_iter().chain(error.detail())).join(" ")
}

/// Converts the error of a read-only call.
pub(crate) fn of_read(key: &str, failure: Failure) -> CallError {
    let error = of_change(key, failure);
    match error.class {
        CORRUPT_VALUE => error,
        // The class `NO_CONNECTION` makes schism reconnect.
        class if class == CONNECTION_LOST.name => CallError::unsent(NO_CONNECTION, error.text),
        _ => CallError {
            certainty: DidNotHappen,
            ..error
        },
    }
}

/// Converts the error of a transaction that the server did not refuse as a whole.
fn of_transaction(key: &str, errors: &[RedisError]) -> CallError {
    let corrupt = |one: &RedisError| {
        let (word, rest) = (one.code()?, one.detail().unwrap_or_default());
        Kind::of(word, rest).corruption(key, word, rest)
    };
    match (errors.iter().find_map(corrupt), errors.first()) {
        (Some(corrupt), _) => corrupt,
        (None, Some(first)) => unknown(PARTLY_DONE.name, &message(first)),
        (None, None) => strange("the answer to EXEC is not a result for each command"),
    }
}

/// Creates the error for an answer that does not have the expected form. The command may have run.
pub(crate) fn strange(why: impl Display) -> CallError {
    unknown(STRANGE_ANSWER.name, &why)
}

fn unknown(class: &'static str, error: &impl Display) -> CallError {
    CallError {
        certainty: MayHaveHappened,
        class,
        text: error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(line: &str) -> RedisError {
        let value = redis::parse_redis_value(format!("-{line}\r\n").as_bytes());
        value.expect("valid").extract_error().expect_err("an error")
    }

    #[test]
    fn a_refusal_that_proves_garbage_is_a_corrupt_value() {
        for line in [
            "ERR value is not an integer or out of range",
            "ERR hash value is not an integer script: bdc1, on @user_script:1.",
            "WRONGTYPE Operation against a key holding the wrong kind of value",
            "GARBAGE 4x2",
        ] {
            for error in [
                of_read("k", Failure::Asked(answer(line))),
                of_change("k", Failure::Asked(answer(line))),
                of_change("k", Failure::Partly(vec![answer(line)])),
            ] {
                assert_eq!(error.class, CORRUPT_VALUE, "{line}");
            }
        }
    }

    #[test]
    fn a_script_or_transaction_that_fails_midway_may_have_happened() {
        let certainty = |failure| of_change("k", failure).certainty;
        let overflow = "ERR increment or decrement would overflow";
        assert_eq!(certainty(Failure::Asked(answer(overflow))), DidNotHappen);
        assert_eq!(
            certainty(Failure::Partly(vec![answer(overflow)])),
            MayHaveHappened
        );
        let in_script = format!("{overflow} script: bdc1, on @user_script:1.");
        assert_eq!(
            certainty(Failure::Asked(answer(&in_script))),
            MayHaveHappened
        );
    }

    #[test]
    fn the_table_has_no_mistakes() {
        assert_eq!(TABLE.mistakes(), [""; 0]);
    }

    #[test]
    fn only_a_refused_login_is_permanent() {
        let permanent = |line| of_connection(answer(line)).permanent;
        assert!(permanent("WRONGPASS invalid username-password pair"));
        assert!(permanent("NOAUTH Authentication required."));
        assert!(permanent(
            "NOPERM this user has no permissions to run the 'info' command"
        ));
        assert!(!permanent("ERR authentication backend quota exceeded"));
        assert!(!permanent("LOADING Redis is loading the dataset in memory"));
    }

    #[test]
    fn the_word_err_alone_proves_no_refusal() {
        for (line, certainty) in [
            ("ERR Connection timed out", MayHaveHappened),
            ("ERR", MayHaveHappened),
            ("TIMEOUT not committed yet", MayHaveHappened),
            ("ERR unknown command 'SADD'", DidNotHappen),
            ("MOVED 10.0.0.1:6379", DidNotHappen),
        ] {
            let error = of_change("k", Failure::Asked(answer(line)));
            assert_eq!((error.certainty, &*error.text), (certainty, line));
        }
    }

    #[test]
    fn a_transaction_has_failed_only_if_none_of_its_commands_can_have_run() {
        for (answers, certainty, text) in [
            ("+OK|+QUEUED|-MOVED a:1", DidNotHappen, "MOVED a:1"),
            ("+OK|-NOTLEADER a|-EXECABORT x", DidNotHappen, "NOTLEADER a"),
            (
                "-LOADING x|-LOADING x|-ERR no MULTI",
                DidNotHappen,
                "LOADING x",
            ),
            ("+OK|+QUEUED|-ERR timeout", MayHaveHappened, "ERR timeout"),
            ("-LOADING x|:1|-ERR no MULTI", MayHaveHappened, "LOADING x"),
            (
                "-LOADING x|-TIMEOUT|-LOADING x",
                MayHaveHappened,
                "LOADING x",
            ),
            ("-ERR nested|+QUEUED|*1|:1", MayHaveHappened, "ERR nested"),
            ("+OK|+QUEUED|*1|-OOM x", MayHaveHappened, "OOM x"),
        ] {
            let sent = format!("*3|{answers}|").replace('|', "\r\n");
            let all = redis::parse_redis_value(sent.as_bytes()).expect("valid");
            let all = all.into_sequence().expect("a list");
            let error = of_change("k", crate::lines::executed(all).expect_err(answers));
            assert_eq!((error.certainty, &*error.text), (certainty, text));
        }
    }
}

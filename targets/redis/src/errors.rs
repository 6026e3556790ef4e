//! Decides whether a call that ended with an error may have taken effect.

use std::fmt::Display;

use kit::{
    CORRUPT_VALUE, CallError,
    Certainty::{DidNotHappen, MayHaveHappened},
    NO_CONNECTION,
};
use redis::{RedisError, ServerError};

use crate::{lines::Failure, stored::Stored};

/// A kind of error from the server. The first word of the message identifies it.
#[derive(Debug)]
pub struct Word {
    /// The first word of the message.
    pub word: &'static str,
    /// The error class: a short name for this kind of error.
    pub class: &'static str,
    /// The evidence that a command with this error changed nothing. It is usually a place in Redis's source code.
    pub source: &'static str,
}

const fn word(word: &'static str, class: &'static str, source: &'static str) -> Word {
    Word {
        word,
        class,
        source,
    }
}

const BEFORE: &str = "src/server.c, processCommand: a command is refused before it runs";
const CLUSTER: &str = "src/cluster.c, getNodeByQuery: a server that does not hold the keys of a command refuses it before it runs";
const GROUP: &str =
    "src/t_stream.c, xreadCommand: the group is looked up before anything is delivered";

/// The errors that prove a command changed nothing. After any other error, a change may have happened. The same is true if a
/// command fails in the middle of a script or a transaction, because Redis does not undo the commands before it.
pub const WORDS: &[Word] = &[
    word("ASK", "moved", CLUSTER),
    word("CLUSTERDOWN", "no-majority", CLUSTER),
    word("CROSSSLOT", "refused", CLUSTER),
    word("ERR", "refused", BEFORE),
    word("EXECABORT", "refused", BEFORE),
    word("LOADING", "not-ready", BEFORE),
    word("MASTERDOWN", "no-primary", BEFORE),
    word("MISCONF", "cannot-write", BEFORE),
    word("MOVED", "moved", CLUSTER),
    word("NOAUTH", "refused", BEFORE),
    word("NOGROUP", "no-group", GROUP),
    word("NOREPLICAS", "too-few-replicas", BEFORE),
    word("OOM", "out-of-memory", BEFORE),
    word("READONLY", "read-only", BEFORE),
    word("TRYAGAIN", "moved", CLUSTER),
];

/// Converts the error of a call that changes something. `key` is the key that the call is about.
pub(crate) fn of_change(key: &str, failure: Failure) -> CallError {
    let error = match failure {
        Failure::Unsent(why) => return CallError::unsent(NO_CONNECTION, why),
        Failure::Asked(error) => error,
        Failure::Partly(error) => return of_transaction(key, error),
    };
    let Some(code) = error.code() else {
        return unknown(LOST, &error);
    };
    let detail = error.detail().unwrap_or_default();
    if let Some(corrupt) = corruption(key, code, detail) {
        return corrupt;
    }
    let in_script = code == "ERR" && detail.contains("user_script");
    match WORDS.iter().find(|known| known.word == code) {
        Some(known) if !in_script => CallError::unsent(known.class, error.to_string()),
        _ => unknown("error", &error),
    }
}

/// Converts the error of a read-only call.
pub(crate) fn of_read(key: &str, failure: Failure) -> CallError {
    let error = of_change(key, failure);
    match error.class {
        CORRUPT_VALUE => error,
        // The class `NO_CONNECTION` makes schism reconnect.
        LOST => CallError::unsent(NO_CONNECTION, error.text),
        _ => CallError {
            certainty: DidNotHappen,
            ..error
        },
    }
}

/// The class of an error without an answer from the server.
const LOST: &str = "connection-lost";

/// Converts the error of a transaction that the server did not refuse as a whole.
fn of_transaction(key: &str, error: RedisError) -> CallError {
    let Some(each) = error.clone().into_server_errors() else {
        return unknown(LOST, &error);
    };
    let corrupt = |(_, one): &(usize, ServerError)| {
        corruption(key, one.code(), one.details().unwrap_or_default())
    };
    let corrupt = each.iter().find_map(corrupt);
    corrupt.unwrap_or_else(|| unknown("error", &error))
}

/// Returns an error if a refusal proves that a key holds something that no client wrote. Schism's scripts answer `GARBAGE`,
/// followed by the value, when they find such a value.
fn corruption(key: &str, code: &str, detail: &str) -> Option<CallError> {
    if code == "GARBAGE" {
        return Some(Stored(detail.into()).corrupt(key));
    }
    // Before Redis 7, an error in a script has the code `ERR`, and the original code is part of the text.
    let wrong_type = code == "WRONGTYPE" || detail.contains("WRONGTYPE");
    (wrong_type || detail.contains("value is not an integer")).then(|| {
        CallError::corrupt(format!(
            "the server refuses what {key} holds: {code} {detail}"
        ))
    })
}

/// Creates the error for an answer that does not have the expected form. The command may have run.
pub(crate) fn strange(why: impl Display) -> CallError {
    unknown("strange-answer", &why)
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
                of_change("k", Failure::Partly(answer(line))),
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
            certainty(Failure::Partly(answer(overflow))),
            MayHaveHappened
        );
        let in_script = format!("{overflow} script: bdc1, on @user_script:1.");
        assert_eq!(
            certainty(Failure::Asked(answer(&in_script))),
            MayHaveHappened
        );
    }

    #[test]
    fn no_word_is_there_twice() {
        for (at, word) in WORDS.iter().enumerate() {
            let again = WORDS[..at].iter().any(|other| other.word == word.word);
            assert!(!again && !word.source.is_empty(), "{}", word.word);
        }
    }
}

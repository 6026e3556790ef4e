//! Decides whether a call that ended with an error may have taken effect.

use Certainty::{DidNotHappen, MayHaveHappened};
use kit::{CallError, Certainty, NO_CONNECTION};
use redis::RedisError;

use crate::lines::Failure;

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
const KIND: &str = "the error message itself: the value has another type, and is left unchanged";

/// The errors that prove a command changed nothing. After any other error, a change may have happened.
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
    word("WRONGTYPE", "bad-value", KIND),
];

/// Converts the error of a call that changes something.
pub(crate) fn of_change(failure: Failure) -> CallError {
    let error = match failure {
        Failure::Unsent(why) => return CallError::unsent(NO_CONNECTION, why),
        Failure::Asked(error) => error,
    };
    let (certainty, class) = known(&error);
    CallError {
        certainty,
        class,
        text: error.to_string(),
    }
}

/// Converts the error of a read-only call.
pub(crate) fn of_read(failure: Failure) -> CallError {
    match failure {
        // An error without a code means that the connection was lost. The class `NO_CONNECTION` makes schism reconnect.
        Failure::Asked(error) if error.code().is_none() => {
            CallError::unsent(NO_CONNECTION, error.to_string())
        }
        failure => CallError {
            certainty: DidNotHappen,
            ..of_change(failure)
        },
    }
}

/// Returns whether a change may have happened despite the error, and the class of the error.
fn known(error: &RedisError) -> (Certainty, &'static str) {
    let Some(code) = error.code() else {
        return (MayHaveHappened, "connection-lost");
    };
    let known = WORDS.iter().find(|known| known.word == code);
    known.map_or((MayHaveHappened, "error"), |known| {
        (DidNotHappen, known.class)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_word_is_there_twice() {
        for (at, word) in WORDS.iter().enumerate() {
            let again = WORDS[..at].iter().any(|other| other.word == word.word);
            assert!(!again && !word.source.is_empty(), "{}", word.word);
        }
    }
}

//! An error type for database clients. It records whether the failed call may have taken effect, and is meant for databases whose
//! own error type lacks this information.

use std::fmt;

use crate::Certainty;

/// An error of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallError {
    /// Whether the failed call may have happened.
    pub certainty: Certainty,
    /// A short name for statistics.
    pub class: &'static str,
    /// The error text of the database.
    pub text: String,
}

impl CallError {
    /// Returns an error for a call that was never sent.
    pub fn unsent(class: &'static str, text: impl Into<String>) -> Self {
        Self {
            certainty: Certainty::DidNotHappen,
            class,
            text: text.into(),
        }
    }

    /// Returns an error for a call that received a stored value which no client could have written. The run fails with the
    /// finding `corrupt-value`, which quotes `text`. Never use this for an answer that is not the stored value, such as the
    /// error page of a proxy or a response that was cut off.
    pub fn corrupt(text: impl Into<String>) -> Self {
        Self {
            certainty: Certainty::MayHaveHappened,
            class: history::CORRUPT_VALUE,
            text: text.into(),
        }
    }
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// A row in the table of a database's errors: one error, and what it means for the failed call.
#[derive(Debug)]
pub struct ErrorRow<Why> {
    /// The reason why the call failed.
    pub why: Why,
    /// Whether a write that failed with this error may have taken effect.
    pub certainty: Certainty,
    /// A short name for statistics.
    pub class: &'static str,
    /// The source that justifies `certainty`, such as the documentation of the database.
    pub source: &'static str,
}

impl<Why> ErrorRow<Why> {
    /// Creates a row.
    pub const fn new(
        why: Why,
        certainty: Certainty,
        class: &'static str,
        source: &'static str,
    ) -> Self {
        Self {
            why,
            certainty,
            class,
            source,
        }
    }
}

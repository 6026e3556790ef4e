//! Classifies the errors of a command in an SSH session by whether the session can still be used.

use crate::Error;

/// The reason why a command failed on a session.
pub(super) enum Broken {
    /// The command failed, and the session is fine.
    Command(Error),
    /// Schism gave up waiting for the command. The session can no longer be used, because the rest of this command's output
    /// would be mistaken for the output of the next command.
    GivenUp(Error),
    /// The session broke.
    Lost {
        /// Whether the command certainly did not start.
        unsent: bool,
        /// The error for the caller.
        error: Error,
    },
}

impl Broken {
    pub(super) fn into_error(self) -> Error {
        match self {
            Self::Command(error) | Self::GivenUp(error) | Self::Lost { error, .. } => error,
        }
    }
}

//! Prints the result of a helper, which is a subcommand of `schism node`. A helper prints one line and exits with code 0, or it
//! prints an error message and exits with code 1.

use std::{
    ffi::OsString,
    fmt,
    io::{self, Write},
    path::Path,
    process::ExitCode,
};

use serde::de::DeserializeOwned;

/// The reason why a helper failed, for people to read.
#[derive(Debug)]
pub(crate) struct Failure(pub(crate) String);

impl Failure {
    /// Returns a function for `map_err` that prefixes an error with the failed operation and the file's path.
    pub(crate) fn io<E: Into<io::Error>>(doing: &str, path: &Path) -> impl FnOnce(E) -> Self {
        move |error| Self(format!("{doing} {}: {}", path.display(), error.into()))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Parses a request, which is passed as JSON in a single command-line argument.
pub(crate) fn request<T: DeserializeOwned>(word: &OsString) -> Result<T, Failure> {
    let text = word.to_string_lossy();
    serde_json::from_str(&text).map_err(|error| Failure(format!("the request is invalid: {error}")))
}

/// Prints the result of a helper, and returns its exit code.
pub(crate) fn answer(outcome: Result<String, Failure>) -> ExitCode {
    // Ignore a write error, because it cannot be reported anywhere.
    match outcome {
        Ok(line) => {
            let _ = writeln!(io::stdout(), "{line}");
            ExitCode::SUCCESS
        }
        Err(failure) => {
            let _ = writeln!(io::stderr(), "{failure}");
            ExitCode::FAILURE
        }
    }
}

//! The verbosity levels that `-q`, `-v` and `-vv` select.

/// How much a run prints on the terminal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Loudness {
    /// Only the findings and the final line, which has the verdict (`-q`).
    Quiet,
    /// The usual progress and result.
    #[default]
    Usual,
    /// The usual output, plus a permanent line for each phase of the run, and the error output of adapter programs (`-v`).
    Verbose,
    /// Every operation is shown, too (`-vv`).
    Everything,
}

impl Loudness {
    /// Returns the level that the flags choose.
    pub fn of(quiet: bool, verbose: u8) -> Self {
        match (quiet, verbose) {
            (true, _) => Self::Quiet,
            (false, 0) => Self::Usual,
            (false, 1) => Self::Verbose,
            (false, _) => Self::Everything,
        }
    }

    /// Returns the flag that chooses this level.
    pub fn flag(self) -> Option<&'static str> {
        match self {
            Self::Quiet => Some("--quiet"),
            Self::Usual => None,
            Self::Verbose => Some("-v"),
            Self::Everything => Some("-vv"),
        }
    }
}

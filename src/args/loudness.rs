//! The verbosity levels that `-q`, `-v` and `-vv` select.

/// How much a run prints on the terminal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Loudness {
    /// Findings and the last line (`-q`).
    Quiet,
    /// The usual progress and result.
    #[default]
    Usual,
    /// Phases stay on screen, and the error output of adapter programs is shown (`-v`).
    Verbose,
    /// Every call is shown, too (`-vv`).
    Everything,
}

impl Loudness {
    /// Returns the level that the flags choose.
    pub(crate) fn of(quiet: bool, verbose: u8) -> Self {
        match (quiet, verbose) {
            (true, _) => Self::Quiet,
            (false, 0) => Self::Usual,
            (false, 1) => Self::Verbose,
            (false, _) => Self::Everything,
        }
    }

    /// Returns the flag that chooses this level.
    pub(crate) fn flag(self) -> Option<&'static str> {
        match self {
            Self::Quiet => Some("--quiet"),
            Self::Usual => None,
            Self::Verbose => Some("-v"),
            Self::Everything => Some("-vv"),
        }
    }
}

//! Findings about the nodes themselves.

/// The codes of the findings that say that a node is broken.
pub const CODES: [&str; 6] = [
    "crashed",
    "no-restart",
    "no-recovery",
    "corrupt-value",
    "diverged",
    "suspicious-log",
];

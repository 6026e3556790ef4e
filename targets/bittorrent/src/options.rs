//! The settings of the Transmission (BitTorrent) daemons.

use serde::{Deserialize, Serialize};

/// The settings of a run against Transmission.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// The moment at which a daemon records on disk that it has a file.
    pub save: Save,
}

/// The moment at which a daemon records on disk that it has a file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Save {
    /// As soon as a file is complete.
    #[default]
    AtOnce,
    /// Every few minutes, and when the daemon ends. This is the default of Transmission 3.
    Later,
}

//! The settings of the Transmission (BitTorrent) daemons.

use serde::{Deserialize, Serialize};

/// The settings of a run against Transmission.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// When a daemon saves to disk which files it has.
    pub save: Save,
}

/// When a daemon saves to disk which files it has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Save {
    /// As soon as a file is complete.
    #[default]
    AtOnce,
    /// Every few minutes, and when the daemon ends. This is the default of Transmission 3.
    Later,
}

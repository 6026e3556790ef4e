//! The options of the ActiveMQ Artemis target: the settings of the brokers and of the messages.

use serde::{Deserialize, Serialize};

/// The settings of a run against Artemis.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// Whether messages are durable, that is, stored on disk and replicated to the backup broker.
    pub durable: bool,
    /// Whether a broker syncs its journal before it acknowledges a message (`journal-datasync`).
    pub datasync: bool,
    /// Whether a primary that has lost its backup needs the other brokers' votes to continue (`vote-on-replication-failure`).
    pub vote: bool,
    /// The path of a directory on the nodes, for testing another Artemis version. The jars of that version must be in the directory
    /// itself or in its subdirectory `lib`. If the setting is empty, Maven downloads the jars.
    pub binaries: String,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            durable: true,
            datasync: true,
            vote: true,
            binaries: String::new(),
        }
    }
}

//! The options of the RabbitMQ target: the type of the queues, and how nodes handle a network partition.

use serde::{Deserialize, Serialize};

/// The settings of a run against RabbitMQ.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// The type of the queues.
    pub queues: Queues,
    /// What nodes do if they cannot reach all others (`cluster_partition_handling`).
    pub partition_handling: PartitionHandling,
    /// The virtual host on servers that are already running.
    pub vhost: String,
}

/// The virtual host that every new server has.
pub(crate) const USUAL_VHOST: &str = "/";

impl Default for Options {
    fn default() -> Self {
        Self {
            queues: Queues::default(),
            partition_handling: PartitionHandling::default(),
            vhost: USUAL_VHOST.to_owned(),
        }
    }
}

/// A queue type, which determines the nodes that store the messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Queues {
    /// Raft replicates the messages to a majority of the nodes.
    #[default]
    Quorum,
    /// One node has the messages, and all others have mirrors. A policy with `ha-mode: all` sets this up.
    Mirrored,
    /// One node has the messages.
    Classic,
}

impl Queues {
    /// Returns the name that schism's configuration uses for this type.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Quorum => "quorum",
            Self::Mirrored => "mirrored",
            Self::Classic => "classic",
        }
    }

    /// Returns the `x-queue-type` with which queues are created.
    pub(crate) const fn kind(self) -> &'static str {
        match self {
            Self::Quorum => "quorum",
            Self::Mirrored | Self::Classic => "classic",
        }
    }
}

/// What nodes do if they cannot reach all others.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionHandling {
    /// Nodes without a majority stop serving.
    #[default]
    PauseMinority,
    /// All nodes keep serving, and the cluster stays split even after the partition ends.
    Ignore,
    /// All nodes keep serving. When the partition ends, one side keeps its data, and the other nodes restart and lose theirs.
    Autoheal,
}

impl PartitionHandling {
    /// Returns the name that schism's configuration uses for this behaviour.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::PauseMinority => "pause-minority",
            Self::Ignore => "ignore",
            Self::Autoheal => "autoheal",
        }
    }

    /// Returns the behaviour for which RabbitMQ has this name.
    pub(crate) fn named(theirs: &str) -> Option<Self> {
        let all = [Self::PauseMinority, Self::Ignore, Self::Autoheal];
        all.into_iter().find(|one| one.theirs() == theirs)
    }

    /// Returns RabbitMQ's own name for this behaviour.
    pub(crate) const fn theirs(self) -> &'static str {
        match self {
            Self::PauseMinority => "pause_minority",
            Self::Ignore => "ignore",
            Self::Autoheal => "autoheal",
        }
    }
}

//! What an injection was, for programs. Its description is for people, and may be reworded.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The variety of a fault, where it fell, and what it took.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Facts {
    /// How a partition has cut the links.
    #[serde(skip_serializing_if = "Cut::is_plain")]
    pub cut: Cut,
    /// The nodes whose link with the clients was cut or disturbed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<String>,
    /// Whether the fault hit only links with the clients, and none between nodes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_clients: bool,
    /// The ports to which a fault of the network was limited.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<u16>,
    /// How the disk failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trouble: Option<Trouble>,
    /// The chores, in the order of their nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub chores: Vec<String>,
    /// Whether the chore has an undo, and so is a fault of the user's own that lasts. Every step of such a fault has this.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lasts: bool,
    /// Whether a power failure tore a write.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub torn: bool,
    /// Whether the nodes of a power failure sent nothing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub silent: bool,
    /// Whether a chore got no answer in time. It may still take effect.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub timed_out: bool,
    /// The moment at which it struck.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moment: Option<String>,
    /// The moments whose effect a power failure took.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub takes: BTreeSet<String>,
}

impl Facts {
    /// Returns whether there is nothing to say.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// What the sides of a partition do not tell about it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Cut {
    /// Whether some links still work in one direction.
    pub one_way: bool,
    /// Whether the leader is among the nodes that are cut off.
    pub isolates_leader: bool,
}

impl Cut {
    /// Returns whether the sides tell everything.
    pub fn is_plain(&self) -> bool {
        *self == Self::default()
    }
}

/// A kind of disk failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Trouble {
    /// Reads fail with EIO.
    EioRead,
    /// Writes fail with EIO.
    EioWrite,
    /// Syncs fail with EIO.
    EioSync,
    /// The disk is full: what needs space fails with ENOSPC. Overwriting, truncating and writing into reserved space succeed.
    Full,
    /// The disk is read-only.
    ReadOnly,
    /// All operations are slow.
    Slow,
    /// One change fails with EIO: the one at the fault's trigger point, or else the next one. If that is a sync, a second sync succeeds without
    /// the data, as on Linux.
    OneError,
    /// One change hangs until the fault is healed, while the rest of the process runs. It is chosen as for `OneError`.
    Stall,
}

impl Trouble {
    /// The kinds that are drawn unless the user names some.
    pub const DEFAULTS: [Self; 5] = [
        Self::EioRead,
        Self::EioWrite,
        Self::EioSync,
        Self::Full,
        Self::Slow,
    ];

    /// Returns whether operations take longer, but succeed.
    pub fn only_delays(self) -> bool {
        self.error().is_none()
    }

    /// Returns the description, which the names of the nodes follow.
    pub fn words(self) -> &'static str {
        match self {
            Self::EioRead => "reads fail on",
            Self::EioWrite => "writes fail on",
            Self::EioSync => "syncs fail on",
            Self::Full => "full disk on",
            Self::ReadOnly => "read-only disk on",
            Self::Slow => "slow disk on",
            Self::OneError => "one operation fails on",
            Self::Stall => "one operation hangs on",
        }
    }
    /// Returns the affected operations. The probe tries the first one.
    pub fn on(self) -> &'static [&'static str] {
        match self {
            Self::EioRead => &["read"],
            Self::EioWrite => &["write"],
            Self::EioSync => &["sync"],
            Self::Full | Self::ReadOnly => &["write", "create"],
            Self::Slow => &["write", "read", "sync"],
            Self::OneError | Self::Stall => &[],
        }
    }
    /// Returns the name of the error with which operations fail.
    pub fn error(self) -> Option<&'static str> {
        match self {
            Self::EioRead | Self::EioWrite | Self::EioSync | Self::OneError => Some("eio"),
            Self::Full => Some("enospc"),
            Self::ReadOnly => Some("erofs"),
            Self::Slow | Self::Stall => None,
        }
    }
}

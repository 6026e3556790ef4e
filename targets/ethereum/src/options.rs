//! The settings of a run against Ethereum: how clients pay, and how the geth nodes run.

use serde::{Deserialize, Serialize};

/// The settings of a run against Ethereum.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// The number of blocks that must follow a payment's block before the payment counts as confirmed.
    pub confirmations: u8,
    /// The accounts from which the nodes pay.
    pub accounts: Accounts,
    /// What a node writes to its disk for each block (`--gcmode`).
    pub gcmode: Gcmode,
    /// The directory on the nodes that contains `geth` or `bin/geth`. If this setting is empty, schism builds geth.
    pub binaries: String,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            confirmations: 2,
            accounts: Accounts::default(),
            gcmode: Gcmode::default(),
            binaries: String::new(),
        }
    }
}

/// The accounts from which the nodes pay.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Accounts {
    /// Each node pays from its own account.
    #[default]
    Own,
    /// All nodes pay from the same account, like the servers of a company with one wallet.
    Shared,
}

/// What a node writes to its disk for each block.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gcmode {
    /// The block, and all balances as of that block. A killed node resumes where it stopped.
    #[default]
    Archive,
    /// Only the block. The balances are written about once an hour, and when a node exits normally. This is geth's default.
    Full,
}

impl Gcmode {
    /// Returns the word that geth uses for this setting.
    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Archive => "archive",
            Self::Full => "full",
        }
    }
}

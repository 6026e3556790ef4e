//! The configuration of a lab. A lab is a cluster whose nodes are Linux namespaces on this machine. The configuration sets the
//! number of nodes, where their data is stored, and whether the lab ends with its *owner*, the program that created it. The
//! configuration is validated here once, and all other code trusts it.

use std::{
    net::Ipv4Addr,
    path::{Path, PathBuf},
    str::FromStr,
};

use control::Node;
use serde::{Deserialize, Serialize};

use crate::LabError;

/// The default directory for the state of labs. Each lab has its own directory in it.
pub(crate) const LABS: &str = "/run/schism/labs";
/// The default directory for the data of nodes on a real disk. Each lab has its own subdirectory. The path is outside `/run`,
/// because most machines keep `/run` in memory.
pub(crate) const STORES: &str = "/var/lib/schism/labs";
/// The largest number of nodes in one lab.
pub const MAX_NODES: u8 = 50;
/// The greatest length of a lab's name.
const MAX_NAME: usize = 40;

/// The storage for the data of nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Storage {
    /// A real disk, with the real cost of each fsync. It is for realistic tests.
    Disk,
    /// Memory that disappears with the lab. It is for fast tests.
    Tmpfs,
}

impl FromStr for Storage {
    type Err = LabError;

    fn from_str(word: &str) -> Result<Self, LabError> {
        match word {
            "disk" => Ok(Self::Disk),
            "tmpfs" => Ok(Self::Tmpfs),
            _ => Err(LabError::Config {
                reason: format!("storage {word:?} is neither `disk` nor `tmpfs`"),
            }),
        }
    }
}

/// The configuration of a lab.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LabConfig {
    /// The name of the lab: lower-case letters, digits and dashes.
    pub name: String,
    /// The number of nodes, from 1 to [`MAX_NODES`].
    pub nodes: u8,
    /// The run directory of the lab, which holds its state, keys and logs. It is created when the lab is brought up (`up`), and
    /// removed when the lab is taken down (`down`).
    pub dir: PathBuf,
    /// The storage for the data of nodes.
    pub storage: Storage,
    /// The directory for the data of nodes if `storage` is [`Storage::Disk`]. `up` creates it, and `down` removes it. No other
    /// lab may use this directory or one above it.
    pub store: PathBuf,
    /// Whether the lab ends with its owner, even if the owner is killed. Otherwise it lives until `down`.
    pub owned: bool,
    /// The executable that runs the lab's own processes. It must provide two hidden subcommands, which users never call:
    /// `node lab-supervisor …` must call [`supervisor_main`](crate::supervisor_main), and `node lab-init …` must call
    /// [`node_init_main`](crate::node_init_main).
    pub exe: PathBuf,
}

impl LabConfig {
    /// Returns the default configuration. The lab keeps its data in memory, outlives its owner, and uses the default directories.
    pub fn new(name: impl Into<String>, nodes: u8, exe: impl Into<PathBuf>) -> Self {
        let name = name.into();
        Self {
            dir: Path::new(LABS).join(&name),
            store: Path::new(STORES).join(&name),
            name,
            nodes,
            storage: Storage::Tmpfs,
            owned: false,
            exe: exe.into(),
        }
    }

    /// Makes the lab end with its owner.
    pub fn owned(mut self) -> Self {
        self.owned = true;
        self
    }

    /// Sets the storage for the data of nodes.
    pub fn storage(mut self, storage: Storage) -> Self {
        self.storage = storage;
        self
    }

    /// Returns the nodes of the lab: n1 to nN.
    pub(crate) fn members(&self) -> Vec<Node> {
        (1..=self.nodes)
            .map(|i| Node::new(node_name(i), address(i).to_string()))
            .collect()
    }

    /// Returns the number of a node of this lab: 3 for `n3`.
    pub(crate) fn number(&self, node: &str) -> Result<u8, LabError> {
        (1..=self.nodes)
            .find(|&i| node_name(i) == node)
            .ok_or_else(|| LabError::NoSuchNode {
                lab: self.name.clone(),
                node: node.to_owned(),
                nodes: self.nodes,
            })
    }

    /// Checks the whole configuration.
    pub(crate) fn validate(&self) -> Result<(), LabError> {
        check_name(&self.name)?;
        // The address of a Unix socket has at most 107 bytes, and the supervisor's socket is in the run directory. So the path
        // of this directory must be short.
        if self.dir.as_os_str().len() > 90 {
            return Err(LabError::Config {
                reason: format!(
                    "dir {}: the path must be at most 90 bytes long",
                    self.dir.display()
                ),
            });
        }
        let refuse = |reason: String| Err(LabError::Config { reason });
        if !(1..=MAX_NODES).contains(&self.nodes) {
            return refuse(format!(
                "{} nodes requested: a lab can have 1 to {MAX_NODES}",
                self.nodes
            ));
        }
        for (what, path) in [
            ("dir", &self.dir),
            ("store", &self.store),
            ("exe", &self.exe),
        ] {
            // A lab mounts overlay file systems. Their directories are passed to the kernel in one string of mount options, in
            // which commas and colons are separators.
            let plain = path
                .to_str()
                .is_some_and(|p| !p.contains([',', ':', '\\', '\n']));
            if !path.is_absolute() || !plain || path.parent().is_none() {
                return refuse(format!(
                    "{what} {}: must be an absolute path without commas, colons or backslashes",
                    path.display()
                ));
            }
        }
        Ok(())
    }
}

/// Checks that `name` is a valid name for a lab. The rules are strict because the name becomes part of paths.
pub(crate) fn check_name(name: &str) -> Result<(), LabError> {
    let fits = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
    if name.is_empty() || name.len() > MAX_NAME || !name.bytes().all(fits) {
        return Err(LabError::Config {
            reason: format!(
                "lab name {name:?}: must consist of 1 to {MAX_NAME} lowercase letters, digits and dashes"
            ),
        });
    }
    Ok(())
}

/// Returns the name of a node: `n3`.
pub(crate) fn node_name(number: u8) -> String {
    format!("n{number}")
}

/// Returns the address of a node. It is the same in every lab, because the network exists only in the lab's namespaces.
pub(crate) fn address(number: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, number)
}

/// The address of this machine in a lab's network. Schism connects to the nodes from this address.
pub(crate) const CONTROL: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 254);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_configuration_is_valid() {
        LabConfig::new("default", 5, "/usr/bin/schism")
            .validate()
            .unwrap();
    }

    #[test]
    fn names_that_would_leave_the_directory_are_refused() {
        for name in ["", "..", "a/b", "Default", "a b", &"a".repeat(41)] {
            let refused = LabConfig::new(name, 1, "/bin/x").validate().unwrap_err();
            assert!(
                refused.to_string().contains("lab name"),
                "{name}: {refused}"
            );
        }
    }

    #[test]
    fn impossible_sizes_and_paths_are_refused_with_the_limits() {
        let refusal = |config: LabConfig| config.validate().unwrap_err().to_string();
        assert!(refusal(LabConfig::new("a", 0, "/bin/x")).contains("1 to 50"));
        assert!(refusal(LabConfig::new("a", 51, "/bin/x")).contains("1 to 50"));
        assert!(refusal(LabConfig::new("a", 1, "bin/x")).contains("exe bin/x"));
        let mut comma = LabConfig::new("a", 1, "/bin/x");
        comma.store = "/data/a,b".into();
        assert!(refusal(comma).contains("store /data/a,b"));
    }

    #[test]
    fn members_are_numbered_from_one_and_found_by_name() {
        let config = LabConfig::new("a", 2, "/bin/x");
        assert_eq!(
            config.members(),
            [Node::new("n1", "10.77.0.1"), Node::new("n2", "10.77.0.2")]
        );
        assert_eq!(config.number("n2").unwrap(), 2);
        let unknown = config.number("n3").unwrap_err().to_string();
        assert_eq!(unknown, "no node n3 in lab a: it has n1 to n2");
    }
}

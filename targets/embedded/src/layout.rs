//! Describes a cluster of the embedded store: its replication mode, its members, and its directory. Every process of the cluster
//! reads this description from the file `cluster.json`.

use std::{
    fmt,
    fs::{self, File},
    io::{self, Read, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::options::{Commits, Conflicts, Delivery, Quorums, Reads, Reshard, Sharding};

/// The mode of replication.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// Raft: linearizable writes and compare-and-set through a leader, as long as a majority is connected.
    Consensus {
        /// How a node makes sure that its data is current before it answers a read.
        reads: Reads,
        /// The delivery guarantee of queues: exactly once, at least once or at most once.
        #[serde(default)]
        delivery: Delivery,
    },
    /// No leader: a read asks `r` replicas, and a write waits for `w`. There is no compare-and-set, since a replica may not know
    /// the latest value.
    Quorum {
        /// The number of replicas that a read asks, including the node that received the read.
        r: usize,
        /// The number of replicas that must have a write before it is acknowledged, including the node that received the write.
        w: usize,
        /// How conflicts between concurrent writes are resolved.
        #[serde(default)]
        conflicts: Conflicts,
        /// Which nodes count as replicas.
        #[serde(default)]
        quorums: Quorums,
    },
    /// One node has the data, and the others forward their calls to it.
    Single,
    /// A primary performs the writes, and the others copy them. If the primary does not answer, another node takes over.
    Primary {
        /// The moment at which the primary acknowledges a write.
        commits: Commits,
    },
    /// Every node performs calls on its own data and sends the new values to the others. The last write by wall clock wins.
    MultiPrimary,
    /// Each key belongs to one node. A transaction on several keys may need several nodes.
    Sharded {
        /// Whether the nodes agree on a transaction before any of them performs its part.
        commits: Commits,
        /// How keys are divided among the nodes.
        #[serde(default)]
        sharding: Sharding,
        /// Whether and how keys move to other nodes while clients work.
        #[serde(default)]
        reshard: Reshard,
    },
    /// Nodes learn of each other, of failures and of messages by gossip. Each node follows a leader: the first node that it
    /// believes to be alive.
    Gossip,
}

impl Mode {
    /// Returns a name for runs in this mode. Modes with different promises have different names.
    pub(crate) fn name(self) -> String {
        match self {
            Self::Consensus { reads, delivery } => {
                format!("consensus{}{}", unusual(reads), unusual(delivery))
            }
            Self::Quorum {
                conflicts, quorums, ..
            } => format!("quorum{}{}", unusual(conflicts), unusual(quorums)),
            Self::Single => "single".to_owned(),
            Self::Primary { commits } => format!("primary{}", unusual(commits)),
            Self::MultiPrimary => "multi-primary".to_owned(),
            Self::Sharded {
                commits,
                sharding,
                reshard,
            } => format!(
                "sharded{}{}{}",
                unusual(commits),
                unusual(sharding),
                unusual(reshard)
            ),
            Self::Gossip => "gossip".to_owned(),
        }
    }

    /// Checks whether a cluster of this many nodes can work in this mode. Returns an error that says what is wrong.
    pub(crate) fn check(self, nodes: usize) -> Result<(), String> {
        let Self::Quorum { r, w, quorums, .. } = self else {
            return Ok(());
        };
        let homes = quorums.homes(nodes);
        if quorums == Quorums::Sloppy && homes == nodes {
            return Err(format!(
                "a sloppy quorum needs more than {nodes} nodes, because each key has {homes} home nodes and another node must be able to \
                 replace one"
            ));
        }
        match (1..=homes).contains(&r) && (1..=homes).contains(&w) {
            true => Ok(()),
            false => Err(match quorums {
                Quorums::Strict => {
                    format!("r={r} and w={w} must be between 1 and {nodes}, the number of nodes")
                }
                Quorums::Sloppy => {
                    format!(
                        "r={r} and w={w} must be between 1 and {homes}, the number of home nodes of a key"
                    )
                }
            }),
        }
    }

    /// Returns whether the answers of the nodes depend on their wall clocks.
    pub(crate) fn needs_clocks(self) -> bool {
        match self {
            Self::Consensus { reads, .. } => reads == Reads::Lease,
            Self::Quorum { conflicts, .. } => conflicts == Conflicts::LastWriteWins,
            Self::MultiPrimary => true,
            Self::Single | Self::Primary { .. } | Self::Sharded { .. } | Self::Gossip => false,
        }
    }

    /// Returns whether the mode keeps its promises only after all nodes have found each other and exchanged their writes.
    pub(crate) fn needs_agreement(self) -> bool {
        match self {
            // Until the writes have been exchanged, a read can miss a write by asking the wrong replicas. With sloppy quorums, the
            // write may still be on a node that stood in for an unreachable replica.
            Self::Quorum {
                conflicts, quorums, ..
            } => conflicts == Conflicts::Keep || quorums == Quorums::Sloppy,
            Self::Gossip => true,
            _ => false,
        }
    }
}

/// Returns the suffix that an option adds to a mode's name. The suffix is empty if the option has its default value.
fn unusual<T: Default + PartialEq + fmt::Display>(option: T) -> String {
    match option == T::default() {
        true => String::new(),
        false => format!("-{option}"),
    }
}

/// Describes the mode for the log of a server.
impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Quorum { r, w, .. } => write!(f, "{}, R={r} W={w}", self.name()),
            Self::Primary { commits } => write!(f, "primary, {commits}"),
            Self::Sharded {
                commits,
                sharding,
                reshard,
            } => write!(
                f,
                "sharded, {commits}, by {sharding}, resharding: {reshard}"
            ),
            other => f.write_str(&other.name()),
        }
    }
}

/// The contents of `cluster.json`, which every process of a cluster needs. Only the file's owner can read it, because it contains
/// the secret token.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Layout {
    /// The secret that proves that a request comes from a node of the cluster, or from schism.
    pub(crate) token: String,
    pub(crate) mode: Mode,
    pub(crate) members: Vec<Member>,
}

/// A node and its port.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) port: u16,
}

impl Layout {
    /// Returns a new layout without ports. The ports are added later by the guard (the parent process of all servers).
    pub(crate) fn new(mode: Mode, nodes: usize) -> io::Result<Self> {
        let mut random = [0_u8; 16];
        File::open("/dev/urandom")?.read_exact(&mut random)?;
        let member = |i| Member {
            name: format!("n{i}"),
            port: 0,
        };
        Ok(Self {
            token: random.iter().map(|b| format!("{b:02x}")).collect(),
            mode,
            members: (1..=nodes).map(member).collect(),
        })
    }
    pub(crate) fn load(dir: &Path) -> io::Result<Self> {
        load(&dir.join("cluster.json"))?.ok_or_else(|| io::ErrorKind::NotFound.into())
    }
    pub(crate) fn save(&self, dir: &Path) -> io::Result<()> {
        save(&dir.join("cluster.json"), self)
    }
    /// Returns the position of the member with this name.
    pub(crate) fn position(&self, name: &str) -> Option<usize> {
        self.members.iter().position(|m| m.name == name)
    }
}

/// Returns the directory of a node.
pub(crate) fn node_dir(dir: &Path, node: &str) -> PathBuf {
    dir.join(node)
}

/// Reads a small JSON file; `None` if there is no such file.
pub(crate) fn load<T: DeserializeOwned>(path: &Path) -> io::Result<Option<T>> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(serde_json::from_slice(&bytes)?)),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(e),
    }
}

/// Writes a small JSON file atomically.
pub(crate) fn save<T: Serialize>(path: &Path, value: &T) -> io::Result<()> {
    let beside = path.with_extension("new");
    let mut file = fs::OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(&beside)?;
    file.write_all(&serde_json::to_vec(value)?)?;
    fs::rename(beside, path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_missing_from_an_older_layout_get_their_defaults() {
        let read = |mode: &str| serde_json::from_str::<Mode>(mode).unwrap();
        for (mode, name) in [
            (r#"{"quorum":{"r":2,"w":1}}"#, "quorum"),
            (r#"{"consensus":{"reads":"local"}}"#, "consensus-local"),
            (r#""single""#, "single"),
            (
                r#"{"sharded":{"commits":"synchronous"}}"#,
                "sharded-synchronous",
            ),
        ] {
            assert_eq!(read(mode).name(), name);
        }
        let mode = Mode::Quorum {
            r: 2,
            w: 2,
            conflicts: Conflicts::Keep,
            quorums: Quorums::Sloppy,
        };
        assert_eq!(mode.name(), "quorum-keep-sloppy");
        assert_eq!(read(&serde_json::to_string(&mode).unwrap()), mode);
    }

    #[test]
    fn quorums_that_do_not_fit_the_cluster_size_are_refused() {
        let check = |r, quorums, nodes| {
            let mode = Mode::Quorum {
                r,
                w: 1,
                conflicts: Conflicts::default(),
                quorums,
            };
            mode.check(nodes)
        };
        assert_eq!(check(5, Quorums::Strict, 5), Ok(()));
        assert_eq!(check(3, Quorums::Sloppy, 4), Ok(()));
        let wrong = [
            check(0, Quorums::Strict, 5),
            check(6, Quorums::Strict, 5),
            check(4, Quorums::Sloppy, 5),
            check(1, Quorums::Sloppy, 3),
        ];
        assert!(wrong.iter().all(Result::is_err), "{wrong:?}");
    }
}

//! Defines the directory of a cluster and its file `cluster.json`. The router is the process that starts the nodes. It reads
//! the program and the names of the nodes from `cluster.json`.

use std::{
    fs::{self, File},
    io,
    os::fd::AsRawFd,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::{Deserialize, Serialize};

use crate::{Distribution, Shown, Topology, network::Usual};

/// The contents of `cluster.json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Layout {
    /// The program of every node, with its arguments.
    pub(crate) program: Vec<String>,
    /// The names of the nodes.
    pub(crate) nodes: Vec<String>,
    /// The seed for all random decisions that the network and the services make.
    pub(crate) seed: u64,
    /// The average time that a message between nodes takes. [`Usual`] explains this field and the next three fields.
    pub(crate) latency: Duration,
    pub(crate) loss: f64,
    pub(crate) duplicates: f64,
    pub(crate) distribution: Distribution,
    /// The neighbours that are suggested to the nodes.
    pub(crate) topology: Topology,
    /// What is shown while the run goes on.
    pub(crate) shown: Vec<Shown>,
}

const FILE: &str = "cluster.json";

impl Layout {
    pub(crate) fn load(dir: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(dir.join(FILE))?)?)
    }

    pub(crate) fn save(&self, dir: &Path) -> io::Result<()> {
        fs::write(dir.join(FILE), serde_json::to_vec(self)?)
    }

    pub(crate) fn usual(&self) -> Usual {
        Usual {
            latency: self.latency,
            distribution: self.distribution,
            loss: self.loss,
            duplicates: self.duplicates,
        }
    }
}

/// Returns the directory of a node.
pub(crate) fn node_dir(dir: &Path, node: &str) -> PathBuf {
    dir.join(node)
}

/// Calls a function with a short path to the router's socket. The paths of sockets must be short, but `dir` may be long.
pub(crate) fn at_socket<T>(
    dir: &Path,
    use_it: impl FnOnce(&Path) -> io::Result<T>,
) -> io::Result<T> {
    let dir = File::open(dir)?;
    let path = format!("/proc/self/fd/{}/router.sock", dir.as_raw_fd());
    use_it(Path::new(&path))
}

//! Gives orders about crash states to the resident of a node.

use std::{
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use control::Remote;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    trace::{Trace, instant},
    tree::{Id, Tree},
};
use crate::{
    Resident,
    fuse::image::Change,
    resident::{
        line::Line,
        wire::{Bytes, Request},
    },
};

/// The longest wait for an answer.
const PATIENCE: Duration = Duration::from_secs(120);

/// The server of a node.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Server {
    /// The program and its arguments.
    pub argv: Vec<String>,
    /// Its working directory.
    pub directory: String,
    /// The file to which its output is appended.
    pub log: String,
    /// The file with its process ID and start time, to which its exit status is appended.
    pub pid_file: String,
    /// Its data directories.
    pub data: Vec<String>,
    /// All its logs. They are emptied with the data directories.
    pub logs: Vec<String>,
    /// The address and the port at which it serves clients.
    pub serves: (String, u16),
}

/// What to put into a data directory. The default is nothing.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Filling {
    pub(super) tree: Tree,
    /// The changes on top of the tree that are not durable.
    pub(super) unsynced: Vec<(Id, Change)>,
    /// An archive to unpack. It cannot be recorded.
    #[serde(with = "super::bytes")]
    pub(super) tar: Arc<[u8]>,
}

impl Filling {
    pub(super) fn of(tree: Tree, unsynced: Vec<(Id, Change)>) -> Self {
        let tar = Arc::default();
        Self {
            tree,
            unsynced,
            tar,
        }
    }

    /// Returns the files of a tar archive, such as [`Link::pack`] makes.
    pub fn archived(tar: Vec<u8>) -> Self {
        Self {
            tar: tar.into(),
            ..Self::default()
        }
    }

    pub(super) fn into_tree(self) -> Tree {
        self.tree
    }
}

/// What a server does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Life {
    /// It accepts connections.
    Listens,
    /// It runs, but accepts none.
    Runs,
    /// It has ended in this way, in the words of [`control::ending`].
    Ended(String),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Order {
    Serve(Server),
    Fill(Vec<Filling>, Option<Duration>),
    Rewind,
    Start,
    Await(Duration),
    Began,
    Kill,
    WriteBack,
    Traces,
    Pack(u64),
    Deaths,
}

/// The connection to a resident. When nothing else uses that, the resident kills its server and ends with it.
#[derive(Debug)]
pub struct Link(Arc<Line>);

impl Link {
    /// Shares the connection of a [`Resident`].
    pub fn through(remote: &dyn Remote, server: Server) -> io::Result<Self> {
        let resident = remote.as_any().and_then(|it| it.downcast_ref());
        let line = resident.and_then(Resident::line);
        Self(line.ok_or_else(|| io::Error::other("the node has no agent"))?).serving(server)
    }

    fn serving(self, server: Server) -> io::Result<Self> {
        self.ask::<()>(Order::Serve(server)).map(|()| self)
    }

    fn ask<T: DeserializeOwned>(&self, order: Order) -> io::Result<T> {
        self.0.ask(&Request::Crashes(order), PATIENCE)
    }

    /// Kills the server, and replaces its data directories. With `record`, the simulated disk is mounted over them, and keeps unsynced
    /// writes for so long.
    pub fn fill(&mut self, fillings: Vec<Filling>, record: Option<Duration>) -> io::Result<()> {
        self.ask(Order::Fill(fillings, record))
    }

    /// Kills the server, and makes all files besides its data directories and its logs what they were at the first such call.
    pub fn rewind(&mut self) -> io::Result<()> {
        self.ask(Order::Rewind)
    }

    /// Starts the server.
    pub fn start(&mut self) -> io::Result<()> {
        self.ask(Order::Start)
    }

    /// Waits until the server listens or has ended, but no longer than `within`. Without a time, only looks whether it has ended.
    pub fn life(&mut self, within: Duration) -> io::Result<Life> {
        self.ask(Order::Await(within))
    }

    /// Returns whether any process of the node may have crashed since the last filling.
    pub fn has_deaths(&mut self) -> io::Result<bool> {
        self.ask(Order::Deaths)
    }

    /// Returns the time at which the server was started, by whomever.
    pub fn began(&mut self) -> io::Result<Instant> {
        self.ask(Order::Began).map(instant)
    }

    /// Kills all processes of the node but its sshd, and waits until they are gone.
    pub fn kill(&mut self) -> io::Result<()> {
        self.ask(Order::Kill)
    }

    /// Makes all that was recorded so far durable.
    pub fn write_back(&mut self) -> io::Result<()> {
        self.ask(Order::WriteBack)
    }

    /// Takes the trace of each data directory.
    pub fn traces(&mut self) -> io::Result<Vec<Trace>> {
        self.ask(Order::Traces)
    }

    /// Returns a tar archive of each data directory, with at most so many bytes of files.
    pub fn pack(&mut self, most: u64) -> io::Result<Vec<Vec<u8>>> {
        let all: Vec<Bytes> = self.ask(Order::Pack(most))?;
        Ok(all.iter().map(|archive| archive.0.to_vec()).collect())
    }
}

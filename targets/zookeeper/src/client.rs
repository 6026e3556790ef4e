//! A ZooKeeper client with one session on one server. The calls of each workload are in a separate file.

use std::{collections::BTreeMap, sync::Arc};

use kit::{AsClient, CallError, Certainty, Connector, Key, NO_CONNECTION, Node, Padding, Session};
use zookeeper_client::{Acls, Client, CreateMode, CreateSequence, Error, SessionState, Stat};

use crate::{
    connection::Access,
    errors::{corrupt, number, of_read},
};

/// The settings with which clients are opened.
#[derive(Clone)]
pub(crate) struct Clients {
    pub(crate) access: Arc<Access>,
    /// Whether a server catches up with the leader before each read.
    pub(crate) sync: bool,
    /// The znode that contains all other znodes of the run.
    pub(crate) space: Arc<str>,
    pub(crate) padding: Padding,
}

/// A client of one server, for one workload.
pub struct ZookeeperClient {
    session: Client,
    /// The name by which other clients know this one.
    pub(crate) name: String,
    sync: bool,
    padding: Padding,
    /// The znode that contains all other znodes of the workload.
    pub(crate) space: String,
    /// The `zxid` from the most recent answer. It identifies the last change to the znode that the call accessed.
    pub(crate) revision: Option<i64>,
    /// The znodes through which the client holds its locks.
    pub(crate) locks: BTreeMap<Key, String>,
    /// The znode that makes the client a candidate in an election.
    pub(crate) candidate: Option<String>,
}

impl Connector for Clients {
    type Client = AsClient<ZookeeperClient>;

    async fn connect(self, workload: &'static str, node: Node) -> Result<Self::Client, String> {
        let session = self.access.open(&node).await?;
        Ok(AsClient(ZookeeperClient {
            name: format!("{}/{}", node.name, session.session_id()),
            session,
            sync: self.sync,
            padding: self.padding,
            space: format!("/{}/{workload}", self.space),
            revision: None,
            locks: BTreeMap::new(),
            candidate: None,
        }))
    }
}

impl Session for ZookeeperClient {
    type Error = CallError;

    fn classify(error: &CallError) -> (Certainty, &'static str) {
        (error.certainty, error.class)
    }

    fn revision(&self) -> Option<i64> {
        self.revision
    }
}

impl ZookeeperClient {
    /// Returns the session, or an error if the session is not connected. Without this check, the client library would queue a
    /// request until the session is connected again, and send the request late.
    pub(crate) fn session(&mut self) -> Result<&Client, CallError> {
        self.revision = None;
        match self.session.state() {
            SessionState::SyncConnected => Ok(&self.session),
            state => Err(CallError::unsent(
                NO_CONNECTION,
                format!("the session is {state}"),
            )),
        }
    }

    /// Creates the znode of the workload and its parents, before the first call.
    pub(crate) async fn make_space(&mut self) -> Result<(), CallError> {
        let lasting = CreateMode::Persistent.with_acls(Acls::anyone_all());
        let space = self.space.clone();
        self.session()?
            .mkdir(&space, &lasting)
            .await
            .map_err(of_read)
    }

    /// Creates a persistent znode, unless it exists. Fails if the server has lost its parent.
    pub(crate) async fn folder(&mut self, path: &str) -> Result<(), CallError> {
        let lasting = CreateMode::Persistent.with_acls(Acls::anyone_all());
        match self.session()?.create(path, &[], &lasting).await {
            Ok(_) | Err(Error::NodeExists) => Ok(()),
            Err(error) => Err(of_read(error)),
        }
    }

    /// Creates a znode, and returns its metadata. If `mode` is sequential, also returns the sequence number that the server
    /// appended to the name.
    pub(crate) async fn make(
        &mut self,
        path: &str,
        data: &str,
        mode: CreateMode,
    ) -> Result<(Stat, CreateSequence), Error> {
        let options = mode.with_acls(Acls::anyone_all());
        // Znodes without data pile up, and a server keeps them all in its heap.
        let padding = if data.is_empty() {
            Padding(0)
        } else {
            self.padding
        };
        let data = padding.pad(data);
        let made = self.session.create(path, data.as_bytes(), &options).await?;
        self.revision = Some(made.0.czxid);
        Ok(made)
    }

    /// Writes a znode. If `version` is given, the write succeeds only if the znode still has that version.
    pub(crate) async fn set(
        &mut self,
        path: &str,
        data: &str,
        version: Option<i32>,
    ) -> Result<(), Error> {
        let stat = self
            .session
            .set_data(path, self.padding.pad(data).as_bytes(), version)
            .await?;
        self.revision = Some(stat.mzxid);
        Ok(())
    }

    /// Makes the server catch up with the leader if the setting `sync` is on. The next read then sees all earlier writes.
    pub(crate) async fn catch_up(&mut self) -> Result<(), CallError> {
        match self.sync {
            true => self.must_catch_up().await,
            false => Ok(()),
        }
    }

    /// Makes the server catch up with the leader.
    pub(crate) async fn must_catch_up(&mut self) -> Result<(), CallError> {
        let space = self.space.clone();
        self.session()?.sync(&space).await.map_err(of_read)
    }

    /// Reads a znode from this server's copy, which may be stale. Returns `None` if the znode does not exist.
    pub(crate) async fn get(&mut self, path: &str) -> Result<Option<(String, Stat)>, CallError> {
        let found = self.session()?.get_data(path).await;
        match found {
            Ok((data, stat)) => {
                self.revision = Some(stat.mzxid);
                let data = String::from_utf8(data);
                let data = data.map_err(|e| corrupt(path, e.as_bytes()))?;
                Ok(Some((Padding::strip(&data).to_owned(), stat)))
            }
            Err(Error::NoNode) => Ok(None),
            Err(error) => Err(of_read(error)),
        }
    }

    /// Reads a znode that contains a number. The read uses this server's copy, which may be stale. Returns the number, and the
    /// version of the znode.
    pub(crate) async fn number(&mut self, path: &str) -> Result<Option<(i64, i32)>, CallError> {
        let Some((data, stat)) = self.get(path).await? else {
            return Ok(None);
        };
        Ok(Some((number(path, &data)?, stat.version)))
    }

    /// Returns the sorted names of a znode's children from this server's copy, which may be stale.
    pub(crate) async fn children(&mut self, path: &str) -> Result<Vec<String>, CallError> {
        let found = self.session()?.get_children(path).await;
        match found {
            Ok((mut names, stat)) => {
                self.revision = Some(stat.pzxid);
                names.sort_unstable();
                Ok(names)
            }
            Err(Error::NoNode) => Ok(Vec::new()),
            Err(error) => Err(of_read(error)),
        }
    }
}

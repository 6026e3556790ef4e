//! The lock workload on ZooKeeper. Each client that wants a lock creates a znode. The server gives the znode a sequence
//! number, and deletes the znode when the client's session ends. The client whose znode has the lowest number holds the lock.
//! The fencing token is the ID (`zxid`) of the change that created the holder's znode.
//!
//! The ZooKeeper client library sends heartbeats, so an idle client keeps its locks. A client that loses its connection loses its
//! locks after [`SESSION`](crate::connection::SESSION), and is not notified.
//!
//! The resource that a lock protects is a separate znode with a list of tokens. The resource knows nothing about sessions. If a
//! client continues to write after its lock has passed to another client, only tokens can protect the resource: a write is refused
//! if the list already contains a larger token.

use kit::{CallError, Certainty, Key, Lock};
use zookeeper_client::{CreateMode, Error};

use crate::{
    ZookeeperClient,
    errors::{corrupt, of_change},
};

impl Lock for ZookeeperClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_space().await
    }

    async fn acquire(&mut self, lock: &Key) -> Result<Option<i64>, CallError> {
        let owners = format!("{}/{lock}/owners", self.space);
        if self.get(&owners).await?.is_none() {
            self.folder(&format!("{}/{lock}", self.space)).await?;
        }
        self.folder(&owners).await?;
        if !self.children(&owners).await?.is_empty() {
            return Ok(None);
        }
        let prefix = format!("{owners}/o-");
        let made = self.make(&prefix, "", CreateMode::EphemeralSequential);
        let (stat, number) = made.await.map_err(of_change)?;
        // From here on, the znode exists. If a later step fails, the znode is deleted when the session ends.
        let own = format!("{prefix}{number}");
        let first = self.children(&owners).await.map_err(unknown)?;
        if first.first().is_some_and(|first| own.ends_with(first)) {
            self.locks.insert(lock.clone(), own);
            self.revision = Some(stat.czxid);
            return Ok(Some(stat.czxid));
        }
        // The znode of another client has a lower number, so the other client holds the lock.
        match self.session().map_err(unknown)?.delete(&own, None).await {
            Ok(()) | Err(Error::NoNode) => Ok(None),
            Err(error) => Err(unknown(of_change(error))),
        }
    }

    async fn release(&mut self, lock: &Key) -> Result<bool, CallError> {
        let Some(own) = self.locks.remove(lock) else {
            return Ok(false);
        };
        // If the session is not connected, schism abandons it, and the server later removes the client's locks. So the release
        // may take effect despite the error.
        match self.session().map_err(unknown)?.delete(&own, None).await {
            Ok(()) => Ok(true),
            Err(Error::NoNode) => Ok(false),
            Err(error) => Err(of_change(error)),
        }
    }

    /// Adds the token to the list of written tokens. If the client's server lags behind, the client reads an old version of
    /// the znode. The write is conditional on that version, so ZooKeeper refuses the write.
    async fn write(&mut self, lock: &Key, token: i64, fenced: bool) -> Result<bool, CallError> {
        let path = format!("{}/{lock}/tokens", self.space);
        let found = self.written(&path).await?;
        let (mut tokens, version) = found.map_or((Vec::new(), None), |(t, v)| (t, Some(v)));
        if fenced && tokens.iter().any(|other| *other > token) {
            return Ok(false);
        }
        tokens.push(token);
        let text = serde_json::to_string(&tokens).expect("a list of numbers always serializes");
        let written = match version {
            Some(version) => self.set(&path, &text, Some(version)).await,
            None => {
                let made = self.make(&path, &text, CreateMode::Persistent).await;
                made.map(drop)
            }
        };
        written.map(|()| true).map_err(of_change)
    }

    async fn tokens(&mut self, lock: &Key) -> Result<Vec<i64>, CallError> {
        let path = format!("{}/{lock}/tokens", self.space);
        // The resource is the evidence by which the lock is judged, so it must be current whatever the setting `sync` is.
        self.must_catch_up().await?;
        let found = self.written(&path).await?;
        Ok(found.map_or(Vec::new(), |(tokens, _)| tokens))
    }
}

/// Changes an error to say that the call may have taken effect.
fn unknown(error: CallError) -> CallError {
    CallError {
        certainty: Certainty::MayHaveHappened,
        ..error
    }
}

impl ZookeeperClient {
    /// Reads the tokens of a resource and the version of its znode from this server's copy, which may be stale.
    async fn written(&mut self, path: &str) -> Result<Option<(Vec<i64>, i32)>, CallError> {
        let Some((data, stat)) = self.get(path).await? else {
            return Ok(None);
        };
        let tokens = serde_json::from_str(&data).map_err(|_| corrupt(path, &data))?;
        Ok(Some((tokens, stat.version)))
    }
}

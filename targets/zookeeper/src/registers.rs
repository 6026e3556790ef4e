//! The register workload on ZooKeeper, with one znode for each register. The znode stores the register's value as a decimal number.

use kit::{CallError, Key, Registers};
use zookeeper_client::{CreateMode, Error};

use crate::{ZookeeperClient, errors::of_change};

impl Registers for ZookeeperClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_space().await
    }

    async fn read(&mut self, key: &Key) -> Result<Option<i64>, CallError> {
        let path = format!("{}/{key}", self.space);
        self.catch_up().await?;
        Ok(self.number(&path).await?.map(|(value, _)| value))
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        let (path, value) = (format!("{}/{key}", self.space), value.to_string());
        self.session()?;
        let mut written = self.set(&path, &value, None).await;
        if written == Err(Error::NoNode) {
            let made = self.make(&path, &value, CreateMode::Persistent).await;
            written = match made {
                // Another client has just created the znode.
                Err(Error::NodeExists) => self.set(&path, &value, None).await,
                made => made.map(drop),
            };
        }
        written.map_err(of_change)
    }

    /// Writes `to` if the value is `from`. The client first reads the znode, and may get an old version if its server lags
    /// behind the leader. The write is conditional on the version that was read. So after a stale read, it fails and changes nothing.
    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, CallError> {
        let path = format!("{}/{key}", self.space);
        let version = match self.number(&path).await? {
            Some((value, version)) if value == from => version,
            _ => return Ok(Some(false)),
        };
        match self.set(&path, &to.to_string(), Some(version)).await {
            Ok(()) => Ok(Some(true)),
            Err(Error::BadVersion) => Ok(Some(false)),
            Err(error) => Err(of_change(error)),
        }
    }
}

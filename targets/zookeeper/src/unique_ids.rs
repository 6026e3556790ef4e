//! The workload for unique ids on ZooKeeper. Each id is the number that the server gives to a new znode.

use kit::{CallError, Key, UniqueIds};
use zookeeper_client::CreateMode;

use crate::{ZookeeperClient, errors::of_change};

impl UniqueIds for ZookeeperClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_space().await
    }

    async fn generate(&mut self) -> Result<Key, CallError> {
        let path = format!("{}/id-", self.space);
        self.session()?;
        let made = self.make(&path, "", CreateMode::PersistentSequential).await;
        let (_, number) = made.map_err(of_change)?;
        Ok(Key::Int(number.into_i64()))
    }
}

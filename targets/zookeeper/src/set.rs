//! The set workload on ZooKeeper. Each set is a znode, with one child znode per element.

use kit::{CallError, Key, Set};
use zookeeper_client::CreateMode;

use crate::{
    ZookeeperClient,
    errors::{number, of_change},
};

impl Set for ZookeeperClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_space().await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let set = format!("{}/{set}", self.space);
        self.folder(&set).await?;
        let path = format!("{set}/{element}");
        let added = self.make(&path, "", CreateMode::Persistent).await;
        added.map(drop).map_err(of_change)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let set = format!("{}/{set}", self.space);
        self.catch_up().await?;
        let names = self.children(&set).await?;
        names.iter().map(|name| number(&set, name)).collect()
    }
}

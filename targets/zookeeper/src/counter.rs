//! The counter workload on ZooKeeper, with one znode for each counter. A client adds an amount by reading the znode's number and
//! writing back the sum. The write is conditional: it succeeds only if no other client has changed the znode since the read.

use kit::{CallError, Counter, Key};
use zookeeper_client::{CreateMode, Error};

use crate::{ZookeeperClient, errors::of_change};

impl Counter for ZookeeperClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_space().await
    }

    /// Adds an amount, and tries again until the write is accepted. The server refuses the write if another client changed the
    /// znode first. By then the server has applied that change, so the next read returns the newer number.
    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, CallError> {
        let path = format!("{}/{counter}", self.space);
        loop {
            let found = self.number(&path).await?;
            let sum = found.map_or(0, |(sum, _)| sum) + amount;
            let text = sum.to_string();
            let added = match found {
                Some((_, version)) => self.set(&path, &text, Some(version)).await,
                None => {
                    let made = self.make(&path, &text, CreateMode::Persistent).await;
                    made.map(drop)
                }
            };
            match added {
                Ok(()) => return Ok(Some(sum)),
                Err(Error::BadVersion | Error::NodeExists) => {}
                Err(error) => return Err(of_change(error)),
            }
        }
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, CallError> {
        let path = format!("{}/{counter}", self.space);
        self.catch_up().await?;
        Ok(self.number(&path).await?.map_or(0, |(sum, _)| sum))
    }
}

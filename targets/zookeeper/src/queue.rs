//! The queue workload on ZooKeeper, with one znode for each message. The server gives these znodes sequence numbers. A client
//! dequeues a message by deleting the message's znode. If several clients try to delete the same znode, only one succeeds.

use kit::{CORRUPT_VALUE, CallError, Key, Queue};
use zookeeper_client::{CreateMode, Error};

use crate::{ZookeeperClient, errors::of_change};

impl Queue for ZookeeperClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_space().await
    }

    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let queue = format!("{}/{queue}", self.space);
        self.folder(&queue).await?;
        let (path, message) = (format!("{queue}/m-"), message.to_string());
        let made = self.make(&path, &message, CreateMode::PersistentSequential);
        made.await.map(drop).map_err(of_change)
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let queue = format!("{}/{queue}", self.space);
        loop {
            let mut waiting = self.children(&queue).await?;
            if waiting.is_empty() {
                // This server may lag behind the leader, so the queue may look empty although it is not.
                self.must_catch_up().await?;
                waiting = self.children(&queue).await?;
            }
            if waiting.is_empty() {
                return Ok(None);
            }
            for name in waiting {
                let path = format!("{queue}/{name}");
                let message = match self.number(&path).await {
                    Ok(Some((message, _))) => message,
                    Ok(None) => continue,
                    Err(error) if error.class == CORRUPT_VALUE => {
                        // Remove the message if possible, because it blocks all later ones.
                        if let Ok(session) = self.session() {
                            let _ = session.delete(&path, None).await;
                        }
                        return Err(error);
                    }
                    Err(error) => return Err(error),
                };
                match self.session()?.delete(&path, None).await {
                    Ok(()) => return Ok(Some(message)),
                    // Another client has already taken this message.
                    Err(Error::NoNode) => {}
                    Err(error) => return Err(of_change(error)),
                }
            }
        }
    }
}

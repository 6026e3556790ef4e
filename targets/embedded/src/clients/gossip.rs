//! The client for broadcasts and elections, the two workloads that the embedded store serves in gossip mode. A broadcast is a
//! [`Set`](kit::Set) whose elements eventually reach every node.

use history::ops::ElectionReturn;
use kit::{Broadcast, Election};

use crate::{Client, ClientError};

impl Broadcast for Client {}

impl Election for Client {
    async fn leader(&mut self) -> Result<ElectionReturn, ClientError> {
        Self::leader(self).await
    }
}

//! The workload for unique ids on HDFS. A client creates a file whose name is the next free number, and returns that number.

use kit::{CallError, Key, UniqueIds};

use crate::{HdfsClient, client::path};

impl UniqueIds for HdfsClient {
    async fn generate(&mut self) -> Result<Key, CallError> {
        let number = self.append(&path("ids"), String::new()).await;
        number.map(Key::Int)
    }
}

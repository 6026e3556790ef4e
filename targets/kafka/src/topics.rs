//! Creates the Kafka topics of a run: one per log, one per queue, one per group of sets, and one for ids. Each topic has a single
//! partition, so its messages are in order.

use std::collections::BTreeSet;

use kit::CallError;
use krafka::{
    Kafka as Connection, KrafkaError,
    admin::{CreateTopicsOptions, DescribeClusterOptions, NewTopic},
    error::ErrorCode,
};
use tokio::sync::Mutex;

use crate::{
    Options,
    errors::{of_read, unsent},
};

/// The names of the topics that `ensure` has created, or found to exist already. All clients of a run share this list.
#[derive(Debug, Default)]
pub(crate) struct Made {
    names: Mutex<BTreeSet<String>>,
    /// The lock that a client holds while it creates a topic. Clients of existing topics do not wait for it.
    creating: Mutex<()>,
}

impl Made {
    /// Creates a topic, unless a client of the run already did. `servers` is the number of servers, if it is known.
    pub(crate) async fn ensure(
        &self,
        connection: &Connection,
        topic: &str,
        options: &Options,
        servers: Option<usize>,
    ) -> Result<(), CallError> {
        let exists = async || self.names.lock().await.contains(topic);
        if exists().await {
            return Ok(());
        }
        // Other clients that need the topic wait here until it exists.
        let _creating = self.creating.lock().await;
        if exists().await {
            return Ok(());
        }
        let admin = connection.admin();
        let servers = match servers {
            Some(servers) => servers,
            None => {
                let all = admin.describe_cluster(DescribeClusterOptions::default());
                all.await.map_err(|e| of_read(&e))?.brokers.len()
            }
        };
        let (replicas, in_sync) = options.replicas_on(servers);
        let new = NewTopic::new(topic, 1, replicas as i16).map_err(|e| unsent(&e))?;
        let new = new.with_config("min.insync.replicas", in_sync.to_string());
        let created = admin.create_topics([new], CreateTopicsOptions::default());
        let created = created.await.map_err(|e| unsent(&e))?.remove(topic);
        match created {
            None | Some(Ok(())) => {}
            Some(Err(KrafkaError::Broker {
                code: ErrorCode::TopicAlreadyExists,
                ..
            })) => {}
            Some(Err(error)) => return Err(unsent(&error)),
        }
        self.names.lock().await.insert(topic.to_owned());
        Ok(())
    }
}

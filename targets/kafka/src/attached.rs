//! Support for testing Kafka servers that schism did not start. All topics and consumer groups that a run creates have names with
//! the same prefix. These topics and groups are removed at the end of the run.

use std::{collections::HashMap, sync::Arc, time::Duration};

use kit::{ConnectError, ExternalServers, Node};
use krafka::{
    KrafkaError,
    admin::{
        AdminClient, ConfigOp, DeleteConsumerGroupsOptions, DeleteTopicsOptions, ListTopicsOptions,
    },
    error::ErrorCode,
};

use crate::{connection::Access, errors::of_connection, features, queue};

/// The pause between attempts to remove a consumer group. The first attempt may fail because the last members are still leaving.
const PAUSE: Duration = Duration::from_millis(500);

/// A handle to Kafka servers that schism did not start.
pub(crate) struct RunningServers {
    pub(crate) access: Arc<Access>,
    /// The prefix of the run's topic and group names. The group that consumes queues has just this prefix as its name.
    pub(crate) space: String,
}

impl ExternalServers for RunningServers {
    const NAME: &'static str = "kafka";

    /// Returns the version of the metadata that the servers share, because servers do not report their own version.
    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let connection = self.access.open(node).await?;
        let version = features::version(&connection, "metadata.version").await;
        Ok(match version.map_err(of_connection)? {
            0 => String::new(),
            version => format!("metadata.version {version}"),
        })
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let admin = self.access.open(node).await?.admin();
        let all = admin.list_topics(ListTopicsOptions::default()).await;
        let ours = format!("{}-", self.space);
        let mut topics = all.map_err(|e| kit::causes(&e))?;
        topics.retain(|topic| topic.starts_with(&ours));
        let any = |of: &str| {
            topics
                .iter()
                .any(|topic| topic.starts_with(&format!("{ours}{of}-")))
        };
        // Remove the groups before the topics. If the removal is interrupted, the next attempt sees from the remaining topics
        // that there may still be a group to remove.
        if any("queue") {
            let unset = queue::configure(&admin, &self.space, |name, _| ConfigOp::delete(name));
            unset.await.map_err(|e| kit::causes(&e))?;
            remove_group(&admin, &self.space).await?;
        }
        if any("log") {
            remove_group(&admin, &format!("{ours}log")).await?;
        }
        let deleted = admin.delete_topics(&topics, DeleteTopicsOptions::default());
        all_went_well(deleted.await)
    }

    fn leftovers(&self) -> String {
        format!(
            "each topic that begins with {0}-, and the groups {0} and {0}-log,",
            self.space
        )
    }
}

/// Removes a consumer group. If the group still has members, retries until they have left.
async fn remove_group(admin: &AdminClient, group: &str) -> Result<(), String> {
    loop {
        let options = DeleteConsumerGroupsOptions::default();
        let deleted = admin.delete_consumer_groups([group], options).await;
        let deleted = deleted.map_err(|e| kit::causes(&e))?.remove(group);
        match deleted {
            None
            | Some(Ok(()))
            | Some(Err(KrafkaError::Broker {
                code: ErrorCode::GroupIdNotFound,
                ..
            })) => return Ok(()),
            Some(Err(error)) if is_early(&error) => tokio::time::sleep(PAUSE).await,
            Some(Err(error)) => return Err(kit::causes(&error)),
        }
    }
}

/// Returns whether a failed removal of a group is worth retrying: the last members are still leaving, or the coordinator is busy.
fn is_early(error: &KrafkaError) -> bool {
    let occupied = matches!(
        error,
        KrafkaError::Broker {
            code: ErrorCode::NonEmptyGroup,
            ..
        }
    );
    occupied || error.is_retriable()
}

/// Returns the first error of several requests.
fn all_went_well<K>(
    results: Result<HashMap<K, Result<(), KrafkaError>>, KrafkaError>,
) -> Result<(), String> {
    let mut results = results.map_err(|e| kit::causes(&e))?.into_values();
    results.try_for_each(|result| result.map_err(|e| kit::causes(&e)))
}

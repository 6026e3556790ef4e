//! Checks whether a Kafka cluster is healthy, and finds the leaders of its partitions. The information comes from the metadata that
//! the servers report. Each server has its own view of the cluster.

use krafka::{BrokerInfo, Kafka as Connection, TopicInfo};

use crate::administration::SCRATCH;

/// The state of the cluster, as one server reports it.
pub(crate) struct View {
    /// The servers that take part in the cluster.
    servers: Vec<BrokerInfo>,
    topics: Vec<TopicInfo>,
}

impl View {
    /// Returns the state that a server reports. The connection must be new, because an old one may return stale metadata.
    pub(crate) async fn of(connection: &Connection) -> Result<Self, String> {
        let consumer = connection.consumer_without_group().metrics_push(false);
        let told = async { consumer.build().await?.fetch_metadata(None).await };
        let told = told.await.map_err(|e| kit::causes(&e))?;
        Ok(Self {
            servers: told.brokers,
            topics: told.topics,
        })
    }

    /// Checks a cluster whose servers have the IDs 1 to `servers`. If a server is missing, a partition has no leader, or a
    /// replica is out of sync, returns the ID of the server at fault, and what is wrong.
    pub(crate) fn check(&self, servers: usize) -> Result<(), (i32, String)> {
        let is_missing = |id: &i32| self.servers.iter().all(|server| server.id() != *id);
        if let Some(missing) = (1..).take(servers).find(is_missing) {
            return Err((missing, "it is not in the cluster".to_owned()));
        }
        for topic in &self.topics {
            for partition in topic.partitions_iter() {
                check_partition(
                    &topic.name,
                    partition.leader,
                    &partition.replicas,
                    &partition.isr,
                )?;
            }
        }
        Ok(())
    }

    /// Returns the topics that clients use. Leaves out Kafka's internal topics, and those of chores.
    fn used(&self) -> impl Iterator<Item = &TopicInfo> {
        let all = self.topics.iter();
        all.filter(|topic| !topic.is_internal && !topic.name.starts_with(SCRATCH))
    }

    /// Returns the names of the topics that clients use.
    pub(crate) fn topics(&self) -> impl Iterator<Item = &str> {
        self.used().map(|topic| &topic.name[..])
    }

    /// Returns the ID of the leader of each partition that clients use.
    pub(crate) fn leaders(&self) -> Vec<i32> {
        let partitions = self.used().flat_map(TopicInfo::partitions_iter);
        partitions.map(|partition| partition.leader).collect()
    }
}

/// Checks that a partition has a leader, and that all its replicas are in sync.
fn check_partition(
    topic: &str,
    leader: i32,
    replicas: &[i32],
    in_sync: &[i32],
) -> Result<(), (i32, String)> {
    if leader < 0 {
        // Only a replica that is in sync can become the leader.
        let candidate = in_sync.iter().chain(replicas).next().unwrap_or(&leader);
        return Err((
            *candidate,
            format!("it has a replica of {topic}, which has no leader"),
        ));
    }
    match replicas.iter().find(|replica| !in_sync.contains(replica)) {
        Some(behind) => Err((*behind, format!("its replica of {topic} is not in sync"))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_whose_replica_lags_is_at_fault() {
        let at_fault = |leader, in_sync| {
            check_partition("t", leader, &[2, 3, 1], in_sync).map_err(|(id, _)| id)
        };
        assert_eq!(at_fault(2, &[1, 2, 3]), Ok(()));
        assert_eq!(at_fault(2, &[1, 2]), Err(3));
        assert_eq!(at_fault(-1, &[1]), Err(1));
    }
}

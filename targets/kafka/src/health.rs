//! Checks whether a Kafka cluster is healthy, and finds the leaders of its partitions. The information comes from the metadata that
//! the servers report. Each server has its own view of the cluster.

use krafka::{BrokerInfo, Kafka as Connection, TopicInfo};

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

    /// Checks the cluster. Returns an error if a server is missing, a partition has no leader, or a replica is out of sync.
    pub(crate) fn check(&self, servers: usize) -> Result<(), String> {
        let there = self.servers.len();
        if there < servers {
            return Err(format!("{there} of {servers} servers are in the cluster"));
        }
        for topic in &self.topics {
            for partition in topic.partitions_iter() {
                if partition.leader < 0 {
                    return Err(format!("{} has no leader", topic.name));
                }
                let (in_sync, all) = (partition.isr.len(), partition.replicas.len());
                if in_sync < all {
                    let name = &topic.name;
                    return Err(format!("{in_sync} of {all} replicas of {name} are in sync"));
                }
            }
        }
        Ok(())
    }

    /// Returns the ID of the leader of each partition. Leaves out Kafka's internal topics, which clients do not use.
    pub(crate) fn leaders(&self) -> Vec<i32> {
        let used = self.topics.iter().filter(|topic| !topic.is_internal);
        let partitions = used.flat_map(TopicInfo::partitions_iter);
        partitions.map(|partition| partition.leader).collect()
    }
}

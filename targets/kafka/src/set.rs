//! The set workload on Kafka, with one topic for each set. Every read fetches the whole topic from its leader, so that it
//! notices the loss of elements that an earlier read returned.

use kit::{CallError, Key, Set};

use crate::{KafkaClient, errors::of_read, log::number};

impl Set for KafkaClient {
    async fn create(&mut self) -> Result<(), CallError> {
        // Create a topic now, so that a missing permission is detected before the workload begins.
        self.ensure(&self.set_topic(&Key::Int(0))).await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let topic = self.set_topic(set);
        self.publish(&topic, element.to_string()).await.map(drop)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let topic = self.set_topic(set);
        self.ensure(&topic).await?;
        let records = self.reader.whole(&self.connection, &topic).await;
        records
            .map_err(|e| of_read(&e))?
            .iter()
            .map(number)
            .collect()
    }
}

impl KafkaClient {
    /// Returns the name of the topic that stores a set.
    fn set_topic(&self, set: &Key) -> String {
        self.topic(format_args!("set-{set}"))
    }
}

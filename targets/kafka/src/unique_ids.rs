//! The workload for unique ids on Kafka. Each id is the offset of a new message in one topic.

use kit::{CallError, Certainty, Key, UniqueIds};

use crate::{KafkaClient, errors::NO_OFFSET};

impl UniqueIds for KafkaClient {
    async fn generate(&mut self) -> Result<Key, CallError> {
        let topic = self.topic("ids");
        let offset = self.publish(&topic, String::new()).await?;
        // The broker reports no offset if it already had the message from an earlier attempt.
        let untold = || CallError {
            certainty: Certainty::MayHaveHappened,
            class: NO_OFFSET.name,
            text: "the message was written, but the broker did not report its offset".to_owned(),
        };
        offset.map(Key::Int).ok_or_else(untold)
    }
}

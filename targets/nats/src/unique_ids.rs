//! The workload for unique ids on NATS. Each id is the sequence number of a new message in a stream.

use kit::{CallError, Key, UniqueIds};

use crate::{NatsClient, errors::Ended, jetstream::Store};

impl UniqueIds for NatsClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_stream().await
    }

    async fn generate(&mut self) -> Result<Key, CallError> {
        let subject = self.stream.subject("id");
        let sequence = self.publish(subject, Store::Always, String::new()).await;
        sequence.map(Key::Int).map_err(Ended::of_change)
    }
}

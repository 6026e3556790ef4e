//! The register workload on NATS. Each register is a key in a single key-value bucket. NATS stores the bucket in a stream, which
//! is a replicated log of messages. The leader of this stream answers reads without asking the other servers.

use kit::{CallError, Key, Registers};

use crate::{
    NatsClient,
    client::read,
    errors::{Ended, WRONG_REVISION, Why::Code},
    jetstream::Store,
};

impl Registers for NatsClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make_stream().await
    }

    async fn read(&mut self, key: &Key) -> Result<Option<i64>, CallError> {
        Ok(self.entry(key).await?.map(|(value, _)| value))
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        let subject = self.stream.subject(key);
        let put = self
            .publish(subject, Store::Always, value.to_string())
            .await;
        put.map(drop).map_err(Ended::of_change)
    }

    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, CallError> {
        let after = match self.entry(key).await? {
            Some((value, sequence)) if value == from => sequence,
            _ => return Ok(Some(false)),
        };
        let subject = self.stream.subject(key);
        match self
            .publish(subject, Store::After(after), to.to_string())
            .await
        {
            Ok(_) => Ok(Some(true)),
            Err(ended) if ended.why == Code(WRONG_REVISION) => Ok(Some(false)),
            Err(ended) => Err(ended.of_change()),
        }
    }
}

impl NatsClient {
    /// Returns the value of a register, and the sequence number of the message that holds it.
    async fn entry(&mut self, key: &Key) -> Result<Option<(i64, i64)>, CallError> {
        let link = self.link().await?;
        let (stream, subject) = (self.stream.name.clone(), self.stream.subject(key));
        let entry = read(link.last(&stream, &subject)).await?;
        self.revision = entry.as_ref().map(|entry| entry.sequence);
        entry
            .map(|entry| Ok((entry.value(&subject)?, entry.sequence)))
            .transpose()
    }
}

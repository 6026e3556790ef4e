//! Reads Kafka topics that a client assigns to itself. The client remembers its own position, so it needs no consumer group.

use std::{collections::BTreeMap, time::Duration};

use krafka::{
    ConsumerRecord, Kafka as Connection, KrafkaError,
    consumer::{AutoOffsetReset, Consumer, IsolationLevel},
};
use tokio::time::{Instant, timeout, timeout_at};

/// The time for which a poll waits for the first message.
pub(crate) const WAIT: Duration = Duration::from_millis(100);
/// The time limit for a poll. A poll may have to connect to other servers first.
pub(crate) const POLLED: Duration = Duration::from_secs(3);

/// A client's consumer, with the client's position in each topic.
pub(crate) struct Reader {
    isolation: IsolationLevel,
    consumer: Option<Consumer>,
    /// The topics that the client reads.
    topics: Vec<String>,
    /// The offset of the next message, for each topic that the client ever read.
    next: BTreeMap<String, i64>,
}

impl Reader {
    /// Creates a reader that reads no topics yet.
    pub(crate) fn new(isolation: IsolationLevel) -> Self {
        Self {
            isolation,
            consumer: None,
            topics: Vec::new(),
            next: BTreeMap::new(),
        }
    }

    /// Starts to read these topics. If `from_start` is set, each topic is read from its beginning. Otherwise, the client continues
    /// where it stopped reading that topic.
    pub(crate) fn assign(&mut self, topics: Vec<String>, from_start: bool) {
        if from_start {
            self.next.retain(|topic, _| !topics.contains(topic));
        }
        self.topics = topics;
        // Drop the old consumer. It may still receive messages that it requested earlier, and the next poll must not return these.
        self.consumer = None;
    }

    /// Returns the offset of the next message of a topic.
    fn next(&self, topic: &str) -> i64 {
        self.next.get(topic).copied().unwrap_or(0)
    }

    /// Rewinds a topic to an earlier offset.
    pub(crate) fn go_back(&mut self, topic: &str, offset: i64) {
        self.next.insert(topic.to_owned(), offset);
        self.consumer = None;
    }

    /// Returns the next messages. The messages of each topic are in order. The list is empty if there are none yet.
    pub(crate) async fn poll(
        &mut self,
        connection: &Connection,
    ) -> Result<Vec<ConsumerRecord>, KrafkaError> {
        let poll = async { self.consumer(connection).await?.poll(WAIT).await };
        let polled = timeout(POLLED, poll).await;
        let polled = polled.unwrap_or_else(|_| Err(KrafkaError::timeout("poll")));
        // Drop a consumer that failed. The next consumer continues at the same position.
        let records = polled.inspect_err(|_| self.consumer = None)?;
        for record in &records {
            self.next
                .insert(record.topic.to_string(), record.offset + 1);
        }
        Ok(records)
    }

    /// Returns all messages that a topic has now. This is only for clients that are not assigned to any topic.
    pub(crate) async fn whole(
        &mut self,
        connection: &Connection,
        topic: &str,
    ) -> Result<Vec<ConsumerRecord>, KrafkaError> {
        let records = async { read_whole(self.consumer(connection).await?, topic).await }.await;
        records.inspect_err(|_| self.consumer = None)
    }

    /// Returns the end of a topic: the offset after the last message that all in-sync replicas have.
    pub(crate) async fn end(
        &mut self,
        connection: &Connection,
        topic: &str,
    ) -> Result<i64, KrafkaError> {
        let (_, end) = self
            .consumer(connection)
            .await?
            .fetch_watermarks(topic, 0)
            .await?;
        Ok(end)
    }

    async fn consumer(&mut self, connection: &Connection) -> Result<&Consumer, KrafkaError> {
        let consumer = match self.consumer.take() {
            Some(consumer) => consumer,
            None => {
                let builder = connection
                    .consumer_without_group()
                    .auto_offset_reset(AutoOffsetReset::Earliest)
                    .isolation_level(self.isolation)
                    .fetch_max_wait(WAIT)
                    .metrics_push(false);
                let consumer = builder.build().await?;
                for topic in &self.topics {
                    consumer.assign(topic, vec![0]).await?;
                    consumer.seek(topic, 0, self.next(topic)).await?;
                }
                consumer
            }
        };
        Ok(self.consumer.insert(consumer))
    }
}

/// Reads a topic from its first message to its present end. Fails if no message arrives for too long.
async fn read_whole(consumer: &Consumer, topic: &str) -> Result<Vec<ConsumerRecord>, KrafkaError> {
    let (mut next, end) = consumer.fetch_watermarks(topic, 0).await?;
    consumer.unsubscribe().await?;
    consumer.assign(topic, vec![0]).await?;
    consumer.seek(topic, 0, next).await?;
    let mut records = Vec::new();
    let mut deadline = Instant::now() + POLLED;
    while next < end {
        let polled = timeout_at(deadline, consumer.poll(WAIT)).await;
        for record in polled.map_err(|_| KrafkaError::timeout("poll"))?? {
            // The driver goes back by itself if the log was truncated. The messages would then be a mix of two logs.
            if record.offset < next {
                return Err(KrafkaError::illegal_state(
                    "the log was truncated during the read",
                ));
            }
            next = record.offset + 1;
            deadline = Instant::now() + POLLED;
            records.push(record);
        }
    }
    Ok(records)
}

//! The workloads `queue` and `consumers` on Kafka, with one topic for each queue. All clients belong to one share group, and divide the messages
//! among themselves. The server gives each message to one client at a time, and delivers it again if that client does not
//! acknowledge it.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use kit::{CallError, Consumer, Key, Queue};
use krafka::{
    ConsumerRecord, Kafka as Connection, KrafkaError,
    admin::{
        AdminClient, ConfigOp, ConfigResource, DescribeShareGroupOffsetsOptions,
        IncrementalAlterConfigsOptions,
    },
    consumer::TopicPartition,
    error::ErrorCode,
    share_consumer::{AcknowledgementMode, AcquireMode, ShareConsumer},
};

use crate::{
    KafkaClient,
    errors::{IN_FLIGHT, Why, because, of_acknowledgement, of_change, of_read, unsent},
    log::number,
};

/// How long a dequeue keeps trying if other clients have taken all remaining messages but have not acknowledged them yet.
const PATIENCE: Duration = Duration::from_secs(2);
/// The time limit for taking the test message before the workload begins. A cluster needs some time to create its first group.
const FIRST: Duration = Duration::from_secs(15);
/// A queue that no workload uses. Before the workload begins, a message is sent through this queue to test the group.
const UNUSED: Key = Key::Int(-1);
/// The time for which a poll waits for a message.
const WAIT: Duration = Duration::from_millis(200);
/// The time for which the server waits for a message before it answers a poll. The server must answer before the client's poll ends
/// (`WAIT`). Otherwise the server could reserve a late message for a client that has stopped waiting.
const HELD: Duration = Duration::from_millis(100);

/// The setting that makes the run's share group start at the earliest offset.
const START: (&str, &str) = ("share.auto.offset.reset", "earliest");
/// The setting that makes the group discard an unacknowledged message only after 10 deliveries, the highest limit that Kafka
/// allows by default. Groups have this setting since Kafka 4.3. Before that, the limit of the servers applies.
const DELIVERIES: (&str, &str) = ("share.delivery.count.limit", "10");

/// Changes the settings of the run's share group. `change` gets the name and the value of each setting.
pub(crate) async fn configure(
    admin: &AdminClient,
    group: &str,
    change: fn(&str, &str) -> ConfigOp,
) -> Result<(), KrafkaError> {
    let alter = async |(name, value): (&str, &str)| {
        let changes = [(ConfigResource::group(group), vec![change(name, value)])];
        let changed =
            admin.incremental_alter_configs(changes, IncrementalAlterConfigsOptions::default());
        changed.await?.into_values().collect::<Result<(), _>>()
    };
    alter(START).await?;
    match alter(DELIVERIES).await {
        Err(KrafkaError::Broker {
            code: ErrorCode::InvalidConfig,
            ..
        }) => Ok(()),
        changed => changed,
    }
}

/// The consumers of this client in the group, one for each queue, each with the messages of its last fetch.
#[derive(Default)]
pub(crate) struct Queues(BTreeMap<Key, (ShareConsumer, Vec<ConsumerRecord>)>);

impl Drop for Queues {
    /// Leaves the group. Otherwise the group would keep waiting for this client to acknowledge the messages that it has taken.
    fn drop(&mut self) {
        let consumers = std::mem::take(&mut self.0);
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            for (consumer, _) in consumers.into_values() {
                runtime.spawn(async move { consumer.close().await });
            }
        }
    }
}

impl Queue for KafkaClient {
    async fn create(&mut self) -> Result<(), CallError> {
        let admin = self.connection.admin();
        let set = configure(&admin, &self.clients.space, |name, value| {
            ConfigOp::set(name, value)
        });
        set.await.map_err(|e| unsent(&e))?;
        // A cluster needs some time to create its first group. So write a message, and try to take it until this succeeds.
        self.enqueue(&UNUSED, 0).await?;
        let began = Instant::now();
        let taken = loop {
            match self.dequeue(&UNUSED).await {
                Err(_) if began.elapsed() < FIRST => {}
                ended => break ended,
            }
        };
        for (consumer, _) in std::mem::take(&mut self.queues.0).into_values() {
            consumer.close().await.map_err(|e| of_read(&e))?;
        }
        taken.map(drop)
    }

    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let topic = self.topic(format_args!("queue-{queue}"));
        self.publish(&topic, message.to_string()).await.map(drop)
    }

    /// Takes a message. If anything fails before the acknowledgement is sent, the message stays in the queue. Returns `None`
    /// only if all messages of the queue were acknowledged. It is not enough that all were taken, because Kafka delivers an
    /// unacknowledged message again if the client that took it is gone.
    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let topic = self.topic(format_args!("queue-{queue}"));
        self.ensure(&topic).await?;
        let group = self.clients.space.to_string();
        let began = Instant::now();
        while began.elapsed() < PATIENCE {
            let taken = match self
                .queues
                .consumer(&self.connection, &group, (queue, &topic), 1)
                .await
            {
                Ok((consumer, _)) => take(consumer).await,
                Err(error) => Err(of_read(&error)),
            };
            if taken.is_err() {
                self.queues.0.remove(queue);
            }
            if let Some(message) = taken? {
                return Ok(Some(message));
            }
            if self.is_empty(group.clone(), &topic).await? {
                return Ok(None);
            }
        }
        let why = "the remaining messages were given to other clients, which have not acknowledged them yet";
        Err(CallError::unsent(IN_FLIGHT.name, why))
    }
}

impl Consumer for KafkaClient {
    /// The offset of the message.
    type Receipt = i64;

    /// A share consumer may poll only once it has settled all its messages, so it first gives back those that it still holds. It keeps
    /// the size of its first fetch.
    async fn fetch(&mut self, queue: &Key, most: u32) -> Result<Vec<(i64, i64)>, CallError> {
        let topic = self.topic(format_args!("queue-{queue}"));
        self.ensure(&topic).await?;
        let polled = async {
            let (consumer, held) = self
                .queues
                .consumer(&self.connection, &self.clients.space, (queue, &topic), most)
                .await?;
            held.drain(..)
                .try_for_each(|record| consumer.release(&record))?;
            // A commit has one result for all that is pending, so a refused release must not be left for the next acknowledgement.
            for released in consumer.commit().await?.into_values() {
                if !matches!(released, Err(KrafkaError::Broker { .. })) {
                    released?;
                }
            }
            *held = consumer.poll(WAIT).await?;
            Ok(held
                .iter()
                .map(|record| Ok((number(record)?, record.offset)))
                .collect())
        };
        let polled: Result<_, KrafkaError> = polled.await;
        polled
            .inspect_err(|_| drop(self.queues.0.remove(queue)))
            .map_err(|e| of_read(&e))?
    }

    async fn settle(&mut self, queue: &Key, offset: i64, is_done: bool) -> Result<(), CallError> {
        let held = self.queues.0.get_mut(queue).and_then(|(consumer, held)| {
            let at = held.iter().position(|record| record.offset == offset)?;
            Some((&*consumer, held.remove(at)))
        });
        let (consumer, record) = held.ok_or_else(|| {
            CallError::unsent(
                kit::NOT_HELD.name,
                "a later fetch has given the message back",
            )
        })?;
        settle(consumer, &record, is_done).await
    }

    async fn reconnect(&mut self) -> Result<(), String> {
        self.queues = Queues::default();
        Ok(())
    }
}

impl KafkaClient {
    /// Returns whether all messages of a queue were acknowledged.
    async fn is_empty(&mut self, group: String, topic: &str) -> Result<bool, CallError> {
        let queue = TopicPartition::new(topic, 0);
        let options = DescribeShareGroupOffsetsOptions::default().partitions(vec![queue.clone()]);
        let admin = self.connection.admin();
        let described = admin.describe_share_group_offsets(group, options).await;
        let offset = described.map_err(|e| of_read(&e))?.remove(&queue);
        let offset = offset.transpose().map_err(|e| of_read(&e))?;
        if let Some(left) = offset.as_ref().and_then(|offset| offset.lag) {
            return Ok(left == 0);
        }
        // The group has not read this queue yet, or this version of Kafka does not report how many messages are left.
        let begins = offset.map_or(0, |offset| offset.start_offset.max(0));
        let end = self.reader.end(&self.connection, topic).await;
        Ok(begins >= end.map_err(|e| of_read(&e))?)
    }
}

impl Queues {
    async fn consumer(
        &mut self,
        connection: &Connection,
        group: &str,
        (queue, topic): (&Key, &str),
        batch: u32,
    ) -> Result<&mut (ShareConsumer, Vec<ConsumerRecord>), KrafkaError> {
        if !self.0.contains_key(queue) {
            let builder = connection
                .share_consumer(group)
                .acknowledgement_mode(AcknowledgementMode::Explicit)
                .acquire_mode(AcquireMode::RecordLimit)
                .max_poll_records(batch as _)
                .fetch_max_wait(HELD)
                .metrics_push(false);
            let consumer = builder.build().await?;
            consumer.subscribe([topic]).await?;
            self.0.insert(queue.clone(), (consumer, Vec::new()));
        }
        Ok(self.0.get_mut(queue).expect("inserted above"))
    }
}

/// Takes a message if there is one for this client now, and acknowledges it.
async fn take(consumer: &ShareConsumer) -> Result<Option<i64>, CallError> {
    let polled = consumer.poll(WAIT).await.map_err(|e| of_read(&e))?;
    let Some(record) = polled.first() else {
        return Ok(None);
    };
    let message = number(record)?;
    settle(consumer, record, true).await.map(|()| Some(message))
}

/// Acknowledges a message or gives it back, and waits for the server's answer.
async fn settle(
    consumer: &ShareConsumer,
    record: &ConsumerRecord,
    is_done: bool,
) -> Result<(), CallError> {
    let began = Instant::now();
    if is_done {
        consumer.ack(record)
    } else {
        consumer.release(record)
    }
    .map_err(|e| unsent(&e))?;
    let committed = consumer.commit().await.map_err(|e| of_change(&e))?;
    let queue = TopicPartition::new(&*record.topic, record.partition);
    match committed.get(&queue) {
        Some(Ok(())) => Ok(()),
        Some(Err(error)) => Err(of_acknowledgement(error, began.elapsed())),
        None => Err(because(
            Why::Unacknowledged,
            "the broker did not report the result".to_owned(),
        )),
    }
}

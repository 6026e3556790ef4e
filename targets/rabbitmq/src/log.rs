//! The log workload on RabbitMQ, with one stream for each log. A stream keeps messages after they were read. A consumer learns
//! the offset of each message, but a producer does not.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{FutureExt as _, StreamExt as _, future::join_all};
use history::ops::Record;
use kit::{CallError, Certainty, Key, Log, NO_CONNECTION, Node, Session};
use lapin::{
    Consumer,
    message::Delivery,
    options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions},
    types::{AMQPValue, FieldTable},
};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    RabbitmqClient,
    client::{Clients, number},
    errors::{CONNECTION_LOST, NOT_BEGUN, NOT_SENT, of_question},
};

/// The `x-queue-type` of a log.
const KIND: &str = "stream";
/// The name of the consumer argument that sets the starting offset. The message header that holds a message's offset has the
/// same name.
const OFFSET: &str = "x-stream-offset";
/// The prefetch count: the maximum number of unacknowledged messages on their way to a consumer.
const AHEAD: u16 = 200;
/// The time for which a poll waits for the first message.
const WAIT: Duration = Duration::from_millis(100);
/// The pause between two checks for messages while a poll waits.
const PAUSE: Duration = Duration::from_millis(5);
/// The time within which a server must start to deliver a log.
const BEGINS: Duration = Duration::from_secs(2);

/// A client that remembers how far it has read each log. After an error, it reconnects by itself. If schism replaced it with a
/// new client instead, these positions would be lost.
pub(crate) struct Reader {
    clients: Clients,
    node: Node,
    client: Option<Arc<RabbitmqClient>>,
    assigned: Vec<Key>,
    /// The offset of the next message, for each log that the client ever read.
    next: BTreeMap<Key, i64>,
    consumers: Vec<(Key, Consumer)>,
    /// The logs and offsets of the corrupt messages that the client has already reported.
    corrupt: BTreeSet<(Key, Option<i64>)>,
}

impl Reader {
    /// Creates a reader and connects it.
    pub(crate) async fn open(clients: Clients, node: Node) -> Result<Self, String> {
        let client = clients.clone().open(node.clone()).await?;
        Ok(Self {
            clients,
            node,
            client: Some(Arc::new(client)),
            assigned: Vec::new(),
            next: BTreeMap::new(),
            consumers: Vec::new(),
            corrupt: BTreeSet::new(),
        })
    }

    fn name(&self, log: &Key) -> String {
        format!("{}.log.{log}", self.clients.space)
    }

    async fn client(&mut self) -> Result<Arc<RabbitmqClient>, CallError> {
        if let Some(client) = &self.client {
            return Ok(Arc::clone(client));
        }
        let opened = self.clients.clone().open(self.node.clone()).await;
        let client = Arc::new(opened.map_err(|why| CallError::unsent(NOT_SENT.name, why))?);
        self.client = Some(Arc::clone(&client));
        Ok(client)
    }

    /// Drops the connection after an error, because the server may have closed the channel.
    fn checked<T>(&mut self, result: Result<T, CallError>) -> Result<T, CallError> {
        result.map_err(|error| {
            self.client = None;
            self.consumers.clear();
            let class = match error.class {
                NO_CONNECTION => NOT_SENT.name,
                class => class,
            };
            CallError { class, ..error }
        })
    }

    /// Starts to read the assigned logs that are not being read yet. Reading continues after the last message that the client has
    /// read. Succeeds if at least one log is being read, because some logs may be unavailable for a while after a partition.
    async fn begin(&mut self) -> Result<(), CallError> {
        let client = self.client().await?;
        let is_read = |log: &Key| self.consumers.iter().any(|(read, _)| read == log);
        let missing: Vec<Key> = self
            .assigned
            .iter()
            .filter(|log| !is_read(log))
            .cloned()
            .collect();
        let begun = missing.into_iter().map(|log| {
            let (name, from) = (self.name(&log), self.next.get(&log).copied());
            let client = &client;
            async move {
                let consumer = timeout(BEGINS, client.consume(&name, from)).await;
                let late =
                    || CallError::unsent(NOT_BEGUN.name, format!("{name} is not available yet"));
                (log, consumer.unwrap_or_else(|_| Err(late())))
            }
        });
        let mut failed = None;
        for (log, consumer) in join_all(begun).await {
            match consumer {
                Ok(consumer) => self.consumers.push((log, consumer)),
                Err(error) => failed = Some(error),
            }
        }
        match failed {
            Some(error) if self.consumers.is_empty() => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns the messages that have arrived.
    async fn arrived(&mut self) -> Result<Vec<(Key, Vec<Record>)>, CallError> {
        let mut all = Vec::new();
        for (log, consumer) in &mut self.consumers {
            let mut records = Vec::new();
            while let Some(delivery) = consumer.next().now_or_never() {
                let ended =
                    || CallError::unsent(CONNECTION_LOST.name, "the server ended the subscription");
                let delivery = delivery.ok_or_else(ended)?.map_err(|e| of_question(&e))?;
                let offset = offset(&delivery);
                match number(consumer.queue().as_str(), &delivery.data) {
                    Ok(value) => records.push(Record { offset, value }),
                    // After this error, the client reads the same messages again. It then skips the corrupt one.
                    Err(error) if self.corrupt.insert((log.clone(), offset)) => return Err(error),
                    Err(_) => {}
                }
                let read = delivery.acker.ack(BasicAckOptions::default()).await;
                read.map_err(|e| of_question(&e))?;
            }
            if !records.is_empty() {
                all.push((log.clone(), records));
            }
        }
        Ok(all)
    }

    async fn read(&mut self) -> Result<Vec<(Key, Vec<Record>)>, CallError> {
        if self.consumers.len() < self.assigned.len() {
            self.begin().await?;
        }
        let until = Instant::now() + WAIT;
        loop {
            let all = self.arrived().await?;
            if !all.is_empty() || Instant::now() >= until {
                return Ok(all);
            }
            sleep(PAUSE).await;
        }
    }
}

impl RabbitmqClient {
    /// Starts to read a log, from this offset or from its start. Each log has its own channel, because one unanswered request
    /// blocks all later requests on the same channel.
    async fn consume(&self, name: &str, from: Option<i64>) -> Result<Consumer, CallError> {
        self.declare(name, KIND).await?;
        let channel = self.connection.create_channel().await;
        let channel = channel.map_err(|e| of_question(&e))?;
        let ahead = channel.basic_qos(AHEAD, BasicQosOptions::default());
        ahead.await.map_err(|e| of_question(&e))?;
        let from = match from {
            Some(offset) => AMQPValue::LongLongInt(offset),
            None => AMQPValue::LongString("first".into()),
        };
        let mut arguments = FieldTable::default();
        arguments.insert(OFFSET.into(), from);
        let options = BasicConsumeOptions::default();
        let consumer = channel.basic_consume(name.into(), "".into(), options, arguments);
        consumer.await.map_err(|e| of_question(&e))
    }
}

/// Returns the offset of a message.
fn offset(delivery: &Delivery) -> Option<i64> {
    let headers = delivery.properties.headers().as_ref();
    match headers?.inner().get(OFFSET)? {
        AMQPValue::LongLongInt(offset) => Some(*offset),
        _ => None,
    }
}

impl Session for Reader {
    type Error = CallError;

    fn classify(error: &CallError) -> (Certainty, &'static str) {
        (error.certainty, error.class)
    }
}

impl Log for Reader {
    async fn send(&mut self, log: &Key, message: i64) -> Result<Option<i64>, CallError> {
        let name = self.name(log);
        let sent = async {
            let client = self.client().await?;
            client.declare(&name, KIND).await?;
            client.publish(&name, message).await
        };
        let sent = sent.await;
        self.checked(sent).map(|()| None)
    }

    async fn assign(&mut self, logs: &[Key], from_start: bool) -> Result<(), CallError> {
        if from_start {
            self.next.retain(|log, _| !logs.contains(log));
        }
        self.assigned = logs.to_vec();
        // Drop the old consumers. Messages that were on their way to them must not count as new ones.
        self.client = None;
        self.consumers.clear();
        Ok(())
    }

    async fn poll(&mut self) -> Result<Vec<(Key, Vec<Record>)>, CallError> {
        if self.assigned.is_empty() {
            return Ok(Vec::new());
        }
        let read = self.read().await;
        let all = self.checked(read)?;
        for (log, records) in &all {
            let last = records.last().and_then(|record| record.offset);
            if let Some(last) = last {
                self.next.insert(log.clone(), last + 1);
            }
        }
        Ok(all)
    }
}

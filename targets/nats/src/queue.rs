//! The queue workload on NATS, with one subject for each queue, all in one work-queue stream. Each queue has a *consumer*: an
//! object on the server that tracks deliveries and acknowledgements. A client takes one message at a time from the consumer,
//! acknowledges the message, and waits until the server confirms the acknowledgement.

use std::time::{Duration, Instant};

use kit::{CallError, Key, Queue};
use serde_json::json;
use workloads::{Consumers, Workload as _};

use crate::{
    NatsClient,
    client::read,
    connection::Link,
    errors::{Ended, IN_FLIGHT},
    jetstream::{Store, value},
};

/// The time after which a message without an acknowledgement is given to another client.
const ACKNOWLEDGED: Duration = Duration::from_secs(1);
/// The time that a client waits for messages that other clients have taken, but not acknowledged.
const PATIENCE: Duration = Duration::from_secs(2);
/// The pause between two attempts to take a message during that wait.
const PAUSE: Duration = Duration::from_millis(50);

impl Queue for NatsClient {
    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let subject = self.stream.subject(queue);
        // A second copy of a message would look like a delivery after its acknowledgement.
        let store = match self.workload {
            Consumers::NAME => Store::Once,
            _ => Store::Always,
        };
        let sent = self.publish(subject, store, message.to_string()).await;
        sent.map(drop).map_err(Ended::of_change)
    }

    /// Takes a message. If anything fails before the acknowledgement is sent, the message stays in the queue. Returns `None`
    /// only if the queue is empty. Messages that were taken but not acknowledged still count as queued, because the queue
    /// delivers them again if the client that took them is gone.
    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let (stream, subject) = (self.stream.name.clone(), self.stream.subject(queue));
        let began = Instant::now();
        let link = self.link().await?;
        while began.elapsed() < PATIENCE {
            if let Some(delivery) = read(link.pull(&stream, &consumer(queue))).await? {
                let acknowledged = link.acknowledge(&delivery).await;
                let message = value(&format!("a message of {subject}"), &delivery.data)?;
                acknowledged.map_err(Ended::of_change)?;
                return Ok(Some(message));
            }
            if read(link.last(&stream, &subject)).await?.is_none() {
                return Ok(None);
            }
            tokio::time::sleep(PAUSE).await;
        }
        let why = "the remaining messages were given to other clients, which have not acknowledged them yet";
        Err(CallError::unsent(IN_FLIGHT.name, why))
    }
}

/// Returns the name of a queue's consumer.
pub(crate) fn consumer(queue: &Key) -> String {
    format!("queue-{queue}")
}

/// Creates the consumer of a queue. If it exists already, this changes nothing.
pub(crate) async fn make_consumer(
    link: &Link,
    stream: &str,
    name: &str,
    subject: &str,
) -> Result<(), Ended> {
    let configuration = json!({
        "stream_name": stream,
        "config": {
            "durable_name": name,
            "filter_subject": subject,
            "deliver_policy": "all",
            "ack_policy": "explicit",
            "ack_wait": ACKNOWLEDGED.as_nanos() as u64,
            "replay_policy": "instant",
        },
    });
    let create = format!("CONSUMER.DURABLE.CREATE.{stream}.{name}");
    link.ask(&create, &configuration).await.map(drop)
}

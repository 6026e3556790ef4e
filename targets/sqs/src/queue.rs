//! The queue workload on SQS. A consumer receives a message and then deletes it. In between, the message is hidden from other
//! consumers until the visibility timeout expires. A message that was not deleted is delivered again.

use std::time::{Duration, Instant};

use history::{
    Outcome,
    ops::{self, QueueCall, QueueReturn},
};
use kit::{AsClient, CallError, Client, Key, Lacks, Queue, WorkloadClient};
use serde_json::{Value, json};
use workloads::{Queues as Workload, queue::QueueSettings};

use crate::{
    Acknowledge, SqsClient,
    errors::{IN_FLIGHT, QUEUE_MISSING, SqsError, before_change, of_change},
};

/// The time for which a consumer waits for a message that other consumers have received but not deleted.
const PATIENCE: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(50);
/// The time limit for receiving a message. If it expires, the call certainly had no effect: the consumer has deleted nothing, so
/// a message that was on its way is delivered again. Without this limit, the run's general time limit would end the call, and
/// the outcome would be recorded as unknown.
const RECEIVED: Duration = Duration::from_secs(3);
/// The time limit for deleting a message.
const DELETED: Duration = Duration::from_secs(1);
/// The message group in a FIFO queue. All messages share this one group, because SQS keeps no order between different groups.
const GROUP: &str = "all";
/// The attributes of a queue that count its visible, in-flight and delayed messages.
const COUNTS: [&str; 3] = [
    "ApproximateNumberOfMessages",
    "ApproximateNumberOfMessagesNotVisible",
    "ApproximateNumberOfMessagesDelayed",
];

/// A client that creates all queues before the first call. Creating them later is unsafe: if a queue is created while a
/// restarting ElasticMQ server is restoring its queues, the server fails to start.
pub(crate) struct Prepared(pub(crate) AsClient<SqsClient>);

impl Client<ops::Queue> for Prepared {
    async fn invoke(&mut self, call: &QueueCall) -> Outcome<QueueReturn> {
        self.0.invoke(call).await
    }
}

impl WorkloadClient<Workload> for Prepared {
    async fn prepare(&mut self, settings: &QueueSettings) -> Result<Lacks, String> {
        for queue in 0..settings.keys {
            let made = self.0.0.create(Key::Int(queue.into())).await;
            made.map_err(|e| e.to_string())?;
        }
        Ok(Lacks::default())
    }
}

/// A message that was received.
struct Delivery {
    /// The text of the message.
    body: String,
    /// The receipt handle, which is needed to delete the message.
    receipt: String,
}

impl Queue for SqsClient {
    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let text = message.to_string();
        let mut asked = json!({ "QueueUrl": self.url(queue).await?, "MessageBody": text });
        if self.clients.queues.fifo {
            asked["MessageGroupId"] = json!(GROUP);
            asked["MessageDeduplicationId"] = json!(text);
        }
        let sent = self.ask("SendMessage", &asked).await;
        self.clients.queues.moved();
        sent.map(drop).map_err(|e| of_change(&e))
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let url = self.url(queue).await?;
        let Ok(taken) = tokio::time::timeout(RECEIVED, self.take(&url)).await else {
            let why = format!("no answer within {RECEIVED:?}");
            return Err(before_change(&SqsError::NoAnswer(why)));
        };
        let Some(Delivery { body, receipt }) = taken? else {
            return Ok(None);
        };
        let asked = json!({ "QueueUrl": url, "ReceiptHandle": receipt });
        let deletion = tokio::time::timeout(DELETED, self.ask("DeleteMessage", &asked)).await;
        let deleted = deletion.unwrap_or_else(|_| {
            let why = format!("no answer within {DELETED:?}");
            Err(SqsError::NoAnswer(why))
        });
        // Garbage is deleted like any other message, so that it does not block the messages behind it.
        let message = message(&url, &body)?;
        match self.clients.acknowledge {
            // The consumer has handled the message, whether or not the deletion succeeded. At worst, the message is delivered
            // again.
            Acknowledge::After => {}
            Acknowledge::Before => {
                deleted.map_err(|e| of_change(&e))?;
            }
        }
        Ok(Some(message))
    }
}

impl SqsClient {
    async fn create(&mut self, queue: Key) -> Result<(), SqsError> {
        let creation = self.clients.queues.creation(&queue);
        let made = self.ask("CreateQueue", &creation).await?;
        let url = made["QueueUrl"]
            .as_str()
            .ok_or_else(|| SqsError::malformed(200, &made))?;
        self.clients.queues.urls().insert(queue, url.to_owned());
        Ok(())
    }

    /// Returns the URL of a queue. If the server has permanently lost a queue, this method first recreates all queues, as a
    /// real application would. Clients then find the lost queues empty.
    async fn url(&mut self, queue: &Key) -> Result<String, CallError> {
        if self.clients.queues.are_gone(Instant::now()) {
            let all: Vec<Key> = self.clients.queues.urls().keys().cloned().collect();
            for queue in all {
                let made = self.create(queue).await;
                made.map_err(|e| before_change(&e))?;
            }
        }
        let url = self.clients.queues.urls().get(queue).cloned();
        url.ok_or_else(|| {
            CallError::unsent(
                QUEUE_MISSING.name,
                format!("the queue {queue} was never created"),
            )
        })
    }

    /// Receives a message; `None` if the queue is empty. If other consumers have received messages but not deleted them, waits
    /// for a while, because those messages may be delivered again.
    async fn take(&mut self, url: &str) -> Result<Option<Delivery>, CallError> {
        let began = Instant::now();
        while began.elapsed() < PATIENCE {
            if let Some(delivery) = self.receive(url).await? {
                self.clients.queues.moved();
                return Ok(Some(delivery));
            }
            if self.clients.queues.are_certain(Instant::now()) && self.has_nothing(url).await? {
                return Ok(None);
            }
            tokio::time::sleep(PAUSE).await;
        }
        let why = "there may be messages that other clients have received but not deleted";
        Err(CallError::unsent(IN_FLIGHT.name, why))
    }

    async fn receive(&mut self, url: &str) -> Result<Option<Delivery>, CallError> {
        // If `WaitTimeSeconds` is 0, SQS looks for messages on only some of its servers (Developer Guide, "Short and long
        // polling").
        let wait = u32::from(self.clients.queues.estimated);
        let asked = json!({ "QueueUrl": url, "MaxNumberOfMessages": 1, "WaitTimeSeconds": wait });
        let answer = self.ask("ReceiveMessage", &asked).await;
        let answer = answer.map_err(|e| before_change(&e))?;
        let Some(first) = answer["Messages"].get(0) else {
            return Ok(None);
        };
        delivery(first)
            .map(Some)
            .ok_or_else(|| before_change(&SqsError::malformed(200, first)))
    }

    /// Returns whether a queue is empty. A message that another consumer has received but not deleted is still in the queue. If
    /// the server only estimates its counts, returns true without asking. The caller then relies on `Queues::are_certain`, which
    /// checks that enough time has passed since a message was last sent or received.
    async fn has_nothing(&mut self, url: &str) -> Result<bool, CallError> {
        if self.clients.queues.estimated {
            return Ok(true);
        }
        let asked = json!({ "QueueUrl": url, "AttributeNames": COUNTS });
        let answer = self.ask("GetQueueAttributes", &asked).await;
        let answer = answer.map_err(|e| before_change(&e))?;
        Ok(COUNTS.iter().all(|name| answer["Attributes"][name] == "0"))
    }
}

fn delivery(message: &Value) -> Option<Delivery> {
    Some(Delivery {
        body: message["Body"].as_str()?.to_owned(),
        receipt: message["ReceiptHandle"].as_str()?.to_owned(),
    })
}

/// Returns the number in the body of a message from the queue at `url`.
fn message(url: &str, body: &str) -> Result<i64, CallError> {
    body.parse().map_err(|_| {
        let body: String = body.chars().take(100).collect();
        CallError::corrupt(format!("the queue {url} delivered {body:?}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_that_is_no_number_is_corrupt_but_an_answer_without_a_body_is_no_delivery() {
        assert_eq!(message("q", "42"), Ok(42));
        assert_eq!(message("q", "4x2").unwrap_err().class, kit::CORRUPT_VALUE);
        assert!(delivery(&json!({ "Body": "4x2", "ReceiptHandle": "r" })).is_some());
        assert!(delivery(&json!({ "ReceiptHandle": "r" })).is_none());
    }
}

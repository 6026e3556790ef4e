//! The queue workload on ActiveMQ Artemis. A consumer asks for one message, handles it, and then accepts (acknowledges) it.
//! A message that was delivered but not accepted returns to its queue when the connection ends.

use std::time::{Duration, Instant};

use fe2o3_amqp::{
    Delivery, Receiver,
    link::RecvError,
    types::{
        messaging::{AmqpValue, Body, Header, Message},
        primitives::Value,
    },
};
use kit::{CallError, Key, NO_CONNECTION, Queue};

use crate::{
    ArtemisClient,
    client::lost,
    errors::{Code, IN_FLIGHT, Why, of_message, of_outcome},
};

/// The time for which a consumer waits for a message before it asks the broker whether the queue is empty.
const SILENCE: Duration = Duration::from_millis(100);
/// The time for which a consumer waits for messages that other consumers have received but might never accept.
const PATIENCE: Duration = Duration::from_secs(2);
/// The time limit for receiving a message. If it expires, the consumer has not accepted anything, so any message returns to the
/// queue, and the call has certainly failed. If the run's own timeout ended the call instead, the outcome would be unknown.
const RECEIVED: Duration = Duration::from_secs(3);
/// The time limit for accepting a message.
const ACCEPTED: Duration = Duration::from_secs(1);

impl Queue for ArtemisClient {
    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let durable = self.clients.durable;
        let header = Header::builder().durable(durable).build();
        let message = Message::builder().header(header).value(message).build();
        self.renew().await?;
        let sender = self.sender(queue).await?;
        // Unlike `send`, `send_batchable` shows whether an error came before or after the message was sent.
        let sent = sender.send_batchable(message).await;
        let sent = sent.map_err(|e| of_message(&Why::Unsent, kit::causes(&e)))?;
        let outcome = sent.await;
        of_outcome(outcome.map_err(|e| of_message(&Why::Unanswered, kit::causes(&e)))?)
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let Ok(taken) = tokio::time::timeout(RECEIVED, self.take(queue)).await else {
            let why = format!("no answer within {RECEIVED:?}");
            return Err(CallError::unsent(NO_CONNECTION, why));
        };
        let Some((receiver, delivery)) = taken? else {
            return Ok(None);
        };
        // The message counts as dequeued even if accepting it fails. At worst, it is delivered again.
        let accepted = tokio::time::timeout(ACCEPTED, receiver.accept(&delivery)).await;
        if matches!(accepted, Ok(Ok(()))) {
            self.keep(queue, receiver);
        }
        number(&self.name(queue), delivery.body()).map(Some)
    }
}

type Taken = (Receiver, Delivery<Body<Value>>);

/// Returns the number in the body of a message from this queue.
fn number(queue: &str, body: &Body<Value>) -> Result<i64, CallError> {
    match body {
        Body::Value(AmqpValue(Value::Long(number))) => Ok(*number),
        Body::Value(AmqpValue(other)) => Err(corrupt(queue, &format!("{other:?}"))),
        other => Err(corrupt(queue, &format!("{other:?}"))),
    }
}

fn corrupt(queue: &str, message: &str) -> CallError {
    CallError::corrupt(format!("the queue {queue} delivered {message:.150}"))
}

impl ArtemisClient {
    /// Receives a message, or returns `None` if the queue is empty. If other consumers hold messages that they have not accepted
    /// yet, keeps trying for `PATIENCE`, because these messages may return to the queue.
    async fn take(&mut self, queue: &Key) -> Result<Option<Taken>, CallError> {
        self.renew().await?;
        let began = Instant::now();
        while began.elapsed() < PATIENCE {
            let mut receiver = self.receiver(queue).await?;
            receiver.set_credit(1).await.map_err(|e| lost(&e))?;
            if let Ok(received) = tokio::time::timeout(SILENCE, receiver.recv()).await {
                return match received {
                    Ok(delivery) => Ok(Some((receiver, delivery))),
                    // The whole message has arrived, and a broker passes on the bytes that it has stored.
                    Err(RecvError::MessageDecode(error)) => {
                        let message = format!("bytes that are no AMQP message: {}", error.source);
                        Err(corrupt(&self.name(queue), &message))
                    }
                    Err(error) => Err(lost(&error)),
                };
            }
            // Close the consumer, so that any message on its way here returns to the queue.
            receiver.close().await.map_err(|e| lost(&e))?;
            if self.count(queue).await? == 0 {
                return Ok(None);
            }
        }
        let why = "other consumers have received messages and not yet accepted them";
        Err(CallError::unsent(IN_FLIGHT.name, why))
    }

    /// Returns the number of messages in a queue, including those that consumers have received but not accepted.
    async fn count(&mut self, queue: &Key) -> Result<u64, CallError> {
        let name = format!("queue.{}", self.name(queue));
        let asked = async {
            let management = self.management().await?;
            match management.attribute(&name, "messageCount").await {
                // By default, Artemis removes an automatically created queue once it has neither messages nor consumers.
                Err(error) if error.code == Some(Code::NoQueue) => Ok(0),
                count => {
                    let count = count?;
                    let number = count.parse();
                    number.map_err(|_| format!("{count} is not a number of messages"))
                }
            }
        };
        asked
            .await
            .map_err(|why: String| CallError::unsent(NO_CONNECTION, why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_that_is_no_number_is_corrupt() {
        let of = |value| number("schism_0", &Body::Value(AmqpValue(value)));
        assert_eq!(of(Value::Long(42)), Ok(42));
        let error = of(Value::String("4x2".to_owned())).unwrap_err();
        assert!(
            error.class == kit::CORRUPT_VALUE && error.text.contains("4x2"),
            "{error}"
        );
        assert_eq!(
            number("schism_0", &Body::Empty).unwrap_err().class,
            kit::CORRUPT_VALUE
        );
    }
}

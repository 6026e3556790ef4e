//! The workloads `queue` and `consumers` on RabbitMQ. A message that a client took but did not acknowledge is delivered again. So no message is
//! lost if a client dies, but some messages are delivered twice.

use std::time::Duration;

use kit::{CallError, Consumer, Key, NO_CONNECTION, Queue};
use lapin::{
    Acker,
    options::{BasicAckOptions, BasicGetOptions, BasicNackOptions},
};

use crate::{
    RabbitmqClient,
    client::number,
    errors::{of_message, of_question},
};

/// The timeout for receiving a message. When it expires, the client closes its connection without acknowledging anything. If
/// the server has sent a message, that message returns to the queue, so the call certainly had no effect. Without this timeout,
/// the run's general time limit for calls would end the call, and the outcome would be recorded as unknown.
const PATIENCE: Duration = Duration::from_secs(3);

impl RabbitmqClient {
    fn queue(&self, key: &Key) -> String {
        format!("{}.queue.{key}", self.clients.space)
    }

    /// Takes a message, if one is ready. Even a corrupt one can be acknowledged.
    async fn take(
        &self,
        queue: &Key,
    ) -> Result<Option<(Result<i64, CallError>, Acker)>, CallError> {
        let name = self.queue(queue);
        let taken = async {
            self.declare(&name, self.clients.kind).await?;
            let options = BasicGetOptions::default();
            let got = self.channel.basic_get(name.as_str().into(), options).await;
            got.map_err(|e| of_question(&e))
        };
        let Ok(taken) = tokio::time::timeout(PATIENCE, taken).await else {
            let why = format!("no answer within {PATIENCE:?}");
            return Err(CallError::unsent(NO_CONNECTION, why));
        };
        Ok(taken?.map(|got| (number(&name, &got.delivery.data), got.delivery.acker)))
    }
}

impl Queue for RabbitmqClient {
    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let name = self.queue(queue);
        self.declare(&name, self.clients.kind).await?;
        self.publish(&name, message).await
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let Some((message, acker)) = self.take(queue).await? else {
            return Ok(None);
        };
        // Ignore the result, because the client already has the message. At worst, the message is delivered again.
        let _ = acker.ack(BasicAckOptions::default()).await;
        message.map(Some)
    }
}

impl Consumer for RabbitmqClient {
    type Receipt = Acker;

    async fn fetch(&mut self, queue: &Key, most: u32) -> Result<Vec<(i64, Acker)>, CallError> {
        let mut given = Vec::new();
        while given.len() < most as usize {
            let taken = self.take(queue).await;
            // Only a new connection makes the server take back what this call has taken so far.
            let taken = taken.map_err(|e| {
                if given.is_empty() {
                    e
                } else {
                    CallError::unsent(NO_CONNECTION, e.text)
                }
            });
            let Some((message, acker)) = taken? else {
                break;
            };
            given.push((message?, acker));
        }
        Ok(given)
    }

    /// The server does not answer, so a success means only that the client has sent its word.
    async fn settle(&mut self, _: &Key, acker: Acker, is_done: bool) -> Result<(), CallError> {
        let sent = match is_done {
            true => acker.ack(BasicAckOptions::default()).await,
            false => {
                acker
                    .nack(BasicNackOptions {
                        requeue: true,
                        multiple: false,
                    })
                    .await
            }
        };
        match sent.map_err(|e| of_message(&e))? {
            true => Ok(()),
            false => Err(CallError::unsent(NO_CONNECTION, "the channel is closed")),
        }
    }

    async fn reconnect(&mut self) -> Result<(), String> {
        *self = self.clients.clone().open(self.node.clone()).await?;
        Ok(())
    }
}

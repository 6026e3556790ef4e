//! The workload `queue` on RabbitMQ. A message that a client took but did not acknowledge is delivered again. So no message is
//! lost if a client dies, but some messages are delivered twice.

use std::time::Duration;

use kit::{CallError, Key, NO_CONNECTION, Queue};
use lapin::options::{BasicAckOptions, BasicGetOptions};

use crate::{RabbitmqClient, client::number, errors::of_question};

/// The timeout for receiving a message. When it expires, the client closes its connection without acknowledging anything. If
/// the server has sent a message, that message returns to the queue, so the call certainly had no effect. Without this timeout,
/// the run's general time limit for calls would end the call, and the outcome would be recorded as unknown.
const PATIENCE: Duration = Duration::from_secs(3);

/// Waits for the answer to a request that removes no message.
pub(crate) async fn answer<T>(
    request: impl Future<Output = lapin::Result<T>>,
) -> Result<T, CallError> {
    let late = |_| CallError::unsent(NO_CONNECTION, format!("no answer within {PATIENCE:?}"));
    let answer = tokio::time::timeout(PATIENCE, request).await;
    answer.map_err(late)?.map_err(|e| of_question(&e))
}

impl RabbitmqClient {
    pub(crate) fn queue(&self, key: &Key) -> String {
        format!("{}.queue.{key}", self.clients.space)
    }
}

impl Queue for RabbitmqClient {
    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        self.publish(&self.queue(queue), message).await
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let name = self.queue(queue);
        let asked = self
            .channel
            .basic_get(name.as_str().into(), BasicGetOptions::default());
        let Some(got) = answer(asked).await? else {
            return Ok(None);
        };
        // Ignore the result, because the client already has the message. At worst, the message is delivered again.
        let _ = got.delivery.acker.ack(BasicAckOptions::default()).await;
        number(&name, &got.delivery.data).map(Some)
    }
}

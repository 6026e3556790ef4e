//! The workload `consumers` on NATS. It has the streams and the consumers of the queue workload.

use kit::{CallError, Consumer, Key, NO_CONNECTION};

use crate::{
    NatsClient,
    client::read,
    errors::{CONNECTION_LOST, Ended},
    jetstream::{Delivery, value},
    queue::consumer,
};

/// A message that a client holds.
pub struct Receipt(Delivery);

impl Consumer for NatsClient {
    type Receipt = Receipt;

    async fn fetch(&mut self, queue: &Key, most: u32) -> Result<Vec<(i64, Receipt)>, CallError> {
        let (link, mut given) = (self.link().await?, Vec::new());
        while given.len() < most as usize {
            match read(link.pull(&self.stream.name, &consumer(queue))).await {
                Ok(Some(delivery)) => {
                    let message = value(
                        &format!("a message of {}", self.stream.subject(queue)),
                        &delivery.data,
                    )?;
                    given.push((message, Receipt(delivery)));
                }
                // This class would say that the request was not sent, but it may have taken a message.
                Err(error) if given.is_empty() && error.class == NO_CONNECTION => {
                    return Err(CallError::unsent(CONNECTION_LOST.name, error.text));
                }
                Err(error) if given.is_empty() => return Err(error),
                Ok(None) | Err(_) => break,
            }
        }
        Ok(given)
    }

    async fn settle(
        &mut self,
        _: &Key,
        Receipt(delivery): Receipt,
        is_done: bool,
    ) -> Result<(), CallError> {
        let link = self.link().await?;
        match is_done {
            true => link.acknowledge(&delivery).await.map_err(Ended::of_change),
            false => read(link.give_back(&delivery)).await,
        }
    }

    async fn reconnect(&mut self) -> Result<(), String> {
        self.reopen().await
    }
}

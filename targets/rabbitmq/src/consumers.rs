//! The workload `consumers` on RabbitMQ. As in applications, a client subscribes to a queue, and the server sends it messages ahead. A
//! fetch returns those that have arrived.

use futures::{FutureExt as _, StreamExt as _};
use kit::{CallError, Consumer, Key, NO_CONNECTION};
use lapin::{
    Acker,
    options::{
        BasicAckOptions, BasicConsumeOptions, BasicNackOptions, BasicQosOptions,
        QueueDeclareOptions,
    },
    types::FieldTable,
};

use crate::{
    RabbitmqClient,
    client::number,
    errors::{of_message, of_question},
    queue::answer,
};

/// The largest number of unacknowledged messages that the server sends to a subscription.
const PREFETCH: u16 = 8;

impl Consumer for RabbitmqClient {
    type Receipt = Acker;

    /// An error of the server ends the connection, so the server takes back all that it has sent.
    async fn fetch(&mut self, queue: &Key, most: u32) -> Result<Vec<(i64, Acker)>, CallError> {
        let (name, channel) = (self.queue(queue), &self.channel);
        if !self.subscriptions.contains_key(queue) {
            answer(channel.basic_qos(PREFETCH, BasicQosOptions::default())).await?;
            let subscribed = channel.basic_consume(
                name.as_str().into(),
                "".into(),
                BasicConsumeOptions::default(),
                FieldTable::default(),
            );
            self.subscriptions
                .insert(queue.clone(), answer(subscribed).await?);
        }
        // Ask whether the queue exists. Otherwise a server that is silent would look like an empty queue.
        let passive = QueueDeclareOptions {
            passive: true,
            ..QueueDeclareOptions::default()
        };
        answer(channel.queue_declare(name.as_str().into(), passive, FieldTable::default())).await?;
        let subscription = self.subscriptions.get_mut(queue).expect("inserted above");
        let mut given = Vec::new();
        while given.len() < most as usize
            && let Some(next) = subscription.next().now_or_never()
        {
            let ended =
                || CallError::unsent(NO_CONNECTION, "the server has cancelled the subscription");
            let delivery = next.ok_or_else(ended)?.map_err(|e| of_question(&e))?;
            given.push((number(&name, &delivery.data)?, delivery.acker));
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

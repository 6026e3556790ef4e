//! The interface of a client for the workload `consumers`, in which clients hold messages until they acknowledge them.

use std::collections::BTreeMap;

use history::{
    Key, Outcome, Reason,
    ops::{Deliveries, DeliveryCall},
};
use runner::Client;
use workloads::{Consumers, Lacks, queue::QueueSettings};

use crate::{
    NO_CONNECTION, Queue, WorkloadClient,
    error_table::NOT_HELD,
    session::{changed, prepared, read},
};

/// A client of queues that can take a message without acknowledging it.
pub trait Consumer: Queue {
    /// What the client needs to acknowledge a delivery.
    type Receipt: Send;
    /// Takes up to `most` messages that are ready now. After an error, the client must not go on holding a message that it has not
    /// returned, unless the server delivers it again after a time.
    fn fetch(
        &mut self,
        queue: &Key,
        most: u32,
    ) -> impl Future<Output = Result<Vec<(i64, Self::Receipt)>, Self::Error>> + Send;
    /// Acknowledges a message, or gives it back if `is_done` is false.
    fn settle(
        &mut self,
        queue: &Key,
        receipt: Self::Receipt,
        is_done: bool,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Ends the connection without settling anything, and opens a new one.
    fn reconnect(&mut self) -> impl Future<Output = Result<(), String>> + Send;
}

/// A [`Consumer`] with the messages that it holds. The runner uses it in place of [`AsClient`](crate::AsClient).
#[non_exhaustive]
pub struct Holding<S: Consumer> {
    client: S,
    held: BTreeMap<(Key, i64), S::Receipt>,
}

impl<S: Consumer> Holding<S> {
    /// Wraps a client that holds no message yet.
    pub fn new(client: S) -> Self {
        Self {
            client,
            held: BTreeMap::new(),
        }
    }
}

impl<S: Consumer> Client<Deliveries> for Holding<S> {
    async fn invoke(&mut self, call: &DeliveryCall) -> Outcome<Vec<i64>> {
        let done = match call {
            DeliveryCall::Publish(queue, message) => self.client.enqueue(queue, *message).await,
            DeliveryCall::Fetch(queue, most) => {
                let given = self.client.fetch(queue, *most).await;
                let hold = |(message, receipt)| {
                    self.held.insert((queue.clone(), message), receipt);
                    message
                };
                // A message that a failed fetch has taken comes again, so the failure is definite.
                return read::<S, _>(given.map(|given| given.into_iter().map(hold).collect()));
            }
            DeliveryCall::Ack(queue, message) | DeliveryCall::Nack(queue, message) => {
                let Some(receipt) = self.held.remove(&(queue.clone(), *message)) else {
                    return Outcome::Fail(Reason::new(NOT_HELD.name));
                };
                self.client
                    .settle(queue, receipt, matches!(call, DeliveryCall::Ack(..)))
                    .await
            }
            _ => {
                self.held.clear();
                return match self.client.reconnect().await {
                    Ok(()) => Outcome::Ok(Vec::new()),
                    Err(why) => Outcome::Fail(Reason::with_detail(NO_CONNECTION, &why)),
                };
            }
        };
        changed::<S, _>(done.map(|()| Vec::new()))
    }
}

impl<S: Consumer> WorkloadClient<Consumers> for Holding<S> {
    async fn prepare(&mut self, _: &QueueSettings) -> Result<Lacks, String> {
        prepared(self.client.create().await)
    }
}

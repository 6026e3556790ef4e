//! The interface of a client for the queue workload, in which clients add messages to queues and remove them, as with a message
//! broker.

use std::future::Future;

use history::{
    Key, Outcome,
    ops::{self, QueueCall, QueueOp, QueueReturn},
};
use runner::Client;
use workloads::{Lacks, Queues, Workload};

use crate::{
    AsClient, Certainty, Session, WorkloadClient,
    session::{changed, only, prepared, reason},
};

/// A client that can add messages to queues and remove them.
pub trait Queue: Session {
    /// Creates whatever the system needs to store queues, such as a table. By default, does nothing.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Adds a message to a queue.
    fn enqueue(
        &mut self,
        queue: &Key,
        message: i64,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Removes a message from a queue, acknowledges it, and returns it. Returns `None` if the queue is empty. If the acknowledgement
    /// certainly failed, the message stays in the queue, and the method returns an error.
    fn dequeue(
        &mut self,
        queue: &Key,
    ) -> impl Future<Output = Result<Option<i64>, Self::Error>> + Send;
}

impl<S: Queue> Client<ops::Queue> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &QueueCall) -> Outcome<QueueReturn> {
        let queue = only(&call.key);
        match call.op {
            QueueOp::Enqueue(message) => changed::<S, _>(
                self.0
                    .enqueue(&queue, message)
                    .await
                    .map(|()| QueueReturn::Done),
            ),
            QueueOp::Dequeue => {
                changed::<S, _>(self.0.dequeue(&queue).await.map(QueueReturn::Message))
            }
            QueueOp::Drain => {
                let mut all = Vec::new();
                loop {
                    match self.0.dequeue(&queue).await {
                        Ok(Some(message)) => all.push(message),
                        Ok(None) => return Outcome::Ok(QueueReturn::Messages(all)),
                        // The outcome `Fail` means that the call removed no messages. So this outcome is only possible while
                        // `all` is empty.
                        Err(error) if all.is_empty() => {
                            return match S::classify(&error).0 {
                                Certainty::DidNotHappen => Outcome::Fail(reason::<S>(&error)),
                                Certainty::MayHaveHappened => Outcome::Info(reason::<S>(&error)),
                            };
                        }
                        Err(error) => return Outcome::Info(reason::<S>(&error)),
                    }
                }
            }
        }
    }
}

impl<S: Queue> WorkloadClient<Queues> for AsClient<S> {
    async fn prepare(&mut self, _: &<Queues as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

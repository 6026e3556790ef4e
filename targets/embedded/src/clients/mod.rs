//! The clients of the embedded store, for each workload. [`Client`] itself serves the workloads in which a client does not have
//! to remember anything. The other clients keep some state, or perform their calls in a different way.

mod commands;
mod consumer;
mod gossip;
mod joining;
mod owner;
mod queues;
mod registers;
mod unguarded;

use kit::{Certainty, Session};

pub(crate) use self::{
    consumer::Consumer,
    joining::Joining,
    owner::Owner,
    queues::{Acknowledging, Fetching, Group},
    registers::WithoutSwaps,
    unguarded::Unguarded,
};
use crate::{Client, ClientError};

/// Returns whether a call that ended with this error may have happened, and the class of the error.
fn classify(error: &ClientError) -> (Certainty, &'static str) {
    let certainty = match error.is_definite() {
        true => Certainty::DidNotHappen,
        false => Certainty::MayHaveHappened,
    };
    (certainty, error.class())
}

/// Converts the error of a request that has no lasting effect, such as the read before a write. If the answer to the read is
/// lost, the client never sends the write. So the converted error says that the whole call certainly did not happen.
fn only_a_read(error: ClientError) -> ClientError {
    match error {
        ClientError::Lost(why) => ClientError::Unavailable(why),
        other => other,
    }
}

macro_rules! sessions {
    ($($client:ty),*) => {
        $(impl Session for $client {
            type Error = ClientError;
            fn classify(error: &ClientError) -> (Certainty, &'static str) {
                classify(error)
            }
        })*
    };
}

sessions!(Acknowledging, Client, Fetching, Joining, Owner, Unguarded);

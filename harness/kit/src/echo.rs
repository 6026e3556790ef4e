//! The interface of a client for the echo workload, in which clients send texts and get them back.

use std::future::Future;

use history::{
    Outcome,
    ops::{self, EchoCall, EchoReturn},
};
use runner::Client;
use workloads::Echoes;

use crate::{AsClient, Session, WorkloadClient, session::read};

/// A client that can send a text and get it back.
pub trait Echo: Session {
    /// Sends a text, and returns the text that came back.
    fn echo(&mut self, text: &str) -> impl Future<Output = Result<String, Self::Error>> + Send;
}

impl<S: Echo> Client<ops::Echo> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, EchoCall(text): &EchoCall) -> Outcome<EchoReturn> {
        read::<S, _>(self.0.echo(text).await.map(EchoReturn))
    }
}

impl<S: Echo> WorkloadClient<Echoes> for AsClient<S> {}

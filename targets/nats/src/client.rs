//! A NATS client with one connection to the server of its node. Each workload has its own file, which implements its calls.

use std::{sync::Arc, time::Duration};

use kit::{AsClient, CallError, Certainty, Connector, NO_CONNECTION, Node, Padding, Session};
use tokio::time::timeout;

use crate::{
    connection::{Access, Link},
    errors::{Ended, Why},
    jetstream::Store,
    log::Position,
    streams::{Layout, Stream},
};

/// The time limit for an answer to a request that changes nothing. Servers do not answer while there is no leader.
const ANSWER: Duration = Duration::from_secs(2);

/// The settings with which clients are opened.
#[derive(Debug, Clone)]
pub(crate) struct Clients {
    pub(crate) access: Arc<Access>,
    pub(crate) layout: Arc<Layout>,
    pub(crate) padding: Padding,
}

/// A client of one server, for one workload.
#[derive(Debug)]
pub struct NatsClient {
    access: Arc<Access>,
    node: Node,
    link: Link,
    padding: Padding,
    pub(crate) workload: &'static str,
    pub(crate) stream: Stream,
    /// The sequence number of the message that was last written or read.
    pub(crate) revision: Option<i64>,
    /// The position up to which the client has read logs.
    pub(crate) position: Position,
}

impl Connector for Clients {
    type Client = AsClient<NatsClient>;

    async fn connect(self, workload: &'static str, node: Node) -> Result<Self::Client, String> {
        Ok(AsClient(NatsClient {
            link: self.access.open(&node).await?,
            access: self.access,
            padding: self.padding,
            node,
            workload,
            stream: Stream::of(workload, &self.layout),
            revision: None,
            position: Position::default(),
        }))
    }
}

impl Session for NatsClient {
    type Error = CallError;

    fn classify(error: &CallError) -> (Certainty, &'static str) {
        (error.certainty, error.class)
    }

    fn revision(&self) -> Option<i64> {
        self.revision
    }
}

impl NatsClient {
    /// Returns the connection, or a new one if the old one was lost.
    pub(crate) async fn link(&mut self) -> Result<Link, CallError> {
        self.revision = None;
        if self.link.is_lost() {
            self.reopen()
                .await
                .map_err(|why| CallError::unsent(NO_CONNECTION, why))?;
        }
        Ok(self.link.clone())
    }

    /// Replaces the connection.
    pub(crate) async fn reopen(&mut self) -> Result<(), String> {
        self.link = self.access.open(&self.node).await?;
        Ok(())
    }

    /// Creates the stream of the workload, before its first call. A stream that gets lost is not created again.
    pub(crate) async fn make_stream(&mut self) -> Result<(), CallError> {
        let link = self.link().await?;
        self.stream.create(&link).await.map_err(Ended::of_change)
    }

    /// Writes a message to the stream, and returns the message's sequence number.
    pub(crate) async fn publish(
        &mut self,
        subject: String,
        store: Store,
        text: String,
    ) -> Result<i64, Ended> {
        let link = self.link().await;
        let link = link.map_err(|e| Ended::new(Why::Unsent, e.text))?;
        let sequence = link
            .publish(subject, store, self.padding.pad(&text))
            .await?;
        self.revision = Some(sequence);
        Ok(sequence)
    }
}

/// Waits for the answer to a request that changes nothing. The time limit is [`ANSWER`].
pub(crate) async fn read<T>(
    answer: impl Future<Output = Result<T, Ended>>,
) -> Result<T, CallError> {
    let late = |_| {
        Err(Ended::new(
            Why::Silent,
            format!("no answer within {ANSWER:?}"),
        ))
    };
    let answer = timeout(ANSWER, answer).await.unwrap_or_else(late);
    answer.map_err(Ended::of_read)
}

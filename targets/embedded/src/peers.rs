//! Sends requests from one node of the embedded store to the other nodes, its peers. Each request ends with an answer or a
//! timeout. Like all messages from a peer, the answer passes through [`Links`](crate::links::Links), which may drop or delay it.

use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use serde::Serialize;

use crate::{
    chronicle::{Chronicle, Level},
    client::{innermost, plain_http},
    layout::{Layout, Member},
    links::{Fate, Links},
    wire::{Answer, Call},
};

/// The header that names the sending node.
pub(crate) const FROM: &str = "x-schism-from";
/// The header that proves that the sender belongs to the cluster.
pub(crate) const TOKEN: &str = "x-schism-token";

/// The other nodes, as seen by one node.
#[derive(Debug)]
pub(crate) struct Peers {
    /// The index of this node in the list of members.
    pub(crate) me: usize,
    layout: Layout,
    links: Arc<Links>,
    http: reqwest::Client,
    answering: Vec<AtomicBool>,
    chronicle: Option<Chronicle>,
}

/// The reason why a request got no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    /// There was no connection, so nothing was sent.
    #[error("not sent: {0}")]
    NotSent(String),
    /// The request may have been sent.
    #[error("lost: {0}")]
    Lost(String),
}

/// The answer of a peer.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
}

impl Peers {
    /// Returns the peers of member `me`.
    pub(crate) fn new(layout: Layout, me: usize, links: Arc<Links>) -> Self {
        let answering = layout
            .members
            .iter()
            .map(|_| AtomicBool::new(true))
            .collect();
        Self {
            me,
            layout,
            links,
            http: plain_http(),
            answering,
            chronicle: None,
        }
    }
    /// Returns the same peers, with a log that records when they stop or start answering.
    pub(crate) fn told_to(mut self, chronicle: Chronicle) -> Self {
        self.chronicle = Some(chronicle);
        self
    }
    /// Returns all members, including this node.
    pub(crate) fn members(&self) -> &[Member] {
        &self.layout.members
    }
    /// Returns the indices of the other nodes.
    pub(crate) fn others(&self) -> impl Iterator<Item = usize> {
        let me = self.me;
        (0..self.layout.members.len()).filter(move |i| *i != me)
    }
    /// Returns whether a node answered the last request to it. For this node itself, the result is always `true`.
    pub(crate) fn answers(&self, node: usize) -> bool {
        node == self.me || self.answering[node].load(Ordering::Relaxed)
    }
    /// Sends a request and waits for the answer.
    pub(crate) async fn call<T: Serialize + Sync + ?Sized>(
        &self,
        to: usize,
        path: &str,
        body: &T,
        within: Duration,
    ) -> Result<Reply, CallError> {
        let member = &self.layout.members[to];
        let exchange = async {
            let reply = self.exchange(member.port, path, body).await;
            // A cut link drops everything that comes from the peer: its answers, and also "connection refused" errors.
            if self.links.drops(&member.name) {
                pending::<()>().await;
            }
            match self.links.fate(&member.name) {
                Fate::After(late) if late.is_zero() => {}
                Fate::After(late) => tokio::time::sleep(late).await,
                Fate::Lost => pending().await,
            }
            reply
        };
        let result = tokio::time::timeout(within, exchange)
            .await
            .unwrap_or_else(|_| Err(CallError::Lost(format!("{}: timeout", member.name))));
        let answered = self.answering[to].swap(result.is_ok(), Ordering::Relaxed);
        if let (Some(chronicle), true) = (&self.chronicle, answered != result.is_ok()) {
            match &result {
                Ok(_) => chronicle.tell(Level::Info, &format!("{} answers again", member.name)),
                Err(e) => chronicle.tell(
                    Level::Warn,
                    &format!("{} does not answer: {e}", member.name),
                ),
            }
        }
        result
    }

    /// Forwards a client's call to a node that can perform it.
    pub(crate) async fn forward(&self, to: usize, call: &Call, within: Duration) -> Answer {
        let answer = match self.call(to, "/peer/call", call, within).await {
            Ok(reply) => call.answer(reply.status, &reply.body),
            Err(CallError::NotSent(why)) => Answer::Unavailable(why),
            Err(CallError::Lost(why)) => Answer::Lost(why),
        };
        match answer {
            // A read has no effect. So if its answer is lost, report a definite failure, after which the client can safely retry.
            Answer::Lost(why) if call.only_reads() => Answer::Unavailable(why),
            answer => answer,
        }
    }

    async fn exchange<T: Serialize + ?Sized>(
        &self,
        port: u16,
        path: &str,
        body: &T,
    ) -> Result<Reply, CallError> {
        let lost = |e: reqwest::Error| CallError::Lost(innermost(&e));
        let response = self
            .http
            .post(format!("http://127.0.0.1:{port}{path}"))
            .header(TOKEN, &self.layout.token)
            .header(FROM, &self.layout.members[self.me].name)
            .json(body)
            .send()
            .await
            .map_err(|e| match e.is_connect() {
                true => CallError::NotSent(innermost(&e)),
                false => lost(e),
            })?;
        let status = response.status().as_u16();
        let body = response.bytes().await.map_err(lost)?.into();
        Ok(Reply { status, body })
    }
}

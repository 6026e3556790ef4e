//! The client for the workload `broadcast`: it gives each message to one node. Later, a read on any node must return the message.

use std::time::Duration;

use kit::{Broadcast, CallError, Certainty, Key, Session, Set};
use serde_json::json;

use super::elements;
use crate::{
    client::Client,
    errors::{REFUSED, TIMEOUT, wrong},
};

/// The longest time that all nodes may take to learn their neighbours.
const INTRODUCING: Duration = Duration::from_secs(10);
/// The pause between two checks of whether all nodes have learned their neighbours.
const LOOK: Duration = Duration::from_millis(10);

/// A client that gives messages to a node to broadcast.
#[derive(Debug)]
pub(crate) struct Gossip(Client);

impl From<Client> for Gossip {
    fn from(client: Client) -> Self {
        Self(client)
    }
}

impl Session for Gossip {
    type Error = CallError;
    fn classify(error: &CallError) -> (Certainty, &'static str) {
        Client::classify(error)
    }
}

impl Set for Gossip {
    const LACKS: &'static [&'static str] = &["keys"];

    async fn add(&mut self, _: &Key, message: i64) -> Result<(), CallError> {
        let broadcast = json!({ "type": "broadcast", "message": message });
        self.0.ask(broadcast).await.map(drop)
    }

    async fn elements(&mut self, _: &Key) -> Result<Vec<i64>, CallError> {
        let answer = self.0.ask(json!({ "type": "read" })).await?;
        let messages = answer.get("messages").and_then(elements);
        messages.ok_or_else(|| wrong("read", &answer, "a `read_ok` whose `messages` is a list"))?
    }
}

impl Broadcast for Gossip {
    /// Makes the router send each node a `topology` request with the node's neighbours, and waits for the answers. The router is
    /// the process that carries all messages to and from the nodes.
    async fn introduce(&mut self) -> Result<(), CallError> {
        self.0.command("topology").await?;
        let introduced = async {
            loop {
                let health = self.0.command("health").await?;
                let states = serde_json::from_value::<Vec<(String, String)>>(health);
                let states = states.expect("schism's own router answers in this format");
                if let Some((_, why)) = states.iter().find(|(state, _)| state == "broken") {
                    return Err(CallError::unsent(REFUSED, why.clone()));
                }
                if states.iter().all(|(state, _)| state == "ready") {
                    return Ok(());
                }
                tokio::time::sleep(LOOK).await;
            }
        };
        let answered = tokio::time::timeout(INTRODUCING, introduced).await;
        answered.unwrap_or_else(|_| {
            Err(CallError::unsent(
                TIMEOUT,
                "a node has not answered the `topology` message",
            ))
        })
    }
}

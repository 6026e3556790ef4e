//! Publishes messages on a node by writing them to files and sharing each file as a torrent. A BitTorrent daemon is not designed
//! for hundreds of new torrents a minute, so the node pauses between files. All messages that arrive during a pause go into the
//! same file.

use std::{sync::Arc, time::Instant};

use futures::{
    FutureExt as _,
    future::{BoxFuture, Shared},
};
use kit::{CallError, Certainty, NO_CONNECTION, Node};

use crate::{
    errors::{ABORTED, NO_DISK, after_addition, of_addition},
    file::File,
    swarm::{Swarm, lock},
};

/// The result of publishing a file. All callers whose messages are in the file get this same result.
type Published = Shared<BoxFuture<'static, Result<(), CallError>>>;

/// The place where a node collects the messages for its next file.
#[derive(Default)]
pub(crate) struct Desk {
    /// The messages of the next file, if there are any yet.
    next: Option<(Vec<i64>, Published)>,
    /// The time at which the last file was or will be published.
    turn: Option<Instant>,
    /// The number of files that are being published.
    busy: usize,
}

impl Desk {
    /// Returns whether the node is publishing a file, or will do so soon.
    pub(crate) fn is_busy(&self) -> bool {
        self.busy > 0
    }
}

/// Publishes a message on a node. Returns once the node's daemon has verified the message's file and is sharing that file. If
/// the caller stops waiting, the message may still be published.
pub(crate) async fn publish(
    swarm: &Arc<Swarm>,
    node: &Node,
    message: i64,
) -> Result<(), CallError> {
    let published = {
        let mut desk = lock(&swarm.member(node).desk);
        match &mut desk.next {
            Some((messages, published)) => {
                messages.push(message);
                published.clone()
            }
            None => {
                let now = Instant::now();
                let turn = desk.turn.map_or(now, |last| now.max(last + swarm.pause));
                let issued = tokio::spawn(issue(Arc::clone(swarm), node.clone(), turn));
                let published = issued.map(|issued| issued.unwrap_or_else(|e| Err(broken(&e))));
                let published = published.boxed().shared();
                desk.next = Some((vec![message], published.clone()));
                desk.turn = Some(turn);
                desk.busy += 1;
                published
            }
        }
    };
    published.await
}

fn broken(error: &tokio::task::JoinError) -> CallError {
    CallError {
        certainty: Certainty::MayHaveHappened,
        class: ABORTED.name,
        text: error.to_string(),
    }
}

/// Waits until the time `turn`, and publishes a file with all messages that have arrived by then.
async fn issue(swarm: Arc<Swarm>, node: Node, turn: Instant) -> Result<(), CallError> {
    tokio::time::sleep_until(turn.into()).await;
    let next = lock(&swarm.member(&node).desk).next.take();
    let messages = next.map_or_else(Vec::new, |(messages, _)| messages);
    let issued = share(&swarm, &node, messages).await;
    lock(&swarm.member(&node).desk).busy -= 1;
    issued
}

/// Writes the messages to a file on a node, and tells the node's daemon to share the file.
async fn share(swarm: &Swarm, node: &Node, messages: Vec<i64>) -> Result<(), CallError> {
    let opened = swarm.access.open(node).await;
    let mut link = opened.map_err(|why| CallError::unsent(NO_CONNECTION, why))?;
    let (file, content) = File::new(&node.name, messages, &swarm.access.tracker());
    let written = swarm.disks.put(node, &file.name, content).await;
    written.map_err(|why| CallError::unsent(NO_DISK.name, why))?;
    let added = link.add(&file).await.map_err(|e| of_addition(&e));
    if let Err(error) = &added
        && error.certainty == Certainty::DidNotHappen
    {
        return added;
    }
    // List the file even if the daemon's answer was lost, because the daemon may be sharing the file anyway.
    let file = Arc::new(file);
    swarm.list(Arc::clone(&file));
    added?;
    let checked = link.await_whole(&file).await;
    checked.map_err(|e| after_addition(&e))
}

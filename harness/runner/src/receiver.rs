//! Lets a client say which node got its call, if that is not its own.
//!
//! The end of the call then names that node. Its beginning names the client's own node, and checks go by that: they ask what the
//! clients of each node can do and see. Availability is measured for the node that got the call.

use std::{cell::Cell, sync::Arc};

use control::Node;
use history::NodeId;

tokio::task_local! {
    static RECEIVER: (Arc<[Node]>, Cell<Option<NodeId>>);
}

/// Notes that the open call goes to the node with this name. The last note counts, even if the call then times out. Does nothing
/// outside the task of [`Client::invoke`](crate::Client::invoke), or if no node with clients has this name.
pub fn sent_to(node: &str) {
    let _ = RECEIVER.try_with(|(nodes, receiver)| {
        if let Some(at) = nodes.iter().position(|it| it.name == node) {
            receiver.set(Some(NodeId(at as u16)));
        }
    });
}

/// Runs a worker whose clients may name these nodes.
pub(crate) fn among<F: Future>(nodes: Arc<[Node]>, work: F) -> impl Future<Output = F::Output> {
    RECEIVER.scope((nodes, Cell::new(None)), work)
}

/// Returns the node of the last note, and forgets it.
pub(crate) fn take() -> Option<NodeId> {
    RECEIVER.with(|(_, receiver)| receiver.take())
}

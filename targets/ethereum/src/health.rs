//! Checks whether all Ethereum nodes agree on one chain, and whether this chain grows.

use kit::Node;
use serde_json::json;

use crate::rpc::{Rpc, RpcError};

/// What one node says about its chain.
#[derive(Debug, Clone)]
pub(crate) struct View {
    /// The number of peers to which the node is connected.
    peers: usize,
    /// The number of the last block.
    head: usize,
    /// The hash of the block that was asked for, if the node has it.
    marked: Option<String>,
}

/// Asks a node for its number of peers, the number of its last block, and the hash of the block with the number `mark`.
pub(crate) async fn look(node: &Rpc, mark: Option<usize>) -> Result<View, RpcError> {
    let size = |told: u128| usize::try_from(told).map_err(|_| RpcError::malformed(200, told));
    let marked = match mark {
        Some(mark) => {
            let asked = json!([format!("{mark:#x}"), false]);
            let block = node.ask("eth_getBlockByNumber", asked).await?;
            block["hash"].as_str().map(str::to_owned)
        }
        None => None,
    };
    Ok(View {
        peers: size(node.number("net_peerCount", json!([])).await?)?,
        head: size(node.number("eth_blockNumber", json!([])).await?)?,
        marked,
    })
}

/// A repeated check that the chain grows on every node. The first check records the height of the longest chain as the *mark*. The
/// nodes agree once they all have the same block at the mark, and enough blocks after it. The blocks after the mark are needed
/// because a node that abandons a fork drops the fork's payments from its chain. These payments need time to be included again and
/// confirmed.
#[derive(Debug)]
pub(crate) struct Growth {
    /// The number of the block that the nodes must have in common.
    pub(crate) mark: Option<usize>,
    /// How many blocks must follow the mark.
    more: usize,
}

impl Growth {
    /// Creates the check, without a mark yet. A payment is confirmed when `confirmations` blocks follow its block.
    pub(crate) fn new(confirmations: usize) -> Self {
        Self {
            mark: None,
            // Add a margin, because a payment that arrives while a block is being made only gets into the next block.
            more: confirmations + 2,
        }
    }

    /// Checks the views of all nodes. If the nodes do not agree yet, returns the node at fault and the reason.
    pub(crate) fn check(&mut self, views: &[(Node, View)]) -> Result<(), (Node, String)> {
        let Some((first, _)) = views.first() else {
            return Ok(());
        };
        let others = views.len().saturating_sub(1);
        // A node that is alone also takes one peer from each other node, so blame the node with the fewest peers.
        let loneliest = views.iter().min_by_key(|(_, view)| view.peers);
        if let Some((node, view)) = loneliest.filter(|(_, view)| view.peers < others) {
            let there = view.peers;
            return Err((
                node.clone(),
                format!("it is connected to {there} of {others} nodes"),
            ));
        }
        let longest = views.iter().map(|(_, view)| view.head).max().unwrap_or(0);
        let Some(mark) = self.mark else {
            self.mark = Some(longest);
            return Err((
                first.clone(),
                "it is not yet known whether the chains are growing".to_owned(),
            ));
        };
        let wanted = mark + self.more;
        if let Some((node, view)) = views.iter().find(|(_, view)| view.head < wanted) {
            let head = view.head;
            return Err((
                node.clone(),
                format!("it has {head} blocks, but should have {wanted}"),
            ));
        }
        let differs = |pair: &&[(Node, View)]| pair[0].1.marked != pair[1].1.marked;
        match views.windows(2).find(differs) {
            Some(pair) => {
                self.mark = Some(longest);
                let (one, other) = (&pair[0].0, &pair[1].0);
                Err((
                    other.clone(),
                    format!("{one} and {other} have different blocks at height {mark}"),
                ))
            }
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn views(all: &[(usize, usize, &str)]) -> Vec<(Node, View)> {
        let view = |(at, (peers, head, marked)): (usize, &(usize, usize, &str))| {
            let node = Node::new(format!("n{at}"), "10.77.0.1");
            let marked = Some((*marked).to_owned());
            let (peers, head) = (*peers, *head);
            (
                node,
                View {
                    peers,
                    head,
                    marked,
                },
            )
        };
        all.iter().enumerate().map(view).collect()
    }

    #[test]
    fn chains_agree_if_they_grow_from_the_same_block() {
        let mut growth = Growth::new(1);
        let first = growth.check(&views(&[(1, 7, ""), (1, 5, "")]));
        assert!(first.is_err() && growth.mark == Some(7));
        assert!(growth.check(&views(&[(1, 10, "a"), (1, 9, "a")])).is_err());
        assert_eq!(growth.check(&views(&[(1, 10, "a"), (1, 10, "a")])), Ok(()));
    }

    #[test]
    fn a_fork_begins_the_wait_again() {
        let mut growth = Growth::new(0);
        let _ = growth.check(&views(&[(1, 7, ""), (1, 7, "")]));
        let fork = growth.check(&views(&[(1, 9, "a"), (1, 12, "b")]));
        assert!(fork.unwrap_err().1.contains("different") && growth.mark == Some(12));
    }

    #[test]
    fn a_node_that_is_alone_is_not_healthy_unless_there_is_no_other() {
        let mut growth = Growth::new(0);
        let _ = growth.check(&views(&[(0, 1, "a")]));
        assert_eq!(growth.check(&views(&[(0, 3, "a")])), Ok(()));
        let alone = growth.check(&views(&[(1, 3, "a"), (0, 3, "a"), (1, 3, "a")]));
        assert_eq!(alone.unwrap_err().0.name, "n1");
    }
}

//! Moves slots (groups of keys) between the nodes while clients work. Every two seconds, the busiest node gives its busiest slot
//! to the node with the fewest calls. Source: M. Kleppmann, "Designing Data-Intensive Applications", 2017, chapter 6: rebalancing
//! partitions.
//!
//! How a slot moves depends on [`Reshard`]:
//!
//! - *Careful*: the old owner refuses calls on the slot, and keeps sending a copy until the new owner confirms it. Callers wait
//!   until this confirmation. The old owner then redirects them to the new owner. Kills and lost messages just prolong the wait.
//! - *Careless*: the old owner keeps performing calls on the slot until the new owner has the copy. Writes that arrive while the
//!   copy is on its way are missing from the copy, and are lost.

use std::{sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use super::{
    MESSAGE, Sharded,
    map::Location,
    shard::{Record, Shard},
    task::Changes,
};
use crate::{chronicle::Level, options::Reshard, peers::Reply, wire::Answer};

/// The time between two moves from one node.
const ROUND: Duration = Duration::from_secs(2);
/// The simulated time for copying a slot. A slot here has only a few keys, but a slot in a real store holds gigabytes.
const COPYING: Duration = Duration::from_millis(200);

/// A copy of a slot on its way to another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Parcel {
    slot: u64,
    to: Location,
    contents: Changes,
}

impl Sharded {
    /// Gives a slot to another node whenever this node is the busiest. Runs forever.
    pub(super) async fn rebalance(self: Arc<Self>) {
        // The node may have been killed while it gave a slot away.
        if let Some(parcel) = self.shard.unfinished().await {
            self.hand_over(parcel).await;
        }
        let mut before = vec![0; self.peers.members().len()];
        loop {
            sleep(ROUND).await;
            let mut recent = Vec::new();
            for (node, before) in before.iter_mut().enumerate() {
                let calls = self.calls(node).await;
                recent.push(calls.map(|calls| calls.saturating_sub(*before)));
                *before = calls.unwrap_or(*before);
            }
            let slot = self.shard.busiest();
            if let (Some(slot), Some(to)) = (slot, relief(self.peers.me, &recent))
                && let Ok(parcel) = self.shard.pack(slot, to, self.reshard).await
            {
                self.hand_over(parcel).await;
            }
        }
    }

    /// Returns how many calls have used the keys of a node since that node was started.
    async fn calls(&self, node: usize) -> Option<u64> {
        if node == self.peers.me {
            return Some(self.shard.calls());
        }
        let reply = self.peers.call(node, "/peer/shard/load", &(), MESSAGE);
        match reply.await {
            Ok(Reply { status: 200, body }) => serde_json::from_slice(&body).ok(),
            _ => None,
        }
    }

    /// Sends a slot to its new node, and then redirects callers to that node.
    async fn hand_over(&self, parcel: Parcel) {
        let name = |node: usize| &self.peers.members()[node].name;
        let (slot, to) = (parcel.slot, name(parcel.to.node));
        let tell = |words: String| self.chronicle.tell(Level::Info, &words);
        tell(format!("slot {slot} moves to {to}"));
        loop {
            sleep(COPYING).await;
            let node = parcel.to.node;
            let reply = self.peers.call(node, "/peer/shard/take", &parcel, MESSAGE);
            let taken = matches!(reply.await, Ok(Reply { status: 200, .. }));
            if taken && self.shard.leave(&parcel).await.is_ok() {
                let to = name(self.shard.map.location(slot).node);
                return tell(format!("slot {slot} is on {to}"));
            }
            if !taken && self.reshard == Reshard::Careless {
                return tell(format!("slot {slot} stays, because {to} did not take it"));
            }
            // The other node may have the slot although its answer was lost. So retry until it confirms the move.
        }
    }
}

/// Returns the node with the fewest calls if `me` has the most. `calls` has `None` for nodes that did not answer.
fn relief(me: usize, calls: &[Option<u64>]) -> Option<usize> {
    let known = calls.iter().enumerate();
    let known = known.filter_map(|(node, calls)| Some(((*calls)?, node)));
    let (most, least) = (known.clone().max()?, known.min()?);
    (most.1 == me && most.0 > least.0).then_some(least.1)
}

impl Shard {
    /// Returns how many calls have used the keys of this node since the node was started.
    pub(crate) fn calls(&self) -> u64 {
        self.load().all
    }

    /// Returns the slot on this node that has received the most calls since this function last ran.
    fn busiest(&self) -> Option<u64> {
        let recent = std::mem::take(&mut self.load().recent).into_iter();
        let here = recent.filter(|(slot, _)| self.map.location(*slot).node == self.map.me);
        here.max_by_key(|(_, calls)| *calls).map(|(slot, _)| slot)
    }

    /// Copies a slot for another node. A careful node also stops using the slot.
    pub(super) async fn pack(
        &self,
        slot: u64,
        to: usize,
        reshard: Reshard,
    ) -> Result<Parcel, Answer> {
        let mut data = self.lock().await?;
        let to = Location {
            moves: self.map.location(slot).moves + 1,
            node: to,
        };
        if reshard == Reshard::Careful {
            data.write(Record::Leaving(slot, to), &self.map)?;
        }
        let contents = data.contents.part(|key| self.map.slot(key) == slot);
        Ok(Parcel { slot, to, contents })
    }

    /// Returns the slot that was on its way to another node when this node was killed.
    pub(super) async fn unfinished(&self) -> Option<Parcel> {
        let data = self.data.lock().await;
        let (slot, to) = data.leaving?;
        let contents = data.contents.part(|key| self.map.slot(key) == slot);
        Some(Parcel { slot, to, contents })
    }

    /// Takes over a slot. Does nothing if this node has already received it.
    pub(super) async fn take(&self, parcel: Parcel) -> Result<(), Answer> {
        let Parcel { slot, to, contents } = parcel;
        let mut data = self.lock().await?;
        match to > self.map.location(slot) {
            true => data.write(Record::Taken(slot, to, contents), &self.map),
            false => Ok(()),
        }
    }

    /// Removes a slot after another node has taken it over. Does nothing if the slot has come back in the meantime.
    pub(super) async fn leave(&self, parcel: &Parcel) -> Result<(), Answer> {
        let mut data = self.lock().await?;
        match parcel.to > self.map.location(parcel.slot) {
            true => data.write(Record::Left(parcel.slot, parcel.to), &self.map),
            false => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_busiest_node_gives_to_the_idlest_one_that_answers() {
        let calls = [Some(5), Some(90), None, Some(3)];
        let all: Vec<_> = (0..4).map(|me| relief(me, &calls)).collect();
        assert_eq!(all, [None, Some(3), None, None]);
        assert_eq!(relief(1, &[Some(7), Some(7)]), None);
        assert_eq!(relief(0, &[Some(7), None]), None);
    }
}

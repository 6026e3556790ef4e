//! The Raft state machine of the embedded store. It applies the entries of the log, and is rebuilt from the log after every
//! start.

use std::{
    io::{self, Cursor},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use openraft::{
    EmptyNode, Entry, EntryPayload, LogId, OptionalSend, RaftSnapshotBuilder, Snapshot,
    SnapshotMeta, StorageError, StorageIOError, StoredMembership, storage::RaftStateMachine,
};

use super::{
    Proposal, Types,
    time::{LogTime, Stamp},
};
use crate::{
    state::{Applied, State, Summary},
    wire::{Answer, Call},
};

/// The state, shared by the Raft task that changes it and the requests that read it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Machine(Arc<Mutex<Replica>>);

#[derive(Debug, Default)]
struct Replica {
    applied: Option<LogId<u64>>,
    membership: StoredMembership<u64, EmptyNode>,
    time: LogTime,
    state: State,
}

impl Machine {
    /// Answers a read-only call.
    pub(crate) fn answer(&self, call: Call) -> Answer {
        self.replica().state.answer(call)
    }
    /// Returns the timestamp for an entry that is about to be proposed. The timestamp comes from the log's own clock (`LogTime`),
    /// not the wall clock.
    pub(crate) fn time(&self) -> Stamp {
        self.replica().time.stamp()
    }
    /// Summarizes the state. Returns `None` if no entry was applied yet.
    pub(crate) fn summary(&self) -> Option<Summary> {
        let replica = self.replica();
        let index = replica.applied?.index;
        Some(replica.state.summary(format!("raft index {index}")))
    }
    fn replica(&self) -> MutexGuard<'_, Replica> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId<u64>>, StoredMembership<u64, EmptyNode>), StorageError<u64>> {
        let replica = self.replica();
        Ok((replica.applied, replica.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Applied>, StorageError<u64>>
    where
        I: IntoIterator<Item = Entry<Types>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut replica = self.replica();
        let applied = entries.into_iter().map(|entry| {
            replica.applied = Some(entry.log_id);
            let leader = entry.log_id.leader_id;
            match entry.payload {
                EntryPayload::Blank => {
                    replica.time.pass(leader, None);
                    Applied::Nothing
                }
                EntryPayload::Normal(Proposal { call, at, .. }) => {
                    let now = replica.time.pass(leader, at);
                    replica.state.perform(call, now)
                }
                EntryPayload::Membership(membership) => {
                    replica.membership = StoredMembership::new(Some(entry.log_id), membership);
                    Applied::Nothing
                }
            }
        });
        Ok(applied.collect())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(
        &mut self,
    ) -> Result<Box<Cursor<Vec<u8>>>, StorageError<u64>> {
        Err(no_snapshots())
    }

    async fn install_snapshot(
        &mut self,
        _: &SnapshotMeta<u64, EmptyNode>,
        _: Box<Cursor<Vec<u8>>>,
    ) -> Result<(), StorageError<u64>> {
        Err(no_snapshots())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<Types>>, StorageError<u64>> {
        Ok(None)
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    async fn build_snapshot(&mut self) -> Result<Snapshot<Types>, StorageError<u64>> {
        Err(no_snapshots())
    }
}

/// Returns the error for every request for a snapshot. The configuration keeps the whole log, so Raft never requests a
/// snapshot. If someone changes that setting and Raft does request one, this error stops Raft.
fn no_snapshots() -> StorageError<u64> {
    let reason = io::Error::other("the log is kept whole: there are no snapshots");
    StorageIOError::read_snapshot(None, &reason).into()
}

//! The client traits for three workloads on table rows. A `Groups` client inserts a row only if the row's group is empty. A
//! `Snapshot` client reads several rows atomically. A `TimestampedRows` client inserts rows with the database's own timestamps.

use std::future::Future;

use history::{
    Key, Outcome, Reason,
    ops::{
        Guarded, GuardedCall, GuardedReturn, Monotonic, MonotonicCall, MonotonicOp,
        MonotonicReturn, SnapshotCall, SnapshotReturn, Stamped,
    },
};
use runner::Client;
use workloads::{Lacks, Snapshots, Timestamps, Workload, WriteSkew};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, only, prepared, read},
};

/// A client that can insert a row into an empty group. A group consists of all rows with the same key.
pub trait Groups: Session {
    /// Creates the objects that groups need, such as two tables.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Checks whether a group is empty and inserts a row if it is, in one transaction. Returns whether the row was inserted.
    ///
    /// An implementation should put even-numbered and odd-numbered rows in different tables. That way, two inserts into a group
    /// have no write-write conflict, and only the check for an empty group can prevent the second insert.
    fn insert(
        &mut self,
        group: &Key,
        row: i64,
    ) -> impl Future<Output = Result<bool, Self::Error>> + Send;
}

impl<S: Groups> Client<Guarded> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &GuardedCall) -> Outcome<GuardedReturn> {
        match changed::<S, _>(self.0.insert(&call.key, call.row).await) {
            Outcome::Ok(true) => Outcome::Ok(GuardedReturn),
            Outcome::Ok(false) => Outcome::Fail(Reason::new("occupied")),
            Outcome::Fail(why) => Outcome::Fail(why),
            Outcome::Info(why) => Outcome::Info(why),
        }
    }
}

impl<S: Groups> WorkloadClient<WriteSkew> for AsClient<S> {
    async fn prepare(&mut self, _: &<WriteSkew as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

/// A client that can read several registers atomically.
pub trait Snapshot: Session {
    /// Creates the objects that registers need, such as a table.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Writes a value to a register.
    fn write(
        &mut self,
        key: &Key,
        value: i64,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Reads these registers in one transaction. Returns their values in the same order, with `None` for an absent register.
    fn values(
        &mut self,
        keys: &[Key],
    ) -> impl Future<Output = Result<Vec<Option<i64>>, Self::Error>> + Send;
}

impl<S: Snapshot> Client<history::ops::Snapshot> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &SnapshotCall) -> Outcome<SnapshotReturn> {
        match call {
            SnapshotCall::Write { key, value } => {
                let written = self.0.write(key, *value).await;
                changed::<S, _>(written.map(|()| SnapshotReturn::Done))
            }
            SnapshotCall::Read(keys) => {
                read::<S, _>(self.0.values(keys).await.map(SnapshotReturn::Values))
            }
        }
    }
}

impl<S: Snapshot> WorkloadClient<Snapshots> for AsClient<S> {
    async fn prepare(&mut self, _: &<Snapshots as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

/// A client that can insert rows with timestamps that the database assigns.
pub trait TimestampedRows: Session {
    /// Creates the objects that rows need, such as a table.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Reads the largest value in a table, and inserts a row with the next higher value and the database's timestamp. Both steps
    /// are in one transaction. Returns the new row.
    fn insert_next(
        &mut self,
        table: &Key,
    ) -> impl Future<Output = Result<Stamped, Self::Error>> + Send;
    /// Reads all rows of a table in the order of their timestamps.
    fn rows(
        &mut self,
        table: &Key,
    ) -> impl Future<Output = Result<Vec<Stamped>, Self::Error>> + Send;
}

impl<S: TimestampedRows> Client<Monotonic> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &MonotonicCall) -> Outcome<MonotonicReturn> {
        let table = only(&call.key);
        match call.op {
            MonotonicOp::Add => changed::<S, _>(
                self.0
                    .insert_next(&table)
                    .await
                    .map(MonotonicReturn::Inserted),
            ),
            MonotonicOp::Read => read::<S, _>(self.0.rows(&table).await.map(MonotonicReturn::Rows)),
        }
    }
}

impl<S: TimestampedRows> WorkloadClient<Timestamps> for AsClient<S> {
    async fn prepare(&mut self, _: &<Timestamps as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

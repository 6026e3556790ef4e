//! The trait that a client implements for the lock workload. In this workload, clients take locks and write to the resources that
//! the locks protect.

use std::future::Future;

use history::{
    Key, Outcome, Reason,
    ops::{LockOp, LockReturn, Protected, ProtectedCall, ProtectedReturn},
};
use runner::Client;
use workloads::{Lacks, Locks, Workload};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, only, prepared, read},
};

/// A client that can acquire locks and write to the resources that they protect.
pub trait Lock: Session {
    /// Creates whatever the system needs to store locks, such as a table.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Tries to acquire a lock without waiting. Returns a fencing token that is larger than all earlier tokens of this lock, or
    /// `None` if another client has the lock. The system may revoke the lock after a while.
    fn acquire(
        &mut self,
        lock: &Key,
    ) -> impl Future<Output = Result<Option<i64>, Self::Error>> + Send;
    /// Releases a lock that this client acquired, and returns whether the client still had it.
    fn release(&mut self, lock: &Key) -> impl Future<Output = Result<bool, Self::Error>> + Send;
    /// Appends `token` to the resource that a lock protects, and returns whether the token was written. If `fenced` is set, a
    /// resource that already holds a larger token refuses the write.
    fn write(
        &mut self,
        lock: &Key,
        token: i64,
        fenced: bool,
    ) -> impl Future<Output = Result<bool, Self::Error>> + Send;
    /// Reads the tokens from the resource that a lock protects, in the order in which they were written.
    fn tokens(&mut self, lock: &Key) -> impl Future<Output = Result<Vec<i64>, Self::Error>> + Send;
}

impl<S: Lock> Client<Protected> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &ProtectedCall) -> Outcome<ProtectedReturn> {
        let refused = |why| Outcome::Fail(Reason::new(why));
        match call {
            ProtectedCall::Lock(call) => {
                let lock = only(&call.key);
                match call.op {
                    LockOp::Acquire => match changed::<S, _>(self.0.acquire(&lock).await) {
                        Outcome::Ok(Some(token)) => {
                            Outcome::Ok(ProtectedReturn::Lock(LockReturn::Token(token)))
                        }
                        Outcome::Ok(None) => refused("taken"),
                        Outcome::Fail(why) => Outcome::Fail(why),
                        Outcome::Info(why) => Outcome::Info(why),
                    },
                    LockOp::Release => match changed::<S, _>(self.0.release(&lock).await) {
                        Outcome::Ok(true) => Outcome::Ok(ProtectedReturn::Lock(LockReturn::Done)),
                        Outcome::Ok(false) => refused("not-held"),
                        Outcome::Fail(why) => Outcome::Fail(why),
                        Outcome::Info(why) => Outcome::Info(why),
                    },
                }
            }
            ProtectedCall::Write { key, token, fenced } => {
                match changed::<S, _>(self.0.write(&only(key), *token, *fenced).await) {
                    Outcome::Ok(true) => Outcome::Ok(ProtectedReturn::Written),
                    Outcome::Ok(false) => refused("older-token"),
                    Outcome::Fail(why) => Outcome::Fail(why),
                    Outcome::Info(why) => Outcome::Info(why),
                }
            }
            ProtectedCall::Read { key } => {
                read::<S, _>(self.0.tokens(&only(key)).await.map(ProtectedReturn::Tokens))
            }
        }
    }
}

impl<S: Lock> WorkloadClient<Locks> for AsClient<S> {
    async fn prepare(&mut self, _: &<Locks as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

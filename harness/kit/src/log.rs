//! The interface of a client for the log workload, in which clients send messages to logs and consume them, as with a message
//! broker. The watch workload uses the same trait: its messages are changes to the data, and their offsets are revisions.

use std::future::Future;

use history::{
    Key, Outcome, Reason,
    ops::{self, LogCall, LogReturn, LogSeen, LogStep, Record},
};
use runner::Client;
use workloads::{Lacks, Logs, Watches, Workload};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, prepared, read},
};

/// A client that can send messages to logs and consume them.
pub trait Log: Session {
    /// The functions that this client lacks: `subscribe`, `txn`, both, or neither.
    const LACKS: &'static [&'static str] = &["subscribe", "txn"];
    /// Creates the objects that logs need, such as topics.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Appends a message to a log. Returns the message's offset if the system reports one.
    fn send(
        &mut self,
        log: &Key,
        message: i64,
    ) -> impl Future<Output = Result<Option<i64>, Self::Error>> + Send;
    /// Consumes exactly these logs from now on. If `from_start` is true, the client begins at the start of each log. Otherwise,
    /// it continues at its last position in each log, or begins at the start if it has no position there yet.
    fn assign(
        &mut self,
        logs: &[Key],
        from_start: bool,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Subscribes to these logs. From now on, the system decides which of them this client consumes.
    fn subscribe(&mut self, _logs: &[Key]) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Returns the next messages in the logs that this client consumes. The result is empty if there are none yet.
    fn poll(&mut self)
    -> impl Future<Output = Result<Vec<(Key, Vec<Record>)>, Self::Error>> + Send;
    /// Runs these steps in one transaction.
    fn txn(
        &mut self,
        _steps: &[LogStep],
    ) -> impl Future<Output = Result<Vec<LogSeen>, Self::Error>> + Send {
        async { Ok(Vec::new()) }
    }
    /// Returns the logs that the system has assigned to this client, or taken away from it, since the last call of this method.
    fn rebalanced(&mut self) -> Vec<Key> {
        Vec::new()
    }
}

impl<S: Log> Client<ops::Log> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &LogCall) -> Outcome<LogReturn> {
        let unsupported = || Outcome::Fail(Reason::new("unsupported"));
        let did = |steps: Vec<LogSeen>, rebalanced: Vec<Key>| LogReturn::Did {
            steps: steps.into(),
            rebalanced: rebalanced.into(),
        };
        match call {
            LogCall::Assign { keys, from_start } => {
                let assigned = self.0.assign(keys, *from_start).await;
                read::<S, _>(assigned.map(|()| LogReturn::Done))
            }
            LogCall::Subscribe(_) if S::LACKS.contains(&"subscribe") => unsupported(),
            LogCall::Subscribe(keys) => {
                read::<S, _>(self.0.subscribe(keys).await.map(|()| LogReturn::Done))
            }
            LogCall::Do(steps) => match &**steps {
                [LogStep::Send { key, value }] => {
                    let sent = self.0.send(key, *value).await;
                    changed::<S, _>(sent.map(|offset| did(vec![LogSeen::Sent(offset)], Vec::new())))
                }
                [LogStep::Poll] => match read::<S, _>(self.0.poll().await) {
                    Outcome::Ok(records) => {
                        let rebalanced = self.0.rebalanced();
                        Outcome::Ok(did(vec![LogSeen::Polled(records)], rebalanced))
                    }
                    Outcome::Fail(why) => Outcome::Fail(why),
                    Outcome::Info(why) => Outcome::Info(why),
                },
                _ if S::LACKS.contains(&"txn") => unsupported(),
                steps => match changed::<S, _>(self.0.txn(steps).await) {
                    Outcome::Ok(seen) => Outcome::Ok(did(seen, self.0.rebalanced())),
                    Outcome::Fail(why) => Outcome::Fail(why),
                    Outcome::Info(why) => Outcome::Info(why),
                },
            },
            // Schism's workloads make neither of these calls. `Crash` asks for a new client, and is not needed because the runner
            // already replaces the client after every call with an unknown outcome.
            LogCall::Crash | LogCall::Locate(_) => unsupported(),
        }
    }
}

impl<S: Log> WorkloadClient<Logs> for AsClient<S> {
    async fn prepare(&mut self, _: &<Logs as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)?;
        Ok(Lacks::these(S::LACKS.iter().copied()))
    }
}

impl<S: Log> WorkloadClient<Watches> for AsClient<S> {
    async fn prepare(&mut self, _: &<Watches as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)?;
        Ok(Lacks::these(S::LACKS.iter().copied()))
    }
}

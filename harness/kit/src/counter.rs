//! The interface of a client for the counter workload, in which clients add to numbers and read them.

use std::future::Future;

use history::{
    Key, Outcome,
    ops::{self, CounterCall, CounterOp, CounterReturn},
};
use runner::Client;
use workloads::{Counters, Lacks, Workload};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, only, prepared, read},
};

/// A client that can add to counters and read them.
pub trait Counter: Session {
    /// The functions of the workload that this client lacks. If the system has only one counter, list the special name `keys`
    /// here. It stands for the ability to keep several counters, each under its own key.
    const LACKS: &'static [&'static str] = &[];
    /// Creates the objects that counters need, such as a table.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Adds an amount, which may be negative. Returns the counter's new value if the database reports it.
    fn add(
        &mut self,
        counter: &Key,
        amount: i64,
    ) -> impl Future<Output = Result<Option<i64>, Self::Error>> + Send;
    /// Reads a counter. Returns zero if nothing was ever added.
    fn sum(&mut self, counter: &Key) -> impl Future<Output = Result<i64, Self::Error>> + Send;
}

impl<S: Counter> Client<ops::Counter> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &CounterCall) -> Outcome<CounterReturn> {
        let counter = only(&call.key);
        match call.op {
            CounterOp::Add(amount) => changed::<S, _>(
                self.0
                    .add(&counter, amount)
                    .await
                    .map(|sum| sum.map_or(CounterReturn::Done, CounterReturn::Value)),
            ),
            CounterOp::Read => read::<S, _>(self.0.sum(&counter).await.map(CounterReturn::Value)),
        }
    }
}

impl<S: Counter> WorkloadClient<Counters> for AsClient<S> {
    async fn prepare(&mut self, _: &<Counters as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)?;
        Ok(Lacks::these(S::LACKS.iter().copied()))
    }
}

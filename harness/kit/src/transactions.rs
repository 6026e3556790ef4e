//! The interface of a client for the transaction workloads, in which each transaction reads and writes several keys.

use std::future::Future;

use history::{Outcome, Txn, TxnCall, TxnOp, TxnReturn, TxnStep};
use runner::Client;
use workloads::{Lacks, ListAppend, RwRegister};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, prepared, read},
};

/// A client that can run transactions. Each key holds either a list of integers or a single integer (a register).
pub trait Transactions: Session {
    /// Creates the objects that transactions need, such as tables.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Runs these steps in one transaction and commits it. Returns the results of the reads, in their order. If the commit itself
    /// returns an error, the outcome is unknown, unless the database says that it refused the commit.
    fn txn(
        &mut self,
        steps: &[TxnStep],
    ) -> impl Future<Output = Result<TxnReturn, Self::Error>> + Send;
}

impl<S: Transactions> Client<Txn> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, TxnCall(steps): &TxnCall) -> Outcome<TxnReturn> {
        let result = self.0.txn(steps).await;
        match steps.iter().all(|step| step.op == TxnOp::Read) {
            true => read::<S, _>(result),
            false => changed::<S, _>(result),
        }
    }
}

impl<S: Transactions> WorkloadClient<ListAppend> for AsClient<S> {
    async fn prepare(
        &mut self,
        _: &<ListAppend as workloads::Workload>::Settings,
    ) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

impl<S: Transactions> WorkloadClient<RwRegister> for AsClient<S> {
    async fn prepare(
        &mut self,
        _: &<RwRegister as workloads::Workload>::Settings,
    ) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

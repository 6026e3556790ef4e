//! The interface of a client for the workload `predicates`, whose transactions change rows and read ranges of them.

use history::{
    Outcome,
    ops::{Predicates, RowStep, TableRow},
};
use runner::Client;
use workloads::{Lacks, Tables, TransactionSettings};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, prepared, read},
};

/// A client that can run transactions on rows. [`RowOp`](history::ops::RowOp) says what each step does.
pub trait Rows: Session {
    /// Creates the table, and an index on the values of its rows.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Runs these steps in one transaction and commits it. Returns the rows of each step.
    fn transact(
        &mut self,
        steps: &[RowStep],
    ) -> impl Future<Output = Result<Vec<Vec<TableRow>>, Self::Error>> + Send;
}

impl<S: Rows> Client<Predicates> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, steps: &Vec<RowStep>) -> Outcome<Vec<Vec<TableRow>>> {
        let result = self.0.transact(steps).await;
        match steps.iter().any(|step| step.writes()) {
            true => changed::<S, _>(result),
            false => read::<S, _>(result),
        }
    }
}

impl<S: Rows> WorkloadClient<Tables> for AsClient<S> {
    async fn prepare(&mut self, _: &TransactionSettings) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

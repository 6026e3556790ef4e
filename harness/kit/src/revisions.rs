//! The interface of a client for the workload `revisions`.

use history::{
    Outcome,
    ops::{Mvcc, MvccCall, MvccReturn},
};
use runner::Client;
use workloads::{Lacks, Revisions, revisions::RevisionSettings};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, read},
};

/// A client of a key-value store with revisions.
pub trait Revised: Session {
    /// Returns the functions that the client must not be asked for, such as `compact`.
    fn lacks(&self) -> Lacks {
        Lacks::default()
    }
    /// Makes a call. A refusal that [`MvccReturn`] has a word for is an answer, and not an error.
    fn call(
        &mut self,
        call: &MvccCall,
    ) -> impl Future<Output = Result<MvccReturn, Self::Error>> + Send;
}

impl<S: Revised> Client<Mvcc> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &MvccCall) -> Outcome<MvccReturn> {
        let result = self.0.call(call).await;
        match call {
            MvccCall::Range { .. } | MvccCall::Follow { .. } => read::<S, _>(result),
            _ => changed::<S, _>(result),
        }
    }
}

impl<S: Revised> WorkloadClient<Revisions> for AsClient<S> {
    async fn prepare(&mut self, _: &RevisionSettings) -> Result<Lacks, String> {
        Ok(self.0.lacks())
    }
}

//! The interface that a client implements to support the unique-ids workload. In this workload, every call asks for a new id.

use std::future::Future;

use history::{
    Key, Outcome,
    ops::{self, UniqueIdsCall, UniqueIdsReturn},
};
use runner::Client;
use workloads::{Lacks, Workload};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, prepared},
};

/// A client that can ask for new ids.
pub trait UniqueIds: Session {
    /// Creates whatever the database needs to generate ids, such as a sequence.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Returns a new id that is different from all others.
    fn generate(&mut self) -> impl Future<Output = Result<Key, Self::Error>> + Send;
}

impl<S: UniqueIds> Client<ops::UniqueIds> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, _: &UniqueIdsCall) -> Outcome<UniqueIdsReturn> {
        changed::<S, _>(self.0.generate().await.map(UniqueIdsReturn))
    }
}

impl<S: UniqueIds> WorkloadClient<workloads::UniqueIds> for AsClient<S> {
    async fn prepare(
        &mut self,
        _: &<workloads::UniqueIds as Workload>::Settings,
    ) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

//! The interface of a client for the election workload, in which clients ask which node is the leader.

use std::future::Future;

use history::{
    Outcome,
    ops::{self, ElectionCall, ElectionReturn},
};
use runner::Client;
use workloads::{Elections, Lacks, Workload};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{prepared, read},
};

/// A client that can ask for the leader.
pub trait Election: Session {
    /// Creates the objects that elections need.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Returns the current term, and its leader if one is known. In systems where the clients themselves are the candidates, this
    /// client first stands for election.
    fn leader(&mut self) -> impl Future<Output = Result<ElectionReturn, Self::Error>> + Send;
}

impl<S: Election> Client<ops::Election> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, _: &ElectionCall) -> Outcome<ElectionReturn> {
        read::<S, _>(self.0.leader().await)
    }
}

impl<S: Election> WorkloadClient<Elections> for AsClient<S> {
    async fn prepare(&mut self, _: &<Elections as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)
    }
}

//! The interface of a client for the set workload, in which clients add elements to sets and read whole sets.

use std::future::Future;

use history::{
    Key, Outcome,
    ops::{self, SetCall, SetOp, SetReturn},
};
use runner::Client;
use workloads::{Lacks, Sets, Workload};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, only, prepared, read},
};

/// A client that can add to sets and read them.
pub trait Set: Session {
    /// The workload features that this client lacks. List `keys` here if the system has only one set, rather than one set
    /// for each key.
    const LACKS: &'static [&'static str] = &[];
    /// Creates whatever the system needs to store sets, such as a table.
    fn create(&mut self) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Adds an element to a set.
    fn add(
        &mut self,
        set: &Key,
        element: i64,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Reads all elements of a set, in any order. An element that is there twice is returned twice.
    fn elements(&mut self, set: &Key)
    -> impl Future<Output = Result<Vec<i64>, Self::Error>> + Send;
}

impl<S: Set> Client<ops::Set> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &SetCall) -> Outcome<SetReturn> {
        let set = only(&call.key);
        match call.op {
            SetOp::Add(element) => {
                changed::<S, _>(self.0.add(&set, element).await.map(|()| SetReturn::Done))
            }
            SetOp::Read => read::<S, _>(self.0.elements(&set).await.map(SetReturn::Elements)),
        }
    }
}

impl<S: Set> WorkloadClient<Sets> for AsClient<S> {
    async fn prepare(&mut self, _: &<Sets as Workload>::Settings) -> Result<Lacks, String> {
        prepared(self.0.create().await)?;
        Ok(Lacks::these(S::LACKS.iter().copied()))
    }
}

//! The interface of a client for the job workload, in which a cluster counts records.

use std::future::Future;

use history::{
    Key, Outcome,
    ops::{self, JobCall, JobOp, JobReturn, JobState},
};
use runner::Client;
use workloads::{Jobs, Lacks, job::JobSettings};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, only, prepared, read},
};

/// A client that can submit jobs and read their output.
pub trait Job: Session {
    /// Starts the processes of the first job. This happens before the run begins, so that faults hit the job's tasks and not its
    /// start-up. The job must not count anything until it is submitted. By default, this method does nothing.
    fn warm_up(
        &mut self,
        _job: &Key,
        _records: u32,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send {
        async { Ok(()) }
    }
    /// Submits a job that counts the numbers from 1 to `records`. Does not wait for the job.
    fn submit(
        &mut self,
        job: &Key,
        records: u32,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Returns the state of a job, and its records. Each record appears as many times as the job counted it. An implementation
    /// must read the state before the records. In the opposite order, a job could finish between the two reads. The result would
    /// then combine incomplete records with a successful state, and the job would seem to have lost records.
    fn output(
        &mut self,
        job: &Key,
    ) -> impl Future<Output = Result<(JobState, Vec<i64>), Self::Error>> + Send;
}

impl<J: Job> Client<ops::Job> for AsClient<J> {
    async fn invoke(&mut self, call: &JobCall) -> Outcome<JobReturn> {
        let job = only(&call.key);
        match call.op {
            JobOp::Submit(records) => {
                let accepted = self.0.submit(&job, records).await;
                changed::<J, _>(accepted.map(|()| JobReturn::Accepted))
            }
            JobOp::Read => {
                let output = self.0.output(&job).await;
                read::<J, _>(output.map(|(state, records)| JobReturn::Output(state, records)))
            }
        }
    }
}

impl<J: Job> WorkloadClient<Jobs> for AsClient<J> {
    async fn prepare(&mut self, settings: &JobSettings) -> Result<Lacks, String> {
        prepared(self.0.warm_up(&Key::Int(1), settings.records).await)
    }
}

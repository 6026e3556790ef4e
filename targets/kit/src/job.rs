//! The interface of a client for the job workload, in which a cluster counts records.

use std::future::Future;

use history::{
    Key, Outcome,
    ops::{self, JobCall, JobOp, JobReturn, JobState},
};
use runner::Client;
use workloads::Jobs;

use crate::{
    Session, Speaks, Via,
    session::{changed, only, read},
};

/// A client that can submit jobs and read their output.
pub trait Job: Session {
    /// Submits a job that counts the numbers from 1 to `records`. Does not wait for the job.
    fn submit(
        &mut self,
        job: &Key,
        records: u32,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Returns the state of a job, and each record as often as the job counted it. Read the state first: otherwise a job that
    /// succeeds in between seems to have lost records.
    fn output(
        &mut self,
        job: &Key,
    ) -> impl Future<Output = Result<(JobState, Vec<i64>), Self::Error>> + Send;
}

impl<J: Job> Client<ops::Job> for Via<J> {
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

impl<J: Job> Speaks<Jobs> for Via<J> {}

//! The operations on jobs that count records: clients submit a job, and read its state and its output. The input of a job with
//! `n` records is the numbers from 1 to `n`.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::json::{parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent jobs. Each is submitted once.
#[derive(Debug, Clone, PartialEq)]
pub struct Job;

/// A call about a job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JobCall {
    /// The job; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: JobOp,
}

/// The operations on a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobOp {
    /// Submits the job with this number of records. The call does not wait for the job.
    Submit(u32),
    /// Reads the state of the job, and then its output.
    Read,
}

/// The state of a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum JobState {
    /// The system does not know the job.
    Absent,
    /// The job was accepted, but no task has begun.
    Waiting,
    /// A task of the job has begun, and the job has not ended.
    Running,
    /// The system says that the job is done.
    Succeeded,
    /// The system has given up on the job.
    Failed,
}

/// The answer to a call about a job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobReturn {
    /// The job was accepted.
    Accepted,
    /// The state of the job, and the records in its output. A record that was counted twice is listed twice.
    Output(JobState, Vec<i64>),
}

impl Operation for Job {
    type Call = JobCall;
    type Return = JobReturn;
}

impl Codec for Job {
    fn encode_call(call: &JobCall) -> Fields {
        let (f, value) = match call.op {
            JobOp::Submit(records) => ("submit", Some(records.to_string())),
            JobOp::Read => ("output", None),
        };
        let key = call.key.clone();
        Fields { f, key, value }
    }

    fn encode_return(_: &JobCall, ret: &JobReturn) -> Option<String> {
        match ret {
            JobReturn::Accepted => None,
            JobReturn::Output(state, records) => Some(text(&Written {
                state: *state,
                records,
            })),
        }
    }

    fn decode_call(f: &str, key: Option<Key>, value: Option<&RawValue>) -> Result<JobCall, String> {
        let op = match f {
            "submit" => JobOp::Submit(parse(f, value)?),
            "output" => JobOp::Read,
            other => return Err(unknown("a job", other, "submit and output")),
        };
        Ok(JobCall { key, op })
    }

    fn decode_return(call: &JobCall, value: Option<&RawValue>) -> Result<JobReturn, String> {
        if call.op != JobOp::Read {
            return Ok(JobReturn::Accepted);
        }
        let Written { state, records } = parse("output", value)?;
        Ok(JobReturn::Output(state, records))
    }

    fn key(call: &JobCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

/// An output as it is written in a history: `{"state":"succeeded","records":[1,2]}`.
#[derive(Serialize, Deserialize)]
struct Written<Records> {
    state: JobState,
    records: Records,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let call = |op| JobCall { key: None, op };
        there_and_back::<Job>(&call(JobOp::Submit(3)), &JobReturn::Accepted);
        let output = JobReturn::Output(JobState::Failed, vec![2, 2]);
        there_and_back::<Job>(&call(JobOp::Read), &output);
        assert_eq!(
            refused::<Job>("submit", Some("-1")),
            "submit cannot have the value -1"
        );
    }
}

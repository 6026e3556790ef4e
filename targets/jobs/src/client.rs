//! A client that submits data-processing jobs and reads their output, both through HDFS. A separate process, the *launcher*, hands
//! each submitted job to the system under test. The HDFS folder of a job has these entries:
//!
//! | entry | written by | meaning |
//! |---|---|---|
//! | `input` | the client | the records, one per line; the job is submitted once this file exists |
//! | `early` | the client | a copy of the records; starts the first job ahead of the run, but its tasks wait for `input` |
//! | `submitting`, `id-…` | the launcher | the launcher is handing the job to the system, or has done so |
//! | `running` | a task | the work on the records has begun |
//! | `output/part-…` | the job | lines that each hold a record and its count; valid once `output/_SUCCESS` exists |
//! | `output/RECORD@…` | a task | a side effect: a task creates one such empty folder each time it processes `RECORD` |
//! | `done` | the job | Spark or Storm has told the job that all its work is done |
//! | `succeeded`, `failed` | the launcher | the job has ended with this result |

use std::num::NonZeroU8;

use hdfs::{
    Clients, HdfsClient,
    errors::{MISSING, UNAVAILABLE},
};
use kit::{AsClient, CallError, Certainty, Job, JobState, Key, Session};

/// A client for the job workload.
pub(crate) struct JobClient(HdfsClient);

impl JobClient {
    pub(crate) async fn open(clients: Clients) -> Result<AsClient<Self>, String> {
        Ok(AsClient(Self(clients.open().await?.0)))
    }
}

impl Session for JobClient {
    type Error = CallError;

    fn classify(error: &CallError) -> (Certainty, &'static str) {
        HdfsClient::classify(error)
    }
}

impl Job for JobClient {
    /// Starts the first job ahead of the run. Returns an error until one of the job's tasks has begun, so the caller keeps retrying.
    async fn warm_up(&mut self, job: &Key, records: u32) -> Result<(), CallError> {
        let entries = self.0.names(&folder(job)).await?;
        if !has(&entries, "early") {
            self.0.put(&folder(job), "early", input(records)).await?;
        }
        match has(&entries, "running") {
            true => Ok(()),
            false => Err(CallError::unsent(
                UNAVAILABLE.name,
                "no task of the first job has begun",
            )),
        }
    }

    async fn submit(&mut self, job: &Key, records: u32) -> Result<(), CallError> {
        self.0.put(&folder(job), "input", input(records)).await
    }

    async fn output(&mut self, job: &Key) -> Result<(JobState, Vec<i64>), CallError> {
        let state = state(&self.0.names(&folder(job)).await?);
        let output = format!("{}/output", folder(job));
        let names = self.0.names(&output).await?;
        let committed = has(&names, "_SUCCESS");
        let mut records = Vec::new();
        for name in &names {
            if let Some((record, _)) = name.split_once('@') {
                let garbage = |_| corrupt(&format!("the folder {output} has the entry"), name);
                records.push(record.parse().map_err(garbage)?);
            } else if committed && name.starts_with("part-") {
                let text = self.0.text(&format!("{output}/{name}")).await?;
                // The job is not to blame for a file that HDFS has lost.
                let lost =
                    || CallError::unsent(MISSING.name, format!("HDFS has lost {output}/{name}"));
                records.extend(counted(
                    &format!("{output}/{name}"),
                    &text.ok_or_else(lost)?,
                )?);
            }
        }
        records.sort_unstable();
        Ok((state, records))
    }
}

/// Creates the error for output that no job can have written.
fn corrupt(place: &str, garbage: &str) -> CallError {
    let garbage: String = garbage.chars().take(100).collect();
    CallError::corrupt(format!("{place} {garbage:?}"))
}

fn folder(job: &Key) -> String {
    format!("/schism/jobs/{job}")
}

fn input(records: u32) -> String {
    (1..=records).map(|record| format!("{record}\n")).collect()
}

fn has(entries: &[String], name: &str) -> bool {
    entries.iter().any(|entry| entry == name)
}

fn state(entries: &[String]) -> JobState {
    let marks = [
        ("succeeded", JobState::Succeeded),
        // `done` takes precedence over `failed`, because a job may succeed after the launcher has lost track of it.
        ("done", JobState::Succeeded),
        ("failed", JobState::Failed),
        ("running", JobState::Running),
        ("input", JobState::Waiting),
    ];
    let mark = marks.iter().find(|(mark, _)| has(entries, mark));
    mark.filter(|_| has(entries, "input"))
        .map_or(JobState::Absent, |(_, state)| *state)
}

/// Parses a file of output, in which each line has a record and a count. Returns each record, repeated that many times.
fn counted(path: &str, text: &str) -> Result<Vec<i64>, CallError> {
    let parse = |line: &str| -> Option<(i64, NonZeroU8)> {
        let (record, count) = line.split_once('\t')?;
        Some((record.parse().ok()?, count.parse().ok()?))
    };
    let mut records = Vec::new();
    for line in text.lines() {
        let garbage = || corrupt(&format!("the file {path} has the line"), line);
        let (record, count) = parse(line).ok_or_else(garbage)?;
        records.extend(std::iter::repeat_n(record, count.get().into()));
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_counts_its_record_and_a_torn_line_is_corrupt() {
        assert_eq!(counted("part-0", "7\t1\n8\t2\n"), Ok(vec![7, 8, 8]));
        for garbage in ["7\t1\n9\t", "4x2\t1", "7\t0"] {
            let error = counted("part-0", garbage).unwrap_err();
            assert_eq!(error.class, kit::CORRUPT_VALUE, "{garbage}");
        }
    }

    #[test]
    fn the_marks_in_the_folder_of_a_job_tell_its_state() {
        let of = |entries: &str| state(&entries.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(of("early id-1 running"), JobState::Absent);
        assert_eq!(of("id-1 input"), JobState::Waiting);
        assert_eq!(of("id-1 input output running"), JobState::Running);
        assert_eq!(of("input succeeded"), JobState::Succeeded);
        assert_eq!(of("done failed input"), JobState::Succeeded);
        assert_eq!(of("failed input"), JobState::Failed);
    }
}

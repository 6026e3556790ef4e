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

use hdfs::{Clients, HdfsClient};
use kit::{CallError, Certainty, Job, JobState, Key, Session, Via};

/// A client for the job workload.
pub(crate) struct JobClient(HdfsClient);

impl JobClient {
    pub(crate) async fn open(clients: Clients) -> Result<Via<Self>, String> {
        Ok(Via(Self(clients.open().await?.0)))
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
                "unavailable",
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
                records.push(record.parse().unwrap_or(GARBLED));
            } else if committed && name.starts_with("part-") {
                let text = self.0.text(&format!("{output}/{name}")).await?;
                // The job is not to blame for a file that HDFS has lost.
                let lost = || CallError::unsent("absent", format!("HDFS has lost {output}/{name}"));
                records.extend(text.ok_or_else(lost)?.lines().flat_map(counted));
            }
        }
        records.sort_unstable();
        Ok((state, records))
    }
}

/// A placeholder record for unparsable output. No input contains this value, so the checker reports it as an anomaly.
const GARBLED: i64 = -1;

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

/// Parses a line of output, which has a record and a count. Returns the record, repeated that many times.
fn counted(line: &str) -> impl Iterator<Item = i64> {
    let parse =
        |(record, count): (&str, &str)| Some((record.parse().ok()?, count.parse::<u8>().ok()?));
    let (record, count) = line
        .split_once('\t')
        .and_then(parse)
        .unwrap_or((GARBLED, 1));
    std::iter::repeat_n(record, count.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_counts_its_record_and_a_torn_line_is_not_skipped() {
        let records: Vec<i64> = "7\t1\n8\t2\n9\t".lines().flat_map(counted).collect();
        assert_eq!(records, [7, 8, 8, GARBLED]);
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

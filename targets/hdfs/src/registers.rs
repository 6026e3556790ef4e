//! The register workload on HDFS, with a file for each register. A write replaces the file, and a read gets the whole old file
//! or the whole new one.

use history::{Outcome, Register, RegisterCall, RegisterReturn};
use kit::{AsClient, CallError, Client, Key, Lacks, Registers, WorkloadClient};
use workloads::{Registers as Workload, register::RegisterSettings};

use crate::{
    HdfsClient,
    client::{foreign, path},
    errors::before_change,
    web::Content,
};

impl Registers for HdfsClient {
    async fn read(&mut self, key: &Key) -> Result<Option<i64>, CallError> {
        let path = path(format_args!("registers/{key}"));
        let content = self.web.read(&path).await;
        match content.map_err(|e| before_change(&e))? {
            Content::Text(text) => {
                let value = text.parse().map_err(|_| foreign(&path, &text))?;
                Ok(Some(value))
            }
            Content::Absent | Content::Lost => Ok(None),
        }
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        self.put(&path("registers"), key, value.to_string()).await
    }
}

/// A register client that offers reads and writes, but no compare-and-set. The reason is that HDFS cannot replace a file on the
/// condition that the file has a certain content.
pub(crate) struct Plain(pub(crate) AsClient<HdfsClient>);

impl Client<Register> for Plain {
    async fn invoke(&mut self, call: &RegisterCall) -> Outcome<RegisterReturn> {
        Client::<Register>::invoke(&mut self.0, call).await
    }
}

impl WorkloadClient<Workload> for Plain {
    async fn prepare(&mut self, settings: &RegisterSettings) -> Result<Lacks, String> {
        WorkloadClient::<Workload>::prepare(&mut self.0, settings).await?;
        Ok(Lacks::these(["cas"]))
    }
}

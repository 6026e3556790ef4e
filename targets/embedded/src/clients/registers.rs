//! The embedded store's clients for the register workload. Every replication mode of the store supports this workload.

use history::{Outcome, RegisterCall, RegisterReturn};
use kit::{AsClient, Key, Lacks, Registers, WorkloadClient};
use workloads::register::RegisterSettings;

use crate::{Client, ClientError};

impl Registers for Client {
    async fn read(&mut self, key: &Key) -> Result<Option<i64>, ClientError> {
        Self::read(self, &key.to_string()).await
    }
    async fn write(&mut self, key: &Key, value: i64) -> Result<(), ClientError> {
        Self::write(self, &key.to_string(), value).await
    }
    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, ClientError> {
        match Self::cas(self, &key.to_string(), from, to).await {
            Ok(()) => Ok(Some(true)),
            Err(ClientError::Mismatch) => Ok(Some(false)),
            Err(ClientError::Unsupported) => Ok(None),
            Err(e) => Err(e),
        }
    }
}

/// A client for modes without compare-and-set. It reports `cas` as unsupported, so that the workload never calls it.
pub(crate) struct WithoutSwaps(pub(crate) AsClient<Client>);

impl WorkloadClient<workloads::Registers> for WithoutSwaps {
    async fn prepare(&mut self, settings: &RegisterSettings) -> Result<Lacks, String> {
        WorkloadClient::<workloads::Registers>::prepare(&mut self.0, settings).await?;
        Ok(Lacks::these(["cas"]))
    }
}

impl kit::Client<history::Register> for WithoutSwaps {
    async fn invoke(&mut self, call: &RegisterCall) -> Outcome<RegisterReturn> {
        kit::Client::<history::Register>::invoke(&mut self.0, call).await
    }
}

//! The register workload on Cassandra, with one row for each register.

use history::{Outcome, Register, RegisterCall, RegisterReturn};
use kit::{AsClient, CallError, Client, Key, Lacks, Registers, WorkloadClient};
use workloads::{Registers as Workload, register::RegisterSettings};

use crate::CassandraClient;

const REGISTERS: &str = "registers";

impl Registers for CassandraClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(REGISTERS, "value bigint, sealed boolean").await
    }

    async fn read(&mut self, key: &Key) -> Result<Option<i64>, CallError> {
        self.find(REGISTERS, "value", key).await
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        let values = (value, key.to_string());
        self.change(REGISTERS, "value = ?", values).await
    }

    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, CallError> {
        let values = (to, key.to_string(), from);
        let swapped = self.change_if(REGISTERS, "value = ?", "value = ?", values);
        swapped.await.map(Some)
    }
}

/// A register client that offers reads and writes, but no compare-and-set. A compare-and-set would need a lightweight transaction.
/// Cassandra does not order lightweight transactions relative to plain writes of the same row, so the two must not be mixed.
pub(crate) struct Plain(pub(crate) AsClient<CassandraClient>);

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

//! The snapshot workload on PostgreSQL. A single statement reads several registers at one moment.

use std::collections::BTreeMap;

use kit::{Key, Registers, Snapshot};
use tokio_postgres::types::Type;

use crate::{PostgresClient, client::id, errors::PostgresError, stored};

impl Snapshot for PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        Registers::create(self).await
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), PostgresError> {
        Registers::write(self, key, value).await
    }

    async fn values(&mut self, keys: &[Key]) -> Result<Vec<Option<i64>>, PostgresError> {
        let ids: Vec<i64> = keys.iter().map(id).collect::<Result<_, _>>()?;
        let values = [(&ids as _, Type::INT8_ARRAY)];
        let select = "SELECT id, val FROM ~.registers WHERE id = ANY($1)";
        let rows = self.rows(select, &values).await?;
        let mut held = BTreeMap::new();
        for row in &rows {
            let id = stored::number(row, 0, "the key of a register")?;
            held.insert(id, stored::number(row, 1, format_args!("register {id}"))?);
        }
        Ok(ids.iter().map(|id| held.get(id).copied()).collect())
    }
}

//! The snapshot workload on MariaDB. A client reads several registers at one moment, in one statement.
//! In the SQL, `~` stands for the name of the run's database.

use std::collections::BTreeMap;

use kit::{CallError, Key, Registers, Snapshot};

use crate::{MariadbClient, client::id, registers::TABLE};

impl Snapshot for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(&[TABLE]).await
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        Registers::write(self, key, value).await
    }

    async fn values(&mut self, keys: &[Key]) -> Result<Vec<Option<i64>>, CallError> {
        let ids: Vec<i64> = keys.iter().map(id).collect::<Result<_, _>>()?;
        let list: Vec<String> = ids.iter().map(i64::to_string).collect();
        let list = list.join(",");
        let select = format!("SELECT id, val FROM ~.registers WHERE id IN ({list})");
        let held: BTreeMap<i64, i64> = self.rows(&select).await?.into_iter().collect();
        Ok(ids.iter().map(|id| held.get(id).copied()).collect())
    }
}

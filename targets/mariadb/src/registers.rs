//! The register workload on MariaDB, with one row for each register. The client replaces `~` in SQL with the database's name.

use kit::{CallError, Key, Registers};

use crate::{MariadbClient, client::id};

/// The statement that creates the table of registers.
pub(crate) const TABLE: &str =
    "CREATE TABLE IF NOT EXISTS ~.registers (id BIGINT PRIMARY KEY, val BIGINT NOT NULL)";

impl Registers for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(&[TABLE]).await
    }

    async fn read(&mut self, key: &Key) -> Result<Option<i64>, CallError> {
        let id = id(key)?;
        let read = format!("SELECT val FROM ~.registers WHERE id = {id}");
        Ok(self.rows(&read).await?.first().copied())
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        let id = id(key)?;
        let write = format!(
            "INSERT INTO ~.registers (id, val) VALUES ({id}, {value}) ON DUPLICATE KEY UPDATE val = {value}"
        );
        self.change(&write).await.map(drop)
    }

    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, CallError> {
        let id = id(key)?;
        let swap = format!("UPDATE ~.registers SET val = {to} WHERE id = {id} AND val = {from}");
        Ok(Some(self.change(&swap).await? > 0))
    }
}

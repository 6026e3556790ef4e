//! The register workload on PostgreSQL, with one row for each register.
//!
//! In the SQL statements, `~` stands for the schema, and `@` for the column by which clients look up rows. That column is either
//! the primary key `id` or the secondary key `sk`. Both hold the key of the register.

use kit::{Key, Registers};
use tokio_postgres::types::Type;

use crate::{Writes, client::id, errors::PostgresError, stored};

impl Registers for crate::PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        self.make(
            "CREATE TABLE IF NOT EXISTS ~.registers (id BIGINT PRIMARY KEY, sk BIGINT NOT NULL, val BIGINT NOT NULL);
             CREATE INDEX IF NOT EXISTS registers_sk ON ~.registers (sk)",
        )
        .await
    }

    async fn read(&mut self, key: &Key) -> Result<Option<i64>, PostgresError> {
        let values = [(&id(key)? as _, Type::INT8)];
        let rows = self.rows("SELECT val FROM ~.registers WHERE @ = $1", &values);
        let rows = rows.await?;
        stored::found(rows.first(), format_args!("register {key}"))
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), PostgresError> {
        if self.options.writes == Writes::Upsert {
            let upsert = "INSERT INTO ~.registers AS t (id, sk, val) VALUES ($1, $1, $2) \
                          ON CONFLICT (id) DO UPDATE SET val = excluded.val";
            let values = [(&id(key)? as _, Type::INT8), (&value as _, Type::INT8)];
            return self.change(upsert, &values).await.map(drop);
        }
        self.begin().await?;
        let done = self.write_value("registers", id(key)?, value).await;
        self.end(done).await
    }

    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, PostgresError> {
        let values = [
            (&id(key)? as _, Type::INT8),
            (&from as _, Type::INT8),
            (&to as _, Type::INT8),
        ];
        let swap = "UPDATE ~.registers SET val = $3 WHERE @ = $1 AND val = $2";
        Ok(Some(self.change(swap, &values).await? > 0))
    }
}

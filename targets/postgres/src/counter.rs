//! The counter workload on PostgreSQL, with one row for each counter. In the SQL statements, `~` stands for the schema.

use kit::{Counter, Key};
use tokio_postgres::{Row, types::Type};

use crate::{PostgresClient, Writes, client::id, errors::PostgresError, stored};

impl Counter for PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        self.make(
            "CREATE TABLE IF NOT EXISTS ~.counters (id BIGINT PRIMARY KEY, n BIGINT NOT NULL)",
        )
        .await
    }

    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, PostgresError> {
        let id = id(counter)?;
        let values = [(&id as _, Type::INT8), (&amount as _, Type::INT8)];
        if self.options.writes == Writes::Upsert {
            let add = "INSERT INTO ~.counters AS t (id, n) VALUES ($1, $2) \
                       ON CONFLICT (id) DO UPDATE SET n = t.n + excluded.n RETURNING n";
            return held(self.change_one(add, &values).await?.as_ref(), counter);
        }
        self.begin().await?;
        let done = async {
            let sum = match self.options.writes {
                Writes::ReadThenUpdate => {
                    let read = "SELECT n FROM ~.counters WHERE id = $1";
                    let rows = self.step(read, &values[..1]).await?;
                    let sum = held(rows.first(), counter)?.map(|n| n.saturating_add(amount));
                    if let Some(sum) = &sum {
                        let values = [(&id as _, Type::INT8), (sum as _, Type::INT8)];
                        let write = "UPDATE ~.counters SET n = $2 WHERE id = $1";
                        self.update(write, &values).await?;
                    }
                    sum
                }
                Writes::Upsert | Writes::UpdateOrInsert => {
                    let add = "UPDATE ~.counters SET n = n + $2 WHERE id = $1 RETURNING n";
                    let rows = self.step(add, &values).await?;
                    held(rows.first(), counter)?
                }
            };
            if sum.is_none() {
                let insert = "INSERT INTO ~.counters (id, n) VALUES ($1, $2)";
                self.update(insert, &values).await?;
            }
            Ok(Some(sum.unwrap_or(amount)))
        };
        let done = done.await;
        self.end(done).await
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, PostgresError> {
        let values = [(&id(counter)? as _, Type::INT8)];
        let rows = self.rows("SELECT n FROM ~.counters WHERE id = $1", &values);
        Ok(held(rows.await?.first(), counter)?.unwrap_or(0))
    }
}

/// Returns the value of a counter, if it has a row.
fn held(row: Option<&Row>, counter: &Key) -> Result<Option<i64>, PostgresError> {
    stored::found(row, format_args!("counter {counter}"))
}

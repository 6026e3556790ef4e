//! The counter workload on MariaDB, with one row for each counter. In the SQL, `~` stands for the name of the run's database.

use kit::{CallError, Counter, Key};

use crate::{MariadbClient, Writes, client::id};

impl Counter for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        let table =
            "CREATE TABLE IF NOT EXISTS ~.counters (id BIGINT PRIMARY KEY, n BIGINT NOT NULL)";
        self.make(&[table]).await
    }

    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, CallError> {
        let id = id(counter)?;
        let insert = format!("INSERT INTO ~.counters (id, n) VALUES ({id}, {amount})");
        if self.options.writes == Writes::Upsert {
            let add = format!("{insert} ON DUPLICATE KEY UPDATE n = n + {amount}");
            return self.change(&add).await.map(|_| None);
        }
        self.begin().await?;
        let read = format!("SELECT n FROM ~.counters WHERE id = {id}");
        let done = match self.rows::<i64>(&read).await {
            Ok(rows) => {
                let sum = rows.first().map(|n| n + amount);
                let write = match sum {
                    Some(sum) => format!("UPDATE ~.counters SET n = {sum} WHERE id = {id}"),
                    None => insert,
                };
                let written = self.step(&write).await;
                written.map(|_| Some(sum.unwrap_or(amount)))
            }
            Err(error) => Err(error),
        };
        self.end(done).await
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, CallError> {
        let id = id(counter)?;
        let read = format!("SELECT n FROM ~.counters WHERE id = {id}");
        Ok(self.rows(&read).await?.first().copied().unwrap_or(0))
    }
}

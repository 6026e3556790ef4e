//! MariaDB's client for the write-skew workload. Each transaction inserts a row into a group of rows, but only if the group is
//! empty. Write skew occurs if two transactions both find the group empty and then both insert a row.
//!
//! A row is stored in the table `even` or `odd`, depending on its ID. In the SQL statements, `~` stands for the name of the database.

use kit::{CallError, Groups, Key};

use crate::{MariadbClient, client::id};

impl Groups for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        let tables = ["even", "odd"].map(|name| {
            format!("CREATE TABLE IF NOT EXISTS ~.{name} (id BIGINT PRIMARY KEY, grp BIGINT NOT NULL, KEY (grp))")
        });
        self.make(&tables.each_ref().map(String::as_str)).await
    }

    async fn insert(&mut self, group: &Key, row: i64) -> Result<bool, CallError> {
        let group = id(group)?;
        self.begin().await?;
        match self.look_and_insert(group, row).await {
            Ok(false) => {
                self.undo().await;
                Ok(false)
            }
            done => self.end(done).await,
        }
    }
}

impl MariadbClient {
    async fn look_and_insert(&mut self, group: i64, row: i64) -> Result<bool, CallError> {
        for table in ["even", "odd"] {
            let look = format!("SELECT id FROM ~.{table} WHERE grp = {group}");
            if !self.rows::<i64>(&look).await?.is_empty() {
                return Ok(false);
            }
        }
        let table = if row % 2 == 0 { "even" } else { "odd" };
        let insert = format!("INSERT INTO ~.{table} (id, grp) VALUES ({row}, {group})");
        self.step(&insert).await.map(|_| true)
    }
}

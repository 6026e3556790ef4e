//! The write-skew workload on PostgreSQL, with groups of rows. Each group is allowed to contain at most one row. Write skew
//! happens if two transactions both find a group empty, and both insert a row.
//!
//! Rows with an even id are stored in the table `even`, and the others in `odd`. A group is empty if neither table has a row of
//! that group. In the SQL statements, `~` stands for the schema.

use kit::{Groups, Key};
use tokio_postgres::types::Type;

use crate::{PostgresClient, client::id, errors::PostgresError};

impl Groups for PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        self.make(
            "CREATE TABLE IF NOT EXISTS ~.even (id BIGINT PRIMARY KEY, grp BIGINT NOT NULL);
             CREATE TABLE IF NOT EXISTS ~.odd (id BIGINT PRIMARY KEY, grp BIGINT NOT NULL);
             CREATE INDEX IF NOT EXISTS even_grp ON ~.even (grp);
             CREATE INDEX IF NOT EXISTS odd_grp ON ~.odd (grp)",
        )
        .await
    }

    async fn insert(&mut self, group: &Key, row: i64) -> Result<bool, PostgresError> {
        let group = id(group)?;
        self.begin().await?;
        let done = async {
            for look in [
                "SELECT id FROM ~.even WHERE grp = $1",
                "SELECT id FROM ~.odd WHERE grp = $1",
            ] {
                if !self.step(look, &[(&group, Type::INT8)]).await?.is_empty() {
                    return Ok(false);
                }
            }
            let insert = match row % 2 {
                0 => "INSERT INTO ~.even (id, grp) VALUES ($1, $2)",
                _ => "INSERT INTO ~.odd (id, grp) VALUES ($1, $2)",
            };
            let values = [(&row as _, Type::INT8), (&group as _, Type::INT8)];
            self.update(insert, &values).await?;
            Ok(true)
        };
        match done.await {
            Ok(false) => {
                self.undo().await;
                Ok(false)
            }
            done => self.end(done).await,
        }
    }
}

//! The set workload on PostgreSQL, with one row for each element. The client replaces `~` in each statement with the schema's name.

use kit::{Key, Set};
use tokio_postgres::types::Type;

use crate::{PostgresClient, client::id, errors::PostgresError, stored};

impl Set for PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        self.make(
            "CREATE TABLE IF NOT EXISTS ~.elements (owner BIGINT NOT NULL, element BIGINT NOT NULL);
             CREATE INDEX IF NOT EXISTS elements_owner ON ~.elements (owner)",
        )
        .await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), PostgresError> {
        let values = [(&id(set)? as _, Type::INT8), (&element as _, Type::INT8)];
        let insert = "INSERT INTO ~.elements (owner, element) VALUES ($1, $2)";
        self.change(insert, &values).await.map(drop)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, PostgresError> {
        let values = [(&id(set)? as _, Type::INT8)];
        let select = "SELECT element FROM ~.elements WHERE owner = $1";
        let rows = self.rows(select, &values).await?;
        let element = |row| stored::number(row, 0, format_args!("an element of set {set}"));
        rows.iter().map(element).collect()
    }
}

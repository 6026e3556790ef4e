//! The set workload on MariaDB, with one row for each element. In the SQL statements, `~` stands for the name of the database.

use kit::{CallError, Key, Set};

use crate::{MariadbClient, client::id};

impl Set for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        let table = "CREATE TABLE IF NOT EXISTS ~.elements \
                     (owner BIGINT NOT NULL, element BIGINT NOT NULL, PRIMARY KEY (owner, element))";
        self.make(&[table]).await
    }

    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let id = id(set)?;
        let insert = format!("INSERT INTO ~.elements (owner, element) VALUES ({id}, {element})");
        self.change(&insert).await.map(drop)
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let id = id(set)?;
        self.rows(&format!(
            "SELECT element FROM ~.elements WHERE owner = {id}"
        ))
        .await
    }
}

//! The workload for unique ids on MariaDB. The ids come from an `AUTO_INCREMENT` column. In the SQL statements, `~` stands for the
//! name of the run's database.

use kit::{CallError, Key, UniqueIds};

use crate::{MariadbClient, errors::NO_ID};

impl UniqueIds for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(&["CREATE TABLE IF NOT EXISTS ~.ids (id BIGINT AUTO_INCREMENT PRIMARY KEY)"])
            .await
    }

    async fn generate(&mut self) -> Result<Key, CallError> {
        self.change("INSERT INTO ~.ids () VALUES ()").await?;
        let id = self.last_id().and_then(|id| i64::try_from(id).ok());
        id.map(Key::Int)
            .ok_or_else(|| CallError::unsent(NO_ID.name, "the server returned no id"))
    }
}

//! The workload for unique ids on PostgreSQL. The ids come from a sequence. In the SQL statements, `~` stands for the schema.

use kit::{Key, UniqueIds};

use crate::{
    PostgresClient,
    errors::{NO_ID, PostgresError},
    stored,
};

impl UniqueIds for PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        self.make("CREATE SEQUENCE IF NOT EXISTS ~.ids").await
    }

    async fn generate(&mut self) -> Result<Key, PostgresError> {
        let next = self.change_one("SELECT nextval('~.ids')", &[]).await?;
        let next = next
            .ok_or_else(|| PostgresError::unsent(NO_ID.name, "the sequence returned no value"))?;
        stored::number(&next, 0, "the sequence").map(Key::Int)
    }
}

//! The queue workload on PostgreSQL, with one row for each message. Clients take messages with `SKIP LOCKED`, as job queues on
//! PostgreSQL do. In the SQL statements, the client replaces `~` with the name of the run's schema.

use kit::{Key, Queue};
use tokio_postgres::types::Type;

use crate::{PostgresClient, client::id, errors::PostgresError, stored};

/// The maximum number of attempts to take a message. A client tries again when another client has taken the message first.
const TRIES: usize = 100;

impl Queue for PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        self.make(
            "CREATE TABLE IF NOT EXISTS ~.messages (id BIGSERIAL PRIMARY KEY, queue BIGINT NOT NULL, message BIGINT NOT NULL);
             CREATE INDEX IF NOT EXISTS messages_queue ON ~.messages (queue, id)",
        )
        .await
    }

    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), PostgresError> {
        let values = [(&id(queue)? as _, Type::INT8), (&message as _, Type::INT8)];
        let insert = "INSERT INTO ~.messages (queue, message) VALUES ($1, $2)";
        self.change(insert, &values).await.map(drop)
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, PostgresError> {
        let queue = id(queue)?;
        let values = [(&queue as _, Type::INT8)];
        let take = "DELETE FROM ~.messages WHERE id = (SELECT id FROM ~.messages WHERE queue = $1 ORDER BY id \
                    FOR UPDATE SKIP LOCKED LIMIT 1) RETURNING message";
        let mut tries = 0;
        loop {
            tries += 1;
            match self.change_one(take, &values).await {
                Ok(row) => {
                    return stored::found(row.as_ref(), format_args!("a message of queue {queue}"));
                }
                // At isolation levels above read committed, this error means that another client took the message after the
                // statement began.
                Err(e) if e.is_conflict() && tries < TRIES => {}
                Err(e) => return Err(e),
            }
        }
    }
}

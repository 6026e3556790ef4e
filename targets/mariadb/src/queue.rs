//! The queue workload on MariaDB, with one row for each message. Clients take messages with `SKIP LOCKED`, as job queues on
//! MariaDB do. Servers before MariaDB 10.6 and MySQL 8.0 do not support `SKIP LOCKED`. On those servers, a client waits if
//! another client has locked the first message.
//!
//! In the SQL statements, `~` stands for the name of the database.

use kit::{CallError, Key, Queue};

use crate::{MariadbClient, client::id, errors::BAD_STATEMENT};

impl Queue for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        let table = "CREATE TABLE IF NOT EXISTS ~.messages (id BIGINT AUTO_INCREMENT PRIMARY KEY, \
                     queue BIGINT NOT NULL, message BIGINT NOT NULL, KEY (queue, id))";
        self.make(&[table]).await
    }

    async fn enqueue(&mut self, queue: &Key, message: i64) -> Result<(), CallError> {
        let id = id(queue)?;
        let insert = format!("INSERT INTO ~.messages (queue, message) VALUES ({id}, {message})");
        self.change(&insert).await.map(drop)
    }

    async fn dequeue(&mut self, queue: &Key) -> Result<Option<i64>, CallError> {
        let queue = id(queue)?;
        self.begin().await?;
        let first = format!(
            "SELECT id, message FROM ~.messages WHERE queue = {queue} ORDER BY id LIMIT 1 FOR UPDATE"
        );
        let mut found = match self.skips_locked {
            true => self.rows(&format!("{first} SKIP LOCKED")).await,
            false => self.rows(&first).await,
        };
        if self.skips_locked && found.as_ref().is_err_and(|e| e.class == BAD_STATEMENT.name) {
            self.skips_locked = false;
            found = self.rows(&first).await;
        }
        let taken = match found as Result<Vec<(i64, i64)>, _> {
            Ok(rows) => match rows.first() {
                Some((id, message)) => {
                    let delete = format!("DELETE FROM ~.messages WHERE id = {id}");
                    self.step(&delete).await.map(|_| Some(*message))
                }
                None => Ok(None),
            },
            Err(error) => Err(error),
        };
        self.end(taken).await
    }
}

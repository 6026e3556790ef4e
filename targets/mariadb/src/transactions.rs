//! MariaDB's client for the transaction workloads, which use lists or registers. A list is stored as a string of comma-separated
//! numbers, as in Jepsen's tests. In the SQL statements, `~` stands for the database's name.

use history::{Seen, TxnOp, TxnReturn, TxnStep};
use kit::{CallError, Transactions};
use workloads::{ListAppend, Workload as _};

use crate::{
    MariadbClient, Writes,
    client::{id, quoted},
};

/// The result of a read.
enum Read {
    Nothing,
    Value(i64),
    List(Vec<i64>),
}

impl Transactions for MariadbClient {
    async fn create(&mut self) -> Result<(), CallError> {
        self.make(&[
            "CREATE TABLE IF NOT EXISTS ~.lists (id BIGINT PRIMARY KEY, val LONGTEXT NOT NULL)",
            "CREATE TABLE IF NOT EXISTS ~.cells (id BIGINT PRIMARY KEY, val BIGINT NOT NULL)",
        ])
        .await
    }

    async fn txn(&mut self, steps: &[TxnStep]) -> Result<TxnReturn, CallError> {
        self.begin().await?;
        let done = self.run(steps).await;
        let reads = self.end(done).await?;
        Ok(TxnReturn::new(reads.iter().map(|read| match read {
            Read::Nothing => Seen::Nothing,
            Read::Value(value) => Seen::Value(*value),
            Read::List(list) => Seen::List(list),
        })))
    }
}

impl MariadbClient {
    /// Runs the steps of a transaction that has already begun.
    async fn run(&mut self, steps: &[TxnStep]) -> Result<Vec<Read>, CallError> {
        let has_lists = self.workload == ListAppend::NAME;
        let mut reads = Vec::new();
        for step in steps {
            let id = id(&step.key)?;
            match step.op {
                TxnOp::Read if has_lists => reads.push(match self.list(id).await? {
                    Some(text) => Read::List(elements(id, &text)?),
                    None => Read::Nothing,
                }),
                TxnOp::Read => {
                    let read = format!("SELECT val FROM ~.cells WHERE id = {id}");
                    let value = self.rows(&read).await?.first().copied();
                    reads.push(value.map_or(Read::Nothing, Read::Value));
                }
                TxnOp::Append(value) => self.append(id, value).await?,
                TxnOp::Write(value) => {
                    let write = format!(
                        "INSERT INTO ~.cells (id, val) VALUES ({id}, {value}) ON DUPLICATE KEY UPDATE val = {value}"
                    );
                    self.step(&write).await?;
                }
            }
        }
        Ok(reads)
    }

    async fn list(&mut self, id: i64) -> Result<Option<String>, CallError> {
        let read = format!("SELECT val FROM ~.lists WHERE id = {id}");
        Ok(self.rows(&read).await?.pop())
    }

    /// Appends an element to a list.
    async fn append(&mut self, id: i64, value: i64) -> Result<(), CallError> {
        let insert = format!("INSERT INTO ~.lists (id, val) VALUES ({id}, '{value}')");
        let append = match self.options.writes {
            Writes::Upsert => {
                format!("{insert} ON DUPLICATE KEY UPDATE val = CONCAT(val, ',{value}')")
            }
            Writes::ReadThenUpdate => match self.list(id).await? {
                Some(text) => {
                    // The text is inserted into an SQL statement, so check that it contains only numbers.
                    elements(id, &text)?;
                    format!("UPDATE ~.lists SET val = '{text},{value}' WHERE id = {id}")
                }
                None => insert,
            },
        };
        self.step(&append).await.map(drop)
    }
}

/// Returns the elements of the list `id`, which is stored as `text`.
fn elements(id: i64, text: &str) -> Result<Vec<i64>, CallError> {
    let (mut list, mut at) = (Vec::new(), 0);
    for element in text.split(',') {
        let corrupt =
            |_| CallError::corrupt(format!("list {id} holds {}", quoted(text.as_bytes(), at)));
        list.push(element.parse().map_err(corrupt)?);
        at += element.len() + 1;
    }
    Ok(list)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_that_no_client_wrote_is_corrupt_and_its_damage_is_quoted() {
        assert_eq!(elements(1, "1,-2"), Ok(vec![1, -2]));
        let corrupt = CallError::corrupt(r#"list 1 holds "1,4x2""#);
        assert_eq!(elements(1, "1,4x2"), Err(corrupt));
        let long = format!("{0}4x2,{0}1", "12345,".repeat(200));
        let text = elements(1, &long).unwrap_err().text;
        assert!(text.contains("4x2") && text.len() < 250, "{text}");
    }
}

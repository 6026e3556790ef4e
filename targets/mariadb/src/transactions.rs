//! MariaDB's client for the transaction workloads, which use lists or registers. A list is stored as a string of comma-separated
//! numbers, as in Jepsen's tests. In the SQL statements, `~` stands for the database's name.

use history::{Seen, TxnOp, TxnReturn, TxnStep};
use kit::{
    CallError, Transactions,
    sql::{Dialect, Upsert},
};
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
            "CREATE TABLE IF NOT EXISTS ~.lists (spare0 INT DEFAULT 7, id BIGINT PRIMARY KEY, spare1 INT DEFAULT 7, val LONGTEXT NOT NULL)",
            "CREATE TABLE IF NOT EXISTS ~.cells (spare0 INT DEFAULT 7, id BIGINT PRIMARY KEY, spare1 INT DEFAULT 7, val BIGINT NOT NULL)",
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
        for (position, step) in steps.iter().enumerate() {
            let id = id(&step.key)?;
            match step.op {
                TxnOp::Read if has_lists => reads.push(match self.list(id, position).await? {
                    Some(text) => Read::List(elements(id, &text)?),
                    None => Read::Nothing,
                }),
                TxnOp::Read => {
                    let read = self.read("cells", id, position);
                    let value = self.rows(&read).await?.first().copied();
                    reads.push(value.map_or(Read::Nothing, Read::Value));
                }
                TxnOp::Append(value) => self.append(id, value).await?,
                TxnOp::Write(value) if self.style.upsert == Upsert::Merge => {
                    self.step(&format!(
                        "REPLACE INTO ~.cells (id, val) VALUES ({id}, {value})"
                    ))
                    .await?;
                }
                TxnOp::Write(value) => {
                    self.upsert("cells", (id, value), &value.to_string())
                        .await?
                }
            }
        }
        Ok(reads)
    }

    /// Returns the statement of a read, which is the step at this position.
    fn read(&self, table: &str, id: i64, position: usize) -> String {
        let (hint, lock) = (
            self.style.hint(Dialect::Mysql, "PRIMARY"),
            self.style.lock(Dialect::Mysql, position),
        );
        format!("SELECT val FROM ~.{table}{hint} WHERE id = {id}{lock}")
    }

    async fn list(&mut self, id: i64, position: usize) -> Result<Option<String>, CallError> {
        Ok(self.rows(&self.read("lists", id, position)).await?.pop())
    }

    /// Inserts a row, or gives it the value `new` if it exists.
    async fn upsert(
        &mut self,
        table: &str,
        (id, value): (i64, i64),
        new: &str,
    ) -> Result<(), CallError> {
        let into = format!("INTO ~.{table} (id, val) VALUES ({id}, '{value}')");
        let form = self.style.upsert;
        let upsert = match form {
            Upsert::Ignore if self.step(&format!("INSERT IGNORE {into}")).await? > 0 => {
                return Ok(());
            }
            Upsert::Ignore => format!("UPDATE ~.{table} SET val = {new} WHERE id = {id}"),
            _ => format!("INSERT {into} ON DUPLICATE KEY UPDATE val = {new}"),
        };
        self.step(&upsert).await.map(drop)
    }

    /// Appends an element to a list.
    async fn append(&mut self, id: i64, value: i64) -> Result<(), CallError> {
        let append = match self.options.writes {
            Writes::Upsert => {
                return self
                    .upsert("lists", (id, value), &format!("CONCAT(val, ',{value}')"))
                    .await;
            }
            Writes::ReadThenUpdate => match self.list(id, 0).await? {
                Some(text) => {
                    // The text is inserted into an SQL statement, so check that it contains only numbers.
                    elements(id, &text)?;
                    format!("UPDATE ~.lists SET val = '{text},{value}' WHERE id = {id}")
                }
                None => format!("INSERT INTO ~.lists (id, val) VALUES ({id}, '{value}')"),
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

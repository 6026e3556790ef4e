//! The transaction workloads on PostgreSQL, for lists and for registers. A list is stored as a string of numbers, as in Jepsen's
//! tests, because some databases that speak PostgreSQL's protocol have no arrays.
//!
//! In the SQL statements, `~` stands for the schema, and `@` for the column by which clients look up rows.

use history::{Seen, TxnOp, TxnReturn, TxnStep};
use kit::{
    Transactions,
    sql::{Dialect, Upsert},
};
use tokio_postgres::{Row, types::Type};
use workloads::{ListAppend, Workload as _};

use crate::{
    PostgresClient, Writes,
    client::{Value, id},
    errors::{PostgresError, is_duplicate},
    stored,
};

/// The result of a read.
enum Read {
    Nothing,
    Value(i64),
    List(Vec<i64>),
}

impl Transactions for PostgresClient {
    async fn create(&mut self) -> Result<(), PostgresError> {
        self.make(
            "CREATE TABLE IF NOT EXISTS ~.lists (spare0 INT DEFAULT 7, id BIGINT PRIMARY KEY, spare1 INT DEFAULT 7, sk BIGINT NOT NULL, val TEXT NOT NULL);
             CREATE INDEX IF NOT EXISTS lists_sk ON ~.lists (sk);
             CREATE TABLE IF NOT EXISTS ~.cells (spare0 INT DEFAULT 7, id BIGINT PRIMARY KEY, spare1 INT DEFAULT 7, sk BIGINT NOT NULL, val BIGINT NOT NULL);
             CREATE INDEX IF NOT EXISTS cells_sk ON ~.cells (sk)",
        )
        .await
    }

    async fn txn(&mut self, steps: &[TxnStep]) -> Result<TxnReturn, PostgresError> {
        let only_reads = steps.iter().all(|step| step.op == TxnOp::Read);
        let reads = if only_reads && self.options.standby_reads {
            self.read_nearby(steps).await?
        } else {
            self.begin().await?;
            let done = self.run(steps).await;
            self.end(done).await?
        };
        Ok(TxnReturn::new(reads.iter().map(|read| match read {
            Read::Nothing => Seen::Nothing,
            Read::Value(value) => Seen::Value(*value),
            Read::List(list) => Seen::List(list),
        })))
    }
}

impl PostgresClient {
    fn has_lists(&self) -> bool {
        self.workload == ListAppend::NAME
    }

    /// Runs the steps in the open transaction.
    async fn run(&self, steps: &[TxnStep]) -> Result<Vec<Read>, PostgresError> {
        let select = self.select();
        let mut reads = Vec::new();
        for (position, step) in steps.iter().enumerate() {
            let id = id(&step.key)?;
            match step.op {
                TxnOp::Read => {
                    let select =
                        format!("{select}{}", self.style.lock(Dialect::Postgres, position));
                    let rows = self.step(&select, &[(&id, Type::INT8)]).await?;
                    reads.push(self.seen(id, &rows)?);
                }
                TxnOp::Append(value) => self.append(id, value).await?,
                TxnOp::Write(value) => self.write_value("cells", id, value).await?,
            }
        }
        Ok(reads)
    }

    /// Runs a read-only transaction on the connection that the client uses for reads.
    async fn read_nearby(&mut self, steps: &[TxnStep]) -> Result<Vec<Read>, PostgresError> {
        let select = self.sql(self.select());
        let mut all = Vec::new();
        let connection = self.reading().await?;
        let client = &connection.client;
        let failed = |e| PostgresError::before_commit(&e);
        client
            .batch_execute(&connection.begin)
            .await
            .map_err(failed)?;
        for step in steps {
            let id = id(&step.key)?;
            let rows = client.query_typed(&select, &[(&id, Type::INT8)]).await;
            match rows {
                Ok(rows) => all.push((id, rows)),
                Err(e) => {
                    let _ = client.batch_execute("ROLLBACK").await;
                    return Err(failed(e));
                }
            }
        }
        client.batch_execute("COMMIT").await.map_err(failed)?;
        all.iter().map(|(id, rows)| self.seen(*id, rows)).collect()
    }

    fn select(&self) -> &'static str {
        match self.has_lists() {
            true => "SELECT val FROM ~.lists WHERE @ = $1",
            false => "SELECT val FROM ~.cells WHERE @ = $1",
        }
    }

    fn seen(&self, id: i64, rows: &[Row]) -> Result<Read, PostgresError> {
        let Some(row) = rows.first() else {
            return Ok(Read::Nothing);
        };
        match self.has_lists() {
            true => stored::list(row, id).map(Read::List),
            false => stored::number(row, 0, format_args!("register {id}")).map(Read::Value),
        }
    }

    /// Appends an element to a list, in the open transaction.
    async fn append(&self, id: i64, value: i64) -> Result<(), PostgresError> {
        let element = value.to_string();
        let values: [Value<'_>; 2] = [(&id, Type::INT8), (&element, Type::TEXT)];
        let insert = "INSERT INTO ~.lists (id, sk, val) VALUES ($1, $1, $2)";
        let update = "UPDATE ~.lists SET val = val || ',' || $2 WHERE @ = $1";
        match self.options.writes {
            Writes::Upsert => self.upsert("lists", "t.val || ',' || $2", &values).await,
            Writes::UpdateOrInsert => self.update_or_insert(update, insert, &values).await,
            Writes::ReadThenUpdate => {
                let rows = self.step(self.select(), &values[..1]).await?;
                let Some(row) = rows.first() else {
                    return self.update(insert, &values).await.map(drop);
                };
                let longer = stored::list(row, id)?.into_iter().chain([value]);
                let longer: Vec<String> = longer.map(|element| element.to_string()).collect();
                let longer = longer.join(",");
                let values: [Value<'_>; 2] = [(&id, Type::INT8), (&longer, Type::TEXT)];
                let replace = "UPDATE ~.lists SET val = $2 WHERE @ = $1";
                self.update(replace, &values).await.map(drop)
            }
        }
    }

    /// Sets the register `id` in `table` to `value`, in the open transaction.
    pub(crate) async fn write_value(
        &self,
        table: &str,
        id: i64,
        value: i64,
    ) -> Result<(), PostgresError> {
        let values: [Value<'_>; 2] = [(&id, Type::INT8), (&value, Type::INT8)];
        let insert = format!("INSERT INTO ~.{table} (id, sk, val) VALUES ($1, $1, $2)");
        let update = format!("UPDATE ~.{table} SET val = $2 WHERE @ = $1");
        match self.options.writes {
            Writes::Upsert => self.upsert(table, "$2", &values).await,
            Writes::UpdateOrInsert | Writes::ReadThenUpdate => {
                self.update_or_insert(&update, &insert, &values).await
            }
        }
    }

    /// Inserts the row `$1` with the value `$2`, or gives it the value `new` if it exists.
    async fn upsert(
        &self,
        table: &str,
        new: &str,
        values: &[Value<'_>],
    ) -> Result<(), PostgresError> {
        let row = "(id, sk, val) VALUES ($1, $1, $2)";
        let insert = format!("INSERT INTO ~.{table} AS t {row} ON CONFLICT (id) DO");
        let upsert = match self.style.upsert {
            Upsert::Ignore if self.update(&format!("{insert} NOTHING"), values).await? > 0 => {
                return Ok(());
            }
            Upsert::Ignore => format!("UPDATE ~.{table} AS t SET val = {new} WHERE @ = $1"),
            Upsert::Merge => format!(
                "MERGE INTO ~.{table} AS t USING (SELECT 1) AS one ON t.@ = $1 \
                 WHEN MATCHED THEN UPDATE SET val = {new} WHEN NOT MATCHED THEN INSERT {row}"
            ),
            _ => format!("{insert} UPDATE SET val = {new}"),
        };
        self.update(&upsert, values).await.map(drop)
    }

    /// Updates a row, or inserts it if there is none. If another transaction inserts the same row first, the insert fails. If the
    /// option `savepoints` is on, the transaction survives this failure: it undoes the insert, and then updates the row.
    async fn update_or_insert(
        &self,
        update: &str,
        insert: &str,
        values: &[Value<'_>],
    ) -> Result<(), PostgresError> {
        if self.update(update, values).await? > 0 {
            return Ok(());
        }
        if !self.options.savepoints {
            return self.update(insert, values).await.map(drop);
        }
        let failed = |e| PostgresError::before_commit(&e);
        let client = self.begun();
        client.batch_execute("SAVEPOINT s").await.map_err(failed)?;
        match client.execute_typed(&self.sql(insert), values).await {
            Ok(_) => {}
            Err(e) if is_duplicate(&e) => {
                let back = client.batch_execute("ROLLBACK TO SAVEPOINT s").await;
                back.map_err(failed)?;
                if self.update(update, values).await? == 0 {
                    // Another transaction inserted the row, but too late for this transaction to see it.
                    return Err(failed(e));
                }
            }
            Err(e) => return Err(failed(e)),
        }
        let released = client.batch_execute("RELEASE SAVEPOINT s").await;
        released.map_err(failed)
    }
}

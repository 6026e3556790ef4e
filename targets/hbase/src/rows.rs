//! Reads and changes HBase rows over the REST API. Requests and answers are JSON, with keys, columns and values in base64. All
//! columns belong to one column family.

use std::{collections::BTreeMap, fmt::Display};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use kit::http::StatusCode;
use serde_json::{Value, json};

use crate::rest::{Answer, Rest, RestError};

/// The number of tables. A table that is created over REST has a single region, which is on one region server. So several tables
/// are needed to use all region servers.
const TABLES: u64 = 6;
/// The name of the column family.
const FAMILY: &str = "f";
/// The name of a marker column. If a row seems to be absent, the client writes this column so that the row exists.
const MARK: &str = "mark";

/// The columns of a row, with their values.
pub(crate) type Columns = BTreeMap<String, Vec<u8>>;

/// The address of a row: its table and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Row {
    table: String,
    key: String,
}

impl Row {
    /// Returns the row that stores an object, such as the row `register-7` for the kind `register` and the name 7. The name
    /// determines the table.
    pub(crate) fn new(kind: &str, name: impl Display) -> Self {
        let name = name.to_string();
        let sum: u64 = name.bytes().map(u64::from).sum();
        Self {
            table: table(sum % TABLES),
            key: format!("{kind}-{name}"),
        }
    }

    /// Returns one row for each table.
    pub(crate) fn in_each_table(key: &str) -> Vec<Self> {
        let row = |table| Self {
            table,
            key: key.to_owned(),
        };
        tables().map(row).collect()
    }

    /// Returns the path of the row in the REST API.
    pub(crate) fn path(&self) -> String {
        format!("/{}/{}", self.table, self.key)
    }

    /// Returns the JSON that describes these cells of the row.
    fn cells(&self, cells: &[(&str, String)]) -> Value {
        let cell = |(column, value): &(&str, String)| {
            let column = STANDARD.encode(format!("{FAMILY}:{column}"));
            json!({ "column": column, "$": STANDARD.encode(value) })
        };
        let cells: Vec<Value> = cells.iter().map(cell).collect();
        json!({ "Row": [{ "key": STANDARD.encode(&self.key), "Cell": cells }] })
    }
}

fn table(number: u64) -> String {
    format!("schism{number}")
}

fn tables() -> impl Iterator<Item = String> {
    (0..TABLES).map(table)
}

impl Rest {
    /// Creates the tables that do not exist yet. The first table is created before the others, to test whether the master is
    /// ready.
    pub(crate) async fn create_tables(&self) -> Result<(), RestError> {
        let create = async |table: String| self.create_table(&table, FAMILY).await;
        create(table(0)).await?;
        let made = futures::future::join_all(tables().skip(1).map(create)).await;
        made.into_iter().collect()
    }

    /// Returns the columns of a row, all from the same moment.
    ///
    /// The answer "not found" does not prove that the row is absent. The REST server swallows some exceptions, and also answers
    /// "not found" if it cannot locate the row's region (`rest/RowResultGenerator.java`). After this answer, the client therefore
    /// writes the column `MARK` and reads the row again. Now the row must exist, so a second "not found" is an error.
    pub(crate) async fn row(&self, row: &Row) -> Result<Columns, RestError> {
        let answer = self.get(&row.path()).await?;
        if answer.status() != StatusCode::NOT_FOUND {
            return columns(&answer);
        }
        self.write(row, MARK, String::new()).await?;
        columns(&self.get(&row.path()).await?)
    }

    /// Writes a value to a column of a row.
    pub(crate) async fn write(
        &self,
        row: &Row,
        column: &str,
        value: String,
    ) -> Result<(), RestError> {
        let cells = row.cells(&[(column, value)]);
        self.put(&row.path(), &cells).await?.done()
    }

    /// Writes the value `to` to a column if its current value is `from`. Returns whether the value was written.
    pub(crate) async fn replace(
        &self,
        row: &Row,
        column: &str,
        from: String,
        to: String,
    ) -> Result<bool, RestError> {
        // The server takes the last cell as the expected value.
        let cells = row.cells(&[(column, to), (column, from)]);
        let path = format!("{}?check=put", row.path());
        let answer = self.put(&path, &cells).await?;
        match answer.status() {
            StatusCode::NOT_MODIFIED => Ok(false),
            _ => answer.done().map(|()| true),
        }
    }

    /// Adds an amount to a column that contains a number.
    pub(crate) async fn increment(
        &self,
        row: &Row,
        column: &str,
        amount: i64,
    ) -> Result<(), RestError> {
        let cells = row.cells(&[(column, amount.to_string())]);
        let path = format!("{}?check=increment", row.path());
        self.put(&path, &cells).await?.done()
    }
}

/// Returns the columns in an answer, except for the column `MARK`.
fn columns(answer: &Answer) -> Result<Columns, RestError> {
    read(&answer.json()?).ok_or_else(|| answer.error())
}

fn read(answer: &Value) -> Option<Columns> {
    let mut columns = Columns::new();
    for cell in answer["Row"][0]["Cell"].as_array()? {
        let decode = |name: &str| STANDARD.decode(cell[name].as_str()?).ok();
        // A name that is not text is stored garbage, which the workload must see.
        let column = String::from_utf8_lossy(&decode("column")?).into_owned();
        let (_, column) = column.split_once(':')?;
        columns.insert(column.to_owned(), decode("$")?);
    }
    columns.remove(MARK);
    Some(columns)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reading_a_row_returns_the_written_columns_except_the_marker() {
        let row = Row::new("register", 7);
        let cells = row.cells(&[("value", "12".to_owned()), (MARK, String::new())]);
        assert_eq!(cells["Row"][0]["key"], "cmVnaXN0ZXItNw==");
        let read = read(&cells).unwrap();
        assert_eq!(read, Columns::from([("value".to_owned(), b"12".to_vec())]));
    }

    #[test]
    fn an_answer_without_cells_is_no_row() {
        assert_eq!(read(&json!({})), None);
        assert_eq!(read(&json!({ "Row": [{ "Cell": [{ "$": "" }] }] })), None);
    }

    #[test]
    fn rows_with_neighbouring_names_are_in_different_tables() {
        let tables: std::collections::BTreeSet<String> =
            (0..6).map(|n| Row::new("register", n).table).collect();
        assert_eq!(tables, super::tables().collect());
    }
}

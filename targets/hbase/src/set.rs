//! The set workload on HBase, with a row for each set, and a column for each element.

use kit::{CallError, Key, Set};

use crate::{HbaseClient, client::foreign, errors::of_change, rows::Row};

fn row(set: &Key) -> Row {
    Row::new("set", set)
}

impl Set for HbaseClient {
    async fn add(&mut self, set: &Key, element: i64) -> Result<(), CallError> {
        let element = element.to_string();
        let added = self.rest.write(&row(set), &element, String::new()).await;
        added.map_err(|e| of_change(&e))
    }

    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, CallError> {
        let columns = self.columns(&row(set)).await?;
        let element = |column: &String| {
            column
                .parse()
                .map_err(|_| foreign(&row(set), column.as_bytes()))
        };
        columns.keys().map(element).collect()
    }
}

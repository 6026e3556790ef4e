//! The counter workload on HBase, with a row for each counter. Additions use HBase's own increment operation.

use kit::{CallError, Counter, Key};

use crate::{
    HbaseClient,
    client::{VALUE, foreign},
    errors::of_change,
    rows::Row,
};

fn row(counter: &Key) -> Row {
    Row::new("counter", counter)
}

impl Counter for HbaseClient {
    /// Adds an amount. The REST server does not return the new sum.
    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, CallError> {
        let added = self.rest.increment(&row(counter), VALUE, amount).await;
        added.map(|()| None).map_err(|e| of_change(&e))
    }

    async fn sum(&mut self, counter: &Key) -> Result<i64, CallError> {
        let columns = self.columns(&row(counter)).await?;
        let Some(value) = columns.get(VALUE) else {
            return Ok(0);
        };
        let number = value.as_slice().try_into();
        number
            .map(i64::from_be_bytes)
            .map_err(|_| foreign(&row(counter), value))
    }
}

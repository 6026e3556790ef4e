//! The register workload on HBase, with a row for each register. The row stores the register's value as decimal text.

use kit::{CallError, Key, Registers};

use crate::{
    HbaseClient,
    client::{VALUE, foreign},
    errors::of_change,
    rows::Row,
};

fn row(key: &Key) -> Row {
    Row::new("register", key)
}

impl Registers for HbaseClient {
    async fn read(&mut self, key: &Key) -> Result<Option<i64>, CallError> {
        let columns = self.columns(&row(key)).await?;
        let number = |value: &Vec<u8>| {
            let text = std::str::from_utf8(value).ok();
            text.and_then(|text| text.parse().ok())
                .ok_or_else(|| foreign(&row(key), value))
        };
        columns.get(VALUE).map(number).transpose()
    }

    async fn write(&mut self, key: &Key, value: i64) -> Result<(), CallError> {
        let written = self.rest.write(&row(key), VALUE, value.to_string()).await;
        written.map_err(|e| of_change(&e))
    }

    async fn cas(&mut self, key: &Key, from: i64, to: i64) -> Result<Option<bool>, CallError> {
        let (from, to) = (from.to_string(), to.to_string());
        let replaced = self.rest.replace(&row(key), VALUE, from, to).await;
        replaced.map(Some).map_err(|e| of_change(&e))
    }
}

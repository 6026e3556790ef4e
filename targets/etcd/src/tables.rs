//! The workload `predicates` on etcd. Each row is stored twice: under its id, and under its value, as an index.
//!
//! As for the other transactions, one request reads, and a second one makes the changes if nothing has changed since. A condition on a
//! range fails if a key was put there. It does not notice a delete, so each key that was read gets a condition, too.

use std::collections::BTreeSet;

use history::ops::{RowOp, RowStep, Table, TableRow};
use kit::Rows;

use crate::{
    client::EtcdClient,
    errors::{EtcdError, GatewayError},
    requests::{self, Entry, between, has_no_change_after, is_unchanged},
};

/// Returns a text that sorts like the number.
fn sorted(number: i64) -> String {
    format!("{:020}", number.cast_unsigned() ^ (1 << 63))
}

impl EtcdClient {
    fn by_id(&self, group: i64, id: i64) -> String {
        self.path(format_args!("{group}/id/{}", sorted(id)))
    }

    fn by_value(&self, group: i64, value: i64, id: i64) -> String {
        self.path(format_args!(
            "{group}/value/{}/{}",
            sorted(value),
            sorted(id)
        ))
    }

    fn keys(&self, (group, id): (i64, i64), amounts: &[i64]) -> [String; 2] {
        [
            self.by_id(group, id),
            self.by_value(group, RowStep::value(amounts), id),
        ]
    }

    fn row(&self, group: i64, entry: &Entry) -> Result<TableRow, GatewayError> {
        let row = serde_json::from_str::<TableRow>(&entry.value).ok();
        row.filter(|(id, amounts)| self.keys((group, *id), amounts).contains(&entry.key))
            .ok_or_else(|| entry.corrupt())
    }
}

impl Rows for EtcdClient {
    async fn transact(&mut self, steps: &[RowStep]) -> Result<Vec<Vec<TableRow>>, EtcdError> {
        let range = |&RowStep { group, op, .. }: &RowStep, (from, to)| match op {
            RowOp::Where(from, to) => between(
                &self.by_value(group, from, i64::MIN),
                &self.by_value(group, to, i64::MAX),
            ),
            _ => between(&self.by_id(group, from), &self.by_id(group, to)),
        };
        let ranges = Vec::from_iter(steps.iter().map(|step| range(step, step.ids())));
        let mut reads = ranges.clone();
        reads
            .iter_mut()
            .for_each(|read| read["serializable"] = self.serializable.into());
        let found = self
            .decide(&[], &reads, &[])
            .await
            .map_err(EtcdError::Before)?
            .reads;
        let Some(revision) = self.revision.filter(|_| found.len() == steps.len()) else {
            return Err(EtcdError::Before(GatewayError::strange(
                &"a transaction did not return all of its reads",
            )));
        };
        let (mut before, mut conditions) = (
            Table::default(),
            Vec::from_iter(ranges.iter().map(|it| has_no_change_after(it, revision))),
        );
        for (step, entry) in steps
            .iter()
            .zip(&found)
            .flat_map(|(step, entries)| entries.iter().map(move |entry| (step, entry)))
        {
            let (id, amounts) = self.row(step.group, entry).map_err(EtcdError::Before)?;
            if before.rows.insert((step.group, id), amounts).is_none() {
                conditions.push(is_unchanged(&entry.key, entry.changed));
            }
        }
        let mut after = before.clone();
        let rows = Vec::from_iter(steps.iter().map(|step| after.apply(*step)));
        let mut changes = Vec::new();
        for row in BTreeSet::from_iter(
            steps
                .iter()
                .filter(|step| step.writes())
                .map(|step| (step.group, step.ids().0)),
        ) {
            let [old, new] = [&before, &after].map(|table| {
                Vec::from_iter(
                    table
                        .rows
                        .get(&row)
                        .into_iter()
                        .flat_map(|it| self.keys(row, it)),
                )
            });
            let text = self
                .padding
                .pad(&serde_json::json!([row.1, after.rows.get(&row)]).to_string());
            changes.extend(
                old.iter()
                    .filter(|key| !new.contains(key))
                    .map(|key| requests::delete(between(key, key))),
            );
            changes.extend(new.iter().map(|key| requests::put(key, &text)));
        }
        if !changes.is_empty() && !self.decide(&conditions, &changes, &[]).await?.held {
            return Err(EtcdError::Conflict);
        }
        Ok(rows)
    }
}

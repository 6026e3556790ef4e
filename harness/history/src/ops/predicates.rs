//! Transactions on the rows of a table: inserts, updates, deletes, and reads by a key, a range of keys or a range of values.
//!
//! Rows come in groups, and a step concerns one group. A row is a list of amounts, like the entries of an account, and its *value*
//! is their sum. An insert gives it the first amount, and each update appends one. So a row shows all its earlier versions, in order.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, value::RawValue};

use super::json::{parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// A table that starts empty. A call is the steps of a transaction, and its result has the rows that each step returned.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Predicates;

/// A row of a group: its id and its amounts.
pub type TableRow = (i64, Vec<i64>);

/// One step of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<Value>", into = "Vec<Value>")]
#[non_exhaustive]
pub struct RowStep {
    /// The group of rows.
    pub group: i64,
    /// What the step does there.
    pub op: RowOp,
}

/// What a step does. A range includes both of its ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum RowOp {
    /// Inserts the row with this id and amount. Returns nothing.
    Insert(i64, i64),
    /// Appends the amount to the row with this id, if it exists. Returns the row after the change.
    Update(i64, i64),
    /// Deletes the row with this id, if it exists. Returns the row that it was.
    Delete(i64),
    /// Returns the row with this id, if it exists.
    Get(i64),
    /// Returns the rows whose ids are in this range.
    Range(i64, i64),
    /// Returns the rows whose values are in this range.
    Where(i64, i64),
}

impl RowStep {
    /// Returns a step.
    pub const fn new(group: i64, op: RowOp) -> Self {
        Self { group, op }
    }

    /// Returns whether the step may change a row.
    pub const fn writes(self) -> bool {
        matches!(
            self.op,
            RowOp::Insert(..) | RowOp::Update(..) | RowOp::Delete(_)
        )
    }

    /// Returns the lowest and the highest id that the step can concern.
    pub const fn ids(self) -> (i64, i64) {
        match self.op {
            RowOp::Insert(id, _) | RowOp::Update(id, _) | RowOp::Delete(id) | RowOp::Get(id) => {
                (id, id)
            }
            RowOp::Range(from, to) => (from, to),
            RowOp::Where(..) => (i64::MIN, i64::MAX),
        }
    }

    /// Returns whether the step finds a row of its group that has this id and this value.
    pub const fn matches(self, id: i64, value: i64) -> bool {
        let ((from, to), by) = match self.op {
            RowOp::Where(from, to) => ((from, to), value),
            _ => (self.ids(), id),
        };
        from <= by && by <= to
    }

    /// Returns the value of a row with these amounts.
    pub fn value(amounts: &[i64]) -> i64 {
        amounts
            .iter()
            .fold(0, |sum, amount| sum.wrapping_add(*amount))
    }
}

/// Shows the step as `add 20 to row 7.3`, which is the row 3 of the group 7.
impl std::fmt::Display for RowStep {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let group = self.group;
        match self.op {
            RowOp::Insert(id, amount) => write!(f, "insert row {group}.{id} with {amount}"),
            RowOp::Update(id, amount) => write!(f, "add {amount} to row {group}.{id}"),
            RowOp::Delete(id) => write!(f, "delete row {group}.{id}"),
            RowOp::Get(id) => write!(f, "read row {group}.{id}"),
            RowOp::Range(from, to) => write!(f, "read rows {group}.{from} to {group}.{to}"),
            RowOp::Where(from, to) => write!(
                f,
                "read the rows of group {group} with values from {from} to {to}"
            ),
        }
    }
}

impl From<RowStep> for Vec<Value> {
    fn from(RowStep { group, op }: RowStep) -> Self {
        let (name, first, second) = match op {
            RowOp::Insert(id, amount) => ("insert", id, Some(amount)),
            RowOp::Update(id, amount) => ("update", id, Some(amount)),
            RowOp::Delete(id) => ("delete", id, None),
            RowOp::Get(id) => ("get", id, None),
            RowOp::Range(from, to) => ("range", from, Some(to)),
            RowOp::Where(from, to) => ("where", from, Some(to)),
        };
        let numbers = [group, first].into_iter().chain(second).map(Value::from);
        std::iter::once(name.into()).chain(numbers).collect()
    }
}

impl TryFrom<Vec<Value>> for RowStep {
    type Error = &'static str;

    fn try_from(words: Vec<Value>) -> Result<Self, Self::Error> {
        const WRONG: &str = "not a step";
        let (name, numbers) = words.split_first().ok_or(WRONG)?;
        let numbers: Option<Vec<i64>> = numbers.iter().map(Value::as_i64).collect();
        let (group, op) = match (name.as_str().ok_or(WRONG)?, &numbers.ok_or(WRONG)?[..]) {
            ("insert", &[group, id, amount]) => (group, RowOp::Insert(id, amount)),
            ("update", &[group, id, amount]) => (group, RowOp::Update(id, amount)),
            ("delete", &[group, id]) => (group, RowOp::Delete(id)),
            ("get", &[group, id]) => (group, RowOp::Get(id)),
            ("range", &[group, from, to]) => (group, RowOp::Range(from, to)),
            ("where", &[group, from, to]) => (group, RowOp::Where(from, to)),
            _ => return Err(WRONG),
        };
        Ok(Self { group, op })
    }
}

/// Rows in memory, on which steps have the effect that they should have.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Table {
    /// The amounts of each row, by its group and its id.
    pub rows: BTreeMap<(i64, i64), Vec<i64>>,
}

impl Table {
    /// Runs a step, and returns its rows.
    pub fn apply(&mut self, step: RowStep) -> Vec<TableRow> {
        let (group, (from, to)) = (step.group, step.ids());
        match step.op {
            RowOp::Insert(id, amount) => {
                self.rows.insert((group, id), vec![amount]);
                return Vec::new();
            }
            RowOp::Delete(id) => {
                return Vec::from_iter(self.rows.remove(&(group, id)).map(|amounts| (id, amounts)));
            }
            RowOp::Update(id, amount) => {
                if let Some(amounts) = self.rows.get_mut(&(group, id)) {
                    amounts.push(amount);
                }
            }
            RowOp::Get(_) | RowOp::Range(..) | RowOp::Where(..) => {}
        }
        let rows = self.rows.range((group, from)..=(group, to.max(from)));
        let rows = rows.filter(|((_, id), amounts)| step.matches(*id, RowStep::value(amounts)));
        rows.map(|((_, id), amounts)| (*id, amounts.clone()))
            .collect()
    }
}

impl Operation for Predicates {
    type Call = Vec<RowStep>;
    type Return = Vec<Vec<TableRow>>;
}

/// The name of the only function.
const F: &str = "transact";

impl Codec for Predicates {
    fn encode_call(call: &Self::Call) -> Fields {
        Fields {
            f: F,
            key: None,
            value: Some(text(call)),
        }
    }

    fn encode_return(_: &Self::Call, ret: &Self::Return) -> Option<String> {
        Some(text(ret))
    }

    fn decode_call(
        f: &str,
        _: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<Self::Call, String> {
        match f {
            F => parse(f, value),
            other => Err(unknown("a table", other, F)),
        }
    }

    fn decode_return(call: &Self::Call, value: Option<&RawValue>) -> Result<Self::Return, String> {
        let ret: Self::Return = parse(F, value)?;
        match ret.len() == call.len() {
            true => Ok(ret),
            false => Err(format!(
                "{F} has {} steps, but {} lists of rows",
                call.len(),
                ret.len()
            )),
        }
    }

    fn takes_key(_: &str) -> bool {
        false
    }

    fn key(_: &Self::Call) -> Option<&Key> {
        None
    }

    fn name(_: &Self::Call) -> &'static str {
        F
    }

    fn describe_call(call: &Self::Call) -> String {
        Vec::from_iter(call.iter().map(RowStep::to_string)).join(", ")
    }

    fn describe(call: &Self::Call, ret: &Self::Return) -> String {
        let step = |(step, rows): (&RowStep, &Vec<TableRow>)| {
            let row = |(id, amounts): &TableRow| format!("{}.{id}={}", step.group, text(amounts));
            match (step.op, &rows[..]) {
                (RowOp::Insert(..), _) => step.to_string(),
                (_, []) => format!("{step} → none"),
                _ => format!(
                    "{step} → {}",
                    Vec::from_iter(rows.iter().map(row)).join(" ")
                ),
            }
        };
        Vec::from_iter(call.iter().zip(ret).map(step)).join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::{RowOp::*, *};
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn each_step_has_its_effect_and_round_trips() {
        let ops = [
            Insert(1, 5),
            Update(1, 2),
            Update(2, 1),
            Where(7, 9),
            Range(2, 0),
            Delete(1),
            Get(1),
        ];
        let call = Vec::from(ops.map(|op| RowStep::new(3, op)));
        let mut table = Table::default();
        let ret = Vec::from_iter(call.iter().map(|step| table.apply(*step)));
        assert_eq!(
            text(&ret),
            "[[],[[1,[5,2]]],[],[[1,[5,2]]],[],[[1,[5,2]]],[]]"
        );
        there_and_back::<Predicates>(&call, &ret);
        for wrong in [
            r#"[["get",1]]"#,
            r#"[["get",1,"x"]]"#,
            r#"[["r",1,2]]"#,
            "[[]]",
        ] {
            assert!(refused::<Predicates>(F, Some(wrong)).contains("cannot have the value"));
        }
    }
}

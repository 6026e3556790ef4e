//! The key-value state of the embedded store. A key holds either a register or a list. Transactions can append to a list.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::value::Value;

/// The keys and their values.
#[derive(Debug, Default, Hash)]
pub(crate) struct Cells(BTreeMap<String, Value>);

/// One step of a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Step {
    Read(String),
    Write(String, i64),
    Append(String, i64),
}

impl Step {
    /// Returns the key that the step reads or changes.
    pub(crate) fn key(&self) -> &String {
        match self {
            Self::Read(key) | Self::Write(key, _) | Self::Append(key, _) => key,
        }
    }
}

impl Cells {
    /// Returns the value of a key.
    pub(crate) fn get(&self, key: &str) -> Option<&Value> {
        self.0.get(key)
    }

    /// Sets the value of a key.
    pub(crate) fn set(&mut self, key: String, value: Value) {
        self.0.insert(key, value);
    }

    /// Runs a transaction on a copy of its keys. Returns the results of the reads, and the new values of the keys that changed.
    /// `get` returns the current value of a key.
    pub(crate) fn plan(
        steps: Vec<Step>,
        get: impl Fn(&str) -> Option<Value>,
    ) -> (Vec<Option<Value>>, BTreeMap<String, Value>) {
        let keys = steps.iter().map(|step| step.key().clone());
        let before = keys.filter_map(|key| Some((key.clone(), get(&key)?)));
        let before: BTreeMap<String, Value> = before.collect();
        let mut cells = Self(before.clone());
        let seen = cells.transact(steps);
        cells.0.retain(|key, new| before.get(key) != Some(new));
        (seen, cells.0)
    }

    /// Runs steps one after the other, and returns the results of the reads.
    pub(crate) fn transact(&mut self, steps: Vec<Step>) -> Vec<Option<Value>> {
        let mut seen = Vec::new();
        for step in steps {
            match step {
                Step::Read(key) => seen.push(self.get(&key).cloned()),
                Step::Write(key, value) => self.set(key, Value::Number(value)),
                Step::Append(key, value) => match self.0.get_mut(&key) {
                    Some(list) => list.append(value),
                    None => self.set(key, Value::List(vec![value])),
                },
            }
        }
        seen
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_sees_what_it_did_itself() {
        let mut cells = Cells::default();
        let read = || Step::Read("x".into());
        let append = |n| Step::Append("x".into(), n);
        assert_eq!(
            cells.transact(vec![read(), append(1), read(), append(2)]),
            [None, Some(Value::List(vec![1]))]
        );
        assert_eq!(
            cells.transact(vec![read()]),
            [Some(Value::List(vec![1, 2]))]
        );
        let write = Step::Write("y".into(), 3);
        assert_eq!(
            cells.transact(vec![write, Step::Read("y".into())]),
            [Some(Value::Number(3))]
        );
    }
}

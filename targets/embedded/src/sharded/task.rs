//! Defines the tasks of the sharded store, and the data on which a node performs them. A task is the part of a transaction that
//! concerns one node.

use std::collections::BTreeMap;

use history::Key;
use serde::{Deserialize, Serialize};

use super::map::Location;
use crate::{
    state::{Cells, Step},
    value::Value,
    wire::{Op, Request},
};

/// The part of a transaction that concerns one node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Task {
    Register(Request),
    Transact(Vec<Step>),
    /// Opens these accounts with this balance, unless they are already open.
    Open(Vec<Key>, i64),
    Balances,
    /// Adds these amounts to accounts. Refused if an account does not exist or would be overdrawn.
    Change(Vec<(Key, i64)>),
}

/// The result of a task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Told {
    Value(Option<Value>),
    Done,
    /// A compare-and-set found a value other than the expected one.
    Mismatch,
    /// The results of the reads of a transaction.
    Seen(Vec<Option<Value>>),
    Balances(Vec<(Key, i64)>),
    /// The task is impossible. Nothing was changed.
    Refused,
    /// Some keys are not on this node. Nothing was changed. The map gives the location of each slot (group of keys) that holds
    /// one of these keys. It omits slots that are still being moved.
    Moved(BTreeMap<u64, Location>),
}

/// Values and balances that a node sets.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Changes {
    values: BTreeMap<String, Value>,
    accounts: Vec<(Key, i64)>,
}

/// The values and accounts on one node.
#[derive(Debug, Default)]
pub(super) struct Contents {
    values: BTreeMap<String, Value>,
    accounts: BTreeMap<Key, i64>,
}

impl Task {
    /// Returns the keys that the task needs; `None` if it needs everything that the node has.
    pub(super) fn keys(&self) -> Option<Vec<String>> {
        Some(match self {
            Self::Register(request) => vec![request.key.clone()],
            Self::Transact(steps) => steps.iter().map(|step| step.key().clone()).collect(),
            Self::Open(accounts, _) => accounts.iter().map(Key::to_string).collect(),
            Self::Change(changes) => changes.iter().map(|(key, _)| key.to_string()).collect(),
            Self::Balances => return None,
        })
    }
}

impl Contents {
    /// Returns the result of a task and the changes that the task would make, if any. Does not apply the changes.
    pub(super) fn plan(&self, task: Task) -> (Told, Option<Changes>) {
        let one = |key, value| Changes {
            values: BTreeMap::from([(key, value)]),
            ..Changes::default()
        };
        match task {
            Task::Register(Request { key, op }) => match op {
                Op::Read => (Told::Value(self.values.get(&key).cloned()), None),
                Op::Write(value) => (Told::Done, Some(one(key, value))),
                Op::Cas { from, to } if self.values.get(&key) == Some(&Value::Number(from)) => {
                    (Told::Done, Some(one(key, Value::Number(to))))
                }
                Op::Cas { .. } => (Told::Mismatch, None),
            },
            Task::Transact(steps) => {
                let (seen, values) = Cells::plan(steps, |key| self.values.get(key).cloned());
                let changes = Changes {
                    values,
                    ..Changes::default()
                };
                let changes = (!changes.values.is_empty()).then_some(changes);
                (Told::Seen(seen), changes)
            }
            Task::Open(accounts, balance) => {
                let new = accounts.into_iter();
                let new = new.filter(|account| !self.accounts.contains_key(account));
                (Told::Done, Some(accounts_of(new.map(|a| (a, balance)))))
            }
            Task::Balances => (Told::Balances(self.part(|_| true).accounts), None),
            Task::Change(changes) => {
                let mut new = BTreeMap::new();
                for (account, by) in changes {
                    let balance = new.get(&account).or_else(|| self.accounts.get(&account));
                    match balance.and_then(|has| has.checked_add(by)) {
                        Some(balance) if balance >= 0 => new.insert(account, balance),
                        _ => return (Told::Refused, None),
                    };
                }
                (Told::Done, Some(accounts_of(new)))
            }
        }
    }

    /// Sets values and balances.
    pub(super) fn set(&mut self, changes: Changes) {
        self.values.extend(changes.values);
        self.accounts.extend(changes.accounts);
    }

    /// Returns a copy of all values and accounts whose keys satisfy `belongs`.
    pub(super) fn part(&self, belongs: impl Fn(&str) -> bool) -> Changes {
        let values = self.values.iter().filter(|(key, _)| belongs(key));
        let accounts = self.accounts.iter();
        let accounts = accounts.filter(|(key, _)| belongs(&key.to_string()));
        Changes {
            values: values.map(|(key, v)| (key.clone(), v.clone())).collect(),
            accounts: accounts.map(|(key, n)| (key.clone(), *n)).collect(),
        }
    }

    /// Removes all values and accounts whose keys satisfy `belongs`.
    pub(super) fn remove(&mut self, belongs: impl Fn(&str) -> bool) {
        self.values.retain(|key, _| !belongs(key));
        self.accounts.retain(|key, _| !belongs(&key.to_string()));
    }
}

fn accounts_of(accounts: impl IntoIterator<Item = (Key, i64)>) -> Changes {
    Changes {
        accounts: accounts.into_iter().collect(),
        ..Changes::default()
    }
}

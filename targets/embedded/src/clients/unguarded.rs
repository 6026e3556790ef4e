//! The client for the bank, set and counter workloads on a store that can only read and write values. The client reads a value,
//! changes it, and writes it back without any protection. If two clients change the same value at the same time, the second write
//! undoes the first client's change: a *lost update*. An update is also lost if a client reads a stale value.

use std::collections::BTreeMap;

use kit::{Bank, Counter, Key, Set};

use super::only_a_read;
use crate::{Client, ClientError, value::Value};

/// A client that changes values by reading and writing them.
#[derive(Debug)]
pub(crate) struct Unguarded(Client);

impl From<Client> for Unguarded {
    fn from(client: Client) -> Self {
        Self(client)
    }
}

/// The key that holds the number of accounts.
const ACCOUNTS: &str = "accounts";

/// Returns the key that holds the balance of an account.
fn account(account: &Key) -> String {
    format!("account/{account}")
}

impl Unguarded {
    async fn get(&self, key: &str) -> Result<Option<Value>, ClientError> {
        self.0.get(key).await.map_err(only_a_read)
    }
    async fn number(&self, key: &str) -> Result<Option<i64>, ClientError> {
        match self.get(key).await? {
            None => Ok(None),
            Some(Value::Number(number)) => Ok(Some(number)),
            Some(list) => Err(ClientError::holds(key, &list)),
        }
    }
    async fn balance(&self, of: &Key) -> Result<i64, ClientError> {
        let balance = self.number(&account(of)).await?;
        balance.ok_or_else(|| ClientError::Unavailable(format!("no account {of} here yet")))
    }
}

impl Bank for Unguarded {
    async fn open(&mut self, accounts: u32, balance: i64) -> Result<(), ClientError> {
        for n in 0..accounts {
            let key = account(&Key::Int(n.into()));
            if self.get(&key).await?.is_none() {
                self.0.put(&key, Value::Number(balance)).await?;
            }
        }
        self.0.put(ACCOUNTS, Value::Number(accounts.into())).await
    }
    /// Reads the accounts one after the other, although money may move between them in the meantime.
    async fn balances(&mut self) -> Result<BTreeMap<Key, i64>, ClientError> {
        let accounts = self.number(ACCOUNTS).await?;
        let accounts = accounts.ok_or(ClientError::Unavailable("no accounts here yet".into()))?;
        let mut all = BTreeMap::new();
        for account in (0..accounts).map(Key::Int) {
            let balance = self.balance(&account).await?;
            all.insert(account, balance);
        }
        Ok(all)
    }
    async fn transfer(&mut self, from: &Key, to: &Key, amount: i64) -> Result<bool, ClientError> {
        let (has, gets) = (self.balance(from).await?, self.balance(to).await?);
        if has < amount {
            return Ok(false);
        }
        let less = Value::Number(has - amount);
        self.0.put(&account(from), less).await?;
        let more = Value::Number(gets + amount);
        let added = self.0.put(&account(to), more).await;
        added
            .map_err(|e| ClientError::Lost(format!("taken from {from}, not given to {to}: {e}")))?;
        Ok(true)
    }
}

impl Set for Unguarded {
    async fn add(&mut self, set: &Key, element: i64) -> Result<(), ClientError> {
        let mut elements = Set::elements(self, set).await?;
        if !elements.contains(&element) {
            elements.push(element);
        }
        let elements = Value::List(elements);
        self.0.put(&format!("set/{set}"), elements).await
    }
    async fn elements(&mut self, set: &Key) -> Result<Vec<i64>, ClientError> {
        let key = format!("set/{set}");
        match self.get(&key).await? {
            None => Ok(Vec::new()),
            Some(Value::List(elements)) => Ok(elements),
            Some(number) => Err(ClientError::holds(&key, &number)),
        }
    }
}

impl Counter for Unguarded {
    async fn add(&mut self, counter: &Key, amount: i64) -> Result<Option<i64>, ClientError> {
        let sum = Counter::sum(self, counter).await?.saturating_add(amount);
        let key = format!("counter/{counter}");
        self.0.put(&key, Value::Number(sum)).await?;
        Ok(None)
    }
    async fn sum(&mut self, counter: &Key) -> Result<i64, ClientError> {
        let sum = self.number(&format!("counter/{counter}")).await?;
        Ok(sum.unwrap_or(0))
    }
}

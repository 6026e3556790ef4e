//! The bank workload on MariaDB, with one row for each account. In the SQL, `~` stands for the name of the run's database.

use std::collections::BTreeMap;

use kit::{Bank, CallError, Key};

use crate::{MariadbClient, Writes, client::id, errors::NO_ACCOUNT};

impl Bank for MariadbClient {
    async fn open(&mut self, accounts: u32, balance: i64) -> Result<(), CallError> {
        let table = "CREATE TABLE IF NOT EXISTS ~.accounts (id BIGINT PRIMARY KEY, balance BIGINT NOT NULL)";
        self.make(&[table]).await?;
        let all: Vec<String> = (0..accounts)
            .map(|id| format!("({id}, {balance})"))
            .collect();
        let all = all.join(",");
        // If the accounts exist already, this changes nothing.
        let open = format!("INSERT IGNORE INTO ~.accounts (id, balance) VALUES {all}");
        self.change(&open).await.map(drop)
    }

    async fn balances(&mut self) -> Result<BTreeMap<Key, i64>, CallError> {
        let rows = self.rows::<(i64, i64)>("SELECT id, balance FROM ~.accounts");
        let rows = rows.await?.into_iter();
        Ok(rows.map(|(id, balance)| (Key::Int(id), balance)).collect())
    }

    async fn transfer(&mut self, from: &Key, to: &Key, amount: i64) -> Result<bool, CallError> {
        let (from, to) = (id(from)?, id(to)?);
        self.begin().await?;
        let moved = match self.options.writes {
            Writes::ReadThenUpdate => self.read_and_move(from, to, amount).await,
            Writes::Upsert => self.add_and_take(from, to, amount).await,
        };
        match moved {
            Ok(false) => {
                self.undo().await;
                Ok(false)
            }
            moved => self.end(moved).await,
        }
    }
}

impl MariadbClient {
    /// Transfers an amount. The database computes the new balances.
    async fn add_and_take(&mut self, from: i64, to: i64, amount: i64) -> Result<bool, CallError> {
        let take = format!(
            "UPDATE ~.accounts SET balance = balance - {amount} WHERE id = {from} AND balance >= {amount}"
        );
        if self.step(&take).await? == 0 {
            return Ok(false);
        }
        let add = format!("UPDATE ~.accounts SET balance = balance + {amount} WHERE id = {to}");
        self.step(&add).await.map(|_| true)
    }

    /// Transfers an amount. The client reads both balances, and writes what it computed from them.
    async fn read_and_move(&mut self, from: i64, to: i64, amount: i64) -> Result<bool, CallError> {
        let mut balances = [0; 2];
        for (balance, account) in balances.iter_mut().zip([from, to]) {
            let read = format!("SELECT balance FROM ~.accounts WHERE id = {account}");
            let rows = self.rows::<i64>(&read).await?;
            let there = rows.first().copied();
            *balance =
                there.ok_or_else(|| CallError::unsent(NO_ACCOUNT.name, "no such account"))?;
        }
        let [left, more] = [balances[0] - amount, balances[1] + amount];
        if left < 0 {
            return Ok(false);
        }
        for (account, balance) in [(from, left), (to, more)] {
            let write = format!("UPDATE ~.accounts SET balance = {balance} WHERE id = {account}");
            self.step(&write).await?;
        }
        Ok(true)
    }
}

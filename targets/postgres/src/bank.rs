//! The bank workload on PostgreSQL, with one row for each account. The client replaces `~` in SQL with the schema's name.

use std::collections::BTreeMap;

use kit::{Bank, Key};
use tokio_postgres::types::Type;

use crate::{
    PostgresClient, Writes,
    client::{Value, id},
    errors::{NO_ACCOUNT, PostgresError},
    stored,
};

impl Bank for PostgresClient {
    async fn open(&mut self, accounts: u32, balance: i64) -> Result<(), PostgresError> {
        self.make("CREATE TABLE IF NOT EXISTS ~.accounts (id BIGINT PRIMARY KEY, balance BIGINT NOT NULL)")
            .await?;
        self.begin().await?;
        let opened = async {
            for account in 0..i64::from(accounts) {
                let there = "SELECT balance FROM ~.accounts WHERE id = $1";
                if self
                    .step(there, &[(&account, Type::INT8)])
                    .await?
                    .is_empty()
                {
                    let values: [Value<'_>; 2] = [(&account, Type::INT8), (&balance, Type::INT8)];
                    let open = "INSERT INTO ~.accounts (id, balance) VALUES ($1, $2)";
                    self.update(open, &values).await?;
                }
            }
            Ok(())
        };
        let opened = opened.await;
        self.end(opened).await
    }

    async fn balances(&mut self) -> Result<BTreeMap<Key, i64>, PostgresError> {
        let rows = self.rows("SELECT id, balance FROM ~.accounts", &[]).await?;
        let balance = |row| {
            let id = stored::number(row, 0, "the key of an account")?;
            Ok((
                Key::Int(id),
                stored::number(row, 1, format_args!("account {id}"))?,
            ))
        };
        rows.iter().map(balance).collect()
    }

    async fn transfer(&mut self, from: &Key, to: &Key, amount: i64) -> Result<bool, PostgresError> {
        let (from, to) = (id(from)?, id(to)?);
        self.begin().await?;
        let moved = match self.options.writes {
            Writes::ReadThenUpdate => self.read_and_move(from, to, amount).await,
            Writes::Upsert | Writes::UpdateOrInsert => self.add_and_take(from, to, amount).await,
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

impl PostgresClient {
    /// Transfers an amount, and lets the database compute the new balances. Returns `false` if `from` has too little money.
    async fn add_and_take(&self, from: i64, to: i64, amount: i64) -> Result<bool, PostgresError> {
        let take = "UPDATE ~.accounts SET balance = balance - $2 WHERE id = $1 AND balance >= $2";
        let values: [Value<'_>; 2] = [(&from, Type::INT8), (&amount, Type::INT8)];
        if self.update(take, &values).await? == 0 {
            return Ok(false);
        }
        let add = "UPDATE ~.accounts SET balance = balance + $2 WHERE id = $1";
        let values: [Value<'_>; 2] = [(&to, Type::INT8), (&amount, Type::INT8)];
        self.update(add, &values).await?;
        Ok(true)
    }

    /// Transfers an amount. The client reads both balances, computes the new ones, and writes them. Returns `false` if `from` has
    /// too little money.
    async fn read_and_move(&self, from: i64, to: i64, amount: i64) -> Result<bool, PostgresError> {
        let mut balances = [0; 2];
        for (balance, account) in balances.iter_mut().zip([from, to]) {
            let read = "SELECT balance FROM ~.accounts WHERE id = $1";
            let rows = self.step(read, &[(&account, Type::INT8)]).await?;
            let row = rows.first();
            let there =
                row.ok_or_else(|| PostgresError::unsent(NO_ACCOUNT.name, "no such account"));
            *balance = stored::number(there?, 0, format_args!("account {account}"))?;
        }
        let [left, more] = [balances[0] - amount, balances[1] + amount];
        if left < 0 {
            return Ok(false);
        }
        for (account, balance) in [(from, left), (to, more)] {
            let write = "UPDATE ~.accounts SET balance = $2 WHERE id = $1";
            let values: [Value<'_>; 2] = [(&account, Type::INT8), (&balance, Type::INT8)];
            self.update(write, &values).await?;
        }
        Ok(true)
    }
}

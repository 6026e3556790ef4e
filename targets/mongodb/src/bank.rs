//! The bank workload on MongoDB, with one document for each account. Clients read and change the accounts in transactions.

use std::collections::BTreeMap;

use kit::{Bank, CallError, Key};
use mongodb::bson::doc;

use crate::{
    MongodbClient,
    client::id,
    errors::{REFUSED, without_effect},
    values::{VALUE, number, whole},
};

pub(crate) const ACCOUNTS: &str = "accounts";

impl MongodbClient {
    /// Adds an amount to an account, unless its balance is below `least`. Returns whether the amount was added.
    async fn add_to(&mut self, account: &Key, amount: i64, least: i64) -> Result<bool, CallError> {
        let rich = doc! { "_id": id(account), VALUE: { "$gte": least } };
        let collection = self.collection(ACCOUNTS);
        let added = collection.update_one(rich, doc! { "$inc": { VALUE: amount } });
        let added = added.session(&mut self.session).await;
        added
            .map(|added| added.matched_count == 1)
            .map_err(|e| without_effect(&e))
    }

    async fn all_accounts(&mut self) -> Result<BTreeMap<Key, i64>, CallError> {
        let collection = self.collection(ACCOUNTS);
        let found = collection.find(doc! {}).session(&mut self.session).await;
        let mut found = found.map_err(|e| without_effect(&e))?;
        let mut all = BTreeMap::new();
        while let Some(account) = found.next(&mut self.session).await {
            let account = account.map_err(|e| without_effect(&e))?;
            let id = account.get("_id").and_then(whole).ok_or_else(|| {
                let account = account.to_string();
                CallError::corrupt(format!("the account {account:.200} has no number"))
            })?;
            all.insert(Key::Int(id), number(&account)?);
        }
        Ok(all)
    }
}

impl Bank for MongodbClient {
    async fn open(&mut self, accounts: u32, balance: i64) -> Result<(), CallError> {
        self.make(ACCOUNTS).await?;
        for account in 0..accounts {
            // If the account exists already, this changes nothing.
            let opened = doc! { "$setOnInsert": { VALUE: balance } };
            self.upsert(ACCOUNTS, &Key::Int(account.into()), opened)
                .await?;
        }
        // This read uses a transaction, so a server without transactions is detected before the workload begins.
        self.balances().await.map(drop)
    }

    async fn balances(&mut self) -> Result<BTreeMap<Key, i64>, CallError> {
        self.begin().await?;
        let all = self.all_accounts().await;
        self.end(all).await
    }

    async fn transfer(&mut self, from: &Key, to: &Key, amount: i64) -> Result<bool, CallError> {
        self.begin().await?;
        match self.add_to(from, -amount, amount).await {
            Ok(false) => {
                self.undo().await;
                Ok(false)
            }
            Ok(true) => {
                let added = match self.add_to(to, amount, i64::MIN).await {
                    // A commit would destroy the money. The reads of the balances report what is wrong with the account.
                    Ok(false) => Err(CallError::unsent(
                        REFUSED.name,
                        format!("the account {to} has no balance"),
                    )),
                    added => added,
                };
                self.end(added).await
            }
            Err(error) => self.end(Err(error)).await,
        }
    }
}

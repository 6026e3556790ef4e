//! The interface of a client for the bank workload, in which clients move money between accounts and read all balances.

use std::{collections::BTreeMap, future::Future};

use history::{
    Key, Outcome, Reason,
    ops::{self, BankCall, BankReturn},
};
use runner::Client;
use workloads::{Banks, Lacks, bank::BankSettings};

use crate::{
    AsClient, Session, WorkloadClient,
    session::{changed, prepared, read},
};

/// A client that can move money between accounts.
pub trait Bank: Session {
    /// Opens the accounts `0..accounts`, each with this balance. Existing accounts keep their balance.
    fn open(
        &mut self,
        accounts: u32,
        balance: i64,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
    /// Reads the balances of all accounts at one moment.
    fn balances(&mut self) -> impl Future<Output = Result<BTreeMap<Key, i64>, Self::Error>> + Send;
    /// Moves money, and returns whether the balance was sufficient.
    fn transfer(
        &mut self,
        from: &Key,
        to: &Key,
        amount: i64,
    ) -> impl Future<Output = Result<bool, Self::Error>> + Send;
}

impl<S: Bank> Client<ops::Bank> for AsClient<S> {
    fn revision(&self) -> Option<i64> {
        self.0.revision()
    }
    async fn invoke(&mut self, call: &BankCall) -> Outcome<BankReturn> {
        match call {
            BankCall::Read => read::<S, _>(self.0.balances().await.map(|all| {
                let all = all.into_iter().map(|(account, n)| (account, Some(n)));
                BankReturn::Balances(all.collect())
            })),
            BankCall::Transfer { from, to, amount } => {
                match changed::<S, _>(self.0.transfer(from, to, *amount).await) {
                    Outcome::Ok(true) => Outcome::Ok(BankReturn::Done),
                    Outcome::Ok(false) => Outcome::Fail(Reason::new("insufficient-funds")),
                    Outcome::Fail(why) => Outcome::Fail(why),
                    Outcome::Info(why) => Outcome::Info(why),
                }
            }
        }
    }
}

impl<S: Bank> WorkloadClient<Banks> for AsClient<S> {
    /// Before the first call of the run, schism waits until every replica has the accounts. A replica without the accounts would
    /// appear to have lost all the money.
    const AWAITS_REPLICAS: bool = true;

    async fn lags(&mut self, settings: &BankSettings) -> bool {
        let balances = self.0.balances().await;
        balances.is_ok_and(|balances| balances.len() < settings.accounts as usize)
    }

    async fn prepare(&mut self, settings: &BankSettings) -> Result<Lacks, String> {
        prepared(
            self.0
                .open(settings.accounts, settings.balance.into())
                .await,
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Certainty, block_on};

    /// A replica that gets four more accounts with each read.
    struct Replica(i64);

    impl Session for Replica {
        type Error = String;
        fn classify(_: &String) -> (Certainty, &'static str) {
            (Certainty::DidNotHappen, "refused")
        }
    }

    impl Bank for Replica {
        async fn open(&mut self, _: u32, _: i64) -> Result<(), String> {
            Ok(())
        }
        async fn balances(&mut self) -> Result<BTreeMap<Key, i64>, String> {
            self.0 += 4;
            Ok((0..self.0).map(|n| (Key::Int(n), 100)).collect())
        }
        async fn transfer(&mut self, _: &Key, _: &Key, _: i64) -> Result<bool, String> {
            Ok(false)
        }
    }

    #[test]
    fn a_replica_lags_until_it_has_all_eight_accounts() {
        let mut replica = AsClient(Replica(0));
        let mut lags = || {
            block_on(WorkloadClient::<Banks>::lags(
                &mut replica,
                &Default::default(),
            ))
        };
        assert_eq!([lags(), lags()], [true, false]);
    }
}

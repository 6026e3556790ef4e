//! The bank accounts in the state machine of the embedded store, for the workload `bank`.

use std::collections::BTreeMap;

use history::Key;

/// Accounts and their balances.
#[derive(Debug, Default, Hash)]
pub(super) struct Bank(BTreeMap<Key, i64>);

impl Bank {
    /// Opens the accounts `0..accounts`. Existing accounts keep their balance.
    pub(super) fn open(&mut self, accounts: u32, balance: i64) {
        for account in 0..accounts {
            let account = Key::Int(account.into());
            self.0.entry(account).or_insert(balance);
        }
    }

    /// Returns the balances of all accounts.
    pub(super) fn balances(&self) -> Vec<(&Key, i64)> {
        self.0.iter().map(|(account, n)| (account, *n)).collect()
    }

    /// Moves money if both accounts exist and `from` has enough. Returns whether the money was moved.
    pub(super) fn transfer(&mut self, from: &Key, to: &Key, amount: i64) -> bool {
        let (Some(has), Some(gets)) = (self.0.get(from), self.0.get(to)) else {
            return false;
        };
        if amount < 0 || *has < amount || gets.checked_add(amount).is_none() {
            return false;
        }
        *self.0.entry(from.clone()).or_default() -= amount;
        *self.0.entry(to.clone()).or_default() += amount;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_transfers_are_refused() {
        let mut bank = Bank::default();
        bank.open(2, 10);
        let (a, b) = (Key::Int(0), Key::Int(1));
        assert!(bank.transfer(&a, &b, 10));
        assert!(!bank.transfer(&a, &b, 1), "the account is empty");
        assert!(!bank.transfer(&a, &b, -1), "the amount is negative");
        assert!(!bank.transfer(&b, &Key::Int(2), 1), "no account 2 yet");
        assert!(bank.transfer(&b, &b, 20));
        bank.open(3, 10);
        assert_eq!(bank.balances(), [(&a, 0), (&b, 20), (&Key::Int(2), 10)]);
    }
}

//! Simulates a bank. Under the rules `Honest`, each transfer and each read happens at a single moment, and no account is ever
//! overdrawn. Other rules give the bank a bug.

use history::{
    Key, Process,
    ops::{Bank, BankCall, BankReturn},
};
use rand::RngExt;

use crate::{
    service::Service,
    system::{Clients, Progress, Rng},
};

/// The number of accounts. Their names are numbers from 0.
pub const ACCOUNTS: i64 = 4;
/// The initial balance of each account.
pub const BALANCE: i64 = 10;

/// The behaviour of a bank. The default methods are those of the honest bank, which has no bug.
pub(crate) trait Rules {
    /// Returns whether a read of all accounts is a single step.
    fn reads_at_once(&self) -> bool {
        true
    }
    /// Returns whether a transfer checks the sender's balance and moves the money in a single step.
    fn checks_at_once(&self) -> bool {
        true
    }
}

/// The rules of the honest bank.
pub(crate) struct Honest;

impl Rules for Honest {}

/// A bank.
pub(crate) struct Accounts<R> {
    rules: R,
    balances: Vec<i64>,
}

impl<R> Accounts<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            balances: vec![BALANCE; ACCOUNTS as usize],
        }
    }

    fn balance(&mut self, account: &Key) -> &mut i64 {
        match account {
            Key::Int(n) => &mut self.balances[*n as usize],
            Key::Text(_) => unreachable!("the clients use integers"),
        }
    }
}

impl<R: Rules> Service<Bank> for Accounts<R> {
    /// The balances that the call has read so far.
    type Stage = Vec<i64>;

    fn serve(
        &mut self,
        _: Process,
        call: &BankCall,
        read: &mut Vec<i64>,
        _: &mut Rng,
    ) -> Progress<BankReturn> {
        match call {
            BankCall::Transfer { from, to, amount } => {
                if read.is_empty() {
                    read.push(*self.balance(from));
                    if !self.rules.checks_at_once() {
                        return Progress::Going;
                    }
                }
                if read[0] < *amount {
                    return Progress::Failed("insufficient-funds");
                }
                *self.balance(from) -= amount;
                *self.balance(to) += amount;
                Progress::Done(BankReturn::Done)
            }
            BankCall::Read => {
                read.push(self.balances[read.len()]);
                while self.rules.reads_at_once() && read.len() < self.balances.len() {
                    read.push(self.balances[read.len()]);
                }
                if read.len() < self.balances.len() {
                    return Progress::Going;
                }
                let balances = read.iter().map(|n| Some(*n));
                let named = (0..).map(Key::Int).zip(balances);
                Progress::Done(BankReturn::Balances(named.collect()))
            }
        }
    }
}

/// Clients that transfer money and read balances.
pub(crate) struct Callers;

impl Clients<Bank> for Callers {
    fn next(&mut self, _: Process, rng: &mut Rng) -> BankCall {
        if rng.random_bool(0.5) {
            return BankCall::Read;
        }
        let from = rng.random_range(0..ACCOUNTS);
        let to = (from + rng.random_range(1..ACCOUNTS)) % ACCOUNTS;
        BankCall::Transfer {
            from: Key::Int(from),
            to: Key::Int(to),
            amount: rng.random_range(1..=8),
        }
    }
}

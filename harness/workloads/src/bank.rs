//! The bank workload, based on Jepsen's `bank`. A call either moves money between two accounts or reads the balances of all
//! accounts.
//!
//! Half of all calls are reads, since only a read can show that money was lost or created. Amounts are small, so that few
//! transfers are refused for lack of money.

use checkers::{
    Balances,
    convergence::Holds,
    durability::{Durability, Effect},
    online::Alone,
    sieve::{self, WindowedChecker},
};
use generator::{Context, Generator, GeneratorExt as _, Next, Workers, from_fn};
use history::{
    Event, History, Key, Moment, Outcome,
    foreign::{Format, Imported},
    ops::{Bank, BankCall, BankReturn},
};
use rand::RngExt as _;
use serde::{Deserialize, Serialize};

use crate::{
    Checks, Conditions, Error, Load, Reads, Settings, Shape, Workload, last,
    reading::{self, Assumed, Note, Reading, Text},
    workload::KEYS,
};

/// Transfers between accounts.
#[derive(Debug)]
pub struct Banks;

/// The accounts of a bank and the size of transfers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BankSettings {
    /// The number of accounts.
    pub accounts: u32,
    /// The initial balance of each account.
    pub balance: u32,
    /// The largest amount of one transfer.
    pub(crate) transfer: u32,
}

impl Default for BankSettings {
    fn default() -> Self {
        Self {
            accounts: 8,
            balance: 100,
            transfer: 5,
        }
    }
}

impl Settings for BankSettings {
    const KEYS: &'static [(&'static str, &'static str)] = &[
        (
            "accounts",
            "the number of accounts that money is moved between",
        ),
        ("balance", "the initial balance of each account"),
        ("transfer", "the maximum amount of a transfer"),
    ];

    fn wrong(&self) -> Option<(&'static str, String)> {
        match self {
            Self {
                accounts: 0 | 1, ..
            } => Some(("accounts", "a transfer needs two accounts".to_owned())),
            Self { accounts, .. } if *accounts > KEYS => Some((
                "accounts",
                format!("it must be at most {KEYS}, because each read returns all accounts"),
            )),
            Self { transfer: 0, .. } => Some(("transfer", "it must be at least 1".to_owned())),
            _ => None,
        }
    }
}

/// Reads the initial balances before any transfer, because every later read is compared with them.
///
/// It waits only for its own reads. `phases` would wait until all workers are free, and a story offers only those of one node.
struct AfterFirstRead<G> {
    calls: G,
    has_read: bool,
    /// The workers whose first reads are open.
    reading: Workers,
}

impl<G: Generator<Bank>> Generator<Bank> for AfterFirstRead<G> {
    fn next(&mut self, cx: &Context) -> Next<BankCall> {
        match (self.has_read, self.reading.is_empty()) {
            (false, _) => Next::Call(BankCall::Read, cx.workers),
            (true, false) => Next::Pending,
            (true, true) => self.calls.next(cx),
        }
    }

    fn update(&mut self, cx: &Context, event: &Event<Bank>) {
        let worker = cx.worker(event.process);
        match &event.moment {
            Moment::Invoke(_) if !self.has_read => self.reading.insert(worker),
            Moment::Complete(outcome) if self.reading.contains(worker) => {
                self.reading.remove(worker);
                self.has_read |= matches!(outcome, Outcome::Ok(_));
            }
            _ => self.calls.update(cx, event),
        }
    }
}

impl Workload for Banks {
    type Op = Bank;
    type Settings = BankSettings;

    const NAME: &'static str = "bank";
    const ABOUT: &'static str = "transfers between accounts do not change the total";
    const ASKS: &'static str =
        "If money only moves between accounts, does the total stay the same?";
    const HARM: &'static str = "Money vanishes or appears, in the accounts or in a report.";
    const FUNCTIONS: &'static [&'static str] = &["transfer", "read"];
    const ANY_CLIENT: bool = true;
    const SMALLER: &'static [&'static str] = &["accounts"];
    const HOLDS: Option<Holds<Bank>> = Some(|_, ret| match ret {
        BankReturn::Balances(all) => {
            let accounts = all.iter();
            Some(
                accounts
                    .map(|(key, balance)| (Some(key.clone()), Vec::from_iter(*balance)))
                    .collect(),
            )
        }
        BankReturn::Done => None,
    });

    fn expects() -> Vec<&'static str> {
        vec!["no-overdraft", "constant-total"]
    }

    fn durability(_: &str) -> Option<Durability<Bank>> {
        Some(Durability::of_balances(|call, answer, tell| {
            match (call, answer) {
                (BankCall::Transfer { from, to, amount }, _) => {
                    tell((from.clone(), None), Effect::Moves(amount.saturating_neg()));
                    tell((to.clone(), None), Effect::Moves(*amount));
                }
                (_, Some(BankReturn::Balances(all))) => {
                    for (account, balance) in all {
                        tell(
                            (account.clone(), None),
                            balance.map_or(Effect::Shows(&[]), Effect::ShowsBalance),
                        );
                    }
                }
                _ => {}
            }
        }))
    }

    fn is_read(call: &BankCall) -> bool {
        *call == BankCall::Read
    }

    fn changes(call: &BankCall) -> bool {
        !Self::is_read(call)
    }

    fn sieve(_: &str) -> Option<WindowedChecker<Bank>> {
        Some(sieve::banks())
    }

    fn fits(shape: &Shape) -> bool {
        shape.has("transfer") || shape.reads_maps()
    }

    fn checkers(history: &History<Bank>, assumed: &Assumed, expect: &str) -> Checks<Bank> {
        let balances = Balances::as_first_read(history).with_total(assumed.total);
        Ok(vec![Box::new(match expect {
            "no-overdraft" => balances,
            _ => balances.allow_overdrafts(),
        })])
    }

    fn reading_of_copy(assumed: &Assumed, _: Format) -> Reading {
        Reading {
            total: assumed.total,
            ..Reading::default()
        }
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Bank>, Vec<Note>), Error> {
        reading::banks(text, how)
    }

    fn load_with(
        settings: &BankSettings,
        conditions: &Conditions,
        reads: Reads,
    ) -> Option<Load<Bank>> {
        let BankSettings {
            accounts, transfer, ..
        } = *settings;
        let total = i64::from(accounts) * i64::from(settings.balance);
        let opened = Balances::new((0..i64::from(accounts)).map(Key::Int), total);
        let opened = opened.allow_overdrafts();
        let mut rng = conditions.seed.derive("bank").rng();
        let calls = from_fn(move |_| {
            if reads.draw(&mut rng) {
                return Some(BankCall::Read);
            }
            let from = rng.random_range(0..accounts);
            let to = (from + rng.random_range(1..accounts)) % accounts;
            Some(BankCall::Transfer {
                from: Key::Int(from.into()),
                to: Key::Int(to.into()),
                amount: rng.random_range(1..=transfer).into(),
            })
        });
        Some(Load {
            calls: AfterFirstRead {
                calls,
                has_read: false,
                reading: Workers::NONE,
            }
            .boxed(),
            last: last::each_once::<Bank>(conditions.settle, || vec![BankCall::Read]),
            watch: Some(Box::new(Alone::new("bank", opened))),
        })
    }
}

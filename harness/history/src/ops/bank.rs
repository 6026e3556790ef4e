//! The operations of the bank workload: transfers between accounts, and reads of all balances at once. The calls have the same
//! names as in Jepsen's workload `bank`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::json::{as_in_objects, key, parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Accounts whose balances always have the same sum.
#[derive(Debug, Clone, PartialEq)]
pub struct Bank;

/// A call to a bank.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BankCall {
    /// Reads the balances of all accounts.
    Read,
    /// Moves money.
    Transfer {
        /// The account whose balance decreases.
        from: Key,
        /// The account whose balance increases.
        to: Key,
        /// The amount of money.
        amount: i64,
    },
}

/// The answer of a bank.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BankReturn {
    /// The money was moved.
    Done,
    /// The balances of all accounts. A balance is `None` if the account exists but its balance is missing.
    Balances(BTreeMap<Key, Option<i64>>),
}

#[derive(Serialize, Deserialize)]
struct Transfer {
    from: Key,
    to: Key,
    amount: i64,
}

impl Operation for Bank {
    type Call = BankCall;
    type Return = BankReturn;
}

impl Codec for Bank {
    fn encode_call(call: &BankCall) -> Fields {
        let (f, value) = match call.clone() {
            BankCall::Read => ("read", None),
            BankCall::Transfer { from, to, amount } => {
                ("transfer", Some(text(&Transfer { from, to, amount })))
            }
        };
        Fields {
            f,
            key: None,
            value,
        }
    }

    fn encode_return(_: &BankCall, ret: &BankReturn) -> Option<String> {
        match ret {
            BankReturn::Done => None,
            BankReturn::Balances(all) => {
                let named = all.iter().map(|(account, n)| (account.to_string(), n));
                Some(text(&named.collect::<BTreeMap<_, _>>()))
            }
        }
    }

    fn decode_call(f: &str, _: Option<Key>, value: Option<&RawValue>) -> Result<BankCall, String> {
        match f {
            "read" => Ok(BankCall::Read),
            "transfer" => {
                let Transfer { from, to, amount } = parse(f, value)?;
                let (from, to) = (as_in_objects(from), as_in_objects(to));
                Ok(BankCall::Transfer { from, to, amount })
            }
            other => Err(unknown("a bank", other, "read and transfer")),
        }
    }

    fn decode_return(call: &BankCall, value: Option<&RawValue>) -> Result<BankReturn, String> {
        match call {
            BankCall::Transfer { .. } => Ok(BankReturn::Done),
            BankCall::Read => {
                // The balances are either a JSON object or a list. In a list, the index of a balance is the name of its account.
                let list = parse::<Vec<Option<i64>>>("read", value);
                if let Ok(list) = list {
                    let all = (0..).map(Key::Int).zip(list);
                    return Ok(BankReturn::Balances(all.collect()));
                }
                let all: BTreeMap<String, Option<i64>> = parse("read", value)?;
                let all = all.into_iter().map(|(name, n)| (key(&name), n));
                Ok(BankReturn::Balances(all.collect()))
            }
        }
    }

    fn key(_: &BankCall) -> Option<&Key> {
        None
    }

    fn describe_call(call: &BankCall) -> String {
        match call {
            BankCall::Read => "read all accounts".to_owned(),
            BankCall::Transfer { from, to, amount } => {
                format!("transfer {amount} from {from} to {to}")
            }
        }
    }

    /// Describes a call and its answer. For a read, the total comes first, because a diagram may lack the room to show every balance.
    fn describe(call: &BankCall, ret: &BankReturn) -> String {
        let call = Self::describe_call(call);
        let BankReturn::Balances(balances) = ret else {
            return call;
        };
        let total: i128 = balances.values().flatten().map(|n| i128::from(*n)).sum();
        let each: Vec<String> = balances
            .iter()
            .map(|(account, balance)| match balance {
                Some(balance) => format!("{account}={balance}"),
                None => format!("{account}=null"),
            })
            .collect();
        match each.is_empty() {
            true => format!("{call} → no accounts"),
            false => format!("{call} → total {total}: {}", each.join(" ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let transfer = BankCall::Transfer {
            from: Key::Int(0),
            to: Key::Text("savings".into()),
            amount: 5,
        };
        assert_eq!(
            Bank::describe_call(&transfer),
            "transfer 5 from 0 to savings"
        );
        there_and_back::<Bank>(&transfer, &BankReturn::Done);
        let all = [(Key::Int(0), Some(-5)), (Key::Text("savings".into()), None)];
        there_and_back::<Bank>(&BankCall::Read, &BankReturn::Balances(all.into()));
        let list = RawValue::from_string("[7,null]".to_owned()).expect("JSON");
        let all = [(Key::Int(0), Some(7)), (Key::Int(1), None)];
        assert_eq!(
            Bank::decode_return(&BankCall::Read, Some(&list)),
            Ok(BankReturn::Balances(all.into()))
        );
        assert_eq!(
            refused::<Bank>("rob", None),
            "a bank has no operation \"rob\"; it has read and transfer"
        );
    }
}

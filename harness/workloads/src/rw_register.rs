//! The workload of transactions that read and write registers. It follows Elle (Kingsbury & Alvaro 2020). Registers reveal less
//! about the order of writes than lists do, but most databases support registers.

use checkers::{convergence::Holds, durability::Durability};
use generator::Rng;
use history::{
    History, Txn, TxnCall, TxnOp, TxnStep,
    foreign::{Format, Imported, Start},
};
use rand::RngExt as _;

use crate::{
    Checks, Conditions, Error, Load, Reads, Shape, Workload,
    keys::Keys,
    reading::{self, Assumed, Initial, Note, Reading, Text},
    transactions::{self, TransactionSettings},
};

/// Transactions that write and read registers.
#[derive(Debug)]
pub struct RwRegister;

impl Workload for RwRegister {
    type Op = Txn;
    type Settings = TransactionSettings;

    const NAME: &'static str = "rw-register";
    const ALSO: &'static [&'static str] = &["wr", "txn-rw-register"];
    const ABOUT: &'static str = "transactions that write and read registers: isolation";
    const ASKS: &'static str = "Do transactions behave as if they ran one after the other?";
    const HARM: &'static str = "A decision relies on values that never existed at the same time.";
    const FUNCTIONS: &'static [&'static str] = &["txn"];
    const ANY_CLIENT: bool = true;
    const SMALLER: &'static [&'static str] = &["keys", "steps"];
    const HOLDS: Option<Holds<Txn>> = Some(transactions::holds);

    fn expects() -> Vec<&'static str> {
        transactions::levels()
    }

    fn level(name: &str) -> Option<&'static str> {
        crate::levels::of_transactions(name)
    }

    fn durability(expect: &str) -> Option<Durability<Txn>> {
        Some(transactions::durability(expect))
    }

    fn is_read(call: &TxnCall) -> bool {
        transactions::reads(call)
    }

    fn changes(call: &TxnCall) -> bool {
        transactions::writes(call)
    }

    fn checkers(_: &History<Txn>, assumed: &Assumed, expect: &str) -> Checks<Txn> {
        transactions::checkers(assumed, expect)
    }

    fn fits(shape: &Shape) -> bool {
        shape.step("w") && !shape.step("append")
    }

    fn reading_of_copy(assumed: &Assumed, to: Format) -> Reading {
        let initial = match assumed.start {
            Start::Absent => Initial::Nothing,
            Start::Unknown => Initial::Unknown,
        };
        Reading {
            initial: (assumed.start != Start::of(to)).then_some(initial),
            ..Reading::default()
        }
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Txn>, Vec<Note>), Error> {
        reading::transactions(text, how)
    }

    /// Returns transactions in which half of the writes directly follow a read of the same key. Only that read can show which value
    /// the write replaced.
    fn load_with(
        settings: &TransactionSettings,
        conditions: &Conditions,
        reads: Reads,
    ) -> Option<Load<Txn>> {
        let write = |keys: &mut Keys, rng: &mut Rng, steps: &mut Vec<TxnStep>| {
            let (key, value) = keys.write();
            if rng.random() {
                steps.push(transactions::read(key.clone()));
            }
            let op = TxnOp::Write(value);
            steps.push(TxnStep { key, op });
        };
        Some(transactions::load(settings, conditions, reads, write))
    }
}

//! The workload of transactions that append to lists and read them. It follows Elle (Kingsbury & Alvaro 2020): the content of a
//! list shows the order of its appends, so cycles between transactions can be found in linear time.

use checkers::{
    convergence::Holds,
    durability::Durability,
    sieve::{self, WindowedChecker},
    txn::Level,
};
use generator::Rng;
use history::{History, Txn, TxnCall, TxnOp, TxnStep, foreign::Imported};

use crate::{
    Checks, Conditions, Error, Load, Reads, Shape, Workload,
    keys::Keys,
    reading::{self, Assumed, Note, Reading, Text},
    transactions::{self, TransactionSettings},
};

/// Transactions that append to lists and read them.
#[derive(Debug)]
pub struct ListAppend;

impl Workload for ListAppend {
    type Op = Txn;
    type Settings = TransactionSettings;

    const NAME: &'static str = "list-append";
    const ALSO: &'static [&'static str] = &["append", "txn-list-append"];
    const ABOUT: &'static str = "transactions that append to lists and read them: isolation";
    const ASKS: &'static str = "Do transactions behave as if they ran one after the other?";
    const HARM: &'static str = "A payment uses a balance that another payment has already spent, or part of a change is lost.";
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

    fn sieve(expect: &str) -> Option<WindowedChecker<Txn>> {
        Some(sieve::lists(
            expect.parse::<Level>().ok()?.needs_real_time(),
        ))
    }

    fn fits(shape: &Shape) -> bool {
        shape.step("append") || !["w", "send", "poll"].iter().any(|name| shape.step(name))
    }

    /// Returns strict serializability as the default level if one process made all calls of the history, because the order of the
    /// calls is then known.
    fn usual(shape: &Shape) -> Option<&'static str> {
        shape
            .is_of_one_process()
            .then(|| Level::StrictSerializable.name())
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Txn>, Vec<Note>), Error> {
        reading::transactions(text, how)
    }

    fn load_with(
        settings: &TransactionSettings,
        conditions: &Conditions,
        reads: Reads,
    ) -> Option<Load<Txn>> {
        let append = |keys: &mut Keys, _: &mut Rng, steps: &mut Vec<TxnStep>| {
            let (key, value) = keys.write();
            let op = TxnOp::Append(value);
            steps.push(TxnStep { key, op });
        };
        Some(transactions::load(settings, conditions, reads, append))
    }
}

//! Reduces a history to some of its transactions. This is used to find a small set of transactions that proves a violation.
//!
//! If a transaction is removed but its writes remain in the results of other transactions, these results look like violations. So
//! the writes are removed, too:
//! - The elements that a removed transaction appended to a list are deleted from every read of that list.
//! - If a read of a register saw a value that a removed transaction wrote, the whole read is removed.
//! - A value that was written more than once is removed from all reads and writes. Otherwise, a read that saw the removed writer
//!   would be attributed to the remaining writer, which could look like a violation.
//! - If a read returned a value that nobody wrote, the value stays.
//!
//! **A legal history stays legal** at every isolation level that is defined by an order of events. The levels *monotonic atomic
//! view* and *read atomic* are exceptions if the keys hold lists (see below).
//!
//! Proof: take the order that explains the history. Depending on the level, this is an order of the transactions, of their
//! beginnings and commits, or of the blocks of a key. A block is what one transaction appended to the key.
//! Delete the removed transactions from this order. The resulting order explains the reduced history:
//! - Without the blocks of the removed transactions, a list has exactly the elements of the remaining transactions. So every read
//!   of the list still sees all elements that were appended before the read.
//! - If a read of a register remains, the write that it saw remains, too. No other write comes between that write and the read.
//! - A dependency on a removed transaction becomes a dependency on that transaction's predecessor in the order.
//!
//! So any set of transactions may be removed. If the reduced history is illegal, it proves on its own that the whole history is
//! illegal. The reduction takes O(steps on the keys that the remaining transactions use).
//!
//! The exceptions: *monotonic atomic view* and *read atomic* check a read of a list against just one transaction: the
//! transaction T that appended the last element. If T is removed, the list ends with an element of some other transaction U. If
//! the reader missed another write of U, the reduced history violates these levels. The reader missed that write in the whole
//! history, too, but there the levels did not consider U.

use std::collections::{BTreeMap, BTreeSet};

use history::{Event, History, Index, Moment, Outcome, Seen, Txn, TxnCall, TxnReturn, TxnStep};

use super::table::{Table, What};

/// Returns a history with only the transactions that were invoked at the indices `onto`. The effects of all other transactions
/// are removed.
pub fn project(history: &History<Txn>, onto: &[Index]) -> History<Txn> {
    let table = Table::new(history);
    let keep: BTreeSet<Index> = onto.iter().copied().collect();
    let kept = |txn: &u32| keep.contains(&table.span(*txn).invoked);
    let keep: Vec<u32> = (0..table.len() as u32).filter(kept).collect();
    self::onto(&table, &keep)
}

/// Does the same as `project` for transactions that are given by their numbers, in ascending order.
pub(super) fn onto(table: &Table<'_>, keep: &[u32]) -> History<Txn> {
    let writers = Writers::of(table, keep);
    let mut events: Vec<Event<Txn>> = Vec::new();
    for txn in keep {
        let span = table.span(*txn);
        let (call, ret) = writers.strike(table, *txn);
        let mut event = |index, time, moment| {
            events.push(Event {
                index,
                time,
                process: span.process,
                node: span.node,
                moment,
            });
        };
        event(span.invoked, span.start, Moment::Invoke(call));
        if let (Some(index), Some(time)) = (span.completed, span.end) {
            let outcome = match &span.outcome {
                Outcome::Ok(_) => Outcome::Ok(ret),
                Outcome::Fail(reason) => Outcome::Fail(reason.clone()),
                Outcome::Info(reason) => Outcome::Info(reason.clone()),
            };
            event(index, time, Moment::Complete(outcome));
        }
    }
    events.sort_by_key(|event| event.index);
    History::new(table.history.nodes().clone(), events).expect("the reduced history is valid")
}

/// The writer of each value, for the keys that the remaining transactions use.
struct Writers(BTreeMap<(u32, i64), Writer>);

/// The writer of a value.
#[derive(Clone, Copy, PartialEq)]
enum Writer {
    Kept,
    LeftOut,
    Several,
}

impl Writers {
    fn of(table: &Table<'_>, keep: &[u32]) -> Self {
        let steps = keep.iter().flat_map(|txn| table.steps(*txn));
        let keys: BTreeSet<u32> = steps.map(|(_, step)| step.key).collect();
        let mut writers = BTreeMap::new();
        for key in keys {
            for access in table.accesses(key) {
                let What::Write(value) = table.step(access.step).what else {
                    continue;
                };
                let writer = match keep.binary_search(&access.txn) {
                    Ok(_) => Writer::Kept,
                    Err(_) => Writer::LeftOut,
                };
                writers
                    .entry((key, value))
                    .and_modify(|writer| *writer = Writer::Several)
                    .or_insert(writer);
            }
        }
        Self(writers)
    }

    /// Returns the parts of a transaction that remain: its steps, and the results of its reads.
    fn strike(&self, table: &Table<'_>, txn: u32) -> (TxnCall, TxnReturn) {
        let stays = |key, value| {
            let writer = self.0.get(&(key, value));
            writer.is_none_or(|writer| *writer == Writer::Kept)
        };
        let mut steps: Vec<TxnStep> = Vec::new();
        let mut lists: Vec<Option<Vec<i64>>> = Vec::new();
        let mut reads: Vec<Seen<'_>> = Vec::new();
        for ((_, step), asked) in table.steps(txn).zip(&table.span(txn).call.0) {
            match step.what {
                What::Write(value) if self.0.get(&(step.key, value)) == Some(&Writer::Several) => {
                    continue;
                }
                What::Read(Seen::Value(value)) if !stays(step.key, value) => continue,
                What::Read(Seen::List(list)) => {
                    let left = list.iter().copied().filter(|v| stays(step.key, *v));
                    lists.push(Some(left.collect()));
                    reads.push(Seen::Nothing);
                }
                What::Read(seen) => {
                    lists.push(None);
                    reads.push(seen);
                }
                What::Write(_) | What::Unread => {}
            }
            steps.push(asked.clone());
        }
        let seen = reads.iter().zip(&lists).map(|(seen, list)| match list {
            Some(list) => Seen::List(list),
            None => *seen,
        });
        (TxnCall(steps.into()), TxnReturn::new(seen))
    }
}

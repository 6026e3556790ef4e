//! Reads the histories of banks, locks and timestamps that other tools wrote. Their tests record values in other forms than
//! schism's own runs do.

use std::collections::{BTreeMap, BTreeSet};

use history::{
    Datum, History, Key, Moment, Outcome, Span,
    foreign::{self, Foreign, Imported, Keys, Kind},
    ops::{Bank, BankCall, BankReturn, LockOp, Monotonic, Protected, ProtectedCall},
};

use super::{Fact, Guess, Overturns, Reading, Text, complaint, keys, ops_of, others};
use crate::Error;

type Outcomes<O> = Result<(Imported<O>, Vec<crate::reading::Note>), Error>;

/// The total of Jepsen's bank test, unless a test sets `:total-amount`.
const JEPSENS_TOTAL: i64 = 100;

/// Reads the history of a bank. Some tests create an account with its first transfer, and delete it when it is empty. So an account
/// that a read leaves out holds nothing, and an empty account may be listed although nobody uses it.
pub(crate) fn banks(text: Text<'_>, how: &Reading) -> Outcomes<Bank> {
    fn balances(span: &Span<Bank>) -> Option<&BTreeMap<Key, Option<i64>>> {
        match &span.outcome {
            // A read that lists no account at all stays as it is, because it has lost the whole bank.
            Outcome::Ok(BankReturn::Balances(all)) if !all.is_empty() => Some(all),
            _ => None,
        }
    }
    text.ignore_unit();
    let guesses = text.guesses;
    let (mut imported, mut told) = others::<Bank>(text, how)?;
    let spans = imported.history.spans();
    let read = spans.iter().find_map(|span| Some((span, balances(span)?)));
    if let Some((read, all)) = read.filter(|_| how.total.is_none()) {
        let total = all
            .values()
            .flatten()
            .fold(0, |sum: i64, n| sum.saturating_add(*n));
        let early =
            |span: &Span<Bank>| span.call != BankCall::Read && Some(span.invoked) < read.completed;
        // Only a read before the first transfer shows what the bank began with.
        if total != JEPSENS_TOTAL && spans.iter().any(early) {
            let guess = Guess::of(Fact::Total, total, JEPSENS_TOTAL, Overturns::Pass);
            guesses.borrow_mut().push(guess);
        }
    }
    let first = spans.iter().find_map(balances).into_iter();
    let mut accounts: BTreeSet<Key> = first.flat_map(BTreeMap::keys).cloned().collect();
    for span in spans {
        if let BankCall::Transfer { from, to, .. } = &span.call {
            accounts.extend([from.clone(), to.clone()]);
        }
    }
    if spans
        .iter()
        .filter_map(balances)
        .all(|all| all.keys().eq(&accounts))
    {
        return Ok((imported, told));
    }
    let events = imported.history.events().map(|mut event| {
        if let Moment::Complete(Outcome::Ok(BankReturn::Balances(all))) = &mut event.moment
            && !all.is_empty()
        {
            all.retain(|account, balance| *balance != Some(0) || accounts.contains(account));
            for account in &accounts {
                all.entry(account.clone()).or_insert(Some(0));
            }
        }
        event
    });
    let filled = History::new(imported.history.nodes().clone(), events);
    imported.history = filled.expect("only balances have changed");
    told.push(
        "assumed: an account that a read does not list holds 0"
            .to_owned()
            .into(),
    );
    Ok((imported, told))
}

/// Reads the history of a lock, and points out if the lock seems to be reentrant.
pub(crate) fn locks(text: Text<'_>, how: &Reading) -> Outcomes<Protected> {
    let (imported, mut told) = others::<Protected>(text, how)?;
    let mut held = BTreeSet::new();
    let again = imported.history.spans().iter().any(|span| {
        let ProtectedCall::Lock(call) = &span.call else {
            return false;
        };
        let holder = (span.process, &call.key);
        if call.op == LockOp::Release {
            held.remove(&holder);
            return false;
        }
        matches!(span.outcome, Outcome::Ok(_)) && !held.insert(holder)
    });
    if again {
        told.push("a process acquired a lock that it held already; if the lock allows this, use --model reentrant-mutex".to_owned().into());
    }
    Ok((imported, told))
}

/// A timestamp of any precision: its whole part, and the digits of its fraction.
type Timestamp = (i128, String);

/// Reads a history of rows with timestamps. Jepsen's tests call the fields of a row `val` and `sts`. Only the order of timestamps
/// matters, so if some are not 64-bit integers, as in CockroachDB, all are replaced by their ranks.
pub(crate) fn timestamps(text: Text<'_>, how: &Reading) -> Outcomes<Monotonic> {
    let (keys, mut told) = keys(&text, how)?;
    let mut times = BTreeSet::new();
    if let Some((_, ops)) = ops_of(text.path)? {
        for mut op in ops.map_while(Result::ok) {
            times.extend(rows(&mut op, keys).iter().filter_map(timestamp));
        }
    }
    let exact =
        |(whole, fraction): &Timestamp| i64::try_from(*whole).ok().filter(|_| fraction.is_empty());
    let ranked = times.iter().any(|time| exact(time).is_none());
    let ranks: BTreeMap<Timestamp, i64> = times.into_iter().zip(1..).collect();
    let plain = |row: &Datum| {
        let time = timestamp(row)?;
        let time = if ranked {
            *ranks.get(&time)?
        } else {
            exact(&time)?
        };
        let value = row.get("value").or(row.get("val"))?;
        Some(Datum::Map(vec![
            (Datum::text("time"), Datum::Int(time)),
            (Datum::text("value"), value.clone()),
        ]))
    };
    let ops = text.ops.map(|op| {
        op.map(|mut op| {
            for row in rows(&mut op, keys) {
                if let Some(plain) = plain(row) {
                    *row = plain;
                }
            }
            op
        })
    });
    let imported =
        foreign::history_with_wrong_answers(ops, keys).map_err(|e| complaint(text.path, e))?;
    if ranked {
        told.push("the timestamps are not 64-bit integers, so findings show their ranks: the earliest is 1".to_owned().into());
    }
    Ok((imported, told))
}

/// Returns the rows in the answer to an add or a read.
fn rows(op: &mut Foreign, keys: Keys) -> &mut [Datum] {
    fn items(value: &mut Datum) -> &mut [Datum] {
        match value {
            Datum::Vector(items) | Datum::List(items) => items,
            one => std::slice::from_mut(one),
        }
    }
    if op.kind != Kind::Ok {
        return &mut [];
    }
    let all = items(&mut op.value);
    match keys == Keys::InValue && all.len() == 2 {
        true => items(&mut all[1]),
        false => all,
    }
}

/// Returns the timestamp of a row. It is a number, or a number in a string.
fn timestamp(row: &Datum) -> Option<Timestamp> {
    let text = match ["sts", "time", "ts", "timestamp"]
        .iter()
        .find_map(|name| row.get(name))?
    {
        Datum::Int(n) => return Some(((*n).into(), String::new())),
        Datum::Float(x) => x.to_string(),
        Datum::Number(text) | Datum::Text(text) => text.trim_end_matches(['N', 'M']).to_owned(),
        _ => return None,
    };
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let digits = whole
        .bytes()
        .chain(fraction.bytes())
        .all(|b| b.is_ascii_digit());
    let whole = whole.parse().ok().filter(|_| digits)?;
    Some((whole, fraction.trim_end_matches('0').to_owned()))
}

//! Turns the calls of each workload into requests that the nodes understand: JSON, as Maelstrom's protocol defines it.

mod broadcast;
mod kafka;
mod one_object;
mod registers;
mod transactions;

use history::Key;
use serde_json::Value;

pub(crate) use self::{broadcast::Gossip, kafka::Consumer};

/// Returns a key as JSON: a number or a string.
fn json_of(key: &Key) -> Value {
    match key {
        Key::Int(n) => (*n).into(),
        Key::Text(text) => (&**text).into(),
    }
}

/// Converts a JSON value to an integer. Accepts `3.0`, too, because programs in JavaScript may write integers like this.
fn integer(value: &Value) -> Option<i64> {
    let whole = |f: f64| (f.fract() == 0.0 && f.abs() < 9e15).then_some(f as i64);
    value.as_i64().or_else(|| value.as_f64().and_then(whole))
}

/// Converts a JSON array to a list of integers.
fn integers(value: &Value) -> Option<Vec<i64>> {
    value.as_array()?.iter().map(integer).collect()
}

/// Returns the elements of a set, sorted and without duplicates. The protocol sends a set as a list that may be unsorted and may
/// contain duplicates.
fn elements(value: &Value) -> Option<Vec<i64>> {
    let mut all = integers(value)?;
    all.sort_unstable();
    all.dedup();
    Some(all)
}

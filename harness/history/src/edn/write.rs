//! Writes a history in the format of Jepsen: EDN, with one map for each event.

use std::io::{self, Write};

use crate::{Codec, Datum, Event, Fields, Key, Moment, Nodes, Outcome, Reason, lines::Lines};

/// A writer that formats each event as a map, in Jepsen's format.
///
/// ```text
/// {:index 7, :time 1234567, :type :invoke, :process 3, :f :write, :value ["x" 17], :node "n2"}
/// ```
///
/// If a call has a key, `:value` is the pair `[key value]`, as in `jepsen.independent`. The event that ends a call repeats the
/// call's value. If the call was successful and has a result, the result takes the place of the value. If the call was not
/// successful, `:error` gives the reason, as `:class` or `[:class "detail"]`.
///
/// In transactions (`f` is `txn`), the name of each access is a keyword, as Elle requires: `[:append 3 1]`. The keys of maps are
/// keywords, or numbers if they look like numbers: `{:from 0, :to 1, :amount 5}`, `{0 10, 1 10}`.
///
/// The caller must flush the output.
#[derive(Debug)]
pub struct Writer<O: Codec, W>(Lines<O, W>);

impl<O: Codec, W: Write> Writer<O, W> {
    /// Returns a writer that writes to `out` and uses these names for the nodes.
    pub fn new(out: W, nodes: Nodes) -> Self {
        Self(Lines::new(out, nodes))
    }

    /// Writes one event. Returns an `InvalidInput` error if the event completes a call whose invocation was never written.
    pub fn write(&mut self, event: &Event<O>) -> io::Result<()> {
        self.0.write(event, render)
    }

    /// Returns the underlying writer.
    pub fn into_inner(self) -> W {
        self.0.into_inner()
    }
}

fn render<O: Codec>(
    line: &mut Vec<u8>,
    event: &Event<O>,
    call: &O::Call,
    nodes: &Nodes,
) -> io::Result<()> {
    let kind = event.moment.word();
    let Fields { f, key, value } = O::encode_call(call);
    let (value, error) = match &event.moment {
        Moment::Invoke(_) => (value, None),
        Moment::Complete(Outcome::Ok(ret)) => (O::encode_repeating(call, ret), None),
        Moment::Complete(Outcome::Fail(reason) | Outcome::Info(reason)) => (value, Some(reason)),
    };
    let value = match value {
        Some(json) => serde_json::from_str(&json)?,
        None => Datum::Nil,
    };
    let value = match f {
        "txn" => transaction(value),
        _ => named(value),
    };
    let value = match key {
        Some(Key::Int(n)) => Datum::vector([Datum::Int(n), value]),
        Some(Key::Text(name)) => Datum::vector([Datum::Text(name), value]),
        None => value,
    };
    write!(
        line,
        "{{:index {}, :time {}, :type :{kind}, :process {}, :f {}, :value {value}",
        event.index.0,
        event.time.0,
        event.process.0,
        word(f),
    )?;
    if let Some(reason) = error {
        write!(line, ", :error {}", error_of(reason))?;
    }
    if let Some(node) = event.node {
        write!(line, ", :node {}", Datum::text(nodes.name(node)))?;
    }
    line.extend_from_slice(b"}\n");
    Ok(())
}

/// Turns the name of each access in a transaction into a keyword.
fn transaction(value: Datum) -> Datum {
    let access = |datum| match datum {
        Datum::Vector(mut parts) => {
            if let Some(Datum::Text(name)) = parts.first() {
                parts[0] = word(name);
            }
            Datum::Vector(parts)
        }
        other => other,
    };
    match value {
        Datum::Vector(accesses) => Datum::vector(accesses.into_iter().map(access)),
        other => other,
    }
}

/// Converts map keys from JSON strings to the keywords and numbers that Jepsen uses. Handles a single map or a list of maps. No
/// operation has maps at a deeper level.
fn named(value: Datum) -> Datum {
    match value {
        Datum::Vector(rows) => Datum::vector(rows.into_iter().map(map)),
        other => map(other),
    }
}

fn map(value: Datum) -> Datum {
    let key = |key: Datum| match key.as_name() {
        Some(name) => match name.parse::<i64>() {
            Ok(n) if n.to_string() == **name => Datum::Int(n),
            _ => word(name),
        },
        None => key,
    };
    match value {
        Datum::Map(entries) => Datum::Map(entries.into_iter().map(|(k, v)| (key(k), v)).collect()),
        other => other,
    }
}

fn error_of(reason: &Reason) -> Datum {
    match reason.detail() {
        "" => word(reason.class()),
        detail => Datum::vector([word(reason.class()), Datum::text(detail)]),
    }
}

/// Returns a keyword if the name can be written as one, and a string otherwise.
fn word(name: &str) -> Datum {
    let inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '?' | '!');
    match name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(inside) {
        true => Datum::keyword(name),
        false => Datum::text(name),
    }
}

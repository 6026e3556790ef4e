//! Finds the records in JSON: objects one after the other, in an array, or in an array that a field of one object holds.

use std::{collections::BTreeMap, sync::Arc};

use serde::Deserialize as _;
use serde_json::{Deserializer, value::RawValue};

use super::{
    Row,
    names::{Columns, Role, plain},
};
use crate::{
    Datum,
    foreign::{ForeignError, Kind, Place, convert::wrong},
};

/// The names of a field that holds all records.
const LISTS: [&str; 6] = ["ops", "operations", "history", "calls", "records", "events"];

/// Returns whether the JSON that begins with `head` is something other than Jepsen's ops.
pub(super) fn are_records(head: &[u8]) -> bool {
    let head = head.trim_ascii_start();
    let first = head.strip_prefix(b"[").unwrap_or(head);
    match Datum::deserialize(&mut Deserializer::from_slice(first)) {
        Ok(first) => {
            let kind = first.get("type").and_then(Datum::as_name);
            let names = first.as_map().unwrap_or_default().iter();
            let columns = Columns::of(names.filter_map(|(name, _)| name.as_name()));
            let has = |role| columns.name(role).is_some();
            match kind.and_then(|kind| Kind::named(kind.as_bytes())) {
                Some(kind) => kind != Kind::Invoke && has(Role::Start) && has(Role::End),
                None => true,
            }
        }
        // The object may be too long for `head`, because it holds all records.
        Err(_) => {
            let dense = head.iter().filter(|it| !it.is_ascii_whitespace());
            let dense: Vec<u8> = dense.map(u8::to_ascii_lowercase).collect();
            let dense = String::from_utf8_lossy(&dense);
            let holds = |name| dense.contains(&format!("\"{name}\":[{{"));
            LISTS.into_iter().any(holds)
        }
    }
}

/// Returns the records of a text.
pub(super) fn rows(text: &[u8]) -> Result<Vec<Row>, ForeignError> {
    let mut lines = Lines {
        text,
        at: 0,
        place: Place::START,
    };
    let mut rows = Vec::new();
    for value in Deserializer::from_slice(text).into_iter::<&RawValue>() {
        let value = value.map_err(|error| {
            let (line, column) = (error.line() as u64, error.column() as u64);
            let place = Place {
                line,
                column,
                ..Place::START
            };
            wrong(reason(&error)).at(place)
        })?;
        for record in records(value, rows.is_empty()) {
            let place = lines.of(record);
            let fields = match Datum::from_exact_json(record) {
                Ok(Datum::Map(entries)) => fields(entries),
                Ok(_) => return Err(wrong("a record must be an object".to_owned()).at(place)),
                Err(error) => return Err(wrong(reason(&error)).at(place)),
            };
            rows.push(Row { place, fields });
        }
    }
    Ok(rows)
}

fn reason(error: &serde_json::Error) -> String {
    let message = error.to_string();
    let reason = message.split(" at line ").next();
    reason.unwrap_or_default().to_owned()
}

/// Returns the records in a value at the top of a text. Only the first value may be an object that holds them all.
fn records(value: &RawValue, is_first: bool) -> Vec<&RawValue> {
    fn list(value: &RawValue) -> Option<Vec<&RawValue>> {
        serde_json::from_str(value.get()).ok()
    }
    let inner = || {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(value.get()).ok()?;
        let names: Vec<Arc<str>> = fields.keys().map(|name| Arc::from(&**name)).collect();
        // A record of a transaction may list its steps under such a name.
        Columns::of(&names).require().err()?;
        let mut lists = fields.iter().filter(|it| LISTS.contains(&&*plain(it.0)));
        lists.find_map(|(_, field)| list(field))
    };
    let all = list(value).or_else(|| is_first.then(inner).flatten());
    all.unwrap_or_else(|| vec![value])
}

/// Returns the fields of an object. An `input` that names the function, as in Porcupine, gives its own fields to the record.
fn fields(entries: Vec<(Datum, Datum)>) -> Vec<(Arc<str>, Datum)> {
    let mut all = Vec::with_capacity(entries.len());
    let names_function = |inner: &[(Datum, Datum)]| {
        let columns = Columns::of(inner.iter().filter_map(|(name, _)| name.as_name()));
        columns.name(Role::Function).is_some()
    };
    for (name, value) in entries {
        let Datum::Text(name) = name else { continue };
        match value {
            Datum::Map(inner) if name.eq_ignore_ascii_case("input") && names_function(&inner) => {
                all.extend(fields(inner));
            }
            other => all.push((name, whole(other))),
        }
    }
    all
}

/// Turns `3.0` into `3`. Data frames write all integers of a column like that if one of its cells is empty.
pub(super) fn whole(value: Datum) -> Datum {
    match value {
        Datum::Float(x) if x.fract() == 0.0 && x.abs() < 9e15 => Datum::Int(x as i64),
        other => other,
    }
}

/// Finds the places of the parts of a text, from its beginning to its end.
struct Lines<'a> {
    text: &'a [u8],
    /// The offset of `place`.
    at: usize,
    place: Place,
}

impl Lines<'_> {
    fn of(&mut self, part: &RawValue) -> Place {
        let at = part.get().as_ptr().addr() - self.text.as_ptr().addr();
        for byte in &self.text[self.at..at] {
            match byte {
                b'\n' => (self.place.line, self.place.column) = (self.place.line + 1, 1),
                _ => self.place.column += 1,
            }
        }
        self.at = at;
        self.place
    }
}

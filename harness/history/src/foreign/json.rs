//! Reads the ops of a recorded history in JSON. Each op says that a call began, or how it ended. An op is a JSON object. The
//! objects come one after the other, or are in one array. `serde_json` parses each object. The text between the objects is parsed
//! here, because `serde_json` would read the whole array at once.

use serde::{
    Deserialize, Deserializer,
    de::{Error, IgnoredAny, MapAccess, Visitor},
};

use super::{Draft, Field, Foreign, reader::Step};
use crate::{Datum, edn::Trouble};

/// The state that the reader keeps between two ops.
#[derive(Clone, Copy, Default)]
pub(super) struct Ops {
    /// Whether the ops are in an array.
    array: bool,
}

impl Ops {
    pub(super) fn next(&mut self, text: &[u8], last: bool) -> Result<Step, Trouble> {
        let blank = |b: &u8| matches!(b, b' ' | b'\t' | b'\n' | b'\r' | b',');
        let begins = text.iter().position(|b| !blank(b)).unwrap_or(text.len());
        let step = |taken, op| Ok(Step { taken, begins, op });
        match (text.get(begins), self.array) {
            (None, true) if last && begins == 0 => Err(Trouble::Wrong {
                at: 0,
                reason: "the text ends before the ']' that ends the history".to_owned(),
            }),
            (None, _) => step(begins, None),
            (Some(b'['), false) => {
                self.array = true;
                step(begins + 1, None)
            }
            (Some(b']'), true) => {
                self.array = false;
                step(begins + 1, None)
            }
            (Some(b'{'), _) => {
                let (length, op) =
                    object(&text[begins..], last).map_err(|trouble| match trouble {
                        Trouble::Wrong { at, reason } => Trouble::Wrong {
                            at: begins + at,
                            reason,
                        },
                        Trouble::Incomplete => trouble,
                    })?;
                step(begins + length, Some(op))
            }
            (Some(byte), _) => Err(Trouble::Wrong {
                at: begins,
                reason: format!(
                    "an op must be an object, but this one begins with {:?}",
                    char::from((*byte).min(0x7f))
                ),
            }),
        }
    }
}

/// Reads the op at the beginning of `text`. Returns the number of bytes that the op occupies, and the op. `last` is true if no
/// more input follows `text`.
fn object(text: &[u8], last: bool) -> Result<(usize, Foreign), Trouble> {
    let mut ops = serde_json::Deserializer::from_slice(text).into_iter::<Written<false>>();
    match ops.next() {
        Some(Ok(Written(op))) if op.key.iter().chain([&op.value]).any(Datum::may_be_rounded) => {
            let length = ops.byte_offset();
            let again = serde_json::from_slice::<Written<true>>(&text[..length]);
            Ok((length, again.map_or(op, |exact| exact.0)))
        }
        Some(Ok(Written(op))) => Ok((ops.byte_offset(), op)),
        Some(Err(error)) if error.is_eof() && !last => Err(Trouble::Incomplete),
        Some(Err(error)) => {
            let message = error.to_string();
            let reason = message.split(" at line ").next().unwrap_or(&message);
            Err(Trouble::Wrong {
                at: offset(text, error.line(), error.column()),
                reason: reason.to_owned(),
            })
        }
        None => Err(Trouble::Incomplete),
    }
}

/// Converts a line and a column, which both count from 1, to an offset.
fn offset(text: &[u8], line: usize, column: usize) -> usize {
    let before = text
        .split_inclusive(|b| *b == b'\n')
        .take(line.saturating_sub(1));
    let start: usize = before.map(<[u8]>::len).sum();
    (start + column.saturating_sub(1)).min(text.len())
}

/// An op. `EXACT` keeps all digits of huge integers, which takes longer.
struct Written<const EXACT: bool>(Foreign);

impl<'de, const EXACT: bool> Deserialize<'de> for Written<EXACT> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Fields)
    }
}

struct Fields<const EXACT: bool>;

impl<'de, const EXACT: bool> Visitor<'de> for Fields<EXACT> {
    type Value = Written<EXACT>;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("an op")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut draft = Draft::default();
        while let Some(Name(field)) = map.next_key()? {
            match field {
                Some(field) if EXACT => {
                    let value =
                        Datum::from_exact_json(map.next_value()?).map_err(A::Error::custom)?;
                    draft.set(field, value).map_err(A::Error::custom)?;
                }
                Some(field) => draft
                    .set(field, map.next_value()?)
                    .map_err(A::Error::custom)?,
                None => {
                    map.next_value::<IgnoredAny>()?;
                }
            }
        }
        draft.finish().map(Written).map_err(A::Error::custom)
    }
}

/// The field that a JSON key names, or `None` if the reader ignores this key.
struct Name(Option<Field>);

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Names;
        impl Visitor<'_> for Names {
            type Value = Name;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a name")
            }
            fn visit_str<E>(self, name: &str) -> Result<Name, E> {
                Ok(Name(Field::named(name.as_bytes())))
            }
        }
        deserializer.deserialize_str(Names)
    }
}

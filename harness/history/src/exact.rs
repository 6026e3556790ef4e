//! Reads and writes JSON without rounding numbers. `serde_json` makes a floating-point number of an integer that needs more than 64
//! bits, such as an id of 128 bits.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::Datum;

/// The deepest nesting of lists and objects.
const DEEPEST: usize = 128;

/// Returns a value without blanks, and with the members of its objects in order. Numbers keep their text.
pub fn canonical(value: &RawValue) -> Result<String, String> {
    let mut text = String::with_capacity(value.get().len());
    write(value.get(), DEEPEST, &mut text).map_err(|e| e.to_string())?;
    Ok(text)
}

fn write(json: &str, depth: usize, out: &mut String) -> serde_json::Result<()> {
    if !json
        .bytes()
        .any(|b| matches!(b, b'{' | b'\\' | ..=b' ' | 0x80..))
    {
        out.push_str(json);
        return Ok(());
    }
    let deeper = depth.checked_sub(1);
    let deeper =
        deeper.ok_or_else(|| serde::de::Error::custom("the value is nested too deeply"))?;
    if json.starts_with('[') {
        out.push('[');
        for (at, item) in serde_json::from_str::<Vec<&RawValue>>(json)?
            .iter()
            .enumerate()
        {
            out.extend((at > 0).then_some(','));
            write(item.get(), deeper, out)?;
        }
        out.push(']');
    } else if json.starts_with('{') {
        let members: BTreeMap<String, &RawValue> = serde_json::from_str(json)?;
        out.push('{');
        for (at, (name, value)) in members.iter().enumerate() {
            out.extend((at > 0).then_some(','));
            out.push_str(&serde_json::to_string(name)?);
            out.push(':');
            write(value.get(), deeper, out)?;
        }
        out.push('}');
    } else {
        out.push_str(&serde_json::from_str::<serde_json::Value>(json)?.to_string());
    }
    Ok(())
}

fn is_integer(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.bytes().all(|b| b.is_ascii_digit())
}

impl Datum {
    /// Returns whether a value that `serde_json` has read may hold a rounded integer.
    pub(crate) fn may_be_rounded(&self) -> bool {
        match self {
            Self::Float(x) => x.abs() >= i64::MAX as f64,
            Self::Vector(items) => items.iter().any(Self::may_be_rounded),
            Self::Map(entries) => entries.iter().any(|(_, value)| value.may_be_rounded()),
            _ => false,
        }
    }

    /// Reads a value with all digits of its integers. This is slower than deserializing it.
    pub(crate) fn from_exact_json(json: &RawValue) -> serde_json::Result<Self> {
        let json = json.get();
        Ok(match serde_json::from_str::<Self>(json)? {
            value if !value.may_be_rounded() => value,
            Self::Vector(_) => {
                let items = serde_json::from_str::<Vec<&RawValue>>(json)?.into_iter();
                Self::Vector(items.map(Self::from_exact_json).collect::<Result<_, _>>()?)
            }
            Self::Map(_) => {
                let members = serde_json::from_str::<BTreeMap<String, &RawValue>>(json)?;
                let entry = |(name, value): (String, _)| {
                    Self::from_exact_json(value).map(|value| (Self::text(&name), value))
                };
                Self::Map(members.into_iter().map(entry).collect::<Result<_, _>>()?)
            }
            _ if is_integer(json) => Self::Number(json.into()),
            value => value,
        })
    }

    /// Does the same as [`to_json`](Self::to_json), but every integer stays a number.
    pub(crate) fn to_exact_json(&self) -> String {
        match self {
            Self::Number(text) if is_integer(text) => (**text).to_owned(),
            Self::List(items) | Self::Vector(items) | Self::Set(items) => {
                let items = Vec::from_iter(items.iter().map(Self::to_exact_json));
                format!("[{}]", items.join(","))
            }
            Self::Map(entries) => {
                let members = entries.iter().map(|(key, value)| {
                    let name = match key.as_name() {
                        Some(_) => key.to_json(),
                        None => Self::text(&key.to_string()).to_json(),
                    };
                    format!("{name}:{}", value.to_exact_json())
                });
                format!("{{{}}}", Vec::from_iter(members).join(","))
            }
            Self::Tagged(tagged) => tagged.1.to_exact_json(),
            _ => self.to_json(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn raw(text: &str) -> Box<RawValue> {
        RawValue::from_string(text.to_owned()).unwrap()
    }

    #[test]
    fn integers_of_any_size_keep_their_digits() {
        let given = r#"{"b": [340282366920938463463374607431768211455, -9223372036854775809, 0.5], "a": "\u00e9 "}"#;
        let kept =
            r#"{"a":"é ","b":[340282366920938463463374607431768211455,-9223372036854775809,0.5]}"#;
        assert_eq!(canonical(&raw(given)).unwrap(), kept);
        assert_eq!(
            Datum::from_exact_json(&raw(given)).unwrap().to_exact_json(),
            kept
        );
    }

    #[test]
    fn a_value_that_is_nested_too_deeply_is_refused() {
        let deep = format!("{}{{}}{}", "[".repeat(1000), "]".repeat(1000));
        assert!(canonical(&raw(&deep)).unwrap_err().contains("too deeply"));
    }
}

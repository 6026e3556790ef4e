//! Gives a mistake its line and column, if it shows only after the whole file was read.

use std::fmt;

use serde::de::{self, DeserializeSeed, IgnoredAny, MapAccess, Visitor};
use serde_yaml::Value;

/// Returns the error for the value under these keys, in a file with this text. If a key is missing, it points at the map around it.
/// The key of an entry of a list is its position.
pub fn mistake(text: &str, keys: &[&str], why: &str) -> serde_yaml::Error {
    let error = Seek { keys, why }.deserialize(serde_yaml::Deserializer::from_str(text));
    error.err().unwrap_or_else(|| de::Error::custom(why))
}

/// Follows the keys as far as it can, and fails there. The parser adds the place to the error.
struct Seek<'a> {
    keys: &'a [&'a str],
    why: &'a str,
}

impl<'de> DeserializeSeed<'de> for Seek<'_> {
    type Value = ();

    fn deserialize<D: de::Deserializer<'de>>(self, from: D) -> Result<(), D::Error> {
        from.deserialize_any(self)
    }
}

macro_rules! fail_at {
    ($($visit:ident($($value:ty)?)),*) => {$(
        fn $visit<E: de::Error>(self $(, _: $value)?) -> Result<(), E> {
            Err(E::custom(self.why))
        }
    )*};
}

impl<'de> Visitor<'de> for Seek<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "another value: {}", self.why)
    }

    fail_at!(
        visit_unit(),
        visit_bool(bool),
        visit_i64(i64),
        visit_u64(u64),
        visit_f64(f64),
        visit_str(&str)
    );

    fn visit_seq<A: de::SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        if let [first, keys @ ..] = self.keys
            && let Ok(position) = first.parse::<usize>()
        {
            for _ in 0..position {
                list.next_element::<IgnoredAny>()?;
            }
            list.next_element_seed(Seek { keys, ..self })?;
        }
        Err(de::Error::custom(self.why))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let [first, keys @ ..] = self.keys
            && let Some(key) = map.next_key::<Value>()?
        {
            if key.as_str() == Some(first) {
                return map.next_value_seed(Seek { keys, ..self });
            }
            map.next_value::<IgnoredAny>()?;
        }
        Err(de::Error::custom(self.why))
    }
}

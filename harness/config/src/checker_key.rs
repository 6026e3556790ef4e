//! Reads the key `check` of a workload, which names a user's checker. Every workload has it, so it is taken out before the workload
//! reads its own settings. The map is not copied, so that errors keep their line and column.

use std::fmt;

use serde::{
    Deserializer,
    de::{self, DeserializeSeed, IntoDeserializer as _, MapAccess, Visitor},
};

/// The key.
const KEY: &str = "check";

/// A deserializer for a workload's settings and its checker, given one for the settings.
pub(super) struct WithChecker<S>(pub(super) S);

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for WithChecker<S> {
    type Value = (S::Value, Option<String>);

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        from.deserialize_map(self)
    }
}

impl<'de, S: DeserializeSeed<'de>> Visitor<'de> for WithChecker<S> {
    type Value = (S::Value, Option<String>);

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map with the settings of the workload")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        let checker = &mut found;
        Ok((self.0.deserialize(Rest { map, checker })?, found))
    }
}

/// A map without the key, whose value goes to `checker`.
struct Rest<'a, A> {
    map: A,
    checker: &'a mut Option<String>,
}

impl<'de, A: MapAccess<'de>> Deserializer<'de> for Rest<'_, A> {
    type Error = A::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, A::Error> {
        visitor.visit_map(self)
    }

    /// Reads the settings of a workload that has none.
    fn deserialize_unit<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, A::Error> {
        match self.next_key::<String>()? {
            Some(key) => Err(de::Error::unknown_field(&key, &[KEY])),
            None => visitor.visit_unit(),
        }
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit_struct newtype_struct seq
        tuple tuple_struct map struct enum identifier ignored_any
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Rest<'_, A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        mut seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        loop {
            match self.map.next_key_seed(Other(seed))? {
                Some(Err(unused)) => {
                    let program: Option<String> = self.map.next_value()?;
                    (*self.checker, seed) = (program.filter(|it| !it.is_empty()), unused);
                }
                Some(Ok(key)) => return Ok(Some(key)),
                None => return Ok(None),
            }
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.map.next_value_seed(seed)
    }
}

/// A deserializer that gives any other key to its seed, and returns the seed for this one.
struct Other<K>(K);

impl<'de, K: DeserializeSeed<'de>> DeserializeSeed<'de> for Other<K> {
    type Value = Result<K::Value, K>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        from.deserialize_str(self)
    }
}

impl<'de, K: DeserializeSeed<'de>> Visitor<'de> for Other<K> {
    type Value = Result<K::Value, K>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a setting")
    }

    fn visit_str<E: de::Error>(self, key: &str) -> Result<Self::Value, E> {
        match key {
            KEY => Ok(Err(self.0)),
            "checks" | "checker" | "checkers" => Err(E::custom(format!(
                "there is no key {key}; a checker of your own is `{KEY}: ./FILE`"
            ))),
            _ => self.0.deserialize(key.into_deserializer()).map(Ok),
        }
    }
}

/// Returns the keys of a configuration that name checkers, such as `workloads.register.check`.
pub(super) fn keys_in(tree: &serde_yaml::Value) -> Vec<String> {
    let workloads = tree["workloads"].as_mapping().into_iter().flatten();
    let names = workloads.filter_map(|(name, it)| it.get(KEY).and(name.as_str()));
    let names = names.filter(|it| *it != clients::command::NAME);
    names.map(|it| format!("workloads.{it}.{KEY}")).collect()
}

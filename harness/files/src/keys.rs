//! Lists the keys of a map in a user's file, from the type that reads it.

use documented::{Documented, DocumentedFields};
use serde::de::{self, DeserializeOwned, Visitor, value::Error};

/// The keys that a map can have.
#[derive(Debug, Clone)]
pub struct Keys {
    /// The comment of the type.
    pub about: String,
    /// Each key, with the comment of its field.
    pub all: Vec<(&'static str, String)>,
}

impl Keys {
    /// Returns the keys that `T` reads, in the order of its fields.
    ///
    /// # Panics
    /// If a key does not have the name of its field.
    pub fn of<T: DeserializeOwned + Documented + DocumentedFields>() -> Self {
        let mut read: &[&str] = &[];
        T::deserialize(FieldNames(&mut read)).ok();
        let line = |comment: &str| comment.replace('\n', " ");
        let docs = |key| T::get_field_docs(key).or_else(|_| T::get_field_docs(format!("r#{key}")));
        let about = |key| line(docs(key).expect("a key has the name of its field"));
        Self {
            about: line(T::DOCS),
            all: read.iter().map(|&key| (key, about(key))).collect(),
        }
    }
}

/// Notes which fields a struct asks for, and gives it none.
struct FieldNames<'a>(&'a mut &'static [&'static str]);

impl<'de> de::Deserializer<'de> for FieldNames<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(de::Error::custom("no value"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        *self.0 = fields;
        self.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct seq tuple
        tuple_struct map enum identifier ignored_any
    }
}

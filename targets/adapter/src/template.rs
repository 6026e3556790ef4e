//! Parses and fills in templates: texts with placeholders, such as `/kv/{key}`. In the code, *place* is short for placeholder.

use std::fmt::{self, Write as _};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

/// The characters that are escaped in a URL: all except the unreserved ones (RFC 3986, section 2.3).
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// The values for the placeholders of a template, by name.
pub(crate) type Places<'a> = [(&'a str, Value)];

/// A text with placeholders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Template(Vec<Piece>);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Piece {
    Text(String),
    Place(String),
}

impl Template {
    /// Parses a text whose placeholders may have the names in `known`. Braces without a name in them are ordinary text, as in
    /// JSON. An unknown name is an error.
    pub(crate) fn parse(text: &str, known: &[&str]) -> Result<Self, String> {
        match Self::scan(text, known, false) {
            (_, Some(why)) => Err(format!("{text:?}: {why}")),
            (template, None) => Ok(template),
        }
    }

    /// Parses a text, and takes an unknown name for ordinary text. Also returns a complaint about the first such name. With `shell`,
    /// `${name}` is always ordinary text.
    pub(crate) fn scan(text: &str, known: &[&str], shell: bool) -> (Self, Option<String>) {
        let mut unknown = None;
        let mut pieces = Vec::new();
        let mut plain = String::new();
        let mut rest = text;
        while let Some(at) = rest.find('{') {
            let (before, after) = rest.split_at(at);
            plain.push_str(before);
            let name = after[1..].split_once('}').map(|(name, _)| name);
            match name
                .filter(|it| Self::is_name(it))
                .filter(|_| !(shell && before.ends_with('$')))
            {
                Some(name) if known.contains(&name) => {
                    if !plain.is_empty() {
                        pieces.push(Piece::Text(std::mem::take(&mut plain)));
                    }
                    pieces.push(Piece::Place(name.to_owned()));
                    rest = &after[name.len() + 2..];
                }
                other => {
                    if let Some(name) = other.filter(|_| unknown.is_none()) {
                        let there: Vec<_> = known.iter().map(|k| format!("{{{k}}}")).collect();
                        let there = there.join(", ");
                        unknown = Some(format!(
                            "unknown placeholder {{{name}}}; available here: {there}"
                        ));
                    }
                    plain.push('{');
                    rest = &after[1..];
                }
            }
        }
        plain.push_str(rest);
        if !plain.is_empty() {
            pieces.push(Piece::Text(plain));
        }
        (Self(pieces), unknown)
    }

    /// Returns whether a placeholder can have this name.
    pub(crate) fn is_name(name: &str) -> bool {
        !name.is_empty() && name.bytes().all(|b| b.is_ascii_lowercase() || b == b'_')
    }

    /// Returns whether the text has a placeholder.
    pub(crate) fn has_places(&self) -> bool {
        self.0.iter().any(|it| matches!(it, Piece::Place(_)))
    }

    /// Returns whether the text has this placeholder.
    pub(crate) fn has(&self, name: &str) -> bool {
        (self.0.iter()).any(|it| matches!(it, Piece::Place(own) if own == name))
    }

    /// Fills in the values without escaping them.
    pub(crate) fn text(&self, places: &Places<'_>) -> String {
        self.filled(places, |value, text| {
            write!(text, "{value}").expect("writing to a String cannot fail");
        })
    }

    /// Fills in the values and escapes them, so that no value can change the structure of the URL.
    pub(crate) fn url(&self, places: &Places<'_>) -> String {
        self.filled(places, |value, text| {
            text.extend(utf8_percent_encode(&value.to_string(), ESCAPED));
        })
    }

    /// Fills in the values and returns JSON. If the whole text is one placeholder, its value keeps its type.
    pub(crate) fn value(&self, places: &Places<'_>) -> Value {
        match &self.0[..] {
            [Piece::Place(name)] => of(places, name).clone(),
            _ => Value::String(self.text(places)),
        }
    }

    fn filled(
        &self,
        places: &Places<'_>,
        write: impl Fn(&dyn fmt::Display, &mut String),
    ) -> String {
        let mut text = String::new();
        for piece in &self.0 {
            match piece {
                Piece::Text(plain) => text.push_str(plain),
                Piece::Place(name) => match of(places, name) {
                    Value::String(value) => write(value, &mut text),
                    value => write(value, &mut text),
                },
            }
        }
        text
    }
}

fn of<'a>(places: &'a Places<'_>, name: &str) -> &'a Value {
    let place = places.iter().find(|(n, _)| *n == name);
    place.map_or(&Value::Null, |(_, value)| value)
}

/// A JSON value whose strings are templates. The keys of objects are left as they are.
#[derive(Debug, Clone)]
pub(crate) enum Shape {
    Text(Template),
    Plain(Value),
    List(Vec<Self>),
    Map(Vec<(String, Self)>),
}

impl Shape {
    pub(crate) fn parse(of: &Value, known: &[&str]) -> Result<Self, String> {
        Ok(match of {
            Value::String(text) => Self::Text(Template::parse(text, known)?),
            Value::Array(list) => Self::List(
                list.iter()
                    .map(|v| Self::parse(v, known))
                    .collect::<Result<_, _>>()?,
            ),
            Value::Object(map) => {
                let entry = |(k, v): (&String, &Value)| Ok((k.clone(), Self::parse(v, known)?));
                Self::Map(map.iter().map(entry).collect::<Result<_, String>>()?)
            }
            plain => Self::Plain(plain.clone()),
        })
    }

    /// Returns whether one of its strings has this placeholder.
    pub(crate) fn has(&self, name: &str) -> bool {
        match self {
            Self::Text(template) => template.has(name),
            Self::Plain(_) => false,
            Self::List(list) => list.iter().any(|it| it.has(name)),
            Self::Map(map) => map.iter().any(|it| it.1.has(name)),
        }
    }

    pub(crate) fn value(&self, places: &Places<'_>) -> Value {
        match self {
            Self::Text(template) => template.value(places),
            Self::Plain(value) => value.clone(),
            Self::List(list) => list.iter().map(|s| s.value(places)).collect(),
            Self::Map(map) => map
                .iter()
                .map(|(k, s)| (k.clone(), s.value(places)))
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn numbers_stay_numbers_and_text_stays_text() {
        let places = [("key", json!("a/b ü")), ("value", json!(-7))];
        let known = ["key", "value"];
        let parse = |text: &str| Template::parse(text, &known).unwrap();
        assert_eq!(
            parse("/kv/{key}?v={value}").url(&places),
            "/kv/a%2Fb%20%C3%BC?v=-7"
        );
        assert_eq!(parse("{key}={value}").text(&places), "a/b ü=-7");
        assert_eq!(parse("{value}").value(&places), json!(-7));
        assert_eq!(parse("v{value}").value(&places), json!("v-7"));
        let shape = json!({"v": "{value}", "k": ["x{key}", 1, null], "{key}": true});
        let shape = Shape::parse(&shape, &known).unwrap();
        assert_eq!(
            shape.value(&places),
            json!({"v": -7, "k": ["xa/b ü", 1, null], "{key}": true})
        );
    }

    #[test]
    fn braces_without_a_name_are_text_and_unknown_names_are_errors() {
        let places = [("key", json!(1))];
        let text = r#"{"a": {"b": "{key}"}} {} {"#;
        let read = Template::parse(text, &["key"]).unwrap();
        assert_eq!(read.text(&places), r#"{"a": {"b": "1"}} {} {"#);
        let said = Template::parse("/{kye}", &["key", "value"]).unwrap_err();
        assert_eq!(
            said,
            r#""/{kye}": unknown placeholder {kye}; available here: {key}, {value}"#
        );
    }
}

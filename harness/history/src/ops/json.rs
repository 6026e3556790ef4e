//! Reads and writes the arguments and results of calls as JSON, and builds the error messages for invalid calls.

use std::collections::BTreeMap;

use serde::{Serialize, de::DeserializeOwned};
use serde_json::value::RawValue;

use crate::Key;

/// Parses the argument or result of a call to the function named `f`.
pub(super) fn parse<T: DeserializeOwned>(f: &str, value: Option<&RawValue>) -> Result<T, String> {
    let text = value.ok_or_else(|| format!("{f} needs a \"value\""))?.get();
    serde_json::from_str(text).map_err(|_| format!("{f} cannot have the value {text}"))
}

/// Parses the argument or result of a call to the function named `f`. Returns `None` if it is missing or `null`.
pub(super) fn parse_or_nothing<T: DeserializeOwned>(
    f: &str,
    value: Option<&RawValue>,
) -> Result<Option<T>, String> {
    match value {
        None => Ok(None),
        some => parse(f, some),
    }
}

/// Returns a value as JSON.
pub(super) fn text<T: Serialize>(value: &T) -> String {
    serde_json::to_string(value).expect("numbers, strings and lists are serializable")
}

/// Returns JSON in which the fields of each object are sorted, so that equal values have equal texts. Numbers keep all their digits.
pub(super) fn sorted(value: &RawValue) -> String {
    /// The depth below which a value stays as it is, so that no input can exhaust the stack.
    const DEEP: usize = 32;
    fn at(depth: usize, value: &RawValue) -> String {
        let json = value.get();
        if depth == DEEP {
            return json.to_owned();
        }
        if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) {
            let items = Vec::from_iter(items.iter().map(|item| at(depth + 1, item)));
            format!("[{}]", items.join(","))
        } else if let Ok(fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(json) {
            let field = |(name, value): (&String, &&RawValue)| {
                format!("{}:{}", text(name), at(depth + 1, value))
            };
            format!("{{{}}}", Vec::from_iter(fields.iter().map(field)).join(","))
        } else {
            json.to_owned()
        }
    }
    at(0, value)
}

/// Returns the error message for an unknown function `f`. `what` names the kind of object, and `has` lists its functions.
pub(super) fn unknown(what: &str, f: &str, has: &str) -> String {
    format!("{what} has no operation {f:?}; it has {has}")
}

/// Converts the name of a field in a JSON object to a key. JSON writes even an integer key as a string, so a name that looks like
/// an integer becomes an integer key.
pub(super) fn key(name: &str) -> Key {
    name.parse()
        .map_or_else(|_| Key::Text(name.into()), Key::Int)
}

/// Converts a text key in the same way as [`key`] converts a field name: `"1"` becomes `1`. The result can then be compared with
/// keys that were read from field names.
pub(super) fn as_in_objects(found: Key) -> Key {
    match found {
        Key::Text(name) => key(&name),
        number @ Key::Int(_) => number,
    }
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::value::RawValue;

    use crate::Codec;

    fn raw(text: Option<String>) -> Option<Box<RawValue>> {
        text.map(|text| RawValue::from_string(text).expect("JSON"))
    }

    /// Checks that a call and its result stay the same when they are written and read again.
    pub(in crate::ops) fn there_and_back<O: Codec>(call: &O::Call, ret: &O::Return) {
        let fields = O::encode_call(call);
        let value = raw(fields.value);
        let back = O::decode_call(fields.f, fields.key, value.as_deref()).expect("a call");
        assert_eq!(&back, call);
        let value = raw(O::encode_return(call, ret));
        let back = O::decode_return(call, value.as_deref()).expect("a return");
        assert_eq!(&back, ret);
    }

    /// Returns the error message for a call that cannot be read.
    pub(in crate::ops) fn refused<O: Codec>(f: &str, value: Option<&str>) -> String {
        let value = raw(value.map(str::to_owned));
        O::decode_call(f, None, value.as_deref()).expect_err("not an operation")
    }
}

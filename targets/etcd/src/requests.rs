//! Builds the requests to etcd's HTTP/JSON gateway and parses its answers. Keys and values are base64, and numbers are strings.
//! Fields that are zero, false or empty are left out, as in proto3's JSON mapping.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use crate::errors::GatewayError;

const DELETE: &str = "request_delete_range";

/// A key with its value.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Entry {
    pub(crate) key: String,
    pub(crate) value: String,
    /// The revision that created the key.
    pub(crate) created: i64,
    /// The revision that last changed the key.
    pub(crate) changed: i64,
}

impl Entry {
    /// Returns the error which says that no client could have written this entry.
    pub(crate) fn corrupt(&self) -> GatewayError {
        GatewayError::corrupt(self.key.as_bytes(), self.value.as_bytes())
    }
}

/// Parses a number that is written as clients write it: `7`, but not `07` or `+7`.
pub(crate) fn integer(text: &str) -> Option<i64> {
    text.parse()
        .ok()
        .filter(|number: &i64| number.to_string() == text)
}

/// The result of a transaction.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Decided {
    /// Whether all conditions of the transaction held.
    pub(crate) held: bool,
    /// The entries that each read of the transaction found.
    pub(crate) reads: Vec<Vec<Entry>>,
}

/// Builds a request that reads a key.
pub(crate) fn get(key: &str, serializable: bool) -> Value {
    json!({ "key": encoded(key), "serializable": serializable })
}

/// Builds the range of all keys with a prefix. The last character of the prefix must be ASCII.
pub(crate) fn with_prefix(prefix: &str) -> Value {
    let mut end = prefix.as_bytes().to_vec();
    if let Some(last) = end.last_mut() {
        *last += 1;
    }
    json!({ "key": encoded(prefix), "range_end": STANDARD.encode(end) })
}

/// Builds the range of the keys from `first` to `last`.
pub(crate) fn between(first: &str, last: &str) -> Value {
    json!({ "key": encoded(first), "range_end": encoded(&format!("{last}\0")) })
}

/// Builds the step of a transaction that deletes a range.
pub(crate) fn delete(range: Value) -> Value {
    json!({ DELETE: range })
}

/// Builds the condition that no key in a range was put after a revision.
pub(crate) fn has_no_change_after(range: &Value, revision: i64) -> Value {
    let next = (revision + 1).to_string();
    json!({ "key": range["key"], "range_end": range["range_end"], "target": "MOD", "result": "LESS", "mod_revision": next })
}

/// Builds a request that reads all keys with a prefix.
pub(crate) fn get_all(prefix: &str, serializable: bool) -> Value {
    let mut asked = with_prefix(prefix);
    asked["serializable"] = json!(serializable);
    asked
}

/// Builds a request that reads the oldest key with a prefix.
pub(crate) fn get_oldest(prefix: &str) -> Value {
    let mut asked = get_all(prefix, false);
    asked["sort_order"] = json!("ASCEND");
    asked["sort_target"] = json!("CREATE");
    asked["limit"] = json!("1");
    asked
}

/// Builds a request that sets a key to a value.
pub(crate) fn put(key: &str, value: &str) -> Value {
    json!({ "key": encoded(key), "value": encoded(value) })
}

/// Builds a request that sets a key to a value until a lease ends.
pub(crate) fn put_leased(key: &str, value: &str, lease: &str) -> Value {
    json!({ "key": encoded(key), "value": encoded(value), "lease": lease })
}

/// Builds the condition that a key has a value.
pub(crate) fn holds(key: &str, value: &str) -> Value {
    json!({ "key": encoded(key), "target": "VALUE", "result": "EQUAL", "value": encoded(value) })
}

/// Builds the condition that a key does not exist.
pub(crate) fn is_absent(key: &str) -> Value {
    json!({ "key": encoded(key), "target": "CREATE", "result": "EQUAL", "create_revision": "0" })
}

/// Builds the condition that a key was last changed at `revision`. Revision 0 means that the key does not exist.
pub(crate) fn is_unchanged(key: &str, revision: i64) -> Value {
    let revision = revision.to_string();
    json!({ "key": encoded(key), "target": "MOD", "result": "EQUAL", "mod_revision": revision })
}

/// Builds a transaction that runs `then` if all conditions hold, and `otherwise` if not.
pub(crate) fn txn(conditions: &[Value], then: &[Value], otherwise: &[Value]) -> Value {
    // Only a put has a value, and a delete has its name already. All other requests are reads.
    let named = |request: &Value| match request.get("value") {
        None if request.get(DELETE).is_some() => request.clone(),
        Some(_) => json!({ "request_put": request }),
        None => json!({ "request_range": request }),
    };
    json!({
        "compare": conditions,
        "success": then.iter().map(named).collect::<Vec<_>>(),
        "failure": otherwise.iter().map(named).collect::<Vec<_>>(),
    })
}

/// Parses the answer to a transaction.
pub(crate) fn decided(answer: &Value) -> Result<Decided, GatewayError> {
    let responses = answer.get("responses").and_then(Value::as_array);
    let reads = responses.into_iter().flatten();
    let reads = reads.filter_map(|response| response.get("response_range"));
    Ok(Decided {
        held: is_true(answer, "succeeded"),
        reads: reads.map(entries).collect::<Result<_, _>>()?,
    })
}

/// Returns the entries that a read found.
pub(crate) fn entries(answer: &Value) -> Result<Vec<Entry>, GatewayError> {
    let found = answer.get("kvs").and_then(Value::as_array);
    found.into_iter().flatten().map(entry).collect()
}

/// Returns the entry in a `kv` object of an answer.
pub(crate) fn entry(kv: &Value) -> Result<Entry, GatewayError> {
    let bytes = |field| {
        let text = kv.get(field).and_then(Value::as_str).unwrap_or_default();
        STANDARD.decode(text).map_err(|_| GatewayError::strange(kv))
    };
    let (key, value) = (bytes("key")?, bytes("value")?);
    let text = |bytes| str::from_utf8(bytes).map_err(|_| GatewayError::corrupt(&key, &value));
    Ok(Entry {
        key: text(&key)?.to_owned(),
        value: kit::Padding::strip(text(&value)?).to_owned(),
        created: number(kv, "create_revision"),
        changed: number(kv, "mod_revision"),
    })
}

/// Returns the store's revision at the time of an answer.
pub(crate) fn revision(answer: &Value) -> Option<i64> {
    // In an answer that is a stream, each message is in the field `result`.
    let message = answer.get("result").unwrap_or(answer);
    let revision = number(message.get("header")?, "revision");
    (revision > 0).then_some(revision)
}

/// Returns the number in a field. A field that is missing means zero.
pub(crate) fn number(of: &Value, field: &str) -> i64 {
    let text = of.get(field).and_then(Value::as_str);
    text.and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Returns the boolean in a field. A field that is missing means false.
pub(crate) fn is_true(of: &Value, field: &str) -> bool {
    of.get(field).and_then(Value::as_bool).unwrap_or(false)
}

/// Returns a text in base64, the gateway's encoding of keys and values.
pub(crate) fn encoded(text: &str) -> String {
    STANDARD.encode(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_absent_key_an_empty_value_and_a_value_are_told_apart() {
        let held = |answer| {
            let found = entries(&answer).unwrap();
            found.first().map(|entry| entry.value.clone())
        };
        assert_eq!(held(json!({"header": {}})), None);
        assert_eq!(held(json!({"kvs": [{"key": "aw=="}]})), Some(String::new()));
        let kv = json!({"kvs": [{"key": "aw==", "value": "OTM="}], "count": "1"});
        assert_eq!(held(kv), Some("93".to_owned()));
    }

    #[test]
    fn a_value_that_is_no_text_is_corrupt_but_a_garbled_answer_is_not() {
        let error = |value| entry(&json!({"key": "aw==", "value": value})).unwrap_err();
        assert_eq!(error("NP8=").classify().1, kit::CORRUPT_VALUE);
        assert_eq!(error("NP8=").to_string(), r#"key k holds "4\xff""#);
        assert_eq!(error("%").classify().1, "strange-answer");
        assert_eq!(["-7", "07", "4x2"].map(integer), [Some(-7), None, None]);
    }

    #[test]
    fn a_transaction_says_what_it_decided_and_what_it_read() {
        // etcd 3.4.23 sends this answer.
        let answer = json!({
            "header": {"revision": "3"}, "succeeded": true,
            "responses": [
                {"response_put": {"header": {"revision": "3"}}},
                {"response_range": {"kvs": [
                    {"key": "bA==", "create_revision": "2", "mod_revision": "3", "value": "OQ=="}
                ]}},
                {"response_range": {"header": {"revision": "3"}}},
            ],
        });
        let entry = Entry {
            key: "l".to_owned(),
            value: "9".to_owned(),
            created: 2,
            changed: 3,
        };
        let expected = Decided {
            held: true,
            reads: vec![vec![entry], vec![]],
        };
        assert_eq!(decided(&answer).unwrap(), expected);
        assert_eq!(revision(&answer), Some(3));
        assert!(!decided(&json!({"header": {}})).unwrap().held);
    }

    #[test]
    fn a_range_ends_after_the_last_key_with_the_prefix() {
        assert_eq!(get_all("a/", false)["range_end"], encoded("a0"));
    }
}

//! Converts calls and their results to the text of a recorded history, and back. Everywhere else in schism, calls and results are
//! typed values, not strings.

use serde_json::value::RawValue;

use crate::{Key, Operation};

/// The fields of a call in the journal, which is schism's record of a run: `{"f":"write","key":"x","value":17}`.
#[derive(Debug, Clone, PartialEq)]
pub struct Fields {
    /// The name of the function, as in Jepsen's `:f`.
    pub f: &'static str,
    /// The object that the call is about, such as a register. `None` if there is none, or more than one.
    pub key: Option<Key>,
    /// The argument or result as JSON text, if there is one.
    pub value: Option<String>,
}

/// Writes and reads the calls and returns of an operation.
///
/// Decoding reverses encoding: `decode_call(encode_call(c)) == c`, and likewise for returns. A property test checks this for
/// each codec.
pub trait Codec: Operation {
    /// Returns the fields of a call.
    fn encode_call(call: &Self::Call) -> Fields;
    /// Returns the result of `call` as JSON text; `None` if the only result is that the call succeeded.
    fn encode_return(call: &Self::Call, ret: &Self::Return) -> Option<String>;
    /// Returns the call with these fields. An error says what is wrong with the fields, in a sentence fragment that begins with
    /// a lowercase letter.
    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<Self::Call, String>;
    /// Returns the result of `call`, from the value that was recorded when the call ended. Errors have the same form as in
    /// `decode_call`.
    fn decode_return(call: &Self::Call, value: Option<&RawValue>) -> Result<Self::Return, String>;
    /// Does the same as [`decode_call`](Self::decode_call), but faster. Handles only fields that are written exactly as
    /// [`encode_call`](Self::encode_call) writes them. If the result is `None`, the caller uses `decode_call`.
    fn usual_call(_f: &str, _key: Option<&Key>, _value: Option<&str>) -> Option<Self::Call> {
        None
    }
    /// Does the same as [`decode_return`](Self::decode_return), but faster. Handles only values that are written exactly as
    /// [`encode_return`](Self::encode_return) writes them. If the result is `None`, the caller uses `decode_return`.
    fn usual_return(_call: &Self::Call, _value: Option<&str>) -> Option<Self::Return> {
        None
    }
    /// Returns the value to record when `call` has succeeded, for formats such as Jepsen's. These formats repeat the argument
    /// if the call has no result.
    fn encode_repeating(call: &Self::Call, ret: &Self::Return) -> Option<String> {
        Self::encode_return(call, ret).or_else(|| Self::encode_call(call).value)
    }
    /// Returns the result of `call`, from a recorded value that is either the result or the repeated argument. Override this
    /// method together with `encode_repeating` if an argument could be mistaken for a result.
    fn decode_repeating(
        call: &Self::Call,
        value: Option<&RawValue>,
    ) -> Result<Self::Return, String> {
        Self::decode_return(call, value)
    }
    /// Returns whether every tool writes the results in a form that [`decode_repeating`](Self::decode_repeating) knows. If so, a
    /// result that it refuses is a wrong answer, whatever the other results of the history look like.
    fn knows_every_form() -> bool {
        false
    }
    /// Returns whether values may hold integers of more than 64 bits. Otherwise such an integer in another tool's history becomes a
    /// string.
    fn takes_any_integer() -> bool {
        false
    }
    /// Returns whether the calls of this function have a key. Some formats write the key into the value, as `[key value]`. If
    /// the calls have no key, a list of two elements is read as an ordinary value.
    fn takes_key(_f: &str) -> bool {
        true
    }
    /// Returns the object that a call is about, if the objects of the operation are independent of each other. With independent
    /// objects, linearizability can be checked for each object separately (Herlihy & Wing 1990, locality).
    fn key(call: &Self::Call) -> Option<&Key>;
    /// Returns the name of a call's function, as in Jepsen's `:f`. This method runs millions of times, so override it if
    /// encoding a whole call is slow.
    fn name(call: &Self::Call) -> &'static str {
        Self::encode_call(call).f
    }
    /// Describes a call for people: `write 17=93`.
    fn describe_call(call: &Self::Call) -> String {
        let fields = Self::encode_call(call);
        let mut text = fields.f.to_owned();
        for part in [fields.key.map(|k| k.to_string()), fields.value]
            .into_iter()
            .flatten()
        {
            text.push(' ');
            text.push_str(&part);
        }
        text
    }
    /// Describes a call and its result for people: `read 17 → 88`.
    fn describe(call: &Self::Call, ret: &Self::Return) -> String {
        match Self::encode_return(call, ret) {
            Some(value) => format!("{} → {value}", Self::describe_call(call)),
            None => Self::describe_call(call),
        }
    }
}

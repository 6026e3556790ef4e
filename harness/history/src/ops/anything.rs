//! Calls with arbitrary function names, arguments and results. Schism does not know what such calls mean, so only a model that
//! the user has written can judge them.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use serde_json::value::RawValue;

use crate::{Codec, Fields, Key, Operation, canonical};

/// The largest number of different function names.
const FUNCTIONS: usize = 10_000;

/// An operation whose calls may have arbitrary function names, arguments and results.
#[derive(Debug, Clone, PartialEq)]
pub struct Anything;

/// A call in its recorded form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AnythingCall {
    /// The object that the call is about, if the history has several objects.
    pub key: Option<Key>,
    /// The name of the function.
    pub f: &'static str,
    /// The argument as JSON. Equal values have equal texts.
    pub value: Option<Box<str>>,
    /// What the call is good for in a run. A journal does not record it.
    pub role: Role,
}

/// What a call does with the state, as far as the declaration of its workload says.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Role {
    /// It shows the state, and leaves it as it is.
    Observes,
    /// It may change the state.
    Changes,
    /// It may change the state, and also counts as a read.
    #[default]
    Both,
}

impl Anything {
    /// The function that asks a client's program which call to make. It is recorded only if there is no answer.
    pub const NEXT: &str = "next";
}

/// The result of a call as JSON; `None` if there is none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AnythingReturn(pub Option<Box<str>>);

impl Operation for Anything {
    type Call = AnythingCall;
    type Return = AnythingReturn;
}

impl Codec for Anything {
    fn encode_call(call: &AnythingCall) -> Fields {
        Fields {
            f: call.f,
            key: call.key.clone(),
            value: call.value.as_deref().map(str::to_owned),
        }
    }

    fn encode_return(_: &AnythingCall, ret: &AnythingReturn) -> Option<String> {
        // Nothing says which functions have a result, so null is one.
        Some(ret.0.as_deref().unwrap_or("null").to_owned())
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<AnythingCall, String> {
        let f = kept(f)?;
        let value = normal(value)?;
        Ok(AnythingCall {
            key,
            f,
            value,
            role: Role::default(),
        })
    }

    fn decode_return(_: &AnythingCall, value: Option<&RawValue>) -> Result<AnythingReturn, String> {
        normal(value).map(AnythingReturn)
    }

    fn takes_any_integer() -> bool {
        true
    }

    fn key(call: &AnythingCall) -> Option<&Key> {
        call.key.as_ref()
    }

    fn name(call: &AnythingCall) -> &'static str {
        call.f
    }
}

/// Interns a function name. Function names must be `&'static str`, because all other operations use string constants for them.
fn kept(f: &str) -> Result<&'static str, String> {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock();
    if let Some(name) = names.get(f) {
        return Ok(name);
    }
    if names.len() == FUNCTIONS {
        return Err(format!("a history can have at most {FUNCTIONS} functions"));
    }
    let name: &'static str = f.to_owned().leak();
    names.insert(name);
    Ok(name)
}

fn normal(value: Option<&RawValue>) -> Result<Option<Box<str>>, String> {
    let value = value.map(canonical).transpose()?;
    Ok(value.filter(|value| value != "null").map(Into::into))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::there_and_back;

    #[test]
    fn calls_and_returns_come_back() {
        let call = |value: Option<&str>| AnythingCall {
            key: Some(Key::Int(3)),
            f: "take",
            value: value.map(Into::into),
            role: Role::default(),
        };
        let one = AnythingReturn(Some("[1,{\"a\":2}]".into()));
        there_and_back::<Anything>(&call(Some("{\"n\":1}")), &one);
        there_and_back::<Anything>(&call(None), &AnythingReturn(None));
    }

    #[test]
    fn equal_values_are_equal_however_they_are_written() {
        let call = |text: &str| {
            let raw = RawValue::from_string(text.to_owned()).unwrap();
            Anything::decode_call("put", None, Some(&raw)).unwrap()
        };
        assert_eq!(call("{ \"b\": 1, \"a\": 2 }"), call("{\"a\":2,\"b\":1}"));
    }
}

//! The call and the answer of an echo service, which returns every text that it gets. The call has the same name as in
//! Maelstrom's workload `echo`.

use serde_json::{Value, value::RawValue};

use super::json::{parse, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// A service that answers every text with the same text.
#[derive(Debug, Clone, PartialEq)]
pub struct Echo;

/// A call that sends a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EchoCall(pub String);

/// The text that came back, or the JSON of any other value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EchoReturn(pub String);

impl Operation for Echo {
    type Call = EchoCall;
    type Return = EchoReturn;
}

impl Codec for Echo {
    fn encode_call(EchoCall(said): &EchoCall) -> Fields {
        Fields {
            f: "echo",
            key: None,
            value: Some(text(said)),
        }
    }

    fn encode_return(_: &EchoCall, EchoReturn(said): &EchoReturn) -> Option<String> {
        Some(text(said))
    }

    fn decode_call(f: &str, _: Option<Key>, value: Option<&RawValue>) -> Result<EchoCall, String> {
        match f {
            "echo" => Ok(EchoCall(parse(f, value)?)),
            other => Err(unknown("an echo", other, "echo")),
        }
    }

    fn decode_return(
        EchoCall(said): &EchoCall,
        value: Option<&RawValue>,
    ) -> Result<EchoReturn, String> {
        // Maelstrom's histories record the whole body of the answer, with the text in the field `echo`.
        let heard = match parse("echo", value)? {
            Value::Object(mut body) => body.remove("echo").ok_or("it has no field echo")?,
            bare => bare,
        };
        match heard {
            Value::String(heard) => Ok(EchoReturn(heard)),
            other => Some(other.to_string())
                .filter(|heard| heard != said)
                .map(EchoReturn)
                .ok_or_else(|| format!("{other} is not a text")),
        }
    }

    fn knows_every_form() -> bool {
        true
    }

    fn key(_: &EchoCall) -> Option<&Key> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let said = || "Please echo \"1\"".to_owned();
        there_and_back::<Echo>(&EchoCall(said()), &EchoReturn(said()));
        let whole = RawValue::from_string(r#"{"type":"echo_ok","echo":"a"}"#.to_owned());
        let whole = Echo::decode_return(&EchoCall(said()), whole.ok().as_deref());
        assert_eq!(whole, Ok(EchoReturn("a".to_owned())));
        assert_eq!(
            refused::<Echo>("shout", None),
            "an echo has no operation \"shout\"; it has echo"
        );
    }
}

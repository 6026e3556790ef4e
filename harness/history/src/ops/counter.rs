//! Counters: clients add to a counter and read it. The calls have the same names as in Jepsen's workload `counter`. Amounts
//! may be negative, so the calls also cover Maelstrom's workload `pn-counter`. Other tests call an addition `increment` or
//! `decrement`, whose amount is 1 unless it is given.

use serde_json::value::RawValue;

use super::json::{parse, parse_or_nothing, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Independent counters that start at zero.
#[derive(Debug, Clone, PartialEq)]
pub struct Counter;

/// A call to a counter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CounterCall {
    /// The counter; `None` if there is only one.
    pub key: Option<Key>,
    /// The operation.
    pub op: CounterOp,
}

/// The operations of a counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CounterOp {
    /// Adds this amount, which may be negative.
    Add(i64),
    /// Reads the counter.
    Read,
}

/// The answer of a counter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CounterReturn {
    /// The amount was added.
    Done,
    /// The value of the counter. If this answers an addition, the value includes the added amount.
    Value(i64),
}

impl Operation for Counter {
    type Call = CounterCall;
    type Return = CounterReturn;
}

impl Codec for Counter {
    fn encode_call(call: &CounterCall) -> Fields {
        let (f, value) = match call.op {
            CounterOp::Add(n) => ("add", Some(n.to_string())),
            CounterOp::Read => ("read", None),
        };
        Fields {
            f,
            key: call.key.clone(),
            value,
        }
    }

    fn encode_return(_: &CounterCall, ret: &CounterReturn) -> Option<String> {
        match ret {
            CounterReturn::Done => None,
            CounterReturn::Value(n) => Some(n.to_string()),
        }
    }

    fn decode_call(
        f: &str,
        key: Option<Key>,
        value: Option<&RawValue>,
    ) -> Result<CounterCall, String> {
        let amount = || Ok::<i64, String>(parse_or_nothing(f, value)?.unwrap_or(1));
        let op = match f {
            "add" => CounterOp::Add(parse(f, value)?),
            "increment" | "incr" | "inc" => CounterOp::Add(amount()?),
            // Some tests record the amount of a decrement with its sign.
            "decrement" | "decr" | "dec" => CounterOp::Add(-amount()?.saturating_abs()),
            "read" => CounterOp::Read,
            other => return Err(unknown("a counter", other, "add and read")),
        };
        Ok(CounterCall { key, op })
    }

    fn decode_return(
        call: &CounterCall,
        value: Option<&RawValue>,
    ) -> Result<CounterReturn, String> {
        match call.op {
            CounterOp::Add(_) => {
                let value = parse_or_nothing("add", value)?;
                Ok(value.map_or(CounterReturn::Done, CounterReturn::Value))
            }
            CounterOp::Read => Ok(CounterReturn::Value(parse("read", value)?)),
        }
    }

    /// Encodes the result of an addition as its amount, or as `[amount sum]` if the system returned the new sum.
    fn encode_repeating(call: &CounterCall, ret: &CounterReturn) -> Option<String> {
        match (call.op, ret) {
            (CounterOp::Add(amount), CounterReturn::Value(sum)) => Some(text(&(amount, sum))),
            (CounterOp::Add(amount), CounterReturn::Done) => Some(amount.to_string()),
            (CounterOp::Read, _) => Self::encode_return(call, ret),
        }
    }

    fn decode_repeating(
        call: &CounterCall,
        value: Option<&RawValue>,
    ) -> Result<CounterReturn, String> {
        match call.op {
            CounterOp::Add(_) => match parse::<(i64, i64)>("add", value) {
                Ok((_, sum)) => Ok(CounterReturn::Value(sum)),
                Err(_) => parse_or_nothing::<i64>("add", value).map(|_| CounterReturn::Done),
            },
            // A counter that does not exist yet reads as nil.
            CounterOp::Read => Ok(CounterReturn::Value(
                parse_or_nothing("read", value)?.unwrap_or(0),
            )),
        }
    }

    fn key(call: &CounterCall) -> Option<&Key> {
        call.key.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    #[test]
    fn calls_and_returns_survive_encoding_and_decoding() {
        let call = |op| CounterCall { key: None, op };
        there_and_back::<Counter>(&call(CounterOp::Add(-3)), &CounterReturn::Done);
        there_and_back::<Counter>(&call(CounterOp::Add(1)), &CounterReturn::Value(7));
        there_and_back::<Counter>(&call(CounterOp::Read), &CounterReturn::Value(7));
        assert_eq!(
            refused::<Counter>("add", Some("\"x\"")),
            "add cannot have the value \"x\""
        );
    }
}

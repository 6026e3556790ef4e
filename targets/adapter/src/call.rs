//! A call of any workload, in the untyped form that is passed to an adapter. (An adapter tells schism how to call a database.)
//! The call has the same fields as in the journal, which records the history of a run.

use std::any::Any;

use history::{
    Codec, Fields, Key, Outcome, Reason, RegisterReturn,
    ops::{AnythingCall, Role},
};
use serde_json::{Value, json, value::RawValue};

use crate::garbage::{self, Unreadable};

/// A call, with the fields that it has in the journal of a run.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Call {
    /// The name of the function, such as `transfer`.
    pub(crate) f: &'static str,
    /// The object that the call is about, if there is one.
    pub(crate) key: Option<Key>,
    /// The argument of the call; null if it has none.
    pub(crate) value: Value,
    /// The role of a call of a declared workload. Its function's name means nothing.
    pub(crate) own: Option<Role>,
}

/// A call's request, its response, and the outcome that follows from them.
#[derive(Debug, Clone, PartialEq)]
pub struct Asked<R = RegisterReturn> {
    /// The request, in a few words or lines.
    pub request: String,
    /// The response, in a few words or lines.
    pub response: String,
    /// The outcome of the call.
    pub outcome: Outcome<R>,
    /// The rule that decided the outcome.
    pub rule: String,
}

/// Whether an answer may deviate from the form that the workload expects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reading {
    /// The answer must have exactly this form.
    Strict,
    /// A string may stand for an integer, and null for an empty list or for zero. Many HTTP interfaces need this, because they
    /// were not made for tests.
    Lenient,
}

impl Call {
    /// Converts a call of any operation into a `Call`.
    pub(crate) fn of<O: Codec>(call: &O::Call) -> Self {
        let Fields { f, key, value } = O::encode_call(call);
        let value = value.map_or(Value::Null, |text| {
            serde_json::from_str(&text).expect("a codec writes JSON")
        });
        let own = (call as &dyn Any).downcast_ref::<AnythingCall>();
        let own = own.map(|it| it.role);
        Self { f, key, value, own }
    }

    /// Returns whether the call changes nothing. After any error, a read-only call can safely be recorded as `fail`.
    pub(crate) fn only_reads(&self) -> bool {
        if let Some(role) = self.own {
            return role == Role::Observes;
        }
        let reads = |step: &Value| step.get(0) == Some(&json!("r"));
        match self.f {
            "read" | "strong-read" | "refresh" | "learn" | "leader" | "poll" | "assign"
            | "subscribe" | "range" | "follow" | "fetch" => true,
            "txn" => self.value.as_array().is_some_and(|s| s.iter().all(reads)),
            _ => false,
        }
    }

    /// Returns the outcome of a call that was answered, but not with a usable result. Unless the call only reads, it may have
    /// changed something, so its outcome cannot be `fail`.
    pub(crate) fn without_result<R>(&self, reason: Reason) -> Outcome<R> {
        match self.only_reads() {
            true => Outcome::Fail(reason),
            false => Outcome::Info(reason),
        }
    }

    /// Returns whether a successful answer contains a value, and not only the fact that the call happened.
    pub(crate) fn tells(&self) -> bool {
        const TELL: [&str; 7] = [
            "generate", "dequeue", "drain", "txn", "send", "propose", "transact",
        ];
        self.only_reads()
            || TELL.contains(&self.f)
            || history::ops::Mvcc::FUNCTIONS.contains(&self.f)
    }
}

impl Asked<Value> {
    /// Creates the result of a call that was not sent because the adapter does not support it. `rule` gives the reason.
    pub(crate) fn unsupported(rule: String) -> Self {
        Self {
            request: String::new(),
            response: String::new(),
            outcome: Outcome::Fail(Reason::new(crate::errors::UNSUPPORTED.name)),
            rule,
        }
    }

    /// Converts the untyped answer in `self` into the typed return value of `call`.
    pub(crate) fn to<O: Codec>(
        self,
        call: &O::Call,
        reading: Reading,
        unreadable: Unreadable,
    ) -> Asked<O::Return> {
        let Self {
            request,
            response,
            outcome,
            mut rule,
        } = self;
        let outcome = match outcome {
            Outcome::Ok(value) => match returned::<O>(call, &value, reading) {
                Ok(answer) => Outcome::Ok(answer),
                Err(why) => {
                    rule = format!("{rule}, but {why}");
                    let said = Call::of::<O>(call);
                    let reads =
                        |value: &Value| returned::<O>(call, value, Reading::Lenient).is_ok();
                    garbage::judge(unreadable, &value, &said, reads, &why)
                }
            },
            Outcome::Fail(why) => Outcome::Fail(why),
            Outcome::Info(why) => Outcome::Info(why),
        };
        Asked {
            request,
            response,
            outcome,
            rule,
        }
    }
}

/// Converts a value into raw JSON text, which is the form that a `Codec` decodes.
pub(crate) fn raw(value: &Value) -> Box<RawValue> {
    serde_json::value::to_raw_value(value).expect("a value has a JSON form")
}

fn returned<O: Codec>(
    call: &O::Call,
    value: &Value,
    reading: Reading,
) -> Result<O::Return, String> {
    let read = |value: &Value| O::decode_return(call, Some(&raw(value)));
    let why = match read(value) {
        Ok(answer) => return Ok(answer),
        Err(why) if reading == Reading::Strict => return Err(why),
        Err(why) => why,
    };
    let others = match value {
        Value::Null => vec![json!([]), json!(0)],
        value => vec![numbers(value.clone())],
    };
    others.iter().find_map(|other| read(other).ok()).ok_or(why)
}

/// Replaces each string that contains just an integer with this integer.
pub(crate) fn numbers(value: Value) -> Value {
    match value {
        Value::String(text) => match text.trim().parse::<i64>() {
            Ok(number) => json!(number),
            Err(_) => Value::String(text),
        },
        Value::Array(list) => list.into_iter().map(numbers).collect(),
        Value::Object(map) => map.into_iter().map(|(k, v)| (k, numbers(v))).collect(),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use history::{
        Register, RegisterCall, RegisterOp, RegisterReturn, Txn,
        ops::{Bank, BankCall, Queue, Set, SetCall, SetOp, SetReturn},
    };

    use super::*;

    fn told<O: Codec>(call: &O::Call, value: Value, reading: Reading) -> Outcome<O::Return> {
        let asked = Asked {
            request: String::new(),
            response: String::new(),
            outcome: Outcome::Ok(value),
            rule: "it says ok".to_owned(),
        };
        asked.to::<O>(call, reading, Unreadable::Auto).outcome
    }

    #[test]
    fn answers_are_read_as_the_workload_wants_them() {
        let read = RegisterCall {
            key: Key::Int(1),
            op: RegisterOp::Read,
        };
        let holds = |value| Outcome::Ok(RegisterReturn::Value(value));
        let ask = |value, reading| told::<Register>(&read, value, reading);
        assert_eq!(ask(json!(null), Reading::Strict), holds(None));
        assert_eq!(ask(json!(-3), Reading::Strict), holds(Some(-3)));
        assert!(matches!(ask(json!("3"), Reading::Strict), Outcome::Fail(_)));
        assert_eq!(ask(json!("3"), Reading::Lenient), holds(Some(3)));
        let all = SetCall {
            key: None,
            op: SetOp::Read,
        };
        let empty = told::<Set>(&all, json!(null), Reading::Lenient);
        assert_eq!(empty, Outcome::Ok(SetReturn::Elements(Vec::new())));
    }

    /// Returns the error class of an answer to a call, which is given as in a journal.
    fn class<O: Codec>(f: &str, argument: &Value, answer: &Value, reading: Reading) -> String {
        let argument = (!argument.is_null()).then(|| raw(argument));
        let call = O::decode_call(f, None, argument.as_deref());
        let call = call.or_else(|_| O::decode_call(f, Some(Key::Int(1)), argument.as_deref()));
        match told::<O>(&call.unwrap(), answer.clone(), reading) {
            Outcome::Ok(_) => "ok".to_owned(),
            Outcome::Fail(why) | Outcome::Info(why) => why.class().to_owned(),
        }
    }

    #[test]
    fn garbage_in_place_of_a_stored_value_is_corrupt_and_another_form_is_strange() {
        type Class = fn(&str, &Value, &Value, Reading) -> String;
        let (corrupt, strange) = ("corrupt-value", "strange-answer");
        let (register, set, txn): (Class, Class, Class) =
            (class::<Register>, class::<Set>, class::<Txn>);
        let (none, steps) = (json!(null), json!([["append", 1, 2], ["r", 1, null]]));
        let cases = [
            (
                class::<Bank> as Class,
                "read",
                &none,
                json!({ "error": "bad gateway" }),
                strange,
            ),
            (register, "read", &none, json!("4x2"), corrupt),
            (register, "read", &none, json!(""), corrupt),
            (register, "read", &none, json!(1.5), corrupt),
            (register, "read", &none, json!(u64::MAX), corrupt),
            (register, "read", &none, json!(3.0), strange),
            (register, "read", &none, json!("null"), strange),
            (register, "read", &none, json!([1]), strange),
            (
                register,
                "read",
                &none,
                json!({ "error": "bad gateway" }),
                strange,
            ),
            (set, "read", &none, json!([1, "4x2"]), corrupt),
            (set, "read", &none, json!("4x2"), corrupt),
            (set, "read", &none, json!("[1,2]"), strange),
            (
                class::<Bank>,
                "read",
                &none,
                json!({ "0": 5, "1": "4x2" }),
                corrupt,
            ),
            (class::<Queue>, "dequeue", &none, json!("4x2"), corrupt),
            (
                txn,
                "txn",
                &steps,
                json!([["append", 1, 2], ["r", 1, ["4x2", 2]]]),
                corrupt,
            ),
            (
                txn,
                "txn",
                &steps,
                json!([["add", 1, 2], ["r", 1, [2]]]),
                strange,
            ),
            (txn, "txn", &steps, json!("done"), strange),
        ];
        for (class, f, argument, answer, expected) in cases {
            for reading in [Reading::Strict, Reading::Lenient] {
                assert_eq!(class(f, argument, &answer, reading), expected, "{answer}");
            }
        }
        assert_eq!(
            register("read", &none, &json!("3"), Reading::Strict),
            strange
        );
    }

    #[test]
    fn a_change_with_a_strange_answer_may_have_happened() {
        let text = r#"[["append",1,2],["r",1,null]]"#;
        let value: Box<RawValue> = serde_json::from_str(text).unwrap();
        let call = Txn::decode_call("txn", None, Some(&value)).unwrap();
        assert!(!Call::of::<Txn>(&call).only_reads());
        let strange = told::<Txn>(&call, json!(17), Reading::Lenient);
        assert!(matches!(strange, Outcome::Info(_)));
        assert!(Call::of::<Bank>(&BankCall::Read).only_reads());
    }
}

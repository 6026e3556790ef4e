//! Transactions as lists of steps, in the form that Elle reads. Elle is Jepsen's checker for transactions (Kingsbury & Alvaro
//! 2020). The steps append to lists and read whole lists, or write and read registers. Each step uses one key.
//!
//! The written form is `{"f":"txn","value":[["append",3,1],["r",4,[1,2]]]}`. In a call, the value of a read is `null`. Knossos,
//! another Jepsen checker, names the steps `read` and `write`; these names are also accepted. A million transactions fit in well
//! under a gigabyte, because each transaction keeps all its steps in one array, and all results of its reads in another.

use std::{borrow::Cow, fmt, mem, ops::Range, sync::Arc};

use serde::{
    Deserialize,
    de::{self, Deserializer, IgnoredAny, SeqAccess, Visitor},
};
use serde_json::value::RawValue;

use crate::{Codec, Fields, Key, Operation, foreign::usual_steps};

/// Transactions over lists and registers of integers. Initially, lists are empty and registers are absent.
#[derive(Debug, Clone, PartialEq)]
pub struct Txn;

/// The steps of a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TxnCall(pub Box<[TxnStep]>);

/// One step of a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TxnStep {
    /// The list or register.
    pub key: Key,
    /// The operation.
    pub op: TxnOp,
}

/// The operations of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TxnOp {
    /// Appends this value to a list.
    Append(i64),
    /// Writes this value to a register.
    Write(i64),
    /// Reads a list or a register.
    Read,
}

/// The results of a transaction's reads, in the order of the reads.
///
/// The results are a slice of an array, which several transactions may share. In the array, each result begins with a tag that
/// says what the read found. For a list, the tag is the list's length. Otherwise the tag is negative: -1 for nothing, and -2 for
/// a value in a register. The elements or the value follow the tag.
#[derive(Clone, Default)]
pub struct TxnReturn {
    /// The shared array; `None` if the transaction has no reads.
    shared: Option<Arc<Vec<i64>>>,
    start: u32,
    size: u32,
}

/// The tag of a read that found nothing: an absent register, or a list without elements.
const NOTHING: i64 = -1;
/// The tag of a read that found a value in a register.
const VALUE: i64 = -2;

/// The result of one read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seen<'a> {
    /// Nothing: an absent register, or an empty list (`null`).
    Nothing,
    /// The value of a register.
    Value(i64),
    /// The elements of a list.
    List(&'a [i64]),
}

/// A buffer that collects the results of reads.
#[derive(Debug, Default)]
pub(crate) struct Returned(Vec<i64>);

impl Returned {
    /// Adds the result of the next read.
    pub(crate) fn push(&mut self, seen: Seen<'_>) {
        match seen {
            Seen::Nothing => self.0.push(NOTHING),
            Seen::Value(v) => self.0.extend([VALUE, v]),
            Seen::List(list) => {
                self.0.push(list.len() as i64);
                self.0.extend_from_slice(list);
            }
        }
    }

    /// Adds a list as the result of the next read. Stops and returns `false` if `list` yields `None` for an element.
    pub(crate) fn push_list(&mut self, list: impl ExactSizeIterator<Item = Option<i64>>) -> bool {
        self.0.push(list.len() as i64);
        self.0.reserve(list.len());
        for element in list {
            match element {
                Some(element) => self.0.push(element),
                None => return false,
            }
        }
        true
    }

    /// Adds a list as the result of the next read, with the elements that `fill` adds. Returns `None` if `fill` fails.
    pub(crate) fn fill_list(
        &mut self,
        fill: impl FnOnce(&mut Vec<i64>) -> Option<()>,
    ) -> Option<()> {
        let word = self.0.len();
        self.0.push(0);
        fill(&mut self.0)?;
        self.0[word] = (self.0.len() - word - 1) as i64;
        Some(())
    }

    /// Returns all results.
    pub(crate) fn finish(self) -> TxnReturn {
        let part = 0..self.0.len();
        TxnReturn::part(&Arc::new(self.0), part)
    }

    /// Returns how many integers the buffer has.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns all results as a shared array, and empties the buffer.
    pub(crate) fn share(&mut self) -> Arc<Vec<i64>> {
        // Reserve the same size again: the next batch is probably about as long.
        let room = Vec::with_capacity(self.0.len());
        let mut all = mem::replace(&mut self.0, room);
        all.shrink_to_fit();
        Arc::new(all)
    }
}

impl TxnReturn {
    /// Returns the results of a transaction with these reads.
    pub fn new<'a>(reads: impl IntoIterator<Item = Seen<'a>>) -> Self {
        let mut returned = Returned::default();
        reads.into_iter().for_each(|seen| returned.push(seen));
        returned.finish()
    }

    /// Returns the results of one transaction, which are stored in the range `part` of a shared array.
    pub(crate) fn part(shared: &Arc<Vec<i64>>, part: Range<usize>) -> Self {
        Self {
            shared: (!part.is_empty()).then(|| Arc::clone(shared)),
            start: if part.is_empty() {
                0
            } else {
                part.start as u32
            },
            size: part.len() as u32,
        }
    }

    /// Returns the result of each read.
    #[inline]
    pub fn reads(&self) -> Reads<'_> {
        Reads(self.words())
    }

    fn words(&self) -> &[i64] {
        let all = self.shared.as_deref().map_or(&[][..], Vec::as_slice);
        &all[self.start as usize..][..self.size as usize]
    }
}

impl fmt::Debug for TxnReturn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("TxnReturn").field(&self.words()).finish()
    }
}

impl PartialEq for TxnReturn {
    fn eq(&self, other: &Self) -> bool {
        self.words() == other.words()
    }
}

impl Eq for TxnReturn {}

/// An iterator over the results of a transaction's reads.
#[derive(Debug, Clone)]
pub struct Reads<'a>(&'a [i64]);

impl<'a> Iterator for Reads<'a> {
    type Item = Seen<'a>;

    #[inline]
    fn next(&mut self) -> Option<Seen<'a>> {
        let (word, rest) = self.0.split_first()?;
        let (seen, rest) = match *word {
            NOTHING => (Seen::Nothing, rest),
            VALUE => (Seen::Value(rest[0]), &rest[1..]),
            n => {
                let (list, rest) = rest.split_at(n as usize);
                (Seen::List(list), rest)
            }
        };
        self.0 = rest;
        Some(seen)
    }
}

impl Operation for Txn {
    type Call = TxnCall;
    type Return = TxnReturn;
}

impl Codec for Txn {
    fn encode_call(call: &TxnCall) -> Fields {
        Fields {
            f: "txn",
            key: None,
            value: Some(json(call, None)),
        }
    }

    fn encode_return(call: &TxnCall, ret: &TxnReturn) -> Option<String> {
        Some(json(call, Some(ret)))
    }

    fn decode_call(f: &str, _: Option<Key>, value: Option<&RawValue>) -> Result<TxnCall, String> {
        if f != "txn" {
            return Err(format!(
                "unknown function {f:?}; the function of a transaction is txn, and its steps are append, w and r"
            ));
        }
        if let Some((steps, _)) = value.and_then(|value| usual_steps(value.get())) {
            return Ok(TxnCall(steps.into()));
        }
        let steps = steps(value)?;
        Ok(TxnCall(steps.into_iter().map(|(step, _)| step).collect()))
    }

    fn decode_return(call: &TxnCall, value: Option<&RawValue>) -> Result<TxnReturn, String> {
        let nothing = value.is_none_or(|value| value.get() == "null");
        if nothing && call.0.iter().all(|step| step.op != TxnOp::Read) {
            return Ok(TxnReturn::default());
        }
        let usual = value.and_then(|value| usual_steps(value.get()));
        if let Some((_, reads)) = usual.filter(|(steps, _)| *steps == *call.0) {
            return Ok(reads.finish());
        }
        let steps = steps(value)?;
        if steps.len() != call.0.len() {
            return Err(format!(
                "the transaction has {} steps, but its completion has {}",
                call.0.len(),
                steps.len()
            ));
        }
        let mut reads = Vec::new();
        for (at, ((step, read), asked)) in steps.iter().zip(&call.0).enumerate() {
            if step != asked {
                return Err(format!(
                    "step {} of the transaction differs between the operation and its completion",
                    at + 1
                ));
            }
            if step.op == TxnOp::Read {
                reads.push(match read {
                    Value::Nothing => Seen::Nothing,
                    Value::Int(v) => Seen::Value(*v),
                    Value::List(list) => Seen::List(list),
                });
            }
        }
        Ok(TxnReturn::new(reads))
    }

    fn usual_call(f: &str, _: Option<&Key>, value: Option<&str>) -> Option<TxnCall> {
        let (steps, _) = usual_steps(value.filter(|_| f == "txn")?)?;
        Some(TxnCall(steps.into()))
    }

    fn usual_return(call: &TxnCall, value: Option<&str>) -> Option<TxnReturn> {
        let (steps, reads) = usual_steps(value?)?;
        (*steps == *call.0).then(|| reads.finish())
    }

    fn name(_: &TxnCall) -> &'static str {
        "txn"
    }

    fn key(_: &TxnCall) -> Option<&Key> {
        None
    }

    fn describe_call(call: &TxnCall) -> String {
        describe(call, None)
    }

    fn describe(call: &TxnCall, ret: &TxnReturn) -> String {
        describe(call, Some(ret))
    }
}

/// Describes a transaction for people: `append 3 1, read 4 → [1 2]`.
fn describe(call: &TxnCall, ret: Option<&TxnReturn>) -> String {
    let mut reads = ret.map(TxnReturn::reads);
    let step = |step: &TxnStep| match step.op {
        TxnOp::Append(v) => format!("append {} {v}", step.key),
        TxnOp::Write(v) => format!("write {}={v}", step.key),
        TxnOp::Read => match reads.as_mut().and_then(Iterator::next) {
            Some(seen) => format!("read {} → {seen}", step.key),
            None => format!("read {}", step.key),
        },
    };
    call.0.iter().map(step).collect::<Vec<_>>().join(", ")
}

/// Writes `nothing`, `7` or `[1 2 3]`. For a long list, writes the number of omitted elements and then the last eight elements.
impl fmt::Display for Seen<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN: usize = 8;
        let (before, list) = match self {
            Self::Nothing => return f.write_str("nothing"),
            Self::Value(v) => return write!(f, "{v}"),
            Self::List(list) if list.len() > SHOWN => list.split_at(list.len() - SHOWN),
            Self::List(list) => (&[][..], *list),
        };
        f.write_str("[")?;
        if !before.is_empty() {
            write!(f, "({} more) ", before.len())?;
        }
        for (i, v) in list.iter().enumerate() {
            write!(f, "{}{v}", if i == 0 { "" } else { " " })?;
        }
        f.write_str("]")
    }
}

fn json(call: &TxnCall, ret: Option<&TxnReturn>) -> String {
    use std::fmt::Write as _;
    let mut reads = ret.map(TxnReturn::reads);
    let mut text = String::from("[");
    for (i, step) in call.0.iter().enumerate() {
        if i > 0 {
            text.push(',');
        }
        let f = match step.op {
            TxnOp::Append(_) => "append",
            TxnOp::Write(_) => "w",
            TxnOp::Read => "r",
        };
        let key = serde_json::to_string(&step.key).expect("a key is JSON");
        write!(text, "[\"{f}\",{key},").expect("writing to a String cannot fail");
        match step.op {
            TxnOp::Append(v) | TxnOp::Write(v) => text.push_str(&v.to_string()),
            TxnOp::Read => match reads.as_mut().and_then(Iterator::next) {
                None | Some(Seen::Nothing) => text.push_str("null"),
                Some(Seen::Value(v)) => text.push_str(&v.to_string()),
                Some(Seen::List(list)) => {
                    let list = serde_json::to_string(list).expect("integers are JSON");
                    text.push_str(&list);
                }
            },
        }
        text.push(']');
    }
    text.push(']');
    text
}

fn steps(value: Option<&RawValue>) -> Result<Vec<(TxnStep, Value)>, String> {
    let text = value.ok_or("a transaction needs a \"value\"")?.get();
    let steps: Vec<Step> = serde_json::from_str(text)
        .map_err(|error| format!("not the steps of a transaction: {error}"))?;
    Ok(steps.into_iter().map(|s| (s.0, s.1)).collect())
}

/// A parsed step, and the third element of the step's JSON array: the value to append or write, or the result of a read.
struct Step(TxnStep, Value);

enum Value {
    Nothing,
    Int(i64),
    List(Vec<i64>),
}

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Steps;
        impl<'de> Visitor<'de> for Steps {
            type Value = Step;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "a step like [\"append\",KEY,VALUE], [\"w\",KEY,VALUE] or [\"r\",KEY,null]",
                )
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Step, A::Error> {
                let short = |n| de::Error::invalid_length(n, &Steps);
                let f: Cow<'de, str> = seq.next_element::<Text<'de>>()?.ok_or_else(|| short(0))?.0;
                let key = seq.next_element::<KeyText>()?.ok_or_else(|| short(1))?.0;
                let value = seq.next_element()?.unwrap_or(Value::Nothing);
                if seq.next_element::<IgnoredAny>()?.is_some() {
                    return Err(short(4));
                }
                let op = match (&*f, &value) {
                    ("r" | "read", _) => TxnOp::Read,
                    ("append", Value::Int(v)) => TxnOp::Append(*v),
                    ("w" | "write", Value::Int(v)) => TxnOp::Write(*v),
                    ("append" | "w" | "write", _) => {
                        return Err(de::Error::custom(format!("{f} needs a 64-bit integer")));
                    }
                    _ => return Err(de::Error::unknown_variant(&f, &["append", "w", "r"])),
                };
                Ok(Step(TxnStep { key, op }, value))
            }
        }
        from.deserialize_seq(Steps)
    }
}

/// A string that is borrowed if it has no escapes.
#[derive(Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

/// A key with a custom deserializer. Deserializing a key as an untagged enum would buffer the input; this deserializer does not.
struct KeyText(Key);

impl<'de> Deserialize<'de> for KeyText {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Keys;
        impl Visitor<'_> for Keys {
            type Value = KeyText;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a key: a string or a 64-bit integer")
            }
            fn visit_i64<E: de::Error>(self, n: i64) -> Result<KeyText, E> {
                Ok(KeyText(Key::Int(n)))
            }
            fn visit_u64<E: de::Error>(self, n: u64) -> Result<KeyText, E> {
                let n = i64::try_from(n)
                    .map_err(|_| E::custom("a key does not fit in a signed 64-bit integer"))?;
                Ok(KeyText(Key::Int(n)))
            }
            fn visit_str<E: de::Error>(self, s: &str) -> Result<KeyText, E> {
                Ok(KeyText(Key::Text(Arc::from(s))))
            }
        }
        from.deserialize_any(Keys)
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Values;
        impl<'de> Visitor<'de> for Values {
            type Value = Value;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("null, a 64-bit integer or a list of them")
            }
            fn visit_unit<E: de::Error>(self) -> Result<Value, E> {
                Ok(Value::Nothing)
            }
            fn visit_i64<E: de::Error>(self, n: i64) -> Result<Value, E> {
                Ok(Value::Int(n))
            }
            fn visit_u64<E: de::Error>(self, n: u64) -> Result<Value, E> {
                let n = i64::try_from(n)
                    .map_err(|_| E::custom("a value does not fit in a signed 64-bit integer"))?;
                Ok(Value::Int(n))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Value, A::Error> {
                let mut list = Vec::new();
                while let Some(v) = seq.next_element()? {
                    list.push(v);
                }
                Ok(Value::List(list))
            }
        }
        from.deserialize_any(Values)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn raw(json: &str) -> Box<RawValue> {
        RawValue::from_string(json.to_owned()).expect("JSON")
    }

    fn call(json: &str) -> Result<TxnCall, String> {
        Txn::decode_call("txn", None, Some(&raw(json)))
    }

    #[test]
    fn the_knossos_step_names_read_and_write_are_accepted() {
        let long = call(r#"[["read","x",null],["write","y",2]]"#);
        assert_eq!(long, call(r#"[["r","x",null],["w","y",2]]"#));
    }

    #[test]
    fn a_transaction_is_written_as_jepsen_writes_it() {
        let asked = call(r#"[["append",3,1],["r","x"],["r",4,null],["w",5,-7],["r",5,null]]"#)
            .expect("a transaction");
        let done = r#"[["append",3,1],["r","x",[1,2]],["r",4,null],["w",5,-7],["r",5,-7]]"#;
        let ret = Txn::decode_return(&asked, Some(&raw(done))).expect("its return");
        assert_eq!(Txn::encode_return(&asked, &ret).expect("reads"), done);
        assert_eq!(
            Txn::describe(&asked, &ret),
            "append 3 1, read x → [1 2], read 4 → nothing, write 5=-7, read 5 → -7"
        );
        let long: Vec<i64> = (1..=11).collect();
        assert_eq!(
            Seen::List(&long).to_string(),
            "[(3 more) 4 5 6 7 8 9 10 11]"
        );
    }

    #[test]
    fn invalid_transactions_are_refused_with_a_clear_message() {
        for (json, message) in [
            ("[[\"append\",3]]", "append needs a 64-bit integer"),
            ("[[\"cas\",3,1]]", "unknown variant `cas`"),
            ("[[\"w\",true,1]]", "a key: a string or a 64-bit integer"),
            ("[[\"r\"]]", "invalid length 1"),
            ("[[\"r\",1,null,2]]", "invalid length 4"),
            (
                "[[\"w\",1,9223372036854775808]]",
                "does not fit in a signed",
            ),
        ] {
            let error = call(json).expect_err(json);
            assert!(error.contains(message), "{json}: {error}");
        }
        let asked = call("[[\"w\",1,1]]").expect("a transaction");
        for (json, message) in [
            (
                "[]",
                "the transaction has 1 steps, but its completion has 0",
            ),
            (
                "[[\"w\",1,2]]",
                "step 1 of the transaction differs between the operation and its completion",
            ),
        ] {
            let error = Txn::decode_return(&asked, Some(&raw(json))).expect_err(json);
            assert_eq!(error, message);
        }
        assert!(Txn::decode_call("read", None, None).is_err());
    }

    #[test]
    fn a_step_takes_at_most_32_bytes() {
        assert!(size_of::<TxnStep>() <= 32, "{}", size_of::<TxnStep>());
    }

    fn step() -> impl Strategy<Value = (TxnStep, Option<Vec<i64>>)> {
        let key = prop_oneof![
            any::<i64>().prop_map(Key::Int),
            any::<String>().prop_map(|s| Key::Text(s.into()))
        ];
        let op = prop_oneof![
            any::<i64>().prop_map(TxnOp::Append),
            any::<i64>().prop_map(TxnOp::Write),
            Just(TxnOp::Read)
        ];
        let seen = proptest::option::of(proptest::collection::vec(any::<i64>(), 0..4));
        (key, op, seen).prop_map(|(key, op, seen)| (TxnStep { key, op }, seen))
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_back(steps in proptest::collection::vec(step(), 0..6)) {
            let call = TxnCall(steps.iter().map(|(s, _)| s.clone()).collect());
            let reads = steps.iter().filter(|(s, _)| s.op == TxnOp::Read);
            let seen = reads.map(|(_, seen)| match seen.as_deref() {
                None => Seen::Nothing,
                Some([v]) => Seen::Value(*v),
                Some(list) => Seen::List(list),
            });
            let ret = TxnReturn::new(seen);
            let fields = Txn::encode_call(&call);
            let value = fields.value.map(|v| raw(&v));
            prop_assert_eq!(Txn::decode_call(fields.f, fields.key, value.as_deref()), Ok(call.clone()));
            let value = Txn::encode_return(&call, &ret).map(|v| raw(&v));
            prop_assert_eq!(Txn::decode_return(&call, value.as_deref()), Ok(ret));
        }
    }
}

//! Reads register histories in the formats of other tools. The calls on a register are `read`, `write` and `cas`
//! (compare-and-set).

use std::io::Read;

use super::{
    Assumptions, Foreign, ForeignError, Imported, Kind, Nil, Reader, UNKEYED,
    convert::{Builder, key_of, orphan, reason, wrong},
    reader::Pulled,
    scan::{Head, Op, Scan},
    short,
    straight::{Found, Straight},
};
use crate::{
    Datum, Key, Moment, Outcome, Reason, Register, RegisterCall, RegisterOp, RegisterReturn,
    edn::Names,
};

/// Converts ops to a history of registers. Each op says that a call began, or how it ended.
///
/// The functions are `read`, `write` and `cas`. Their values are those of Jepsen's tutorial: nothing for `read`, `v` for
/// `write`, and `[from to]` for `cas`. The key of an op is either inside the value, as in `[key v]`, or in a separate field. A
/// history may also have no keys at all.
pub fn registers(
    ops: impl IntoIterator<Item = Result<Foreign, ForeignError>>,
    assumptions: &Assumptions,
) -> Result<Imported<Register>, ForeignError> {
    let mut registers = Registers::new(assumptions);
    for op in ops {
        registers.take(&op?)?;
    }
    Ok(registers.builder.finish())
}

/// Reads a history of registers from a text, in parallel on all processors. The result is the same as that of `registers`.
pub fn read_registers<R: Read>(
    mut text: Reader<R>,
    assumptions: &Assumptions,
) -> Result<Imported<Register>, ForeignError> {
    let mut registers = Registers::new(assumptions);
    loop {
        // Each round reads one op with the general parser, and then switches to the fast reader. In the first round, the general
        // parser also reads the text before the first op. That text shows whether the ops are enclosed in a list.
        match text.pull()? {
            Pulled::Op(op) => registers.take(&op)?,
            Pulled::Txn(ended, place) => {
                for op in text.written(ended, place) {
                    registers.take(&op)?;
                }
            }
            Pulled::Nothing => return Ok(registers.builder.finish()),
        }
        text.straight::<Usual>(|_, found| match found {
            Found::Usual(said) => registers.take_usual(said),
            Found::Other(op) => registers.take(&op),
        })?;
    }
}

/// A history that is being built.
struct Registers {
    builder: Builder<Register>,
    /// Whether the calls have keys. `None` before the first call.
    keyed: Option<bool>,
    nil: Nil,
}

impl Registers {
    fn new(assumptions: &Assumptions) -> Self {
        Self {
            builder: Builder::default(),
            keyed: None,
            nil: assumptions.nil,
        }
    }

    fn take(&mut self, op: &Foreign) -> Result<(), ForeignError> {
        let Some(process) = self.builder.process(op)? else {
            return Ok(());
        };
        let moment = match op.kind {
            Kind::Invoke => {
                let call = call(op, &mut self.keyed).map_err(|reason| op.wrong(reason))?;
                Moment::Invoke(call)
            }
            Kind::Ok => {
                let returned = returned(op, self.builder.open(process), self.nil);
                let outcome = returned.map_err(|reason| op.wrong(reason))?;
                self.builder.notes.nil_reads += u64::from(matches!(outcome, Outcome::Fail(_)));
                Moment::Complete(outcome)
            }
            Kind::Fail => Moment::Complete(Outcome::Fail(reason(op.error.as_ref()))),
            Kind::Info => Moment::Complete(Outcome::Info(reason(op.error.as_ref()))),
        };
        self.builder.push(op, process, moment)
    }

    fn take_usual(&mut self, (head, said): (Head, Said)) -> Result<(), ForeignError> {
        let process = self.builder.going_on(head.process, head.kind);
        let moment = match said {
            Said::Call(key, op) => {
                has_key(key.is_some(), &mut self.keyed).map_err(wrong)?;
                let key = key.unwrap_or(UNKEYED);
                Moment::Invoke(RegisterCall { key, op })
            }
            Said::Return(value) => {
                let outcome = match self.builder.open(process) {
                    Some(call) if call.op == RegisterOp::Read => self.seen(value)?,
                    Some(_) => Outcome::Ok(RegisterReturn::Done),
                    None => orphan(),
                };
                Moment::Complete(outcome)
            }
            Said::Nothing => self.builder.failed(head.kind, head.error.as_deref()),
        };
        self.builder.add(&head.stamp(), process, moment)
    }

    fn seen(&mut self, value: Value) -> Result<Outcome<RegisterReturn>, ForeignError> {
        let value = match value {
            Value::Nil => None,
            Value::One(value) => Some(value),
            Value::Two(first, second) => {
                return Err(wrong(format!(
                    "a register value must be a 64-bit integer, not [{first} {second}]"
                )));
            }
        };
        let outcome = read(value, self.nil);
        self.builder.notes.nil_reads += u64::from(matches!(outcome, Outcome::Fail(_)));
        Ok(outcome)
    }
}

/// A fast reader for ops in the usual form, with values such as `3`, `[1 2]` or `[key [1 2]]`. Other ops go to the general parser.
#[derive(Default)]
struct Usual;

/// The content of an op of the usual form.
enum Said {
    Call(Option<Key>, RegisterOp),
    Return(Value),
    /// The call failed, or its outcome is unknown.
    Nothing,
}

/// The value that is read, written or swapped.
#[derive(Clone, Copy)]
enum Value {
    Nil,
    One(i64),
    Two(i64, i64),
}

impl Straight for Usual {
    /// A parsed value. The integer `n` becomes `(None, n)`, and the pair `[a b]` becomes `(Some(a), b)`. `a` is parsed as a key,
    /// although it may turn out to be the `from` of a `cas`.
    type Value = (Option<Key>, Value);
    type Said = (Head, Said);

    fn value(&mut self, scan: &mut Scan<'_>, names: &mut Names) -> Option<Self::Value> {
        if let Some(value) = scan.int() {
            return Some((None, Value::One(value)));
        }
        let (mut first, mut second) = (None, None);
        scan.list(|scan| {
            if first.is_none() {
                first = Some(scan.key(names)?);
                return Some(());
            }
            second = Some(match (&second, scan.nil()) {
                (Some(_), _) => return None,
                (None, true) => Value::Nil,
                (None, false) => match scan.int() {
                    Some(value) => Value::One(value),
                    None => two(scan)?,
                },
            });
            Some(())
        })?;
        Some((Some(first?), second?))
    }

    fn said(&mut self, mut op: Op<'_, Self::Value>) -> Option<Self::Said> {
        let (kind, f) = (op.kind?, op.f?);
        let (first, value) = op.value.take().unwrap_or((None, Value::Nil));
        // The value of a `cas` is always a pair, `[from to]`. With a key, it is `[key [from to]]`.
        let (key, value) = match (first, value) {
            (Some(Key::Int(from)), Value::One(to)) if f == b"cas" => (None, Value::Two(from, to)),
            (first, value) => (first, value),
        };
        let key = match (op.key.take(), key) {
            (Some(_), Some(_)) => return None,
            (field, first) => field.or(first),
        };
        let said = match (kind, f, value) {
            (Kind::Invoke, b"read", _) => Said::Call(key, RegisterOp::Read),
            (Kind::Invoke, b"write", Value::One(value)) => {
                Said::Call(key, RegisterOp::Write(value))
            }
            (Kind::Invoke, b"cas", Value::Two(from, to)) => {
                Said::Call(key, RegisterOp::Cas { from, to })
            }
            (Kind::Invoke, ..) => return None,
            (Kind::Ok, ..) => Said::Return(value),
            (Kind::Fail | Kind::Info, ..) => Said::Nothing,
        };
        Some((op.head(kind), said))
    }
}

/// Reads a list of two integers.
fn two(scan: &mut Scan<'_>) -> Option<Value> {
    let (mut both, mut known) = ([0; 2], 0);
    scan.list(|scan| {
        *both.get_mut(known)? = scan.int()?;
        known += 1;
        Some(())
    })?;
    (known == 2).then_some(Value::Two(both[0], both[1]))
}

/// Reads a list of two integers in JSON. Returns `None` if the text does not have the usual form.
pub(crate) fn usual_pair(json: &str) -> Option<(i64, i64)> {
    let mut scan = Scan::new(json.as_bytes(), true);
    match two(&mut scan)? {
        Value::Two(first, second) if scan.at == json.len() => Some((first, second)),
        _ => None,
    }
}

/// Refuses a history in which some calls have a key and others have none.
fn has_key(has: bool, keyed: &mut Option<bool>) -> Result<(), String> {
    match *keyed.get_or_insert(has) == has {
        true => Ok(()),
        false => Err("some operations have a key and others have none".to_owned()),
    }
}

/// Returns the outcome of a read that saw this value.
fn read(value: Option<i64>, nil: Nil) -> Outcome<RegisterReturn> {
    match (value, nil) {
        (None, Nil::Unknown) => Outcome::Fail(Reason::with_detail(
            "nil-read",
            "the value that was read is unknown",
        )),
        (value, _) => Outcome::Ok(RegisterReturn::Value(value)),
    }
}

fn call(op: &Foreign, keyed: &mut Option<bool>) -> Result<RegisterCall, String> {
    let f = op.f.as_deref().unwrap_or_default();
    let pair = |datum: &Datum| matches!(datum.as_seq(), Some([_, _]));
    // The value of a `cas` is always a pair, `[from to]`. With a key, it is `[key [from to]]`.
    let in_value = match op.keyed() {
        Some((_, value)) => f != "cas" || pair(value),
        None => false,
    };
    let (key, value) = match (&op.key, op.keyed()) {
        (Some(key), _) => (Some(key), &op.value),
        (None, Some((key, value))) if in_value => (Some(key), value),
        _ => (None, &op.value),
    };
    has_key(key.is_some(), keyed)?;
    let integer = |datum: &Datum| {
        let value = datum.as_int();
        value.ok_or_else(|| {
            format!(
                "a register value must be a 64-bit integer, not {}",
                short(datum)
            )
        })
    };
    let call = match f {
        "read" => RegisterOp::Read,
        "write" => RegisterOp::Write(integer(value)?),
        "cas" => match value.as_seq() {
            Some([from, to]) => RegisterOp::Cas {
                from: integer(from)?,
                to: integer(to)?,
            },
            _ => {
                return Err(format!(
                    "the value of a cas must be [from to], not {}",
                    short(value)
                ));
            }
        },
        "" => return Err("this op has no f".to_owned()),
        other => {
            return Err(format!(
                "a register has no function {other:?}; it has read, write and cas"
            ));
        }
    };
    Ok(RegisterCall {
        key: key.map_or(UNKEYED, key_of),
        op: call,
    })
}

fn returned(
    op: &Foreign,
    call: Option<&RegisterCall>,
    nil: Nil,
) -> Result<Outcome<RegisterReturn>, String> {
    let Some(call) = call else {
        return Ok(orphan());
    };
    if call.op != RegisterOp::Read {
        return Ok(Outcome::Ok(RegisterReturn::Done));
    }
    let value = match op.keyed() {
        Some((_, value)) if op.key.is_none() => value,
        _ => &op.value,
    };
    match value {
        Datum::Int(value) => Ok(read(Some(*value), nil)),
        Datum::Nil => Ok(read(None, nil)),
        other => Err(format!(
            "a register value must be a 64-bit integer, not {}",
            short(other)
        )),
    }
}

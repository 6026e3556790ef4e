//! Reads transactions such as `[[:append 3 1] [:r 4 [1 2]]]` from the formats of other programs.
//!
//! This module parses the steps of each transaction directly from the text. It avoids the general function
//! [`history`](super::history), which would first convert the steps to the JSON of schism's journal. A history of transactions
//! consists mostly of numbers in lists, and copying these numbers twice would take as long as parsing them.
//!
//! Histories that contain only transactions sometimes leave out the field `f`, the name of the function. So a call without this
//! field counts as a transaction, too.

use std::{io::Read, ops::Range, sync::Arc};

use super::{
    Caller, Draft, Foreign, ForeignError, Format, Imported, Kind, Place, Reader,
    answers::Answers,
    convert::{Builder, key_of, orphan, reason, wrong},
    plume::Ended,
    reader::Pulled,
    scan::{Head, Op, Scan},
    short,
    straight::{Found, Straight},
};
use crate::{
    Datum, Moment, Outcome, Process, Seen, StandIns, Txn, TxnCall, TxnOp, TxnReturn, TxnStep,
    edn::Names, txn::Returned,
};

/// The initial content of the registers that transactions read and write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Start {
    /// The registers hold nothing.
    #[default]
    Absent,
    /// Each register holds nothing, or one value whose write was not recorded.
    Unknown,
}

impl Start {
    /// Returns the initial content that is safe to assume for a history in this format. Safe means that the checker reports no
    /// violation for a correct store, whatever the store held before the history began. A run that writes schism's journal begins
    /// with an empty store. Histories of other programs do not say what the store held, and the store need not have been empty.
    /// For example, Jepsen's own register workload describes a register "whose value is initially 1".
    pub fn of(format: Format) -> Self {
        match format {
            Format::Journal => Self::Absent,
            Format::Edn | Format::Json | Format::Log | Format::Plume | Format::Records => {
                Self::Unknown
            }
        }
    }
}

/// Writes the assumption in words, such as `registers start out empty`.
impl std::fmt::Display for Start {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Absent => "registers start out empty",
            Self::Unknown => "registers may start with any value: one value each, written before the history begins",
        })
    }
}

/// Converts ops to a history of transactions on lists and registers. An op records the start or the outcome of a call.
///
/// The function of a call is `txn`, or is missing. Its value is a list of steps: `[:append KEY VALUE]`, `[:w KEY VALUE]` and
/// `[:r KEY SEEN]`, where `SEEN` is nil, an integer or a list of integers. The names `:write` and `:read`, which the checker
/// Knossos uses, are accepted in place of `:w` and `:r`.
pub fn transactions(
    ops: impl IntoIterator<Item = Result<Foreign, ForeignError>>,
) -> Result<Imported<Txn>, ForeignError> {
    converted(ops, Answers::default())
}

/// Does the same as [`transactions`], but records a completion that does not fit its call as a [wrong answer](crate::WRONG_ANSWER),
/// if the other completions show that the text has the expected form.
pub fn transactions_with_wrong_answers(
    ops: impl IntoIterator<Item = Result<Foreign, ForeignError>>,
) -> Result<Imported<Txn>, ForeignError> {
    converted(ops, Answers::blaming())
}

fn converted(
    ops: impl IntoIterator<Item = Result<Foreign, ForeignError>>,
    mut answers: Answers,
) -> Result<Imported<Txn>, ForeignError> {
    let mut builder = Builder::default();
    for op in ops {
        take(&mut builder, &mut answers, &op?)?;
    }
    answers.finish()?;
    Ok(builder.finish())
}

/// Reads a history of transactions from a text. The result is the same as that of `transactions`. Transactions in the format of
/// the checker Plume go directly into the history, without the intermediate conversion to ops.
pub fn read_transactions<R: Read>(mut text: Reader<R>) -> Result<Imported<Txn>, ForeignError> {
    let (mut builder, mut answers) = (Builder::default(), Answers::default());
    loop {
        // Read the first op separately, because the text before it shows whether the ops are enclosed in a list.
        match text.pull()? {
            Pulled::Op(op) => take(&mut builder, &mut answers, &op)?,
            Pulled::Txn(ended, place) => match plain(&ended) {
                Some(done) => take_done(&mut builder, done, place)?,
                None => {
                    for op in text.written(ended, place) {
                        take(&mut builder, &mut answers, &op)?;
                    }
                }
            },
            Pulled::Nothing => return Ok(builder.finish()),
        }
        text.straight::<Usual>(|usual, found| match found {
            Found::Usual(said) => take_usual(&mut builder, usual, said),
            Found::Other(op) => take(&mut builder, &mut answers, &op),
        })?;
    }
}

/// The transactions from one block of text, stored one after the other. With this layout, the threads that read blocks need not
/// allocate memory for each call. Only the thread that builds the history allocates per call. Transactions written in an unusual
/// form are not stored here, but go through the general parser.
#[derive(Default)]
struct Usual {
    steps: Vec<TxnStep>,
    reads: Returned,
    /// The contents of `reads`, after the whole block has been read.
    seen: Arc<Vec<i64>>,
}

/// The positions of one transaction's steps and reads in [`Usual`].
struct Part {
    steps: Range<usize>,
    reads: Range<usize>,
}

impl Straight for Usual {
    type Value = Part;
    /// The op's fields other than its value, and the transaction in the value, if the op has one.
    type Said = (Head, Option<Part>);

    fn clear(&mut self) {
        self.steps.clear();
    }

    fn end(&mut self) {
        self.seen = self.reads.share();
    }

    fn value(&mut self, scan: &mut Scan<'_>, names: &mut Names) -> Option<Part> {
        let (steps, reads) = (self.steps.len(), self.reads.len());
        scan.list(|scan| {
            let (mut name, mut key, mut op) = (None::<&[u8]>, None, None::<TxnOp>);
            scan.list(|scan| {
                match (name, &key, op) {
                    (None, ..) => name = Some(scan.name()?),
                    (_, None, _) => key = Some(scan.key(names)?),
                    (Some(b"append"), _, None) => op = Some(TxnOp::Append(scan.int()?)),
                    (Some(b"w" | b"write"), _, None) => op = Some(TxnOp::Write(scan.int()?)),
                    (Some(b"r" | b"read"), _, None) => {
                        op = Some(TxnOp::Read);
                        seen(scan, &mut self.reads)?;
                    }
                    _ => return None,
                }
                Some(())
            })?;
            let op = match (op, name) {
                (None, Some(b"r" | b"read")) => {
                    self.reads.push(Seen::Nothing);
                    TxnOp::Read
                }
                (op, _) => op?,
            };
            self.steps.push(TxnStep { key: key?, op });
            Some(())
        })?;
        Some(Part {
            steps: steps..self.steps.len(),
            reads: reads..self.reads.len(),
        })
    }

    fn said(&mut self, mut op: Op<'_, Part>) -> Option<Self::Said> {
        let (kind, part) = (op.kind?, op.value.take());
        if kind == Kind::Invoke {
            let named = matches!(op.f, None | Some(b"txn" | b"read" | b"write"));
            (named && part.is_some()).then_some(())?;
        }
        Some((op.head(kind), part))
    }
}

/// Parses a transaction from JSON. Returns its steps and the results of its reads, or `None` if the JSON has an unusual form.
pub(crate) fn usual_steps(json: &str) -> Option<(Vec<TxnStep>, Returned)> {
    let mut usual = Usual::default();
    let mut scan = Scan::new(json.as_bytes(), true);
    usual.value(&mut scan, &mut Names::forgotten())?;
    (scan.at == json.len()).then_some((usual.steps, usual.reads))
}

/// Parses the result of one read in a transaction.
fn seen(scan: &mut Scan<'_>, reads: &mut Returned) -> Option<()> {
    if scan.nil() {
        reads.push(Seen::Nothing);
        return Some(());
    }
    if let Some(value) = scan.int() {
        reads.push(Seen::Value(value));
        return Some(());
    }
    reads.fill_list(|list| {
        scan.list(|scan| {
            list.push(scan.int()?);
            Some(())
        })
    })
}

fn take_usual(
    builder: &mut Builder<Txn>,
    usual: &Usual,
    (head, part): (Head, Option<Part>),
) -> Result<(), ForeignError> {
    let process = builder.going_on(head.process, head.kind);
    let steps = part.as_ref().map(|part| &usual.steps[part.steps.clone()]);
    let moment = match head.kind {
        Kind::Invoke => Moment::Invoke(TxnCall(steps.unwrap_or_default().into())),
        Kind::Ok => Moment::Complete(match builder.open(process) {
            Some(call) => {
                if steps.is_some() || !reads_nothing(call) {
                    came_back(call, steps.unwrap_or_default()).map_err(wrong)?;
                }
                let reads = part.map(|part| TxnReturn::part(&usual.seen, part.reads));
                Outcome::Ok(reads.unwrap_or_default())
            }
            None => orphan(),
        }),
        Kind::Fail | Kind::Info => builder.failed(head.kind, head.error.as_deref()),
    };
    builder.add(&head.stamp(), process, moment)
}

fn reads_nothing(call: &TxnCall) -> bool {
    call.0.iter().all(|step| step.op != TxnOp::Read)
}

fn writes_nil(call: &TxnCall) -> bool {
    let mut ops = call.0.iter().map(|step| step.op);
    ops.any(|op| {
        matches!(
            op,
            TxnOp::Write(StandIns::NIL) | TxnOp::Append(StandIns::NIL)
        )
    })
}

/// Refuses a completion whose steps differ from those of its call.
fn came_back(call: &TxnCall, steps: &[TxnStep]) -> Result<(), String> {
    as_many(call, steps.len())?;
    match call
        .0
        .iter()
        .zip(steps)
        .position(|(asked, step)| asked != step)
    {
        Some(at) => Err(another(at)),
        None => Ok(()),
    }
}

fn as_many(call: &TxnCall, steps: usize) -> Result<(), String> {
    match call.0.len() {
        asked if asked == steps => Ok(()),
        asked => Err(format!(
            "the transaction has {asked} steps, but its completion has {steps}"
        )),
    }
}

fn another(at: usize) -> String {
    format!(
        "step {} of the transaction differs between the operation and its completion",
        at + 1
    )
}

fn take(
    builder: &mut Builder<Txn>,
    answers: &mut Answers,
    op: &Foreign,
) -> Result<(), ForeignError> {
    let Some(process) = builder.process(op)? else {
        return Ok(());
    };
    let moment = match op.kind {
        Kind::Invoke => Moment::Invoke(call(op).map_err(|reason| op.wrong(reason))?),
        Kind::Ok => Moment::Complete(match builder.open(process) {
            Some(call) => match returned(op, call) {
                // This nil may be no delete, but a place for a value that the client chooses later.
                Err(why) if writes_nil(call) => return Err(op.wrong(why)),
                returned => answers.outcome::<Txn>(op, op.value.is_nil(), returned)?,
            },
            None => orphan(),
        }),
        Kind::Fail => Moment::Complete(Outcome::Fail(reason(op.error.as_ref()))),
        Kind::Info => Moment::Complete(Outcome::Info(reason(op.error.as_ref()))),
    };
    builder.push(op, process, moment)
}

/// A completed transaction: its process, its call, and what it saw.
type Done = (Process, TxnCall, TxnReturn);

/// Converts a transaction in Plume's format. Returns `None` if the transaction is invalid. The caller then converts its ops one
/// by one, to find the exact error.
fn plain(ended: &Ended) -> Option<Done> {
    let process = Process(u32::try_from(ended.session).ok()?);
    let mut steps = Vec::with_capacity(ended.accesses.len());
    let mut reads = Returned::default();
    for access in &ended.accesses {
        let op = match (access.reads, &access.value) {
            (true, Datum::Nil) => {
                reads.push(Seen::Nothing);
                TxnOp::Read
            }
            (true, Datum::Int(v)) => {
                reads.push(Seen::Value(*v));
                TxnOp::Read
            }
            (false, Datum::Int(v)) => TxnOp::Write(*v),
            _ => return None,
        };
        let key = key_of(&access.key);
        steps.push(TxnStep { key, op });
    }
    Some((process, TxnCall(steps.into()), reads.finish()))
}

fn take_done(
    builder: &mut Builder<Txn>,
    (process, call, ret): Done,
    place: Place,
) -> Result<(), ForeignError> {
    let draft = Draft {
        kind: Some(Kind::Ok),
        caller: Some(Caller::Process(i64::from(process.0))),
        ..Draft::default()
    };
    let op = draft.finish().expect("the draft has a kind and a caller");
    let op = Foreign { place, ..op };
    builder.push(&op, process, Moment::Invoke(call))?;
    builder.push(&op, process, Moment::Complete(Outcome::Ok(ret)))
}

fn call(op: &Foreign) -> Result<TxnCall, String> {
    let is_step = |datum: &Datum| datum.as_seq().is_some_and(|step| step.len() >= 2);
    let steps = op.value.as_seq();
    let has_steps = steps.is_some_and(|steps| steps.iter().all(is_step));
    // Jepsen also uses the names `read` and `write`, for transactions that only read or only write.
    let named = |f: &str| f == "txn" || has_steps && ["read", "write"].contains(&f);
    if let Some(f) = op.f.as_deref().filter(|f| !named(f)) {
        return Err(format!(
            "unknown function {f:?}; the function of a transaction is txn, and its steps are append, w and r"
        ));
    }
    let steps = op.value.as_seq().ok_or_else(|| {
        let value = short(&op.value);
        format!("the value of a transaction is a list of steps, not {value}")
    })?;
    let steps = steps.iter().map(|datum| {
        let (op, key, _) = step(datum)?;
        let key = key_of(key);
        Ok(TxnStep { key, op })
    });
    Ok(TxnCall(steps.collect::<Result<_, String>>()?))
}

/// Takes a step apart into its operation, its key, and the value that it wrote or saw.
fn step(datum: &Datum) -> Result<(TxnOp, &Datum, &Datum), String> {
    let wrong = || {
        let step = short(datum);
        format!("a step is [:append KEY VALUE], [:w KEY VALUE] or [:r KEY SEEN], not {step}")
    };
    let (name, key, value) = match datum.as_seq() {
        Some([name, key, value]) => (name, key, value),
        Some([name, key]) => (name, key, &Datum::Nil),
        _ => return Err(wrong()),
    };
    let written = || {
        let value = value.as_int();
        value.ok_or_else(|| format!("a 64-bit integer is needed in {}", short(datum)))
    };
    let op = match &**name.as_name().ok_or_else(wrong)? {
        "r" | "read" => TxnOp::Read,
        "append" => TxnOp::Append(written()?),
        "w" | "write" => TxnOp::Write(written()?),
        _ => return Err(wrong()),
    };
    Ok((op, key, value))
}

fn returned(op: &Foreign, call: &TxnCall) -> Result<TxnReturn, String> {
    if op.value.is_nil() && reads_nothing(call) {
        return Ok(TxnReturn::default());
    }
    let steps = op.value.as_seq().unwrap_or_default();
    as_many(call, steps.len())?;
    let mut reads = Returned::default();
    for (at, (datum, asked)) in steps.iter().zip(&call.0).enumerate() {
        let (op, key, seen) = step(datum)?;
        // Most keys are integers. They can be compared without a copy.
        let same = match (key, &asked.key) {
            (Datum::Int(a), crate::Key::Int(b)) => a == b,
            (key, asked) => key_of(key) == *asked,
        };
        if op != asked.op || !same {
            return Err(another(at));
        }
        if op != TxnOp::Read {
            continue;
        }
        let wrong = || {
            let seen = short(seen);
            format!("a read sees nil, a 64-bit integer or a list of them, not {seen}")
        };
        match seen {
            Datum::Nil => reads.push(Seen::Nothing),
            Datum::Int(v) => reads.push(Seen::Value(*v)),
            list => {
                let list = list.as_seq().ok_or_else(wrong)?.iter();
                let whole = reads.push_list(list.map(Datum::as_int));
                whole.then_some(()).ok_or_else(wrong)?;
            }
        }
    }
    Ok(reads.finish())
}

//! Reads history files in any supported format, and converts them to the typed calls that a workload's checkers judge.

mod counters;
mod first;
pub mod folder;
mod guess;
mod objects;
mod registers;
mod transactions;

use std::{
    cell::{Cell, RefCell},
    collections::HashMap,
    fmt,
    io::{self, BufRead},
    path::Path,
};

use files::Source;
use history::{
    Codec, Datum, History, Malformed, Nodes, Operation, StandIns,
    fault::FaultSpan,
    foreign::{
        self, Assumptions, Caller, Foreign, ForeignError, Format, Imported, Keys, Kind, Nil, Notes,
        Order, Reader, Sniffed, Start, Unit,
    },
    journal::{self, JournalError, Torn},
    ops::{Queue, Set, Snapshot},
};

pub(crate) use self::{
    counters::counters,
    objects::{banks, locks, timestamps},
};
pub use self::{
    guess::{Fact, Guess, Overturns},
    registers::{registers, strings, versions},
    transactions::{cells, transactions},
};
use crate::{
    Error, names,
    shape::{Keyed, Shape, is_inspection},
};

/// Facts about a history that its file does not contain. The user can state them with command-line options.
#[derive(Debug, Clone, Copy, Default)]
pub struct Reading {
    /// The initial value of each object.
    pub initial: Option<Initial>,
    /// The meaning of a read of nil.
    pub nil: Option<Nil>,
    /// Whether values are pairs of a key and a value.
    pub keys: Option<Keys>,
    /// What gives the order of the events.
    pub order: Option<Order>,
    /// The unit of the times.
    pub unit: Option<Unit>,
    /// The sum of a bank's balances.
    pub total: Option<i64>,
}

/// The value of objects before the first call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Initial {
    /// Nothing: the objects are empty.
    Nothing,
    /// The given value.
    Value(i64),
    /// An unknown value.
    Unknown,
}

impl fmt::Display for Initial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nothing => f.write_str("nil"),
            Self::Value(value) => write!(f, "{value}"),
            Self::Unknown => f.write_str("unknown"),
        }
    }
}

impl std::str::FromStr for Initial {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "nil" => Ok(Self::Nothing),
            "unknown" => Ok(Self::Unknown),
            number => number
                .parse()
                .map(Self::Value)
                .map_err(|_| "expected nil, unknown or an integer".to_owned()),
        }
    }
}

/// A history that was read from a file, with the assumptions that were necessary to understand the file.
pub struct Read<O: Operation> {
    /// The calls of the clients.
    pub history: History<O>,
    /// The assumptions about the history.
    pub assumed: Assumed,
    /// Messages for the user about how the file was read.
    pub told: Vec<Note>,
    /// The assumptions that could decide the verdict.
    pub guesses: Vec<Guess>,
    /// The faults that the file records.
    pub faults: Vec<FaultSpan>,
}

impl<O: Operation> Read<O> {
    /// Returns an empty history. Its only assumption is that calls are recorded in real-time order.
    pub fn nothing() -> Self {
        Self {
            history: History::new(Nodes::default(), []).expect("an empty history is valid"),
            assumed: Assumed {
                real_time: true,
                ..Assumed::default()
            },
            told: Vec::new(),
            guesses: Vec::new(),
            faults: Vec::new(),
        }
    }
}

/// The assumptions about facts that the file does not contain.
#[derive(Debug, Clone, Copy, Default)]
pub struct Assumed {
    /// The initial value of a register.
    pub initial: Option<i64>,
    /// The initial value of a register in transactions.
    pub start: Start,
    /// The initial value that the user stated.
    pub told: Option<Initial>,
    /// Whether the calls are recorded in real-time order.
    pub real_time: bool,
    /// The sum of a bank's balances, if it is stated.
    pub total: Option<i64>,
}

/// An open history file from another test tool: its ops (the lines of the history), its format, and its path.
pub struct Text<'a> {
    ops: Ops,
    format: Format,
    path: &'a Path,
    /// The assumptions. An import corrects them if the history shows more, such as the initial value of its registers.
    assumed: &'a Cell<Assumed>,
    /// The assumptions that could decide the verdict. An import adds its own.
    guesses: &'a RefCell<Vec<Guess>>,
}

impl Text<'_> {
    /// Drops the guesses about the unit of the times, for a history whose checkers look only at the order of the calls.
    fn ignore_unit(&self) {
        let mut guesses = self.guesses.borrow_mut();
        guesses.retain(|guess| !matches!(guess.taken, Fact::Unit(_)));
    }
}

/// The ops of a file.
type Ops = Reader<Source>;

/// The description of a file that begins like schism's journal, but is not one.
const JSON_LINES: &str = "JSON: an object per op";

/// A function that turns the ops of another tool into calls.
pub type Import<O> = fn(Text<'_>, &Reading) -> Result<(Imported<O>, Vec<Note>), Error>;

/// Opens a file. Returns `None` if the file is empty.
pub fn open(path: &Path) -> Result<Option<Source>, Error> {
    files::open(path).map_err(|e| Error::Asked(format!("cannot read {}: {e}", path.display())))
}

/// Returns the format and the ops of a file, or of a folder with a file for each client. Returns `None` if the file is empty.
pub(crate) fn ops_of(path: &Path) -> Result<Option<(Sniffed, Ops)>, Error> {
    if path.is_dir() {
        return folder::joined(path).map(Some);
    }
    let opened = open(path)?.map(foreign::open).transpose();
    opened.map_err(|e| complaint(path, e))
}

/// Opens a file that was not empty before, and returns its ops.
pub(crate) fn reopen(path: &Path, how: &Reading) -> Result<Ops, Error> {
    let (_, ops) = ops_of(path)?
        .ok_or_else(|| Error::Asked("the file became empty while it was being read".to_owned()))?;
    Ok(arranged(ops, how))
}

fn arranged(ops: Ops, how: &Reading) -> Ops {
    let unit = how.unit.unwrap_or(ops.clock().unit);
    ops.arranged(how.order, unit)
}

/// Returns the format of JSON Lines that begin like a journal. If the first op has the fields of a journal, the conventions of a
/// journal apply: every register starts empty. Returns `None` if there is no first op.
fn format_of_lines(path: &Path) -> Result<Option<Format>, Error> {
    let first = reopen(path, &Reading::default())?
        .next()
        .and_then(Result::ok);
    Ok(first.map(|op| {
        match op.key.is_some() && op.time.is_some() && matches!(op.caller, Caller::Process(_)) {
            true => Format::Journal,
            false => Format::Json,
        }
    }))
}

/// Returns the guess that the lines are in the order of the events, if the times say otherwise.
fn order_guess(notes: Notes) -> Option<Guess> {
    let overturns = match (notes.began_earlier, notes.ended_earlier) {
        (0, 0) => return None,
        (_, 0) => Overturns::Fail,
        (0, _) => Overturns::Pass,
        _ => Overturns::Either,
    };
    Some(Guess::of(
        Fact::Order,
        Order::Lines,
        Order::Times,
        overturns,
    ))
}

/// Reads a history from a file. The file is either a schism journal or another tool's history, which `import` converts.
pub fn read<O: Codec>(path: &Path, how: &Reading, import: Import<O>) -> Result<Read<O>, Error> {
    let assumed = Assumed {
        initial: match how.initial {
            Some(Initial::Value(value)) => Some(value),
            _ => None,
        },
        start: match how.initial {
            Some(Initial::Unknown) => Start::Unknown,
            _ => Start::Absent,
        },
        told: how.initial,
        real_time: true,
        total: how.total,
    };
    let imported = |ops: Ops, format: Format, why: &str| {
        let mut assumed = assumed;
        if how.initial.is_none() {
            assumed.initial = Assumptions::of(format).initial;
            assumed.start = Start::of(format);
        }
        assumed.real_time = format.has_real_time();
        let assumed = Cell::new(assumed);
        let mut told = vec![Note::from(format!("{}: read as {why}", path.display()))];
        told.extend(ops.remarks().into_iter().map(Note::from));
        let guesses = RefCell::new(Vec::new());
        let clock = ops.clock();
        if how.unit.is_none() && clock.earliest.is_some() {
            let others = clock.others.iter().filter(|_| format != Format::Journal);
            let guess = |other: &Unit| Guess::of(Fact::Unit, clock.unit, *other, Overturns::Either);
            guesses.borrow_mut().extend(others.map(guess));
            let is_usual = clock.unit == Unit::Nanoseconds && guesses.borrow().is_empty();
            if !is_usual || format == Format::Json {
                let unit = Fact::Unit(clock.unit).clause();
                told.push(format!("assumed: {unit} (--time-unit)").into());
            }
        }
        let text = Text {
            ops,
            format,
            path,
            assumed: &assumed,
            guesses: &guesses,
        };
        let (imported, said) = import(text, how)?;
        told.extend(said);
        told.extend(noted(imported.notes));
        let mut guesses = guesses.into_inner();
        guesses.extend(order_guess(imported.notes).filter(|_| how.order.is_none()));
        Ok(Read {
            history: imported.history,
            faults: imported.faults,
            guesses,
            assumed: assumed.get(),
            told,
        })
    };
    if let Some((sniffed, ops)) = ops_of(path)? {
        let ops = arranged(ops, how);
        if sniffed.format != Format::Journal {
            return imported(ops, sniffed.format, &sniffed.why);
        }
        if !ops.remarks().is_empty() {
            return imported(ops, Format::Json, JSON_LINES);
        }
        if how.order.is_some() || how.unit.unwrap_or(ops.clock().unit) != Unit::Nanoseconds {
            let format = format_of_lines(path)?.unwrap_or(Format::Json);
            return imported(ops, format, JSON_LINES);
        }
    }
    let text: Box<dyn BufRead + Send> = match open(path)? {
        Some(source) => Box::new(source),
        None => Box::new(io::empty()),
    };
    let journal = match journal::read(text) {
        Ok(journal) => journal,
        // Other programs write JSON Lines that begin like a journal, but that only the general reader understands.
        Err(
            error @ (JournalError::Line { .. }
            | JournalError::Malformed {
                malformed: Malformed::Time { .. } | Malformed::Revenant { .. },
                ..
            }),
        ) => {
            let format = format_of_lines(path)?;
            let read = imported(
                reopen(path, how)?,
                format.unwrap_or(Format::Json),
                JSON_LINES,
            );
            return match error {
                JournalError::Line { line: 1, .. } if format == Some(Format::Json) => read,
                error => read.map_err(|_| fault(path, error)),
            };
        }
        Err(error) => return Err(fault(path, error)),
    };
    Ok(Read {
        history: journal.history,
        assumed,
        told: journal.torn.map(torn).into_iter().collect(),
        guesses: Vec::new(),
        faults: Vec::new(),
    })
}

/// What the user should know about the way in which a history was read. Its JSON is its text.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
#[serde(transparent)]
pub struct Note {
    /// The sentence.
    pub text: String,
    /// Whether it says that a part of the file is not checked.
    #[serde(skip)]
    pub is_omission: bool,
}

impl Note {
    /// Returns the note that a part of the file is not checked.
    pub fn omission(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            is_omission: true,
        }
    }
}

impl From<String> for Note {
    fn from(text: String) -> Self {
        Self {
            text,
            is_omission: false,
        }
    }
}

impl std::fmt::Display for Note {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.text)
    }
}

/// Returns the note about a last line that was not written completely.
pub fn torn(Torn { line, bytes }: Torn) -> Note {
    Note::omission(format!(
        "line {line} was cut off after {bytes} bytes, and is left out"
    ))
}

/// Describes where and why a journal is malformed.
pub fn fault(path: &Path, error: JournalError) -> Error {
    let at = path.display();
    match error {
        JournalError::Line {
            line,
            column: Some(column),
            reason,
        } => Error::Asked(format!("{at}:{line}:{column}: {reason}")),
        JournalError::Line {
            line,
            column: None,
            reason,
        } => Error::Asked(format!("{at}:{line}: {reason}")),
        JournalError::Malformed { line, malformed } => {
            Error::Asked(format!("{at}:{line}: {malformed}"))
        }
        JournalError::Io(e) => Error::Broken(format!("cannot read {at}: {e}")),
    }
}

/// Describes where and why another tool's history file is malformed.
pub fn complaint(path: &Path, error: ForeignError) -> Error {
    let part = match &error {
        ForeignError::Wrong { place, .. } | ForeignError::Malformed { place, .. } => {
            folder::files(path).into_iter().nth(place.file as usize)
        }
        _ => None,
    };
    let at = part.as_deref().unwrap_or(path).display();
    match error {
        ForeignError::Wrong { place, reason } => {
            Error::Asked(format!("{at}:{}:{}: {reason}", place.line, place.column))
        }
        ForeignError::Malformed { place, malformed } => {
            Error::Asked(format!("{at}:{}:{}: {malformed}", place.line, place.column))
        }
        ForeignError::Unrecognized(_) => Error::Asked(format!("{at}: {error}")),
        ForeignError::Io(e) => Error::Broken(format!("cannot read {at}: {e}")),
    }
}

/// Reads a history whose operation type needs no special handling. The codec of that type parses the values.
pub fn others<O: Codec>(text: Text<'_>, how: &Reading) -> Result<(Imported<O>, Vec<Note>), Error> {
    decoded(text, how, foreign::history_with_wrong_answers)
}

/// Does the same as [`others`], with this conversion.
fn decoded<O: Codec>(
    text: Text<'_>,
    how: &Reading,
    convert: fn(Ops, Keys) -> Result<Imported<O>, ForeignError>,
) -> Result<(Imported<O>, Vec<Note>), Error> {
    let (keys, told) = keys(&text, how)?;
    let imported = convert(text.ops, keys).map_err(|e| complaint(text.path, e))?;
    Ok((imported, told))
}

/// Reads a history of logs or of watched keys. In these histories the values themselves name the keys, so this function does not
/// need to guess where the keys are.
pub fn plain<O: Codec>(text: Text<'_>, _: &Reading) -> Result<(Imported<O>, Vec<Note>), Error> {
    let ops = text.ops.filter(|op| !op.as_ref().is_ok_and(is_inspection));
    let imported = foreign::history_with_wrong_answers(ops, Keys::InField)
        .map_err(|e| complaint(text.path, e))?;
    Ok((imported, Vec::new()))
}

/// Reads a history of objects that may have an initial value. The checker takes that value from
/// [`Assumed::told`].
pub fn objects<O: Codec>(text: Text<'_>, how: &Reading) -> Result<(Imported<O>, Vec<Note>), Error> {
    text.ignore_unit();
    let initial = None;
    others(text, &Reading { initial, ..*how })
}

/// Reads a history for a model of the user's own. Its values may be anything, so a pair need not be a key and a value.
pub fn anything<O: Codec>(
    text: Text<'_>,
    how: &Reading,
) -> Result<(Imported<O>, Vec<Note>), Error> {
    text.ignore_unit();
    whole_or_pairs(text, how)
}

/// Does the same as [`anything`], for a model that looks at the times of the calls.
pub fn anything_with_times<O: Codec>(
    text: Text<'_>,
    how: &Reading,
) -> Result<(Imported<O>, Vec<Note>), Error> {
    if text.ops.clock().earliest.is_none() {
        return Err(Error::Asked(format!(
            "{}: the model needs the times of the operations, but the file has none",
            text.path.display()
        )));
    }
    whole_or_pairs(text, how)
}

fn whole_or_pairs<O: Codec>(
    text: Text<'_>,
    how: &Reading,
) -> Result<(Imported<O>, Vec<Note>), Error> {
    let initial = None;
    let how = &Reading { initial, ..*how };
    let shape = Shape::of_head(text.path)?;
    if how.keys.is_some() || shape.keyed() != Keyed::Yes {
        return others(text, how);
    }
    if !shape.keeps_keys() {
        return others(text, &how.with(Fact::Keys(Keys::InField)));
    }
    if !shape.asks_by_key() {
        return Err(Error::Asked(format!(
            "{}: all values are pairs; give --keys pairs if each is a key and a value, or --keys none if the model takes the whole pair",
            text.path.display()
        )));
    }
    text.guesses.borrow_mut().push(PAIRS);
    others(text, how)
}

/// The guess that pairs are keys and values. A pass confirms it, since halves of values would hardly fit together.
const PAIRS: Guess = Guess {
    taken: Fact::Keys(Keys::InValue),
    other: Fact::Keys(Keys::InField),
    overturns: Overturns::Fail,
};

/// Reads a history of sets. Elements that are not integers get stand-ins.
pub fn sets(text: Text<'_>, how: &Reading) -> Result<(Imported<Set>, Vec<Note>), Error> {
    let pairs = how.keys.is_none() && has_pairs_as_elements(text.path)?;
    let stated = how.keys.or(pairs.then_some(Keys::InField));
    let (keys, mut told) = keys(
        &text,
        &Reading {
            keys: stated,
            ..*how
        },
    )?;
    told.extend(pairs.then(|| {
        "assumed: the elements are pairs, and there are no keys (--keys)"
            .to_owned()
            .into()
    }));
    let mut numbers = StandIns::default();
    let ops = text.ops.map(|op| {
        op.map(|mut op| {
            let adds = op.f.as_deref() != Some("read");
            op.value = match op.keyed().filter(|_| keys == Keys::InValue) {
                _ if !op.caller.is_client() => return op,
                Some((key, value)) => {
                    Datum::vector([key.clone(), number(value, adds, &mut numbers)])
                }
                None => number(&op.value, adds, &mut numbers),
            };
            op
        })
    });
    let mut imported =
        foreign::history_with_wrong_answers(ops, keys).map_err(|e| complaint(text.path, e))?;
    imported.history = imported.history.with_stand_ins(numbers);
    Ok((imported, told))
}

/// Returns whether the pairs that are added to a set are its elements, and not a key and an element each. With keys, a read is
/// invoked with `[key nil]` and returns `[key elements]`.
fn has_pairs_as_elements(path: &Path) -> Result<bool, Error> {
    let keyed = Shape::of_head(path)?.keyed();
    let (Keyed::Yes, Some((_, ops))) = (keyed, ops_of(path)?) else {
        return Ok(keyed == Keyed::Contradictory);
    };
    // Every answer is a pair, but that is also true of a list of two elements.
    let mut ops = ops.map_while(Result::ok);
    let read = ops.find(|op| op.caller.is_client() && op.f.as_deref() == Some("read"));
    Ok(read.is_some_and(|read| read.value.is_nil() && read.key.is_none()))
}

/// Reads a history of queues. If the messages are names instead of integers, each name is replaced by a number.
pub fn queues(text: Text<'_>, how: &Reading) -> Result<(Imported<Queue>, Vec<Note>), Error> {
    let path = text.path;
    decoded(text, how, foreign::history).or_else(|error| {
        let read = |ops: &mut dyn Iterator<Item = _>| {
            foreign::history_with_wrong_answers(ops, Keys::InField)
        };
        names::numbered(path, how, names::of_queues, read).ok_or(error)
    })
}

/// Reads a history of snapshots. The argument of a write is a pair of a key and a value. The argument of a read is a list of keys.
pub fn snapshots(text: Text<'_>, how: &Reading) -> Result<(Imported<Snapshot>, Vec<Note>), Error> {
    text.ignore_unit();
    if Shape::of(text.path)?.reads_sets() {
        return sets_of_writes(&text, how);
    }
    let ops = text.ops.map(|op| op.map(plain_snapshot));
    let imported = foreign::history_with_wrong_answers(ops, Keys::InValue)
        .map_err(|e| complaint(text.path, e))?;
    Ok((imported, Vec::new()))
}

/// The largest history that [`sets_of_writes`] accepts, as the number of reads multiplied by the number of written values.
const LOOKS: usize = 50_000_000;

/// Reads a history of Jepsen's `causal-reverse` as a history of snapshots. In Jepsen's history, a write has a value such as `1`
/// (or `[0 1]`, with the key 0), and a read returns a set such as `[1 2]`. This function turns each value into a register of its
/// own, which contains 1 once the value is written. Each read becomes a read of all these registers.
fn sets_of_writes(
    text: &Text<'_>,
    how: &Reading,
) -> Result<(Imported<Snapshot>, Vec<Note>), Error> {
    let ops = || reopen(text.path, how);
    let keyed = Shape::of_head(text.path)?.keyed() == Keyed::Yes;
    // Splits the value of an op into a key and the rest. Without keys, the key is nil.
    let parts = |op: &Foreign| match op.keyed() {
        Some((key, value)) if keyed => (key.clone(), value.clone()),
        _ => (Datum::Nil, op.value.clone()),
    };
    let mut written: HashMap<String, Vec<Datum>> = HashMap::new();
    let (mut writes, mut reads) = (0, 0);
    for op in ops()?.map_while(Result::ok) {
        if op.kind == Kind::Invoke && op.f.as_deref() == Some("write") {
            let (key, value) = parts(&op);
            written.entry(key.to_string()).or_default().push(value);
            writes += 1;
        } else {
            reads += usize::from(op.kind == Kind::Invoke);
        }
    }
    if reads.saturating_mul(writes) > LOOKS {
        return Err(Error::Asked(format!(
            "{}: {reads} reads of up to {writes} values are too many for this check; check only the beginning of the history",
            text.path.display()
        )));
    }
    let none = Vec::new();
    let ops = ops()?.map(|op| {
        op.map(|mut op| {
            if !op.caller.is_client() {
                return op;
            }
            let (key, value) = parts(&op);
            let name = |value: &Datum| match keyed {
                true => Datum::text(&format!("{key} {value}")),
                false => value.clone(),
            };
            let all = written.get(&key.to_string()).unwrap_or(&none);
            op.value = match (op.f.as_deref(), op.kind) {
                (Some("write"), _) => Datum::vector([name(&value), Datum::Int(1)]),
                (_, Kind::Invoke) => Datum::vector(all.iter().map(name)),
                (_, _) => {
                    let seen = value.as_set().unwrap_or_default();
                    let there = |value: &Datum| match seen.contains(value) {
                        true => Datum::Int(1),
                        false => Datum::Nil,
                    };
                    Datum::vector(all.iter().map(there))
                }
            };
            op
        })
    });
    let imported = foreign::history(ops, Keys::InValue).map_err(|e| complaint(text.path, e))?;
    let told = "each read is treated as checking for every value that is ever written".to_owned();
    Ok((imported, vec![told.into()]))
}

/// Converts an op of Jepsen's long-fork test, whose value is a list of steps, to an op of a snapshot history. The write
/// `[[:w 30 1]]` becomes `[30 1]`. The read `[[:r 30 nil] [:r 31 nil]]` becomes `[30 31]`, and its answer keeps only the values.
fn plain_snapshot(mut op: Foreign) -> Foreign {
    let step = |step: &Datum| match step.as_seq() {
        Some([name, key, value]) => {
            let name = name.as_name()?;
            ["r", "w"]
                .contains(&&**name)
                .then(|| [key.clone(), value.clone()])
        }
        _ => None,
    };
    let steps = op.value.as_seq().unwrap_or_default().iter().map(step);
    let steps: Vec<[Datum; 2]> = steps.collect::<Option<_>>().unwrap_or_default();
    if !steps.is_empty() {
        let parts = steps.into_iter();
        op.value = Datum::vector(match (op.f.as_deref(), op.kind) {
            (Some("write"), _) => parts.take(1).flatten().collect::<Vec<_>>(),
            (_, Kind::Invoke) => parts.map(|[key, _]| key).collect(),
            _ => parts.map(|[_, value]| value).collect(),
        });
    }
    op
}

/// Returns the element of a call that `adds`, or else the elements of a read, with stand-ins for those that are not integers.
fn number(value: &Datum, adds: bool, numbers: &mut StandIns) -> Datum {
    match value.as_set() {
        _ if adds => numbers.number(value),
        Some(all) => Datum::vector(all.iter().map(|element| numbers.element(element))),
        None => value.clone(),
    }
}

/// Decides whether an op's key is part of its value or a separate field. `--keys` overrides the guess from the file's contents.
fn keys(text: &Text<'_>, how: &Reading) -> Result<(Keys, Vec<Note>), Error> {
    if how.initial.is_some() || how.nil.is_some() {
        return Err(Error::Asked(
            "--nil is for registers, and --initial also for counters; other objects start empty"
                .to_owned(),
        ));
    }
    let pairs = "assumed: values are pairs of a key and a value (--keys)".to_owned();
    let shape = Shape::of_head(text.path)?;
    match (how.keys, shape.keyed()) {
        (Some(keys), _) => Ok((keys, Vec::new())),
        (None, Keyed::Yes) => {
            let guess = (!shape.keeps_keys()).then_some(PAIRS);
            text.guesses.borrow_mut().extend(guess);
            Ok((Keys::InValue, vec![pairs.into()]))
        }
        (None, Keyed::No) => Ok((Keys::InField, Vec::new())),
        (None, Keyed::Contradictory) => Err(Error::Asked(format!(
            "{}: the values of operations look like pairs of a key and a value, but those of answers do not; say whether they are pairs: --keys pairs or --keys none",
            text.path.display()
        ))),
    }
}

fn noted(notes: Notes) -> Vec<Note> {
    [
        (
            notes.of_others,
true,            "ops did not come from a client, and are read as faults",
        ),
        (notes.nil_reads,true,"reads of nil are left out"),
        (
            notes.retimed,
false,            "times were missing or ran backwards; the order of the lines is used instead",
        ),
        (
            notes.named,
false,            "processes have names; findings number them from 1000000, and show the name as the node unless the op has one",
        ),
        (
            notes.resumed,
false,            "operations were invoked by a process whose previous operation had an unknown outcome; they count as operations of a new process",
        ),
    ]
    .into_iter()
    .filter(|(count, ..)| *count > 0)
    .map(|(count, is_omission, what)| Note { text: format!("{count} {what}"), is_omission })
    .collect()
}

/// Shortens a text to `most` characters so that it fits in a list. Appends `…` if anything was cut off.
pub(crate) fn brief(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

//! Reads history files in any supported format, and converts them to the typed calls that a workload's checkers judge.

use std::{
    cell::Cell,
    collections::HashMap,
    fmt,
    io::{self, BufRead},
    path::Path,
};

use files::Source;
use hashbrown::HashMap as FastMap;
use history::{
    Codec, Datum, History, Index, Key, Nodes, Operation, Outcome, Register, RegisterOp,
    RegisterReturn, Txn,
    foreign::{
        self, Assumptions, Foreign, ForeignError, Format, Imported, Keys, Kind, Nil, Notes, Reader,
        Start,
    },
    journal::{self, JournalError, Torn},
    ops::{Queue, Set, Snapshot},
};

use crate::{
    Error,
    names::{self, Numbers},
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
}

impl Reading {
    /// Returns the command-line options that state the same assumptions.
    pub fn options(&self) -> Vec<String> {
        let nil = self.nil.map(|nil| match nil {
            Nil::Unknown => "unknown",
            Nil::Absent => "value",
        });
        let keys = self.keys.map(|keys| match keys {
            Keys::InValue => "pairs",
            Keys::InField => "none",
        });
        let all = [
            ("--initial", self.initial.map(|initial| initial.to_string())),
            ("--nil", nil.map(str::to_owned)),
            ("--keys", keys.map(str::to_owned)),
        ];
        let given = all
            .into_iter()
            .filter_map(|(option, value)| Some([option.to_owned(), value?]));
        given.flatten().collect()
    }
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
    pub told: Vec<String>,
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
}

/// An open history file from another test tool: its ops (the lines of the history), its format, and its path.
pub struct Text<'a> {
    ops: Reader<Source>,
    format: Format,
    path: &'a Path,
    /// The initial value of all registers, if reads before the first write show it.
    first: &'a Cell<Option<i64>>,
}

/// A function that turns the ops of another tool into calls.
pub type Import<O> = fn(Text<'_>, &Reading) -> Result<(Imported<O>, Vec<String>), Error>;

/// Opens a file. Returns `None` if the file is empty.
pub fn open(path: &Path) -> Result<Option<Source>, Error> {
    files::open(path).map_err(|e| Error::Asked(format!("cannot read {}: {e}", path.display())))
}

/// Reads a history from a file. The file is either a schism journal or another tool's history, which `import` converts.
pub fn read<O: Codec>(path: &Path, how: &Reading, import: Import<O>) -> Result<Read<O>, Error> {
    let mut assumed = Assumed {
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
    };
    if let Some(file) = open(path)? {
        let (sniffed, ops) = foreign::open(file).map_err(|e| complaint(path, e))?;
        if sniffed.format != Format::Journal {
            let told = format!("{}: read as {}", path.display(), sniffed.why);
            if how.initial.is_none() {
                assumed.initial = Assumptions::of(sniffed.format).initial;
                assumed.start = Start::of(sniffed.format);
            }
            assumed.real_time = sniffed.format.has_real_time();
            let format = sniffed.format;
            let first = Cell::default();
            let text = Text {
                ops,
                format,
                path,
                first: &first,
            };
            let (imported, said) = import(text, how)?;
            assumed.initial = first.get().or(assumed.initial);
            let mut told = vec![told];
            told.extend(said);
            told.extend(noted(imported.notes));
            return Ok(Read {
                history: imported.history,
                assumed,
                told,
            });
        }
    }
    let journal = ours(path)?;
    let told = journal.torn.map(|Torn { line, bytes }| {
        format!("line {line} was cut off after {bytes} bytes, and is left out")
    });
    Ok(Read {
        history: journal.history,
        assumed,
        told: told.into_iter().collect(),
    })
}

fn ours<O: Codec>(path: &Path) -> Result<journal::Journal<O>, Error> {
    let at = path.display();
    let text: Box<dyn BufRead + Send> = match open(path)? {
        Some(source) => Box::new(source),
        None => Box::new(io::empty()),
    };
    journal::read(text).map_err(|e| match e {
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
    })
}

/// Describes where and why another tool's history file is malformed.
pub fn complaint(path: &Path, error: ForeignError) -> Error {
    let at = path.display();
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

/// Reads a history of registers. The file does not say what the registers contain at first, or what a read of nil means, so both
/// are assumed.
pub fn registers(
    text: Text<'_>,
    how: &Reading,
) -> Result<(Imported<Register>, Vec<String>), Error> {
    let mut assumed = Assumptions::of(text.format);
    match how.initial {
        None => {}
        Some(Initial::Nothing) => assumed.initial = None,
        Some(Initial::Value(value)) => assumed.initial = Some(value),
        Some(Initial::Unknown) => {
            return Err(Error::Asked(
                "--initial unknown works only for rw-register; for register, give nil or a value"
                    .to_owned(),
            ));
        }
    }
    assumed.nil = how.nil.unwrap_or(assumed.nil);
    let nil = match assumed.nil {
        Nil::Unknown => "a read of nil says nothing",
        Nil::Absent => "a read of nil means that there is no value",
    };
    let (imported, named) = match foreign::read_registers(text.ops, &assumed) {
        Ok(imported) => (imported, Vec::new()),
        Err(error) => {
            if let Some(imported) = names::without_deletes(text.path) {
                text.first.set(Some(names::DELETED));
                let told = format!(
                    "a delete counts as a write of {}, which means no value",
                    names::DELETED
                );
                return Ok((imported, vec![told]));
            }
            names::numbered(text.path, names::of_registers, |ops| {
                foreign::registers(ops, &assumed)
            })
            .ok_or_else(|| complaint(text.path, error))?
        }
    };
    let read = first_read(&imported.history).filter(|_| how.initial.is_none());
    text.first.set(read);
    let known = match read {
        Some(_) => "read before anybody wrote",
        None => "assumed",
    };
    let initial = read.or(assumed.initial);
    let initial = initial.map_or("nothing".to_owned(), |v| v.to_string());
    let mut told = vec![format!(
        "{known}: each register holds {initial} at first; {nil} (--initial, --nil)"
    )];
    told.extend(named);
    Ok((imported, told))
}

/// The position in the history at which a read ended, and the value that the read returned.
type Seen = (Index, Option<i64>);

/// Infers the initial value of the registers from the early reads. A read is early if it ended before the first write to its
/// register began. Returns `None` unless all early reads returned the same value.
fn first_read(history: &History<Register>) -> Option<i64> {
    // For each register: the values that were read before its first write, or `None` once that write has begun. Each value is
    // paired with the earliest time at which a read returned it.
    let mut early: FastMap<&Key, Option<Vec<Seen>>> = FastMap::default();
    let mut first = None;
    let mut agrees = |value: Option<i64>| *first.get_or_insert(value) == value;
    for span in history.spans() {
        let reads = early
            .entry(&span.call.key)
            .or_insert_with(|| Some(Vec::new()));
        let Some(known) = reads else { continue };
        if span.call.op != RegisterOp::Read {
            let before = known.iter().filter(|(end, _)| *end < span.invoked);
            if !before.copied().all(|(_, value)| agrees(value)) {
                return None;
            }
            *reads = None;
        } else if let (Outcome::Ok(RegisterReturn::Value(value)), Some(end)) =
            (&span.outcome, span.completed)
        {
            match known.iter_mut().find(|(_, known)| known == value) {
                Some((earliest, _)) => *earliest = end.min(*earliest),
                None => known.push((end, *value)),
            }
        }
    }
    let never = early.into_values().flatten().flatten();
    let mut never = never.map(|(_, value)| value);
    if !never.all(agrees) {
        return None;
    }
    first.flatten()
}

/// Reads a history of transactions. The file does not say what the registers contain at first, so their initial values are
/// assumed.
pub fn transactions(text: Text<'_>, how: &Reading) -> Result<(Imported<Txn>, Vec<String>), Error> {
    let start = match how.initial {
        None => Start::of(text.format),
        Some(Initial::Nothing) => Start::Absent,
        Some(Initial::Unknown) => Start::Unknown,
        Some(Initial::Value(_)) => {
            return Err(Error::Asked("transactions on registers start with nil or with unknown values: use --initial nil or \
                                     --initial unknown".to_owned()));
        }
    };
    let (imported, named) = match foreign::read_transactions(text.ops) {
        Ok(imported) => (imported, Vec::new()),
        Err(error) => {
            let read = |ops: &mut dyn Iterator<Item = _>| foreign::transactions(ops);
            names::numbered(text.path, names::of_transactions, read)
                .ok_or_else(|| complaint(text.path, error))?
        }
    };
    let mut told = vec![format!("assumed: {start}")];
    told.extend(named);
    if !text.format.has_real_time() {
        told.push(
            "this notation records sessions but not real time: levels that depend on real time cannot be checked"
                .to_owned(),
        );
    }
    Ok((imported, told))
}

/// Reads a history whose operation type needs no special handling. The codec of that type parses the values.
pub fn others<O: Codec>(
    text: Text<'_>,
    how: &Reading,
) -> Result<(Imported<O>, Vec<String>), Error> {
    let (keys, told) = keys(&text, how)?;
    let imported = foreign::history(text.ops, keys).map_err(|e| complaint(text.path, e))?;
    Ok((imported, told))
}

/// Reads a history of logs or of watched keys. In these histories the values themselves name the keys, so this function does not
/// need to guess where the keys are.
pub fn plain<O: Codec>(text: Text<'_>, _: &Reading) -> Result<(Imported<O>, Vec<String>), Error> {
    let ops = text.ops.filter(|op| !op.as_ref().is_ok_and(is_inspection));
    let imported = foreign::history(ops, Keys::InField).map_err(|e| complaint(text.path, e))?;
    Ok((imported, Vec::new()))
}

/// Reads a history of objects that may have an initial value. The checker takes that value from
/// [`Assumed::told`].
pub fn objects<O: Codec>(
    text: Text<'_>,
    how: &Reading,
) -> Result<(Imported<O>, Vec<String>), Error> {
    let initial = None;
    others(text, &Reading { initial, ..*how })
}

/// Reads a history of transactions on registers, without guessing their initial values. The checker takes the initial values from
/// [`Assumed::told`].
pub fn cells(text: Text<'_>, how: &Reading) -> Result<(Imported<Txn>, Vec<String>), Error> {
    let initial = Some(Initial::Nothing);
    transactions(text, &Reading { initial, ..*how }).map(|(imported, _)| (imported, Vec::new()))
}

/// Reads a history of sets. Elements that are not integers are replaced by numbers that count up from `i64::MIN`.
pub fn sets(text: Text<'_>, how: &Reading) -> Result<(Imported<Set>, Vec<String>), Error> {
    let (keys, mut told) = keys(&text, how)?;
    let mut numbers = Numbers::beside_integers();
    let ops = text.ops.map(|op| {
        op.map(|mut op| {
            if keys == Keys::InField {
                number(&mut op, &mut numbers);
            }
            op
        })
    });
    let imported = foreign::history(ops, keys).map_err(|e| complaint(text.path, e))?;
    told.extend(numbers.told("elements"));
    Ok((imported, told))
}

/// Reads a history of queues. If the messages are names instead of integers, each name is replaced by a number.
pub fn queues(text: Text<'_>, how: &Reading) -> Result<(Imported<Queue>, Vec<String>), Error> {
    let path = text.path;
    others(text, how).or_else(|error| {
        let read = |ops: &mut dyn Iterator<Item = _>| foreign::history(ops, Keys::InField);
        names::numbered(path, names::of_queues, read).ok_or(error)
    })
}

/// Reads a history of snapshots. The argument of a write is a pair of a key and a value. The argument of a read is a list of keys.
pub fn snapshots(text: Text<'_>, _: &Reading) -> Result<(Imported<Snapshot>, Vec<String>), Error> {
    if Shape::of(text.path)?.reads_sets() {
        return sets_of_writes(&text);
    }
    let ops = text.ops.map(|op| op.map(plain_snapshot));
    let imported = foreign::history(ops, Keys::InValue).map_err(|e| complaint(text.path, e))?;
    Ok((imported, Vec::new()))
}

/// The largest history that [`sets_of_writes`] accepts, as the number of reads multiplied by the number of written values.
const LOOKS: usize = 50_000_000;

/// Reads a history of Jepsen's `causal-reverse` as a history of snapshots. In Jepsen's history, a write has a value such as `1`
/// (or `[0 1]`, with the key 0), and a read returns a set such as `[1 2]`. This function turns each value into a register of its
/// own, which contains 1 once the value is written. Each read becomes a read of all these registers.
fn sets_of_writes(text: &Text<'_>) -> Result<(Imported<Snapshot>, Vec<String>), Error> {
    let ops = || {
        let file = open(text.path)?.ok_or_else(|| {
            Error::Asked("the file became empty while it was being read".to_owned())
        })?;
        let (_, ops) = foreign::open(file).map_err(|e| complaint(text.path, e))?;
        Ok::<_, Error>(ops)
    };
    let keyed = Shape::of(text.path)?.keyed() == Keyed::Yes;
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
            "{}: {reads} reads of up to {writes} values are too many for this check; use a shorter part of the history",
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
    Ok((imported, vec![told]))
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

/// Replaces elements that are not integers by numbers.
fn number(op: &mut Foreign, numbers: &mut Numbers) {
    op.value = match op.f.as_deref() {
        Some("add") => numbers.number(&op.value),
        _ => match op.value.as_seq().or(op.value.as_set()) {
            Some(elements) => {
                let elements = elements.iter().map(|element| numbers.number(element));
                Datum::vector(elements.collect::<Vec<_>>())
            }
            None => return,
        },
    };
}

/// Decides whether an op's key is part of its value or a separate field. `--keys` overrides the guess from the file's contents.
fn keys(text: &Text<'_>, how: &Reading) -> Result<(Keys, Vec<String>), Error> {
    if how.initial.is_some() || how.nil.is_some() {
        return Err(Error::Asked(
            "--initial and --nil are for registers; other objects start empty".to_owned(),
        ));
    }
    let pairs = "assumed: values are pairs of a key and a value (--keys)".to_owned();
    match (how.keys, Shape::of(text.path)?.keyed()) {
        (Some(keys), _) => Ok((keys, Vec::new())),
        (None, Keyed::Yes) => Ok((Keys::InValue, vec![pairs])),
        (None, Keyed::No) => Ok((Keys::InField, Vec::new())),
        (None, Keyed::Contradictory) => Err(Error::Asked(format!(
            "{}: the values of calls look like pairs of a key and a value, but those of answers do not; say whether they are pairs: --keys pairs or --keys none",
            text.path.display()
        ))),
    }
}

fn noted(notes: Notes) -> Vec<String> {
    [
        (
            notes.of_others,
            "ops did not come from a client, and are left out",
        ),
        (notes.nil_reads, "reads of nil are left out"),
        (
            notes.retimed,
            "times were missing or ran backwards; the order of the lines is used instead",
        ),
        (
            notes.resumed,
            "calls were made by a process whose previous call had an unknown outcome; they count as calls of a new process",
        ),
    ]
    .into_iter()
    .filter(|(count, _)| *count > 0)
    .map(|(count, what)| format!("{count} {what}"))
    .collect()
}

/// Shortens a text to `most` characters so that it fits in a list. Appends `…` if anything was cut off.
pub(crate) fn brief(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

//! Imports histories that other programs wrote: Jepsen's EDN and `history.txt`, elle-cli's JSON, Porcupine's logs, Plume's text, and
//! records of calls in JSON or CSV.
//! A history consists of *ops*. Each op says that a call began, or how it ended.
//!
//! [`sniff`] detects the format of a text, and gives the reason for its choice. A [`Reader`] reads the text as [`Foreign`] ops, one
//! at a time. [`registers`] and [`history`] convert the ops to a typed [`History`](crate::History). The ops themselves are untyped:
//! their values are [`Datum`]s. Only the conversion functions know what `:f :txn` or `:f :add` means.
//!
//! ```
//! use schism_history::foreign::{self, Assumptions};
//!
//! let edn = b"{:type :invoke, :f :write, :value 3, :process 0}
//!             {:type :ok,     :f :write, :value 3, :process 0}";
//! let (sniffed, ops) = foreign::open(&edn[..])?;
//! let imported = foreign::registers(ops, &Assumptions::of(sniffed.format))?;
//! assert_eq!(imported.history.spans().len(), 1);
//! # Ok::<(), foreign::ForeignError>(())
//! ```
//!
//! Memory: a reader holds one op and a buffer of [`BUFFER`] bytes. The buffer grows for a longer op, but never beyond about twice
//! [`LONGEST`]. [`read_registers`] and [`read_transactions`] also hold several blocks for each CPU core. A block consists of
//! about 256 KiB of text and the ops parsed from that text. A text without invocations, or with overlapping calls and no processes,
//! is held whole. So is a text that is sorted by time, as records and joined files are.

mod answers;
mod blocks;
mod clock;
mod convert;
mod edn;
mod json;
mod layout;
mod log;
mod nemesis;
mod parts;
mod plume;
mod reader;
mod records;
mod register;
mod repair;
mod scan;
mod sniff;
mod sorting;
mod straight;
mod txn;

use std::{io, sync::Arc};

pub use clock::{Clock, Unit};
pub(crate) use convert::UNKEYED;
pub use convert::{Assumptions, Imported, Keys, Nil, Notes, history, history_with_wrong_answers};
pub use reader::{BUFFER, LONGEST, Reader, join, open, open_part};
pub use register::{read_registers, registers};
pub use sniff::{Sniffed, sniff};
pub use sorting::Order;
pub use txn::{Start, read_transactions, transactions, transactions_with_wrong_answers};

pub(crate) use self::{register::usual_pair, scan::Scan, txn::usual_steps};
use crate::{Datum, Malformed};

/// The notation of a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// schism's own journal, which [`journal::read`](crate::journal::read) reads. A [`Reader`] can read it, too.
    Journal,
    /// Jepsen's EDN: op maps, one after the other or in one vector. Porcupine's key-value histories have this format, with the
    /// key under `:key`.
    Edn,
    /// The same ops in JSON, in one array or one after the other, as elle-cli reads them.
    Json,
    /// Lines with process, type, function, value and error, as in Jepsen's `history.txt` and in Jepsen's log. Porcupine's
    /// examples use this format.
    Log,
    /// Plume's transactions on registers: `w(KEY,VALUE,SESSION,TRANSACTION)` and `r(…)`. AWDIT's form is accepted, too:
    /// `w KEY VALUE`, `r KEY VALUE`, `-----` between transactions, `=====` between sessions. Each transaction becomes a call with
    /// the function `txn` and the value `[[:w KEY VALUE] [:r KEY VALUE]]`, and each session becomes a process.
    Plume,
    /// Records in JSON or CSV: one for each call, with two times, or a start and a finish for each call. Only [`open`] reads them.
    Records,
}

impl Format {
    /// Returns whether the order of the ops is the order of real time. In Plume's text, only the ops of a single session are in
    /// order. Across sessions, the order means nothing.
    pub fn has_real_time(self) -> bool {
        self != Self::Plume
    }
}

/// The type of an op: what it says about its call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The call was made.
    Invoke,
    /// The operation took effect.
    Ok,
    /// The call did not take effect.
    Fail,
    /// It is unknown whether the call took effect.
    Info,
}

impl Kind {
    fn named(name: &[u8]) -> Option<Self> {
        Some(match name {
            b"invoke" => Self::Invoke,
            b"ok" => Self::Ok,
            b"fail" => Self::Fail,
            b"info" => Self::Info,
            _ => return None,
        })
    }
}

/// The caller of an op.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Caller {
    /// A process with a number.
    Process(i64),
    /// A caller with a name, usually `nemesis`.
    Other(Arc<str>),
}

impl Caller {
    /// Returns whether the caller is a client. Every caller is a client, except the nemesis, which injects faults.
    pub fn is_client(&self) -> bool {
        match self {
            Self::Process(_) => true,
            Self::Other(name) => !name.contains("nemesis"),
        }
    }

    fn of(datum: &Datum) -> Option<Self> {
        match datum {
            Datum::Int(n) => Some(Self::Process(*n)),
            // Spreadsheets and data frames write integers as floating-point numbers.
            Datum::Float(n) if n.fract() == 0.0 && n.abs() < 1e15 => Some(Self::Process(*n as i64)),
            Datum::Text(text) => Some(match text.parse::<u32>() {
                Ok(n) if n.to_string() == **text => Self::Process(n.into()),
                _ => Self::Other(Arc::clone(text)),
            }),
            other => other.as_name().cloned().map(Self::Other),
        }
    }
}

/// A position in a text. Lines and columns count from 1, and columns are measured in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Place {
    /// The line.
    pub line: u64,
    /// The column.
    pub column: u64,
    /// The number of the file, if the history was [joined](join) from several.
    pub file: u32,
}

impl Place {
    /// The beginning of a text.
    const START: Self = Self {
        line: 1,
        column: 1,
        file: 0,
    };
}

/// An op as it was written in the text.
#[derive(Debug, Clone, PartialEq)]
pub struct Foreign {
    /// The type of the op.
    pub kind: Kind,
    /// The caller.
    pub caller: Caller,
    /// The function. Histories with a single function sometimes leave it out.
    pub f: Option<Arc<str>>,
    /// The key, if the op has a separate field for the key.
    pub key: Option<Datum>,
    /// The value; nil if there is none.
    pub value: Datum,
    /// The time in nanoseconds. Jepsen writes −1 for an unknown time.
    pub time: Option<i64>,
    /// The digits of the time after its decimal point, in billionths.
    pub(crate) fraction: u32,
    /// The position of the op in the history, as the text states it.
    pub index: Option<i64>,
    /// The error, if there was one. An invocation or a success has no error, and has the keyword `:final?` here if it is marked
    /// with `:final? true`.
    pub error: Option<Datum>,
    /// The node that was asked, if it was recorded.
    pub node: Option<Arc<str>>,
    /// The position of the op in the text.
    pub place: Place,
}

/// The refusal of an op without a type.
const NO_TYPE: &str = "this op has no type; write two ops for each operation: one of the type invoke when it begins, and one of the type ok, fail or info when it ends, as in {:process 0, :type :invoke, :f :write, :value 3}";

/// Histories that are read, for a message about one that is not.
const EXAMPLES: &str = r#"write a record for each operation, as CSV:
    client,op,key,value,start_us,end_us,status
    0,set,x,3,100,250,ok
    1,get,x,3,300,420,ok
or as JSON:
    {"client": 0, "op": "set", "key": "x", "value": 3, "start_us": 100, "end_us": 250, "status": "ok"}
schism also reads Jepsen's ops (invoke, then ok, fail or info) in EDN, JSON or a log, and Plume's text"#;

/// The field that marks the final reads of a run.
const FINAL: &str = "final?";

impl Foreign {
    /// Returns whether the op is marked with `:final? true`.
    fn is_final(&self) -> bool {
        matches!(&self.error, Some(Datum::Keyword(name)) if &**name == FINAL)
    }

    /// Returns the two parts of a keyed value, `[k v]`, as `jepsen.independent` writes it.
    pub fn keyed(&self) -> Option<(&Datum, &Datum)> {
        match self.value.as_seq() {
            Some([key, value]) => Some((key, value)),
            _ => None,
        }
    }
}

/// An op that is still being read: the fields that are known so far.
#[derive(Default)]
struct Draft {
    kind: Option<Kind>,
    caller: Option<Caller>,
    f: Option<Arc<str>>,
    key: Option<Datum>,
    value: Datum,
    time: Option<i64>,
    fraction: u32,
    index: Option<i64>,
    error: Option<Datum>,
    node: Option<Arc<str>>,
    is_final: bool,
    from_start: bool,
    rebalanced: Datum,
}

/// A field that schism reads from an op. All other fields of the op are ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Field {
    Kind,
    Caller,
    F,
    Key,
    Value,
    Time,
    Index,
    Error,
    Node,
    /// Whether the call is one of the final reads.
    Final,
    /// For a Kafka op that assigns logs to a consumer: whether each log is read from its start.
    FromStart,
    /// For a Kafka op that polls: the logs that the consumer gained or lost in a rebalance.
    Rebalanced,
}

impl Field {
    fn named(name: &[u8]) -> Option<Self> {
        Some(match name {
            b"type" => Self::Kind,
            b"process" => Self::Caller,
            b"f" => Self::F,
            b"key" => Self::Key,
            b"value" => Self::Value,
            b"time" => Self::Time,
            b"index" => Self::Index,
            b"error" => Self::Error,
            b"node" => Self::Node,
            b"final?" => Self::Final,
            b"seek-to-beginning?" => Self::FromStart,
            b"rebalance-log" => Self::Rebalanced,
            _ => return None,
        })
    }
}

impl Draft {
    fn set(&mut self, field: Field, datum: Datum) -> Result<(), String> {
        match field {
            Field::Kind => {
                let kind = datum
                    .as_name()
                    .and_then(|name| Kind::named(name.as_bytes()));
                self.kind = Some(kind.ok_or_else(|| {
                    format!(
                        "the type of an op must be invoke, ok, fail or info, not {}",
                        short(&datum)
                    )
                })?);
            }
            Field::Caller => {
                let caller = Caller::of(&datum);
                self.caller = Some(caller.ok_or_else(|| {
                    format!(
                        "a process must be a 64-bit integer or a name, not {}",
                        short(&datum)
                    )
                })?);
            }
            Field::F if datum.is_nil() => self.f = None,
            Field::F => {
                let name = datum.as_name().cloned();
                // Some histories have functions such as [:partition :start]. The text of this list becomes the name.
                self.f = Some(name.unwrap_or_else(|| datum.to_string().into()));
            }
            Field::Key => self.key = Some(datum).filter(|datum| !datum.is_nil()),
            Field::Value => self.value = datum,
            Field::Time => (self.time, self.fraction) = clock::time(&datum),
            Field::Index => self.index = datum.as_int(),
            Field::Node => self.node = datum.as_name().cloned(),
            Field::Error => self.error = Some(datum).filter(|datum| !datum.is_nil()),
            Field::Final => self.is_final = datum == Datum::Bool(true),
            Field::FromStart => self.from_start = datum == Datum::Bool(true),
            Field::Rebalanced => self.rebalanced = datum,
        }
        Ok(())
    }

    /// Moves `from_start` and `rebalanced` into the value, where [`Log`](crate::ops::Log) looks for them. Jepsen's Kafka tests
    /// write these fields next to `:value` instead of inside it.
    fn log(&mut self) {
        if std::mem::take(&mut self.from_start) {
            let keys = std::mem::take(&mut self.value);
            let entry = |name: &str, value| (Datum::text(name), value);
            self.value = Datum::Map(vec![
                entry("keys", keys),
                entry("seek-to-beginning?", Datum::Bool(true)),
            ]);
        }
        let events = self.rebalanced.as_seq().unwrap_or_default().iter();
        let keys = events.filter_map(|event| event.get("keys")?.as_set());
        let keys: Vec<Datum> = keys.flatten().cloned().collect();
        if let (false, Datum::Vector(steps)) = (keys.is_empty(), &mut self.value) {
            steps.push(Datum::vector([
                Datum::text("rebalance"),
                Datum::Vector(keys),
            ]));
        }
    }

    fn finish(mut self) -> Result<Foreign, String> {
        self.log();
        if self.is_final && matches!(self.kind, Some(Kind::Invoke | Kind::Ok)) {
            self.error = Some(Datum::keyword(FINAL));
        }
        Ok(Foreign {
            kind: self.kind.ok_or(NO_TYPE)?,
            // Elle's sequential histories name no process. All their calls belong to one process.
            caller: self.caller.unwrap_or(Caller::Process(0)),
            f: self.f,
            key: self.key,
            value: self.value,
            time: self.time,
            fraction: self.fraction,
            index: self.index,
            error: self.error,
            node: self.node,
            place: Place::default(),
        })
    }
}

/// Returns the beginning of a datum, for a message.
fn short(datum: &Datum) -> String {
    const ENOUGH: usize = 60;
    let text = datum.to_string();
    match text.char_indices().nth(ENOUGH) {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text,
    }
}

/// The reason why a text is not a history.
#[derive(Debug, thiserror::Error)]
pub enum ForeignError {
    /// The text cannot be understood from this place on.
    #[error("line {}, column {}: {reason}", place.line, place.column)]
    Wrong {
        /// The place of the error.
        place: Place,
        /// A description of the error.
        reason: String,
    },
    /// An op contradicts the ops before it.
    #[error("line {}, column {}: {malformed}", place.line, place.column)]
    Malformed {
        /// The place of the op.
        place: Place,
        /// What is wrong with the op.
        malformed: Malformed,
    },
    /// The text has no known format.
    #[error("not a history in any supported format: {0}\n{EXAMPLES}")]
    Unrecognized(String),
    /// The file itself cannot be read.
    #[error("cannot read: {0}")]
    Io(#[from] io::Error),
}

//! The register workload: clients read, write and compare-and-set many independent keys, and the history must be linearizable.
//!
//! This is the first property to test in any store that claims to be consistent, and the cheapest to check. With
//! [`Values::Distinct`], no value is written to a key twice. A history of any length and concurrency can then be checked in
//! O(n log n), and each value identifies the write that it came from. [`Values::Small`] writes a few values again and again. This
//! finds bugs that only show if a key gets an old value again (ABA), but the checker must then search for a legal order.
//!
//! A compare-and-set needs a guess of the key's current value. For each key, the generator remembers the last value that a
//! client read or wrote, so most guesses are right. A wrong guess ends as `fail`, which is not a violation.
//!
//! After the faults are healed, every worker reads every key: each acknowledged write must be visible on every node.

use std::collections::{BTreeMap, BTreeSet};

use checkers::{
    BoundedStaleness, Linearizable,
    convergence::Holds,
    durability::{Durability, Effect},
    online,
    sieve::{self, WindowedChecker},
    weak::{Guarantee, Sessions},
};
use generator::{Context, Generator, GeneratorExt as _, Next, Rng, Seed, calls, each_process};
use history::{
    Event, History, Index, Key, Moment, Outcome, Process, Register, RegisterCall, RegisterOp,
    RegisterReturn, Span,
    foreign::{Format, Imported, Nil},
};
use rand::RngExt as _;
use serde::{Deserialize, Serialize};

use crate::{
    Checks, Conditions, Error, LINEARIZABLE, Load, MakesJudge, Reads, Settings, Shape, Workload,
    last,
    pace::{Concurrency, Rate},
    reading::{self, Assumed, Initial, Note, Reading, Text},
    workload::zero,
};

/// Registers: read, write and compare-and-set.
#[derive(Debug)]
pub struct Registers;

/// The number of keys and the values that are written.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RegisterSettings {
    /// The number of independent keys.
    pub keys: u32,
    /// The kind of values that are written.
    pub values: Values,
    /// The number of clients. Only old configurations set it here; new configurations use `run.concurrency`.
    #[serde(skip_serializing)]
    pub concurrency: Option<Concurrency>,
    /// The rate of calls. Only old configurations set it here; new configurations use `run.rate`.
    #[serde(skip_serializing)]
    pub rate: Option<Rate>,
}

impl Default for RegisterSettings {
    fn default() -> Self {
        Self {
            keys: 16,
            values: Values::Distinct,
            concurrency: None,
            rate: None,
        }
    }
}

impl Settings for RegisterSettings {
    const KEYS: &'static [(&'static str, &'static str)] = &[
        ("keys", "independent keys"),
        ("values", "which values are written: distinct, small"),
    ];

    fn wrong(&self) -> Option<(&'static str, String)> {
        match self.keys {
            0 => Some(("keys", "there must be at least one key".to_owned())),
            keys => zero(&[("keys", keys)]),
        }
    }
}

impl Workload for Registers {
    type Op = Register;
    type Settings = RegisterSettings;

    const NAME: &'static str = "register";
    const ALSO: &'static [&'static str] = &["cas-register", "lin-kv"];
    const ABOUT: &'static str =
        "registers with read, write and cas: each operation takes effect at one moment";
    const ASKS: &'static str = "Do I always read what was written last, whichever node I ask?";
    const HARM: &'static str =
        "Somebody sees an old value after a newer one was confirmed, or a confirmed write is gone.";
    const FUNCTIONS: &'static [&'static str] = &["read", "write", "cas"];
    const ANY_CLIENT: bool = true;
    const SMALLER: &'static [&'static str] = &["keys"];
    const JUDGE: Option<MakesJudge<Register>> =
        Some(|assumed| Box::new(Linearizable::starting_with(assumed.initial)));
    const HOLDS: Option<Holds<Register>> = Some(|call, ret| match (call.op, ret) {
        (RegisterOp::Read, RegisterReturn::Value(value)) => {
            Some(vec![(Some(call.key.clone()), Vec::from_iter(*value))])
        }
        _ => None,
    });

    fn expects() -> Vec<&'static str> {
        let weaker = Guarantee::ALL.map(Guarantee::name);
        [&[LINEARIZABLE, "2-atomic"][..], &weaker].concat()
    }

    fn durability(expect: &str) -> Option<Durability<Register>> {
        let durability = Durability::<Register>::of(|call, answer, tell| {
            let mut tell = |effect| tell((call.key.clone(), None), effect);
            match (call.op, answer) {
                (RegisterOp::Write(value), _) => tell(Effect::Sets(value)),
                (RegisterOp::Cas { from, to }, _) => {
                    tell(Effect::Replaces(from));
                    tell(Effect::Sets(to));
                }
                (RegisterOp::Read, Some(RegisterReturn::Value(value))) => {
                    tell(value.map_or(Effect::Shows(&[]), Effect::ShowsValue))
                }
                (RegisterOp::Read, _) => {}
            }
        });
        (expect != LINEARIZABLE).then_some(durability)
    }

    fn is_read(call: &RegisterCall) -> bool {
        call.op == RegisterOp::Read
    }

    fn changes(call: &RegisterCall) -> bool {
        !Self::is_read(call)
    }

    fn shows(call: &RegisterCall) -> bool {
        !matches!(call.op, RegisterOp::Write(_))
    }

    fn sieve(expect: &str) -> Option<WindowedChecker<Register>> {
        (expect == LINEARIZABLE).then(sieve::registers)
    }

    fn fits(shape: &Shape) -> bool {
        let written = shape.has("write") || shape.has("cas");
        (shape.reads_only_scalars() || written && shape.reads_nothing()) && !shape.reads_name_keys()
    }

    fn reading_of_copy(assumed: &Assumed, to: Format) -> Reading {
        let is_edn = to == Format::Edn;
        Reading {
            initial: assumed
                .initial
                .map(Initial::Value)
                .or(is_edn.then_some(Initial::Nothing)),
            nil: is_edn.then_some(Nil::Absent),
            ..Reading::default()
        }
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Register>, Vec<Note>), Error> {
        reading::registers(text, how)
    }

    /// Adjusts the excerpt `part` so that it proves the violation without the rest of the history. A compare-and-set becomes a
    /// plain write of its new value if its expected value was written outside `part`. If a write was lost, the excerpt also gets
    /// a second read that misses the lost write.
    fn alone(
        whole: &History<Register>,
        part: History<Register>,
        assumed: &Assumed,
    ) -> (History<Register>, Option<String>) {
        let part = match missed_again(whole, &part) {
            Some(read) => {
                let calls = part.spans().iter().map(|span| span.invoked);
                whole.part(&calls.chain([read]).collect::<Vec<_>>())
            }
            None => part,
        };
        let here = left(&part, |_| true);
        let missing: BTreeSet<(Key, i64)> = part
            .spans()
            .iter()
            .filter_map(|span| match span.call.op {
                RegisterOp::Cas { from, .. } => Some((span.call.key.clone(), from)),
                RegisterOp::Read | RegisterOp::Write(_) => None,
            })
            .filter(|expected| !here.contains(expected) && assumed.initial != Some(expected.1))
            .collect();
        let elsewhere = match missing.is_empty() {
            true => missing,
            false => left(whole, |value| missing.contains(value)),
        };
        if elsewhere.is_empty() {
            return (part, None);
        }
        let events = part.events().map(|mut event| {
            if let Moment::Invoke(RegisterCall { key, op }) = &mut event.moment
                && let RegisterOp::Cas { from, to } = *op
                && elsewhere.contains(&(key.clone(), from))
            {
                *op = RegisterOp::Write(to);
            }
            event
        });
        let alone = History::new(part.nodes().clone(), events);
        let alone = alone.expect("turning a cas into a write keeps the events in a valid order");
        let why = "a cas is shown as a write if the proof does not need the operation that wrote its expected value";
        (alone, Some(why.to_owned()))
    }

    /// Returns the checker for a property weaker than linearizability: either a session guarantee or 2-atomicity. A register is
    /// 2-atomic if every read returns one of the last two values.
    fn checkers(_: &History<Register>, assumed: &Assumed, expect: &str) -> Checks<Register> {
        let guarantee = Guarantee::ALL.into_iter().find(|g| g.name() == expect);
        Ok(match guarantee {
            Some(_) if assumed.told == Some(Initial::Unknown) => {
                return Err(Error::Asked(
                    "session guarantees can only be checked for registers that all start alike"
                        .to_owned(),
                ));
            }
            Some(guarantee) => {
                vec![Box::new(
                    Sessions::expecting(guarantee).starting_with(assumed.initial),
                )]
            }
            None if assumed.initial.is_some() => {
                return Err(Error::Asked(
                    "staleness can only be checked for registers that start empty; if they do, give --initial nil"
                        .to_owned(),
                ));
            }
            None => vec![Box::new(BoundedStaleness::measure().versions(2))],
        })
    }

    fn load_with(
        settings: &RegisterSettings,
        conditions: &Conditions,
        reads: Reads,
    ) -> Option<Load<Register>> {
        let workload = RegisterWorkload {
            keys: if conditions.lacks.has("keys") {
                settings.keys
            } else {
                1
            },
            values: settings.values,
            cas: conditions.lacks.has("cas"),
        };
        let keys = u64::from(workload.keys);
        Some(Load {
            calls: workload.calls(conditions.seed, reads).boxed(),
            last: last::measured(
                workload.final_reads().boxed(),
                |_| 1,
                move |workers| keys * workers as u64,
            ),
            watch: Some(Box::new(online::Registers::starting_with(None))),
        })
    }
}

/// Looks at the last change in `part`. If that change was lost, returns a second read from `whole` that misses it. A change counts
/// as lost if no call in `whole` observed or replaced it. The proof needs the second read, because a single read that misses the
/// change would prove no more than a stale read.
fn missed_again(whole: &History<Register>, part: &History<Register>) -> Option<Index> {
    let change = |span: &Span<Register>| match (span.call.op, &span.outcome) {
        (RegisterOp::Read, _) | (_, Outcome::Fail(_)) => None,
        (RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. }, _) => Some(value),
    };
    let ended = |span: &Span<Register>| match span.outcome {
        Outcome::Ok(_) => span.completed,
        _ => None,
    };
    let seen = |span: &Span<Register>| match (span.call.op, &span.outcome) {
        (RegisterOp::Read, Outcome::Ok(RegisterReturn::Value(value))) => Some(*value),
        _ => None,
    };
    let changes = part.spans().iter().filter(|span| change(span).is_some());
    let last = changes.max_by_key(|span| ended(span))?;
    let (value, end) = (change(last)?, ended(last)?);
    let missed = part.spans().iter().find(|span| span.invoked > end)?;
    let missed = (missed.invoked, seen(missed)?);
    let all = || {
        let spans = whole.spans().iter();
        spans.filter(|span| span.call.key == last.call.key)
    };
    let observes = |span: &Span<Register>| match (span.call.op, &span.outcome) {
        (_, Outcome::Fail(_)) => false,
        (RegisterOp::Cas { from, .. }, _) => from == value,
        _ => seen(span) == Some(Some(value)),
    };
    let replaces = |span: &Span<Register>| {
        let after = ended(span).is_none_or(|end| end > last.invoked);
        change(span).is_some() && span.invoked != last.invoked && after
    };
    if all().any(|span| observes(span) || replaces(span)) {
        return None;
    }
    let mut again = all().filter(|span| span.invoked > end && seen(span) == Some(missed.1));
    again
        .find(|span| span.invoked != missed.0)
        .map(|span| span.invoked)
}

/// Returns the values that calls have written, or may have written, each with its key. Leaves out the pairs that `wanted`
/// rejects.
fn left(history: &History<Register>, wanted: impl Fn(&(Key, i64)) -> bool) -> BTreeSet<(Key, i64)> {
    let spans = history.spans().iter();
    let happened = spans.filter(|span| !matches!(span.outcome, Outcome::Fail(_)));
    let values = happened.filter_map(|span| match span.call.op {
        RegisterOp::Write(to) | RegisterOp::Cas { to, .. } => Some((span.call.key.clone(), to)),
        RegisterOp::Read => None,
    });
    values.filter(wanted).collect()
}

/// The kind of values that are written to a key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Values {
    /// A new value for each write, so that no key gets the same value twice.
    #[default]
    Distinct,
    /// The values 0 to 4, again and again.
    Small,
}

/// The number of values of [`Values::Small`].
const FEW: i64 = 5;

/// The register workload.
#[derive(Debug, Clone, PartialEq, Eq)]
struct RegisterWorkload {
    /// The number of independent keys, at least one.
    keys: u32,
    /// The kind of values that are written.
    values: Values,
    /// Whether the target has a compare-and-set.
    cas: bool,
}

impl RegisterWorkload {
    /// Returns endless calls on random keys. Half of them are reads. Of the rest, a third are compare-and-sets if the target has
    /// them.
    fn calls(&self, seed: Seed, reads: Reads) -> Calls {
        Calls {
            reads,
            workload: self.clone(),
            rng: seed.derive("register").rng(),
            written: vec![0; self.keys as usize],
            known: vec![None; self.keys as usize],
            open: BTreeMap::new(),
        }
    }

    /// Returns reads of every key by every worker.
    fn final_reads(&self) -> impl Generator<Register> + use<> {
        let keys = i64::from(self.keys);
        each_process(move |_| calls((0..keys).map(|k| call(k, RegisterOp::Read))))
    }
}

fn call(key: i64, op: RegisterOp) -> RegisterCall {
    RegisterCall {
        key: Key::Int(key),
        op,
    }
}

struct Calls {
    workload: RegisterWorkload,
    reads: Reads,
    rng: Rng,
    /// The number of distinct values that were written to each key.
    written: Vec<i64>,
    /// For each key, the last value that any client has read or written.
    known: Vec<Option<i64>>,
    /// For each open call, its key, and the value that the call writes (`None` for a read).
    open: BTreeMap<Process, (usize, Option<i64>)>,
}

impl Calls {
    fn fresh_value(&mut self, key: usize) -> i64 {
        match self.workload.values {
            Values::Distinct => {
                self.written[key] += 1;
                self.written[key]
            }
            Values::Small => self.rng.random_range(0..FEW),
        }
    }
}

impl Generator<Register> for Calls {
    fn next(&mut self, cx: &Context) -> Next<RegisterCall> {
        let key = self.rng.random_range(0..self.workload.keys) as usize;
        // Three of the six kinds are reads.
        let kind = match self.reads == Reads::default() {
            true => self.rng.random_range(0..6),
            false if self.reads.draw(&mut self.rng) => 0,
            false => self.rng.random_range(3..6),
        };
        let op = match kind {
            0..3 => RegisterOp::Read,
            3 if self.workload.cas => match self.known[key] {
                Some(from) => RegisterOp::Cas {
                    from,
                    to: self.fresh_value(key),
                },
                None => RegisterOp::Write(self.fresh_value(key)),
            },
            _ => RegisterOp::Write(self.fresh_value(key)),
        };
        Next::Call(call(key as i64, op), cx.workers)
    }

    fn update(&mut self, _: &Context, event: &Event<Register>) {
        match &event.moment {
            Moment::Invoke(RegisterCall {
                key: Key::Int(key),
                op,
            }) => {
                let leaves = match *op {
                    RegisterOp::Read => None,
                    RegisterOp::Write(v) | RegisterOp::Cas { to: v, .. } => Some(v),
                };
                self.open.insert(event.process, (*key as usize, leaves));
            }
            Moment::Invoke(_) => {}
            Moment::Complete(outcome) => {
                let Some((key, leaves)) = self.open.remove(&event.process) else {
                    return;
                };
                match outcome {
                    Outcome::Ok(RegisterReturn::Value(value)) => self.known[key] = *value,
                    Outcome::Ok(RegisterReturn::Done) => self.known[key] = leaves,
                    Outcome::Fail(_) | Outcome::Info(_) => {}
                }
            }
        }
    }
}

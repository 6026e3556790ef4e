//! The counter workload: clients add to a number and read it. It is modelled on Jepsen's `counter`.

use std::path::Path;

use checkers::{
    Bounds, ConvergingBounds, EventualBounds,
    convergence::Holds,
    durability::{Durability, Effect},
    online,
};
use generator::{GeneratorExt as _, Rng, from_fn};
use history::{
    History, Key,
    foreign::Imported,
    ops::{Counter, CounterCall, CounterOp, CounterReturn},
};
use rand::RngExt as _;
use serde::{Deserialize, Serialize};

use crate::{
    Checks, Conditions, Error, Load, Reads, Settings, Shape, Workload, last,
    reading::{self, Assumed, Note, Reading, Text},
    spread,
    workload::zero,
};

/// Counters that clients add to and read.
#[derive(Debug)]
pub struct Counters;

/// The number of counters and the size of increments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CounterSettings {
    /// The number of counters.
    pub keys: u32,
    /// The largest amount that one call adds.
    pub amount: u32,
    /// Whether calls also subtract. Only systems with a single counter get such calls.
    pub subtract: bool,
}

impl Default for CounterSettings {
    fn default() -> Self {
        Self {
            keys: 4,
            amount: 5,
            subtract: false,
        }
    }
}

impl Settings for CounterSettings {
    const KEYS: &'static [(&'static str, &'static str)] = &[
        ("keys", "the number of counters"),
        ("amount", "the maximum amount of an increment"),
        (
            "subtract",
            "whether a program's counter also goes down, as in `pn-counter`",
        ),
    ];

    fn wrong(&self) -> Option<(&'static str, String)> {
        zero(&[("keys", self.keys), ("amount", self.amount)])
    }
}

impl Workload for Counters {
    type Op = Counter;
    type Settings = CounterSettings;

    const NAME: &'static str = "counter";
    const ALSO: &'static [&'static str] = &["g-counter", "pn-counter"];
    const ABOUT: &'static str =
        "reads of a counter lie between what was certainly added and what may have been added";
    const ASKS: &'static str =
        "Does the count include every increment that was confirmed, and no other?";
    const HARM: &'static str = "Stock, quotas or bills are wrong, and nobody can say by how much.";
    const FUNCTIONS: &'static [&'static str] = &["add", "read"];
    const ANY_CLIENT: bool = true;
    const OTHER_FUNCTIONS: &'static [&'static str] =
        &["increment", "incr", "inc", "decrement", "decr", "dec"];
    const SMALLER: &'static [&'static str] = &["keys"];
    const ONLY_AT_THE_END: &'static [&'static str] = &["eventual", "everywhere"];
    const HOLDS: Option<Holds<Counter>> = Some(|call, ret| match (call.op, ret) {
        (CounterOp::Read, CounterReturn::Value(value)) => {
            Some(vec![(call.key.clone(), vec![*value])])
        }
        _ => None,
    });

    fn expects() -> Vec<&'static str> {
        vec!["bounded", "eventual", "everywhere"]
    }

    fn durability(expect: &str) -> Option<Durability<Counter>> {
        let durability = Durability::<Counter>::of_balances(|call, answer, tell| {
            let place = (call.key.clone().unwrap_or(Key::Int(0)), None);
            match (call.op, answer) {
                (CounterOp::Add(amount), _) => tell(place, Effect::Counts(amount)),
                (_, Some(CounterReturn::Value(value))) => tell(place, Effect::ShowsBalance(*value)),
                _ => {}
            }
        });
        Self::ONLY_AT_THE_END
            .contains(&expect)
            .then_some(durability)
    }

    fn is_read(call: &CounterCall) -> bool {
        call.op == CounterOp::Read
    }

    fn changes(call: &CounterCall) -> bool {
        !Self::is_read(call)
    }

    fn needs_final_reads(expect: &str) -> &'static [&'static str] {
        match Self::ONLY_AT_THE_END.contains(&expect) {
            true => &["counter-too-low"],
            false => &[],
        }
    }

    fn checkers(_: &History<Counter>, _: &Assumed, expect: &str) -> Checks<Counter> {
        Ok(match expect {
            "eventual" => vec![Box::new(EventualBounds)],
            "everywhere" => vec![Box::new(ConvergingBounds)],
            _ => vec![Box::new(Bounds)],
        })
    }

    fn fits(shape: &Shape) -> bool {
        let adds = shape.has("add") || Self::OTHER_FUNCTIONS.iter().any(|f| shape.has(f));
        adds && (shape.reads_only_scalars() || shape.reads_nothing())
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Counter>, Vec<Note>), Error> {
        reading::counters(text, how)
    }

    /// Returns `everywhere` for Maelstrom's histories, in which only the final reads must be current.
    fn usual_in(path: &Path) -> Result<Option<&'static str>, Error> {
        // A file may need options to be read. If it is malformed, the check itself says so.
        let read = reading::read(path, &Reading::default(), Self::import);
        Ok(read
            .is_ok_and(|read| ConvergingBounds::suits(&read.history))
            .then_some("everywhere"))
    }

    /// Returns calls that add and read. By default no call subtracts, so a lost call can only make the sum too low, and a duplicated
    /// call can only make it too high. The setting `subtract` applies only to a system with a single counter.
    fn load_with(
        settings: &CounterSettings,
        conditions: &Conditions,
        reads: Reads,
    ) -> Option<Load<Counter>> {
        let CounterSettings { keys, amount, .. } = *settings;
        let mut rng = conditions.seed.derive("counter").rng();
        if !conditions.lacks.has("keys") {
            return Some(only_one(settings, reads, rng, conditions));
        }
        let calls = from_fn(move |_| {
            let key = Some(Key::Int(rng.random_range(0..keys).into()));
            let op = match reads.draw(&mut rng) {
                true => CounterOp::Read,
                false => CounterOp::Add(rng.random_range(1..=amount).into()),
            };
            Some(CounterCall { key, op })
        });
        Some(Load {
            calls: calls.boxed(),
            last: last::each_once::<Counter>(conditions.settle, move || {
                let all = 0..i64::from(keys);
                let read = |key| CounterCall {
                    key: Some(Key::Int(key)),
                    op: CounterOp::Read,
                };
                all.map(read).collect()
            }),
            watch: Some(Box::new(online::Counters::default())),
        })
    }
}

/// Returns the calls for a system that has a single counter. Every node may have its own copy of the counter.
fn only_one(
    settings: &CounterSettings,
    reads: Reads,
    mut rng: Rng,
    conditions: &Conditions,
) -> Load<Counter> {
    let most = i64::from(settings.amount);
    let least = if settings.subtract { -most } else { 0 };
    let calls = from_fn(move |_| {
        let op = match reads.draw(&mut rng) {
            true => CounterOp::Read,
            false => CounterOp::Add(rng.random_range(least..=most)),
        };
        Some(CounterCall { key: None, op })
    });
    let read = CounterCall {
        key: None,
        op: CounterOp::Read,
    };
    let sizes = spread::Sizes {
        added: |call: &CounterCall| match call.op {
            CounterOp::Add(amount) => amount,
            CounterOp::Read => 0,
        },
        shown: |ret: &CounterReturn| match ret {
            CounterReturn::Value(value) => Some(*value),
            CounterReturn::Done => None,
        },
        shrinks: settings.subtract,
    };
    spread::load(calls.boxed(), read, sizes, conditions.settle)
}

//! The timestamp workload: clients insert rows into tables. The value of each new row is the largest value in the table plus one,
//! and the system adds a timestamp to the row. Rows with larger values must have later timestamps. The workload follows
//! `monotonic` of Jepsen's CockroachDB tests.

use checkers::{TimestampOrder, convergence::Holds};
use generator::{GeneratorExt as _, from_fn};
use history::{
    History,
    foreign::Imported,
    ops::{Monotonic, MonotonicCall, MonotonicOp, MonotonicReturn},
};
use rand::RngExt as _;
use serde::{Deserialize, Serialize};

use crate::{
    Checks, Conditions, Error, Load, Settings, Shape, Workload,
    keys::Keys,
    last,
    reading::{self, Assumed, Note, Reading, Text},
    workload::zero,
};

/// Rows with timestamps that the system assigns.
#[derive(Debug)]
pub struct Timestamps;

/// The number and size of the tables.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TimestampSettings {
    /// The number of tables in use at a time.
    pub(crate) keys: u32,
    /// The largest number of rows in a table before another table replaces it.
    pub(crate) rows: u32,
}

impl Default for TimestampSettings {
    fn default() -> Self {
        Self { keys: 2, rows: 200 }
    }
}

impl Settings for TimestampSettings {
    const KEYS: &'static [(&'static str, &'static str)] = &[
        ("keys", "tables in use at a time"),
        (
            "rows",
            "the maximum number of rows in a table before a new table replaces it",
        ),
    ];

    fn wrong(&self) -> Option<(&'static str, String)> {
        zero(&[("keys", self.keys), ("rows", self.rows)])
    }
}

impl Workload for Timestamps {
    type Op = Monotonic;
    type Settings = TimestampSettings;

    const NAME: &'static str = "monotonic";
    const ABOUT: &'static str =
        "rows inserted one after the other get increasing timestamps from the system";
    const ASKS: &'static str =
        "Do the system's timestamps reflect the order in which things happened?";
    const HARM: &'static str = "A log sorted by time shows the effect before its cause.";
    const FUNCTIONS: &'static [&'static str] = &["add", "read"];
    const ANY_CLIENT: bool = true;
    const SMALLER: &'static [&'static str] = &["keys", "rows"];
    const HOLDS: Option<Holds<Monotonic>> = Some(|call, ret| match ret {
        MonotonicReturn::Rows(rows) => {
            let mut values: Vec<i64> = rows.iter().map(|row| row.value).collect();
            values.sort_unstable();
            Some(vec![(call.key.clone(), values)])
        }
        MonotonicReturn::Inserted(_) => None,
    });

    fn expects() -> Vec<&'static str> {
        vec!["timestamp-order"]
    }

    fn is_read(call: &MonotonicCall) -> bool {
        call.op == MonotonicOp::Read
    }

    fn changes(call: &MonotonicCall) -> bool {
        !Self::is_read(call)
    }

    fn checkers(_: &History<Monotonic>, _: &Assumed, _: &str) -> Checks<Monotonic> {
        Ok(vec![Box::new(TimestampOrder)])
    }

    fn fits(shape: &Shape) -> bool {
        shape.reads_lists_of_maps()
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Monotonic>, Vec<Note>), Error> {
        reading::timestamps(text, how)
    }

    fn load(settings: &TimestampSettings, conditions: &Conditions) -> Option<Load<Monotonic>> {
        let seed = conditions.seed.derive("monotonic");
        let mut keys = Keys::new(seed, settings.keys, settings.rows);
        let begun = keys.begun();
        let mut rng = seed.rng();
        let calls = from_fn(move |_| {
            // Each read returns the whole table, so a few reads are enough.
            let (key, op) = match rng.random_ratio(1, 5) {
                true => (keys.read(), MonotonicOp::Read),
                false => (keys.write().0, MonotonicOp::Add),
            };
            let key = Some(key);
            Some(MonotonicCall { key, op })
        });
        Some(Load {
            calls: calls.boxed(),
            last: last::each_once::<Monotonic>(conditions.settle, move || {
                let op = MonotonicOp::Read;
                let read = |key| MonotonicCall { key: Some(key), op };
                begun.all().map(read).collect()
            }),
            watch: None,
        })
    }
}

//! The set workload: clients add unique elements to a set, and read the whole set. It is modelled on `set-full` in Kyle Kingsbury's
//! Jepsen.

use checkers::{
    SetFull,
    convergence::Holds,
    online,
    sieve::{self, WindowedChecker},
};
use generator::{GeneratorExt as _, Seed, from_fn};
use history::{
    History,
    foreign::Imported,
    ops::{Set, SetCall, SetOp, SetReturn},
};
use rand::RngExt as _;
use serde::{Deserialize, Serialize};

use crate::{
    Checks, Conditions, Error, Load, Reads, Settings, Shape, Workload,
    keys::Keys,
    last,
    reading::{self, Assumed, Note, Reading, Text},
    spread,
    workload::zero,
};

/// Sets that only grow.
#[derive(Debug)]
pub struct Sets;

/// The number and size of the sets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SetSettings {
    /// The number of sets in use at a time.
    pub(crate) keys: u32,
    /// The number of elements after which a set is replaced by a new set.
    pub(crate) elements: u32,
}

impl Default for SetSettings {
    fn default() -> Self {
        Self {
            keys: 4,
            elements: 200,
        }
    }
}

impl Settings for SetSettings {
    const KEYS: &'static [(&'static str, &'static str)] = &[
        ("keys", "sets in use at a time"),
        (
            "elements",
            "the maximum number of elements in a set before a new set replaces it",
        ),
    ];

    fn wrong(&self) -> Option<(&'static str, String)> {
        zero(&[("keys", self.keys), ("elements", self.elements)])
    }
}

impl Workload for Sets {
    type Op = Set;
    type Settings = SetSettings;

    const NAME: &'static str = "set-full";
    const ALSO: &'static [&'static str] = &["set", "g-set"];
    const ABOUT: &'static str = "elements added to a set stay in it";
    const ASKS: &'static str = "Is every confirmed addition still there?";
    const HARM: &'static str = "Rows, tags or orders that were confirmed are gone.";
    const FUNCTIONS: &'static [&'static str] = &["add", "read"];
    const ANY_CLIENT: bool = true;
    const SMALLER: &'static [&'static str] = &["keys", "elements"];
    const ONLY_AT_THE_END: &'static [&'static str] = &["eventual", "last-read"];
    const HOLDS: Option<Holds<Set>> = Some(|call, ret| match ret {
        SetReturn::Elements(all) => {
            let mut all = all.clone();
            all.sort_unstable();
            Some(vec![(call.key.clone(), all)])
        }
        SetReturn::Done => None,
    });

    fn expects() -> Vec<&'static str> {
        vec!["eventual", "linearizable", "last-read"]
    }

    fn is_read(call: &SetCall) -> bool {
        call.op == SetOp::Read
    }

    fn changes(call: &SetCall) -> bool {
        !Self::is_read(call)
    }

    fn needs_final_reads(expect: &str) -> &'static [&'static str] {
        match Self::ONLY_AT_THE_END.contains(&expect) {
            true => &["lost-element"],
            false => &[],
        }
    }

    fn checkers(_: &History<Set>, _: &Assumed, expect: &str) -> Checks<Set> {
        Ok(vec![Box::new(match expect {
            "linearizable" => SetFull::linearizable(),
            "last-read" => SetFull::last_read(),
            _ => SetFull::eventual(),
        })])
    }

    fn sieve(expect: &str) -> Option<WindowedChecker<Set>> {
        (expect != "last-read").then(|| sieve::sets(expect == "linearizable"))
    }

    fn fits(shape: &Shape) -> bool {
        (shape.reads_lists() || shape.reads_nothing())
            && (shape.has("add") || !shape.reads_name_keys())
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Set>, Vec<Note>), Error> {
        reading::sets(text, how)
    }

    fn load_with(
        settings: &SetSettings,
        conditions: &Conditions,
        reads: Reads,
    ) -> Option<Load<Set>> {
        let seed = conditions.seed.derive("set");
        if !conditions.lacks.has("keys") {
            return Some(only_one(seed, reads, conditions));
        }
        let mut keys = Keys::new(seed, settings.keys, settings.elements);
        let begun = keys.begun();
        let mut rng = seed.rng();
        let calls = from_fn(move |_| {
            let (key, op) = match reads.draw(&mut rng) {
                true => (keys.read(), SetOp::Read),
                false => {
                    let (key, element) = keys.write();
                    (key, SetOp::Add(element))
                }
            };
            let key = Some(key);
            Some(SetCall { key, op })
        });
        Some(Load {
            calls: calls.boxed(),
            last: last::each_once::<Set>(conditions.settle, move || {
                let op = SetOp::Read;
                let read = |key| SetCall { key: Some(key), op };
                begun.all().map(read).collect()
            }),
            watch: Some(Box::new(online::Sets::default())),
        })
    }
}

/// A read of the whole set, for a system that has only one set.
const WHOLE: SetCall = SetCall {
    key: None,
    op: SetOp::Read,
};

/// The functions that count how many elements a call adds, and how many a read returns.
const SIZES: spread::Sizes<Set> = spread::Sizes {
    added: |call| i64::from(call.op != SetOp::Read),
    shown: |ret| match ret {
        SetReturn::Elements(all) => Some(all.len() as i64),
        SetReturn::Done => None,
    },
    shrinks: false,
};

/// The size of a single set beyond which it is read less often. The reads then return about as many elements in each second of the
/// run, so that the journal does not grow with the square of its duration.
const OFTEN_READ: i64 = 1024;

/// Returns the calls for a system that has a single set. Every node may hold its own copy of the set.
pub(crate) fn only_one(seed: Seed, reads: Reads, conditions: &Conditions) -> Load<Set> {
    let mut rng = seed.rng();
    let mut elements = 0;
    let calls = from_fn(move |_| {
        let op = match reads.draw(&mut rng)
            && (elements <= OFTEN_READ || rng.random_range(0..elements) < OFTEN_READ)
        {
            true => SetOp::Read,
            false => {
                elements += 1;
                SetOp::Add(elements)
            }
        };
        Some(SetCall { key: None, op })
    });
    Load {
        watch: Some(Box::new(online::Sets::default())),
        ..spread::load(calls.boxed(), WHOLE, SIZES, conditions.settle)
    }
}

#[cfg(test)]
mod tests {
    use generator::simulate;
    use history::{Moment, Outcome};

    use super::*;
    use crate::{Broadcasts, Lacks};

    /// Returns how many elements the reads of this many broadcast calls return.
    fn returned(calls: u32) -> usize {
        let conditions = Conditions {
            seed: Seed(1),
            clients: 3,
            lacks: Lacks::default(),
            settle: std::time::Duration::ZERO,
        };
        let load = Broadcasts::load(&(), &conditions).unwrap();
        let events = simulate(3, load.calls.limit(calls as _), |_: &SetCall| {
            (1, Outcome::Ok(SetReturn::Done))
        });
        let (mut size, mut returned) = (0, 0);
        for event in events {
            match event.moment {
                Moment::Invoke(WHOLE) => returned += size,
                Moment::Invoke(_) => size += 1,
                Moment::Complete(_) => {}
            }
        }
        returned
    }

    #[test]
    fn ten_times_the_broadcasts_return_about_ten_times_the_elements() {
        let ratio = returned(200_000) as f64 / returned(20_000) as f64;
        assert!((9.0..12.0).contains(&ratio), "{ratio}");
    }
}

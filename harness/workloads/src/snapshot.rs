//! The snapshot workload: each register is written only once, and each read covers several registers. The workload finds two
//! anomalies. In a *long fork*, two reads disagree about the order of two writes. In a *causal reverse*, a read sees one write but
//! misses another that had completed before that write began. The workload is modelled on Jepsen's `long-fork`, `causal-reverse`
//! and `sequential`.

use std::collections::VecDeque;
use std::sync::Arc;
use parking_lot::Mutex;

use checkers::{
    CausalReverse, LongFork, Sequential,
    convergence::Holds,
    durability::{Durability, Effect},
};
use generator::{GeneratorExt as _, from_fn};
use history::{
    History, Key,
    foreign::Imported,
    ops::{Snapshot, SnapshotCall, SnapshotReturn},
};
use rand::{RngExt as _, seq::SliceRandom as _};

use crate::{
    Checks, Conditions, Error, Load, Shape, Workload, last,
    reading::{self, Assumed, Note, Reading, Text},
};

/// The number of registers that one call reads.
const TOGETHER: usize = 4;
/// How many of the most recent registers a read chooses from.
const RECENT: usize = 8;

/// Registers that are written once and read several at a time.
#[derive(Debug)]
pub struct Snapshots;

impl Workload for Snapshots {
    type Op = Snapshot;
    type Settings = ();

    const NAME: &'static str = "snapshot";
    const ALSO: &'static [&'static str] = &["long-fork", "causal-reverse", "sequential"];
    const ABOUT: &'static str =
        "registers written once and read several at a time: long fork, causal reverse, sessions";
    const ASKS: &'static str = "Do two readers agree on which of two changes came first?";
    const HARM: &'static str =
        "One user sees the answer without the question, another the question without the answer.";
    const FUNCTIONS: &'static [&'static str] = &["write", "read"];
    const ANY_CLIENT: bool = true;
    const HOLDS: Option<Holds<Snapshot>> = Some(|call, ret| match (call, ret) {
        (SnapshotCall::Read(keys), SnapshotReturn::Values(values)) => {
            let pairs = keys.iter().zip(values);
            Some(
                pairs
                    .map(|(key, value)| (Some(key.clone()), Vec::from_iter(*value)))
                    .collect(),
            )
        }
        _ => None,
    });

    fn expects() -> Vec<&'static str> {
        vec!["snapshot-isolation", "strict-serializable", "sequential"]
    }

    fn durability(_: &str) -> Option<Durability<Snapshot>> {
        Some(Durability::of(|call, answer, tell| match (call, answer) {
            (SnapshotCall::Write { key, value }, _) => {
                tell((key.clone(), None), Effect::Adds(*value))
            }
            (SnapshotCall::Read(keys), Some(SnapshotReturn::Values(values))) => {
                for (key, value) in keys.iter().zip(values) {
                    tell((key.clone(), None), Effect::Shows(value.as_slice()));
                }
            }
            _ => {}
        }))
    }

    fn is_read(call: &SnapshotCall) -> bool {
        matches!(call, SnapshotCall::Read(_))
    }

    fn changes(call: &SnapshotCall) -> bool {
        !Self::is_read(call)
    }

    fn checkers(_: &History<Snapshot>, _: &Assumed, expect: &str) -> Checks<Snapshot> {
        Ok(match expect {
            "sequential" => vec![Box::new(Sequential)],
            "strict-serializable" => vec![Box::new(LongFork), Box::new(CausalReverse)],
            _ => vec![Box::new(LongFork)],
        })
    }

    fn fits(shape: &Shape) -> bool {
        (shape.reads_name_keys() || shape.reads_sets()) && !shape.reads_lists_of_maps()
    }

    /// Returns strict serializability as the default level for histories of Jepsen's `causal-reverse`. In those histories, a read
    /// returns the set of values that are present.
    fn usual(shape: &Shape) -> Option<&'static str> {
        shape.reads_sets().then_some("strict-serializable")
    }

    /// Looks beyond the first ops, because the first read may come late.
    fn usual_in(path: &std::path::Path) -> Result<Option<&'static str>, Error> {
        Ok(Self::usual(&Shape::of(path)?))
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Snapshot>, Vec<Note>), Error> {
        reading::snapshots(text, how)
    }

    /// Returns a random mix of writes and reads. Each write goes to a new register. Each read covers several of the latest
    /// registers, and can include the register that will be written next.
    fn load((): &(), conditions: &Conditions) -> Option<Load<Snapshot>> {
        let mut rng = conditions.seed.derive("snapshot").rng();
        let recent = Arc::new(Mutex::new(VecDeque::from([Key::Int(0)])));
        let lately = Arc::clone(&recent);
        let mut next = 0;
        let calls = from_fn(move |_| {
            let mut recent = recent.lock();
            if rng.random() {
                let mut keys: Vec<Key> = recent.iter().cloned().collect();
                keys.shuffle(&mut rng);
                keys.truncate(TOGETHER);
                return Some(SnapshotCall::Read(keys));
            }
            let (key, value) = (Key::Int(next), next);
            next += 1;
            recent.push_back(Key::Int(next));
            if recent.len() > RECENT {
                recent.pop_front();
            }
            Some(SnapshotCall::Write { key, value })
        });
        Some(Load {
            calls: calls.boxed(),
            last: last::each_once::<Snapshot>(conditions.settle, move || {
                let recent = lately.lock();
                let newest = match recent.back() {
                    Some(Key::Int(newest)) => *newest,
                    _ => 0,
                };
                let all: Vec<Key> = (0..=newest).map(Key::Int).collect();
                all.rchunks(RECENT)
                    .map(|keys| SnapshotCall::Read(keys.to_vec()))
                    .collect()
            }),
            watch: None,
        })
    }
}

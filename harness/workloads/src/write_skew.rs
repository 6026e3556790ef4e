//! The workload for write skew: two clients check the same group of rows. Each client inserts a row if it finds the group empty.
//! The workload is modelled on Jepsen's `adya`, and looks for the anomaly G2 (Adya 1999).

use checkers::{GuardedInserts, SkewAllowed};
use generator::{GeneratorExt as _, from_fn};
use history::{
    History, Key,
    ops::{Guarded, GuardedCall},
};

use crate::{Checks, Conditions, Load, Workload, last, reading::Assumed};

/// The workload in which a client may insert a row only into an empty group.
#[derive(Debug)]
pub struct WriteSkew;

impl Workload for WriteSkew {
    type Op = Guarded;
    type Settings = ();

    const NAME: &'static str = "write-skew";
    const ALSO: &'static [&'static str] = &["adya", "g2"];
    const ABOUT: &'static str = "when inserts require an empty group, at most one insert per group succeeds";
    const ASKS: &'static str = "If two clients check a rule at the same moment, can both break it together?";
    const HARM: &'static str = "A room is booked twice, or the last doctor on call goes home.";
    const FUNCTIONS: &'static [&'static str] = &["insert"];
    const ANY_CLIENT: bool = true;
    const READS_BACK: bool = false;

    fn expects() -> Vec<&'static str> {
        vec!["serializable", "snapshot-isolation", "read-committed"]
    }

    fn is_read(_: &GuardedCall) -> bool {
        true
    }

    fn checkers(_: &History<Guarded>, _: &Assumed, expect: &str) -> Checks<Guarded> {
        Ok(vec![match expect {
            "serializable" => Box::new(GuardedInserts),
            _ => Box::new(SkewAllowed),
        }])
    }

    /// Generates two inserts for each group, one right after the other, so that two clients execute them at the same time.
    fn load((): &(), conditions: &Conditions) -> Option<Load<Guarded>> {
        let insert = |row: i64| GuardedCall {
            key: Key::Int(row / 2),
            row,
        };
        let mut next = 0;
        let calls = from_fn(move |_| {
            next += 1;
            Some(insert(next - 1))
        });
        // At the end, use two new groups per client, and insert a single row into each group. Nobody waits for such an
        // insert, since it is refused for good if an earlier attempt took effect.
        let clients = conditions.clients as i64;
        Some(Load {
            calls: calls.boxed(),
            last: last::each_once::<Guarded>(std::time::Duration::ZERO, move || (1..=2 * clients).map(|n| insert(-2 * n)).collect()),
            watch: None,
        })
    }
}

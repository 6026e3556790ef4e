//! Generates small random histories of transactions on two keys. The tests use them to compare the checker `isolation` with
//! slower searches.

use history::{
    Event, History, Index, Key, Moment, Nanos, Nodes, Outcome, Process, Reason, Seen, Txn, TxnCall,
    TxnOp, TxnReturn, TxnStep,
};
use rand::{RngExt, seq::IndexedRandom};
use rand_pcg::Pcg64Mcg;

/// The elements that a read returned. A register has at most one.
pub(super) type Saw = Vec<i64>;

/// The outcome of a transaction.
enum End {
    Ok,
    Fail,
    Info,
}

/// The transactions of several processes over time. Transactions of different processes may overlap.
struct Timeline {
    lists: bool,
    /// For each worker, the earliest start of its next transaction, and the number of its process.
    workers: Vec<(u32, u32)>,
    events: Vec<(u32, Event<Txn>)>,
}

impl Timeline {
    fn new(rng: &mut Pcg64Mcg, lists: bool) -> Self {
        Self {
            lists,
            workers: (0..rng.random_range(1..=4)).map(|name| (0, name)).collect(),
            events: Vec::new(),
        }
    }

    /// Adds a transaction. `at` is its position in the order in which the transactions took effect, and `seen` has the results
    /// of its reads.
    fn add(
        &mut self,
        rng: &mut Pcg64Mcg,
        at: u32,
        steps: Vec<(usize, TxnOp)>,
        seen: &[Saw],
        end: End,
    ) {
        let worker = rng.random_range(0..self.workers.len());
        let (free, name) = &mut self.workers[worker];
        let point = at * 100;
        let start = rng.random_range((*free).min(point - 1)..point);
        let start = start.max(*free).max(point.saturating_sub(250));
        let ended = point.max(start) + rng.random_range(1..250);
        *free = ended + 1;
        let process = Process(*name);
        let event = |moment| Event {
            index: Index(0),
            time: Nanos(0),
            process,
            node: None,
            moment,
        };
        let outcome = match end {
            End::Info => {
                *name += 100;
                Outcome::Info(Reason::new("timeout"))
            }
            End::Fail => Outcome::Fail(Reason::new("aborted")),
            End::Ok => Outcome::Ok(TxnReturn::new(seen.iter().map(|saw| {
                match (self.lists, saw.last()) {
                    (true, _) => Seen::List(saw),
                    (false, Some(v)) => Seen::Value(*v),
                    (false, None) => Seen::Nothing,
                }
            }))),
        };
        let steps = steps.into_iter().map(|(key, op)| TxnStep {
            key: Key::Int(key as i64),
            op,
        });
        let call = TxnCall(steps.collect::<Vec<_>>().into());
        self.events.push((2 * start, event(Moment::Invoke(call))));
        let completed = event(Moment::Complete(outcome));
        self.events.push((2 * ended + 1, completed));
    }

    fn history(mut self) -> History<Txn> {
        self.events.sort_by_key(|(time, _)| *time);
        let events = self.events.into_iter().enumerate();
        let events = events.map(|(i, (time, event))| Event {
            index: Index(i as u32),
            time: Nanos(u64::from(time)),
            ..event
        });
        History::new(Nodes::default(), events).expect("well formed")
    }
}

/// Returns a random history.
pub(super) fn random(rng: &mut Pcg64Mcg, lists: bool) -> History<Txn> {
    match rng.random_bool(0.5) {
        true => weak(rng, lists),
        false => steady(rng, lists),
    }
}

/// Returns a random history of up to five transactions. The store runs them one after the other, but its reads sometimes return
/// wrong versions.
fn steady(rng: &mut Pcg64Mcg, lists: bool) -> History<Txn> {
    let n = rng.random_range(1..=5);
    let mut time = Timeline::new(rng, lists);
    let mut store: [Vec<Saw>; 2] = [vec![vec![]], vec![vec![]]];
    let mut value = 0;
    let doubt = [0.0, 0.1, 0.3][rng.random_range(0..3usize)];
    for at in 1..=n {
        let (mut steps, mut seen) = (Vec::new(), Vec::new());
        for _ in 0..rng.random_range(1..=3) {
            let key = rng.random_range(0..2usize);
            if rng.random_bool(0.5) {
                let versions = &store[key];
                // Sometimes return an old version, or add a wrong element to the result.
                let mut saw = match rng.random_bool(doubt) {
                    true => versions.choose(rng).cloned().unwrap_or_default(),
                    false => versions[versions.len() - 1].clone(),
                };
                if rng.random_bool(doubt / 4.0) {
                    saw.push(value + rng.random_range(0..3));
                }
                seen.push(saw);
                steps.push((key, TxnOp::Read));
                continue;
            }
            value += 1;
            let mut next = match lists {
                true => store[key].last().cloned().unwrap_or_default(),
                false => Vec::new(),
            };
            next.push(value);
            store[key].push(next);
            steps.push((key, writes(lists, value)));
        }
        let end = match rng.random_range(0..10) {
            0 => End::Info,
            1 if rng.random_bool(doubt) => End::Fail,
            _ => End::Ok,
        };
        time.add(rng, at, steps, &seen, end);
    }
    time.history()
}

/// Returns a random history of up to five transactions, from a store with weak guarantees. Each transaction reads from a
/// snapshot taken after one of the latest commits. In some histories, individual reads use a different snapshot. A transaction
/// usually sees its own earlier writes, too.
fn weak(rng: &mut Pcg64Mcg, lists: bool) -> History<Txn> {
    let n = rng.random_range(2..=5);
    let mut time = Timeline::new(rng, lists);
    let mut states: Vec<[Saw; 2]> = vec![Default::default()];
    let mut value = 0;
    let loose = [0.0, 0.0, 0.3][rng.random_range(0..3usize)];
    let blind = [0.0, 0.0, 0.1][rng.random_range(0..3usize)];
    for at in 1..=n {
        let snapshot = states.len() - 1 - rng.random_range(0..states.len().min(3));
        let mut own: [Saw; 2] = Default::default();
        let (mut steps, mut seen) = (Vec::new(), Vec::new());
        for _ in 0..rng.random_range(1..=4) {
            let key = rng.random_range(0..2usize);
            if rng.random_bool(0.5) {
                let from = match rng.random_bool(loose) {
                    true => rng.random_range(0..states.len()),
                    false => snapshot,
                };
                let mut saw = states[from][key].clone();
                if !rng.random_bool(blind) {
                    write(&mut saw, &own[key], lists);
                }
                seen.push(saw);
                steps.push((key, TxnOp::Read));
            } else {
                value += 1;
                own[key].push(value);
                steps.push((key, writes(lists, value)));
            }
        }
        let (end, committed) = match rng.random_range(0..16) {
            0 => (End::Info, true),
            1 => (End::Info, false),
            2 => (End::Fail, false),
            _ => (End::Ok, true),
        };
        if committed {
            let mut next = states[states.len() - 1].clone();
            for (list, own) in next.iter_mut().zip(&own) {
                write(list, own, lists);
            }
            states.push(next);
        }
        time.add(rng, at, steps, &seen, end);
    }
    time.history()
}

fn writes(lists: bool, value: i64) -> TxnOp {
    match lists {
        true => TxnOp::Append(value),
        false => TxnOp::Write(value),
    }
}

/// Applies the writes of a transaction to a list or a register. A register is stored as a list with one element.
fn write(list: &mut Saw, values: &[i64], lists: bool) {
    match values.last() {
        Some(last) if !lists => *list = vec![*last],
        _ => list.extend(values),
    }
}

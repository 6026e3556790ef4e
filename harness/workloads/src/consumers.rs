//! The workload of consumers as applications have them. Each holds several messages, and acknowledges them in any order, some late and
//! some never. It gives some back, and now and then it reconnects.
//!
//! Systems may drop a message after a number of deliveries. So a message that has come three times is acknowledged at once.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::Arc;
use parking_lot::Mutex;
use parking_lot::MutexGuard;
use std::time::Duration;

use checkers::Redelivery;
use generator::{Context, Generator, Next, Rng, Worker, Workers};
use history::{
    Codec as _, Event, History, Key, Moment, Nanos, Outcome, Span,
    foreign::Imported,
    ops::{Deliveries, DeliveryCall},
};
use rand::RngExt as _;

use crate::{
    Checks, Conditions, Error, Load, Workload,
    queue::QueueSettings,
    reading::{self, Assumed, Note, Reading, Text},
};

/// Consumers that acknowledge messages.
#[derive(Debug)]
#[non_exhaustive]
pub struct Consumers;

/// The number of deliveries after which a message is acknowledged at once.
const DELIVERIES: u32 = 3;
/// The largest number of messages in a fetch.
const BATCH: u32 = 5;
/// The time after which a late acknowledgement comes. The targets make servers deliver again sooner.
const LATE: Duration = Duration::from_millis(2500);
/// The pause after a final call that brought no message.
const PAUSE: Duration = Duration::from_millis(200);
/// How long the final calls go on without a delivery.
const WAIT: Duration = Redelivery::PATIENCE.saturating_add(Duration::from_secs(4));
/// How often a final call is tried that a client owes.
const TRIES: u32 = 12;

fn after(time: Nanos, pause: Duration) -> Nanos {
    Nanos(time.0 + pause.as_nanos() as u64)
}

/// Returns whether a message is to be acknowledged at once. One that comes after its acknowledgement need not come again.
fn is_worn(owed: &BTreeMap<i64, u32>, message: i64) -> bool {
    owed.get(&message).is_none_or(|it| *it >= DELIVERIES)
}

/// What the clients know. The final calls continue from it.
struct Known {
    rng: Rng,
    queues: i64,
    /// The number of calls so far, after which messages are named.
    count: i64,
    /// The messages that must still come, with the number of their deliveries.
    owed: BTreeMap<i64, u32>,
    /// The messages that may have been published, and have not come yet.
    unsure: BTreeSet<i64>,
    open: BTreeMap<Worker, DeliveryCall>,
    /// The messages that each client will acknowledge, each with the time from which on.
    held: BTreeMap<Worker, Vec<(Key, i64, Nanos)>>,
}

impl Known {
    fn call(&mut self, worker: Worker, now: Nanos) -> DeliveryCall {
        self.count += 1;
        let (held, rng) = (self.held.entry(worker).or_default(), &mut self.rng);
        let due = Vec::from_iter((0..held.len()).filter(|at| held[*at].2 <= now));
        let due = (!due.is_empty()).then(|| due[rng.random_range(0..due.len())]);
        let queue = Key::Int(rng.random_range(0..self.queues));
        let (at, gives_back) = match (
            held.iter().position(|it| is_worn(&self.owed, it.1)),
            due,
            rng.random_range(0..100),
        ) {
            (Some(worn), ..) => (worn, false),
            (_, _, 0..28) => return DeliveryCall::Publish(queue, self.count),
            (_, _, 28) => return DeliveryCall::Reconnect,
            (_, Some(due), kind @ 29..88) => (due, kind < 33),
            _ => return DeliveryCall::Fetch(queue, rng.random_range(1..=BATCH)),
        };
        let (queue, message, _) = held.swap_remove(at);
        if gives_back {
            DeliveryCall::Nack(queue, message)
        } else {
            DeliveryCall::Ack(queue, message)
        }
    }

    /// Takes note of an event. With `at_the_end`, clients acknowledge everything at once. Returns the call if the event ends one.
    fn update(
        &mut self,
        worker: Worker,
        event: &Event<Deliveries>,
        at_the_end: bool,
    ) -> Option<DeliveryCall> {
        let outcome = match &event.moment {
            Moment::Invoke(call) => {
                if let DeliveryCall::Publish(_, message) = call {
                    self.unsure.insert(*message);
                }
                return self.open.insert(worker, call.clone()).and(None);
            }
            Moment::Complete(outcome) => outcome,
        };
        let (call, held) = (
            self.open.remove(&worker)?,
            self.held.entry(worker).or_default(),
        );
        match (&call, outcome) {
            (DeliveryCall::Publish(_, message), Outcome::Ok(_)) => {
                self.owed.extend(self.unsure.take(message).zip(Some(0)))
            }
            (DeliveryCall::Publish(_, message), Outcome::Fail(_)) => {
                _ = self.unsure.remove(message)
            }
            (DeliveryCall::Ack(_, message), Outcome::Ok(_) | Outcome::Info(_)) => {
                _ = self.owed.remove(message)
            }
            (DeliveryCall::Fetch(queue, _), Outcome::Ok(given)) => {
                for &message in given {
                    self.owed.extend(self.unsure.take(&message).zip(Some(0)));
                    self.owed.entry(message).and_modify(|it| *it += 1);
                    let due = match self.rng.random_range(0..100) {
                        _ if at_the_end || is_worn(&self.owed, message) => Some(event.time),
                        0..5 => None,
                        5..12 => Some(after(event.time, LATE)),
                        _ => Some(event.time),
                    };
                    held.retain(|(_, other, _)| *other != message);
                    held.extend(due.map(|due| (queue.clone(), message, due)));
                }
            }
            _ => {}
        }
        if call == DeliveryCall::Reconnect || matches!(outcome, Outcome::Info(_)) {
            held.clear();
        }
        Some(call)
    }
}

fn lock(known: &Mutex<Known>) -> MutexGuard<'_, Known> {
    known.lock()
}

/// The calls of the run, which the clients make in turn.
struct Working(Arc<Mutex<Known>>, Worker);

impl Generator<Deliveries> for Working {
    fn next(&mut self, cx: &Context) -> Next<DeliveryCall> {
        let Some(worker) = cx.free.next_from(self.1 + 1) else {
            return Next::Pending;
        };
        self.1 = worker;
        Next::Call(lock(&self.0).call(worker, cx.now), Workers::one(worker))
    }

    fn update(&mut self, cx: &Context, event: &Event<Deliveries>) {
        lock(&self.0).update(cx.worker(event.process), event, false);
    }
}

/// The final calls. Each client reconnects and fetches from each queue. Then they go on until no message is owed, or none comes.
struct Draining {
    known: Arc<Mutex<Known>>,
    clients: BTreeMap<Worker, Turn>,
    /// The time of the last delivery, of the last fetch whose answer may be lost, or of the last call that a client owed.
    progress: Nanos,
}

/// How far a client is with its final calls.
#[derive(Default)]
struct Turn {
    /// The number of reconnections and fetches that are over.
    done: i64,
    failures: u32,
    not_before: Nanos,
}

impl Generator<Deliveries> for Draining {
    fn next(&mut self, cx: &Context) -> Next<DeliveryCall> {
        let mut known = lock(&self.known);
        let (queues, waits) = (
            known.queues,
            !known.owed.is_empty() && cx.now < after(self.progress, WAIT),
        );
        let mut soonest = None;
        for worker in cx.free.iter() {
            let (turn, only) = (
                self.clients.entry(worker).or_default(),
                Workers::one(worker),
            );
            let held = known.held.entry(worker).or_default().pop();
            let call = match held {
                Some((queue, message, _)) => DeliveryCall::Ack(queue, message),
                None if turn.done > queues && !waits => continue,
                None if cx.now < turn.not_before => {
                    soonest = Some(turn.not_before.min(soonest.unwrap_or(turn.not_before)));
                    continue;
                }
                None if turn.done == 0 => DeliveryCall::Reconnect,
                None => {
                    DeliveryCall::Fetch(Key::Int((turn.done + worker as i64) % queues), 4 * BATCH)
                }
            };
            return Next::Call(call, only);
        }
        match soonest {
            Some(time) => Next::NotBefore(time),
            None if cx.idle() => Next::Done,
            None => Next::Pending,
        }
    }

    fn update(&mut self, cx: &Context, event: &Event<Deliveries>) {
        let (worker, mut known) = (cx.worker(event.process), lock(&self.known));
        let (Some(call), Moment::Complete(outcome)) =
            (known.update(worker, event, true), &event.moment)
        else {
            return;
        };
        let turn = self.clients.entry(worker).or_default();
        let has_brought = matches!(outcome, Outcome::Ok(given) if !given.is_empty());
        let may_have_taken = Consumers::is_read(&call)
            && !matches!(outcome, Outcome::Ok(_))
            && turn.failures < TRIES;
        if has_brought || may_have_taken || turn.done <= known.queues {
            self.progress = event.time;
        }
        if !matches!(call, DeliveryCall::Ack(..)) {
            turn.failures += u32::from(!matches!(outcome, Outcome::Ok(_)));
            turn.done += i64::from(matches!(outcome, Outcome::Ok(_)) || turn.failures > TRIES);
            turn.not_before = after(event.time, if has_brought { Duration::ZERO } else { PAUSE });
        }
    }

    fn remaining(&self) -> Option<u64> {
        Some(lock(&self.known).owed.len() as u64)
    }
}

impl Workload for Consumers {
    type Op = Deliveries;
    type Settings = QueueSettings;

    const NAME: &'static str = "consumers";
    const ABOUT: &'static str = "a message comes again until a consumer acknowledges it, however late and in whatever order";
    const ASKS: &'static str =
        "If a worker takes a job and never finishes it, does another worker get that job?";
    const HARM: &'static str =
        "A job is never done, because the worker that had it crashed or was slow.";
    const FUNCTIONS: &'static [&'static str] = &["publish", "fetch", "ack", "nack", "reconnect"];
    const SMALLER: &'static [&'static str] = &["keys"];

    fn expects() -> Vec<&'static str> {
        vec!["redelivery", "final-acks-with-prefetch", "final-acks"]
    }

    fn is_read(call: &DeliveryCall) -> bool {
        matches!(call, DeliveryCall::Fetch(..))
    }

    fn changes(call: &DeliveryCall) -> bool {
        matches!(call, DeliveryCall::Publish(..))
    }

    /// A queue may look empty for a long time during a fault.
    fn needs_final_reads(_: &str) -> &'static [&'static str] {
        &["lost-message", "not-redelivered"]
    }

    fn checkers(_: &History<Deliveries>, _: &Assumed, expect: &str) -> Checks<Deliveries> {
        Ok(vec![Box::new(match expect {
            "final-acks" => Redelivery::final_acks(),
            "final-acks-with-prefetch" => Redelivery::final_acks_with_prefetch(),
            _ => Redelivery::default(),
        })])
    }

    fn import(text: Text<'_>, how: &Reading) -> Result<(Imported<Deliveries>, Vec<Note>), Error> {
        reading::others(text, how)
    }

    /// Adds all calls about the same messages, the ends of their consumers' connections, and an empty fetch for each second at the end.
    fn alone(
        whole: &History<Deliveries>,
        part: History<Deliveries>,
        _: &Assumed,
    ) -> (History<Deliveries>, Option<String>) {
        let about = |span: &Span<Deliveries>| match (&span.call, &span.outcome) {
            (
                DeliveryCall::Publish(_, message)
                | DeliveryCall::Ack(_, message)
                | DeliveryCall::Nack(_, message),
                _,
            ) => vec![*message],
            (_, Outcome::Ok(given)) => given.clone(),
            _ => Vec::new(),
        };
        let messages = BTreeSet::from_iter(part.spans().iter().flat_map(about));
        let (mut kept, mut consumers, mut seconds) =
            (part.spans().to_vec(), BTreeSet::new(), BTreeSet::new());
        let queue = part
            .spans()
            .iter()
            .find_map(|span| Deliveries::key(&span.call));
        let is_fetch = |span: &Span<Deliveries>| {
            Self::is_read(&span.call) && Deliveries::key(&span.call) == queue
        };
        let busy = whole
            .spans()
            .iter()
            .rposition(|span| is_fetch(span) && !about(span).is_empty());
        for (at, span) in whole.spans().iter().enumerate() {
            let has_parted =
                span.call == DeliveryCall::Reconnect || !matches!(span.outcome, Outcome::Ok(_));
            let is_quiet = is_fetch(span)
                && !has_parted
                && Some(at) > busy
                && seconds.insert(span.start.0 / 1_000_000_000);
            let is_about = about(span).iter().any(|message| messages.contains(message));
            consumers.extend((is_about && is_fetch(span)).then_some(span.process));
            if is_about || is_quiet || has_parted && consumers.contains(&span.process) {
                let mut span = span.clone();
                if let Outcome::Ok(given) = &mut span.outcome {
                    given.retain(|message| messages.contains(message));
                }
                kept.push(span);
            }
        }
        let note =
            "the other operations about the same messages are included, and some of the last fetches";
        (
            History::of_spans(whole.nodes().clone(), kept),
            Some(note.to_owned()),
        )
    }

    fn waits_at_the_end(_: &Conditions) -> Duration {
        WAIT
    }

    fn load(settings: &QueueSettings, conditions: &Conditions) -> Option<Load<Deliveries>> {
        let known = Arc::new(Mutex::new(Known {
            rng: conditions.seed.derive("consumers").rng(),
            queues: settings.keys.into(),
            count: 0,
            owed: BTreeMap::new(),
            unsure: BTreeSet::new(),
            open: BTreeMap::new(),
            held: BTreeMap::new(),
        }));
        Some(Load {
            calls: Box::new(Working(Arc::clone(&known), 0)),
            last: Box::new(Draining {
                known,
                clients: BTreeMap::new(),
                progress: Nanos(0),
            }),
            watch: None,
        })
    }
}

#[cfg(test)]
mod tests {
    use history::{Index, Process, Reason};

    use super::*;

    #[test]
    fn a_message_is_awaited_from_its_first_delivery_until_its_first_acknowledgement() {
        let (count, owed, unsure, open, held) = Default::default();
        let mut known = Known {
            rng: generator::Seed(1).rng(),
            queues: 1,
            count,
            owed,
            unsure,
            open,
            held,
        };
        for (call, outcome, owed) in [
            (
                DeliveryCall::Publish(Key::Int(0), 7),
                Outcome::Info(Reason::new("timeout")),
                0,
            ),
            (DeliveryCall::Fetch(Key::Int(0), 1), Outcome::Ok(vec![7]), 1),
            (
                DeliveryCall::Ack(Key::Int(0), 7),
                Outcome::Ok(Vec::new()),
                0,
            ),
            (DeliveryCall::Fetch(Key::Int(0), 1), Outcome::Ok(vec![7]), 0),
        ] {
            for moment in [Moment::Invoke(call), Moment::Complete(outcome)] {
                known.update(
                    0,
                    &Event {
                        index: Index(0),
                        time: Nanos(0),
                        process: Process(0),
                        node: None,
                        moment,
                    },
                    false,
                );
            }
            assert_eq!(known.owed.len(), owed);
        }
    }
}

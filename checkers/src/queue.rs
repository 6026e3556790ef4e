//! The checker `total-queue`: every message that was put into a queue comes out, and no other message does.
//!
//! **Violations** are:
//! - A message came out, but no call tried to enqueue it, or every attempt to enqueue it failed.
//! - A message came out before the first attempt to enqueue it began.
//! - An enqueue was acknowledged, and the message never came out, although the queue was later found empty.
//! - With [`Delivery::exactly_once`], a message came out more often than it could have been enqueued. Without that setting, the
//!   extra deliveries are only counted, as *redelivered*.
//!
//! A dequeue of unknown outcome may have removed one message. If a queue has at least as many of these dequeues as missing
//! messages, the checker reports none of the messages as lost. The verdict is then `pass`, with a note of how many messages are
//! missing. A drain takes all messages, so a drain of unknown outcome may have removed any number of them. If messages are missing
//! from a queue with such a drain, the verdict is `unknown`.
//!
//! The checker is **sound** (every violation that it reports is real), unless the queue falsely reports that it is empty. It is
//! **incomplete**, because it does not judge the order of messages. The cost is O(n log n).
//!
//! The checker follows `checker/total-queue` of Jepsen, by Kyle Kingsbury. Jepsen's checker reports every missing message as
//! lost, and does not support a drain of unknown outcome.

use std::collections::BTreeMap;

use history::{
    History, Index, Key, Outcome,
    ops::{Queue, QueueOp, QueueReturn},
};

use crate::{
    Budget, Cause, Checker, Verdict,
    findings::{CERTAIN, Findings, Told, UNLESS_MISREPORTED, evidence},
    words::{Words, answered, capital, on_key},
};

/// A checker that finds lost and invented messages in queues.
#[derive(Debug, Clone, Copy, Default)]
pub struct Delivery {
    once: bool,
}

impl Delivery {
    /// Requires that every message comes out, perhaps more than once.
    pub fn at_least_once() -> Self {
        Self::default()
    }
    /// Requires that every message comes out exactly once.
    pub fn exactly_once() -> Self {
        Self { once: true }
    }
}

/// The calls that enqueued or received one message.
#[derive(Default)]
struct Message {
    attempts: Vec<usize>,
    acked: Vec<(Index, usize)>,
    failed: Option<usize>,
    out: Vec<(Index, usize)>,
}

#[derive(Default)]
struct One {
    messages: BTreeMap<i64, Message>,
    /// The latest call that found the queue empty.
    emptied: Option<usize>,
    /// The number of messages that calls of unknown outcome may have removed; `None` if it may be any number.
    excused: Option<u64>,
}

impl Checker<Queue> for Delivery {
    fn name(&self) -> &str {
        "total-queue"
    }

    fn decides(&self) -> String {
        match self.once {
            true => "every acknowledged message is delivered once, and nothing else is delivered",
            false => "every acknowledged message is delivered, and nothing else is",
        }
        .to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound unless the queue falsely reports that it is empty; incomplete: the order of messages is not checked"
    }

    fn check(&self, history: &History<Queue>, _: Budget) -> Verdict {
        let words = Words(history);
        let mut findings = Findings::new(history, "total-queue");
        let (mut enqueued, mut delivered, mut redelivered) = (0, 0, 0);
        let (mut waiting, mut excused, mut drained) = (0, 0, 0);
        for (key, queue) in split(history) {
            let place = on_key(key);
            let told = |title: &str, explanation: String, confidence| Told {
                title: format!("{title}{place}"),
                explanation,
                key: key.cloned(),
                confidence,
                minimal: true,
            };
            let mut missing = Vec::new();
            for (v, message) in &queue.messages {
                enqueued += message.acked.len() as u64;
                delivered += message.out.len() as u64;
                let got = |at| format!("{} got {v} from the queue.", capital(&words.place(at)));
                if let (Some((_, at)), true) = (message.out.first(), message.attempts.is_empty()) {
                    match message.failed {
                        Some(failed) => findings.add("aborted-read", &[*at, failed], || {
                            let text = format!("{} {}", got(*at), words.call(failed));
                            told("delivery of a failed enqueue", text, UNLESS_MISREPORTED)
                        }),
                        None => findings.add("phantom-value", &[*at], || {
                            let text =
                                format!("{} Nobody ever tried to enqueue it there.", got(*at));
                            told("message from nowhere", text, CERTAIN)
                        }),
                    }
                    continue;
                }
                let first_out = message.out.iter().min();
                if let (Some((end, at)), Some(first)) = (first_out, message.attempts.first())
                    && *end < history.spans()[*first].invoked
                {
                    findings.add("future-read", &[*at, *first], || {
                        let text = format!(
                            "{} It was not sent until later: {} began to enqueue it at {}.",
                            got(*at),
                            words.who(*first),
                            words.span(*first).start
                        );
                        told("message delivered before it was sent", text, CERTAIN)
                    });
                }
                if message.out.len() > message.attempts.len() {
                    redelivered += (message.out.len() - message.attempts.len()) as u64;
                    if self.once {
                        let mut calls = message.attempts.clone();
                        calls.extend(message.out.iter().map(|(_, at)| at));
                        findings.add("duplicate-delivery", &calls, || {
                            let text = format!(
                                "{v} was delivered more often than it was enqueued (enqueue attempts: {}, deliveries: \
                                 {}): first to {}, last to {}.",
                                message.attempts.len(),
                                message.out.len(),
                                words.place(message.out[0].1),
                                words.place(message.out[message.out.len() - 1].1)
                            );
                            told("message delivered more than once", text, CERTAIN)
                        });
                    }
                }
                if message.out.is_empty()
                    && let Some((answer, at)) = message.acked.iter().min()
                {
                    match queue.emptied {
                        Some(empty) if history.spans()[empty].invoked > *answer => {
                            missing.push((*v, *at, empty));
                        }
                        _ => waiting += 1,
                    }
                }
            }
            match queue.excused {
                None => {
                    drained += missing.len() as u64;
                    continue;
                }
                Some(n) if missing.len() as u64 <= n => {
                    excused += missing.len() as u64;
                    continue;
                }
                Some(_) => {}
            }
            for (v, at, empty) in missing {
                findings.add("lost-message", &[at, empty], || {
                    let mut text = format!(
                        "{} {} later process {} found the queue empty{}. Nobody ever got {v}.",
                        words.call(at),
                        words.later(at, empty),
                        words.span(empty).process.0,
                        words.on(empty)
                    );
                    if let Some(n @ 1..) = queue.excused {
                        text.push_str(&format!(" ({n} operations of unknown outcome may have taken a message each, but more \
                         messages than that are missing.)"));
                    }
                    told("lost message", text, CERTAIN)
                });
            }
        }
        findings.or_else(|| {
            if delivered == 0 || waiting + drained > 0 {
                return Verdict::Unknown(Cause {
                    text: format!("{delivered} messages were delivered; {waiting} were not, and the queue was not seen \
                     to be empty afterwards; {drained} more may have been taken by a drain of unknown outcome"),
                    ..Cause::of("queue/not-drained")
                });
            }
            Verdict::Pass(evidence(
                [
                    ("messages acknowledged", enqueued),
                    ("messages delivered", delivered),
                    ("messages redelivered", redelivered),
                ],
                match excused {
                    0 => Vec::new(),
                    n => vec![format!(
                        "{n} acknowledged messages were never delivered, but operations of unknown outcome may have taken them"
                    )],
                },
            ))
        })
    }
}

fn split(history: &History<Queue>) -> BTreeMap<Option<&Key>, One> {
    let mut queues: BTreeMap<Option<&Key>, One> = BTreeMap::new();
    for (at, span) in history.spans().iter().enumerate() {
        let queue = queues.entry(span.call.key.as_ref()).or_insert_with(|| One {
            excused: Some(0),
            ..One::default()
        });
        let mut out = |values: &[i64]| {
            let end = span.completed.expect("an ok call has an end");
            for v in values {
                queue.messages.entry(*v).or_default().out.push((end, at));
            }
        };
        match (span.call.op, &span.outcome) {
            (QueueOp::Enqueue(v), outcome) => {
                let message = queue.messages.entry(v).or_default();
                match outcome {
                    Outcome::Fail(_) => message.failed = Some(at),
                    _ => message.attempts.push(at),
                }
                message.acked.extend(answered(span).map(|end| (end, at)));
            }
            (_, Outcome::Ok(QueueReturn::Message(Some(v)))) => out(&[*v]),
            (_, Outcome::Ok(QueueReturn::Messages(all))) => {
                out(all);
                queue.emptied = Some(at);
            }
            (_, Outcome::Ok(_)) => queue.emptied = Some(at),
            (QueueOp::Dequeue, Outcome::Info(_)) => {
                queue.excused = queue.excused.map(|n| n + 1);
            }
            (QueueOp::Drain, Outcome::Info(_)) => queue.excused = None,
            (QueueOp::Dequeue | QueueOp::Drain, Outcome::Fail(_)) => {}
        }
    }
    queues
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use history::{Nanos, dsl, ops::QueueCall};
    use rand::{RngExt, SeedableRng};
    use rand_pcg::Pcg64Mcg;

    use super::*;
    use crate::{
        Finding,
        oracle::{cases, play},
    };

    fn verdict(checker: Delivery, drawing: &str) -> Verdict {
        let history = dsl::parse::<Queue>(drawing).expect("a drawing");
        checker.check(&history, Budget::default())
    }

    fn code(checker: Delivery, drawing: &str) -> String {
        match verdict(checker, drawing) {
            Verdict::Fail(found) => found[0].code.clone(),
            Verdict::Unknown(cause) => cause.code,
            Verdict::Pass(_) => "pass".to_owned(),
        }
    }

    #[test]
    fn lost_message() {
        let drawing = "
            p0@n1: |-enqueue 1 7-| |-enqueue 1 8-|
            p1@n2:                                   |-drain 1 -> [8]-|";
        let expected = Finding {
            title: "lost message on key 1".to_owned(),
            property: "total-queue".to_owned(),
            explanation: "n1 acknowledged enqueue 1 7 to process 0 at 0:00.000. 0 µs later process 1 found the queue empty on n2. Nobody ever got 7.".to_owned(),
            key: Some(Key::Int(1)),
            witness: vec![Index(0), Index(4)],
            from: Nanos(19),
            until: Nanos(70),
..Finding::new("lost-message")
};
        let verdict = verdict(Delivery::at_least_once(), drawing);
        assert_eq!(verdict, Verdict::Fail(vec![expected]));
    }

    #[test]
    fn a_message_is_not_lost_if_a_call_of_unknown_outcome_may_have_taken_it() {
        for (taker, expected) in [
            ("|-dequeue 1 info-|", "pass"),
            ("|-drain 1 info-|", "queue/not-drained"),
            ("|-dequeue 1 fail-|", "lost-message"),
            ("|-dequeue 1 -> 7-|", "pass"),
        ] {
            let drawing = format!(
                "
                p0: |-enqueue 1 7-| |-enqueue 1 8-| |-enqueue 1 9 info-|
                p1:                                 {taker}
                p2:                                                       |-drain 1 -> [8]-|"
            );
            assert_eq!(
                code(Delivery::exactly_once(), &drawing),
                expected,
                "{taker}"
            );
        }
    }

    #[test]
    fn impossible_deliveries_are_reported() {
        for (out, expected) in [
            ("[7,8]", "phantom-value"),
            ("[7,9]", "aborted-read"),
            ("[7,5]", "future-read"),
            ("[7,7]", "duplicate-delivery"),
        ] {
            let drawing = format!(
                "
                p0: |-enqueue 1 7-| |-enqueue 1 9 fail-|                           |-enqueue 1 5-|
                p1:                                       |-drain 1 -> {out}-|"
            );
            assert_eq!(code(Delivery::exactly_once(), &drawing), expected, "{out}");
        }
        let twice = "
            p0: |-enqueue 1 7-| |-drain 1 -> [7,7]-|";
        assert_eq!(code(Delivery::at_least_once(), twice), "pass");
    }

    #[test]
    fn a_queue_that_was_not_drained_is_unknown() {
        let drawing = "p0: |-enqueue 1 7-| |-enqueue 1 8-| |-dequeue 1 -> 7-|";
        assert_eq!(
            code(Delivery::at_least_once(), drawing),
            "queue/not-drained"
        );
    }

    #[test]
    fn an_honest_queue_never_fails_and_one_that_drops_is_caught() {
        let mut caught = 0;
        for seed in 0..cases(200) {
            for broken in [false, true] {
                let (mut fresh, mut asked, mut queue) = (0, 0, VecDeque::new());
                let history = play::<Queue, _>(
                    &mut Pcg64Mcg::seed_from_u64(seed),
                    (4, 60),
                    |rng, _| {
                        asked += 1;
                        let op = match () {
                            () if asked > 50 => QueueOp::Drain,
                            () if rng.random_bool(0.3) => QueueOp::Dequeue,
                            () => {
                                fresh += 1;
                                QueueOp::Enqueue(fresh)
                            }
                        };
                        QueueCall { key: None, op }
                    },
                    |_, call| match call.op {
                        QueueOp::Enqueue(v) => {
                            if !broken || v % 7 != 0 {
                                queue.push_back(v);
                            }
                            Some(QueueReturn::Done)
                        }
                        QueueOp::Dequeue => Some(QueueReturn::Message(queue.pop_front())),
                        QueueOp::Drain => Some(QueueReturn::Messages(queue.drain(..).collect())),
                    },
                );
                let verdict = Delivery::exactly_once().check(&history, Budget::default());
                assert!(
                    broken || verdict.word() != "fail",
                    "seed {seed}: {verdict:?}"
                );
                caught += u64::from(verdict.word() == "fail");
            }
        }
        assert!(caught > 20, "{caught}");
    }
}

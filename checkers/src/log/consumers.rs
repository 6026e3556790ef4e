//! Judges the order in which each consumer receives the messages of a Kafka-style log. Finds *jumps*: a consumer skips messages,
//! or goes back to earlier ones.

use std::collections::BTreeMap;

use history::{
    History, Key, Outcome, Process,
    ops::{Log, LogCall, LogReturn, LogSeen, LogStep, Record},
};

use super::{notices::Notice, orders::Logs};
use crate::{
    findings::{CERTAIN, Findings, Told},
    words::Words,
};

/// The way in which a consumer chose the logs that it reads.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Mode {
    #[default]
    Unknown,
    Assigned,
    Subscribed,
}

#[derive(Default)]
struct Consumer {
    mode: Mode,
    /// For each log: the last offset that the consumer received, and the call that returned it. If an `Assign` call moved the
    /// consumer to the start of the log and nothing has arrived since, the entry holds no offset and refers to that call.
    position: BTreeMap<u32, (Option<i64>, usize)>,
    /// The offset in the highest progress notice since the consumer chose its logs, and the call that returned the notice.
    progress: Option<(i64, usize)>,
}

/// Reports illegal jumps, and returns how many legal jumps occurred, such as those after a rebalance.
pub(super) fn judge(logs: &Logs<'_>, history: &History<Log>, findings: &mut Findings<'_>) -> u64 {
    let mut consumers: BTreeMap<Process, Consumer> = BTreeMap::new();
    let mut judge = Judge {
        logs,
        words: Words(history),
        findings,
        allowed: 0,
    };
    for (at, span) in history.spans().iter().enumerate() {
        let consumer = consumers.entry(span.process).or_default();
        match (&span.call, &span.outcome) {
            (LogCall::Assign { keys, from_start }, Outcome::Ok(_)) => {
                consumer.assign(logs, keys, *from_start, at);
            }
            (LogCall::Subscribe(_), Outcome::Ok(_)) => {
                consumer.mode = Mode::Subscribed;
                consumer.position.clear();
            }
            (LogCall::Do(_), Outcome::Ok(LogReturn::Did { steps, rebalanced })) => {
                judge.call(consumer, at, steps, rebalanced);
            }
            (LogCall::Do(steps), _) if !steps.contains(&LogStep::Poll) => {}
            // It is unknown which messages the consumer received, so its position is unknown, too.
            (LogCall::Do(_), _) => {
                consumer.position.clear();
                consumer.progress = None;
            }
            (LogCall::Assign { .. } | LogCall::Subscribe(_) | LogCall::Crash, _) => {
                *consumer = Consumer::default();
            }
            (LogCall::Locate(_), _) => {}
        }
    }
    judge.allowed
}

impl Consumer {
    fn assign(&mut self, logs: &Logs<'_>, keys: &[Key], from_start: bool, at: usize) {
        let keys = || keys.iter().filter_map(|key| logs.find(key));
        if self.mode != Mode::Assigned {
            self.position.clear();
        }
        self.mode = Mode::Assigned;
        self.progress = None;
        if from_start {
            self.position = keys().map(|key| (key, (None, at))).collect();
            return;
        }
        let kept: BTreeMap<_, _> = keys()
            .filter_map(|key| Some((key, *self.position.get(&key)?)))
            .collect();
        self.position = kept;
    }
}

/// The last record that a consumer received from a log.
#[derive(Clone, Copy)]
struct Before {
    offset: Option<i64>,
    at: usize,
    /// Whether the same poll returned this record and the next one. If so, no rebalance can explain a jump between them.
    in_answer: bool,
}

struct Judge<'a, 'f, 'h> {
    logs: &'a Logs<'a>,
    words: Words<'a, Log>,
    findings: &'f mut Findings<'h>,
    allowed: u64,
}

impl Judge<'_, '_, '_> {
    fn call(&mut self, consumer: &mut Consumer, at: usize, steps: &[LogSeen], rebalanced: &[Key]) {
        for step in steps {
            let LogSeen::Polled(polled) = step else {
                continue;
            };
            for (log, records) in polled {
                let Some(key) = self.logs.find(log) else {
                    continue;
                };
                let stays = consumer.mode == Mode::Assigned && !rebalanced.contains(log);
                let known = consumer.position.get(&key);
                let mut before = known.map(|&(offset, at)| Before {
                    offset,
                    at,
                    in_answer: false,
                });
                if let Some(progress) = consumer.progress.filter(|_| stays) {
                    self.after_progress(log, records, progress, at);
                }
                for record in records {
                    before = self.record(key, before, record, at, stays);
                }
                match before {
                    Some(last) => consumer.position.insert(key, (last.offset, last.at)),
                    None => consumer.position.remove(&key),
                };
            }
            for notice in polled.iter().filter_map(Notice::of) {
                match notice {
                    _ if consumer.mode != Mode::Assigned => {}
                    Notice::Progress(offset) => self.progress(consumer, offset, at),
                    Notice::Compacted(log, offset) => self.compacted(consumer, log, offset, at),
                }
            }
        }
        if consumer.mode == Mode::Unknown {
            consumer.position.clear();
        }
    }

    /// Checks that the consumer has received all messages up to the offset in a progress notice.
    fn progress(&mut self, consumer: &mut Consumer, offset: i64, at: usize) {
        consumer.progress = consumer.progress.max(Some((offset, at)));
        for (&key, &(last, before)) in &consumer.position {
            let due = self
                .logs
                .between(key, last.unwrap_or(i64::MIN), offset.saturating_add(1));
            let Some(missed) = due.first() else {
                continue;
            };
            let (log, words) = (self.logs.keys[key as usize], &self.words);
            self.findings.add_detailed("poll-skip", &[missed.at, before, at], crate::Detail::ProgressNotice, None, || Told {
                title: format!("progress announced past a message of log {log}"),
                explanation: format!(
                    "{} {} So {} was told that it had everything up to offset {offset}, but it had not got {} at offset {} of log {log}.",
                    words.call(missed.at), told(words, before, at), words.who(at), missed.value, missed.offset
                ),
                key: Some(log.clone()),
                confidence: CERTAIN,
                minimal: true,
            });
        }
    }

    /// Checks that no record is at or below the offset of an earlier progress notice.
    fn after_progress(
        &mut self,
        log: &Key,
        records: &[Record],
        (progress, before): (i64, usize),
        at: usize,
    ) {
        let mut offsets = records.iter().filter_map(|record| record.offset);
        let Some(offset) = offsets.find(|offset| *offset <= progress) else {
            return;
        };
        let words = &self.words;
        self.findings.add_detailed("nonmonotonic-poll", &[before, at], crate::Detail::ProgressNotice, None, || Told {
            title: format!("message of log {log} after its progress notice"),
            explanation: format!(
                "{} So {} was told that it had everything up to offset {progress}, and then got offset {offset} of log {log}.",
                told(words, before, at),
                words.who(at)
            ),
            key: Some(log.clone()),
            confidence: CERTAIN,
            minimal: true,
        });
    }

    /// Moves the consumer past the compacted part of a log. If the consumer is already past that part, the notice shows that the
    /// system has moved the consumer back.
    fn compacted(&mut self, consumer: &mut Consumer, log: &str, offset: i64, at: usize) {
        let mut logs = self.logs.keys.iter().zip(0..);
        let Some((&log, key)) = logs.find(|(key, _)| key.to_string() == log) else {
            return;
        };
        let known = consumer.position.insert(key, (Some(offset), at));
        let Some((Some(last), before)) = known.filter(|(last, _)| *last > Some(offset)) else {
            return;
        };
        consumer.position.insert(key, (Some(last), before));
        let words = &self.words;
        self.findings.add("nonmonotonic-poll", &[before, at], || Told {
            title: format!("log {log} went back into its compacted part"),
            explanation: format!(
                "{} So {} was at offset {last} of log {log}, and was then told that it had fallen behind the compaction at offset {offset}.",
                told(words, before, at),
                words.who(at)
            ),
            key: Some(log.clone()),
            confidence: CERTAIN,
            minimal: true,
        });
    }

    /// Compares a record with the previous record that the consumer received from this log. `stays` is true if the consumer
    /// must continue from its last position, because the log was assigned to it and no rebalance affected the log. Returns the
    /// value of `before` for the next record.
    fn record(
        &mut self,
        key: u32,
        before: Option<Before>,
        record: &Record,
        at: usize,
        stays: bool,
    ) -> Option<Before> {
        let offset = record.offset?;
        let after = Some(Before {
            offset: Some(offset),
            at,
            in_answer: true,
        });
        let Some(before) = before else {
            return after;
        };
        let back = before.offset.is_some_and(|last| last >= offset);
        let skipped = match before.offset {
            Some(last) => self.logs.between(key, last, offset),
            None => self.logs.between(key, i64::MIN, offset),
        };
        if !back && skipped.is_empty() {
            return after;
        }
        if !stays && !before.in_answer {
            self.allowed += 1;
            return after;
        }
        match before.offset {
            Some(last) if back => self.went_back(key, (last, before.at), (offset, at)),
            _ => self.skipped(key, before, (offset, at)),
        }
        after
    }

    fn went_back(&mut self, key: u32, (last, before): (i64, usize), (offset, at): (i64, usize)) {
        let log = self.logs.keys[key as usize];
        let (code, inside) = match before == at {
            true => ("int-nonmonotonic-poll", " within one operation"),
            false => ("nonmonotonic-poll", ""),
        };
        let words = &self.words;
        self.findings.add(code, &[before, at], || Told {
            title: format!("log {log} polled backwards{inside}"),
            explanation: format!(
                "{} So {} got offset {last} and then offset {offset} of log {log}{inside}.",
                told(words, before, at),
                words.who(at)
            ),
            key: Some(log.clone()),
            confidence: CERTAIN,
            minimal: true,
        });
    }

    fn skipped(&mut self, key: u32, before: Before, (offset, at): (i64, usize)) {
        let log = self.logs.keys[key as usize];
        let last = before.offset.unwrap_or(i64::MIN);
        let skipped = self.logs.between(key, last, offset);
        let from = match before.offset {
            Some(last) => format!("offset {last}"),
            None => "the start".to_owned(),
        };
        let words = &self.words;
        let polled = |value| self.logs.poller(key, value);
        // A message that no consumer received is lost. A message that others received was skipped by this consumer.
        let lost = skipped
            .iter()
            .find(|s| polled(s.value).is_none() && self.logs.senders(key, s.value).len() == 1);
        if let Some(lost) = lost {
            self.findings.add("lost-write", &[lost.at, before.at, at], || Told {
                title: format!("lost message in log {log}"),
                explanation: format!(
                    "{} {} So {} went from {from} to offset {offset} and did not get {} at offset {}, and neither did anyone else.",
                    words.call(lost.at), told(words, before.at, at), words.who(at), lost.value, lost.offset
                ),
                key: Some(log.clone()),
                confidence: CERTAIN,
                minimal: true,
            });
        }
        let missed = skipped.iter().find(|s| polled(s.value).is_some());
        let Some(missed) = missed else {
            return;
        };
        let (code, inside) = match before.at == at {
            true => ("int-poll-skip", " within one operation"),
            false => ("poll-skip", ""),
        };
        self.findings.add(code, &[missed.at, before.at, at], || Told {
            title: format!("message of log {log} skipped{inside}"),
            explanation: format!(
                "{} {} So {} went{inside} from {from} to offset {offset} of log {log}, past {} at offset {}.",
                words.call(missed.at), told(words, before.at, at), words.who(at), missed.value, missed.offset
            ),
            key: Some(log.clone()),
            confidence: CERTAIN,
            minimal: true,
        });
    }
}

/// Describes one or two calls of a consumer.
fn told(words: &Words<'_, Log>, before: usize, at: usize) -> String {
    match before == at {
        true => words.call(at),
        false => format!("{} {}", words.call(before), words.call(at)),
    }
}

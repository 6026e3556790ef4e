//! Collects the offset of each message in each message log, and finds the violations that follow from the offsets alone.

use std::collections::BTreeMap;

use history::{
    History, Key, Outcome, Span,
    ops::{Log, LogCall, LogReturn, LogSeen, LogStep},
};

use super::notices::Notice;
use crate::{
    findings::{CERTAIN, Findings, Told, UNLESS_MISREPORTED},
    words::Words,
};

/// A message that was sent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Sent {
    /// The number of the log, which is its position in `Logs::keys`.
    pub(super) key: u32,
    pub(super) value: i64,
    /// The call, by its position in the history.
    pub(super) at: usize,
    /// The position of the message among the steps of the call.
    pub(super) step: usize,
    /// The offset, if the send was acknowledged with one.
    pub(super) offset: Option<i64>,
}

/// A message that was seen at an offset, by its sender or by a consumer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Sight {
    pub(super) key: u32,
    pub(super) offset: i64,
    pub(super) value: i64,
    pub(super) at: usize,
}

/// A polled message: the number of its log, its value, and the position of the polling call in the history.
type Polled = (u32, i64, usize);

/// All information about the logs of a history. The lists are sorted.
pub(super) struct Logs<'a> {
    pub(super) keys: Vec<&'a Key>,
    numbers: BTreeMap<&'a Key, u32>,
    pub(super) sent: Vec<Sent>,
    pub(super) sights: Vec<Sight>,
    /// The polled messages, sorted by log and value. Each message is listed once, with the first call that polled it.
    pub(super) seen: Vec<Polled>,
    pub(super) acknowledged: u64,
    pub(super) polled: u64,
    /// The number of messages that were sent more than once.
    pub(super) repeated: u64,
    /// The number of progress notices.
    pub(super) progress: u64,
    /// The number of compaction notices.
    pub(super) compactions: u64,
    /// For the name of each log, the highest offset in a compaction notice.
    compacted: BTreeMap<&'a str, i64>,
}

/// Returns the steps of a successful call, with their results.
pub(super) fn did(span: &Span<Log>) -> impl Iterator<Item = (&LogStep, &LogSeen)> {
    let both = match (&span.call, &span.outcome) {
        (LogCall::Do(asked), Outcome::Ok(LogReturn::Did { steps, .. })) => Some((asked, steps)),
        _ => None,
    };
    both.into_iter()
        .flat_map(|(asked, did)| asked.iter().zip(did))
}

impl<'a> Logs<'a> {
    pub(super) fn read(history: &'a History<Log>) -> Self {
        let mut logs = Self {
            keys: Vec::new(),
            numbers: BTreeMap::new(),
            sent: Vec::new(),
            sights: Vec::new(),
            seen: Vec::new(),
            acknowledged: 0,
            polled: 0,
            repeated: 0,
            progress: 0,
            compactions: 0,
            compacted: BTreeMap::new(),
        };
        for (at, span) in history.spans().iter().enumerate() {
            if let LogCall::Do(steps) = &span.call {
                let results = match &span.outcome {
                    Outcome::Ok(LogReturn::Did { steps, .. }) => Some(steps),
                    _ => None,
                };
                for (step, asked) in steps.iter().enumerate() {
                    logs.add(at, step, asked, results.map(|results| &results[step]));
                }
            }
        }
        logs.sent.sort_unstable();
        logs.sights.sort_unstable();
        logs.seen.sort_unstable();
        logs.seen.dedup_by_key(|(key, value, _)| (*key, *value));
        let same = |a: &Sent, b: &Sent| (a.key, a.value) == (b.key, b.value);
        let groups = logs.sent.chunk_by(same);
        logs.repeated = groups.filter(|group| group.len() > 1).count() as u64;
        logs
    }

    fn add(&mut self, at: usize, step: usize, asked: &'a LogStep, did: Option<&'a LogSeen>) {
        if let LogStep::Send { key, value } = asked {
            let (key, value) = (self.number(key), *value);
            let offset = match did {
                Some(LogSeen::Sent(offset)) => *offset,
                _ => None,
            };
            self.acknowledged += u64::from(did.is_some());
            self.sent.push(Sent {
                key,
                value,
                at,
                step,
                offset,
            });
            self.sights.extend(offset.map(|offset| Sight {
                key,
                offset,
                value,
                at,
            }));
        }
        if let Some(LogSeen::Polled(logs)) = did {
            for entry @ (key, records) in logs {
                if let Some(notice) = Notice::of(entry) {
                    self.note(notice);
                    continue;
                }
                let key = self.number(key);
                self.polled += records.len() as u64;
                for record in records {
                    let value = record.value;
                    self.seen.push((key, value, at));
                    self.sights.extend(record.offset.map(|offset| Sight {
                        key,
                        offset,
                        value,
                        at,
                    }));
                }
            }
        }
    }

    fn note(&mut self, notice: Notice<'a>) {
        match notice {
            Notice::Progress(_) => self.progress += 1,
            Notice::Compacted(log, offset) => {
                self.compactions += 1;
                let highest = self.compacted.entry(log).or_insert(offset);
                *highest = offset.max(*highest);
            }
        }
    }

    /// Returns whether a consumer was told that this offset of a log was compacted.
    fn is_compacted(&self, key: u32, offset: i64) -> bool {
        let highest = self.compacted.get(&*self.keys[key as usize].to_string());
        highest.is_some_and(|highest| offset <= *highest)
    }

    fn number(&mut self, key: &'a Key) -> u32 {
        *self.numbers.entry(key).or_insert_with(|| {
            self.keys.push(key);
            (self.keys.len() - 1) as u32
        })
    }

    /// Returns the number that identifies a log, or `None` if no send and no poll result mentions the log.
    pub(super) fn find(&self, key: &Key) -> Option<u32> {
        self.numbers.get(key).copied()
    }

    /// Returns the sends of a message.
    pub(super) fn senders(&self, key: u32, value: i64) -> &[Sent] {
        let from = self
            .sent
            .partition_point(|s| (s.key, s.value) < (key, value));
        let rest = &self.sent[from..];
        &rest[..rest.partition_point(|s| (s.key, s.value) == (key, value))]
    }

    /// Returns the first call that polled a message.
    pub(super) fn poller(&self, key: u32, value: i64) -> Option<usize> {
        let found = self
            .seen
            .binary_search_by_key(&(key, value), |(k, v, _)| (*k, *v));
        found.ok().map(|at| self.seen[at].2)
    }

    /// Returns the messages that were seen between two offsets of a log. The messages at these two offsets are not included.
    pub(super) fn between(&self, key: u32, after: i64, before: i64) -> &[Sight] {
        let place = |sight: &Sight| (sight.key, sight.offset);
        let from = self.sights.partition_point(|s| place(s) <= (key, after));
        let to = self.sights.partition_point(|s| place(s) < (key, before));
        &self.sights[from..to.max(from)]
    }

    /// Returns the messages that were acknowledged with an offset but never polled.
    pub(super) fn unpolled(&self) -> impl Iterator<Item = &Sent> {
        let offset = self.sent.iter().filter(|sent| sent.offset.is_some());
        offset.filter(|sent| self.poller(sent.key, sent.value).is_none())
    }

    pub(super) fn unseen(&self) -> u64 {
        self.unpolled().count() as u64
    }
}

/// Checks offsets and messages for violations, ignoring the order in which each consumer received the messages.
pub(super) fn judge(logs: &Logs<'_>, history: &History<Log>, findings: &mut Findings<'_>) {
    let words = Words(history);
    inconsistent(logs, &words, findings);
    duplicates(logs, &words, findings);
    unsent(logs, &words, findings);
    below_the_highest(logs, history, findings);
}

fn inconsistent(logs: &Logs<'_>, words: &Words<'_, Log>, findings: &mut Findings<'_>) {
    for (a, b) in logs.sights.iter().zip(logs.sights.iter().skip(1)) {
        if (a.key, a.offset) == (b.key, b.offset) && a.value != b.value {
            let key = logs.keys[a.key as usize];
            findings.add("inconsistent-offsets", &[a.at, b.at], || Told {
                title: format!("two messages at offset {} of log {key}", a.offset),
                explanation: format!(
                    "{} {} So these operations saw different messages at offset {} of log {key}: {} and {}.",
                    words.call(a.at),
                    words.call(b.at),
                    a.offset,
                    a.value,
                    b.value
                ),
                key: Some(key.clone()),
                confidence: CERTAIN,
                minimal: true,
            });
        }
    }
}

fn duplicates(logs: &Logs<'_>, words: &Words<'_, Log>, findings: &mut Findings<'_>) {
    let mut sights: Vec<&Sight> = logs.sights.iter().collect();
    sights.sort_unstable_by_key(|s| (s.key, s.value, s.offset, s.at));
    for (a, b) in sights.iter().zip(sights.iter().skip(1)) {
        let again = (a.key, a.value) == (b.key, b.value) && a.offset != b.offset;
        if !again || logs.senders(a.key, a.value).len() > 1 {
            continue;
        }
        let key = logs.keys[a.key as usize];
        let sender = logs.senders(a.key, a.value).first().map(|sent| sent.at);
        let calls: Vec<usize> = [a.at, b.at].into_iter().chain(sender).collect();
        findings.add("duplicate-message", &calls, || Told {
            title: format!("duplicate message in log {key}"),
            explanation: format!(
                "{} {} So {} is at offsets {} and {} of log {key}; it was sent once.",
                words.call(a.at),
                words.call(b.at),
                a.value,
                a.offset,
                b.offset
            ),
            key: Some(key.clone()),
            confidence: CERTAIN,
            minimal: true,
        });
    }
}

/// Finds polled messages that cannot exist: nobody sent the message, or each send either failed or began after the poll ended.
fn unsent(logs: &Logs<'_>, words: &Words<'_, Log>, findings: &mut Findings<'_>) {
    for &(key, value, at) in &logs.seen {
        let senders = logs.senders(key, value);
        let log = logs.keys[key as usize];
        let told = |title: String, explanation: String, confidence| Told {
            title,
            explanation,
            key: Some(log.clone()),
            confidence,
            minimal: true,
        };
        let Some(first) = senders.first() else {
            findings.add("phantom-value", &[at], || {
                let explanation =
                    format!("{} Nobody ever sent {value} to log {log}.", words.call(at));
                told(
                    format!("phantom message in log {log}"),
                    explanation,
                    CERTAIN,
                )
            });
            continue;
        };
        let failed = |sent: &Sent| matches!(words.span(sent.at).outcome, Outcome::Fail(_));
        if senders.iter().all(failed) {
            let calls: Vec<usize> = senders.iter().map(|s| s.at).chain([at]).collect();
            findings.add("aborted-read", &calls, || {
                let explanation = format!("{} {}", words.call(first.at), words.call(at));
                told(
                    format!("failed send polled from log {log}"),
                    explanation,
                    UNLESS_MISREPORTED,
                )
            });
            continue;
        }
        let polled = words.span(at).completed;
        let later = |sent: &Sent| polled.is_some_and(|polled| polled < words.span(sent.at).invoked);
        if senders.iter().all(|sent| failed(sent) || later(sent)) {
            let calls: Vec<usize> = senders.iter().map(|s| s.at).chain([at]).collect();
            findings.add("future-read", &calls, || {
                let explanation = format!(
                    "{} Only then was it sent: {}",
                    words.call(at),
                    words.call(first.at)
                );
                told(
                    format!("message polled before it was sent to log {log}"),
                    explanation,
                    CERTAIN,
                )
            });
        }
    }
}

/// Finds messages that were never polled, although a message with a higher offset in the same log was polled. Finds nothing if
/// the outcome of any poll is unknown, because that poll may have received the missing messages.
fn below_the_highest(logs: &Logs<'_>, history: &History<Log>, findings: &mut Findings<'_>) {
    let words = Words(history);
    let may_have_polled = |span: &Span<Log>| match (&span.call, &span.outcome) {
        (LogCall::Do(steps), Outcome::Info(_)) => steps.contains(&LogStep::Poll),
        _ => false,
    };
    if history.spans().iter().any(may_have_polled) {
        return;
    }
    let mut highest: BTreeMap<u32, (i64, usize)> = BTreeMap::new();
    for (at, span) in history.spans().iter().enumerate() {
        for (_, seen) in did(span) {
            let LogSeen::Polled(polled) = seen else {
                continue;
            };
            for (key, records) in polled {
                let most = records.iter().filter_map(|record| record.offset).max();
                if let (Some(key), Some(offset)) = (logs.find(key), most) {
                    let so_far = highest.entry(key).or_insert((offset, at));
                    *so_far = (*so_far).max((offset, at));
                }
            }
        }
    }
    for sent in logs.unpolled() {
        let (Some(offset), Some(&(most, by))) = (sent.offset, highest.get(&sent.key)) else {
            continue;
        };
        // Ignore messages that were sent more than once. If another message was seen at this offset, `inconsistent` reports
        // that separately.
        if offset < most
            && !logs.is_compacted(sent.key, offset)
            && logs.senders(sent.key, sent.value).len() == 1
        {
            let (key, value) = (logs.keys[sent.key as usize], sent.value);
            findings.add("lost-write", &[sent.at, by], || Told {
                title: format!("lost message in log {key}"),
                explanation: format!(
                    "{} {} Offset {most} comes after offset {offset}, and nobody ever got {value}.",
                    words.call(sent.at), words.call(by)
                ),
                key: Some(key.clone()),
                confidence: "certain if consumers begin at the start of a log, or where others left off",
                minimal: true,
            });
        }
    }
}

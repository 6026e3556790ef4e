//! The checker `log`, for message logs like Kafka's. It checks that no message is lost or duplicated, and that all consumers read
//! the messages in the same order. The checks resemble those of Jepsen's `kafka` workload.
//!
//! Every acknowledged send and every polled record shows the offset of a message in a log. Together they give the *order* of each
//! log. Offsets may have gaps, since transaction markers take up offsets, too. Some rules assume that each message is sent only
//! once. Those rules ignore messages that were sent twice.
//!
//! | code | meaning |
//! |---|---|
//! | `inconsistent-offsets` | two messages have the same offset in one log |
//! | `duplicate-message` | one message has two offsets |
//! | `lost-write` | consumers went past an acknowledged message, and none received it |
//! | `poll-skip`, `int-poll-skip` | a consumer went past a message that another consumer received; with `int-`, within one call |
//! | `nonmonotonic-poll`, `int-…` | a consumer received an offset after it had received the same or a higher one |
//! | `nonmonotonic-send`, `int-…` | a client sent one message after another, and the later message got the lower offset |
//! | `aborted-read` | a message was polled, although every call that sent it failed |
//! | `phantom-value`, `future-read` | a polled message was never sent, or was not sent until after the poll |
//! | `precommitted-read` | a transaction polled a message that it sent itself |
//! | `G1c` | a cycle of transactions in which each one polled a message that the next one sent |
//!
//! **Which jumps are allowed.** A consumer *jumps* if it skips messages or goes back to earlier ones. If a consumer was
//! *assigned* its logs, it continues at its position, so each jump is a finding. If a consumer *subscribed* to its logs, it can
//! lose a log to another consumer between two polls, and later continue at another position. So its jumps are counted and
//! allowed, except within the answer to a single poll. A jump is also allowed in three more cases:
//!
//! - The log was rebalanced during the call.
//! - The jump follows a call of unknown outcome.
//! - The history does not show whether the consumer subscribed to its logs or was assigned them.
//!
//! Jepsen decides once for the whole run which jumps are allowed, whereas this checker decides for each consumer. In addition, a
//! caller can use [`Streams::allowing`] to tolerate all findings with a given code. The checker ignores gaps between the offsets that
//! one transaction wrote, since Kafka does not promise consecutive offsets.
//!
//! **Notices.** A watch may also announce [progress](Streams::progress) or a [compaction](Streams::compacted). Progress past a
//! message that the consumer has not received is a `poll-skip`. A message at or below the announced offset is a `nonmonotonic-poll`,
//! and so is a compaction notice for messages that the consumer has already received. Compacted messages do not count as lost.
//!
//! **Sound** (all reported violations are real) if offsets and messages are reported correctly. One rule needs further
//! assumptions, and its findings say so. This rule reports a message as lost if it was never polled although a later one was.
//! The loss is certain only if each consumer begins at the start of a log or where another consumer stopped. The rule also needs
//! the answer to every poll, so it is skipped if a poll has an unknown outcome.
//!
//! **Incomplete**: messages beyond the highest polled offset are *unseen*. They are counted, but not checked.
//!
//! The check takes O(n log n) time for n records.

mod circles;
mod consumers;
mod lag;
pub(crate) mod notices;
mod orders;
mod producers;
#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, time::Duration};

use history::{
    History, Index, Key,
    ops::{Log, Record},
};

use crate::{
    Budget, Cause, Checker, Finding, Verdict,
    findings::{Findings, evidence},
    words::duration,
};

/// A checker of logs of messages.
#[derive(Debug, Clone, Default)]
pub struct Streams {
    allowed: BTreeSet<String>,
}

impl Streams {
    /// Allows findings with this code: they are counted, but do not fail the run.
    pub fn allowing(mut self, code: &str) -> Self {
        self.allowed.insert(code.to_owned());
        self
    }

    /// Returns the entry of a poll which says that all messages up to `offset`, of all the consumer's logs, have been delivered.
    /// The entry counts as received after the messages of the same poll.
    pub fn progress(offset: i64) -> (Key, Vec<Record>) {
        notices::entry(notices::PROGRESS.to_owned(), offset)
    }

    /// Returns the entry of a poll which says that a log was compacted up to `offset` before the consumer got there. The consumer
    /// continues after that offset. The entry counts as received after the messages of the same poll.
    pub fn compacted(log: &Key, offset: i64) -> (Key, Vec<Record>) {
        notices::entry(format!("{}{log}", notices::COMPACTED), offset)
    }

    /// Returns whether an entry of a poll was made by [`progress`](Self::progress).
    pub fn is_progress(entry: &(Key, Vec<Record>)) -> bool {
        matches!(
            notices::Notice::of(entry),
            Some(notices::Notice::Progress(_))
        )
    }
}

impl Checker<Log> for Streams {
    fn name(&self) -> &str {
        "log"
    }

    fn decides(&self) -> String {
        "messages are neither lost nor duplicated, and all clients read a log in the same order"
            .to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound if offsets and messages are reported correctly; incomplete: messages after the last polled one are \
         not checked"
    }

    fn check(&self, history: &History<Log>, _: Budget) -> Verdict {
        let logs = orders::Logs::read(history);
        let mut findings = Findings::new(history, "log");
        orders::judge(&logs, history, &mut findings);
        let jumps = consumers::judge(&logs, history, &mut findings);
        producers::judge(&logs, history, &mut findings);
        circles::judge(&logs, history, &mut findings);
        let found = match findings.or_else(|| self.otherwise(&logs, history, jumps, &[])) {
            Verdict::Fail(found) => found,
            other => return other,
        };
        let (allowed, forbidden): (Vec<Finding>, Vec<Finding>) = found
            .into_iter()
            .partition(|f| self.allowed.contains(&f.code));
        match forbidden.is_empty() {
            true => self.otherwise(&logs, history, jumps, &allowed),
            false => Verdict::Fail(forbidden),
        }
    }
}

impl Streams {
    fn otherwise(
        &self,
        logs: &orders::Logs<'_>,
        history: &History<Log>,
        jumps: u64,
        allowed: &[Finding],
    ) -> Verdict {
        if logs.polled == 0 {
            return Verdict::Unknown(Cause::of("log/nothing-polled"));
        }
        let mut notes: Vec<String> = Vec::new();
        let unseen = logs.unseen();
        if unseen > 0 {
            notes.push(format!(
                "{unseen} acknowledged messages were never polled, so it is unknown whether they were lost"
            ));
        }
        if logs.repeated > 0 {
            notes.push(format!(
                "{} messages were sent more than once, so they could not be told apart",
                logs.repeated
            ));
        }
        notes.extend(
            allowed
                .iter()
                .map(|f| format!("allowed: {} ({} more)", f.title, f.more)),
        );
        if let Some(lag) = lag::worst(logs, history) {
            let behind = duration(Duration::from_nanos(lag.behind.0));
            let (key, Index(at)) = (logs.keys[lag.key as usize], lag.poll);
            notes.push(format!(
                "the worst lag was {behind}: log {key}, operation {at}"
            ));
        }
        let mut evidence = evidence(
            [
                ("logs", logs.keys.len() as u64),
                ("acknowledged sends", logs.acknowledged),
                ("polled records", logs.polled),
                ("unseen messages", unseen),
                ("allowed jumps by subscribed consumers", jumps),
            ],
            notes,
        );
        let notices = [
            ("progress notices", logs.progress),
            ("compaction notices", logs.compactions),
        ];
        let notices = notices.into_iter().filter(|(_, count)| *count > 0);
        evidence
            .counts
            .extend(notices.map(|(what, count)| (what.to_owned(), count)));
        Verdict::Pass(evidence)
    }
}

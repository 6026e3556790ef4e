//! Reads the notices that a watch sends beside its messages. In the answer to a poll, a notice has the form of a log with a
//! reserved name and one record. The record has no offset, and its value is the offset that the notice is about. A notice counts
//! as received after all messages of the same poll.
//!
//! ```text
//! {"1":[[4,7]],"progress":[[null,9]]}    all messages up to offset 9, of all logs, have been delivered
//! {"compacted 1":[[null,6]]}             log 1 is gone up to offset 6, and the consumer continues after that offset
//! ```

use history::{Key, ops::Record};

pub(super) const PROGRESS: &str = "progress";
pub(super) const COMPACTED: &str = "compacted ";

/// A notice of a watch.
#[derive(Clone, Copy)]
pub(crate) enum Notice<'a> {
    /// All messages up to this offset have been delivered.
    Progress(i64),
    /// The messages up to this offset can no longer be delivered from the log with this name.
    Compacted(&'a str, i64),
}

impl<'a> Notice<'a> {
    /// Returns the notice in an entry of a poll, or `None` if the entry holds the messages of a log.
    pub(crate) fn of((name, records): &'a (Key, Vec<Record>)) -> Option<Self> {
        let (
            Key::Text(name),
            [
                Record {
                    offset: None,
                    value,
                },
            ],
        ) = (name, records.as_slice())
        else {
            return None;
        };
        match name.strip_prefix(COMPACTED) {
            Some(log) => Some(Self::Compacted(log, *value)),
            None => (&**name == PROGRESS).then_some(Self::Progress(*value)),
        }
    }
}

/// Returns the entry of a poll for a notice.
pub(super) fn entry(name: String, value: i64) -> (Key, Vec<Record>) {
    let offset = None;
    (Key::Text(name.into()), vec![Record { offset, value }])
}

#[cfg(test)]
mod tests {
    use history::{
        Event, History, Index, Moment, Nanos, Nodes, Outcome, Process,
        ops::{Log, LogCall, LogReturn, LogSeen, LogStep},
    };

    use super::*;
    use crate::{Budget, Checker, Streams, Verdict};

    type Entry = (Key, Vec<Record>);

    /// Returns the messages at these offsets of log 1. The value of each message equals its offset.
    fn got(offsets: &[i64]) -> Entry {
        let record = |&value: &i64| Record {
            offset: Some(value),
            value,
        };
        (Key::Int(1), offsets.iter().map(record).collect())
    }

    fn compacted(offset: i64) -> Entry {
        Streams::compacted(&Key::Int(1), offset)
    }

    /// Sends messages to the offsets 2, 4, 6 and 8, and returns the codes of the findings if a consumer's polls return this.
    fn codes(from_start: bool, polls: &[&[Entry]]) -> Vec<String> {
        let did = |seen| LogReturn::Did {
            steps: [seen].into(),
            rebalanced: [].into(),
        };
        let key = || Key::Int(1);
        let sends = [2, 4, 6, 8].map(|value| {
            let send = LogStep::Send { key: key(), value };
            (LogCall::Do([send].into()), did(LogSeen::Sent(Some(value))))
        });
        let assign = (
            LogCall::Assign {
                keys: vec![key()],
                from_start,
            },
            LogReturn::Done,
        );
        let polls = polls.iter().map(|poll| {
            (
                LogCall::Do([LogStep::Poll].into()),
                did(LogSeen::Polled(poll.to_vec())),
            )
        });
        let calls = sends.into_iter().chain([assign]).chain(polls);
        let moments = calls.flat_map(|(call, answer)| {
            [Moment::Invoke(call), Moment::Complete(Outcome::Ok(answer))]
        });
        let events = moments.zip(0..).map(|(moment, at)| Event::<Log> {
            index: Index(at),
            time: Nanos(at.into()),
            process: Process(0),
            node: None,
            moment,
        });
        let history = History::new(Nodes::default(), events).unwrap();
        match Streams::default().check(&history, Budget::default()) {
            Verdict::Pass(_) => Vec::new(),
            Verdict::Fail(found) => found.into_iter().map(|finding| finding.code).collect(),
            unknown => panic!("{unknown:?}"),
        }
    }

    #[test]
    fn progress_must_not_overtake_a_message() {
        let progress = Streams::progress;
        assert!(codes(true, &[&[progress(5), got(&[2, 4])], &[got(&[6, 8])]]).is_empty());
        assert_eq!(codes(true, &[&[got(&[2]), progress(4)]]), ["poll-skip"]);
        assert_eq!(
            codes(false, &[&[progress(2)], &[got(&[2, 4])]]),
            ["nonmonotonic-poll"]
        );
    }

    #[test]
    fn compaction_excuses_only_the_messages_that_it_names() {
        assert!(codes(true, &[&[compacted(4)], &[got(&[6, 8])]]).is_empty());
        assert_eq!(codes(true, &[&[got(&[6, 8])]]), ["lost-write"]);
        assert_eq!(
            codes(true, &[&[compacted(4)], &[got(&[8])]]),
            ["lost-write"]
        );
        assert_eq!(
            codes(false, &[&[compacted(4)], &[got(&[8])]]),
            ["lost-write"]
        );
    }

    #[test]
    fn a_consumer_that_is_past_the_compaction_is_not_affected_by_it() {
        assert_eq!(
            codes(true, &[&[got(&[2, 4, 6])], &[compacted(4)]]),
            ["nonmonotonic-poll"]
        );
    }
}

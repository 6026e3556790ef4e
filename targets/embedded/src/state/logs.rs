//! The embedded store's logs of messages, for the log workload. Messages stay in a log after they are read, and each consumer
//! remembers its own position.

use std::collections::BTreeMap;

use history::Key;
use serde::{Deserialize, Serialize};

/// The largest number of messages that one poll returns from one log.
const MOST: usize = 100;

/// Logs and their messages. The offset of a message is its position in the log.
#[derive(Debug, Default, Hash)]
pub(super) struct Logs(BTreeMap<Key, Vec<i64>>);

/// One step of a transaction on logs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum LogStep {
    Send { log: Key, message: i64 },
    Poll,
}

/// A log, and the offset of the next message that a consumer needs from it.
pub(crate) type Place = (Key, usize);

/// The result of one step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Did {
    /// The message was sent and has this offset.
    Sent(usize),
    /// For each log with new messages: the log's key, the offset of the first new message, and the messages.
    Polled(Vec<(Key, usize, Vec<i64>)>),
}

impl Logs {
    /// Runs the sends and polls of one transaction. A poll returns only messages that existed before the transaction began, so
    /// it never returns what the same transaction sent. `from` lists the logs to poll, each with the offset at which to start.
    pub(super) fn run(&mut self, steps: Vec<LogStep>, mut from: Vec<Place>) -> Vec<Did> {
        let end = |log: &Key| self.0.get(log).map_or(0, Vec::len);
        let ends: Vec<usize> = from.iter().map(|(log, _)| end(log)).collect();
        let run = steps.into_iter().map(|step| match step {
            LogStep::Send { log, message } => {
                let log = self.0.entry(log).or_default();
                log.push(message);
                Did::Sent(log.len() - 1)
            }
            LogStep::Poll => {
                let mut polled = Vec::new();
                for ((log, next), end) in from.iter_mut().zip(&ends) {
                    let until = next.saturating_add(MOST).min(*end);
                    let messages = self.0.get(log).and_then(|all| all.get(*next..until));
                    if let Some(messages) = messages.filter(|m| !m.is_empty()) {
                        polled.push((log.clone(), *next, messages.to_vec()));
                        *next = until;
                    }
                }
                Did::Polled(polled)
            }
        });
        run.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn polls_continue_from_the_last_offset_and_skip_the_transactions_own_messages() {
        let mut logs = Logs::default();
        let (a, b) = (Key::Int(0), Key::Int(1));
        let send = |log: &Key, message| LogStep::Send {
            log: log.clone(),
            message,
        };
        let places = |offset| vec![(a.clone(), offset), (b.clone(), 0)];
        let sent = logs.run(vec![send(&a, 7), send(&a, 8), send(&b, 9)], Vec::new());
        assert_eq!(sent, [Did::Sent(0), Did::Sent(1), Did::Sent(0)]);
        assert_eq!(
            logs.run(vec![send(&a, 10), LogStep::Poll, LogStep::Poll], places(1)),
            [
                Did::Sent(2),
                Did::Polled(vec![(a.clone(), 1, vec![8]), (b.clone(), 0, vec![9])]),
                Did::Polled(vec![]),
            ]
        );
        let beyond = logs.run(vec![LogStep::Poll], vec![(a.clone(), 4), (Key::Int(2), 0)]);
        assert_eq!(beyond, [Did::Polled(vec![])]);
    }

    #[test]
    fn a_long_log_comes_in_parts() {
        let mut logs = Logs::default();
        let log = Key::Int(0);
        let send = |n: usize| LogStep::Send {
            log: Key::Int(0),
            message: n as i64,
        };
        logs.run((0..MOST + 1).map(send).collect(), Vec::new());
        let polled = logs.run(vec![LogStep::Poll; 2], vec![(log, 0)]);
        let lengths = polled.iter().map(|step| match step {
            Did::Polled(logs) => logs[0].2.len(),
            Did::Sent(_) => 0,
        });
        assert_eq!(lengths.collect::<Vec<_>>(), [MOST, 1]);
    }
}

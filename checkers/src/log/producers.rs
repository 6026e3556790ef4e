//! Checks the producers of Kafka-style logs. Within each log, the offsets of a client's messages must increase in the order of
//! sending. Also, no transaction may receive its own messages.

use std::collections::BTreeMap;

use history::{
    History, Outcome, Process,
    ops::{Log, LogSeen, LogStep},
};

use super::orders::{Logs, Sent, did};
use crate::{
    findings::{CERTAIN, Findings, Told},
    words::Words,
};

/// Judges the sends of each client, and the polls of each transaction that also sends.
pub(super) fn judge(logs: &Logs<'_>, history: &History<Log>, findings: &mut Findings<'_>) {
    let words = Words(history);
    let mut sent: Vec<&Sent> = logs
        .sent
        .iter()
        .filter(|sent| sent.offset.is_some())
        .collect();
    sent.sort_unstable_by_key(|sent| (sent.at, sent.step));
    let mut last: BTreeMap<(Process, u32), &Sent> = BTreeMap::new();
    for sent in sent {
        let process = history.spans()[sent.at].process;
        let Some(before) = last.insert((process, sent.key), sent) else {
            continue;
        };
        let (Some(first), Some(second)) = (before.offset, sent.offset) else {
            continue;
        };
        if first < second {
            continue;
        }
        let key = logs.keys[sent.key as usize];
        let (code, inside) = match before.at == sent.at {
            true => ("int-nonmonotonic-send", " within one operation"),
            false => ("nonmonotonic-send", ""),
        };
        findings.add(code, &[before.at, sent.at], || Told {
            title: format!("sends to log {key} in the wrong order{inside}"),
            explanation: format!(
                "{} {} So {} sent {3} before {4}{inside}, but log {key} has {3} at offset {first} and {4} at offset {second}.",
                words.call(before.at), words.call(sent.at), words.who(sent.at),
                before.value, sent.value
            ),
            key: Some(key.clone()),
            confidence: CERTAIN,
            minimal: true,
        });
    }
    for (at, span) in history.spans().iter().enumerate() {
        if matches!(span.outcome, Outcome::Ok(_)) {
            precommitted(at, &words, findings);
        }
    }
}

/// Reports the transaction at position `at` if it received one of its own messages. That message was not yet committed, and
/// consumers must never see uncommitted messages.
fn precommitted(at: usize, words: &Words<'_, Log>, findings: &mut Findings<'_>) {
    let span = words.span(at);
    let sends = did(span).filter_map(|(step, _)| match step {
        LogStep::Send { key, value } => Some((key, *value)),
        LogStep::Poll => None,
    });
    let sends: Vec<_> = sends.collect();
    if sends.is_empty() {
        return;
    }
    for (_, seen) in did(span) {
        let LogSeen::Polled(polled) = seen else {
            continue;
        };
        for (key, records) in polled {
            let own = records.iter().find(|r| sends.contains(&(key, r.value)));
            if let Some(own) = own {
                findings.add("precommitted-read", &[at], || Told {
                    title: format!("transaction polled its own send to log {key}"),
                    explanation: format!(
                        "{} The transaction polled its own message {} before committing it.",
                        words.call(at),
                        own.value
                    ),
                    key: Some(key.clone()),
                    confidence: CERTAIN,
                    minimal: true,
                });
            }
        }
    }
}

//! Reads what the network of a run has recorded. Uses the messages to explain how a value reached a node, or why the value never
//! arrived.

use std::{collections::BTreeSet, fs, path::Path};

use checkers::offsets::Offsets;
use history::{Nanos, fault::FaultSpan};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::{
    message::{Body, text_of},
    tally::{TALLY, Tally},
    trace::{Fate, MESSAGES, Passed},
};

/// The messages that passed through the network of a run.
#[derive(Debug, Clone, Default)]
pub struct Messages {
    /// The beginning of the run, in nanoseconds since 1970.
    zero: i64,
    /// All messages, or none. A part of them would make it seem as if the others had never been sent.
    all: Vec<Passed<Sent>>,
    /// Whether only a part of the messages was kept.
    cut: bool,
    /// The counts. The runs of earlier releases lack them.
    tally: Option<Tally>,
}

/// A message as it is recorded in the file `messages.jsonl`. The contents of that file are called the record.
#[derive(Debug, Clone, Deserialize)]
struct Sent {
    src: String,
    dest: String,
    body: Body,
}

/// A message between two processes, prepared for drawing in a diagram.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Telling<'a> {
    /// The name of the sender.
    pub from: &'a str,
    /// The name of the receiver.
    pub to: &'a str,
    /// The time at which the message was sent.
    pub sent: Nanos,
    /// The time at which the message arrived or was dropped.
    pub ended: Nanos,
    /// The body of the message.
    pub body: &'a Map<String, Value>,
    /// The reason why the message was dropped, or `None` if it arrived.
    pub dropped: Option<&'static str>,
}

impl Messages {
    /// Reads the recorded messages from the directory of a run. Messages are recorded only in runs that test a user's own node
    /// program.
    pub fn read(run: &Path, zero: i64) -> Self {
        let file = |name: &str| {
            let mut nodes = fs::read_dir(run.join("nodes")).ok()?.flatten();
            nodes.find_map(|node| fs::read(node.path().join(name)).ok())
        };
        let tally: Option<Tally> = file(TALLY).and_then(|text| serde_json::from_slice(&text).ok());
        let listed = tally.as_ref().map_or(0, |tally| tally.listed);
        let all = file(MESSAGES).map(|text| whole(&text, zero, listed));
        Self {
            zero,
            cut: matches!(all, Some(None)),
            all: all.flatten().unwrap_or_default(),
            tally,
        }
    }

    /// Returns the number of all messages that were sent, and the number of those that involve no client.
    pub fn counts(&self) -> Option<(u64, u64)> {
        let tally = self.tally.as_ref()?;
        Some((tally.all, tally.between_servers))
    }

    /// Returns what clients and nodes have said about committed offsets, if they have said anything.
    pub fn offsets(&self) -> Option<Offsets> {
        let offsets = self.tally.as_ref()?.offsets(|time| self.at(time));
        (!offsets.listings.is_empty()).then_some(offsets)
    }

    /// Explains why a node did not have a value at the time `until`. If the node once got the value, the text says when and from
    /// whom. Otherwise, it says why the value never arrived. If the record is incomplete, it says only that. Returns `None` if
    /// there is no record.
    pub fn explain(
        &self,
        node: &str,
        value: i64,
        until: Nanos,
        faults: &[FaultSpan],
    ) -> Option<String> {
        if self.cut {
            let why = "Only a part of the messages was kept, so they cannot tell why; a shorter or slower run keeps them all.";
            return Some(why.to_owned());
        }
        if self.all.is_empty() {
            return None;
        }
        let about = |passed: &&Passed<Sent>| {
            let Sent { src, dest, body } = &passed.message;
            dest != src && self.at(passed.sent) <= until && has(body, value)
        };
        let everywhere = self.all.iter().filter(about);
        let (told, elsewhere): (Vec<_>, Vec<_>) =
            everywhere.partition(|passed| passed.message.dest == node);
        if let Some(first) = told.iter().find(|passed| passed.fate == Fate::Arrived) {
            let at = self.at(first.ended);
            let from = match first.message.src.as_str() {
                client if client.starts_with('c') => "a client",
                node => node,
            };
            let cut = faults.iter().find(|fault| {
                let later = fault.began >= at && fault.began <= until;
                later && fault.kind == "partition" && fault.injected.is_some()
            });
            let when = match cut {
                Some(cut) => format!(
                    " before the partition: it was told at {at}, and the partition began at {}",
                    cut.began
                ),
                None => format!(" at {at}"),
            };
            return Some(format!("{node} forgot what {from} told it{when}."));
        }
        if told.is_empty() {
            // Nobody sent the value to this node, perhaps because the nodes that should pass it on never got it themselves. So
            // explain what happened to the messages to those nodes.
            let (arrived, stopped): (Vec<_>, Vec<_>) = elsewhere
                .into_iter()
                .partition(|passed| passed.fate == Fate::Arrived);
            let have: BTreeSet<&str> = arrived.iter().map(|p| p.message.dest.as_str()).collect();
            let lack = |node: &str| !node.starts_with('c') && !have.contains(node);
            let stopped: Vec<_> = stopped
                .into_iter()
                .filter(|passed| lack(&passed.message.dest))
                .collect();
            let stopped = self.dropped(&stopped).map(|text| format!(" {text}"));
            return Some(format!(
                "No node ever sent {value} to {node}.{}",
                stopped.unwrap_or_default()
            ));
        }
        self.dropped(&told)
    }

    /// Explains why none of these messages arrived. They all contain the same value. Returns `None` if there are no messages.
    fn dropped(&self, messages: &[&Passed<Sent>]) -> Option<String> {
        let last = messages.last()?;
        let why = match last.fate {
            Fate::Cut => "a partition dropped it",
            Fate::Nobody => "the node was not running",
            Fate::Lost | Fate::Arrived => "the network lost it",
        };
        let Sent { src, dest, .. } = &last.message;
        let at = self.at(last.sent);
        let to_it = messages
            .iter()
            .filter(|passed| passed.message.dest == *dest);
        let sent = match to_it.count() {
            1 => format!("{src} sent it to {dest} once at {at}"),
            n => format!("It was sent to {dest} {n} times, the last time by {src} at {at}"),
        };
        Some(format!("{sent}, but {why}, and nobody sent it again."))
    }

    /// Returns the messages in the order in which they were sent. If a value is given, returns only the messages that contain
    /// it.
    pub fn about(&self, value: Option<i64>) -> Vec<Telling<'_>> {
        let all = self.all.iter();
        let chosen = all.filter(|passed| value.is_none_or(|v| has(&passed.message.body, v)));
        let telling = chosen.map(|passed| Telling {
            from: &passed.message.src,
            to: &passed.message.dest,
            sent: self.at(passed.sent),
            ended: self.at(passed.ended),
            body: &passed.message.body,
            dropped: match passed.fate {
                Fate::Arrived => None,
                Fate::Cut => Some("cut"),
                Fate::Lost => Some("lost"),
                Fate::Nobody => Some("not running"),
            },
        });
        let mut telling: Vec<_> = telling.collect();
        telling.sort_by_key(|message| message.sent);
        telling
    }

    /// Converts a recorded timestamp (nanoseconds since 1970) to the time since the beginning of the run.
    fn at(&self, time: i64) -> Nanos {
        Nanos(u64::try_from(time - self.zero).unwrap_or(0))
    }
}

/// Parses the record. Returns `None` if a part is missing: the beginning, which is left out when a long record is fetched, or any
/// line that could not be written. The router has counted `listed` lines.
fn whole(text: &[u8], zero: i64, listed: u64) -> Option<Vec<Passed<Sent>>> {
    // The router may have been writing a later line when the record was fetched.
    let lines = text.split_inclusive(|byte| *byte == b'\n');
    let lines = lines.filter(|line| line.ends_with(b"\n"));
    let all = lines.map(|line| serde_json::from_slice(line).ok());
    let all: Vec<Passed<Sent>> = all.collect::<Option<_>>()?;
    // The first message of all is an `init`, which is sent before the run's clock starts.
    let first = all.first()?;
    let begins = first.sent <= zero && text_of(&first.message.body, "type") == "init";
    (begins && all.len() as u64 >= listed).then_some(all)
}

/// Returns whether `value` occurs anywhere in a body: as a number, as a string, or as the key of an object. Ignores the fields
/// `msg_id` and `in_reply_to`, which hold message IDs.
fn has(body: &Body, value: i64) -> bool {
    fn within(at: &Value, value: i64) -> bool {
        match at {
            Value::Number(n) => n.as_i64() == Some(value),
            Value::Array(all) => all.iter().any(|at| within(at, value)),
            Value::String(text) => text.parse() == Ok(value),
            Value::Object(all) => {
                let mut all = all.iter();
                all.any(|(key, at)| key.parse() == Ok(value) || within(at, value))
            }
            _ => false,
        }
    }
    let fields = body.iter();
    let mut fields = fields.filter(|(name, _)| !["msg_id", "in_reply_to"].contains(&name.as_str()));
    fields.any(|(_, at)| within(at, value))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn record(fates: &[(i64, Fate)]) -> Messages {
        let passed = fates.iter().map(|(second, fate)| {
            let at = second * 1_000_000_000;
            let message = json!({ "src": "n1", "dest": "n3", "body": { "type": "tell", "msg_id": 8, "all": [3, 7] } });
            let line = json!({ "sent": at, "ended": at, "fate": fate, "message": message });
            serde_json::from_value(line).expect("a line of the record")
        });
        Messages {
            all: passed.collect(),
            ..Messages::default()
        }
    }

    fn cut(second: u64) -> FaultSpan {
        let at = Nanos(second * 1_000_000_000);
        serde_json::from_value(json!({
            "id": 0, "kind": "partition", "what": "{n1} | {n3}", "nodes": [], "sides": [], "injected": at, "began": at,
            "verified": null, "healed": null, "heal_verified": null, "errors": [],
        }))
        .expect("a fault")
    }

    #[test]
    fn a_message_that_arrived_before_the_cut_was_forgotten() {
        let messages = record(&[(1, Fate::Arrived)]);
        let explain = |value, until: u64| {
            messages.explain("n3", value, Nanos(until * 1_000_000_000), &[cut(2)])
        };
        let text = explain(7, 9).expect("a record");
        assert_eq!(
            text,
            "n3 forgot what n1 told it before the partition: it was told at 0:01.000, and the partition began at 0:02.000."
        );
        assert_eq!(explain(8, 9).as_deref(), Some("No node ever sent 8 to n3."));
        assert_eq!(explain(7, 0).as_deref(), Some("No node ever sent 7 to n3."));
        assert_eq!(Messages::default().explain("n3", 7, Nanos(0), &[]), None);
        assert_eq!(messages.about(Some(7)).len(), 1);
        assert_eq!(
            messages.about(Some(8)).len(),
            0,
            "the ID of a message must not count as a value"
        );
    }

    #[test]
    fn nothing_is_concluded_from_a_part_of_the_record() {
        let line = |sent: i64, dest: &str, body: Value| {
            let message = json!({ "src": "n1", "dest": dest, "body": body });
            let line =
                json!({ "sent": sent, "ended": sent, "fate": "arrived", "message": message });
            format!("{line}\n")
        };
        let init = |sent| line(sent, "n1", json!({ "type": "init" }));
        let tell = line(200, "n3", json!({ "type": "tell", "seen": { "7": true } }));
        let other = line(300, "n2", json!({ "type": "tell", "message": 8 }));
        let read = |text: String, listed: Option<u64>| {
            let run = tempfile::tempdir().expect("a directory");
            let node = run.path().join("nodes/n1");
            fs::create_dir_all(&node).expect("writable");
            fs::write(node.join(MESSAGES), text).expect("writable");
            if let Some(listed) = listed {
                let mut tally = Tally::default();
                tally.listed = listed;
                tally.save(&node).expect("writable");
            }
            let messages = Messages::read(run.path(), 100);
            let why = messages.explain("n3", 7, Nanos(u64::MAX), &[]);
            (why.expect("a record"), messages.about(None).len())
        };
        for listed in [None, Some(3)] {
            let (why, drawn) = read(format!("{}{tell}{other}{{", init(50)), listed);
            assert!(why.starts_with("n3 forgot") && drawn == 3, "{why}");
        }
        for (text, listed) in [
            (format!("{}{other}", &tell[9..]), None),
            (other.clone(), None),
            (format!("{}{other}", init(250)), None),
            (format!("{}{}{other}", init(50), &tell[..9]), None),
            (init(50), Some(3)),
        ] {
            let (why, drawn) = read(text, listed);
            assert!(why.starts_with("Only a part") && drawn == 0, "{why}");
        }
    }

    #[test]
    fn the_explanation_says_why_a_message_was_dropped() {
        let text = record(&[(1, Fate::Lost), (3, Fate::Cut)]);
        let text = text.explain("n3", 7, Nanos(u64::MAX), &[]);
        assert_eq!(
            text.as_deref(),
            Some(
                "It was sent to n3 2 times, the last time by n1 at 0:03.000, but a partition dropped it, and nobody sent it again."
            )
        );
        // Nobody sent the value to n4, because n3 never had it.
        let text = record(&[(3, Fate::Cut)]).explain("n4", 7, Nanos(u64::MAX), &[]);
        assert_eq!(
            text.as_deref(),
            Some(
                "No node ever sent 7 to n4. n1 sent it to n3 once at 0:03.000, but a partition dropped it, and nobody sent it again."
            )
        );
    }
}

//! The calls on message logs, as in Kafka and similar systems, and their JSON form. Each log is a partition of a topic, and is
//! identified by a key. A producer sends a message to a log and learns the message's offset. A consumer chooses its logs
//! (`assign`) or lets the system choose (`subscribe`), and then polls for the next messages. The calls have the same names as in
//! Jepsen's workload `kafka`.
//!
//! ```text
//! {"f":"send","value":[["send",1,7]]}                    → [["send",1,[0,7]]]
//! {"f":"poll","value":[["poll"]]}                        → [["poll",{"1":[[0,7],[1,8]]}]]
//! {"f":"txn","value":[["poll"],["send",1,9]]}            both in one transaction
//! {"f":"assign","value":[1,2]}, {"f":"subscribe","value":[1,2]}, {"f":"crash"}
//! ```
//!
//! In a result, a pair such as `[0,7]` is an offset and a message.
//!
//! Jepsen writes two pieces of information into separate fields. schism puts them into `value` instead:
//!
//! - If an `assign` tells the consumer to read its logs from the start, the value is `{"keys":[1,2],"seek-to-beginning?":true}`.
//! - If a consumer gained or lost logs during a call, the result ends with the keys of those logs: `["rebalance",[1,2]]`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::json::{as_in_objects, key, parse, parse_or_nothing, text, unknown};
use crate::{Codec, Fields, Key, Operation};

/// Logs of integers, one for each key. They start empty.
#[derive(Debug, Clone, PartialEq)]
pub struct Log;

/// A call of a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LogCall {
    /// Consumes exactly these logs from now on. If a log was already assigned, the client keeps its position in that log.
    Assign {
        /// The logs.
        keys: Vec<Key>,
        /// Whether to begin at the start of each log.
        from_start: bool,
    },
    /// Subscribes to these logs. The system decides which of them the client consumes.
    Subscribe(Vec<Key>),
    /// Performs these sends and polls in order. If the system has transactions, all steps are in one transaction.
    Do(Box<[LogStep]>),
    /// Discards the client with its state, and creates a new one.
    Crash,
    /// Asks where these logs are stored. The answer is only for people, and checkers ignore it.
    Locate(Vec<Key>),
}

/// One step of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LogStep {
    /// Appends a message to a log.
    Send {
        /// The log.
        key: Key,
        /// The message.
        value: i64,
    },
    /// Returns the next messages in the logs of this consumer.
    Poll,
}

/// The answer to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LogReturn {
    /// The call succeeded and has no result.
    Done,
    /// The results of the steps.
    Did {
        /// The results, in the order of the steps.
        steps: Box<[LogSeen]>,
        /// The logs that this consumer gained or lost during the call.
        rebalanced: Box<[Key]>,
    },
}

/// The result of one step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LogSeen {
    /// The message was sent and has this offset; `None` if the offset is unknown.
    Sent(Option<i64>),
    /// The messages that the poll returned, by log.
    Polled(Vec<(Key, Vec<Record>)>),
}

/// A message, with its offset if it is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Record {
    /// The position in the log.
    pub offset: Option<i64>,
    /// The message.
    pub value: i64,
}

impl Operation for Log {
    type Call = LogCall;
    type Return = LogReturn;
}

/// An assignment in its long form, which says where to begin.
#[derive(Deserialize)]
struct Assignment {
    keys: Vec<Key>,
    #[serde(rename = "seek-to-beginning?", default)]
    from_start: bool,
}

impl Codec for Log {
    fn encode_call(call: &LogCall) -> Fields {
        let value = match call {
            LogCall::Assign {
                keys,
                from_start: true,
            } => {
                let keys = text(keys);
                Some(format!(r#"{{"keys":{keys},"seek-to-beginning?":true}}"#))
            }
            LogCall::Assign { keys, .. } | LogCall::Subscribe(keys) | LogCall::Locate(keys) => {
                Some(text(keys))
            }
            LogCall::Do(steps) => Some(asked(steps)),
            LogCall::Crash => None,
        };
        Fields {
            f: Self::name(call),
            key: None,
            value,
        }
    }

    fn encode_return(call: &LogCall, ret: &LogReturn) -> Option<String> {
        match (call, ret) {
            (LogCall::Do(asked), LogReturn::Did { steps, rebalanced }) => {
                Some(did(asked, steps, rebalanced))
            }
            _ => None,
        }
    }

    fn decode_call(f: &str, _: Option<Key>, value: Option<&RawValue>) -> Result<LogCall, String> {
        Ok(match f {
            "assign" => match value.is_some_and(|value| value.get().starts_with('{')) {
                true => {
                    let Assignment { keys, from_start } = parse(f, value)?;
                    LogCall::Assign {
                        keys: list(keys),
                        from_start,
                    }
                }
                false => LogCall::Assign {
                    keys: list(parse(f, value)?),
                    from_start: false,
                },
            },
            "subscribe" => LogCall::Subscribe(list(parse(f, value)?)),
            "poll" | "send" | "txn" => {
                let steps = parts(f, value)?;
                let steps: Result<_, String> = steps.iter().map(|part| step(part)).collect();
                LogCall::Do(steps?)
            }
            "crash" => LogCall::Crash,
            "debug-topic-partitions" => {
                LogCall::Locate(parse_or_nothing(f, value)?.unwrap_or_default())
            }
            other => {
                let has = "send, poll, txn, assign, subscribe, crash and debug-topic-partitions";
                return Err(unknown("a log", other, has));
            }
        })
    }

    fn decode_return(call: &LogCall, value: Option<&RawValue>) -> Result<LogReturn, String> {
        let LogCall::Do(asked) = call else {
            return Ok(LogReturn::Done);
        };
        let mut parts = parts(name(asked), value)?;
        let mut rebalanced: Vec<Key> = Vec::new();
        if parts.len() == asked.len() + 1
            && let Some([what, keys]) = parts.last().map(Vec::as_slice)
            && what.get() == r#""rebalance""#
        {
            rebalanced = list(parse("rebalance", Some(keys))?);
            parts.pop();
        }
        if parts.len() != asked.len() {
            let (had, came) = (asked.len(), parts.len());
            return Err(format!(
                "the operation has {had} steps, but its completion has {came}"
            ));
        }
        let both = asked.iter().zip(&parts);
        let steps: Result<_, String> = both.map(|(asked, part)| seen(asked, part)).collect();
        Ok(LogReturn::Did {
            steps: steps?,
            rebalanced: rebalanced.into(),
        })
    }

    fn name(call: &LogCall) -> &'static str {
        match call {
            LogCall::Assign { .. } => "assign",
            LogCall::Subscribe(_) => "subscribe",
            LogCall::Do(steps) => name(steps),
            LogCall::Crash => "crash",
            LogCall::Locate(_) => "debug-topic-partitions",
        }
    }

    /// Returns `None`: a transaction may use several logs.
    fn key(_: &LogCall) -> Option<&Key> {
        None
    }

    fn describe_call(call: &LogCall) -> String {
        let list = |keys: &[Key]| {
            let shown: Vec<String> = keys.iter().take(16).map(Key::to_string).collect();
            match keys.len() - shown.len() {
                0 => shown.join(" "),
                more => format!("{} and {more} more", shown.join(" ")),
            }
        };
        match call {
            LogCall::Assign { keys, from_start } => {
                let start = if *from_start { " from the start" } else { "" };
                format!("assign {}{start}", list(keys))
            }
            LogCall::Subscribe(keys) => format!("subscribe {}", list(keys)),
            LogCall::Do(steps) => describe(steps, None),
            LogCall::Crash => "crash".to_owned(),
            LogCall::Locate(keys) => format!("locate {}", list(keys)),
        }
    }

    fn describe(call: &LogCall, ret: &LogReturn) -> String {
        match (call, ret) {
            (LogCall::Do(asked), LogReturn::Did { steps, .. }) => describe(asked, Some(steps)),
            _ => Self::describe_call(call),
        }
    }
}

/// Returns Jepsen's name for a call with these steps.
fn name(steps: &[LogStep]) -> &'static str {
    let polls = steps.iter().filter(|step| **step == LogStep::Poll).count();
    match polls {
        0 if !steps.is_empty() => "send",
        n if n == steps.len() && n > 0 => "poll",
        _ => "txn",
    }
}

/// Normalizes keys to match the keys in poll results: `"1"` becomes `1`. In a poll result, the keys are the field names of a JSON
/// object, so `"1"` and `1` look the same there.
fn list(keys: Vec<Key>) -> Vec<Key> {
    keys.into_iter().map(as_in_objects).collect()
}

/// Splits each step into the list of its parts.
fn parts<'a>(f: &str, value: Option<&'a RawValue>) -> Result<Vec<Vec<&'a RawValue>>, String> {
    let text = value.ok_or_else(|| format!("{f} needs a \"value\""))?.get();
    serde_json::from_str(text).map_err(|_| format!("{f} cannot have the value {text}"))
}

fn wrong(part: &[&RawValue]) -> String {
    let words: Vec<&str> = part.iter().map(|word| word.get()).collect();
    let words = words.join(",");
    format!("a step is [\"send\",KEY,VALUE] or [\"poll\"], not [{words}]")
}

fn step(part: &[&RawValue]) -> Result<LogStep, String> {
    let words: Vec<&str> = part.iter().map(|word| word.get()).collect();
    match words[..] {
        [r#""poll""#] | [r#""poll""#, "null" | "{}"] => Ok(LogStep::Poll),
        [r#""send""#, key, value] => Ok(LogStep::Send {
            key: as_in_objects(serde_json::from_str(key).map_err(|_| wrong(part))?),
            value: serde_json::from_str(value).map_err(|_| wrong(part))?,
        }),
        _ => Err(wrong(part)),
    }
}

/// The written form of an offset and a message: `[0,7]`.
type Pair = (Option<i64>, i64);

fn seen(asked: &LogStep, part: &[&RawValue]) -> Result<LogSeen, String> {
    let words: Vec<&str> = part.iter().map(|word| word.get()).collect();
    let another = || "a step differs between the operation and its completion".to_owned();
    match (asked, &words[..]) {
        (LogStep::Poll, [r#""poll""#]) => Ok(LogSeen::Polled(Vec::new())),
        (LogStep::Poll, [r#""poll""#, came]) => {
            let came: Option<BTreeMap<String, Vec<Pair>>> = serde_json::from_str(came)
                .map_err(|_| format!("a poll returns {{KEY: [[OFFSET,VALUE] …]}}, not {came}"))?;
            let logs = came.unwrap_or_default().into_iter();
            let mut logs: Vec<(Key, Vec<Record>)> = logs
                .map(|(name, pairs)| {
                    let record = |(offset, value)| Record { offset, value };
                    (key(&name), pairs.into_iter().map(record).collect())
                })
                .collect();
            logs.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
            Ok(LogSeen::Polled(logs))
        }
        (LogStep::Send { key, value }, [r#""send""#, to, came]) => {
            let to = as_in_objects(serde_json::from_str(to).map_err(|_| wrong(part))?);
            let (offset, sent): Pair = match serde_json::from_str(came) {
                Ok(pair) => pair,
                // This answer has only the message, and no offset.
                Err(_) => (None, serde_json::from_str(came).map_err(|_| wrong(part))?),
            };
            match to == *key && sent == *value {
                true => Ok(LogSeen::Sent(offset)),
                false => Err(another()),
            }
        }
        _ => Err(another()),
    }
}

fn asked(steps: &[LogStep]) -> String {
    let step = |step: &LogStep| match step {
        LogStep::Send { key, value } => format!(r#"["send",{},{value}]"#, text(key)),
        LogStep::Poll => r#"["poll"]"#.to_owned(),
    };
    let steps: Vec<String> = steps.iter().map(step).collect();
    format!("[{}]", steps.join(","))
}

fn did(asked: &[LogStep], steps: &[LogSeen], rebalanced: &[Key]) -> String {
    let mut parts: Vec<String> = Vec::new();
    for both in asked.iter().zip(steps) {
        parts.push(match both {
            (LogStep::Send { key, value }, LogSeen::Sent(offset)) => {
                format!(r#"["send",{},{}]"#, text(key), text(&(offset, value)))
            }
            (_, LogSeen::Polled(logs)) => {
                let logs = logs.iter().map(|(key, records)| {
                    let pairs: Vec<Pair> = records.iter().map(|r| (r.offset, r.value)).collect();
                    format!("{}:{}", text(&key.to_string()), text(&pairs))
                });
                let logs: Vec<String> = logs.collect();
                format!(r#"["poll",{{{}}}]"#, logs.join(","))
            }
            (LogStep::Poll, LogSeen::Sent(_)) => r#"["poll"]"#.to_owned(),
        });
    }
    if !rebalanced.is_empty() {
        parts.push(format!(r#"["rebalance",{}]"#, text(&rebalanced)));
    }
    format!("[{}]", parts.join(","))
}

/// Describes a call for people: `send 7 to log 1 (at 0), poll → log 1: 7@0 8@1`.
fn describe(asked: &[LogStep], did: Option<&[LogSeen]>) -> String {
    let step = |(at, step): (usize, &LogStep)| match (step, did.and_then(|did| did.get(at))) {
        (LogStep::Send { key, value }, Some(LogSeen::Sent(Some(offset)))) => {
            format!("send {value} to log {key} (at {offset})")
        }
        (LogStep::Send { key, value }, _) => format!("send {value} to log {key}"),
        (LogStep::Poll, Some(LogSeen::Polled(logs))) => {
            let logs: Vec<String> = logs.iter().map(log).collect();
            match logs.is_empty() {
                true => "poll → nothing".to_owned(),
                false => format!("poll → {}", logs.join(", ")),
            }
        }
        (LogStep::Poll, _) => "poll".to_owned(),
    };
    asked
        .iter()
        .enumerate()
        .map(step)
        .collect::<Vec<_>>()
        .join(", ")
}

fn log((key, records): &(Key, Vec<Record>)) -> String {
    const SHOWN: usize = 6;
    let show = |record: &Record| match record.offset {
        Some(offset) => format!(" {}@{offset}", record.value),
        None => format!(" {}", record.value),
    };
    let mut text = format!("log {key}:");
    text.extend(records.iter().take(SHOWN).map(show));
    if records.len() > SHOWN {
        text.push_str(&format!(" and {} more", records.len() - SHOWN));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::json::tests::{refused, there_and_back};

    fn raw(text: &str) -> Box<RawValue> {
        RawValue::from_string(text.to_owned()).expect("JSON")
    }

    #[test]
    fn calls_and_returns_survive_a_round_trip() {
        let send = |key, value| LogStep::Send { key, value };
        let x = || Key::Text("x".into());
        let txn = LogCall::Do(
            [
                LogStep::Poll,
                send(Key::Int(1), 7),
                send(x(), -8),
                LogStep::Poll,
            ]
            .into(),
        );
        let record = |offset, value| Record { offset, value };
        let did = LogReturn::Did {
            steps: [
                LogSeen::Polled(vec![
                    (Key::Int(1), vec![record(Some(0), 3), record(None, 4)]),
                    (x(), vec![]),
                ]),
                LogSeen::Sent(Some(5)),
                LogSeen::Sent(None),
                LogSeen::Polled(vec![]),
            ]
            .into(),
            rebalanced: [Key::Int(2)].into(),
        };
        there_and_back::<Log>(&txn, &did);
        let none = || LogReturn::Did {
            steps: [].into(),
            rebalanced: [].into(),
        };
        there_and_back::<Log>(&LogCall::Do([].into()), &none());
        for from_start in [false, true] {
            let keys = vec![Key::Int(1), x()];
            there_and_back::<Log>(&LogCall::Assign { keys, from_start }, &LogReturn::Done);
        }
        there_and_back::<Log>(&LogCall::Subscribe(vec![x()]), &LogReturn::Done);
        there_and_back::<Log>(&LogCall::Locate(vec![]), &LogReturn::Done);
        there_and_back::<Log>(&LogCall::Crash, &LogReturn::Done);
        assert_eq!(
            Log::describe(&txn, &did),
            "poll → log 1: 3@0 4, log x:, send 7 to log 1 (at 5), send -8 to log x, poll → nothing"
        );
    }

    #[test]
    fn names_are_jepsens() {
        let f = |text: &str, f: &str| {
            let call = Log::decode_call(f, None, Some(&raw(text))).expect("a call");
            Log::encode_call(&call).f
        };
        assert_eq!(f(r#"[["send",1,2]]"#, "send"), "send");
        assert_eq!(f(r#"[["poll"]]"#, "poll"), "poll");
        assert_eq!(f(r#"[["poll"],["send",1,2]]"#, "txn"), "txn");
    }

    /// Tests keys such as `"1"`. Maelstrom's clients send `"1"`, and their polls return `{"1": …}`.
    #[test]
    fn names_that_look_like_numbers_are_the_same_keys_everywhere() {
        let sent = raw(r#"[["send","1",7]]"#);
        let sent = Log::decode_call("send", None, Some(&sent)).expect("a call");
        let (key, value) = (Key::Int(1), 7);
        assert_eq!(sent, LogCall::Do([LogStep::Send { key, value }].into()));
        let came = raw(r#"[["send","1",[0,7]]]"#);
        Log::decode_return(&sent, Some(&came)).expect("the same step");
    }

    #[test]
    fn malformed_or_mismatched_steps_are_refused() {
        let call = Log::decode_call("send", None, Some(&raw(r#"[["send",1,2]]"#))).expect("a call");
        let back = |text: &str| Log::decode_return(&call, Some(&raw(text)));
        assert_eq!(
            back(r#"[["send",1,2]]"#),
            Ok(LogReturn::Did {
                steps: [LogSeen::Sent(None)].into(),
                rebalanced: [].into()
            })
        );
        assert_eq!(
            back("[]"),
            Err("the operation has 1 steps, but its completion has 0".to_owned())
        );
        assert_eq!(
            back(r#"[["send",1,[0,3]]]"#),
            Err("a step differs between the operation and its completion".to_owned())
        );
        assert_eq!(
            refused::<Log>("send", Some(r#"[["put",1]]"#)),
            r#"a step is ["send",KEY,VALUE] or ["poll"], not ["put",1]"#
        );
    }
}

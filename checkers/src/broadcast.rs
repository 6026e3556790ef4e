//! The checker `broadcast`: every message that is sent to one node eventually reaches all nodes.
//!
//! A message is *known* if a node acknowledged it or returned it in a read. Since messages may take some time to spread, a node
//! may lack known messages during the run. So the checker ignores missing messages in all but the last read of each node. It also
//! ignores them in that read if the read began less than two seconds after the last message was sent. If another tool
//! recorded final reads, each of them is the last read of a node, and no other read is. Without them, a pass needs a read of all
//! known messages from every process. The checker reports
//! - `forgotten-message`: the last read of a node lacks a message that this node returned earlier;
//! - `missing-message`: the last read of a node lacks a known message that this node never returned;
//! - `phantom-value`: a read (not necessarily the last) contains a message that nobody sent;
//! - `aborted-read`: a read (not necessarily the last) contains a message whose sends all failed.
//!
//! **Sound** (all reported violations are real) if messages spread within two seconds, and all faults were healed at least two
//! seconds before the last reads. **Incomplete**: if a node is not read again at the end, its missing messages are not noticed.
//! The check takes O(reads × messages) time. The workload is modelled on the `broadcast` workload of Kyle Kingsbury's Maelstrom.
//! Unlike this checker, Maelstrom's checker lets a node lack a message as long as another node has it.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use history::{
    History, NodeId, Outcome,
    ops::{Set, SetCall, SetOp, SetReturn},
};

use crate::{
    Budget, Cause, Checker, Detail, Finding, Verdict,
    final_reads::{FinalReads, of_everybody},
    findings::{CERTAIN, Findings, Told, UNLESS_MISREPORTED, evidence},
    words::{Words, capital},
};

/// The time within which the last message must reach every node.
pub(crate) const PATIENCE: Duration = Duration::from_secs(2);

/// A checker for messages that must reach every node.
#[derive(Debug, Clone, Copy, Default)]
pub struct Everywhere;

impl Checker<Set> for Everywhere {
    fn name(&self) -> &str {
        "broadcast"
    }

    fn decides(&self) -> String {
        "in the end every node has every message that was acknowledged or read, and no message that was never sent"
            .to_owned()
    }

    fn limits(&self) -> &'static str {
        "sound if messages propagate within two seconds and faults are healed two seconds before the last reads; \
         incomplete: only the last read of each node is searched for missing messages"
    }

    fn check(&self, history: &History<Set>, _: Budget) -> Verdict {
        let sent = Sent::of(history);
        let mut findings = Findings::new(history, "broadcast");
        let mut nodes: BTreeMap<Option<NodeId>, Vec<usize>> = BTreeMap::new();
        for (at, span) in history.spans().iter().enumerate() {
            if let Outcome::Ok(SetReturn::Elements(all)) = &span.outcome {
                nodes.entry(span.node).or_default().push(at);
                sent.judge_origin(history, at, all, &mut findings);
            }
        }
        let finals = FinalReads::expected_in(history, is_read);
        let spans = history.spans();
        // Returns the reads of a node up to a final read. If the node is not known, the process stands for it.
        let up_to = |last: &usize| {
            let (node, process) = (spans[*last].node, spans[*last].process);
            let reads = nodes.get(&node).into_iter().flatten().copied();
            reads
                .filter(|at| at <= last && (node.is_some() || spans[*at].process == process))
                .collect()
        };
        let each: Vec<Vec<usize>> = match &finals {
            Some(finals) => finals.answered.iter().map(up_to).collect(),
            None => nodes.values().cloned().collect(),
        };
        let (mut whole, mut hurried) = (0, 0);
        for reads in &each {
            match judge_node(history, &sent, reads, finals.is_some(), &mut findings) {
                Some(true) => whole += 1,
                Some(false) => {}
                None => hurried += 1,
            }
        }
        let unknown = |code: &str, text: String| {
            Verdict::Unknown(Cause {
                code: code.to_owned(),
                text,
                remedy: "read every node at the end, after all faults are healed".to_owned(),
            })
        };
        let verdict = findings.or_else(|| match (sent.known.len() as u64, whole) {
            (0, _) => unknown(
                "broadcast/nothing-sent",
                "no message was acknowledged".to_owned(),
            ),
            _ if hurried > 0 => {
                let text =
                    format!("{hurried} nodes lacked messages, but were read too soon to judge");
                unknown("broadcast/no-time", text)
            }
            (_, 0) if finals.is_none() => {
                unknown("broadcast/no-time", "no read succeeded".to_owned())
            }
            (known, whole) => Verdict::Pass(evidence(
                [("messages", known), ("nodes that have them all", whole)],
                Vec::new(),
            )),
        });
        let has_all = |at: usize| {
            let has: BTreeSet<&i64> = elements(history, at).iter().collect();
            sent.known.keys().all(|message| has.contains(message))
        };
        match finals {
            Some(finals) => finals.qualify(verdict),
            None => of_everybody(history, is_read, has_all, verdict),
        }
    }
}

/// Returns the node that lacks a message, and the message. Returns `None` if the finding is not about a missing message.
pub fn lacking(finding: &Finding) -> Option<(&str, i64)> {
    match *finding.detail.as_ref()? {
        Detail::LacksMessage(message) => Some((finding.nodes.first()?, message)),
        Detail::ProgressNotice | Detail::Assertion(_) => None,
    }
}

fn is_read(call: &SetCall) -> bool {
    call.op == SetOp::Read
}

/// Returns the messages that a call read.
fn elements(history: &History<Set>, at: usize) -> &[i64] {
    match &history.spans()[at].outcome {
        Outcome::Ok(SetReturn::Elements(all)) => all,
        _ => &[],
    }
}

/// Returns `remark` if the call is from another tool's history. Those name no nodes.
fn if_foreign(history: &History<Set>, at: usize, remark: &'static str) -> &'static str {
    history.spans()[at].node.map_or(remark, |_| "")
}

/// The messages of a history.
struct Sent {
    /// For each known message, the first call that acknowledged or returned it.
    known: BTreeMap<i64, usize>,
    /// For each message, a call that tried to send it. A call that may have succeeded is preferred to one that failed.
    tried: BTreeMap<i64, usize>,
    /// The messages for which every attempt failed.
    failed: BTreeSet<i64>,
    /// The call that sent the last message.
    last: Option<usize>,
}

impl Sent {
    fn of(history: &History<Set>) -> Self {
        let (mut tried, mut seen) = (BTreeMap::new(), BTreeMap::new());
        let (mut failed, mut possible) = (BTreeSet::new(), BTreeSet::new());
        let mut last = None;
        for (at, span) in history.spans().iter().enumerate() {
            match (span.call.op, &span.outcome) {
                (SetOp::Add(v), outcome) => {
                    // Prefer an attempt that may have succeeded to one that failed.
                    if matches!(outcome, Outcome::Fail(_)) {
                        tried.entry(v).or_insert(at);
                    } else {
                        tried.insert(v, at);
                    }
                    last = Some(at);
                    match outcome {
                        Outcome::Fail(_) => drop(failed.insert(v)),
                        Outcome::Info(_) => drop(possible.insert(v)),
                        Outcome::Ok(_) => {
                            possible.insert(v);
                            seen.entry(v).or_insert(at);
                        }
                    }
                }
                (SetOp::Read, Outcome::Ok(SetReturn::Elements(all))) => {
                    for v in all {
                        seen.entry(*v).or_insert(at);
                    }
                }
                (SetOp::Read, _) => {}
            }
        }
        failed.retain(|v| !possible.contains(v));
        // Do not require nodes to have a message that nobody sent, or whose sends all failed. `judge_origin` reports such
        // messages.
        seen.retain(|v, _| tried.contains_key(v) && !failed.contains(v));
        Self {
            known: seen,
            tried,
            failed,
            last,
        }
    }

    /// Checks each message in a read, and reports it if nobody sent it or if all attempts to send it failed.
    fn judge_origin(
        &self,
        history: &History<Set>,
        at: usize,
        read: &[i64],
        findings: &mut Findings<'_>,
    ) {
        let words = Words(history);
        let told = |title: &str, explanation, confidence| Told {
            title: title.to_owned(),
            explanation,
            key: None,
            confidence,
            minimal: true,
        };
        for v in read {
            let got = || format!("{} read {v}.", capital(&words.place(at)));
            match self.tried.get(v) {
                None => findings.add("phantom-value", &[at], || {
                    let remark =
                        if_foreign(history, at, " Maelstrom does not look for such messages.");
                    let text = format!("{} Nobody ever sent this message.{remark}", got());
                    told("message from nowhere", text, CERTAIN)
                }),
                Some(failed) if self.failed.contains(v) => {
                    findings.add("aborted-read", &[at, *failed], || {
                        let text = format!("{} {}", got(), words.call(*failed));
                        told("message of a failed operation", text, UNLESS_MISREPORTED)
                    });
                }
                Some(_) => {}
            }
        }
    }
}

/// Reports the known messages that the last read of a node lacks. Returns whether the read has all of them. Returns `None` if
/// the read lacks some, but came too soon after the last message to be judged. A read that `is_final` is never too soon.
fn judge_node(
    history: &History<Set>,
    sent: &Sent,
    reads: &[usize],
    is_final: bool,
    findings: &mut Findings<'_>,
) -> Option<bool> {
    let words = Words(history);
    let elements = |at: usize| elements(history, at);
    let last = *reads.last()?;
    let has: BTreeSet<&i64> = elements(last).iter().collect();
    let lacks: Vec<(&i64, &usize)> = sent
        .known
        .iter()
        .filter(|(v, _)| !has.contains(v))
        .collect();
    if lacks.is_empty() {
        return Some(true);
    }
    let quiet = sent.last.map(|at| words.span(at));
    let quiet = quiet.map_or_else(Default::default, |span| span.end.unwrap_or(span.start));
    let waited = words.span(last).start.since(quiet) >= PATIENCE;
    if !waited && !is_final {
        return None;
    }
    let node = match words.span(last).node {
        Some(_) => history.node_name(words.span(last)).to_owned(),
        None => format!("the node of {}", words.who(last)),
    };
    let subject = on(&words, last);
    let when = |at: usize| words.span(at).start;
    for (v, shown) in lacks {
        let had = reads.iter().rev().find(|at| elements(**at).contains(v));
        let remark = if_foreign(
            history,
            last,
            " Maelstrom may pass such a run if another node has the message.",
        );
        let told = |title, explanation: String| Told {
            title,
            explanation: explanation + remark,
            key: None,
            confidence: CERTAIN,
            minimal: waited,
        };
        match had {
            Some(had) => findings.add_detailed("forgotten-message", &[sent.tried[v], *had, last], Detail::LacksMessage(*v), Some(&node), || {
                let text = format!(
                    "{subject} had the message {v} at {}, but no longer had it at {}.",
                    when(*had),
                    when(last)
                );
                told(format!("{node} forgot the message {v}"), text)
            }),
            None => findings.add_detailed("missing-message", &[sent.tried[v], *shown, last], Detail::LacksMessage(*v), Some(&node), || {
                let shown = match words.span(*shown).call.op {
                    SetOp::Add(_) => {
                        format!("{} acknowledged the message {v} at {}.", on(&words, *shown), ended(&words, *shown))
                    }
                    SetOp::Read => format!("{} had the message {v} at {}.", on(&words, *shown), ended(&words, *shown)),
                };
                let text = format!(
                    "{shown} {subject} lacked this message at {}, {} later, and had never returned it before.",
                    when(last),
                    words.later(sent.known[v], last)
                );
                told(format!("{node} never got the message {v}"), text)
            }),
        }
    }
    Some(false)
}

/// Returns the name of a call's node, for the start of a sentence.
fn on(words: &Words<'_, Set>, at: usize) -> String {
    let span = words.span(at);
    span.node.map_or_else(
        || format!("The node of {}", words.who(at)),
        |_| words.0.node_name(span).to_owned(),
    )
}

fn ended(words: &Words<'_, Set>, at: usize) -> history::Nanos {
    let span = words.span(at);
    span.end.unwrap_or(span.start)
}

#[cfg(test)]
mod tests {
    use history::{Event, Index, Key, Moment, Nanos, Nodes, Process, Reason, ops::SetCall};

    use super::*;

    /// Judges a history in which no calls overlap. Each call is given by its time in seconds, its node, its operation and its
    /// outcome.
    fn judged(calls: &[(u64, &str, SetOp, Outcome<SetReturn>)]) -> Verdict {
        let nodes = Nodes::new(["n1", "n2", "n3"]);
        let mut events = Vec::new();
        for (second, node, op, outcome) in calls {
            let named = nodes.iter().find(|(_, name)| name == node);
            let mut add = |moment| {
                events.push(Event {
                    index: Index(events.len() as u32),
                    time: Nanos(second * 1_000_000_000 + events.len() as u64),
                    process: Process(0),
                    node: named.map(|(id, _)| id),
                    moment,
                });
            };
            let key: Option<Key> = None;
            add(Moment::Invoke(SetCall { key, op: *op }));
            add(Moment::Complete(outcome.clone()));
        }
        let history = History::new(nodes, events).expect("the events form a history");
        Everywhere.check(&history, Budget::default())
    }

    fn read(all: &[i64]) -> Outcome<SetReturn> {
        Outcome::Ok(SetReturn::Elements(all.to_vec()))
    }

    const DONE: Outcome<SetReturn> = Outcome::Ok(SetReturn::Done);

    fn only(verdict: Verdict) -> (String, String, String) {
        match verdict {
            Verdict::Fail(mut found) if found.len() == 1 => {
                let found = found.remove(0);
                let lacks = found.code.ends_with("-message");
                assert_eq!(lacking(&found), lacks.then_some(("n3", 7)));
                (found.code, found.title, found.explanation)
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn late_messages_are_legal_if_every_node_has_them_in_the_end() {
        let calls = [
            (0, "n1", SetOp::Add(1), DONE),
            (1, "n2", SetOp::Read, read(&[])),
            (2, "n2", SetOp::Add(2), DONE),
            (5, "n1", SetOp::Read, read(&[2, 1])),
            (5, "n2", SetOp::Read, read(&[1, 2])),
        ];
        assert_eq!(judged(&calls).word(), "pass");
        // The node was read only one second after the message was sent, which is too soon to judge it.
        let hurried = [
            (0, "n1", SetOp::Add(1), DONE),
            (1, "n2", SetOp::Read, read(&[])),
        ];
        assert_eq!(judged(&hurried).word(), "unknown");
        assert_eq!(
            judged(&[(9, "n1", SetOp::Read, read(&[]))]).word(),
            "unknown"
        );
    }

    #[test]
    fn forgotten_messages_and_missing_messages_are_told_apart() {
        let calls = [
            (0, "n1", SetOp::Add(7), DONE),
            (1, "n3", SetOp::Read, read(&[7])),
            (9, "n1", SetOp::Read, read(&[7])),
            (9, "n3", SetOp::Read, read(&[])),
        ];
        let (code, title, text) = only(judged(&calls));
        assert_eq!(code, "forgotten-message");
        assert_eq!(title, "n3 forgot the message 7");
        assert!(
            text.starts_with("n3 had the message 7 at 0:01.000, but no longer"),
            "{text}"
        );
        let calls = [
            (0, "n1", SetOp::Add(7), DONE),
            (9, "n1", SetOp::Read, read(&[7])),
            (9, "n3", SetOp::Read, read(&[])),
        ];
        let (code, title, _) = only(judged(&calls));
        assert_eq!(code, "missing-message");
        assert_eq!(title, "n3 never got the message 7");
    }

    #[test]
    fn messages_that_nobody_sent_are_found_and_need_not_spread() {
        let calls = [
            (0, "n1", SetOp::Add(1), DONE),
            (9, "n1", SetOp::Read, read(&[1, 5])),
            (9, "n2", SetOp::Read, read(&[1])),
        ];
        assert_eq!(only(judged(&calls)).0, "phantom-value");
        let failed = Outcome::Fail(Reason::new("refused"));
        let calls = [
            (0, "n1", SetOp::Add(1), failed),
            (9, "n1", SetOp::Read, read(&[1])),
        ];
        assert_eq!(only(judged(&calls)).0, "aborted-read");
    }
}

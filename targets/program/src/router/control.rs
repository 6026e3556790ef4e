//! Carries out the commands, such as `kill n1`, that schism sends to the router. The router is the process that starts the nodes
//! and forwards their messages.

use std::{io, time::Duration};

use control::Slow;
use rustix::process::Signal;
use serde_json::{Value, json};

use super::{Load, Router};
use crate::process::State;

impl Router {
    /// Carries out a command and returns its answer. `of` identifies the connection that sent the command. Returns `None` if
    /// the command is `reaches`, which is answered later, when its test message has come back or was dropped.
    pub(super) fn obey(&mut self, of: u64, line: &str) -> Option<Value> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let result = match words[..] {
            ["reaches", from, to] => match (self.position(from), self.position(to)) {
                (Some(_), Some(_)) => {
                    self.probe(of, false, from, to);
                    return None;
                }
                _ => Err("no such node".to_owned()),
            },
            _ => self.carry_out(&words),
        };
        Some(match result {
            Ok(value) => json!({ "ok": value }),
            Err(why) => json!({ "error": why }),
        })
    }

    fn carry_out(&mut self, words: &[&str]) -> Result<Value, String> {
        let done = |result: io::Result<()>| match result {
            Ok(()) => Ok(Value::Null),
            Err(e) => Err(e.to_string()),
        };
        match *words {
            ["health"] => {
                let health: Vec<_> = self.members.iter().map(super::Member::health).collect();
                return Ok(json!(health));
            }
            ["complaints"] => return Ok(self.complaints().into()),
            ["save"] => {
                self.trace.flush();
                self.tally.listed = self.trace.lines;
                return done(self.tally.save(&self.dir));
            }
            ["topology"] => {
                self.tell_neighbours(self.layout.topology.of(&self.layout.nodes));
                return Ok(Value::Null);
            }
            _ => {}
        }
        let (command, rest) = words.split_first().ok_or("no command")?;
        let name = *rest.first().ok_or("the node name is missing")?;
        let node = self.position(name);
        let node = node.ok_or_else(|| format!("unknown node {name:?}"))?;
        let signal = |signal| match self.members[node].process() {
            Some(process) => done(process.signal(signal)),
            None => Ok(Value::Null),
        };
        match (*command, &rest[1..]) {
            ("start", []) => done(self.start(node)),
            ("kill", []) => signal(Signal::KILL),
            ("terminate", []) => signal(Signal::TERM),
            ("pause", []) => signal(Signal::STOP),
            ("resume", []) => signal(Signal::CONT),
            ("state", []) => {
                let process = self.members[node].process();
                Ok(match process.map_or(State::Gone, |p| p.state()) {
                    State::Running => "running",
                    State::Paused => "paused",
                    State::Gone => "gone",
                }
                .into())
            }
            ("ending", []) => {
                self.notice_end(node);
                Ok(self.members[node].ending.clone().into())
            }
            ("ready", []) => Ok(self.members[node].is_ready().into()),
            ("cut", [fault, from @ ..]) => {
                let from = from.iter().map(|from| (*from).to_owned());
                self.network.cut(fault, name, from);
                Ok(Value::Null)
            }
            ("slow", [fault, seed, from @ ..]) => {
                let seed = seed.parse().map_err(|_| "the seed is not a number")?;
                let from = from.iter().map(|word| slow(word));
                let from = from.collect::<Result<_, _>>()?;
                self.network.slow(fault, name, seed, from);
                Ok(Value::Null)
            }
            ("heal", [fault]) => {
                self.network.heal(fault, name);
                Ok(Value::Null)
            }
            ("remaining", []) => Ok(self.network.remaining(name).join("\n").into()),
            ("dropped", [fault]) => Ok(self.network.dropped(fault, name).into()),
            _ => Err(format!("unknown command {:?}", words.join(" "))),
        }
    }

    /// Tests a link with a message from one node to another. The message can be delayed or lost like any other. `back` is true
    /// if the message is on its way back. `of` identifies the connection that waits for the result.
    fn probe(&mut self, of: u64, back: bool, from: &str, to: &str) {
        match self.network.fate_of_probe(from, to) {
            Some(late) => self.post(late, from, to, Load::Probe { of, back }),
            None => self.answer(of, &json!({ "error": "the network lost the probe" })),
        }
    }

    pub(super) fn probed(&mut self, of: u64, back: bool, from: &str, to: &str) {
        match (self.network.drops(from, to), back) {
            (true, _) => self.answer(of, &json!({ "error": "a cut dropped the probe" })),
            (false, false) => self.probe(of, true, to, from),
            (false, true) => self.answer(of, &json!({ "ok": null })),
        }
    }

    /// Returns a description of each mistake that the nodes' programs made. Repeated mistakes are listed once, with a count.
    fn complaints(&self) -> Vec<String> {
        let complaints = self.complaints.iter().map(|(what, times)| match times {
            1 => what.clone(),
            _ => format!("{what} (and {} more like it)", times - 1),
        });
        complaints.collect()
    }
}

/// Parses a peer with its delay, jitter and loss, such as `n2=40,10,0`.
fn slow(word: &str) -> Result<(String, Slow), String> {
    let parsed = || {
        let (peer, numbers) = word.split_once('=')?;
        let mut numbers = numbers.split(',');
        let slow = Slow {
            delay: numbers.next()?.parse().ok()?,
            jitter: numbers.next()?.parse().ok()?,
            loss: numbers.next()?.parse().ok()?,
        };
        Some((peer.to_owned(), slow))
    };
    parsed().ok_or_else(|| format!("expected FROM=DELAY,JITTER,LOSS, but got {word:?}"))
}

/// The longest time that schism waits for the answer to a message that tests a link. The router also answers if the message
/// was dropped, so only a busy router needs this long.
pub(crate) const PROBE: Duration = Duration::from_secs(4);

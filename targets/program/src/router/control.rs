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
    /// the command is `reaches`, which is answered later, when its test message has come back.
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
            ["cost"] => return Ok(self.cost().into()),
            ["topology"] => {
                self.tell_neighbours(grid(&self.layout.nodes));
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
        if let Some(late) = self.network.fate(from, to).first() {
            self.post(*late, from, to, Load::Probe { of, back });
        }
    }

    pub(super) fn probed(&mut self, of: u64, back: bool, from: &str, to: &str) {
        match (self.network.drops(from, to), back) {
            (true, _) => {}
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

    /// Describes how many messages a call needs on average.
    fn cost(&self) -> Vec<String> {
        let super::Counts {
            between_nodes,
            to_services,
            requests,
        } = self.counts;
        if requests == 0 {
            return Vec::new();
        }
        let per_call = |n: u64| n as f64 / requests as f64;
        let between = per_call(between_nodes);
        let mut cost = format!("{between:.1} messages between nodes per call");
        if to_services > 0 {
            let more = per_call(to_services);
            cost.push_str(&format!(", and {more:.1} to and from services"));
        }
        vec![cost]
    }
}

/// Returns the neighbours of each node on a grid, which is Maelstrom's default topology.
fn grid(nodes: &[String]) -> Value {
    let side = (1..).find(|side| side * side >= nodes.len()).unwrap_or(1);
    let neighbours = |at: usize| {
        let (row, column) = (at / side, at % side);
        let places = [
            (row > 0).then(|| at - side),
            (column > 0).then(|| at - 1),
            (column + 1 < side).then(|| at + 1),
            Some(at + side),
        ];
        let there = places.into_iter().flatten().filter_map(|at| nodes.get(at));
        there.cloned().collect::<Vec<_>>()
    };
    let all = nodes.iter().enumerate();
    all.map(|(at, node)| (node.clone(), Value::from(neighbours(at))))
        .collect()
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

/// The longest time that schism waits for the answer to a message that tests a link.
pub(crate) const PROBE: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_grid_is_connected_and_symmetric() {
        for count in 1..=9 {
            let nodes: Vec<String> = (1..=count).map(|n| format!("n{n}")).collect();
            let grid = grid(&nodes);
            let mut reached = vec!["n1".to_owned()];
            let mut at = 0;
            while let Some(node) = reached.get(at).cloned() {
                for next in grid[&node].as_array().expect("neighbours") {
                    let next = next.as_str().expect("a name").to_owned();
                    let back = grid[&next].as_array().expect("neighbours");
                    assert!(back.iter().any(|b| *b == node), "{grid}");
                    if !reached.contains(&next) {
                        reached.push(next);
                    }
                }
                at += 1;
            }
            assert_eq!(reached.len(), count, "{grid}");
        }
    }
}

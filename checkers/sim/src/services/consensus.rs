//! Simulates nodes that make decisions by Paxos (Lamport 1998; "Paxos Made Simple", 2001). Each attempt to reach a decision has
//! a number, the ballot. First, a proposer asks the nodes to promise that they will accept nothing with a lower ballot. When a
//! majority has promised, the proposer asks the nodes to accept a value. If nodes of this majority have accepted values before,
//! the proposer must choose the value with the highest ballot. Otherwise it chooses its own value. The value is decided when a
//! majority has accepted it. Each message is a separate step of the simulation.

use std::collections::BTreeMap;

use history::{
    Key, Process,
    ops::{Consensus, ConsensusCall, ConsensusOp, ConsensusReturn},
};
use rand::RngExt;

use crate::{
    schedule::{NODES, node_of},
    service::Service,
    system::{Clients, Progress, Rng},
};

/// The behaviour of a proposer and of the nodes. The default methods are those of honest nodes, which have no bug.
pub(crate) trait Rules {
    /// Returns the value that a proposer asks the nodes to accept. `own` is the proposer's value. Of the values that the
    /// promising nodes have already accepted, `accepted` is the one with the highest ballot.
    fn choose(&self, own: i64, accepted: Option<i64>) -> i64 {
        accepted.unwrap_or(own)
    }
    /// Returns whether a node still knows decisions after a crash.
    fn remembers(&self) -> bool {
        true
    }
}

/// The rules of honest nodes.
pub(crate) struct Honest;

impl Rules for Honest {}

/// A round number and the proposer's process. The process distinguishes the ballots of different proposers in the same round.
type Ballot = (i64, Process);

#[derive(Default)]
struct Acceptor {
    promised: Option<Ballot>,
    accepted: Option<(Ballot, i64)>,
    decided: Option<i64>,
}

/// The state of a proposal.
#[derive(Default)]
pub(crate) struct Stage {
    round: i64,
    /// The nodes that have answered in this phase.
    answered: Vec<usize>,
    accepted: Option<(Ballot, i64)>,
    /// The value that the nodes should accept, in the second phase.
    value: Option<i64>,
}

/// The acceptors of Paxos: what each node has promised and accepted, for each decision.
pub(crate) struct Paxos<R> {
    rules: R,
    acceptors: BTreeMap<Key, [Acceptor; NODES]>,
}

impl<R> Paxos<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            acceptors: BTreeMap::new(),
        }
    }
}

impl<R: Rules> Service<Consensus> for Paxos<R> {
    type Stage = Stage;

    fn serve(
        &mut self,
        from: Process,
        call: &ConsensusCall,
        stage: &mut Stage,
        rng: &mut Rng,
    ) -> Progress<ConsensusReturn> {
        let key = call.key.clone().expect("every call has a key");
        let acceptors = self.acceptors.entry(key).or_default();
        let near = usize::from(node_of(from).0);
        let ConsensusOp::Propose(own) = call.op else {
            return Progress::Done(ConsensusReturn::Decided(acceptors[near].decided));
        };
        let ballot = (stage.round, from);
        let silent = (0..NODES).filter(|n| !stage.answered.contains(n));
        let silent: Vec<usize> = silent.collect();
        let at = silent[rng.random_range(0..silent.len())];
        let acceptor = &mut acceptors[at];
        if acceptor.promised > Some(ballot) {
            // The node refuses, so the proposer tries again with a higher ballot.
            let round = acceptor.promised.map_or(0, |(round, _)| round + 1);
            *stage = Stage {
                round,
                ..Stage::default()
            };
            return Progress::Going;
        }
        acceptor.promised = Some(ballot);
        match stage.value {
            None => stage.accepted = stage.accepted.max(acceptor.accepted),
            Some(value) => acceptor.accepted = Some((ballot, value)),
        }
        stage.answered.push(at);
        if 2 * stage.answered.len() <= NODES {
            return Progress::Going;
        }
        if let Some(value) = stage.value {
            acceptors[near].decided = Some(value);
            return Progress::Done(ConsensusReturn::Decided(Some(value)));
        }
        let accepted = stage.accepted.map(|(_, value)| value);
        stage.value = Some(self.rules.choose(own, accepted));
        stage.answered.clear();
        Progress::Going
    }

    /// Spreads the decisions: for each key, a random node learns the decision if a second random node knows it.
    fn background(&mut self, rng: &mut Rng) {
        for acceptors in self.acceptors.values_mut() {
            let known = acceptors[rng.random_range(0..NODES)].decided;
            let node = &mut acceptors[rng.random_range(0..NODES)];
            node.decided = node.decided.or(known);
        }
    }

    fn crash(&mut self, rng: &mut Rng) {
        let at = rng.random_range(0..NODES);
        if !self.rules.remembers() {
            for acceptors in self.acceptors.values_mut() {
                acceptors[at].decided = None;
            }
        }
    }
}

/// Clients that either propose a new value for a key, or ask which value was decided. They move to the next key every 12 calls.
#[derive(Default)]
pub(crate) struct Callers {
    calls: i64,
}

impl Clients<Consensus> for Callers {
    fn next(&mut self, _: Process, rng: &mut Rng) -> ConsensusCall {
        self.calls += 1;
        let op = match rng.random_bool(0.5) {
            true => ConsensusOp::Propose(self.calls),
            false => ConsensusOp::Learn,
        };
        ConsensusCall {
            key: Some(Key::Int(self.calls / 12)),
            op,
        }
    }
}

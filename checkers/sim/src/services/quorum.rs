//! Simulates registers on five replicas without a leader (Attiya, Bar-Noy & Dolev 1995; for many writers, Lynch & Shvartsman
//! 1997). A write asks a quorum for the highest timestamp, and then sends its value with a higher timestamp to a quorum. A read
//! asks a quorum for the newest value, and writes this value back to a quorum before it returns. The registers are linearizable,
//! because any two quorums have a replica in common. In each step of the simulation, a call contacts one replica.

use std::collections::BTreeMap;

use history::{Key, Process, Register, RegisterCall, RegisterOp, RegisterReturn};
use rand::RngExt;

use crate::{
    service::Service,
    system::{Progress, Rng},
};

const REPLICAS: usize = 5;

/// The behaviour of readers and writers. The default methods implement the correct algorithm.
pub(crate) trait Rules {
    /// Returns the number of replicas in a quorum.
    fn quorum(&self) -> usize {
        REPLICAS / 2 + 1
    }
    /// Returns whether a read writes its value back.
    fn writes_back(&self) -> bool {
        true
    }
}

/// The correct rules: a quorum is a majority, and reads write their value back.
pub(crate) struct Majority;

impl Rules for Majority {}

/// A timestamp and a value. Timestamps are unique, because each includes the process that wrote the value.
type Version = ((i64, Process), Option<i64>);

/// The state of a call.
#[derive(Default)]
pub(crate) struct Stage {
    /// The highest version that a replica has returned.
    highest: Option<Version>,
    /// The replicas that have answered in this round.
    answered: Vec<usize>,
    /// Whether the call is in its second round, in which it writes to a quorum.
    writing: bool,
}

/// Registers on replicas.
pub(crate) struct Quorum<R> {
    rules: R,
    replicas: Vec<BTreeMap<Key, Version>>,
}

impl<R> Quorum<R> {
    pub(crate) fn new(rules: R) -> Self {
        Self {
            rules,
            replicas: vec![BTreeMap::new(); REPLICAS],
        }
    }
}

impl<R: Rules> Service<Register> for Quorum<R> {
    type Stage = Stage;

    fn serve(
        &mut self,
        from: Process,
        call: &RegisterCall,
        stage: &mut Stage,
        rng: &mut Rng,
    ) -> Progress<RegisterReturn> {
        let nothing = ((0, Process(0)), None);
        let silent = (0..REPLICAS).filter(|n| !stage.answered.contains(n));
        let silent: Vec<usize> = silent.collect();
        let at = silent[rng.random_range(0..silent.len())];
        stage.answered.push(at);
        let held = self.replicas[at].entry(call.key.clone()).or_insert(nothing);
        let highest = stage.highest.get_or_insert(nothing);
        match stage.writing {
            true => *held = (*held).max(*highest),
            false => *highest = (*held).max(*highest),
        }
        if stage.answered.len() < self.rules.quorum() {
            return Progress::Going;
        }
        let read = RegisterReturn::Value(highest.1);
        let (write, ret) = match call.op {
            RegisterOp::Read => (self.rules.writes_back(), read),
            RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. } => {
                if !stage.writing {
                    *highest = ((highest.0.0 + 1, from), Some(value));
                }
                (true, RegisterReturn::Done)
            }
        };
        if stage.writing || !write {
            return Progress::Done(ret);
        }
        stage.writing = true;
        stage.answered.clear();
        Progress::Going
    }
}

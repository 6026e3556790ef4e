//! Searches, for each session, for an order of operations (ops) that explains the session's reads. The order contains all writes
//! and the session's own reads. In this order, each read must see the latest preceding write to the same key. The checks of PRAM
//! and of causal consistency both use this search, with different constraints on the order.
//!
//! The search adds constraints in rounds, until there are no new ones. Suppose that the session's read R saw the write W. If
//! a write V to the same key (V ≠ W) must come before R, then V must also come before W. No order exists if the constraints have a
//! cycle, or if a write must come before a read of the initial value. Otherwise an order exists (Bouajjani et al., "On verifying
//! causal consistency", POPL 2017, theorem 5, for causal memory). The order is stored as one vector clock per op, which holds
//! only the latest preceding op of each session. With n ops and k sessions, the search takes O(rounds · n · k) per session.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use rayon::prelude::*;

use super::ops::{FIRST, Known};

/// The constraints that an order must meet, in addition to keeping the ops of each session in their original sequence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Keeps {
    /// A write comes before the reads that saw it, but only for reads of the session that is being checked.
    OwnReads,
    /// A write comes before the reads that saw it, in all sessions.
    AllReads,
}

/// The writes of each key, by session, with their positions.
type Writes = BTreeMap<u32, Vec<(u32, Vec<(u32, u32)>)>>;

/// Finds the sessions that have no valid order. For each of them, returns the ops that prove the contradiction.
pub(super) fn find(known: &Known<'_>, keeps: Keeps) -> Vec<Vec<u32>> {
    let mut writes: Writes = BTreeMap::new();
    for (session, ops) in known.sessions.iter().enumerate() {
        for op in ops.iter().filter(|op| known.is_write(**op)) {
            let runs = writes.entry(known.key(*op)).or_default();
            if runs.last().is_none_or(|run| run.0 != session as u32) {
                runs.push((session as u32, Vec::new()));
            }
            let run = runs.last_mut().expect("the session has an entry");
            run.1.push((known.place[*op as usize], *op));
        }
    }
    let sessions: Vec<u32> = (0..known.sessions.len() as u32).collect();
    let found = sessions.par_iter().filter_map(|session| {
        let order = Order {
            known,
            writes: &writes,
            keeps,
            session: *session,
            added: BTreeMap::new(),
            round: 0,
        };
        order.contradiction()
    });
    found.collect()
}

/// A constraint that the search added: the write `from` must come before the write that `reader` saw.
#[derive(Debug, Clone, Copy)]
struct Added {
    from: u32,
    /// The read that causes the constraint.
    reader: u32,
    /// The round in which the constraint was added. The constraint follows from those of earlier rounds.
    round: u32,
}

/// The constraints on the order that must explain the reads of one session.
struct Order<'a> {
    known: &'a Known<'a>,
    writes: &'a Writes,
    keeps: Keeps,
    session: u32,
    /// For each write, the writes that must come before it.
    added: BTreeMap<u32, Vec<Added>>,
    /// The number of rounds that added constraints.
    round: u32,
}

impl Order<'_> {
    /// Returns the ops that must come directly before an op, according to the constraints added before `round`.
    fn before(&self, op: u32, round: u32) -> impl Iterator<Item = u32> {
        let known = self.known;
        let own = known.ops[op as usize].session;
        let place = known.place[op as usize] as usize;
        let previous = place
            .checked_sub(2)
            .map(|at| known.sessions[own as usize][at]);
        let counts = self.keeps == Keeps::AllReads || own == self.session;
        let source = known.read(op).filter(|source| counts && *source != FIRST);
        let added = self.added.get(&op).into_iter().flatten();
        let added = added.filter(move |added| added.round < round);
        previous
            .into_iter()
            .chain(source)
            .chain(added.map(|added| added.from))
    }

    fn contradiction(mut self) -> Option<Vec<u32>> {
        loop {
            let order = match self.sorted() {
                Ok(order) => order,
                Err(cycle) => return Some(self.explained(cycle)),
            };
            match self.grow(&self.vectors(&order)) {
                Err((writer, reader)) => {
                    let mut way = self.way(writer, reader, self.round);
                    way.push(writer);
                    return Some(self.explained(way));
                }
                Ok(more) if more.is_empty() => return None,
                Ok(more) => {
                    for (to, added) in more {
                        self.added.entry(to).or_default().push(added);
                    }
                    self.round += 1;
                }
            }
        }
    }

    /// Returns all ops in topological order, or a cycle if there is one.
    fn sorted(&self) -> Result<Vec<u32>, Vec<u32>> {
        const OPEN: u8 = 1;
        const DONE: u8 = 2;
        let n = self.known.ops.len();
        let mut state = vec![0u8; n];
        let mut order = Vec::with_capacity(n);
        for root in 0..n as u32 {
            if state[root as usize] == DONE {
                continue;
            }
            state[root as usize] = OPEN;
            let mut path = vec![(root, self.before(root, self.round))];
            while let Some((op, before)) = path.last_mut() {
                match before.next() {
                    Some(next) if state[next as usize] == OPEN => {
                        let cycle = path.iter().map(|(op, _)| *op);
                        return Err(cycle.skip_while(|op| *op != next).collect());
                    }
                    Some(next) if state[next as usize] == DONE => {}
                    Some(next) => {
                        state[next as usize] = OPEN;
                        path.push((next, self.before(next, self.round)));
                    }
                    None => {
                        state[*op as usize] = DONE;
                        order.push(*op);
                        path.pop();
                    }
                }
            }
        }
        Ok(order)
    }

    /// Returns a vector clock for each op. The clock has one entry per session: the position of that session's latest preceding op.
    fn vectors(&self, order: &[u32]) -> Vec<u32> {
        let width = self.known.sessions.len();
        let mut seen = vec![0u32; self.known.ops.len() * width];
        let mut row = vec![0u32; width];
        for op in order {
            row.fill(0);
            for before in self.before(*op, self.round) {
                let theirs = &seen[before as usize * width..][..width];
                for (mine, theirs) in row.iter_mut().zip(theirs) {
                    *mine = (*mine).max(*theirs);
                }
                let mine = &mut row[self.known.ops[before as usize].session as usize];
                *mine = (*mine).max(self.known.place[before as usize]);
            }
            seen[*op as usize * width..][..width].copy_from_slice(&row);
        }
        seen
    }

    /// Returns the new constraints. Each one orders two writes, and is paired with the later of the two. If a write must come
    /// before a read that saw the initial value, returns this write and this read as an error.
    fn grow(&self, seen: &[u32]) -> Result<Vec<(u32, Added)>, (u32, u32)> {
        let known = self.known;
        let width = known.sessions.len();
        let row = |op: u32| &seen[op as usize * width..][..width];
        let mut more = Vec::new();
        for reader in &known.sessions[self.session as usize] {
            let Some(source) = known.read(*reader) else {
                continue;
            };
            for (session, run) in self.writes.get(&known.key(*reader)).into_iter().flatten() {
                let upto = row(*reader)[*session as usize];
                let until = run.partition_point(|(place, _)| *place <= upto);
                let Some((place, writer)) = until.checked_sub(1).map(|at| run[at]) else {
                    continue;
                };
                if source == FIRST {
                    return Err((writer, *reader));
                }
                if writer != source && row(source)[*session as usize] < place {
                    let added = Added {
                        from: writer,
                        reader: *reader,
                        round: self.round,
                    };
                    more.push((source, added));
                }
            }
        }
        Ok(more)
    }

    /// Returns the shortest path from one op to another, according to the constraints added before `round`. The path does not
    /// include the first op.
    fn way(&self, from: u32, to: u32, round: u32) -> Vec<u32> {
        let mut next: BTreeMap<u32, u32> = BTreeMap::new();
        let mut queue = VecDeque::from([to]);
        while let Some(op) = queue.pop_front() {
            if op == from {
                break;
            }
            for before in self.before(op, round) {
                if before != to && !next.contains_key(&before) {
                    next.insert(before, op);
                    queue.push_back(before);
                }
            }
        }
        let mut way = Vec::new();
        let mut at = from;
        while at != to {
            at = next[&at];
            way.push(at);
        }
        way
    }

    /// Returns these ops, together with all ops that explain the added constraints between them.
    fn explained(&self, ops: Vec<u32>) -> Vec<u32> {
        let mut all: BTreeSet<u32> = BTreeSet::new();
        let mut told: BTreeSet<(u32, u32)> = BTreeSet::new();
        let mut todo = ops;
        while !todo.is_empty() {
            while let Some(op) = todo.pop() {
                if all.insert(op) {
                    todo.extend(self.known.read(op).filter(|source| *source != FIRST));
                }
            }
            for to in &all {
                for added in self.added.get(to).into_iter().flatten() {
                    let Added {
                        from,
                        reader,
                        round,
                    } = *added;
                    if all.contains(&from) && told.insert((from, *to)) {
                        todo.push(reader);
                        todo.extend(self.way(from, reader, round));
                    }
                }
            }
        }
        all.into_iter().collect()
    }
}

//! Judges causal consistency of transactions, with one order of commits for all sessions. This level is also called
//! transactional causal consistency (TCC) or causal convergence.
//!
//! The level requires an order of commits that keeps the order of each session and puts writers before their readers. The order
//! must also obey this rule (Biswas & Enea 2019): *if T3 read the value that T1 wrote to x, and T2 also wrote x and happened
//! before T3, then T2 comes before T1.* A transaction A happened before B if a chain of edges leads from A to B. Each edge goes to
//! a later transaction of the same session, or from a writer to its reader. Bouajjani et al., "On verifying causal consistency",
//! POPL 2017, call this level causal convergence. It differs from causal memory, where each session may have its own order: see
//! [`weak`](crate::weak).
//!
//! For each transaction, a vector clock stores the prefix of each session that happened before the transaction. Among the writers
//! of x in such a prefix, only the last one matters. The check takes O(n·k) for n reads and writes in k sessions, times a
//! logarithmic factor for finding that writer (Møldrup & Pavlogiannis 2025, section 4). Vectors are computed for [`WIDTH`]
//! sessions at a time, so that memory use is linear.
//!
//! Each constraint that the rule adds (T2 comes before T1) is recorded as a *tie*. The tie is left out if the vectors show that
//! T2 happened before T1 anyway. In a strongly consistent store this is usually the case, so its history has few ties.
//!
//! A read of a list depends on the append of every element that it returns. To express this with one edge, the happened-before
//! graph has an additional node for each append, called a *hub*. The hub stands for its append and all earlier appends to the list.

use std::ops::Range;

use rayon::prelude::*;

use super::{
    Ties, View,
    facts::{Facts, Sight},
};
use crate::txn::incident::NOBODY;

/// The number of sessions that are processed at a time.
const WIDTH: usize = 64;
/// The number of transactions that one task processes.
const CHUNK: usize = 1 << 14;

/// The happened-before relation, as a graph. The transactions are numbered first, then the hubs. `order` lists the nodes in
/// topological order.
pub(super) struct Past<'f> {
    facts: &'f Facts,
    /// The number of the first hub of each list.
    hubs: Vec<u32>,
    /// For each hub, the transaction that made the hub's append, and whether the hub is the first of its list.
    hub: Vec<(u32, bool)>,
    order: Vec<u32>,
}

impl<'f> Past<'f> {
    /// Returns the relation; `None` if some transaction happened before itself. O(steps).
    pub(super) fn of(facts: &'f Facts) -> Option<Self> {
        let mut past = Self {
            facts,
            hubs: Vec::with_capacity(facts.lists.len()),
            hub: Vec::new(),
            order: Vec::new(),
        };
        for list in &facts.lists {
            past.hubs.push((facts.len() + past.hub.len()) as u32);
            let owners = list.iter().flatten().enumerate();
            past.hub.extend(owners.map(|(i, (_, txn))| (*txn, i == 0)));
        }
        past.sort().then_some(past)
    }

    fn nodes(&self) -> usize {
        self.facts.len() + self.hub.len()
    }

    /// Returns entry `i` of a node's list of direct predecessors. The list may have gaps, for which the result is `Ok(None)`.
    /// Returns `Err` if `i` is past the end of the list.
    fn before(&self, node: u32, i: usize) -> Result<Option<u32>, ()> {
        let Some(hub) = (node as usize).checked_sub(self.facts.len()) else {
            return match i.checked_sub(1) {
                None => Ok(self.facts.previous(node)),
                Some(i) => {
                    let read = *self.facts.reads(node).get(i).ok_or(())?;
                    Ok(match &self.facts.lists[read.key as usize] {
                        None => Some(read.source).filter(|source| *source != NOBODY),
                        Some(_) => {
                            let seen = self.facts.elements(read).len() as u32;
                            seen.checked_sub(1)
                                .map(|last| self.hubs[read.key as usize] + last)
                        }
                    })
                }
            };
        };
        let (txn, first) = self.hub[hub];
        match i {
            0 => Ok(Some(txn)),
            1 => Ok((!first).then(|| node - 1)),
            _ => Err(()),
        }
    }

    /// Sorts the nodes by a depth-first search, from each node to its predecessors. The search uses an explicit stack instead of
    /// recursion. Returns false if there is a cycle.
    fn sort(&mut self) -> bool {
        const OPEN: u8 = 1;
        const DONE: u8 = 2;
        let mut state = vec![0u8; self.nodes()];
        let mut order = Vec::with_capacity(self.nodes());
        let mut path: Vec<(u32, usize)> = Vec::new();
        let roots = self.facts.sessions.iter().filter_map(|all| all.last());
        for root in roots {
            if state[*root as usize] == DONE {
                continue;
            }
            state[*root as usize] = OPEN;
            path.push((*root, 0));
            while let Some((node, i)) = path.last_mut() {
                match self.before(*node, *i) {
                    Ok(next) => {
                        *i += 1;
                        let Some(next) = next else { continue };
                        match state[next as usize] {
                            OPEN => return false,
                            DONE => {}
                            _ => {
                                state[next as usize] = OPEN;
                                path.push((next, 0));
                            }
                        }
                    }
                    Err(()) => {
                        state[*node as usize] = DONE;
                        order.push(*node);
                        path.pop();
                    }
                }
            }
        }
        self.order = order;
        true
    }

    /// Returns one row per node. For each of these sessions, the row says how many transactions of the session happened before
    /// the node.
    fn vectors(&self, sessions: &Range<usize>) -> Vec<u32> {
        let width = sessions.len();
        let mut seen = vec![0u32; self.nodes() * width];
        let mut row = vec![0u32; width];
        for node in &self.order {
            row.fill(0);
            let mut i = 0;
            while let Ok(before) = self.before(*node, i) {
                i += 1;
                let Some(before) = before else { continue };
                let theirs = &seen[before as usize * width..][..width];
                for (mine, theirs) in row.iter_mut().zip(theirs) {
                    *mine = (*mine).max(*theirs);
                }
                if let Some(session) = self.facts.session.get(before as usize)
                    && sessions.contains(&(*session as usize))
                {
                    let mine = &mut row[*session as usize - sessions.start];
                    *mine = (*mine).max(self.facts.place[before as usize]);
                }
            }
            seen[*node as usize * width..][..width].copy_from_slice(&row);
        }
        seen
    }

    /// Finds the writers that happened before a reader, but whose writes the reader did not see.
    pub(super) fn find(&self, ties: &mut Ties) {
        let all = self.facts.sessions.len();
        for from in (0..all).step_by(WIDTH) {
            let sessions = from..all.min(from + WIDTH);
            let seen = self.vectors(&sessions);
            let txns: Vec<u32> = (0..self.facts.len() as u32).collect();
            let parts: Vec<Ties> = txns
                .par_chunks(CHUNK)
                .map(|txns| {
                    let mut ties = Ties::default();
                    for txn in txns {
                        self.find_of(*txn, &sessions, &seen, &mut ties);
                    }
                    ties
                })
                .collect();
            parts.into_iter().for_each(|part| ties.append(part));
        }
    }

    fn find_of(&self, reader: u32, sessions: &Range<usize>, seen: &[u32], ties: &mut Ties) {
        let (facts, width) = (self.facts, sessions.len());
        let row = |txn: u32| &seen[txn as usize * width..][..width];
        for read in facts.reads(reader) {
            let runs = facts.runs(read.key);
            let first = runs.partition_point(|run| (run.session as usize) < sessions.start);
            for run in &runs[first..] {
                if !sessions.contains(&(run.session as usize)) {
                    break;
                }
                let column = run.session as usize - sessions.start;
                let Some(writer) = facts.latest(run, row(reader)[column]) else {
                    continue;
                };
                // No tie is needed if the writer happened before the source (the transaction whose value was read), because
                // their order is then already known.
                let known = || {
                    row(read.source)[column] >= facts.place[writer.txn as usize]
                        || facts.in_session(writer.txn, read.source)
                };
                if facts.sight(reader, *read, writer) != Sight::Replaced || !known() {
                    ties.note(facts, View::Causal, reader, *read, writer);
                }
            }
        }
    }
}

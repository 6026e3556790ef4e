//! A *watch* (a checker that judges calls during the run) for the linearizability of registers. The calls are reads, writes and
//! compare-and-sets, and each value must be written at most once.
//!
//! The watch uses the same method as the module `zones` in [`linear`](crate::linear) (Gibbons & Korach 1997), but handles
//! one completed call at a time. The *cluster* of a value consists of the call that wrote the value and of the reads that
//! returned it. A compare-and-set connects the cluster of the value that it replaced with the cluster of the new value. Clusters
//! that are connected in this way form a chain, which is called a *block*. In every possible order of the calls, the calls of a
//! block follow each other directly. If a value was seen, its write happened, and so did all earlier writes in its chain, even
//! if their outcomes are unknown. Four facts make it possible to judge each call when it ends:
//!
//! - A cluster joins a block when its write is known to have happened. By then, all earlier writes in the chain are known to
//!   have happened, too. So a cluster always joins at the end of its block, and two blocks never become one.
//! - When a call ends, its end is later than all known events, so no known call began after it ended. So if the call contradicts
//!   another call, that other call ended before this one began.
//! - *Within* a block, the depth of a cluster is its position in the chain. If call A ended before call B began, the two
//!   contradict each other iff A is deeper than B. So the watch remembers a call only if that call is deeper than all calls that
//!   ended before it. The remembered calls form a list that is sorted both by depth and by time.
//! - *Between* blocks, let s be the latest start and f the earliest end of the calls in a block. Blocks 1 and 2 contradict each
//!   other iff f1 < s2 and f2 < s1. The f of a block is fixed as soon as one of its calls ends. So the blocks can be kept
//!   sorted by f just by appending to a list. To check block 1, consider the other blocks with f2 < s1. It is enough to compare
//!   block 1 with the one that has the largest s2. A segment tree of maxima finds that block.
//!
//! **Exact**: the watch raises an alarm at the first completed call that proves a violation, and only then. It takes O(log n)
//! per call for n values, and about 200 bytes per value. A key is no longer watched if a value may have been written to it
//! twice.

use history::{Index, Key, Outcome, Register, RegisterCall, RegisterOp, RegisterReturn};

use super::{Ended, Map, OnlineChecker, maxima::Maxima};

/// A watch for all registers.
#[derive(Debug, Default)]
pub struct Registers {
    initial: Option<i64>,
    keys: Map<Key, Option<Object>>,
}

impl Registers {
    /// Returns a watch for registers with this initial value.
    pub fn starting_with(initial: Option<i64>) -> Self {
        Self {
            initial,
            keys: Map::default(),
        }
    }

    /// Returns the state of a register. It is `None` if the register is no longer watched: a value may have been written to it
    /// twice, or it has already caused an alarm.
    fn object(&mut self, key: &Key) -> &mut Option<Object> {
        let initial = self.initial;
        self.keys
            .entry_ref(key)
            .or_insert_with(|| Some(Object::new(initial)))
    }
}

impl OnlineChecker<Register> for Registers {
    fn name(&self) -> &'static str {
        "registers"
    }

    fn called(&mut self, at: Index, call: &RegisterCall) {
        let slot = self.object(&call.key);
        let Some(object) = slot else { return };
        let distinct = match call.op {
            RegisterOp::Read => true,
            RegisterOp::Write(value) => object.tries(value, None, place(at)),
            RegisterOp::Cas { from, to } => object.tries(to, Some(from), place(at)),
        };
        if !distinct {
            *slot = None;
        }
    }

    fn ended(&mut self, ended: &Ended<'_, Register>) -> Option<(String, Vec<Index>)> {
        let RegisterCall { key, op } = ended.call;
        let slot = self.object(key);
        let object = slot.as_mut()?;
        let (start, end) = (place(ended.invoked), place(ended.completed));
        let verdict = match (op, ended.outcome) {
            (RegisterOp::Read, Outcome::Ok(RegisterReturn::Value(seen))) => {
                object.happened(*seen, start, end)
            }
            (RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. }, outcome) => {
                match outcome {
                    Outcome::Ok(_) => object.happened(Some(*value), start, end),
                    Outcome::Fail(_) => object.failed(*value),
                    Outcome::Info(_) => Ok(()),
                }
            }
            (RegisterOp::Read, _) => Ok(()),
        };
        let Err(Impossible { what, calls }) = verdict else {
            return None;
        };
        *slot = None;
        let calls = calls.into_iter().filter_map(|p| p.checked_sub(1));
        Some((format!("key {key} {what}"), calls.map(Index).collect()))
    }
}

/// Returns the position of an event. Positions count from 1, so that 0 is before all events. A call is identified by the position
/// of its invocation.
fn place(index: Index) -> u32 {
    index.0 + 1
}

/// A contradiction, with the positions of the calls that show it.
struct Impossible {
    what: String,
    calls: Vec<u32>,
}

impl Impossible {
    fn new(what: String, calls: impl Into<Vec<u32>>) -> Self {
        let calls = calls.into();
        Self { what, calls }
    }
}

/// The state of one register. "No value" counts as a value, too.
#[derive(Debug)]
struct Object {
    numbers: Map<Option<i64>, usize>,
    clusters: Vec<Cluster>,
    blocks: Vec<Block>,
    /// One entry for each block: the earliest end of the block's calls. The entries are in ascending order. `starts` lists the
    /// blocks in the same order, each with its latest start and its index in `blocks`.
    ends: Vec<u32>,
    starts: Maxima,
}

/// The state of one value's cluster. The reads of the value belong to the cluster, but are not stored here.
#[derive(Debug)]
struct Cluster {
    value: Option<i64>,
    /// The position of the event that invoked the write of this value.
    called: u32,
    /// If the writer is a compare-and-set, the index in `clusters` of the value that it replaced.
    from: Option<u32>,
    state: State,
    /// The position of the compare-and-set that replaced this value; 0 if none is known.
    taken: u32,
}

#[derive(Debug, Clone, Copy)]
enum State {
    /// No call can have written the value: no call has tried to write it, or the only call that tried has failed.
    Unmade { failed: bool },
    /// A call is writing the value, or may have written it.
    Tried,
    /// A call saw the value. The watch is checking the earlier writes of its chain.
    Proving,
    /// The value was certainly written. Its cluster is in this block, at this distance from the beginning of the chain.
    Made { block: u32, depth: u32 },
}

/// A call and its cluster.
#[derive(Debug, Clone, Copy, Default)]
struct Member {
    call: u32,
    cluster: u32,
}

#[derive(Debug, Default)]
struct Block {
    /// The index of the block in `ends`.
    rank: Option<u32>,
    first_to_end: Member,
    last_to_start: Member,
    /// The completed calls that set a new record of depth: each is deeper than all calls that ended before it. An entry is the
    /// call's `(depth, end, start)`. Calls of depth 0 are left out.
    deepest: Vec<(u32, u32, u32)>,
}

impl Object {
    fn new(initial: Option<i64>) -> Self {
        let mut object = Self {
            numbers: Map::default(),
            clusters: Vec::new(),
            blocks: Vec::new(),
            ends: Vec::new(),
            starts: Maxima::default(),
        };
        let first = object.number(initial);
        object.clusters[first].state = State::Tried;
        object
            .happened(initial, 0, 0)
            .unwrap_or_else(|_| unreachable!("nothing precedes the initial value"));
        object
    }

    fn number(&mut self, value: Option<i64>) -> usize {
        let Self {
            numbers, clusters, ..
        } = self;
        *numbers.entry(value).or_insert_with(|| {
            clusters.push(Cluster {
                value,
                called: 0,
                from: None,
                state: State::Unmade { failed: false },
                taken: 0,
            });
            clusters.len() - 1
        })
    }

    /// Records that a call tries to write a value. Returns `false` if another call may have written the same value before.
    fn tries(&mut self, value: i64, from: Option<i64>, called: u32) -> bool {
        let from = from.map(|from| self.number(Some(from)) as u32);
        let made = self.number(Some(value));
        let cluster = &mut self.clusters[made];
        let distinct = matches!(cluster.state, State::Unmade { .. });
        (cluster.called, cluster.from, cluster.state) = (called, from, State::Tried);
        distinct
    }

    /// Records that the write of `value` certainly failed. Returns a contradiction if a call has already seen `value`.
    fn failed(&mut self, value: i64) -> Result<(), Impossible> {
        let number = self.number(Some(value));
        let cluster = &mut self.clusters[number];
        if !matches!(cluster.state, State::Made { .. }) {
            cluster.state = State::Unmade { failed: true };
            return Ok(());
        }
        let what = format!("returned {value}, but its write failed");
        Err(Impossible::new(what, [cluster.called]))
    }

    /// Records the end of a call that wrote or saw a value.
    fn happened(&mut self, value: Option<i64>, start: u32, end: u32) -> Result<(), Impossible> {
        let seen = self.number(value);
        let (number, depth) = self.prove(seen, start)?;
        let block = &self.blocks[number as usize];
        let deeper = block.deepest.partition_point(|(at, ..)| *at <= depth);
        if let Some((_, ended, other)) = block.deepest.get(deeper)
            && *ended < start
        {
            let what = format!(
                "returned {} after another operation had seen it replaced",
                word(value)
            );
            let Cluster { called, taken, .. } = self.clusters[seen];
            return Err(Impossible::new(what, [start, *other, called, taken]));
        }
        let member = Member {
            call: start,
            cluster: seen as u32,
        };
        self.blocks[number as usize].started(member);
        self.ended(number, member, depth, end);
        self.compare(number, value)
    }

    /// Records that a value was certainly written. If a compare-and-set wrote it, the value that was replaced was certainly
    /// written, too, and so on. Returns the block and the depth of the value.
    fn prove(&mut self, seen: usize, by: u32) -> Result<(u32, u32), Impossible> {
        let (mut at, mut by, mut chain) = (seen, by, Vec::new());
        let mut found = loop {
            let cluster = &mut self.clusters[at];
            let value = word(cluster.value);
            match cluster.state {
                State::Made { block, depth } => break Some((at, block, depth)),
                State::Unmade { failed: false } => {
                    let what = format!("returned {value}, but nobody had tried to write it");
                    return Err(Impossible::new(what, [by]));
                }
                State::Unmade { failed: true } => {
                    let what = format!("returned {value}, but its write had failed");
                    return Err(Impossible::new(what, [by, cluster.called]));
                }
                State::Proving => {
                    let what = format!(
                        "returned {value}, which only a cycle of compare-and-sets could have written"
                    );
                    let ring = chain.iter().map(|at: &usize| self.clusters[*at].called);
                    return Err(Impossible::new(what, ring.collect::<Vec<_>>()));
                }
                State::Tried => {
                    cluster.state = State::Proving;
                    chain.push(at);
                    by = cluster.called;
                    match cluster.from {
                        Some(from) => at = from as usize,
                        None => break None,
                    }
                }
            }
        };
        for next in chain.into_iter().rev() {
            let called = self.clusters[next].called;
            let (block, depth) = match found {
                Some((from, block, depth)) => {
                    self.take(from, called)?;
                    (block, depth + 1)
                }
                None => {
                    self.blocks.push(Block::default());
                    (self.blocks.len() as u32 - 1, 0)
                }
            };
            self.clusters[next].state = State::Made { block, depth };
            self.blocks[block as usize].started(Member {
                call: called,
                cluster: next as u32,
            });
            found = Some((next, block, depth));
        }
        let (_, block, depth) = found.expect("the value's cluster is in a block by now");
        Ok((block, depth))
    }

    /// Records that a compare-and-set replaced a value. A value can be replaced only once.
    fn take(&mut self, from: usize, by: u32) -> Result<(), Impossible> {
        let cluster = &mut self.clusters[from];
        if cluster.taken == 0 {
            cluster.taken = by;
            return Ok(());
        }
        let value = word(cluster.value);
        let what = format!(
            "had {value} replaced by two compare-and-sets, although it was written only once"
        );
        Err(Impossible::new(what, [cluster.taken, by]))
    }

    /// Records the end of a call in a block. The end is later than all known events.
    fn ended(&mut self, number: u32, member: Member, depth: u32, end: u32) {
        let block = &mut self.blocks[number as usize];
        if depth > block.deepest.last().map_or(0, |(deepest, ..)| *deepest) {
            block.deepest.push((depth, end, member.call));
        }
        let entry = (block.last_to_start.call, number);
        match block.rank {
            Some(rank) => self.starts.raise(rank as usize, entry),
            None => {
                block.rank = Some(self.ends.len() as u32);
                block.first_to_end = member;
                self.ends.push(end);
                self.starts.push(entry);
            }
        }
    }

    /// Compares a block with all other blocks after a call was added to it. `value` is the value of this call.
    fn compare(&self, number: u32, value: Option<i64>) -> Result<(), Impossible> {
        let mine = &self.blocks[number as usize];
        let rank = mine.rank.expect("a call in the block has ended") as usize;
        let before = mine.last_to_start.call;
        let before = self.ends.partition_point(|end| *end < before);
        let others = [0..before.min(rank), rank + 1..before];
        let (start, other) = others
            .map(|part| self.starts.of(part))
            .into_iter()
            .max()
            .expect("there are two ranges");
        if start <= self.ends[rank] {
            return Ok(());
        }
        let theirs = &self.blocks[other as usize];
        let member = |member: Member| [member.call, self.clusters[member.cluster as usize].called];
        let calls = [mine, theirs]
            .into_iter()
            .flat_map(|block| [block.first_to_end, block.last_to_start])
            .flat_map(member);
        let what = match (
            value,
            self.clusters[theirs.first_to_end.cluster as usize].value,
        ) {
            (None, written) | (written, None) => {
                format!("read as empty after {} was written", word(written))
            }
            (Some(a), Some(b)) => format!("had the value {a} both before and after {b}"),
        };
        Err(Impossible::new(what, calls.collect::<Vec<_>>()))
    }
}

impl Block {
    fn started(&mut self, member: Member) {
        if member.call > self.last_to_start.call {
            self.last_to_start = member;
        }
    }
}

fn word(value: Option<i64>) -> String {
    value.map_or("nothing".to_owned(), |v| v.to_string())
}

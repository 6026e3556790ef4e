//! Orders the pairs of moment and way. A system has hundreds of moments and a search has time for a few each minute, so the order
//! decides what it finds. The cheapest pair is tried next.
//!
//! Each strike raises the cost of its pair, and a little that of all moments of the same *kind of file*, which is the last part of a
//! moment's path. So each kind of file is struck once before any is struck at all its operations and in all ways. Each file
//! operation is struck on one node and on all before any gets a third strike.

use std::collections::{BTreeMap, BTreeSet};

use super::{Coverage, Covered, Tries, ways::NamedFault};
use crate::{Cue, moment::FileOp};

/// The cost of a strike that is the second at its file operation. A third costs twice as much.
const AGAIN: f64 = 8.0;

/// What has been done with a kind of file, or with a log line.
#[derive(Default)]
struct Family<'a> {
    /// The number of strikes in each way.
    struck: BTreeMap<&'a str, u64>,
    /// The operations that were seen.
    ops: BTreeSet<FileOp>,
}

/// The costs, given all that was tried so far.
pub(super) struct Costs<'a> {
    families: BTreeMap<String, Family<'a>>,
    /// The number of strikes in each way, at any moment.
    ways: BTreeMap<&'a str, u64>,
    episodes: u64,
    has_peers: bool,
}

impl Family<'_> {
    /// Returns true for a file that comes and goes without being synced or renamed, such as a test whether a directory is writable.
    /// No recovery reads it.
    fn is_scratch(&self) -> bool {
        let has = |op| self.ops.contains(&op);
        has(FileOp::Create) && has(FileOp::Remove) && !has(FileOp::Sync) && !has(FileOp::Rename)
    }
}

fn family(cue: &Cue) -> String {
    let name = cue.file.as_deref().and_then(|file| file.rsplit('/').next());
    name.map_or_else(|| cue.moment(), str::to_owned)
}

impl<'a> Costs<'a> {
    /// Returns the costs on a cluster of so many nodes.
    pub(super) fn of(all: &'a Coverage, nodes: usize) -> Self {
        let mut costs = Self {
            families: BTreeMap::new(),
            ways: BTreeMap::new(),
            episodes: all.causes.values().sum::<u64>().max(1),
            has_peers: nodes > 1,
        };
        for (moment, covered) in &all.moments {
            let Some(cue) = Cue::of(moment) else {
                continue;
            };
            let ways = covered.ways.iter();
            let ways = Vec::from_iter(ways.map(|(way, tries)| (way, costs.struck(*tries))));
            let family = costs.families.entry(family(&cue)).or_default();
            family.ops.extend(cue.op);
            for (way, struck) in ways {
                *family.struck.entry(way).or_default() += struck;
                *costs.ways.entry(way).or_default() += struck;
            }
        }
        costs
    }

    /// Returns the strikes that count on this cluster.
    fn struck(&self, tries: Tries) -> u64 {
        let ignored = if self.has_peers { tries.single } else { 0 };
        tries.struck.saturating_sub(ignored)
    }

    /// Returns whether a moment has been struck on one node, and whether on all.
    pub(super) fn reach(&self, tries: Tries) -> (bool, bool) {
        let struck = self.struck(tries);
        match self.has_peers {
            true => (struck > tries.on_all, tries.on_all > 0),
            false => (struck > 0, struck > 0),
        }
    }

    /// Returns the cost of striking at a moment in a way, or `None` if that would show nothing that another way does not.
    pub(super) fn pair(&self, cue: &Cue, covered: &Covered, way: &NamedFault) -> Option<f64> {
        let family = self.families.get(&family(cue))?;
        let count = |of: &BTreeMap<&str, u64>| of.get(&way.name[..]).map_or(0.0, |n| *n as f64);
        let all = covered.tries();
        let own = covered.ways.get(&way.name).copied().unwrap_or_default();
        // Blind faults already fall near the moments that come all the time.
        let usual = (0.5 * (covered.seen as f64 / self.episodes as f64).ln_1p()).min(2.0);
        // No blind fault fails a single operation, and the busiest files hold what clients were promised.
        let usual = if way.is_one_error() {
            -2.0 * usual
        } else {
            usual
        };
        // Half-done work is most likely to confuse a recovery if a file is complete under a wrong name, or empty under the right one.
        let step = match cue.op {
            Some(FileOp::Rename | FileOp::FirstWrite) | None => 0.0,
            Some(FileOp::Remove | FileOp::Sync) => 0.5,
            Some(FileOp::Create | FileOp::Truncate | FileOp::Write) => 1.0,
        };
        let again = match self.reach(all) {
            _ if cue.file.is_none() => 0.0,
            (false, false) => 0.0,
            (false, true) => AGAIN,
            (true, false) if way.may_crash_all() => AGAIN,
            (true, _) => 2.0 * AGAIN,
        };
        let moment = usual
            + again
            + step
            + if family.is_scratch() { 6.0 } else { 0.0 }
            + if cue.phase.is_some() { 1.5 } else { 0.0 }
            + (family.struck.values().sum::<u64>() as f64).min(AGAIN / 2.0)
            + self.struck(all) as f64
            // A moment that does not come is put off in all ways, and faster than strikes raise the cost of the others.
            + 4.0 * (all.not_reached.saturating_sub(all.struck) as f64).powi(2);
        let way = way.rank(cue)?
            + 4.0 * (self.struck(own) + own.not_reached) as f64
            + 1.5 * count(&family.struck)
            + 0.1 * count(&self.ways)
            // Each way has its turn early.
            - 6.0 / (1.0 + count(&self.ways)).powi(2);
        Some(moment + way)
    }
}

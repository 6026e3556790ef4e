//! A power failure of the simulated disk.

use std::{
    io,
    sync::{Arc, atomic::Ordering},
};

use fuser::{INodeNo, Notifier};
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use super::{
    file::Content,
    image::Pending,
    nodes::Node,
    past::Past,
    state::State,
    survival::Survive,
    taken::{self, Line},
};

/// What a power failure is to keep.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Outage {
    /// The unsynced writes that survive.
    pub(super) survive: Survive,
    /// The seed for choosing them.
    pub(super) seed: u64,
    /// How many of the uncommitted changes to names and sizes survive. `None` stands for all.
    pub(super) names: Option<usize>,
}

/// The effect of a power failure.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Lost {
    /// The number of files with unsynced changes.
    pub(super) files: u64,
    /// The number of lost changes.
    pub(super) changes: u64,
    /// The number of lost bytes.
    pub(super) bytes: u64,
    /// The number of bytes that reached the disk although they were not synced.
    pub(super) kept_bytes: u64,
    /// The number of entries of the journal that were taken back.
    pub(super) names: u64,
    /// What was lost, in words, the most telling first.
    pub(super) taken: Vec<String>,
    /// The same as facts.
    #[serde(default)]
    pub(super) facts: std::collections::BTreeSet<taken::Taken>,
}

impl State {
    /// Simulates a power failure, and invalidates the kernel's page cache before and after the failure. The first invalidation
    /// makes the kernel flush memory-mapped data to this filesystem, so that this data can be lost, too. The second makes the
    /// kernel drop the lost data from its cache, and read the disk's version again.
    pub(super) fn lose(&self, outage: Outage, kernel: &Notifier) -> io::Result<Lost> {
        self.invalidate(kernel);
        self.age()?;
        let mut lost = Lost::default();
        let times = self.uncommitted();
        match outage.names {
            Some(_) if !self.names.is_kept() => {
                return Err(io::Error::other("this mount keeps no journal of names"));
            }
            Some(0) => lost.names = times.len() as u64,
            Some(kept) => {
                lost.names = times.len().saturating_sub(kept) as u64;
                self.commit(times.iter().take(kept).next_back().copied())?;
            }
            None => times
                .last()
                .into_iter()
                .for_each(|last| self.names.commit(*last)),
        }
        // A removed file may get its name back, so it counts even if the kernel has forgotten it.
        let mut nodes = std::mem::take(&mut *self.waiting());
        nodes.extend(self.nodes.all().into_iter().map(|node| (node.id, node)));
        let mut lines = Vec::new();
        for node in nodes.values() {
            lines.extend(self.lose_in(node, outage, &mut lost)?);
        }
        let undone = self
            .names
            .take_back(&*self.nodes.get(INodeNo::ROOT)?, kernel)?;
        lines.extend(undone.iter().map(taken::of_name));
        lost.facts = taken::facts(&lines);
        lost.taken = taken::in_order(lines);
        self.invalidate(kernel);
        self.let_go();
        self.counts.losses.fetch_add(1, Ordering::Relaxed);
        self.counts.lost.fetch_add(lost.bytes, Ordering::Relaxed);
        Ok(lost)
    }

    /// Lets the power fail for one file, and returns what that took.
    fn lose_in(
        &self,
        node: &Arc<Node>,
        outage: Outage,
        lost: &mut Lost,
    ) -> io::Result<Option<Line>> {
        let cut_off = std::mem::take(&mut node.past().cut_off);
        if cut_off.is_empty() && node.content().as_ref().is_none_or(Content::is_clean) {
            return Ok(None);
        }
        // Each file has its own random numbers, so that its losses do not depend on the number of other files.
        let rng =
            &mut Pcg64::seed_from_u64(outage.seed ^ node.id.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let loss = self.with_content(node, |content| {
            content.writable(node.at())?;
            if outage.names.is_none() {
                content.settle(Pending::is_size)?;
            }
            let mut loss = content.lose(outage.survive, rng)?;
            for (at, old) in cut_off
                .iter()
                .filter(|_| outage.survive == Survive::Any && rng.random())
            {
                loss.uncovered += content.uncover(*at, old)?;
            }
            Ok(loss)
        })?;
        let past = std::mem::replace(&mut *node.past(), Past::of_size(loss.sizes.1));
        lost.files += 1;
        lost.changes += loss.lost.len() as u64;
        lost.bytes += loss.bytes;
        lost.kept_bytes += loss.kept;
        let has_name = !node.is_ours && rustix::fs::fstat(node.at())?.st_nlink > 0;
        Ok(taken::of_file(&self.nodes.path(node), &loss, &past).filter(|_| has_name))
    }
}

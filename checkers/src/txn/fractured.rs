//! Finds transactions that saw only some of another transaction's writes. If the reader first saw one of the writes and later
//! missed another, the anomaly is a non-monotonic view (Bailis et al. 2013). If the reader first missed a write and later saw
//! another, it is a fractured read (Bailis et al. 2014).
//!
//! A *step* is one read or write in a transaction. The cost is O(steps of readers × steps of writers).

use rayon::prelude::*;

use super::{
    Anomaly,
    incident::{Incidents, NOBODY, UNKNOWN, Version},
    table::{Fate, Kind, Step, Table, What},
};

/// The version that each step read or wrote, and for each read, the transaction that wrote the version.
pub(super) struct Versions {
    versions: Vec<u32>,
    sources: Vec<u32>,
}

impl Versions {
    pub(super) fn new(steps: usize) -> Self {
        Self {
            versions: vec![UNKNOWN; steps],
            sources: vec![NOBODY; steps],
        }
    }

    pub(super) fn add(&mut self, known: &[Version]) {
        for version in known {
            self.versions[version.step as usize] = version.version;
            self.sources[version.step as usize] = version.source;
        }
    }

    /// Returns the version that a step read or wrote.
    pub(super) fn version(&self, step: u32) -> Option<u32> {
        Some(self.versions[step as usize]).filter(|v| *v != UNKNOWN)
    }

    /// Returns the transaction whose write a step read.
    pub(super) fn source(&self, step: u32) -> Option<u32> {
        Some(self.sources[step as usize]).filter(|s| *s != NOBODY)
    }

    /// Returns whether the version seen by the step `read` is certainly older than the version created by the step `write`. Both
    /// steps are on the same key, and `write` belongs to the transaction `writer`.
    pub(super) fn replaced(&self, table: &Table<'_>, read: u32, writer: u32, write: u32) -> bool {
        let key = table.step(read).key;
        let (Some(old), Some(new)) = (self.version(read), self.version(write)) else {
            return false;
        };
        match table.kinds[key as usize] {
            Kind::List => old < new,
            _ if old == 0 => true,
            // Version 0 of a register is its initial value, which is older than every write. Any other version `old` is certainly
            // older than `new` only if the writer read `old` before writing `new`.
            _ => table.steps(writer).any(|(at, step)| {
                step.key == key
                    && matches!(step.what, What::Read(_))
                    && self.version(at) == Some(old)
                    && at < write
            }),
        }
    }
}

/// The number of transactions that one task processes.
const PIECE: usize = 1 << 14;

/// Finds all non-monotonic views and fractured reads.
pub(super) fn find(table: &Table<'_>, versions: &Versions) -> Incidents {
    let txns: Vec<u32> = (0..table.len() as u32).collect();
    let pieces = txns.par_chunks(PIECE);
    let found: Vec<Incidents> = pieces.map(|txns| among(table, versions, txns)).collect();
    let mut all = Incidents::default();
    found.into_iter().for_each(|found| all.merge(found));
    all
}

/// Finds the non-monotonic views and fractured reads in which the reader is one of `txns`.
fn among(table: &Table<'_>, versions: &Versions, txns: &[u32]) -> Incidents {
    let mut incidents = Incidents::default();
    // Both lists describe the current transaction. `reads` has the key and position of each read, sorted by key. `sources` has
    // each writer that the transaction read from, with the position of the first read from that writer.
    let mut reads: Vec<(u32, u32)> = Vec::new();
    let mut sources: Vec<(u32, u32)> = Vec::new();
    for txn in txns.iter().copied() {
        if table.fate(txn) != Fate::Ok {
            continue;
        }
        let read = |(at, step): (u32, &Step<'_>)| {
            let known = matches!(step.what, What::Read(_)) && versions.version(at).is_some();
            known.then_some((step.key, at))
        };
        reads.clear();
        reads.extend(table.steps(txn).filter_map(read));
        if reads.len() < 2 {
            continue;
        }
        reads.sort_unstable();
        sources.clear();
        sources.extend(
            table
                .steps(txn)
                .filter_map(|(at, _)| Some((versions.source(at)?, at))),
        );
        sources.sort_unstable();
        sources.dedup_by_key(|(source, _)| *source);
        for (source, seen) in sources.iter().copied() {
            for (write, effect) in table.steps(source) {
                if !matches!(effect.what, What::Write(_)) {
                    continue;
                }
                let first = reads.partition_point(|(key, _)| *key < effect.key);
                let of_key = reads[first..].iter();
                for (_, read) in of_key.take_while(|(key, _)| *key == effect.key) {
                    if !versions.replaced(table, *read, source, write) {
                        continue;
                    }
                    let anomaly = match *read > seen {
                        true => Anomaly::NonMonotonicView,
                        // Two reads of one key returned different values. Another check reports this as a non-repeatable read.
                        false if table.step(seen).key == effect.key => continue,
                        false => Anomaly::FracturedRead,
                    };
                    incidents.note(anomaly, effect.key, i64::from(write), &[source, txn]);
                }
            }
        }
    }
    incidents
}

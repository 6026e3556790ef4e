//! One node's log of calls, and the state that results from applying them. The embedded store uses this log in its two
//! single-writer modes, `single` and `primary`.

use std::{io, path::Path, time::Instant};

use serde::{Deserialize, Serialize};

use crate::{
    journal::Journal,
    state::{State, Summary},
    wire::{Answer, Call},
};

/// A call that changed the state.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Entry {
    /// The epoch in which the call was accepted. Each new primary begins a new epoch.
    pub(crate) epoch: u64,
    /// The time on the log's own clock, in milliseconds. This clock determines when leases end. With each entry, it advances by the
    /// time since the previous entry. If the node restarted in between, only the time since the restart counts.
    at: u64,
    call: Call,
}

/// One line of the file.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Record<E> {
    Entry(E),
    /// Keeps only this many entries at the beginning of the log, and removes all later entries.
    Keep(usize),
}

/// A log and its state. The log is stored in a file, so it survives when the process is killed.
#[derive(Debug)]
pub(crate) struct Ledger {
    entries: Vec<Entry>,
    /// Each epoch in the log, with the number of entries up to its end.
    epochs: Vec<(u64, usize)>,
    state: State,
    /// The number of entries that were applied to the state.
    applied: usize,
    /// The moment at which the last entry was added.
    added: Instant,
    journal: Journal,
}

impl Ledger {
    /// Opens the log in this file. Applies no entry yet.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let (journal, records) = Journal::open::<Record<Entry>>(path)?;
        let mut ledger = Self {
            entries: Vec::new(),
            epochs: Vec::new(),
            state: State::default(),
            applied: 0,
            added: Instant::now(),
            journal,
        };
        for record in records {
            match record {
                Record::Entry(entry) => ledger.add(entry),
                Record::Keep(count) => ledger.truncate(count),
            }
        }
        Ok(ledger)
    }

    /// Returns the number of entries.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the number of entries that were applied.
    pub(crate) fn applied(&self) -> usize {
        self.applied
    }

    /// Returns the entries after the first `count`.
    pub(crate) fn after(&self, count: usize) -> Vec<Entry> {
        self.entries[count..].to_vec()
    }

    /// Returns each epoch in the log, with the number of entries up to its end.
    pub(crate) fn epochs(&self) -> &[(u64, usize)] {
        &self.epochs
    }

    /// Returns the length of the common prefix of this log and another log. `others` contains the epochs of the other log. During
    /// an epoch, only its primary creates entries. So if both logs have an epoch, their entries of this epoch are the same, except
    /// that one log may have more of them.
    pub(crate) fn common(&self, others: &[(u64, usize)]) -> usize {
        let mut common = 0;
        for (ours, theirs) in self.epochs.iter().zip(others) {
            if ours.0 != theirs.0 {
                break;
            }
            common = ours.1.min(theirs.1);
            if ours.1 != theirs.1 {
                break;
            }
        }
        common
    }

    /// Summarizes the state. Returns `None` if no entry was applied yet. The position includes the epoch of the last entry, because
    /// a former primary may have other entries at the same numbers; see [`Self::common`].
    pub(crate) fn summary(&self) -> Option<Summary> {
        let epoch = self.entries[..self.applied].last()?.epoch;
        Some(
            self.state
                .summary(format!("entry {}, written in epoch {epoch}", self.applied)),
        )
    }

    /// Answers a read-only call from the current state.
    pub(crate) fn answer(&mut self, call: Call) -> Answer {
        self.state.answer(call)
    }

    /// Stores a call that changes something.
    pub(crate) fn append(&mut self, epoch: u64, call: Call) -> io::Result<()> {
        let passed = u64::try_from(self.added.elapsed().as_millis()).unwrap_or(u64::MAX);
        let last = self.entries.last().map_or(0, |entry| entry.at);
        let at = last.saturating_add(passed);
        self.replace(self.len(), vec![Entry { epoch, at, call }])
    }

    /// Keeps the first `keep` entries of the log, and replaces the rest with `entries`.
    pub(crate) fn replace(&mut self, keep: usize, entries: Vec<Entry>) -> io::Result<()> {
        if keep < self.len() {
            self.journal.push(&Record::<Entry>::Keep(keep))?;
        }
        for entry in &entries {
            self.journal.push(&Record::Entry(entry))?;
        }
        self.journal.write()?;
        self.truncate(keep);
        for entry in entries {
            self.add(entry);
        }
        Ok(())
    }

    /// Applies the first `count` entries of the log, except those that were already applied. Returns the answers of the
    /// newly applied entries, each with the number of its entry.
    pub(crate) fn apply(&mut self, count: usize) -> Vec<(usize, Answer)> {
        let mut answers = Vec::new();
        while self.applied < count.min(self.len()) {
            let Entry { call, at, .. } = self.entries[self.applied].clone();
            answers.push((self.applied, self.state.perform(call, at).into()));
            self.applied += 1;
        }
        answers
    }

    fn add(&mut self, entry: Entry) {
        match self.epochs.last_mut() {
            Some((epoch, end)) if *epoch == entry.epoch => *end += 1,
            _ => self.epochs.push((entry.epoch, self.entries.len() + 1)),
        }
        self.entries.push(entry);
        self.added = Instant::now();
    }

    fn truncate(&mut self, count: usize) {
        if count >= self.len() {
            return;
        }
        self.entries.truncate(count);
        while self.epochs.last().is_some_and(|(_, end)| *end > count) {
            self.epochs.pop();
        }
        let counted = self.epochs.last().map_or(0, |(_, end)| *end);
        if let Some(entry) = self.entries.get(counted) {
            self.epochs.push((entry.epoch, count));
        }
        if self.applied > count {
            self.applied = 0;
            self.state = State::default();
            self.apply(count);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        value::Value,
        wire::{Op, Request},
    };

    fn on_x(op: Op) -> Call {
        let key = "x".to_owned();
        Call::Register(Request { key, op })
    }

    #[test]
    fn a_reopened_log_has_the_same_state_without_the_replaced_entries() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log.jsonl");
        let mut ledger = Ledger::open(&path).unwrap();
        let write = |n| on_x(Op::Write(Value::Number(n)));
        for n in 1..=3 {
            ledger.append(0, write(n)).unwrap();
        }
        assert_eq!(ledger.apply(2).len(), 2);
        assert_eq!(ledger.apply(9), [(2, Answer::Done)]);
        let other = Entry {
            epoch: 1,
            at: 9,
            call: write(7),
        };
        ledger.replace(1, vec![other]).unwrap();
        ledger.append(1, on_x(Op::Cas { from: 3, to: 4 })).unwrap();
        assert_eq!(ledger.applied(), 1);
        for mut ledger in [Ledger::open(&path).unwrap(), ledger] {
            assert_eq!(ledger.epochs(), [(0, 1), (1, 3)]);
            assert_eq!(ledger.apply(3).pop(), Some((2, Answer::Mismatch)));
            let found = ledger.answer(on_x(Op::Read));
            assert_eq!(found, Answer::Value(Some(Value::Number(7))));
        }
    }

    #[test]
    fn summaries_differ_if_the_data_does_and_positions_differ_if_the_epochs_do() {
        let summary = |epoch, value| {
            let dir = tempfile::tempdir().unwrap();
            let mut ledger = Ledger::open(&dir.path().join("log.jsonl")).unwrap();
            ledger
                .append(epoch, on_x(Op::Write(Value::Number(value))))
                .unwrap();
            assert_eq!(ledger.summary(), None);
            ledger.apply(1);
            ledger.summary().unwrap()
        };
        let (first, damaged, rival) = (summary(0, 1), summary(0, 2), summary(1, 2));
        assert_eq!(first, summary(0, 1));
        assert_eq!(first.position, damaged.position);
        assert_ne!(first.hash, damaged.hash);
        assert_ne!(first.position, rival.position);
    }

    #[test]
    fn the_common_prefix_of_two_logs_follows_from_their_epochs() {
        let dir = tempfile::tempdir().unwrap();
        let mut ledger = Ledger::open(&dir.path().join("log.jsonl")).unwrap();
        for epoch in [0, 0, 0, 2, 2, 5] {
            let call = on_x(Op::Write(Value::Number(1)));
            ledger.append(epoch, call).unwrap();
        }
        assert_eq!(ledger.epochs(), [(0, 3), (2, 5), (5, 6)]);
        for (others, common) in [
            (&[][..], 0),
            (&[(0, 2)], 2),
            (&[(0, 4)], 3),
            (&[(0, 2), (2, 4)], 2),
            (&[(0, 3), (2, 4)], 4),
            (&[(0, 3), (1, 9)], 3),
            (&[(0, 3), (2, 5), (5, 8)], 6),
            (&[(1, 3)], 0),
        ] {
            assert_eq!(ledger.common(others), common, "{others:?}");
        }
        ledger.replace(4, Vec::new()).unwrap();
        assert_eq!(ledger.epochs(), [(0, 3), (2, 4)]);
        ledger.replace(3, Vec::new()).unwrap();
        assert_eq!(ledger.epochs(), [(0, 3)]);
    }
}

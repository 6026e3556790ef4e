//! Finds the dependencies between transactions, each with the row and the step that it comes from.

use history::{
    History, Outcome,
    ops::{Predicates, RowOp, RowStep, TableRow},
};

use super::{
    Shown,
    tell::Teller,
    versions::{Row, Versions},
};
use crate::txn::{
    Anomaly,
    graph::{Edge, Label},
};

/// An edge with its reason. A predicate anti-dependency has the label [`Label::RwNext`].
#[derive(Debug, Clone, Copy)]
pub(super) struct Link {
    pub(super) edge: Edge,
    /// The position of the row.
    pub(super) row: u32,
    /// The position of the version that the writer of the edge made. Between two writers, it is that of the second.
    pub(super) version: u32,
    /// The step that did not find the row, if the edge comes from a predicate.
    pub(super) missed_by: Option<u32>,
}

impl Link {
    pub(super) fn is_predicate(&self) -> bool {
        self.missed_by.is_some()
    }
}

/// The dependencies of a history.
#[derive(Default)]
pub(super) struct Dependencies {
    pub(super) links: Vec<Link>,
    /// The number of rows that reads returned.
    pub(super) returned: u64,
    /// How often a step did not find a row, and one gap explains that.
    pub(super) missed: u64,
    /// How often several gaps explain it.
    pub(super) unplaced: u64,
}

/// The state of the transaction that is being looked at.
struct Reader<'h> {
    txn: u32,
    /// For each transaction, the last one that was found to depend on it.
    depends: Vec<u32>,
    /// The rows that it has written so far, with their amounts. A deleted row has none.
    own: Vec<(u32, &'h [i64])>,
}

impl Dependencies {
    /// With `whole_snapshots`, a transaction is taken to see all writes of the transactions that it depends on.
    pub(super) fn new(
        history: &History<Predicates>,
        versions: &Versions,
        whole_snapshots: bool,
        teller: &mut Teller<'_>,
    ) -> Self {
        let mut all = Self::default();
        for (row, place) in versions.rows.iter().zip(0..) {
            for (pair, second) in row.versions.windows(2).zip(1..).skip(1) {
                all.add((pair[0].txn, pair[1].txn, Label::Ww), (place, second), None);
            }
        }
        let mut reader = Reader {
            txn: 0,
            depends: vec![u32::MAX; history.spans().len()],
            own: Vec::new(),
        };
        for (span, txn) in history.spans().iter().zip(0..) {
            let Outcome::Ok(ret) = &span.outcome else {
                continue;
            };
            reader.txn = txn;
            reader.own.clear();
            for (step, rows) in span.call.iter().zip(ret).filter(|_| whole_snapshots) {
                for (id, amounts) in rows {
                    let row = versions
                        .find(step.group, *id)
                        .map(|place| &versions.rows[place as usize]);
                    for writer in row
                        .iter()
                        .flat_map(|row| row.writers.iter().take(amounts.len()))
                    {
                        reader.depends[*writer as usize] = txn;
                    }
                }
            }
            for ((step, rows), at) in span.call.iter().zip(ret).zip(0..) {
                all.step(&mut reader, (step, at), rows, versions, teller);
            }
        }
        all
    }

    /// Returns the reason for an edge between two transactions, unless it is one of sessions or of real time.
    pub(super) fn link(&self, (from, to, label): (u32, u32, Label)) -> Option<&Link> {
        let same =
            |link: &&Link| (link.edge.from, link.edge.to, link.edge.label) == (from, to, label);
        self.links
            .iter()
            .filter(same)
            .min_by_key(|link| link.is_predicate())
    }

    fn add(
        &mut self,
        (from, to, label): (u32, u32, Label),
        (row, version): (u32, usize),
        missed_by: Option<u32>,
    ) {
        if from != to {
            self.links.push(Link {
                edge: Edge { from, to, label },
                row,
                version: version as u32,
                missed_by,
            });
        }
    }

    fn step<'h>(
        &mut self,
        reader: &mut Reader<'h>,
        (step, at): (&'h RowStep, u32),
        rows: &'h [TableRow],
        versions: &Versions,
        teller: &mut Teller<'_>,
    ) {
        let txn = reader.txn;
        if let RowOp::Insert(id, amount) = &step.op {
            let place = versions
                .find(step.group, *id)
                .expect("each write has a row");
            return reader.own.push((place, std::slice::from_ref(amount)));
        }
        let is_wrong = |(at, (id, amounts)): (usize, &TableRow)| {
            !step.matches(*id, RowStep::value(amounts))
                || rows[..at].iter().any(|other| other.0 == *id)
        };
        if rows.iter().enumerate().any(is_wrong) {
            let words = || {
                format!("The step \"{step}\" returned a row twice, or one that it did not ask for.")
            };
            return teller.incident(Shown::WrongMatch, &[txn], &words);
        }
        let (from, to) = step.ids();
        for &place in versions.of_group(step.group) {
            let row = &versions.rows[place as usize];
            if row.id < from || to < row.id {
                continue;
            }
            let found = rows
                .iter()
                .find(|(id, _)| *id == row.id)
                .map(|(_, amounts)| &amounts[..]);
            let own = reader
                .own
                .iter()
                .rfind(|(own, _)| *own == place)
                .map(|(_, amounts)| *amounts);
            // What the row was before the step.
            let before = match (step.op, found) {
                (RowOp::Update(_, amount), Some(amounts)) => amounts
                    .strip_suffix(&[amount])
                    .filter(|it| !it.is_empty())
                    .ok_or(())
                    .map(Some),
                _ => Ok(found),
            };
            let expected = own.map(|amounts| {
                Some(amounts)
                    .filter(|it| !it.is_empty() && step.matches(row.id, RowStep::value(it)))
            });
            if before.is_err() || expected.is_some_and(|expected| Ok(expected) != before) {
                let words = || {
                    format!(
                        "The step \"{step}\" does not show what T1 itself had done to {}.",
                        row.name()
                    )
                };
                teller.incident(Shown::Item(Anomaly::Internal), &[txn], &words);
            }
            match (step.op, found) {
                (RowOp::Update(..), Some(amounts)) => reader.own.push((place, amounts)),
                (RowOp::Delete(_), Some(_)) => reader.own.push((place, &[])),
                _ if own.is_some() || row.versions.is_empty() => {}
                (_, Some(amounts)) => self.read(txn, (row, place), amounts.len(), teller),
                (_, None) => self.miss(reader, (*step, at), (row, place)),
            }
            if let (None, Ok(Some(before))) = (own, before)
                && row
                    .writers
                    .iter()
                    .take(before.len())
                    .any(|writer| *writer == txn)
            {
                let words = || {
                    format!(
                        "The step \"{step}\" saw an amount in {} that T1 wrote only later.",
                        row.name()
                    )
                };
                teller.incident(Shown::Item(Anomaly::FutureRead), &[txn], &words);
            }
        }
    }

    /// Adds the edges of a read that returned a row with this many amounts.
    fn read(
        &mut self,
        txn: u32,
        (row, place): (&Row, u32),
        length: usize,
        teller: &mut Teller<'_>,
    ) {
        self.returned += 1;
        let Some(at) = row
            .versions
            .iter()
            .position(|it| it.length == length && it.value.is_some())
        else {
            let words = || {
                format!(
                    "T2 saw {} between two writes that T1 made to it.",
                    row.name()
                )
            };
            return teller.incident(
                Shown::Item(Anomaly::IntermediateRead),
                &[row.writers[length - 1], txn],
                &words,
            );
        };
        self.add((row.versions[at].txn, txn, Label::Wr), (place, at), None);
        if let Some(next) = row.versions.get(at + 1) {
            self.add((txn, next.txn, Label::Rw), (place, at + 1), None);
        }
    }

    /// Adds the edges of a step that did not find a row.
    fn miss(&mut self, reader: &Reader<'_>, (step, at): (RowStep, u32), (row, place): (&Row, u32)) {
        let txn = reader.txn;
        // The step came before the transaction's own write, if there is one.
        let own = row.versions.iter().position(|version| version.txn == txn);
        let versions = &row.versions[..own.unwrap_or(row.versions.len())];
        let matches = |at: usize| {
            versions[at]
                .value
                .is_some_and(|value| step.matches(row.id, value))
        };
        let Some(last_match) = (0..versions.len()).rfind(|at| matches(*at)) else {
            return;
        };
        let is_open = last_match + 1 < versions.len();
        let may_be_open = !is_open && own.is_none() && row.may_have_left(step);
        let ends_gap = |at: &usize| matches(*at) && !matches(at - 1);
        let last_end = (1..versions.len())
            .rfind(ends_gap)
            .expect("the first version does not match");
        if !is_open && !may_be_open {
            self.add(
                (txn, versions[last_end].txn, Label::RwNext),
                (place, last_end),
                Some(at),
            );
        }
        let seen = (1..versions.len())
            .rfind(|at| reader.depends[versions[*at].txn as usize] == txn)
            .unwrap_or(0);
        // The gap that the step saw at the earliest: the one around or after the newest version that it depends on.
        let first = (seen..versions.len()).find(|at| !matches(*at));
        let begin = first.map(|first| (0..first).rfind(|at| matches(*at)).map_or(0, |at| at + 1));
        if let Some(begin @ 1..) = begin {
            self.add(
                (versions[begin].txn, txn, Label::Wr),
                (place, begin),
                Some(at),
            );
        }
        let later_gaps = first.map_or(0, |first| {
            (first + 1..versions.len())
                .filter(|at| !matches(*at) && matches(at - 1))
                .count()
        });
        match later_gaps > 0 || may_be_open {
            true => self.unplaced += 1,
            false => self.missed += 1,
        }
    }
}

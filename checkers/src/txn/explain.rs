//! Describes anomalies in words, for readers who do not know isolation levels. A description names the transactions, with
//! their reads, writes, nodes and times.

use history::{Codec, Index, Nanos, Outcome, Seen, Txn, TxnStep};

use super::{
    Anomaly,
    cycles::classify,
    fractured::Versions,
    graph::Label,
    incident::{Incident, UNSEEN},
    shrink::{Shows, Witness},
    table::{Fate, Kind, Table, What},
};
use crate::{Finding, Precedence, words::names_key};

/// Rotates a cycle so that it starts with the transaction that began first.
fn rotated(edges: &[(u32, u32, Label)]) -> Vec<(u32, u32, Label)> {
    let mut edges = edges.to_vec();
    let first = (0..edges.len()).min_by_key(|i| edges[*i].0).unwrap_or(0);
    edges.rotate_left(first);
    edges
}

/// Returns the transactions whose reads show an anomaly. The others have only written what these saw or missed.
fn readers(shows: &Shows) -> Vec<u32> {
    match shows {
        Shows::Incident(incident) => match incident.anomaly {
            Anomaly::GarbageRead | Anomaly::IncompatibleOrder | Anomaly::LostUpdate => {
                incident.txns.to_vec()
            }
            _ => Vec::from_iter(incident.txns.last().copied()),
        },
        Shows::Cycle(edges) => edges
            .iter()
            .filter(|edge| edge.2.is_rw())
            .map(|edge| edge.0)
            .collect(),
        Shows::Breach(breach) => breach.readers(),
        Shows::Disorder(_) => Vec::new(),
    }
}

/// At most this many steps of a cycle are described.
const STEPS: usize = 12;
/// At most this many transactions are described in full.
const NAMED: usize = 16;
/// At most this many characters of a transaction are shown.
const SHOWN: usize = 200;

pub(super) struct Explainer<'a> {
    pub(super) table: &'a Table<'a>,
    pub(super) versions: &'a Versions,
}

impl Explainer<'_> {
    /// Returns the finding for a witness, which is a set of transactions that proves an anomaly. The finding names them T1, T2 and
    /// so on. The transactions that took part in the anomaly come first, and the rest of the witness follows.
    pub(super) fn tell(&self, witness: &Witness, minimal: bool, more: u64) -> Finding {
        let mut txns: Vec<u32> = match &witness.shows {
            Shows::Incident(incident) => incident.txns.to_vec(),
            Shows::Cycle(edges) => rotated(edges).iter().map(|edge| edge.0).collect(),
            Shows::Breach(breach) => breach.txns().to_vec(),
            Shows::Disorder(disorder) => disorder.txns.clone(),
        };
        let others = witness.txns.iter().filter(|txn| !txns.contains(txn));
        let others: Vec<u32> = others.copied().collect();
        txns.extend(others);
        let mut finding = match &witness.shows {
            Shows::Incident(incident) => self.incident(incident, &txns),
            Shows::Cycle(edges) => self.cycle(&rotated(edges), &txns),
            Shows::Breach(breach) => self.breach(breach, &txns),
            Shows::Disorder(disorder) => self.disorder(disorder, &txns),
        };
        finding.minimal = minimal;
        finding.more = more;
        let readers = readers(&witness.shows).into_iter();
        let last = readers
            .filter(|txn| self.table.fate(*txn) == Fate::Ok)
            .map(|txn| self.table.span(txn))
            .max_by_key(|it| it.completed);
        if let Some(reader) = last {
            (finding.shown_by, finding.shown_at) =
                (Some(reader.invoked), reader.end.unwrap_or(reader.start));
        }
        finding
    }

    /// Describes an incident, which is an anomaly that is proved without a cycle.
    fn incident(&self, incident: &Incident, who: &[u32]) -> Finding {
        let txns = &incident.txns;
        let key = self.table.keys[incident.key as usize];
        let value = incident.value;
        let made = match self.table.kinds[incident.key as usize] {
            Kind::List => "appended",
            _ => "wrote",
        };
        let what = match incident.anomaly {
            Anomaly::GarbageRead if txns.len() == 2 => format!(
                "T1 read {value} from key {key}, T2 read {}, and no transaction ever {made} either: only one of the two \
                 can be the initial value.",
                self.seen(txns[1], incident.key)
            ),
            Anomaly::GarbageRead => {
                format!("T1 read {value} from key {key}, and no transaction ever {made} it.")
            }
            Anomaly::FutureRead => {
                format!("T1 read {value} from key {key} before it {made} that value itself.")
            }
            Anomaly::DuplicateElements if txns.len() == 1 => format!(
                "T1 read {value} from key {key} more than once, and {made} it only once itself."
            ),
            Anomaly::DuplicateElements => format!(
                "T2 read {value} from key {key} more than once; only T1 {made} it, and only once."
            ),
            Anomaly::TornAppends => format!(
                "T2 read {value} from key {key}, but the element that T1 had {made} to that key just before {value} does \
                 not precede it: such a list never existed."
            ),
            Anomaly::AbortedRead => {
                let reason = match &self.table.span(txns[0]).outcome {
                    Outcome::Fail(reason) => format!(" ({reason})"),
                    _ => String::new(),
                };
                format!(
                    "T2 read {value} from key {key}. Only T1 {made} it, and T1 was reported as failed{reason}."
                )
            }
            Anomaly::IntermediateRead => format!(
                "T2 read key {key} in an intermediate state, just after T1 {made} {value}. T1 {made} more to it before it committed."
            ),
            Anomaly::DirtyUpdate => format!(
                "T1 {made} {value} to key {key} and was reported as failed; T2, which committed, built on that write."
            ),
            Anomaly::Internal => format!(
                "T1 {made} {value} to key {key}, and its next read of that key did not show what it had written."
            ),
            Anomaly::IncompatibleOrder => format!(
                "T1 and T2 read key {key}, and neither of the two lists is a prefix of the other."
            ),
            Anomaly::NonRepeatableRead => format!(
                "T1 read key {key} more than once and saw different versions, although it had not changed the key \
                 itself."
            ),
            Anomaly::LostUpdate => format!(
                "T1 and T2 both read {} from key {key} and then both replaced it: one of the two did not see the other.",
                self.seen(incident.txns[0], incident.key)
            ),
            Anomaly::NonMonotonicView | Anomaly::FracturedRead => format!(
                "T2 read something that T1 had written, and read key {key} without what T1 {made} to it."
            ),
            Anomaly::Cycle(..) | Anomaly::View(_) | Anomaly::NoOrder(..) => String::new(),
        };
        let doubtful = txns.iter().any(|txn| self.table.fate(*txn) == Fate::Fail);
        let mut finding = self.finding(incident.anomaly, who, what);
        finding.title = format!("{} on key {key}", incident.anomaly.entry().name);
        finding.key = Some(key.clone());
        if doubtful {
            finding.confidence = "certain unless a failed operation was misreported".to_owned();
        }
        finding
    }

    /// Returns the result of a transaction's first read of a key.
    pub(super) fn seen(&self, txn: u32, key: u32) -> String {
        let first = self.reads(txn).find(|(_, of, _)| *of == key);
        first.map_or(String::new(), |(.., seen)| seen.to_string())
    }

    /// Describes a cycle.
    fn cycle(&self, edges: &[(u32, u32, Label)], who: &[u32]) -> Finding {
        let n = edges.len();
        let mut sentences = Vec::new();
        let mut order = Vec::new();
        let left_out = n.saturating_sub(STEPS);
        for (i, (from, to, label)) in edges.iter().enumerate() {
            if left_out > 0 && (STEPS / 2..STEPS / 2 + left_out).contains(&i) {
                if i == STEPS / 2 {
                    sentences.push(format!(
                        "The chain continues through {left_out} more transactions."
                    ));
                }
                continue;
            }
            let (a, b) = (format!("T{}", i + 1), format!("T{}", (i + 1) % n + 1));
            let why = self.evidence((*from, *to, *label), (&a, &b), who);
            sentences.push(format!("{a} came before {b}: {why}."));
            if left_out == 0 {
                order.push(Precedence {
                    before: self.table.span(*from).invoked,
                    after: self.table.span(*to).invoked,
                    kind: label.dependency(),
                    because: why,
                });
            }
        }
        sentences.push("So each of them would have to come before itself.".to_owned());
        let certain = |txn| self.table.fate(txn) == Fate::Ok;
        let mut finding = self.finding(classify(edges, certain), who, sentences.join(" "));
        finding.order = order;
        finding
    }

    pub(super) fn finding(&self, anomaly: Anomaly, txns: &[u32], what: String) -> Finding {
        let entry = anomaly.entry();
        let spans = || txns.iter().map(|txn| self.table.span(*txn));
        // These rest on keys that their words do not name.
        let is_implicit = matches!(
            anomaly,
            Anomaly::NonMonotonicView | Anomaly::FracturedRead | Anomaly::NoOrder(..)
        );
        let reasons = if is_implicit { "" } else { what.as_str() };
        let who: Vec<String> = txns
            .iter()
            .enumerate()
            .take(NAMED)
            .map(|(i, txn)| self.who(i, *txn, reasons))
            .collect();
        let mut witness: Vec<Index> = spans().map(|span| span.invoked).collect();
        witness.sort_unstable();
        witness.dedup();
        let excluders: Vec<&str> = entry.excluded_by.iter().map(|level| level.name()).collect();
        Finding {
            title: entry.name.to_owned(),
            property: excluders.first().copied().unwrap_or_default().to_owned(),
            explanation: format!("{} {what}", who.join(" ")),
            witness,
            named: spans().map(|span| span.invoked).collect(),
            from: spans().map(|span| span.start).min().unwrap_or_default(),
            until: spans()
                .filter_map(|span| span.end)
                .max()
                .unwrap_or_default(),
            ..Finding::new(entry.code)
        }
    }

    /// Describes a transaction: `T1 is append 3 1, read 4 → [1], by process 2 on n1, from 0:00.010 to 0:00.012.`
    /// Steps on keys that the `reasons` do not name are left out, unless none would stay.
    fn who(&self, i: usize, txn: u32, reasons: &str) -> String {
        let span = self.table.span(txn);
        let mut what = match &span.outcome {
            Outcome::Ok(ret) => Txn::describe(&span.call, ret),
            _ => Txn::describe_call(&span.call),
        };
        let matters = |step: &TxnStep| names_key(reasons, &step.key);
        let (steps, texts) = (&span.call.0, Vec::from_iter(what.split(", ")));
        if texts.len() == steps.len() && steps.iter().any(matters) {
            let mut kept = Vec::from_iter(
                steps
                    .iter()
                    .zip(texts)
                    .map(|(step, text)| if matters(step) { text } else { "…" }),
            );
            kept.dedup_by(|one, other| one == other && *one == "…");
            what = kept.join(", ");
        }
        if let Some((end, _)) = what.char_indices().nth(SHOWN) {
            what.truncate(end);
            what.push('…');
        }
        let on = span.node.map_or(String::new(), |_| {
            format!(" on {}", self.table.history.receiver_name(span))
        });
        let until = |end: Option<Nanos>| end.map_or("on".to_owned(), |end| format!("to {end}"));
        let end = match self.table.fate(txn) {
            Fate::Ok => until(span.end),
            Fate::Info => "with unknown outcome".to_owned(),
            Fate::Fail => format!("{}, which failed", until(span.end)),
        };
        format!(
            "T{} is {what}, by process {}{on}, from {} {end}.",
            i + 1,
            span.process.0,
            span.start
        )
    }

    /// Explains why one transaction came before another.
    pub(super) fn evidence(
        &self,
        (from, to, label): (u32, u32, Label),
        (a, b): (&str, &str),
        who: &[u32],
    ) -> String {
        let told = match label {
            Label::Ww => self.ww(from, to, a, b, who),
            Label::Wr => self.wr(from, to, a, b),
            Label::Rw => self.rw(from, to, a, b),
            Label::RwSession => self.later(from, to, a, b).map(|told| {
                format!("{told}, and {b}'s process had already written or read the older value")
            }),
            Label::RwRealtime => self.later(from, to, a, b).map(|told| {
                format!(
                    "{told}, and began only after the older value had been acknowledged or read"
                )
            }),
            Label::WwNext | Label::WwSession | Label::WwRealtime | Label::RwNext => {
                self.next(from, to, label, a, b)
            }
            Label::Process => Some(format!(
                "process {} called {a} first",
                self.table.span(from).process.0
            )),
            Label::Realtime => Some(format!(
                "{a} ended at {}, before {b} began at {}",
                self.table.span(from).end.unwrap_or_default(),
                self.table.span(to).start
            )),
        };
        told.or_else(|| {
            let told = self.later(from, to, a, b)?;
            Some(format!(
                "{told}, which is newer in the order that the checker assumed"
            ))
        })
        .unwrap_or_else(|| "this follows from the order of versions".to_owned())
    }

    /// Returns the writes of a transaction, each as its key, its version, its value and the index of its step.
    fn writes(&self, txn: u32) -> impl Iterator<Item = (u32, u32, i64, u32)> {
        self.table
            .steps(txn)
            .filter_map(|(at, step)| match step.what {
                What::Write(value) => Some((step.key, self.versions.version(at)?, value, at)),
                _ => None,
            })
    }

    /// Returns the reads of a transaction, each as the index of its step, its key and its result.
    pub(super) fn reads(&self, txn: u32) -> impl Iterator<Item = (u32, u32, Seen<'_>)> {
        self.table
            .steps(txn)
            .filter_map(|(at, step)| match step.what {
                What::Read(seen) => Some((at, step.key, seen)),
                _ => None,
            })
    }

    fn ww(&self, from: u32, to: u32, a: &str, b: &str, who: &[u32]) -> Option<String> {
        let pairs = self.writes(from).flat_map(|old| {
            let same = move |new: &(u32, u32, i64, u32)| new.0 == old.0 && new.1 > old.1;
            self.writes(to).filter(same).map(move |new| (old, new))
        });
        let (old, new) = pairs.min_by_key(|(old, new)| new.1.saturating_sub(old.1))?;
        let key = self.table.keys[old.0 as usize];
        // Returns whether a read shows that the old value was appended first.
        let shows = |seen: &Seen<'_>| match seen {
            Seen::List(list) => {
                let place = |value| list.iter().position(|v| *v == value);
                let (old, new) = (place(old.2), place(new.2));
                old.is_some() && new.is_none_or(|new| Some(new) > old)
            }
            Seen::Nothing | Seen::Value(_) => false,
        };
        let reader = who.iter().enumerate().find_map(|(i, txn)| {
            let read = |(_, of, seen): &(u32, u32, Seen<'_>)| *of == old.0 && shows(seen);
            Some((i + 1, self.reads(*txn).find(read)?.2))
        });
        if let Some((reader, seen)) = reader {
            let (old, new) = (old.2, new.2);
            return Some(format!(
                "T{reader} read {seen} from key {key}, where {a} appended {old} and {b} appended {new}"
            ));
        }
        Some(match new.1 {
            UNSEEN => format!(
                "{a} appended {} to key {key}, which was read without the {} that {b} appended",
                old.2, new.2
            ),
            _ => format!(
                "key {key} was read with the {} that {a} appended before the {} that {b} appended",
                old.2, new.2
            ),
        })
    }

    fn wr(&self, from: u32, to: u32, a: &str, b: &str) -> Option<String> {
        let read = |(at, ..): &(u32, u32, Seen<'_>)| self.versions.source(*at) == Some(from);
        // If `to` read no version that `from` wrote, look for a read of a list that contains an append of `from`. The later
        // elements of that list come from other transactions, which the explanation does not need.
        let shows = |(_, key, seen): &(u32, u32, Seen<'_>)| match seen {
            Seen::List(list) => self
                .writes(from)
                .any(|(of, _, value, _)| of == *key && list.contains(&value)),
            Seen::Nothing | Seen::Value(_) => false,
        };
        let found = self.reads(to).find(read);
        let (_, key, seen) = found.or_else(|| self.reads(to).find(shows))?;
        let name = self.table.keys[key as usize];
        let writes = self
            .table
            .steps(from)
            .filter_map(|(_, step)| match step.what {
                What::Write(value) if step.key == key => Some(value),
                _ => None,
            });
        Some(match seen {
            Seen::List(list) => {
                let mut values: Vec<i64> = writes.filter(|value| list.contains(value)).collect();
                let value = values.pop()?;
                format!("{b} read {seen} from key {name}, and {a} appended {value}")
            }
            _ => format!("{b} read {seen} from key {name}, which {a} wrote"),
        })
    }

    fn rw(&self, from: u32, to: u32, a: &str, b: &str) -> Option<String> {
        let pairs = self.reads(from).flat_map(|read| {
            let newer = move |new: &(u32, u32, i64, u32)| {
                new.0 == read.1 && self.versions.replaced(self.table, read.0, to, new.3)
            };
            self.writes(to).filter(newer).map(move |new| (read, new))
        });
        let ((at, key, seen), (_, version, value, _)) = pairs.min_by_key(|(_, new)| new.1)?;
        let name = self.table.keys[key as usize];
        Some(match (self.table.kinds[key as usize], version) {
            (Kind::List, _) => {
                let seen = match seen {
                    Seen::Nothing => Seen::List(&[]),
                    seen => seen,
                };
                format!("{a} read {seen} from key {name}, without the {value} that {b} appended")
            }
            (_, _) if seen == Seen::Nothing => {
                format!("{a} read nothing from key {name}, and {b} wrote {value}")
            }
            _ if self.versions.version(at) == Some(0) => format!(
                "{a} read {seen} from key {name}, which nobody wrote and so must be the initial value, and {b} wrote {value}"
            ),
            _ => format!(
                "{a} read {seen} from key {name}, and {b} read that, too, and then wrote {value}"
            ),
        })
    }

    /// Explains why a read or write of the transaction `from` comes before a write of the transaction `to` to the same key. This
    /// order is known because some transactions read a version of the key and then replaced it.
    fn next(&self, from: u32, to: u32, label: Label, a: &str, b: &str) -> Option<String> {
        let steps = || self.table.steps(from).map(|(_, step)| step);
        let made = |key: u32| match self.table.kinds[key as usize] {
            Kind::List => "appended",
            _ => "wrote",
        };
        let (key, old, new) = steps().find_map(|step| {
            let old = match step.what {
                What::Write(value) if !label.is_rw() => {
                    format!("{a} {} {value} to", made(step.key))
                }
                What::Read(seen) if label.is_rw() => format!("{a} read {seen} from"),
                _ => return None,
            };
            let new = self.writes(to).find(|new| new.0 == step.key)?;
            Some((step.key, old, new.2))
        })?;
        let updates = steps().any(|step| step.key == key && matches!(step.what, What::Read(_)));
        let why = match updates && !label.is_rw() {
            true => "right after what it had read",
            false => {
                "first (the order follows from transactions that read the key and then wrote it)"
            }
        };
        let (key, made) = (self.table.keys[key as usize], made(key));
        Some(format!("{old} key {key} {why}, and {b} {made} {new} later"))
    }

    /// Describes a read, and a write of the same key that is known to be newer. The caller adds the reason why the write is
    /// newer.
    fn later(&self, from: u32, to: u32, a: &str, b: &str) -> Option<String> {
        let pairs = self.reads(from).flat_map(|read| {
            let same = move |new: &(u32, u32, i64, u32)| {
                new.0 == read.1
                    && self
                        .versions
                        .version(read.0)
                        .is_some_and(|old| old != new.1)
            };
            self.writes(to).filter(same).map(move |new| (read, new))
        });
        let ((_, key, seen), (_, _, value, _)) = pairs.into_iter().next()?;
        let name = self.table.keys[key as usize];
        Some(format!(
            "{a} read {seen} from key {name}, and {b} wrote {value}"
        ))
    }
}

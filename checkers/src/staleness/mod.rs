//! The checker `staleness`: measures how far reads of a register lag behind its writes, in versions and in seconds. If the
//! system promises a limit, the checker decides whether the reads stay within it.
//!
//! A key can be measured only if no value is written to it twice. The checker computes two numbers for each key:
//! - The smallest k such that, in some order of the calls, every read returns one of the last k values written (k-atomicity). If
//!   k is 1 or 2, the result is exact. Otherwise, the result is a lower and an upper bound for k; see `versions.rs`.
//! - The smallest Δ such that the calls are linearizable if every read is treated as if it had begun Δ earlier (Δ-atomicity).
//!   The result is exact; see `seconds.rs`.
//!
//! All times come from the recorded history. If one call ends exactly when another begins, the two count as overlapping.
//! Without a promise, the checker only measures.
//!
//! **Sound**: the verdict is `fail` only if no order of the calls keeps the promise, and `pass` only if some order does. In all
//! other cases, it is `unknown`, for example if values are written twice. A compare-and-set is judged as a separate read and
//! write, so its atomicity is not checked. [`Linearizable`](crate::Linearizable) does check the atomicity.
//!
//! **Complexity** for a key with n calls: at most 63 steps of O(n log n) for Δ, and usually O(n log n) for k; see `seconds.rs` and
//! `versions.rs`. Keys are judged in parallel.

mod clusters;
mod seconds;
mod two;
mod versions;

#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, time::Duration};

use history::{History, Index, Key, Register};
use rayon::prelude::*;
pub use versions::Versions;

use self::{
    clusters::{Cluster, Unclear},
    seconds::Behind,
};
use crate::{
    Budget, Cause, Checker, Verdict,
    findings::{CERTAIN, Findings, Told, evidence},
    words::{Words, duration},
};

/// A checker of the staleness of registers.
#[derive(Debug, Clone, Copy, Default)]
pub struct BoundedStaleness {
    k: Option<u64>,
    delta: Option<Duration>,
}

impl BoundedStaleness {
    /// Returns a checker that only measures.
    pub fn measure() -> Self {
        Self::default()
    }

    /// Requires that every read returns one of the last `k` values. With 1, only the last value is allowed.
    pub fn versions(mut self, k: u64) -> Self {
        self.k = Some(k);
        self
    }

    /// Requires that every read returns a value that was current at most this long before the read began.
    pub fn within(mut self, delta: Duration) -> Self {
        self.delta = Some(delta);
        self
    }
}

/// The staleness of a key's reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Staleness {
    /// The staleness in versions.
    pub(crate) versions: Versions,
    /// The staleness in time.
    pub behind: Duration,
}

/// The calls and the result of one key.
struct One {
    calls: Vec<usize>,
    judged: Result<Measured, Unclear>,
}

/// Returns the staleness of each key. The staleness is undefined (`None`) if a value was written twice, or was read without
/// having been written.
pub fn staleness(history: &History<Register>) -> BTreeMap<Key, Option<Staleness>> {
    let keys = judge(history).into_iter();
    keys.map(|(key, one)| (key.clone(), one.judged.ok().map(|(found, ..)| found)))
        .collect()
}

fn by_position(span: &history::Span<Register>) -> (i64, i64) {
    let end = span
        .completed
        .map_or(clusters::NEVER, |at: Index| i64::from(at.0));
    (i64::from(span.invoked.0), end)
}

fn by_clock(span: &history::Span<Register>) -> (i64, i64) {
    let end = span.end.map_or(clusters::NEVER, |end| end.0 as i64);
    (span.start.0 as i64, end)
}

fn judge(history: &History<Register>) -> Vec<(&Key, One)> {
    let mut keys: BTreeMap<&Key, Vec<usize>> = BTreeMap::new();
    for (i, span) in history.spans().iter().enumerate() {
        keys.entry(&span.call.key).or_default().push(i);
    }
    let one = |(key, calls): (_, Vec<usize>)| {
        let judged = measure(history, &calls);
        (key, One { calls, judged })
    };
    let keys: Vec<_> = keys.into_iter().collect();
    keys.into_par_iter().map(one).collect()
}

type Measured = (Staleness, Option<[usize; 2]>, Vec<usize>);

/// Measures one key. Returns its staleness, the pair `[stalest read, write that this read missed]`, and the calls that prove the
/// staleness.
fn measure(history: &History<Register>, calls: &[usize]) -> Result<Measured, Unclear> {
    let ordered = clusters::clusters(&clusters::ops(history, calls, by_position))?;
    let timed = clusters::clusters(&clusters::ops(history, calls, by_clock))?;
    let behind = seconds::behind(&timed);
    let (pair, proof) = match behind {
        Some(behind) => told(&timed, behind),
        None => (None, Vec::new()),
    };
    let found = Staleness {
        versions: versions::versions(&ordered),
        behind: Duration::from_nanos(behind.map_or(0, |b| b.by as u64)),
    };
    Ok((found, pair, proof))
}

/// Returns the pair `[stale read, write that this read missed]`, and the calls that prove the staleness. A cluster consists of the
/// write of one value and the reads of that value. `behind` names two clusters that conflict: each would have to come before the
/// other. The proof has up to three calls from each of the two: the write, the read that starts last, and the call that ends first.
fn told(clusters: &[Cluster], behind: Behind) -> (Option<[usize; 2]>, Vec<usize>) {
    let mut calls = Vec::new();
    let mut limits = |i: usize| {
        let cluster = &clusters[i];
        let last = cluster.last_read().map(|read| read.call);
        let first = cluster.reads.iter().find(|read| read.end == cluster.end);
        let first = first.map(|read| read.call).or(cluster.writer);
        calls.extend([cluster.writer, last, first].into_iter().flatten());
        (last, first)
    };
    let stale = limits(behind.stale).0;
    limits(behind.newer);
    calls.sort_unstable();
    calls.dedup();
    let pair = stale.zip(clusters[behind.newer].writer);
    (pair.map(|(read, write)| [read, write]), calls)
}

impl Checker<Register> for BoundedStaleness {
    fn name(&self) -> &str {
        "staleness"
    }

    fn decides(&self) -> String {
        let versions = self.k.map(|k| format!("one of the last {k} values"));
        let time = self
            .delta
            .map(|d| format!("a value that was current at most {} earlier", duration(d)));
        match [versions, time].into_iter().flatten().collect::<Vec<_>>() {
            promises if promises.is_empty() => "how stale reads were".to_owned(),
            promises => format!("every read returns {}", promises.join(", and ")),
        }
    }

    fn limits(&self) -> &'static str {
        "sound if no value is written twice: it fails only if no order is valid, and may be unknown if values repeat \
         or more than two versions are allowed"
    }

    fn check(&self, history: &History<Register>, _: Budget) -> Verdict {
        let mut findings = Findings::new(history, "bounded-staleness");
        let (mut keys, mut unclear) = (0, Vec::new());
        let mut undecided = None;
        let mut worst = Staleness {
            versions: Versions {
                at_least: 1,
                at_most: 1,
            },
            behind: Duration::ZERO,
        };
        for (key, one) in judge(history) {
            keys += 1;
            let (found, pair, proof) = match one.judged {
                Ok(judged) => judged,
                Err(Unclear::Repeated) => {
                    unclear.push(key);
                    continue;
                }
                Err(Unclear::Unfounded(call)) => {
                    findings.add("unfounded-read", &[call], || unfounded(history, key, call));
                    continue;
                }
            };
            worst.behind = worst.behind.max(found.behind);
            let versions = &mut worst.versions;
            versions.at_least = versions.at_least.max(found.versions.at_least);
            versions.at_most = versions.at_most.max(found.versions.at_most);
            if self.delta.is_some_and(|delta| found.behind > delta) {
                findings.add("stale-read", &proof, || {
                    late(history, key, found.behind, pair)
                });
            }
            match self.k {
                Some(k) if found.versions.at_least > k => {
                    let (calls, minimal) = few(history, &one.calls, k);
                    findings.add("versions-behind", &calls, || Told {
                        title: format!("read more than {k} versions old on key {key}"),
                        explanation: format!(
                            "In every order of these operations that respects real time, some read of key {key} returns \
                             a value that is not among the last {k} written."
                        ),
                        key: Some(key.clone()),
                        confidence: CERTAIN,
                        minimal,
                    });
                }
                Some(k) if found.versions.at_most > k => {
                    undecided = undecided.or(Some((key, found)))
                }
                _ => {}
            }
        }
        findings.or_else(|| {
            if let Some((key, found)) = undecided {
                return Verdict::Unknown(Cause {
                    text: format!(
                        "on key {key}, explaining the reads takes at least the last {} values, and at most {}; the exact \
                         number is unknown",
                        found.versions.at_least, found.versions.at_most
                    ),
                    ..Cause::of("staleness/undecided")
                });
            }
            if let Some(first) = unclear.first()
                && (unclear.len() == keys || self.k.is_some() || self.delta.is_some())
            {
                return Verdict::Unknown(Cause {
                    text: format!(
                        "{} of {keys} keys had a value written twice, such as key {first}, so it is unknown which \
                         write a read returned",
                        unclear.len()
                    ),
                    ..Cause::of("staleness/repeated-values")
                });
            }
            let mut notes = vec![match worst.behind {
                Duration::ZERO => "no read was stale".to_owned(),
                behind => format!("no read was stale by more than {}", duration(behind)),
            }];
            if worst.versions.at_most > 1 {
                notes.push(format!(
                    "every read returned one of the last {} values written",
                    worst.versions.at_most
                ));
            }
            if !unclear.is_empty() {
                notes.push(format!("{} keys with repeated values were not measured", unclear.len()));
            }
            let judged = (keys - unclear.len()) as u64;
            Verdict::Pass(evidence([("keys measured", judged)], notes))
        })
    }
}

fn unfounded(history: &History<Register>, key: &Key, call: usize) -> Told {
    Told {
        title: format!("read from nowhere on key {key}"),
        explanation: format!(
            "{} Nobody had tried to write that by then.",
            Words(history).call(call)
        ),
        key: Some(key.clone()),
        confidence: CERTAIN,
        minimal: true,
    }
}

fn late(
    history: &History<Register>,
    key: &Key,
    behind: Duration,
    pair: Option<[usize; 2]>,
) -> Told {
    let words = Words(history);
    let what = pair.map_or(String::new(), |[read, write]| {
        format!(
            " {} The value that it returned had already been replaced: {}",
            words.call(read),
            words.call(write)
        )
    });
    Told {
        title: format!("read {} behind on key {key}", duration(behind)),
        explanation: format!(
            "These operations are possible only if a read may return a value that was current {} before the read \
             began.{what}",
            duration(behind)
        ),
        key: Some(key.clone()),
        confidence: CERTAIN,
        minimal: true,
    }
}

/// The maximum number of clusters to examine while shrinking the proof of a finding.
const EFFORT: usize = 4_000_000;

/// Returns a small set of calls in which some read is more than `k` versions old, and whether the set is minimal. The function
/// tries to remove half of the writes, then a quarter, and so on. Each write is removed together with the reads of its value. Such
/// a removal never makes the other reads staler, so whatever remains is a proof for the whole history, too.
fn few(history: &History<Register>, calls: &[usize], k: u64) -> (Vec<usize>, bool) {
    let ops = clusters::ops(history, calls, by_position);
    let mut left = clusters::clusters(&ops).unwrap_or_default();
    let mut effort = 0;
    let mut size = left.len().div_ceil(2);
    let mut minimal = true;
    while size > 0 && minimal {
        let mut at = 0;
        while at < left.len() {
            effort += left.len();
            if effort > EFFORT {
                minimal = false;
                break;
            }
            let until = (at + size).min(left.len());
            let rest: Vec<Cluster> = [&left[..at], &left[until..]].concat();
            match versions::versions(&rest).at_least > k {
                true => left = rest,
                false => at = until,
            }
        }
        size /= 2;
    }
    let mut calls: Vec<usize> = (left.iter())
        .flat_map(|c| c.writer.into_iter().chain(c.reads.iter().map(|r| r.call)))
        .collect();
    calls.sort_unstable();
    calls.dedup();
    (calls, minimal)
}

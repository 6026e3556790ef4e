//! The checker `stats`: counts the calls of each kind, such as reads and writes, by their outcomes. Its verdict is never `fail`.
//! The verdict is `unknown` if no call succeeded at all. It is also `unknown` if a kind had ten or more calls and none of them
//! succeeded, because the run then shows nothing about this kind. The check takes O(n) time.

use std::collections::BTreeMap;

use history::{Status, ops::Anything};

use crate::{Cause, Classified, Evidence, TableChecker, Verdict};

/// The number of calls that a kind must have before the checker requires one of them to succeed. Fewer calls may all fail by
/// chance. For example, a handful of compare-and-sets can all expect a wrong value.
const FEW: u64 = 10;

/// A checker that counts calls by their function, such as `read`, `write` or `cas`.
#[derive(Debug, Clone, Copy)]
pub struct Stats {
    /// Whether a call of each kind must succeed. If not, the evidence has a note about a kind of which all calls failed.
    pub each: bool,
}

impl TableChecker for Stats {
    fn name(&self) -> &str {
        "stats"
    }

    fn decides(&self) -> String {
        "at least one operation of each kind succeeded".to_owned()
    }

    fn limits(&self) -> &'static str {
        "never fails; unknown if no operation of some kind succeeded, because nothing was learned about that kind"
    }

    fn check(&self, calls: &Classified<'_>) -> Verdict {
        let mut kinds: BTreeMap<&str, [u64; 3]> = BTreeMap::new();
        for span in calls.table.rows() {
            let counts = kinds.entry(span.call.name()).or_default();
            counts[match span.outcome {
                Status::Ok => 0,
                Status::Fail(_) => 1,
                Status::Info(_) => 2,
            }] += 1;
        }
        let never: Vec<String> = kinds
            .iter()
            // It is recorded only when it fails.
            .filter(|(kind, _)| **kind != Anything::NEXT)
            .filter(|(_, counts)| counts[0] == 0 && counts.iter().sum::<u64>() >= FEW)
            .map(|(kind, [_, fail, info])| format!("{kind} ({fail} fail, {info} info)"))
            .collect();
        let any = kinds.values().any(|counts| counts[0] > 0);
        if !any || self.each && !never.is_empty() {
            let text = match (kinds.is_empty(), never.is_empty()) {
                (true, _) => "no operation was sent".to_owned(),
                (_, true) => "no operation succeeded, but only a few were made".to_owned(),
                _ => format!("no successful operations of: {}", never.join(", ")),
            };
            return Verdict::Unknown(Cause {
                text,
                ..Cause::of("stats/nothing-succeeded")
            });
        }
        let counts = kinds.iter().flat_map(|(kind, counts)| {
            let named = ["ok", "fail", "info"].iter().zip(counts);
            named.map(move |(outcome, n)| (format!("{kind} {outcome}"), *n))
        });
        Verdict::Pass(Evidence {
            counts: counts.collect(),
            notes: never
                .iter()
                .map(|kind| format!("no successful operations of: {kind}"))
                .collect(),
            ..Evidence::default()
        })
    }
}

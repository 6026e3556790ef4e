//! The checker `stats`: counts the calls of each kind, such as reads and writes, by their outcomes. Its verdict is never `fail`.
//! The verdict is `unknown` if no call succeeded at all. It is also `unknown` if a kind had ten or more calls and none of them
//! succeeded, because the run then shows nothing about this kind. The check takes O(n) time.
//!
//! The caller passes a function that returns the kind of a call. The checker could instead serialize each call and read the kind
//! from the result, but that would take too long for millions of calls.

use std::{collections::BTreeMap, marker::PhantomData};

use history::{History, Operation, Outcome, Register, RegisterCall, RegisterOp};

use crate::{Budget, Cause, Checker, Evidence, Verdict};

/// The number of calls that a kind must have before the checker requires one of them to succeed. Fewer calls may all fail by
/// chance. For example, a handful of compare-and-sets can all expect a wrong value.
const FEW: u64 = 10;

/// A checker that counts calls.
#[derive(Debug, Clone, Copy)]
pub struct Stats<O: Operation> {
    kind: fn(&O::Call) -> &'static str,
    each: bool,
    operation: PhantomData<O>,
}

impl<O: Operation> Stats<O> {
    /// Returns a checker that counts calls by their `kind`, such as `read`, `write` or `cas`.
    pub fn by(kind: fn(&O::Call) -> &'static str) -> Self {
        Self {
            kind,
            each: true,
            operation: PhantomData,
        }
    }

    /// Makes the checker pass even if all calls of one kind failed, as long as other calls succeeded. The evidence then has a
    /// note about this kind.
    pub fn of_any_kind(mut self) -> Self {
        self.each = false;
        self
    }
}

impl Stats<Register> {
    /// Returns a checker for registers.
    pub fn register() -> Self {
        Self::by(|call: &RegisterCall| match call.op {
            RegisterOp::Read => "read",
            RegisterOp::Write(_) => "write",
            RegisterOp::Cas { .. } => "cas",
        })
    }
}

impl<O: Operation> Checker<O> for Stats<O> {
    fn name(&self) -> &str {
        "stats"
    }

    fn decides(&self) -> String {
        "at least one call of each kind succeeded".to_owned()
    }

    fn limits(&self) -> &'static str {
        "never fails; unknown if no call of some kind succeeded, because nothing was learned about that kind"
    }

    fn check(&self, history: &History<O>, _: Budget) -> Verdict {
        let mut kinds: BTreeMap<&str, [u64; 3]> = BTreeMap::new();
        for span in history.spans() {
            let counts = kinds.entry((self.kind)(&span.call)).or_default();
            counts[match span.outcome {
                Outcome::Ok(_) => 0,
                Outcome::Fail(_) => 1,
                Outcome::Info(_) => 2,
            }] += 1;
        }
        let never: Vec<String> = kinds
            .iter()
            .filter(|(_, counts)| counts[0] == 0 && counts.iter().sum::<u64>() >= FEW)
            .map(|(kind, [_, fail, info])| format!("{kind} ({fail} fail, {info} info)"))
            .collect();
        let any = kinds.values().any(|counts| counts[0] > 0);
        if !any || self.each && !never.is_empty() {
            let text = match (kinds.is_empty(), never.is_empty()) {
                (true, _) => "no call was made".to_owned(),
                (_, true) => "no call succeeded, but only a few were made".to_owned(),
                _ => format!("no successful calls of: {}", never.join(", ")),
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
                .map(|kind| format!("no successful calls of: {kind}"))
                .collect(),
        })
    }
}

//! Fills in the fields of a finding that its checker leaves open: the workload, the call that shows the harm, and the harm itself where
//! the faults or the outcomes of the calls say more than the code.

use checkers::{Call, Classified, Dependency, Finding, Harm, health::CODES};
use history::fault::FaultSpan;
use nemesis::Kind;
use reports::RunMeta;
use serde_json::{Value, json};

/// The findings in which a read lacks what was written, or else what was read.
const MISSES: [&str; 7] = [
    "stale-read",
    "versions-behind",
    "own-write-missed",
    "lost-write",
    "lost-element",
    "missing-message",
    "forgotten-message",
];
/// The findings in which a read lacks what an earlier read had.
const INVERSIONS: [&str; 2] = ["non-monotonic-read", "reads-went-back"];

/// Completes a finding about these calls. Doing so again changes nothing.
pub(super) fn complete(
    found: &mut Finding,
    calls: &Classified<'_>,
    meta: &RunMeta,
    faults: &[FaultSpan],
) {
    let proof = calls.find(&found.witness);
    let is_of_nodes = found.witness.is_empty() && CODES.contains(&found.code.as_str());
    found.workload = (!is_of_nodes).then(|| meta.workload.clone());

    let miss = miss(found, &proof);
    let shows = miss.map(|(_, read)| read).or_else(|| shows(found, &proof));
    found.missed = miss.map(|(had, _)| had.invoked);
    found.shown_by = shows.map(|it| it.invoked);
    found.shown_at = shows.and_then(|it| it.end).unwrap_or(found.until);

    // The harm must not claim more than the proof does.
    let mut writes = proof
        .iter()
        .filter(|it| it.changes() && !it.is_read())
        .peekable();
    if found.harm == Harm::Lost && writes.peek().is_some() && writes.all(|it| !it.outcome.is_ok()) {
        found.harm = Harm::TakenBack;
    }
    let restarts = |fault: &FaultSpan| {
        let is_disk_error = fault.facts.trouble.is_some_and(|it| !it.only_delays());
        (is_disk_error || fault.kind.parse().is_ok_and(Kind::ends_process))
            && fault.overlaps(found.from, found.until)
    };
    if meta.nodes.len() == 1 && faults.iter().any(restarts) {
        found.harm = found.harm.after_restart(&found.code);
    }
}

/// Returns the call whose answer shows the harm: the one that the checker names, or else the last one.
fn shows<'a, 'c>(found: &Finding, proof: &'a [Call<'c>]) -> Option<&'a Call<'c>> {
    if let Some(named) = proof.iter().find(|it| Some(it.invoked) == found.shown_by) {
        return Some(named);
    }
    // The harm is then that something has not happened until a later time.
    if proof
        .iter()
        .all(|it| it.end.unwrap_or(it.start) < found.until)
    {
        return None;
    }
    // The write of such a value may end after the read that saw it.
    let is_in_a_read =
        matches!(found.harm, Harm::Invented | Harm::Half) || found.code == "future-read";
    let ended = proof
        .iter()
        .filter(|it| it.end.is_some_and(|end| end <= found.until));
    ended.max_by_key(|it| {
        (
            is_in_a_read && it.is_read() && it.outcome.is_ok(),
            it.completed,
        )
    })
}

/// A call that has succeeded, with its values.
struct Done<'a, 'c> {
    call: &'a Call<'c>,
    key: Value,
    argument: Value,
    result: Value,
}

impl<'a, 'c> Done<'a, 'c> {
    fn of(call: &'a Call<'c>) -> Self {
        let parse = |text: Option<String>| {
            text.and_then(|it| serde_json::from_str(&it).ok())
                .unwrap_or_default()
        };
        Self {
            call,
            key: json!(call.call.key()),
            argument: parse(call.call.argument()),
            result: parse(call.call.result()),
        }
    }

    /// Returns the keys that it has read, or else written, each with its value.
    fn values(&self, reads: bool) -> Vec<(&Value, &Value)> {
        match (self.call.call.name(), reads) {
            ("read", true) => vec![(&self.key, &self.result)],
            ("write" | "add" | "broadcast", false) => vec![(&self.key, &self.argument)],
            ("cas", false) => vec![(&self.key, &self.argument[1])],
            ("txn", _) => {
                let steps = self.result.as_array().into_iter().flatten();
                let steps = steps.filter(|it| (it[0] == "r") == reads);
                steps.map(|it| (&it[1], &it[2])).collect()
            }
            _ => Vec::new(),
        }
    }

    fn lacks(&self, (key, value): (&Value, &Value)) -> bool {
        let is_without = |seen: &Value| match (seen.as_array(), value.as_array()) {
            (Some(seen), Some(all)) => all.iter().any(|it| !seen.contains(it)),
            (Some(seen), None) => !seen.contains(value),
            (None, _) => seen != value,
        };
        let mut read = self.values(true).into_iter();
        !value.is_null() && read.any(|it| it.0 == key && is_without(it.1))
    }
}

/// Returns the last call of a proof that wrote or saw a value which a later read lacks, and the first such read.
fn miss<'a, 'c>(found: &Finding, proof: &'a [Call<'c>]) -> Option<(&'a Call<'c>, &'a Call<'c>)> {
    let code = found.code.as_str();
    let is_inversion = INVERSIONS.contains(&code);
    if found.order.is_empty() && !is_inversion && !MISSES.contains(&code) {
        return None;
    }
    let mut calls = Vec::from_iter(proof.iter().filter(|it| it.outcome.is_ok()).map(Done::of));
    calls.sort_by_key(|it| it.call.completed);
    let latest = |misses: &dyn Fn(&Done<'_, '_>, &Done<'_, '_>) -> bool| {
        calls.iter().rev().find_map(|had| {
            let mut later = calls
                .iter()
                .filter(|it| had.call.completed < Some(it.call.invoked));
            later
                .find(|read| misses(had, read))
                .map(|read| (had.call, read.call))
        })
    };
    let by_value =
        |reads: bool| latest(&|had, read| had.values(reads).into_iter().any(|it| read.lacks(it)));
    if !found.order.is_empty() {
        latest(&|had, read| {
            let edge = (read.call.invoked, Dependency::Rw, had.call.invoked);
            found
                .order
                .iter()
                .any(|it| (it.before, it.kind, it.after) == edge)
        })
    } else if is_inversion {
        by_value(true)
    } else {
        by_value(false).or_else(|| by_value(true))
    }
}

#[cfg(test)]
mod tests {
    use checkers::{Classifier, Precedence};
    use history::{
        Codec, History, Index, Nanos, Register, RegisterOp, Txn,
        ops::{Set, SetOp},
    };

    use super::*;

    /// Returns a history of calls that follow each other. Each has a function, a value, and perhaps another outcome than `ok`.
    fn history<O: Codec>(calls: &Value) -> History<O> {
        let each = calls.as_array().unwrap().iter().enumerate();
        let events = each.flat_map(|(process, it)| {
            [
                (process, "invoke", it),
                (process, it[2].as_str().unwrap_or("ok"), it),
            ]
        });
        let lines = events.enumerate().map(|(at, (process, sort, call))| {
            let mut event = json!({ "index": at, "time": at, "process": process, "type": sort, "f": call[0], "key": 1, "value": call[1] });
            match (sort, call[0].as_str().unwrap()) {
                ("invoke", "read") => event["value"] = Value::Null,
                ("info", _) => event["error"] = "timeout".into(),
                _ => {}
            }
            format!("{event}\n")
        });
        history::journal::read(String::from_iter(lines).as_bytes())
            .unwrap()
            .history
    }

    fn completed(found: Finding, calls: &Classified<'_>, nodes: usize, fault: &str) -> Finding {
        let mut found = Finding {
            witness: calls.iter().map(|it| it.invoked).collect(),
            until: calls.table.end(),
            ..found
        };
        let meta = RunMeta {
            nodes: vec![String::new(); nodes],
            ..RunMeta::default()
        };
        let fault = FaultSpan {
            kind: fault.to_owned(),
            injected: Some(Nanos(0)),
            ..FaultSpan::default()
        };
        complete(&mut found, calls, &meta, &[fault]);
        found
    }

    fn of_register(code: &str, calls: &Value, nodes: usize, fault: &str) -> Finding {
        let classifier = Classifier::<Register>::new(|it| it.op == RegisterOp::Read);
        completed(
            Finding::new(code),
            &classifier.classify(&history(calls)),
            nodes,
            fault,
        )
    }

    fn shown(found: &Finding) -> (Option<u32>, Option<u32>, u64) {
        (
            found.missed.map(|it| it.0),
            found.shown_by.map(|it| it.0),
            found.shown_at.0,
        )
    }

    #[test]
    fn the_harm_shows_in_the_first_read_that_lacks_a_value() {
        for (code, calls, wanted) in [
            (
                "stale-read",
                json!([["write", 1], ["write", 2], ["read", 1]]),
                (Some(2), Some(4), 5),
            ),
            (
                "lost-write",
                json!([["write", 2], ["read", 2], ["read", null], ["read", null]]),
                (Some(0), Some(4), 5),
            ),
            (
                "non-monotonic-read",
                json!([["write", 1], ["read", 2], ["read", 1]]),
                (Some(2), Some(4), 5),
            ),
            (
                "phantom-value",
                json!([["write", 1], ["read", 7]]),
                (None, Some(2), 3),
            ),
            (
                "future-read",
                json!([["read", 7], ["write", 7]]),
                (None, Some(0), 1),
            ),
        ] {
            assert_eq!(shown(&of_register(code, &calls, 3, "")), wanted, "{calls}");
        }
        let set = history::<Set>(&json!([["read", [1]], ["read", [2]], ["read", [2]]]));
        let set = Classifier::<Set>::new(|it| it.op == SetOp::Read).classify(&set);
        assert_eq!(
            shown(&completed(Finding::new("lost-element"), &set, 3, "")),
            (Some(0), Some(2), 3)
        );

        let txns = history::<Txn>(&json!([
            ["txn", [["append", 1, 7]]],
            ["txn", [["r", 2, []]]],
            ["txn", [["r", 1, []]]]
        ]));
        let txns = Classifier::<Txn>::new(|_| false).classify(&txns);
        assert_eq!(
            shown(&completed(Finding::new("lost-write"), &txns, 3, "")),
            (Some(0), Some(4), 5)
        );
        let edge = Precedence {
            before: Index(2),
            after: Index(0),
            kind: Dependency::Rw,
            because: String::new(),
        };
        let cycle = Finding {
            order: vec![edge],
            ..Finding::new("G-single-realtime")
        };
        assert_eq!(
            shown(&completed(cycle, &txns, 3, "")),
            (Some(0), Some(2), 3)
        );
    }

    #[test]
    fn the_harm_claims_what_the_proof_and_the_faults_show() {
        let (acknowledged, unknown) = (
            json!([["write", 1], ["read", null]]),
            json!([["write", 1, "info"], ["read", 1], ["read", null]]),
        );
        for (code, calls, nodes, fault, harm) in [
            ("lost-write", &acknowledged, 3, "kill", Harm::Lost),
            ("lost-write", &unknown, 3, "kill", Harm::TakenBack),
            ("stale-read", &acknowledged, 3, "kill", Harm::Stale),
            ("stale-read", &acknowledged, 1, "pause", Harm::Stale),
            ("stale-read", &acknowledged, 1, "kill", Harm::Lost),
        ] {
            assert_eq!(
                of_register(code, calls, nodes, fault).harm,
                harm,
                "{code} {nodes} {fault}"
            );
        }
    }
}

//! Lists the reasons for and against a finding (a reported violation), so that readers of a report can judge how far to trust it.
//! The test itself could be wrong: the first findings about a new system are mostly mistakes in the test, or in the adapter that
//! makes its calls.
//!
//! Every reason is computed from the record of the run.

use std::collections::BTreeSet;

use checkers::Finding;
use history::{Key, Nanos, Row, Status, Table};
use serde::Serialize;

use crate::{
    During, RunMeta,
    escape::{PROSE, VALUE, inert},
    number::{count, nanos},
};

/// A reason for or against a finding, in one line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Doubt {
    /// Whether the reason speaks for the finding. If not, it is a reason to doubt the finding.
    pub settled: bool,
    /// The reason, in words.
    pub text: String,
}

impl Doubt {
    fn settled(text: impl Into<String>) -> Self {
        Self {
            settled: true,
            text: text.into(),
        }
    }

    fn open(text: impl Into<String>) -> Self {
        Self {
            settled: false,
            text: text.into(),
        }
    }
}

/// Returns the reasons for and against a finding. `history` is `None` unless all calls are there. O(n) in the number of calls.
pub(crate) fn examine(
    finding: &Finding,
    witness: &[Row<'_>],
    history: Option<&dyn Table>,
    unconfirmed: Option<&During>,
    meta: &RunMeta,
    timed: bool,
) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    let unknown = witness
        .iter()
        .filter(|s| matches!(s.outcome, Status::Info(_)))
        .count() as u64;
    let is_own = checkers::own::is_own(&finding.code);
    match unknown {
        _ if witness.is_empty() => {}
        1.. if is_own => doubts.push(Doubt::open(format!(
            "the outcome of {} of the proof is unknown; your checker must allow for both",
            count(unknown, "operation", "operations")
        ))),
        0 => doubts.push(Doubt::settled(
            "every operation of the proof ended, and its outcome is known",
        )),
        1 => doubts.push(Doubt::settled(
            "1 operation of the proof has an unknown outcome, but the finding is valid whether or not it took effect",
        )),
        n => doubts.push(Doubt::settled(format!(
            "{n} operations of the proof have unknown outcomes, but the finding is valid whether or not they took effect"
        ))),
    }
    if meta.imported {
        doubts.push(Doubt::open(
            "the history comes from a file; its order of events is taken as given",
        ));
    } else if finding.witness.is_empty() && !is_own {
        doubts.push(Doubt::settled(
            "no fault explains this, and the target does not declare it as intended",
        ));
    } else {
        doubts.push(Doubt::settled(
            "one monotonic clock, outside the tested nodes, orders all operations",
        ));
    }
    if let Some(gap) = narrowest_gap(witness).filter(|_| timed) {
        doubts.push(Doubt::settled(format!(
            "operations of the proof that do not overlap are at least {} apart",
            nanos(gap)
        )));
    }
    doubts.extend(history.and_then(|history| refused_values(finding, history)));
    if finding.confidence != "certain" && !finding.confidence.is_empty() {
        doubts.push(Doubt::open(inert(&finding.confidence, VALUE)));
    }
    if let Some(fault) = unconfirmed {
        doubts.push(Doubt::open(format!(
            "{} was not confirmed to take effect, so it may not be the cause",
            fault.label
        )));
    }
    doubts.extend(meta.caveats.iter().map(|c| Doubt::open(inert(c, PROSE))));
    doubts
}

/// Returns the shortest time between the end of a call and the start of a later call. Returns `None` if all calls overlap.
fn narrowest_gap(witness: &[Row<'_>]) -> Option<Nanos> {
    let mut narrowest: Option<Nanos> = None;
    for a in witness {
        let (Some(end), Some(completed)) = (a.end, a.completed) else {
            continue;
        };
        for b in witness.iter().filter(|b| completed < b.invoked) {
            let gap = Nanos(b.start.0.saturating_sub(end.0));
            narrowest = Some(narrowest.map_or(gap, |n| n.min(gap)));
        }
    }
    narrowest
}

/// Checks whether a call on the finding's key returned a value even though every attempt to write that value was reported as
/// failed. If so, the adapter probably reports `fail` where it should report `info`. A failed call is examined only if its argument
/// is a single value, not a list.
fn refused_values(finding: &Finding, history: &dyn Table) -> Option<Doubt> {
    let key = finding.key.as_ref()?;
    let on_key = |s: &Row<'_>| s.call.key() == Some(key);
    let mut refused: BTreeSet<String> = BTreeSet::new();
    let mut offered: BTreeSet<String> = BTreeSet::new();
    for span in history.rows().filter(on_key) {
        let Some(value) = span.call.argument() else {
            continue;
        };
        if matches!(span.outcome, Status::Fail(_)) && is_scalar(&value) {
            refused.insert(value);
        } else if !matches!(span.outcome, Status::Fail(_)) {
            offered.extend(scalars(&value));
        }
    }
    refused.retain(|value| !offered.contains(value));
    if refused.is_empty() {
        return None;
    }
    let seen = history.rows().filter(on_key).find_map(|span| {
        let value = span.call.result()?;
        refused.contains(&value).then_some((span.invoked, value))
    });
    let key = match key {
        Key::Int(n) => n.to_string(),
        Key::Text(t) => inert(t, VALUE),
    };
    Some(match seen {
        None => Doubt::settled(format!(
            "on key {key}, operations reported as `fail` tried to write {} that no other operation wrote, and no read returned such a value",
            count(refused.len() as u64, "value", "values")
        )),
        Some((at, value)) => Doubt::open(format!(
            "operation {} returned {}, which only an operation reported as `fail` had written: the adapter may report `fail` \
             without being sure",
            at.0,
            inert(&history.stand_ins().as_edn(&value), VALUE)
        )),
    })
}

fn is_scalar(json: &str) -> bool {
    !json.starts_with(['[', '{']) && json != "null"
}

/// Returns the scalar itself, or the values directly inside an array.
fn scalars(json: &str) -> Vec<String> {
    if is_scalar(json) {
        return vec![json.to_owned()];
    }
    serde_json::from_str::<Vec<Box<serde_json::value::RawValue>>>(json)
        .map(|parts| parts.iter().map(|p| p.get().to_owned()).collect())
        .unwrap_or_default()
}

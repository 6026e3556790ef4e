//! The record of faults: which faults were injected, when, and whether a *probe* confirmed each of them. A probe is a check that
//! the fault has an effect. The record is plain data, so that `reports` and `checkers` can use it without knowing any particular
//! fault.
//!
//! A fault goes through these steps: `plan → inject → verify → heal → heal-verify`. Each step is one [`FaultEvent`], and one
//! line of the file `faults.jsonl`. [`FaultSpan::collect`] combines the steps into one record for each fault.

mod facts;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::facts::{Cut, Facts, Trouble};
use crate::{ClockReading, Nanos};

/// The number of a fault within its run.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(transparent)]
pub struct FaultId(pub u32);

/// A step in the life of a fault.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum FaultStep {
    /// The fault was planned, and the instructions to undo it are on disk.
    #[default]
    Plan,
    /// The fault was applied.
    Inject,
    /// A probe checked whether the fault has an effect.
    Verify,
    /// The fault was undone.
    Heal,
    /// A probe checked whether the effect of the fault is gone.
    HealVerify,
}

/// Who has asked for a fault.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Origin {
    /// The schedule of the run.
    #[default]
    Schedule,
    /// An audit. Its faults are no evidence for a fault that the user has asked for.
    Audit,
}

/// Why nothing of a fault was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Skipped {
    /// The fault waited for a moment that never came.
    NotReached,
    /// The fault was not possible at that time, or the system has refused it.
    Declined,
}

/// A line that a node has printed about an injection, such as a command of a chore, or what a power failure took.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeOutput {
    /// The name of the node.
    pub node: String,
    /// The line.
    pub line: String,
}

/// One line of `faults.jsonl`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FaultEvent {
    /// The time at which the step began.
    pub time: Nanos,
    /// The time at which the step ended.
    pub until: Nanos,
    /// The number of the fault.
    pub fault: FaultId,
    /// The step.
    pub step: FaultStep,
    /// Whether the step succeeded.
    pub ok: bool,
    /// The kind of the fault: `partition`, `kill`, `pause` …
    pub kind: String,
    /// The exact action, for people: `{n1 n2} | {n3 n4 n5}`, `kill -9 n3`.
    pub what: String,
    /// The nodes that the fault was aimed at.
    #[serde(default)]
    pub nodes: Vec<String>,
    /// For a partition, the groups of nodes that can still talk to each other. Empty for other faults.
    #[serde(default)]
    pub sides: Vec<Vec<String>>,
    /// The evidence or the error, for people: `0/12 probes crossed`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub detail: String,
    /// Who has asked for the fault.
    pub origin: Origin,
    /// For a failed plan, why nothing was applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub skipped: Option<Skipped>,
    /// For an injection, the variety of the fault, where it fell, and what it took.
    #[serde(default, skip_serializing_if = "Facts::is_empty")]
    pub facts: Facts,
    /// For an injection, what the nodes have printed about it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub output: Vec<NodeOutput>,
    /// For a probe of clocks, its measurements.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clocks: Vec<ClockReading>,
}

impl FaultEvent {
    /// Returns a short description of the fault: see [`FaultSpan::label`].
    pub fn label(&self) -> String {
        label(&self.kind, &self.what, &self.facts)
    }

    /// Returns whether the fault is a chore that nothing undoes.
    pub fn has_no_undo(&self) -> bool {
        self.kind == CHORES && !self.facts.lasts
    }
}

/// The kind of fault that does chores.
const CHORES: &str = "maintenance";

fn label(kind: &str, what: &str, facts: &Facts) -> String {
    match what.strip_prefix(kind) {
        _ if facts.lasts => what.to_owned(),
        Some(more) if more.is_empty() || more.starts_with(' ') => what.to_owned(),
        _ => format!("{kind} {what}"),
    }
}

/// The whole life of a fault.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct FaultSpan {
    /// The number of the fault.
    pub id: FaultId,
    /// The kind of the fault: `partition`, `kill`, `pause` …
    pub kind: String,
    /// The exact action, for people.
    pub what: String,
    /// The nodes that the fault was aimed at.
    pub nodes: Vec<String>,
    /// For a partition, groups of nodes that could still talk to each other.
    pub sides: Vec<Vec<String>>,
    /// The time at which the injection succeeded. From then on, the fault was certainly in force. `None` if no injection
    /// succeeded.
    pub injected: Option<Nanos>,
    /// The time at which the injection began: the earliest moment at which the fault may have had an effect.
    pub began: Nanos,
    /// Whether a probe saw an effect, and the report of the probe. `None` if there was no probe.
    pub verified: Option<(bool, String)>,
    /// The time at which the first healing began. Until then, the fault was certainly in force.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heal_began: Option<Nanos>,
    /// The time at which the fault was completely undone; `None` if the fault was not undone during the run.
    pub healed: Option<Nanos>,
    /// Whether a probe saw that the fault was gone, and the report of the probe.
    pub heal_verified: Option<(bool, String)>,
    /// The errors of all steps.
    pub errors: Vec<String>,
    /// The measurements of the clocks that the fault changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub clocks: Vec<ClockReading>,
    /// Who has asked for the fault.
    pub origin: Origin,
    /// Why nothing was applied, if that is so.
    pub skipped: Option<Skipped>,
    /// The variety of the fault, where it fell, and what it took.
    pub facts: Facts,
    /// What the nodes have printed about the injection.
    #[serde(skip)]
    pub output: Vec<NodeOutput>,
}

impl FaultSpan {
    /// Returns the kind and the action, for people: `partition {n1} | {n2 n3}`. If the action begins with the kind, returns only
    /// the action: `kill -9 n3`. So it does for a fault of the user's own, whose action begins with its name.
    pub fn label(&self) -> String {
        label(&self.kind, &self.what, &self.facts)
    }

    /// Returns the kind, or the name of a fault of the user's own.
    pub fn name(&self) -> &str {
        let own = self.facts.chores.first().filter(|_| self.facts.lasts);
        own.unwrap_or(&self.kind)
    }

    /// Returns whether the fault is a chore that nothing undoes.
    pub fn has_no_undo(&self) -> bool {
        self.kind == CHORES && !self.facts.lasts
    }

    /// Returns one record per fault, in the order of their ids.
    pub fn collect<'a>(events: impl IntoIterator<Item = &'a FaultEvent>) -> Vec<Self> {
        let mut spans: BTreeMap<FaultId, Self> = BTreeMap::new();
        for e in events {
            let span = spans.entry(e.fault).or_insert_with(|| Self {
                id: e.fault,
                kind: e.kind.clone(),
                what: e.what.clone(),
                nodes: e.nodes.clone(),
                sides: e.sides.clone(),
                began: e.time,
                origin: e.origin,
                facts: e.facts.clone(),
                ..Self::default()
            });
            span.clocks.extend_from_slice(&e.clocks);
            match e.step {
                FaultStep::Plan => span.skipped = e.skipped,
                FaultStep::Inject => {
                    span.began = e.time;
                    // The `Inject` event may be more specific than the `Plan` event. For example, if a fault is aimed at "the
                    // leader", the node is not chosen until the injection.
                    span.what.clone_from(&e.what);
                    span.nodes.clone_from(&e.nodes);
                    span.sides.clone_from(&e.sides);
                    span.facts.clone_from(&e.facts);
                    span.output.clone_from(&e.output);
                    if e.ok {
                        span.injected = Some(e.until);
                    }
                }
                FaultStep::Verify => span.verified = Some((e.ok, e.detail.clone())),
                FaultStep::Heal => {
                    span.heal_began.get_or_insert(e.time);
                    if e.ok {
                        span.healed = Some(e.until);
                    }
                }
                FaultStep::HealVerify => span.heal_verified = Some((e.ok, e.detail.clone())),
            }
            if !e.ok {
                span.errors.push(e.detail.clone());
            }
        }
        spans.into_values().collect()
    }

    /// Returns whether a probe saw that the fault had an effect.
    pub fn took_effect(&self) -> bool {
        self.injected.is_some() && self.verified.as_ref().is_some_and(|(ok, _)| *ok)
    }

    /// Returns whether the fault waited for a moment that never came.
    pub fn was_not_reached(&self) -> bool {
        self.skipped == Some(Skipped::NotReached)
    }

    /// Returns whether the schedule has asked for the fault.
    pub fn is_scheduled(&self) -> bool {
        self.origin == Origin::Schedule
    }

    /// Returns whether the fault may have been in force at some moment of `from..=to`. A fault that was skipped never was.
    pub fn overlaps(&self, from: Nanos, to: Nanos) -> bool {
        (self.injected.is_some() || self.skipped.is_none() && !self.errors.is_empty())
            && self.began <= to
            && self.healed.is_none_or(|healed| healed >= from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(fault: u32, from: u64, step: FaultStep, ok: bool, detail: &str) -> FaultEvent {
        FaultEvent {
            time: Nanos(from),
            until: Nanos(from + 5),
            fault: FaultId(fault),
            step,
            ok,
            kind: "kill".to_owned(),
            what: format!("kill at {from}"),
            nodes: vec!["n1".to_owned()],
            detail: detail.to_owned(),
            ..FaultEvent::default()
        }
    }

    #[test]
    fn all_steps_of_a_fault_form_one_span_that_describes_the_injection_not_the_plan() {
        let life = [
            event(1, 0, FaultStep::Plan, true, ""),
            event(1, 10, FaultStep::Inject, true, ""),
            event(1, 20, FaultStep::Verify, true, "no pid"),
            event(1, 30, FaultStep::Heal, true, ""),
            event(1, 40, FaultStep::HealVerify, true, "pid 7"),
        ];
        let span = FaultSpan::collect(&life).pop().expect("a span");
        assert_eq!(span.what, "kill at 10");
        assert_eq!((span.began, span.injected), (Nanos(10), Some(Nanos(15))));
        assert_eq!(span.verified, Some((true, "no pid".to_owned())));
        assert_eq!(span.healed, Some(Nanos(35)));
        assert_eq!(span.heal_verified, Some((true, "pid 7".to_owned())));
        assert!(span.errors.is_empty() && span.took_effect());
        let seen = [(0, 9), (0, 10), (35, 99), (36, 99)];
        assert_eq!(
            seen.map(|(a, b)| span.overlaps(Nanos(a), Nanos(b))),
            [false, true, true, false]
        );
    }

    #[test]
    fn a_fault_that_failed_to_apply_may_have_had_an_effect_but_is_not_said_to_have() {
        let life = [
            event(1, 0, FaultStep::Plan, true, ""),
            event(1, 10, FaultStep::Inject, false, "ssh died"),
        ];
        let span = FaultSpan::collect(&life).pop().expect("a span");
        assert_eq!((span.injected, span.healed), (None, None));
        assert_eq!(span.errors, ["ssh died"]);
        assert!(!span.took_effect());
        assert!(span.overlaps(Nanos(99), Nanos(100)), "it was never healed");
    }

    #[test]
    fn a_plan_alone_was_never_in_force() {
        let span = FaultSpan::collect(&[event(1, 0, FaultStep::Plan, true, "")])
            .pop()
            .expect("a span");
        assert!(!span.overlaps(Nanos(0), Nanos(100)));
    }

    #[test]
    fn a_skipped_fault_was_never_in_force() {
        let life = [
            FaultEvent {
                skipped: Some(Skipped::Declined),
                ..event(1, 0, FaultStep::Plan, false, "no spare node")
            },
            event(1, 5, FaultStep::Heal, true, "nothing was applied"),
        ];
        let span = FaultSpan::collect(&life).pop().expect("a span");
        assert!(!span.overlaps(Nanos(0), Nanos(100)));
    }

    #[test]
    fn interleaved_faults_come_out_in_order_of_their_ids() {
        let life = [
            event(2, 0, FaultStep::Inject, true, ""),
            event(1, 1, FaultStep::Inject, true, ""),
            event(2, 9, FaultStep::Heal, true, ""),
        ];
        let spans: Vec<_> = FaultSpan::collect(&life)
            .into_iter()
            .map(|s| (s.id.0, s.healed))
            .collect();
        assert_eq!(spans, [(1, None), (2, Some(Nanos(14)))]);
    }
}

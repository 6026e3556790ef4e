//! The faults of a run, prepared for a report. For each fault, the report shows what was done, and whether a probe confirmed the
//! effect.

use checkers::cap::{Role, standings};
use history::{Nanos, Nodes, fault::FaultSpan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    escape::{VALUE, inert},
    number::{grouped, list},
};

/// How many faults reached each step: planned, injected, verified and healed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FaultCounts {
    /// The number of faults that were planned.
    pub planned: u64,
    /// The number of faults that were applied.
    pub injected: u64,
    /// The number of faults whose effect a probe confirmed.
    pub verified: u64,
    /// The number of applied faults that were undone.
    pub healed: u64,
}

impl FaultCounts {
    pub(crate) fn of(faults: &[FaultView]) -> Self {
        let count = |f: fn(&FaultView) -> bool| faults.iter().filter(|x| f(x)).count() as u64;
        Self {
            planned: faults.len() as u64,
            injected: count(|f| f.span.injected.is_some()),
            verified: count(|f| f.span.took_effect()),
            healed: count(|f| f.span.injected.is_some() && f.span.healed.is_some()),
        }
    }
}

/// One fault of a run.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct FaultView {
    /// Everything that was recorded about the fault. All text in it is safe to display (see [`escape`](crate::escape)).
    pub span: FaultSpan,
    /// The short description of the fault: `partition {n1 n2} | {n3 n4 n5}`.
    pub label: String,
    /// The sides of a partition, or the targets and the other nodes. Empty if the fault was never in force.
    sides: Vec<(Vec<String>, Role)>,
}

impl FaultView {
    pub(crate) fn new(fault: FaultSpan, nodes: &Nodes, groups: &[Vec<String>]) -> Self {
        let span = clean(fault);
        let names = Vec::from_iter(nodes.iter().map(|(_, n)| inert(n, VALUE)));
        let sides = span.injected.map(|_| standings(&span, &names, groups));
        Self {
            label: span.label(),
            sides: sides.unwrap_or_default(),
            span,
        }
    }

    /// Returns the time at which the fault was undone, or `otherwise` if it was not undone.
    pub(crate) fn end(&self, otherwise: Nanos) -> Nanos {
        self.span.healed.unwrap_or(otherwise).max(self.span.began)
    }

    /// Returns the times at which the fault was injected and healed, for a drawing: `0:24.000 to 0:39.000`.
    pub(crate) fn when(&self) -> String {
        let Some(from) = self.span.injected else {
            return format!("tried at {}", self.span.began);
        };
        let times = match self.span.healed {
            Some(healed) if healed.since(from).as_millis() > 1 => format!("{from} to {healed}"),
            Some(_) => format!("at {from}"),
            None => format!("from {from}"),
        };
        match self.span.took_effect() {
            true => times,
            false => format!("{times}, not verified"),
        }
    }

    /// Returns the result of the probe: `verified: 0/20 probes crossed` or `NOT verified: …`.
    pub fn verification(&self) -> String {
        match &self.span.verified {
            Some((true, how)) if how.is_empty() => "verified".to_owned(),
            Some((true, how)) => format!("verified: {how}"),
            Some((false, how)) if how.is_empty() => "NOT verified".to_owned(),
            Some((false, how)) => format!("NOT verified: {how}"),
            None => "NOT verified: not probed".to_owned(),
        }
    }

    /// Returns the role of the side that a node was on.
    pub(crate) fn role_of(&self, node: &str) -> Option<Role> {
        let mut sides = self.sides.iter();
        Some(sides.find(|side| side.0.iter().any(|it| it == node))?.1)
    }

    /// Returns the effect of the fault on some nodes, in sentences: `n1 was on the minority side.` The text is empty if
    /// nothing certain can be said.
    pub(crate) fn effect_on(&self, nodes: &[String]) -> String {
        let mut parts: Vec<(&'static str, Vec<&str>)> = Vec::new();
        for node in nodes {
            let words = if self.span.sides.len() > 1 {
                match self.role_of(node) {
                    Some(Role::Minority) => "on the minority side",
                    Some(Role::Majority) => "on the majority side",
                    _ => continue,
                }
            } else if self.span.nodes.contains(node) {
                "among its targets"
            } else {
                continue;
            };
            match parts.iter_mut().find(|(w, _)| *w == words) {
                Some((_, who)) => who.push(node),
                None => parts.push((words, vec![node])),
            }
        }
        parts
            .into_iter()
            .map(|(words, who)| {
                let verb = if who.len() == 1 { "was" } else { "were" };
                format!("{} {verb} {words}.", list(&who))
            })
            .collect::<Vec<_>>()
            .join(" ")
    }
}

fn clean(mut f: FaultSpan) -> FaultSpan {
    let probe = |p: Option<(bool, String)>| p.map(|(ok, how)| (ok, inert(&how, VALUE)));
    let names = |v: Vec<String>| -> Vec<String> { v.iter().map(|n| inert(n, VALUE)).collect() };
    f.kind = inert(&f.kind, VALUE);
    for name in &mut f.facts.chores {
        *name = inert(name, VALUE);
    }
    f.what = inert(&f.what, VALUE);
    f.nodes = names(f.nodes);
    f.sides = f.sides.into_iter().map(names).collect();
    f.verified = probe(f.verified);
    f.heal_verified = probe(f.heal_verified);
    for reading in &mut f.clocks {
        reading.node = inert(&reading.node, VALUE);
    }
    if let Some(why) = f.errors.first_mut().filter(|_| f.skipped.is_some()) {
        why.insert_str(0, "not injected: ");
    }
    f.output.clear();
    let left_out = f.errors.len().saturating_sub(20);
    f.errors.truncate(20);
    f.errors = names(f.errors);
    if left_out > 0 {
        f.errors
            .push(format!("and {} more", grouped(left_out as u64)));
    }
    f
}

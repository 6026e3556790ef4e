//! The rule for a hunt that has found no bug: it passes only if it could have found one.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Hunt;
use crate::{
    account::{Account, Sort, State, by_reason},
    number::grouped,
};

/// The fewest calls and crash states, together, that make a pass.
const CALLS: u64 = 100;

/// What a hunt has to do to the system for a pass, and how often it has.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Evidence {
    /// What counts.
    pub needs: Requirement,
    /// Whether it counts only on several nodes.
    pub several_nodes: bool,
    /// Their number, in the clusters that gave a verdict.
    pub has: u64,
}

/// What a system must have withstood.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Requirement {
    /// A live fault whose effect was verified, and that did not hit only companions.
    #[default]
    Strike,
    /// A crash state, because the user has asked for nothing else.
    CrashState,
    /// A run, because the user has ruled out faults.
    Run,
}

impl Evidence {
    /// Counts a cluster that gave a verdict.
    pub fn count(&mut self, nodes: usize, strikes: u64, states: u64) {
        self.has += match self.needs {
            _ if self.several_nodes && nodes < 2 => 0,
            Requirement::Strike => strikes,
            Requirement::CrashState => states,
            Requirement::Run => 1,
        };
    }

    /// Returns the sum for two hunts, if the same counts in both.
    pub(super) fn plus(self, other: Self) -> Option<Self> {
        let is_alike = (self.needs, self.several_nodes) == (other.needs, other.several_nodes);
        is_alike.then_some(Self {
            has: self.has + other.has,
            ..self
        })
    }
}

impl Hunt {
    /// Returns the goals that every hunt has. Records of early releases have none.
    fn goals(&self) -> Option<Account> {
        let covered = self.covered.as_ref()?;
        let Evidence {
            needs,
            several_nodes,
            has,
        } = covered.evidence?;
        let all = self.clusters.len() as u64;
        let judged = self
            .clusters
            .iter()
            .filter(|it| it.verdict.has_verdict())
            .count() as u64;
        let calls = covered.calls + covered.states;
        let ordeal = match needs {
            Requirement::Strike if covered.warnings.contains_key("only-companions") => {
                "a verified fault at a server that has clients"
            }
            Requirement::Strike => "a verified fault",
            Requirement::CrashState => "a crash state",
            Requirement::Run => "with faults ruled out, a run",
        };
        let place = if several_nodes {
            " on several nodes"
        } else {
            ""
        };
        let mut goals = Account::default();
        goals.goal(
            "a verdict on half of the clusters",
            all > 0 && 2 * judged >= all,
            format!("has {judged} of {all}"),
        );
        for (goal, least, has) in [
            (format!("{CALLS} operations or crash states"), CALLS, calls),
            (format!("{ordeal}{place}"), 1, has),
        ] {
            goals.goal(&goal, has >= least, format!("has {}", grouped(has)));
        }
        Some(goals)
    }

    /// Returns all that the hunt was asked for.
    pub(super) fn asked(&self) -> Account {
        let mut all = self.goals().unwrap_or_default();
        self.covered.iter().for_each(|it| all.add(&it.account));
        all
    }

    /// Returns what the hunt lacks for a pass.
    pub fn lacks(&self) -> Vec<String> {
        let asked = self.asked();
        let (goals, others): (Vec<_>, Vec<_>) = asked.open().partition(|it| it.sort == Sort::Goal);
        let goals = goals.iter().map(ToString::to_string);
        goals.chain(by_reason(others.into_iter())).collect()
    }

    /// Returns the goals that the hunt has met.
    pub(super) fn meets(&self) -> Vec<String> {
        let asked = self.asked();
        let met =
            (asked.entries().iter()).filter(|it| it.sort == Sort::Goal && it.state == State::Done);
        met.map(ToString::to_string).collect()
    }
}

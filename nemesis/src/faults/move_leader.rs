//! A fault that moves the leadership to another node while the system is healthy, as an operator does before maintenance. Nothing
//! is broken, but the new leader must complete the work that the old one had started. There is nothing to undo, since any node
//! may lead.

use control::Command;
use rand::{SeedableRng, seq::IndexedRandom};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use super::{choice, on_node::effect};
use crate::{
    Case, Kind,
    at::{Aim, Place, one_or_many},
    plan::{About, Action, Expect, Fault, Plan, Skip, View},
};

/// A fault that moves the leadership.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MoveLeader {
    /// The candidates for the new leader; each injection chooses one. If the list is empty, any other node may be chosen.
    #[serde(
        default,
        deserialize_with = "one_or_many",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub at: Vec<Aim>,
}

impl Fault for MoveLeader {
    fn about(&self) -> About {
        About {
            does: "hands the leadership to another node",
            needs: "a target that has a command to move its leader, and the target's tools on the nodes",
            verified: "the other node reports that it is the leader",
            healed: "there is nothing to undo: any node may lead",
        }
    }
    fn check(&self, case: &mut Case<'_>) {
        case.aims(&[Aim::Leader]);
        case.aims(&self.at);
        case.administration();
        let nodes = case.cluster.nodes();
        if nodes.len() < 2 {
            case.refuse(
                "there is no other node that could lead",
                "use two nodes or more",
            );
            return;
        }
        let cannot = |a: &dyn control::Administration| {
            let moves = |one| {
                nodes
                    .iter()
                    .any(|other| one != other && a.move_leader(one, other).is_some())
            };
            !nodes.iter().any(|one| moves(one) && a.leads(one).is_some())
        };
        if case.system.administration().is_some_and(cannot) {
            case.refuse(
                format!(
                    "{} has no command that moves its leader",
                    case.system.name()
                ),
                "use kill@leader",
            );
        }
    }
    choice::aims!();
    fn plan(&self, view: &View<'_>, seed: u64) -> Result<Plan, Skip> {
        let nobody = || Skip("this target has no command that moves its leader".into());
        let administration = view.system.administration().ok_or_else(nobody)?;
        let mut rng = Pcg64::seed_from_u64(seed);
        let mut notes = Vec::new();
        let leader = choice::leader(view, &mut rng, &mut notes)?;
        let from = view.node(&leader)?;
        let aim = match choice::draw(&self.at, &[Aim::All], &mut rng) {
            // These could draw only the leader, and would do so again at every try.
            Aim::One | Aim::Minority => Aim::All,
            aim => aim,
        };
        let others: Vec<_> = choice::nodes(view, &aim, &mut rng, &mut notes)?
            .into_iter()
            .filter(|node| *node != from && !view.impaired().contains(node.name.as_str()))
            .collect();
        let to = *others.choose(&mut rng).ok_or_else(|| {
            Skip(format!(
                "{leader} already leads, and no other node that `at` allows is healthy"
            ))
        })?;
        let apply = administration.move_leader(from, to).ok_or_else(nobody)?;
        let leads = administration.leads(to).ok_or_else(nobody)?;
        let action = Action {
            node: from.name.clone(),
            apply,
            undo: Command::new(["true"]).idempotent(),
            probe: effect(to, leads, Expect::Prints("leads".into()), Expect::Anything),
        };
        Ok(Plan {
            nodes: vec![from.name.clone(), to.name.clone()],
            actions: vec![action],
            notes,
            ..Plan::new(Kind::MoveLeader, format!("{from} hands over to {to}"))
        })
    }
    fn wants_leader(&self, _nodes: usize, _has_leader: bool, _seed: u64) -> bool {
        true
    }
}

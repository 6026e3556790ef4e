//! Resolves the target of a fault, such as `minority` or `leader`, to actual nodes. The choice of nodes depends only on the seed,
//! the leader, and the other faults in force.

use std::collections::{BTreeMap, BTreeSet};

use control::Node;
use history::fault::FaultId;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_pcg::Pcg64;

use crate::{
    at::{Aim, Place},
    plan::{Leaders, Skip, View},
};

/// Generates the methods `aim` and `places` of a fault that keeps its possible targets in the field `at`. For one whose default
/// targets are those of a kill, `of processes` adds `wants_leader`.
macro_rules! aims {
    (of processes) => {
        $crate::faults::choice::aims!();
        fn wants_leader(&self, _nodes: usize, has_leader: bool, seed: u64) -> bool {
            $crate::faults::process::wants_leader(&self.at, has_leader, seed)
        }
    };
    () => {
        fn aim(&mut self, at: &str) -> bool {
            self.at.push($crate::at::Aim::read(at));
            true
        }
        fn places(&self) -> String {
            $crate::faults::choice::places(&self.at)
        }
    };
}
pub(super) use aims;

/// Returns the possible targets as human-readable text.
pub(super) fn places<P: Place>(at: &[P]) -> String {
    at.iter().map(Place::write).collect::<Vec<_>>().join(" or ")
}

/// Chooses one of the targets in `at`, or one of `defaults` if `at` is empty. This is the first random choice in the planning of
/// every fault. So a caller with the same seed can predict the choice, and find out whether the plan will need the leader.
pub(super) fn draw<P: Place>(at: &[P], defaults: &[P], rng: &mut Pcg64) -> P {
    let at = if at.is_empty() { defaults } else { at };
    at.choose(rng)
        .cloned()
        .expect("every fault has a default target")
}

/// Returns the leader. If several nodes claim to lead, chooses one of them and adds a note.
pub(super) fn leader(
    view: &View<'_>,
    rng: &mut Pcg64,
    notes: &mut Vec<String>,
) -> Result<String, Skip> {
    match view.leaders {
        Leaders::NotAsked => Err(Skip("this system does not report a leader".into())),
        Leaders::Said(leaders, why) => match leaders.as_slice() {
            [] => Err(Skip(format!("no node claims to be the leader{why}"))),
            [one] => Ok(one.clone()),
            several => {
                let one = several.choose(rng).expect("leaders is not empty").clone();
                notes.push(format!(
                    "{} all claim to be the leader; {one} was chosen at random",
                    several.join(", ")
                ));
                Ok(one)
            }
        },
    }
}

/// Chooses the nodes for a fault that affects processes, and returns them in the cluster's order. Two faults never affect the same
/// process at once, so nodes whose process is already affected are left out. If too few nodes remain, the fault is skipped.
pub(super) fn processes<'a>(
    view: &View<'a>,
    aim: &Aim,
    rng: &mut Pcg64,
    notes: &mut Vec<String>,
) -> Result<Vec<&'a Node>, Skip> {
    let all = view.nodes.len();
    let wanted: Vec<String> = match aim {
        Aim::Leader => {
            let leader = leader(view, rng, notes)?;
            affordable(view, &leader)?;
            vec![leader]
        }
        Aim::Nodes(names) => {
            for name in names {
                view.node(name)?;
            }
            names.clone()
        }
        Aim::One | Aim::Minority | Aim::Majority | Aim::All => {
            let count = match aim {
                Aim::Minority => all.saturating_sub(1) / 2,
                Aim::Majority => all / 2 + 1,
                Aim::All => all,
                _ => 1,
            };
            if count == 0 {
                return Err(Skip(format!("{all} nodes have no minority")));
            }
            // Shuffle all nodes before filtering, so that busy nodes do not change the order of the others.
            let mut names = view.names();
            names.shuffle(rng);
            let free: Vec<_> = names
                .into_iter()
                .filter(|name| !view.busy.contains_key(name))
                .collect();
            if count == 1 && free.is_empty() {
                return Err(Skip(format!(
                    "each node is already under a fault ({})",
                    busy(view)
                )));
            }
            if free.len() < count {
                return Err(Skip(format!(
                    "{aim} needs {count} nodes, and only {} are not already under a fault ({})",
                    free.len(),
                    busy(view)
                )));
            }
            if *aim == Aim::One {
                let one = free.iter().find(|name| affordable(view, name).is_ok());
                vec![one.unwrap_or(&free[0]).clone()]
            } else {
                free.into_iter().take(count).collect()
            }
        }
    };
    if let (Aim::One, [one]) = (aim, &wanted[..]) {
        affordable(view, one)?;
    }
    if let Some(taken) = wanted.iter().find(|name| view.busy.contains_key(*name)) {
        return Err(Skip(format!(
            "{taken} is already under a fault ({})",
            busy(view)
        )));
    }
    Ok(view
        .nodes
        .iter()
        .filter(|node| wanted.contains(&node.name))
        .collect())
}

/// Chooses the nodes for a fault that does not stop processes. The choice ignores all other faults in force.
pub(super) fn nodes<'a>(
    view: &View<'a>,
    aim: &Aim,
    rng: &mut Pcg64,
    notes: &mut Vec<String>,
) -> Result<Vec<&'a Node>, Skip> {
    processes(&unhindered(view), aim, rng, notes)
}

/// Returns the view as it would be without other faults in force.
pub(super) fn unhindered<'a>(view: &View<'a>) -> View<'a> {
    static NOBODY: BTreeMap<String, FaultId> = BTreeMap::new();
    static NOWHERE: BTreeSet<String> = BTreeSet::new();
    View {
        busy: &NOBODY,
        apart: &NOWHERE,
        tight: false,
        ..*view
    }
}

/// Checks that impairing `node` would still leave a working majority. The check always passes if `node` is already impaired. It also
/// passes if no node is impaired yet, unless a partition lets each node reach only a bare majority.
pub(super) fn affordable(view: &View<'_>, node: &str) -> Result<(), Skip> {
    let impaired = view.impaired();
    let alone = impaired.is_empty() && !view.tight;
    if alone || impaired.contains(node) || view.spare() > 0 {
        return Ok(());
    }
    Err(Skip(format!(
        "{}, impairing {node} would leave no majority",
        already(view)
    )))
}

/// Describes the faults in force, as the reason for skipping another one.
pub(super) fn already(view: &View<'_>) -> String {
    let impaired: Vec<_> = view.impaired().into_iter().collect();
    match (impaired.is_empty(), view.tight) {
        (true, _) => "with each node reaching only a bare majority".to_owned(),
        (false, false) => format!("with {} already impaired", impaired.join(", ")),
        (false, true) => format!(
            "with {} already impaired and each node reaching only a bare majority",
            impaired.join(", ")
        ),
    }
}

fn busy(view: &View<'_>) -> String {
    let each: Vec<_> = view
        .busy
        .iter()
        .map(|(node, fault)| format!("f{} on {node}", fault.0))
        .collect();
    each.join(", ")
}

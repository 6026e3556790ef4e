//! Common parts of the faults that starve a node of a resource. The daemon `schism node pressure` runs on the node and uses up
//! the resource. When the daemon is stopped or reaches its time limit, it releases the resource.

use control::{Command, Node};
use rand::SeedableRng;
use rand_pcg::Pcg64;
use serde_json::{Value, json};

use super::{
    choice,
    on_node::{effect, mark, none, some},
    process,
};
use crate::{
    Case, Kind,
    at::Aim,
    plan::{Action, Plan, Skip, View},
};

const DIRECTORY: &str = "/run/schism/pressure";
/// The time after which the fault ends in any case, in seconds.
const SECONDS: u64 = 900;

/// Checks the requirements of all these faults: the nodes in `at` must exist, schism must have root access, and the schism
/// executable must be on the nodes.
pub(super) fn check(case: &mut Case<'_>, at: &[Aim]) {
    case.aims(at);
    case.root();
    case.helper();
}

/// Returns a plan that puts a load on each of the chosen nodes. A node that is short of a resource still works. So the load
/// cannot leave the cluster without a working majority, and the plan need not take other active faults into account.
///
/// `words` begins the description of the fault, such as `CPU load on`. `load` returns the daemon's settings for one node.
pub(super) fn plan(
    kind: Kind,
    words: &str,
    at: &[Aim],
    view: &View<'_>,
    seed: u64,
    load: impl Fn(&Node) -> Result<Value, Skip>,
) -> Result<Plan, Skip> {
    let mut rng = Pcg64::seed_from_u64(seed);
    let aim = choice::draw(at, process::defaults(view.has_leader), &mut rng);
    let mut notes = Vec::new();
    let chosen = choice::nodes(view, &aim, &mut rng, &mut notes)?;
    let act = |node: &&Node| {
        let name = mark(view, node, seed);
        let request = json!({
            "directory": DIRECTORY, "name": name, "seconds": SECONDS, "load": load(node)?,
        });
        let helper = view.helper(node)?;
        let pressure = |words: &[&str]| {
            let all = [&[helper, "node", "pressure"], words].concat();
            Command::new(all).root().idempotent()
        };
        Ok(Action {
            node: node.name.clone(),
            apply: pressure(&["start", &request.to_string()]),
            undo: pressure(&["stop", DIRECTORY, &name]),
            probe: effect(node, pressure(&["state", DIRECTORY, &name]), some(), none()),
        })
    };
    let actions = chosen.iter().map(act).collect::<Result<_, _>>()?;
    let nodes: Vec<String> = chosen.iter().map(|n| n.name.clone()).collect();
    let what = format!("{words} {}", nodes.join(" "));
    Ok(Plan {
        nodes,
        actions,
        notes,
        ..Plan::new(kind, what)
    })
}

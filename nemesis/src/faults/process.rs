//! Common parts of the faults that act on processes, such as killing and pausing. Probes confirm such a fault by checking the
//! state of the processes.

use control::{Command, Node, Processes};
use rand::SeedableRng;
use rand_pcg::Pcg64;

use super::choice;
use crate::{
    Kind,
    at::Aim,
    plan::{Action, Ask, Expect, Plan, Probe, Role, Skip, View},
};

/// An action on processes.
pub(super) struct ProcessAction {
    pub(super) kind: Kind,
    /// The action as it is shown to people: `kill -9`.
    pub(super) words: &'static str,
    pub(super) apply: fn(&dyn Processes, &Node) -> Command,
    pub(super) undo: fn(&dyn Processes, &Node) -> Command,
    /// The state of a process after the action, as [`Processes::state`] prints it.
    pub(super) state: &'static str,
}

/// Returns the default targets of a fault. Each target is a single node, so that concurrent faults rarely impair a majority.
/// Users can explicitly ask for a majority.
pub(super) fn defaults(has_leader: bool) -> &'static [Aim] {
    if has_leader {
        &[Aim::One, Aim::Leader]
    } else {
        &[Aim::One]
    }
}

pub(super) fn wants_leader(at: &[Aim], has_leader: bool, seed: u64) -> bool {
    let mut rng = Pcg64::seed_from_u64(seed);
    choice::draw(at, defaults(has_leader), &mut rng) == Aim::Leader
}

pub(super) fn plan(
    process_action: &ProcessAction,
    at: &[Aim],
    view: &View<'_>,
    seed: u64,
) -> Result<Plan, Skip> {
    let processes = controlled(view)?;
    let plan = each(
        process_action.kind,
        process_action.words,
        at,
        view,
        seed,
        |node| {
            Ok(Action {
                node: node.name.clone(),
                apply: (process_action.apply)(processes, node),
                undo: (process_action.undo)(processes, node),
                probe: state(processes, node, Expect::Prints(process_action.state.into())),
            })
        },
    )?;
    silent(plan, view)
}

/// Adds probes that check that no process accepts connections on the client ports of the plan's nodes. Checking the state of a
/// node's main process is not enough, because the system's other processes may still be serving clients.
pub(super) fn silent(mut plan: Plan, view: &View<'_>) -> Result<Plan, Skip> {
    let processes = controlled(view)?;
    for name in &plan.nodes {
        let node = view.node(name)?;
        let port = (view.client_port)(node);
        let Some(command) = processes.serves(node, port).filter(|_| port != 0) else {
            continue;
        };
        plan.probes.push(Probe {
            ask: Ask::On {
                node: name.clone(),
                command,
            },
            // Do not check afterwards whether the node serves clients again: how long this takes depends on the system.
            after: Expect::Anything,
            ..state(
                processes,
                node,
                Expect::Prints(format!("silent at port {port}")),
            )
        });
    }
    Ok(plan)
}

/// Returns the system's processes. Fails if they cannot be controlled.
pub(super) fn controlled<'a>(view: &View<'a>) -> Result<&'a dyn Processes, Skip> {
    view.processes
        .ok_or_else(|| Skip("this target's processes cannot be controlled".into()))
}

/// Returns a probe of the state of a process. While the fault is in force, the answer must match `during`. Afterwards, the
/// process must be running.
pub(super) fn state(processes: &dyn Processes, node: &Node, during: Expect) -> Probe {
    Probe {
        role: Role::State,
        ask: Ask::On {
            node: node.name.clone(),
            command: processes.state(node),
        },
        during,
        after: Expect::Prints("running".into()),
        link: None,
        needs: Vec::new(),
    }
}

/// Chooses nodes, and returns a plan with one action for each. `act` returns the action for a node. Nodes whose process is
/// already affected by another fault are left out. `words` is the action as it is shown to people, such as `kill -9`.
pub(super) fn each(
    kind: Kind,
    words: &str,
    at: &[Aim],
    view: &View<'_>,
    seed: u64,
    act: impl FnMut(&Node) -> Result<Action, Skip>,
) -> Result<Plan, Skip> {
    let mut rng = Pcg64::seed_from_u64(seed);
    let aim = choice::draw(at, defaults(view.has_leader), &mut rng);
    let mut notes = Vec::new();
    let chosen = choice::processes(view, &aim, &mut rng, &mut notes)?;
    let actions = chosen.iter().copied().map(act).collect::<Result<_, _>>()?;
    let nodes: Vec<String> = chosen.iter().map(|n| n.name.clone()).collect();
    let which = match aim {
        Aim::Leader => format!("{} (leader)", nodes.join(" ")),
        _ => nodes.join(" "),
    };
    Ok(Plan {
        nodes,
        actions,
        notes,
        ..Plan::new(kind, format!("{words} {which}"))
    })
}

//! Changes the clocks of processes that were started with libfaketime, a preloaded library that fakes the time. The clock fault
//! uses libfaketime if the user asks for it, or if schism cannot change the clocks of processes that are already running.
//!
//! With libfaketime, a clock can jump but not drift, because libfaketime counts drift from the start of each process. Starting a
//! drift later would therefore make the clock of each process jump by a different amount, depending on the age of the process.

use std::time::Duration;

use control::{Node, RemoteExt};
use serde::{Deserialize, Serialize};

use super::{ASKED, ClockError, WrongClock, clock, measured};
use crate::{
    Case, Faketime,
    plan::{Action, Expect, Skip, View},
};

/// The means of changing the clocks of processes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Means {
    /// libfaketime, a library that is loaded when the processes start.
    Libfaketime,
}

/// Finds out whether the processes of these nodes can be started with the library, and refuses the fault on nodes where they
/// cannot. In `nodes`, each node is paired with the reason why it needs the library, or with `None` if the user asked for the
/// library. A refusal includes this reason if there is one.
pub(super) fn check(case: &mut Case<'_>, fault: &WrongClock, nodes: &[(Node, Option<String>)]) {
    if nodes.is_empty() {
        return;
    }
    let processes = case.system.processes();
    if processes.is_some_and(|p| p.bypasses_libc()) {
        let why = "its programs read the clock without the C library, as Go programs do, so libfaketime has no effect on them";
        refuse(case, nodes, why, REWRITTEN);
        return;
    }
    let starts = |(node, _): &(Node, _)| processes?.environment_file(node);
    if nodes.iter().any(|node| starts(node).is_none()) {
        refuse(
            case,
            nodes,
            "schism does not start the target's processes, so it cannot start them with libfaketime",
            REWRITTEN,
        );
        return;
    }
    if fault.ways(true).is_empty() {
        case.refuse(
            "the clocks of processes that are started with libfaketime can only jump",
            "use `how: [ahead, back]`",
        );
    }
    let helpers = case.capabilities.helper.clone();
    let asked: Vec<Node> = nodes.iter().map(|(node, _)| node.clone()).collect();
    let answers = case.cluster.on_each(&asked, |node, remote| {
        let Some(helper) = helpers.get(&node.name) else {
            return Ok(());
        };
        let check = clock(helper, ["library", "check"]).deadline(Duration::from_secs(20));
        remote.run(&check).map(drop)
    });
    for (node, answer) in nodes.iter().zip(answers) {
        match answer {
            Err(error) => refuse(
                case,
                std::slice::from_ref(node),
                &error.to_string(),
                "install libfaketime on the nodes, or leave `with` out",
            ),
            Ok(()) => {
                let why = match node.1 {
                    None => Faketime::Asked,
                    Some(_) => Faketime::Needed,
                };
                let before = case.capabilities.faketime.get(&node.0.name);
                let why = before.map_or(why, |before| why.max(*before));
                case.capabilities.faketime.insert(node.0.name.clone(), why);
            }
        }
    }
}

const REWRITTEN: &str = "leave `with` out: schism then changes the clocks of running processes, whatever language they are written in";

fn refuse(case: &mut Case<'_>, nodes: &[(Node, Option<String>)], why: &str, instead: &str) {
    let needed = nodes.iter().find_map(|(_, needed)| needed.as_ref());
    match needed {
        Some(first) => case.refuse(
            format!(
                "cannot change the clocks of processes: {first}; libfaketime does not work either: {why}"
            ),
            "allow root to trace processes on the nodes (CAP_SYS_PTRACE), or install libfaketime there if the processes can use it",
        ),
        None => case.refuse(
            format!("libfaketime cannot change the target's clocks: {why}"),
            instead,
        ),
    }
}

/// Returns whether a fault uses libfaketime on a node.
pub(super) fn is_meant(fault: &WrongClock, view: &View<'_>, node: &Node) -> bool {
    match view.capabilities.faketime.get(&node.name) {
        None => false,
        Some(Faketime::Needed) => true,
        Some(Faketime::Asked) => fault.with.is_some(),
    }
}

/// Returns the action that uses libfaketime to make the clocks of the target's processes on `node` jump.
pub(super) fn set(view: &View<'_>, node: &Node, clock_error: &ClockError) -> Result<Action, Skip> {
    let helper = view.helper(node)?;
    let processes = view.system.processes();
    let files = processes.and_then(|p| p.environment_file(node).zip(p.pid_file(node)));
    let (Some((file, pid_file)), ClockError::Jump(milliseconds)) = (files, clock_error) else {
        return Err(Skip(format!("the clocks of {node} can only jump")));
    };
    let set =
        |milliseconds: i64| clock(helper, ["library", "set", &file, &milliseconds.to_string()]);
    Ok(Action {
        node: node.name.clone(),
        apply: set(*milliseconds),
        undo: set(0),
        probe: measured(
            node,
            clock(helper, ["library", "probe", &file, &pid_file]),
            clock_error.expect(ASKED),
            Expect::Between(-ASKED, ASKED),
        ),
    })
}

//! Changes the machine's own clock, for nodes that are whole machines. The fault first stops the services that correct the
//! clock (chrony and others), and then sets the clock with `date`. To restore the clock, the undo computes the right time from
//! the machine's uptime, which does not depend on the clock.
//!
//! All containers on a kernel share its clock. So this fault is refused if a node is a container, if two nodes run on the same
//! kernel, or if a node runs on the same kernel as schism. The tests examine the commands and never run them, so no test sets a
//! clock.

use std::{collections::BTreeMap, fs, time::Duration};

use control::{Command, Node, RemoteExt};

use super::{Deed, EXACT, measured};
use crate::{
    Case,
    plan::{Action, Expect},
};

const FACTS: &str = include_str!("facts.sh");
const NOW: &str = include_str!("now.sh");
const SET: &str = include_str!("set.sh");
const RESTORE: &str = include_str!("restore.sh");
const WRONG_BY: &str = include_str!("wrong_by.sh");
/// The tolerance of a measurement, in milliseconds: the kernel reports the uptime in hundredths of a second.
const STEP: i64 = 20;

/// Refuses the fault if nodes share a clock, or if root on a node cannot set the clock.
pub(super) fn check(case: &mut Case<'_>) {
    case.root();
    let facts = Command::script::<&str>(FACTS, [])
        .root()
        .idempotent()
        .deadline(Duration::from_secs(10));
    let nodes = case.cluster.nodes();
    let answers = case
        .cluster
        .on_each(nodes, |_, remote| Ok(remote.run(&facts)?.text()));
    let mut kernels: BTreeMap<String, String> = BTreeMap::new();
    if let Ok(ours) = fs::read_to_string("/proc/sys/kernel/random/boot_id") {
        kernels.insert(
            ours.trim().to_owned(),
            "this machine, which is not a node".into(),
        );
    }
    for (node, answer) in nodes.iter().zip(answers) {
        let why = match answer {
            Err(error) => Some(error.to_string()),
            Ok(text) => objection(node, &text, &mut kernels),
        };
        if let Some(why) = why {
            case.refuse(
                why,
                "leave out `machine` to change only the clocks of the processes",
            );
        }
    }
}

/// Returns the reason why the clock of a node cannot be set, or `None` if it can. `text` is what the script `FACTS` printed on
/// the node. Adds the node's kernel to `kernels`.
fn objection(node: &Node, text: &str, kernels: &mut BTreeMap<String, String>) -> Option<String> {
    let (kernel, state) = text.split_once('\n').unwrap_or((text, ""));
    if let Some(other) = kernels.insert(kernel.trim().to_owned(), node.name.clone()) {
        return Some(format!("{node} shares its clock with {other}"));
    }
    match state.trim() {
        "free" => None,
        "container" => Some(format!(
            "{node} is a container, which shares the clock of its host"
        )),
        "forbidden" => Some(format!(
            "root on {node} may not set the clock (CAP_SYS_TIME)"
        )),
        _ => Some(format!(
            "{node} has no `date` that supports milliseconds, such as the one in GNU coreutils"
        )),
    }
}

/// Returns the action that sets the machine's clock.
pub(super) fn set(node: &Node, milliseconds: i64) -> Action {
    let script = |script: &str, args: &[String]| {
        Command::script(&format!("{NOW}{script}"), args.iter().cloned())
            .root()
            .idempotent()
    };
    Action {
        node: node.name.clone(),
        apply: script(SET, &[milliseconds.to_string()]),
        undo: script(RESTORE, &[]),
        probe: measured(
            node,
            script(WRONG_BY, &[]),
            Deed::Jump(milliseconds).expect(STEP + EXACT),
            Expect::Between(0, 0),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn objections(nodes: &[&str]) -> Vec<Option<String>> {
        let mut kernels = BTreeMap::from([("k0".to_owned(), "this machine".to_owned())]);
        let asked = nodes.iter().enumerate();
        asked
            .map(|(i, text)| objection(&Node::new(format!("n{i}"), ""), text, &mut kernels))
            .collect()
    }

    #[test]
    fn only_an_unshared_clock_may_be_set() {
        assert_eq!(objections(&["k1\nfree", "k2\nfree"]), [None, None]);
        for (texts, why) in [
            (&["k0\nfree"][..], "n0 shares its clock with this machine"),
            (&["k1\nfree", "k1\nfree"], "n1 shares its clock with n0"),
            (&["k1\ncontainer"], "n0 is a container"),
            (&["k1\nforbidden"], "CAP_SYS_TIME"),
            (&["k1\nno date"], "milliseconds"),
            (&["k1"], "milliseconds"),
        ] {
            let said = objections(texts).pop().unwrap().unwrap();
            assert!(said.contains(why), "{said}");
        }
    }

    #[test]
    fn the_scripts_have_valid_shell_syntax() {
        for script in [FACTS, NOW, SET, RESTORE, WRONG_BY] {
            let shell = std::process::Command::new("sh")
                .args(["-n", "-c", script])
                .status();
            assert!(shell.unwrap().success(), "{script}");
        }
    }

    #[test]
    fn the_state_for_the_undo_is_saved_before_the_clock_is_set() {
        let action = set(&Node::new("n1", ""), -5_000);
        let words = |command: &Command| command.argv.join("\n");
        let apply = words(&action.apply);
        assert!(apply.ends_with("\n-5000"));
        let (noted, stopped, wrong) = (
            apply.find("mv \"$file.new\" \"$file\"").unwrap(),
            apply.find("systemctl stop").unwrap(),
            apply.rfind("set_clock $((").unwrap(),
        );
        assert!(noted < stopped && stopped < wrong);
        let undo = words(&action.undo);
        assert!(undo.contains("[ -e \"$file\" ] || exit 0") && undo.contains("systemctl start"));
        assert!(action.apply.root && action.undo.root && action.undo.idempotent);
        assert_eq!(action.probe.during, Expect::Between(-5_022, -4_978));
    }
}

//! Changes the machine's own clock, for nodes that are whole machines. The fault first stops the services that correct the
//! clock (chrony and others), and then steps the clock. To restore the clock, the undo computes the right time from the machine's
//! uptime, which does not depend on the clock.
//!
//! All containers on a kernel share its clock. So this fault is refused if a node is a container, if two nodes run on the same
//! kernel, or if a node runs on the same kernel as schism. Only the guests of `tests/machines` have their clocks set by tests.

use std::{collections::BTreeMap, fs, time::Duration};

use control::{Command, Node, RemoteExt};

use super::{ClockError, EXACT};
use crate::{
    Case,
    faults::on_node::effect,
    plan::{Action, Expect},
};

const FACTS: &str = include_str!("facts.sh");
const NOW: &str = include_str!("now.sh");
const SERVICES: &str = include_str!("services.sh");
const SET: &str = include_str!("set.sh");
const RESTORE: &str = include_str!("restore.sh");
const WRONG_BY: &str = include_str!("wrong_by.sh");

/// Refuses the fault if nodes share a clock, or if root on a node cannot set the clock.
pub(super) fn check(case: &mut Case<'_>) {
    if case.refuses_shared_hosts() {
        return;
    }
    case.root();
    let facts = Command::script::<&str>(&format!("{SERVICES}{FACTS}"), [])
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
    let objection = |(node, answer): (_, Result<String, control::Error>)| match answer {
        Err(error) => Some(error.to_string()),
        Ok(text) => objection(node, &text, &mut kernels),
    };
    let objections = Vec::from_iter(nodes.iter().zip(answers).filter_map(objection));
    if objections.is_empty() {
        case.helper();
    }
    for why in objections {
        case.refuse(
            why,
            "leave out `machine` to change only the clocks of the processes",
        );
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
        program => Some(format!(
            "{node} runs {program:?}, which would correct the clock, and systemd cannot stop and start it"
        )),
    }
}

/// Returns the action that sets the machine's clock.
pub(super) fn set(node: &Node, helper: &str, milliseconds: i64) -> Action {
    let script = |script: &str, args: &[&str]| {
        Command::script(&format!("{NOW}{script}"), [&[helper], args].concat())
            .root()
            .idempotent()
    };
    Action {
        node: node.name.clone(),
        apply: script(&format!("{SERVICES}{SET}"), &[&milliseconds.to_string()]),
        undo: script(RESTORE, &[]),
        probe: effect(
            node,
            script(WRONG_BY, &[]),
            ClockError::Jump(milliseconds).expect(EXACT),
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
            (&["k1\nchronyd"], "runs \"chronyd\", which would correct"),
        ] {
            let said = objections(texts).pop().unwrap().unwrap();
            assert!(said.contains(why), "{said}");
        }
    }

    /// Runs the scripts with stand-ins for systemctl and for the helper, which keeps its clock in a file.
    #[test]
    fn the_clock_and_the_time_services_come_back_whichever_ran() {
        const SYSTEMCTL: &str = r#"verb=$1; shift
for unit; do case $verb in
  is-active) [ -e "$unit" ] && echo active || echo inactive ;;
  stop) rm "$unit" 2>/dev/null || : ;;
  start) : >"$unit" ;;
esac; done"#;
        const HELPER: &str = r#"[ -z "$4" ] || echo "$4" >clock; cat clock"#;
        for service in [Some("chrony"), Some("systemd-timesyncd"), None] {
            let dir = tempfile::tempdir().unwrap();
            let path = |name: &str| dir.path().join(name);
            fs::write(path("clock"), "9000000000\n").unwrap();
            service.inspect(|unit| fs::write(path(unit), "").unwrap());
            let run = |command: &Command| {
                let script = command.argv[2].replace("/run/schism", "state");
                let script =
                    format!("systemctl() {{ {SYSTEMCTL}\n}}\nhelper() {{ {HELPER}\n}}\n{script}");
                let mut shell = std::process::Command::new("sh");
                shell.args(["-c", &script]).args(&command.argv[3..]);
                let said = shell.current_dir(&dir).output().unwrap();
                assert!(said.status.success(), "{said:?}");
                fs::read_to_string(path("clock")).unwrap()
            };
            let runs = || service.map(|unit| path(unit).exists());
            let action = set(&Node::new("n1", ""), "helper", -5_000);
            for _ in 0..2 {
                assert_eq!(run(&action.apply), "4000000000\n");
                assert_ne!(runs(), Some(true));
            }
            for _ in 0..2 {
                assert_eq!(run(&action.undo), "9000000000\n");
                assert_ne!(runs(), Some(false));
            }
            assert!(!path("state").exists() && !path("openntpd").exists());
        }
    }
}

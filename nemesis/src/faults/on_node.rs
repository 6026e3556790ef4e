//! Helpers for faults that act on individual nodes. The helpers choose names for a fault's files and processes, join several
//! commands into one, and measure the effect of the fault.

use control::{Command, Node, quote};

use crate::plan::{Ask, Expect, Probe, Role, Skip, View};

/// Returns a name for the files and processes that a fault creates on a node. The name is unique across faults, runs and nodes,
/// even if several nodes share a machine.
pub(super) fn mark(view: &View<'_>, node: &Node, seed: u64) -> String {
    let place = view
        .nodes
        .iter()
        .position(|n| n == node)
        .unwrap_or_default();
    format!("{}-{place}-{:08x}", view.fault_name(), seed & 0xffff_ffff)
}

/// Returns a command as a line for a shell.
pub(crate) fn line(command: &Command) -> Result<String, Skip> {
    if command.stdin.is_some() {
        return Err(Skip(
            "a command that reads standard input cannot be part of a script".into(),
        ));
    }
    quote(&command.argv).map_err(|error| Skip(error.to_string()))
}

/// Joins commands into a single script that runs them in order and stops at the first failure.
pub(crate) fn chain(commands: &[&Command]) -> Result<Command, Skip> {
    let lines: Vec<String> = commands.iter().map(|c| line(c)).collect::<Result<_, _>>()?;
    let chained = Command::script::<&str>(&lines.join(" &&\n"), [])
        .deadline(commands.iter().map(|c| c.deadline).sum());
    Ok(Command {
        root: same_login(commands)?,
        idempotent: commands.iter().all(|c| c.idempotent),
        ..chained
    })
}

/// Returns whether all commands run as root. Fails if only some of them do, because a single script runs as one user.
pub(crate) fn same_login(commands: &[&Command]) -> Result<bool, Skip> {
    let root = commands.iter().any(|c| c.root);
    if commands.iter().any(|c| c.root != root) {
        return Err(Skip(
            "some commands of this fault must run as root, and others must not".into(),
        ));
    }
    Ok(root)
}

/// Returns a probe that measures the effect of a fault on a node.
pub(super) fn effect(node: &Node, command: Command, during: Expect, after: Expect) -> Probe {
    Probe {
        role: Role::Effect,
        ask: Ask::On {
            node: node.name.clone(),
            command,
        },
        during,
        after,
        link: None,
        needs: Vec::new(),
    }
}

/// Expects the command of a probe to print a number above zero.
pub(super) fn some() -> Expect {
    Expect::Between(1, i64::MAX)
}

/// Expects the command of a probe to print `0`.
pub(super) fn none() -> Expect {
    Expect::Prints("0".into())
}

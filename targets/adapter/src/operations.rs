//! The keys of an adapter's file that describe an operator's work: `chores`, `membership` and `move_leader`.
//!
//! The user's scripts only make requests. The scripts of this module repeat a request until the list of members shows its result.

use std::{collections::BTreeMap, time::Duration};

use control::{Command, Daemon, Node};
use documented::{Documented, DocumentedFields};
use serde::Deserialize;

use crate::{health::Pattern, jinja::Script};

/// The file in a node's home that says that the node has been replaced.
pub(crate) const JOINED: &str = ".joined";

/// Prints the names of the members. Arguments: `LIST NAME ADDRESS NAME ADDRESS…`. A cluster always has a member, so a list without
/// one is no answer.
const MEMBERS: &str = r#"
said=$(sh -c "$1") || exit
shift
found=
while [ $# -gt 0 ]; do
  if printf '%s\n' "$said" | grep -qwF -e "$1" -e "$2"; then echo "$1"; found=yes; fi
  shift 2
done
[ -n "$found" ] || { echo "membership.members printed no name and no address of a node: $said" >&2; exit 1; }
"#;
/// Defines `await NAME MEMBERS yes|no REQUEST`, which makes the request until the node is listed, or no longer listed.
///
/// If the variable `refused` has an exit status, the script ends with it when the system has said no: in words that match the variable
/// `refusal`, by failing seven times, or by never acting. That cannot be known after a request that timed out. Some systems refuse only for
/// some seconds, as etcd does for five after a new connection.
const AWAIT: &str = r#"
await() {
  n=0 failed=0 answer=
  while :; do
    is=unknown
    if said=$(sh -c "$2"); then
      printf '%s\n' "$said" | grep -qxF "$1" && is=yes || is=no
    fi
    [ $is != "$3" ] || return 0
    if [ -n "${refused:-}" ] && [ $is = yes ] && { [ $failed -ge 7 ] || [ $n -ge 25 ]; }; then
      echo "the removal was refused: $answer" >&2
      exit "$refused"
    fi
    [ $((n += 1)) -le 25 ] || { echo "is $1 a member? It should be $3 by now, but is $is. $answer" >&2; exit 1; }
    answer=$(timeout 20 sh -c "$4" 2>&1)
    case $? in 0) failed=-25 ;; 28 | 124) refused= ;; *) failed=$((failed + 1)) ;; esac
    if [ -n "${refusal:-}" ] && printf '%s\n' "$answer" | grep -qE -e "$refusal"; then failed=7; else sleep 1; fi
  done
}
"#;
/// Arguments: `NAME MEMBERS REMOVE KILL REFUSED REFUSAL`. Some systems would add a process again that goes on running.
const REMOVE: &str = r#"refused=$5 refusal=$6; await "$1" "$2" no "$3"; sh -c "$4""#;
/// Arguments: `NAME MEMBERS ADD`.
const ADD: &str = r#"await "$1" "$2" yes "$3""#;
/// Arguments: `NAME MEMBERS KILL WIPE START STARTED`. The end of another fault may start the process between the first two steps.
const JOIN: &str = r#"
for last in "" "" yes; do
  sh -c "$3" && sh -c "$4" && break
  [ -z "$last" ] || exit 1
done
sh -c "$5" || exit
n=0
until timeout 20 sh -c "$6" >&2; do
  [ $((n += 1)) -le 60 ] || exit 1
  sleep 0.3
done
await "$1" "$2" yes :
"#;
/// Empties the folder `$1`, which may be a mount, creates the file `$2`, and runs the commands that follow. They must not inherit
/// the daemon's lock.
const WIPE: &str = r#"
rm -rf "$1"/* "$1"/.[!.]* "$1"/..?* && { [ ! -d "$1" ] || sync -d "$1"; } && : >"$2" && sync -f "$2" || exit 1
shift 2
for step; do sh -c "$step" 9<&- || exit 1; done
"#;
/// The time limit for one change of the members.
const CHANGING: Duration = Duration::from_secs(45);

/// An entry of `chores`.
#[derive(Debug, Clone, Deserialize, Documented, DocumentedFields)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChoreSection {
    /// A script that does the task on its node. If it uses `to`, each injection draws a destination.
    pub(crate) run: Script,
    /// The role or group of the destination. Default: another group of the node's role, or else another node.
    pub(crate) to: Option<String>,
    /// A script that undoes `run`, which makes the admin operation a fault of your own: it lasts for `for`. It may run more than once, and also if `run` never did.
    pub(crate) undo: Option<Script>,
    /// A script that prints something else after the task than before it. After `undo`, it must print the same as before.
    pub(crate) look: Script,
}

/// The scripts run on the node that leaves. schism repeats `remove` and `add` until `members` shows their effect. It kills the removed
/// node, deletes its data, and starts it with `joining` set.
#[derive(Debug, Clone, Deserialize, Documented, DocumentedFields)]
#[serde(deny_unknown_fields)]
pub(crate) struct MembershipSection {
    /// A script that asks the other nodes, and prints the name or the address of each member.
    pub(crate) members: Script,
    /// A script that asks for the removal of its node.
    pub(crate) remove: Script,
    /// A pattern for `grep -E`. If `remove` prints a match, the system has refused, and the fault is skipped.
    refused: Option<Pattern>,
    /// A script that announces its node as a new member. Leave it out if a node joins by starting.
    pub(crate) add: Option<Script>,
}

/// What an adapter's file says about an operator's work.
#[derive(Debug, Clone)]
pub(crate) struct Operations {
    pub(crate) chores: BTreeMap<String, ChoreSection>,
    pub(crate) membership: Option<MembershipSection>,
    pub(crate) move_leader: Option<Script>,
}

/// The commands of [`control::Membership`] for one node.
#[derive(Debug, Clone)]
pub(crate) struct Changes {
    pub(crate) members: Command,
    pub(crate) remove: Command,
    pub(crate) add: Command,
    pub(crate) join: Command,
}

/// A node that can be replaced.
pub(crate) struct Member<'a> {
    pub(crate) node: &'a Node,
    pub(crate) nodes: &'a [Node],
    /// Returns the address of a node, with its port if others share the address.
    pub(crate) known_as: &'a dyn Fn(&Node) -> String,
    pub(crate) daemon: &'a Daemon,
    pub(crate) data: &'a str,
    /// The steps that prepare the empty node.
    pub(crate) setup: &'a [Command],
    /// The steps after its start.
    pub(crate) started: &'a [Command],
}

impl MembershipSection {
    /// Returns the commands for a member. `command` turns a script, which has this key, into a command for its node.
    pub(crate) fn changes(
        &self,
        member: &Member<'_>,
        command: &dyn Fn(&str, &Script) -> Result<Command, String>,
    ) -> Result<Changes, String> {
        let line = |it: &Command| control::quote(&it.argv).map_err(|e| e.to_string());
        let Member { daemon, data, .. } = *member;
        let list = line(&command("membership.members", &self.members)?)?;
        let nodes = member.nodes.iter();
        let nodes = nodes.flat_map(|node| [node.name.clone(), (member.known_as)(node)]);
        let members = Command::script(MEMBERS, std::iter::once(list).chain(nodes));
        let first = [member.node.name.clone(), line(&members)?];
        let change = |script: &str, steps: &[&Command]| -> Result<Command, String> {
            let steps: Result<Vec<_>, _> = steps.iter().map(|step| line(step)).collect();
            let args = [&first[..], &steps?].concat();
            let command = Command::script(&format!("{AWAIT}{script}"), args);
            Ok(command.root().idempotent().deadline(CHANGING))
        };
        let mut args = vec![data.to_owned(), format!("{}/{JOINED}", daemon.directory)];
        for step in member.setup {
            args.push(line(step)?);
        }
        let (kill, wipe) = (daemon.kill(), daemon.while_gone(WIPE, args));
        let mut remove = change(
            REMOVE,
            &[&command("membership.remove", &self.remove)?, &kill],
        )?;
        remove.argv.extend([
            control::REFUSED.to_string(),
            self.refused.iter().map(|it| it.0.as_str()).collect(),
        ]);
        let started = member
            .started
            .iter()
            .map(line)
            .collect::<Result<Vec<_>, _>>()?;
        let started = Command::script(r#"for step; do sh -c "$step" || exit; done"#, started);
        Ok(Changes {
            remove,
            add: match &self.add {
                Some(add) => change(ADD, &[&command("membership.add", add)?])?,
                None => Command::new(["true"]).root().idempotent(),
            },
            join: change(JOIN, &[&kill, &wipe, &daemon.start(), &started])?,
            members: members.root().idempotent(),
        })
    }
}

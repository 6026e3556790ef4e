//! The keys of an adapter's file that describe an operator's work: `chores`, `membership` and `move_leader`.
//!
//! The user's scripts only make requests. The scripts of this module repeat a request until the list of members shows its result.

use std::{collections::BTreeMap, time::Duration};

use control::{Command, Daemon, Node};
use serde::Deserialize;

use crate::jinja::Script;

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
const AWAIT: &str = r#"
await() {
  n=0
  while :; do
    is=unknown
    if said=$(sh -c "$2"); then
      printf '%s\n' "$said" | grep -qxF "$1" && is=yes || is=no
    fi
    [ $is != "$3" ] || return 0
    [ $((n += 1)) -le 25 ] || { echo "is $1 a member? It should be $3 by now, but is $is" >&2; exit 1; }
    timeout 20 sh -c "$4" >&2
    sleep 1
  done
}
"#;
/// Arguments: `NAME MEMBERS REMOVE KILL`. Some systems would add a process again that goes on running.
const REMOVE: &str = r#"await "$1" "$2" no "$3"; sh -c "$4""#;
/// Arguments: `NAME MEMBERS ADD`.
const ADD: &str = r#"await "$1" "$2" yes "$3""#;
/// Arguments: `NAME MEMBERS KILL WIPE START`. The end of another fault may start the process between the first two steps.
const JOIN: &str = r#"
for last in "" "" yes; do
  sh -c "$3" && sh -c "$4" && break
  [ -z "$last" ] || exit 1
done
sh -c "$5" && await "$1" "$2" yes :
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
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChoreSection {
    pub(crate) run: Script,
    pub(crate) look: Script,
}

/// The section `membership`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct MembershipSection {
    pub(crate) members: Script,
    pub(crate) remove: Script,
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
    pub(crate) daemon: &'a Daemon,
    pub(crate) data: &'a str,
    /// The steps that prepare the empty node.
    pub(crate) setup: &'a [Command],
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
        let nodes = nodes.flat_map(|node| [node.name.clone(), node.address.clone()]);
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
        Ok(Changes {
            remove: change(
                REMOVE,
                &[&command("membership.remove", &self.remove)?, &kill],
            )?,
            add: match &self.add {
                Some(add) => change(ADD, &[&command("membership.add", add)?])?,
                None => Command::new(["true"]).root().idempotent(),
            },
            join: change(JOIN, &[&kill, &wipe, &daemon.start()])?,
            members: members.root().idempotent(),
        })
    }
}

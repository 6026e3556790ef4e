//! Removes and adds members of an etcd cluster while the other members keep serving. etcd assigns each member an ID when the
//! member is added. A removed member can never use its old ID or its old data again, so it rejoins with a new ID and an empty
//! data directory.

use std::time::Duration;

use control::{Command, Daemons, Membership, Node, quote};

use crate::{
    administration::endpoint,
    system::{Etcd, peer_url},
};

/// Shell functions for the list of members. `$1` holds the endpoints of the other members. `list` fetches the list. `listed`
/// sets `ids` to the IDs of the members that have the name `$2` or the peer address `$3`, and succeeds if it finds any. `again`
/// waits before the next attempt.
const LISTED: &str = r#"
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1
list() { all=$(etcdctl member list --command-timeout=2s) || return 2; }
listed() {
  ids=$(echo "$all" | while IFS=', ' read -r id status name peer rest; do
    [ "$name" = "$2" ] || [ "$peer" = "$3" ] && echo "$id"
  done)
  [ -n "$ids" ]
}
# Retry, because etcd refuses to add a member until the previously added member has joined.
again() {
  n=$((n + 1))
  [ $n -le 120 ] || { echo "the other members did not agree within a minute" >&2; exit 1; }
  sleep 0.5
}
n=0
"#;
/// Removes a member. The script ignores etcd's answer to the request, because only the list of members shows whether the member is
/// gone. A member that was added but never started has no name, so the script also searches by peer address.
const REMOVE: &str = r#"
while :; do
  if list; then
    listed "$@" || exit 0
    for id in $ids; do etcdctl member remove "$id" --command-timeout=3s >/dev/null 2>&1; done
    list && ! listed "$@" && exit 0
  fi
  again
done
"#;
const ADD: &str = r#"
while :; do
  if list; then
    listed "$@" && exit 0
    etcdctl member add "$2" --peer-urls="$3" --command-timeout=3s >/dev/null 2>&1
    list && listed "$@" && exit 0
  fi
  again
done
"#;
const MEMBERS: &str = r#"
list || exit 1
echo "$all" | while IFS=', ' read -r id status name rest; do echo "$name"; done
"#;
/// Starts a newly added member with an empty data directory. The script takes the arguments of [`LISTED`], followed by the
/// member's own endpoint, its data directory, and the commands that kill and start the member. In the start command, the script
/// replaces [`MEMBERS_NOW`] with the current members, because etcd refuses a new member whose list of members is out of date.
const JOIN: &str = r#"
takes_part() { ETCDCTL_ENDPOINTS=$own etcdctl endpoint health --command-timeout=1s >/dev/null 2>&1; }
# Keep the directory itself, because schism may have mounted a filesystem on it.
empty() { [ ! -d "$1" ] || find "$1" -mindepth 1 -delete; }
name=$2 peer=$3 own=$4 data=$5 kill=$6 start=$7
takes_part && exit 0
until list && [ -n "$all" ]; do again; done
now=$(echo "$all" | while IFS=', ' read -r id status called at rest; do
  [ "$at" = "$peer" ] && called=$name
  # A member that was never started has no name, so use its ID. Any unique name will do.
  printf '%s=%s,' "${called:-$id}" "$at"
done)
sh -c "$kill" && empty "$data" && sh -c "$(printf %s "$start" | sed "s|MEMBERS-NOW|${now%,}|")" || exit 1
n=0
until takes_part; do
  n=$((n + 1))
  [ $n -le 60 ] || { echo "the member is not serving requests" >&2; exit 1; }
  sleep 0.25
done
"#;
const MEMBERS_NOW: &str = "MEMBERS-NOW";

impl Membership for Etcd {
    fn remove(&self, member: &Node, others: &[Node]) -> Command {
        ask(REMOVE, member, others)
    }
    fn add(&self, member: &Node, others: &[Node]) -> Command {
        ask(ADD, member, others)
    }
    fn join(&self, member: &Node) -> Command {
        let line =
            |command: Command| quote(command.argv).expect("our arguments contain no NUL bytes");
        let start = self.started_as(member, "existing", MEMBERS_NOW).start();
        let others = self.nodes().iter().filter(|node| *node != member);
        let others: Vec<Node> = others.cloned().collect();
        let mut join = ask(JOIN, member, &others).deadline(Duration::from_secs(60));
        join.argv.extend([
            endpoint(member),
            Self::data(),
            line(self.daemon(member).kill()),
            line(start),
        ]);
        join
    }
    fn members(&self, member: &Node, others: &[Node]) -> Command {
        ask(MEMBERS, member, others)
    }
}

fn ask(script: &str, member: &Node, others: &[Node]) -> Command {
    let endpoints: Vec<String> = others.iter().map(endpoint).collect();
    let words = [endpoints.join(","), member.name.clone(), peer_url(member)];
    let script = format!("{LISTED}{script}");
    Command::script(&script, words).root().idempotent()
}

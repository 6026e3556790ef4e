//! Removes and adds members of an etcd cluster while the other members keep serving. etcd assigns each member an ID when the
//! member is added. A removed member can never use its old ID or its old data again, so it rejoins with a new ID and an empty
//! data directory. It joins as a learner, which has no vote, and is promoted when it has caught up.

use std::time::Duration;

use control::{Command, Daemons, Membership, Node, quote};

use crate::{
    administration::endpoint,
    software::ETCD,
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
# Retry, because etcd refuses to add a member until the previously added member has been promoted.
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
    etcdctl member add "$2" --learner --peer-urls="$3" --command-timeout=3s >/dev/null 2>&1
    list && listed "$@" && exit 0
  fi
  again
done
"#;
const MEMBERS: &str = r#"
list || exit 1
echo "$all" | while IFS=', ' read -r id status name rest; do echo "$name"; done
"#;
/// Starts a new learner with an empty data directory, and promotes it. The script takes the arguments of [`LISTED`], followed by the
/// member's own endpoint, its data directory, and the commands that kill and start the member, print its version and upgrade it.
/// In the start command, the script replaces [`MEMBERS_NOW`] with the current members, because etcd refuses a new member whose list
/// of members is out of date.
const JOIN: &str = r#"
takes_part() { ETCDCTL_ENDPOINTS=$own etcdctl endpoint health --command-timeout=1s >/dev/null 2>&1; }
# Keep the directory itself, because schism may have mounted a filesystem on it.
empty() { [ ! -d "$1" ] || find "$1" -mindepth 1 -delete; }
name=$2 peer=$3 own=$4 data=$5 kill=$6 start=$7 version=$8 upgrade=$9
takes_part && exit 0
until list && [ -n "$all" ]; do again; done
now=$(echo "$all" | while IFS=', ' read -r id status called at rest; do
  [ "$at" = "$peer" ] && called=$name
  # A member that was never started has no name, so use its ID. Any unique name will do.
  printf '%s=%s,' "${called:-$id}" "$at"
done)
# If all members that stayed have the next minor version, the cluster has moved on to it, and refuses an older member.
theirs=$(etcdctl endpoint status --command-timeout=1s 2>/dev/null | cut -d, -f3 | cut -d. -f2 | sort -n | head -n 1)
[ "${theirs:-0}" -le "$(sh -c "$version" | cut -d. -f2)" ] || sh -c "$upgrade" || exit 1
sh -c "$kill" && empty "$data" && sh -c "$(printf %s "$start" | sed "s|MEMBERS-NOW|${now%,}|")" || exit 1
listed "$@"
limit=$(($(date +%s) + 30))
# A learner refuses the health check.
until
  said=$(etcdctl member promote "$ids" --command-timeout=2s 2>&1)
  takes_part
do
  [ "$(date +%s)" -le $limit ] || { echo "the member is not serving requests; its promotion: ${said##*Error: }" >&2; exit 1; }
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
            line(self.release.script(ETCD.version, [""; 0])),
            self.release
                .upgrades()
                .map(|to| line(to.select(member, true)))
                .unwrap_or_default(),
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

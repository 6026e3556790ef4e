//! Runs administrative tasks on etcd, such as compaction or a change of the leader. Each task runs `etcdctl` on a node, and
//! `etcdctl` talks only to the member on that node. So `etcdctl` needs no connection to the other members.

use control::{Administration, Chore, Command, Node};

use crate::system::{CLIENT_PORT, Etcd, HOME};

const MOVE: &str = r#"
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1
id=$(etcdctl member list | while IFS=', ' read -r id status name rest; do [ "$name" = "$2" ] && echo "$id"; done)
[ -n "$id" ] || { echo "$2 is not a member" >&2; exit 1; }
# In some versions of etcdctl, move-leader fails if ETCDCTL_ENDPOINTS is set.
unset ETCDCTL_ENDPOINTS
etcdctl --endpoints="$1" move-leader "$id" >/dev/null
"#;
const LEADS: &str = r#"
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1
status=$(etcdctl endpoint status -w json) || exit 1
number() { echo "$status" | sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p"; }
if [ "$(number member_id)" = "$(number leader)" ]; then echo leads; else echo follows; fi
"#;
/// Deletes all revisions before the newest one.
const COMPACT: &str = r#"
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1
revision=$(etcdctl endpoint status -w json | sed -n 's/.*"revision":\([0-9]*\).*/\1/p')
echo "${schism_tells}etcdctl compact $revision"
etcdctl compact "$revision" >/dev/null
"#;
const COMPACTED: &str = r#"
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1
etcdctl endpoint hashkv -w json | sed -n 's/.*"compact_revision":\([0-9]*\).*/compacted to \1/p'
"#;
/// Makes the member rewrite its database. Meanwhile, the member answers no requests.
const DEFRAGMENT: &str = r#"
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1
echo "${schism_tells}etcdctl defrag"
etcdctl defrag --command-timeout=20s >/dev/null
"#;
/// Saves a snapshot of the member's database in the file `$2`, as a backup.
const SNAPSHOT: &str = r#"
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1
echo "${schism_tells}etcdctl snapshot save $2"
said=$(etcdctl snapshot save --command-timeout=20s "$2" 2>&1) || { echo "$said" | tail -n 1 >&2; exit 1; }
"#;
const SAVED: &str = r#"stat -c 'saved at %y' "$1" 2>/dev/null || echo none"#;

impl Administration for Etcd {
    fn programs(&self) -> &[&str] {
        &["etcdctl"]
    }
    fn move_leader(&self, from: &Node, to: &Node) -> Option<Command> {
        Some(Command::script(MOVE, [endpoint(from), to.name.clone()]).root())
    }
    fn leads(&self, node: &Node) -> Option<Command> {
        Some(look(LEADS, node))
    }
    fn chores(&self, node: &Node) -> Vec<Chore> {
        let database = format!("{}/member/snap/db", Self::data());
        let inode = Command::new(["stat", "-c", "file %i", &database]);
        let backup = format!("{HOME}/backup.db");
        let saved = Command::script(SAVED, [&backup]);
        let chore = |name: &str, script: &str, look: Command| Chore {
            name: name.to_owned(),
            run: Command::script(script, [endpoint(node), backup.clone()]).root(),
            look,
        };
        vec![
            chore("compact", COMPACT, look(COMPACTED, node)),
            chore("defragment", DEFRAGMENT, inode.root().idempotent()),
            chore("snapshot", SNAPSHOT, saved.root().idempotent()),
        ]
    }
}

pub(crate) fn endpoint(node: &Node) -> String {
    format!("http://{}:{CLIENT_PORT}", node.address)
}

fn look(script: &str, node: &Node) -> Command {
    Command::script(script, [endpoint(node)])
        .root()
        .idempotent()
}

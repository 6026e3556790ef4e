//! The silent variety of `power` and `lose-unsynced` in a lab. The node's kernel outlives the server, and would close its connections and
//! refuse new ones. A machine without power sends nothing, and comes back without its connections (RFC 9293, 3.5.1).

use control::{
    Command,
    silence::{NOTE, RESIDENT_PORT, rules},
};

use super::{on_node::line, power};
use crate::{
    Kind,
    plan::{Ask, CLIENTS, Expect, Plan, Probe, Role, Skip, View},
};

/// The faults that have this variety.
pub(crate) const KINDS: [Kind; 2] = [Kind::Power, Kind::LoseUnsynced];

/// Adds the rules `$1`, runs the command after `$2`, and discards the sockets that match `$2`. If the kernel cannot, they time out.
const AROUND: &str = r#"
PATH=$PATH:/usr/sbin:/sbin
printf %s "$1" | ip -batch - || exit 1
theirs=$2
shift 2
"$@" || exit
echo 1 >/proc/sys/net/ipv4/tcp_orphan_retries
n=0
while :; do
  ss -HKtn "$theirs" >/dev/null 2>&1
  left=$(ss -Htn exclude listening exclude closed exclude bucket exclude fin-wait-2 "$theirs") || exit 1
  [ -n "$left" ] || exit 0
  [ $((n += 1)) -le 200 ] || { echo "these sockets outlive the power loss: $left" >&2; exit 1; }
  sleep 0.05
done
"#;
/// Adds the rules `$1`, and writes the note `$2` for the next boot.
const BEFORE_BOOT: &str = r#"PATH=$PATH:/usr/sbin:/sbin; : >"/$2" && printf %s "$1" | ip -batch -"#;
/// Removes the note `$1` and the rules, and runs the command that follows.
const UNDO: &str = r#"
rm -f "/$1"
shift
echo 0 >/proc/sys/net/ipv4/tcp_orphan_retries
for rule in 3 2 1; do PATH=$PATH:/usr/sbin:/sbin ip rule del pref $rule 2>/dev/null; done
exec "$@"
"#;
/// A port at which nothing listens. A node with power refuses a connection at once.
const CLOSED: u16 = 1;

/// Makes the nodes of a power loss silent until it is healed.
pub(crate) fn add(plan: &mut Plan, view: &View<'_>) -> Result<(), Skip> {
    let wrap = |command: &mut Command, script, words: &[&str]| {
        let words = words.iter().map(|it| (*it).to_owned());
        command.argv = Command::script(script, words.chain(command.argv.clone())).argv;
    };
    let theirs = format!("not dst 127.0.0.0/8 and sport != :22 and sport != :{RESIDENT_PORT}");
    for action in &mut plan.actions {
        match plan.kind {
            Kind::Power => {
                let begin = Command::script(BEFORE_BOOT, [&rules(), NOTE]);
                power::precede(&mut action.apply, &line(&begin)?);
            }
            _ => wrap(&mut action.apply, AROUND, &[&rules(), &theirs]),
        }
        wrap(&mut action.undo, UNDO, &[NOTE]);
        plan.probes.push(Probe {
            role: Role::Effect,
            ask: Ask::Connect {
                address: view.node(&action.node)?.address.clone(),
                port: CLOSED,
            },
            during: Expect::Fails,
            after: Expect::Succeeds,
            link: Some((CLIENTS.to_owned(), action.node.clone())),
            needs: Vec::new(),
        });
    }
    plan.what += ", in silence";
    Ok(())
}

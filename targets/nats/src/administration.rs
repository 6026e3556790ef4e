//! The tasks of an operator, and changes of the cluster's members. Nodes have no client for NATS, so a script for bash speaks the
//! protocol, which is text.

use std::time::Duration;

use control::{Administration, Chore, Command, Daemons as _, Membership, Node, quote};

use crate::{Nats, PORT, options::Group, system::HOME};

const SCRIPT: &str = concat!(
    include_str!("administration/protocol.bash"),
    include_str!("administration/chores.bash"),
    include_str!("administration/members.bash"),
    "\"$@\"\n"
);

impl Administration for Nats {
    fn programs(&self) -> &[&str] {
        &["bash", "sha256sum"]
    }

    fn move_leader(&self, from: &Node, to: &Node) -> Option<Command> {
        // Only a server with a replica can lead. Chores move the other leaders.
        (self.replicas_each() == self.nodes.len() && self.group() == Group::Stream)
            .then(|| task([from], &["move_leader", &to.name]))
    }

    fn leads(&self, node: &Node) -> Option<Command> {
        Some(task([node], &["leads", &node.name]).idempotent())
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        let pid_file = self.daemon(node).pid_file;
        let all = [
            ("update-streams", "stream_descriptions", true),
            ("update-consumers", "consumer_descriptions", true),
            ("snapshot", "snapshot_time", true),
            ("reload", "reload_time", true),
            ("move-meta-leader", "meta_leader", self.nodes.len() > 1),
            (
                "move-consumer-leaders",
                "consumer_leaders",
                self.replicas_each() > 1,
            ),
            (
                "move-stream",
                "stream_servers",
                self.replicas_each() < self.nodes.len(),
            ),
        ];
        let chore = |(name, look, possible): (&str, &str, bool)| {
            possible.then(|| Chore {
                name: name.to_owned(),
                run: task([node], &[&name.replace('-', "_"), &pid_file]),
                look: task([node], &[look]).idempotent(),
            })
        };
        all.into_iter().filter_map(chore).collect()
    }
}

impl Membership for Nats {
    fn remove(&self, member: &Node, others: &[Node]) -> Command {
        let daemon = self.daemon(member);
        task(
            others,
            &["remove", &line(daemon.terminate()), &line(daemon.kill())],
        )
        .idempotent()
    }

    fn add(&self, member: &Node, others: &[Node]) -> Command {
        let daemon = self.daemon(member);
        task(
            others,
            &[
                "add",
                &member.name,
                &line(daemon.kill()),
                &line(daemon.start()),
            ],
        )
        .idempotent()
    }

    fn join(&self, member: &Node) -> Command {
        let join = task([member], &["replicated", &self.replicas_each().to_string()]);
        join.idempotent().deadline(Duration::from_secs(60))
    }

    fn members(&self, _: &Node, others: &[Node]) -> Command {
        task(others, &["members"]).idempotent()
    }
}

/// Returns a command that calls a function of [`SCRIPT`]. Its requests go to the first of `servers` that answers.
fn task<'a>(servers: impl IntoIterator<Item = &'a Node>, call: &[&str]) -> Command {
    let hosts = Vec::from_iter(servers.into_iter().map(|node| node.address.as_str())).join(" ");
    let port = PORT.to_string();
    let words = ["bash", "-c", SCRIPT, "schism", HOME, &hosts, &port];
    Command::new([&words[..], call].concat()).root()
}

fn line(command: Command) -> String {
    quote(command.argv).expect("our arguments contain no NUL bytes")
}

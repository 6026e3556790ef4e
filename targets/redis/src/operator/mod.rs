//! The tasks of an operator: chores, a change of the primary, and a change of the members. The shell scripts beside this file do them.

use std::time::Duration;

use control::{Administration, Chore, Command, Membership, Node, Processes, quote};

use crate::{Redis, connection::Guide, software::PROGRAMS, system::HOME};

const COMMON: &str = include_str!("common.sh");
const CHORES: &str = include_str!("chores.sh");
const MEMBERS: &str = include_str!("members.sh");
/// The time limit for a task that waits for several servers in turn.
const LONG: Duration = Duration::from_secs(70);

impl Redis {
    /// Returns the command that calls a shell function of `scripts` on a node. `call` is its name and its arguments.
    fn task(&self, node: &Node, scripts: &[&str], call: &[&str]) -> Command {
        let script = format!("{PROGRAMS}{COMMON}{}\"$@\"", scripts.concat());
        let args = [&[HOME, self.address(node)], call].concat();
        self.release.script(&script, args).root()
    }

    /// Returns the script for the topology, if primaries have replicas.
    fn topology(&self) -> Option<&'static str> {
        match self.access.guide() {
            Guide::Sentinel => Some(include_str!("sentinel.sh")),
            Guide::Cluster if self.replicas > 0 => Some(include_str!("cluster.sh")),
            Guide::Cluster | Guide::Nobody => None,
        }
    }

    /// Returns the command that calls a function of `members.sh`, with a command for the member's process.
    fn change(&self, function: &str, process: &Command, member: &Node, others: &[Node]) -> Command {
        let process = quote(&process.argv).expect("the command has no NUL byte");
        let mut call = vec![function, &process];
        call.extend(others.iter().map(|node| self.address(node)));
        let scripts = [self.topology().unwrap_or_default(), MEMBERS];
        self.task(member, &scripts, &call).deadline(LONG)
    }

    /// Returns the IP address of a node, which the cluster may know by a host name.
    fn address<'a>(&'a self, node: &'a Node) -> &'a str {
        let own = self.nodes.iter().find(|own| own.name == node.name);
        &own.unwrap_or(node).address
    }
}

impl Administration for Redis {
    fn programs(&self) -> &[&str] {
        match self.release.is_usual() {
            true => &["redis-cli"],
            false => &[],
        }
    }

    fn move_leader(&self, from: &Node, to: &Node) -> Option<Command> {
        let task = self.task(from, &[self.topology()?], &["hand_over", self.address(to)]);
        Some(task.deadline(LONG))
    }

    fn leads(&self, node: &Node) -> Option<Command> {
        Some(self.task(node, &[], &["leads"]).idempotent())
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        let mut all = vec![
            ("rewrite", "forks"),
            ("save", "forks"),
            ("rewrite-config", "config_written"),
        ];
        if self.replicas > 0 {
            all.push(("reconnect", "links"));
        }
        let chore = |(name, look): (&str, &str)| Chore {
            name: name.to_owned(),
            run: self.task(node, &[CHORES], &[&name.replace('-', "_")]),
            look: self.task(node, &[CHORES], &[look]).idempotent(),
        };
        all.into_iter().map(chore).collect()
    }
}

impl Membership for Redis {
    fn remove(&self, member: &Node, others: &[Node]) -> Command {
        self.change("remove", &self.kill(member), member, others)
    }

    /// Also starts the member, because the others learn of a server only from the server itself.
    fn add(&self, member: &Node, others: &[Node]) -> Command {
        self.change("add", &Processes::start(self, member), member, others)
    }

    fn join(&self, member: &Node) -> Command {
        Processes::start(self, member)
    }

    fn members(&self, member: &Node, _: &[Node]) -> Command {
        let nodes = self.nodes.iter();
        let nodes = Vec::from_iter(nodes.map(|node| format!("{}={}", node.name, node.address)));
        let mut call = vec!["members"];
        call.extend(nodes.iter().map(String::as_str));
        let scripts = [self.topology().unwrap_or_default(), MEMBERS];
        self.task(member, &scripts, &call).idempotent()
    }
}

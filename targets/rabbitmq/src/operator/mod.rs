//! The tasks of an operator: chores, a change of the leaders, and a change of the members.

mod expressions;

use std::time::Duration;

use control::{Administration, Chore, Command, Membership, Node, Processes, quote};

use self::expressions as erlang;
use crate::{Queues, Rabbitmq, configuration};

const MEMBERS: &str = include_str!("members.sh");
/// The time limit for a change of the members.
const CHANGE: Duration = Duration::from_secs(90);

impl Rabbitmq {
    /// Returns an expression of [`expressions`] about a node, with the definitions that it needs.
    fn about(&self, subject: &Node, expression: &str) -> String {
        let name = |node: &Node| format!("'{}' => {:?}", configuration::name(node), node.name);
        let names = Vec::from_iter(self.nodes.iter().map(name)).join(", ");
        let subject = configuration::name(subject);
        format!(
            "Subject = '{subject}', Names = #{{{names}}},{}{expression}",
            erlang::DEFINITIONS
        )
    }

    /// Returns the command that does a task about `subject`, on the node that runs the command.
    fn task(&self, subject: &Node, expression: &str) -> Command {
        self.call(
            "",
            [
                "finish",
                "20",
                &self.about(subject, expression),
                "127.0.0.1",
            ],
        )
    }

    /// Returns the command that prints the value of an expression about a node, on that node.
    fn look(&self, node: &Node, expression: &str) -> Command {
        self.call("", ["value", &self.about(node, expression)])
            .idempotent()
    }

    /// Returns the command that calls a function of `members.sh`. The addresses of `others` are its last arguments.
    fn change(&self, call: &[&str], others: &[Node]) -> Command {
        let others = others.iter().map(|node| node.address.as_str());
        self.call(MEMBERS, call.iter().copied().chain(others))
    }
}

fn line(command: &Command) -> String {
    quote(&command.argv).expect("the command has no NUL byte")
}

impl Administration for Rabbitmq {
    fn programs(&self) -> &[&str] {
        match self.release.is_usual() {
            true => &["erl_call"],
            false => &[],
        }
    }

    fn move_leader(&self, _: &Node, to: &Node) -> Option<Command> {
        (self.options.queues == Queues::Quorum).then(|| self.task(to, erlang::LEAD))
    }

    fn leads(&self, node: &Node) -> Option<Command> {
        Some(self.look(node, erlang::LEADS))
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        let mut all = vec![("change-policy", erlang::CHANGE_POLICY, erlang::POLICIES)];
        if self.options.queues == Queues::Quorum {
            all.push(("roll-log", erlang::ROLL_LOG, erlang::LOGS));
        }
        if self.release.upgrades().is_some() {
            all.push(("enable-features", erlang::ENABLE_FEATURES, erlang::FEATURES));
        }
        let chore = |(name, run, look): (&str, &str, &str)| Chore {
            name: name.to_owned(),
            run: self
                .task(node, run)
                .telling(&format!("rabbitmqctl eval '{run}'")),
            look: self.look(node, look),
        };
        let replace = self.is_replicated().then(|| {
            let steps = [erlang::SHRINK_SPARE, erlang::GROW, erlang::KEEP_GROWING];
            let [shrink, grow, later] = steps.map(|step| self.about(node, step));
            Chore {
                name: "replace-replicas".to_owned(),
                run: self
                    .change(&["replace", &shrink, &grow, &later], &[])
                    .telling(&format!(
                        "% Subject is this node.{}{}",
                        erlang::SHRINK_SPARE,
                        erlang::GROW
                    )),
                look: self.look(node, erlang::REPLICAS),
            }
        });
        all.into_iter().map(chore).chain(replace).collect()
    }
}

impl Membership for Rabbitmq {
    fn remove(&self, member: &Node, others: &[Node]) -> Command {
        let [shrink, forget] =
            [erlang::SHRINK, erlang::FORGET].map(|task| self.about(member, task));
        let call = ["remove", &line(&self.kill(member)), &shrink, &forget];
        self.change(&call, others).deadline(CHANGE)
    }

    /// Also starts the member, because only a running node can join.
    fn add(&self, member: &Node, _: &[Node]) -> Command {
        let start = line(&Processes::start(self, member));
        let call = ["add", &start, &self.about(member, erlang::GROW)];
        self.change(&call, &[]).deadline(CHANGE)
    }

    fn join(&self, member: &Node) -> Command {
        Processes::start(self, member)
    }

    fn members(&self, member: &Node, others: &[Node]) -> Command {
        let call = ["members", &self.about(member, erlang::MEMBERS)];
        self.change(&call, others).idempotent()
    }
}

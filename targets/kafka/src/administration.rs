//! The tasks of an operator of Kafka: chores, moving the leaders of partitions, and taking a broker out of service.
//! `Operator.java` does them on the nodes.

use std::sync::atomic::Ordering;

use control::{Administration, Chore, Command, Membership, Node, Processes};

use crate::{Kafka, PORT, configuration, system::HOME};

/// The text of the program that does the tasks.
pub(crate) const OPERATOR: &str = include_str!("Operator.java");
/// The prefix of the topics that chores create.
pub(crate) const SCRATCH: &str = "scratch-";

/// Defines `operator ARG…`, which compiles the program when it is first needed. Java starts faster with only the client's jars.
const DEFINE: &str = r#"
cd "$2" || exit 1
unset JAVA_TOOL_OPTIONS
client=operator
for jar in "$1"/kafka-clients-*.jar "$1"/*/kafka-clients-*.jar "$1"/slf4j-api-*.jar "$1"/*/slf4j-api-*.jar; do
  [ ! -e "$jar" ] || client=$client:$jar
done
small_java() { java -Xmx96m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData "$@"; }
compile() {
  small_java -m jdk.compiler/com.sun.tools.javac.Main -nowarn -proc:none -XDstringConcat=inline -cp "$client" -d "operator.$$" Operator.java >&2 &&
    { mv -T "operator.$$" operator 2>/dev/null || rm -r "operator.$$"; }
}
operator() { { [ -d operator ] || compile; } && small_java -cp "$client" Operator "$@"; }
shift 2
"#;
const TASK: &str = r#"operator "$@""#;
/// The file `left` says that the broker has left, so that healing need not start Java to find that out.
const LEAVE: &str = r#"[ -e left ] || { operator "$@" && : >left; }"#;
/// `$5` is the command that starts the server.
const RETURN: &str = r#"rm -f left && sh -c "$5" && operator "$1" "$2" "$3" "$4""#;

/// Prints the last value of `segment.ms` in the node's copy of the metadata log.
const LAST_CHANGE: &str = r#"cat "$1"/__cluster_metadata-0/*.log 2>/dev/null | LC_ALL=C grep -ao 'segment\.ms.[0-9]*' | tail -n 1 | tr -dc 0-9"#;
/// Prints the bytes of the last record that sets `metadata.version` in that log.
const LAST_LEVEL: &str = r#"cat "$1"/__cluster_metadata-0/*.log 2>/dev/null | LC_ALL=C grep -aoP '\x0c\x00\x11metadata\.version..' | tail -n 1 | od -An -w32 -tu1"#;
/// Prints the node's replicas of the topics whose names begin with `$2`.
const REPLICAS: &str = r#"cd "$1" && echo "$2"*-0"#;

impl Kafka {
    /// Returns the command for a task that is about the broker on a node. `asked` are the servers that it talks to first.
    fn task(
        &self,
        script: &str,
        task: &str,
        about: &Node,
        asked: &[Node],
        args: &[&str],
    ) -> Command {
        let asked = Vec::from_iter(asked.iter().map(|node| kit::host_port(&node.address, PORT)));
        let id = configuration::number(&self.nodes, about).to_string();
        let factor = self.options.replicas_on(self.brokers().len()).0.to_string();
        let fixed = [HOME, task, &asked.join(","), &id, &factor];
        let command = self
            .java
            .script(&format!("{DEFINE}{script}"), &[&fixed, args].concat());
        command.root().idempotent()
    }

    /// Returns the command for a task that begins at the node's own broker.
    fn own_task(&self, task: &str, node: &Node) -> Command {
        self.task(TASK, task, node, std::slice::from_ref(node), &[])
    }

    fn is_broker(&self, node: &Node) -> bool {
        !self.controllers().contains(node)
    }

    /// Returns whether an upgrade that has no way back can be finalized. Before the start, says whether that may come to be.
    fn can_finalize(&self) -> bool {
        self.release.upgrades().is_some_and(|upgrades| {
            let done = self.nodes.iter().all(|node| upgrades.is_upgraded(node));
            !upgrades.reversible() && (done || !self.started.load(Ordering::Relaxed))
        })
    }
}

fn line(command: Command) -> String {
    control::quote(command.argv).expect("no word has a NUL")
}

impl Administration for Kafka {
    fn programs(&self) -> &[&str] {
        &["java"]
    }

    fn move_leader(&self, from: &Node, to: &Node) -> Option<Command> {
        (self.is_broker(from) && self.is_broker(to))
            .then(|| self.task(TASK, "lead", to, &[from.clone(), to.clone()], &[]))
    }

    fn leads(&self, node: &Node) -> Option<Command> {
        self.is_broker(node).then(|| self.own_task("leads", node))
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        if !self.is_broker(node) {
            return Vec::new();
        }
        let chore = |name: &str, look: Command| Chore {
            name: name.to_owned(),
            run: self.own_task(name, node),
            look: look.root().idempotent(),
        };
        let own = format!("{SCRATCH}{}-", configuration::number(&self.nodes, node));
        let mut chores = vec![
            chore(
                "change-topics",
                Command::script(LAST_CHANGE, [Self::data()]),
            ),
            chore(
                "replace-topic",
                Command::script(REPLICAS, [Self::data(), own]),
            ),
        ];
        if self.can_finalize() {
            chores.push(chore(
                "finalize",
                Command::script(LAST_LEVEL, [Self::data()]),
            ));
        }
        chores
    }
}

/// Only a broker leaves. A controller on its node stays a voter, because their quorum is static, and so it keeps its metadata log.
impl Membership for Kafka {
    fn can_leave(&self, member: &Node) -> bool {
        self.is_broker(member)
    }

    fn remove(&self, member: &Node, others: &[Node]) -> Command {
        let kill = line(self.kill(member));
        let stop = self.terminate(member).map(line);
        let stop = stop.map_or(kill.clone(), |gently| format!("{gently} || {kill}"));
        self.task(LEAVE, "leave", member, others, &[&stop])
    }

    fn add(&self, member: &Node, others: &[Node]) -> Command {
        self.task(
            RETURN,
            "return",
            member,
            others,
            &[&line(self.start(member))],
        )
    }

    /// The broker has given up its replicas when it left, and [`add`](Self::add) has started it.
    fn join(&self, member: &Node) -> Command {
        self.start(member)
    }

    fn members(&self, member: &Node, others: &[Node]) -> Command {
        let names = Vec::from_iter(self.nodes.iter().map(|node| &node.name[..]));
        self.task(TASK, "names", member, others, &names)
    }
}

//! Administers a running cluster: moves a primary, does chores, and removes and adds members. The work is done on the nodes,
//! by the programs in the folder `node`.

use std::{sync::atomic::Ordering, time::Duration};

use control::{
    Administration, Chore, Command, Daemons as _, Membership, Node, Processes as _, quote,
};

use crate::{Mongodb, system::HOME, topology::Role};

/// The files that each node needs in its directory, with their names.
pub(crate) const PROGRAMS: [(&str, &str); 2] = [
    ("wire.py", include_str!("node/wire.py")),
    ("admin.py", include_str!("node/admin.py")),
];

const CHECKPOINT: &str = "checkpoint";
/// The chores on one member's copy of the clients' data.
const OF_COPY: [&str; 3] = [CHECKPOINT, "compact", "validate"];
/// The chores on whole collections.
const OF_COLLECTIONS: [&str; 2] = ["index", "alter-collection"];
const MOVE: &str = "move-chunk";
/// The chore after which the older release can no longer read the data.
const FINALIZE: &str = "finalize-upgrade";

/// Returns the command that runs `admin.py` with these nodes.
fn admin_of<'a>(nodes: &[Node], words: impl IntoIterator<Item = &'a str>) -> Command {
    let nodes = Vec::from_iter(
        nodes
            .iter()
            .map(|node| format!("{}={}", node.name, node.address)),
    );
    let program = [
        "python3".to_owned(),
        "-B".to_owned(),
        format!("{HOME}/admin.py"),
        nodes.join(","),
    ];
    Command::new(
        program
            .into_iter()
            .chain(words.into_iter().map(str::to_owned)),
    )
    .root()
}

impl Mongodb {
    /// Returns whether all nodes run a release from which there is no way back. Before the start, says whether that may come to be.
    fn can_finalize(&self) -> bool {
        self.release.upgrades().is_some_and(|upgrades| {
            let done = self.nodes.iter().all(|node| upgrades.is_upgraded(node));
            !upgrades.reversible() && (done || !self.started.load(Ordering::Relaxed))
        })
    }

    /// Returns the command for a verb of `admin.py`, within the node's group.
    fn admin(&self, verb: &str, node: &Node, chore: Option<&str>) -> Command {
        admin_of(
            &self.part_of(node).nodes,
            [verb, node.address.as_str()].into_iter().chain(chore),
        )
        .idempotent()
    }
}

impl Administration for Mongodb {
    fn programs(&self) -> &[&str] {
        &["python3"]
    }

    fn move_leader(&self, from: &Node, to: &Node) -> Option<Command> {
        let set = self.part_of(to);
        (set.role != Role::Router && set.name == self.part_of(from).name).then(|| {
            self.admin("lead", to, None)
                .deadline(Duration::from_secs(75))
        })
    }

    fn leads(&self, node: &Node) -> Option<Command> {
        (self.part_of(node).role != Role::Router).then(|| self.admin("leads", node, None))
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        let chore = |name: &str| Chore {
            name: name.to_owned(),
            run: self.admin("run", node, Some(name)),
            look: self.admin("look", node, Some(name)),
        };
        let names = match self.part_of(node).role {
            Role::Member => [&OF_COPY[..], &OF_COLLECTIONS[..]].concat(),
            Role::Router => OF_COLLECTIONS.to_vec(),
            Role::Config => vec![CHECKPOINT],
            Role::Shard => OF_COPY.to_vec(),
        };
        names
            .into_iter()
            .chain(self.can_finalize().then_some(FINALIZE))
            .map(chore)
            .chain(
                self.nodes
                    .iter()
                    .find_map(|to| self.chore_to(MOVE, node, to)),
            )
            .collect()
    }

    fn chore_to(&self, name: &str, from: &Node, to: &Node) -> Option<Chore> {
        let (from, to) = (self.part_of(from), self.part_of(to));
        (name == MOVE && [from.role, to.role] == [Role::Shard; 2] && from.name != to.name).then(
            || Chore {
                name: MOVE.to_owned(),
                run: admin_of(
                    &self.routers(),
                    ["move", from.name.as_str(), to.name.as_str()],
                )
                .deadline(Duration::from_secs(40)),
                look: admin_of(&self.routers(), ["chunks", to.name.as_str()]).idempotent(),
            },
        )
    }
}

impl Membership for Mongodb {
    fn can_leave(&self, member: &Node) -> bool {
        self.part_of(member).role != Role::Router
    }

    fn remove(&self, member: &Node, _: &[Node]) -> Command {
        self.admin("remove", member, None)
    }

    /// Deletes the data before the member is added. A removed server still runs: it would rejoin at once, vote and acknowledge
    /// writes, and then forget all that.
    fn add(&self, member: &Node, _: &[Node]) -> Command {
        let delete = r#"command find "$1/data" -mindepth 1 -delete && sync -d "$1/data""#;
        let steps = [
            self.kill(member),
            self.daemon(member).while_gone(delete, [HOME]),
            self.admin("add", member, None),
        ];
        let steps = steps.map(|step| quote(&step.argv).unwrap_or_else(|_| "false".to_owned()));
        Command::script(&steps.join(" && "), [""; 0]).root()
    }

    fn join(&self, member: &Node) -> Command {
        self.start(member)
    }

    fn members(&self, member: &Node, _: &[Node]) -> Command {
        self.admin("members", member, None)
    }
}

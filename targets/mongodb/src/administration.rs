//! Administers a running replica set: moves the primary, does chores, and removes and adds members. The work is done on the nodes,
//! by the programs in the folder `node`.

use std::{sync::atomic::Ordering, time::Duration};

use control::{
    Administration, Chore, Command, Daemons as _, Membership, Node, Processes as _, quote,
};

use crate::{Mongodb, system::HOME};

/// The files that each node needs in its directory, with their names.
pub(crate) const PROGRAMS: [(&str, &str); 2] = [
    ("wire.py", include_str!("node/wire.py")),
    ("admin.py", include_str!("node/admin.py")),
];

const CHORES: [&str; 5] = [
    "checkpoint",
    "compact",
    "validate",
    "index",
    "alter-collection",
];
/// The chore after which the older release can no longer read the data.
const FINALIZE: &str = "finalize-upgrade";

impl Mongodb {
    /// Returns whether all nodes run a release from which there is no way back. Before the start, says whether that may come to be.
    fn can_finalize(&self) -> bool {
        self.release.upgrades().is_some_and(|upgrades| {
            let done = self.nodes.iter().all(|node| upgrades.is_upgraded(node));
            !upgrades.reversible() && (done || !self.started.load(Ordering::Relaxed))
        })
    }

    /// Returns the command for a verb of `admin.py`.
    fn admin(&self, verb: &str, node: &Node, chore: Option<&str>) -> Command {
        let nodes = self
            .nodes
            .iter()
            .map(|node| format!("{}={}", node.name, node.address));
        let (program, nodes) = (format!("{HOME}/admin.py"), Vec::from_iter(nodes).join(","));
        let words = ["python3", "-B", &program, &nodes, verb, &node.address];
        Command::new(words.into_iter().chain(chore))
            .root()
            .idempotent()
    }
}

impl Administration for Mongodb {
    fn programs(&self) -> &[&str] {
        &["python3"]
    }

    fn move_leader(&self, _: &Node, to: &Node) -> Option<Command> {
        Some(
            self.admin("lead", to, None)
                .deadline(Duration::from_secs(75)),
        )
    }

    fn leads(&self, node: &Node) -> Option<Command> {
        Some(self.admin("leads", node, None))
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        let chore = |name: &str| Chore {
            name: name.to_owned(),
            run: self.admin("run", node, Some(name)),
            look: self.admin("look", node, Some(name)),
        };
        CHORES
            .into_iter()
            .chain(self.can_finalize().then_some(FINALIZE))
            .map(chore)
            .collect()
    }
}

impl Membership for Mongodb {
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

//! Code shared by all tested systems that run one server on each node.

use control::Node;

/// Generates the methods of `impl control::System` that are the same for every system with one server on each node. `stop` calls
/// [`clear`](crate::clear) for the nodes in the system's field `nodes`. The other methods return the client port and the log
/// file, and give faults access to the processes and data files. If the macro gets `Primaries` as its third argument, faults can
/// also be aimed at the leader. If the arguments end with `; FIELD`, `stop` also clears the [`Release`](crate::Release) in that field.
///
/// A file that uses this macro must import `Cluster`, `Error`, `Node`, `Processes` and `DataFiles` from `control`, and
/// `Primaries` if it passes that name.
#[macro_export]
macro_rules! one_server_each {
    ($port:expr, $log:expr $(, $primaries:ident)? $(; $release:ident)?) => {
        fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
            $crate::clear(cluster, self, &self.nodes)
                $(.and_then(|()| self.$release.clear(cluster)))?
        }

        fn client_port(&self, _: &Node) -> u16 {
            $port
        }

        fn processes(&self) -> Option<&dyn Processes> {
            Some(self)
        }

        $(fn primaries(&self) -> Option<&dyn $primaries> {
            Some(self)
        })?

        fn data_files(&self) -> Option<&dyn DataFiles> {
            Some(self)
        }

        fn log_files(&self, _: &Node) -> Vec<String> {
            vec![$log.to_owned()]
        }
    };
}

/// Generates the methods `version` and `upgrades` of `impl control::System`, which ask the [`Release`](crate::Release) in the
/// given field. A file that uses this macro must import `Cluster`, `Error` and `Upgrades` from `control`.
#[macro_export]
macro_rules! versions_from {
    ($release:ident) => {
        fn version(&self, cluster: &Cluster) -> Result<String, Error> {
            self.$release.version(cluster)
        }

        fn upgrades(&self) -> Option<&dyn Upgrades> {
            self.$release.upgrades()
        }
    };
}

/// Generates the methods of `impl control::Processes` for nodes on this machine, whose system makes the commands with its method `command`.
/// A file that uses this macro must import `Command` and `Node` from `control`.
#[macro_export]
macro_rules! local_processes {
    () => {
        /// The nodes are descendants of this process.
        fn waits(&self, _: &Node) -> Option<Command> {
            let ours = std::process::id().to_string();
            Some(control::waits(Command::new(["echo", &ours])))
        }
        fn kill(&self, node: &Node) -> Command {
            self.command("kill", &[&node.name])
        }
        fn start(&self, node: &Node) -> Command {
            self.command("start", &[&node.name])
        }
        fn pause(&self, node: &Node) -> Command {
            self.command("pause", &[&node.name])
        }
        fn resume(&self, node: &Node) -> Command {
            self.command("resume", &[&node.name])
        }
        fn state(&self, node: &Node) -> Command {
            self.command("state", &[&node.name])
        }
        fn ending(&self, node: &Node) -> Option<Command> {
            Some(self.command("ending", &[&node.name]))
        }
        fn terminate(&self, node: &Node) -> Option<Command> {
            Some(self.command("terminate", &[&node.name]))
        }
    };
}

/// Returns the node with the most votes. The result is empty if none of `nodes` has a vote. The closure `is` tells whether a
/// given vote is for a given node.
pub fn most_named<V>(nodes: &[Node], votes: &[V], is: impl Fn(&V, &Node) -> bool) -> Vec<Node> {
    let count = |node: &Node| votes.iter().filter(|vote| is(vote, node)).count();
    let most = nodes.iter().max_by_key(|node| count(node));
    most.filter(|node| count(node) > 0)
        .cloned()
        .into_iter()
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_node_with_the_most_votes_is_the_leader() {
        let nodes: Vec<Node> = (1..=3)
            .map(|n| Node::new(format!("n{n}"), "10.0.0.1"))
            .collect();
        let leader = |votes: &[&str]| most_named(&nodes, votes, |vote, node| *vote == node.name);
        assert_eq!(leader(&["n2", "n1", "n2"]), [nodes[1].clone()]);
        assert!(leader(&[]).is_empty() && leader(&["n9"]).is_empty());
    }
}

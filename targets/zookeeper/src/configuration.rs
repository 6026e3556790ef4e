//! Creates the configuration for the servers of a ZooKeeper ensemble (a cluster).

use kit::Node;

/// The port at which servers serve clients.
pub const CLIENT_PORT: u16 = 2181;
/// The port at which a leader serves its followers.
pub const PEER_PORT: u16 = 2888;
/// The port at which servers elect a leader.
pub const ELECTION_PORT: u16 = 3888;

/// Returns the text of `zoo.cfg`, which is the same on all nodes. A server is considered lost if it is silent for two ticks.
/// A tick is one second. The timeout is short because faults last only seconds, and a lost leader should be replaced before the
/// fault ends. Two seconds are still enough for servers that are close to each other.
pub(crate) fn text(nodes: &[Node], data: &str) -> String {
    let mut text = format!(
        "tickTime=1000\ninitLimit=10\nsyncLimit=2\ndataDir={data}\nclientPort={CLIENT_PORT}\nmaxClientCnxns=0\n\
         admin.enableServer=false\nelectionPortBindRetry=0\n4lw.commands.whitelist=srvr,hash\n"
    );
    // A single server needs no `server.N` lines: without them, it runs standalone.
    if nodes.len() > 1 {
        for (number, node) in (1..).zip(nodes) {
            let peer = kit::host_port(&node.address, PEER_PORT);
            text.push_str(&format!("server.{number}={peer}:{ELECTION_PORT}\n"));
        }
    }
    text
}

/// Returns the number by which the other servers know a node.
pub(crate) fn number(nodes: &[Node], node: &Node) -> usize {
    let at = nodes.iter().position(|other| other == node);
    at.map_or(0, |at| at + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_know_each_other_by_number_and_one_alone_knows_nobody() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let nodes: Vec<Node> = (1..=3).map(node).collect();
        let all = text(&nodes, "/data");
        assert!(all.contains("\ndataDir=/data\n"), "{all}");
        assert!(all.ends_with("\nserver.3=10.77.0.3:2888:3888\n"), "{all}");
        assert_eq!(number(&nodes, &nodes[2]), 3);
        assert!(!text(&nodes[..1], "/data").contains("server."));
    }
}

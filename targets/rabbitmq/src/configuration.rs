//! Creates the configuration of the RabbitMQ nodes, `rabbitmq.conf`.

use control::{Node, Password};

use crate::{Options, system::PORT};

/// The user name with which clients log in.
pub(crate) const USER: &str = "schism";

/// Returns the name by which Erlang knows a node.
pub(crate) fn name(node: &Node) -> String {
    format!("rabbit@{}", node.address)
}

/// Returns the configuration, which is the same on all nodes.
pub(crate) fn text(nodes: &[Node], password: &Password, options: &Options) -> String {
    let mut text = format!(
        "listeners.tcp.default = {PORT}\ndefault_user = {USER}\ndefault_pass = {}\n\
         cluster_partition_handling = {}\n",
        password.reveal(),
        options.partition_handling.theirs()
    );
    if nodes.len() > 1 {
        text.push_str("cluster_formation.peer_discovery_backend = classic_config\n");
        for (at, node) in (1..).zip(nodes) {
            let name = name(node);
            text.push_str(&format!(
                "cluster_formation.classic_config.nodes.{at} = {name}\n"
            ));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PartitionHandling;

    #[test]
    fn only_nodes_of_a_cluster_look_for_each_other() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let options = Options {
            partition_handling: PartitionHandling::Autoheal,
            ..Options::default()
        };
        let text = |nodes| {
            let nodes: Vec<Node> = (1..=nodes).map(node).collect();
            text(&nodes, &Password::new("sesame"), &options)
        };
        let alone = text(1);
        assert!(alone.contains("default_pass = sesame\ncluster_partition_handling = autoheal\n"));
        assert!(!alone.contains("cluster_formation"));
        assert!(text(3).ends_with("cluster_formation.classic_config.nodes.3 = rabbit@10.77.0.3\n"));
    }
}

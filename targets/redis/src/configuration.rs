//! Creates the configuration of a Redis server and of its sentinel.

use control::{Node, Password};

use crate::{
    Options, PORT, SENTINEL_PORT,
    connection::{Guide, PRIMARY},
};

/// The line that separates the configuration of the server from that of its sentinel.
const SENTINEL: &str = "--- sentinel";

/// Returns the configuration of the server on a node. The server keeps its data under `home`. If the node also runs a sentinel,
/// the sentinel's configuration is appended.
pub(crate) fn text(
    node: &Node,
    all: &[Node],
    guide: Guide,
    options: &Options,
    password: &Password,
    home: &str,
) -> String {
    let (password, address) = (password.reveal(), &node.address);
    let mut text = format!(
        "bind 0.0.0.0\nport {PORT}\ndir {home}/data\nrequirepass {password}\nmasterauth {password}\nsave \"\"\n\
         repl-diskless-sync-delay 0\nrepl-timeout 10\nmin-replicas-to-write {}\nmin-replicas-max-lag 2\n{}",
        options.min_replicas,
        options.flush.lines()
    );
    match guide {
        Guide::Nobody => {}
        Guide::Cluster => text.push_str(&format!(
            "cluster-enabled yes\ncluster-config-file nodes.conf\ncluster-node-timeout 2000\ncluster-announce-ip {address}\n"
        )),
        Guide::Sentinel => {
            let first = &all[0];
            text.push_str(&format!("replica-announce-ip {address}\n"));
            if node != first {
                text.push_str(&format!("replicaof {} {PORT}\n", first.address));
            }
            let majority = all.len() / 2 + 1;
            text.push_str(&format!(
                "{SENTINEL}\nbind 0.0.0.0\nport {SENTINEL_PORT}\nrequirepass {password}\nsentinel sentinel-pass {password}\n\
                 dir {home}\nsentinel announce-ip {address}\n\
                 sentinel monitor {PRIMARY} {} {PORT} {majority}\nsentinel auth-pass {PRIMARY} {password}\n\
                 sentinel down-after-milliseconds {PRIMARY} 1000\nsentinel failover-timeout {PRIMARY} 5000\n",
                first.address
            ));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_replicate_the_first_node_in_sentinel_mode_but_not_in_cluster_mode() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=3).map(node).collect();
        let said = |at: usize, guide| {
            let password = Password::new("sesame");
            text(
                &all[at],
                &all,
                guide,
                &Options::default(),
                &password,
                "/data",
            )
        };
        let watched = |at| said(at, Guide::Sentinel);
        assert!(!watched(0).contains("\nreplicaof "));
        assert!(watched(1).contains("replicaof 10.77.0.1 6379\n"));
        assert!(watched(2).contains("sentinel monitor schism 10.77.0.1 6379 2\n"));
        assert!(!said(0, Guide::Nobody).contains("sentinel"));
        let clustered = said(1, Guide::Cluster);
        assert!(clustered.contains("cluster-enabled yes") && !clustered.contains("replicaof"));
    }
}

//! Creates the configuration of an HDFS server: `core-site.xml` and `hdfs-site.xml`. The configuration contains the user's
//! options, and short time limits. The defaults of HDFS are made for thousands of nodes, and would leave some faults unnoticed
//! for minutes.

use control::Node;

use crate::Options;

/// The port at which DataNodes and Java clients reach the NameNode.
const RPC: u16 = 8020;

/// The settings that are the same on all nodes, grouped by their purpose.
const SHARED: &[(&str, &str)] = &[
    // A DataNode counts as dead after 12 seconds without a heartbeat, instead of 10 minutes. After 3 seconds without a
    // heartbeat, the NameNode already avoids that DataNode for reads and writes.
    ("dfs.heartbeat.interval", "1"),
    ("dfs.namenode.heartbeat.recheck-interval", "1000"),
    ("dfs.namenode.stale.datanode.interval", "3000"),
    ("dfs.namenode.avoid.read.stale.datanode", "true"),
    ("dfs.namenode.avoid.write.stale.datanode", "true"),
    ("dfs.namenode.redundancy.interval.seconds", "1"),
    // After a start, the NameNode does not wait until it has found all blocks. Otherwise it would wait forever for lost blocks,
    // and nobody would learn which blocks are lost.
    ("dfs.namenode.safemode.threshold-pct", "0"),
    ("dfs.namenode.safemode.min.datanodes", "1"),
    ("dfs.namenode.safemode.extension", "0"),
    // If a DataNode fails during a write, do not look for another one. Such a small cluster has no spare DataNodes.
    (
        "dfs.client.block.write.replace-datanode-on-failure.policy",
        "NEVER",
    ),
    // To serve a client of WebHDFS, a DataNode may have to ask other DataNodes. With these limits, the DataNode gives up before
    // the client times out.
    ("dfs.client.socket-timeout", "2000"),
    ("dfs.datanode.socket.write.timeout", "2000"),
    ("dfs.client.max.block.acquire.failures", "0"),
    ("dfs.client.retry.window.base", "100"),
    (
        "dfs.client.block.write.locateFollowingBlock.initial.delay.ms",
        "50",
    ),
    ("ipc.client.connect.timeout", "2000"),
    ("ipc.client.connect.max.retries.on.timeouts", "1"),
    ("ipc.client.connect.retry.interval", "500"),
    // List a folder in one step. Otherwise the parts of a long list would come from different times.
    ("dfs.ls.limit", "1000000"),
    // Use small blocks. HDFS writes a file only if a disk has room for a whole block, even if the file is small.
    ("dfs.blocksize", "1048576"),
    // Nobody else uses these servers, so they need no permissions and no check of host names.
    ("dfs.permissions.enabled", "false"),
    (
        "dfs.namenode.datanode.registration.ip-hostname-check",
        "false",
    ),
    ("dfs.namenode.rpc-bind-host", "0.0.0.0"),
];

/// Returns the configuration of the server on a node, with its data in `data`. The NameNode runs on the first node of the
/// cluster. The settings in `more` come last, and so replace earlier ones.
pub(crate) fn text(
    node: &Node,
    all: &[Node],
    options: &Options,
    data: &str,
    more: &[(&str, &str)],
) -> String {
    let namenode = all.first().map_or("", |first| &first.address);
    let own = [
        ("fs.defaultFS", format!("hdfs://{namenode}:{RPC}")),
        ("dfs.namenode.name.dir", format!("file://{data}/names")),
        ("dfs.datanode.data.dir", format!("file://{data}/blocks")),
        // The NameNode gives clients this address for the DataNode.
        ("dfs.datanode.hostname", node.address.clone()),
        (
            "dfs.replication",
            options.replicas_on(all.len().saturating_sub(1)).to_string(),
        ),
        ("dfs.datanode.synconclose", options.synconclose.to_string()),
    ];
    let own = own.each_ref().map(|(name, value)| (*name, value.as_str()));
    xml(&[&own, SHARED, more].concat())
}

/// Returns a configuration file of Hadoop with these settings.
pub fn xml(settings: &[(&str, &str)]) -> String {
    let all: String = settings
        .iter()
        .map(|(name, value)| {
            format!("<property><name>{name}</name><value>{value}</value></property>\n")
        })
        .collect();
    format!("<configuration>\n{all}</configuration>\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn datanodes_know_the_namenode_and_send_clients_to_their_own_address() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=3).map(node).collect();
        let text = text(
            &all[2],
            &all,
            &Options::default(),
            "/data",
            &[("dfs.ls.limit", "7")],
        );
        assert!(text.ends_with("<value>7</value></property>\n</configuration>\n"));
        for (name, value) in [
            ("fs.defaultFS", "hdfs://10.77.0.1:8020"),
            ("dfs.datanode.hostname", "10.77.0.3"),
            ("dfs.replication", "2"),
            ("dfs.datanode.synconclose", "false"),
        ] {
            let line = format!("<name>{name}</name><value>{value}</value>");
            assert!(text.contains(&line), "{line}\n{text}");
        }
    }
}

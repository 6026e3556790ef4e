//! Creates the configuration of HBase, `hbase-site.xml`. It contains the user's options, and short time limits. The defaults of
//! HBase would leave some faults unnoticed for minutes. Settings of HDFS that are not here come from the files of HDFS itself.

use control::Node;

use crate::Options;

/// The port at which REST servers serve clients.
pub(crate) const REST: u16 = 8080;

/// The settings that are the same for all servers, grouped by their purpose.
const SHARED: &[(&str, &str)] = &[
    ("hbase.cluster.distributed", "true"),
    // A region server counts as dead after 10 seconds without a heartbeat, instead of 90. Other servers then take over its
    // regions, and wait less for HDFS to give them the log of the dead server.
    ("zookeeper.session.timeout", "10000"),
    ("hbase.regionserver.msginterval", "1000"),
    ("hbase.lease.recovery.first.pause", "1000"),
    ("hbase.lease.recovery.dfs.timeout", "5000"),
    // Give regions to a server that has started again soon, instead of after 5 minutes. Faults would otherwise affect servers
    // without regions.
    ("hbase.balancer.period", "10000"),
    // Look for work every second instead of every ten, so that the cluster starts quickly.
    ("hbase.server.thread.wakefrequency", "1000"),
    ("hbase.master.wait.on.regionservers.timeout", "1000"),
    ("hbase.master.wait.on.regionservers.interval", "500"),
    // Wait for a NameNode that is down, up to a minute, as for one that is starting.
    ("dfs.client.retry.policy.enabled", "true"),
    ("dfs.client.retry.policy.spec", "500,120"),
    // Look for a block again after it could not be read. The configuration of HDFS forbids this for its own clients.
    ("dfs.client.max.block.acquire.failures", "3"),
    // The log of a region server is a file with a single block, which HDFS has small by default here.
    ("hbase.regionserver.hlog.blocksize", "16777216"),
    // Nobody looks at the servers' web pages.
    ("hbase.master.info.port", "-1"),
    ("hbase.regionserver.info.port", "-1"),
    ("hbase.rest.info.port", "-1"),
];

/// The settings of REST servers only. A REST server is a client of the region servers.
const CLIENT: &[(&str, &str)] = &[
    // Do not send a request again after an error. The first attempt may have taken effect, and then a second one could overwrite
    // a later change, or claim that a comparison failed.
    ("hbase.client.retries.number", "0"),
    // Give up before schism's own clients do.
    ("hbase.rpc.timeout", "2000"),
    ("hbase.client.operation.timeout", "2000"),
    ("hbase.client.meta.operation.timeout", "2000"),
    ("hbase.ipc.client.socket.timeout.connect", "1000"),
    ("zookeeper.recovery.retry", "1"),
    ("zookeeper.recovery.retry.intervalmill", "200"),
];

/// The settings of HDFS that HBase needs. They are the defaults of HDFS, while the target for HDFS has others: after a restart, the
/// NameNode waits until the DataNodes have reported what they have. Without this, it would believe that a log of changes is empty,
/// because a log that is still open exists only on the DataNodes.
pub(crate) const WAITING: &[(&str, &str)] = &[
    ("dfs.namenode.safemode.threshold-pct", "0.999f"),
    ("dfs.namenode.safemode.min.datanodes", "0"),
    ("dfs.namenode.safemode.extension", "30000"),
];

/// The texts of the configuration files of a node.
pub(crate) struct Texts {
    /// The configuration of all servers except the REST server.
    pub(crate) servers: String,
    /// The configuration of the REST server.
    pub(crate) rest: String,
}

/// Returns the configuration of the servers on a node. HBase has temporary files in `home`. The
/// first of all nodes has the NameNode, ZooKeeper and the master.
pub(crate) fn texts(node: &Node, all: &[Node], options: &Options, home: &str) -> Texts {
    let first = all.first().map_or("", |first| &first.address);
    let own = [
        ("hbase.rootdir", "/hbase".to_owned()),
        ("hbase.tmp.dir", format!("{home}/tmp")),
        ("hbase.zookeeper.quorum", first.to_owned()),
        // Others reach the servers of this node at this address.
        ("hbase.master.hostname", node.address.clone()),
        ("hbase.unsafe.regionserver.hostname", node.address.clone()),
        ("hbase.rest.port", REST.to_string()),
        ("hbase.wal.hsync", options.hsync.to_string()),
    ];
    let own = own.iter().map(|(name, value)| (*name, value.as_str()));
    let servers: Vec<_> = own.chain(SHARED.iter().copied()).collect();
    Texts {
        rest: hdfs::xml(&[&servers, CLIENT].concat()),
        servers: hdfs::xml(&servers),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_servers_know_the_first_node_and_only_rest_servers_never_repeat_a_request() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=3).map(node).collect();
        let options = Options {
            hsync: true,
            ..Options::default()
        };
        let texts = texts(&all[2], &all, &options, "/home");
        let hdfs = hdfs::Hdfs::new(all.clone(), &options.of_hdfs()).unwrap();
        let hdfs = hdfs.prepare(&all[2], WAITING).stdin.unwrap();
        let has = |text: &str, name: &str, value: &str| {
            text.contains(&format!("<name>{name}</name><value>{value}</value>"))
        };
        for text in [&texts.servers, &texts.rest] {
            assert!(has(text, "hbase.zookeeper.quorum", "10.77.0.1"), "{text}");
            assert!(has(text, "hbase.unsafe.regionserver.hostname", "10.77.0.3"));
            assert!(has(text, "hbase.wal.hsync", "true"));
        }
        assert!(has(&hdfs, "dfs.datanode.synconclose", "true"));
        let (_, last) = hdfs.rsplit_once("safemode.extension").unwrap();
        assert!(last.starts_with("</name><value>30000<"), "{last}");
        assert!(has(&texts.rest, "hbase.client.retries.number", "0"));
        assert!(!texts.servers.contains("hbase.client.retries.number"));
    }
}

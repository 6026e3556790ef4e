//! Creates the configuration of HBase, `hbase-site.xml`. It contains the user's options, and short time limits. With its
//! default limits, HBase would not notice some faults for minutes. Any HDFS setting that is not listed here comes from the
//! configuration files of HDFS.

use control::Node;

use crate::Options;

/// The port at which REST servers serve clients.
pub(crate) const REST: u16 = 8080;

/// The settings that are the same for all servers, grouped by their purpose.
const SHARED: &[(&str, &str)] = &[
    ("hbase.cluster.distributed", "true"),
    // A region server counts as dead after 10 seconds without a heartbeat, instead of 90. Other servers then take over its
    // regions. HBase also pauses for less time while it waits for HDFS to hand over the dead server's write-ahead log.
    ("zookeeper.session.timeout", "10000"),
    ("hbase.regionserver.msginterval", "1000"),
    ("hbase.lease.recovery.first.pause", "1000"),
    ("hbase.lease.recovery.dfs.timeout", "5000"),
    // Rebalance every 10 seconds instead of every 5 minutes, so that a restarted server soon gets regions again. Otherwise, later
    // faults would hit servers that have no regions.
    ("hbase.balancer.period", "10000"),
    // The servers' threads look for work every second instead of every ten seconds, so that the cluster starts quickly.
    ("hbase.server.thread.wakefrequency", "1000"),
    ("hbase.master.wait.on.regionservers.timeout", "1000"),
    ("hbase.master.wait.on.regionservers.interval", "500"),
    // Treat a NameNode that is down like one that is still starting: wait for it. The wait lasts up to a minute.
    ("dfs.client.retry.policy.enabled", "true"),
    ("dfs.client.retry.policy.spec", "500,120"),
    // Retry if a block could not be read. schism's HDFS target turns these retries off for its own clients.
    ("dfs.client.max.block.acquire.failures", "3"),
    // The write-ahead log of a region server is a file with a single block. Use a larger block for it than the 1 MiB that schism's
    // HDFS target sets.
    ("hbase.regionserver.hlog.blocksize", "16777216"),
    // Nobody looks at the servers' web pages.
    ("hbase.master.info.port", "-1"),
    ("hbase.regionserver.info.port", "-1"),
    ("hbase.rest.info.port", "-1"),
];

/// The settings of REST servers only. A REST server is a client of the region servers.
const CLIENT: &[(&str, &str)] = &[
    // Do not send a request again after an error. The first attempt may have taken effect. A second attempt could then overwrite
    // a later change, or report that a compare-and-set failed although the first attempt succeeded.
    ("hbase.client.retries.number", "0"),
    // Give up before schism's own clients do.
    ("hbase.rpc.timeout", "2000"),
    ("hbase.client.operation.timeout", "2000"),
    ("hbase.client.meta.operation.timeout", "2000"),
    ("hbase.ipc.client.socket.timeout.connect", "1000"),
    ("zookeeper.recovery.retry", "1"),
    ("zookeeper.recovery.retry.intervalmill", "200"),
];

/// The settings of HDFS that HBase needs. They restore the defaults of HDFS, which schism's HDFS target overrides. With these
/// settings, a restarted NameNode waits until the DataNodes have reported their blocks. Otherwise, the NameNode would believe that
/// a write-ahead log is empty. The reason is that only the DataNodes know the content of a log that is still open.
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

/// Returns the configuration of the servers on a node. HBase keeps its temporary files under `home`. The first node in `all` runs
/// the NameNode, ZooKeeper and the master.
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

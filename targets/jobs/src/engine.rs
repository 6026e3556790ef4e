//! Describes a system that runs jobs (Spark, MapReduce or Storm), and turns such a description into a target that schism can
//! test.

use std::time::Duration;

use control::Node;
use kit::{Caveat, Jars, Service};
use workloads::Jobs;

use crate::{BatchOptions, Output, client::JobClient, system::JobCluster};

/// The default settings of a run. The run is long because a job takes half a minute. The rate and the concurrency are low
/// because clients only watch the job.
pub(crate) const DEFAULTS: &[(&str, &str)] = &[
    ("workload", "job"),
    ("run.time", "2m"),
    ("run.rate", "3/s"),
    ("run.concurrency", "1n"),
];

/// Everything that differs between Spark, MapReduce and Storm.
pub(crate) struct Engine {
    /// The name of the target.
    pub(crate) name: &'static str,
    pub(crate) jars: Jars,
    /// The name and the source code of a Java class. The class contains the job, and the launcher that submits the job.
    pub(crate) class: (&'static str, &'static str),
    /// A script that defines the shell function `server NAME`, which runs a server. `run.sh` lists the variables that the
    /// script can use.
    pub(crate) script: &'static str,
    /// The names of the servers on the first node, in the order in which they are stopped. Every other node runs `worker`.
    pub(crate) masters: &'static str,
    /// The exits that belong to the system's design, after a fault has kept a server from reaching another one. Each entry is a
    /// regular expression for the line that `supervise.sh` writes about the exit, and the reason why the exit is correct.
    pub(crate) exits: &'static [(&'static str, &'static str)],
    /// A function that returns the names and texts of a node's configuration files.
    pub(crate) files: fn(&Place<'_>) -> Vec<(&'static str, String)>,
}

/// The place of a node in its cluster.
pub(crate) struct Place<'a> {
    /// The address of the node.
    pub(crate) address: &'a str,
    /// The address of the first node.
    pub(crate) master: &'a str,
    /// The directory of the system on every node.
    pub(crate) home: &'a str,
    /// The path of the node's log file.
    pub(crate) log: &'a str,
}

/// The HDFS client settings for jobs. With these settings, a job gives up on a DataNode after seconds instead of minutes, and
/// does not look for a replacement.
pub(crate) const HDFS_CLIENT: &[(&str, &str)] = &[
    (
        "dfs.client.block.write.replace-datanode-on-failure.policy",
        "NEVER",
    ),
    ("dfs.client.socket-timeout", "5000"),
    (
        "dfs.client.write.exclude.nodes.cache.expiry.interval.millis",
        "5000",
    ),
    ("dfs.blocksize", "1048576"),
    ("ipc.client.connect.timeout", "3000"),
    ("ipc.client.connect.max.retries.on.timeouts", "3"),
    // Use version 1 of the algorithm that commits output. Version 2 publishes the files of each task before the job is done.
    ("mapreduce.fileoutputcommitter.algorithm.version", "1"),
];

impl Engine {
    /// Builds the target for these nodes. `variant` names the variant of the job, and is passed to the launcher.
    pub(crate) fn service(
        &'static self,
        nodes: Vec<Node>,
        binaries: &str,
        variant: &'static str,
    ) -> Result<Service, String> {
        if nodes.len() == 1 {
            let why = "at least two nodes are needed: the first runs the master, and the others run the jobs";
            return Err(why.to_owned());
        }
        let cluster = JobCluster::new(self, nodes, binaries, variant)?;
        let clients = cluster.hdfs.clients();
        Ok(Service::new(cluster)
            .connecting_within(Duration::from_secs(3))
            .serves::<Jobs, _, _>(move |_| JobClient::open(clients.clone())))
    }

    /// Builds a Spark or MapReduce target for these nodes.
    pub(crate) fn batch(
        &'static self,
        options: &BatchOptions,
        nodes: Vec<Node>,
    ) -> Result<Service, String> {
        let service = self.service(nodes, &options.binaries, options.output.word())?;
        Ok(match options.output {
            Output::Committed => service,
            Output::Direct => service
                .promising::<Jobs>("at-least-once")
                .explaining(Caveat::new("output is direct: each task publishes its records at once, and again if it runs again").explains(&["doubled-record", "partial-output"])),
        })
    }
}

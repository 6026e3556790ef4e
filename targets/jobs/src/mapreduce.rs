//! The entry point of `schism run mapreduce`, and the settings of MapReduce's servers.

use control::Node;
use kit::{Jars, Service};

use crate::{
    BatchOptions,
    engine::{DEFAULTS, Engine, HDFS_CLIENT, Place},
};

/// The target for MapReduce.
#[derive(Debug)]
pub struct MapReduce;

impl kit::Product for MapReduce {
    type Options = BatchOptions;
    const NAME: &'static str = "mapreduce";
    const ABOUT: &'static str = "Hadoop MapReduce on YARN and HDFS: the ResourceManager on the first node, NodeManagers on the others";
    const DEFAULTS: &'static [(&'static str, &'static str)] = DEFAULTS;
    const ERROR_CLASSES: &'static [kit::ErrorClass] =
        <hdfs::Product as kit::Product>::ERROR_CLASSES;

    const OPTIONS: &'static [(&'static str, &'static str)] = BatchOptions::DESCRIBED;

    fn service(options: BatchOptions, nodes: Vec<Node>) -> Result<Service, String> {
        ENGINE.batch(&options, nodes)
    }

    fn variant(options: &BatchOptions) -> Option<String> {
        options.variant()
    }
}

static ENGINE: Engine = Engine {
    name: "mapreduce",
    jars: Jars {
        system: "MapReduce",
        kept: "/opt/schism-mapreduce",
        version: "3.5.0",
        named: &["hadoop-mapreduce-client-app"],
        project: include_str!("../jars/mapreduce/pom.xml"),
        checksums: include_str!("../jars/mapreduce/SHA256SUMS"),
    },
    class: ("OnMapReduce", include_str!("../java/OnMapReduce.java")),
    script: SERVERS,
    masters: "launcher master",
    exits: &[],
    files,
};

const SERVERS: &str = r#"
export HADOOP_HOME="$home"
farewell=' FATAL |Error starting (Node|Resource)Manager'
server() {
  case $1 in
    launcher) class OnMapReduce "$first" "$variant" ;;
    master) class org.apache.hadoop.yarn.server.resourcemanager.ResourceManager ;;
    worker) class org.apache.hadoop.yarn.server.nodemanager.NodeManager ;;
  esac
}
"#;

/// The settings that are the same on all nodes, grouped by their purpose.
const SHARED: &[(&str, &str)] = &[
    ("mapreduce.framework.name", "yarn"),
    ("yarn.nodemanager.aux-services", "mapreduce_shuffle"),
    (
        "yarn.nodemanager.env-whitelist",
        "JAVA_HOME,JAVA_TOOL_OPTIONS,HADOOP_HOME,PATH",
    ),
    // One queue has the whole cluster, and spreads the tasks over the nodes.
    ("yarn.scheduler.capacity.root.queues", "default"),
    ("yarn.scheduler.capacity.root.default.capacity", "100"),
    ("yarn.scheduler.capacity.maximum-am-resource-percent", "0.5"),
    (
        "yarn.scheduler.capacity.per-node-heartbeat.multiple-assignments-enabled",
        "false",
    ),
    // An application master is restarted if it dies. A restarted ResourceManager remembers the running applications.
    ("yarn.resourcemanager.recovery.enabled", "true"),
    ("yarn.resourcemanager.am.max-attempts", "20"),
    ("mapreduce.am.max-attempts", "20"),
    (
        "yarn.app.mapreduce.am.job.node-blacklisting.enable",
        "false",
    ),
    // Short timeouts detect dead nodes and tasks in seconds instead of ten minutes. The timeout for an application master must
    // stay above ten seconds. For up to ten seconds after the ResourceManager's last answer, an application master is still
    // allowed to commit output, so it must not be replaced during that time.
    ("yarn.nm.liveness-monitor.expiry-interval-ms", "12000"),
    ("yarn.am.liveness-monitor.expiry-interval-ms", "40000"),
    (
        "yarn.resourcemanager.rm.container-allocation.expiry-interval-ms",
        "20000",
    ),
    ("yarn.resourcemanager.connect.retry-interval.ms", "1000"),
    ("yarn.client.nodemanager-connect.max-wait-ms", "3000"),
    ("yarn.client.nodemanager-connect.retry-interval-ms", "1000"),
    ("mapreduce.task.timeout", "30000"),
    ("mapreduce.task.stuck.timeout-ms", "60000"),
    ("mapreduce.task.timeout.check-interval-ms", "3000"),
    ("mapreduce.reduce.shuffle.connect.timeout", "5000"),
    ("mapreduce.reduce.shuffle.read.timeout", "5000"),
    // The nodes and the tasks are small.
    ("yarn.nodemanager.resource.memory-mb", "3072"),
    ("yarn.nodemanager.container-monitor.enabled", "false"),
    ("yarn.nodemanager.disk-health-checker.enable", "false"),
    // The first check is made all the same, and a large disk that is 90% full has room enough.
    (
        "yarn.nodemanager.disk-health-checker.max-disk-utilization-per-disk-percentage",
        "100",
    ),
    ("yarn.app.mapreduce.am.resource.mb", "1024"),
    (
        "yarn.app.mapreduce.am.command-opts",
        "-Xmx256m -XX:+UseSerialGC",
    ),
    ("mapred.child.java.opts", "-Xmx128m -XX:+UseSerialGC"),
    ("mapreduce.task.io.sort.mb", "4"),
    ("mapreduce.job.reduce.slowstart.completedmaps", "1"),
];

fn files(
    &Place {
        address,
        master,
        home,
        log,
    }: &Place<'_>,
) -> Vec<(&'static str, String)> {
    let own = [
        ("fs.defaultFS", format!("hdfs://{master}:8020")),
        ("hadoop.tmp.dir", format!("{home}/tmp")),
        (
            "yarn.node-attribute.fs-store.root-dir",
            format!("file://{home}/tmp/node-attribute"),
        ),
        ("yarn.resourcemanager.hostname", master.to_owned()),
        (
            "yarn.resourcemanager.fs.state-store.uri",
            format!("file://{home}/data"),
        ),
        // With a fixed port, a NodeManager that starts again counts as the same node.
        ("yarn.nodemanager.address", format!("{address}:8041")),
        ("yarn.nodemanager.log-dirs", format!("{home}/logs")),
        (
            "mapreduce.application.classpath",
            format!("{home},{home}/job.jar,{home}/jars/*"),
        ),
    ];
    let own = own.each_ref().map(|(name, value)| (*name, value.as_str()));
    let settings = hdfs::xml(&[&own, SHARED, HDFS_CLIENT].concat());
    // Each part of Hadoop loads its defaults and then its own configuration file. Write all settings to every file, so that they
    // override the defaults of every part.
    let names = [
        "core-site.xml",
        "hdfs-site.xml",
        "yarn-site.xml",
        "mapred-site.xml",
        "capacity-scheduler.xml",
    ];
    let mut files = names.map(|name| (name, settings.clone())).to_vec();
    files.push(("log4j.properties", hdfs::LOGGING.to_owned()));
    // Application masters and tasks write to their node's log file, which is saved with the run.
    let to_file = format!("FileAppender\nlog4j.appender.out.File={log}");
    files.push((
        "container-log4j.properties",
        hdfs::LOGGING.replace("ConsoleAppender", &to_file),
    ));
    files
}

//! The entry point of `schism run spark`, and the settings of Spark's servers.

use control::Node;
use kit::{Jars, Service};

use crate::{
    BatchOptions,
    engine::{DEFAULTS, Engine, HDFS_CLIENT, Place},
};

/// The target for Spark.
#[derive(Debug)]
pub struct Spark;

impl kit::Product for Spark {
    type Options = BatchOptions;
    const NAME: &'static str = "spark";
    const ABOUT: &'static str =
        "Apache Spark, standalone, on HDFS: the master on the first node, workers on the others";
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
    name: "spark",
    jars: Jars {
        system: "Spark",
        kept: "/opt/schism-spark",
        version: "4.3.0",
        named: &["spark-core_2.13"],
        project: include_str!("../jars/spark/pom.xml"),
        checksums: include_str!("../jars/spark/SHA256SUMS"),
    },
    class: ("OnSpark", include_str!("../java/OnSpark.java")),
    script: SERVERS,
    masters: "launcher master",
    exits: &[(
        "the server `worker` exited with status 1: .*(All masters are unresponsive|Duplicate worker ID)",
        "a worker of Spark ends when it cannot register with its master",
    )],
    files,
};

const SERVERS: &str = r#"
export SPARK_HOME="$home" SPARK_CONF_DIR="$home" SPARK_LOCAL_IP="$address" SPARK_SCALA_VERSION=2.13
farewell='All masters are unresponsive|Worker registration failed|Uncaught exception in thread'
server() {
  case $1 in
    launcher) class OnSpark "$first" "$variant" ;;
    master) class org.apache.spark.deploy.master.Master --host "$address" ;;
    worker) class org.apache.spark.deploy.worker.Worker --host "$address" --cores 3 --memory 2g "spark://$first:7077" ;;
  esac
}
"#;

fn files(&Place { master, home, .. }: &Place<'_>) -> Vec<(&'static str, String)> {
    let mut settings = format!(
        "\
spark.master spark://{master}:7077
spark.master.rest.enabled true
spark.submit.deployMode cluster
# Restart a driver that dies. The master saves its state, so it still knows the driver after its own restart.
spark.driver.supervise true
spark.deploy.recoveryMode FILESYSTEM
spark.deploy.recoveryDirectory {home}/data
# Dead workers and executors are noticed after seconds instead of minutes.
spark.worker.timeout 12
spark.network.timeout 30s
spark.network.timeoutInterval 5s
spark.executor.heartbeatInterval 3s
spark.shuffle.io.retryWait 1s
# A job has two small executors, and waits for both.
spark.cores.max 2
spark.executor.cores 1
spark.scheduler.minRegisteredResourcesRatio 1
spark.executor.memory 512m
spark.driver.memory 512m
spark.ui.enabled false
"
    );
    settings.extend(
        HDFS_CLIENT
            .iter()
            .map(|(name, value)| format!("spark.hadoop.{name} {value}\n")),
    );
    vec![
        ("spark-defaults.conf", settings),
        ("log4j2.xml", include_str!("log4j2.xml").to_owned()),
    ]
}

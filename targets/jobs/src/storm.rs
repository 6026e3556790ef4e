//! The entry point of `schism run storm`, and the settings of Storm's servers.

use control::Node;
use kit::{Caveat, Jars, Service};
use workloads::Jobs;

use crate::{
    StormOptions,
    engine::{DEFAULTS, Engine, Place},
    options::BINARIES,
};

/// The target for Storm.
#[derive(Debug)]
pub struct Storm;

impl kit::Product for Storm {
    type Options = StormOptions;
    const NAME: &'static str = "storm";
    const ABOUT: &'static str = "Apache Storm, with its records in HDFS: Nimbus on the first node, supervisors on the others";
    const DEFAULTS: &'static [(&'static str, &'static str)] = DEFAULTS;
    const ERROR_CLASSES: &'static [kit::ErrorClass] =
        <hdfs::Product as kit::Product>::ERROR_CLASSES;

    const OPTIONS: &'static [(&'static str, &'static str)] = &[
        (
            "ackers",
            "whether Storm tracks each record, and reports those that were not counted (topology.acker.executors)",
        ),
        BINARIES,
    ];

    fn service(options: StormOptions, nodes: Vec<Node>) -> Result<Service, String> {
        let unacked = "ackers is false: Storm acknowledges a record when it is sent, and never sends it again";
        let unacked = Caveat::new(unacked).explains(&["lost-record"]);
        let service = match options.ackers {
            true => ENGINE.service(nodes, &options.binaries, "acked")?,
            false => ENGINE
                .service(nodes, &options.binaries, "unacked")?
                .explaining(unacked),
        };
        // Storm's documentation makes this promise in "Guaranteeing Message Processing".
        Ok(service.promising::<Jobs>("at-least-once"))
    }

    fn variant(options: &StormOptions) -> Option<String> {
        (!options.ackers).then(|| "unacked".to_owned())
    }
}

static ENGINE: Engine = Engine {
    name: "storm",
    jars: Jars {
        system: "Storm",
        kept: "/opt/schism-storm",
        version: "2.8.3",
        named: &["storm-server"],
        project: include_str!("../jars/storm/pom.xml"),
        checksums: include_str!("../jars/storm/SHA256SUMS"),
    },
    class: ("OnStorm", include_str!("../java/OnStorm.java")),
    script: SERVERS,
    masters: "launcher master zookeeper",
    // The source is Storm's documentation, "Daemon Fault Tolerance".
    exits: &[(
        "the server `(master|worker)` exited with status [0-9]{1,2}: .*(Halting process|Exception in thread .main.)",
        "Nimbus and the supervisors are designed to end in any unexpected situation, and to be started again",
    )],
    files,
};

/// The script that runs the servers. ZooKeeper needs no separate installation, because Storm's jars include it. A supervisor
/// looks for the jars of its workers in `lib-worker`, so the script makes that path a link to `jars`.
///
/// `run.sh` defines the variables that the script uses, and the shell function `class`, which runs a Java class.
const SERVERS: &str = r#"
ln -sfn jars lib-worker
storm() { class "-Dstorm.home=$home" "-Dstorm.log.dir=$home/logs" "$@"; }
farewell='Halting process|Exception in thread .main.'
server() {
  case $1 in
    launcher) storm OnStorm "$first" "$variant" ;;
    master) storm org.apache.storm.daemon.nimbus.Nimbus ;;
    worker) storm org.apache.storm.daemon.supervisor.Supervisor ;;
    zookeeper) class -Dzookeeper.admin.enableServer=false org.apache.storm.shade.org.apache.zookeeper.server.ZooKeeperServerMain \
      2181 "$home/data/zookeeper" 1000 0 ;;
  esac
}
"#;

fn files(
    &Place {
        address,
        master,
        home,
        ..
    }: &Place<'_>,
) -> Vec<(&'static str, String)> {
    let settings = format!(
        "\
storm.zookeeper.servers: ['{master}']
nimbus.seeds: ['{master}']
storm.local.hostname: '{address}'
storm.local.dir: {home}/data/storm
storm.log4j2.conf.dir: {home}/conf
# Dead workers and lost records are noticed sooner than by default.
storm.zookeeper.session.timeout: 10000
storm.zookeeper.connection.timeout: 5000
nimbus.monitor.freq.secs: 2
nimbus.task.timeout.secs: 15
nimbus.task.launch.secs: 60
supervisor.monitor.frequency.secs: 1
supervisor.worker.timeout.secs: 15
supervisor.worker.shutdown.sleep.secs: 1
task.refresh.poll.secs: 2
topology.message.timeout.secs: 10
# Workers are small, and sleep when they have nothing to do.
worker.childopts: -Xmx192m -XX:+UseSerialGC
topology.bolt.wait.progressive.level2.count: 0
topology.bolt.wait.progressive.level3.sleep.millis: 20
"
    );
    let logging = include_str!("log4j2.xml");
    vec![
        ("storm.yaml", settings.clone()),
        ("conf/storm.yaml", settings),
        ("log4j2.xml", logging.to_owned()),
        ("conf/worker.xml", logging.to_owned()),
    ]
}

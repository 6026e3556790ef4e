//! Runs HDFS on its nodes: the NameNode on the first one, and a DataNode on each of the others.

use std::time::Duration;

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Excuse, Excused, Node, Primaries,
    Processes, RemoteExt as _, Replicas, System,
};
use kit::{JavaServer, Unhealthy, caveat::POWER_FAILURES};

use crate::{Clients, Options, blocks, configuration, health, jars::JARS, web::Web};

/// The port at which the NameNode serves clients of WebHDFS.
const NAMENODE: u16 = 9870;
/// The port at which DataNodes serve clients of WebHDFS.
const DATANODE: u16 = 9864;

const HOME: &str = "/var/lib/schism-hdfs";
const LOG: &str = "/var/log/schism-hdfs.log";
const PID_FILE: &str = "/run/schism-hdfs.pid";
/// The time within which a cluster must start. On a busy machine, starting the JVM of a server can take half a minute.
const STARTED: Duration = Duration::from_secs(180);
/// The time within which the NameNode must answer.
const TOLD: Duration = Duration::from_secs(3);

/// The script that creates the server's directory, `$1`, and writes the configuration files into it. The text of `hdfs-site.xml`
/// comes from standard input, and the text of `log4j.properties` from `$2`. The script also creates the folders for the servers'
/// web pages. The jars do not contain these folders, and the servers do not start without them.
const PREPARE: &str = r#"
mkdir -p "$1/data" "$1/webapps/hdfs" "$1/webapps/datanode" && cat >"$1/hdfs-site.xml" && cp "$1/hdfs-site.xml" "$1/core-site.xml" &&
  printf %s "$2" >"$1/log4j.properties""#;

/// The configuration of the log. The log goes to standard output, and has no lines about individual files or requests.
/// It also leaves out the exceptions that our own health check causes when it asks a server that is still starting.
pub const LOGGING: &str = "\
log4j.rootLogger=INFO,out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d{ISO8601} %p %c{1}: %m%n
log4j.logger.org.apache.hadoop.hdfs.StateChange=ERROR
log4j.logger.org.apache.hadoop.hdfs.server.datanode.DataNode.clienttrace=WARN
log4j.logger.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=WARN
log4j.logger.datanode.webhdfs=WARN
log4j.logger.http.requests=WARN
log4j.logger.org.apache.hadoop.jmx=OFF
";

/// Runs a server. If the NameNode has no data, perhaps because a fault removed it, the script first formats an empty filesystem.
const RUN: &str = r#"
cd "$2" || exit 1
hadoop() {
  exec_java -Xmx256m -Djava.net.preferIPv4Stack=true -Dhadoop.home.dir="$home" -cp "$home:$jars" "$@"
}
home=$2 server=org.apache.hadoop.hdfs.server.$3
case $3 in
  namenode.*) [ -e data/names/current/VERSION ] || (hadoop "$server" -format -nonInteractive -clusterid schism) || exit 1 ;;
esac
hadoop "$server"
"#;

/// A NameNode on the first node, and DataNodes on the others.
pub struct Hdfs {
    nodes: Vec<Node>,
    options: Options,
    java: JavaServer,
    web: Web,
}

impl Hdfs {
    /// Returns the system with a NameNode on the first of these nodes, and a DataNode on each of the others. Does not touch the
    /// nodes yet.
    pub fn new(nodes: Vec<Node>, options: &Options) -> Result<Self, String> {
        let namenode = nodes.first().map_or("", |first| &first.address);
        let replicas = options.replicas_on(nodes.len().saturating_sub(1));
        Ok(Self {
            web: Web::new(namenode, NAMENODE, replicas)?,
            java: JARS.or_in(&options.binaries),
            options: options.clone(),
            nodes,
        })
    }

    /// Returns the command that creates the directory of a node. The settings in `more` replace the usual ones.
    pub fn prepare(&self, node: &Node, more: &[(&str, &str)]) -> Command {
        let text = configuration::text(node, &self.nodes, &self.options, &Self::data(), more);
        Command::script(PREPARE, [HOME, LOGGING])
            .root()
            .idempotent()
            .stdin(text)
    }

    /// Returns a check that writes and reads some new files. A successful check shows that the DataNodes now answer quickly
    /// enough for clients.
    pub fn trials(&self) -> impl FnMut() -> Result<(), String> {
        let mut tries = 0;
        move || {
            tries += 1;
            kit::block_on(health::try_out(&self.web, tries))
        }
    }

    /// Syncs all files of a new cluster to the disks. HDFS writes some files only at its first start, and does not sync them. In
    /// normal use, these files would reach the disk long before any power failure, but a test may cut the power within seconds.
    pub fn sync(&self, cluster: &Cluster) -> Result<(), Error> {
        let sync = Command::script(r#"find "$1" -type f -exec sync -d {} +"#, [Self::data()]);
        let sync = sync.root().idempotent();
        cluster.on_all(&self.nodes, |_, remote| remote.run(&sync))
    }

    /// Returns the settings with which clients are opened. A run calls this once, and clones the result.
    pub fn clients(&self) -> Clients {
        Clients::new(self.web.clone())
    }

    fn data() -> String {
        format!("{HOME}/data")
    }

    fn has_namenode(&self, node: &Node) -> bool {
        self.nodes.first().is_none_or(|first| first == node)
    }

    fn await_that(
        &self,
        cluster: &Cluster,
        within: Duration,
        well: impl FnMut() -> Result<(), Unhealthy>,
    ) -> Result<(), Error> {
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::check_health("HDFS", LOG, within, well, runs).map_err(control::Illness::into_error)
    }

    /// Checks that the NameNode accepts changes, and that all DataNodes have registered and reported their blocks.
    pub fn well(&self) -> Result<(), Unhealthy> {
        let Some((namenode, datanodes)) = self.nodes.split_first() else {
            return Ok(());
        };
        // Both a NameNode that is down and a DataNode that is down make the other kind of server look ill. So first ask
        // whether the NameNode answers, then ask the DataNodes, and only then believe what the NameNode says about them.
        kit::block_on(kit::within(TOLD, health::leads(&self.web)))
            .map_err(Unhealthy::at(namenode))?;
        let ask = async |node: &Node| {
            let at = format!("{}:{DATANODE}", node.address);
            health::of_datanode(&self.web, &at).await
        };
        let mut storing = 0;
        for (node, stores) in kit::ask_all(datanodes, TOLD, ask) {
            storing += usize::from(stores.map_err(Unhealthy::at(&node))?);
        }
        let whole = async {
            kit::within(TOLD, health::of_safe_mode(&self.web)).await?;
            kit::within(TOLD, health::of_namenode(&self.web, datanodes.len())).await?;
            kit::within(TOLD, health::of_block_reports(&self.web, storing)).await
        };
        kit::block_on(whole).map_err(Unhealthy::at(namenode))
    }
}

impl System for Hdfs {
    fn name(&self) -> &str {
        "hdfs"
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        self.java.version(cluster, &self.nodes[0])
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        self.java.install(cluster)
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        cluster.on_all(&self.nodes, |node, remote| {
            remote.run(&self.prepare(node, &[]))?;
            remote.run(&Processes::start(self, node))
        })?;
        self.await_healthy(cluster, STARTED)?;
        let mut trials = self.trials();
        self.await_that(cluster, STARTED, || {
            trials().map_err(Unhealthy::at(&self.nodes[0]))
        })?;
        self.sync(cluster)
    }

    /// Returns the time that a recovery may take. A killed server must restart, and then the DataNodes must report their blocks.
    fn recovers_within(&self) -> Duration {
        Duration::from_secs(120)
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.await_that(cluster, within, || self.well())
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)
    }

    fn client_port(&self, node: &Node) -> u16 {
        match self.has_namenode(node) {
            true => NAMENODE,
            false => DATANODE,
        }
    }

    control::capabilities!(processes, primaries, data_files, replicas);

    fn excuses(&self) -> Vec<Excuse> {
        let full = Excuse::new(
            Excused::Outage,
            "a NameNode whose disk was full may stay in safe mode until an operator ends it",
        );
        let mut excuses = vec![
            full.after(&["fill", "disk"])
                .saying("Resources are low on NN"),
        ];
        if !self.options.synconclose {
            let why = "without synconclose, a power failure damages replicas, and HDFS repairs a replica only once somebody reads it";
            excuses.push(Excuse::new(Excused::Divergence, why).after(POWER_FAILURES));
        }
        excuses
    }

    fn leads(&self) -> Vec<String> {
        // The NameNode could not replay its own edit log, or a reader found a damaged replica.
        ["Encountered exception on operation", "ChecksumException"]
            .map(str::to_owned)
            .into()
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned()]
    }
}

impl Daemons for Hdfs {
    fn daemon(&self, node: &Node) -> Daemon {
        let server = match self.has_namenode(node) {
            true => "namenode.NameNode",
            false => "datanode.DataNode",
        };
        Daemon {
            argv: self.java.script(RUN, &[HOME, server]).argv,
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Hdfs {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![Self::data()]
    }
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/hdfs-site.xml")]
    }
}

impl Replicas for Hdfs {
    fn digests(&self, cluster: &Cluster) -> Result<Vec<Digest>, Error> {
        let list = blocks::list(&Self::data());
        let listed = cluster.on_each(self.nodes.get(1..).unwrap_or_default(), |node, remote| {
            Ok((node.name.clone(), blocks::held(&remote.run(&list)?.text())))
        });
        Ok(blocks::digests(&listed.into_iter().flatten().collect()))
    }
}

impl Primaries for Hdfs {
    /// Returns the node on which the NameNode runs. Returns no node if the NameNode does not answer, or is not active.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let leads = kit::block_on(kit::within(TOLD, health::leads(&self.web)));
        let first = self.nodes.first().filter(|_| leads == Ok(true));
        Ok(first.cloned().into_iter().collect())
    }
}

//! Runs a ZooKeeper ensemble on its nodes, with one server on each. A majority of the servers elects a leader.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Excuse, Node, Primaries,
    Processes, RemoteExt as _, Replicas, System,
};
use kit::{Login, Server, Unhealthy};

use crate::{
    CLIENT_PORT, caveats, configuration,
    connection::{Access, SESSION},
    digest,
};

/// The znode under the root that contains the data of a run, on servers that schism started.
pub(crate) const SPACE: &str = "schism";

const HOME: &str = "/var/lib/schism-zookeeper";
const LOG: &str = "/var/log/schism-zookeeper.log";
const PID_FILE: &str = "/run/schism-zookeeper.pid";
/// The class path of the server. schism runs `java` directly, because Debian's packages install no command that starts the server.
/// The library slf4j-simple writes the log to standard error.
const CLASSES: &str = "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar";
/// A file in Debian's package `zookeeper`. schism treats the package as installed if this file exists.
const PROGRAM: &str = "/usr/share/zookeeper/bin/zkServer.sh";
/// The time within which a server must report its status.
const ANSWER: Duration = Duration::from_secs(1);

/// A script that creates the directory $1 on a node, and stores its standard input there as ZooKeeper's configuration.
const PREPARE: &str = r#"mkdir -p "$1" && cat >"$1/zoo.cfg""#;

/// A script that runs a server. $1 is the server's directory, $2 is its number, and $3 is the class path.
///
/// The script writes the number to `myid` at each start, because a fault may have removed this file along with the other data. The
/// script also limits the interval between the server's election messages to one second. ZooKeeper's default limit is a minute.
const RUN: &str = r#"
mkdir -p "$1/data" && echo "$2" >"$1/data/myid" || exit 1
exec java -Xmx256m -XX:+UseSerialGC -XX:-UsePerfData -cp "$3" -Dzookeeper.fastleader.maxNotificationInterval=1000 \
  -Dorg.slf4j.simpleLogger.showDateTime=true "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX" \
  -Dorg.slf4j.simpleLogger.showShortLogName=true org.apache.zookeeper.server.quorum.QuorumPeerMain "$1/zoo.cfg"
"#;

/// ZooKeeper servers, one on each node.
pub struct Zookeeper {
    nodes: Vec<Node>,
    pub(crate) access: Arc<Access>,
}

impl Zookeeper {
    /// Returns the system with one server on each of these nodes. Does nothing on the nodes yet.
    pub fn new(nodes: Vec<Node>) -> Self {
        let at = Server::on_each(&nodes, CLIENT_PORT);
        Self {
            access: Arc::new(Access::new(at, Login::default())),
            nodes,
        }
    }

    fn data() -> String {
        format!("{HOME}/data")
    }

    /// Opens a session at each server. Opening a session is a write: the server forwards it to the leader, and applies it locally
    /// before it answers. So the answer shows that the server is not behind.
    ///
    /// A server that does not answer at all is blamed before the servers that only wait for a quorum.
    fn healthy(&self) -> Result<(), Unhealthy> {
        let ask = async |node: &Node| self.access.command(node, "srvr").await;
        for (node, answer) in kit::ask_all(&self.nodes, SESSION, ask) {
            answer.map_err(Unhealthy::at(&node))?;
        }
        let open = async |node: &Node| Ok(self.access.open(node).await.map(drop)?);
        let mut answers = kit::ask_all(&self.nodes, SESSION, open).into_iter();
        answers.try_for_each(|(node, answer)| answer.map_err(Unhealthy::at(&node)))
    }
}

impl System for Zookeeper {
    kit::one_server_each!(CLIENT_PORT, LOG, Primaries);

    fn name(&self) -> &str {
        "zookeeper"
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        let main = "org.apache.zookeeper.version.VersionInfoMain";
        let ask = Command::new(["java", "-cp", CLASSES, main]).idempotent();
        let said = cluster.remote(&self.nodes[0].name).run(&ask)?.text();
        let version = said.split("version ").nth(1).unwrap_or_default();
        Ok(version
            .split_whitespace()
            .next()
            .unwrap_or_default()
            .to_owned())
    }

    fn server(&self) -> Option<&str> {
        Some(PROGRAM)
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let install = kit::install("ZooKeeper", PROGRAM, &["zookeeper"]);
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        let text = configuration::text(&self.nodes, &Self::data());
        cluster.on_all(&self.nodes, |node, remote| {
            let prepare = Command::script(PREPARE, [HOME.to_owned()]).root();
            remote.run(&prepare.idempotent().stdin(text.clone()))?;
            remote.run(&Processes::start(self, node))
        })
    }

    /// Returns the time that a recovery may take. A server that was cut off needs time to notice that it has lost its leader,
    /// and more time to find the new leader. If that leader fails to gather its followers, they wait for ten seconds
    /// (`initLimit`) before they elect another.
    fn recovers_within(&self) -> Duration {
        Duration::from_secs(if self.nodes.len() > 1 { 20 } else { 10 })
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::await_all_healthy("ZooKeeper", LOG, within, || self.healthy(), runs)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        (self.nodes.len() > 1).then_some(self)
    }

    fn excuses(&self) -> Vec<Excuse> {
        caveats::excuses()
    }

    fn leads(&self) -> Vec<String> {
        caveats::leads()
    }
}

impl Replicas for Zookeeper {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(digest::all(&self.access, &self.nodes, &format!("/{SPACE}")))
    }
}

impl Daemons for Zookeeper {
    fn daemon(&self, node: &Node) -> Daemon {
        let number = configuration::number(&self.nodes, node).to_string();
        let words = [HOME.to_owned(), number, CLASSES.to_owned()];
        Daemon {
            argv: Command::script(RUN, words).argv,
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Zookeeper {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![Self::data()]
    }
}

impl Primaries for Zookeeper {
    /// Returns the servers that claim to be the leader and have seen the newest epoch. An old leader that is cut off keeps this
    /// claim for a while, but its epoch is older.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let ask = async |node: &Node| self.access.status(node).await;
        let said = kit::ask_all(&self.nodes, ANSWER, ask).into_iter();
        let said: Vec<_> = said.filter_map(|(node, s)| Some((node, s.ok()?))).collect();
        let newest = said.iter().map(|(_, status)| status.epoch).max();
        let leads = said
            .into_iter()
            .filter(|(_, status)| status.leads && Some(status.epoch) == newest);
        Ok(leads.map(|(node, _)| node).collect())
    }
}

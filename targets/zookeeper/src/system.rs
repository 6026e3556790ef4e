//! Runs a ZooKeeper ensemble on its nodes, with one server on each. A majority of the servers elects a leader.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Excuse, Excused, Membership, Node,
    Primaries, Processes, RemoteExt as _, Replicas, System, Upgrades,
};
use kit::{Release, Server, Unhealthy, caveat::POWER_FAILURES};

use crate::{
    CLIENT_PORT, catalogue, caveats, configuration,
    connection::{Access, SESSION},
    digest,
    release::{self},
};

/// The znode under the root that contains the data of a run, on servers that schism started.
pub(crate) const SPACE: &str = "schism";

pub(crate) const HOME: &str = "/var/lib/schism-zookeeper";
const LOG: &str = "/var/log/schism-zookeeper.log";
const PID_FILE: &str = "/run/schism-zookeeper.pid";
/// A file in Debian's package `zookeeper`. schism treats the package as installed if this file exists.
const PROGRAM: &str = "/usr/share/zookeeper/bin/zkServer.sh";
/// The time within which a server must report its status.
const ANSWER: Duration = Duration::from_secs(1);
/// The time after which a question is asked again. A server never answers one that comes in the midst of its start.
const UNHEARD: Duration = Duration::from_millis(150);

/// A script that creates the directory $1 on a node, and stores its standard input there as ZooKeeper's configuration. The server
/// rewrites `zoo.cfg`, so `first.cfg` keeps a copy. $2 and $3 configure the libraries through which ZooKeeper's own archives log.
const PREPARE: &str = r#"
mkdir -p "$1" && cd "$1" && cat >first.cfg && cp first.cfg zoo.cfg && printf %s "$2" >logback.xml && printf %s "$3" >log4j.properties
"#;
const LOGBACK: &str = r#"<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%date{ISO8601} %level %logger{0} - %msg%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="out"/></root>
</configuration>
"#;
const LOG4J: &str = "\
log4j.rootLogger=INFO,out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d{ISO8601} %p %c{1} - %m%n
";

/// A script that runs a server. $1 is the server's directory, $2 is its number, and the other arguments are options of `java`.
///
/// The script writes the number to `myid` at each start, because a fault may have removed this file along with the other data. The
/// script also limits the interval between the server's election messages to one second. ZooKeeper's default limit is a minute. Without the
/// JVM's second compiler, a start takes less processor time.
const RUN: &str = r#"
home=$1
mkdir -p "$home/data" || exit 1
grep -qsx "$2" "$home/data/myid" || { echo "$2" >"$home/data/myid" && sync -d "$home/data/myid"; } || exit 1
shift 2
exec java -Xmx256m -XX:+UseSerialGC -XX:-UsePerfData -XX:TieredStopAtLevel=1 -cp "$home:$jars" -Dzookeeper.fastleader.maxNotificationInterval=1000 \
  -Dorg.slf4j.simpleLogger.showDateTime=true "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX" \
  -Dorg.slf4j.simpleLogger.showShortLogName=true "$@" org.apache.zookeeper.server.quorum.QuorumPeerMain "$home/zoo.cfg"
"#;

/// ZooKeeper servers, one on each node.
pub(crate) struct Zookeeper {
    pub(crate) nodes: Vec<Node>,
    pub(crate) release: Release,
    pub(crate) access: Arc<Access>,
}

impl Zookeeper {
    /// Returns the system with one server on each of these nodes. Does nothing on the nodes yet.
    pub(crate) fn new(nodes: Vec<Node>, release: Release) -> Self {
        let at = Server::on_each(&nodes, CLIENT_PORT);
        Self {
            access: Arc::new(Access::plain(at)),
            release,
            nodes,
        }
    }

    /// Returns whether the servers sync a change before they acknowledge it.
    pub(crate) fn syncs(&self) -> bool {
        configuration::chosen(self.release.settings(), "forceSync") != Some("no")
    }

    fn data() -> String {
        format!("{HOME}/data")
    }

    /// Opens a session at each server. Opening a session is a write: the server forwards it to the leader, and applies it locally
    /// before it answers. So the answer shows that the server is not behind.
    ///
    /// A server that does not answer at all is blamed before the servers that only wait for a quorum.
    fn healthy(&self) -> Result<(), Unhealthy> {
        let ask = async |node: &Node| {
            let command = || self.access.command(node, "srvr");
            match tokio::time::timeout(UNHEARD, command()).await {
                Ok(answer) => answer,
                Err(_) => command().await,
            }
        };
        for (node, answer) in kit::ask_all(&self.nodes, SESSION, ask) {
            answer.map_err(Unhealthy::at(&node))?;
        }
        let open = async |node: &Node| Ok(self.access.open(node).await.map(drop)?);
        let mut answers = kit::ask_all(&self.nodes, SESSION, open).into_iter();
        answers.try_for_each(|(node, answer)| answer.map_err(Unhealthy::at(&node)))
    }
}

impl System for Zookeeper {
    kit::one_server_each!(CLIENT_PORT, LOG, Primaries; release);

    fn name(&self) -> &str {
        "zookeeper"
    }

    kit::versions_from!(release);

    fn server(&self) -> Option<&str> {
        Some(if self.release.is_usual() {
            PROGRAM
        } else {
            "java"
        })
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let install = match self.release.is_usual() {
            true => kit::install("ZooKeeper", PROGRAM, &["zookeeper"]),
            false => kit::install("Java", "java", &["default-jre-headless"]),
        };
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        let text = configuration::text(&self.nodes, &Self::data(), self.release.settings());
        cluster.on_all(&self.nodes, |node, remote| {
            let prepare = Command::script(PREPARE, [HOME, LOGBACK, LOG4J]).root();
            remote.run(&prepare.idempotent().stdin(text.clone()))?;
            remote.run(&Processes::start(self, node))
        })
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::check_health("ZooKeeper", LOG, within, || self.healthy(), runs)
            .map_err(control::Illness::into_error)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        (self.nodes.len() > 1).then_some(self)
    }

    fn catalogues(&self, _: &Cluster) -> Option<Result<Vec<Digest>, Error>> {
        Some(Ok(catalogue::all(&self.access, &self.nodes)))
    }

    control::capabilities!(administration);

    fn membership(&self) -> Option<&dyn Membership> {
        self.reconfigures().then_some(self)
    }

    fn excuses(&self) -> Vec<Excuse> {
        let unsynced = Excuse::new(Excused::Divergence, caveats::UNSYNCED).after(POWER_FAILURES);
        Vec::from_iter((!self.syncs()).then(|| unsynced.on_any_node()))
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
        let words = [HOME.to_owned(), number]
            .into_iter()
            .chain(configuration::properties(self.release.settings()));
        Daemon {
            argv: self
                .release
                .daemon(release::script(&self.release, RUN, words).argv),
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
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/zoo.cfg")]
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

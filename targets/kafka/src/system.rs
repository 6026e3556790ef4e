//! Runs a Kafka cluster, with one server on each node. Brokers store messages. Controllers elect one of themselves, which chooses the
//! leader of each partition. By default, every server is both.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Layout, Node, Primaries, Processes,
    RemoteExt as _, System, Upgrades,
};
use kit::{Digest, Excuse, Excused, JavaServer, Login, Release, Replicas, Server};

use crate::{
    Mechanism, Options,
    administration::OPERATOR,
    configuration,
    connection::Access,
    health::View,
    jars::JARS,
    quorum::{self, Standing},
    replica, roles,
};

/// The port at which servers serve clients.
pub(crate) const PORT: u16 = 9092;

pub(crate) const HOME: &str = "/var/lib/schism-kafka";
const LOG: &str = "/var/log/schism-kafka.log";
const PID_FILE: &str = "/run/schism-kafka.pid";
/// The time within which a cluster must start. On a busy machine, Java needs half a minute.
const STARTED: Duration = Duration::from_secs(180);
/// The time within which a server must answer.
const TOLD: Duration = Duration::from_secs(3);

/// Creates the directory of a node. The script reads the configuration from its standard input. `$2` is the text of the operator's
/// program, and `$3` configures the log of Kafka's own archives before 4.0.
const PREPARE: &str = r#"mkdir -p "$1" && cd "$1" && cat >server.properties && printf %s "$2" >Operator.java && printf %s "$3" >log4j.properties"#;

const OLD_LOGGING: &str = "\
log4j.rootLogger=INFO,out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d{ISO8601} %p %c{1}: %m%n
";

/// The Log4j configuration. The server logs to standard error, and leaves out its settings, which would take thousands of lines.
const LOGGING: &str = "\
status=error
appender.stderr.type=Console
appender.stderr.name=stderr
appender.stderr.target=SYSTEM_ERR
appender.stderr.layout.type=PatternLayout
appender.stderr.layout.pattern=%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX} %p %c{1}: %m%n%throwable
rootLogger.level=info
logger.settings.name=org.apache.kafka.common.config
logger.settings.level=warn
rootLogger.appenderRef.stderr.ref=stderr
";

/// Runs a server. If there is no data, perhaps because a fault removed it, the script first formats the storage. Formatting sets
/// the cluster's ID, and the transaction version if the user chose one. The JVM options favour a quick start over peak speed,
/// because a run is too short for peak speed to matter.
const RUN: &str = r#"
cd "$2" && printf %s "$3" >log4j2.properties || exit 1
options='-Xms256m -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:+ExitOnOutOfMemoryError -Dlog4j2.configurationFile=log4j2.properties'
jars=$2:$jars
[ -e data/meta.properties ] ||
  java $options -cp "$jars" kafka.tools.StorageTool format -t "$4" ${5:+--feature "transaction.version=$5"} \
    -c server.properties || exit 1
exec java $options -cp "$jars" kafka.Kafka server.properties
"#;
/// The ID of every cluster: 16 bytes, encoded in Base64.
const CLUSTER: &str = "c2NoaXNtLXRhcmdldC0wMQ";

/// Kafka servers, one on each node.
pub(crate) struct Kafka {
    pub(crate) nodes: Vec<Node>,
    pub(crate) options: Options,
    pub(crate) release: Release,
    pub(crate) java: JavaServer,
    /// Whether the servers have been started.
    pub(crate) started: AtomicBool,
    pub(crate) access: Arc<Access>,
}

impl Kafka {
    /// Returns the system with one server on each of these nodes. Does nothing on the nodes yet.
    pub(crate) fn new(nodes: Vec<Node>, options: &Options, release: Release) -> Self {
        let at = Server::on_each(&nodes, PORT);
        let access = Access::new(at, Login::default(), Mechanism::default());
        Self {
            access: Arc::new(access),
            java: JARS.or_release(&release),
            release,
            started: AtomicBool::new(false),
            options: options.clone(),
            nodes,
        }
    }

    pub(crate) fn data() -> String {
        format!("{HOME}/data")
    }

    pub(crate) fn brokers(&self) -> &[Node] {
        roles::split(&self.nodes).0
    }

    /// Returns the nodes that are only controllers.
    pub(crate) fn controllers(&self) -> &[Node] {
        roles::split(&self.nodes).1
    }

    /// Checks that those nodes answer, that one of them leads, and that the others have what it has committed.
    fn has_quorum(&self) -> Result<(), (Node, String)> {
        let all = self.controllers();
        let mut ill = all.first().map(|it| (it, "the controllers have no leader"));
        for node in all {
            let said = quorum::ask(node)
                .ok_or_else(|| (node.clone(), "the controller does not answer".to_owned()))?;
            if let Standing::Leads(behind) = said {
                let late = all
                    .iter()
                    .find(|it| behind.iter().any(|id| self.has_id(it, *id)));
                ill = late.map(|it| (it, "its metadata log is behind"));
            }
        }
        ill.map_or(Ok(()), |(node, why)| Err((node.clone(), why.to_owned())))
    }

    /// Returns the state of the cluster, as each broker reports it.
    fn views(&self) -> Vec<(Node, Result<View, String>)> {
        let look = async |node: &Node| View::of(&self.access.open(node).await?).await;
        kit::ask_all(self.brokers(), TOLD, look)
    }

    /// Checks the cluster, as each node reports it. An error has the node at fault, and the reason. A node that does not answer
    /// is blamed first, because its absence explains what the others report.
    fn healthy(&self) -> Result<(), (Node, String)> {
        self.has_quorum()?;
        let mut views = Vec::new();
        for (node, view) in self.views() {
            views.push((view.map_err(|why| (node.clone(), why))?, node));
        }
        views.iter().try_for_each(|(view, witness)| {
            view.check(views.len()).map_err(|(id, why)| {
                let node = self.nodes.iter().find(|node| self.has_id(node, id));
                (
                    node.unwrap_or(witness).clone(),
                    format!("{why}, according to {witness}"),
                )
            })
        })
    }

    /// Returns whether the other servers know a node by this ID.
    fn has_id(&self, node: &Node, id: i32) -> bool {
        usize::try_from(id) == Ok(configuration::number(&self.nodes, node))
    }
}

impl System for Kafka {
    kit::one_server_each!(PORT, LOG, Primaries; release);

    fn name(&self) -> &str {
        "kafka"
    }

    kit::versions_from!(release);

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        self.java.install(cluster)
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        self.started.store(true, Ordering::Relaxed);
        let data = Self::data();
        cluster.on_all(&self.nodes, |node, remote| {
            let text = configuration::text(
                node,
                &self.nodes,
                &self.options,
                &data,
                self.release.settings(),
            );
            let prepare = Command::script(PREPARE, [HOME, OPERATOR, OLD_LOGGING]).root();
            remote.run(&prepare.idempotent().stdin(text))?;
            remote.run(&Processes::start(self, node))
        })?;
        self.await_healthy(cluster, STARTED)
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::check_health("Kafka", LOG, within, || self.healthy(), runs)
            .map_err(control::Illness::into_error)
    }

    fn layout(&self) -> Layout {
        match roles::split(&self.nodes) {
            ([], _) => roles::wanted(&self.options),
            (_, []) => Layout::default(),
            (brokers, controllers) => roles::layout(brokers.len(), controllers.len()),
        }
    }

    control::capabilities!(replicas, administration, membership);

    fn excuses(&self) -> Vec<Excuse> {
        vec![
            Excuse::new(
                Excused::Exit,
                "schism limits the heap to 256 MB, and tells Java to end when the heap is full",
            )
            .saying("Terminating due to java.lang.OutOfMemoryError: Java heap space"),
        ]
    }
}

impl Replicas for Kafka {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        let view = self.views().into_iter().find_map(|(_, view)| view.ok());
        let topics: Vec<&str> = view.iter().flat_map(View::topics).collect();
        let each = self
            .brokers()
            .iter()
            .flat_map(|node| replica::digests(node, &topics));
        Ok(each.collect())
    }
}

impl Daemons for Kafka {
    fn daemon(&self, _: &Node) -> Daemon {
        let version = self.options.transaction_version;
        let version = version.map_or_else(String::new, |version| version.to_string());
        let args = [HOME, LOGGING, CLUSTER, version.as_str()];
        Daemon {
            argv: self.java.daemon(RUN, &args),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Kafka {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![Self::data()]
    }
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/server.properties")]
    }
}

impl Primaries for Kafka {
    /// Returns the server that leads the most partitions. The reports of all servers are added up, because a single report may be
    /// stale: a server that is cut off does not learn that its partitions have new leaders. If controllers have nodes of their own, also
    /// returns the active one.
    fn primaries(&self, cluster: &Cluster) -> Result<Vec<Node>, Error> {
        let views = self.views().into_iter();
        let seen = views.filter_map(|(_, view)| Some(view.ok()?.leaders()));
        let leaders: Vec<i32> = seen.flatten().collect();
        let is = |leader: &i32, node: &Node| self.has_id(node, *leader);
        let mut found = kit::most_named(&self.nodes, &leaders, is);
        let active = cluster.on_each(self.controllers(), |node, _| {
            Ok(matches!(quorum::ask(node), Some(Standing::Leads(_))).then(|| node.clone()))
        });
        found.extend(active.into_iter().flatten().flatten());
        Ok(found)
    }
}

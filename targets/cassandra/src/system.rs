//! Runs Cassandra on its nodes, with one server on each. No server leads the others.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Node, Processes, RemoteExt as _, System,
    Upgrades,
};
use kit::{Excuse, Excused, JavaServer, Login, Release, Server};

use crate::{Consistency, Options, configuration, connection::Access, jars::JARS, keyspace};

/// The port at which servers serve clients.
pub(crate) const PORT: u16 = 9042;

/// The keyspace of a run on servers that schism started.
pub(crate) const SPACE: &str = "schism";

/// The port on loopback at which a server takes the commands of `nodetool`.
pub(crate) const JMX: &str = "7199";

pub(crate) const HOME: &str = "/var/lib/schism-cassandra";
pub(crate) const LOG: &str = "/var/log/schism-cassandra.log";
const PID_FILE: &str = "/run/schism-cassandra.pid";
/// The time within which a cluster must start. On a busy machine, starting the JVM of a server can take a minute.
const STARTED: Duration = Duration::from_secs(240);
/// The time within which a server must answer.
const TOLD: Duration = Duration::from_secs(5);

/// The script that creates the server's directory, `$1`, and writes the configuration files into it. The text of `cassandra.yaml`
/// comes from standard input, and the text of `logback.xml` from `$2`.
const PREPARE: &str = r#"
mkdir -p "$1/data" && cat >"$1/cassandra.yaml" && printf 'dc=schism\nrack=schism\n' >"$1/cassandra-rackdc.properties" &&
  printf %s "$2" >"$1/logback.xml""#;

/// The configuration of the log, which goes to standard output.
const LOGGING: &str = r#"<configuration>
  <appender name="stdout" class="ch.qos.logback.core.ConsoleAppender">
    <encoder><pattern>%date{ISO8601} %-5level %logger{0}: %msg%n</pattern></encoder>
  </appender>
  <root level="INFO"><appender-ref ref="stdout"/></root>
</configuration>
"#;

/// Puts a Java on `PATH` that the release in `$1` runs on, if the default one does not do and another is installed. Then sets `opened` to the
/// options that give Cassandra access to the internals of Java.
pub(crate) const JAVA: &str = r#"
supported=
for jar in "$1"/*cassandra*.jar "$1"/*/*cassandra*.jar; do
  case ${jar##*/} in
    cassandra-all-4.* | apache-cassandra-4.*) supported=11 ;;
    cassandra-all-5.* | apache-cassandra-5.*) supported='11|17' ;;
  esac
done
[ -z "$supported" ] || use_java Cassandra "$supported"
opened=
for part in java.base/jdk.internal.misc java.base/jdk.internal.ref java.base/jdk.internal.util java.base/jdk.internal.loader \
  java.base/jdk.internal.math java.base/jdk.internal.module java.base/jdk.internal.util.jar java.base/sun.nio.ch java.base/java.io \
  java.base/java.lang java.base/java.lang.module java.base/java.lang.reflect java.base/java.math java.base/java.nio java.base/java.util \
  java.base/java.util.concurrent java.base/java.util.concurrent.atomic java.management.rmi/com.sun.jmx.remote.internal.rmi \
  java.rmi/sun.rmi.registry java.rmi/sun.rmi.server java.sql/java.sql jdk.management/com.sun.management.internal jdk.unsupported/sun.misc
do opened="$opened --add-opens $part=ALL-UNNAMED --add-exports $part=ALL-UNNAMED"; done
"#;

/// The script that runs a server. The JVM options favour a quick start over peak speed, because a run is too short to benefit
/// from peak speed. The server skips the wait for gossip to settle, because it already knows all nodes.
const RUN: &str = r#"
cd "$2" || exit 1
for agent in "$1"/jamm-*.jar "$1"/*/jamm-*.jar; do [ ! -e "$agent" ] || break; done
exec java -Xms192m -Xmx384m -Xss512k -XX:MaxDirectMemorySize=128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:+ExitOnOutOfMemoryError \
  $opened -Djdk.attach.allowAttachSelf=true -Dio.netty.tryReflectionSetAccessible=true -javaagent:"$agent" \
  -Dcassandra.config="file://$2/cassandra.yaml" -Dcassandra.storagedir="$2/data" -Dcassandra.skip_wait_for_gossip_to_settle=0 \
  -Dcassandra.jmx.local.port="$3" -Dcassandra-foreground=yes -Djna.tmpdir="$2" -cp "$2:$jars" org.apache.cassandra.service.CassandraDaemon
"#;

/// Cassandra servers, one on each node.
pub(crate) struct Cassandra {
    pub(crate) nodes: Vec<Node>,
    options: Options,
    release: Release,
    pub(crate) java: JavaServer,
    pub(crate) access: Arc<Access>,
}

impl Cassandra {
    /// Returns the system with one server on each of these nodes. Does not touch the nodes yet.
    pub(crate) fn new(nodes: Vec<Node>, options: &Options, release: Release) -> Self {
        let at = Server::on_each(&nodes, PORT);
        Self {
            access: Arc::new(Access::new(at, Login::default())),
            java: JARS.or_release(&release),
            release,
            options: options.clone(),
            nodes,
        }
    }

    pub(crate) fn data() -> String {
        format!("{HOME}/data")
    }

    /// Checks that all servers know each other, and creates the keyspace of the run.
    fn begin(&self) -> Result<(), (Node, String)> {
        let met = async |node: &Node| {
            let met = keyspace::others(&self.access.open(node).await?).await? + 1;
            match met == self.nodes.len() {
                true => Ok(()),
                false => Err(format!("it knows {met} of {} nodes", self.nodes.len())),
            }
        };
        all_well(kit::ask_all(&self.nodes, TOLD, met))?;
        kit::block_on(async {
            let session = self.access.open(&self.nodes[0]).await?;
            keyspace::make(&session, SPACE).await
        })
        .map_err(|why| (self.nodes[0].clone(), why))
    }

    /// Checks that every server can read from all nodes. If the run uses the consistency level `one`, also triggers a read repair,
    /// which gives each replica the changes that it lacks. At that level, the reads of clients never trigger a read repair, because
    /// each of them reads only one replica.
    fn healthy(&self) -> Result<(), (Node, String)> {
        // If one server is down, the reads fail on all servers. So first look for a server that does not answer by itself.
        let answers = async |node: &Node| {
            keyspace::version(&self.access.open(node).await?)
                .await
                .map(drop)
        };
        all_well(kit::ask_all(&self.nodes, TOLD, answers))?;
        let read = async |node: &Node| keyspace::whole(&self.access.open(node).await?, SPACE).await;
        all_well(kit::ask_all(&self.nodes, TOLD, read))?;
        if self.options.consistency != Consistency::One {
            return Ok(());
        }
        let repair =
            async |node: &Node| keyspace::repair(&self.access.open(node).await?, SPACE).await;
        all_well(kit::ask_all(&self.nodes[..1], TOLD, repair))
    }

    fn await_that(
        &self,
        cluster: &Cluster,
        within: Duration,
        well: impl Fn() -> Result<(), (Node, String)>,
    ) -> Result<(), Error> {
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::check_health("Cassandra", LOG, within, well, runs)
            .map_err(control::Illness::into_error)
    }
}

/// Returns the first error, with its node.
fn all_well(answers: Vec<(Node, Result<(), String>)>) -> Result<(), (Node, String)> {
    let mut answers = answers.into_iter();
    answers.try_for_each(|(node, answer)| answer.map_err(|why| (node, why)))
}

impl System for Cassandra {
    kit::one_server_each!(PORT, LOG; release);

    fn name(&self) -> &str {
        "cassandra"
    }

    kit::versions_from!(release);

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        self.java.install(cluster)
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        let data = Self::data();
        cluster.on_all(&self.nodes, |node, remote| {
            let text = configuration::text(node, &self.nodes, &self.options, &data);
            let text = configuration::overridden(&text, self.release.settings());
            let prepare = Command::script(PREPARE, [HOME, LOGGING].map(str::to_owned)).root();
            remote.run(&prepare.idempotent().stdin(text))?;
            remote.run(&Processes::start(self, node))
        })?;
        self.await_that(cluster, STARTED, || self.begin())?;
        self.await_healthy(cluster, STARTED)
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.await_that(cluster, within, || self.healthy())
    }

    control::capabilities!(administration);

    fn excuses(&self) -> Vec<Excuse> {
        let why = "schism limits the heap to 384 MB, and tells Java to end when the heap is full";
        let full = "Terminating due to java.lang.OutOfMemoryError: Java heap space";
        vec![Excuse::new(Excused::Exit, why).saying(full)]
    }
}

impl Daemons for Cassandra {
    fn daemon(&self, _: &Node) -> Daemon {
        Daemon {
            argv: self.java.daemon(&format!("{JAVA}{RUN}"), &[HOME, JMX]),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Cassandra {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![Self::data()]
    }
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/cassandra.yaml")]
    }
}

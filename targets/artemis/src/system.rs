//! Runs the message broker Artemis on its nodes: either one broker, or a replicated pair of a primary and its backup. Any further
//! brokers are voters. They serve no clients, but vote on which broker of the pair may serve.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Node, Primaries, Processes,
    RemoteExt as _, System,
};
use kit::{JavaServer, Login, Server};

use crate::{
    Options, configuration,
    connection::Access,
    health::{Active, Cure, Health, PRIMARY, Patient, judge},
    jars::JARS,
    management::{BROKER, Management},
};

/// The port at which an active broker serves clients.
pub(crate) const PORT: u16 = 61616;

const HOME: &str = "/var/lib/schism-artemis";
const LOG: &str = "/var/log/schism-artemis.log";
const PID_FILE: &str = "/run/schism-artemis.pid";
/// The time within which the brokers must start. On a busy machine, Java needs half a minute.
const STARTED: Duration = Duration::from_secs(180);
/// The time within which a broker must answer.
const TOLD: Duration = Duration::from_secs(3);

/// Creates the directory of a node. The script reads the configuration from its standard input.
const PREPARE: &str = r#"mkdir -p "$1/etc" && cat >"$1/etc/broker.xml" && : >"$1/last-exit.log""#;

/// Runs a broker, which keeps its data in the subdirectory `data`. The audit log is off, because it would log every message.
/// The JVM options make the broker start quickly. They would slow down a long-running broker, but runs are too short for that to
/// matter.
///
/// After a failover, the backup serves until the primary returns and takes over. The backup's process then exits, so the script
/// restarts the backup in a loop, and notes each restart in the file `replaced`. The primary's process exits when the other brokers do not let it continue. The script does not
/// restart a primary, because a primary that restarts while it is cut off would serve old messages.
const RUN: &str = r#"
cd "$2" || exit 1
set -- java -Xms256m -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:+ExitOnOutOfMemoryError \
  -Dorg.slf4j.simpleLogger.showDateTime=true -Dorg.slf4j.simpleLogger.dateTimeFormat="yyyy-MM-dd'T'HH:mm:ss.SSSXXX" \
  -Dorg.slf4j.simpleLogger.log.org.apache.activemq.audit=off \
  -cp "$jars" org.apache.activemq.artemis.core.server.embedded.Main "$2"
grep -q '<backup>' etc/broker.xml || exec "$@"
while :; do
  "$@" || { status=$?; : >last-exit.log; exit $status; }
  echo "the backup exited with status 0" | tee last-exit.log >>replaced
  echo "=== schism starts the backup again"
  sleep 0.5
done
"#;

/// Prints how often the broker in the directory `$1` was started again after it had ended by itself, and how it last ended.
const REPLACED: &str = r#"[ ! -s "$1/replaced" ] || printf 'restarted (%s) %s\n' "$(wc -l <"$1/replaced")" "$(tail -n 1 "$1/replaced")""#;

/// Notes that the broker in the directory `$1` has ended, and saves the end of its log `$2`.
const ENDED: &str = r#"grep -v '^[[:space:]]*at ' "$2" | tail -n 10 >"$1/last-exit.log"; echo "the broker had ended" >>"$1/replaced""#;

/// Saves a copy of the primary's ID after the first start. The backup has the same ID as the primary.
const KEEP_ID: &str = r#"cp "$1/data/server.lock" "$1/id""#;

/// Removes the data of a primary, except for its ID. The primary then looks for its backup, and copies the messages from there.
/// The script restores the ID from the saved copy, because a broker loses its ID if it is killed while it copies messages
/// (https://github.com/apache/artemis/pull/3555).
const ONLY_ID: &str = r#"rm -rf "$1/data/"* && cp "$1/id" "$1/data/server.lock""#;

/// Artemis brokers, one on each node.
pub(crate) struct Artemis {
    nodes: Vec<Node>,
    options: Options,
    java: JavaServer,
    pub(crate) access: Arc<Access>,
}

impl Artemis {
    /// Returns the system with one broker on each of these nodes. Does nothing on the nodes yet. An error says what is wrong with
    /// the nodes.
    pub(crate) fn new(nodes: Vec<Node>, options: &Options) -> Result<Self, String> {
        if nodes.len() == 3 {
            return Err(
                "one voter is not enough to decide which broker of a pair is active: use --lab 2 for a pair, or --lab 4 for a \
                 pair and two voters"
                    .to_owned(),
            );
        }
        let access = Access {
            servers: nodes.iter().take(2).map(server).collect(),
            login: Login::default(),
        };
        Ok(Self {
            access: Arc::new(access),
            java: JARS.or_in(&options.binaries),
            options: options.clone(),
            nodes,
        })
    }

    fn data() -> String {
        format!("{HOME}/data")
    }

    /// Asks each of these brokers for its ID, and whether its backup is in sync.
    fn ask(&self, nodes: &[Node]) -> Vec<(Node, Result<Active, String>)> {
        kit::ask_all(nodes, TOLD, async |node: &Node| {
            let mut link = self.access.open(&server(node)).await?;
            let mut management = Management::open(&mut link).await?;
            Ok(Active {
                id: management.attribute(BROKER, "nodeID").await?,
                copied: management.attribute(BROKER, "replicaSync").await? == "true",
            })
        })
    }

    /// Starts the brokers whose processes have ended. A primary ends its process if the other brokers do not let it continue.
    /// Each such end is noted for [`Daemons::replaced`], so that the restart does not hide a crash.
    fn revive(&self, cluster: &Cluster) -> Result<(), Error> {
        cluster.on_all(&self.nodes, |node, remote| {
            match remote.run(&self.state(node))?.text().trim() {
                "gone" => {
                    remote.run(&Command::script(ENDED, [HOME, LOG]).root())?;
                    remote.run(&Processes::start(self, node)).map(drop)
                }
                _ => Ok(()),
            }
        })
    }

    /// Restarts a broker of a pair, as an operator would do. The restarted broker copies the messages of the other broker, and no
    /// longer serves the messages that it had before.
    fn restart(&self, cluster: &Cluster, cure: Cure) -> Result<(), Error> {
        let node = &self.nodes[cure.broker];
        let remote = cluster.remote(&node.name);
        remote.run(&self.kill(node))?;
        if cure.forgot {
            remote.run(&Command::script(ONLY_ID, [HOME.to_owned()]).root())?;
        }
        remote.run(&Processes::start(self, node)).map(drop)
    }

    /// Waits until the brokers are healthy. Restarts a broker that does not recover by itself. From time to time, calls
    /// `runs` to check the brokers' processes. An error from `runs` ends the wait.
    fn wait(
        &self,
        cluster: &Cluster,
        within: Duration,
        runs: impl Fn() -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut patient = Patient::default();
        let healthy = || {
            let health = judge(&self.ask(&self.nodes));
            if let Some(cure) = patient.cure(&health, Instant::now()) {
                let restarted = self.restart(cluster, cure);
                restarted.map_err(|e| (self.nodes[0].clone(), e.to_string()))?;
            }
            match health {
                Health::Whole => Ok(()),
                Health::Unhealthy { broker, why, .. } => Err((self.nodes[broker].clone(), why)),
            }
        };
        kit::check_health("Artemis", LOG, within, healthy, runs)
            .map_err(control::Illness::into_error)
    }
}

fn server(node: &Node) -> Server {
    Server {
        node: node.clone(),
        port: PORT,
    }
}

impl System for Artemis {
    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)
    }

    fn client_port(&self, _: &Node) -> u16 {
        PORT
    }

    control::capabilities!(processes, primaries, data_files);

    /// Returns the log, and a file that says how the broker last ended. A restart buries the broker's last words in the log.
    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned(), format!("{HOME}/last-exit.log")]
    }

    fn name(&self) -> &str {
        "artemis"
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
            let text = configuration::text(node, &self.nodes, &self.options);
            let prepare = Command::script(PREPARE, [HOME.to_owned()]).root();
            remote.run(&prepare.idempotent().stdin(text))?;
            remote.run(&Processes::start(self, node))
        })?;
        let runs = || kit::all_run(cluster, self, &self.nodes);
        self.wait(cluster, STARTED, runs)?;
        if self.nodes.len() == 1 {
            return Ok(());
        }
        let keep = Command::script(KEEP_ID, [HOME.to_owned()]).root();
        let primary = cluster.remote(&self.nodes[PRIMARY].name);
        primary.run(&keep.idempotent()).map(drop)
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.wait(cluster, within, || self.revive(cluster))
    }
}

impl Daemons for Artemis {
    fn replaced(&self, _: &Node) -> Option<Command> {
        Some(Command::script(REPLACED, [HOME]).root().idempotent())
    }

    fn daemon(&self, _: &Node) -> Daemon {
        Daemon {
            argv: self.java.script(RUN, &[HOME]).argv,
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Artemis {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![Self::data()]
    }
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/etc/broker.xml")]
    }
}

impl Primaries for Artemis {
    /// Returns the active brokers of the pair.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let pair = &self.nodes[..self.nodes.len().min(2)];
        let answers = self.ask(pair).into_iter();
        Ok(answers
            .filter(|(_, answer)| answer.is_ok())
            .map(|(node, _)| node)
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_voter_is_not_enough_and_clients_never_connect_to_voters() {
        let artemis = |nodes| {
            let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
            Artemis::new((1..=nodes).map(node).collect(), &Options::default())
        };
        assert!(artemis(3).is_err_and(|e| e.contains("--lab 4")));
        for (nodes, expected) in [(1, 1), (2, 2), (4, 2)] {
            assert_eq!(artemis(nodes).map(|a| a.access.servers.len()), Ok(expected));
        }
    }
}

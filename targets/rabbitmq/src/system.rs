//! Runs RabbitMQ on its nodes: one server, or several that form a cluster.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Excuse, Membership, Node,
    Password, Primaries, Processes, RemoteExt as _, Replicas, System, Upgrades,
};
use kit::{Login, Release, Server, Tls, Unhealthy};

use crate::{
    Options, PartitionHandling, Queues, caveats,
    configuration::{self, USER},
    connection::Access,
    expressions,
};

/// The port at which servers serve clients.
pub(crate) const PORT: u16 = 5672;
/// The port at which servers talk to each other. `ask.sh` has it too.
const PEERS: u16 = 25672;
/// The port of a node's `epmd` (Erlang's port mapper), which tells other nodes the port of this node's server. The default port
/// is avoided because another `epmd` may be using it.
const NAMES: u16 = 24369;

const HOME: &str = "/var/lib/schism-rabbitmq";
const LOG: &str = "/var/log/schism-rabbitmq.log";
const PID_FILE: &str = "/run/schism-rabbitmq.pid";
/// The time within which the nodes of a cluster must find each other.
const MEETING: Duration = Duration::from_secs(120);
/// The seconds after which a silent node counts as down, unless the user sets `net_ticktime`.
const TICK: &str = "10";

/// Creates the directory of a node. The first line of the script's standard input is the secret that all nodes share. The second line
/// is `advanced.config`, and the rest is `rabbitmq.conf`.
const PREPARE: &str = r#"
umask 077
mkdir -p "$1/data" && cd "$1" && read -r cookie && read -r advanced || exit 1
printf '%s\n' "$advanced" >advanced.config || exit 1
printf %s "$cookie" >.erlang.cookie && cat >rabbitmq.conf && echo '[].' >plugins && : >environment
"#;

/// Runs a server, with an `epmd` process that ends with the server. Otherwise RabbitMQ would start an `epmd` that outlives the
/// server. The variable `RUNNING_UNDER_SYSTEMD` makes RabbitMQ's start script `exec` the server. Without the variable, that script
/// would keep running and handle signals itself.
const RUN: &str = r#"
cd "$1" || exit 1
export HOME="$1" LANG=C.UTF-8 ERL_EPMD_PORT="$5" RABBITMQ_NODENAME="$2" RABBITMQ_USE_LONGNAME="$3" RABBITMQ_DIST_PORT="$4" \
  RABBITMQ_CONFIG_FILE="$1/rabbitmq.conf" RABBITMQ_CONF_ENV_FILE="$1/environment" RABBITMQ_ENABLED_PLUGINS_FILE="$1/plugins" \
  RABBITMQ_MNESIA_BASE="$1/data" RABBITMQ_LOG_BASE="$1" RABBITMQ_LOGS=- RUNNING_UNDER_SYSTEMD=true \
  RABBITMQ_ADVANCED_CONFIG_FILE="$1/advanced.config" RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-kernel net_ticktime $6"
setpriv --help 2>&1 | grep -q pdeathsig || { echo "schism needs setpriv from util-linux to start RabbitMQ: install it on this node" >&2; exit 1; }
setpriv --pdeathsig KILL epmd &
tries=0
until epmd -names >/dev/null 2>&1; do
  tries=$((tries + 1))
  [ $tries -lt 100 ] || { echo "epmd did not start" >&2; exit 1; }
  sleep 0.1
done
server=/usr/lib/rabbitmq/bin/rabbitmq-server
[ -z "$release" ] || server=$release/lib/rabbitmq/sbin/rabbitmq-server
[ -x "$server" ] || server=rabbitmq-server
exec "$server"
"#;

const ASK: &str = include_str!("ask.sh");

/// RabbitMQ servers, one on each node.
pub(crate) struct Rabbitmq {
    pub(crate) nodes: Vec<Node>,
    pub(crate) release: Release,
    pub(crate) options: Options,
    password: Password,
    cookie: Password,
    pub(crate) access: Arc<Access>,
}

impl Rabbitmq {
    /// Returns the system with one server on each of these nodes, and with a new random password. Does nothing on the nodes yet.
    pub(crate) fn new(release: Release, nodes: Vec<Node>, options: &Options) -> Self {
        let secret = || Password::new(control::token());
        let password = secret();
        let login = Login {
            user: Some(USER.to_owned()),
            password: Some(password.clone()),
            tls: Tls::Off,
        };
        let at = Server::on_each(&nodes, PORT);
        Self {
            access: Arc::new(Access::new(at, login)),
            options: options.clone(),
            nodes,
            release,
            password,
            cookie: secret(),
        }
    }

    fn is_cluster(&self) -> bool {
        self.nodes.len() > 1
    }

    /// Returns whether Raft keeps the messages on several nodes.
    pub(crate) fn is_replicated(&self) -> bool {
        self.is_cluster() && self.options.queues == Queues::Quorum
    }

    /// Returns the command that calls a shell function of `ask.sh` or of `script`. `call` is its name and its arguments.
    pub(crate) fn call<'a>(
        &self,
        script: &str,
        call: impl IntoIterator<Item = &'a str>,
    ) -> Command {
        let args = std::iter::once(HOME).chain(call);
        self.release
            .script(&format!("{ASK}{script}\"$@\""), args)
            .root()
    }

    /// Sends an Erlang expression to a node, and returns the value of the expression.
    fn ask(&self, cluster: &Cluster, node: &Node, expression: &str) -> Result<String, String> {
        let ask = self
            .call("", ["ask", "127.0.0.1", "5", expression])
            .idempotent();
        let said = cluster.remote(&node.name).run(&ask);
        let said = said.map_err(|_| "it does not answer".to_owned())?.text();
        let value = expressions::value(&said).map(str::to_owned);
        value.ok_or_else(|| said.trim().to_owned())
    }

    /// Sends an Erlang expression to all nodes at the same time.
    fn ask_all(&self, cluster: &Cluster, expression: &str) -> Vec<(&Node, Result<String, String>)> {
        let answers = cluster.on_each(&self.nodes, |node, _| {
            Ok(self.ask(cluster, node, expression))
        });
        let answers = answers
            .into_iter()
            .map(|answer| answer.map_err(|e| e.to_string())?);
        self.nodes.iter().zip(answers).collect()
    }

    /// Checks whether each node serves and is connected to all other nodes. A node that has a problem of its own is blamed
    /// before the nodes that only miss it.
    fn healthy(&self, cluster: &Cluster) -> Result<(), Unhealthy> {
        // If the partition handling is `ignore`, the nodes do not reconnect after a partition, but each node still serves clients.
        let apart = self.options.partition_handling == PartitionHandling::Ignore;
        let question = expressions::healthy(self.nodes.len(), apart);
        let answers = self.ask_all(cluster, &question).into_iter();
        let problems =
            answers.filter_map(|(node, answer)| Some((node, expressions::problem(answer)?)));
        match problems.min_by_key(|(_, problem)| problem.is_split) {
            Some((node, problem)) => Err((node.clone(), problem.why).into()),
            None => Ok(()),
        }
    }
}

impl System for Rabbitmq {
    fn name(&self) -> &str {
        "rabbitmq"
    }

    kit::versions_from!(release);

    fn server(&self) -> Option<&str> {
        self.release.is_usual().then_some("rabbitmq-server")
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        if !self.release.is_usual() {
            return Ok(());
        }
        let install = kit::install("RabbitMQ", "rabbitmq-server", &["rabbitmq-server"]);
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    /// Starts all nodes, and waits until they are healthy. For mirrored queues, also sets the mirroring policy. This step comes
    /// last, because it needs healthy nodes.
    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        let settings = self.release.settings();
        let usual = configuration::text(&self.nodes, &self.password, &self.options, settings);
        let advanced = configuration::advanced(settings);
        let files = format!("{}\n{advanced}\n{usual}", self.cookie.reveal());
        cluster.on_all(&self.nodes, |node, remote| {
            let prepare = Command::script(PREPARE, [HOME.to_owned()]).root();
            remote.run(&prepare.idempotent().stdin(files.clone()))?;
            remote.run(&Processes::start(self, node))
        })?;
        self.await_healthy(cluster, MEETING)?;
        if self.options.queues != Queues::Mirrored {
            return Ok(());
        }
        let first = &self.nodes[0];
        match self.ask(cluster, first, expressions::MIRROR) {
            Ok(said) if said == "ok" => Ok(()),
            Ok(reason) | Err(reason) => Err(Error::Io {
                node: first.name.clone(),
                what: "setting the mirroring policy".to_owned(),
                reason,
            }),
        }
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let healthy = || self.healthy(cluster);
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::check_health("RabbitMQ", LOG, within, healthy, runs)
            .map_err(control::Illness::into_error)
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.clear(cluster)
    }

    fn client_port(&self, _: &Node) -> u16 {
        PORT
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned()]
    }

    control::capabilities!(processes, primaries, data_files, administration);

    /// A classic queue would lose its messages with its node.
    fn membership(&self) -> Option<&dyn Membership> {
        (self.options.queues == Queues::Quorum).then_some(self)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.is_replicated().then_some(self)
    }

    fn excuses(&self) -> Vec<Excuse> {
        caveats::excuses(&self.options)
    }
}

impl Daemons for Rabbitmq {
    fn daemon(&self, node: &Node) -> Daemon {
        // Erlang treats a host name with a dot as a "long name". Nodes with long names cannot talk to nodes with short ones.
        let long = self.nodes.iter().all(|node| node.address.contains('.'));
        let tick = self.release.settings().get("net_ticktime");
        let args = [
            HOME.to_owned(),
            configuration::name(node),
            long.to_string(),
            PEERS.to_string(),
            NAMES.to_string(),
            tick.map_or(TICK, String::as_str).to_owned(),
        ];
        Daemon {
            argv: self.release.daemon(self.release.script(RUN, args).argv),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Rabbitmq {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/data")]
    }
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![
            format!("{HOME}/rabbitmq.conf"),
            format!("{HOME}/advanced.config"),
        ]
    }
}

impl Primaries for Rabbitmq {
    /// Returns the nodes that lead a queue.
    fn primaries(&self, cluster: &Cluster) -> Result<Vec<Node>, Error> {
        let answers = self.ask_all(cluster, expressions::LEADS).into_iter();
        let leaders = answers.filter(|(_, said)| said.as_deref() == Ok("true"));
        Ok(leaders.map(|(node, _)| node.clone()).collect())
    }
}

impl Replicas for Rabbitmq {
    fn digests(&self, cluster: &Cluster) -> Result<Vec<Digest>, Error> {
        let answers = self.ask_all(cluster, expressions::REPLICAS).into_iter();
        let digests =
            answers.filter_map(|(node, said)| Some(expressions::digests(node, &said.ok()?)));
        Ok(digests.flatten().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_hold_no_secret_and_dotted_addresses_use_long_names() {
        let words = |addresses: [&str; 2]| {
            let nodes = addresses.map(|address| Node::new("n1", address)).to_vec();
            let rabbitmq = Rabbitmq::new(
                Release::usual(&crate::software::SOFTWARE),
                nodes,
                &Options::default(),
            );
            let words = rabbitmq.daemon(&rabbitmq.nodes[0]).argv.join(" ");
            for secret in [&rabbitmq.password, &rabbitmq.cookie] {
                assert!(!words.contains(secret.reveal()));
            }
            words
        };
        assert!(words(["10.77.0.1", "10.77.0.2"]).contains("rabbit@10.77.0.1 true"));
        assert!(words(["one", "two"]).contains("rabbit@one false"));
    }
}

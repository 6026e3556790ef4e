//! Runs MongoDB on its nodes, as a replica set. If the primary is lost, a majority of the members elects a new one.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Node, Password, Primaries, Processes,
    RemoteExt, System,
};
use kit::{Digest, Excuse, Excused, Login, Replicas, Server, Tls};
use mongodb::bson::doc;

use crate::{Options, connection::Access, digests, errors::words, replica_set};

/// The port on which each server listens for clients and for the other servers.
pub const PORT: u16 = 27017;

/// The database of a run on servers that schism started.
pub(crate) const SPACE: &str = "schism";

const HOME: &str = "/var/lib/schism-mongodb";
const LOG: &str = "/var/log/schism-mongodb.log";
const PID_FILE: &str = "/run/schism-mongodb.pid";
/// The user name with which members log in to each other. The password is the key that they share.
const MEMBER: &str = "__system";
/// The time within which a server must answer.
const ANSWER: Duration = Duration::from_secs(2);
/// The time limit for forming the replica set. This includes the wait until all servers answer.
const BEGIN: Duration = Duration::from_secs(120);

/// The script that finds the `mongod` binary, downloads it if necessary, and runs it.
const SERVER: &str = include_str!("server.sh");

/// The script that creates the directory of a node. It reads the members' shared key from its standard input and stores it there.
const PREPARE: &str = r#"umask 077; mkdir -p "$1/data" && cat >"$1/key""#;

/// MongoDB servers, one on each node.
pub struct Mongodb {
    nodes: Vec<Node>,
    binaries: String,
    key: Password,
    pub(crate) access: Arc<Access>,
}

impl Mongodb {
    /// Returns the system with one server on each of these nodes, and with a new random key. Does nothing on the nodes yet.
    pub fn new(nodes: Vec<Node>, options: &Options) -> Self {
        let key = Password::new(format!("{:032x}", rand::random::<u128>()));
        let login = Login {
            user: Some(MEMBER.to_owned()),
            password: Some(key.clone()),
            tls: Tls::Off,
        };
        let at = Server::on_each(&nodes, PORT);
        Self {
            access: Arc::new(Access::to_ours(at, login)),
            binaries: options.binaries.clone(),
            nodes,
            key,
        }
    }

    /// Creates a command that runs the script `SERVER`. `what` is `install` or `run`, and `run` passes `arguments` to `mongod`.
    fn server(&self, what: &str, arguments: &[&str]) -> Command {
        let words = [what, &self.binaries].into_iter();
        Command::script(SERVER, words.chain(arguments.iter().copied()))
    }
}

impl System for Mongodb {
    kit::one_server_each!(PORT, LOG, Primaries);

    fn name(&self) -> &str {
        "mongodb"
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        let ask = self.server("run", &["--version"]).idempotent();
        let said = cluster.remote(&self.nodes[0].name).run(&ask)?;
        let text = said.text();
        let version = text.lines().next().unwrap_or_default();
        Ok(version.trim_start_matches("db version v").to_owned())
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let install = self.server("install", &[]).root().idempotent();
        let install = install.deadline(Duration::from_secs(300));
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        cluster.on_all(&self.nodes, |node, remote| {
            let prepare = Command::script(PREPARE, [HOME]).root().idempotent();
            remote.run(&prepare.stdin(self.key.reveal()))?;
            remote.run(&Processes::start(self, node))
        })?;
        let begin = || {
            let begun = replica_set::begin(&self.access, &self.nodes);
            kit::block_on(kit::within(BEGIN, begun))
        };
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::await_healthy("MongoDB", &self.nodes[0], LOG, BEGIN, begin, runs)
    }

    /// Returns the time that a recovery may take. An election takes some seconds. Then the old primary rolls back the changes
    /// that never reached the other nodes.
    fn recovers_within(&self) -> Duration {
        Duration::from_secs(60)
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let healthy = || replica_set::healthy(&self.access, &self.nodes);
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::await_all_healthy("MongoDB", LOG, within, healthy, runs)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }

    fn excuses(&self) -> Vec<Excuse> {
        vec![
            Excuse::new(Excused::Outage, "a member that has fallen behind the oldest entry of the oplog needs a new initial sync")
                .after(&["*"])
                .saying("(?i)too stale"),
        ]
    }

    /// Returns the patterns for log lines of the severity "fatal", and for the assertions that the server survives.
    fn leads(&self) -> Vec<String> {
        [r#""s":"F""#, "Tripwire assertion"]
            .map(str::to_owned)
            .to_vec()
    }
}

impl Replicas for Mongodb {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(digests::of(&self.access, &self.nodes, SPACE))
    }
}

impl Daemons for Mongodb {
    fn daemon(&self, _: &Node) -> Daemon {
        let (data, key, port) = (
            format!("{HOME}/data"),
            format!("{HOME}/key"),
            PORT.to_string(),
        );
        let files = ["--dbpath", &data, "--keyFile", &key, "--oplogSize", "200"];
        let network = ["--bind_ip", "0.0.0.0", "--port", &port, "--nounixsocket"];
        let set = ["--replSet", replica_set::NAME];
        let memory = ["--wiredTigerCacheSizeGB", "0.25"];
        let parameters = [
            // By default, the server writes diagnostic data to disk all the time.
            "diagnosticDataCollectionEnabled=false",
            // By default, if a client is gone, its open transaction blocks other clients for a minute.
            "transactionLifetimeLimitSeconds=5",
            // By default, a member needs a minute to notice that it is cut off from its sync source. Replication would stall
            // for that long.
            "oplogFetcherSteadyStateMaxFetcherRestarts=0",
            "oplogNetworkTimeoutBufferSeconds=1",
            // By default, the server continues to serve for a while after the termination signal.
            "shutdownTimeoutMillisForSignaledShutdown=1000",
        ];
        let parameters = parameters.iter().flat_map(|p| ["--setParameter", *p]);
        let fixed = [&files[..], &network, &set, &memory].concat();
        let arguments: Vec<&str> = fixed.into_iter().chain(parameters).collect();
        Daemon {
            argv: self.server("run", &arguments).argv,
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Mongodb {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/data")]
    }
}

impl Primaries for Mongodb {
    /// Returns the server that most members name as the primary.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let ask = async |node: &Node| {
            let admin = self.access.own(node)?;
            let said = admin.run_command(doc! { "hello": 1 }).await;
            let said = said.map_err(|e| words(&e))?;
            said.get_str("primary")
                .map(str::to_owned)
                .map_err(|_| "it does not know of a primary".to_owned())
        };
        let named = kit::ask_all(&self.nodes, ANSWER, ask);
        let named: Vec<String> = named.into_iter().filter_map(|(_, n)| n.ok()).collect();
        Ok(kit::most_named(&self.nodes, &named, |address, node| {
            *address == replica_set::address(node)
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_command_has_the_key_in_it() {
        let node = Node::new("n1", "10.77.0.1");
        let mongodb = Mongodb::new(vec![node.clone()], &Options::default());
        let words = mongodb.daemon(&node).argv.join(" ");
        assert!(words.contains("--replSet schism") && !words.contains(mongodb.key.reveal()));
    }
}

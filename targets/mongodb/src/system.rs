//! Runs MongoDB on its nodes, as a replica set. If the primary is lost, a majority of the members elects a new one.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use control::{
    Administration, Cluster, Command, Daemon, Daemons, DataFiles, Error, Membership, Node,
    Password, Primaries, Processes, RemoteExt, System, Upgrades,
};
use kit::{Digest, Login, Release, Replicas, Server, Tls};
use mongodb::bson::doc;

use crate::{
    Options, administration::PROGRAMS, configuration, connection::Access, digests, errors::words,
    replica_set, software,
};

/// The port on which each server listens for clients and for the other servers.
pub const PORT: u16 = 27017;

/// The database of a run on servers that schism started.
pub(crate) const SPACE: &str = "schism";

pub(crate) const HOME: &str = "/var/lib/schism-mongodb";
const LOG: &str = "/var/log/schism-mongodb.log";
const PID_FILE: &str = "/run/schism-mongodb.pid";
/// The user name with which members log in to each other. The password is the key that they share.
const MEMBER: &str = "__system";
/// The time within which a server must answer.
const ANSWER: Duration = Duration::from_secs(2);
/// The time limit for forming the replica set. This includes the wait until all servers answer.
const BEGIN: Duration = Duration::from_secs(120);

/// The script that creates the directory `$1` of a node, and stores its standard input there as the file `$2`.
const STORE: &str = r#"umask 077; mkdir -p "$1/data" && cat >"$1/$2" && sync "$1/$2" "$1""#;
const CONFIGURATION: &str = "mongod.conf";

/// MongoDB servers, one on each node.
pub struct Mongodb {
    pub(crate) nodes: Vec<Node>,
    pub(crate) release: Release,
    pub(crate) started: AtomicBool,
    key: Password,
    pub(crate) access: Arc<Access>,
}

impl Mongodb {
    /// Returns the system with one server on each of these nodes, and with a new random key. Does nothing on the nodes yet.
    pub fn new(nodes: Vec<Node>, options: &Options) -> Self {
        // This fails only for a relative folder without a working directory.
        let release = software::of_options(options).expect("the folder has an absolute path");
        Self::of_release(nodes, release)
    }

    /// Returns the system like [`new`](Self::new), with the release and the settings that the user chose.
    pub(crate) fn of_release(nodes: Vec<Node>, release: Release) -> Self {
        let key = Password::new(control::token());
        let login = Login {
            user: Some(MEMBER.to_owned()),
            password: Some(key.clone()),
            tls: Tls::Off,
        };
        let at = Server::on_each(&nodes, PORT);
        Self {
            access: Arc::new(Access::to_ours(at, login)),
            release,
            started: AtomicBool::new(false),
            nodes,
            key,
        }
    }
}

impl System for Mongodb {
    fn name(&self) -> &str {
        "mongodb"
    }

    kit::versions_from!(release);

    /// Does nothing: the start puts the release on the nodes.
    fn install(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        self.started.store(true, Ordering::Relaxed);
        let settings = self.release.settings();
        let file = configuration::file(settings);
        let files = [("key", self.key.reveal()), (CONFIGURATION, file.as_str())];
        cluster.on_all(&self.nodes, |node, remote| {
            for (name, text) in files.into_iter().chain(PROGRAMS) {
                let store = Command::script(STORE, [HOME, name]).root().idempotent();
                remote.run(&store.stdin(text))?;
            }
            remote.run(&Processes::start(self, node))
        })?;
        let begin = || {
            let begun =
                replica_set::begin(&self.access, &self.nodes, configuration::of_set(settings));
            kit::block_on(kit::within(BEGIN, begun))
        };
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::await_healthy("MongoDB", &self.nodes[0], LOG, BEGIN, begin, runs)
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let healthy = || replica_set::healthy(&self.access, &self.nodes);
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::await_all_healthy("MongoDB", LOG, within, healthy, runs)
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

    fn processes(&self) -> Option<&dyn Processes> {
        Some(self)
    }

    fn primaries(&self) -> Option<&dyn Primaries> {
        Some(self)
    }

    fn data_files(&self) -> Option<&dyn DataFiles> {
        Some(self)
    }

    fn administration(&self) -> Option<&dyn Administration> {
        Some(self)
    }

    fn membership(&self) -> Option<&dyn Membership> {
        Some(self)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }
}

impl Replicas for Mongodb {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(digests::of(&self.access, &self.nodes, SPACE))
    }
}

impl Daemons for Mongodb {
    fn daemon(&self, _: &Node) -> Daemon {
        let file = format!("{HOME}/{CONFIGURATION}");
        Daemon {
            argv: self
                .release
                .daemon(vec!["mongod".to_owned(), "--config".to_owned(), file]),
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
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/mongod.conf")]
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
        assert!(words.contains("mongod --config") && !words.contains(mongodb.key.reveal()));
    }
}

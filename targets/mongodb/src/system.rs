//! Runs MongoDB on its nodes, as a replica set or a sharded cluster. If a primary is lost, a majority of its set elects a new one.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Layout, Node, Owners, Password, Primaries,
    Processes, RemoteExt, System, Upgrades,
};
use kit::{Digest, Login, Release, Replicas, Server, Tls};
use mongodb::bson::doc;

use crate::{
    Options,
    administration::PROGRAMS,
    configuration,
    connection::Access,
    digests,
    errors::words,
    replica_set, sharding,
    topology::{self, Part, Role},
};

/// The port on which each server listens for clients and for the other servers.
pub(crate) const PORT: u16 = 27017;

/// The database of a run on servers that schism started.
pub(crate) const SPACE: &str = "schism";

pub(crate) const HOME: &str = "/var/lib/schism-mongodb";
const LOG: &str = "/var/log/schism-mongodb.log";
const PID_FILE: &str = "/run/schism-mongodb.pid";
/// The user name with which members log in to each other. The password is the key that they share.
const MEMBER: &str = "__system";
/// The time within which a server must answer.
const ANSWER: Duration = Duration::from_secs(2);
/// The time limit for each step in forming the cluster. This includes the wait until all servers answer.
const BEGIN: Duration = Duration::from_secs(120);

/// The script that creates the directory `$1` of a node, and stores its standard input there as the file `$2`.
const STORE: &str = r#"umask 077; mkdir -p "$1/data" && cat >"$1/$2" && sync "$1/$2" "$1""#;
const CONFIGURATION: &str = "mongod.conf";

/// MongoDB servers, one on each node.
pub(crate) struct Mongodb {
    pub(crate) nodes: Vec<Node>,
    pub(crate) release: Release,
    pub(crate) started: AtomicBool,
    pub(crate) key: Password,
    pub(crate) access: Arc<Access>,
    /// The access to the routers.
    pub(crate) routed: Arc<Access>,
    /// Whether the cluster has shards.
    is_sharded: bool,
}

impl Mongodb {
    /// Returns the system with one server on each of these nodes, and with a new random key. Does nothing on the nodes yet.
    pub(crate) fn new(nodes: Vec<Node>, options: &Options, release: Release) -> Self {
        let key = Password::new(control::token());
        let login = Login {
            user: Some(MEMBER.to_owned()),
            password: Some(key.clone()),
            tls: Tls::Off,
        };
        let access = Access::to_ours(Server::on_each(&nodes, PORT), login);
        Self {
            routed: Arc::new(access.to_routers(sharding::USER)),
            access: Arc::new(access),
            is_sharded: options.sharded,
            release,
            started: AtomicBool::new(false),
            nodes,
            key,
        }
    }

    fn parts(&self) -> Vec<Part> {
        match self.is_sharded {
            true => topology::parts(&self.nodes),
            false => vec![Part::whole(&self.nodes)],
        }
    }

    /// Returns the replica sets, with that of the config servers first.
    fn sets(&self) -> impl Iterator<Item = Part> {
        self.parts()
            .into_iter()
            .filter(|it| it.role != Role::Router)
    }

    pub(crate) fn routers(&self) -> Vec<Node> {
        let parts = self.parts().into_iter();
        parts
            .filter(|it| it.role == Role::Router)
            .flat_map(|it| it.nodes)
            .collect()
    }

    pub(crate) fn part_of(&self, node: &Node) -> Part {
        let own = self.parts().into_iter().find(|it| it.nodes.contains(node));
        own.unwrap_or_else(|| Part::whole(&self.nodes))
    }

    /// Checks that each server of a sharded cluster has a node to itself.
    fn check_nodes(&self) -> Result<(), Error> {
        let hosts = BTreeSet::from_iter(self.nodes.iter().map(|it| &it.address));
        if !self.is_sharded || topology::fits(&self.nodes) && hosts.len() == self.nodes.len() {
            return Ok(());
        }
        Err(Error::Io {
            node: self.nodes[0].name.clone(),
            what: "cannot start a sharded MongoDB".to_owned(),
            reason: format!(
                "it needs a host for each of {}",
                topology::layout().nodes().join(" ")
            ),
        })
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
        self.check_nodes()?;
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        self.started.store(true, Ordering::Relaxed);
        let (settings, mut parts) = (self.release.settings(), self.parts());
        cluster.on_all(&self.nodes, |node, remote| {
            let file = configuration::file(settings, &self.part_of(node), &parts);
            let files = [("key", self.key.reveal()), (CONFIGURATION, file.as_str())];
            for (name, text) in files.into_iter().chain(PROGRAMS) {
                let store = Command::script(STORE, [HOME, name]).root().idempotent();
                remote.run(&store.stdin(text))?;
            }
            remote.run(&Processes::start(self, node))
        })?;
        let runs = || kit::all_run(cluster, self, &self.nodes);
        for set in self.sets() {
            let begin = || {
                let begun = replica_set::begin(
                    &self.access,
                    &set,
                    configuration::of_set(settings, set.role),
                );
                kit::block_on(kit::within(BEGIN, begun)).map_err(kit::Unhealthy::at(&set.nodes[0]))
            };
            kit::check_health("MongoDB", LOG, BEGIN, begin, runs)
                .map_err(control::Illness::into_error)?;
        }
        parts.sort_by_key(|it| it.role == Role::Router);
        parts.iter().try_for_each(|part| {
            let enlist = || {
                kit::block_on(kit::within(BEGIN, self.enlist(part)))
                    .map_err(kit::Unhealthy::at(&part.nodes[0]))
            };
            kit::check_health("MongoDB", LOG, BEGIN, enlist, runs)
                .map_err(control::Illness::into_error)
        })
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let healthy = || {
            self.sets()
                .try_for_each(|set| replica_set::healthy(&self.access, &set.nodes))?;
            self.routes()
        };
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::check_health("MongoDB", LOG, within, healthy, runs)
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

    control::capabilities!(
        processes,
        primaries,
        data_files,
        administration,
        membership,
        replicas
    );

    fn layout(&self) -> Layout {
        match self.is_sharded {
            true => topology::layout(),
            false => Layout::default(),
        }
    }

    fn owners(&self) -> Option<&dyn Owners> {
        self.is_sharded.then_some(self as _)
    }
}

impl Replicas for Mongodb {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(self
            .sets()
            .flat_map(|set| digests::of(&self.access, &set, SPACE))
            .collect())
    }
}

impl Daemons for Mongodb {
    fn daemon(&self, node: &Node) -> Daemon {
        let program = match self.part_of(node).role {
            Role::Router => "mongos",
            _ => "mongod",
        };
        let file = format!("{HOME}/{CONFIGURATION}");
        Daemon {
            argv: self
                .release
                .daemon(vec![program.to_owned(), "--config".to_owned(), file]),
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
    /// Returns, for each replica set, the server that most members name as the primary.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        // The question needs no login, which would take most of its time.
        let anonymous = Access::to_ours(Server::on_each(&self.nodes, PORT), Login::default());
        let ask = async |node: &Node| {
            let admin = anonymous.own(node)?;
            let said = admin.run_command(doc! { "hello": 1 }).await;
            let said = said.map_err(|e| words(&e))?;
            said.get_str("primary")
                .map(str::to_owned)
                .map_err(|_| "it does not know of a primary".to_owned())
        };
        let members = Vec::from_iter(self.sets().flat_map(|set| set.nodes));
        let named = kit::ask_all(&members, ANSWER, ask);
        let named: Vec<String> = named.into_iter().filter_map(|(_, n)| n.ok()).collect();
        let is = |address: &String, node: &Node| *address == replica_set::address(node);
        Ok(self
            .sets()
            .flat_map(|set| kit::most_named(&set.nodes, &named, is))
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use control::{Administration as _, Membership as _};

    use super::*;

    fn sharded(address: fn(&str) -> &str) -> Mongodb {
        let names = topology::layout().nodes();
        Mongodb::new(
            names.iter().map(|it| Node::new(it, address(it))).collect(),
            &Options {
                sharded: true,
                ..Options::default()
            },
            Release::usual(&crate::software::SOFTWARE),
        )
    }

    #[test]
    fn the_lead_stays_in_its_set_and_a_chunk_leaves_its_shard() {
        let mongodb = sharded(|name| name);
        let those = |is: &dyn Fn(&Node) -> bool| {
            Vec::from_iter(
                mongodb
                    .nodes
                    .iter()
                    .filter(|it| is(it))
                    .map(|it| it.name.as_str()),
            )
            .join(" ")
        };
        let [router, config, shard] = [0, 2, 5].map(|at| &mongodb.nodes[at]);
        let chunks = |from: &Node| those(&|to| mongodb.chore_to("move-chunk", from, to).is_some());
        assert_eq!(
            [router, config, shard].map(chunks),
            ["", "", "shard2-1 shard2-2 shard2-3"]
        );
        let leads =
            |from: &Node| those(&|to| to != from && mongodb.move_leader(from, to).is_some());
        assert_eq!(
            [router, config, shard].map(leads),
            ["", "config-2 config-3", "shard1-2 shard1-3"]
        );
        assert_eq!(those(&|it| !mongodb.can_leave(it)), "router-1 router-2");
    }

    #[test]
    fn the_servers_of_a_sharded_cluster_cannot_share_a_host() {
        assert!(sharded(|name| name).check_nodes().is_ok());
        assert!(sharded(|_| "host").check_nodes().is_err());
    }

    #[test]
    fn no_command_has_the_key_in_it() {
        let node = Node::new("n1", "10.77.0.1");
        let mongodb = Mongodb::new(
            vec![node.clone()],
            &Options::default(),
            Release::usual(&crate::software::SOFTWARE),
        );
        let words = mongodb.daemon(&node).argv.join(" ");
        assert!(words.contains("mongod --config") && !words.contains(mongodb.key.reveal()));
    }
}

//! Runs a PostgreSQL cluster that Patroni manages. Each node runs Patroni, PostgreSQL and a member of etcd. These processes are
//! killed together, and start again together. The members of etcd can also have nodes of their own.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Layout, Node, Password, Primaries,
    Processes, RemoteExt, Replicas, System,
};
use kit::{Login, Release, Server, Tls};

use super::{
    configuration::{self, ETCD, REST},
    store,
};
use crate::{
    PORT, Replication,
    connection::Access,
    health::{self, COUNT_STARVED, Unhealthy},
    product::SPACE,
    replicas::Copies,
    software::{self, SOFTWARE},
    system,
};

pub(super) const HOME: &str = "/var/lib/schism-patroni";
const LOG: &str = "/var/log/schism-patroni.log";
const PID_FILE: &str = "/run/schism-patroni.pid";
/// The port at which the members of etcd talk to each other.
const PEERS: u16 = 2380;

/// A script that creates the directory $1 on a node, and stores its standard input there as Patroni's configuration.
///
/// [`script`] prepends definitions to each script in this file: `$user` is the user who runs the servers, and the function
/// `binaries` sets `$bin` to the directory of PostgreSQL's programs.
const PREPARE: &str = r#"
binaries postgres && umask 077 && mkdir -p "$1/etcd" "$1/data" && cat >"$1/patroni.yaml" && chown -R "$user" "$1" || exit 1
# A disk for faults may be mounted there. pg_basebackup keeps the mode of such a directory, which PostgreSQL would refuse.
chmod 700 "$1/data"
"#;

/// A script that runs Patroni and a member of etcd. $1 is the directory of the node, and the other arguments are passed to etcd.
/// Without any, etcd does not run.
///
/// Patroni detaches the PostgreSQL server that it starts, so schism would not find the server among Patroni's children. To avoid
/// this, Patroni runs as PID 1 of a new PID namespace: PID 1 becomes the parent of all detached processes. Patroni is designed to
/// run as PID 1. etcd exits after an error of its disk, and is then started again, as a service manager would do.
const RUN: &str = r#"
home=$1
binaries postgres || exit 1
shift
export home bin user
# In the new namespace, the PID in an old lock may be that of another process.
rm -f "$home"/.s.PGSQL.*.lock
unshare --pid --fork --kill-child --mount-proc --propagation slave sh -c '
  group=$(id -g "$user")
  while [ $# -gt 0 ]; do
    setpriv --reuid "$user" --regid "$group" --init-groups etcd "$@"
    sleep 1
  done >>"$home/etcd.log" 2>&1 &
  cd / && exec setpriv --reuid "$user" --regid "$group" --init-groups \
    env PATRONI_POSTGRESQL_BIN_DIR="$bin" patroni "$home/patroni.yaml"' patroni "$@" &
all=$!
# unshare ignores TERM while it waits, so forward the signal to its child.
trap 'kill -TERM $(cat "/proc/$all/task/$all/children")' TERM
while kill -0 "$all" 2>/dev/null; do wait "$all"; done
"#;

/// A Python program that prints the members, as the Patroni at the address in its argument knows them.
const MEMBERS: &str = "
import http.client, sys
patroni = http.client.HTTPConnection(sys.argv[1], timeout=5)
patroni.request('GET', '/cluster')
print(patroni.getresponse().read().decode())
";

/// Checks that a standby may take over from the primary. Commits can succeed some seconds before Patroni has recorded one.
fn has_successor(cluster: &Cluster, leader: &Node) -> Result<(), String> {
    let at = format!("{}:{REST}", leader.address);
    let ask = Command::new(["python3", "-c", MEMBERS, at.as_str()]).idempotent();
    let said = cluster
        .remote(&leader.name)
        .run(&ask)
        .map_err(|e| e.to_string())?;
    match said.text().contains("sync_standby") {
        true => Ok(()),
        false => Err("Patroni has recorded no synchronous standby".to_owned()),
    }
}

/// Creates a command like [`software::script`], for the PostgreSQL that the node has installed.
fn script(text: &str, args: impl IntoIterator<Item = String>) -> Command {
    software::script(&Release::usual(&SOFTWARE), text, args)
}

/// PostgreSQL with Patroni and etcd, one of each on every node.
pub(crate) struct Patroni {
    nodes: Vec<Node>,
    /// Further nodes, which run etcd in place of the servers.
    pub(super) stores: Vec<Node>,
    /// The nodes that the options ask for.
    pub(super) wanted: Layout,
    replication: Replication,
    password: Password,
    pub(super) access: Arc<Access>,
    copies: Copies,
}

impl Patroni {
    /// Returns the system on these nodes, with a new random password. Does nothing on the nodes yet.
    pub(crate) fn new(nodes: Vec<Node>, replication: Replication) -> Result<Self, String> {
        let password = Password::new(control::token());
        let login = Login {
            user: None,
            password: Some(password.clone()),
            tls: Tls::Off,
        };
        let at = Server::on_each(&nodes, PORT);
        let access = Arc::new(Access::new(at, &login, None, "postgres")?);
        Ok(Self {
            copies: Copies {
                access: Arc::clone(&access),
                nodes: nodes.clone(),
                space: SPACE.to_owned(),
            },
            access,
            stores: Vec::new(),
            wanted: Layout::default(),
            nodes,
            replication,
            password,
        })
    }

    fn all(&self) -> Vec<Node> {
        [&self.nodes[..], &self.stores].concat()
    }

    /// Returns the nodes that run etcd.
    fn voters(&self) -> &[Node] {
        if self.stores.is_empty() {
            &self.nodes
        } else {
            &self.stores
        }
    }

    /// Checks that all nodes follow one primary, and that the primary has enough synchronous standbys to acknowledge a commit.
    fn healthy(&self, cluster: &Cluster) -> Result<(), Unhealthy> {
        for (node, answer) in store::leading(&self.stores) {
            answer.map_err(|why| (node, why))?;
        }
        let leader = health::whole(system::positions(&self.access, &self.nodes))?;
        let waited = self.replication.standbys(self.nodes.len());
        match system::synchronous(&self.access, &leader) {
            Ok(_) if waited == 0 => Ok(()),
            Ok(synchronous) if synchronous >= waited => {
                has_successor(cluster, &leader).map_err(|why| (leader, why))
            }
            Ok(fewer) => Err((
                leader,
                format!("{fewer} of {waited} standbys are synchronous"),
            )),
            Err(why) => Err((leader, why)),
        }
    }
}

impl System for Patroni {
    fn name(&self) -> &str {
        "patroni"
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        let ask = r#"binaries postgres && echo "$(patroni --version | sed 's/patroni //') over $("$bin/postgres" -V)""#;
        let ask = script(ask, []);
        let said = cluster.remote(&self.nodes[0].name).run(&ask)?;
        Ok(said.text().trim().to_owned())
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let server = software::install(&Release::usual(&SOFTWARE));
        let store = kit::install("etcd", "etcd", &["etcd-server"]);
        let patroni = kit::install("Patroni", "patroni", &["patroni"]);
        cluster.on_all(cluster.nodes(), |node, remote| {
            if self.stores.contains(node) {
                return remote.run(&store).map(drop);
            }
            [&server, &store, &patroni]
                .into_iter()
                .try_for_each(|install| remote.run(install).map(drop))
        })
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.all())?;
        cluster.on_all(&self.stores, |node, remote| {
            remote.run(&Command::script(r#"mkdir -p "$1/etcd""#, [HOME]).root())?;
            remote.run(&Processes::start(self, node))
        })?;
        cluster.on_all(&self.nodes, |node, remote| {
            let text = configuration::text(
                node,
                &self.nodes,
                self.voters(),
                self.replication,
                &self.password,
            );
            let prepare = script(&format!("{PREPARE}{COUNT_STARVED}"), [HOME.to_owned()]);
            remote.run(&prepare.stdin(text))?;
            remote.run(&Processes::start(self, node))
        })
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let healthy = || self.healthy(cluster);
        let runs = || kit::all_run(cluster, self, &self.all());
        kit::check_health("Patroni", LOG, within, healthy, runs)
            .map_err(control::Illness::into_error)
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.all())
    }

    fn client_port(&self, node: &Node) -> u16 {
        if self.stores.contains(node) {
            ETCD
        } else {
            PORT
        }
    }

    fn layout(&self) -> Layout {
        match (self.nodes.len(), self.stores.len()) {
            (0, _) => self.wanted.clone(),
            (_, 0) => Layout::default(),
            (servers, members) => store::layout(servers, members),
        }
    }

    control::capabilities!(processes, primaries, data_files);

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.copies.several()
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        let beside = self.stores.is_empty().then(|| format!("{HOME}/etcd.log"));
        [LOG.to_owned()].into_iter().chain(beside).collect()
    }
}

impl Daemons for Patroni {
    fn daemon(&self, node: &Node) -> Daemon {
        let at = |address: &str, port: u16| format!("http://{address}:{port}");
        let members: Vec<String> = self
            .voters()
            .iter()
            .map(|n| format!("{}={}", n.name, at(&n.address, PEERS)))
            .collect();
        let (peer, client) = (at(&node.address, PEERS), at(&node.address, ETCD));
        let data = format!("{HOME}/etcd/data");
        let store = [
            ("--name", &node.name),
            ("--data-dir", &data),
            ("--listen-peer-urls", &peer),
            ("--initial-advertise-peer-urls", &peer),
            ("--listen-client-urls", &client),
            ("--advertise-client-urls", &client),
            ("--initial-cluster", &members.join(",")),
        ];
        let store = store
            .into_iter()
            .flat_map(|(option, value)| [option.to_owned(), value.clone()]);
        let argv = match &self.stores[..] {
            [] => script(RUN, [HOME.to_owned()].into_iter().chain(store)).argv,
            stores if stores.contains(node) => {
                ["etcd".to_owned()].into_iter().chain(store).collect()
            }
            _ => script(RUN, [HOME.to_owned()]).argv,
        };
        Daemon {
            argv,
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }

    fn replaced(&self, node: &Node) -> Option<Command> {
        (!self.stores.contains(node)).then(|| health::replaced(HOME, LOG))
    }
}

impl DataFiles for Patroni {
    fn directories(&self, node: &Node) -> Vec<String> {
        let (data, etcd) = (format!("{HOME}/data"), format!("{HOME}/etcd"));
        match &self.stores[..] {
            [] => vec![data, etcd],
            stores if stores.contains(node) => vec![etcd],
            _ => vec![data],
        }
    }
    fn configuration(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/patroni.yaml")]
    }
}

impl Primaries for Patroni {
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let mut leaders = system::leaders(&self.access, &self.nodes);
        let stores = store::leading(&self.stores).into_iter();
        leaders.extend(stores.filter(|it| it.1 == Ok(true)).map(|it| it.0));
        Ok(leaders)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_command_has_the_password_in_it() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let nodes = (1..=3).map(node).collect();
        let patroni = Patroni::new(nodes, Replication::Quorum).expect("TLS is off");
        let words = patroni.daemon(&patroni.nodes[1]).argv.join(" ");
        assert!(!words.contains(patroni.password.reveal()));
        assert!(words.contains("n3=http://10.77.0.3:2380"), "{words}");
    }
}

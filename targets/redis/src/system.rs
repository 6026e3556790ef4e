//! Runs Redis on its nodes, in one of four arrangements: a single server; a primary with replicas; a Redis Cluster; or several
//! independent servers. With a primary and replicas, sentinels run beside the servers or on nodes of their own. If the primary is lost,
//! a majority of the sentinels promotes a replica.

use std::{
    net::{SocketAddr, ToSocketAddrs},
    sync::Arc,
    time::Duration,
};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Illness, Layout, Membership, Node,
    Owners, Password, Primaries, Processes, RemoteExt, Replicas, System, Upgrades,
};
use kit::{Complaint, Login, Release, Server, Tls};

use crate::{
    Options, configuration,
    connection::{Access, Guide},
    digest, health, roles,
    slots::Share,
    software::PROGRAMS,
};

/// The port at which servers serve clients.
pub(crate) const PORT: u16 = 6379;
/// The port at which sentinels tell clients which server is the primary.
pub(crate) const SENTINEL_PORT: u16 = 26379;

/// The prefix of all keys on servers that schism started.
pub(crate) const SPACE: &str = "schism";

/// The directory of a server and its sentinel.
pub(crate) const HOME: &str = "/var/lib/schism-redis";
const LOG: &str = "/var/log/schism-redis.log";
const PID_FILE: &str = "/run/schism-redis.pid";
/// The time within which a server must answer.
pub(crate) const ANSWER: Duration = Duration::from_secs(2);

/// Creates the directory `$1` on a node, with one configuration file for the server and one for the sentinel. Both configurations
/// come from standard input, separated by `--- sentinel`. When the primary changes, the server and the sentinel each rewrite their
/// own file. The files that end in `.first` stay as they are.
const PREPARE: &str = r#"
umask 077
mkdir -p "$1/data" && cd "$1" && all=$(cat) || exit 1
printf '%s\n' "${all%%--- sentinel*}" >redis.conf
case $all in
  *"--- sentinel"*) printf '%s\n' "${all#*--- sentinel}" >sentinel.conf ;;
  *) : >sentinel.conf ;;
esac
cp redis.conf redis.first && cp sentinel.conf sentinel.first
"#;

/// Runs a server. The sentinel, if there is one, runs as a child process of the server, so that both end together. If the
/// sentinel of an earlier server is still running, the script first kills that old sentinel.
const RUN: &str = r#"
cd "$1" || exit 1
if [ -s sentinel.conf ]; then
  read -r old 2>/dev/null <sentinel.pid && [ "$(cat "/proc/$old/comm" 2>/dev/null)" = "$family-sentinel" ] && kill -9 "$old"
  if has "$family-sentinel"; then
    "$family-sentinel" "$1/sentinel.conf" &
  else
    "$family-server" "$1/sentinel.conf" --sentinel &
  fi
  echo $! >sentinel.pid
fi
exec "$family-server" "$1/redis.conf"
"#;

/// Runs a sentinel on a node of its own. It keeps its votes in its configuration, so that file is the node's data.
const WATCH: &str = r#"
cd "$1" || exit 1
[ -e data/sentinel.conf ] || { cp sentinel.first data/sentinel.conf && sync data/sentinel.conf data; } || exit 1
exec "$family-server" "$1/data/sentinel.conf" --sentinel
"#;

/// Joins running servers into a Redis Cluster. The script reads their password from its standard input.
const JOIN: &str = r#"
REDISCLI_AUTH=$(cat) && export REDISCLI_AUTH
replicas=$1
shift
said=$(timeout 60 "$family-cli" --cluster create "$@" --cluster-replicas "$replicas" --cluster-yes 2>&1) && exit 0
printf '%s\n' "$said" | tail -n 5 >&2
exit 1
"#;
/// The time limit for all servers to start answering. They can be joined into a cluster only after that.
const START: Duration = Duration::from_secs(60);

/// Replaces the host name of a node by its IPv4 address, if it has one. Sentinels and clusters refuse host names.
fn by_number(node: Node) -> Node {
    let found = (node.address.as_str(), PORT).to_socket_addrs();
    match found.into_iter().flatten().find(SocketAddr::is_ipv4) {
        Some(found) => Node::new(node.name, found.ip().to_string()),
        None => node,
    }
}

/// Redis servers, one on each node.
pub(crate) struct Redis {
    /// The nodes that have a server.
    pub(crate) nodes: Vec<Node>,
    pub(crate) release: Release,
    options: Options,
    /// The number of replicas of each primary.
    pub(crate) replicas: usize,
    password: Password,
    pub(crate) access: Arc<Access>,
}

impl Redis {
    /// Returns the system with one server on each of these nodes, and with a new random password. Each primary has `replicas`
    /// replicas, and the `sentinels` are further nodes. Does nothing on the nodes yet.
    pub(crate) fn new(
        release: Release,
        nodes: Vec<Node>,
        sentinels: Vec<Node>,
        options: &Options,
        replicas: usize,
    ) -> Self {
        let nodes: Vec<Node> = nodes.into_iter().map(by_number).collect();
        let password = Password::new(control::token());
        let login = Login {
            user: None,
            password: Some(password.clone()),
            tls: Tls::Off,
        };
        let at = Server::on_each(&nodes, PORT);
        let guide = Guide::of(options.topology, nodes.len());
        let mut access = Access::new(at, login, guide);
        access.sentinels = sentinels.into_iter().map(by_number).collect();
        Self {
            access: Arc::new(access),
            options: options.clone(),
            nodes,
            release,
            replicas,
            password,
        }
    }

    /// Returns the servers and the sentinels.
    fn all(&self) -> Vec<Node> {
        [&self.nodes[..], &self.access.sentinels].concat()
    }

    /// Returns whether a node runs only a sentinel.
    pub(crate) fn is_sentinel(&self, node: &Node) -> bool {
        self.access.sentinels.iter().any(|it| it.name == node.name)
    }

    /// Waits until all servers answer, and then joins them into a Redis Cluster.
    fn join(&self, cluster: &Cluster) -> Result<(), Error> {
        let answers =
            || self.each::<String>(async |node| Ok(self.access.own(node).await.map(drop)?));
        self.await_that(cluster, START, answers)
            .map_err(Illness::into_error)?;
        let places = self.nodes.iter().map(|n| format!("{}:{PORT}", n.address));
        let args = std::iter::once(self.replicas.to_string()).chain(places);
        let join = self
            .release
            .script(&format!("{PROGRAMS}{JOIN}"), args)
            .root();
        let join = join
            .stdin(self.password.reveal())
            .deadline(Duration::from_secs(70));
        cluster.remote(&self.nodes[0].name).run(&join)?;
        let replicas = &self.nodes[self.layout().groups().len()..];
        cluster.on_all(replicas, |node, remote| remote.run(&self.enter_shard(node)))
    }

    /// Checks that no move of a slot is half done. Redis leaves such a move to its operator, so this finishes it for the next check.
    fn finish_moves(&self, cluster: &Cluster) -> Result<(), (Node, Complaint)> {
        if self.access.guide() != Guide::Cluster {
            return Ok(());
        }
        let rest = self.each(async |node| health::rests(&self.access, node).await);
        rest.map_err(
            |(node, why)| match cluster.remote(&node.name).run(&self.fix(&node)) {
                Ok(_) => (node, why),
                Err(error) => (node, error.to_string().into()),
            },
        )
    }

    /// Checks all nodes at the same time, and returns the first error.
    fn each<E: From<String> + Into<Complaint>>(
        &self,
        ask: impl AsyncFn(&Node) -> Result<(), E>,
    ) -> Result<(), (Node, Complaint)> {
        let mut answers = kit::ask_all(&self.nodes, ANSWER, ask).into_iter();
        answers.try_for_each(|(node, answer)| answer.map_err(|why| (node, why.into())))
    }

    fn await_that(
        &self,
        cluster: &Cluster,
        within: Duration,
        healthy: impl FnMut() -> Result<(), (Node, Complaint)>,
    ) -> Result<(), Illness> {
        let runs = || kit::all_run(cluster, self, &self.all());
        kit::check_health("Redis", LOG, within, healthy, runs)
    }
}

impl System for Redis {
    fn name(&self) -> &str {
        "redis"
    }

    kit::versions_from!(release);

    fn server(&self) -> Option<&str> {
        self.release
            .is_usual()
            .then_some(match self.access.guide() == Guide::Sentinel {
                true => "redis-sentinel",
                false => "redis-server",
            })
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        if !self.release.is_usual() {
            return Ok(());
        }
        let both = kit::install(
            "Redis",
            "redis-sentinel",
            &["redis-server", "redis-sentinel"],
        );
        if self.nodes.is_empty() {
            // This is the machine of a lab, whose nodes can install nothing. If they need sentinels and lack them, they say so.
            let _ = cluster.on_all(cluster.nodes(), |_, remote| remote.run(&both));
        }
        let install = match self.access.guide() == Guide::Sentinel {
            true => both,
            false => kit::install("Redis", "redis-server", &["redis-server"]),
        };
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.all())?;
        self.release.prepare(cluster)?;
        cluster.on_all(&self.all(), |node, remote| {
            let prepare = Command::script(PREPARE, [HOME.to_owned()]).root();
            let (nodes, guide) = (
                (&self.nodes[..], &self.access.sentinels[..]),
                self.access.guide(),
            );
            let settings = self.release.settings();
            let text =
                configuration::text(node, nodes, guide, &self.options, &self.password, settings);
            remote.run(&prepare.idempotent().stdin(text))?;
            remote.run(&Processes::start(self, node))
        })?;
        match self.access.guide() {
            Guide::Cluster => self.join(cluster),
            Guide::Nobody | Guide::Sentinel => Ok(()),
        }
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.check_health(cluster, within)
            .map_err(Illness::into_error)
    }

    fn check_health(&self, cluster: &Cluster, within: Duration) -> Result<(), Illness> {
        let (access, servers) = (&self.access, self.nodes.len());
        let look = async |node: &Node| health::look(access, node, servers, self.replicas).await;
        // A node that has a problem of its own is named before the nodes that only miss it.
        self.await_that(cluster, within, || {
            self.each(async |node| health::answers(access, node).await)?;
            self.each(async |node| health::remembers(access, node).await)?;
            self.each(async |node| health::follows(access, node).await)?;
            self.each(look)?;
            let sentinels = &access.sentinels;
            let watches =
                async |node: &Node| health::sentinel(access, node, servers, sentinels.len()).await;
            for (node, answer) in kit::ask_all(sentinels, ANSWER, watches) {
                answer.map_err(|why| (node, why.into()))?;
            }
            self.finish_moves(cluster)
        })
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.all())?;
        self.release.clear(cluster)
    }

    fn client_port(&self, node: &Node) -> u16 {
        if self.is_sentinel(node) {
            SENTINEL_PORT
        } else {
            PORT
        }
    }

    fn layout(&self) -> Layout {
        match (self.nodes.len(), self.access.sentinels.len()) {
            (0, _) => roles::wanted(&self.options),
            _ if self.access.guide() == Guide::Cluster => roles::shards(&self.nodes, self.replicas),
            (_, 0) => Layout::default(),
            (servers, sentinels) => roles::watched(servers, sentinels),
        }
    }

    fn owners(&self) -> Option<&dyn Owners> {
        (self.access.guide() == Guide::Cluster).then_some(self)
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned()]
    }

    control::capabilities!(processes, primaries, data_files, administration);

    /// Only a server whose data another one has can leave.
    fn membership(&self) -> Option<&dyn Membership> {
        (self.replicas > 0 || self.nodes.is_empty()).then_some(self)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        (self.replicas > 0).then_some(self)
    }
}

impl Replicas for Redis {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        Ok(digest::all(&self.access, &self.nodes, SPACE))
    }
}

impl Daemons for Redis {
    fn daemon(&self, node: &Node) -> Daemon {
        let run = if self.is_sentinel(node) { WATCH } else { RUN };
        let run = self.release.script(&format!("{PROGRAMS}{run}"), [HOME]);
        Daemon {
            argv: self.release.daemon(run.argv),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Redis {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/data")]
    }
    fn configuration(&self, node: &Node) -> Vec<String> {
        if self.is_sentinel(node) {
            return vec![format!("{HOME}/data/sentinel.conf")];
        }
        vec![
            format!("{HOME}/redis.conf"),
            format!("{HOME}/sentinel.conf"),
        ]
    }
}

impl Primaries for Redis {
    fn fails_over(&self, layout: &control::Layout) -> bool {
        crate::attached::may_have_sentinels(layout)
    }

    /// Returns the servers that at least half of the answering sentinels name as the primary. In a Redis Cluster, returns the
    /// servers that own hash slots according to at least half of the answering servers.
    fn primaries(&self, cluster: &Cluster) -> Result<Vec<Node>, Error> {
        if self.access.guide() == Guide::Nobody {
            return Ok(cluster.nodes().to_vec());
        }
        let ask = async |node: &Node| self.access.shares(node).await;
        let asked = match &self.access.sentinels[..] {
            [] => &self.nodes[..],
            sentinels => sentinels,
        };
        let named = kit::ask_all(asked, ANSWER, ask).into_iter();
        let named: Vec<_> = named.filter_map(|(_, shares)| shares.ok()).collect();
        let votes = |node: &Node| {
            let names = |shares: &&Vec<Share>| shares.iter().any(|s| s.primary.0 == node.address);
            named.iter().filter(names).count()
        };
        let leads = |node: &&Node| votes(node) > 0 && votes(node) * 2 >= named.len();
        // `cluster` knows its nodes by host name, but `self.nodes` has IP addresses. So return the nodes of `cluster`.
        let named = |node: &Node| cluster.remote(&node.name).node().clone();
        Ok(self.nodes.iter().filter(leads).map(named).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_command_has_the_password_in_it() {
        let node = Node::new("n1", "10.77.0.1");
        let redis = Redis::new(
            Release::usual(&crate::software::SOFTWARE),
            vec![node],
            Vec::new(),
            &Options::default(),
            0,
        );
        let words = redis.daemon(&redis.nodes[0]).argv.join(" ");
        assert!(!words.contains(redis.password.reveal()));
    }
}

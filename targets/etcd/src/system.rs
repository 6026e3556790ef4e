//! Runs etcd on the nodes of a cluster, with one member on each node.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    net::{IpAddr, SocketAddr, ToSocketAddrs},
    time::Duration,
};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Excuse, Excused, Node, Primaries, Remote,
    RemoteExt, System, Upgrades,
};
use kit::Release;
use serde_json::{Value, json};

use crate::{
    access::Access,
    software::{self, ETCD, SPELL},
};

/// The port at which members serve clients.
pub const CLIENT_PORT: u16 = 2379;
/// The port at which members talk to each other.
pub(crate) const PEER_PORT: u16 = 2380;

pub(crate) const HOME: &str = "/var/lib/schism-etcd";
const LOG: &str = "/var/log/schism-etcd.log";
const PID_FILE: &str = "/run/schism-etcd.pid";

/// Matches the log lines with which etcd's own checks report that members differ.
pub(crate) const LEADS: &str = "found different hash|found data inconsistency|found hash mismatch|then hashes must match\
    |from follower must be less than";

/// Returns the URL at which the other members reach a member.
pub(crate) fn peer_url(node: &Node) -> String {
    format!("http://{}:{PEER_PORT}", node.address)
}

/// Parses `said`, the output of `etcd --version`. Returns the version if it is older than 3.4, and `None` otherwise. Versions
/// before 3.4 lack options and API paths that schism uses.
fn too_old(said: &str) -> Option<&str> {
    let version = said.lines().next()?.strip_prefix("etcd Version: ")?;
    let numbers = numbers(version);
    (numbers.get(..2)? < &[3, 4][..]).then_some(version)
}

/// Returns the numbers with which a version begins: `[3, 6]` for `3.6.0-rc.1`.
pub(crate) fn numbers(version: &str) -> Vec<u32> {
    version
        .split('.')
        .map_while(|part| part.parse().ok())
        .collect()
}

/// A cluster of etcd members with a static configuration, one member on each node.
#[derive(Debug, Clone)]
pub struct Etcd {
    nodes: Vec<Node>,
    /// The IP address of each host. etcd refuses to listen at a host name.
    addresses: BTreeMap<String, IpAddr>,
    /// The number of raft entries after which a member takes a snapshot; `None` for etcd's default.
    pub(crate) snapshot_count: Option<u64>,
    pub(crate) release: Release,
}

impl Etcd {
    /// Returns the system with one member on each of these nodes. Does nothing on the nodes yet.
    pub fn new(nodes: Vec<Node>) -> Self {
        let look_up = |node: &Node| {
            let found = (node.address.as_str(), 0).to_socket_addrs().ok()?;
            Some((
                node.address.clone(),
                found.min_by_key(SocketAddr::is_ipv6)?.ip(),
            ))
        };
        let addresses = nodes.iter().filter_map(look_up).collect();
        Self {
            nodes,
            addresses,
            snapshot_count: None,
            release: Release::usual(&ETCD),
        }
    }

    /// Sends a request to all members, and returns those that fail, each with its error.
    fn failing(&self, path: &'static str, body: &Value) -> Vec<(Node, String)> {
        let asked = Access::default()
            .ask_all(&self.nodes, path, body)
            .into_iter();
        asked
            .filter_map(|(node, answer)| Some((node, answer.err()?)))
            .collect()
    }

    /// Returns the URL at which a member listens.
    fn listens(&self, node: &Node, port: u16) -> String {
        match self.addresses.get(&node.address) {
            Some(ip) => format!("http://{}", SocketAddr::new(*ip, port)),
            None => format!("http://{}:{port}", node.address),
        }
    }

    /// Returns all members as `NAME=URL`, separated by commas.
    fn members(&self) -> String {
        let members = self.nodes.iter();
        let members = members.map(|n| format!("{}={}", n.name, peer_url(n)));
        members.collect::<Vec<_>>().join(",")
    }

    /// Returns the daemon of a member. `cluster` is the initial state of the cluster (`new` or `existing`), and `members` lists
    /// all members of the cluster. etcd ignores `cluster` and `members` if the member already has data.
    pub(crate) fn started_as(&self, node: &Node, cluster: &str, members: &str) -> Daemon {
        let client = format!("http://{}:{CLIENT_PORT}", node.address);
        let (name, own) = (node.name.as_str(), peer_url(node));
        let data = Self::data();
        // In milliseconds. Faults last only seconds, so a cluster gets half of etcd's defaults. A single member cannot lose its
        // leadership, and only waits for the timeout at each start.
        let (heartbeat, election) = match self.nodes.len() {
            1 => ("10", "50"),
            _ => ("50", "500"),
        };
        let argv = [
            "etcd",
            "--name",
            name,
            "--data-dir",
            &data,
            "--listen-peer-urls",
            &self.listens(node, PEER_PORT),
            "--initial-advertise-peer-urls",
            &own,
            "--listen-client-urls",
            &self.listens(node, CLIENT_PORT),
            "--advertise-client-urls",
            &client,
            "--initial-cluster",
            members,
            "--initial-cluster-state",
            cluster,
            "--initial-cluster-token",
            "schism",
            "--heartbeat-interval",
            heartbeat,
            "--election-timeout",
            election,
            "--logger",
            "zap",
            "--log-outputs",
            "stderr",
        ];
        let flags = software::flags(&self.release, self.snapshot_count);
        let mut argv = Vec::from_iter(argv.map(str::to_owned).into_iter().chain(flags));
        let secrets = software::secrets(&self.release);
        for (flag, _) in &secrets {
            // etcd refuses a variable beside its flag.
            if let Some(at) = argv.iter().position(|it| it == flag) {
                argv.drain(at..=at + 1);
            }
        }
        if !self.release.settings().is_empty() {
            argv = Command::script(&format!(r#"{SPELL}exec "$@""#), argv).argv;
        }
        let env = (!secrets.is_empty()).then(|| "env".to_owned()).into_iter();
        let env = env.chain(secrets.into_iter().map(|it| it.1));
        Daemon {
            argv: env.chain(self.release.daemon(argv)).collect(),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }

    /// Checks that the release which a node has selected is new enough, and accepts the settings.
    fn check(&self, node: &Node, remote: &dyn Remote) -> Result<(), Error> {
        // etcd ignores a variable that it does not know.
        const KNOWS: &str = r#"! etcd "$1=" --version 2>&1 | grep 'not defined' >&2"#;
        for (flag, _) in software::secrets(&self.release) {
            remote.run(&self.release.script(KNOWS, [flag]).root().idempotent())?;
        }
        let flags = software::flags(&self.release, None);
        let ask = self.release.script(
            &format!(
                r#"{SPELL}said=$(etcd "$@" --version 2>&1) && echo "$said" && exit
echo "$said" | head -n 1 >&2; exit 1"#
            ),
            flags,
        );
        let said = remote.exec(&ask.root().idempotent())?;
        let (what, reason) = match too_old(&said.text()) {
            Some(version) => (
                format!("etcd {version} is too old"),
                "use 3.4 or newer: --set target.version=latest".to_owned(),
            ),
            None if said.success() => return Ok(()),
            None => (
                "etcd does not start with these settings".to_owned(),
                said.complaint(),
            ),
        };
        let node = node.name.clone();
        Err(Error::Io { node, what, reason })
    }

    pub(crate) fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Returns the directory with the data of a member.
    pub(crate) fn data() -> String {
        format!("{HOME}/data")
    }
}

impl System for Etcd {
    fn name(&self) -> &str {
        "etcd"
    }

    kit::versions_from!(release);

    fn server(&self) -> Option<&str> {
        self.release.is_usual().then_some("etcd")
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let both = kit::install("etcd", "etcd", &["etcd-server", "etcd-client"]);
        let client = kit::install("etcdctl", "etcdctl", &["etcd-client"]);
        cluster.on_all(cluster.nodes(), |_, remote| match self.release.is_usual() {
            true => remote.run(&both),
            // Only some faults need `etcdctl`, and they say so if it is missing.
            false => remote.exec(&client),
        })
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        cluster.on_all(&self.nodes, |node, remote| {
            // A setting that the second release refuses must not look like a failed upgrade.
            if let Some(upgrades) = self.upgrades() {
                remote.run(&upgrades.select(node, true))?;
                self.check(node, remote)?;
                remote.run(&upgrades.select(node, false))?;
            }
            self.check(node, remote)
        })?;
        cluster.on_all(&self.nodes, |node, remote| {
            remote.run(&self.daemon(node).start())
        })
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        let blamed = RefCell::new(None);
        let healthy = || {
            // A linearizable read succeeds only if the member knows a leader and there is a quorum.
            let sick = self.failing("kv/range", &json!({ "key": "AA==" }));
            let said: Vec<String> = sick
                .iter()
                .map(|(node, why)| format!("{node}: {why}"))
                .collect();
            blamed.replace(sick.into_iter().next().map(|(node, _)| node));
            match said.is_empty() {
                true => Ok(()),
                false => Err((self.nodes[0].clone(), said.join("; "))),
            }
        };
        let runs = || kit::all_run(cluster, self, &self.nodes).inspect_err(|_| drop(blamed.take()));
        let mut waited = kit::check_health("etcd", LOG, within, healthy, runs)
            .map_err(control::Illness::into_error);
        if let (Err(Error::Io { node, .. }), Some(sick)) = (&mut waited, blamed.take()) {
            // Without a quorum all members fail. The cause is then a member that does not even tell its status.
            let silent = self
                .failing("maintenance/status", &json!({}))
                .into_iter()
                .next();
            *node = silent.map_or(sick, |(silent, _)| silent).name;
        }
        waited
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.clear(cluster)
    }

    fn client_port(&self, _: &Node) -> u16 {
        CLIENT_PORT
    }

    control::capabilities!(
        processes,
        primaries,
        administration,
        membership,
        data_files,
        replicas
    );

    fn catalogues(&self, _: &Cluster) -> Option<Result<Vec<control::Digest>, Error>> {
        let each = self.nodes.iter().filter_map(crate::catalogue::of);
        Some(Ok(each.flatten().collect()))
    }

    fn excuses(&self) -> Vec<Excuse> {
        // Source: "Data Corruption" in etcd's documentation.
        let is_check = |name: &String| {
            name.contains("corrupt-check-time") || name.contains("compact-hash-check")
        };
        let why = "etcd takes no writes once its own check has found a damaged member";
        let alarm = Excuse::new(Excused::Outage, why).after(&["corrupt", "disk"]);
        let alarm = alarm.on_any_node().saying("etcdserver: corrupt cluster");
        Vec::from_iter(
            self.release
                .settings()
                .keys()
                .any(is_check)
                .then_some(alarm),
        )
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned()]
    }
}

impl Daemons for Etcd {
    fn daemon(&self, node: &Node) -> Daemon {
        self.started_as(node, "new", &self.members())
    }
    fn bypasses_libc(&self) -> bool {
        // etcd is written in Go, and programs in Go read the clock without the C library.
        true
    }
}

impl DataFiles for Etcd {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![Self::data()]
    }
}

impl Primaries for Etcd {
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        Ok(Access::default().leaders(&self.nodes))
    }
}

/// Returns the member's Raft term if its own status says that it is the leader, and `None` otherwise.
pub(crate) fn leads_in_term(status: &Value) -> Option<u64> {
    let leader = status.get("leader")?.as_str()?;
    let own = status.get("header")?.get("member_id")?.as_str()?;
    if leader != own {
        return None;
    }
    status.get("raftTerm")?.as_str()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_etcd_of_debian_11_is_too_old() {
        assert_eq!(
            too_old("etcd Version: 3.3.25\nGit SHA: none"),
            Some("3.3.25")
        );
        assert_eq!(too_old("etcd Version: 3.4.0"), None);
        assert_eq!(too_old("etcd Version: 3.10.1"), None);
    }

    #[test]
    fn a_member_with_a_host_name_listens_at_its_address() {
        let node = Node::new("n1", "localhost");
        let line = Etcd::new(vec![node.clone()]).daemon(&node).argv.join(" ");
        assert!(
            line.contains("--listen-peer-urls http://127.0.0.1:2380"),
            "{line}"
        );
        assert!(line.contains("n1=http://localhost:2380"), "{line}");
    }

    #[test]
    fn a_member_leads_only_if_it_names_itself() {
        let status = |leader: &str| json!({"header": {"member_id": "42", "raft_term": "7"}, "leader": leader, "raftTerm": "7"});
        assert_eq!(leads_in_term(&status("42")), Some(7));
        assert_eq!(leads_in_term(&status("43")), None);
        assert_eq!(leads_in_term(&json!({"header": {"member_id": "42"}})), None);
    }

    #[test]
    fn members_know_each_other_by_name_and_address() {
        let nodes = vec![Node::new("n1", "10.77.0.1"), Node::new("n2", "10.77.0.2")];
        let etcd = Etcd::new(nodes.clone());
        let argv = etcd.daemon(&nodes[1]).argv;
        let after = |flag: &str| argv[argv.iter().position(|a| a == flag).unwrap() + 1].clone();
        assert_eq!(
            after("--initial-cluster"),
            "n1=http://10.77.0.1:2380,n2=http://10.77.0.2:2380"
        );
        assert_eq!(after("--listen-client-urls"), "http://10.77.0.2:2379");
    }
}

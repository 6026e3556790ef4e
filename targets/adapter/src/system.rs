//! Starts a database on the nodes of a cluster, as the adapter's file says, or uses a database that is already running.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Digest, Error, Excuse, Local, Node, Primaries,
    Processes, RemoteExt, Replicas, System,
};
use history::{Key, Outcome, RegisterCall, RegisterOp};

use crate::{AdapterFile, AdapterTarget, Address, Launch, health, stdio::REGISTER};

/// The pause between two attempts to reach a node.
const PAUSE: Duration = Duration::from_millis(100);
/// The time limit for a node to say whether it is the leader.
const CLAIM: Duration = Duration::from_secs(1);
/// The time limit for a node to answer a read while schism waits for the node to become healthy.
const ANSWER: Duration = Duration::from_secs(2);

/// The optional features that an adapter supports. They are known once the database is healthy.
#[derive(Debug, Clone, Default)]
pub struct Offers(Arc<AtomicBool>);

impl Offers {
    /// Returns whether the adapter supports compare-and-set.
    pub fn cas(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// A database that schism starts on the nodes of a cluster.
#[derive(Debug, Clone)]
pub struct Launched {
    file: Arc<AdapterFile>,
    launch: Launch,
    nodes: Vec<Node>,
    offers: Offers,
}

impl Launched {
    /// Describes a database on these nodes, without starting it. Returns `None` if the file does not say how to start the database.
    pub fn new(file: Arc<AdapterFile>, nodes: Vec<Node>) -> Option<Self> {
        let launch = file.launch.clone()?;
        Some(Self {
            file,
            launch,
            nodes,
            offers: Offers::default(),
        })
    }

    /// Returns the optional features of the adapter. They are known once the database is healthy.
    pub fn offers(&self) -> Offers {
        self.offers.clone()
    }

    /// Returns the program that starts a node.
    pub fn program(&self) -> String {
        self.daemon(&self.nodes[0]).argv.swap_remove(0)
    }

    /// Returns the address at which each node serves.
    pub fn addresses(&self) -> BTreeMap<String, Address> {
        let at = |node: &Node| Address {
            host: node.address.clone(),
            port: self.file.port,
        };
        self.nodes.iter().map(|n| (n.name.clone(), at(n))).collect()
    }

    /// Returns the port for clients, and the port for the other nodes, which is one higher.
    fn ports(&self) -> (u16, u16) {
        (self.file.port, self.file.port.wrapping_add(1))
    }

    fn home(&self) -> String {
        format!("/var/lib/schism-{}", self.file.name)
    }

    fn data(&self) -> String {
        format!("{}/data", self.home())
    }

    fn pid(&self) -> String {
        format!("/run/schism-{}.pid", self.file.name)
    }

    fn log(&self) -> String {
        format!("/var/log/schism-{}.log", self.file.name)
    }
}

impl System for Launched {
    fn name(&self) -> &str {
        &self.file.name
    }

    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        let node = &self.nodes[0].name;
        let Some(words) = self.launch.version() else {
            return Err(Error::Io {
                node: node.clone(),
                what: "the version".to_owned(),
                reason: "the adapter's file names no version command (`launch: { version: mydb --version }`)".to_owned(),
            });
        };
        let out = cluster
            .remote(node)
            .run(&Command::new(words.iter().cloned()).idempotent())?;
        Ok(out.text().lines().next().unwrap_or_default().to_owned())
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        const LOOK: &str = r#"
command -v "$1" >/dev/null && exit 0
echo "there is no $1 on this node: install it there, or give its full path in the adapter's file" >&2
exit 1
"#;
        cluster.on_all(&self.nodes, |node, remote| {
            let program = self.daemon(node).argv.swap_remove(0);
            remote.run(&Command::script(LOOK, [program]).root().idempotent())
        })
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        cluster.on_all(&self.nodes, |node, remote| {
            const MAKE: &str = r#"mkdir -p "$1""#;
            remote.run(&Command::script(MAKE, [self.data()]).root().idempotent())?;
            remote.run(&self.daemon(node).start())
        })
    }

    fn await_healthy(&self, _: &Cluster, within: Duration) -> Result<(), Error> {
        serving(&self.file, &self.addresses(), within, &self.offers)
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)
    }

    fn client_port(&self, _: &Node) -> u16 {
        self.file.port
    }

    fn processes(&self) -> Option<&dyn Processes> {
        Some(self)
    }

    fn primaries(&self) -> Option<&dyn Primaries> {
        match self.file.primary {
            Some(_) => Some(self),
            None => None,
        }
    }

    fn data_files(&self) -> Option<&dyn DataFiles> {
        match self.launch.keeps_data() {
            true => Some(self),
            false => None,
        }
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![self.log()]
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.file.health.digest.as_ref().map(|_| self as _)
    }

    fn recovers_within(&self) -> Duration {
        self.file.health.recovers_within
    }

    fn excuses(&self) -> Vec<Excuse> {
        self.file.health.excuses.clone()
    }

    fn leads(&self) -> Vec<String> {
        self.file.health.leads.clone()
    }
}

impl Replicas for Launched {
    /// Runs the file's digest command on each node.
    fn digests(&self, cluster: &Cluster) -> Result<Vec<Digest>, Error> {
        let Some(digest) = &self.file.health.digest else {
            return Ok(Vec::new());
        };
        let each = cluster.on_each(&self.nodes, |node, remote| {
            remote.run(
                &digest
                    .of(node, self.file.port, &self.data(), &self.home())
                    .root(),
            )
        });
        health::digests(&self.nodes, each)
    }
}

impl Daemons for Launched {
    fn daemon(&self, node: &Node) -> Daemon {
        Daemon {
            argv: self
                .launch
                .argv(node, &self.nodes, self.ports(), &self.data()),
            directory: self.home(),
            log: self.log(),
            pid_file: self.pid(),
        }
    }
}

impl DataFiles for Launched {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![self.data()]
    }
}

impl Primaries for Launched {
    /// Returns the nodes that claim to be the leader. A leader that was cut off may keep its claim until it learns of a new leader.
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let Some(primary) = &self.file.primary else {
            return Ok(Vec::new());
        };
        let http = reqwest::Client::builder()
            .timeout(CLAIM)
            .redirect(reqwest::redirect::Policy::none())
            .no_proxy()
            .build()
            .expect("building an HTTP client without TLS cannot fail");
        let leads = async |node: &Node| {
            let at = Address {
                host: node.address.clone(),
                port: primary.port.unwrap_or(self.file.port),
            };
            let asked = http
                .get(format!("http://{at}{}", primary.path))
                .send()
                .await;
            match asked {
                Ok(answer) => primary.is_said_by(&answer.text().await.unwrap_or_default()),
                Err(_) => false,
            }
        };
        let each = kit::block_on(futures::future::join_all(self.nodes.iter().map(leads)));
        let nodes = self.nodes.iter().zip(each);
        Ok(nodes
            .filter(|(_, leads)| *leads)
            .map(|(node, _)| node.clone())
            .collect())
    }
}

/// A database that schism did not start. schism can only make calls to it, and cannot inject faults.
#[derive(Debug, Clone)]
pub struct Attached {
    file: Arc<AdapterFile>,
    addresses: BTreeMap<String, Address>,
    nodes: Vec<Node>,
    offers: Offers,
}

impl Attached {
    /// Describes a database that runs at these addresses. Its nodes are called n1, n2 and so on.
    pub fn new(file: Arc<AdapterFile>, at: &[Address]) -> Self {
        let at = at.iter().cloned().enumerate();
        Self::named(file, at.map(|(i, at)| (format!("n{}", i + 1), at)))
    }

    /// Describes a database that runs at these addresses. Each address is paired with the name of its node.
    pub fn named(file: Arc<AdapterFile>, at: impl IntoIterator<Item = (String, Address)>) -> Self {
        let (mut nodes, mut addresses) = (Vec::new(), BTreeMap::new());
        for (name, address) in at {
            nodes.push(Node::new(&name, &address.host));
            addresses.insert(name, address);
        }
        Self {
            file,
            addresses,
            nodes,
            offers: Offers::default(),
        }
    }

    /// Returns the optional features of the adapter. They are known once the database is healthy.
    pub fn offers(&self) -> Offers {
        self.offers.clone()
    }

    /// Returns the nodes of the database.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Returns the address at which each node serves.
    pub fn addresses(&self) -> &BTreeMap<String, Address> {
        &self.addresses
    }
}

impl System for Attached {
    fn name(&self) -> &str {
        &self.file.name
    }
    fn version(&self, _: &Cluster) -> Result<String, Error> {
        Err(Error::Io {
            node: self.nodes[0].name.clone(),
            what: "the version".to_owned(),
            reason: "unknown for a server that schism did not start".to_owned(),
        })
    }
    fn install(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    fn start(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    fn await_healthy(&self, _: &Cluster, within: Duration) -> Result<(), Error> {
        serving(&self.file, &self.addresses, within, &self.offers)
    }
    fn stop(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }
    fn client_port(&self, node: &Node) -> u16 {
        self.addresses
            .get(&node.name)
            .map_or(self.file.port, |a| a.port)
    }
    fn replicas(&self) -> Option<&dyn Replicas> {
        let digest = self.file.health.digest.as_ref();
        digest
            .filter(|digest| !digest.needs_data())
            .map(|_| self as _)
    }
    fn recovers_within(&self) -> Duration {
        self.file.health.recovers_within
    }
    fn excuses(&self) -> Vec<Excuse> {
        self.file.health.excuses.clone()
    }
    fn leads(&self) -> Vec<String> {
        self.file.health.leads.clone()
    }
}

impl Replicas for Attached {
    /// Runs the file's digest command once for each node. schism cannot run commands on these nodes, so the command runs on this
    /// machine, in the directory of the file.
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        let Some(digest) = &self.file.health.digest else {
            return Ok(Vec::new());
        };
        let within = self.file.dir.to_string_lossy();
        let each = self.nodes.iter().map(|node| {
            Local::new(node.clone()).run(&digest.of(node, self.client_port(node), "", &within))
        });
        health::digests(&self.nodes, each.collect())
    }
}

/// Waits until every node answers through the adapter.
pub(crate) fn serving(
    file: &Arc<AdapterFile>,
    addresses: &BTreeMap<String, Address>,
    within: Duration,
    offers: &Offers,
) -> Result<(), Error> {
    let deadline = Instant::now() + within;
    let target = AdapterTarget::new(Arc::clone(file), addresses.clone(), ANSWER);
    let until_it_serves = async |(name, at): (&String, &Address)| {
        let node = Node::new(name, &at.host);
        loop {
            let asked = answers(&target, &node, at);
            let asked = tokio::time::timeout(ANSWER + crate::stdio::READY, asked).await;
            let reason = match asked.unwrap_or_else(|_| Err("no answer".to_owned())) {
                Ok(cas) => {
                    offers.0.store(cas, Ordering::Relaxed);
                    return Ok(());
                }
                Err(reason) => reason,
            };
            if Instant::now() >= deadline {
                return Err(Error::Io {
                    node: name.clone(),
                    what: format!("{} did not answer a read within {within:?}", file.name),
                    reason,
                });
            }
            tokio::time::sleep(PAUSE).await;
        }
    };
    let all: Vec<_> = addresses.iter().map(until_it_serves).collect();
    let each = kit::block_on(futures::future::join_all(all));
    each.into_iter().collect()
}

/// Checks whether a node answers, and returns whether it supports compare-and-set. Normally, the check is a read of a
/// register. But some adapters have no registers, or cannot read one until a later step has created the workload's tables and
/// other objects. For these adapters, it is enough that the node accepts connections, because that later step is retried until
/// it succeeds.
async fn answers(target: &AdapterTarget, node: &Node, at: &Address) -> Result<bool, String> {
    let mut client = match target.open_for(node, REGISTER).await {
        Ok(client) => client,
        Err(why) => {
            return match target.workloads().await {
                Ok(served) if !served.contains(&REGISTER) => listens(at).await,
                _ => Err(why),
            };
        }
    };
    if client.program().is_some_and(|program| program.has_spaces()) {
        return listens(at).await;
    }
    let call = RegisterCall {
        key: Key::Int(0),
        op: RegisterOp::Read,
    };
    match client.ask(&call).await.outcome {
        Outcome::Ok(_) => Ok(client.offers("cas")),
        // The node serves. This key may belong to someone else, so only the calls of the run can show corruption.
        Outcome::Fail(why) if why.class() == kit::CORRUPT_VALUE => Ok(client.offers("cas")),
        Outcome::Fail(why) | Outcome::Info(why) => Err(why.to_string()),
    }
}

/// Checks whether the node accepts connections. On success, always returns `true` ("supports compare-and-set"), because this check
/// cannot rule that support out. Port 0 means that the database has no server, so the check is then skipped.
async fn listens(at: &Address) -> Result<bool, String> {
    if at.port != 0 {
        let connected = tokio::net::TcpStream::connect((at.host.as_str(), at.port)).await;
        connected.map_err(|e| e.to_string())?;
    }
    Ok(true)
}

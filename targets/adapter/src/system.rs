//! Uses a database that is already running, and waits until the nodes of any database answer through the adapter.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use control::{Cluster, Digest, Error, Excuse, Node, Replicas, System};
use history::{Key, Outcome, RegisterCall, RegisterOp};
use kit::ConnectError;

use crate::{
    AdapterFile, AdapterTarget, Address, driver_ref::Original, health, launch::Site,
    stdio::REGISTER,
};

/// The pause between two attempts to reach a node.
const PAUSE: Duration = Duration::from_millis(100);
/// The time limit for a node to answer a read while schism waits for the node to become healthy.
const ANSWER: Duration = Duration::from_secs(2);
/// The most programs that ask nodes for their health at the same time.
const PROGRAMS: usize = 4;

/// A database that schism did not start. schism can only make calls to it, and cannot inject faults.
#[derive(Debug, Clone)]
pub struct Attached {
    file: Arc<AdapterFile>,
    addresses: BTreeMap<String, Address>,
    nodes: Vec<Node>,
    original: Option<Original>,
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
            original: None,
        }
    }

    /// Asks the servers, and removes a run's data, as a built-in target does.
    pub(crate) fn through(self, original: Original) -> Self {
        Self {
            original: Some(original),
            ..self
        }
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
    fn version(&self, cluster: &Cluster) -> Result<String, Error> {
        if let Some(original) = &self.original {
            return original.0.version(cluster);
        }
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
    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        match &self.original {
            Some(it) => {
                let (transport, at) = (&self.file.transport, &self.addresses[&self.nodes[0].name]);
                let Err(error) = it.0.await_healthy(cluster, within) else {
                    transport.confirm(at);
                    return Ok(());
                };
                Err(match kit::block_on(transport.check(at)) {
                    Err(why) if why.permanent => refused(&self.file, &self.nodes[0], at, why),
                    _ => error,
                })
            }
            None => serving(&self.file, &self.addresses, (within, within)),
        }
    }
    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        self.original.iter().try_for_each(|it| it.0.stop(cluster))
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

        let each = self.nodes.iter().map(|node| {
            let port = self.client_port(node);
            let site = Site {
                node,
                nodes: &self.nodes,
                ports: (port, port.wrapping_add(1)),
                roles: None,
                home: "",
                data: "",
            };
            digest.run_here(&self.file, site)
        });
        let alike = control::Layout::default();
        health::digests((&self.nodes, &alike), each.collect(), health::digest)
    }
}

/// Waits until every node answers through the adapter, but no longer than `patience`. An error says that the caller has waited for
/// `within`.
pub(crate) fn serving(
    file: &Arc<AdapterFile>,
    addresses: &BTreeMap<String, Address>,
    (patience, within): (Duration, Duration),
) -> Result<(), Error> {
    let deadline = Instant::now() + patience;
    let target = AdapterTarget::new(Arc::clone(file), addresses.clone(), ANSWER);
    // With pinned tokens, all spaces have one name. The key that is read here must not be one of the workload.
    let space = format!("{}h", target.space());
    let target = target.in_space(&space);
    let turns = tokio::sync::Semaphore::new(if file.has_programs() {
        PROGRAMS
    } else {
        addresses.len()
    });
    let until_it_serves = async |(name, at): (&String, &Address)| {
        let node = Node::new(name, &at.host);
        loop {
            // A library that is opened for another space may have to close the run's.
            let asked = async {
                match file.is_on_node {
                    true => listens(at).await,
                    false => answers(&target, &node, at).await,
                }
            };
            let turn = turns.acquire().await;
            let asked = tokio::time::timeout(ANSWER + crate::stdio::READY, asked).await;
            drop(turn);
            let asked = asked.unwrap_or_else(|_| Err("no answer".to_owned()));
            if asked == Ok(Sign::Answers) {
                file.transport.confirm(at);
            }
            let reason = match (asked, file.transport.check(at).await) {
                (_, Err(why)) if why.permanent => return Err(refused(file, &node, at, why)),
                (Ok(_), Ok(())) => return Ok(()),
                (Ok(_), Err(why)) => why.text,
                (Err(reason), _) => reason,
            };
            if Instant::now() >= deadline || control::interrupt::is_due() {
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

/// Returns the error for a server that does not agree with the encryption.
fn refused(file: &AdapterFile, node: &Node, at: &Address, why: ConnectError) -> Error {
    Error::Io {
        node: node.name.clone(),
        what: format!("cannot connect to {} at {at}", file.name),
        reason: why.text,
    }
}

/// What shows that a node serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sign {
    Answers,
    Listens,
}

/// Checks whether a node answers. Normally, the check is a read of a
/// register. But some adapters have no registers, or cannot read one until a later step has created the workload's tables and
/// other objects. For these adapters, it is enough that the node accepts connections, because that later step is retried until
/// it succeeds.
async fn answers(target: &AdapterTarget, node: &Node, at: &Address) -> Result<Sign, String> {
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
        Outcome::Ok(_) => Ok(Sign::Answers),
        // The node serves. This key may belong to someone else, so only the calls of the run can show corruption.
        Outcome::Fail(why) if why.class() == kit::CORRUPT_VALUE => Ok(Sign::Answers),
        Outcome::Fail(why) | Outcome::Info(why) => Err(why.to_string()),
    }
}

/// Checks whether the node accepts connections. Port 0 means that the database has no server, so the check is then skipped.
async fn listens(at: &Address) -> Result<Sign, String> {
    if at.port != 0 {
        let connected = tokio::net::TcpStream::connect((at.host.as_str(), at.port)).await;
        connected.map_err(|e| e.to_string())?;
    }
    Ok(Sign::Listens)
}

//! The capabilities of a system under test: traits for actions such as killing a process or finding the leader. The code that
//! supports a particular system is called a *target*. Targets implement the traits, and faults call them. So targets and faults
//! need not know each other. Most methods return [`Command`]s. Commands are data, so they can be shown, tested, and recorded on
//! disk before they run.

use std::{collections::BTreeMap, net::IpAddr, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{
    Command, Digest, Error, Excuse, Illness, Layout, Node, Owners, Remote, Replicas, Upgrades,
};

/// The nodes of a run, with a way to reach each of them.
#[derive(Clone)]
pub struct Cluster {
    nodes: Vec<Node>,
    remotes: BTreeMap<String, Arc<dyn Remote>>,
    /// The addresses from which our clients reach the nodes. A partition between nodes and clients applies to these
    /// addresses. The list is empty if the addresses are not known.
    pub control_addresses: Vec<String>,
    /// Whether the nodes are the user's hosts, whose firewalls may close any port.
    pub has_firewalls: bool,
    /// The hosts and ports that clients call in place of the nodes' own, such as forwarded ports, by the name of the node.
    pub forwarded: BTreeMap<String, (String, u16)>,
    /// Addresses of the nodes that only the user knows, by the name of the node.
    further_addresses: BTreeMap<String, Vec<IpAddr>>,
    boot: Duration,
    layout: Layout,
}

impl Cluster {
    /// Creates a cluster from one [`Remote`] for each node.
    pub fn new(remotes: Vec<Arc<dyn Remote>>, control_addresses: Vec<String>) -> Self {
        let nodes = Vec::from_iter(remotes.iter().map(|r| r.node().clone()));
        let remotes = remotes
            .into_iter()
            .map(|r| (r.node().name.clone(), r))
            .collect();
        Self {
            layout: Layout::default(),
            nodes,
            remotes,
            control_addresses,
            has_firewalls: false,
            forwarded: BTreeMap::new(),
            further_addresses: BTreeMap::new(),
            boot: Duration::from_secs(120),
        }
    }
    /// Names further addresses from which the traffic of each node arrives at the others, such as those of a NAT.
    #[must_use]
    pub fn with_addresses(mut self, by_node: BTreeMap<String, Vec<IpAddr>>) -> Self {
        self.further_addresses = by_node;
        self
    }
    /// Returns the addresses that [`with_addresses`](Self::with_addresses) has named for a node.
    pub fn further_addresses(&self, node: &Node) -> &[IpAddr] {
        let named = self.further_addresses.get(&node.name);
        named.map_or(&[], Vec::as_slice)
    }
    /// Sets the time that a node may take to boot.
    #[must_use]
    pub fn booting_within(mut self, time: Duration) -> Self {
        self.boot = time;
        self
    }
    /// Returns the time that a node may take to boot.
    pub fn boots_within(&self) -> Duration {
        self.boot + self.slack()
    }
    /// Returns the [slack](Remote::slack) of the slowest node.
    pub fn slack(&self) -> Duration {
        let each = self.remotes.values().map(|remote| remote.slack());
        each.max().unwrap_or_default()
    }
    /// Returns the nodes, in the order in which they were given.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }
    /// Returns the nodes that clients call. They are the first of the [`nodes`](Self::nodes).
    pub fn members(&self) -> &[Node] {
        &self.nodes[..self
            .nodes
            .partition_point(|it| self.layout.serves_clients(&it.name))]
    }

    /// Returns the [`members`](Self::members), each with the address that clients call.
    pub fn called(&self) -> Vec<Node> {
        let called = |it: &Node| Node::new(&it.name, self.called_at(it, 0).0);
        self.members().iter().map(called).collect()
    }

    /// Returns the host and the port that clients call to reach a server with this port.
    pub fn called_at(&self, node: &Node, port: u16) -> (String, u16) {
        let forwarded = self.forwarded.get(&node.name).cloned();
        forwarded.unwrap_or_else(|| (node.address.clone(), port))
    }

    /// Returns the roles and groups of the nodes.
    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Gives the nodes their roles and groups, and puts those first that serve clients. Nodes in no group are left out, unless the
    /// layout is empty.
    #[must_use]
    pub fn with_layout(mut self, layout: &Layout) -> Self {
        self.nodes
            .retain(|it| layout.is_empty() || layout.group_of(&it.name).is_some());
        self.nodes
            .sort_by_key(|it| !layout.serves_clients(&it.name));
        self.layout = layout.keeping(|name| self.nodes.iter().any(|it| it.name == name));
        self
    }

    /// Returns the connection to a node.
    ///
    /// # Panics
    /// Panics if the node does not belong to this cluster.
    pub fn remote(&self, node: &str) -> &Arc<dyn Remote> {
        self.remotes.get(node).expect("the node is in this cluster")
    }
    /// Runs a function for several nodes at the same time, and waits for all of them. The results are in the order of
    /// `nodes`.
    pub fn on_each<T: Send>(
        &self,
        nodes: &[Node],
        work: impl Fn(&Node, &dyn Remote) -> Result<T, Error> + Sync,
    ) -> Vec<Result<T, Error>> {
        std::thread::scope(|scope| {
            let handles: Vec<_> = nodes
                .iter()
                .map(|node| {
                    let work = &work;
                    let remote = self.remote(&node.name);
                    scope.spawn(move || work(node, &**remote))
                })
                .collect();
            handles
                .into_iter()
                .map(|h| {
                    h.join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
                })
                .collect()
        })
    }
    /// Runs a function for several nodes at the same time, and waits for all of them. Returns the first error in the order
    /// of `nodes`, if there is one.
    pub fn on_all<T: Send>(
        &self,
        nodes: &[Node],
        work: impl Fn(&Node, &dyn Remote) -> Result<T, Error> + Sync,
    ) -> Result<(), Error> {
        let each = self.on_each(nodes, work);
        each.into_iter().try_for_each(|result| result.map(drop))
    }
}

/// A system under test, without its clients: how to install, start and stop it, and which capabilities it has. Methods that
/// act on the system block until they are done, and each of them has a time limit.
pub trait System: Send + Sync {
    /// Returns the name of the system, such as `etcd`.
    fn name(&self) -> &str;
    /// Returns the version of the system. Some systems report it only while they run. A system with
    /// [`upgrades`](Self::upgrades) is asked again at the end of a run.
    fn version(&self, cluster: &Cluster) -> Result<String, Error>;
    /// Returns the program whose presence on a node shows that the system is installed there; `None` if no single program does.
    fn server(&self) -> Option<&str> {
        None
    }
    /// Installs the system on the nodes that lack it.
    fn install(&self, cluster: &Cluster) -> Result<(), Error>;
    /// Starts a new cluster. Before that, removes everything that an earlier run left behind.
    fn start(&self, cluster: &Cluster) -> Result<(), Error>;
    /// Waits until every node serves clients. Returns an error if that takes longer than `within`.
    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error>;
    /// Returns the time that the system may need to serve again after all faults have ended. A run allows this
    /// much time or the time in the setting `run.settle`, whichever is longer.
    fn recovers_within(&self) -> Duration {
        Duration::ZERO
    }
    /// Waits like [`await_healthy`](Self::await_healthy), and says whether a failure is a loss. A system that can tell implements
    /// this method, and calls it from `await_healthy`.
    fn check_health(&self, cluster: &Cluster, within: Duration) -> Result<(), Illness> {
        self.await_healthy(cluster, within).map_err(Illness::Late)
    }
    /// Stops the system and removes its data.
    fn stop(&self, cluster: &Cluster) -> Result<(), Error>;
    /// Returns the port at which a node serves clients.
    fn client_port(&self, node: &Node) -> u16;
    /// Returns the port that clients call. It differs from [`client_port`](Self::client_port) if it is forwarded to the node.
    #[doc(hidden)]
    fn called_port(&self, node: &Node) -> u16 {
        self.client_port(node)
    }
    /// Returns the capability to kill and start the processes of the system, if the system has it.
    fn processes(&self) -> Option<&dyn Processes> {
        None
    }
    /// Returns the capability to tell which node leads, if the system has a leader.
    fn primaries(&self) -> Option<&dyn Primaries> {
        None
    }
    /// Returns the roles and groups of the nodes, unless all are alike. A system that was made without nodes may return the nodes
    /// that it needs. A run then makes it again, with nodes of these names.
    fn layout(&self) -> Layout {
        Layout::default()
    }
    /// Returns the capability to tell which nodes hold a key, if the system has shards.
    fn owners(&self) -> Option<&dyn Owners> {
        None
    }
    /// Returns the system's own way to cut links, if it has one. Otherwise, the packet filters of the nodes cut the links.
    fn net(&self) -> Option<&dyn Net> {
        None
    }
    /// Returns the capability to change the system's wall clocks, if the system can set them independently of the machine's
    /// clock. Without this capability, faults change the clocks of the system's processes by external means.
    fn clocks(&self) -> Option<&dyn Clocks> {
        None
    }
    /// Returns the capability to tell where the data of the system is. Returns `None` if faults are not allowed to damage the data.
    fn data_files(&self) -> Option<&dyn DataFiles> {
        None
    }
    /// Returns the capability to do the tasks of an operator while the system serves, if the system has it.
    fn administration(&self) -> Option<&dyn Administration> {
        None
    }
    /// Returns the capability to remove and add members while the system serves, if the system has it.
    fn membership(&self) -> Option<&dyn Membership> {
        None
    }
    /// Returns the capability to move nodes to another release, if the run has one.
    fn upgrades(&self) -> Option<&dyn Upgrades> {
        None
    }
    /// Returns the capability to compare the nodes' copies of the data, if the system has a digest or a local read.
    fn replicas(&self) -> Option<&dyn Replicas> {
        None
    }
    /// Returns what each node itself lists of the system's objects, such as members, streams or tables, or `None` if the system has no
    /// such lists. They are compared like [digests](Replicas::digests), when all nodes serve and no client writes.
    ///
    /// Give a list a position only if it cannot change without that position. If the position is empty, a difference counts only once
    /// it has lasted for three times the recovery time.
    fn catalogues(&self, _cluster: &Cluster) -> Option<Result<Vec<Digest>, Error>> {
        None
    }
    /// Removes the tables of the clients, so that a workload can be prepared anew. Returns `None` if the system cannot do that.
    fn drop_tables(&self, _cluster: &Cluster) -> Option<Result<(), Error>> {
        None
    }
    /// Returns the failures of nodes that are part of the system's design, as it is configured.
    fn excuses(&self) -> Vec<Excuse> {
        Vec::new()
    }
    /// Returns regular expressions for log lines that suggest a bug in this system, such as a digest mismatch. Schism already
    /// knows the panics and failed assertions of common languages.
    fn leads(&self) -> Vec<String> {
        Vec::new()
    }
    /// Returns the files to keep from a node after a run, such as its log.
    fn log_files(&self, _node: &Node) -> Vec<String> {
        Vec::new()
    }
    /// Returns the folder on a node in which its processes report their own assertions, if they are told to.
    #[doc(hidden)]
    fn assertions(&self, node: &Node) -> Option<String> {
        let daemon = self.processes()?.as_daemon(node);
        daemon.map(|_| crate::assertions::FOLDER.to_owned())
    }
    /// Returns a command that brings the [`log_files`](Self::log_files) of a node up to date, if they are only excerpts.
    fn renew_logs(&self, _node: &Node) -> Option<Command> {
        None
    }
    /// Returns whether the system runs on the user's hosts under a supervisor such as systemd. It then takes only some faults.
    fn is_supervised(&self) -> bool {
        false
    }
    /// Returns the mistakes that the nodes made outside of any call, such as sending malformed messages. Each mistake is one
    /// line.
    fn complaints(&self) -> Vec<String> {
        Vec::new()
    }
    /// Returns other facts to show to the user after a run, such as the cost of a call. Each fact is one line.
    fn remarks(&self) -> Vec<String> {
        Vec::new()
    }
}

/// The capability to kill, start, pause and resume the processes of a system. All commands are idempotent.
pub trait Processes: Send + Sync {
    /// Returns a command that kills the system's process on a node with SIGKILL. The command exits with zero only once the
    /// process is gone.
    fn kill(&self, node: &Node) -> Command;
    /// Returns a description of what [`kill`](Self::kill) does, or `None` if it is a plain `kill -9`. Reports put the description
    /// before the name of the killed node.
    fn kill_words(&self) -> Option<&'static str> {
        None
    }
    /// Returns a command that starts the system's process on a node with the data that the node has. The command does nothing if
    /// the process is already running. It exits with zero once the process exists, and with
    /// [`ENDED_AT_ONCE`](crate::ENDED_AT_ONCE) if the process was started and then ended by itself.
    fn start(&self, node: &Node) -> Command;
    /// Returns a command that stops all threads of the process with SIGSTOP.
    fn pause(&self, node: &Node) -> Command;
    /// Returns a command that lets a stopped process continue with SIGCONT. The command also exits with zero if the process
    /// is gone.
    fn resume(&self, node: &Node) -> Command;
    /// Returns a command that prints the state of the process (`running`, `paused` or `gone`) and exits with zero.
    fn state(&self, node: &Node) -> Command;
    /// Returns a command that prints `restarted` if the process ended during the run and something other than schism started it
    /// again. More words may follow, such as a count: schism takes each change of them for another end. Returns `None` if only
    /// schism ever starts the process.
    fn restarted(&self, _node: &Node) -> Option<Command> {
        None
    }
    /// Returns a command that prints how the process last ended: its exit status as a shell reports it (`134` for SIGABRT),
    /// `out of memory` if the kernel killed it for lack of memory, or `stopped` if a command of this trait ended it. The command
    /// prints nothing if it does not know.
    fn ending(&self, _node: &Node) -> Option<Command> {
        None
    }
    /// Returns a command that checks whether any process accepts connections at a port of a node. The command prints
    /// `silent at port 7000` if no process listens at the port, or if all listening processes are stopped. Otherwise, it prints
    /// something else. Returns `None` if the check is impossible on the node.
    fn serves(&self, _node: &Node, _port: u16) -> Option<Command> {
        None
    }
    /// Returns a command that asks the process to end, usually with SIGTERM. The command exits with zero only once the
    /// process is gone. Returns `None` if there is no way to ask the process to end.
    fn terminate(&self, _node: &Node) -> Option<Command> {
        None
    }
    /// Returns the path of a file whose first word is the process ID while the process runs. Returns `None` if there is no
    /// such file.
    fn pid_file(&self, _node: &Node) -> Option<String> {
        None
    }
    /// Returns a command that shows how long the server has waited for a processor. For each thread, it prints a name, a colon and
    /// the line of `/proc/PID/task/TID/schedstat`. [`waits`](crate::waits) makes such a command.
    fn waits(&self, node: &Node) -> Option<Command> {
        let find = Command::new(["cat", &self.pid_file(node)?]).root();
        Some(crate::waits(find))
    }
    /// Returns the path of a file that can add variables to the environment of the process. If the file exists when the
    /// process starts, each line `NAME=value` sets one variable. Returns `None` if the system has no such file.
    fn environment_file(&self, _node: &Node) -> Option<String> {
        None
    }
    /// Returns the daemon that [`start`](Self::start) starts, if it is one.
    fn as_daemon(&self, _node: &Node) -> Option<crate::Daemon> {
        None
    }
    /// Returns whether the programs of the system read the clock without the C library, as programs in Go do. A preloaded library
    /// cannot fake the time for such a program.
    fn bypasses_libc(&self) -> bool {
        false
    }
    /// Returns whether the first start runs an installer that creates the data, as `mysqld --initialize` does. An installer does not
    /// promise to survive a crash.
    fn installs_data(&self) -> bool {
        false
    }
}

/// The capability to make the wall clock of a single node wrong. All commands are idempotent.
pub trait Clocks: Send + Sync {
    /// Returns a command that makes the system's clock on a node wrong by this number of milliseconds. The clock stays wrong
    /// until the next such command. Zero corrects the clock.
    fn set(&self, node: &Node, milliseconds: i64) -> Command;
    /// Returns a command that prints by how many milliseconds the system's clock on a node is wrong, such as `5000 ms`. The
    /// command measures this by asking the system.
    fn wrong_by(&self, node: &Node) -> Command;
}

/// The capability to tell where the data of a node is.
pub trait DataFiles: Send + Sync {
    /// Returns the directories that contain all data of a node, as absolute paths.
    fn directories(&self, node: &Node) -> Vec<String>;
    /// Returns the files with the server's configuration, as absolute paths. Bug reports quote those that exist.
    fn configuration(&self, _node: &Node) -> Vec<String> {
        Vec::new()
    }
}

/// Generates these methods of `impl System`, for a system that implements their capabilities itself: `capabilities!(processes, primaries)`.
#[macro_export]
macro_rules! capabilities {
    ($($method:ident),+) => {$(
        fn $method(&self) -> Option<&$crate::capabilities!(@trait $method)> {
            Some(self)
        }
    )+};
    (@trait administration) => { dyn $crate::Administration };
    (@trait data_files) => { dyn $crate::DataFiles };
    (@trait membership) => { dyn $crate::Membership };
    (@trait net) => { dyn $crate::Net };
    (@trait primaries) => { dyn $crate::Primaries };
    (@trait processes) => { dyn $crate::Processes };
    (@trait replicas) => { dyn $crate::Replicas };
}

/// The capability to tell which node leads.
pub trait Primaries: Send + Sync {
    /// Returns the nodes that say that they lead now. The list is empty if there are none.
    fn primaries(&self, cluster: &Cluster) -> Result<Vec<Node>, Error>;
    /// Returns whether another node can take the leader's place, if the servers run in containers or under a supervisor, in these groups.
    fn fails_over(&self, _layout: &crate::Layout) -> bool {
        true
    }
}

/// The capability to do the tasks of an operator while the system serves.
pub trait Administration: Send + Sync {
    /// Returns the programs that the commands of this capability need on the nodes.
    fn programs(&self) -> &[&str];
    /// Returns a command that makes the node `to` the leader. The command runs on the node `from`, which leads. Returns
    /// `None` if no command can do this.
    fn move_leader(&self, _from: &Node, _to: &Node) -> Option<Command> {
        None
    }
    /// Returns a command that prints `leads` if the node leads, and something else if it does not. The command runs on that
    /// node. Returns `None` if the system has no leader.
    fn leads(&self, _node: &Node) -> Option<Command> {
        None
    }
    /// Returns the tasks that an operator should do from time to time on a node.
    fn chores(&self, _node: &Node) -> Vec<Chore> {
        Vec::new()
    }
    /// Returns one of the [`chores`](Self::chores) of `from` with a destination, such as the move of a shard. Returns `None` if it
    /// cannot go there, or has no destination.
    fn chore_to(&self, _name: &str, _from: &Node, _to: &Node) -> Option<Chore> {
        None
    }
    /// Returns the command that undoes a chore of this node. A chore that has one is a fault which lasts: its `look` must print
    /// something else while it is in force, and the same as before afterwards. The command can be repeated, and does no harm if the
    /// chore never ran.
    fn undo(&self, _node: &Node, _chore: &Chore) -> Option<Command> {
        None
    }
}

/// A task that operators do from time to time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chore {
    /// The name of the task, such as `defragment`.
    pub name: String,
    /// The command that does the task. Its outcome is unknown if it misses its deadline, or exits as `timeout` or `curl -m` do then.
    pub run: Command,
    /// A command that shows whether the task was done. It prints one line, and this line differs before and after the task.
    pub look: Command,
}

/// The capability to remove and add members while the system serves. Each command runs on the node of the member that it
/// concerns, and sends its requests to the other members. A change may take effect although the command that requested it got
/// an error or no answer. So every command reads the list of members first, and exits with zero only once it has seen the wanted
/// result in that list.
pub trait Membership: Send + Sync {
    /// Returns whether a node can leave and join. Those of some roles may not.
    fn can_leave(&self, _member: &Node) -> bool {
        true
    }
    /// Returns a command that removes a member, so that the others no longer count it as a member. The system decides what
    /// happens to the process and the data of the removed member.
    fn remove(&self, member: &Node, others: &[Node]) -> Command;
    /// Returns a command that adds a member, so that the others count it as a member again.
    fn add(&self, member: &Node, others: &[Node]) -> Command;
    /// Returns a command that lets a member take part again after it was removed and added. The member starts without data,
    /// and gets all data from the others. The command does nothing if the member takes part already.
    fn join(&self, member: &Node) -> Command;
    /// Returns a command that prints the names of all members, as the other nodes list them, one per line.
    fn members(&self, member: &Node, others: &[Node]) -> Command;
}

/// The exit status of [`Membership::remove`] if the system has refused the removal, so that nothing has changed.
pub const REFUSED: i32 = 88;

/// One end of a link: a node, or our clients.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Peer {
    /// Another node.
    Node(Node),
    /// Our clients at these addresses. Only their connections to `port` belong to the link, so a cut never affects our own SSH
    /// connections.
    Clients {
        /// The addresses from which the clients connect.
        addresses: Vec<String>,
        /// The port at which the node serves the clients.
        port: u16,
    },
}

/// The way in which a link is cut. By default, a cut drops all packets silently.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manner {
    /// Whether senders get TCP resets and ICMP errors for the packets that the cut stops. Otherwise, senders wait until they time
    /// out.
    pub reject: bool,
    /// The TCP and UDP ports to which the cut is limited. The cut then affects packets to and from these ports. An empty
    /// list means no limit.
    pub ports: Vec<u16>,
    /// The protocol to which the cut is limited. `None` means no limit.
    pub protocol: Option<Protocol>,
}

/// The protocol of a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    /// TCP.
    Tcp,
    /// UDP.
    Udp,
    /// ICMP and ICMPv6, such as pings and messages about packets that are too big or could not be delivered. IPv6 Neighbor
    /// Discovery is excluded.
    Icmp,
}

impl Protocol {
    /// Returns the name of the protocol in lower case.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
            Self::Icmp => "icmp",
        }
    }
}

/// The delay and the loss of messages on a link.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Slow {
    /// The time for which each message is held back, in milliseconds.
    pub delay: u64,
    /// The largest amount by which this time varies, up or down, in milliseconds.
    pub jitter: u64,
    /// The share of messages that are lost, in percent.
    pub loss: f64,
}

/// A property of a link that can be measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Measure {
    /// The time that a message and its answer take together, in milliseconds: `12 ms`.
    RoundTrip,
    /// The share of messages that are never answered, in percent: `30 lost`.
    Loss,
}

/// The capability to cut links. Each cut is labelled with the name of its fault, so that overlapping faults can be healed
/// independently. All commands are idempotent.
pub trait Net: Send + Sync {
    /// Returns a human-readable name of the mechanism that cuts links: `nftables`, `iptables`, `the store's own links`.
    fn means(&self) -> &str;
    /// Returns a command that makes `node` drop everything that arrives from these peers. Packets from `node` to the peers
    /// still leave, so a cut in both directions consists of two such cuts.
    fn cut(&self, fault: &str, node: &Node, from: &[Peer]) -> Command;
    /// Returns a command that cuts links like [`cut`](Self::cut), but in another manner. Returns `None` if the links cannot
    /// be cut in this manner.
    fn cut_as(&self, fault: &str, node: &Node, from: &[Peer], manner: &Manner) -> Option<Command> {
        (*manner == Manner::default()).then(|| self.cut(fault, node, from))
    }
    /// Returns a command that removes all cuts of a fault on `node`. The command also exits with zero if there are none.
    fn heal(&self, fault: &str, node: &Node) -> Command;
    /// Returns a command that prints the names of the faults that still affect links on `node`, one per line.
    fn remaining(&self, node: &Node) -> Command;
    /// Returns a command that checks whether `node` reaches `to`. The command runs on `node`, sends something that `to` must
    /// answer, and exits with zero only if the answer comes within a second.
    fn reaches(&self, node: &Node, to: &Node) -> Command;
    /// Returns a command like [`reaches`](Self::reaches) that uses none of these ports. Returns `None` if no other is known to be open.
    fn reaches_beside(&self, node: &Node, to: &Node, _ports: &[u16]) -> Option<Command> {
        Some(self.reaches(node, to))
    }
    /// Returns a command that checks whether `node` reaches `to` at a TCP port. A refused connection counts as an answer.
    /// In other respects, the command works like [`reaches`](Self::reaches). Returns `None` if the links have no ports.
    fn reaches_port(&self, _node: &Node, _to: &Node, _port: u16) -> Option<Command> {
        None
    }
    /// Returns a command that checks whether `node` reaches `to` at either of two ports: the given port, and the port that
    /// [`reaches`](Self::reaches) uses. A cut must stop the traffic to both ports, so an answer from either port shows that the link
    /// is not cut. In other respects, the command works like `reaches`. Returns `None` if the links have no ports.
    fn crosses(&self, _node: &Node, _to: &Node, _port: u16) -> Option<Command> {
        None
    }
    /// Returns a command that sends some packets of this protocol from `node` to `to`, and does not wait for an answer. The
    /// command runs on `node`. It uses the port if the protocol has ports. Returns `None` if the links have no protocols.
    fn sends(&self, _node: &Node, _to: &Node, _by: Protocol, _port: u16) -> Option<Command> {
        None
    }
    /// Returns the addresses by which a cut knows the packets of a node. Returns none if links are not cut by address.
    fn addresses(&self, _node: &Node) -> Vec<IpAddr> {
        Vec::new()
    }
    /// Returns whether a node has links only while its processes run, as containers do.
    fn ends_with_processes(&self) -> bool {
        false
    }
    /// Returns whether the method `slow` can delay and drop messages. This is true for systems that implement their own links.
    fn slows(&self) -> bool {
        false
    }
    /// Returns a command that delays or drops the messages that `node` receives from these nodes. The seed decides what happens
    /// to each message. [`heal`](Self::heal) also ends the delays and losses. Returns `None` if the links can only be cut.
    fn slow(
        &self,
        _fault: &str,
        _node: &Node,
        _from: &[(Node, Slow)],
        _seed: u64,
    ) -> Option<Command> {
        None
    }
    /// Returns a command that measures the link from `node` to `to`. The command runs on `node`. Returns `None` if the link
    /// must be measured by other means.
    fn measure(&self, _what: Measure, _node: &Node, _to: &Node) -> Option<Command> {
        None
    }
    /// Returns a command that prints how many packets the cuts of a fault have dropped on `node`, summed over all peers. The
    /// command exits with a non-zero status if it cannot determine the number.
    fn dropped(&self, fault: &str, node: &Node) -> Command;
}

//! Makes each container of a Compose file the daemon of a node.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use adapter::Address;
use checkers::Cause;
use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Layout, Node, Processes, Remote,
    RemoteExt as _,
};
use exit::Failure;
use image::{Container, Exec, Image, NAMES, NAMES_FOLLOW, SHARED};
use kit::{Deployment, Release, Software};
use parking_lot::Mutex;

use super::{
    Part, Project, Role,
    mounts::{self, HOME},
    network::{self, Network},
    service::HealthCheck,
    up::{self, Seen},
};
use crate::{
    cluster::runtime::Runtime,
    containers::members::{Guess, Peer, Sockets},
};

pub(super) const LOG: &str = "/var/log/schism-compose.log";
static SERVER: Software = Software {
    name: "compose",
    ..Software::USUAL
};
/// Unpacks the archive `$1`.
const UNPACK: &str = r#"umask 022 && tar --numeric-owner -xpf "$1" -C / && rm "$1""#;
/// Copies each second argument to the one before it, and syncs the home `$1`. FUSE never hears of `sync -f`.
const TAKE: &str = r#"
set -e
home=$1
shift
while [ $# -gt 0 ]; do mkdir -p "${1%/*}"; [ -e "$2" ] || mkdir -p "$2"; cp -a "$2" "$1"; shift 2; done
mkdir -p "$home" && find "$home" \( -type f -o -type d \) -exec sync {} +
"#;
/// Runs a command for at most `$1` seconds, and prints the end of its output. A process that it leaves behind holds only the file.
const HOOK: &str = r#"
log=/var/log/schism-compose-hook.log
timeout -k 1 "$@" >"$log" 2>&1
status=$?
tail -n 5 "$log"
exit $status
"#;
/// The file that exists while a node has its network. A reboot removes both.
const WIRED: &str = "/run/schism-compose.wired";

/// A container on its node.
pub(super) struct Placed {
    pub(super) part: Part,
    pub(super) node: Node,
    image: Image,
    release: Release,
    container: Container,
    /// The script that prepares the node's network.
    network: String,
}

/// The containers of a Compose file on the nodes of a lab.
pub struct Composed {
    pub(super) all: Vec<Placed>,
    /// The nodes of all containers. A run knows only those of members and companions.
    lab: Cluster,
    layout: Layout,
    /// How the containers differ from the file.
    pub(super) lost: Vec<String>,
    /// Whether they run only to be asked, so that the ports of members are still guesses.
    pub(super) is_roll_call: bool,
    /// Whether schism has chosen the members.
    is_guess: bool,
    seen: Mutex<Vec<Seen>>,
    /// Two containers must not fill one shared volume at once.
    creating: Mutex<()>,
}

/// Returns a cluster of the first nodes of a lab.
fn first(lab: &Cluster, count: usize) -> Cluster {
    let remotes = lab.nodes()[..count]
        .iter()
        .map(|it| Arc::clone(lab.remote(&it.name)));
    Cluster::new(remotes.collect(), lab.control_addresses.clone())
}

impl Project {
    /// Gives each container a node. The images must have been fetched. Nothing is sent yet.
    pub fn on(mut self, lab: &Cluster) -> Result<Composed, Failure> {
        self.fit(lab.nodes().len()).map_err(Failure::usage)?;
        let nodes = &lab.nodes()[..self.parts.len()];
        let network = Network {
            all: self.parts.iter().zip(nodes).collect(),
            clients: &lab.control_addresses[0],
        };
        let wired = Vec::from_iter(
            network
                .all
                .iter()
                .map(|it| (it.1.clone(), network.container(*it), network.of_node(*it))),
        );
        let keeps_names = self.sought.keeps_names;
        let place = |(part, (node, mut container, network)): (Part, (_, Container, _))| {
            container.address.take_if(|_| keeps_names);
            let (mut chosen, image) = (
                Deployment::default(),
                part.image.clone().expect("it was fetched"),
            );
            chosen.image = image.0;
            let release = Release::new(&SERVER, chosen)
                .map_err(Failure::usage)?
                .by_entry_point();
            Ok(Placed {
                part,
                node,
                image: image.1,
                release,
                container,
                network,
            })
        };
        Ok(Composed {
            lab: first(lab, nodes.len()),
            layout: self.layout(),
            lost: self.lost().into_iter().chain(self.dropped).collect(),
            is_roll_call: false,
            is_guess: self.is_guess,
            all: self
                .parts
                .into_iter()
                .zip(wired)
                .map(place)
                .collect::<Result<_, Failure>>()?,
            seen: Mutex::default(),
            creating: Mutex::default(),
        })
    }
}

impl Placed {
    pub(super) fn error(&self, what: &str, reason: String) -> Error {
        Error::Io {
            node: self.node.name.clone(),
            what: format!("{} {what}", self.part.service.label()),
            reason,
        }
    }

    /// Returns the command that makes a health check in the container.
    pub(super) fn checking(&self, check: &HealthCheck) -> Command {
        let words = [
            check.timeout.as_secs_f64().to_string(),
            "in-image".to_owned(),
        ]
        .into_iter()
        .chain(check.argv.clone());
        let command = self
            .release
            .script(r#"exec timeout -k 1 "$@" </dev/null"#, words)
            .root();
        command.deadline(check.timeout + Duration::from_secs(30))
    }

    /// Returns the command that runs a hook in the running container.
    pub(super) fn running(&self, hook: &Exec, within: Duration) -> Command {
        let (words, input) = hook.privately();
        let words = [within.as_secs().to_string()].into_iter().chain(words);
        let command = self.release.script(HOOK, words).root().stdin(input);
        command.deadline(within + Duration::from_secs(30))
    }

    /// Returns the words that run a program once the node has its network.
    fn wired(&self, argv: Vec<String>) -> Vec<String> {
        Command::script(
            &format!(
                "[ -e {WIRED} ] || ({}touch {WIRED})\n[ -e {WIRED} ] && exec \"$@\"",
                self.network
            ),
            argv,
        )
        .argv
    }
}

impl Composed {
    /// Returns the members and the companions.
    pub fn cluster(&self) -> Cluster {
        let count = self
            .all
            .partition_point(|it| it.part.role <= Role::Companion);
        first(&self.lab, count).with_layout(&self.layout)
    }

    fn members(&self) -> impl Iterator<Item = &Placed> {
        self.all.iter().filter(|it| it.part.role == Role::Member)
    }

    /// Returns where this machine reaches a port of the node with this name.
    pub fn door(&self, node: &str, port: u16) -> Option<Address> {
        let it = self.all.iter().find(|it| it.node.name == node)?;
        let host = it
            .part
            .addresses
            .first()
            .map_or(it.node.address.clone(), ToString::to_string);
        Some(Address { host, port })
    }

    /// Returns where clients reach each member.
    pub fn addresses(&self) -> Vec<Address> {
        let at = |it: &Placed| Address {
            host: it.node.address.clone(),
            port: it.part.port,
        };
        self.members().map(at).collect()
    }

    /// Gives the nodes their addresses, which faults must know, and leads the clients to them.
    pub fn wire(&self) -> Result<(), Failure> {
        self.lab.on_all(self.lab.nodes(), |node, remote| {
            remote.run(&Command::script(&self.of(node).network, [""; 0]).root())
        })?;
        Network {
            all: self.all.iter().map(|it| (&it.part, &it.node)).collect(),
            clients: &self.lab.control_addresses[0],
        }
        .admit_clients()
    }

    fn of(&self, node: &Node) -> &Placed {
        self.all
            .iter()
            .find(|it| it.node.name == node.name)
            .expect("a node of this system")
    }

    pub(super) fn remote(&self, of: &Placed) -> &Arc<dyn Remote> {
        self.lab.remote(&of.node.name)
    }

    /// Copies what a container mounts to its node: either what it shares, or the rest.
    fn send(&self, to: &Placed, is_shared: bool) -> Result<(), Error> {
        let copies = Vec::from_iter(
            to.part
                .supply
                .copies
                .iter()
                .filter(|it| it.0.starts_with(SHARED) == is_shared),
        );
        if !copies.is_empty() {
            let archive = mounts::pack(&copies)
                .map_err(|e| to.error("mounts what cannot be copied", e.to_string()))?;
            let file = format!("{HOME}.tar");
            self.remote(to).upload(&archive, &file, 0o600)?;
            self.remote(to)
                .run(&Command::script(UNPACK, [file]).root())?;
        }
        Ok(())
    }

    /// Gives a node the image, copies of what is mounted, and the volumes.
    pub(super) fn create(&self, it: &Placed) -> Result<(), Error> {
        let remote = self.remote(it);
        it.release
            .prepare(&Cluster::new(vec![Arc::clone(remote)], Vec::new()))?;
        self.send(it, false)?;
        let taken = it
            .part
            .supply
            .taken
            .iter()
            .flat_map(|it| [it.0.as_str(), &it.1]);
        remote.run(&Command::script(TAKE, [HOME].into_iter().chain(taken)).root())?;
        let _alone = it
            .container
            .binds
            .values()
            .any(|it| it.starts_with(SHARED))
            .then(|| self.creating.lock());
        let (words, input) = it.container.create_privately();
        remote
            .run(&it.release.script(r#"exec "$@""#, words).root().stdin(input))
            .map(drop)
    }

    fn seen(&self) -> parking_lot::MutexGuard<'_, Vec<Seen>> {
        self.seen.lock()
    }
}

impl Runtime for Composed {
    fn is_ours(&self) -> bool {
        true
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        self.leave(cluster)?;
        self.all.iter().try_for_each(|it| self.send(it, true))?;
        *self.seen() = up::up(self)?;
        // Until now, a container that ended was started again.
        let follow = Command::script(r#"[ ! -d "$1" ] || : >"$1/$2""#, [NAMES, NAMES_FOLLOW]);
        self.remote(&self.all[0]).run(&follow.root()).map(drop)
    }

    fn leave(&self, _: &Cluster) -> Result<(), Error> {
        kit::clear(&self.lab, self, self.lab.nodes())?;
        let reset = Command::script(&format!("{}rm -f {WIRED}", network::RESET), [""; 0]).root();
        self.lab
            .on_all(self.lab.nodes(), |_, remote| remote.run(&reset))?;
        self.remote(&self.all[0])
            .run(&Command::script(r#"rm -rf "$1"/volume-* "$2""#, [SHARED, NAMES]).root())?;
        self.all[0].release.clear(&self.lab)
    }

    fn is_done(&self, node: &Node) -> bool {
        self.all
            .iter()
            .zip(&*self.seen())
            .any(|(it, seen)| it.node == *node && seen.is_done)
    }

    fn confirm(&self) -> Result<(), Failure> {
        let peer = |Placed { part, .. }: &Placed| Peer {
            label: part.service.label(),
            is_member: part.role == Role::Member,
            settings: part.settings.clone(),
            names: part
                .service
                .host_names()
                .into_iter()
                .chain(part.addresses.iter().map(ToString::to_string))
                .collect(),
            ports: [part.service.ports("ports"), vec![(part.port, None)]].concat(),
        };
        let guess = self.is_guess.then(|| Guess {
            peers: self.all.iter().map(peer).collect(),
            looks: self
                .all
                .iter()
                .map(|it| (Arc::clone(self.remote(it)), Sockets::list()))
                .collect(),
            advice: "Name those of one system with --members",
        });
        guess.as_ref().map_or(Ok(()), Guess::confirm)
    }

    fn warnings(&self) -> Vec<Cause> {
        let warning = |text: &String| Cause {
            code: "not-as-composed".to_owned(),
            text: files::secrets::quoted(text).into_owned(),
            remedy: "see whether the system depends on this".to_owned(),
        };
        self.lost
            .iter()
            .chain(self.seen().iter().flat_map(|it| &it.trouble))
            .map(warning)
            .collect()
    }

    fn images(&self) -> Option<String> {
        let all = BTreeSet::from_iter(self.members().map(|it| format!("(image {})", it.image)));
        Some(Vec::from_iter(all).join(" "))
    }

    fn data_files(&self) -> Option<&dyn DataFiles> {
        let has_data = |it: &Placed| {
            !it.container.all_volumes(&it.image).is_empty()
                || it.part.carried.mounts.iter().any(|it| it.is_writable)
        };
        self.members().all(has_data).then_some(self as _)
    }

    fn log(&self, _: &Node) -> Option<(String, Option<Command>)> {
        Some((LOG.to_owned(), None))
    }

    fn processes(&self) -> &dyn Processes {
        self
    }
}

impl Daemons for Composed {
    fn daemon(&self, node: &Node) -> Daemon {
        let own = self.of(node);
        Daemon {
            argv: own.release.daemon(own.wired(Container::start_created())),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: "/run/schism-compose.pid".to_owned(),
        }
    }

    fn ends_by(&self) -> &str {
        let first = &self.all[0];
        first
            .part
            .service
            .stop_signal()
            .or(first.image.stop_signal())
            .unwrap_or("TERM")
    }
}

impl DataFiles for Composed {
    fn directories(&self, node: &Node) -> Vec<String> {
        vec![self.of(node).container.data.clone()]
    }
}

//! Runs the members of a Compose file as daemons, one on each node of a lab.

use std::{collections::BTreeMap, io, net::TcpStream, sync::Arc, time::Duration};

use adapter::Address;
use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Node, Processes, Remote, RemoteExt as _,
};
use image::Container;
use kit::{Deployment, Release, Software};
use subject::exit::Failure;

use super::{Member, Members};
use crate::cluster::housed::Housing;

const HOME: &str = "/var/lib/schism-compose";
const SET_UP_HOME: &str = "/var/lib/schism-compose-set-up";
const LOG: &str = "/var/log/schism-compose.log";
static SERVER: Software = Software {
    name: "compose",
    ..Software::USUAL
};
static SET_UP: Software = Software {
    name: "compose-set-up",
    ..Software::USUAL
};
/// The time for all servers to listen, and for each container that prepares them to succeed.
const PATIENCE: Duration = Duration::from_secs(90);
/// The most bytes that are copied for the mounts of one container.
const MOST: u64 = 256 << 20;
/// Unpacks the archive `$1` in the folder `$2`. The files must survive a power failure, and FUSE never hears of `sync -f`.
const UNPACK: &str = r#"mkdir -p "$2" && tar --numeric-owner -xpf "$1" -C "$2" && rm "$1" && find "$2" \( -type f -o -type d \) -exec sync {} +"#;
/// Runs a command until it succeeds, for `$1` seconds at most, and then prints the end of its output.
const RETRY: &str = r#"
end=$(($(date +%s) + $1))
shift
until said=$(timeout -k 1 $((end - $(date +%s) + 1)) "$@" 2>&1 </dev/null); do
  [ "$(date +%s)" -lt $end ] || { printf '%s\n' "$said" | tail -n 5 >&2; exit 1; }
  sleep 0.5
done
"#;

/// A container on its node.
struct Placed {
    member: Member,
    node: Node,
    release: Release,
    container: Container,
    home: &'static str,
}

/// The members of a Compose file on the nodes of a lab.
pub(crate) struct Composed {
    servers: Vec<Placed>,
    set_up: Vec<Placed>,
}

impl Members {
    /// Gives each member a node.
    pub(crate) fn on(self, nodes: &[Node]) -> Result<Composed, Failure> {
        if nodes.len() != self.servers.len() {
            let (nodes, members) = (nodes.len(), self.servers.len());
            return Err(Failure::usage(format!(
                "the lab has {nodes} nodes, and the Compose file {members} members"
            )));
        }
        let mut hosts = BTreeMap::new();
        for (member, node) in self
            .servers
            .iter()
            .zip(nodes)
            .chain(self.set_up.iter().map(|it| (it, &nodes[0])))
        {
            for name in member.service.host_names() {
                hosts.entry(name).or_insert(node.address.clone());
            }
        }
        let place =
            |member: Member, node: &Node, (software, home): (&'static Software, &'static str)| {
                let (mut container, mut chosen) =
                    (member.carried.container.clone(), Deployment::default());
                container.hosts.extend(hosts.clone());
                container.hosts.extend(
                    container
                        .hostname
                        .clone()
                        .map(|own| (own, node.address.clone())),
                );
                container.data = format!("{home}/data");
                let binds = (1..).zip(&member.carried.bound);
                container.binds = binds
                    .map(|(n, it)| (it.to.clone(), format!("{home}/{}", copy(n, it.is_writable))))
                    .collect();
                chosen.image.clone_from(&member.source);
                Ok(Placed {
                    release: Release::new(software, chosen)
                        .map_err(Failure::usage)?
                        .by_entry_point(),
                    node: node.clone(),
                    member,
                    container,
                    home,
                })
            };
        let servers = self
            .servers
            .into_iter()
            .zip(nodes)
            .map(|(it, node)| place(it, node, (&SERVER, HOME)));
        let set_up = self
            .set_up
            .into_iter()
            .map(|it| place(it, &nodes[0], (&SET_UP, SET_UP_HOME)));
        Ok(Composed {
            servers: servers.collect::<Result<_, Failure>>()?,
            set_up: set_up.collect::<Result<_, Failure>>()?,
        })
    }
}

/// Returns the path of the copy of a mount, within the home. A folder that the server may write is data.
fn copy(number: usize, is_writable: bool) -> String {
    format!(
        "{}/mount-{number}",
        if is_writable { "data" } else { "files" }
    )
}

impl Placed {
    /// Returns the cluster that has only this node.
    fn alone(&self, cluster: &Cluster) -> Cluster {
        Cluster::new(
            vec![Arc::clone(cluster.remote(&self.node.name))],
            Vec::new(),
        )
    }

    fn error(&self, what: &str, reason: String) -> Error {
        Error::Io {
            node: self.node.name.clone(),
            what: format!("{} {what}", self.member.service.name),
            reason,
        }
    }

    /// Gives the node the image, copies of what is mounted, and the volumes.
    fn create(&self, cluster: &Cluster, remote: &dyn Remote) -> Result<(), Error> {
        self.release.prepare(&self.alone(cluster))?;
        if !self.member.carried.bound.is_empty() {
            let archive = self
                .pack()
                .map_err(|e| self.error("mounts what cannot be copied", e.to_string()))?;
            let file = format!("{}.tar", self.home);
            remote.upload(&archive, &file, 0o600)?;
            remote.run(&Command::script(UNPACK, [file.as_str(), self.home]).root())?;
        }
        let (words, input) = self.container.create_privately();
        let create = self.release.script(r#"exec "$@""#, words).root();
        remote.run(&create.stdin(input)).map(drop)
    }

    fn pack(&self) -> io::Result<Vec<u8>> {
        /// A buffer that refuses more than [`MOST`] bytes.
        struct Limited(Vec<u8>);
        impl io::Write for Limited {
            fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
                match self.0.len() as u64 > MOST {
                    true => Err(io::Error::other(format!(
                        "more than {} MB; empty it, or use a named volume",
                        MOST >> 20
                    ))),
                    false => self.0.write(bytes),
                }
            }
            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }
        let mut archive = tar::Builder::new(Limited(Vec::new()));
        archive.follow_symlinks(false);
        archive.sparse(false);
        for (number, bound) in (1..).zip(&self.member.carried.bound) {
            let (name, from) = (copy(number, bound.is_writable), bound.from.canonicalize()?);
            let added = match from.is_dir() {
                true => archive.append_dir_all(name, &from),
                false => archive.append_path_with_name(&from, name),
            };
            added.map_err(|e| io::Error::other(format!("{}: {e}", from.display())))?;
        }
        Ok(archive.into_inner()?.0)
    }
}

impl Composed {
    /// Returns where clients reach each server.
    pub(crate) fn addresses(&self) -> Vec<Address> {
        let at = |it: &Placed| Address {
            host: it.node.address.clone(),
            port: it.member.port,
        };
        self.servers.iter().map(at).collect()
    }

    fn of(&self, node: &Node) -> &Placed {
        let found = self.servers.iter().find(|it| it.node.name == node.name);
        found.expect("a node of this system")
    }

    fn await_ports(&self, cluster: &Cluster) -> Result<(), Error> {
        let listens =
            |it: &Placed| match TcpStream::connect((it.node.address.as_str(), it.member.port)) {
                Ok(_) => Ok(()),
                Err(e) => Err((
                    it.node.clone(),
                    format!("port {}: {e}", it.member.port).into(),
                )),
            };
        let runs = || kit::all_run(cluster, self, cluster.nodes());
        let waited = kit::check_health(
            "the Compose file's member",
            LOG,
            PATIENCE,
            || self.servers.iter().try_for_each(listens),
            runs,
        );
        waited.map_err(control::Illness::into_error)
    }
}

impl Housing for Composed {
    fn is_ours(&self) -> bool {
        true
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        self.leave(cluster)?;
        cluster.on_all(cluster.nodes(), |node, remote| {
            self.of(node).create(cluster, remote)
        })?;
        cluster.on_all(cluster.nodes(), |node, remote| {
            remote.run(&self.daemon(node).start())
        })?;
        self.await_ports(cluster)?;
        for step in &self.set_up {
            let remote = &**cluster.remote(&step.node.name);
            step.create(cluster, remote)?;
            let words =
                std::iter::once(PATIENCE.as_secs().to_string()).chain(Container::start_created());
            let ran = remote.exec(
                &step
                    .release
                    .script(RETRY, words)
                    .root()
                    .deadline(PATIENCE * 2),
            )?;
            step.release.clear(&step.alone(cluster))?;
            remote.run(&Command::new(["rm", "-rf", step.home]).root())?;
            if !ran.success() {
                return Err(step.error(
                    &format!("did not succeed within {PATIENCE:?}"),
                    ran.complaint(),
                ));
            }
        }
        Ok(())
    }

    fn leave(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, cluster.nodes())?;
        self.servers[0].release.clear(cluster)
    }

    fn images(&self) -> Option<String> {
        let mut all = Vec::from_iter(
            self.servers
                .iter()
                .map(|it| format!("(image {})", it.member.image)),
        );
        all.sort();
        all.dedup();
        Some(all.join(" "))
    }

    fn data_files(&self) -> Option<&dyn DataFiles> {
        let has_data = |it: &Placed| {
            !it.container.all_volumes(&it.member.image).is_empty()
                || it.member.carried.bound.iter().any(|it| it.is_writable)
        };
        self.servers.iter().all(has_data).then_some(self as _)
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
        Daemon {
            argv: self.of(node).release.daemon(Container::start_created()),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: "/run/schism-compose.pid".to_owned(),
        }
    }

    fn ends_by(&self) -> &str {
        let first = &self.servers[0].member;
        first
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

//! Tracks and removes the data that a run stores on existing servers, that is, on servers that schism did not start. A run keeps
//! all its data under one name. The name is recorded before anything is created, and the record is deleted only after the data has
//! been removed. If a run was killed, `schism heal` or the next run against the same servers removes the data that was left behind.

use std::{path::Path, sync::Arc};

use config::{At, LoginConfig, TargetConfig, TlsChoice};
use control::{Cluster, System};
use exit::Failure;
use kit::{Encryption, Login, Server, Servers, Service};
use output::ui::Ui;
use runner::store::{RunDir, RunState, Store};
use serde::{Deserialize, Serialize};
use serde_yaml::Mapping;

use crate::cluster::logins;

/// The file in a run's directory that says what data the run stores on servers.
const FILE: &str = "space.json";

/// The record of a space, which is the data that one run stores on existing servers. The record also says how to reach these
/// servers. It contains no secrets, only the names of the environment variables or files that hold them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Space {
    /// The name of the target.
    target: String,
    /// The options of the target.
    options: Mapping,
    /// The addresses of the servers.
    at: Vec<String>,
    /// The node names of the servers. If the list is empty, the servers are called `n1`, `n2` and so on.
    #[serde(default)]
    names: Vec<String>,
    /// How clients log in.
    login: LoginConfig,
    /// The name under which everything is stored.
    pub name: String,
}

impl Space {
    /// Creates a space for a run, with a new name.
    pub fn new(target: &TargetConfig) -> Self {
        let mut random = [0; 8];
        // Ignore errors. A failure of `getrandom` would give several runs the same name, but the call works on all known machines.
        let _ = rustix::rand::getrandom(&mut random, rustix::rand::GetRandomFlags::empty());
        Self {
            target: target.adapter.clone(),
            options: target.options.clone(),
            at: target.at.iter().map(ToString::to_string).collect(),
            names: Vec::new(),
            login: target.login.clone(),
            name: format!("schism_{:016x}", u64::from_ne_bytes(random)),
        }
    }

    /// Creates the space of a run whose servers are at these addresses, unless the target names some. By default, the connections
    /// are not encrypted: `guard_password` makes the user choose if a password would leave this machine.
    pub fn on(target: &TargetConfig, nodes: &[control::Node], at: Vec<adapter::Address>) -> Self {
        let mut target = target.clone();
        if target.at.is_empty() {
            target.at = at.into_iter().map(At::from).collect();
            if !target.login.has_certificates() {
                target.login.tls.get_or_insert(TlsChoice::Off);
            }
        }
        Self {
            names: nodes.iter().map(|it| it.name.clone()).collect(),
            ..Self::new(&target)
        }
    }

    /// Gives the space another name.
    pub fn called(self, name: &str) -> Self {
        Self {
            name: name.to_owned(),
            ..self
        }
    }

    /// Returns the system under test, attached to all servers of the space.
    pub fn service(&self) -> Result<Service, Failure> {
        self.service_at(|_| true)
    }

    /// Returns a separate `System` for each server. Each `System` is attached to that one server and does not know the others.
    pub fn each(&self) -> Result<Vec<Arc<dyn System>>, Failure> {
        let alone = |which: usize| {
            let service = self.service_at(|place| place == which)?;
            Ok(Arc::clone(service.system()))
        };
        // Each may wait for the settings of a server that does not run yet.
        std::thread::scope(|scope| {
            let all = Vec::from_iter((0..self.at.len()).map(|it| scope.spawn(move || alone(it))));
            all.into_iter()
                .map(|it| {
                    it.join()
                        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
                })
                .collect()
        })
    }

    /// Returns the system under test, attached to some of the servers. `chosen` selects the servers by their index.
    fn service_at(&self, chosen: impl Fn(usize) -> bool) -> Result<Service, Failure> {
        let entry = registry::find(&self.target)
            .ok_or_else(|| Failure::usage(registry::unknown(&self.target)))?;
        let at: Result<Vec<At>, _> = self.at.iter().map(|at| at.parse()).collect();
        let at = at.map_err(Failure::usage)?;
        let name = |i: usize| {
            let name = self.names.get(i).cloned();
            name.unwrap_or_else(|| format!("n{}", i + 1))
        };
        let all = at.iter().enumerate().filter(|(i, _)| chosen(*i));
        let servers = all.map(|(i, at)| Server {
            node: control::Node::new(name(i), &at.address.host),
            port: at.address.port,
        });
        let Encryption { tls, certificate } = self.login.encryption(at.iter().all(seems_plain));
        let servers = Servers {
            login: Login {
                user: self.login.user.clone(),
                password: logins::secret(&self.login.password)?.or(self.login.found.clone()),
                tls,
            },
            at: servers.collect(),
            space: self.name.clone(),
        };
        entry.attached(&self.options, servers, certificate)
    }

    /// Records the space in the run's directory.
    pub fn keep_in(&self, dir: &RunDir) -> Result<(), Failure> {
        Ok(dir.write_json(FILE, self)?)
    }

    /// Removes the data from the servers, then the record from the run's directory. Returns a description of the space.
    fn clear(&self, dir: &Path) -> Result<String, Failure> {
        let service = self.service()?;
        let nobody = Cluster::new(Vec::new(), Vec::new());
        service.system().stop(&nobody)?;
        settle(dir);
        Ok(format!("{} at {}", self.name, self.at.join(", ")))
    }
}

/// Returns whether a run has left data on servers.
pub fn is_left(dir: &Path) -> bool {
    dir.join(FILE).exists()
}

/// Deletes the record of a run's space, after its data was removed.
pub fn settle(dir: &Path) {
    // Ignore errors. If the record stays, a later cleanup finds no data left to remove, which is harmless.
    let _ = std::fs::remove_file(dir.join(FILE));
}

/// Removes the data that a run left on servers. Returns a description of that data, or `None` if the run left nothing.
pub fn clear(dir: &Path) -> Result<Option<String>, Failure> {
    let space = read(dir)?;
    space.map(|space| space.clear(dir)).transpose()
}

/// Reads the record of a run's space, if there is one.
fn read(dir: &Path) -> Result<Option<Space>, Failure> {
    let file = dir.join(FILE);
    let text = match std::fs::read_to_string(&file) {
        Ok(text) => text,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(e) => return Err(Failure::infrastructure(format!("{}: {e}", file.display()))),
    };
    let space = serde_json::from_str(&text);
    space.map_err(|e| Failure::infrastructure(format!("{}: {e}", file.display())))
}

/// Cleans up after runs that were killed: removes their data from this target's servers. Prints a warning if some data cannot be
/// removed.
pub fn sweep(store: &Store, target: &TargetConfig, ui: &Ui) -> Result<(), Failure> {
    let here = Space::new(target);
    let left = store.list_only(is_left)?;
    for run in left.iter().filter(|run| run.state != RunState::Running) {
        let cleared = read(&run.path).and_then(|space| match space {
            Some(space) if space.target == here.target && space.at == here.at => {
                let login = here.login.clone();
                Space { login, ..space }.clear(&run.path).map(Some)
            }
            _ => Ok(None),
        });
        match cleared {
            Ok(Some(what)) => ui.note(&format!("removed {what}, which {} had left behind", run.id)),
            Ok(None) => {}
            Err(e) => ui.warn(&format!(
                "cannot remove the data that {} left behind: {e}",
                run.id
            )),
        }
    }
    Ok(())
}

/// Returns whether a server gets no TLS by default: if its URL says so, or else if it is on this machine.
fn seems_plain(at: &At) -> bool {
    let host = &at.address.host;
    let ip = host.parse::<std::net::IpAddr>();
    let here = host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback());
    at.encrypted.map_or(here, |encrypted| !encrypted)
}

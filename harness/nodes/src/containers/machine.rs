//! The machine on which a container engine runs: the local machine, or a host that schism reaches over SSH.

use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
};

use config::ClusterConfig;
use control::{Command, Local, Node, Output, Remote, RemoteExt as _};
use exit::Failure;

use crate::cluster::access::EngineHost;

/// The machine on which an engine runs. The engine's programs and paths are looked up on that machine.
#[derive(Clone)]
pub(super) enum Machine {
    /// The machine on which schism runs.
    Here,
    /// Another machine.
    Host {
        /// The connection to the host.
        remote: Arc<dyn Remote>,
        /// The addresses from which schism connects to the host.
        clients: Vec<String>,
    },
}

impl Machine {
    /// Returns the machine that a configuration names. If the machine is remote, logs in to it.
    pub(super) fn of(cluster: &ClusterConfig) -> Result<Self, Failure> {
        Self::at(EngineHost::of(cluster))
    }

    /// Logs in to this host, or else returns this machine.
    pub(super) fn at(host: Option<EngineHost>) -> Result<Self, Failure> {
        let Some(host) = host else {
            return Ok(Self::Here);
        };
        let name = host.at.host.as_str();
        let reached = host.as_nodes([name]).connect()?;
        Ok(Self::Host {
            remote: Arc::clone(reached.remote(name)),
            clients: reached.control_addresses.clone(),
        })
    }

    /// Returns the connection to the machine.
    pub(super) fn remote(&self) -> Arc<dyn Remote> {
        match self {
            Self::Here => Arc::new(Local::new(Node::new(self.to_string(), "127.0.0.1"))),
            Self::Host { remote, .. } => Arc::clone(remote),
        }
    }

    /// Runs a command, and returns its output. A nonzero exit status is not an error.
    pub(super) fn exec(&self, command: &Command) -> Result<Output, Failure> {
        Ok(self.remote().exec(command)?)
    }

    /// Returns the time by the machine's clock, in seconds of Unix time.
    pub(super) fn now(&self) -> Result<String, Failure> {
        let said = self
            .remote()
            .run(&Command::new(["date", "+%s.%N"]).idempotent())?
            .text();
        // BusyBox may know only whole seconds.
        Ok(
            match said
                .split_once('.')
                .map(|it| (it.0.parse::<u64>(), it.1.parse::<u64>()))
            {
                Some((Ok(seconds), Err(_))) => (seconds + 1).to_string(),
                _ => said,
            },
        )
    }

    /// Finds a program as a shell does, and returns its full path. Commands that run as root use this path, because root may
    /// have a different `PATH`.
    pub(super) fn program(&self, name: &str) -> Result<Option<String>, Failure> {
        if let Self::Host { .. } = self {
            let said = self.exec(&Command::script("command -v \"$1\"", [name]).idempotent())?;
            return Ok(said.success().then(|| said.text()));
        }
        let found = std::env::var_os("PATH").and_then(|path| {
            let mut all = std::env::split_paths(&path).map(|folder| folder.join(name));
            all.find(|file| file.is_file())
        });
        Ok(found.map(|file| file.display().to_string()))
    }

    /// Returns the absolute path of a file, with symbolic links resolved. The inner error says why there is no such file. On a
    /// remote host, a relative path starts in the home directory of the login user.
    pub(super) fn resolve(&self, file: &Path) -> Result<Result<PathBuf, String>, Failure> {
        let name = file.display().to_string();
        if let Self::Here = self {
            return Ok(file.canonicalize().map_err(|e| format!("{name}: {e}")));
        }
        let ask = Command::script("[ -e \"$1\" ] && readlink -f -- \"$1\"", [&name]);
        let said = self.exec(&ask.root().idempotent())?;
        Ok(match said.success() {
            true => Ok(said.text().into()),
            false => Err(format!("there is no file {name} on {self}")),
        })
    }
}

impl fmt::Display for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Here => f.write_str("this machine"),
            Self::Host { remote, .. } => f.write_str(&remote.node().name),
        }
    }
}

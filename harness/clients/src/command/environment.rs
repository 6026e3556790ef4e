//! What a user's commands learn about the system, and where they run.

use std::{
    net::IpAddr,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use control::Node;
use exit::Failure;
use kit::{Server, Service};
use tokio::{net::TcpStream, time::timeout};

/// The time in which a node must accept a connection.
const ACCEPTS: Duration = Duration::from_secs(2);

/// The variables and the working directory of the commands. The names do not begin with `SCHISM_`, because those configure schism.
pub(super) struct Environment {
    servers: Vec<Server>,
    /// A variable without a value is removed.
    variables: Vec<(&'static str, Option<String>)>,
    directory: PathBuf,
}

impl Environment {
    /// Describes the servers of a service on these nodes. An empty `directory` is the current one.
    pub(super) fn new(
        service: &Service,
        nodes: &[Node],
        directory: &str,
        scratch: &Path,
    ) -> Result<Self, Failure> {
        let system = service.system();
        let servers = nodes.iter().map(|node| Server {
            node: node.clone(),
            port: system.called_port(node),
        });
        let servers = Vec::from_iter(servers.filter(|it| it.port != 0));
        let Some(first) = servers.first() else {
            return Err(Failure::usage(format!(
                "{} has no address that the workload command could give to your program",
                system.name()
            )));
        };
        let directory = Path::new(".").join(directory);
        if !directory.is_dir() {
            return Err(Failure::usage(format!(
                "workloads.command.directory: there is no directory {}",
                directory.display()
            )));
        }
        let each = |part: fn(&Server) -> String| Vec::from_iter(servers.iter().map(part)).join(",");
        let own = [
            ("DB_HOST", first.node.address.clone()),
            ("DB_PORT", first.port.to_string()),
            ("DB_HOSTS", each(|it| it.node.address.clone())),
            ("DB_PORTS", each(|it| it.port.to_string())),
            ("DB_ADDRESSES", each(Server::address)),
            ("RUN_SCRATCH", scratch.display().to_string()),
        ];
        let mut variables = Vec::from(own.map(|(name, value)| (name, Some(value))));
        for (name, value) in service.exported() {
            if let Some(secret) = value.as_ref().filter(|_| files::secrets::is_name(name)) {
                files::secrets::note(secret);
            }
            variables.push((*name, value.clone()));
        }
        Ok(Self {
            servers,
            variables,
            directory,
        })
    }

    /// Adds a variable.
    pub(super) fn with(mut self, name: &'static str, value: String) -> Self {
        self.variables.push((name, Some(value)));
        self
    }

    pub(super) fn apply(&self, command: &mut Command) {
        command.current_dir(&self.directory);
        for (name, value) in &self.variables {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
    }

    /// Returns whether a server listens at this address. Of a server with a name, only the port is compared.
    pub(super) fn is_server(&self, at: std::net::SocketAddr) -> bool {
        self.servers.iter().any(|it| {
            let own = it.node.address.parse::<IpAddr>().ok();
            it.port == at.port() && own.is_none_or(|own| own == at.ip())
        })
    }

    /// Returns whether any server accepts a connection.
    pub(super) async fn is_reachable(&self) -> bool {
        for server in &self.servers {
            if let Ok(Ok(_)) = timeout(ACCEPTS, TcpStream::connect(server.address())).await {
                return true;
            }
        }
        false
    }
}

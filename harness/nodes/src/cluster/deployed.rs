//! The servers that a run has started on the user's hosts. If the run is killed, `schism heal` fetches their logs and removes them.
//! A file on each host names the run that they belong to, so that the servers of a later run are left alone.

use std::{collections::BTreeMap, path::Path};

use control::{Cluster, Command, Daemon, RemoteExt as _, System};
use exit::Failure;
use runner::store::RunDir;
use serde::{Deserialize, Serialize};
use store::recorded::logs;

/// The record in the run's folder. It exists while the servers may.
const FILE: &str = "servers.json";

/// The servers, by the names of their nodes.
#[derive(Serialize, Deserialize)]
pub struct Deployed(BTreeMap<String, Server>);

/// The files of a server. Its command is left out, because it may have secrets.
#[derive(Serialize, Deserialize)]
struct Server {
    directory: String,
    log: String,
    pid_file: String,
}

impl Server {
    /// Returns a command that runs a script. `$1` is the file that names the run, and `$2` is this run.
    fn script(&self, script: &str, dir: &RunDir) -> Command {
        let name = self.pid_file.rsplit('/').next().unwrap_or_default();
        let words = [format!("/var/lib/{name}.run"), dir.id(), self.log.clone()];
        Command::script(script, words).root().idempotent()
    }
}

impl Deployed {
    /// Records the servers that a run is about to start.
    pub fn note(cluster: &Cluster, system: &dyn System, dir: &RunDir) -> Result<Self, Failure> {
        let servers = cluster.nodes().iter().filter_map(|node| {
            let daemon = system.processes()?.as_daemon(node)?;
            let server = Server {
                directory: daemon.directory,
                log: daemon.log,
                pid_file: daemon.pid_file,
            };
            Some((node.name.clone(), server))
        });
        let deployed = Self(servers.collect());
        dir.write_json(FILE, &deployed)?;
        deployed.each(cluster, r#"echo "$2" >"$1""#, dir)?;
        Ok(deployed)
    }

    /// Removes the records, after the run has removed its servers.
    pub fn forget(&self, cluster: &Cluster, dir: &RunDir) -> Result<(), control::Error> {
        self.each(cluster, r#"! grep -qsxF "$2" "$1" || rm "$1""#, dir)?;
        // If the record stays, `heal` finds nothing that belongs to the run.
        let _ = std::fs::remove_file(dir.path().join(FILE));
        Ok(())
    }

    /// Returns whether a run may have left servers.
    pub fn is_left(dir: &Path) -> bool {
        dir.join(FILE).exists()
    }

    /// Removes the servers that a killed run has left, and keeps their logs. Returns the nodes that had one.
    pub fn remove(cluster: &Cluster, dir: &RunDir) -> Result<Vec<String>, Failure> {
        let file = dir.path().join(FILE);
        let bad = |why: String| Failure::infrastructure(format!("{}: {why}", file.display()));
        let text = std::fs::read_to_string(&file).map_err(|e| bad(e.to_string()))?;
        let deployed: Self = serde_json::from_str(&text).map_err(|e| bad(e.to_string()))?;
        let each = cluster.on_each(cluster.nodes(), |node, remote| {
            let Some(server) = deployed.0.get(&node.name) else {
                return Ok(None);
            };
            if !(remote.exec(&server.script(r#"grep -qsxF "$2" "$1""#, dir))?).success() {
                return Ok(None);
            }
            let daemon = Daemon {
                argv: Vec::new(),
                directory: server.directory.clone(),
                log: server.log.clone(),
                pid_file: server.pid_file.clone(),
            };
            remote.run(&daemon.kill())?;
            remote.run(&daemon.remove())?;
            remote.run(&control::assertions::remove())?;
            // A log that cannot be kept here stays there.
            if logs::keep(remote, &server.log, dir).is_ok() {
                remote.run(&server.script(r#"[ ! -f "$3" ] || rm "$3""#, dir))?;
            }
            Ok(Some(node.name.clone()))
        });
        let had = each.into_iter().filter_map(Result::transpose);
        let had = had.collect::<Result<_, _>>()?;
        deployed.forget(cluster, dir)?;
        Ok(had)
    }

    fn each(&self, cluster: &Cluster, script: &str, dir: &RunDir) -> Result<(), control::Error> {
        cluster.on_all(cluster.nodes(), |node, remote| {
            let server = self.0.get(&node.name);
            server
                .map(|it| remote.run(&it.script(script, dir)))
                .transpose()
        })
    }
}

//! The common parts of systems that keep their data in HDFS, such as HBase and Spark. On each node, one daemon runs both the HDFS
//! server and the system's own servers, so that faults hit all of them.

use control::{Cluster, Command, Error, RemoteExt as _};

/// The last part of the daemon's shell script. Each system supplies the first part, which must define the variable `servers` and
/// the function `server` (see the comment at the top of `supervise.sh`).
pub const SUPERVISE: &str = include_str!("supervise.sh");

/// The kinds of fault that can keep a server from reaching another server in time.
pub const INTERRUPTIONS: &[&str] = &[
    "partition",
    "packets",
    "wan",
    "pause",
    "freeze",
    "kill",
    "terminate",
    "crash-loop",
    "rolling-restart",
    "power",
    "lose-unsynced",
    "cpu",
    "memory",
    "descriptors",
    "disk",
    "fill",
    "read-only",
    "corrupt",
];

/// Prints how many servers `supervise.sh` has replaced in the directory `$1`, and how the last one ended.
const REPLACED: &str = r#"[ ! -s "$1/replaced" ] || printf 'restarted (%s) %s\n' "$(wc -l <"$1/replaced")" "$(tail -n 1 "$1/replaced")""#;

/// Returns the command for [`control::Daemons::replaced`]. `home` is the directory in which [`SUPERVISE`] runs.
pub fn replaced(home: &str) -> Command {
    Command::script(REPLACED, [home]).root().idempotent()
}

/// Forgets the servers that were replaced so far. The servers of a new cluster start all at once, so some of them exit because
/// a server that they need is not there yet.
pub fn forget_replaced(cluster: &Cluster, home: &str) -> Result<(), Error> {
    let forget = Command::script(r#"rm -f "$1/replaced" && : >"$1/last-exit.log""#, [home]);
    let forget = forget.root().idempotent();
    cluster.on_all(cluster.nodes(), |_, remote| remote.run(&forget))
}

/// Generates the methods of `impl control::System` that are the same for all systems built on HDFS. The implementing type needs
/// the fields `nodes`, `java` and `hdfs`. The system's master must run on the same node as the NameNode.
///
/// A file that uses this macro must import the types and traits of `control` that the methods name.
#[macro_export]
macro_rules! above_hdfs {
    () => {
        fn version(&self, cluster: &Cluster) -> Result<String, Error> {
            self.java.version(cluster, &self.nodes[0])
        }

        fn install(&self, cluster: &Cluster) -> Result<(), Error> {
            self.hdfs.install(cluster)?;
            self.java.install(cluster)
        }

        fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
            kit::clear(cluster, self, &self.nodes)?;
            self.hdfs.stop(cluster)
        }

        fn processes(&self) -> Option<&dyn Processes> {
            Some(self)
        }

        fn primaries(&self) -> Option<&dyn Primaries> {
            Some(&self.hdfs)
        }

        fn data_files(&self) -> Option<&dyn DataFiles> {
            Some(self)
        }

        fn replicas(&self) -> Option<&dyn kit::Replicas> {
            Some(&self.hdfs)
        }

        fn log_files(&self, node: &Node) -> Vec<String> {
            let daemon = self.daemon(node);
            vec![format!("{}/last-exit.log", daemon.directory), daemon.log]
        }
    };
}

#[cfg(test)]
mod tests {
    use std::{fs, process};

    use super::*;

    /// Two servers that exit at their first start, and an HDFS server that exits once both have been started again.
    const SERVERS: &str = r#"
servers='region launcher' helper=launcher farewell=ABORTING
server() {
  [ ! -e "$1.once" ] || { : >"$1.twice"; exec sleep 2; }
  : >"$1.once"
  [ "$1" = launcher ] || printf 'ABORTING: no session\nSessionExpiredException\n\tat somewhere\n'
  exit 3
}
set -- timeout 60 sh -c 'until [ -e region.twice ] && [ -e launcher.twice ]; do sleep 0.1; done; exit 7'
"#;

    #[test]
    fn a_replaced_server_is_reported_with_its_status_and_its_reason() {
        let home = std::env::temp_dir().join(format!("schism-supervise-{}", process::id()));
        fs::create_dir_all(&home).unwrap();
        let ask = || {
            let argv = replaced(home.to_str().unwrap()).argv;
            let said = process::Command::new(&argv[0]).args(&argv[1..]).output();
            String::from_utf8(said.unwrap().stdout).unwrap()
        };
        let before = ask();
        let log = fs::File::options()
            .create(true)
            .append(true)
            .open(home.join("log"));
        let ended = process::Command::new("sh")
            .args(["-c", &[SERVERS, SUPERVISE].concat()])
            .current_dir(&home)
            .stdout(log.unwrap())
            .status();
        let after = ask();
        fs::remove_dir_all(&home).unwrap();
        assert_eq!((before.as_str(), ended.unwrap().code()), ("", Some(7)));
        assert_eq!(
            after.trim(),
            "restarted (1) the server `region` exited with status 3: ABORTING: no session SessionExpiredException"
        );
    }
}

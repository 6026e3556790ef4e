//! Runs MariaDB on its nodes: one server, or a Galera cluster that the first node creates.

use std::{sync::Arc, time::Duration};

use control::{
    Administration, Chore, Cluster, Command, Daemon, Daemons, DataFiles, Error, Illness, Node,
    Password, Processes, RemoteExt, Replicas, System, Upgrades,
};
use kit::Release;

use crate::{
    Options, chores,
    connection::{Access, Variables},
    flags,
    health::{self, NO_LAST_COMMIT},
    product::{Flavour, SPACE},
    repair::{Patient, Repair, tell_to_continue},
    replicas::Copies,
    settings::Settings,
    software::SOFTWARE,
};

/// The port at which servers serve clients.
pub(crate) const PORT: u16 = 3306;

const HOME: &str = "/var/lib/schism-mariadb";
const LOG: &str = "/var/log/schism-mariadb.log";
const PID_FILE: &str = "/run/schism-mariadb.pid";
/// The database user of the clients, on servers that schism starts.
pub(crate) const USER: &str = "schism";

/// Creates the directory of a node. The script's standard input is the SQL that creates the database user for the clients.
const PREPARE: &str = r#"
umask 077
mkdir -p "$1/data" && cat >"$1/user.sql" && chmod 755 "$1" && chown -R "$(id -un mysql 2>/dev/null || echo nobody)" "$1"
"#;

/// Installs what a release needs and does not bring: libraries, and for a cluster (`$1`) Galera and the scripts that copy data.
const COMPLETE: &str = r#"
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin:/usr/libexec
lacking=
mariadbd --no-defaults --version >/dev/null 2>&1 && { [ -z "$1" ] || command -v wsrep_sst_rsync >/dev/null; } || lacking=mariadb-server
for provider in "$release"/lib/libgalera_smm.so /usr/lib/galera/libgalera_smm.so /usr/lib*/galera-4/libgalera_smm.so; do [ -e "$provider" ] && break; done
[ -z "$1" ] || { [ -e "$provider" ] && command -v rsync >/dev/null; } || lacking="$lacking galera-4 rsync"
[ -z "$lacking" ] || quietly $lacking || { echo "this release of MariaDB needs parts of these packages: $lacking" >&2; exit 1; }
"#;

/// Puts the options of a server into `$@`, before the settings that follow the named arguments. Also defines the function `position`,
/// which prints the last commit of a stopped Galera node.
const OPTIONS: &str = r#"
home=$1 port=$2 name=$3 address=$4 members=$5 founder=$6
shift 6
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin:/usr/libexec
data=$home/data
files="--no-defaults --user=$(stat -c %U "$home") --datadir=$data"
base=$release
[ ! -d "$release/usr" ] || base=$release/usr
if [ -n "$release" ] && [ -e "$release/image" ]; then
  # An image knows its own folders, and only `nobody` has the same number there as on the node.
  export SCHISM_IMAGE_USER=0
  [ "$(stat -c %U "$home")" = nobody ] || chown -R nobody "$home"
  files="--no-defaults --user=nobody --datadir=$data"
elif [ -n "$release" ]; then
  files="$files --basedir=$base" PATH=$base/scripts:$PATH
fi
for provider in "$release"/lib/libgalera_smm.so /usr/lib/galera/libgalera_smm.so /usr/lib*/galera-4/libgalera_smm.so; do [ -e "$provider" ] && break; done
if [ -n "$members" ]; then
  # The server keeps only the last value of this setting, so the user's options are added to ours.
  galera='gcache.size=32M;evs.keepalive_period=PT0.5S;evs.suspect_timeout=PT3S;evs.inactive_timeout=PT8S;evs.inactive_check_period=PT0.5S'
  for setting; do
    case $setting in --*wsrep[-_]provider[-_]options=*) galera="$galera;${setting#*=}" ;; esac
  done
  set -- --wsrep-provider="$provider" --wsrep-cluster-name=schism --wsrep-cluster-address="gcomm://$members" \
    --wsrep-node-address="$address" --wsrep-node-name="$name" --wsrep-sst-method=rsync --binlog-format=ROW --innodb-autoinc-lock-mode=2 \
    "$@" --wsrep-provider-options="$galera"
fi
# With TLS, a server from 11.4 on spends seconds of each start on a new key.
set -- $files --skip-ssl --port="$port" --bind-address=0.0.0.0 --socket="$home/socket" --pid-file="$home/mariadbd.pid" --skip-name-resolve \
  --max-connections=500 --innodb-buffer-pool-size=128M --innodb-log-file-size=64M --innodb-use-native-aio=0 \
  --character-set-server=utf8mb4 "$@"
position() {
  rm -f "$home/recovery.log"
  mariadbd "$@" --wsrep-recover --log-error="$home/recovery.log" >/dev/null 2>&1
  sed -n 's/.*Recovered position: *//p' "$home/recovery.log" | tail -n 1
}
"#;

/// Runs a server. If there is no data, the script creates it first. In a cluster, a killed node looks up its last commit before
/// it starts again. Without this step, the node would have to copy all data from another node. That is impossible if all nodes
/// were killed at once, so the cluster would never recover.
///
/// The file `founded` records that the first node has already created the cluster. The file `found-again` tells a node to create
/// the cluster anew from its own data.
const RUN: &str = r#"
# Creates the data directory, with those settings that decide its format.
create() {
  for setting; do
    shift
    case $setting in --innodb* | --loose-innodb* | --lower[-_]case*) set -- "$@" "$setting" ;; esac
  done
  mariadb-install-db $files --auth-root-authentication-method=socket --skip-test-db "$@" && mariadbd $files "$@" --bootstrap <"$home/user.sql"
}
if [ ! -d "$data/mysql" ]; then
  create "$@" >"$home/install.log" 2>&1 || { grep -m 5 ERROR "$home/install.log" >&2 || tail -n 5 "$home/install.log" >&2; exit 1; }
  # Without this sync, a power failure could lose the newly created system tables and the clients' user.
  find "$data" -exec sync -d {} +
fi
[ -n "$members" ] || exec mariadbd "$@"
if [ -n "$founder" ] && [ ! -e "$home/founded" ]; then
  touch "$home/founded" && sync "$home/founded"
  exec mariadbd "$@" --wsrep-new-cluster
fi
[ -e "$data/grastate.dat" ] || exec mariadbd "$@"
position=$(position "$@")
set -- "$@" ${position:+--wsrep-start-position="$position"}
if [ -e "$home/found-again" ]; then
  rm "$home/found-again"
  sed -i 's/^safe_to_bootstrap:.*/safe_to_bootstrap: 1/' "$data/grastate.dat"
  exec mariadbd "$@" --wsrep-new-cluster
fi
exec mariadbd "$@"
"#;

/// Prints the number of a stopped node's last commit, or -1 if the node was interrupted while it copied data. Also deletes the
/// node's saved view of the cluster (`gvwstate.dat`).
const LAST_COMMIT: &str = r#"
rm -f "$data/gvwstate.dat" "$home/found-again"
grep -q '^uuid: *00000000-0000-0000-0000-000000000000' "$data/grastate.dat" && { echo -1; exit; }
position=$(position "$@")
echo "${position##*:}"
"#;

/// Prints the line of the log `$1` with which the server has reported a crash since its last start, or an error that has ended
/// its start and is not Galera's.
const CRASH: &str = r#"
grep -asE '^=== schism starts|\[ERROR\] ' "$1" | awk '
  /^=== / { said = last = galera = ""; next }
  /WSREP/ { galera = 1 }
  / got signal [0-9]/ { said = $0 }
  /\] Aborting/ && !galera { said = last }
  { last = $0 }
  END { print said }'
"#;

/// Defines the functions that [`chores`] describes. `$1` is the directory of the node. From 11.4 on, the tools demand
/// TLS unless they are told not to.
const TOOLS: &str = r#"
home=$1 innodb_tables=innodb_sys_tables
here() { mariadb --no-defaults --skip-ssl --socket="$home/socket" -Nse "SET SESSION lock_wait_timeout = 10; $1"; }
writer() { here "$1"; }
"#;

/// Adapts the system tables to a new series, after which the old one may not read them.
const UPGRADE_TABLES: &str = r#"mariadb-upgrade --no-defaults --skip-ssl --socket="$home/socket" --force --skip-write-binlog"#;
const UPGRADED_AT: &str =
    r#"stat -c %y "$home"/data/*_upgrade_info 2>/dev/null | sort | tail -n 1"#;

/// MariaDB servers, one on each node.
pub(crate) struct Mariadb {
    nodes: Vec<Node>,
    release: Release,
    /// The settings that schism chooses and that decide what the servers promise.
    own: Vec<(&'static str, &'static str)>,
    pub(crate) settings: Settings,
    password: Password,
    pub(crate) access: Arc<Access>,
    copies: Copies,
}

impl Mariadb {
    /// Returns the system with one server on each of these nodes, and with a new random password. Does nothing on the nodes yet.
    pub(crate) fn new(nodes: Vec<Node>, options: &Options, release: Release) -> Self {
        let mut own = vec![("innodb_flush_log_at_trx_commit", options.flush.number())];
        own.extend((nodes.len() > 1).then_some(("wsrep_on", "ON")));
        let (access, password) = Access::of_new_servers(&nodes, &release);
        Self {
            copies: Copies::new(Flavour::Mariadb, &access, &nodes, SPACE),
            settings: Settings::told(&[flags::variables(&own, &release)], nodes.len(), options),
            access,
            release,
            own,
            nodes,
            password,
        }
    }

    /// Returns a command that can use [`TOOLS`].
    fn tool(&self, script: &str) -> Command {
        self.release
            .script(&format!("{TOOLS}{script}"), [HOME])
            .root()
    }

    fn is_cluster(&self) -> bool {
        self.nodes.len() > 1
    }

    /// Starts a node. In a cluster, waits until the node has joined the nodes that were started before it. The wait is needed
    /// because two nodes that join at once can disturb each other by copying the data from the same member of the cluster. If the
    /// node exits, this function starts it again, as an init system would.
    fn join(&self, cluster: &Cluster, node: &Node, nodes: &[Node]) -> Result<(), Error> {
        const TRIES: u32 = 3;
        const JOINED: Duration = Duration::from_secs(60);
        let mut tries = 0;
        loop {
            tries += 1;
            cluster
                .remote(&node.name)
                .run(&Processes::start(self, node))?;
            if !self.is_cluster() {
                return Ok(());
            }
            let healthy = || {
                self.healthy(nodes)
                    .map_err(|(ill, complaint)| (node.clone(), format!("{ill}: {}", complaint.why)))
            };
            let runs = || kit::all_run(cluster, self, nodes);
            match kit::check_health("MariaDB", LOG, JOINED, healthy, runs)
                .map_err(control::Illness::into_error)
            {
                Err(_) if tries < TRIES => {}
                joined => return joined,
            }
        }
    }

    /// Repairs a cluster that does not recover by itself.
    fn repair(&self, cluster: &Cluster, repair: Repair) -> Result<(), Error> {
        match repair {
            Repair::Continue(node) => tell_to_continue(&self.access, &node),
            Repair::Restart(nodes) => cluster.on_all(&nodes, |node, remote| {
                remote.run(&self.kill(node))?;
                remote.run(&Processes::start(self, node))
            })?,
            Repair::StartAgain => self.start_again(cluster)?,
        }
        Ok(())
    }

    /// Stops all nodes, and bootstraps the cluster again from the node with the newest commit. The other nodes join one by one.
    fn start_again(&self, cluster: &Cluster) -> Result<(), Error> {
        cluster.on_all(&self.nodes, |node, remote| remote.run(&self.kill(node)))?;
        let last = cluster.on_each(&self.nodes, |node, remote| {
            let ask = self
                .release
                .script(&format!("{OPTIONS}{LAST_COMMIT}"), self.arguments(node));
            let said = remote.run(&ask.root().deadline(Duration::from_secs(30)))?;
            // A node that was killed while it copied data has no last commit to report, so it counts as -1.
            Ok(said.text().trim().parse().unwrap_or(-1))
        });
        let last: Vec<i64> = last.into_iter().collect::<Result<_, _>>()?;
        if last.iter().all(|commit| *commit < 0) {
            return Err(Error::Io {
                node: self.nodes[0].name.clone(),
                what: "the cluster cannot be restarted".to_owned(),
                reason: NO_LAST_COMMIT.to_owned(),
            });
        }
        let mut nodes: Vec<(i64, &Node)> = last.into_iter().zip(&self.nodes).collect();
        nodes.sort_by_key(|(last, _)| std::cmp::Reverse(*last));
        let nodes: Vec<Node> = nodes.into_iter().map(|(_, node)| node.clone()).collect();
        let found = Command::script(r#"touch "$1/found-again""#, [HOME.to_owned()]);
        cluster.remote(&nodes[0].name).run(&found.root())?;
        (1..=nodes.len()).try_for_each(|n| self.join(cluster, &nodes[n - 1], &nodes[..n]))
    }

    /// Starts the nodes whose processes have ended. A node of a cluster exits if it finds no other node for half a minute. A node
    /// that has crashed is an error instead, because starting it would hide the crash.
    fn revive(&self, cluster: &Cluster) -> Result<(), Error> {
        cluster.on_all(&self.nodes, |node, remote| {
            if remote.run(&self.state(node))?.text().trim() != "gone" {
                return Ok(());
            }
            let crash = Command::script(CRASH, [LOG]).root().idempotent();
            match remote.run(&crash)?.text().trim() {
                "" => remote.run(&Processes::start(self, node)).map(drop),
                said => Err(Error::Io {
                    node: node.name.clone(),
                    what: "its process has crashed".to_owned(),
                    reason: said.to_owned(),
                }),
            }
        })
    }

    /// Returns the arguments of the scripts that begin with [`OPTIONS`].
    fn arguments(&self, node: &Node) -> Vec<String> {
        let members: Vec<String> = self.nodes.iter().map(|n| n.address.clone()).collect();
        let members = match self.is_cluster() {
            true => members.join(","),
            false => String::new(),
        };
        let founder = if *node == self.nodes[0] { "yes" } else { "" };
        let port = PORT.to_string();
        let named = [HOME, &port, &node.name, &node.address, &members, founder];
        let settings = flags::all(&self.own, &self.release, &SOFTWARE);
        named
            .map(str::to_owned)
            .into_iter()
            .chain(settings)
            .collect()
    }

    /// Checks whether these nodes answer queries and, in a cluster, whether all of them have joined it. An error has the node at
    /// fault, and the reason.
    fn healthy(&self, nodes: &[Node]) -> Result<(), (Node, kit::Complaint)> {
        let ask = async |node: &Node| {
            let mut connection = self.access.connect(node).await.map_err(String::from)?;
            health::tables_open(&mut connection).await?;
            let status = "SHOW STATUS WHERE variable_name IN ('wsrep_cluster_size', 'wsrep_local_state_comment')";
            Ok(Variables::ask(&mut connection, status).await?)
        };
        let answers = kit::ask_all(nodes, Duration::from_secs(2), ask);
        if self.is_cluster() {
            return health::whole(&answers);
        }
        let mut answers = answers.into_iter();
        answers.try_for_each(|(node, answer)| answer.map(drop).map_err(|why| (node, why)))
    }
}

impl System for Mariadb {
    kit::one_server_each!(PORT, LOG; release);

    fn name(&self) -> &str {
        "mariadb"
    }

    kit::versions_from!(release);

    fn drop_tables(&self, _: &Cluster) -> Option<Result<(), Error>> {
        Some(self.access.drop_tables(&self.nodes))
    }

    fn server(&self) -> Option<&str> {
        self.release.is_usual().then_some("mariadbd")
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        // A lab installs on this machine before it has nodes, which cannot reach a package server. A fetched release may need parts
        // of the package there; if they are still missing, the start says so.
        let for_lab = self.nodes.is_empty() && self.release.is_fetched();
        if !self.release.is_usual() && !for_lab {
            return Ok(());
        }
        let packages: &[&str] = match self.is_cluster() {
            true => &["mariadb-server", "galera-4", "rsync"],
            false => &["mariadb-server"],
        };
        let install = kit::install("MariaDB", "mariadbd", packages);
        let installed = cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install));
        installed.or_else(|error| if for_lab { Ok(()) } else { Err(error) })
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        if !self.release.is_usual() {
            let cluster_too = if self.is_cluster() { "yes" } else { "" };
            let complete = self
                .release
                .script(&format!("{}{COMPLETE}", kit::QUIETLY), [cluster_too]);
            let complete = complete
                .root()
                .idempotent()
                .deadline(Duration::from_secs(300));
            cluster.on_all(&self.nodes, |_, remote| remote.run(&complete))?;
        }
        // `FLUSH PRIVILEGES` is needed because this SQL runs with `--bootstrap`, where the server does not load the privileges.
        let user = format!(
            "FLUSH PRIVILEGES;\nCREATE DATABASE {SPACE};\nCREATE USER {USER}@'%' IDENTIFIED BY '{}';\nGRANT ALL ON *.* TO {USER}@'%';\n",
            self.password.reveal()
        );
        cluster.on_all(&self.nodes, |_, remote| {
            let prepare = Command::script(PREPARE, [HOME.to_owned()]).root();
            remote.run(&prepare.idempotent().stdin(user.clone()))
        })?;
        let mut nodes = self.nodes.iter().enumerate();
        nodes.try_for_each(|(at, node)| self.join(cluster, node, &self.nodes[..=at]))
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.check_health(cluster, within)
            .map_err(Illness::into_error)
    }

    fn check_health(&self, cluster: &Cluster, within: Duration) -> Result<(), Illness> {
        if !self.is_cluster() {
            let healthy = || self.healthy(&self.nodes);
            let runs = || kit::all_run(cluster, self, &self.nodes);
            return kit::check_health("MariaDB", LOG, within, healthy, runs);
        }
        let mut patient = Patient::default();
        // The reason why the last repair failed, if it did.
        let mut unrepaired = String::new();
        let healthy = || {
            let Err((node, mut complaint)) = self.healthy(&self.nodes) else {
                return Ok(());
            };
            if let Some(repair) = patient.look(&self.access, &self.nodes) {
                let failed = self.repair(cluster, repair).err();
                unrepaired = failed.map(|e| format!("; {e}")).unwrap_or_default();
            }
            complaint.why.push_str(&unrepaired);
            Err((node, complaint))
        };
        kit::check_health("MariaDB", LOG, within, healthy, || self.revive(cluster))
    }

    control::capabilities!(administration);

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.copies.several()
    }
}

impl Daemons for Mariadb {
    fn daemon(&self, node: &Node) -> Daemon {
        let run = self
            .release
            .script(&format!("{OPTIONS}{RUN}"), self.arguments(node));
        Daemon {
            argv: self.release.daemon(run.argv),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }

    fn installs_data(&self) -> bool {
        true
    }
}

impl Administration for Mariadb {
    fn programs(&self) -> &[&str] {
        match self.release.is_usual() {
            true => &["mariadb"],
            false => &[],
        }
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        let mut all = chores::all(&self.settings, |script| self.tool(script));
        let upgrades = self.release.upgrades();
        if upgrades.is_some_and(|upgrades| !upgrades.reversible() && upgrades.is_upgraded(node)) {
            all.push(Chore {
                name: "upgrade-tables".to_owned(),
                run: self
                    .tool(UPGRADE_TABLES)
                    .telling("mariadb-upgrade --force --skip-write-binlog"),
                look: self.tool(UPGRADED_AT).idempotent(),
            });
        }
        all
    }
}

impl DataFiles for Mariadb {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/data")]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_refuses_its_data_is_not_revived_but_one_that_finds_no_cluster_is() {
        let said = |lines: &[&str]| {
            let script = format!("printf '%s\\n' \"$2\" | {}", CRASH.trim());
            let mut shell = std::process::Command::new("sh");
            let out = shell
                .args(["-c", &script, "sh", "-", &lines.join("\n")])
                .output();
            String::from_utf8(out.unwrap().stdout)
                .unwrap()
                .trim()
                .to_owned()
        };
        let (refusal, alone) = (
            "[ERROR] Can't init tc log",
            "[ERROR] WSREP: gcs connect failed",
        );
        let (end, crash) = ("[ERROR] Aborting", "[ERROR] mariadbd got signal 6 ;");
        assert_eq!(said(&[refusal, end, alone]), refusal);
        assert_eq!(said(&[alone, crash]), crash);
        assert_eq!(said(&[crash, "=== schism starts sh", alone, end]), "");
    }

    #[test]
    fn no_command_has_the_password_in_it_and_only_a_cluster_has_members() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let words = |nodes| {
            let mariadb = Mariadb::new(
                (1..=nodes).map(node).collect(),
                &Options::default(),
                Release::usual(&SOFTWARE),
            );
            let words = mariadb.daemon(&mariadb.nodes[0]).argv.join(" ");
            assert!(!words.contains(mariadb.password.reveal()));
            words
        };
        assert!(words(3).contains("10.77.0.1,10.77.0.2,10.77.0.3"));
        assert!(!words(1).contains("10.77.0.1,"));
    }
}

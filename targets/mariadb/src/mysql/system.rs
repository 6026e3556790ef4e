//! Runs MySQL on its nodes: one server, a primary with replicas, or a replication group.

use std::{sync::Arc, time::Duration};

use control::{
    Administration, Chore, Cluster, Command, Daemon, Daemons, DataFiles, Error, Excuse, Excused,
    Illness, Node, Password, Primaries, Processes, RemoteExt as _, Replicas, System, Upgrades,
};
use kit::Release;
use mysql_async::prelude::Queryable as _;
use parking_lot::Mutex;

use super::{
    Options, Replication,
    group::{self, Operator},
    members,
    software::SOFTWARE,
};
use crate::{
    PORT, caveats, chores,
    connection::Access,
    errors::words,
    flags, health,
    product::{Flavour, SPACE},
    replicas::Copies,
    route::{self, Membership},
    settings::Settings,
    system::USER,
};

const HOME: &str = "/var/lib/schism-mysql";
const LOG: &str = "/var/log/schism-mysql.log";
const PID_FILE: &str = "/run/schism-mysql.pid";

/// The time within which new servers must have created their data and found each other.
const STARTED: Duration = Duration::from_secs(180);
/// The time within which a server must answer a health check.
const ANSWER: Duration = Duration::from_secs(3);

/// Creates the directory `$1` of a node, for the database `$2` and the users `$3` and `$4`, whose password is on standard input. The
/// directory `private` also hides the socket, at which `root` needs no password.
const PREPARE: &str = r#"
umask 077
read -r password
mkdir -p "$1/data" "$1/private" && cat >"$1/private/user.sql" <<SQL && cat >"$1/client.cnf" <<CNF && chmod 755 "$1" && chown -R nobody "$1"
CREATE DATABASE $2;
CREATE USER $3@'%' IDENTIFIED BY '$password';
GRANT ALL ON *.* TO $3@'%';
CREATE USER $4@'%' IDENTIFIED BY '$password';
GRANT REPLICATION SLAVE ON *.* TO $4@'%';
SQL
[client]
user=$3
password=$password
CNF
"#;

/// Defines the functions that [`chores`] describes. `$1` is the directory of the node, and `$2` has the addresses of all nodes.
const TOOLS: &str = r#"
home=$1 members=$2 innodb_tables=innodb_tables
shift 2
here() { mysql --no-defaults --socket="$home/private/socket" -uroot -Nse "SET SESSION lock_wait_timeout = 10; $1"; }
there() { mysql --defaults-file="$home/client.cnf" --connect-timeout=2 -h "$1" -Nse "SET SESSION lock_wait_timeout = 10; $2"; }
writer() {
  if [ "$(here 'SELECT @@global.read_only')" = 0 ]; then here "$1"; return; fi
  for member in $members; do
    if [ "$(there "$member" 'SELECT @@global.read_only' 2>/dev/null)" = 0 ]; then there "$member" "$1"; return; fi
  done
  echo "this node reaches no primary" >&2
  return 1
}
"#;

/// Makes the member at the address `$1` the primary of its group.
const HAND_OVER: &str = r#"
id=$(here "SELECT member_id FROM performance_schema.replication_group_members WHERE member_host = '$1' AND member_state = 'ONLINE'") || exit
[ -n "$id" ] || { echo "$1 is not an online member of the group" >&2; exit 1; }
here "SELECT group_replication_set_as_primary('$id')"
"#;

const LEADS: &str = r#"here "SELECT IF(@@global.read_only, 'follows', 'leads')""#;

/// MySQL servers, one on each node.
pub(super) struct Mysql {
    nodes: Vec<Node>,
    /// `None` for a single server.
    replication: Option<Replication>,
    release: Release,
    /// The settings that schism chooses and that decide what the servers promise.
    own: Vec<(&'static str, &'static str)>,
    pub(super) settings: Settings,
    password: Password,
    pub(super) access: Arc<Access>,
    copies: Copies,
    operator: Mutex<Option<Operator>>,
}

impl Mysql {
    /// Returns the system with one server on each of these nodes, and with a new random password. Does nothing on the nodes yet.
    pub(super) fn new(nodes: Vec<Node>, options: &Options, release: Release) -> Self {
        let replication = (nodes.len() > 1).then_some(options.replication);
        let mut own = vec![
            ("innodb_flush_log_at_trx_commit", options.flush.number()),
            ("log_bin", "binlog"),
            ("sync_binlog", "1"),
        ];
        if replication == Some(Replication::Group) {
            own.extend([
                (
                    "group_replication_group_name",
                    "5c415300-0000-4000-8000-000000000001",
                ),
                ("group_replication_single_primary_mode", "ON"),
                ("group_replication_consistency", "BEFORE"),
            ]);
        }
        let variables = flags::variables(&own, &release);
        let settings = Settings::told(&[variables], 1, &options.shared());
        let (access, password) = Access::of_new_servers(&nodes, &release);
        Self {
            copies: Copies::new(Flavour::Mysql, &access, &nodes, SPACE),
            settings: settings.with_primary(options.replica_reads && nodes.len() > 1),
            nodes,
            replication,
            release,
            own,
            password,
            access,
            operator: Mutex::new(None),
        }
    }

    fn is_group(&self) -> bool {
        self.replication == Some(Replication::Group)
    }

    fn addresses(&self, separator: &str) -> String {
        Vec::from_iter(self.nodes.iter().map(|node| node.address.as_str())).join(separator)
    }

    /// Returns a command that can use [`TOOLS`].
    fn tool(&self, script: &str, args: &[&str]) -> Command {
        let members = self.addresses(" ");
        let args = [&[HOME, members.as_str()], args].concat();
        self.release
            .script(&format!("{TOOLS}{script}"), args)
            .root()
    }

    fn replace_operator(&self, operator: Option<Operator>) {
        *self.operator.lock() = operator;
    }

    /// Checks that every node answers, that one accepts writes, and that the others have applied its commits.
    fn healthy(&self) -> Result<(), (Node, kit::Complaint)> {
        let connect = async |node: &Node| match self.is_group() {
            true => group::session(&self.access, node).await,
            false => Ok(self.access.connect(node).await?),
        };
        let answers = kit::ask_all(&self.nodes, ANSWER, async |node| {
            let mut connection = connect(node).await?;
            if self.is_group() {
                let member = Membership::ask(&mut connection).await?;
                member.ok_or("it is in no group")?.serves()?;
            } else if *node != self.nodes[0] {
                members::follow(&mut connection, &self.nodes[0].address, &self.password).await?;
            }
            health::tables_open(&mut connection).await?;
            let commits = "SELECT @@global.gtid_executed FROM DUAL WHERE NOT @@global.read_only";
            connection
                .query_first::<String, _>(commits)
                .await
                .map_err(|e| kit::Complaint::from(words(&e)))
        });
        let mut commits = None;
        for (node, answer) in answers {
            commits = answer.map_err(|why| (node, why))?.or(commits);
        }
        let commits =
            commits.ok_or_else(|| (self.nodes[0].clone(), "no node accepts writes".into()))?;
        if self.replication.is_none() {
            return Ok(());
        }
        let applied =
            async |node: &Node| members::has_applied(&mut connect(node).await?, &commits).await;
        let mut answers = kit::ask_all(&self.nodes, ANSWER, applied).into_iter();
        answers.try_for_each(|(node, answer)| answer.map_err(|why| (node, why.into())))
    }
}

impl System for Mysql {
    fn name(&self) -> &str {
        "mysql"
    }

    kit::versions_from!(release);

    fn drop_tables(&self, _: &Cluster) -> Option<Result<(), Error>> {
        Some(self.access.drop_tables(&self.nodes))
    }

    /// Does nothing, because each release brings its libraries.
    fn install(&self, _: &Cluster) -> Result<(), Error> {
        Ok(())
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        self.replace_operator(None);
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        let prepare = Command::script(PREPARE, [HOME, SPACE, USER, members::REPLICA])
            .root()
            .idempotent();
        let prepare = prepare.stdin(format!("{}\n", self.password.reveal()));
        cluster.on_all(&self.nodes, |node, remote| {
            remote.run(&prepare)?;
            remote.run(&Processes::start(self, node))
        })?;
        self.replace_operator(self.is_group().then(|| {
            Operator::start(
                Arc::clone(&self.access),
                self.nodes.clone(),
                self.password.clone(),
            )
        }));
        self.await_healthy(cluster, STARTED)
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.check_health(cluster, within)
            .map_err(Illness::into_error)
    }

    fn check_health(&self, cluster: &Cluster, within: Duration) -> Result<(), Illness> {
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::check_health("MySQL", LOG, within, || self.healthy(), runs)
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        self.replace_operator(None);
        kit::clear(cluster, self, &self.nodes)?;
        self.release.clear(cluster)
    }

    fn client_port(&self, _: &Node) -> u16 {
        PORT
    }

    control::capabilities!(processes, primaries, data_files, administration);

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.copies.several()
    }

    fn excuses(&self) -> Vec<Excuse> {
        let faults = caveats::forgetting(&self.settings);
        if self.replication.is_none() || faults.is_empty() {
            return Vec::new();
        }
        let why =
            "with these settings, a server may forget commits that other servers have applied";
        let forgets = |covers| Excuse::new(covers, why).after(faults).on_any_node();
        [Excused::Divergence, Excused::Outage].map(forgets).into()
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned()]
    }
}

/// Returns the patterns of log lines that report a crash, damaged data, or nodes whose data differs.
pub(super) fn leads() -> Vec<String> {
    let patterns = [
        "mysqld got signal [0-9]+",
        r"\[InnoDB\] (Assertion failure|Database page corruption)",
        "more executed transactions than those present in the group",
        r"Could not execute \w+_rows\w* event",
    ];
    patterns.map(str::to_owned).into()
}

impl Daemons for Mysql {
    fn installs_data(&self) -> bool {
        true
    }

    fn daemon(&self, node: &Node) -> Daemon {
        let at = self
            .nodes
            .iter()
            .position(|one| one == node)
            .unwrap_or_default();
        let role = match self.replication {
            None => "alone".to_owned(),
            Some(Replication::Group) => "group".to_owned(),
            Some(kind) if at == 0 => format!("{}-primary", kind.word()),
            Some(kind) => format!("{}-replica", kind.word()),
        };
        let (port, id) = (PORT.to_string(), (at + 1).to_string());
        let named = [
            HOME.to_owned(),
            port,
            id,
            node.address.clone(),
            role,
            self.addresses(","),
        ];
        let args = named
            .into_iter()
            .chain(flags::all(&self.own, &self.release, &SOFTWARE));
        Daemon {
            argv: self
                .release
                .daemon(Command::script(include_str!("run.sh"), args).argv),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }
}

impl DataFiles for Mysql {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/data")]
    }
}

impl Primaries for Mysql {
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        let ask =
            async |node: &Node| route::serves(&mut self.access.connect(node).await?, true).await;
        let answers = kit::ask_all(&self.nodes, ANSWER, ask).into_iter();
        Ok(answers
            .filter_map(|(node, leads)| leads.ok().map(|()| node))
            .collect())
    }
}

impl Administration for Mysql {
    /// Returns nothing, because the client comes with the release.
    fn programs(&self) -> &[&str] {
        &[]
    }

    fn move_leader(&self, _: &Node, to: &Node) -> Option<Command> {
        self.is_group()
            .then(|| self.tool(HAND_OVER, &[&to.address]))
    }

    fn leads(&self, _: &Node) -> Option<Command> {
        Some(self.tool(LEADS, &[]).idempotent())
    }

    fn chores(&self, _: &Node) -> Vec<Chore> {
        chores::all(&self.settings, |script| self.tool(script, &[]))
    }
}

//! Runs PostgreSQL on its nodes. The first node begins as the primary, and the others follow it.
//!
//! Every node has a file with the address of the primary, and each server reads this file when it starts. If the file names
//! another server, the starting server must become a standby. Unless it was a standby already, it discards its data and copies
//! the primary's. A former primary must discard its data because it may have commits that no other server has.

use std::{sync::Arc, time::Duration};

use control::{
    Cluster, Command, Daemon, Daemons, DataFiles, Error, Illness, Node, Password, Primaries,
    Processes, RemoteExt, Replicas, System, Upgrades,
};
use kit::{Login, Release, Server, Tls};
use parking_lot::Mutex;

use crate::{
    Options,
    connection::{Access, To},
    errors::words,
    failover::Operator,
    health::{self, COUNT_STARVED},
    product::SPACE,
    replicas::Copies,
    settings::Settings,
    software,
};

/// The port at which servers serve clients and each other.
pub(crate) const PORT: u16 = 5432;

pub(crate) const HOME: &str = "/var/lib/schism-postgres";
const LOG: &str = "/var/log/schism-postgres.log";
pub(crate) const PID_FILE: &str = "/run/schism-postgres.pid";

/// Creates the directory of a node. The script reads the password file from its standard input.
const PREPARE: &str = r#"
home=$1 leader=$2
mkdir -p "$home/data" && cat >"$home/pgpass" && printf '%s' "$leader" >"$home/leader" || exit 1
chmod 600 "$home/pgpass" && chmod 700 "$home/data" && chown -R "$user" "$home" || exit 1
"#;

/// Fails if the node's release cannot run in a cluster of `$1` nodes.
const FITS: &str = r#"
major() (binaries "$1" && said=$("$bin/$1" -V) && said=${said#*) } && echo "${said%%[!0-9]*}")
server=$(major postgres) || exit 1
[ "$server" -ge 12 ] || { echo "schism can start PostgreSQL 12 and later; test an older server with --at" >&2; exit 1; }
[ "$1" = 1 ] || [ "$(major pg_basebackup || echo 0)" -ge "$server" ] || {
  echo "standbys need pg_basebackup $server or later: install it on the nodes, or use another release or a single node" >&2
  exit 1
}
"#;

/// Creates an empty database on the first primary. `$2` is the size of a file of the log, in megabytes.
const CREATE: &str = r#"
home=$1
binaries postgres && cd "$home" || exit 1
rm -f password && (umask 077 && sed 's/.*://' pgpass >password) && chown "$user" password || exit 1
# initdb stores the time zone, and a later release may lack its file. GMT needs none.
$become env TZ=GMT "$bin/initdb" -D "$home/data" -U postgres --pwfile=password --auth-local=trust --auth-host=scram-sha-256 \
  --no-locale -E UTF8 --wal-segsize="$2" >initdb.log 2>&1 || { tail -n 5 initdb.log >&2; exit 1; }
rm -f password
printf 'host all all all scram-sha-256\nhost replication all all scram-sha-256\n' >>data/pg_hba.conf
# Without this sync, a power failure would lose the new lines of pg_hba.conf.
sync -d data/pg_hba.conf data
"#;

/// Runs a server. The primary may change while a standby tries to copy the data, so the script looks up the primary before each
/// attempt. The arguments after the eighth go to the server.
const RUN: &str = r#"
home=$1 name=$2 address=$3 port=$4 hosts=$5 ports=$6 standbys=$7 segment=$8
shift 8
data=$home/data
export PGPASSFILE="$home/pgpass"
follows() { [ "$(cat "$home/leader")" != "$address" ]; }
while follows && [ ! -e "$data/standby.signal" ]; do
  find "$data" -mindepth 1 -delete
  leader=$(cat "$home/leader")
  (binaries pg_basebackup &&
    $become "$bin/pg_basebackup" -d "host=$leader port=$port user=postgres connect_timeout=2" -D "$data" -X stream -c fast) &&
    touch "$data/standby.signal" && chown "$user" "$data/standby.signal" && sync -d "$data/standby.signal" "$data" && break
  sleep 0.2
done
rm -f "$data/postmaster.pid"
binaries postgres || exit 1
case $("$bin/postgres" -V) in
  *") 12."*) keep=wal_keep_segments=$((1024 / segment)) ;;
  *) keep=wal_keep_size=1GB ;;
esac
upstream="host=$hosts port=$ports user=postgres passfile=$home/pgpass application_name=$name connect_timeout=2"
exec $become "$bin/postgres" -D "$data" \
  -c listen_addresses='*' -c port="$port" -c unix_socket_directories="$home" -c max_connections=500 \
  -c wal_level=replica -c hot_standby=on -c "$keep" -c wal_receiver_timeout=5s -c wal_sender_timeout=5s \
  -c wal_retrieve_retry_interval=500ms -c deadlock_timeout=100ms -c synchronous_standby_names="$standbys" \
  -c primary_conninfo="$upstream target_session_attrs=read-write" "$@"
"#;

/// PostgreSQL servers, one on each node.
pub(crate) struct Postgres {
    nodes: Vec<Node>,
    options: Arc<Options>,
    pub(crate) release: Release,
    /// The size of a file of the log, in megabytes.
    segment: u32,
    password: Password,
    pub(crate) access: Arc<Access>,
    copies: Copies,
    /// The thread that promotes a standby when the primary is gone.
    operator: Mutex<Option<Operator>>,
}

/// The state of a server, as the server itself reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Position {
    /// Whether the server accepts writes.
    pub(crate) leads: bool,
    /// The timeline of the server's log, or 0 for a standby. Each takeover begins a new timeline.
    pub(crate) timeline: i64,
    /// The length of the log that the server has, in bytes.
    pub(crate) log: i64,
    /// The length of the log whose changes the server has made, in bytes.
    pub(crate) replayed: i64,
    /// The names of the standbys that follow the server.
    pub(crate) followers: Vec<String>,
}

impl Postgres {
    /// Returns the system with one server on each of these nodes, and with a new random password. Does nothing on the nodes yet.
    pub(crate) fn new(
        nodes: Vec<Node>,
        options: Options,
        release: Release,
    ) -> Result<Self, String> {
        let release = software::with_upgrade(release, &options)?;
        let segment = Settings::chosen(&release).segment()?;
        let password = Password::new(control::token());
        let login = Login {
            user: None,
            password: Some(password.clone()),
            tls: Tls::Off,
        };
        let at = Server::on_each(&nodes, PORT);
        let access = Arc::new(Access::new(at, &login, None, "postgres")?);
        Ok(Self {
            copies: Copies {
                access: Arc::clone(&access),
                nodes: nodes.clone(),
                space: SPACE.to_owned(),
            },
            access,
            nodes,
            options: Arc::new(options),
            release,
            segment,
            password,
            operator: Mutex::default(),
        })
    }

    /// Returns the standbys that a commit waits for, in the form of `synchronous_standby_names`.
    fn synchronous(&self) -> String {
        let names: Vec<String> = self
            .nodes
            .iter()
            .map(|n| format!("\"{}\"", n.name))
            .collect();
        match self.options.replication.standbys(self.nodes.len()) {
            0 => String::new(),
            needed => format!("ANY {needed} ({})", names.join(",")),
        }
    }

    /// Creates a command like [`software::script`].
    pub(crate) fn script(&self, script: &str, args: impl IntoIterator<Item = String>) -> Command {
        software::script(&self.release, script, args)
    }

    pub(crate) fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    pub(crate) fn options(&self) -> &Options {
        &self.options
    }

    fn operator(&self) -> parking_lot::MutexGuard<'_, Option<Operator>> {
        self.operator.lock()
    }
}

impl System for Postgres {
    fn name(&self) -> &str {
        "postgres"
    }

    kit::versions_from!(release);

    fn drop_tables(&self, _: &Cluster) -> Option<Result<(), Error>> {
        let removal = format!("DROP SCHEMA IF EXISTS {SPACE} CASCADE");
        let remove = async |node: &Node| {
            let connection = self.access.connect(node, To::Primary).await?;
            let removed = connection.value(&removal).await;
            Ok(removed.map(drop)?)
        };
        let terms = ("drop the tables", Duration::from_secs(30));
        Some(kit::ask_first(&self.nodes, terms, remove))
    }

    fn install(&self, cluster: &Cluster) -> Result<(), Error> {
        let install = software::install(&self.release);
        cluster.on_all(cluster.nodes(), |_, remote| remote.run(&install))
    }

    fn start(&self, cluster: &Cluster) -> Result<(), Error> {
        kit::clear(cluster, self, &self.nodes)?;
        self.release.prepare(cluster)?;
        let first = &self.nodes[0];
        let home = || HOME.to_owned();
        cluster.on_all(&self.nodes, |_, remote| {
            remote.run(&self.script(FITS, [self.nodes.len().to_string()]))?;
            let prepare = self.script(
                &format!("{PREPARE}{COUNT_STARVED}"),
                [home(), first.address.clone()],
            );
            let line = format!("*:*:*:*:{}", self.password.reveal());
            remote.run(&prepare.stdin(line))
        })?;
        let create = self.script(CREATE, [home(), self.segment.to_string()]);
        let create = create.deadline(Duration::from_secs(60));
        cluster.remote(&first.name).run(&create)?;
        cluster.on_all(&self.nodes, |node, remote| {
            remote.run(&Processes::start(self, node))
        })?;
        if self.options.failover && self.nodes.len() > 1 {
            // A standby takes over only if `needed` standbys answer. Every acknowledged commit is stored on at least `waited`
            // standbys. Unless `waited` is 0, `needed + waited` exceeds the number of standbys. So for each acknowledged commit,
            // at least one answering standby has that commit.
            // If the user's settings name the standbys, only one of them is sure to have a commit.
            let waited = match Settings::chosen(&self.release).get("synchronous_standby_names") {
                Some(names) => usize::from(!names.is_empty()),
                None => self.options.replication.standbys(self.nodes.len()),
            };
            let standbys = self.nodes.len() - 1;
            let needed = match waited {
                0 => 1,
                waited => standbys - waited + 1,
            };
            let daemon = self.daemon(first);
            let nodes = self.nodes.clone();
            let access = Arc::clone(&self.access);
            let operator = Operator::start(cluster.clone(), nodes, access, daemon, needed);
            *self.operator() = Some(operator);
        }
        Ok(())
    }

    fn await_healthy(&self, cluster: &Cluster, within: Duration) -> Result<(), Error> {
        self.check_health(cluster, within)
            .map_err(Illness::into_error)
    }

    fn check_health(&self, cluster: &Cluster, within: Duration) -> Result<(), Illness> {
        let mut replay = health::Replay::default();
        let healthy = || replay.caught_up(positions(&self.access, &self.nodes));
        let runs = || kit::all_run(cluster, self, &self.nodes);
        kit::check_health("PostgreSQL", LOG, within, healthy, runs)
            .map_err(control::Illness::into_error)
            .map_err(|error| health::diagnose(cluster, error))
    }

    fn stop(&self, cluster: &Cluster) -> Result<(), Error> {
        // First stop the thread that watches the primary. Otherwise the thread would mistake the shutdown for a failure.
        drop(self.operator().take());
        kit::clear(cluster, self, &self.nodes)?;
        self.release.clear(cluster)
    }

    fn client_port(&self, _: &Node) -> u16 {
        PORT
    }

    control::capabilities!(processes, primaries, administration, data_files);

    fn catalogues(&self, _: &Cluster) -> Option<Result<Vec<control::Digest>, Error>> {
        Some(Ok(self.copies.catalogues()))
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.copies.several()
    }

    fn log_files(&self, _: &Node) -> Vec<String> {
        vec![LOG.to_owned()]
    }
}

impl Daemons for Postgres {
    fn daemon(&self, node: &Node) -> Daemon {
        let join = |each: fn(&Node) -> String| -> String {
            let all: Vec<String> = self.nodes.iter().map(each).collect();
            all.join(",")
        };
        let fixed = [
            HOME.to_owned(),
            node.name.clone(),
            node.address.clone(),
            PORT.to_string(),
            join(|node| node.address.clone()),
            join(|_| PORT.to_string()),
            self.synchronous(),
            self.segment.to_string(),
        ];
        let settings = Settings::chosen(&self.release).arguments();
        let run = self.script(RUN, fixed.into_iter().chain(settings));
        Daemon {
            argv: self.release.daemon(run.argv),
            directory: HOME.to_owned(),
            log: LOG.to_owned(),
            pid_file: PID_FILE.to_owned(),
        }
    }

    /// Returns the signal `INT`, which ends all sessions and the server. With `TERM`, the server would wait until its clients
    /// disconnect (PostgreSQL's documentation, "Shutting Down the Server").
    fn ends_by(&self) -> &str {
        "INT"
    }

    fn replaced(&self, _: &Node) -> Option<Command> {
        Some(health::replaced(HOME, LOG))
    }
}

impl DataFiles for Postgres {
    fn directories(&self, _: &Node) -> Vec<String> {
        vec![format!("{HOME}/data")]
    }
}

impl Primaries for Postgres {
    fn primaries(&self, _: &Cluster) -> Result<Vec<Node>, Error> {
        Ok(leaders(&self.access, &self.nodes))
    }
}

/// Returns the servers that accept writes on the newest timeline. If a primary was replaced while it was cut off, it keeps
/// accepting writes until it is restarted. It is not returned, because its timeline is older.
pub(crate) fn leaders(access: &Arc<Access>, nodes: &[Node]) -> Vec<Node> {
    let all = positions(access, nodes).into_iter();
    let answered = all.filter_map(|(node, position)| Some((position.ok()?, node)));
    let leaders: Vec<_> = answered.filter(|(position, _)| position.leads).collect();
    let newest = leaders.iter().map(|(position, _)| position.timeline).max();
    let newest = leaders
        .into_iter()
        .filter(|(p, _)| Some(p.timeline) == newest);
    newest.map(|(_, node)| node).collect()
}

/// Returns the number of synchronous standbys of a primary. Commits can wait for the acknowledgements of these standbys.
pub(crate) fn synchronous(access: &Arc<Access>, leader: &Node) -> Result<usize, String> {
    const ASK: &str = "SELECT count(*) FROM pg_stat_replication WHERE sync_state <> 'async'";
    kit::block_on(kit::within(Duration::from_secs(2), async {
        let connection = access.connect(leader, To::Itself).await?;
        let row = connection.client.query_typed_one(ASK, &[]).await;
        let count = row.map_err(|e| words(&e))?.get::<_, i64>(0);
        Ok(usize::try_from(count).unwrap_or_default())
    }))
}

/// Asks all nodes for their state at the same time. Blocks, but waits at most two seconds for each answer.
pub(crate) fn positions(
    access: &Arc<Access>,
    nodes: &[Node],
) -> Vec<(Node, Result<Position, String>)> {
    const ASK: &str = "SELECT NOT pg_is_in_recovery(), \
        CASE WHEN pg_is_in_recovery() THEN 0 \
             ELSE ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::bigint END, \
        (CASE WHEN pg_is_in_recovery() \
              THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) \
              ELSE pg_current_wal_lsn() END - '0/0')::bigint, \
        ARRAY(SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'), \
        (CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - '0/0')::bigint";
    kit::ask_all(nodes, Duration::from_secs(2), async |node| {
        let connection = access.connect(node, To::Itself).await?;
        let row = connection.client.query_typed_one(ASK, &[]).await;
        let row = row.map_err(|e| words(&e))?;
        Ok(Position {
            leads: row.get(0),
            timeline: row.get(1),
            log: row.get(2),
            followers: row.get(3),
            replayed: row.get(4),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn postgres(nodes: usize, options: Options) -> Postgres {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        Postgres::new(
            (1..=nodes).map(node).collect(),
            options,
            Release::usual(&software::SOFTWARE),
        )
        .unwrap()
    }

    #[test]
    fn a_commit_waits_for_a_majority_unless_asked_otherwise() {
        let names = |nodes| postgres(nodes, Options::default()).synchronous();
        assert_eq!(names(1), "");
        assert_eq!(names(3), r#"ANY 1 ("n1","n2","n3")"#);
        let options = Options {
            replication: crate::Replication::Asynchronous,
            ..Options::default()
        };
        assert_eq!(postgres(3, options).synchronous(), "");
    }

    #[test]
    fn no_command_has_the_password_in_it() {
        let postgres = postgres(3, Options::default());
        let words = postgres.daemon(&postgres.nodes[1]).argv.join(" ");
        assert!(!words.contains(postgres.password.reveal()));
        assert!(words.contains("10.77.0.1,10.77.0.2,10.77.0.3"), "{words}");
    }
}

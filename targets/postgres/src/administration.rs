//! Administers a running PostgreSQL cluster: makes a standby the primary, vacuums the database, and upgrades the servers.

use control::{Administration, Chore, Command, Daemons as _, Node, Processes as _, quote};

use crate::{
    PORT, Postgres,
    failover::NAME_LEADER,
    system::{HOME, PID_FILE, SWAP},
};

/// Runs the statement `$3` and prints the result. The connection parameters `$2` select the server, which is reached through a
/// Unix socket or over the network. `$1` is the directory that contains the password file.
const ASK: &str = r#"PGPASSFILE="$1/pgpass" psql -X -At -v ON_ERROR_STOP=1 -d "user=postgres dbname=postgres connect_timeout=2 $2" -c "$3""#;

/// Prints the path of the program that a server runs. `$1` is the server's PID file.
const RUNNING: &str = r#"read -r pid start <"$1" && readlink "/proc/$pid/exe""#;

impl Postgres {
    fn ask(of: String, statement: &str) -> Command {
        Self::script(ASK, [HOME.to_owned(), of, statement.to_owned()])
    }

    /// Returns the task that stops a server and starts another version of it on the same data. The next upgrade returns to the
    /// first version. To use the same data, both versions must belong to the same major release (PostgreSQL's documentation,
    /// "Upgrading a PostgreSQL Cluster").
    fn upgrade(&self, node: &Node) -> Option<Chore> {
        let to = &self.options().upgrade;
        if to.is_empty() {
            return None;
        }
        let swap = [HOME.to_owned(), to.clone()];
        let steps = [
            // Check the new version before the server is stopped.
            Self::script(
                r#"binaries "$1" && "$bin/postgres" -V >/dev/null"#,
                [to.clone()],
            ),
            self.terminate(node)?,
            self.daemon(node).while_gone(SWAP, swap),
            self.start(node),
        ];
        let steps: Result<Vec<String>, _> = steps.iter().map(|step| quote(&step.argv)).collect();
        let deadline = std::time::Duration::from_secs(60);
        Some(Chore {
            name: "upgrade".to_owned(),
            run: Command::script(&steps.ok()?.join(" && "), [""; 0])
                .root()
                .deadline(deadline),
            look: Self::script(RUNNING, [PID_FILE.to_owned()]),
        })
    }

    /// Returns connection parameters that select whichever server accepts writes.
    fn anywhere(&self) -> String {
        let join = |each: fn(&Node) -> String| -> String {
            let all: Vec<String> = self.nodes().iter().map(each).collect();
            all.join(",")
        };
        let (hosts, ports) = (join(|n| n.address.clone()), join(|_| PORT.to_string()));
        format!("host={hosts} port={ports} target_session_attrs=read-write")
    }
}

impl Administration for Postgres {
    fn programs(&self) -> &[&str] {
        &["psql"]
    }

    /// Returns a command that makes a standby the primary, as PostgreSQL's documentation describes. The old primary is shut down
    /// cleanly, so it sends the rest of its log to the standbys before it exits. Then the standby `to` is promoted, and the old
    /// primary restarts as a standby.
    fn move_leader(&self, from: &Node, to: &Node) -> Option<Command> {
        let names = |leader: &Node| {
            let names = [HOME.to_owned(), leader.address.clone()];
            quote(&self.daemon(from).while_gone(NAME_LEADER, names).argv).ok()
        };
        let ask = |statement: &str| {
            let at = format!("host={} port={PORT}", to.address);
            quote(&Self::ask(at, statement).argv).ok()
        };
        // Before the promotion, write the new primary's own address to its file `leader`. Otherwise, after a kill and a restart,
        // the new primary would take itself for a standby, discard its data, and copy the data of another server.
        let know = ask(&format!(
            "COPY (SELECT '{}') TO '{HOME}/leader'",
            to.address
        ))?;
        let promote = ask("SELECT pg_promote(true, 20)")?;
        let terminate = quote(&self.terminate(from)?.argv).ok()?;
        let start = quote(&self.start(from).argv).ok()?;
        let (yield_to, stay) = (names(to)?, names(from)?);
        let script = format!(
            "{know} && {terminate} && {yield_to} || exit 1\n{promote} || {{ {stay}; {start}; exit 1; }}\n{start}"
        );
        let deadline = std::time::Duration::from_secs(60);
        Some(Command::script(&script, [""; 0]).root().deadline(deadline))
    }

    fn leads(&self, _: &Node) -> Option<Command> {
        let ask = "SELECT CASE WHEN pg_is_in_recovery() THEN 'follows' ELSE 'leads' END";
        Some(Self::ask(format!("host={HOME} port={PORT}"), ask))
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        let vacuum = Chore {
            name: "vacuum".to_owned(),
            run: Self::script(
                &format!("{ASK} && {}", ASK.replace("$3", "$4")),
                [
                    HOME.to_owned(),
                    self.anywhere(),
                    "VACUUM".to_owned(),
                    "CHECKPOINT".to_owned(),
                ],
            ),
            look: Self::ask(
                self.anywhere(),
                "SELECT checkpoint_lsn FROM pg_control_checkpoint()",
            ),
        };
        [vacuum].into_iter().chain(self.upgrade(node)).collect()
    }
}

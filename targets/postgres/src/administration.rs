//! Administers a running PostgreSQL cluster: makes a standby the primary, does chores, and upgrades the servers.

use control::{Administration, Chore, Command, Daemons as _, Node, Processes as _, quote};

use crate::{
    PORT, Postgres, chores,
    failover::NAME_LEADER,
    system::{HOME, PID_FILE},
};

/// Runs the statements `$3` and prints the result. The connection parameters `$2` select the server, which is reached through a
/// Unix socket or over the network. `$1` is the directory that contains the password file.
const ASK: &str = r#"
binaries psql || exit 1
printf '%s\n' "$3" | PGPASSFILE="$1/pgpass" "$bin/psql" -X -Atq -v ON_ERROR_STOP=1 -d "user=postgres dbname=postgres connect_timeout=2 $2"
"#;

/// Selects the release that the node has not selected. `$1` and `$2` are the commands that select the first and the second
/// release, and `$3` prints the selected one.
const TOGGLE: &str = r#"before=$(sh -c "$3") && sh -c "$2" && if [ "$(sh -c "$3")" = "$before" ]; then sh -c "$1"; fi"#;

/// Prints the path of the program that a server runs. `$1` is the server's PID file.
const RUNNING: &str = r#"read -r pid start <"$1" && readlink "/proc/$pid/exe""#;

impl Postgres {
    fn ask(&self, of: String, statement: &str) -> Command {
        self.script(ASK, [HOME.to_owned(), of, statement.to_owned()])
    }

    /// Returns the task that restarts a server with the release in the option `upgrade`. The next time, it returns to the first
    /// release.
    fn upgrade(&self, node: &Node) -> Option<Chore> {
        let named = !self.options().upgrade.is_empty();
        let upgrades = self.release.upgrades().filter(|_| named)?;
        let lines = [
            upgrades.select(node, false),
            upgrades.select(node, true),
            self.script(r#"echo "$release""#, []),
        ];
        let lines: Result<Vec<String>, _> = lines.iter().map(|line| quote(&line.argv)).collect();
        let steps = [
            self.terminate(node)?,
            Command::script(TOGGLE, lines.ok()?),
            self.start(node),
        ];
        let steps: Result<Vec<String>, _> = steps.iter().map(|step| quote(&step.argv)).collect();
        let deadline = std::time::Duration::from_secs(60);
        Some(Chore {
            name: "upgrade".to_owned(),
            run: Command::script(&steps.ok()?.join(" && "), [""; 0])
                .root()
                .deadline(deadline),
            look: self.script(RUNNING, [PID_FILE.to_owned()]),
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
        // Another release may bring its own.
        if self.release.is_usual() {
            &["psql"]
        } else {
            &[]
        }
    }

    /// Returns a command that makes a standby the primary, as PostgreSQL's documentation describes. The old primary is shut down
    /// cleanly, so it sends the rest of its log to the standbys before it exits. Then the standby `to` is promoted, and the old
    /// primary restarts as a standby. The old primary leads again only if the standby was never asked: one that fails during its
    /// promotion may come back as a primary.
    fn move_leader(&self, from: &Node, to: &Node) -> Option<Command> {
        let names = |leader: &Node| {
            let names = [HOME.to_owned(), leader.address.clone()];
            quote(&self.daemon(from).while_gone(NAME_LEADER, names).argv).ok()
        };
        let ask = |statement: &str| {
            let at = format!("host={} port={PORT}", to.address);
            quote(&self.ask(at, statement).argv).ok()
        };
        // Before the promotion, write the new primary's own address to its file `leader`. Otherwise, after a kill and a restart,
        // the new primary would take itself for a standby, discard its data, and copy the data of another server.
        let know = ask(&format!(
            "COPY (SELECT '{}') TO '{HOME}/leader'",
            to.address
        ))?;
        let promote = ask("SELECT 'asked';\nSELECT pg_promote(true, 20)")?;
        // Succeeds once there is a primary again. Only one party may promote, so this waits for the failover if there is one.
        let settled = match self.options().failover {
            true => quote(&self.ask(self.anywhere(), "SELECT").argv).ok()?,
            false => ask("SELECT NOT pg_is_in_recovery() OR pg_promote(true, 2)")?,
        };
        let terminate = quote(&self.terminate(from)?.argv).ok()?;
        let start = quote(&self.start(from).argv).ok()?;
        let (yield_to, stay) = (names(to)?, names(from)?);
        let script = format!(
            r#"{know} && {terminate} && {yield_to} || exit 1
if asked=$({promote}); then {start}; exit; fi
if [ -z "$asked" ]; then {stay}; else for _ in $(seq 20); do {settled} && break; sleep 1; done; fi
{start}
exit 1"#
        );
        let deadline = std::time::Duration::from_secs(150);
        Some(Command::script(&script, [""; 0]).root().deadline(deadline))
    }

    fn leads(&self, _: &Node) -> Option<Command> {
        let ask = "SELECT CASE WHEN pg_is_in_recovery() THEN 'follows' ELSE 'leads' END";
        Some(self.ask(format!("host={HOME} port={PORT}"), ask))
    }

    fn chores(&self, node: &Node) -> Vec<Chore> {
        let all = chores::ALL.iter().map(|chore| Chore {
            name: chore.name.to_owned(),
            run: self
                .ask(
                    self.anywhere(),
                    &format!("{}{}", chores::PREAMBLE, chore.run),
                )
                .telling(chore.run),
            look: self.ask(self.anywhere(), chore.look),
        });
        all.chain(self.upgrade(node)).collect()
    }
}

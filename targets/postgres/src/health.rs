//! Tells a healthy PostgreSQL cluster from a broken one: names the node at fault, finds crashes that the server survived, and
//! lists the failures that are part of PostgreSQL's design.

use control::{Cluster, Command, Error, Excuse, Excused, Illness, Node, RemoteExt as _};

use crate::{caveats::restarts, system::Position};

/// The node that keeps a cluster from being healthy, and the reason.
pub(crate) type Unhealthy = (Node, String);

/// Saves the kernel's count of kills for lack of memory in the directory `$1`, for [`REPLACED`].
pub(crate) const COUNT_STARVED: &str = r#"grep '^oom_kill ' /proc/vmstat >"$1/starved" || :
"#;

/// Prints the last crash in the log `$2` after which the server went on: the postmaster started its processes again, or Patroni
/// started the postmaster again. If schism started the server in between, then schism also ended it. SIGKILL does not count if
/// the kernel has killed a process for lack of memory.
const REPLACED: &str = r#"
starved=
[ "$(grep '^oom_kill ' /proc/vmstat)" = "$(cat "$1/starved" 2>/dev/null)" ] || starved=yes
grep -asE '^=== schism starts|was terminated by signal|unexpected postmaster exit|; reinitializing|LOG:  starting PostgreSQL' "$2" |
  awk -v starved="$starved" '
    /^=== schism starts/ { ended = "" }
    /LOG:  .*\(PID [0-9]+\) was terminated by signal/ && !(starved && /signal 9:/) && !ended { ended = $0 }
    /FATAL:  terminating connection due to unexpected postmaster exit/ && !starved && !ended { ended = $0 }
    /; reinitializing|LOG:  starting PostgreSQL/ && ended { last = ended; ended = "" }
    END { if (last) print "restarted " last }'
"#;

/// Returns the command for [`Daemons::replaced`](control::Daemons::replaced).
pub(crate) fn replaced(home: &str, log: &str) -> Command {
    Command::script(REPLACED, [home, log]).root().idempotent()
}

/// Tells whether a failed health check is a loss: a server waits for a recovery that no process makes. It never serves again by itself.
pub(crate) fn diagnose(cluster: &Cluster, mut error: Error) -> Illness {
    if let Error::Io { node, reason, .. } = &mut error
        && reason.contains("the database system is in recovery mode")
    {
        let look = "grep -qsa '^postgres: .*startup' /proc/[0-9]*/cmdline || echo none";
        let look = Command::script::<&str>(look, []).root().idempotent();
        let said = cluster.remote(node).run(&look);
        if said.is_ok_and(|said| said.text().trim() == "none") {
            "the server says that it is in recovery, but it has no startup process"
                .clone_into(reason);
            return Illness::Loss(error);
        }
    }
    Illness::Late(error)
}

/// Returns the primary if all other nodes follow it.
pub(crate) fn whole(positions: Vec<(Node, Result<Position, String>)>) -> Result<Node, Unhealthy> {
    let mut all = Vec::new();
    for (node, position) in positions {
        match position {
            Ok(position) => all.push((node, position)),
            Err(why) => return Err((node, why)),
        }
    }
    // Only the primary on the newest timeline should accept writes. If none does, the standby with the longest log should.
    let best = all.iter().max_by_key(|(_, p)| (p.leads, p.timeline, p.log));
    let (leader, state) = best.expect("a cluster has a node");
    if !state.leads {
        return Err((leader.clone(), "no server accepts writes".to_owned()));
    }
    for (node, position) in all.iter().filter(|(node, _)| node != leader) {
        if position.leads {
            let why = format!("it accepts writes, and so does {leader}");
            return Err((node.clone(), why));
        }
        if !state.followers.contains(&node.name) {
            let why = format!("it does not follow the primary {leader}");
            return Err((node.clone(), why));
        }
    }
    Ok(leader.clone())
}

/// Watches whether the standbys replay the log. A standby whose replay is stuck still receives the log and acknowledges commits.
#[derive(Default)]
pub(crate) struct Replay {
    /// The primary's timeline, and the length of its log when all nodes first followed it. The goal stays while clients write.
    goal: Option<(i64, i64)>,
}

impl Replay {
    /// Succeeds if the cluster is [`whole`], and all standbys have reached the goal.
    pub(crate) fn caught_up(
        &mut self,
        positions: Vec<(Node, Result<Position, String>)>,
    ) -> Result<(), Unhealthy> {
        whole(positions.clone())?;
        let all = positions
            .into_iter()
            .filter_map(|(node, position)| Some((node, position.ok()?)));
        let (leaders, standbys): (Vec<_>, Vec<_>) = all.partition(|(_, position)| position.leads);
        let (leader, now) = &leaders[0];
        let kept = self.goal.filter(|(timeline, _)| *timeline == now.timeline);
        let (_, goal) = *self.goal.insert(kept.unwrap_or((now.timeline, now.log)));
        match standbys
            .into_iter()
            .find(|(_, position)| position.replayed < goal)
        {
            Some((node, _)) => Err((
                node,
                format!("it has not replayed the log of the primary {leader}"),
            )),
            None => Ok(()),
        }
    }
}

/// Returns the states from which a standby returns only if an operator copies the data anew. Patroni is such an operator, so
/// these excuses are not for it.
pub(crate) fn excuses(nodes: usize) -> Vec<Excuse> {
    let mut all = Vec::new();
    if nodes > 1 {
        let why = "a standby needs a new base backup if the primary no longer has the log that the standby lacks";
        let behind = Excuse::new(Excused::Outage, why).after(&["*"]);
        all.push(behind.saying(
            "WAL stream(ing)?: ERROR: +requested WAL segment [0-9A-F]+ has already been removed",
        ));
    }
    if nodes > 2 {
        let why = "a standby that has more of the log than the standby that took over must be rewound or copied anew";
        let forked = "forked off current database system timeline|is not (in|a child of) this server's history";
        let excuse = |covers| Excuse::new(covers, why).after(&restarts()).saying(forked);
        all.extend([Excused::Exit, Excused::Outage].map(excuse));
    }
    all
}

/// Returns the patterns of log lines that report a panic, a failed assertion or damaged data.
pub(crate) fn leads() -> Vec<String> {
    let patterns = [
        "PANIC:  ",
        "^TRAP: ",
        "invalid page in block|page verification failed",
        "could not access status of transaction",
        "(missing|unexpected) chunk number [0-9]+ .*for toast value",
        "found (xmin|xmax|multixact) [0-9]+ from before",
    ];
    patterns.map(str::to_owned).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(timeline: i64, followers: &[&str]) -> Result<Position, String> {
        Ok(Position {
            leads: timeline > 0,
            timeline,
            log: 1,
            replayed: 1,
            followers: followers.iter().map(|&name| name.to_owned()).collect(),
        })
    }

    #[test]
    fn the_node_at_fault_is_named() {
        let judged = |states: [Result<Position, String>; 3]| {
            let nodes = (1..).map(|n| Node::new(format!("n{n}"), "10.77.0.1"));
            let whole = whole(nodes.zip(states).collect());
            whole.map(|node| node.name).map_err(|(node, _)| node.name)
        };
        let (standby, name) = (|| at(0, &[]), str::to_owned);
        let primary = |followers| [standby(), at(2, followers), standby()];
        assert_eq!(judged(primary(&["n1", "n3"])), Ok(name("n2")));
        assert_eq!(judged(primary(&["n1", "pg_basebackup"])), Err(name("n3")));
        let deposed = [at(1, &[]), at(2, &["n3"]), standby()];
        assert_eq!(judged(deposed), Err(name("n1")));
        let silent = [at(1, &["n2"]), standby(), Err(name("refused"))];
        assert_eq!(judged(silent), Err(name("n3")));
    }

    #[test]
    fn a_standby_must_replay_what_the_primary_had_at_first() {
        let mut replay = Replay::default();
        let mut ill = |log, replayed| {
            let states = [at(1, &["n2"]), at(0, &[])];
            let states = states.map(|state| {
                state.map(|state| Position {
                    log,
                    replayed,
                    ..state
                })
            });
            let nodes = (1..).map(|n| Node::new(format!("n{n}"), "10.77.0.1"));
            replay
                .caught_up(nodes.zip(states).collect())
                .err()
                .map(|(node, _)| node.name)
        };
        assert_eq!(ill(10, 9).as_deref(), Some("n2"));
        assert_eq!(ill(20, 10), None);
    }

    #[test]
    fn a_process_that_a_signal_ended_counts_only_if_the_server_went_on() {
        let home = std::env::temp_dir().join(format!("schism-replaced-{}", std::process::id()));
        std::fs::create_dir_all(&home).unwrap();
        let said = |lines: &[&str]| {
            std::fs::write(home.join("log"), lines.join("\n")).unwrap();
            let mut shell = std::process::Command::new("sh");
            shell.args(["-c", &format!("{COUNT_STARVED}{REPLACED}"), "sh"]);
            let out = shell.arg(&home).arg(home.join("log")).output().unwrap();
            assert!(out.status.success(), "{out:?}");
            String::from_utf8(out.stdout).unwrap()
        };
        let ended = "[7] LOG:  checkpointer process (PID 9) was terminated by signal 11: Segmentation fault";
        let again = "[7] LOG:  all server processes terminated; reinitializing";
        let starts = "[8] LOG:  starting PostgreSQL 15.20";
        let orphan = "[9] FATAL:  terminating connection due to unexpected postmaster exit";
        assert_eq!(
            said(&[starts, ended, again]),
            format!("restarted {ended}\n")
        );
        assert_eq!(said(&[orphan, starts]), format!("restarted {orphan}\n"));
        assert_eq!(said(&[ended, orphan, "=== schism starts sh", starts]), "");
        assert_eq!(said(&[starts, ended]), "");
        std::fs::remove_dir_all(home).unwrap();
    }
}

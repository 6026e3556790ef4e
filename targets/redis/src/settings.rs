//! The settings of the servers that decide what Redis promises, and the weaknesses that Redis documents for them.

use std::{collections::BTreeMap, time::Duration};

use kit::{
    Caveat, Excuse, Excused, Node,
    caveat::{CRASHES, FAILURES, LOSS, Limits, POWER_FAILURES, STALENESS, STOPS},
};
use redis::cmd;

use crate::{
    Flush,
    connection::{Access, Guide},
    info::Info,
};

/// The time within which a server that other people run must report its settings.
const ANSWER: Duration = Duration::from_secs(2);

/// The settings that decide whether a server syncs each change before it answers.
const SYNCING: [&str; 2] = ["appendfsync", "no-appendfsync-on-rewrite"];

/// Returns whether a server with these settings does so.
fn syncs(all: &BTreeMap<String, String>) -> bool {
    let [when, pauses] = SYNCING.map(|name| all.get(name).map(String::as_str));
    when == Some("always") && pauses != Some("yes")
}

/// The settings of a group of servers. If the servers differ, each field describes the weakest server.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Settings {
    pub(crate) flush: Flush,
    /// Whether a primary has replicas.
    pub(crate) replicated: bool,
    /// Whether some clients read from a replica.
    pub(crate) replica_reads: bool,
    /// The `maxmemory-policy`, if a server evicts keys that have no expiry.
    pub(crate) evicts: Option<String>,
}

impl Settings {
    /// Returns the settings of servers that schism starts with the option `flush`, and with the user's own settings on top.
    pub(crate) fn chosen(flush: Flush, own: &BTreeMap<String, String>, replicated: bool) -> Self {
        let usual = flush
            .lines()
            .lines()
            .filter_map(|line| line.split_once(' '));
        let all = usual.chain(own.iter().map(|(name, value)| (&name[..], &value[..])));
        let all = BTreeMap::from_iter(
            all.map(|(name, value)| (name.to_lowercase(), value.to_lowercase())),
        );
        let is = |name: &str, value: &str| all.get(name).is_some_and(|set| set == value);
        let limited = all.get("maxmemory").is_some_and(|limit| limit != "0");
        let policy = all.get("maxmemory-policy");
        Self {
            flush: match (is("appendonly", "yes"), syncs(&all)) {
                (false, _) => Flush::Lazy,
                (true, false) => Flush::Second,
                (true, true) => Flush::Commit,
            },
            replicated,
            replica_reads: false,
            evicts: policy
                .filter(|policy| limited && policy.starts_with("allkeys"))
                .cloned(),
        }
    }

    /// Asks running servers for their settings. Also returns why one did not tell.
    pub(crate) fn read(access: &Access, nodes: &[Node]) -> (Self, Option<String>) {
        let ask = async |node: &Node| {
            let mut server = access.own(node).await?;
            let info = Info::by(&mut server, &["INFO"]).await?;
            let mut told = BTreeMap::new();
            // Before Redis 7, `CONFIG GET` takes one name.
            for name in SYNCING {
                let mut ask = cmd("CONFIG");
                match ask.arg("GET").arg(name).query_async(&mut server).await {
                    Ok::<BTreeMap<String, String>, _>(pair) => told.extend(pair),
                    // Hosted servers often forbid `CONFIG`.
                    Err(e) => return Ok((info, told, Some(format!("CONFIG GET {name}: {e}")))),
                }
            }
            Ok((info, told, None))
        };
        let answers = kit::ask_all(nodes, ANSWER, ask);
        let (mut settings, mut unread) = (Self::default(), kit::first_failure(&answers));
        for (node, answer) in answers {
            if let Ok((info, told, refusal)) = answer {
                settings.include(&info, &told, access.guide());
                unread = unread.or(refusal.map(|why| format!("{node}: {why}")));
            }
        }
        (settings, unread)
    }

    /// Adds what one server has reported.
    fn include(&mut self, info: &Info, told: &BTreeMap<String, String>, guide: Guide) {
        if info.has("aof_enabled", 0) {
            self.flush = Flush::Lazy;
        } else if !syncs(told) && self.flush == Flush::Commit {
            self.flush = Flush::Second;
        }
        let replica = info.has("role", "slave");
        self.replicated |= replica || info.number("connected_slaves") > 0;
        self.replica_reads |= replica && guide == Guide::Nobody;
        let policy = info.get("maxmemory_policy").unwrap_or_default();
        if info.number("maxmemory") > 0 && policy.starts_with("allkeys") {
            self.evicts = Some(policy.to_owned());
        }
    }

    /// Returns the documented behaviour that can explain findings with these settings.
    pub(crate) fn caveats(&self) -> Vec<Caveat> {
        let loss = |text: &str| Caveat::new(text).explains(LOSS);
        // A bank that has lost its hash has the wrong total.
        let total_loss = |text: &str| loss(text).explains(&["wrong-total", "missing-balance"]);
        let mut all = Vec::new();
        match self.flush {
            Flush::Commit => {}
            // While the disk is busy, Redis delays even the write to the file. So a crash of the process is enough. With
            // `appendfsync no`, only the kernel decides how much a power failure loses.
            Flush::Second => all.push(
                loss("without `appendfsync always`, changes reach the disk after they are acknowledged: the last ones may be lost, as Redis documents")
                    .when(CRASHES, Limits::RECENT)
                    .when(POWER_FAILURES, Limits::UNTIL_HEALED),
            ),
            Flush::Lazy => all.push(
                total_loss("without `appendonly`, a server that ends loses the changes since its last snapshot, as Redis documents")
                    .when(&[CRASHES, STOPS, &["upgrade", "corrupt"]].concat(), Limits::UNTIL_HEALED),
            ),
        }
        if self.replicated {
            let text = "replication is asynchronous: acknowledged writes may be lost when the primary fails, as Redis documents";
            // A chore replaces no primary, and `FAILOVER` holds writes back until the replica has them all.
            all.push(loss(text).when(FAILURES, Limits::FAILOVER));
        }
        if self.replica_reads {
            let text = "some clients read from a replica, which may lag behind its primary, as Redis documents";
            all.push(Caveat::new(text).explains(STALENESS));
        }
        if let Some(policy) = &self.evicts {
            all.push(total_loss(&format!(
                "with `maxmemory-policy {policy}`, the server deletes keys when its memory is full, as Redis documents"
            )));
        }
        all
    }
}

/// Returns the failures that are part of Redis's design.
pub(crate) fn excuses() -> Vec<Excuse> {
    let damaged = |covers| {
        let why = "Redis refuses to load an append-only file with a damaged entry until an operator repairs it with redis-check-aof";
        let excuse = Excuse::new(covers, why).after(POWER_FAILURES);
        excuse.saying("Bad file format reading the append only file")
    };
    let why = "a member of a Redis Cluster ends when it cannot save its view of the cluster";
    let unsaved = Excuse::new(Excused::Exit, why)
        .after(&["descriptors", "disk", "fill", "read-only"])
        .saying("can't update cluster config file");
    let why = "a replica cannot load the snapshot of a primary with a newer format, so Redis advises to upgrade replicas first";
    let older = Excuse::new(Excused::Outage, why)
        .after(&["upgrade"])
        .saying("Can't handle RDB format version");
    vec![
        damaged(Excused::Exit),
        damaged(Excused::Outage),
        unsaved,
        older,
    ]
}

/// Returns the patterns of log lines that suggest a bug: the crash report of a server, of its child or of its sentinel, and a
/// replicated command that failed on a replica.
pub(crate) fn leads() -> Vec<String> {
    ["BUG REPORT START", "== CRITICAL =="]
        .map(str::to_owned)
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(info: &str, fsync: Option<&str>, guide: Guide) -> Settings {
        let mut settings = Settings::default();
        let values = fsync.into_iter().flat_map(|it| it.split(' '));
        let told = SYNCING
            .into_iter()
            .zip(values)
            .map(|(name, value)| (name.into(), value.into()));
        settings.include(&Info(info.replace(' ', "\r\n")), &told.collect(), guide);
        settings
    }

    #[test]
    fn a_safe_server_has_no_caveat() {
        let info =
            "aof_enabled:1 role:master connected_slaves:0 maxmemory:0 maxmemory_policy:allkeys-lru";
        assert_eq!(of(info, Some("always"), Guide::Nobody).caveats(), []);
        let flush = |told| of(info, told, Guide::Nobody).flush;
        assert_eq!(flush(None), Flush::Second);
        assert_eq!(flush(Some("always no")), Flush::Commit);
        assert_eq!(flush(Some("always yes")), Flush::Second);
    }

    #[test]
    fn the_users_settings_decide_what_is_promised() {
        let flush = |flush, name: &str, value: &str| {
            Settings::chosen(flush, &[(name.into(), value.into())].into(), false).flush
        };
        assert_eq!(flush(Flush::Commit, "hz", "50"), Flush::Commit);
        assert_eq!(flush(Flush::Commit, "appendfsync", "no"), Flush::Second);
        assert_eq!(
            flush(Flush::Commit, "no-appendfsync-on-rewrite", "yes"),
            Flush::Second
        );
        assert_eq!(flush(Flush::Commit, "AppendOnly", "No"), Flush::Lazy);
        assert_eq!(flush(Flush::Second, "appendfsync", "always"), Flush::Commit);
    }

    #[test]
    fn a_cache_and_a_replica_are_recognized() {
        let info = "aof_enabled:0 role:slave maxmemory:1000 maxmemory_policy:allkeys-lru";
        let expected = Settings {
            flush: Flush::Lazy,
            replicated: true,
            replica_reads: true,
            evicts: Some("allkeys-lru".to_owned()),
        };
        assert_eq!(of(info, Some("always"), Guide::Nobody), expected);
        // In a cluster, clients go to the primaries.
        assert!(!of(info, None, Guide::Cluster).replica_reads);
    }
}

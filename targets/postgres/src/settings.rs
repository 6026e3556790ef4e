//! Reads those settings of a running server that decide what it promises.

use std::{collections::BTreeMap, time::Duration};

use kit::{Caveat, Node};

use crate::{
    Isolation, caveats,
    connection::{Access, To},
};

/// The time within which the server must have told all its settings.
const ANSWER: Duration = Duration::from_secs(3);

/// The name under which the isolation level of a Redshift database is kept. Only Redshift has this entry.
const REDSHIFT: &str = "redshift";
/// Asks Redshift for the level of the database: `Serializable` or `Snapshot Isolation`.
const REDSHIFT_LEVEL: &str =
    "SELECT isolation_level FROM stv_db_isolation_level WHERE trim(db_name) = current_database()";

/// The settings of a server, by name. Those that the server did not tell are missing.
#[derive(Debug, Default)]
pub(crate) struct Settings(BTreeMap<&'static str, String>);

impl Settings {
    /// Asks the server that accepts writes. If it does not answer, there are no settings, and the health check tells the user why.
    pub(crate) fn read(access: &Access, node: &Node) -> Self {
        let ask = async || {
            let connection = access.connect(node, To::Primary).await?;
            let mut all = BTreeMap::new();
            let version = connection.value("SELECT version()").await?;
            if version.is_some_and(|version| version.contains("Redshift")) {
                let level = connection.value(REDSHIFT_LEVEL).await;
                all.insert(REDSHIFT, level.ok().flatten().unwrap_or_default());
            }
            for name in [
                "synchronous_commit",
                "synchronous_standby_names",
                "fsync",
                "full_page_writes",
            ] {
                // Other databases that speak PostgreSQL's protocol may not know a setting.
                if let Ok(Some(value)) = connection.value(&format!("SHOW {name}")).await {
                    all.insert(name, value);
                }
            }
            Ok(Self(all))
        };
        // The caller may be on the thread of a runtime, where `block_on` is not allowed.
        let read = || kit::block_on(kit::within(ANSWER, ask()));
        let read = std::thread::scope(|scope| scope.spawn(read).join());
        read.ok().and_then(Result::ok).unwrap_or_default()
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.trim())
    }

    /// Returns the level at which a transaction runs that asks for `asked`. In Redshift, the level is a property of the database,
    /// and the level in `BEGIN` changes nothing. If Redshift does not tell its level, the weaker of its two levels is assumed.
    pub(crate) fn isolation(&self, asked: Isolation) -> Isolation {
        match self.get(REDSHIFT) {
            None => asked,
            Some(level) if level.eq_ignore_ascii_case("serializable") => Isolation::Serializable,
            Some(_) => Isolation::RepeatableRead,
        }
    }

    /// Returns the caveats that follow from the settings. `replicated` says whether the run uses several servers.
    pub(crate) fn caveats(&self, replicated: bool) -> Vec<Caveat> {
        let commit = self.get("synchronous_commit");
        let off = ["fsync", "full_page_writes"].into_iter();
        let off = off.filter(|name| self.get(name) == Some("off"));
        let mut all: Vec<Caveat> = off.map(caveats::unsynced).collect();
        all.extend((commit == Some("off")).then(caveats::unflushed));
        if let (true, Some(standbys)) = (replicated, self.get("synchronous_standby_names")) {
            // Whatever manages these servers may replace the primary after any kind of fault.
            all.push(
                match standbys.is_empty() || matches!(commit, Some("off" | "local")) {
                    true => caveats::asynchronous(&["*"]),
                    false => caveats::unacknowledged(caveats::RESTARTS),
                },
            );
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(all: &[(&'static str, &str)]) -> Settings {
        Settings(all.iter().map(|&(name, v)| (name, v.to_owned())).collect())
    }

    #[test]
    fn redshift_runs_at_the_level_of_its_database() {
        use Isolation::{ReadCommitted, RepeatableRead, Serializable};
        let level = |told, asked| settings(&[(REDSHIFT, told)]).isolation(asked);
        assert_eq!(level("Snapshot Isolation  ", Serializable), RepeatableRead);
        assert_eq!(level("", Serializable), RepeatableRead);
        assert_eq!(level("Serializable        ", ReadCommitted), Serializable);
        assert_eq!(settings(&[]).isolation(ReadCommitted), ReadCommitted);
    }

    #[test]
    fn caveats_follow_the_settings() {
        let of = |commit, standbys, replicated| {
            let commit = ("synchronous_commit", commit);
            let standbys = ("synchronous_standby_names", standbys);
            settings(&[commit, standbys, ("fsync", "on")]).caveats(replicated)
        };
        assert_eq!(of("on", "", false), []);
        assert_eq!(of("off", "", false), [caveats::unflushed()]);
        assert_eq!(
            of("on", "*", true),
            [caveats::unacknowledged(caveats::RESTARTS)]
        );
        assert_eq!(of("local", "*", true), [caveats::asynchronous(&["*"])]);
        assert_eq!(of("on", "", true), [caveats::asynchronous(&["*"])]);
        assert_eq!(settings(&[]).caveats(true), []);
    }
}

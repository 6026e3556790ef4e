//! The settings of a server, as a running server reports them or as the user chose them, and what they mean for its promises.

use std::{collections::BTreeMap, time::Duration};

use kit::{Caveat, Node, Release};

use crate::{
    Isolation, caveats,
    connection::{Access, To},
    patroni::mode,
    software::SEGMENT,
};

/// The time within which the server must have told all its settings.
const ANSWER: Duration = Duration::from_secs(3);

const COMMIT: &str = "synchronous_commit";

const STANDBYS: &str = "synchronous_standby_names";

/// The name of an entry that only a server has which Patroni seems to manage. Its value is `on` in a synchronous mode.
const PATRONI: &str = "patroni";
/// Returns a row for such a server: Patroni passes the name of its cluster as an argument.
const IS_MANAGED: &str =
    "SELECT setting FROM pg_settings WHERE name = 'cluster_name' AND source = 'command line'";

/// The name under which the isolation level of a Redshift database is kept. Only Redshift has this entry.
const REDSHIFT: &str = "redshift";
/// Asks Redshift for the level of the database: `Serializable` or `Snapshot Isolation`.
const REDSHIFT_LEVEL: &str =
    "SELECT isolation_level FROM stv_db_isolation_level WHERE trim(db_name) = current_database()";

/// The settings of a server, by name. Those that the server did not tell are missing.
#[derive(Debug, Default)]
pub(crate) struct Settings(BTreeMap<String, String>);

impl Settings {
    /// Asks the server that accepts writes.
    pub(crate) fn read(access: &Access, node: &Node) -> Result<Self, String> {
        let ask = async || {
            let connection = access.connect(node, To::Primary).await?;
            let mut all = BTreeMap::new();
            let version = connection.value("SELECT version()").await?;
            if version.is_some_and(|version| version.contains("Redshift")) {
                let level = connection.value(REDSHIFT_LEVEL).await;
                all.insert(
                    REDSHIFT.to_owned(),
                    level.ok().flatten().unwrap_or_default(),
                );
            }
            for name in [COMMIT, STANDBYS, "fsync", "full_page_writes"] {
                // Other databases that speak PostgreSQL's protocol may not know a setting.
                if let Ok(Some(value)) = connection.value(&format!("SHOW {name}")).await {
                    all.insert(name.to_owned(), value);
                }
            }
            if let Ok(Some(_)) = connection.value(IS_MANAGED).await {
                all.insert(PATRONI.to_owned(), String::new());
            }
            Ok(Self(all))
        };
        aside(|| kit::block_on(kit::within(ANSWER, ask())))
    }

    /// Asks Patroni for its mode, if it manages these servers and names no standby. It changes the names as standbys come and go.
    pub(crate) fn ask_patroni(&mut self, nodes: &[Node]) -> Result<(), String> {
        let is_open = nodes.len() > 1 && self.get(PATRONI).is_some() && self.is(STANDBYS, "");
        if is_open && aside(|| mode::is_synchronous(nodes, ANSWER))? {
            self.0.insert(PATRONI.to_owned(), "on".to_owned());
        }
        Ok(())
    }

    /// Returns the settings that the user chose. PostgreSQL ignores the case of a name, and reads a dash as an underscore.
    pub(crate) fn chosen(release: &Release) -> Self {
        let all = release.settings().iter();
        Self(
            all.map(|(name, value)| (name.to_lowercase().replace('-', "_"), value.clone()))
                .collect(),
        )
    }

    /// Returns the arguments that give these settings to a server.
    pub(crate) fn arguments(&self) -> Vec<String> {
        let all = self.0.iter().filter(|(name, _)| *name != SEGMENT);
        all.flat_map(|(name, value)| ["-c".to_owned(), format!("{name}={value}")])
            .collect()
    }

    /// Returns the size of a file of the log, in megabytes.
    pub(crate) fn segment(&self) -> Result<u32, String> {
        let size = self.get(SEGMENT).unwrap_or("16MB").strip_suffix("MB");
        let size = size.and_then(|size| size.parse::<u32>().ok());
        size.filter(|size| size.is_power_of_two() && *size <= 1024)
            .ok_or_else(|| format!("settings: {SEGMENT} must be a power of two from 1MB to 1024MB"))
    }

    /// Returns whether a setting is off, in any of PostgreSQL's spellings.
    fn is_off(&self, name: &str) -> bool {
        let value = self.get(name).unwrap_or_default().to_lowercase();
        !matches!(value.as_str(), "" | "o")
            && ["off", "false", "no", "0"]
                .iter()
                .any(|word| word.starts_with(&value))
    }

    fn is(&self, name: &str, word: &str) -> bool {
        self.get(name)
            .is_some_and(|value| value.eq_ignore_ascii_case(word))
    }

    /// Returns whether the settings keep commits from waiting for a standby.
    pub(crate) fn are_asynchronous(&self) -> bool {
        self.is(STANDBYS, "") && !self.is(PATRONI, "on")
            || self.is_off(COMMIT)
            || self.is(COMMIT, "local")
    }

    /// Returns the caveats for settings that keep commits from waiting for a disk.
    pub(crate) fn undurable(&self) -> Vec<Caveat> {
        let off = ["fsync", "full_page_writes"].into_iter();
        let mut all = Vec::from_iter(off.filter(|name| self.is_off(name)).map(caveats::unsynced));
        all.extend(self.is_off(COMMIT).then(caveats::unflushed));
        all.extend(
            self.is(COMMIT, "remote_write")
                .then(caveats::unflushed_standbys),
        );
        all
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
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
        let mut all = self.undurable();
        if replicated && self.get(STANDBYS).is_some() {
            // Whatever manages these servers may replace the primary after any kind of fault.
            all.push(match self.are_asynchronous() {
                true => caveats::asynchronous(&["*"]),
                false if self.get(PATRONI).is_some() => caveats::unacknowledged(&["*"]),
                false => caveats::unacknowledged(&caveats::restarts()),
            });
        }
        all
    }
}

/// Does work on another thread. The caller may be on that of a runtime, where `block_on` is not allowed.
fn aside<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let done = std::thread::scope(|scope| scope.spawn(work).join());
    done.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(all: &[(&'static str, &str)]) -> Settings {
        Settings(
            all.iter()
                .map(|&(name, v)| (name.to_owned(), v.to_owned()))
                .collect(),
        )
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
        for off in ["off", "FALSE", "n", "0"] {
            assert_eq!(of(off, "", false), [caveats::unflushed()]);
        }
        assert_eq!(
            of("on", "*", true),
            [caveats::unacknowledged(&caveats::restarts())]
        );
        assert_eq!(of("local", "*", true), [caveats::asynchronous(&["*"])]);
        assert_eq!(of("on", "", true), [caveats::asynchronous(&["*"])]);
        assert_eq!(settings(&[]).caveats(true), []);
    }

    #[test]
    fn a_synchronous_patroni_that_names_no_standby_yet_may_lose_no_acknowledged_write() {
        let of = |commit, mode| {
            settings(&[(COMMIT, commit), (STANDBYS, ""), (PATRONI, mode)]).caveats(true)
        };
        assert_eq!(of("on", "on"), [caveats::unacknowledged(&["*"])]);
        assert_eq!(of("on", ""), [caveats::asynchronous(&["*"])]);
        assert_eq!(of("local", "on"), [caveats::asynchronous(&["*"])]);
    }
}

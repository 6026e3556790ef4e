//! The settings of the servers and of their replica set: schism's own, and over them the user's.
//!
//! A name with a dot is an option of the configuration file, and a name without one is a server parameter. A name that begins with
//! `rs.` is a field of the replica set's configuration. Routers get only the names that begin with `router.`.

use std::collections::BTreeMap;

use mongodb::bson::{Bson, Document, doc};

use crate::{
    PORT, replica_set,
    system::HOME,
    topology::{Part, Role},
};

/// The user's settings, by name.
type Settings = BTreeMap<String, String>;

const OF_SET: &str = "rs.";
const OF_ROUTER: &str = "router.";
const JOURNALS: &str = "writeConcernMajorityJournalDefault";

const OF_ALL: &[(&str, &str)] = &[
    ("net.bindIp", "0.0.0.0"),
    ("net.unixDomainSocket.enabled", "false"),
    // By default, the server writes diagnostic data to disk all the time.
    ("diagnosticDataCollectionEnabled", "false"),
];

const OF_MEMBERS: &[(&str, &str)] = &[
    ("replication.oplogSizeMB", "200"),
    ("storage.wiredTiger.engineConfig.cacheSizeGB", "0.25"),
    // By default, if a client is gone, its open transaction blocks other clients for a minute.
    ("transactionLifetimeLimitSeconds", "5"),
    // By default, a member needs a minute to notice that it is cut off from its sync source. Replication would stall for that long.
    ("oplogFetcherSteadyStateMaxFetcherRestarts", "0"),
    ("oplogNetworkTimeoutBufferSeconds", "1"),
    // By default, the server continues to serve for a while after the termination signal.
    ("shutdownTimeoutMillisForSignaledShutdown", "1000"),
];

/// Returns the configuration file of the servers of `part`, which is one of `parts`.
pub(crate) fn file(chosen: &Settings, part: &Part, parts: &[Part]) -> String {
    let (data, key, port) = (
        format!("{HOME}/data"),
        format!("{HOME}/key"),
        PORT.to_string(),
    );
    let config = String::from_iter(
        parts
            .iter()
            .find(|it| it.role == Role::Config)
            .map(replica_set::seeds),
    );
    let mut all = BTreeMap::from_iter(OF_ALL.iter().copied());
    all.extend([
        ("security.keyFile", key.as_str()),
        ("net.port", port.as_str()),
    ]);
    if part.role != Role::Router {
        all.extend(OF_MEMBERS.iter().copied());
        all.extend([
            ("storage.dbPath", data.as_str()),
            ("replication.replSetName", part.name.as_str()),
        ]);
    }
    match part.role {
        Role::Member => {}
        Role::Router => all.extend([
            ("sharding.configDB", config.as_str()),
            ("mongosShutdownTimeoutMillisForSignaledShutdown", "1000"),
        ]),
        Role::Config => all.extend([("sharding.clusterRole", "configsvr")]),
        Role::Shard => all.extend([
            ("sharding.clusterRole", "shardsvr"),
            // By default, a shard keeps its copy of a chunk that has left for 15 minutes or more. The chunk cannot return until then.
            ("orphanCleanupDelaySecs", "5"),
            // By default, a move fails if a transaction keeps it waiting for half a second.
            ("migrationLockAcquisitionMaxWaitMS", "6000"),
        ]),
    }
    for (name, value) in chosen.iter().filter(|(name, _)| !name.starts_with(OF_SET)) {
        let name = match (part.role, name.strip_prefix(OF_ROUTER)) {
            (Role::Router, Some(name)) => name,
            (Role::Router, None) | (Role::Config | Role::Shard, Some(_)) => continue,
            _ => name.as_str(),
        };
        all.insert(name.trim_start_matches("setParameter."), value);
    }
    let (mut options, mut parameters) = (String::new(), String::new());
    for (name, value) in all {
        let line = format!("{name}: '{}'\n", value.replace('\'', "''"));
        match name.contains('.') {
            true => options.push_str(&line),
            false => parameters.extend(["  ", &line]),
        }
    }
    format!("{options}setParameter:\n{parameters}")
}

/// Returns the configuration of a replica set, without its name and its members.
pub(crate) fn of_set(chosen: &Settings, role: Role) -> Document {
    // By default, the other members replace a lost primary only after ten seconds.
    let mut settings = doc! { "electionTimeoutMillis": 3000, "heartbeatIntervalMillis": 500 };
    let mut set = Document::new();
    for (name, value) in chosen {
        let Some(name) = name.strip_prefix(OF_SET) else {
            continue;
        };
        let number = value.parse().map(Bson::Int64).ok();
        let value = number
            .or(value.parse().map(Bson::Boolean).ok())
            .unwrap_or_else(|| value.as_str().into());
        match name.strip_prefix("settings.") {
            Some(name) => settings.insert(name, value),
            None => set.insert(name, value),
        };
    }
    set.insert("settings", settings);
    if role == Role::Config {
        // Config servers refuse to do without the journal.
        set.extend(doc! { "configsvr": true, JOURNALS: true });
    }
    set
}

/// Returns whether a write with the concern `majority` waits for the journal.
pub(crate) fn journals(chosen: &Settings) -> bool {
    let set = of_set(chosen, Role::Member);
    !matches!(
        set.get(JOURNALS),
        Some(Bson::Boolean(false) | Bson::Int64(0))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routers_and_members_get_only_their_own_settings() {
        let chosen = Settings::from(
            ["router.taskExecutorPoolSize", "storage.syncPeriodSecs"]
                .map(|it| (it.to_owned(), "2".to_owned())),
        );
        let parts = crate::topology::parts(&[kit::Node::new("config-1", "c")]);
        for part in &parts {
            let (file, routes) = (file(&chosen, part, &parts), part.role == Role::Router);
            let has = [
                "taskExecutorPoolSize",
                "'config/c:27017'",
                "storage.",
                "syncPeriodSecs",
                OF_ROUTER,
            ]
            .map(|it| file.contains(it));
            assert_eq!(has, [routes, routes, !routes, !routes, false], "{file}");
        }
    }

    #[test]
    fn each_setting_goes_to_its_place_and_overrides_ours() {
        let chosen = [
            ("replication.oplogSizeMB", "9"),
            ("setParameter.transactionLifetimeLimitSeconds", "it's"),
            ("rs.settings.electionTimeoutMillis", "700"),
            ("rs.writeConcernMajorityJournalDefault", "false"),
        ];
        let chosen =
            Settings::from(chosen.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let file = file(&chosen, &Part::whole(&[]), &[]);
        assert!(file.contains("\nreplication.oplogSizeMB: '9'\n"), "{file}");
        assert!(
            file.ends_with("\n  transactionLifetimeLimitSeconds: 'it''s'\n"),
            "{file}"
        );
        assert!(!file.contains("'200'") && !file.contains(OF_SET), "{file}");
        let set = of_set(&chosen, Role::Member);
        assert_eq!(
            set.get_document("settings")
                .unwrap()
                .get_i64("electionTimeoutMillis")
                .ok(),
            Some(700)
        );
        assert!(!journals(&chosen) && journals(&Settings::new()));
    }
}

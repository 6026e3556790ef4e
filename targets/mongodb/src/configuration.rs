//! The settings of the servers and of their replica set: schism's own, and over them the user's.
//!
//! A name with a dot is an option of the configuration file, and a name without one is a server parameter. A name that begins with
//! `rs.` is a field of the replica set's configuration.

use std::collections::BTreeMap;

use mongodb::bson::{Bson, Document, doc};

use crate::{PORT, replica_set, system::HOME};

/// The user's settings, by name.
type Settings = BTreeMap<String, String>;

const OF_SET: &str = "rs.";

const OWN: &[(&str, &str)] = &[
    ("net.bindIp", "0.0.0.0"),
    ("net.unixDomainSocket.enabled", "false"),
    ("replication.replSetName", replica_set::NAME),
    ("replication.oplogSizeMB", "200"),
    ("storage.wiredTiger.engineConfig.cacheSizeGB", "0.25"),
    // By default, the server writes diagnostic data to disk all the time.
    ("diagnosticDataCollectionEnabled", "false"),
    // By default, if a client is gone, its open transaction blocks other clients for a minute.
    ("transactionLifetimeLimitSeconds", "5"),
    // By default, a member needs a minute to notice that it is cut off from its sync source. Replication would stall for that long.
    ("oplogFetcherSteadyStateMaxFetcherRestarts", "0"),
    ("oplogNetworkTimeoutBufferSeconds", "1"),
    // By default, the server continues to serve for a while after the termination signal.
    ("shutdownTimeoutMillisForSignaledShutdown", "1000"),
];

/// Returns the configuration file of a server.
pub(crate) fn file(chosen: &Settings) -> String {
    let (data, key, port) = (
        format!("{HOME}/data"),
        format!("{HOME}/key"),
        PORT.to_string(),
    );
    let mut all = BTreeMap::from_iter(OWN.iter().copied());
    all.extend([
        ("storage.dbPath", data.as_str()),
        ("security.keyFile", key.as_str()),
        ("net.port", port.as_str()),
    ]);
    for (name, value) in chosen.iter().filter(|(name, _)| !name.starts_with(OF_SET)) {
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

/// Returns the configuration of the replica set, without its name and its members.
pub(crate) fn of_set(chosen: &Settings) -> Document {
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
    set
}

/// Returns whether a write with the concern `majority` waits for the journal.
pub(crate) fn journals(chosen: &Settings) -> bool {
    let set = of_set(chosen);
    !matches!(
        set.get("writeConcernMajorityJournalDefault"),
        Some(Bson::Boolean(false) | Bson::Int64(0))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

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
        let file = file(&chosen);
        assert!(file.contains("\nreplication.oplogSizeMB: '9'\n"), "{file}");
        assert!(
            file.ends_with("\n  transactionLifetimeLimitSeconds: 'it''s'\n"),
            "{file}"
        );
        assert!(!file.contains("'200'") && !file.contains(OF_SET), "{file}");
        let set = of_set(&chosen);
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

//! The settings of Cassandra servers that weaken their promises, and how to ask running servers for them.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use kit::Node;

use crate::{Options, connection::Access, keyspace};

/// The time within which a running server must report its settings.
const TOLD: Duration = Duration::from_secs(3);

/// The settings of a cluster. The default stands for safe or unknown settings.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Settings {
    /// Whether writes are acknowledged before they reach the disk.
    pub(crate) syncs_later: bool,
    /// Whether the variant of Paxos gives up linearizability.
    pub(crate) has_weak_paxos: bool,
    /// Whether the clients call nodes in more than one data centre.
    pub(crate) spans_centres: bool,
}

impl Settings {
    /// Returns the settings of servers that schism starts. `chosen` are the user's own.
    pub(crate) fn of(options: &Options, chosen: &BTreeMap<String, String>) -> Self {
        let mut settings = Self {
            syncs_later: options.commitlog_sync == crate::CommitlogSync::Periodic,
            ..Self::default()
        };
        let variant = chosen.get("paxos_variant").map(String::as_str);
        settings.add(
            "paxos_variant",
            variant.unwrap_or(options.paxos_variant.name()),
        );
        settings
    }

    /// Asks running servers. Settings that no server reports in time keep their defaults, and the reason is returned.
    pub(crate) fn ask(access: &Access, nodes: &[Node]) -> (Self, Option<String>) {
        let ask = async |node: &Node| {
            let session = access.open(node).await?;
            let centre =
                keyspace::ask::<(String,)>(&session, "SELECT data_center FROM system.local")
                    .await?;
            // This table exists since Cassandra 4.0, and the user may lack the right to read it.
            let text = "SELECT name, value FROM system_views.settings WHERE name IN ('commitlog_sync', 'paxos_variant')";
            let values = keyspace::ask::<(String, Option<String>)>(&session, text).await;
            Ok((centre, values))
        };
        let (mut settings, mut centres) = (Self::default(), BTreeSet::new());
        let answers = kit::ask_all(nodes, TOLD, ask);
        let mut unread = kit::first_failure(&answers);
        for (centre, values) in answers.into_iter().filter_map(|(_, answer)| answer.ok()) {
            centres.extend(centre);
            unread = unread.or(values.as_ref().err().map(ToString::to_string));
            for (name, value) in values.unwrap_or_default() {
                settings.add(&name, &value.unwrap_or_default());
            }
        }
        settings.spans_centres = centres.len() > 1;
        (settings, unread)
    }

    /// Adds a setting of one server.
    fn add(&mut self, name: &str, value: &str) {
        self.syncs_later |= (name, value) == ("commitlog_sync", "periodic");
        self.has_weak_paxos |=
            name == "paxos_variant" && value.contains("without_linearizable_reads");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_variant_without_linearizable_reads_is_weak() {
        let is_weak = |variant| {
            let mut settings = Settings::default();
            settings.add("paxos_variant", variant);
            settings.has_weak_paxos
        };
        let variants = [
            "v1",
            "v2",
            "v2_without_linearizable_reads",
            "v1_without_linearizable_reads_or_rejected_writes",
        ];
        assert_eq!(variants.map(is_weak), [false, false, true, true]);
    }
}

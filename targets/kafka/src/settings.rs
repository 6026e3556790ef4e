//! The settings of Kafka servers that decide which messages the servers may lose, and how to ask running servers for them.

use std::{collections::BTreeMap, time::Duration};

use kit::Node;
use krafka::{
    Kafka as Connection, KrafkaError,
    admin::{ConfigResource, DescribeClusterOptions, DescribeConfigsOptions},
};

use crate::{Options, connection::Access, features};

/// The time within which running servers must report their settings.
const TOLD: Duration = Duration::from_secs(3);

/// The settings of a cluster. The default stands for safe or unknown settings.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Settings {
    /// The version of the protocol for transactions.
    pub(crate) transaction_version: Option<i16>,
    /// Whether the cluster has the feature "eligible leader replicas".
    pub(crate) has_eligible_leaders: Option<bool>,
    /// Whether a replica that is not in sync may become the leader.
    pub(crate) elects_unclean: bool,
    /// Whether the servers delete messages so early that a run may notice it.
    pub(crate) expires_early: bool,
}

impl Settings {
    /// Returns the settings of servers that schism starts. `chosen` are the user's own.
    pub(crate) fn of(options: &Options, chosen: &BTreeMap<String, String>) -> Self {
        let mut settings = Self {
            transaction_version: options.transaction_version.map(i16::from),
            ..Self::default()
        };
        settings.add(|name| chosen.get(name).map(String::as_str));
        settings
    }

    /// Asks running servers. Settings that they do not report in time keep their defaults, and the reason is returned.
    pub(crate) fn ask(access: &Access, node: &Node) -> (Self, Option<String>) {
        let mut settings = Self::default();
        // The health check reports a server that cannot be reached. A user who may not read the settings can still run a test.
        let read = kit::block_on(kit::within(TOLD, async {
            let connection = access.open(node).await?;
            settings
                .read(&connection)
                .await
                .map_err(|e| kit::causes(&e))
        }));
        (settings, read.err())
    }

    async fn read(&mut self, connection: &Connection) -> Result<(), KrafkaError> {
        self.transaction_version =
            Some(features::version(connection, "transaction.version").await?);
        let eligible = features::version(connection, "eligible.leader.replicas.version").await?;
        self.has_eligible_leaders = Some(eligible > 0);
        let admin = connection.admin();
        let cluster = admin
            .describe_cluster(DescribeClusterOptions::default())
            .await?;
        let servers = cluster
            .brokers
            .iter()
            .map(|server| ConfigResource::broker(server.id));
        let described = admin.describe_configs(servers, DescribeConfigsOptions::default());
        for entries in described.await?.into_values() {
            let entries = entries?;
            self.add(|name| {
                entries
                    .iter()
                    .find(|entry| entry.name == name)?
                    .value
                    .as_deref()
            });
        }
        Ok(())
    }

    /// Adds the settings of one server. `value` returns the value of a setting.
    fn add<'a>(&mut self, value: impl Fn(&str) -> Option<&'a str>) {
        const HOUR: i64 = 3_600_000;
        const GIB: i64 = 1 << 30;
        let number = |name: &str| value(name)?.parse::<i64>().ok();
        // The setting with the smallest unit takes precedence. A negative number means that there is no limit.
        let units = [("ms", 1), ("minutes", 60_000), ("hours", HOUR)];
        let kept = units.iter().find_map(|(unit, ms)| {
            Some(number(&format!("log.retention.{unit}"))?.saturating_mul(*ms))
        });
        let below =
            |limit: Option<i64>, most| limit.is_some_and(|limit| (0..most).contains(&limit));
        self.expires_early |= below(kept, HOUR) || below(number("log.retention.bytes"), GIB);
        self.elects_unclean |= value("unclean.leader.election.enable") == Some("true");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(values: &[(&str, &'static str)]) -> (bool, bool) {
        let mut settings = Settings::default();
        settings.add(|name| Some(values.iter().find(|(other, _)| *other == name)?.1));
        (settings.elects_unclean, settings.expires_early)
    }

    #[test]
    fn only_settings_that_can_lose_messages_in_a_run_count() {
        let week = ("log.retention.hours", "168");
        assert_eq!(
            of(&[
                week,
                ("log.retention.bytes", "-1"),
                ("unclean.leader.election.enable", "false")
            ]),
            (false, false)
        );
        assert_eq!(of(&[week, ("log.retention.minutes", "5")]), (false, true));
        assert_eq!(
            of(&[("log.retention.minutes", "5"), ("log.retention.ms", "-1")]),
            (false, false)
        );
        assert_eq!(of(&[week, ("log.retention.bytes", "4096")]), (false, true));
        assert_eq!(
            of(&[("unclean.leader.election.enable", "true")]),
            (true, false)
        );
    }
}

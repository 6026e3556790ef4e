//! Reads the settings of a broker that is already running. Some of them let the broker drop messages that it has accepted.

use std::time::Duration;

use kit::{Caveat, caveat::LOSS};

use crate::{
    connection::Access,
    management::{BROKER, Management},
};

/// The time within which the broker must tell its settings.
const TOLD: Duration = Duration::from_secs(5);

/// The settings of a broker.
#[derive(Debug)]
struct Settings {
    /// Whether the broker stores messages on disk.
    persistence: bool,
    /// Whether the broker syncs a message that is sent outside a transaction.
    syncs: bool,
    /// The settings for the addresses of the run: JSON inside a JSON string.
    addresses: String,
}

/// Returns the caveats that follow from the broker's settings for queues whose names begin with `space`.
pub(crate) fn caveats(access: &Access, space: &str) -> Result<Vec<Caveat>, String> {
    // The caller may be inside an async runtime, which must not start another one.
    let ask = || kit::block_on(kit::within(TOLD, read(access, space)));
    let settings = std::thread::scope(|scope| scope.spawn(ask).join());
    settings
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        .map(|settings| settings.caveats())
}

async fn read(access: &Access, space: &str) -> Result<Settings, String> {
    let first = access.servers.first().ok_or("there is no broker")?;
    let mut link = access.open_active(&first.node).await?;
    let mut broker = Management::open(&mut link).await?;
    let address = format!("[\"{space}_0\"]");
    Ok(Settings {
        persistence: broker.attribute(BROKER, "persistenceEnabled").await? != "false",
        syncs: broker
            .attribute(BROKER, "journalSyncNonTransactional")
            .await?
            != "false",
        addresses: broker
            .call(BROKER, "getAddressSettingsAsJSON", &address)
            .await?,
    })
}

impl Settings {
    /// Returns a setting of the addresses. The settings that matter here are numbers and single words.
    fn of_addresses(&self, name: &str) -> Option<&str> {
        let (_, rest) = self.addresses.split_once(&format!("\"{name}\\\":"))?;
        Some(rest.split([',', '}']).next()?.trim_matches(['\\', '"']))
    }

    /// The caveats need no fault, because schism does not see what happens to a broker that others run.
    fn caveats(&self) -> Vec<Caveat> {
        let is = |name, value| self.of_addresses(name) == Some(value);
        let is_set = |name| self.of_addresses(name).is_some_and(|value| value != "-1");
        let all = [
            (
                !self.persistence,
                "the broker has persistence-enabled=false: it loses all messages when it stops",
            ),
            (
                !self.syncs,
                "the broker has journal-sync-non-transactional=false: it acknowledges messages before they are on disk",
            ),
            (
                is("addressFullMessagePolicy", "DROP"),
                "the broker has address-full-policy=DROP: it silently drops messages for a full address",
            ),
            (
                is("defaultPurgeOnNoConsumers", "true"),
                "the broker has default-purge-on-no-consumers=true: it drops the messages of a queue without consumers",
            ),
            (
                is_set("defaultRingSize"),
                "the broker has a default-ring-size: it drops the oldest messages of a full queue",
            ),
            (
                is_set("expiryDelay") || is_set("maxExpiryDelay"),
                "the broker has an expiry-delay or a max-expiry-delay: it removes messages that wait for too long",
            ),
        ];
        let found = all.into_iter().filter(|(applies, _)| *applies);
        found
            .map(|(_, text)| Caveat::new(text).explains(LOSS))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_settings_that_drop_messages_are_caveats() {
        let caveats = |addresses: &str| {
            let addresses = addresses.to_owned();
            Settings {
                persistence: true,
                syncs: true,
                addresses,
            }
            .caveats()
        };
        assert_eq!(
            caveats(r#""{\"addressFullMessagePolicy\":\"PAGE\",\"expiryDelay\":-1}""#),
            []
        );
        let dropping = caveats(r#""{\"addressFullMessagePolicy\":\"DROP\",\"expiryDelay\":500}""#);
        assert_eq!(dropping.len(), 2, "{dropping:?}");
    }
}

//! Reads the answers that consist of lines of the form `name:value`, such as the answer to `INFO`.

use kit::ConnectError;
use redis::{aio::MultiplexedConnection, cmd};

use crate::errors::of_connection;

/// An answer of a server.
pub(crate) struct Info(pub(crate) String);

impl Info {
    /// Sends a command, and returns its answer.
    pub(crate) async fn by(
        server: &mut MultiplexedConnection,
        command: &[&str],
    ) -> Result<Self, ConnectError> {
        let said = cmd(command[0]).arg(&command[1..]).query_async(server).await;
        said.map(Self).map_err(of_connection)
    }

    /// Returns the value of a field.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        let mut fields = self.0.lines().filter_map(|line| line.split_once(':'));
        fields
            .find(|(found, _)| *found == name)
            .map(|(_, value)| value.trim())
    }

    /// Returns whether a field has this value.
    pub(crate) fn has(&self, name: &str, value: impl ToString) -> bool {
        self.get(name) == Some(&value.to_string())
    }

    /// Returns the value of a field as a number, or 0 if there is no such number.
    pub(crate) fn number(&self, name: &str) -> usize {
        self.get(name).and_then(|n| n.parse().ok()).unwrap_or(0)
    }

    /// Returns whether the server belongs to a Redis Cluster. Valkey has another name for this field.
    pub(crate) fn is_clustered(&self) -> bool {
        self.has("redis_mode", "cluster") || self.has("server_mode", "cluster")
    }

    /// Returns the version of the server. Valkey always reports 7.2.4 as its `redis_version`, and has a field for its own version.
    pub(crate) fn version(&self) -> String {
        match self.get("valkey_version") {
            Some(version) => format!("{version} (Valkey)"),
            None => self.get("redis_version").unwrap_or_default().to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redis_and_valkey_both_report_their_own_version_and_mode() {
        let valkey = "redis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:9.1.0\r\nserver_mode:cluster\r\n";
        let valkey = Info(valkey.to_owned());
        assert_eq!(valkey.version(), "9.1.0 (Valkey)");
        assert!(valkey.is_clustered());
        let redis =
            Info("# Server\r\nredis_version:7.0.15\r\nredis_mode:standalone\r\n".to_owned());
        assert_eq!(redis.version(), "7.0.15");
        assert!(!redis.is_clustered());
    }
}

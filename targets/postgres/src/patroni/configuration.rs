//! Creates the configuration file of Patroni.

use control::{Node, Password};
use serde_json::{Value, json};

use crate::{PORT, Replication, patroni::system::HOME};

/// The client port of etcd. Patroni connects to this port.
pub(super) const ETCD: u16 = 2379;
/// The port at which the members of Patroni ask each other for their state.
pub(super) const REST: u16 = 8008;

/// Returns the configuration of a node as JSON, which is also valid YAML. `all` are the servers, and `stores` run etcd.
pub(super) fn text(
    node: &Node,
    all: &[Node],
    stores: &[Node],
    replication: Replication,
    password: &Password,
) -> String {
    let (password, address) = (password.reveal(), &node.address);
    let stores: Vec<String> = stores
        .iter()
        .map(|n| format!("{}:{ETCD}", n.address))
        .collect();
    let standbys = replication.standbys(all.len());
    // A primary that does not renew its leader lock for `ttl` seconds is replaced. 20 is the smallest `ttl` that Patroni accepts.
    let mut common = json!({
        "ttl": 20,
        "loop_wait": 2,
        "retry_timeout": 5,
        "maximum_lag_on_failover": 1 << 20,
        "postgresql": {
            "use_pg_rewind": true,
            "parameters": {
                "max_connections": 300,
                "wal_log_hints": "on",
                "wal_keep_size": "1GB",
                "wal_sender_timeout": "5s",
                "wal_receiver_timeout": "5s",
                "deadlock_timeout": "100ms",
            },
        },
    });
    if let (Value::Object(common), true) = (&mut common, standbys > 0) {
        common.extend([
            ("synchronous_mode".to_owned(), json!(true)),
            // With this setting, a primary acknowledges no commit while no standby is available. Without the setting, the
            // primary would acknowledge commits that no standby has received.
            ("synchronous_mode_strict".to_owned(), json!(true)),
            ("synchronous_node_count".to_owned(), json!(standbys)),
        ]);
    }
    let login = |name: &str| json!({ "username": name, "password": password });
    let configuration = json!({
        "scope": "schism",
        "name": node.name,
        "restapi": {
            "listen": format!("{address}:{REST}"),
            "connect_address": format!("{address}:{REST}"),
            "authentication": login("schism"),
        },
        "etcd3": { "hosts": stores },
        "bootstrap": {
            "dcs": common,
            "initdb": [{ "encoding": "UTF8" }, { "locale": "C.UTF-8" }, "data-checksums"],
        },
        "postgresql": {
            "listen": format!("0.0.0.0:{PORT}"),
            "connect_address": format!("{address}:{PORT}"),
            "data_dir": format!("{HOME}/data"),
            "pgpass": format!("{HOME}/pgpass"),
            // Patroni writes these at each start. Those of the legacy `bootstrap.pg_hba` are written once, and not synced.
            "pg_hba": [
                "local all all trust",
                "host all all all scram-sha-256",
                "host replication all all scram-sha-256",
            ],
            "parameters": { "unix_socket_directories": HOME },
            "authentication": { "superuser": login("postgres"), "replication": login("replicator") },
        },
    });
    configuration.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_replication_mode_sets_the_number_of_synchronous_standbys() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=3).map(node).collect();
        let said = |replication| {
            let text = text(&all[0], &all, &all, replication, &Password::new("sesame"));
            let all: Value = serde_json::from_str(&text).expect("JSON");
            all["bootstrap"]["dcs"]["synchronous_node_count"].clone()
        };
        assert_eq!(said(Replication::Quorum), 1);
        assert_eq!(said(Replication::Synchronous), 2);
        assert_eq!(said(Replication::Asynchronous), Value::Null);
    }
}

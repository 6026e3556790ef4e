//! Creates the configuration of a Redis server and of its sentinel.

use std::collections::BTreeMap;

use control::{Node, Password};

use crate::{
    Options, PORT, SENTINEL_PORT,
    connection::{Guide, PRIMARY},
    system::HOME,
};

/// The line that separates the configuration of the server from that of its sentinel.
const SENTINEL: &str = "--- sentinel";

/// What the names of settings for the sentinels begin with.
const FOR_SENTINEL: &str = "sentinel.";
/// The settings on which schism relies to reach and control a server.
const RESERVED: &[&str] = &[
    "port",
    "dir",
    "daemonize",
    "requirepass",
    "masterauth",
    "primaryauth",
];

/// Checks the user's settings.
pub(crate) fn check(settings: &BTreeMap<String, String>) -> Result<(), String> {
    let reserved = |name: &&String| RESERVED.contains(&name.to_lowercase().as_str());
    match settings.keys().find(reserved) {
        Some(name) => Err(format!(
            "settings: {name} cannot be changed, because schism needs its own value to control the server"
        )),
        None => Ok(()),
    }
}

/// Returns the configuration of the server on a node. If the node also runs a sentinel, the sentinel's configuration is appended.
/// The user's `settings` come last in each, because the last line counts. `all` are the servers, and `sentinels` the nodes that run
/// only a sentinel.
pub(crate) fn text(
    node: &Node,
    (all, sentinels): (&[Node], &[Node]),
    guide: Guide,
    options: &Options,
    password: &Password,
    settings: &BTreeMap<String, String>,
) -> String {
    let (password, address) = (password.reveal(), &node.address);
    let mut text = format!(
        "bind 0.0.0.0\nport {PORT}\ndir {HOME}/data\nrequirepass {password}\nmasterauth {password}\nsave \"\"\n\
         repl-diskless-sync-delay 0\nrepl-timeout 10\nmin-replicas-to-write {}\nmin-replicas-max-lag 2\n{}",
        options.min_replicas,
        options.flush.lines()
    );
    let mut sentinel = String::new();
    match guide {
        Guide::Nobody => {}
        // The barrier keeps a spare replica in its shard.
        Guide::Cluster => text.push_str(&format!(
            "cluster-enabled yes\ncluster-config-file nodes.conf\ncluster-node-timeout 2000\ncluster-announce-ip {address}\n\
             cluster-migration-barrier 999\n"
        )),
        Guide::Sentinel => {
            let first = &all[0];
            text.push_str(&format!("replica-announce-ip {address}\n"));
            if node != first {
                text.push_str(&format!("replicaof {} {PORT}\n", first.address));
            }
            let voters = if sentinels.is_empty() { all } else { sentinels };
            let majority = voters.len() / 2 + 1;
            sentinel.push_str(&format!(
                "{SENTINEL}\nbind 0.0.0.0\nport {SENTINEL_PORT}\nrequirepass {password}\nsentinel sentinel-pass {password}\n\
                 dir {HOME}\nsentinel announce-ip {address}\n\
                 sentinel monitor {PRIMARY} {} {PORT} {majority}\nsentinel auth-pass {PRIMARY} {password}\n\
                 sentinel down-after-milliseconds {PRIMARY} 1000\nsentinel failover-timeout {PRIMARY} 5000\n",
                first.address
            ));
        }
    }
    for (name, value) in settings {
        let value = if value.is_empty() { "\"\"" } else { value };
        match name.strip_prefix(FOR_SENTINEL) {
            None => text.push_str(&format!("{name} {value}\n")),
            Some(name) if guide == Guide::Sentinel => {
                sentinel.push_str(&format!("sentinel {name} {PRIMARY} {value}\n"));
            }
            Some(_) => {}
        }
    }
    match sentinels {
        [] => text + &sentinel,
        _ if sentinels.contains(node) => sentinel,
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_replicate_the_first_node_in_sentinel_mode_but_not_in_cluster_mode() {
        let node = |n| Node::new(format!("n{n}"), format!("10.77.0.{n}"));
        let all: Vec<Node> = (1..=3).map(node).collect();
        let settings = [
            ("save", ""),
            ("appendfsync", "no"),
            ("sentinel.parallel-syncs", "2"),
        ];
        let settings = settings
            .map(|(name, value)| (name.into(), value.into()))
            .into();
        let said = |at: usize, guide| {
            let password = Password::new("sesame");
            text(
                &all[at],
                (&all, &[]),
                guide,
                &Options::default(),
                &password,
                &settings,
            )
        };
        let watched = |at| said(at, Guide::Sentinel);
        assert!(!watched(0).contains("\nreplicaof "));
        assert!(watched(1).contains("replicaof 10.77.0.1 6379\n"));
        assert!(watched(2).contains("sentinel monitor schism 10.77.0.1 6379 2\n"));
        assert!(watched(1).contains("appendfsync no\nsave \"\"\n--- sentinel\n"));
        assert!(watched(1).ends_with("sentinel parallel-syncs schism 2\n"));
        assert!(!said(0, Guide::Nobody).contains("sentinel"));
        let clustered = said(1, Guide::Cluster);
        assert!(clustered.contains("cluster-enabled yes") && !clustered.contains("replicaof"));
    }

    #[test]
    fn sentinels_on_their_own_nodes_have_their_own_majority() {
        let all =
            Vec::from_iter((1..=7).map(|n| Node::new(format!("n{n}"), format!("10.77.0.{n}"))));
        let (options, password) = (Options::default(), Password::new("sesame"));
        let said = |at: usize| {
            text(
                &all[at],
                all.split_at(2),
                Guide::Sentinel,
                &options,
                &password,
                &BTreeMap::new(),
            )
        };
        assert!(!said(1).contains("sentinel") && said(2).starts_with(SENTINEL));
        assert!(said(2).contains("sentinel monitor schism 10.77.0.1 6379 3\n"));
    }

    #[test]
    fn the_port_cannot_be_set() {
        let checked = |name: &str| check(&[(name.to_owned(), "1".to_owned())].into());
        assert!(checked("Port").is_err() && checked("hz").is_ok());
    }
}

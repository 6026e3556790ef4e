//! Checks whether the Redis server of a node is healthy. The server must either be a primary with enough replicas, or replicate
//! from a primary. With Redis Cluster or Sentinel, the node must also know all other nodes.

use std::collections::BTreeMap;

use kit::Node;
use redis::{aio::MultiplexedConnection, cmd};

use crate::{
    connection::{Access, Guide, PRIMARY, words},
    slots::SLOTS,
};

/// A server's answer that consists of lines of the form `name:value`, such as the answer to `INFO`.
struct Said(String);

impl Said {
    async fn by(server: &mut MultiplexedConnection, words: [&str; 2]) -> Result<Self, String> {
        let mut ask = cmd(words[0]);
        let said = ask.arg(words[1]).query_async(server).await;
        said.map(Self).map_err(self::words)
    }

    fn has(&self, name: &str, value: impl ToString) -> bool {
        let line = format!("{name}:{}", value.to_string());
        self.0.lines().any(|l| l.trim_end() == line)
    }

    fn number(&self, name: &str) -> usize {
        let value = |line: &str| {
            line.strip_prefix(name)?
                .strip_prefix(':')?
                .trim()
                .parse()
                .ok()
        };
        self.0.lines().find_map(value).unwrap_or(0)
    }
}

/// Checks the health of a node. `servers` is the total number of servers, and `replicas` is the number of replicas that each
/// primary should have. If the node is unhealthy, the error says what is wrong.
pub(crate) async fn look(
    access: &Access,
    node: &Node,
    servers: usize,
    replicas: usize,
) -> Result<(), String> {
    let mut server = access.own(node).await?;
    let replication = Said::by(&mut server, ["INFO", "replication"]).await?;
    let leads = replication.has("role", "master");
    if !leads && !replication.has("master_link_status", "up") {
        return Err("the server does not replicate from the primary".to_owned());
    }
    if leads && replication.number("connected_slaves") < replicas {
        return Err(format!("fewer than {replicas} replicas follow it"));
    }
    match access.guide() {
        Guide::Nobody => Ok(()),
        Guide::Cluster => {
            let cluster = Said::by(&mut server, ["CLUSTER", "INFO"]).await?;
            let met = cluster.number("cluster_known_nodes");
            if met != servers {
                return Err(format!(
                    "{met} of {servers} servers have joined the cluster"
                ));
            }
            let whole =
                cluster.has("cluster_state", "ok") && cluster.has("cluster_slots_ok", SLOTS);
            match whole {
                true => Ok(()),
                false => Err("not all hash slots are served".to_owned()),
            }
        }
        Guide::Sentinel => sentinel(access, node, servers - 1).await,
    }
}

/// Checks whether the sentinel of a node knows all replicas and all other sentinels, and reaches the primary.
async fn sentinel(access: &Access, node: &Node, others: usize) -> Result<(), String> {
    let mut sentinel = access.sentinel(node).await?;
    let mut ask = cmd("SENTINEL");
    let known = ask.arg("MASTER").arg(PRIMARY);
    let known: BTreeMap<String, String> = known.query_async(&mut sentinel).await.map_err(words)?;
    for field in ["num-slaves", "num-other-sentinels"] {
        if known.get(field).is_none_or(|n| *n != others.to_string()) {
            return Err(format!(
                "its sentinel has not discovered all other nodes ({field})"
            ));
        }
    }
    match known.get("flags").map(String::as_str) {
        Some("master") => Ok(()),
        flags => Err(format!(
            "its sentinel reports these flags for the primary: {flags:?}"
        )),
    }
}

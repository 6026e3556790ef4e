//! Checks whether the Redis server of a node is healthy. The server must either be a primary with enough replicas, or replicate
//! from a primary. With Redis Cluster or Sentinel, the node must also know all other nodes.

use std::collections::BTreeMap;

use kit::{Complaint, Node};
use redis::cmd;

use crate::{
    connection::{Access, Guide, PRIMARY, words},
    info::Info,
    slots::{SLOTS, all_are_in_shards},
};

/// Checks whether a member of a Redis Cluster knows any other. One that has lost its `nodes.conf` never finds back by itself.
pub(crate) async fn remembers(access: &Access, node: &Node) -> Result<(), Complaint> {
    if !matches!(access.guide(), Guide::Cluster) {
        return Ok(());
    }
    let mut server = access.own(node).await.map_err(String::from)?;
    let cluster = Info::by(&mut server, &["CLUSTER", "INFO"]).await;
    let cluster = cluster.map_err(String::from)?;
    match cluster.number("cluster_known_nodes") {
        1 => Err(Complaint::loss(
            "the server knows no other member of its cluster",
        )),
        _ => Ok(()),
    }
}

/// Checks whether the server of a node accepts commands. A server that is loading its data does not.
pub(crate) async fn answers(access: &Access, node: &Node) -> Result<(), String> {
    let mut server = access.own(node).await?;
    cmd("PING").query_async(&mut server).await.map_err(words)
}

/// Checks whether the server of a node is a primary or replicates from one.
pub(crate) async fn follows(access: &Access, node: &Node) -> Result<(), String> {
    let mut server = access.own(node).await?;
    let replication = Info::by(&mut server, &["INFO", "replication"]).await?;
    match replication.has("role", "master") || replication.has("master_link_status", "up") {
        true => Ok(()),
        false => Err("the server does not replicate from the primary".to_owned()),
    }
}

/// Checks whether a node is in contact with all others. `servers` is the total number of servers, and `replicas` is the number of replicas that each
/// primary should have. If the node is unhealthy, the error says what is wrong.
pub(crate) async fn look(
    access: &Access,
    node: &Node,
    servers: usize,
    replicas: usize,
) -> Result<(), String> {
    let mut server = access.own(node).await?;
    let replication = Info::by(&mut server, &["INFO", "replication"]).await?;
    let leads = replication.has("role", "master");
    if leads && replication.number("connected_slaves") < replicas {
        // An operator may have moved a replica to another shard, which Redis does not undo.
        let have_moved = access.guide() == Guide::Cluster && {
            let said = cmd("CLUSTER")
                .arg("NODES")
                .query_async::<String>(&mut server)
                .await;
            all_are_in_shards(&said.map_err(words)?)
        };
        if !have_moved {
            return Err(format!("fewer than {replicas} replicas follow it"));
        }
    }
    match access.guide() {
        Guide::Cluster => {
            let cluster = Info::by(&mut server, &["CLUSTER", "INFO"]).await?;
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
        Guide::Sentinel if access.sentinels.is_empty() => {
            sentinel(access, node, servers, servers).await
        }
        Guide::Nobody | Guide::Sentinel => Ok(()),
    }
}

/// Checks that no slot is on its way to or from a member of a Redis Cluster.
pub(crate) async fn rests(access: &Access, node: &Node) -> Result<(), String> {
    let said = Info::by(&mut access.own(node).await?, &["CLUSTER", "NODES"]).await?;
    match said.0.contains(" [") {
        true => Err("the move of a hash slot is not finished".to_owned()),
        false => Ok(()),
    }
}

/// Checks whether the sentinel of a node knows all replicas and all other sentinels, and reaches the primary.
pub(crate) async fn sentinel(
    access: &Access,
    node: &Node,
    servers: usize,
    sentinels: usize,
) -> Result<(), String> {
    let mut sentinel = access.sentinel(node).await?;
    let mut ask = cmd("SENTINEL");
    let known = ask.arg("MASTER").arg(PRIMARY);
    let known: BTreeMap<String, String> = known.query_async(&mut sentinel).await.map_err(words)?;
    for (field, others) in [
        ("num-slaves", servers - 1),
        ("num-other-sentinels", sentinels - 1),
    ] {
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

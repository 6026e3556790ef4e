//! Compares the copies that a primary and its replicas hold. The replication id and the offset identify a state of the data, so
//! servers that agree on both must hold the same keys and values. `DEBUG DIGEST` is not used, because servers forbid it by default.

use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    time::Duration,
};

use kit::{Digest, Node};
use redis::{Value, aio::MultiplexedConnection, cmd, from_redis_value, pipe};

use crate::{
    connection::{Access, Guide, keys, words},
    info::Info,
    lock::OWNER,
    stored::Stored,
};

/// The time within which a server must return all keys of the run.
const READING: Duration = Duration::from_secs(10);

/// Returns a digest of the keys that begin with `space`, for each node that answers and whose offset stands still meanwhile.
pub(crate) fn all(access: &Access, nodes: &[Node], space: &str) -> Vec<Digest> {
    let ask = async |node: &Node| of(access, node, space).await;
    let answers = kit::ask_all(nodes, READING, ask).into_iter();
    answers.filter_map(|(_, digest)| digest.ok()).collect()
}

async fn of(access: &Access, node: &Node, space: &str) -> Result<Digest, String> {
    let mut server = access.own(node).await?;
    if access.guide() == Guide::Cluster {
        let all: String = cmd("CLUSTER")
            .arg("NODES")
            .query_async(&mut server)
            .await
            .map_err(words)?;
        if !all.contains("slave") {
            return Err("no shard has a second copy".to_owned());
        }
        // Without this command, a replica in a cluster sends readers to its primary.
        cmd("READONLY")
            .exec_async(&mut server)
            .await
            .map_err(words)?;
    }
    let before = position(&mut server).await?;
    let digest = contents(&mut server, space).await?;
    if position(&mut server).await? != before {
        return Err("the data changed while it was read".to_owned());
    }
    let (id, offset) = before;
    Ok(Digest {
        node: node.name.clone(),
        of: format!("the keys under replication id {id}"),
        position: format!("offset {offset}"),
        digest,
    })
}

/// Returns the replication id and the offset. Fails for a replica without a link to its primary, which may be loading a new copy.
async fn position(server: &mut MultiplexedConnection) -> Result<(String, String), String> {
    let said = Info::by(server, &["INFO", "replication"]).await?;
    let settled = said.has("role", "master") || said.has("master_link_status", "up");
    match said
        .get("master_replid")
        .zip(said.get("master_repl_offset"))
    {
        Some((id, offset)) if settled => Ok((id.to_owned(), offset.to_owned())),
        _ => Err("the server has no position".to_owned()),
    }
}

async fn contents(server: &mut MultiplexedConnection, space: &str) -> Result<String, String> {
    let mut names: BTreeSet<Vec<u8>> = keys(server, space).await?;
    // The keys of locks expire. A replica hides an expired key before its primary has deleted it.
    names.retain(|name| !name.ends_with(OWNER.as_bytes()));
    if names.is_empty() {
        return Ok("no keys".to_owned());
    }
    let mut ask = pipe();
    for name in &names {
        ask.cmd("TYPE").arg(name);
    }
    let kinds: Vec<String> = ask.query_async(server).await.map_err(words)?;
    let mut read = pipe();
    for (name, kind) in names.iter().zip(&kinds) {
        match &kind[..] {
            "string" => read.get(name),
            "list" => read.lrange(name, 0, -1),
            "set" => read.smembers(name),
            "hash" => read.hgetall(name),
            "stream" => read.cmd("XRANGE").arg(name).arg("-").arg("+"),
            // No client writes any other type.
            _ => read.cmd("TYPE").arg(name),
        };
    }
    let values: Vec<Value> = read.query_async(server).await.map_err(words)?;
    let mut hasher = DefaultHasher::new();
    for ((name, kind), value) in names.iter().zip(&kinds).zip(values) {
        (name, kind, ordered(kind, value)?).hash(&mut hasher);
    }
    Ok(format!(
        "{} keys, hash {:016x}",
        names.len(),
        hasher.finish()
    ))
}

/// Returns the strings in a value. Each server has its own order for sets and hashes, so these are sorted.
fn ordered(kind: &str, value: Value) -> Result<Vec<Stored>, String> {
    let mut all = Vec::new();
    flatten(value, &mut all)?;
    match kind {
        "set" => all.sort_unstable(),
        "hash" => {
            let mut fields: Vec<&[Stored]> = all.chunks(2).collect();
            fields.sort_unstable();
            all = fields.concat();
        }
        _ => {}
    }
    Ok(all)
}

fn flatten(value: Value, all: &mut Vec<Stored>) -> Result<(), String> {
    match value {
        Value::Array(parts) => return parts.into_iter().try_for_each(|part| flatten(part, all)),
        Value::SimpleString(text) => all.push(Stored(text.into_bytes())),
        value => all.push(from_redis_value(value).map_err(|e| e.to_string())?),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_matters_in_lists_but_not_in_sets_and_hashes() {
        let read = |kind, text: &str| {
            let parts = text.split(' ').map(|part| Value::BulkString(part.into()));
            ordered(kind, Value::Array(parts.collect())).expect("strings")
        };
        assert_ne!(read("list", "1 2"), read("list", "2 1"));
        assert_eq!(read("set", "1 2"), read("set", "2 1"));
        assert_eq!(read("hash", "a 1 b 2"), read("hash", "b 2 a 1"));
        assert_ne!(read("hash", "a 1 b 2"), read("hash", "a 2 b 1"));
    }
}

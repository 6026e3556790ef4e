//! Compares the copies that a primary and its replicas hold. The replication id and the offset identify a state of the data, so
//! servers that agree on both must hold the same keys and values. `DEBUG DIGEST` is not used, because servers forbid it by default.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash as _, Hasher as _},
    time::Duration,
};

use futures::{TryFutureExt as _, future::try_join_all};
use kit::{Digest, Node};
use redis::{RedisResult, Value, aio::MultiplexedConnection, cmd, from_redis_value, pipe};

use crate::{
    connection::{Access, Guide, keys, words},
    info::Info,
    lock::OWNER,
    stored::Stored,
};

/// The time within which a server must return all keys of the run.
const READING: Duration = Duration::from_secs(10);
/// The end of the names of those keys of chores that expire during a run.
const BRIEF: &[u8] = b"brief";

/// An answer that has names and values in turn.
type Fields = BTreeMap<String, Value>;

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
    let mut names: BTreeSet<Vec<u8>> = keys(server, space).await.map_err(words)?;
    // These keys expire. A replica hides an expired key before its primary has deleted it.
    names.retain(|name| !name.ends_with(OWNER.as_bytes()) && !name.ends_with(BRIEF));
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
            "zset" => read.zrange_withscores(name, 0, -1),
            "stream" => read.cmd("XRANGE").arg(name).arg("-").arg("+"),
            // No client writes any other type.
            _ => read.cmd("TYPE").arg(name),
        };
    }
    let values: Vec<Value> = read.query_async(server).await.map_err(words)?;
    let (mut hasher, prefix) = (DefaultHasher::new(), format!("{space}:chore:"));
    // Each chore has its own hash, so that a finding shows whose keys differ. Their names are `PREFIX{TAG}:CHORE:…`.
    let (mut chores, mut asked) = (BTreeMap::<_, DefaultHasher>::new(), Vec::new());
    for ((name, kind), value) in names.iter().zip(&kinds).zip(values) {
        let value = ordered(kind, value)?;
        match name.strip_prefix(prefix.as_bytes()) {
            None => (name, kind, value).hash(&mut hasher),
            Some(rest) => {
                let chore = rest.split(|it| *it == b':').nth(1).unwrap_or_default();
                (name, kind, &value).hash(chores.entry(chore).or_default());
                let details = details(server.clone(), name, kind, value);
                asked.push(details.map_ok(move |details| (chore, details)));
            }
        }
    }
    for (chore, details) in try_join_all(asked).await.map_err(words)? {
        details.hash(chores.entry(chore).or_default());
    }
    if let Some(scripts) = chores.get_mut(&b"scripts"[..]) {
        libraries(server).await.map_err(words)?.hash(scripts);
    }
    let mut digest = format!("{} keys, hash {:016x}", names.len(), hasher.finish());
    for (chore, hasher) in chores {
        digest += &format!(", {} {:08x}", chore.escape_ascii(), hasher.finish() >> 32);
    }
    Ok(digest)
}

/// Returns whether a key of a chore expires, and which of its fields do or what its consumers have. The times of expiry are left
/// out, because old releases replicate them as spans.
async fn details(
    mut server: MultiplexedConnection,
    name: &[u8],
    kind: &str,
    value: Vec<Stored>,
) -> RedisResult<(bool, Vec<String>)> {
    let left: i64 = cmd("PTTL").arg(name).query_async(&mut server).await?;
    let more = match kind {
        "stream" => groups(&mut server, name).await?,
        "hash" => {
            let fields = Vec::from_iter(value.iter().step_by(2).map(|field| &field.0));
            let mut ask = cmd("HPTTL");
            ask.arg(name).arg("FIELDS").arg(fields.len()).arg(fields);
            let left: Vec<i64> = if_known(ask.query_async(&mut server).await)?;
            let expiring = (0..left.len()).filter(|at| left[*at] >= 0);
            expiring.map(|at| at.to_string()).collect()
        }
        _ => Vec::new(),
    };
    Ok((left >= 0, more))
}

/// Returns the last id of a stream, and for each consumer group its last id and who has which pending message. Redis does not
/// replicate all changes of the rest: times, counts of deliveries, and consumers without messages.
async fn groups(server: &mut MultiplexedConnection, name: &[u8]) -> RedisResult<Vec<String>> {
    let info = |of: &str| cmd("XINFO").arg(of).arg(name).clone();
    let stream: Fields = info("STREAM").query_async(server).await?;
    let groups: Vec<Fields> = info("GROUPS").query_async(server).await?;
    let mut all = vec![text(&stream, "last-generated-id")?];
    for group in groups {
        let (group, last) = (text(&group, "name")?, text(&group, "last-delivered-id")?);
        let mut ask = cmd("XPENDING");
        ask.arg(name).arg(&group).arg("-").arg("+").arg(i32::MAX);
        let pending: Vec<(String, String, Value, Value)> = ask.query_async(server).await?;
        all.extend([group, last]);
        all.extend(pending.into_iter().flat_map(|it| [it.0, it.1]));
    }
    Ok(all)
}

/// Returns the code of the libraries of functions.
async fn libraries(server: &mut MultiplexedConnection) -> RedisResult<BTreeSet<String>> {
    let mut ask = cmd("FUNCTION");
    let all: Vec<Fields> = if_known(ask.arg("LIST").arg("WITHCODE").query_async(server).await)?;
    all.iter().map(|it| text(it, "library_code")).collect()
}

fn text(fields: &Fields, name: &str) -> RedisResult<String> {
    let value = fields.get(name).cloned().unwrap_or(Value::Nil);
    Ok(from_redis_value(value)?)
}

/// Takes the answer of a release that lacks the command for an empty one.
fn if_known<T: Default>(answer: RedisResult<T>) -> RedisResult<T> {
    match answer {
        Err(e)
            if e.detail()
                .is_some_and(|it| it.starts_with("unknown command")) =>
        {
            Ok(T::default())
        }
        answer => answer,
    }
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
        // Releases print the same score with different digits.
        "zset" => {
            for score in all.iter_mut().skip(1).step_by(2) {
                if let Ok(number) = String::from_utf8_lossy(&score.0).parse::<f64>() {
                    // The compact encoding drops the sign of zero.
                    score.0 = (number + 0.0).to_string().into_bytes();
                }
            }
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
        assert_eq!(read("zset", "a 0.10000000000000001"), read("zset", "a 0.1"));
        assert_ne!(read("zset", "a 0.1"), read("zset", "a 0.2"));
        assert_ne!(read("hash", "a 1 b 2"), read("hash", "a 2 b 1"));
    }
}

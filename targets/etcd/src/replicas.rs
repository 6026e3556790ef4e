//! Compares the members' copies of the data.
//!
//! On nodes that schism manages, the digest is etcd's own hash of the key space with its history (HashKV). The position is the
//! applied raft index and not the revision, because a member that skipped an entry has the same index as the others, but a lower
//! revision. Other people's members may be written to at any time, so there schism reads only the run's keys, from each member's own
//! state and at one revision.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    time::Duration,
};

use control::{Cluster, Command, Digest, Error, Node, Replicas};
use serde_json::{Value, json};

use crate::{
    access::Access,
    administration::endpoint,
    errors::GatewayError,
    requests::{encoded, entries, get_all, is_true, number, revision},
    system::Etcd,
};

/// The gateway of etcd 3.4 and 3.5 has no path for HashKV, so `etcdctl` asks for the hash.
const HASH: &str =
    r#"ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$1 etcdctl endpoint hashkv --command-timeout=10s -w json"#;
/// The number of keys in one answer.
const PAGE: usize = 5000;
/// The time limit for reading all keys from a member.
const READING: Duration = Duration::from_secs(30);

/// A member's key space after it has applied the raft log up to `index`.
#[derive(Debug, Clone, Copy)]
struct Held {
    index: i64,
    revision: i64,
    compacted: i64,
    hash: i64,
}

impl Replicas for Etcd {
    fn digests(&self, cluster: &Cluster) -> Result<Vec<Digest>, Error> {
        let hashed = || {
            let copies = self
                .nodes()
                .iter()
                .filter_map(|node| Some((node, copy(cluster, node)?)));
            digests(&copies.collect::<Vec<_>>())
        };
        let first = hashed();
        if first.is_empty() {
            // The nodes may lack `etcdctl`.
            return Ok(read_locally(&Access::default(), self.nodes()));
        }
        let differ = |a: &Digest| {
            first
                .iter()
                .any(|b| a.position == b.position && a.digest != b.digest)
        };
        if !first.iter().any(differ) {
            return Ok(first);
        }
        // A member compacts in the background, after it has applied the request. Give it time to finish.
        std::thread::sleep(Duration::from_secs(2));
        Ok(hashed())
    }
}

/// Returns a member's copy, or `None` if the member does not answer or applies an entry meanwhile, such as the end of a lease.
fn copy(cluster: &Cluster, node: &Node) -> Option<Held> {
    let index = resting_at(node)?;
    let hash = Command::script(HASH, [endpoint(node)]).idempotent();
    let said = cluster.remote(&node.name).exec(&hash.root()).ok()?;
    parse(index, &said.text()).filter(|_| resting_at(node) == Some(index))
}

/// Returns a member's applied index if it has applied all entries that it knows to be committed.
pub(crate) fn resting_at(node: &Node) -> Option<i64> {
    let nodes = std::slice::from_ref(node);
    let (_, status) = Access::default()
        .ask_all(nodes, "maintenance/status", &json!({}))
        .pop()?;
    let status = status.ok()?;
    let applied = number(&status, "raftAppliedIndex");
    (applied > 0 && applied == number(&status, "raftIndex")).then_some(applied)
}

/// Parses the output of [`HASH`].
fn parse(index: i64, said: &str) -> Option<Held> {
    let said: Value = serde_json::from_str(said).ok()?;
    let answer = &said[0]["HashKV"];
    Some(Held {
        index,
        revision: answer["header"]["revision"].as_i64()?,
        compacted: answer["compact_revision"].as_i64().unwrap_or(0),
        hash: answer["hash"].as_i64().unwrap_or(0),
    })
}

/// Returns the digests of the copies. The hash covers the history since the last compaction, so it is left out unless all copies
/// at an index were compacted alike.
fn digests(copies: &[(&Node, Held)]) -> Vec<Digest> {
    let digest = |(node, copy): &(&Node, Held)| {
        let Held {
            index,
            revision,
            compacted,
            hash,
        } = *copy;
        let alike = copies
            .iter()
            .all(|(_, other)| other.index != index || other.compacted == compacted);
        Digest {
            node: node.name.clone(),
            of: "the key space".to_owned(),
            position: format!("raft index {index}"),
            digest: match alike {
                true => format!("revision {revision}, hash {hash}"),
                false => format!("revision {revision}"),
            },
        }
    };
    copies.iter().map(digest).collect()
}

/// Returns a digest of the run's keys from each member, at the newest revision that all members have.
pub(crate) fn read_locally(access: &Access, nodes: &[Node]) -> Vec<Digest> {
    let statuses = access.ask_all(nodes, "maintenance/status", &json!({}));
    let revisions = statuses
        .iter()
        .filter_map(|(_, status)| revision(status.as_ref().ok()?));
    let Some(at) = revisions.min() else {
        return Vec::new();
    };
    let read = kit::ask_all(nodes, READING, async |node| {
        contents(access, node, at).await.map_err(|e| e.to_string())
    });
    let digests = read.into_iter().filter_map(|(node, digest)| {
        Some(Digest {
            node: node.name,
            of: format!("the keys that begin with {}", access.space),
            position: format!("revision {at}"),
            digest: digest.ok()?,
        })
    });
    digests.collect()
}

/// Returns the number of the run's keys on a member, and a hash of these keys with their values and revisions.
async fn contents(access: &Access, node: &Node, at: i64) -> Result<String, GatewayError> {
    let gateway = access.gateway(node)?;
    let mut asked = get_all(&access.space, true);
    asked["revision"] = json!(at.to_string());
    asked["limit"] = json!(PAGE.to_string());
    let (mut keys, mut hash) = (0, DefaultHasher::new());
    loop {
        let answer = gateway.post("kv/range", &asked).await?;
        let page = entries(&answer)?;
        keys += page.len();
        for entry in &page {
            entry.hash(&mut hash);
        }
        match page.last().filter(|_| is_true(&answer, "more")) {
            Some(last) => asked["key"] = json!(encoded(&format!("{}\0", last.key))),
            None => return Ok(format!("{keys} keys, hash {:016x}", hash.finish())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_compared_only_between_members_that_were_compacted_alike() {
        // etcdctl 3.4.23 prints an answer of this form.
        let said = r#"[{"Endpoint":"e","HashKV":{"header":{"revision":7},"hash":41,"compact_revision":-1}}]"#;
        let one = parse(12, said).unwrap();
        let node = Node::new("n1", "localhost");
        let beside = |other| {
            let both = digests(&[(&node, one), (&node, other)]);
            assert_eq!([&both[0].position, &both[1].position], ["raft index 12"; 2]);
            [both[0].digest.clone(), both[1].digest.clone()]
        };
        assert_eq!(
            beside(Held { hash: 42, ..one }),
            ["revision 7, hash 41", "revision 7, hash 42"]
        );
        assert_eq!(
            beside(Held {
                hash: 42,
                compacted: 3,
                ..one
            }),
            ["revision 7"; 2]
        );
        assert_eq!(
            beside(Held {
                revision: 6,
                compacted: 3,
                ..one
            }),
            ["revision 7", "revision 6"]
        );
    }
}

//! Compares the data trees of the servers by ZooKeeper's own digest. Since version 3.6, a server records the digest at every 128th
//! `zxid`, and lists these records when it gets the four-letter command `hash`.

use std::{collections::BTreeMap, time::Duration};

use futures::future::join_all;
use kit::{Digest, Node};

use crate::connection::Access;

/// The distance between two records (`DataTree.DIGEST_LOG_INTERVAL`).
const INTERVAL: usize = 128;
/// The time limit for each step of the comparison.
const STEP: Duration = Duration::from_secs(10);

/// The digests that a server has recorded, by `zxid`.
type Records = BTreeMap<u64, i64>;

/// Returns the digest of each server that allows the command `hash`. `root` is the znode that contains the data of the run.
pub(crate) fn all(access: &Access, nodes: &[Node], root: &str) -> Vec<Digest> {
    let ask = async |node: &Node| records(&access.command(node, "hash").await?);
    let allowed = kit::ask_all(nodes, STEP, ask).into_iter();
    let nodes: Vec<Node> = allowed
        .filter_map(|(node, said)| said.ok().map(|_| node))
        .collect();
    let [first, _, ..] = &nodes[..] else {
        return Vec::new();
    };
    // If this fails, the servers are compared at an earlier record.
    let _ = kit::block_on(kit::within(STEP, advance(access, first, root)));
    let ask = async |node: &Node| {
        // Opening a session is a write, so the server has applied all earlier writes when it answers.
        let _session = access.open(node).await?;
        ask(node).await
    };
    let said = kit::ask_all(&nodes, STEP, ask).into_iter();
    let said: Vec<_> = said
        .filter_map(|(node, said)| Some((node, said.ok()?)))
        .collect();
    newest(&said)
}

/// Writes to the empty znode `root` until the servers have made a record that covers all calls of the run.
async fn advance(access: &Access, node: &Node, root: &str) -> Result<(), String> {
    let session = access.open(node).await?;
    join_all((0..INTERVAL).map(|_| session.set_data(root, &[], None))).await;
    Ok(())
}

/// Reads the answer to `hash`. Fails if the server answered in words, because it does not serve or does not allow the command.
fn records(said: &str) -> Result<Records, String> {
    let record = |line: &str| {
        let (zxid, digest) = line.split_once(": ")?;
        Some((u64::from_str_radix(zxid, 16).ok()?, digest.parse().ok()?))
    };
    let all: Option<Records> = said.lines().map(record).collect();
    all.ok_or_else(|| said.trim().to_owned())
}

/// Returns the digests at the newest `zxid` that all servers have recorded. If there is none, returns the newest of each server.
fn newest(said: &[(Node, Records)]) -> Vec<Digest> {
    let zxids = said.iter().flat_map(|(_, records)| records.keys());
    let common = zxids
        .filter(|zxid| said.iter().all(|(_, records)| records.contains_key(zxid)))
        .max();
    let digest = |(node, records): &(Node, Records)| {
        let zxid = common.or(records.keys().next_back())?;
        Some(Digest {
            node: node.name.clone(),
            of: "the data tree".to_owned(),
            position: format!("zxid {zxid:#x}"),
            digest: format!("digest {}", records[zxid]),
        })
    };
    said.iter().filter_map(digest).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_are_compared_at_the_newest_zxid_that_all_have() {
        let said = |name, text| {
            (
                Node::new(name, "10.77.0.1"),
                records(text).expect("records"),
            )
        };
        let digests = newest(&[
            said("n1", "100000080: 5\n100000100: 7\n100000180: 9\n"),
            said("n2", "100000080: 5\n100000100: -8\n"),
        ]);
        let seen: Vec<_> = digests
            .iter()
            .map(|d| (&d.position[..], &d.digest[..]))
            .collect();
        assert_eq!(
            seen,
            [
                ("zxid 0x100000100", "digest 7"),
                ("zxid 0x100000100", "digest -8")
            ]
        );
        assert!(records("hash is not executed because it is not in the whitelist.\n").is_err());
    }
}

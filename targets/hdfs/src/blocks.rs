//! Compares the replicas of the blocks, by reading them from the disks of the DataNodes. A client reads only one replica of a
//! block, so it may never see that another replica differs.
//!
//! A DataNode keeps a complete replica in the folder `finalized`, as the file `blk_ID`. Beside it, the file `blk_ID_STAMP.meta`
//! has the generation stamp in its name. HDFS raises the stamp whenever it recovers or reopens the block. So complete replicas with
//! the same ID and the same stamp must have the same bytes.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher as _},
};

use control::{Command, Digest};

/// Prints the checksum, the size and the path of each file of a complete replica. Leaves out files that are being deleted.
const SUMS: &str =
    r#"find "$1" -path '*/finalized/*' -name 'blk_*' -type f -exec cksum {} + 2>/dev/null; true"#;

/// The complete replicas of one DataNode: the checksum and the size of each, by `blk_ID_STAMP`.
pub(crate) type Held = BTreeMap<String, String>;

/// Returns the command that lists the complete replicas under the directory `data`.
pub(crate) fn list(data: &str) -> Command {
    Command::script(SUMS, [data]).root().idempotent()
}

/// Reads what [`list`] prints.
pub(crate) fn held(listed: &str) -> Held {
    let files = listed.lines().filter_map(|line| {
        let (sum, rest) = line.split_once(' ')?;
        let (size, path) = rest.split_once(' ')?;
        Some((path.rsplit('/').next()?, (sum, size)))
    });
    let files: BTreeMap<&str, (&str, &str)> = files.collect();
    let replicas = files.keys().filter_map(|name| {
        let stamped = name.strip_suffix(".meta")?;
        let (sum, size) = files.get(stamped.rsplit_once('_')?.0)?;
        Some((
            stamped.to_owned(),
            format!("{size} bytes with the checksum {sum}"),
        ))
    });
    replicas.collect()
}

/// Groups the blocks by the DataNodes that have them. Returns a digest for each DataNode of each group.
pub(crate) fn digests(nodes: &BTreeMap<String, Held>) -> Vec<Digest> {
    let mut holders: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (node, held) in nodes {
        for block in held.keys() {
            holders.entry(block).or_default().push(node);
        }
    }
    let mut groups: BTreeMap<Vec<&str>, Vec<&str>> = BTreeMap::new();
    for (block, group) in holders.into_iter().filter(|(_, group)| group.len() > 1) {
        groups.entry(group).or_default().push(block);
    }
    let mut digests = Vec::new();
    for (group, blocks) in groups {
        let replica = |node: &str, block: &str| &nodes[node][block];
        let differs = |block: &&&str| {
            group
                .iter()
                .any(|node| replica(node, block) != replica(group[0], block))
        };
        let example = blocks.iter().find(differs);
        for node in &group {
            let mut hasher = DefaultHasher::new();
            for block in &blocks {
                replica(node, block).hash(&mut hasher);
            }
            let example = example.map(|block| format!(", {block} has {}", replica(node, block)));
            digests.push(Digest {
                node: (*node).to_owned(),
                of: format!("the blocks on {}", group.join(" and ")),
                position: format!("{} complete blocks", blocks.len()),
                digest: format!(
                    "hash {:016x}{}",
                    hasher.finish(),
                    example.unwrap_or_default()
                ),
            });
        }
    }
    digests
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the digests of two DataNodes. Each replica is given as its ID, its stamp and its checksum.
    fn of(n2: &[(u8, u8, u8)], n3: &[(u8, u8, u8)]) -> Vec<Digest> {
        let files = |(id, stamp, sum): &(u8, u8, u8)| {
            format!("{sum} 3 /d/finalized/s/blk_{id}\n99 11 /d/finalized/s/blk_{id}_{stamp}.meta\n")
        };
        let node = |name: &str, all: &[_]| {
            (
                name.to_owned(),
                held(&all.iter().map(files).collect::<String>()),
            )
        };
        digests(&BTreeMap::from([node("n2", n2), node("n3", n3)]))
    }

    #[test]
    fn a_replica_that_is_missing_or_has_an_older_stamp_is_not_compared() {
        let digests = of(&[(1, 1, 7), (2, 2, 8), (3, 1, 9)], &[(1, 1, 7), (2, 1, 0)]);
        assert_eq!(digests.len(), 2);
        assert_eq!(digests[0].position, "1 complete blocks");
        assert_eq!(digests[0].digest, digests[1].digest);
    }

    #[test]
    fn a_replica_with_other_bytes_is_named() {
        let digests = of(&[(1, 1, 7), (2, 1, 8)], &[(1, 1, 7), (2, 1, 0)]);
        assert_eq!(
            (&digests[0].of, &digests[0].position),
            (&digests[1].of, &digests[1].position)
        );
        assert!(
            digests[0]
                .digest
                .ends_with("blk_2_1 has 3 bytes with the checksum 8")
        );
        assert!(
            digests[1]
                .digest
                .ends_with("blk_2_1 has 3 bytes with the checksum 0")
        );
    }
}

//! Tests how the sharded store assigns keys to nodes, and whether writes survive when keys move to another node.

use super::*;

/// Returns the tests of this file that take several seconds.
pub(crate) fn tests() -> Vec<(&'static str, fn())> {
    vec![
        ("a_careful_move_loses_no_write", careful),
        ("a_careless_move_loses_a_write", careless),
    ]
}

/// Tests that writes to neighbouring keys go mostly to one node with range sharding, but are spread out with hash sharding. Reads
/// each node's share of the calls from the cluster's report.
pub(crate) fn hot_spot() {
    let hottest = |sharding| {
        let up = Up::new(sharded(sharding, Reshard::Never));
        for call in 0..400 {
            let node = &up.nodes()[call % 5];
            up.write(node, &format!("{}", call % 16), 1).unwrap();
        }
        let said = up.cluster.remarks().join("\n");
        let shares = said.split('(').skip(1);
        let shares = shares.map(|rest| rest.split('%').next().unwrap().parse::<u32>().unwrap());
        let shares: Vec<u32> = shares.collect();
        assert_eq!(shares.len(), 5, "{said}");
        let owners = up.cluster.owners().unwrap();
        let owned = Vec::from_iter((0..16).flat_map(|key| {
            owners
                .owners(&nobody(), "register", &key.to_string())
                .unwrap()
        }));
        for (node, share) in up.nodes().iter().zip(&shares) {
            // One key has a sixteenth of the calls.
            assert_eq!(owned.contains(&node.name), *share > 4, "{owned:?}: {said}");
        }
        shares.into_iter().max().unwrap()
    };
    let (range, hash) = (hottest(Sharding::Range), hottest(Sharding::Hash));
    assert!(range > 90 && hash < 60, "{range}% and {hash}%");
}

/// Returns how many times keys have moved to another node.
fn moves(up: &Up) -> usize {
    let home = up.home.path().join("cluster");
    let logs = up.nodes().into_iter().map(|node| {
        let log = fs::read_to_string(home.join(&node.name).join("server.log"));
        log.unwrap().matches(" is on ").count()
    });
    logs.sum()
}

/// Writes increasing numbers to a key. Returns true as soon as a read misses the latest write, or false once keys have moved
/// `within` times.
fn forgets(reshard: Reshard, within: usize) -> bool {
    let up = Up::new(sharded(Sharding::Hash, reshard));
    let node = &up.nodes()[0];
    let mut last = 0;
    up.write(node, "x", last).unwrap();
    until("enough moves", || {
        if up.read(node, "x").unwrap() != Some(last) {
            return Some(true);
        }
        last += 1;
        up.write(node, "x", last).unwrap();
        (moves(&up) >= within).then_some(false)
    })
}

fn careful() {
    assert!(!forgets(Reshard::Careful, 4));
}

fn careless() {
    assert!(forgets(Reshard::Careless, 9));
}

//! Tests the nodes that faults strike in a cluster with a router (n1) and two shards (n2 to n4, and n5 to n7).

use std::sync::Arc;

use control::{Group, Layout};
use history::{
    Outcome,
    fault::{FaultEvent, FaultId},
};
use schism_nemesis::{Capabilities, DeadMan, Injector, NemesisOp, TrackSpec, UndoLog};

use crate::support::{Steps, Toy, cluster, limits};

/// Injects these faults on top of each other, and returns those that were not skipped.
fn struck(specs: &[&str], seed: u64) -> Vec<FaultEvent> {
    let (dir, steps) = (tempfile::tempdir().unwrap(), Steps::default());
    let toy = Arc::new(Toy::new(dir.path(), 7));
    toy.leads("n3 n7");
    let group = |role, name, nodes: &str| {
        Group::new(role, name, nodes.split(' ').map(Into::into).collect())
    };
    let layout = Layout::from_iter([
        group("router", "router", "n1").without_data(),
        group("shard", "shard1", "n2 n3 n4"),
        group("shard", "shard2", "n5 n6 n7"),
    ]);
    let undo_log = UndoLog::open(&dir.path().join("ledger.jsonl")).unwrap();
    let injector = Injector::new(
        cluster(7).with_layout(&layout),
        toy,
        Capabilities::default(),
        undo_log,
        DeadMan::none(),
        steps.clock(),
        steps.keep(),
    )
    .limits(limits());
    let each = (0..).zip(specs).filter_map(|(n, spec)| {
        let (fault, spec) = (FaultId(n), spec.parse::<TrackSpec>().unwrap().fault);
        let outcome = injector.carry_out(&NemesisOp::Inject { fault, spec, seed });
        steps
            .all()
            .pop()
            .filter(|_| matches!(outcome, Outcome::Ok(_)))
    });
    each.collect()
}

#[test]
fn a_fault_strikes_the_nodes_of_its_role_or_group() {
    for (spec, nodes) in [
        ("kill@router", "n1"),
        ("pause@shard2", "n5 n6 n7"),
        ("kill@shard1.leader", "n3"),
        ("partition@shard.leaders", "n3 n7"),
    ] {
        assert_eq!(struck(&[spec], 1)[0].nodes.join(" "), nodes, "{spec}");
    }
}

#[test]
fn a_cut_leaves_the_links_alone_that_it_does_not_name() {
    let sides = |spec| Vec::from_iter(struck(&[spec], 1)[0].sides.iter().map(|it| it.join(" ")));
    assert_eq!(
        sides("partition@router~shard1"),
        ["n1 n5 n6 n7", "n2 n3 n4 n5 n6 n7"]
    );
    assert_eq!(
        sides("partition@shard2.leader"),
        ["n1 n2 n3 n4 n5 n6", "n7"]
    );
    assert!(
        sides("partition@shard2.bridge")
            .join(" ")
            .split(' ')
            .all(|it| it >= "n5")
    );
}

#[test]
fn faults_that_meet_by_chance_leave_each_group_its_majority() {
    for seed in 0..4 {
        let faults = struck(
            &[
                "partition@shard.one",
                "kill@shard.one",
                "pause@shard.one",
                "kill@shard.one",
            ],
            seed,
        );
        let hit = std::collections::BTreeSet::from_iter(faults.iter().flat_map(|it| &it.nodes));
        assert_eq!(
            Vec::from_iter(hit.iter().map(|it| it.as_str() < "n5")),
            [true, false],
            "{hit:?}"
        );
    }
}

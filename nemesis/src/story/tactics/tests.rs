//! Draws episodes for clusters of several shapes, without any cluster.

use std::collections::BTreeSet;

use super::*;
use crate::{Faults, Search, search::ClusterFacts};

fn names(size: usize) -> Vec<String> {
    (1..=size).map(|n| format!("n{n}")).collect()
}

fn flat(size: usize, kinds: &[Kind]) -> Available {
    let places = names(size).into_iter().map(|it| (it, Vec::new())).collect();
    Available {
        kinds: kinds.to_vec(),
        chores: vec![Chore {
            lasts: false,
            name: "compact".into(),
            places,
        }],
        nodes: names(size),
        groups: vec![Group::new("", "", names(size))],
        arenas: vec![names(size)],
        has_switch: true,
        can_detain: true,
    }
}

/// A router, which moves data between two shards of three.
fn sharded() -> Available {
    let routers = Group::of_role("router", 1, 1).map(Group::without_data);
    let groups = Vec::from_iter(routers.chain(Group::of_role("shard", 2, 3)));
    let places = vec![("shard1-1".into(), vec!["shard2-1".into()])];
    Available {
        chores: vec![Chore {
            lasts: false,
            name: "move".into(),
            places,
        }],
        nodes: groups.iter().flat_map(|it| it.nodes.clone()).collect(),
        arenas: groups[1..].iter().map(|it| it.nodes.clone()).collect(),
        groups,
        ..flat(
            0,
            &[Kind::Partition, Kind::Kill, Kind::Pause, Kind::Maintenance],
        )
    }
}

fn walk(tactic: Tactic) -> Walk {
    Walk {
        tactics: vec![tactic],
        ..Walk::default()
    }
}

/// Returns many episodes, in which the nodes go through these moments. Only a chore renames a file.
fn episodes(mut episode_generator: EpisodeGenerator, seen: &[&str]) -> Vec<Vec<Step>> {
    let each = (0..250).map(|_| {
        let steps = episode_generator.episode();
        let shown = EpisodeResult {
            struck: steps
                .iter()
                .filter_map(|it| it.moment.as_ref())
                .map(|_| true)
                .collect(),
            seen: (seen.iter())
                .filter(|it| !it.starts_with("rename") || has(&steps, "chore"))
                .map(|it| ((*it).to_owned(), 5))
                .collect(),
            ..EpisodeResult::default()
        };
        episode_generator.learn(shown, true);
        steps
    });
    each.take_while(|it| !it.is_empty()).collect()
}

fn steps(walk: &Walk, available: Available) -> Vec<Step> {
    episodes(
        EpisodeGenerator::new(walk, available, None, 1).unwrap(),
        &[],
    )
    .concat()
}

fn has(steps: &[Step], text: &str) -> bool {
    steps.iter().any(|it| it.to_string().starts_with(text))
}

#[test]
fn nodes_without_nftables_get_no_retry() {
    let available = |can_detain| Available {
        can_detain,
        ..flat(3, Kind::ALL)
    };
    assert!(has(&steps(&walk(Tactic::All), available(true)), "detain"));
    assert!(!has(&steps(&walk(Tactic::All), available(false)), "detain"));
    assert_eq!(
        EpisodeGenerator::new(&walk(Tactic::Retry), available(false), None, 1).err(),
        Some("the fault pattern retry needs nftables on the nodes".into())
    );
}

#[test]
fn episodes_can_be_written_down_and_keep_to_the_faults_and_the_promises() {
    let all = walk(Tactic::All);
    let demands = |it: &Step| matches!(it.verb, Verb::Write | Verb::Agree);
    for available in [1, 2, 3, 4, 7]
        .into_iter()
        .map(|size| flat(size, Kind::ALL))
        .chain([sharded()])
    {
        let nodes = available.nodes.clone();
        for step in steps(&all, available) {
            assert!(
                step.to_string().parse() == Ok(step.clone()) && !demands(&step),
                "{step}"
            );
            let mut named = step
                .node
                .iter()
                .chain(&step.others)
                .flat_map(|it| it.split('+'));
            assert!(
                named.all(|it| nodes.iter().any(|node| node == it)
                    || it == "all"
                    || it.ends_with("leaders")),
                "{step}"
            );
        }
    }
    let few = steps(
        &Walk {
            partial: true,
            ..all.clone()
        },
        flat(3, &[Kind::Partition]),
    );
    assert!(few.iter().any(demands));
    assert!(
        few.iter()
            .filter_map(|it| it.verb.kind())
            .all(|it| it == Kind::Partition)
    );
    let all = steps(
        &Walk {
            one_power_loss: true,
            ..all
        },
        flat(5, Kind::ALL),
    );
    let powerless = |episode: &[Step]| {
        let losses = episode
            .iter()
            .filter(|it| it.verb.kind() == Some(Kind::LoseUnsynced));
        losses
            .map(|it| {
                it.node
                    .as_deref()
                    .filter(|it| *it != "all")
                    .map_or(5, |it| it.split('+').count())
            })
            .sum::<usize>()
    };
    assert_eq!(
        all.split(|it| it.verb == Verb::Settle).map(powerless).max(),
        Some(1)
    );
}

#[test]
fn every_kind_of_fault_and_every_tactic_comes() {
    let each = [Tactic::All, Tactic::Random].map(|it| steps(&walk(it), flat(5, Kind::ALL)));
    let all = each.concat();
    assert_eq!(
        Vec::from_iter(BTreeSet::from_iter(
            all.iter().filter_map(|it| it.verb.kind())
        )),
        Kind::ALL
    );
    for (tactic, name, ..) in ROUND {
        assert_eq!(
            has(&all, &format!("episode {name} ")),
            tactic != Tactic::Moment,
            "{name}"
        );
    }
}

#[test]
fn without_a_leader_nobody_is_elected_and_without_a_switch_nothing_needs_one() {
    let mut episode_generator =
        EpisodeGenerator::new(&walk(Tactic::All), flat(5, Kind::ALL), None, 1).unwrap();
    episode_generator.is_leaderless = true;
    let all = episodes(episode_generator, &[]).concat();
    assert!(!has(&all, "elect") && has(&all, "episode rotate") && has(&all, "replace"));
    let on_hosts = steps(
        &walk(Tactic::All),
        Available {
            has_switch: false,
            ..flat(3, Kind::ALL)
        },
    );
    assert!(!on_hosts.iter().any(Step::needs_switch));
    assert!(
        ["episode chain", "episode stale", "episode ends"]
            .iter()
            .all(|it| has(&on_hosts, it))
    );
}

#[test]
fn shards_lose_all_leaders_during_commits_and_a_move_loses_both_ends() {
    let each = [Tactic::All, Tactic::Ends].map(|it| steps(&walk(it), sharded()));
    assert!(has(&each[0], "episode ends"));
    let all = each.concat();
    for step in [
        "cut leaders",
        "cut shard.leaders",
        "chore move shard1-1 to shard2-1",
        "kill shard1-1+shard2-1",
    ] {
        assert!(has(&all, step), "{step}");
    }
}

#[test]
fn the_tour_fits_the_cluster_and_goes_on_where_it_was_stopped() {
    let tour = |names: &[&str]| Walk {
        tour: names.iter().map(ToString::to_string).collect(),
        ..Walk::default()
    };
    let mut episode_generator = EpisodeGenerator::new(&tour(&["all"]), sharded(), None, 1).unwrap();
    assert_eq!(
        episode_generator.tour_left().unwrap().join(", "),
        "partition@leaders, kill@router.one, kill@shard.leader, kill@all, maintenance move, partition@bridge, partition@one-way, \
         partition@one, pause@router.one, pause@shard.leader, pause@all"
    );
    // The first episode measures, and the third is interrupted.
    for is_done in [true, true, false] {
        episode_generator.episode();
        episode_generator.learn(EpisodeResult::default(), is_done);
    }
    assert_eq!(episode_generator.tour_left().unwrap()[0], "kill@router.one");
    let rest = steps(&tour(&["maintenance move", "pause"]), sharded());
    assert_eq!(
        rest.iter()
            .filter(|it| it.to_string() == "chore move shard1-1")
            .count(),
        4
    );
    assert!(has(&rest, "inject pause") && !has(&rest, "inject kill"));
    let alone = EpisodeGenerator::new(&tour(&["all"]), flat(1, &[Kind::Kill]), None, 1).unwrap();
    assert_eq!(alone.tour_left().unwrap(), ["kill@all"]);
    assert!(EpisodeGenerator::new(&tour(&["cpu"]), sharded(), None, 1).is_err());
}

#[test]
fn moments_are_struck_in_every_way_also_after_other_tactics_but_not_those_to_avoid() {
    let options = Search {
        avoid: vec!["remove old".into()],
        ..Search::default()
    };
    let faults: Faults = "kill,lose-unsynced,disk,partition,maintenance"
        .parse()
        .unwrap();
    let ground = ClusterFacts {
        nodes: 3,
        has_leader: true,
        chores: vec!["compact".into()],
        sees: (true, true),
    };
    let chooser = Chooser::new(&options, Default::default(), &faults, ground, 1);
    let episode_generator = EpisodeGenerator::new(
        &walk(Tactic::All),
        flat(3, &faults.kinds()),
        Some(chooser),
        1,
    )
    .unwrap();
    let all = episodes(
        episode_generator,
        &["sync wal", "rename a b", "remove old", "log lost; found"],
    );
    let strikes = |episode: &Vec<Step>| episode.iter().any(|it| it.moment.is_some());
    assert!(
        all.iter()
            .any(|it| strikes(it) && !has(it, "episode moment"))
    );
    for episode in &all {
        let error = episode
            .iter()
            .position(|it| it.moment.is_some() && it.how.as_deref() == Some("one-error"));
        let crashes = |it: &Step| matches!(it.verb.kind(), Some(Kind::Kill | Kind::LoseUnsynced));
        assert!(
            error.is_none_or(|at| episode[at..].iter().any(crashes)),
            "{episode:?}"
        );
    }
    let is_last_write = |it: &[Step]| {
        let begins = [
            "send 1",
            "inject disk",
            "wait",
            "end",
            "inject lose-unsynced",
        ];
        (it.iter().zip(begins)).all(|(step, text)| step.to_string().starts_with(text))
    };
    assert!(all.iter().any(|it| it.windows(5).any(is_last_write)));
    let mut strikes = all.concat();
    strikes
        .iter()
        .for_each(|it| assert_eq!(it.to_string().parse().as_ref(), Ok(it)));
    strikes.retain(|it| it.moment.is_some());
    let moments = BTreeSet::from_iter(
        strikes
            .iter()
            .filter_map(|it| Some(it.moment.as_ref()?.moment())),
    );
    assert_eq!(
        Vec::from_iter(moments),
        ["log lost; found", "rename a b", "sync wal"]
    );
    let varieties = BTreeSet::from_iter(strikes.iter().filter_map(|it| it.how.as_deref()));
    assert_eq!(
        Vec::from_iter(varieties),
        ["no-names", "none", "one-error", "stall", "torn"]
    );
}

//! Tests the language of stories, the parts of the nodes, and the walk on an imagined cluster.

use std::collections::{BTreeMap, BTreeSet};

use super::{KINDS, Step, Story, Verb, Walk, node_states::NodeStates, walk::Walker};
use crate::{Faults, Kind};

fn node_states(size: usize, leader: usize) -> NodeStates {
    let mut node_states = NodeStates::new((1..=size).map(|n| format!("n{n}")));
    node_states.leader = Some(leader);
    node_states
}

#[test]
fn a_step_reads_back_the_same_and_a_wrong_one_says_what_it_lacks() {
    let good = "calls 0, write, stop n1, kill leader, cut follower n3, start, heal n3, chore compact leader n2, replace n2, lead n1";
    for text in good.split(", ") {
        assert_eq!(text.parse::<Step>().unwrap().to_string(), text);
    }
    for (text, said) in [
        ("", "must begin"),
        ("halt n1", "must begin"),
        ("calls -1", "a number"),
        ("calls 100001", "a number"),
        ("settle n1", "no place"),
        ("kill n1 to n2", "no place"),
        ("hold n1 to", "needs nodes"),
        ("heal to n1", "needs a node"),
        ("wait -1T", "a time"),
        ("wait NaNT", "a time"),
        ("clock n1", "needs back"),
        ("stop", "needs a node"),
        ("stop n1 n2", "no place"),
        ("chore", "name of an admin operation"),
    ] {
        assert!(text.parse::<Step>().unwrap_err().contains(said), "{text}");
    }
}

#[test]
fn every_fault_is_a_step_and_a_moment_reads_back() {
    for kind in Kind::ALL {
        for text in [
            format!("inject {kind}"),
            format!("end {kind}"),
            format!("inject {kind} on log x"),
        ] {
            let step: Step = text.parse().unwrap();
            assert_eq!(step.to_string().parse(), Ok(step));
        }
    }
    for text in [
        "inject partition ring",
        "inject cpu leader n1",
        "inject disk n1 as one-error for 0.5T",
        "inject wan for 2s",
        "inject lose-unsynced there as torn on sync wal",
        "steady",
        "quiet",
        "end",
        "look",
        "chore on on",
        "wait on log \"a \\\"b\\\" on c\" number 2 at leader",
        "wait 5ms on change #.log",
        "kill there n1 on first-write a/#.tmp while starting at n1+n2 within 3s alone",
        "hold n1 to n2 on sync wal anyway",
    ] {
        assert_eq!(text.parse::<Step>().unwrap().to_string(), text);
    }
    assert_eq!(
        "kill on sync wal".parse::<Step>(),
        "kill there on sync wal".parse()
    );
    for (text, said) in [
        ("inject", "needs a fault"),
        ("inject cup", "did you mean cpu"),
        ("inject wan n1", "no place"),
        ("inject disk as", "needs a variety"),
        ("inject disk as torn", "no variety of disk"),
        ("inject kill as slow", "no variety of kill"),
        ("inject kill for ever", "needs a time"),
        ("inject kill for 1s on sync wal", "a later step"),
        ("kill n1 for 1s", "no place"),
        ("kill n1 on", "needs a trigger point"),
        ("kill n1 on sync", "needs a file"),
        ("kill n1 on log two words", "double quotes"),
        ("kill n1 on log \"open", "open quote"),
        ("kill n1 on log x alone", "no place"),
        ("kill n1 on sync wal number 0", "from 1"),
        ("kill on sync wal anyway", "needs a node"),
    ] {
        assert!(text.parse::<Step>().unwrap_err().contains(said), "{text}");
    }
}

fn story(text: &str) -> Story {
    serde_yaml::from_str(text).unwrap()
}

#[test]
fn the_steps_decide_how_a_story_is_told_unless_a_key_does_and_fewer_steps_keep_that() {
    for (text, has_episodes) in [
        ("[calls 2, cut follower n1, heal]", false),
        ("[calls 2, cut follower n1, heal, wait 1ms]", true),
        (
            "[inject cpu n1, kill n1 on sync wal, wait on log x, end]",
            false,
        ),
        ("quiet: [cut n1, wait 1ms]", false),
        ("episodes: [cut n1]", true),
    ] {
        let whole = story(text);
        assert_eq!(whole.has_episodes(), has_episodes, "{text}");
        let part = whole.with_steps(&whole.steps().unwrap()[..1]);
        assert_eq!(part.has_episodes(), has_episodes, "{text}");
    }
    for text in [
        "quiet: [send 3 n1]",
        "{ quiet: [], episodes: [] }",
        "{ episodes: [write], steps: 3 }",
    ] {
        assert!(serde_yaml::from_str::<Story>(text).is_err(), "{text}");
    }
}

#[test]
fn an_injected_fault_has_the_options_of_the_user_and_not_those_of_another_step() {
    let story = story("[stall n1, inject disk n2, inject disk]");
    let mut faults: Faults = serde_yaml::from_str("disk: { how: full, at: n3 }").unwrap();
    let own = faults.0[0].fault.clone();
    story.settle(&mut faults);
    let of = |at: usize| story.steps().unwrap()[at].fault(&faults).unwrap();
    assert_eq!([of(1), of(2)], [own.aimed(["n2"]), own.clone()]);
    assert_ne!(of(0), own.aimed(["n1"]));
}

#[test]
fn nodes_swap_their_parts_to_fit_a_role_and_steps_without_sense_are_left_out() {
    let mut node_states = node_states(3, 2);
    let written = "kill leader n1, stop n1, heal n1, cut follower n3, start n1, lead n1, kill leader n2, start, start";
    let mut told = Vec::new();
    for step in written.split(", ") {
        for step in node_states.bind(&step.parse().unwrap()) {
            node_states.follow(&step);
            told.push(step.to_string());
        }
    }
    let real = "kill leader n3, cut follower n1, start n3, kill follower n2, start n2";
    assert_eq!(told.join(", "), real);
}

/// Returns each step of a walk, with the number of nodes that were present before it.
fn walk(
    majority: bool,
    memory: &BTreeMap<String, u64>,
    seed: u64,
) -> (Vec<(Step, usize)>, BTreeMap<String, u64>) {
    let options = Walk {
        majority,
        ..Walk::default()
    };
    let chores = vec!["compact".to_owned()];
    let (mut node_states, mut steps) = (node_states(5, 0), Vec::new());
    let mut walker = Walker::new(&options, KINDS.to_vec(), chores, memory.clone(), seed);
    while let Some(step) = walker.next(&node_states) {
        steps.push((step.clone(), node_states.present().len()));
        node_states.follow(&step);
        let (present, named) = (node_states.present(), |at: &usize| {
            step.node == Some(format!("n{}", at + 1))
        });
        let asked = present
            .iter()
            .copied()
            .find(|at| step.verb == Verb::Lead && named(at));
        let stays = node_states.leader.filter(|at| present.contains(at));
        node_states.leader = asked.or(stays).or(present.first().copied());
        node_states.leader.take_if(|_| present.len() < 3);
    }
    (steps, walker.own)
}

#[test]
fn only_a_system_that_promises_it_loses_its_majority_and_must_write_as_soon_as_one_is_back() {
    let (mut verbs, mut returns) = (BTreeSet::new(), 0);
    for seed in 0..30 {
        let (careful, _) = walk(false, &BTreeMap::new(), seed);
        assert_eq!(careful.len(), 80);
        assert!(
            careful
                .iter()
                .all(|(step, present)| *present >= 3 && step.verb != Verb::Write)
        );
        let (bold, _) = walk(true, &BTreeMap::new(), seed);
        for pair in bold.windows(2).filter(|it| (it[0].1, it[1].1) == (2, 3)) {
            assert_eq!(pair[1].0.verb, Verb::Write);
            returns += 1;
        }
        verbs.extend(bold.iter().map(|(step, _)| step.verb.word()));
    }
    assert!(returns > 5 && verbs.len() == 10, "{returns} {verbs:?}");
}

#[test]
fn a_walk_prefers_the_sequences_that_its_memory_lacks_and_lets_recovered_nodes_lead() {
    let distinct = |remembers: bool| {
        let (mut all, none) = (BTreeMap::new(), BTreeMap::new());
        for seed in 0..20 {
            for (sequence, times) in walk(true, if remembers { &all } else { &none }, seed).1 {
                *all.entry(sequence).or_default() += times;
            }
        }
        all
    };
    let all = distinct(true);
    assert!(all.len() > distinct(false).len());
    let times = |end: &str| {
        all.iter()
            .filter(|it| it.0.ends_with(end))
            .map(|it| it.1)
            .sum::<u64>()
    };
    assert!(times("lead recovered follower") > 2 * times("lead follower"));
}

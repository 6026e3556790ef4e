//! Tests packet faults, such as delay and loss: their plans, their descriptions, and the cases in which they are refused. The
//! tests need neither a network nor root.

use std::{collections::BTreeSet, path::Path};

use control::Node;
use schism_nemesis::{Faults, Method, Role, TrackSpec, preflight};
use support::{
    Toy,
    shaping::{planned, shaping},
    world::four,
};

use crate::support;

#[test]
fn a_seed_decides_the_effect_and_every_effect_is_measured() {
    let nodes: Vec<Node> = (1..=5)
        .map(|i| Node::new(format!("n{i}"), four(i)))
        .collect();
    let spec = "packets".parse::<TrackSpec>().unwrap().fault;
    for means in [Method::Delayer, Method::Netem] {
        let capabilities = shaping(5, means);
        let mut drawn = BTreeSet::new();
        for seed in 0..60 {
            let plan = planned(&spec, &nodes, &capabilities, 3, seed);
            assert_eq!(plan, planned(&spec, &nodes, &capabilities, 3, seed));
            // A link is *shaped* if the fault affects its packets. The shaping happens at one end of the link: the delayer
            // (`schism node packets`) runs on the receiver, and netem on the sender.
            // A probe has the role `Effect` if and only if its link is shaped in at least one direction.
            let ends = |(from, to): &(String, String)| match means {
                Method::Delayer => to.clone(),
                Method::Netem => from.clone(),
            };
            let there: BTreeSet<String> = plan.shaped.iter().map(ends).collect();
            let acted: BTreeSet<String> = plan.actions.iter().map(|a| a.node.clone()).collect();
            assert_eq!(acted, there);
            assert!(plan.probes.iter().any(|p| p.role == Role::Effect), "{plan}");
            for probe in &plan.probes {
                let (from, to) = probe.link.clone().unwrap();
                let struck = plan.shaped.contains(&(from.clone(), to.clone()))
                    || plan.shaped.contains(&(to, from));
                assert_eq!(struck, probe.role == Role::Effect, "{plan}");
            }
            drawn.insert(plan.what.split(", to and from").next().unwrap().to_owned());
        }
        assert!(drawn.len() > 7, "{drawn:?}");
    }
}

/// Returns the reasons for which `preflight` refuses these faults. The cluster has three nodes, none of which can be reached.
fn refusals(faults: &str) -> Vec<String> {
    let dir = tempfile::tempdir().unwrap();
    // `Toy` simulates its links with files, so no network is used.
    let toy = Toy::new(dir.path(), 3);
    let faults: Faults = serde_yaml::from_str(faults).unwrap();
    match preflight(
        &faults,
        &support::cluster(3),
        &toy,
        Path::new("/nowhere/schism"),
    ) {
        Ok(_) => Vec::new(),
        Err(refused) => refused.iter().map(ToString::to_string).collect(),
    }
}

#[test]
fn invalid_faults_are_refused_with_a_remedy() {
    for (fault, word) in [
        ("packets: { loss: 120 }", "loss must be a percentage"),
        ("packets: { delay: 3s }", "delayed by at most one second"),
        (
            "packets: { delay: 9ms, distribution: pareto }",
            "set `jitter` as well",
        ),
        (
            "packets: { loss: 1, undetected: true }",
            "set `corrupt` as well",
        ),
        ("packets: { at: n7 }", "there is no node"),
        ("packets:", "the nodes share the network of this machine"),
        (
            "wan: { regions: [us-east, atlantis] }",
            "between atlantis and us-east is unknown",
        ),
        ("wan: { regions: [us-east] }", "name at least two regions"),
        (
            "wan: { regions: [a, b], round-trips: { a: { b: 9s } } }",
            "takes more than two seconds",
        ),
        ("partition: { how: reject }", "cuts its links itself"),
        ("partition: { flap: 1ms }", "write `flap: 500ms`"),
        ("partition: { ports: [0] }", "name the ports of the system"),
        (
            "partition: { clients: only }",
            "use a lab, hosts or containers",
        ),
    ] {
        let said = refusals(fault);
        assert!(said.iter().any(|s| s.contains(word)), "{fault}: {said:?}");
    }
    assert!(refusals("partition: { at: one }").is_empty());
}

#[test]
fn packet_faults_survive_a_yaml_round_trip() {
    let text = "packets: { at: leader, delay: 50ms, jitter: 10ms, distribution: normal, loss: 2.5, rate: 1mbit, one-way: true, ports: one, clients: only }
wan: { preset: fibre, regions: [a, b], round-trips: { a: { b: 80ms } } }
partition: { how: reject, ports: [2380], clients: true, flap: 500ms }";
    let faults: Faults = serde_yaml::from_str(text).unwrap();
    let written = serde_yaml::to_string(&faults).unwrap();
    let again: Faults = serde_yaml::from_str(&written).unwrap();
    assert_eq!(again, faults, "{written}");
    let bad = serde_yaml::from_str::<Faults>("packets: { rate: fast }").unwrap_err();
    assert!(
        bad.to_string().contains("write, for example, 500kbit"),
        "{bad}"
    );
}

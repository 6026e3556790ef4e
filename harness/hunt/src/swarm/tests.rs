//! Draws clusters for built-in targets, without running any.

use serde_yaml::Value;

use super::*;
use crate::sampler::Drawn;

fn swarm(target: &str, set: &[(&str, Value)]) -> Swarm {
    let mut layers = Layers::defaults();
    let first = [("target.adapter", target.into()), ("cluster.lab", 3.into())];
    for (path, value) in first.iter().chain(set) {
        layers.set(path, value.clone(), HUNT).unwrap();
    }
    let mut swarm = Swarm::new(layers, Some("memory.json".into())).unwrap();
    let survey = Survey {
        faults: Kind::ALL.to_vec(),
        has_ports: true,
        nodes: ["n1", "n2", "n3"].map(String::from).into(),
        abilities: Abilities {
            has_states: true,
            ..Abilities::default()
        },
        ..Survey::default()
    };
    swarm.learn(survey).unwrap();
    swarm
}

fn situation(exhausted: &BTreeSet<String>, is_first: bool) -> Situation<'_> {
    let longest = Duration::from_secs(60);
    Situation {
        version: Some("1000"),
        avoid: &[],
        known: Box::leak(Box::default()),
        overhead: Duration::ZERO,
        episode: Duration::ZERO,
        longest,
        turn: Turn {
            exhausted,
            is_first,
            longest,
            overhead: Duration::ZERO,
            fail_fast: false,
        },
        crashes_are_due: true,
        tour: &[],
        missing: &[],
        is_late: false,
        has_unstruck: false,
        left: Duration::MAX,
        strikes_several: false,
        needs_several: false,
        first_gave_up: false,
    }
}

fn plans(target: &str, set: &[(&str, Value)], count: usize) -> (Swarm, Vec<Plan>) {
    let (swarm, none) = (swarm(target, set), BTreeSet::new());
    let mut sampler = Sampler::new(Seed(7), Drawn::new());
    let plans = (0..count).map(|_| swarm.attempt(&mut sampler, &situation(&none, false), None));
    let plans = plans.map(|plan| plan.unwrap_or_else(|e| panic!("{target}: {e}")));
    let plans = plans.collect();
    (swarm, plans)
}

#[cfg(feature = "usual")]
#[test]
#[ignore = "long"]
fn network_faults_take_ports_and_clients_and_a_single_server_has_only_its_clients() {
    let drawn = |nodes: u8| {
        let plans = plans("etcd", &[("cluster.lab", nodes.into())], 60).1;
        let plans = plans.iter().filter(|it| it.nodes == usize::from(nodes));
        let faults = plans.flat_map(|it| it.layers.config().unwrap().faults.0);
        let faults = faults.filter(|it| it.fault.clients().is_some());
        BTreeSet::from_iter(faults.map(|it| {
            let (kind, all) = (it.fault.kind().word(), json!(it.fault));
            format!("{kind} {} {}", all[kind]["clients"], all[kind]["ports"])
        }))
    };
    let both = |each: &[&str]| {
        let of = |kind| each.iter().map(move |it| format!("{kind} {it}"));
        BTreeSet::from_iter(["packets", "partition"].into_iter().flat_map(of))
    };
    let only = r#""only" null"#;
    assert_eq!(drawn(1), both(&[only]));
    assert_eq!(
        drawn(3),
        both(&[only, "true null", r#"null "one""#, "null null"])
    );
}

/// A caveat without conditions means that the options alone break a promise.
#[test]
#[ignore = "long"]
fn every_declared_setup_is_accepted_and_breaks_no_promise_by_itself() {
    for target in registry::targets().iter().filter(|t| !t.safe().is_empty()) {
        for plan in plans(target.name, &[], 25).1 {
            let options = plan.layers.config().unwrap().target.options;
            let nodes = registry::placeholders(plan.nodes);
            let service = target.service(&options, nodes).unwrap().unwrap();
            for caveat in service.explanations() {
                let loses = caveat.explains.iter().any(|code| code == "lost-update");
                let always = caveat.after.is_empty() && caveat.before.is_none();
                assert!(!(loses && always), "{}: {}", plan.what, caveat.text);
            }
        }
    }
}

#[cfg(feature = "redis")]
#[test]
fn a_setup_that_the_users_options_rule_out_does_not_end_the_hunt() {
    let (swarm, none) = (
        swarm("redis", &[("target.topology", "cluster".into())]),
        BTreeSet::new(),
    );
    let (mut sampler, mut now) = (Sampler::new(Seed(7), Drawn::new()), situation(&none, false));
    now.crashes_are_due = false;
    for _ in 0..5 {
        let plan = swarm.draw(&mut sampler, &now).unwrap();
        assert_eq!(plan.nodes, 3);
        sampler.put_off(setups(false), &plan.setup, 30);
    }
}

#[cfg(feature = "usual")]
#[test]
fn a_slow_recording_does_not_take_the_time_of_its_states() {
    let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
    let (mut sampler, mut now) = (Sampler::new(Seed(7), Drawn::new()), situation(&none, false));
    now.turn.overhead = Duration::from_secs(100);
    let plan = swarm.attempt(&mut sampler, &now, Some(now.turn)).unwrap();
    let time = plan.layers.config().unwrap().run.time;
    assert_eq!(time.0, Duration::from_secs(160));
}

#[cfg(feature = "usual")]
#[test]
fn slow_episodes_get_a_longer_cluster_within_the_time_that_is_left() {
    let (swarm, none, s) = (swarm("etcd", &[]), BTreeSet::new(), Duration::from_secs);
    for (episode, left, time) in [(1, 500, 30), (10, 500, 120), (60, 500, 150), (10, 70, 70)] {
        let mut now = situation(&none, false);
        (now.overhead, now.episode, now.left) = (s(5), s(episode), s(left));
        let plan = swarm.attempt(&mut Sampler::new(Seed(7), Drawn::new()), &now, None);
        assert_eq!(plan.unwrap().layers.config().unwrap().run.time.0, s(time));
    }
}

#[cfg(feature = "usual")]
#[test]
fn a_hunt_that_lacks_evidence_draws_several_nodes_with_faults() {
    let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
    let (mut sampler, mut now) = (Sampler::new(Seed(7), Drawn::new()), situation(&none, false));
    (now.crashes_are_due, now.strikes_several) = (false, true);
    for _ in 0..10 {
        let plan = swarm.draw(&mut sampler, &now).unwrap();
        assert!(plan.nodes == 3 && plan.way() == "episodes", "{}", plan.what);
    }
}

#[cfg(feature = "usual")]
#[test]
fn a_hunt_of_replication_takes_no_single_server() {
    let (mut swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
    let (mut sampler, mut now) = (Sampler::new(Seed(7), Drawn::new()), situation(&none, false));
    (now.crashes_are_due, now.strikes_several, now.needs_several) = (false, true, true);
    assert_eq!(swarm.draw(&mut sampler, &now).unwrap().nodes, 3);
    swarm.setups.iter_mut().for_each(|it| it.nodes = vec![1]);
    let refusal = swarm.draw(&mut sampler, &now).err().unwrap();
    assert!(refusal.message.contains("needs several nodes"), "{refusal}");
    now.needs_several = false;
    assert_eq!(swarm.draw(&mut sampler, &now).unwrap().nodes, 1);
}

#[cfg(feature = "usual")]
#[test]
fn hosts_keep_their_timers_and_get_little_load_if_they_are_slow_or_the_first_cluster_gave_up() {
    let (none, tour) = (BTreeSet::new(), [tour::ALL.to_owned()]);
    let drawn = |swarm: &Swarm, first_gave_up| {
        let now = Situation {
            tour: &tour,
            first_gave_up,
            ..situation(&none, true)
        };
        let plan = swarm.draw(&mut Sampler::new(Seed(7), Drawn::new()), &now);
        let config = plan.unwrap().layers.config().unwrap();
        let workloads = config.all_workloads().len();
        (
            workloads == 1,
            config.run.rate.to_string(),
            config.pace().is_some(),
            config.run.concurrency.of(1),
            (config.target.options.get("settings"))
                .is_some_and(|it| it["election-timeout"] == "1000"),
        )
    };
    let names = Value::from(vec!["n1", "n2", "n3"]);
    let mut hosts = swarm(
        "etcd",
        &[("cluster.lab", Value::Null), ("cluster.nodes", names)],
    );
    let full = |is_paced| (false, "270/s".to_owned(), is_paced, 24, false);
    let little = (true, "10/s".to_owned(), false, 4, true);
    assert_eq!(drawn(&swarm("etcd", &[]), true), full(true));
    assert_eq!(drawn(&hosts, false), full(false));
    assert_eq!(drawn(&hosts, true), little);
    assert_eq!(hosts.limits().count(), 0);
    hosts.survey.has_slow_host = true;
    assert_eq!(drawn(&hosts, false), little);
    assert_eq!(hosts.limits().count(), 1);
    let now = Situation {
        tour: &tour,
        ..situation(&none, true)
    };
    let plan = hosts.draw(&mut Sampler::new(Seed(7), Drawn::new()), &now);
    let time = plan.unwrap().layers.config().unwrap().run.time;
    assert_eq!(time.0, Duration::from_secs(150));
}

#[cfg(feature = "usual")]
#[test]
fn the_tour_has_all_workloads_and_the_usual_faults_on_all_nodes_before_any_crash_states() {
    let (swarm, none, tour) = (swarm("etcd", &[]), BTreeSet::new(), [tour::ALL.to_owned()]);
    let now = Situation {
        tour: &tour,
        ..situation(&none, true)
    };
    let plan = swarm
        .draw(&mut Sampler::new(Seed(7), Drawn::new()), &now)
        .unwrap();
    let config = plan.layers.config().unwrap();
    assert!(
        plan.is_tour && plan.nodes == 3 && plan.workloads.len() == 9,
        "{}",
        plan.what
    );
    assert!(
        [Kind::Membership, Kind::Maintenance, Kind::Pause]
            .iter()
            .all(|it| config.faults.kinds().contains(it))
    );
    let run = config.run;
    assert!(
        run.concurrency.of(1) == 24
            && run.impatient.0.as_secs() == 2
            && run.op_timeout.0.as_secs() >= 12
            && run.audit
    );
}

#[cfg(feature = "usual")]
#[test]
fn the_rest_of_the_tour_does_without_what_is_left_out() {
    let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
    let call = Feature::Call {
        workload: "revisions".to_owned(),
        name: "commit-if".to_owned(),
    };
    let left_out = [
        call,
        Feature::Chore("compact".to_owned()),
        Feature::Workload("lock".to_owned()),
    ];
    let known = KnownSymptoms {
        left_out: left_out.into(),
        ..KnownSymptoms::default()
    };
    let tour = ["maintenance compact", "maintenance defragment"].map(String::from);
    let now = Situation {
        tour: &tour,
        known: &known,
        ..situation(&none, true)
    };
    let plan = swarm
        .draw(&mut Sampler::new(Seed(7), Drawn::new()), &now)
        .unwrap();
    assert!(plan.is_tour && plan.features.is_disjoint(&known.left_out));
    let config = plan.layers.config().unwrap();
    let written = format!("{:?} {:?}", config.schedule, config.faults);
    assert!(
        written.contains("maintenance defragment") && !written.contains("compact"),
        "{written}"
    );
    let tour = [tour::ALL.to_owned()];
    let plan = swarm
        .draw(
            &mut Sampler::new(Seed(7), Drawn::new()),
            &Situation { tour: &tour, ..now },
        )
        .unwrap();
    assert!(plan.workloads.len() == 8 && plan.layers.is_set("workloads.revisions.without"));
}

#[cfg(feature = "usual")]
#[test]
fn every_other_cluster_is_light_until_each_file_operation_is_struck() {
    let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
    let light = [true, false].map(|has_unstruck| {
        let now = Situation {
            has_unstruck,
            ..situation(&none, false)
        };
        let mut sampler = Sampler::new(Seed(7), Drawn::new());
        let plans = (0..8).map(|_| swarm.attempt(&mut sampler, &now, None).unwrap());
        plans
            .filter(|it| it.is_light && it.workloads.len() == 1)
            .count()
    });
    assert_eq!(light, [4, 2]);
}

#[cfg(feature = "usual")]
#[test]
fn episodes_give_way_to_the_times_and_aims_that_the_user_has_set() {
    for (faults, way) in [
        ("kill,partition", "episodes"),
        ("kill@leader", "moments"),
        ("none", "no faults"),
    ] {
        let swarm = swarm("etcd", &[("faults", faults.into())]);
        let now = Situation {
            crashes_are_due: false,
            ..situation(Box::leak(Box::default()), false)
        };
        let plan = swarm
            .draw(&mut Sampler::new(Seed(7), Drawn::new()), &now)
            .unwrap();
        assert!(plan.way() == way, "{}", plan.what);
        assert_eq!(swarm.to_cover().tour.is_some(), way == "episodes");
        assert_eq!(plan.layers.config().unwrap().faults, swarm.config.faults);
    }
}

#[cfg(feature = "usual")]
#[test]
fn a_kind_of_fault_that_has_not_come_is_first_if_it_is_safe() {
    let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
    let missing = [Kind::Corrupt, Kind::Cpu, Kind::Descriptors, Kind::Memory];
    let now = Situation {
        missing: &missing,
        ..situation(&none, false)
    };
    let plan = swarm
        .attempt(&mut Sampler::new(Seed(7), Drawn::new()), &now, None)
        .unwrap();
    let kinds = plan.layers.config().unwrap().faults.kinds();
    assert_eq!(plan.first, [Kind::Cpu, Kind::Descriptors]);
    assert!(plan.first.iter().all(|it| kinds.contains(it)) && !kinds.contains(&Kind::Corrupt));
}

#[cfg(feature = "usual")]
#[test]
fn rivals_take_turns_and_single_servers_get_sweeps() {
    let (_, plans) = plans("postgres", &[], 40);
    let has = |name| Vec::from_iter(plans.iter().map(|it| it.workloads.contains(&name)));
    let (one, other) = (has("register"), has("snapshot"));
    assert!(
        one.contains(&true)
            && other.contains(&true)
            && one.iter().zip(other).all(|it| !(*it.0 && it.1))
    );
    assert!(
        plans
            .iter()
            .any(|it| matches!(it.layers.config().unwrap().schedule, Schedule::Sweep(_)))
    );
}

#[cfg(feature = "usual")]
#[test]
fn a_tiny_value_comes_with_the_one_that_it_needs() {
    let (_, plans) = plans("postgres", &[], 40);
    let has = |plan: &&Plan, name| plan.layers.is_set(&format!("target.settings.{name}"));
    let small = Vec::from_iter(plans.iter().filter(|plan| has(plan, "max_wal_size")));
    assert!(!small.is_empty());
    assert!(small.iter().all(|plan| has(plan, "wal_segment_size")));
}

#[cfg(feature = "usual")]
#[test]
fn what_a_known_bug_needs_is_left_out_and_a_doubted_workload_has_no_doubted_company() {
    let (swarm, none) = (swarm("etcd", &[]), BTreeSet::new());
    let count = |known: &KnownSymptoms| {
        let (now, mut sampler) = (
            Situation {
                known,
                ..situation(&none, false)
            },
            Sampler::new(Seed(7), Drawn::new()),
        );
        let mut counts = [0; 5];
        for _ in 0..80 {
            let plan = swarm.attempt(&mut sampler, &now, None).unwrap();
            let faults = plan.layers.config().unwrap().faults;
            let has = |name| plan.workloads.contains(&name);
            let each = [
                has("watch"),
                faults.kinds().contains(&Kind::Disk),
                faults
                    .0
                    .iter()
                    .any(|it| json!(it.fault).to_string().contains("defragment")),
                has("lock") && has("election"),
                has("predicates"),
            ];
            counts
                .iter_mut()
                .zip(each)
                .for_each(|(count, has)| *count += u32::from(has));
        }
        counts
    };
    let usual = count(&KnownSymptoms::default());
    let fewer = count(&KnownSymptoms {
        faults: [Kind::Disk].into(),
        left_out: [
            Feature::Workload("watch".to_owned()),
            Feature::Chore("defragment".to_owned()),
        ]
        .into(),
        doubts: [("lock", 1), ("election", 1), ("predicates", 3)].into(),
        ..KnownSymptoms::default()
    });
    assert!(
        usual.iter().all(|it| *it > 5) && [fewer[0], fewer[2], fewer[3], fewer[4]] == [0; 4],
        "{usual:?} {fewer:?}"
    );
    assert!(
        fewer[1] > 0 && 3 * fewer[1] < 2 * usual[1],
        "{usual:?} {fewer:?}"
    );
}

#[cfg(feature = "usual")]
#[test]
fn what_the_user_sets_stays_even_if_it_is_the_default_and_all_else_varies() {
    let set = [("run.rate", "1000/s".into()), ("target.tiny", false.into())];
    let (_, plans) = plans("etcd", &set, 30);
    let configs = Vec::from_iter(plans.iter().map(|plan| plan.layers.config().unwrap()));
    let values = |of: fn(&Config) -> String| BTreeSet::from_iter(configs.iter().map(of));
    assert_eq!(values(|c| c.run.rate.to_string()), ["1000/s".into()].into());
    assert_eq!(values(|c| name(&c.target.options["tiny"])).len(), 1);
    assert_eq!(
        BTreeSet::from_iter(plans.iter().flat_map(|it| &it.workloads)).len(),
        9
    );
    assert!(values(|c| c.faults.name()).len() > 10);
    assert_eq!(values(|c| c.run.synced_start.to_string()).len(), 2);
    assert_eq!(values(|c| c.run.silent_power.to_string()).len(), 2);
    assert!(configs.iter().all(|it| it.run.residents));
    let nodes = BTreeSet::from_iter(plans.iter().map(|plan| plan.nodes));
    assert_eq!(nodes, [1, 3].into());
}

#[cfg(feature = "usual")]
#[test]
fn crash_states_come_first_and_each_cluster_has_its_turn_until_it_is_exhausted() {
    let (swarm, mut exhausted) = (
        swarm("etcd", &[("workload", "set-full".into())]),
        BTreeSet::new(),
    );
    let mut sampler = Sampler::new(Seed(7), Drawn::new());
    let mut draw = |exhausted: &BTreeSet<String>, is_first| {
        swarm
            .draw(&mut sampler, &situation(exhausted, is_first))
            .unwrap()
    };
    let rounds = |plan: &Plan| {
        plan.layers
            .config()
            .unwrap()
            .schedule
            .crashes()
            .unwrap()
            .rounds
            .unwrap()
            .get()
    };
    let (first, again) = (draw(&exhausted, true), draw(&exhausted, true));
    assert_eq!(
        first.crashes.as_deref(),
        Some("set-full on 1 in setup 1 with kill+lose-unsynced")
    );
    assert_eq!((rounds(&first), rounds(&again)), (8, 32));
    exhausted.extend(first.crashes);
    let second = draw(&exhausted, true);
    assert_eq!(second.nodes, 3);
    exhausted.extend(second.crashes);
    assert_eq!(draw(&exhausted, false).crashes, None);
    assert!(draw(&exhausted, true).crashes.is_some());
}

//! Tests the decisions of a search against an imagined system.

use std::collections::{BTreeMap, BTreeSet};

use history::Nanos;

use super::{
    Coverage, Episode, Search,
    choose::{Chooser, ClusterFacts, EpisodePlan, EpisodeResult, Opening},
};

const WAL: &str = "sync wal";
const SNAPSHOT: &str = "rename snap/#.tmp";
const REPLAY: &str = "truncate index while starting";
/// Only a crash at [`SNAPSHOT`] leads to this moment.
const CLEAN_UP: &str = "remove snap/#.tmp while starting";
/// Only a follower that has lagged reaches this moment.
const TRANSFER: &str = "log receiving snapshot";
/// This moment comes once, and never again.
const ONLY_ONCE: &str = "create lock";

/// Returns what the imagined system shows in an episode.
fn imagine(plan: &EpisodePlan, number: u64) -> EpisodeResult {
    let mut seen = BTreeSet::from([WAL]);
    seen.extend((number == 0).then_some(ONLY_ONCE));
    match &plan.opening {
        Opening::Lag(..) => seen.extend([TRANSFER]),
        Opening::Together(injections) => {
            seen.extend(
                injections
                    .iter()
                    .filter_map(|injection| match injection.cause.as_str() {
                        "maintenance snapshot" => Some(SNAPSHOT),
                        "kill" | "lose-unsynced" => Some(REPLAY),
                        _ => None,
                    }),
            )
        }
    }
    let mut struck = Vec::new();
    for strike in &plan.strikes {
        let moment = strike.cue.moment();
        struck.push(seen.contains(moment.as_str()));
        if struck.contains(&false) {
            break;
        }
        if matches!(strike.injection.cause.as_str(), "kill" | "lose-unsynced") {
            seen.insert(REPLAY);
            seen.extend((moment == SNAPSHOT).then_some(CLEAN_UP));
        }
    }
    let seen = seen
        .into_iter()
        .map(|moment| (moment.to_owned(), if moment == WAL { 90 } else { 1 }));
    let episode = Episode {
        from: Nanos::from_secs(number),
        until: Nanos::from_secs(number + 1),
        ..Episode::default()
    };
    EpisodeResult {
        episode,
        struck,
        seen: seen.collect::<BTreeMap<_, _>>(),
    }
}

fn search(
    faults: &str,
    options: &Search,
    memory: &Coverage,
    (episodes, seed): (u64, u64),
) -> (Vec<EpisodePlan>, Coverage) {
    let chores = vec!["compact".to_owned(), "snapshot".to_owned()];
    let cluster = ClusterFacts {
        nodes: 3,
        has_leader: true,
        chores,
        sees: (true, true),
    };
    let mut chooser = Chooser::new(
        options,
        memory.clone(),
        &faults.parse().unwrap(),
        cluster,
        seed,
    );
    let plans = (0..episodes).map(|number| {
        let plan = chooser.next();
        chooser.learn(&plan, imagine(&plan, number));
        plan
    });
    (plans.collect(), chooser.run)
}

fn plain(faults: &str, episodes: u64, seed: u64) -> (Vec<EpisodePlan>, Coverage) {
    search(
        faults,
        &Search::default(),
        &Coverage::default(),
        (episodes, seed),
    )
}

#[test]
fn every_moment_is_struck_with_its_cause_and_one_that_does_not_come_is_put_off() {
    for seed in 0..20 {
        let (plans, coverage) = plain("kill,lose-unsynced,maintenance,partition", 150, seed);
        for moment in [WAL, SNAPSHOT, REPLAY] {
            for way in ["kill", "power-loss", "lost-names"] {
                assert!(
                    coverage.moments[moment].ways[way].struck > 0,
                    "{seed}: {way} at {moment}"
                );
            }
        }
        let tries = |moment: &str| coverage.moments[moment].tries();
        assert!(
            tries(CLEAN_UP).struck > 0 && tries(TRANSFER).struck > 0,
            "{seed}: {coverage:?}"
        );
        assert!(
            tries(ONLY_ONCE).not_reached < tries(SNAPSHOT).struck,
            "{seed}: {coverage:?}"
        );
        assert!(plans.iter().any(|plan| plan.strikes.len() == 2), "{seed}");
        let nths: BTreeSet<_> = plans
            .iter()
            .flat_map(|plan| &plan.strikes)
            .map(|strike| strike.cue.nth)
            .collect();
        assert!(nths.len() > 2, "{seed}");
        let blind = plans.iter().filter(|plan| plan.strikes.is_empty()).count();
        assert!((15..55).contains(&blind), "{seed}: {blind}");
    }
}

#[test]
fn each_file_operation_is_soon_struck_on_one_node_and_on_all() {
    for seed in 0..20 {
        let coverage = plain("kill,lose-unsynced,disk,maintenance", 30, seed).1;
        for moment in [WAL, SNAPSHOT, REPLAY] {
            let tries = coverage.moments[moment].tries();
            assert!(
                (1..tries.struck).contains(&tries.on_all),
                "{seed}: {moment}: {tries:?}"
            );
        }
    }
    assert!(plain("kill", 2, 0).1.has_unstruck());
    assert!(!plain("kill,maintenance", 60, 0).1.has_unstruck());
}

#[test]
fn names_that_never_come_again_do_not_use_up_the_search() {
    let cluster = ClusterFacts {
        nodes: 1,
        has_leader: false,
        chores: Vec::new(),
        sees: (true, false),
    };
    let mut chooser = Chooser::new(
        &Search::default(),
        Coverage::default(),
        &"kill".parse().unwrap(),
        cluster,
        1,
    );
    for number in 0..15 {
        let plan = chooser.next();
        let mut shown = imagine(&plan, number);
        shown
            .seen
            .extend((0..30).map(|i| (format!("create once-{number}-{i}"), 1)));
        chooser.learn(&plan, shown);
    }
    assert!(chooser.run.moments[WAL].tries().struck > 0);
}

#[test]
fn each_kind_of_file_is_struck_before_any_is_struck_again_and_scratch_files_come_last() {
    let mut seen = BTreeMap::new();
    for dir in ["x", "y", "z"] {
        for op in ["create", "first-write", "sync", "rename"] {
            seen.extend(["index", "meta", "state"].map(|file| (format!("{op} {dir}/{file}"), 4)));
        }
        seen.extend(["create", "remove"].map(|op| (format!("{op} {dir}/probe"), 4)));
    }
    for seed in 0..20 {
        let cluster = ClusterFacts {
            nodes: 1,
            has_leader: false,
            chores: Vec::new(),
            sees: (true, false),
        };
        let (options, faults) = (Search::default(), "kill".parse().unwrap());
        let mut chooser = Chooser::new(&options, Coverage::default(), &faults, cluster, seed);
        let mut files = Vec::new();
        while files.len() < 9 {
            let plan = chooser.next();
            let paths = plan.strikes.iter().filter_map(|it| it.cue.file.as_deref());
            files.extend(paths.map(|path| path[2..].to_owned()));
            let shown = EpisodeResult {
                struck: vec![true; plan.strikes.len()],
                seen: seen.clone(),
                ..EpisodeResult::default()
            };
            chooser.learn(&plan, shown);
        }
        assert_eq!(BTreeSet::from_iter(&files[..3]).len(), 3, "{files:?}");
        assert!(files.iter().all(|file| file != "probe"), "{files:?}");
    }
}

#[test]
fn a_search_strikes_from_its_second_episode_on_and_watches_only_the_chores_that_its_memory_lacks() {
    let options = Search {
        blind: 0.0,
        lag: 0.0,
        ..Search::default()
    };
    let (first, memory) = search("kill,maintenance", &options, &Coverage::default(), (6, 1));
    let strikes =
        |plans: &[EpisodePlan]| Vec::from_iter(plans.iter().map(|it| !it.strikes.is_empty()));
    assert_eq!(strikes(&first), [false, true, false, true, false, true]);
    let (second, _) = search("kill,maintenance", &options, &memory, (4, 1));
    assert_eq!(strikes(&second), [false, true, true, true]);
}

#[test]
fn each_way_and_a_crash_of_all_nodes_come_early_and_a_crash_at_a_moment_brings_about_a_start() {
    for seed in 0..20 {
        let (plans, _) = plain("kill,lose-unsynced,disk", 30, seed);
        let strikes = Vec::from_iter(plans.iter().flat_map(|plan| &plan.strikes));
        let early = &strikes[..20];
        let ways = BTreeSet::from_iter(early.iter().map(|it| &it.way));
        assert_eq!(ways.len(), 6, "{seed}: {ways:?}");
        assert!(
            early.iter().any(|it| it.injection.fault.aims() == ["all"]),
            "{seed}"
        );
        let mut firsts = plans.iter().filter_map(|plan| plan.strikes.first());
        assert!(firsts.all(|it| it.cue.phase.is_none()), "{seed}");
        assert!(strikes.iter().any(|it| it.cue.moment() == REPLAY), "{seed}");
    }
}

#[test]
fn strikes_at_a_single_server_do_not_count_for_a_cluster() {
    let mut memory = Coverage::default();
    let ways = &mut memory.moments.entry(SNAPSHOT.to_owned()).or_default().ways;
    let tries = ways.entry("kill".to_owned()).or_default();
    (tries.struck, tries.single) = (100, 100);
    let (_, coverage) = search("kill,maintenance", &Search::default(), &memory, (20, 1));
    assert!(coverage.moments[SNAPSHOT].tries().struck > 0);
}

#[test]
fn a_follower_that_catches_up_is_watched_once_and_then_struck() {
    let options = Search {
        lag: 1.0,
        ..Search::default()
    };
    let (plans, _) = search("partition", &options, &Coverage::default(), (3, 1));
    assert!(matches!(plans[1].opening, Opening::Lag(..)) && plans[1].strikes.is_empty());
    assert!(matches!(plans[2].opening, Opening::Lag(..)));
    assert_eq!(plans[2].strikes[0].cue.moment(), TRANSFER);
}

#[test]
fn the_same_seed_gives_the_same_search() {
    assert_eq!(
        plain("kill,disk,maintenance", 40, 1),
        plain("kill,disk,maintenance", 40, 1)
    );
    assert_ne!(
        plain("kill,disk,maintenance", 40, 1),
        plain("kill,disk,maintenance", 40, 2)
    );
}

#[test]
fn a_search_uses_only_the_given_faults_and_aims() {
    let (plans, _) = plain("lose-unsynced@leader", 100, 1);
    for plan in &plans {
        let Opening::Together(injections) = &plan.opening else {
            panic!("{plan:?}");
        };
        assert!(
            injections
                .iter()
                .all(|injection| injection.fault.to_string() == "lose-unsynced@leader")
        );
        assert!(
            plan.strikes
                .iter()
                .all(|strike| strike.injection.fault.to_string() == "lose-unsynced@there")
        );
    }
    let is_blackout = |plan: &EpisodePlan| matches!(&plan.opening, Opening::Together(injections) if injections.iter().any(|injection| injection.fault.aims() == ["all"]));
    assert!(plain("lose-unsynced", 100, 1).0.iter().any(is_blackout));
    for faults in ["none", "maintenance", "clock"] {
        assert!(
            plain(faults, 20, 1)
                .0
                .iter()
                .all(|plan| plan.strikes.is_empty())
        );
    }
}

#[test]
fn a_search_goes_on_from_its_memory_and_avoids_what_it_is_told_to() {
    let mut memory = Coverage::default();
    memory
        .moments
        .entry(WAL.to_owned())
        .or_default()
        .ways
        .entry("kill".to_owned())
        .or_default()
        .struck = 100;
    let options = Search {
        avoid: vec![SNAPSHOT.to_owned()],
        ..Search::default()
    };
    let (plans, coverage) = search("kill,maintenance", &options, &memory, (40, 1));
    let struck = |moment: &str| coverage.moments[moment].tries().struck;
    assert_eq!(struck(SNAPSHOT), 0);
    // The worn moment only serves to bring a start about.
    let mut last = plans.iter().filter_map(|plan| plan.strikes.last());
    assert!(last.all(|strike| strike.cue.moment() != WAL));
    assert!(struck(REPLAY) > 0);

    memory.merge(&coverage);
    assert_eq!(memory.moments[WAL].tries().struck, 100 + struck(WAL));
    assert_eq!(memory.moments[WAL].seen, 40 * 90);
    assert_eq!(memory.moments[SNAPSHOT].first, Nanos::from_secs(5));
    assert!(memory.episodes.is_empty());
}

#[test]
fn a_power_failure_follows_a_failed_sync_and_nothing_else() {
    let (plans, _) = plain("kill,lose-unsynced,disk", 300, 1);
    let strikes = Vec::from_iter(plans.iter().flat_map(|plan| &plan.strikes));
    for strike in &strikes {
        let is_sync = strike.way == "one-error" && strike.cue.moment().starts_with("sync ");
        let then = strike
            .then
            .as_ref()
            .map(|injection| injection.fault.kind().word());
        assert_eq!(then, is_sync.then_some("lose-unsynced"), "{strike:?}");
    }
    assert!(strikes.iter().any(|strike| strike.then.is_some()));
}

#[test]
fn a_search_hardly_waits_for_moments_that_only_other_clusters_had() {
    let mut memory = Coverage::default();
    for (cause, phase) in [("kill", ""), ("kill", " while starting"), ("partition", "")] {
        memory.causes.insert(cause.to_owned(), 10);
        for file in ["epoch", "vote", "term", "peers"] {
            let moment = format!("rename {cause}/{file}{phase}");
            let covered = memory.moments.entry(moment).or_default();
            (covered.seen, covered.after) = (30, [(cause.to_owned(), 10)].into());
        }
    }
    for seed in 0..20 {
        let (_, coverage) = search("kill,maintenance", &Search::default(), &memory, (60, seed));
        let theirs = memory
            .moments
            .keys()
            .filter_map(|it| coverage.moments.get(it));
        let misses: u64 = theirs.map(|it| it.tries().not_reached).sum();
        assert!(misses <= 2, "{seed}: {coverage:?}");
    }
}

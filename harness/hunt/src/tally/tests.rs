//! Feeds the tally with the outcomes of runs that never ran.

use analysis::crashes::Tally as Crashes;
use campaign::Ended;
use checkers::health::NO_RECOVERY;
use nemesis::Kind;
use reports::{
    account::{Sort, State},
    across::Fingerprint,
    hunt::{Bug, Covered, Evidence, Hunt, Map, Requirement},
};

use super::*;
use crate::repeat::outcome::Symptom;

fn tally(needs: Requirement, nodes: usize) -> Tally {
    let (mut hunt, mut covered, mut evidence) = <(Hunt, Covered, Evidence)>::default();
    (evidence.needs, evidence.several_nodes) = (needs, nodes > 1);
    covered.evidence = Some(evidence);
    hunt.covered = Some(covered);
    Tally::new(
        Record::new(hunt, String::new()),
        generator::Seed(1),
        &[],
        Default::default(),
        Default::default(),
    )
}

fn run(verdict: Ending, calls: u64, strikes: u64) -> Outcome {
    let dir = tempfile::tempdir().unwrap();
    let store = runner::store::Store::open(dir.path()).unwrap();
    let exit = match verdict {
        Ending::Pass => Exit::Pass,
        Ending::Fail => Exit::Fail,
        Ending::Unknown => Exit::Unknown,
        _ => Exit::Infrastructure,
    };
    Outcome {
        exit: exit.code(),
        verdict,
        calls,
        faults: 5,
        strikes: [("kill".to_owned(), strikes)].into(),
        ..Outcome::of(Ended::default(), &store).unwrap()
    }
}

/// Returns a run that has tried some of 200 crash states.
fn states(verdict: Ending, operations: u64, tried: u64) -> Outcome {
    Outcome {
        crashes: Some(Crashes {
            operations,
            states: 200,
            tried,
            ..Crashes::default()
        }),
        ..run(verdict, 50, 1)
    }
}

fn failure(code: &str, caveat: Option<&str>) -> Outcome {
    let finding = reports::FindingEntry {
        number: 1,
        finding: checkers::Finding::new(code),
        during: Vec::new(),
    };
    let symptom = Symptom {
        id: Fingerprint::new("kv", code, "", caveat),
        also: Vec::new(),
        codes: vec![code.to_owned()],
        marks: Vec::new(),
        workloads: Default::default(),
        finding,
        signature: String::new(),
        caveat: caveat.map(str::to_owned),
        after: Vec::new(),
        seen: Default::default(),
        first_suspect: None,
        first_sign: history::Nanos(0),
        bug: None,
        unlike: Vec::new(),
        is_cured: false,
    };
    Outcome {
        findings: vec![symptom.finding.clone()],
        symptoms: vec![symptom],
        ..run(Ending::Fail, 500, 1)
    }
}

impl Tally {
    fn after(&mut self, nodes: usize, outcome: &Outcome) -> Exit {
        self.add(
            &Plan::example(nodes, outcome.crashes.is_some()),
            0.0,
            outcome,
            Vec::new(),
        );
        self.conclude()
    }
}

#[test]
fn a_cluster_passes_only_after_a_strike_on_several_nodes_with_a_verdict() {
    let mut tally = tally(Requirement::Strike, 3);
    assert_eq!(tally.conclude(), Exit::Unknown);
    for (nodes, outcome) in [
        (1, run(Ending::Pass, 9000, 30)),
        (3, run(Ending::Pass, 9000, 0)),
        (3, run(Ending::Unknown, 9000, 30)),
        (3, states(Ending::Pass, 90, 200)),
    ] {
        assert_eq!(tally.after(nodes, &outcome), Exit::Unknown);
        assert_eq!(
            tally.record.hunt.lacks(),
            ["a verified fault on several nodes (has 0)"]
        );
    }
    // As with `--on-unknown pass`.
    tally.record.hunt.exit = Some(0);
    let page = tally.record.hunt.page(&Map::new());
    assert!(page.contains("<h1 class=\"unknown\"") && page.contains("nodes (has 0)"));
    assert_eq!(tally.after(3, &run(Ending::Pass, 10, 1)), Exit::Pass);
    assert!(
        tally
            .record
            .hunt
            .page(&Map::new())
            .contains("<h1 class=\"pass\"")
    );
}

#[test]
fn the_evidence_is_of_the_kind_that_was_asked_for_and_50_calls_are_none() {
    for (needs, outcome, exit) in [
        (Requirement::Strike, run(Ending::Pass, 100, 1), Exit::Pass),
        (
            Requirement::Strike,
            run(Ending::Pass, 100, 0),
            Exit::Unknown,
        ),
        (Requirement::Strike, run(Ending::Pass, 50, 1), Exit::Unknown),
        (Requirement::Run, run(Ending::Pass, 100, 0), Exit::Pass),
        (Requirement::Run, run(Ending::Pass, 50, 0), Exit::Unknown),
        (
            Requirement::CrashState,
            states(Ending::Pass, 90, 60),
            Exit::Pass,
        ),
        (
            Requirement::CrashState,
            states(Ending::Pass, 90, 2),
            Exit::Unknown,
        ),
    ] {
        assert_eq!(tally(needs, 1).after(1, &outcome), exit, "{needs:?}");
    }
}

#[test]
fn half_of_the_clusters_need_a_verdict() {
    for (ending, exit) in [
        (Ending::Unknown, Exit::Unknown),
        (Ending::Error, Exit::Infrastructure),
    ] {
        let mut tally = tally(Requirement::Strike, 1);
        let exits = [Ending::Pass, ending, ending].map(|it| tally.after(1, &run(it, 500, 1)));
        assert_eq!(exits, [Exit::Pass, Exit::Pass, exit]);
    }
}

#[test]
fn only_a_recording_with_file_operations_whose_states_all_passed_is_exhausted() {
    for (outcome, exhausted) in [
        (states(Ending::Pass, 90, 200), 1),
        (states(Ending::Pass, 90, 199), 0),
        (states(Ending::Pass, 0, 200), 0),
        (states(Ending::Unknown, 90, 200), 0),
        (states(Ending::Fail, 90, 200), 0),
    ] {
        let mut tally = tally(Requirement::Strike, 1);
        tally.after(1, &outcome);
        assert_eq!(tally.exhausted.len(), exhausted);
    }
}

#[test]
fn a_symptom_is_listed_once_and_only_a_new_bug_needs_no_evidence() {
    for (outcome, exits) in [
        (failure(CRASHED, None), [Exit::Fail, Exit::Fail]),
        (failure(NO_RECOVERY, None), [Exit::Unknown, Exit::Unknown]),
        (
            failure(CRASHED, Some("by design")),
            [Exit::Unknown, Exit::Pass],
        ),
    ] {
        let mut tally = tally(Requirement::Strike, 3);
        assert_eq!([1, 3].map(|nodes| tally.after(nodes, &outcome)), exits);
        assert!(matches!(tally.record.hunt.bugs[..], [Bug { seen: 2, .. }]));
    }
}

const WAL: &str = "{ fault: lose-unsynced, takes: [write wal] }";
const ERROR: &str = "{ fault: disk, how: write }";

fn caused(code: &str, needs: &[&str], tested: bool) -> Outcome {
    let mut outcome = failure(code, None);
    let seen = &mut outcome.symptoms[0].seen;
    seen.diagnosis.cause = serde_yaml::from_str(&format!(
        "{{ needs: [{}], shows: {code}, tested: {tested} }}",
        needs.join(",")
    ))
    .unwrap();
    seen.had = seen.cause().needs.clone();
    outcome
}

fn accepting(id: &Fingerprint) -> Tally {
    let mut tally = tally(Requirement::Strike, 1);
    let entry = format!("{{ fingerprint: '{id}', case: kv, title: lost, since: 2026-01-01 }}");
    tally
        .baseline
        .entries
        .accept(serde_yaml::from_str(&entry).unwrap());
    tally
}

#[test]
fn an_accepted_cause_covers_its_new_symptoms_and_nothing_that_is_only_perhaps_the_same() {
    let cause = caused("lost-write", &[WAL], true).symptoms[0]
        .seen
        .cause()
        .clone();
    for (outcome, exit, is_perhaps) in [
        (caused("G0", &[WAL], true), Exit::Pass, false),
        (caused("lost-write", &[ERROR], true), Exit::Fail, false),
        (caused("lost-write", &[ERROR, WAL], false), Exit::Fail, true),
    ] {
        let mut tally = accepting(&cause.id("kv"));
        tally.baseline.causes.insert(cause.id("kv"), cause.clone());
        tally.after(1, &outcome);
        tally.regroup();
        assert_eq!(
            (
                tally.conclude(),
                tally.record.hunt.summary().contains("perhaps the same")
            ),
            (exit, is_perhaps)
        );
    }
}

#[test]
fn an_entry_of_a_released_baseline_covers_its_symptom_whatever_the_cause() {
    let mut tally = accepting(&Fingerprint::new("kv", "lost-write", "", None));
    let exits = [("lost-write", WAL), ("lost-write", ERROR), ("G0", WAL)]
        .map(|(code, need)| tally.after(1, &caused(code, &[need], true)));
    assert_eq!(exits, [Exit::Pass, Exit::Pass, Exit::Fail]);
    assert!(tally.accepts_symptom(&tally.record.hunt.bugs[0].id));
}

#[test]
fn a_cause_that_is_found_late_takes_in_its_earlier_symptoms() {
    let mut tally = tally(Requirement::Strike, 1);
    for outcome in [
        caused("G0", &[WAL], false),
        caused("G1a", &[ERROR, WAL], false),
        caused("lost-write", &[WAL], true),
    ] {
        tally.after(1, &outcome);
        tally.regroup();
    }
    let hunt = &tally.record.hunt;
    assert!(
        matches!(hunt.listed()[..], [bug @ Bug { seen: 2, .. }] if hunt.below(bug).len() == 1),
        "{hunt:?}"
    );
    // The entry below it has a symptom of its own.
    let entry = crate::screen::entry(hunt, hunt.listed()[0], "runs".as_ref());
    assert!(entry.contains("[G1a]"), "{entry}");
}

#[test]
fn missing_data_is_not_listed_below_a_surplus_for_a_fault_in_common() {
    for (first, listed) in [("invented", 2), ("lost", 1), ("G0", 1)] {
        let mut tally = tally(Requirement::Strike, 1);
        for shows in [first, "stale"] {
            tally.after(1, &caused(shows, &["{ fault: partition }"], true));
            tally.regroup();
        }
        assert_eq!(tally.record.hunt.listed().len(), listed, "{first}");
    }
}

#[test]
fn a_node_that_is_stuck_on_its_data_is_no_doubtful_case() {
    let mut outcome = failure(NO_RECOVERY, None);
    outcome.symptoms[0].seen.is_permanent = true;
    assert_eq!(tally(Requirement::Strike, 3).after(3, &outcome), Exit::Fail);
}

#[test]
fn crash_states_count_as_faults_that_were_tried_and_the_impossible_is_folded_away() {
    let (mut tally, mut plan) = (tally(Requirement::CrashState, 1), Plan::example(1, true));
    let kinds = [("kill", true), ("lose-unsynced", true), ("fill", false)];
    tally.record.hunt.covered.as_mut().unwrap().kinds = kinds.map(|it| (it.0.into(), it.1)).into();
    let origin = config::Origin::Defaults;
    (plan.layers.set("faults", "lose-unsynced".into(), origin)).unwrap();
    tally.add(&plan, 0.0, &states(Ending::Pass, 90, 60), Vec::new());
    let (hunt, map) = (&tally.record.hunt, Map::new());
    assert!(hunt.work(&map).contains("60 faults"));
    let never = ("never tried", "faults: kill".to_owned());
    assert!(hunt.coverage(&map).contains(&never));
    let page = hunt.page(&map);
    let (open, folded) = page.split_once("<details id=\"impossible\">").unwrap();
    assert!(open.contains("<b>60</b>faults"));
    assert!(!open.contains("faults: fill") && folded.contains("faults: fill"));
}

#[test]
fn experiments_make_a_finding_known_only_if_it_had_the_accepted_conditions() {
    let known = caused("lost-write", &[WAL], true).symptoms.remove(0).seen;
    let id = known.cause().id("kv");
    for (had, exit) in [(&[ERROR, WAL][..], Exit::Pass), (&[ERROR], Exit::Fail)] {
        let mut tally = accepting(&id);
        tally
            .baseline
            .causes
            .insert(id.clone(), known.cause().clone());
        tally.after(1, &caused("lost-write", had, false));
        tally.describe(&tally.record.hunt.bugs[0].id.clone(), &known);
        tally.regroup();
        assert_eq!(tally.conclude(), exit);
    }
}

#[test]
fn what_the_user_named_must_happen_in_a_cluster_with_a_verdict() {
    let mut tally = tally(Requirement::Strike, 1);
    let covered = tally.record.hunt.covered.as_mut().unwrap();
    covered.account.ask(Sort::Fault, "pause", true);
    for (verdict, state, exit) in [
        (Ending::Pass, State::Untried, Exit::Pass),
        (Ending::Unknown, State::Missed, Exit::Unknown),
        (Ending::Pass, State::Untried, Exit::Unknown),
        (Ending::Unknown, State::Done, Exit::Unknown),
        (Ending::Pass, State::Done, Exit::Pass),
    ] {
        let mut outcome = run(verdict, 500, 3);
        outcome.account.report(Sort::Fault, "pause", state, "");
        assert_eq!(tally.after(1, &outcome), exit, "{verdict:?} {state:?}");
    }
}

#[test]
fn crash_states_with_only_accepted_findings_are_evidence_unless_the_rest_is_unknown() {
    for exit in [Exit::Pass, Exit::Unknown] {
        let outcome = Outcome {
            exit: exit.code(),
            ..states(Ending::Fail, 90, 200)
        };
        assert_eq!(tally(Requirement::CrashState, 1).after(1, &outcome), exit);
    }
}

#[test]
fn strikes_on_companions_alone_are_no_evidence() {
    for (of_companions, exit) in [(3, Exit::Unknown), (2, Exit::Pass)] {
        let outcome = Outcome {
            of_companions,
            ..run(Ending::Pass, 500, 3)
        };
        assert_eq!(tally(Requirement::Strike, 1).after(1, &outcome), exit);
    }
}

#[test]
fn replication_needs_episodes_and_a_change_of_leader_if_the_system_has_failover() {
    let layers = config::Layers::defaults();
    let asked = crate::account::asked(&layers.config().unwrap(), &layers, true);
    for (episodes, changes, fails_over, exit) in [
        (true, 0, true, Exit::Unknown),
        (true, 1, true, Exit::Pass),
        (true, 0, false, Exit::Pass),
        (false, 0, false, Exit::Unknown),
    ] {
        let (mut tally, mut plan) = (tally(Requirement::Strike, 3), Plan::example(3, false));
        tally.record.hunt.covered.as_mut().unwrap().account = asked.clone();
        let mut outcome = run(Ending::Pass, 500, 3);
        outcome
            .story
            .episodes
            .extend(episodes.then(|| ("plain".to_owned(), 1)));
        (outcome.story.changes, plan.fails_over) = (changes, fails_over);
        tally.add(&plan, 0.0, &outcome, Vec::new());
        assert_eq!(tally.conclude(), exit, "{episodes} {changes} {fails_over}");
    }
}

#[test]
fn a_tour_goes_on_after_a_finding_and_counts_only_if_it_was_judged() {
    let (mut tally, mut plan) = (tally(Requirement::Strike, 3), Plan::example(3, false));
    tally.record.hunt.covered.as_mut().unwrap().tour = Some(vec!["all".to_owned()]);
    plan.is_tour = true;
    let covered = |tally: &Tally| tally.record.hunt.covered.clone().unwrap();
    for (mut outcome, left, due) in [
        (
            failure("lost-write", None),
            "kill@all pause@all",
            "kill@all pause@all",
        ),
        (run(Ending::Unknown, 500, 1), "", "kill@all pause@all"),
        (run(Ending::Pass, 500, 1), "", ""),
    ] {
        let missing = [false, true].map(|is_late| tally.tour.missing(&covered(&tally), is_late));
        assert!(missing[0].is_empty() && missing[1].contains(&Kind::Cpu));
        tally.tour.begin(&plan);
        assert!(tally.tour.due(&covered(&tally)).is_empty());
        outcome.moments.tour = Some(left.split_whitespace().map(Into::into).collect());
        tally.add(&plan, 0.0, &outcome, Vec::new());
        assert_eq!(tally.tour.due(&covered(&tally)).join(" "), due);
    }
    let missing = tally.tour.missing(&covered(&tally), false);
    assert!(missing.contains(&Kind::Pause) && !missing.contains(&Kind::Kill));
}

#[test]
fn a_tour_that_gets_no_further_is_given_up_and_the_first_line_says_so() {
    let (mut tally, mut plan) = (tally(Requirement::Strike, 3), Plan::example(3, false));
    tally.record.hunt.covered.as_mut().unwrap().tour = Some(vec!["all".to_owned()]);
    plan.is_tour = true;
    for is_given_up in [false, false, true] {
        tally.add(&plan, 0.0, &run(Ending::Unknown, 500, 1), Vec::new());
        let hunt = &tally.record.hunt;
        assert_eq!(
            tally.tour.due(hunt.covered.as_ref().unwrap()).is_empty(),
            is_given_up
        );
        assert_eq!(hunt.headline().contains("smoke test"), is_given_up);
    }
}

#[test]
fn damage_that_all_see_is_one_entry_and_its_trigger_is_left_out_after_the_second_time() {
    let mut tally = tally(Requirement::Strike, 3);
    let mut after = |mix: &[&'static str], code: Option<&str>| {
        let mut plan = Plan::example(3, false);
        let mut outcome = code.map_or(run(Ending::Pass, 500, 1), |code| failure(code, None));
        plan.features = mix
            .iter()
            .map(|it| Feature::Workload((*it).to_owned()))
            .collect();
        for symptom in &mut outcome.symptoms {
            symptom.workloads = mix.iter().map(ToString::to_string).collect();
        }
        tally.add(&plan, 0.0, &outcome, Vec::new());
        (
            tally.record.hunt.bugs.len(),
            Vec::from_iter(tally.known().left_out),
        )
    };
    assert_eq!(
        after(&["bank", "lock", "queue"], Some("lost-write")),
        (1, vec![])
    );
    assert_eq!(after(&["bank", "lock"], None), (1, vec![]));
    let queue = Feature::Workload("queue".to_owned());
    assert_eq!(
        after(&["bank", "queue"], Some("wrong-total")),
        (1, vec![queue])
    );
    let lines = tally.record.hunt.coverage(&Map::new());
    assert!(lines.iter().any(|it| it.0 == "left out"), "{lines:?}");
}

#[test]
fn a_named_workload_without_a_verdict_is_not_done_but_its_cluster_counts() {
    for (named, exit) in [("bank", Exit::Pass), ("lock", Exit::Unknown)] {
        let (mut tally, mut outcome) =
            (tally(Requirement::Strike, 3), run(Ending::Unknown, 500, 1));
        let covered = tally.record.hunt.covered.as_mut().unwrap();
        covered.account.ask(Sort::Workload, named, true);
        outcome
            .account
            .report(Sort::Workload, named, State::Done, "");
        outcome.undecided = ["lock".to_owned()].into();
        outcome.pass_in_part();
        assert_eq!(tally.after(3, &outcome), exit);
    }
}

#[test]
fn the_next_release_keeps_the_moments_but_not_the_exhausted_crash_states() {
    let mut earlier = tally(Requirement::Strike, 3).record;
    earlier
        .moments
        .moments
        .insert("sync wal".to_owned(), Default::default());
    earlier
        .hunt
        .covered
        .as_mut()
        .unwrap()
        .exhausted
        .insert("bank".to_owned());
    for (release, exhausted) in [("", 1), ("2.0", 0)] {
        let record = Record::new(Hunt::default(), release.to_owned());
        let next = Tally::new(
            record,
            generator::Seed(1),
            std::slice::from_ref(&earlier),
            Default::default(),
            Default::default(),
        );
        assert_eq!(
            (next.memory.moments.len(), next.exhausted.len()),
            (1, exhausted)
        );
    }
}

//! Tests the report of several workloads at once.

use history::Nanos;
use schism_reports::{Conclusion, Report, VerdictFile, html, together};

use super::fixture;

fn joined(mut all: Vec<Report>) -> Report {
    let (mut levels, mut earlier) = (Vec::new(), None);
    for (report, name) in all.iter_mut().zip(["register", "lock", "watch"]) {
        report.meta.workload = name.to_owned();
        let mut of_nodes = fixture::passing().checks.remove(0);
        of_nodes.name = "nodes".to_owned();
        report.checks.push(of_nodes);
        together::set_apart(report, &["nodes".to_owned()], earlier);
        *earlier.get_or_insert(0) += report.findings.len();
        levels.push(schism_reports::WorkloadMeta {
            checker: None,
            name: name.to_owned(),
            expectation: "linearizable".to_owned(),
            ..Default::default()
        });
    }
    let mut first = all.remove(0);
    first.meta.workloads = levels;
    together::join(&mut first, &Vec::from_iter(&all), None);
    first
}

fn numbers(report: &Report) -> Vec<(usize, Vec<usize>)> {
    let bugs = report.bugs().into_iter();
    Vec::from_iter(
        bugs.map(|(first, echoes)| (first.number, echoes.iter().map(|it| it.number).collect())),
    )
}

#[test]
fn the_worst_verdict_counts_and_shared_checks_are_there_once() {
    for (second, conclusion) in [
        (fixture::passing(), Conclusion::Pass),
        (fixture::undecided(), Conclusion::Unknown),
        (fixture::failing(100), Conclusion::Fail),
    ] {
        let (first, calls) = (fixture::passing(), second.stats.counts.ok);
        let calls = calls + first.stats.counts.ok;
        let report = joined(vec![first, second]);
        assert_eq!(
            (report.conclusion, report.stats.counts.ok),
            (conclusion, calls)
        );
        assert_eq!(
            report
                .checks
                .iter()
                .filter(|it| it.name.ends_with("nodes"))
                .count(),
            1
        );
    }
}

#[test]
fn one_bug_is_told_once_but_a_later_or_a_documented_one_is_another() {
    let mut later = fixture::failing(100);
    let view = &mut later.findings[0];
    (view.finding.from, view.finding.until, view.during) =
        (Nanos(u64::MAX / 4), Nanos(u64::MAX / 4), Vec::new());
    let report = joined(vec![fixture::failing(100), fixture::failing(100), later]);
    assert_eq!(numbers(&report), [(1, vec![2]), (3, vec![])]);
    assert_eq!(
        html::page(&report, None)
            .matches("<article class=\"card\"")
            .count(),
        3
    );
    let verdict = VerdictFile::new(&report, 1);
    assert_eq!(
        [1, 2, 3].map(|it| verdict
            .checks
            .iter()
            .find(|check| check.findings.contains(&it))
            .and_then(|it| it.workload.as_deref())
            .unwrap()),
        ["register", "lock", "watch"]
    );

    let mut first = fixture::failing(100);
    first.findings[0].doubts[0].text = "documented".to_owned();
    first.meta.caveats = vec!["documented".to_owned()];
    assert_eq!(
        numbers(&joined(vec![first, fixture::failing(100)])),
        [(1, vec![]), (2, vec![])]
    );
}

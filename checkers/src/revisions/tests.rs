//! Short histories for each rule, each beside one that differs just enough to be right.

use history::Nanos;

use super::*;

/// Returns the codes of the findings, or the verdict, for calls that follow each other, with `gap` milliseconds for each.
fn judged_every(gap: u64, calls: &[String]) -> String {
    judged_by(&RevisionOrder, gap, calls)
}

fn history_of(gap: u64, calls: &[String]) -> History<Mvcc> {
    let mut column = 0;
    let lines = calls.iter().enumerate().map(|(at, call)| {
        let line = format!("p{at:03}: {}|{call}|\n", " ".repeat(column));
        column += call.len() + 3;
        line
    });
    let history = history::dsl::parse::<Mvcc>(&String::from_iter(lines)).expect("a drawing");
    let mut spans = history.into_spans();
    for (at, span) in (0..).zip(&mut spans) {
        span.start = Nanos(at * gap * 1_000_000);
        span.end = Some(Nanos(span.start.0 + 1_000_000));
    }
    History::of_spans(history::Nodes::default(), spans)
}

fn judged_by(checker: &dyn Checker<Mvcc>, gap: u64, calls: &[String]) -> String {
    match checker.check(&history_of(gap, calls), Budget::default()) {
        Verdict::Fail(found) => Vec::from_iter(found.into_iter().map(|it| it.code)).join(" "),
        Verdict::Unknown(cause) if cause.code == "revisions/silent-watches" => "silent".to_owned(),
        Verdict::Unknown(cause) if cause.code == "revisions/lease-overdue" => "overdue".to_owned(),
        _ => "fine".to_owned(),
    }
}

fn judged(calls: &[String]) -> String {
    judged_every(1000, calls)
}

fn answered(call: &str, revision: i64, found: &[String]) -> String {
    format!(
        r#"{call} -> {{"revision":{revision},"found":[[{}]]}}"#,
        found.join(",")
    )
}

fn lost(call: &str) -> String {
    format!("{call} info")
}

fn grant(seconds: i64, revision: i64) -> String {
    format!(r#"grant {{"lease":9,"seconds":{seconds}}} -> {{"revision":{revision}}}"#)
}

fn revoke(revision: i64) -> String {
    format!(r#"revoke {{"lease":9}} -> {{"revision":{revision}}}"#)
}

/// Values from 90 on have the lease.
fn fields(key: i64, value: i64) -> String {
    format!(
        r#""key":{key},"value":{value}{}"#,
        r#","lease":9"#.repeat((value >= 90).into())
    )
}

fn put(key: i64, value: i64) -> String {
    format!("put {{{}}}", fields(key, value))
}

fn create(key: i64, value: i64, revision: i64) -> String {
    answered(&put(key, value), revision, &[])
}

fn delete(from: i64, to: i64) -> String {
    lost(&format!(r#"delete-range {{"from":{from},"to":{to}}}"#))
}

fn commit(key: i64, changed: i64, puts: &[(i64, i64)]) -> String {
    let then = puts
        .iter()
        .map(|(key, value)| format!(r#"{{"put":{{{}}}}}"#, fields(*key, *value)));
    let then = Vec::from_iter(then).join(",");
    lost(&format!(
        r#"commit-if {{"key":{key},"changed":{changed},"then":[{then}]}}"#
    ))
}

fn read(revision: i64, found: &[String]) -> String {
    answered(r#"range {"from":0,"to":5}"#, revision, found)
}

fn follow(first: i64, events: &[String]) -> String {
    answered(
        &format!(r#"follow {{"from":0,"to":9,"revision":{first}}}"#),
        1,
        events,
    )
}

fn entry(key: i64, value: i64, (created, changed): (i64, i64), version: i64) -> String {
    format!(
        r#"{{{},"changed":{changed},"created":{created},"version":{version}}}"#,
        fields(key, value)
    )
}

fn new(key: i64, value: i64, revision: i64) -> String {
    entry(key, value, (revision, revision), 1)
}

fn gone(key: i64, revision: i64) -> String {
    format!(r#"{{"key":{key},"value":null,"changed":{revision}}}"#)
}

#[test]
fn a_put_of_unknown_outcome_explains_a_missing_key_only_if_its_lease_can_have_ended_since() {
    let of = |seconds, (key, value), revision| {
        judged(&[
            grant(seconds, 1),
            create(1, 1, 2),
            lost(&put(key, value)),
            read(revision, &[]),
        ])
    };
    assert_eq!(of(2, (1, 90), 4), "fine");
    assert_eq!(of(2, (1, 90), 3), "lost-write");
    assert_eq!(of(3600, (1, 90), 4), "lost-write");
    assert_eq!(of(2, (1, 2), 4), "lost-write");
    assert_eq!(of(2, (2, 90), 4), "lost-write");
    let revoked = [
        grant(2, 1),
        revoke(1),
        create(1, 1, 2),
        lost(&put(1, 90)),
        read(4, &[]),
    ];
    assert_eq!(judged(&revoked), "lost-write");
}

#[test]
fn an_unseen_key_of_a_seen_transaction_has_its_lease() {
    let of = |value| {
        let both = commit(1, 0, &[(1, 1), (7, value)]);
        judged(&[
            grant(3600, 1),
            both,
            read(2, &[new(1, 1, 2)]),
            revoke(3),
            follow(3, &[gone(7, 3)]),
        ])
    };
    assert_eq!(of(90), "fine");
    assert_eq!(of(2), "wrong-event");
}

#[test]
fn the_id_of_a_lease_can_be_granted_again() {
    let begin = [grant(3600, 1), create(1, 90, 2), revoke(3)];
    let of = |rest: &[String]| judged(&[&begin, rest].concat());
    assert_eq!(
        of(&[grant(3600, 3), create(2, 91, 4), read(4, &[new(2, 91, 4)])]),
        "fine"
    );
    assert_eq!(
        of(&[grant(3600, 3), read(3, &[new(1, 90, 2)])]),
        "lease-outlived"
    );
    assert_eq!(of(&[create(2, 91, 4)]), "lease-outlived wrongly-accepted");
}

#[test]
fn a_watch_must_show_a_deletion_that_no_answer_told_of() {
    for cause in [revoke(3), delete(1, 1), read(3, &[])] {
        let of = |first, events: &[String]| {
            judged(&[
                grant(2, 1),
                create(1, 90, 2),
                cause.clone(),
                create(1, 1, 4),
                follow(first, events),
            ])
        };
        assert_eq!(of(3, &[gone(1, 3), new(1, 1, 4)]), "fine");
        assert_eq!(of(4, &[new(1, 1, 4)]), "fine");
        assert_eq!(of(3, &[new(1, 1, 4)]), "missed-event");
    }
    let unread = [
        grant(2, 1),
        create(1, 90, 2),
        revoke(7),
        create(2, 1, 8),
        follow(7, &[new(2, 1, 8)]),
    ];
    assert_eq!(judged(&unread), "missed-event");
}

#[test]
fn a_cause_removes_all_its_keys_at_once_and_only_once() {
    for (seconds, cause) in [(2, delete(5, 5)), (3600, delete(1, 2))] {
        let begin = [grant(seconds, 1), create(1, 90, 2), create(2, 91, 3), cause];
        let of = |rest: &[String]| judged(&[&begin, rest].concat());
        assert_eq!(of(&[read(4, &[])]), "fine");
        assert_eq!(of(&[read(9, &[new(2, 91, 3)])]), "lost-write");
        assert_eq!(of(&[follow(4, &[gone(1, 4), gone(2, 4)])]), "fine");
        assert_eq!(of(&[follow(4, &[gone(1, 4), gone(2, 5)])]), "wrong-event");
    }
    let twice = [create(1, 1, 2), delete(1, 1), create(1, 2, 4), read(5, &[])];
    assert_eq!(judged(&twice), "lost-write");
    assert_eq!(judged(&[&[delete(1, 1)][..], &twice].concat()), "fine");
}

#[test]
fn a_lease_that_was_refused_has_no_keys() {
    let refusal = put(2, 91) + r#" -> {"refused":"no-lease"}"#;
    let of = |last| judged(&[grant(2, 1), create(1, 90, 2), refusal.clone(), last]);
    assert_eq!(of(read(3, &[])), "fine");
    assert_eq!(of(read(3, &[new(1, 90, 2)])), "lease-outlived");
}

#[test]
fn only_a_key_that_is_there_can_be_deleted() {
    let of = |value| {
        judged(&[
            delete(1, 1),
            lost(&put(value, 1)),
            follow(3, &[gone(1, 3)]),
            create(1, 2, 4),
        ])
    };
    assert_eq!(of(1), "fine");
    assert_eq!(of(2), "wrong-event");
}

#[test]
fn a_revoke_that_deletes_has_a_revision_of_its_own() {
    let of = |calls: [String; 2]| judged(&[[grant(3600, 1), create(1, 90, 2)], calls].concat());
    assert_eq!(of([revoke(3), create(2, 1, 4)]), "fine");
    assert_eq!(
        of([revoke(3), create(2, 1, 3)]),
        "revision-backwards revision-reused"
    );
    assert_eq!(of([create(2, 1, 3), revoke(3)]), "revision-reused");
}

#[test]
fn a_put_whose_revision_another_has_is_not_said_to_be_at_a_wrong_one() {
    let calls = [
        create(1, 1, 2),
        create(1, 2, 2),
        read(2, &[new(1, 1, 2)]),
        read(2, &[new(1, 2, 2)]),
    ];
    let Verdict::Fail(found) = RevisionOrder.check(&history_of(1000, &calls), Budget::default())
    else {
        panic!("two puts have one revision");
    };
    let wrong = found.iter().find(|it| it.code == "wrong-entry");
    let text = &wrong.expect("one read has the other entry").explanation;
    assert!(text.contains("at the same revision"), "{text}");
}

#[test]
fn a_seen_call_of_unknown_outcome_is_checked() {
    let of = |calls: &[String], entry| {
        judged(&[&[create(1, 1, 2)], calls, &[read(4, &[entry])]].concat())
    };
    let puts = [lost(&put(1, 2)), lost(&put(1, 3))];
    assert_eq!(of(&puts, entry(1, 2, (2, 4), 3)), "fine");
    assert_eq!(of(&puts[..1], entry(1, 2, (2, 4), 3)), "wrong-entry");
    assert_eq!(of(&puts, entry(1, 2, (2, 3), 3)), "wrong-entry");
    assert_eq!(of(&puts, new(1, 2, 4)), "lost-write");
    let second = || entry(1, 2, (2, 3), 2);
    assert_eq!(of(&[commit(1, 2, &[(1, 2)])], second()), "fine");
    assert_eq!(of(&[commit(1, 1, &[(1, 2)])], second()), "wrong-branch");
    assert_eq!(of(&[commit(1, 0, &[(1, 2)])], second()), "wrong-branch");
    assert_eq!(
        of(&[create(7, 1, 4), puts[0].clone()], second()),
        "revision-backwards"
    );
}

#[test]
fn a_lease_ends_neither_early_nor_never() {
    let early = [grant(2, 1), create(1, 90, 2), read(3, &[])];
    assert_eq!(judged_every(500, &early), "fine");
    assert_eq!(judged_every(400, &early), "lost-write");
    let mut late = vec![grant(2, 1), create(1, 90, 2)];
    late.extend(vec![read(2, &[new(1, 90, 2)]); 20]);
    assert_eq!(judged_every(10_000, &late), "overdue");
    assert_eq!(judged_every(20_000, &late), "lease-outlived");
    assert_eq!(judged_every(3_600_000, &late[..3]), "fine");
    late[10] = lost(&put(7, 1));
    assert_eq!(judged_every(20_000, &late), "overdue");
}

#[test]
fn silent_watches_are_no_evidence() {
    let both = [new(1, 1, 2), new(2, 2, 3)];
    let begin = [create(1, 1, 2), create(2, 2, 3), read(3, &both)];
    let of = |rest: &[String]| judged(&[&begin, rest].concat());
    assert_eq!(of(&[follow(2, &[]), create(3, 3, 4)]), "silent");
    assert_eq!(of(&[follow(4, &[]), create(3, 3, 4)]), "fine");
    assert_eq!(of(&[follow(2, &both[..1]), create(3, 3, 4)]), "fine");
    assert_eq!(of(&[follow(2, &both[..1])]), "silent");
    assert_eq!(of(&[follow(2, &[]), follow(2, &both)]), "fine");
}

#[test]
fn the_final_reads_give_a_lease_30_seconds_in_which_none_fails() {
    let mut calls = vec![grant(2, 1), create(1, 90, 2)];
    calls.extend(vec![read(2, &[new(1, 90, 2)]); 40]);
    assert_eq!(judged(&calls), "lease-outlived");
    assert_eq!(judged(&calls[..30]), "fine");
    assert_eq!(judged(&[&calls[..], &[create(2, 1, 3)]].concat()), "fine");
    calls[20] = lost(r#"range {"from":0,"to":5}"#);
    assert_eq!(judged(&calls), "overdue");
    calls.push(read(3, &[]));
    assert_eq!(judged(&calls), "fine");
}

#[test]
fn without_other_clients_each_revision_needs_a_cause_of_its_own() {
    let kept = [new(1, 90, 2)];
    for (cause, last, right) in [
        (lost(&put(7, 1)), read(3, &kept), "fine"),
        (lost(&put(7, 1)), read(4, &kept), "revision-skipped"),
        (lost(&put(1, 1)), read(3, &kept), "revision-skipped"),
        (lost(&put(2, 1)), read(3, &kept), "revision-skipped"),
        (delete(1, 1), read(3, &[]), "fine"),
        (delete(2, 7), read(3, &kept), "revision-skipped"),
        (revoke(3), read(3, &[]), "fine"),
        (revoke(3), read(4, &[]), "revision-skipped"),
    ] {
        let calls = [grant(3600, 1), create(1, 90, 2), cause, last];
        assert_eq!(
            judged_by(&GaplessRevisions, 1000, &calls),
            right,
            "{calls:?}"
        );
        assert_eq!(judged(&calls), "fine");
    }
}

#[test]
fn a_finding_does_not_list_the_changes_of_a_long_watch() {
    let (mut answer, watch) = (
        MvccReturn::default(),
        MvccCall::Follow {
            from: 0,
            to: 1,
            revision: 0,
        },
    );
    answer.found = vec![vec![Default::default(); 300]];
    assert!(describe(&watch, &answer).ends_with("→ 300 changes, from revision 0 to 0"));
}

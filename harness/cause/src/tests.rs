//! Compares the causes of flaws that look alike.

use super::{Likeness::*, *};

const WAL: &str = "{ fault: lose-unsynced, takes: [write wal] }";
const KILL: &str = "{ fault: kill }";
const CUT: &str = "{ fault: partition }";
const ERROR: &str = "{ fault: disk, how: write }";
const EMPTIED: &str = "{ fault: kill, after: truncate wal, at: [sync wal, rename snap.tmp] }";
const RENAMED: &str = "{ fault: kill, after: rename snap.tmp, at: [sync ., truncate wal] }";
const UNDONE: &str = "{ fault: lose-unsynced, takes: [rename snap.tmp] }";

fn cause(needs: &[&str], shows: &str, tested: bool) -> Cause {
    serde_yaml::from_str(&format!(
        "{{ needs: [{}], shows: {shows}, tested: {tested} }}",
        needs.join(", ")
    ))
    .unwrap()
}

#[test]
fn experiments_decide_and_not_symptoms() {
    for (known, found, shows, likeness) in [
        (&[WAL][..], &[WAL][..], "twice", Same),
        (&[WAL], &[ERROR], "lost", Other),
        (&[WAL], &[KILL, WAL], "lost", Among),
        (&[KILL], &[KILL, WAL], "lost", Perhaps),
        (&[KILL], &[WAL], "lost", Perhaps),
        (&[KILL, WAL], &[WAL], "lost", Other),
        (
            &["{ fault: kill, after: sync ., at: [write wal, sync wal] }"],
            &["{ fault: kill, after: sync ., at: [sync wal, write wal] }"],
            "lost",
            Same,
        ),
        (&[EMPTIED], &[RENAMED], "lost", Other),
        (&[EMPTIED], &[UNDONE], "lost", Other),
        (
            &[EMPTIED],
            &[
                "{ fault: maintenance, how: save }",
                "{ fault: kill, at: [sync wal] }",
            ],
            "stale",
            Same,
        ),
        (&[EMPTIED], &[KILL], "lost", Perhaps),
        (&[ERROR], &[ERROR, KILL], "lost", Same),
        (&[CUT], &[CUT], "lost", Same),
        (&[CUT], &[CUT], "stale", Perhaps),
        (&[CUT], &[KILL], "lost", Other),
        (&[], &[], "G2-item", Other),
    ] {
        assert_eq!(
            cause(known, "lost", true).compare(&cause(found, shows, true), &[]),
            likeness,
            "{known:?} {found:?}"
        );
    }
}

#[test]
fn a_finding_without_the_conditions_is_new_at_once() {
    for (known, had, likeness) in [
        (&[WAL][..], &[WAL][..], Same),
        (&[WAL], &[ERROR, WAL], Among),
        (&[WAL], &[ERROR, "{ fault: lose-unsynced }"], Other),
        (&[KILL, WAL], &[WAL, WAL], Other),
        (&[KILL, WAL], &[WAL, KILL], Other),
        (&[EMPTIED], &[UNDONE], Among),
        (&[KILL], &[KILL], Same),
        (
            &["{ fault: kill, at: [write wal, sync wal] }"],
            &[KILL],
            Same,
        ),
        (&[KILL], &[WAL], Among),
        (&["{ fault: terminate }"], &[KILL], Among),
        (
            &[WAL],
            &["{ fault: lose-unsynced, how: torn, takes: [write wal] }"],
            Among,
        ),
        (&[], &[CUT], Among),
        (&[EMPTIED], &[KILL], Perhaps),
        (&[EMPTIED], &[CUT], Other),
        (&[CUT], &[], Other),
    ] {
        let found = cause(had, "lost", false);
        assert_eq!(
            cause(known, "lost", true).compare(&found, &found.needs),
            likeness,
            "{known:?} {had:?}"
        );
    }
}

#[test]
fn last_words_belong_to_the_cause_and_a_first_start_covers_no_later_crash() {
    let crash = |need, says: &str, first_start| Cause {
        says: says.into(),
        first_start,
        ..cause(&[need], "crash", true)
    };
    assert!(!crash(WAL, "bad sum", false).is(&crash(WAL, "no header", false)));
    assert!(!crash(WAL, "bad sum", false).is(&crash(UNDONE, "bad sum", false)));
    assert!(crash(WAL, "bad sum", true).is(&crash(UNDONE, "bad sum", true)));
    assert!(!crash(WAL, "bad sum", true).is(&crash(WAL, "bad sum", false)));
}

#[test]
fn a_sentence_has_the_harm_and_claims_only_a_tested_cause() {
    let sentence = |tested| {
        let diagnosis = Diagnosis {
            cause: cause(&[KILL, WAL], "lost", tested),
            ..Diagnosis::default()
        };
        let harm = Harm::TakenBack;
        Occurrence {
            harm,
            diagnosis,
            ..Occurrence::default()
        }
        .sentence()
    };
    assert_eq!(
        sentence(true),
        "Data that was read is taken back after a kill, then a power loss that takes the unsynced writes to wal."
    );
    assert!(sentence(false).ends_with("a kill and a power loss (not yet shown to be the cause)."));
}

#[test]
fn untested_faults_of_one_kind_keep_what_tells_them_apart() {
    let words = cause(&[WAL, UNDONE], "lost", false).words();
    assert!(
        words.starts_with(
            "after a power loss that takes the unsynced writes to wal and another power loss "
        ),
        "{words}"
    );
}

#[test]
fn a_bug_without_faults_is_named_by_its_settings() {
    let mut seen = Occurrence {
        harm: Harm::Isolation,
        ..Occurrence::default()
    };
    seen.diagnosis.settings = vec!["locking=share".into(), "plan=index".into()];
    assert_eq!(
        seen.sentence(),
        "No order of the operations explains their answers without any fault, with locking=share and plan=index."
    );
}

#[test]
fn runs_that_share_no_fault_are_not_said_to_have_had_none() {
    let mut seen = Occurrence {
        had: vec![Need::new(Kind::Partition, "")],
        ..Occurrence::default()
    };
    seen.diagnosis.cause = Cause {
        says: "no-recovery".into(),
        ..cause(&[KILL], "no-progress", false)
    };
    seen.diagnosis.cause.narrow(&seen.had);
    assert!(
        seen.sentence()
            .contains("after faults that differ from run to run"),
        "{}",
        seen.sentence()
    );
}

#[test]
fn the_codes_of_harms_are_in_the_catalogue() {
    let rows = checkers::catalogue::rows();
    let seen = checkers::harm::SEEN.iter().map(|it| &it.0);
    for code in checkers::harm::CODES.iter().flat_map(|it| it.1).chain(seen) {
        assert!(rows.iter().any(|row| row.code == *code), "{code}");
    }
}

#[test]
fn an_untested_cause_covers_a_part_of_its_conditions_and_nothing_worse() {
    let known = cause(&[CUT, KILL], "lost", false);
    assert!(known.is(&cause(&[KILL], "lost", true)));
    assert!(!known.is(&cause(&[WAL], "lost", true)));
    assert!(!known.is(&cause(&[KILL], "twice", true)));
}

#[test]
fn our_own_names_split_no_cause_but_those_of_the_server_do() {
    let of = |(path, says): (&str, &str)| Cause {
        says: says.into(),
        ..cause(
            &[&format!("{{ fault: kill, at: ['write {path}'] }}")],
            "crash",
            true,
        )
    };
    let probe = (
        "js/schism/streams/schism_probe/meta.inf",
        "stream schism_probe is gone",
    );
    let table = ("schism/lists.ibd", "Table schism`.`lists is corrupted");
    for (one, other, is_same) in [
        (
            probe,
            (
                "js/schism/streams/KV_schism_registers/meta.inf",
                "stream schism_queue is gone",
            ),
            true,
        ),
        (
            probe,
            ("js/schism/streams/schism_probe/meta.sum", probe.1),
            false,
        ),
        (probe, (probe.0, "stream schism_probe is full"), false),
        (
            table,
            ("schism/ids.ibd", "Table schism`.`ids is corrupted"),
            true,
        ),
        (table, ("schism/lists.frm", table.1), false),
        (table, ("mysql/user.ibd", table.1), false),
        (
            ("f", "index lists_pkey is bad"),
            ("f", "index ids_pkey is bad"),
            true,
        ),
        (
            ("f", "index lists_pkey is bad"),
            ("f", "index pg_class is bad"),
            false,
        ),
    ] {
        let (one, other) = (of(one), of(other));
        assert_eq!(
            [one.is(&other), one.id("kv") == other.id("kv")],
            [is_same; 2],
            "{other:?}"
        );
    }
}

#[test]
fn untested_suspects_hide_no_other_fault_and_follow_no_wrong_answer() {
    let sentence = |harm, near: &[&str], had: &[&str], late: &[Kind]| {
        let mut seen = Occurrence {
            harm,
            had: cause(had, "", false).needs,
            late: late.to_vec(),
            ..Occurrence::default()
        };
        seen.diagnosis.cause = cause(near, "", false);
        seen.sentence()
    };
    let among = sentence(Harm::Lost, &[KILL], &[CUT, ERROR, KILL], &[]);
    assert!(among.contains("a kill (among 3 faults; not yet"), "{among}");
    let early = sentence(Harm::Lost, &[KILL, CUT], &[KILL, CUT], &[Kind::Partition]);
    assert!(early.contains("after a kill (not yet"), "{early}");
    let start = sentence(Harm::NoStart, &[KILL], &[WAL, KILL, KILL, KILL], &[]);
    assert!(
        start.contains("a power loss and a kill (not yet"),
        "{start}"
    );
}

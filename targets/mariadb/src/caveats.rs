//! The behaviour of MariaDB and MySQL that can explain a finding, with the findings and the faults to which each caveat applies.

use kit::{
    Caveat,
    caveat::{CRASHES, LOSS, Limits, OUTAGE, POWER_FAILURES, STALENESS},
};

use crate::{
    Isolation, Options, Writes,
    options::Flush,
    settings::{Settings, Tidb},
};

/// The findings that appear when a transaction overwrites a change that it has not seen.
const OVERWRITES: &[&str] = &[
    "lost-update",
    "counter-too-low",
    "wrong-total",
    "incompatible-order",
    "torn-appends",
    "internal",
    "fractured-read",
    "non-monotonic-view",
    "G0*",
    "G1c*",
    "G-single*",
];

/// The findings that appear when one statement sees a part of a transaction, or rows from different moments.
const TORN_READS: &[&str] = &[
    "wrong-total",
    "long-fork",
    "incomparable-reads",
    "causal-reverse",
    "sequential-violation",
    "aborted-read",
];

/// The other findings that appear when the statements of a transaction take effect one by one, and are never rolled back.
const UNISOLATED: &[&str] = &[
    "G*",
    "dirty-update",
    "dirty-read",
    "non-repeatable-read",
    "view-order",
    "atomic-view-order",
    "session-view-order",
    "pram-violation",
    "causality-violation",
    "prefix-violation",
    "snapshot-order*",
    "serial-order*",
    "predicate-write-skew",
    "negative-balance",
    "counter-too-high",
    "forked-cas",
    "duplicate-*",
    "order-reversed",
    "timestamp-backwards",
];

/// Returns the kinds of fault after which a server with these settings may have forgotten a commit.
pub(crate) fn forgetting(settings: &Settings) -> &'static [&'static str] {
    match settings.flush {
        Flush::Lazy => CRASHES,
        Flush::Commit if settings.unsynced.is_empty() => &[],
        Flush::Commit | Flush::Second => POWER_FAILURES,
    }
}

/// Returns the caveats for these options and settings.
pub(crate) fn all(options: &Options, settings: &Settings) -> Vec<Caveat> {
    let mut all = Vec::new();
    let late = "commits reach the disk after they are acknowledged: those of the last second may be lost, as documented";
    let late = Caveat::new(late).explains(LOSS);
    match settings.flush {
        Flush::Commit => {}
        Flush::Second => all.push(late.when(POWER_FAILURES, Limits::RECENT)),
        Flush::Lazy => all.push(late.when(CRASHES, Limits::RECENT)),
    }
    if options.isolation == Isolation::ReadUncommitted {
        let text = "at read uncommitted, a read may return a change that a crash then rolls back";
        let undone = Caveat::new(text).explains(LOSS).of_unacknowledged();
        all.push(undone.when(CRASHES, Limits::RECENT));
    }
    let mut add = |text: &str, findings: &[&[&str]], faults: &[&str]| {
        all.push(Caveat::new(text).explains(&findings.concat()).after(faults));
    };
    for setting in &settings.unsynced {
        let text = format!("{setting}: a power failure may lose or damage data, as documented");
        add(
            &text,
            &[LOSS, OUTAGE, &["corrupt-value", "wrong-total", "diverged"]],
            POWER_FAILURES,
        );
    }
    if let Some(group) = settings.group {
        let text = "a member may answer before it has applied all commits, or after the group has replaced it as the primary, as \
                    MySQL documents; group_replication_consistency = BEFORE prevents this";
        if !group.waits {
            add(text, &[STALENESS], &[]);
        }
    } else if settings.cluster && !(settings.reads_wait && settings.updates_wait) {
        let text = "nodes may answer before they have applied all commits, as Galera documents; to prevent this, use \
                    --set target.sync_wait=true";
        add(text, &[STALENESS], &[]);
    } else if settings.lags() {
        let text = "reads go to replicas, which may lag behind the primary, as MySQL documents";
        add(text, &[STALENESS], &[]);
    }
    if options.isolation == Isolation::ReadUncommitted {
        let text = "at read uncommitted, even a single statement sees changes that are not committed, as documented";
        add(text, &[TORN_READS], &[]);
    }
    let weak = matches!(
        options.isolation,
        Isolation::ReadUncommitted | Isolation::ReadCommitted
    );
    if options.writes == Writes::ReadThenUpdate && (weak || settings.tidb == Some(Tidb::Changes)) {
        let text = "clients read, compute and write back, which is not safe at this isolation level: updates may be lost, as documented";
        add(text, &[OVERWRITES], &[]);
    }
    if options.isolation == Isolation::RepeatableRead && settings.snapshot_isolation.is_none() {
        let text = "schism could not read the server's settings: if innodb_snapshot_isolation is on, the server promises snapshot \
                    isolation, which allows write skew";
        add(text, &[&["G2-item*", "G2-predicate*"]], &[]);
    }
    // With a binary log, a commit is on the disk before InnoDB shows it.
    if !settings.binary_log && settings.tidb.is_none() {
        let text = "InnoDB shows a commit to readers before its log is on the disk, and a crash may then undo it, as InnoDB's source \
                    says; this explains only the loss of writes whose outcome is unknown";
        let caveat = Caveat::new(text)
            .explains(LOSS)
            .when(CRASHES, Limits::RECENT);
        all.push(caveat.of_unacknowledged());
    }
    if let Some(engine) = &settings.plain_engine {
        let text =
            format!("the server's default storage engine is {engine}, which has no transactions");
        all.push(Caveat::new(&text).explains(&[OVERWRITES, TORN_READS, UNISOLATED].concat()));
        // Such an engine has no log either, so a crash can damage its tables.
        all.push(Caveat::new(text).after(CRASHES));
    }
    all
}

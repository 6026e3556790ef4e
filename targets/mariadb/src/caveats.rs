//! The behaviour of MariaDB that can explain a finding, with the findings and the faults to which each caveat applies.

use kit::{
    Caveat,
    caveat::{CRASHES, LOSS, POWER_FAILURES, STALENESS},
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

/// Returns the caveats for these options and settings.
pub(crate) fn all(options: &Options, settings: &Settings) -> Vec<Caveat> {
    let mut all = Vec::new();
    let mut add = |text: &str, findings: &[&[&str]], faults: &[&str]| {
        all.push(Caveat::new(text).explains(&findings.concat()).after(faults));
    };
    let late = "commits reach the disk after they are acknowledged: those of the last second may be lost, as MariaDB documents";
    match settings.flush {
        Flush::Commit => {}
        Flush::Second => add(late, &[LOSS], POWER_FAILURES),
        Flush::Lazy => add(late, &[LOSS], CRASHES),
    }
    if settings.cluster && !(settings.reads_wait && settings.updates_wait) {
        let text = "nodes may answer before they have applied all commits, as Galera documents; to prevent this, use \
                    --set target.sync_wait=true";
        add(text, &[STALENESS], &[]);
    }
    if options.isolation == Isolation::ReadUncommitted {
        let text = "at read uncommitted, even a single statement sees changes that are not committed, as MariaDB documents";
        add(text, &[TORN_READS], &[]);
        let text = "at read uncommitted, a read may return a change that a crash then rolls back";
        add(text, &[LOSS], CRASHES);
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
        add(text, &[&["G2-item*"]], &[]);
    }
    if let Some(engine) = &settings.plain_engine {
        let text =
            format!("the server's default storage engine is {engine}, which has no transactions");
        all.push(Caveat::new(text));
    }
    all
}

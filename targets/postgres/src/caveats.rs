//! The behaviour of PostgreSQL that can explain a finding, with the findings and the faults to which each caveat applies.

use kit::{
    Caveat,
    caveat::{CRASHES, HARDSHIPS, LOSS, Limits, OUTAGE, POWER_FAILURES, STALENESS, STOPS},
};

/// Returns the kinds of fault that can end a primary, so that it starts again or is replaced.
pub(crate) fn restarts() -> Vec<&'static str> {
    let chores = &["upgrade", "move-leader", "maintenance"];
    [CRASHES, STOPS, chores, HARDSHIPS].concat()
}

/// Returns the caveat for commits that wait for no standby. `failovers` are the kinds of fault after which a standby may take over.
pub(crate) fn asynchronous(failovers: &[&str]) -> Caveat {
    let text = "replication is asynchronous: acknowledged writes may be lost when the primary fails, as PostgreSQL documents";
    Caveat::new(text)
        .explains(LOSS)
        .when(failovers, Limits::FAILOVER)
}

/// Returns the caveat for commits that wait for standbys (PostgreSQL's documentation, "Synchronous Replication", "Planning for
/// High Availability"). One of `faults` is needed for the restart and the failover.
pub(crate) fn unacknowledged(faults: &[&str]) -> Caveat {
    let text = "when a primary restarts, it shows the commits that were still waiting for a standby, and a later failover may lose \
                them, as PostgreSQL documents; this explains only the loss of writes whose outcome is unknown";
    let caveat = Caveat::new(text).explains(LOSS).after(faults);
    caveat.of_unacknowledged()
}

/// Returns the caveats for reads from standbys.
pub(crate) fn standby_reads() -> [Caveat; 2] {
    let lag = "reads go to standbys, which may lag behind the primary, as PostgreSQL documents";
    let order = "a standby shows commits in the order of the log, but the primary may show concurrent commits in another order";
    let forks = [
        "long-fork",
        "G-nonadjacent*",
        "snapshot-order",
        "prefix-violation",
        "incomparable-reads",
    ];
    [
        Caveat::new(lag).explains(STALENESS),
        Caveat::new(order).explains(&forks),
    ]
}

/// Returns the caveat for clients that read, compute and write back at read committed.
pub(crate) fn read_then_update() -> Caveat {
    let text = "clients read, compute and write back, which is not safe at read committed: updates may be lost, as documented";
    Caveat::new(text).explains(&[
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
    ])
}

/// Returns the caveat for a server with `synchronous_commit = off`.
pub(crate) fn unflushed() -> Caveat {
    let text = "synchronous_commit is off: a crash may lose the latest acknowledged commits, as PostgreSQL documents";
    Caveat::new(text)
        .explains(LOSS)
        .when(CRASHES, Limits::RECENT)
}

/// Returns the caveat for a server with `synchronous_commit = remote_write`.
pub(crate) fn unflushed_standbys() -> Caveat {
    let text = "synchronous_commit is remote_write: a standby that loses power may lose commits that it acknowledged, as \
                PostgreSQL documents";
    Caveat::new(text)
        .explains(LOSS)
        .when(POWER_FAILURES, Limits::NONE.grace(30))
}

/// Returns the caveat for a server on which `setting` is off, which is `fsync` or `full_page_writes`.
pub(crate) fn unsynced(setting: &str) -> Caveat {
    let text = format!(
        "{setting} is off: a power failure may lose or damage data, as PostgreSQL documents"
    );
    let damage = ["corrupt-value", "wrong-total", "diverged"];
    let caveat = Caveat::new(text).explains(LOSS).explains(OUTAGE);
    caveat.explains(&damage).after(POWER_FAILURES)
}

//! The weaknesses that NATS documents, each with the findings, faults and versions for which it matters.

use kit::{
    Caveat, Excuse, Excused,
    caveat::{DEPOSING, LOSS, Limits, POWER_FAILURES, STALENESS},
};

use crate::health::DISABLED;

/// The first version with the setting `sync_interval`.
pub(crate) const SYNCS: &str = "2.10";

/// Returns the caveats for streams with this number of replicas. `interval` is the option `sync_interval`, or `None` for servers
/// that other people run: these do not show the setting to an ordinary client.
pub(crate) fn all(interval: Option<&str>, replicas: usize) -> Vec<Caveat> {
    // A server loses the end of its Raft log too. It may then disagree with the others, or fail to catch up.
    let unsynced = |text: &str| {
        let caveat = Caveat::new(text).explains(LOSS);
        match replicas {
            1 => caveat
                .explains(&["no-recovery"])
                .when(POWER_FAILURES, Limits::UNTIL_HEALED),
            _ => caveat
                .explains(&["diverged", "no-recovery"])
                .after(POWER_FAILURES),
        }
    };
    let old = "NATS before 2.10 cannot write to disk before it acknowledges: the last messages may be lost in a power failure";
    let old = unsynced(old).before(SYNCS);
    let usual = "unless `sync_interval` is `always`, messages reach the disk after they are acknowledged: the last ones may be lost in a power failure";
    let mut all = match interval {
        Some("always") => Vec::new(),
        Some("") => vec![old],
        Some(interval) => vec![unsynced(&format!(
            "messages reach the disk up to {interval} after they are acknowledged: the last ones may be lost in a power failure"
        ))],
        None => vec![old, unsynced(usual).since(SYNCS)],
    };
    if replicas > 1 {
        let stale = "a leader answers reads without asking the other servers, so a leader that was replaced may return old values";
        let cas = "in a cluster, NATS before 2.9.21 can accept two concurrent compare-and-sets on the same revision (nats-server issue 4320)";
        let forks = [
            "forked-cas",
            "no-order-for-key",
            "not-linearizable",
            "non-linearizable",
        ];
        // "Key/Value Store" guarantees monotonic reads, but not that a client reads its own writes. A client that misses its own
        // write also leaves the key without an order.
        let mut missed = Vec::from_iter(STALENESS.iter().copied().chain(["no-order-for-key"]));
        missed.retain(|code| *code != "reads-went-back");
        let replacing = [DEPOSING, &["move-leader", "membership"]].concat();
        all.push(
            Caveat::new(stale)
                .explains(&missed)
                .when(&replacing, Limits::UNTIL_HEALED),
        );
        all.push(
            Caveat::new(cas)
                .explains(&forks)
                .when_concurrent("cas")
                .before("2.9.21"),
        );
    }
    all
}

/// Returns the failures that are part of the design of NATS. Sources: `handleOutOfSpace` in server/jetstream.go, and
/// `setWriteErrLocked` in server/stream.go.
pub(crate) fn excuses() -> Vec<Excuse> {
    let why = "after a failed write, a server turns JetStream or the stream off until an operator restarts it";
    let excuse =
        Excuse::new(Excused::Outage, why).after(&["disk", "fill", "read-only", "descriptors"]);
    vec![excuse.saying(format!(
        "{DISABLED}|JetStream out of .*resources, will be DISABLED|[Cc]ritical write error|{NOT_RESTORED}"
    ))]
}

/// The line of a server that has started without a stream because of an error of its disk. The next start restores the stream.
const NOT_RESTORED: &str = "Error recreating stream .*: (input/output error|no space left on device|read-only file system|too many open files|storage directory is not writable)";

/// Returns the patterns of log lines with which a server says that its copy of a stream or of a Raft log is wrong.
pub(crate) fn leads() -> Vec<String> {
    let all = [
        "Resetting stream cluster state",
        "Detected bad stream state",
        "Wrong index, ae is",
        "checksums (do|did) not match",
    ];
    all.map(str::to_owned).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_may_stay_off_after_an_error_of_the_disk_but_not_for_another_reason() {
        let says = regex::Regex::new(excuses()[0].says.as_deref().unwrap()).unwrap();
        let excused = |why| says.is_match(&format!("Error recreating stream \"s\": {why} (10077)"));
        assert!(excused("remove msgs/2.blk: input/output error"));
        assert!(excused("storage directory is not writable"));
        assert!(!excused("storage directory is not a directory"));
        assert!(!excused("corrupt state file"));
    }

    #[test]
    fn only_a_power_failure_of_an_old_version_excuses_a_loss_at_the_default_settings() {
        let caveats = all(Some(""), 3);
        let mut of_loss = caveats
            .iter()
            .filter(|c| c.explains.iter().any(|code| code == "lost-element"));
        let caveat = of_loss.next().expect("a caveat");
        assert_eq!(caveat.before.as_deref(), Some("2.10"));
        assert_eq!(caveat.after, POWER_FAILURES);
        assert_eq!(of_loss.next(), None);
        assert_eq!(all(Some("always"), 1), []);
    }
}

//! The weaknesses that RabbitMQ documents, each with the findings, faults and settings for which it matters.

use std::collections::BTreeMap;

use kit::{
    Caveat, Excuse, Excused,
    caveat::{FAILURES, Limits, POWER_FAILURES},
};

use crate::{Options, PartitionHandling, Queues, expressions::SPLIT};

/// The kinds of fault that can make running nodes take each other for dead: those of `DEPOSING` that can silence a node, and not only slow it.
const SPLITTING: &[&str] = &["partition", "packets", "pause", "freeze"];
/// The findings of the workloads `queue` and `consumers` for a loss. The workload `log` has other findings, and does not use `Options::queues`.
const LOST_MESSAGE: &[&str] = &["lost-message", "not-redelivered"];
/// The findings of the workload `log` for a loss.
const LOST_FROM_LOG: &[&str] = &[
    "lost-write",
    "inconsistent-offsets",
    "poll-skip",
    "int-poll-skip",
    "nonmonotonic-poll",
    "int-nonmonotonic-poll",
];

/// Returns what a reader of a report must know before blaming RabbitMQ. `several` says whether there is a cluster.
pub(crate) fn all(options: &Options, several: bool) -> Vec<Caveat> {
    // Source: "Streams", "Data Safety when using Streams".
    let streams = "streams confirm messages before they reach the disk: the last ones may be lost in a power failure, as RabbitMQ documents";
    let streams = Caveat::new(streams)
        .explains(LOST_FROM_LOG)
        .when(POWER_FAILURES, Limits::UNTIL_HEALED);
    let lost = |text: &str| Caveat::new(text).explains(LOST_MESSAGE);
    let mut all = vec![streams];
    match options.queues {
        // Quorum queues lose no messages, no matter how partitions are handled.
        Queues::Quorum => {}
        _ if !several => {}
        Queues::Mirrored => {
            if options.partition_handling != PartitionHandling::PauseMinority {
                all.push(lost(
                    "mirrored queues keep working on both sides of a partition, and messages that one side acknowledged may be lost, as RabbitMQ documents",
                ).after(SPLITTING));
            }
            all.push(lost(
                "mirrored queues may lose acknowledged messages when nodes fail, as RabbitMQ documents: use quorum queues instead",
            ).when(FAILURES, Limits::NONE.grace(30)));
        }
        Queues::Classic => all.push(lost(
            "the messages of a classic queue are on one node, and are unavailable while that node is down or unreachable, and lost with its data",
        ).when(FAILURES, Limits::FAILOVER).when(&[POWER_FAILURES, &["membership", "corrupt", "disk"]].concat(), Limits::UNTIL_HEALED)),
    }
    all
}

/// Returns what the user's settings give up.
pub(crate) fn of_settings(settings: &BTreeMap<String, String>) -> Option<Caveat> {
    let text = "with `wal_sync_method` set to `none`, quorum queues confirm messages before they reach the disk: the last ones may be lost in a power failure";
    let method = settings.get("advanced.ra.wal_sync_method")?;
    (method == "none").then(|| {
        Caveat::new(text)
            .explains(LOST_MESSAGE)
            .after(POWER_FAILURES)
    })
}

/// Returns the failures that are part of RabbitMQ's design.
pub(crate) fn excuses(options: &Options) -> Vec<Excuse> {
    let why = "with `cluster_partition_handling = ignore`, a split cluster stays split until an operator restarts one side";
    let split = Excuse::new(Excused::Outage, why)
        .after(SPLITTING)
        .saying(SPLIT);
    Vec::from_iter((options.partition_handling == PartitionHandling::Ignore).then_some(split))
}

/// Returns the patterns of log lines that suggest a bug: a failed match, which is Erlang's assertion, and the errors with which
/// Ra, the Raft library of quorum queues, reports a damaged log or two leaders in one term.
pub(crate) fn leads() -> Vec<String> {
    let all = [
        "exception error: no (match of right hand side|function clause matching|case clause matching)",
        "wal_checksum_validation_failure",
        "leader_saw_append_entries_rpc_in_same_term",
    ];
    all.map(str::to_owned).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_explains_a_message_that_a_quorum_queue_lost() {
        let explains = |queues, several| {
            let options = Options {
                queues,
                ..Options::default()
            };
            all(&options, several)
                .iter()
                .any(|caveat| caveat.explains.contains(&"lost-message".to_owned()))
        };
        assert!(!explains(Queues::Quorum, true) && !explains(Queues::Mirrored, false));
        assert!(explains(Queues::Mirrored, true));
        assert_eq!(excuses(&Options::default()), []);
    }
}

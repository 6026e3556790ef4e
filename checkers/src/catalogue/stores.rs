//! The anomalies of predicates, of stores with revisions, of consumers and of durability, as rows of the catalogue.

use super::Row;
use crate::txn::{CycleKind, Shown, Tier};

pub(super) fn durability() -> Vec<Row> {
    let row = |code, name, words, example, causes| Row {
        code,
        name,
        words,
        example,
        excluded_by: vec!["durable"],
        causes,
        source: "Härder & Reuter 1983",
    };
    vec![
        row(
            "lost-write",
            "a write that is gone for good",
            "the final reads lack an acknowledged write on every node, for the whole recovery time",
            "append x 1 · heal · r x → [], again and again",
            "an acknowledgement before the sync; a failover to a replica that lags; a recovery that skips a part of the log",
        ),
        row(
            "wrong-balance",
            "a balance that the transfers do not leave",
            "the total is right in the end, but an account lacks an acknowledged transfer, or has one too many",
            "read → 100, 100 · transfer 5 · heal · read → 100, 100",
            "a return to an earlier state; a transaction that is retried after it has committed",
        ),
    ]
}

pub(super) fn predicates() -> Vec<Row> {
    const STALE: &str = "reads from a replica or a snapshot that lags";
    const LOCKS: &str = "locks on rows, but not on the gaps between them; an index that is read without the snapshot of its table";
    let row = |shown: Shown, words, example, causes| Row {
        code: shown.names().0,
        name: shown.names().1,
        words,
        example,
        excluded_by: shown.weakest(),
        causes,
        source: "Adya 1999, 3.1.4 and 3.2.3",
    };
    let cycle = |kind, tier, words, example, causes| {
        row(Shown::Phantom(kind, tier), words, example, causes)
    };
    vec![
        row(
            Shown::WrongMatch,
            "a read returned a row twice, or one that does not meet its condition",
            "T1: insert row 1 with 5 · T2: values from 6 → row 1",
            "an index that disagrees with its table",
        ),
        Row {
            code: "missed-row",
            name: "a row that a read passed over",
            words: "a read lacked a row that matched and that nobody changed, although it saw the transaction that inserted the row",
            example: "T1: insert rows 1 and 2, ends · T2: rows 0 to 9 → row 1",
            excluded_by: vec!["complete scans"],
            causes: "a scan that ends at a deleted row; an index that lacks an entry",
            source: "docs/reference/checks.md",
        },
        cycle(
            CycleKind::GSingle,
            Tier::Plain,
            "a transaction missed a row that matched its condition, but also depends on the writer of that row",
            "T1: rows 0 to 9 → none, rows 0 to 9 → row 1 · T2: insert row 1",
            LOCKS,
        ),
        cycle(
            CycleKind::GSingle,
            Tier::Session,
            "a process missed a row that it had written or seen before",
            "process 1: insert row 1, then rows 0 to 9 → none",
            STALE,
        ),
        cycle(
            CycleKind::GSingle,
            Tier::Realtime,
            "a transaction missed a row that was acknowledged before it began",
            "T1: insert row 1, ends · T2: rows 0 to 9 → none",
            "a lost write; a replica or an index that lags",
        ),
        cycle(
            CycleKind::GNonadjacent,
            Tier::Plain,
            "transactions saw independent inserts in opposite orders",
            "T1: insert row 1 · T2: insert row 2 · T3: rows 0 to 9 → row 1 · T4: rows 0 to 9 → row 2",
            "sites or shards that commit without a common order",
        ),
        cycle(
            CycleKind::GNonadjacent,
            Tier::Session,
            "transactions saw inserts in opposite orders, given the order of a session",
            "process 1: row 1 → found, then row 2 → none · process 2: row 2 → found, then row 1 → none",
            STALE,
        ),
        cycle(
            CycleKind::GNonadjacent,
            Tier::Realtime,
            "transactions saw inserts in opposite orders, given their real-time order",
            "T1: row 1 → found, ends · T2: row 2 → none · T3: row 2 → found, row 1 → none, concurrently",
            STALE,
        ),
        cycle(
            CycleKind::G2Item,
            Tier::Plain,
            "transactions each missed the other's effect, and one of them missed a row that matched its condition",
            "T1: rows 0 to 9 → none, insert row 1 · T2: rows 0 to 9 → none, insert row 2",
            "snapshot isolation where serializability was expected; no locks on predicates",
        ),
        cycle(
            CycleKind::G2Item,
            Tier::Session,
            "transactions missed each other's rows in a cycle, and one step of it is the order of a session",
            "process 1: insert row 1, then row 2 → none · T3: row 1 → none, insert row 2",
            STALE,
        ),
        cycle(
            CycleKind::G2Item,
            Tier::Realtime,
            "transactions missed each other's rows in a cycle, and one step of it is real-time order",
            "T1: insert row 1, ends · T2: row 2 → none · T3: row 1 → none, insert row 2, concurrently",
            STALE,
        ),
    ]
}

pub(super) fn revisions() -> Vec<Row> {
    let row = |code, name, words, example, causes| Row {
        code,
        name,
        words,
        example,
        excluded_by: vec!["revisions"],
        causes,
        source: "etcd's documentation, \"API guarantees\"",
    };
    const RESTART: &str =
        "a member that lost changes in a crash, or took its revision from a compacted store";
    vec![
        row(
            "revision-backwards",
            "the revision went back",
            "an operation was answered with an older revision than one that ended before it began, or made a change without a newer one",
            "put → revision 7 · then read → revision 6",
            RESTART,
        ),
        row(
            "revision-reused",
            "a revision was given twice",
            "two operations changed keys at the same revision",
            "put 1 → revision 7 · put 2 → revision 7",
            RESTART,
        ),
        Row {
            excluded_by: vec!["gapless"],
            ..row(
                "revision-skipped",
                "a revision without a change",
                "the store has no other clients, and reached a revision that no operation and no end of a lease can have made",
                "put → revision 3 · the next put → revision 6",
                "a member that applies a part of its log again after a crash",
            )
        },
        row(
            "lost-write",
            "a change is missing",
            "the state at a revision lacks a change of that or an earlier revision",
            "delete key 1 → revision 7 · read at revision 8 → 1=5@6",
            "a compaction or a defragmentation that drops the wrong entry; a member whose data differ",
        ),
        row(
            "wrong-entry",
            "an entry that the key did not have",
            "an entry has other revisions, another version or another lease than its put can have given it, or was not asked for",
            "put 1=5 → revision 7 · read → 1=5@8",
            "a change that was applied twice after a restart",
        ),
        row(
            "phantom-value",
            "value from nowhere",
            "a key had a value that nobody had tried to put",
            "read → 1=5@7",
            "damaged data",
        ),
        row(
            "aborted-read",
            "a refused change took effect",
            "a key had a value from an operation that failed, was refused, or whose condition was false",
            "commit (put 1=5, read at revision 999) → refused · read → 1=5@7",
            "a transaction that is checked while it is applied, and not before",
        ),
        row(
            "wrong-branch",
            "a transaction decided against its condition",
            "a transaction committed although its own read or the known changes show the condition to be false, or the other way round",
            "commit if key 1 is of revision 6 → committed, 1=5@7",
            "a condition that is evaluated on an old state",
        ),
        row(
            "wrongly-accepted",
            "an operation that had to be refused",
            "an operation was carried out although it changes a key twice, or needs a revision or a lease that does not exist",
            "compact to revision 7 · then read at revision 6 → an answer",
            "a compaction or a revocation that a restart forgot",
        ),
        row(
            "wrongly-refused",
            "a refusal without a reason",
            "an operation was refused for a revision or a lease that must exist",
            "grant lease 3 for an hour · then put with lease 3 → refused",
            RESTART,
        ),
        row(
            "lease-outlived",
            "a key outlived its lease",
            "a key was there after its lease had been revoked or refused, or long after the lease's time although no operation failed: five minutes, or 30 seconds of final reads",
            "put 1=5 with lease 3 · revoke lease 3 → revision 8 · read at revision 8 → 1=5@7",
            "keys that are not attached to their leases again after a restart",
        ),
        row(
            "missed-event",
            "a watch skipped a change",
            "a watch showed a change, but not an earlier one that it covers",
            "delete key 1 → revision 7 · put 2=5 → revision 8 · watch from revision 7 → 2=5@8",
            "a compaction that removes a deletion at its own revision",
        ),
        row(
            "wrong-event",
            "a watch showed a change that it should not",
            "a watch showed a change twice, out of order, outside of its range, or a deletion that nobody made",
            "watch from revision 7 → 1=5@8, 1=4@7",
            "a watch that begins anew after a snapshot",
        ),
    ]
}

pub(super) fn consumers() -> Vec<Row> {
    let row = |code, name, words, example, causes| Row {
        code,
        name,
        words,
        example,
        excluded_by: vec!["redelivery"],
        causes,
        source: "at-least-once delivery, as NATS, Kafka and RabbitMQ document it",
    };
    vec![
        row(
            "not-redelivered",
            "a message never came again",
            "a consumer gave a message back, or gave up its connection without acknowledging it, and nobody was given that message again",
            "fetch → [1, 2] · ack 2 · reconnect · fetch → [], for 40 s",
            "an acknowledgement that is taken for all earlier messages; a new leader that lacks the state of a consumer; a limit on deliveries",
        ),
        row(
            "lost-message",
            "lost message",
            "an accepted message was never delivered",
            "publish 1 · fetch → [], for 40 s",
            "an acknowledgement before the message is on disk or on a majority; a consumer that is stuck",
        ),
        Row {
            excluded_by: vec!["final-acks", "final-acks-with-prefetch"],
            source: "NATS, \"Exactly Once Semantics\"; Kafka, KIP-932",
            ..row(
                "duplicate-delivery",
                "message delivered after its acknowledgement",
                "the server confirmed an acknowledgement, and a later fetch was given the message again",
                "fetch → [1] · ack 1 ok · fetch → [1]",
                "a confirmation before the acknowledgement is on disk or on a majority; a consumer whose state was lost",
            )
        },
        row(
            "future-read",
            "message delivered before it was sent",
            "a fetch ended with a message before its publish began",
            "fetch → [1], ends · publish 1",
            "messages left over from an earlier run; an answer that is attributed to the wrong operation",
        ),
    ]
}

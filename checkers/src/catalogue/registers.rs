//! Describes the anomalies that violate the linearizability of a single object, such as a register. Each anomaly is a row of the
//! catalogue. `schism explain CODE` prints the row for a code.

use super::Row;

pub(super) fn rows() -> Vec<Row> {
    let row = |code, name, words, example, causes, source| Row {
        code,
        name,
        words,
        example,
        excluded_by: vec!["linearizable"],
        causes,
        source,
    };
    const HERLIHY: &str = "Herlihy & Wing 1990, 2";
    const ZONES: &str = "Gibbons & Korach 1997, 4 (zones)";
    vec![
        row(
            "stale-read",
            "stale read",
            "a read returned a value that had been replaced before the read began",
            "write 1, write 2, both acknowledged · read → 1",
            "reads from a replica, or from a leader that has not noticed it was deposed; a cache",
            ZONES,
        ),
        row(
            "lost-write",
            "lost write",
            "an acknowledged write disappeared, although nothing replaced it",
            "write 1, write 2, both acknowledged · read → 1, read → 1",
            "an acknowledgement before the write is durable or replicated; a failover that drops the end of a log",
            ZONES,
        ),
        row(
            "non-monotonic-read",
            "read inversion",
            "a read saw an older value than a read that came before it",
            "write 2 still running · read → 2, then read → 1",
            "successive reads that are answered by different replicas",
            "Lamport 1986 (regular, not atomic)",
        ),
        row(
            "lost-update",
            "lost update",
            "a compare-and-set replaced a value that had already been replaced",
            "write 1, write 2, cas 1→3, all acknowledged",
            "a comparison with a stale copy; a check and a write that are not atomic",
            HERLIHY,
        ),
        row(
            "forked-cas",
            "two compare-and-sets from one value",
            "two compare-and-sets both replaced a value that had been written only once",
            "write 1 · cas 1→2 ok · cas 1→3 ok",
            "two leaders; a check and a write that are not atomic",
            HERLIHY,
        ),
        row(
            "false-refusal",
            "refusal that cannot be true",
            "an operation was refused because its key did not exist or held another value, although the key certainly existed or held that value",
            "write 3, acknowledged · cas 3→4 fails with precondition-failed",
            "a comparison with a stale copy; values of different types are compared; a conflict or a timeout is reported with the wrong error",
            "Maelstrom, doc/protocol.md, Errors",
        ),
        row(
            "aborted-read",
            "aborted read",
            "a read returned a value whose write was reported as failed",
            "write 1 fails · read → 1",
            "an operation reported as failed although it took effect; a retry after a failure",
            "Adya 1999, 4.2.1 (G1a), applied to single writes",
        ),
        row(
            "future-read",
            "read of a later write",
            "a read returned a value before its write was invoked",
            "read → 1, ends · write 1",
            "an answer that is attributed to the wrong operation; a client that silently retries an operation",
            HERLIHY,
        ),
        row(
            "phantom-value",
            "value from nowhere",
            "a read returned a value that nobody ever tried to write",
            "read → 7, and no write of 7",
            "corruption; a decoding error; data left over from an earlier run",
            HERLIHY,
        ),
        row(
            "not-linearizable",
            "no order explains the operations",
            "the operations on an object (of any type) have no order that both respects real time and explains their results",
            "enqueue 1, enqueue 2, in this order · dequeue → 2 · dequeue → 1",
            "replicas that apply operations in different orders; answers sent before an operation took effect, or long after",
            HERLIHY,
        ),
        row(
            "non-linearizable",
            "no order explains the operations",
            "no order of the operations that respects real time explains what was returned",
            "write 1, write 2 overlap · read → 1 · read → 2 · read → 1",
            "any cause of the other register anomalies, when values were written more than once and no simpler anomaly can be identified",
            HERLIHY,
        ),
    ]
}

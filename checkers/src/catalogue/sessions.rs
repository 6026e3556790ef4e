//! The catalogue's entries for anomalies that a client can see when it reads registers within one session. `schism explain CODE`
//! prints these entries.

use super::Row;

pub(super) fn rows() -> Vec<Row> {
    let row = |code, name, words, example, excluded_by: &[&'static str], causes, source| Row {
        code,
        name,
        words,
        example,
        excluded_by: excluded_by.to_vec(),
        causes,
        source,
    };
    const REPLICAS: &str = "a session that moves to a replica which has not caught up; a cache";
    const ORDER: &str = "replication that does not preserve the order of a client's writes; timestamps from clocks that disagree";
    const TERRY: &str = "Terry et al. 1994, 3";
    vec![
        row(
            "own-write-missed",
            "own write not read",
            "a session read a value that is older than its own last write",
            "process 1: write 1, then read → nothing",
            &["read-your-writes"],
            REPLICAS,
            TERRY,
        ),
        row(
            "reads-went-back",
            "reads that went back",
            "a session read a value, then another, and then the first again",
            "process 1: read → 1, then read → 2, then read → 1",
            &["monotonic-reads"],
            REPLICAS,
            TERRY,
        ),
        row(
            "writes-out-of-order",
            "writes seen out of order",
            "a session read the later of two writes of another session, and then the earlier one",
            "process 1: write 1, then write 2 · process 2: read → 2, then read → 1",
            &["monotonic-writes"],
            ORDER,
            TERRY,
        ),
        row(
            "write-before-its-cause",
            "write seen before its cause",
            "a session read a value and then an older one, although the writer of the newer value had read the older one before writing",
            "process 1: write 1 · process 2: read → 1, then write 2 · process 3: read → 2, then read → 1",
            &["writes-follow-reads"],
            ORDER,
            TERRY,
        ),
        row(
            "no-order-for-session",
            "session without an order of writes",
            "no order of all writes explains what one session read, if the writes of each session keep their order",
            "process 1: write x 1, then write y 1 · process 2: read y → 1, then read x → nothing",
            &["pram"],
            ORDER,
            "Lipton & Sandberg 1988",
        ),
        row(
            "no-causal-order-for-session",
            "session without a causal order",
            "no order of all writes explains what one session read, if each write comes after everything that its \
             session had already seen",
            "process 1: write x 1 · process 2: read x → 1, then write y 1 · process 3: read y → 1, then read x → nothing",
            &["causal"],
            "replication that does not track what a write depends on",
            "Ahamad et al. 1995; Bouajjani et al. 2017",
        ),
        row(
            "no-order-for-key",
            "key without an order",
            "no order of a key's reads and writes agrees with the order of every session",
            "write 1 · write 2 · process 3: read → 1, then read → 2 · process 4: read → 2, then read → 1",
            &["sequential-keys"],
            "writes applied in different orders on different replicas",
            "Lamport 1979, applied to one location",
        ),
    ]
}

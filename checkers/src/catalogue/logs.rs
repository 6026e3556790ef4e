//! Describes the anomalies of message logs, such as Kafka's. The descriptions are part of the catalogue of anomalies, which
//! `schism explain CODE` prints.

use super::Row;

pub(super) fn rows() -> Vec<Row> {
    const KAFKA: &str = "Jepsen, the kafka workload";
    let row = |code, name, words, example, causes| Row {
        code,
        name,
        words,
        example,
        excluded_by: vec!["log"],
        causes,
        source: KAFKA,
    };
    const ELECTION: &str = "a new leader that lacks messages acknowledged by the old one";
    const RESUMED: &str = "a consumer that resumes at another offset after a lost connection; offsets that were committed too early or too late";
    const UNCOMMITTED: &str = "consumers that see what is not committed yet";
    vec![
        row(
            "lost-write",
            "lost message",
            "an acknowledged message was never polled, although consumers went past its offset",
            "send 7 ok at 0, send 8 ok at 1 · poll from the start → 8@1",
            ELECTION,
        ),
        Row {
            excluded_by: vec!["resumable"],
            source: "Maelstrom, the kafka workload",
            ..row(
                "offset-ahead",
                "committed offset that nobody committed",
                "a node listed a committed offset beyond all commits, so a consumer that resumes there skips messages",
                "commit 3 ok · list committed offsets → 8",
                "the end of the log is listed instead of the commit; the offsets of different logs are mixed up",
            )
        },
        Row {
            excluded_by: vec!["resumable"],
            source: "Maelstrom, the kafka workload",
            ..row(
                "offset-forgotten",
                "forgotten committed offset",
                "a node listed an older committed offset, or none, long after it had acknowledged a commit",
                "commit 3 ok on n1 · two seconds pass · list committed offsets on n1 → none",
                "commits are acknowledged but not stored; only the first commit of a log is stored",
            )
        },
        row(
            "duplicate-message",
            "duplicate message in a log",
            "a message that was sent once is at two offsets",
            "send 7 ok at 0 · poll → 7@0 7@1",
            "a retry of a send that is not idempotent",
        ),
        row(
            "inconsistent-offsets",
            "two messages at one offset",
            "clients saw different messages at the same offset of a log",
            "send 7 ok at 0 · poll → 8@0",
            ELECTION,
        ),
        row(
            "poll-skip",
            "skipped message",
            "a consumer with assigned logs skipped a message that another consumer got",
            "poll → 7@0 · poll → 9@2, and 8@1 was polled elsewhere",
            RESUMED,
        ),
        row(
            "int-poll-skip",
            "message skipped within an operation",
            "the answer to one operation skips a message that another consumer got",
            "poll → 7@0 9@2, and 8@1 was polled elsewhere",
            RESUMED,
        ),
        row(
            "nonmonotonic-poll",
            "log polled backwards",
            "a consumer with assigned logs got an offset that was not higher than the previous one",
            "poll → 8@1 · poll → 7@0",
            RESUMED,
        ),
        row(
            "int-nonmonotonic-poll",
            "log polled backwards within an operation",
            "the answer to one operation has an offset that is not higher than the previous one",
            "poll → 8@1 7@0",
            RESUMED,
        ),
        row(
            "nonmonotonic-send",
            "sends in the wrong order",
            "a client sent a message after its previous one was acknowledged, but the new one got an earlier offset",
            "send 7 ok at 5 · send 8 ok at 3, by the same client",
            ELECTION,
        ),
        row(
            "int-nonmonotonic-send",
            "sends in the wrong order within an operation",
            "one operation sent two messages, and the second got the earlier offset",
            "send 7, send 8 → at 1, at 0",
            "requests that are sent in parallel and retried",
        ),
        row(
            "aborted-read",
            "failed message",
            "a message was polled although its send had failed",
            "send 7 fail · poll → 7@0",
            UNCOMMITTED,
        ),
        row(
            "phantom-value",
            "message from nowhere",
            "a poll returned a message that nobody sent",
            "poll → 7@0",
            "logs that are mixed up; a client that reads others' data",
        ),
        row(
            "future-read",
            "message before it was sent",
            "a message was polled by an operation that ended before the message was sent",
            "poll → 7@0, then send 7",
            "values that are not unique; a client that reports wrong times",
        ),
        row(
            "precommitted-read",
            "own message before the commit",
            "a transaction polled a message that it had sent itself",
            "send 7, poll → 7@0 in one transaction",
            UNCOMMITTED,
        ),
        row(
            "G1c",
            "circular information flow",
            "transactions that both send and poll got each other's messages in a cycle",
            "send 7 to a, poll → b: 8@0 · send 8 to b, poll → a: 7@0",
            UNCOMMITTED,
        ),
    ]
}

//! Describes the findings that say that a node is broken. The descriptions are part of the catalogue of anomalies, which
//! `schism explain CODE` prints.

use super::Row;

pub(super) fn rows() -> Vec<Row> {
    let row = |code, name, words, example, property, causes| Row {
        code,
        name,
        words,
        example,
        excluded_by: vec![property],
        causes,
        source: "docs/reference/nodes.md",
    };
    vec![
        row(
            "crashed",
            "crash",
            "a process of the system ended, and no fault ended it or explains it",
            "partition {n1} | {n2 n3} · heal · n1 panics and ends",
            "running",
            "a failed assertion; an error that the code does not expect; somebody else killed the process",
        ),
        row(
            "no-restart",
            "failure to restart",
            "after all faults had ended, a node did not start on its own data",
            "power loss of n2 · heal · n2 ends at every start",
            "recoverable",
            "recovery does not expect an empty or half-written file; two files are changed one after the other; a setting turns off syncs",
        ),
        row(
            "no-recovery",
            "failure to recover",
            "after all faults had ended, a node ran but did not serve or catch up, or no write succeeded, within three times the system's recovery time; or a node said that it had lost something",
            "partition {n1} | {n2 n3} · heal · n1 never joins again",
            "recoverable",
            "a deadlock; a retry that was given up; the system needs longer than `run.settle`",
        ),
        row(
            "corrupt-value",
            "corrupt value",
            "an operation received a stored value that no client could have written",
            "write 42 · read → \"4x2\"",
            "intact",
            "damaged files without checksums; a torn write; another program writes to the same keys",
        ),
        Row {
            source: "docs/reference/maelstrom.md",
            ..row(
                "malformed-answer",
                "malformed answer",
                "a node answered, but the answer cannot be parsed, has the wrong type, lacks a field, or has a field of the wrong form",
                "echo \"a\" · echo_ok without the field echo",
                "intact",
                "a misspelt field; a serializer that leaves out empty values; an answer that is meant for another request",
            )
        },
        Row {
            source: "docs/reference/histories.md",
            ..row(
                "wrong-answer",
                "impossible answer",
                "in a history file, an operation succeeded with a result that no such operation can have",
                "add 1 · read → 1 · read → \"one\"",
                "intact",
                "a damaged value; an answer that is meant for another operation; a client that records an error as a success",
            )
        },
        row(
            "diverged",
            "diverged replicas",
            "nodes hold different data for good: at the same position of their log, or after they had time to catch up",
            "write 1 · n1 and n2 have applied entry 7 · n1 holds 1, and n2 holds nothing",
            "convergent",
            "a node skips or repeats an entry when it recovers; applying an entry is not deterministic",
        ),
        row(
            "low-availability",
            "too few successful operations",
            "a smaller share of the operations succeeded than `run.availability` requires",
            "partition {n1} | {n2 n3} · operation on n1 · no answer",
            "available",
            "a node waits for other nodes before it answers; a node refuses operations while it knows no leader",
        ),
        row(
            "no-progress",
            "outage longer than promised",
            "during a partition, the nodes that should serve answered no read, or no write, for longer than `run.progress` allows",
            "partition {n1} | {n2 n3} · writes on n2 and n3 · no answer in time",
            "available",
            "no node takes over from the leader; elections have long timeouts; operations are still sent to the old leader",
        ),
        row(
            "suspicious-log",
            "suspicious line in a log",
            "a log has a panic, a failed assertion or a sanitizer's report that no fault explains; weaker signs, such as a digest mismatch, fail a run only with `run.fail_on_leads`",
            "n3 logs \"digest mismatch\" · n3 goes on serving",
            "self-consistent",
            "a bug that the system noticed itself; a harmless message that matches a pattern",
        ),
        Row {
            source: "docs/reference/assertions.md",
            ..row(
                "broken-assertion",
                "broken assertion",
                "a program has reported through one of Antithesis's SDKs that an `always` was false, or that it reached an `unreachable`",
                "kill n1 · n1 starts again · always \"the numbers of the log grow\" is false",
                "self-consistent",
                "a bug that the system noticed itself; an assertion that does not allow for a fault",
            )
        },
    ]
}

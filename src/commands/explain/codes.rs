//! The texts that `schism explain CODE` prints. A code in this file names the result of a run (which may be an error), the
//! result of a call, or the result of a fault. Codes that belong to a checker are explained elsewhere.

/// A code with its meaning and its remedy.
#[derive(Debug, Clone, Copy)]
pub(super) struct Code {
    /// The code as it is printed.
    pub(super) code: &'static str,
    /// The kind of code.
    pub(super) sort: &'static str,
    /// The meaning.
    pub(super) words: &'static str,
    /// Advice for the user: what to do about the code.
    pub(super) remedy: &'static str,
}

const RUN: &str = "result of a run";
const CALL: &str = "result of a call";
const FAULT: &str = "result of a fault";

const fn of(
    sort: &'static str,
    code: &'static str,
    words: &'static str,
    remedy: &'static str,
) -> Code {
    Code {
        code,
        sort,
        words,
        remedy,
    }
}

/// All codes.
pub(super) const CODES: &[Code] = &[
    of(
        RUN,
        "pass",
        "no violation was found, and there was enough evidence to pass; this does not prove that the target has no errors",
        "nothing",
    ),
    of(
        RUN,
        "fail",
        "at least one violation was found, with the calls that prove it",
        "see the first one with `schism show RUN/1`",
    ),
    of(
        RUN,
        "unknown",
        "no violation was found, but there was not enough evidence to pass",
        "look up the code that is printed with it: `schism explain CODE`",
    ),
    of(
        RUN,
        "error",
        "the cluster, access to it, or schism itself failed, so there is no verdict about the target",
        "fix the problem that the message describes, then run again",
    ),
    of(
        RUN,
        "interrupted",
        "the run was stopped early; everything recorded until then was checked",
        "run it again, and let it finish",
    ),
    of(
        RUN,
        "inconclusive",
        "a check in junit.xml that ended as unknown",
        "look up the code in its message: `schism explain CODE`",
    ),
    of(
        RUN,
        "coverage/no-checks",
        "no checker has checked this run",
        "run `schism check RUN`",
    ),
    of(
        RUN,
        "infrastructure",
        "a node, the cluster or access to it failed (exit code 4)",
        "`schism doctor` reports what is missing; `schism heal` undoes faults that a run left behind",
    ),
    of(
        RUN,
        "usage",
        "the arguments or the configuration are wrong, so nothing ran (exit code 2)",
        "fix the argument or setting that the message names; `schism config show` prints the resolved configuration",
    ),
    of(
        RUN,
        "bug",
        "schism itself crashed (exit code 70)",
        "report it, and attach the file that the message names",
    ),
    of(
        RUN,
        "violation",
        "a failure in junit.xml whose check names no specific anomaly",
        "see `schism show RUN`",
    ),
    of(
        RUN,
        "machine/out-of-memory",
        "the kernel killed a process of the system because the machine had no memory left, so the run says nothing about the system",
        "give the nodes more memory, or use fewer nodes",
    ),
    of(
        RUN,
        "machine/overloaded",
        "a node did not serve after the faults, but its machine was so busy that this may be the reason",
        "run it again on a quieter machine",
    ),
    of(
        RUN,
        "excused",
        "a warning: a node ended, stayed down or holds other data, and a fault or the system's design allows that",
        "nothing to do; `schism list faults` says what each fault excuses",
    ),
    of(
        RUN,
        "not-compared",
        "a warning: the nodes' copies of the data could not be compared, so a diverged node would have gone unnoticed",
        "if the nodes need longer to catch up, raise run.settle",
    ),
    of(
        CALL,
        "timeout",
        "no answer came before the call's deadline, so the call may have taken effect",
        "this is normal under faults; otherwise raise --op-timeout",
    ),
    of(
        CALL,
        "no-connection",
        "the call could not be sent, so it did not take effect",
        "this is normal while a node is down or cut off",
    ),
    of(
        CALL,
        "connection-lost",
        "the connection broke after something was sent, so the call may have taken effect",
        "this is normal while a node is killed or cut off",
    ),
    of(
        CALL,
        "lost",
        "the answer was lost or made no sense, so the call may have taken effect",
        "this is normal while a node is killed or cut off",
    ),
    of(
        CALL,
        "no-completion",
        "the history ends before the call completed, so the call may have taken effect",
        "this is normal for a run that was killed",
    ),
    of(
        CALL,
        "client-panic",
        "schism's own client crashed, so the call may have taken effect",
        "report it as a bug in schism's client for this target",
    ),
    of(
        CALL,
        "client-stuck",
        "schism's own client blocked its thread past the deadline, so the call may have taken effect",
        "report it as a bug in schism's client for this target",
    ),
    of(
        CALL,
        "malformed-answer",
        "your program answered, but something in the answer is missing or does not follow the protocol",
        "read the error's text in the report's table of errors: it contains your program's answer",
    ),
    of(
        CALL,
        "node-not-found",
        "your program answered with error 1: it does not know a node with this name",
        "look up the names of the nodes in `init`",
    ),
    of(
        CALL,
        "not-supported",
        "your program answered with error 10: it does not support this request",
        "add the request to the program",
    ),
    of(
        CALL,
        "temporarily-unavailable",
        "a node was not running, or it answered with error 11, so the call did not take effect",
        "this is normal while nodes are killed or cut off",
    ),
    of(
        CALL,
        "malformed-request",
        "your program answered with error 12: it does not understand the request",
        "find the request in nodes/n1/messages.jsonl, and compare it with what your program expects",
    ),
    of(
        CALL,
        "crash",
        "the node exited before it answered, or it answered with error 13, so the call may have taken effect",
        "this is normal while nodes are killed; otherwise read what the program wrote to standard error",
    ),
    of(
        CALL,
        "abort",
        "your program answered with error 14: it gave up, and the call did not take effect",
        "nothing",
    ),
    of(
        CALL,
        "key-does-not-exist",
        "your program answered with error 20: the key does not exist",
        "nothing",
    ),
    of(
        CALL,
        "key-already-exists",
        "your program answered with error 21: the key already exists",
        "nothing",
    ),
    of(
        CALL,
        "txn-conflict",
        "your program answered with error 30: the transaction conflicted with another one, and did not take effect",
        "nothing",
    ),
    of(
        CALL,
        "unknown-code",
        "your program answered with an error code that the protocol does not define, so the call may have taken effect",
        "use one of the protocol's codes; no other code can state that a call had no effect",
    ),
    of(
        CALL,
        "cas-mismatch",
        "a compare-and-set found a different value, so it changed nothing",
        "nothing",
    ),
    of(
        CALL,
        "insufficient-funds",
        "an account held less than the transfer needed, so no money moved",
        "nothing",
    ),
    of(
        CALL,
        "occupied",
        "the group already had a row, so none was inserted",
        "nothing",
    ),
    of(CALL, "taken", "another client holds the lock", "nothing"),
    of(
        CALL,
        "aborted",
        "the transaction was aborted, so none of its messages were committed",
        "nothing: the log workload on Kafka aborts some transactions on purpose",
    ),
    of(
        CALL,
        "perhaps-committed",
        "nobody confirmed whether the transaction was committed or aborted",
        "this is normal under faults",
    ),
    of(
        CALL,
        "in-flight",
        "other consumers have received messages but not acknowledged them yet, so it is unknown whether the queue is empty",
        "nothing: a later call asks again",
    ),
    of(
        CALL,
        "queue-full",
        "the queue had no space for another message, so the call did not take effect",
        "lower --rate, or give the queue more space",
    ),
    of(
        CALL,
        "pool-full",
        "the node had no space for another payment, so the payment was not made",
        "lower --rate",
    ),
    of(
        CALL,
        "nonce-taken",
        "another payment of the same account already has this number, so this one was not made",
        "nothing: nodes that share an account sometimes choose the same number",
    ),
    of(
        CALL,
        "locked",
        "the node had not unlocked its account yet, so it made no payment",
        "nothing: this is normal just after a start",
    ),
    of(
        CALL,
        "no-acknowledgement",
        "the target did not confirm the call in time, so the call may have taken effect",
        "this is normal while a node is down",
    ),
    of(
        CALL,
        "not-held",
        "a client released a lock that it no longer held",
        "nothing: a system may take a lock back after some time",
    ),
    of(
        CALL,
        "older-token",
        "a resource protected by a lock refused a write whose token is older than the newest one it has seen",
        "nothing: this is the purpose of fencing tokens",
    ),
    of(
        CALL,
        "unsupported",
        "the target does not support this call",
        "remove the call from the workload",
    ),
    of(
        CALL,
        "unavailable",
        "the target said that it is unavailable, so the call did not take effect",
        "this is normal without a majority",
    ),
    of(
        CALL,
        "rejected",
        "the target refused the call, so it did not take effect",
        "read the error's text in the report's table of errors",
    ),
    of(
        CALL,
        "set-changed",
        "a set changed between two pages of one read, so the read has no result",
        "nothing to do, unless most reads end this way: then use smaller sets",
    ),
    of(
        CALL,
        "strange-answer",
        "schism's client does not recognize this answer from the target, so the call may have taken effect",
        "read the error's text in the report's table of errors",
    ),
    of(
        CALL,
        "server-error",
        "the target reported an error, but not whether the call took effect",
        "read the target's log",
    ),
    of(
        CALL,
        "server-timeout",
        "the target timed out waiting for its own cluster, so the call may have taken effect",
        "this is normal without a majority",
    ),
    of(
        CALL,
        "no-leader",
        "the target had no leader, so the call did not take effect",
        "this is normal during an election",
    ),
    of(
        CALL,
        "not-leader",
        "the node is not the leader, so the call did not take effect",
        "this is normal during an election",
    ),
    of(
        CALL,
        "too-many-requests",
        "the target was overloaded, so the call did not take effect",
        "lower --rate",
    ),
    of(
        CALL,
        "no-space",
        "the target has no space left; the call may still have taken effect",
        "give the target more space, or shorten the run",
    ),
    of(
        CALL,
        "bad-request",
        "the target refused the call as malformed, so it did not take effect",
        "report it as a bug in schism's client for this target",
    ),
    of(
        CALL,
        "permission-denied",
        "the target denied permission, so the call did not take effect",
        "check the target's access control",
    ),
    of(
        CALL,
        "not-sent",
        "there was no connection, so the call was not sent and did not take effect",
        "this is normal while a node is down",
    ),
    of(
        CALL,
        "proposal-dropped",
        "the target dropped the call before deciding on it, so it did not take effect",
        "this is normal during an election",
    ),
    of(
        CALL,
        "too-large",
        "the target refused the call as too large, so it did not take effect",
        "report it as a bug: no workload writes such large values",
    ),
    of(
        CALL,
        "other",
        "all other errors: only a limited number of kinds are counted separately",
        "read the report's table of errors",
    ),
    of(
        CALL,
        "unknown",
        "an error for which the imported history gives no reason",
        "nothing",
    ),
    of(
        CALL,
        "nil-read",
        "the imported history does not say what a read returned",
        "set the meaning of nil with --nil",
    ),
    of(
        CALL,
        "orphan",
        "the history has the end of a call, but not its start, so the file is damaged",
        "check that line of the file",
    ),
    of(
        CALL,
        "error",
        "an error in an imported history that names no kind of error",
        "read the error's text in the report's table of errors",
    ),
    of(
        FAULT,
        "not-applied",
        "the fault could not be injected, and nothing was changed",
        "read the reason in its message; `schism list faults TARGET` shows the possible faults",
    ),
    of(
        FAULT,
        "not-healed",
        "the fault could not be undone",
        "try again with `schism heal RUN`",
    ),
    of(
        FAULT,
        "busy",
        "a node already had another fault that cannot be combined with this one",
        "nothing",
    ),
    of(
        FAULT,
        "not-yet",
        "the fault waits for an event that has not happened",
        "nothing",
    ),
];

//! The texts that `schism explain CODE` prints. A code in this file names the result of a run (which may be an error), the
//! result of a call, or the result of a fault. Codes that belong to a checker or to a target are explained there.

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
const CALL: &str = "result of an operation";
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
        "at least one violation was found, with the operations that prove it",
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
        analysis::crashes::UNDECIDED,
        "no crash state was tried, or the trial of one ended without a verdict",
        "read log.txt and the logs of the nodes; raise run.settle or run.time",
    ),
    of(
        RUN,
        "logs/unsearched",
        "a part of a log was not searched for panics or broken assertions, because it was too large, grew too fast or could not be read",
        "let the server log less, or make shorter runs",
    ),
    of(
        RUN,
        "machine/disk-full",
        "a node failed, but its disk was full although no fault had filled it",
        "make room, lower --rate, or make shorter runs",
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
        "a node did not serve after the faults, but a server waited so long for a processor that this may be the reason",
        "run it again on a quieter machine",
    ),
    of(
        RUN,
        "recovery/unproven",
        "after the faults, writes failed, or a node did not serve or catch up, and nothing shows whether the system is at fault",
        "read the logs of the nodes; raise run.settle; or run it again without the faults that damage files",
    ),
    of(
        RUN,
        reports::account::OPEN,
        "a workload, a check or a named fault was asked for, and nothing shows that it happened",
        "the message and account.json have the reason for each; remove that, or do not ask for it",
    ),
    of(
        RUN,
        "durability/excused",
        "no node shows an acknowledged write, and a fault has damaged the files of each node that was asked",
        "run it again without the faults that damage files, or keep them away from most nodes",
    ),
    of(
        RUN,
        "check-failed",
        "your own check (`workloads.command.check`) reported a violation twice after the faults",
        "read its output in the finding; `schism shrink RUN` finds the faults that it needs",
    ),
    of(
        RUN,
        "checker/failed",
        "your own checker could not be started, took too long, or ended with another exit status than 0",
        "read its standard error in the message; `schism check RUN --checker FILE` tries a corrected one",
    ),
    of(
        RUN,
        "checker/bad-output",
        "your own checker printed a line that is no violation, or named an operation that the history lacks",
        "print only JSON lines with code, says and calls, and all else to standard error",
    ),
    of(
        RUN,
        "checker/not-run",
        "the run has recorded no answer of your own checker, and this command starts no program",
        "`schism check RUN` starts the run's copy of it",
    ),
    of(
        RUN,
        "command/load-never-worked",
        "no start of your load exited with status 0, or stayed connected to a node until it was stopped",
        "read its output in the message, and try it with --faults none",
    ),
    of(
        RUN,
        "command/check-did-not-run",
        "your check gave no answer: it took too long, reached no node, or had an exit status that is neither 0 nor a violation",
        "read its output in the message; see workloads.command.timeout and workloads.command.violation",
    ),
    of(
        RUN,
        "command/check-failed-before",
        "your check reported a violation before any load or fault, so the system is not to blame",
        "correct the check or the setup, or set workloads.command.check_first to false",
    ),
    of(
        RUN,
        "command/check-unsteady",
        "your check reported a violation once, and did not repeat it",
        "let the check wait for data that may be late, and give it another exit status for its own errors",
    ),
    of(
        CALL,
        "command-exited",
        "your load or your check ended with an exit status that is no answer; under faults, that is normal for a load",
        "read its output in the report's table of errors",
    ),
    of(
        CALL,
        "command-stopped",
        "schism stopped your command before it was seen to work",
        "nothing, if another start has worked",
    ),
    of(
        CALL,
        "command-not-started",
        "your command was not found, or may not be executed",
        "check its name, its permissions and workloads.command.directory",
    ),
    of(
        RUN,
        "only-companions",
        "a warning: the faults hit only services without clients. A hunt does not count such verified faults",
        "run for longer, or aim a fault at a member: kill@n1",
    ),
    of(
        RUN,
        "too-many-assertions",
        "a warning: the programs have reported more different assertions than a run keeps",
        "keep each message constant, and put values into the details",
    ),
    of(
        RUN,
        "excuse/unverified-fault",
        "a node failed in a way that a fault allows, but no probe saw that this fault took effect",
        "see in faults.jsonl why the fault was not verified, and run it again",
    ),
    of(
        RUN,
        "disk/data-elsewhere",
        "a disk was hit, but a server keeps data outside it, or wrote nothing to it",
        "keep the data in {data} or in a volume that no other container shares, or leave out the disk faults",
    ),
    of(
        RUN,
        "started-again",
        "a warning: a server ended in an orderly way right after a start, and schism started it again",
        "nothing to do if a port or a lock was not free yet; health.jsonl has each exit",
    ),
    of(
        RUN,
        "settings-unread",
        "a warning: the servers did not tell their settings, so the consistency model and the documented behaviour are those of usual ones",
        "let this user read the settings, or compare a finding with them yourself",
    ),
    of(
        RUN,
        "not-as-composed",
        "a warning: the lab has left out a part of the Compose file, or a service or a health check that nothing waits for has failed",
        "see whether the system depends on this",
    ),
    of(
        RUN,
        "excused",
        "a warning: a node ended, stayed down or holds other data, and a fault or the system's design allows that",
        "nothing to do; `schism list faults` says what each fault explains",
    ),
    of(
        RUN,
        "long-run",
        "a warning: the journal was too large for the memory, so the run was checked in windows; the warning says what that misses",
        "nothing to do; to check a run as a whole, raise run.long_after, which takes more memory",
    ),
    of(
        RUN,
        "audit-incomplete",
        "a warning: an audit did not restart all nodes, let each lead, or compare them, so damage may have stayed hidden",
        "the warning has the reason, and health.jsonl what the audit did",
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
        "no answer came before the operation's deadline, so the operation may have taken effect",
        "this is normal under faults; otherwise raise --op-timeout",
    ),
    of(
        CALL,
        "no-connection",
        "the operation could not be sent, so it did not take effect",
        "this is normal while a node is down or cut off",
    ),
    of(
        CALL,
        "connection-lost",
        "the connection broke after something was sent, so the operation may have taken effect",
        "this is normal while a node is killed or cut off",
    ),
    of(
        CALL,
        "lost",
        "the answer was lost or made no sense, so the operation may have taken effect",
        "this is normal while a node is killed or cut off",
    ),
    of(
        CALL,
        "no-completion",
        "the history ends before the operation completed, so the operation may have taken effect",
        "this is normal for a run that was killed",
    ),
    of(
        CALL,
        "client-panic",
        "schism's own client crashed, so the operation may have taken effect",
        "report it as a bug in schism's client for this target",
    ),
    of(
        CALL,
        "client-stuck",
        "schism's own client blocked its thread past the deadline, so the operation may have taken effect",
        "report it as a bug in schism's client for this target",
    ),
    of(
        CALL,
        "crash",
        "the node exited before it answered, or it answered with error 13, so the operation may have taken effect",
        "this is normal while nodes are killed; otherwise read what the program wrote to standard error",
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
        "the target does not support this operation",
        "remove the operation from the workload",
    ),
    of(
        CALL,
        "unavailable",
        "the target said that it is unavailable, so the operation did not take effect",
        "this is normal without a majority",
    ),
    of(
        CALL,
        "strange-answer",
        "schism's client does not recognize this answer from the target, so the operation may have taken effect",
        "read the error's text in the report's table of errors",
    ),
    of(
        CALL,
        "not-leader",
        "the node is not the leader, so the operation did not take effect",
        "this is normal during an election",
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
        "the history has the end of an operation, but not its start, so the file is damaged",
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

//! The possible causes of the verdict `unknown`, each with a code, a meaning and a remedy. `schism explain CODE` prints them.

use super::Doubt;

pub(super) const DOUBTS: &[Doubt] = &[
    Doubt {
        code: "budget/search",
        words: "the search used up its budget of steps or memory",
        remedy: "write distinct values, which need no search, or use more keys or fewer clients",
    },
    Doubt {
        code: "budget/time",
        words: "the check of a history file had no verdict within --time-limit",
        remedy: "raise the limit",
    },
    Doubt {
        code: "model/failed",
        words: "a model of your own crashed, was silent, or gave an invalid answer",
        remedy: "correct the model, and check the history again",
    },
    Doubt {
        code: "history/assumption",
        words: "the verdict on a history file depends on something that the file does not state, such as the meaning of nil or the level",
        remedy: "state it with the flag that the verdict names",
    },
    Doubt {
        code: "checker/disagreement",
        words: "two algorithms disagreed about the same operations, which is a bug in schism",
        remedy: "please report it, and attach the history",
    },
    Doubt {
        code: "atomic-commit/never-read",
        words: "no table was ever read",
        remedy: "check the errors of the reads",
    },
    Doubt {
        code: "atomic-commit/nothing-seen",
        words: "no read ever saw a row",
        remedy: "check the errors of the writes",
    },
    Doubt {
        code: "broadcast/no-time",
        words: "nodes lacked messages, but were not read again after the messages had time to propagate",
        remedy: "let the run finish normally, and read every node at the end",
    },
    Doubt {
        code: "broadcast/nothing-sent",
        words: "no message was acknowledged",
        remedy: "check the errors of the operations",
    },
    Doubt {
        code: "cap/no-calls",
        words: "no operation was sent to a known node during a partition",
        remedy: "raise the rate, make partitions last longer, and bind clients to nodes",
    },
    Doubt {
        code: "causal-reverse/nothing-partial",
        words: "no read saw a mix of written and unwritten keys, so no read reveals an order",
        remedy: "read the keys of a group while they are being written",
    },
    Doubt {
        code: "consensus/never-decided",
        words: "no client ever learned of a decision",
        remedy: "check the errors of the operations, or give the cluster time to decide",
    },
    Doubt {
        code: "dirty-read/nothing-read-again",
        words: "no strong read came after a row was acknowledged or read",
        remedy: "perform strong reads at the end, after all faults are healed",
    },
    Doubt {
        code: "echo/none",
        words: "no operation was answered",
        remedy: "check the errors of the operations",
    },
    Doubt {
        code: "election/no-leader",
        words: "no answer ever named a leader",
        remedy: "check the errors of the operations",
    },
    Doubt {
        code: "job/none-succeeded",
        words: "no job succeeded",
        remedy: "make faults less frequent, or check the node logs to see why the jobs failed",
    },
    Doubt {
        code: "job/submitted-twice",
        words: "a job was submitted twice, so its input is not known",
        remedy: "give each job its own key",
    },
    Doubt {
        code: "job/unfinished",
        words: "a job was accepted, but no read saw it finish",
        remedy: "raise run.settle, or check the node logs to see why the job hangs",
    },
    Doubt {
        code: "long/too-many-suspects",
        words: "the run was judged in windows, and more keys needed a second look than could get one; those that did showed no violation",
        remedy: "make shorter runs with --time and --repeat, or raise run.long_after",
    },
    Doubt {
        code: "log/nothing-polled",
        words: "no poll returned a message, so no sent message was seen",
        remedy: "at the end of the run, assign the logs from their start, and poll until all messages have \
                         arrived",
    },
    Doubt {
        code: "long-fork/nothing-partial",
        words: "no read saw a mix of written and unwritten keys, so no read reveals an order",
        remedy: "read the keys of a group while they are being written",
    },
    Doubt {
        code: "monotonic/nothing-read",
        words: "no row was acknowledged, or no table was read",
        remedy: "check the errors of the operations",
    },
    Doubt {
        code: "producer-order/nothing-to-compare",
        words: "no client had two of its messages delivered",
        remedy: "make each client enqueue several messages, and drain the queue at the end",
    },
    Doubt {
        code: "progress/untested",
        words: "no partition has shown whether the system keeps a guarantee of `run.progress`",
        remedy: "inject such partitions alone, and for longer than the promised time",
    },
    Doubt {
        code: "sequential/nothing-partial",
        words: "no read saw a mix of written and unwritten keys, so no read reveals an order",
        remedy: "read the keys of a group while they are being written",
    },
    Doubt {
        code: "staleness/repeated-values",
        words: "a value was written more than once, so it is unknown which write was read",
        remedy: "make the workload write each value only once per key",
    },
    Doubt {
        code: "staleness/undecided",
        words: "the checker found only a lower and an upper bound for how many versions the reads were behind, and the \
                promised limit lies between these bounds",
        remedy: "lower or raise the limit on versions, or limit staleness by time instead",
    },
    Doubt {
        code: "write-skew/no-contest",
        words: "no two inserts went into the same group",
        remedy: "make several clients insert into each group",
    },
    Doubt {
        code: "write-skew/nothing-inserted",
        words: "no insert succeeded",
        remedy: "check the errors of the operations",
    },
    Doubt {
        code: "bank/never-read",
        words: "the accounts were never read",
        remedy: "check the errors of the reads, or add reads to the workload",
    },
    Doubt {
        code: "fencing/never-read",
        words: "no client read the data that the locks protect",
        remedy: "check the errors of the reads",
    },
    Doubt {
        code: "counter/nothing-added",
        words: "nothing was added, so nothing had to reach the other nodes",
        remedy: "run for longer, or check the errors of the additions",
    },
    Doubt {
        code: "counter/never-read",
        words: "the counter was never read",
        remedy: "check the errors of the reads, or add reads to the workload",
    },
    Doubt {
        code: "lock/never-acquired",
        words: "no lock was ever acquired",
        remedy: "check the errors of the operations",
    },
    Doubt {
        code: "queue/not-drained",
        words: "the queue was not empty at the end, so missing messages may still be in it",
        remedy: "drain the queue at the end, after all faults are healed",
    },
    Doubt {
        code: "set/never-read",
        words: "no read of the set succeeded",
        remedy: "read every set at the end, after all faults are healed",
    },
    Doubt {
        code: "set/nothing-stable",
        words: "elements were acknowledged, but no read came late enough to show any of them",
        remedy: "read every set at the end, after all faults are healed",
    },
    Doubt {
        code: "unique-ids/none",
        words: "no id was handed out",
        remedy: "check the errors of the operations",
    },
    Doubt {
        code: "isolation/mixed-keys",
        words: "some keys were used both as lists and as registers",
        remedy: "use each key with append and r, or with w and r",
    },
    Doubt {
        code: "isolation/nothing-read",
        words: "no transaction with a read succeeded",
        remedy: "check the errors of the transactions, or add reads to the workload",
    },
    Doubt {
        code: "isolation/repeated-rows",
        words: "a row was inserted twice, or got the same amount twice, so it is unknown which write was read",
        remedy: "insert each row only once, and give its updates different amounts",
    },
    Doubt {
        code: "revisions/nothing-read",
        words: "no operation found a key",
        remedy: "check the errors of the operations",
    },
    Doubt {
        code: "revisions/silent-watches",
        words: "no watch showed a change, or none of the final watches showed the last one",
        remedy: "check that the store serves watches, or leave them out with workloads.revisions.without",
    },
    Doubt {
        code: "revisions/lease-overdue",
        words: "a key outlasted its lease until the last read, but reads failed or were rare, so new leaders may have renewed the lease",
        remedy: "check the errors of the final reads",
    },
    Doubt {
        code: "revisions/repeated-values",
        words: "a value was put into a key more than once, so it is unknown which put was read",
        remedy: "put each value into a key only once",
    },
    Doubt {
        code: "isolation/repeated-values",
        words: "some values were written to a key more than once, so it is unknown which write was read",
        remedy: "write each value to a key only once",
    },
    Doubt {
        code: "stats/nothing-succeeded",
        words: "at least one kind of operation never succeeded",
        remedy: "check the errors: the target may be unreachable, or may not support the operation",
    },
    Doubt {
        code: "coverage/no-reads",
        words: "no read succeeded at all",
        remedy: "check the errors of the reads, or add reads to the workload",
    },
    Doubt {
        code: "coverage/nothing-changed",
        words: "only reads succeeded",
        remedy: "check the errors of the other operations, or raise --time or --rate",
    },
    Doubt {
        code: "coverage/no-faults",
        words: "faults were requested, but none was injected",
        remedy: "raise --time above the interval of the faults, or check the errors of the faults",
    },
    Doubt {
        code: "coverage/no-fault-took-effect",
        words: "faults were injected, but no probe confirmed that any of them took effect",
        remedy: "check the probes in the fault table; the nodes may lack a tool or a privilege",
    },
    Doubt {
        code: "coverage/script-not-followed",
        words: "a fault of the script was skipped, never began, or was not verified",
        remedy: "see the fault table; move faults apart that need the same node, or raise --time if an event did not come",
    },
    Doubt {
        code: "coverage/side-not-asked",
        words: "one side of a partition received no operations",
        remedy: "make faults last longer than --op-timeout, or raise --concurrency",
    },
    Doubt {
        code: "coverage/no-reads-during-fault",
        words: "no read succeeded while a fault was active",
        remedy: "make faults last longer than a failover takes (faults.KIND.for), and give every node a client (--concurrency 2n); if the system has no failover, aim at all nodes, as in kill@all",
    },
    Doubt {
        code: "coverage/no-calls-around-outage",
        words: "faults took the whole system down, and operations did not succeed both before and after any of them",
        remedy: "let operations succeed before the first fault (schedule.quiet.first), and check in the node logs whether the system came back",
    },
    Doubt {
        code: "coverage/idle-during-faults",
        words: "none of the successful jobs was running during a fault",
        remedy: "raise --time, and leave enough time between faults for a job to start",
    },
    Doubt {
        code: "coverage/not-healed",
        words: "a fault was still active when the last reads were made",
        remedy: "run schism heal, and check the fault table to see why the fault could not be undone",
    },
    Doubt {
        code: "coverage/no-final-reads",
        words: "no read succeeded after all faults were healed",
        remedy: "raise run.settle, the time for recovery, or check which nodes did not recover",
    },
    Doubt {
        code: "coverage/node-not-read",
        words: "a node answered no read after all faults were healed, so its data was not checked",
        remedy: "check in the node's log why it does not answer, or raise run.settle, the time for recovery",
    },
    Doubt {
        code: "convergence/unsettled",
        words: "the last answers of two nodes differ, but the nodes were still changing their answers, or stopped answering",
        remedy: "raise run.settle, the time for recovery, or lower --rate, so that replicas have less to catch up with",
    },
    Doubt {
        code: "durability/unsettled",
        words: "the final reads lack an acknowledged write, but the nodes were still changing their answers, or stopped answering",
        remedy: "raise run.settle, the time for recovery, or lower --rate, so that replicas have less to catch up with",
    },
    Doubt {
        code: "durability/not-read",
        words: "something that was written could not be read after all faults were healed",
        remedy: "look at the errors of the final reads, or raise run.settle, the time for recovery",
    },
    Doubt {
        code: "convergence/unfinished",
        words: "the newest reads lack acknowledged data, but the run did not finish its final reads, so the data may only be late",
        remedy: "remove what ended the run early, and run it again",
    },
    Doubt {
        code: "coverage/final-reads-missed-keys",
        words: "some keys were not read after all faults were healed",
        remedy: "raise run.settle, the time for recovery, or check which nodes did not recover",
    },
    Doubt {
        code: "sessions/nothing-read",
        words: "no read returned a value that identifies its write",
        remedy: "add reads to the workload, and write each value only once",
    },
];

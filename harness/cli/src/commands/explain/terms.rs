//! The terms of the manual and the output. Each has one meaning.

/// Each term with its meaning, in alphabetical order.
pub(super) const TERMS: &[(&str, &str)] = &[
    (
        "adapter",
        "a file that tells schism how to call and start your own system, over HTTP or through a program",
    ),
    (
        "admin operation",
        "an operator's task, such as a compaction, which the fault `maintenance` runs",
    ),
    (
        "audit",
        "a check before the final reads, which restarts all nodes, lets each lead, and compares their data",
    ),
    (
        "baseline",
        "the file of the findings and bugs that you have accepted, baseline.yaml",
    ),
    (
        "bug",
        "the findings that have one cause; a hunt reports each bug once",
    ),
    (
        "campaign",
        "many runs from one configuration, one for each case, which is a combination of a target, a workload and faults",
    ),
    (
        "checker",
        "the part of schism that compares a history with a consistency model",
    ),
    (
        "consistency model",
        "the histories that a target allows with its settings, such as the linearizable ones; --expect names another model",
    ),
    (
        "crash state",
        "the data directories as a crash at one file operation could have left them; schism builds them and starts the servers on them",
    ),
    (
        "digest",
        "a summary of one node's own copy of the data, which schism compares with those of its peers",
    ),
    (
        "documented behaviour",
        "a violation that the system's documentation allows; the run still fails, but a hunt does not count a bug",
    ),
    (
        "doubtful",
        "a node did not serve in time, and it did not happen again on a fresh cluster; a slow machine can cause that",
    ),
    (
        "expected failure",
        "a node stops or stays down for a good reason, such as a verified fault of its disk; schism only warns of it",
    ),
    (
        "fault",
        "something that the nemesis does to the system on purpose, such as a partition or a kill; `schism list faults` shows all",
    ),
    (
        "fault pattern",
        "a plan for the faults of one round, such as a chain of elections",
    ),
    (
        "final reads",
        "reads of all data on every node, after all faults are healed",
    ),
    (
        "finding",
        "a violation with its proof; further violations of the same kind are only counted",
    ),
    (
        "history",
        "the record of all operations of a run, with their times and outcomes",
    ),
    (
        "hunt",
        "a search for bugs: many runs for which schism chooses the setups, workloads and faults, and whose findings it groups and tries again",
    ),
    (
        "lab",
        "nodes that schism creates on this machine, each with its own network, processes and files",
    ),
    ("nemesis", "the part of schism that injects the faults"),
    (
        "operation",
        "one request of a client, from when it is sent until its answer",
    ),
    (
        "outcome",
        "how an operation ended: ok (it took effect), fail (it certainly had no effect) or info (it may take effect, even later)",
    ),
    (
        "process",
        "a client that sends one operation at a time; after the outcome info, it continues under a new process number",
    ),
    (
        "role",
        "what a node does in a system with several kinds of node, such as a router or a shard",
    ),
    (
        "round",
        "a few faults on a live cluster, their healing, and the wait until the system is healthy",
    ),
    (
        "run",
        "one test of one cluster, and the folder that has its history and its reports",
    ),
    (
        "safe setup",
        "options, numbers of nodes and faults under which a target keeps its guarantees by design; hunts choose among these",
    ),
    (
        "scenario",
        "a schedule that is a list of steps, in which operations are steps too",
    ),
    (
        "schedule",
        "the order and the times at which the nemesis injects faults",
    ),
    (
        "seed",
        "the number that determines all random decisions of a run; the same seed gives the same plan, but the operations also depend on timing",
    ),
    (
        "smoke test",
        "the beginning of a hunt, which tries the plain faults and admin operations one after the other",
    ),
    (
        "suspicious log line",
        "a line that suggests a bug, such as a digest mismatch, but is no panic or failed assertion; it fails a run only with `run.fail_on_leads`",
    ),
    (
        "target",
        "the system under test; `schism list targets` shows all",
    ),
    (
        "timeout scale",
        "the factor that shortens a server's election timeouts, so that failovers take less time; `target.pace: 4` gives 1/4",
    ),
    (
        "tiny value",
        "a very small setting of a server that makes rare work common, such as a snapshot every 100 writes",
    ),
    (
        "trigger point",
        "a file operation or a log line of a node, for which a fault can wait",
    ),
    (
        "verdict",
        "the result of a run or a hunt: pass (no violation found), fail, or unknown (too little evidence)",
    ),
    (
        "verified fault",
        "a fault whose effect was measured, such as by a probe that tries to cross a partition",
    ),
    (
        "workload",
        "the kind of operations that clients send; `schism list workloads` shows all",
    ),
];

/// The names in flags, keys and steps that differ from the manual's term, each with that term.
pub(super) const SPELLINGS: &[(&str, &str)] = &[
    ("calls", "operation"),
    ("caveats", "documented behaviour"),
    ("chore", "admin operation"),
    ("chores", "admin operation"),
    ("episode", "round"),
    ("episodes", "round"),
    ("excuses", "expected failure"),
    ("leads", "suspicious log line"),
    ("moment", "trigger point"),
    ("moments", "trigger point"),
    ("pace", "timeout scale"),
    ("promises", "consistency model"),
    ("story", "scenario"),
    ("strikes", "verified fault"),
    ("tactics", "fault pattern"),
    ("tour", "smoke test"),
];

/// Returns the meaning of a term.
pub(super) fn meaning(term: &str) -> Option<&'static str> {
    let found = TERMS.iter().find(|(known, _)| *known == term);
    found.map(|(_, meaning)| *meaning)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_term_has_one_meaning() {
        for pair in TERMS.windows(2) {
            assert!(pair[0].0 < pair[1].0, "twice, or out of order: {pair:?}");
        }
        assert!(TERMS.len() <= 40, "use one of the field's words instead");
        for (_, term) in SPELLINGS {
            assert!(meaning(term).is_some(), "the glossary lacks {term}");
        }
    }

    #[test]
    fn the_twelve_terms_of_the_overview_are_in_the_glossary() {
        let page = concat!(
            concat!(env!("CARGO_MANIFEST_DIR"), "/../.."),
            "/docs/guides/how-it-works.md"
        );
        let page = std::fs::read_to_string(page).unwrap();
        let bold = Vec::from_iter(page.split("**").skip(1).step_by(2));
        assert_eq!(bold.len(), 12, "{bold:?}");
        for term in bold {
            assert!(meaning(term).is_some(), "the glossary lacks {term}");
        }
    }
}

//! The glossary of `schism explain`, for terms other than the codes of anomalies: consistency levels, faults, checkers, and words
//! in reports, such as `p99`.

use std::str::FromStr as _;

use checkers::{
    catalogue,
    txn::{Anomaly, Level},
};
use nemesis::Kind;

use crate::commands::listings;

/// Terms for runs and their results.
const TERMS: &[(&str, &str)] = &[
    ("ok", "the call took effect, and its answer is known"),
    (
        "info",
        "no clear answer came, so the call may or may not have taken effect, and may still do so later",
    ),
    (
        "p50",
        "half of the successful calls took no longer than this",
    ),
    (
        "p90",
        "90 % of the successful calls took no longer than this",
    ),
    (
        "p99",
        "99 % of the successful calls took no longer than this",
    ),
    (
        "longest silence",
        "the longest time during which no call to a node succeeded",
    ),
    ("op", "an operation: one call from a client to the system"),
    (
        "process",
        "a client that makes one call at a time; after a call without an answer, it continues under a new process number",
    ),
    (
        "seed",
        "the number that determines all random decisions of a run; the same seed gives the same plan, but the calls also depend on timing",
    ),
    (
        "finding",
        "a violation with its proof; further violations of the same kind are only counted",
    ),
    (
        "history",
        "the record of all calls of a run, with their times and outcomes",
    ),
    (
        "lab",
        "nodes that schism creates on this machine, each with its own network, processes and files",
    ),
    (
        "campaign",
        "many runs from one configuration, one for each of its cases",
    ),
    (
        "probe",
        "a measurement that confirms that a fault is active, or that it is gone",
    ),
    (
        "linearizability",
        "every call appears to take effect at one moment between its start and its answer",
    ),
    ("witness", "the calls that prove a finding"),
    ("minimal", "a proof that needs every one of its calls"),
    (
        "final reads",
        "reads of all data on every node, after all faults are healed",
    ),
    ("planned", "a fault that the schedule contained"),
    ("injected", "a fault that was applied"),
    ("verified", "a fault whose effect was confirmed by a probe"),
    ("healed", "a fault that was undone, as a probe confirmed"),
    (
        "known",
        "a finding that baseline.yaml accepts; a run with only such findings exits with 0",
    ),
    ("new", "a finding that is not in baseline.yaml"),
    (
        "expired",
        "a finding whose entry in baseline.yaml is past its expiry date",
    ),
    ("drift", "an accepted finding that no longer appears"),
    (
        "minority",
        "the side of a partition with fewer than half of the nodes",
    ),
    (
        "leader",
        "the node that decides for the others, if the system has one",
    ),
    (
        "quorum",
        "a group of nodes so large that any two such groups share a node",
    ),
    ("nemesis", "the part of schism that injects the faults"),
    (
        "workload",
        "the kind of calls that clients make; `schism list workloads` shows all",
    ),
    (
        "target",
        "the system under test; `schism list targets` shows all",
    ),
    (
        "fingerprint",
        "the identity of a finding across runs: its case, its kind, and what was going on when it appeared",
    ),
    (
        "space",
        "a name that keeps the data of a run apart from other data in the same system",
    ),
    (
        "hunt",
        "a search for bugs: many runs with drawn setups, workloads and faults, whose findings are grouped and tried again",
    ),
    (
        "moment",
        "something that a node does, such as a file operation or a line in its log, at which a fault can be aimed",
    ),
    (
        "strike",
        "a verified fault in a hunt or a search, whether it was aimed at a moment or not",
    ),
    (
        "episode",
        "one round of a search at moments, or of a story against replication: a few faults, their healing, and the wait until the system is healthy",
    ),
    (
        "chore",
        "an operator's task, such as a compaction, which the fault `maintenance` runs",
    ),
    (
        "excuse",
        "a reason why a node may stop or stay down, such as a verified fault of its disk; the failure is then only a warning",
    ),
    (
        "caveat",
        "documented behaviour of a system that explains a finding; the run still fails, but a hunt does not count a bug",
    ),
    (
        "lead",
        "a suspicious line, such as a panic, in the log of a process that kept running; it fails a run only with `run.fail_on_leads`",
    ),
    (
        "story",
        "a schedule without steady load: it makes one step, waits until the cluster has settled, and reads all data",
    ),
    (
        "sweep",
        "a schedule without faults, which runs the workload on one server for each combination of the clients' options",
    ),
    (
        "digest",
        "a summary of one node's own copy of the data, which is compared with those of its peers after the final reads",
    ),
    (
        "sieve",
        "the part of a long run that judges the calls in stretches, and leaves only its suspects to the checkers",
    ),
];

/// Returns all meanings of a word that is not a code. Upper-case and lower-case letters count as the same, and so do spaces,
/// hyphens and underscores.
pub(super) fn text(word: &str) -> Option<String> {
    let word = plain(word);
    let named = catalogue::rows()
        .into_iter()
        .filter(|row| plain(row.name) == word);
    let mut named: Vec<&str> = named
        .map(|row| row.code)
        .filter(|c| plain(c) != word)
        .collect();
    named.dedup();
    let named = named.into_iter().filter_map(catalogue::explain);
    let terms = TERMS.iter().filter(|(term, _)| plain(term) == word);
    let terms = terms.map(|(term, words)| format!("{term}: term\n{words}.\n"));
    let kinds = Kind::ALL.iter().filter(|kind| plain(kind.word()) == word);
    let all = named.chain(terms).chain(kinds.map(fault));
    let all: Vec<String> = all.chain(promise(&word)).chain(checker(&word)).collect();
    (!all.is_empty()).then(|| all.join("\n"))
}

/// Returns the words that this file can explain: the promises of systems (such as consistency levels), the terms, and the faults.
/// The names of checkers and anomalies are not included.
pub(super) fn all() -> Vec<&'static str> {
    let promises = subject::all().flat_map(|subject| (subject.expects)());
    let terms = TERMS.iter().map(|(term, _)| *term);
    let kinds = Kind::ALL.iter().map(|kind| kind.word());
    promises.chain(terms).chain(kinds).collect()
}

fn plain(word: &str) -> String {
    word.trim().to_lowercase().replace([' ', '_'], "-")
}

fn fault(kind: &Kind) -> String {
    let about = kind.about();
    format!(
        "{kind}: a fault\nit {}.\n  needs        {}\n  seen by      {}\n  undone by    {}\n  excuses      {}\n",
        about.does,
        about.needs,
        about.verified,
        about.healed,
        nemesis::FaultSpec::of(*kind).excuses()
    )
}

/// Explains a consistency level or another promise of a system.
fn promise(word: &str) -> Option<String> {
    let asked = subject::all().filter(|subject| (subject.expects)().contains(&word));
    let asked: Vec<&str> = asked.map(|subject| subject.name).collect();
    if asked.is_empty() {
        return None;
    }
    let mut text = format!("{word}: promise of a system\n");
    match Level::from_str(word) {
        Ok(level) => {
            let excluded = Anomaly::ALL.into_iter().filter(|a| a.excluded_by(level));
            let codes: Vec<&str> = excluded.map(|a| a.entry().code).collect();
            text.push_str(&format!(
                "{}.\n  excludes     {}\n",
                of_level(level),
                codes.join(", ")
            ));
        }
        Err(_) => {
            for decides in listings::decided(word) {
                text.push_str(&format!("{decides}.\n"));
            }
        }
    }
    text.push_str(&format!("  workloads    {}\n", asked.join(", ")));
    Some(text)
}

fn checker(word: &str) -> Option<String> {
    let (decides, limits) = listings::checker(word)?;
    Some(format!(
        "{word}: a checker\n{}.\n  limits       {limits}\n",
        decides.join(";\n")
    ))
}

fn of_level(level: Level) -> &'static str {
    match level {
        Level::ReadUncommitted => {
            "no transaction overwrites an uncommitted write of another transaction"
        }
        Level::ReadCommitted => "transactions read only committed, final values",
        Level::MonotonicAtomicView => {
            "a transaction that has seen one effect of another transaction sees all its effects from then on"
        }
        Level::ReadAtomic => "a transaction sees either all effects of another transaction or none",
        Level::StrongSessionReadCommitted => {
            "monotonic atomic view, with a single order of commits that preserves the order of transactions within each session"
        }
        Level::StrongSessionReadAtomic => {
            "read atomic, and a transaction sees the earlier effects of its own session"
        }
        Level::Pram => {
            "all clients see the transactions of a session in their order, and continue to see them"
        }
        Level::Causal => {
            "a transaction that sees another one also sees everything that the other one saw"
        }
        Level::PrefixConsistency => {
            "a transaction sees everything committed up to some moment and nothing later; this includes the earlier effects of its own session"
        }
        Level::ParallelSnapshotIsolation => {
            "each transaction reads from one snapshot, and if two concurrent transactions write the same key, one of them \
             is refused; different nodes may see independent transactions in different orders"
        }
        Level::RepeatableRead => {
            "what a transaction has read does not change until its end; many databases use this name for a weaker level"
        }
        Level::SnapshotIsolation => {
            "each transaction reads from one snapshot, and if two concurrent transactions write the same key, one of them is refused"
        }
        Level::StrongSessionSnapshotIsolation => {
            "snapshot isolation, and a session sees its own earlier effects"
        }
        Level::StrongSnapshotIsolation => {
            "snapshot isolation, and a snapshot contains everything that was acknowledged before its transaction began"
        }
        Level::Serializable => {
            "all reads are explained by running the transactions one after the other in some order"
        }
        Level::StrongSessionSerializable => {
            "serializable, in an order that preserves the order of transactions within each session"
        }
        Level::StrictSerializable => {
            "serializable, in an order where a transaction that began after another one ended comes after it"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reference_page_of_terms_is_what_explain_says() {
        let mut terms = TERMS.to_vec();
        terms.sort_unstable();
        let levels = Level::ALL.map(|level| (level.name(), of_level(level)));
        let faults = Kind::ALL
            .iter()
            .map(|kind| (kind.word(), kind.about().does));
        let mut page = "`schism explain WORD` prints each of these. [Anomalies](anomalies.md) has the codes of findings.\n".to_owned();
        for (heading, rows) in [
            ("Runs and results", terms),
            ("Isolation levels", levels.into()),
            ("Faults", faults.collect()),
        ] {
            page += &format!("\n## {heading}\n\n| word | meaning |\n|---|---|\n");
            page.extend(
                rows.iter()
                    .map(|(word, meaning)| format!("| {word} | {meaning} |\n")),
            );
        }
        crate::selftests::generated::assert_page("glossary.md", "Glossary", &page);
    }
}

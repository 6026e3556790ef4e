//! The glossary at the end of a report's page: words and their meanings.

/// A word and its meaning.
pub(crate) type Entry = (&'static str, &'static str);

/// Returns the entry for a consistency model or property, given a name such as `linearizable` or `snapshot-isolation`.
pub(crate) fn of(name: &str) -> Option<Entry> {
    let name = name.replace('-', " ");
    let fits = |word: &&Entry| !name.is_empty() && word.0.starts_with(name.as_str());
    WORDS.iter().find(fits).copied()
}

/// The entries of the glossary, in alphabetical order.
pub(crate) const WORDS: [Entry; 15] = [
    (
        "causal consistency",
        "A client that sees a value also sees everything that the value was based on.",
    ),
    (
        "fault",
        "Damage done to the system on purpose, such as a network partition or a killed process.",
    ),
    (
        "finding",
        "A violation with its proof. Further violations of the same kind are only counted.",
    ),
    (
        "info",
        "The unknown outcome of an operation: it timed out or its connection broke, so it may or may not have taken \
         effect.",
    ),
    (
        "isolation level",
        "How much concurrent transactions may see of each other's changes.",
    ),
    (
        "linearizable",
        "Every operation appears to take effect at a single moment between being sent and being answered, so later operations \
         see everything that was acknowledged earlier.",
    ),
    (
        "ok, fail",
        "An ok operation took effect. A failed operation certainly did not; this is normal if the system refused it.",
    ),
    (
        "operation",
        "A client's request, from the time it is sent until the answer arrives.",
    ),
    (
        "probe",
        "An independent measurement that confirms whether a fault is active or healed.",
    ),
    (
        "process",
        "A logical client. It sends one operation at a time, and ends after an operation with an unknown outcome.",
    ),
    (
        "sequential consistency",
        "All answers fit a single order of all operations that keeps the order within each process. Real time does not \
         matter.",
    ),
    (
        "serializable",
        "The transactions appear to run one after the other, in some order.",
    ),
    (
        "snapshot isolation",
        "A transaction sees what was committed when it began, and of two concurrent transactions that write the same \
         key, only one commits.",
    ),
    (
        "witness",
        "The operations that prove a finding, as few as possible.",
    ),
    (
        "ww, wr, rw, so, rt",
        "Reasons why one transaction must come before another: it wrote what the other overwrote; it wrote what the \
         other read; it read what the other replaced; it came first in the same session; or it ended before the \
         other began.",
    ),
];

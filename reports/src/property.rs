//! Provides the short phrase that names a violated property, such as `not linearizable`. In reports, this phrase follows the
//! title of a finding.

/// Returns the phrase for a violated property. By default, this is `not` plus the name, as in `not linearizable`. Properties that
/// are named after their workload, such as `bank`, have their own phrases.
pub(crate) fn violated(property: &str) -> String {
    let words = match property {
        "atomic-commit" => "not atomic",
        "bank" => "the total is not constant",
        "bounded-staleness" => "more stale than promised",
        "broadcast" => "not delivered to every node",
        "consensus" => "more than one decision",
        "counter" => "not what was added",
        "dirty-read" => "not committed",
        "echo" => "not what was sent",
        "election" => "more than one leader in a term",
        "job" => "the output does not match the input",
        "log" => "different logs for different clients",
        "monotonic" => "not in real-time order",
        "mutual-exclusion" => "not mutually exclusive",
        checkers::own::PROPERTY => "against your own rule",
        "producer-order" => "not in the order in which it was sent",
        "running" => "did not keep running",
        "self-consistent" => "the system doubts itself",
        "set-full" => "not what was added",
        "total-queue" => "not what was enqueued",
        "unique-ids" => "not unique",
        other => return format!("not {other}"),
    };
    words.to_owned()
}

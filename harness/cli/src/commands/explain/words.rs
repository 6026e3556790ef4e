//! The glossary of `schism explain`, for terms other than the codes of anomalies: consistency levels, faults, checkers, and the
//! terms of the manual.

use std::str::FromStr as _;

use checkers::{
    catalogue,
    txn::{Anomaly, Level},
};
use nemesis::Kind;

use super::terms::{SPELLINGS, TERMS, meaning};
use crate::commands::listings;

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
    let spelled = SPELLINGS.iter().filter(|(name, _)| *name == word);
    let spelled =
        spelled.filter_map(|(name, term)| Some(format!("{name}: {term}\n{}.\n", meaning(term)?)));
    let all = named.chain(terms).chain(kinds.map(fault)).chain(spelled);
    let all: Vec<String> = all.chain(promise(&word)).chain(checker(&word)).collect();
    (!all.is_empty()).then(|| all.join("\n"))
}

/// Returns the words that this file can explain: the promises of systems (such as consistency levels), the terms, and the faults.
/// The names of checkers and anomalies are not included.
pub(super) fn all() -> Vec<&'static str> {
    let promises = analysis::all().flat_map(|subject| (subject.expects)());
    let terms = TERMS.iter().map(|(term, _)| *term);
    let kinds = Kind::ALL.iter().map(|kind| kind.word());
    let spelled = SPELLINGS.iter().map(|(name, _)| *name);
    promises.chain(terms).chain(kinds).chain(spelled).collect()
}

fn plain(word: &str) -> String {
    word.trim().to_lowercase().replace([' ', '_'], "-")
}

fn fault(kind: &Kind) -> String {
    let about = kind.about();
    format!(
        "{kind}: a fault\nit {}.\n  needs        {}\n  seen by      {}\n  undone by    {}\n  explains     {}\n",
        about.does,
        about.needs,
        about.verified,
        about.healed,
        nemesis::FaultSpec::of(*kind).excuses()
    )
}

/// Explains a consistency level or another promise of a system.
fn promise(word: &str) -> Option<String> {
    let asked = analysis::all().filter(|subject| (subject.expects)().contains(&word));
    let asked: Vec<&str> = asked.map(|subject| subject.name).collect();
    if asked.is_empty() {
        return None;
    }
    let mut text = format!("{word}: consistency model of a system\n");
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
    use crate::reference_pages::generated::assert_page;

    fn table(heading: &str, rows: &[(&str, &str)]) -> String {
        let rows = rows.iter().map(|(a, b)| format!("| {a} | {b} |\n"));
        format!("\n| {heading} |\n|---|---|\n{}", String::from_iter(rows))
    }

    #[test]
    fn the_reference_page_of_terms_is_what_explain_says() {
        let page = [
            "`schism explain TERM` prints each of these. [How it works](../guides/how-it-works.md) has the twelve that you need first.\n\
             [Anomalies](anomalies.md), [isolation levels](isolation-levels.md) and [faults](faults.md) have their own pages.\n",
            &table("term | meaning", TERMS),
            "\n## Names in flags, keys and steps\n\nFiles and JSON have other names for some terms.\n",
            &table("name | term", SPELLINGS),
        ];
        assert_page("glossary.md", "Glossary", &page.concat());
    }

    #[test]
    fn the_reference_page_of_isolation_levels_is_what_explain_says() {
        let levels = Level::ALL.map(|level| (level.name(), of_level(level)));
        let page = "`--expect LEVEL` holds transactions to one of these levels. `schism explain LEVEL` also lists the [anomalies](anomalies.md) that it excludes.\n"
            .to_owned()
            + &table("level | meaning", &levels);
        assert_page("isolation-levels.md", "Isolation levels", &page);
    }
}

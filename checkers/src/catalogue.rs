//! The catalogue: the meaning of each code that a checker can give to a finding, or to the cause of an `unknown` verdict.
//! `schism explain CODE` prints entries of the catalogue, and `docs/reference/anomalies.md` is generated from it.
//!
//! An entry for a finding is called a row. The rows for transaction anomalies are in [`txn::Anomaly`](crate::txn::Anomaly), which
//! also lists the isolation levels that exclude each anomaly. All other rows are here, grouped by topic. A code can have several
//! rows. For example, a stale read of a register and a stale read of a set violate different properties.

mod agreements;
mod collections;
mod doubts;
mod jobs;
mod logs;
mod nodes;
mod registers;
mod sessions;
mod staleness;
mod stores;

use std::fmt::Write;

use crate::{Cause, txn::Anomaly, words::capital};

/// The meaning of a finding's code.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// The code: `stale-read`, `G1a`.
    pub code: &'static str,
    /// The name for people.
    pub name: &'static str,
    /// A description in one sentence.
    pub words: &'static str,
    /// An example with about three operations.
    pub example: &'static str,
    /// The properties or levels that exclude the anomaly. For levels, only the weakest ones are listed: all stronger levels
    /// exclude it too.
    pub excluded_by: Vec<&'static str>,
    /// The usual causes.
    pub causes: &'static str,
    /// The source of the definition.
    pub source: &'static str,
}

/// The meaning of a doubt's code. A doubt is the cause of the verdict `unknown`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Doubt {
    /// The code: `coverage/no-faults`.
    pub code: &'static str,
    /// The description.
    pub words: &'static str,
    /// The remedy.
    pub remedy: &'static str,
}

/// A part of the catalogue: its heading, an introduction, and its rows.
type Part = (&'static str, &'static str, Vec<Row>);

fn parts() -> [Part; 13] {
    let txn = Anomaly::ALL.map(|anomaly| {
        let entry = anomaly.entry();
        Row {
            code: entry.code,
            name: entry.name,
            words: entry.words,
            example: entry.example,
            excluded_by: entry.excluded_by.iter().map(|level| level.name()).collect(),
            causes: entry.causes,
            source: entry.source,
        }
    });
    [
        (
            "Single objects",
            "Registers with read, write and compare-and-set, and everything else that is checked for \
             linearizability.",
            registers::rows(),
        ),
        (
            "Registers that may be stale",
            "The system promises a limit on how stale reads may be, in versions or in time.",
            staleness::rows(),
        ),
        (
            "Sessions",
            "What each process that reads and writes registers can rely on, whatever others do at the same time.",
            sessions::rows(),
        ),
        (
            "Collections, counters, accounts and locks",
            "Each is checked against the answers that its clients received, without ordering all operations.",
            collections::rows(),
        ),
        (
            "Elections, decisions, commits and orders",
            "Each is checked by its own rules, named after its workload.",
            agreements::rows(),
        ),
        (
            "Logs of messages",
            "For each log, the checker looks at the message at each offset and the order in which each consumer \
             received the messages.",
            logs::rows(),
        ),
        (
            "Jobs",
            "The output of each job is compared with its input.",
            jobs::rows(),
        ),
        (
            "Transactions",
            "Lists with append and read, or registers with write and read. A level excludes an anomaly if it implies \
             one of the levels listed for that anomaly.",
            txn.into(),
        ),
        (
            "Transactions with predicates",
            "Rows that are inserted, updated and deleted, and read by ranges. They can show the anomalies above, too. \
             `repeatable-read`, as Adya defines it, allows every cycle that needs a predicate.",
            stores::predicates(),
        ),
        (
            "Stores with revisions",
            "Each answer is compared with the changes up to its revision.",
            stores::revisions(),
        ),
        (
            "Consumers",
            "Messages that consumers hold, and may never acknowledge.",
            stores::consumers(),
        ),
        (
            "Durability",
            "A run compares its final reads with the acknowledged writes at every level: see [workloads](../guides/workloads.md#durability).",
            stores::durability(),
        ),
        (
            "Nodes",
            "Every run also judges the nodes themselves, whatever its workload: see [nodes](nodes.md).",
            nodes::rows(),
        ),
    ]
}

/// Returns all rows, in the order of the reference page.
pub fn rows() -> Vec<Row> {
    parts().into_iter().flat_map(|(.., rows)| rows).collect()
}

/// The codes of the findings whose victim is an acknowledged write. The victim of any other finding is a read.
const LOSSES: [&str; 6] = [
    "lost-element",
    "lost-message",
    "lost-record",
    "lost-row",
    "lost-update",
    "lost-write",
];

/// Returns whether a finding with this code says that an acknowledged write was lost.
pub(crate) fn is_loss(code: &str) -> bool {
    LOSSES.contains(&code)
}

/// Returns all doubts.
pub fn doubts() -> &'static [Doubt] {
    doubts::DOUBTS
}

impl Cause {
    /// Returns the cause of an `unknown` verdict, with the description and the remedy that the catalogue has for `code`.
    pub(crate) fn of(code: &str) -> Self {
        let doubt = doubts().iter().find(|doubt| doubt.code == code);
        let doubt = doubt.expect("a test checks that the catalogue has every code");
        Self {
            code: code.to_owned(),
            text: doubt.words.to_owned(),
            remedy: doubt.remedy.to_owned(),
        }
    }
}

/// Returns the meaning of a code, as text for a terminal; `None` if no checker uses the code. Ignores upper and lower case.
pub fn explain(code: &str) -> Option<String> {
    let rows = rows();
    let same = |other: &str| other.eq_ignore_ascii_case(code);
    let mut text = String::new();
    for row in rows.iter().filter(|row| same(row.code)) {
        let Row {
            code,
            name,
            words,
            example,
            excluded_by,
            causes,
            source,
        } = row;
        let gap = if text.is_empty() { "" } else { "\n" };
        let excluded = excluded_by.join(", ");
        write!(
            text,
            "{gap}{code}: {name}\n{words}.\n  for example  {example}\n  excluded by  {excluded}\n  usual cause  {causes}\n  defined in   {source}\n"
        )
        .expect("writing to a String cannot fail");
    }
    for Doubt {
        code,
        words,
        remedy,
    } in doubts().iter().filter(|doubt| same(doubt.code))
    {
        writeln!(
            text,
            "{code}: no verdict\n{words}.\n  what to do   {remedy}"
        )
        .expect("writing to a String cannot fail");
    }
    (!text.is_empty()).then_some(text)
}

/// Returns the reference page as Markdown.
pub fn markdown() -> String {
    let mut page = String::from(
        "# Anomalies\n\nEvery code that a finding can have: what it means, three operations that show it, which \
         properties or levels exclude it, and what usually causes it. `schism explain CODE` prints the same \
         information.\n\n<!-- Generated: UPDATE_DOCS=1 cargo test -p schism-checkers --test main catalogue -->\n",
    );
    let mut line = |text: String| {
        page.push_str(&text);
        page.push('\n');
    };
    for (heading, about, rows) in parts() {
        line(format!("\n## {heading}\n\n{about}"));
        for row in rows {
            let excluded: Vec<String> = row.excluded_by.iter().map(|e| format!("`{e}`")).collect();
            line(format!("\n### `{}`: {}\n", row.code, row.name));
            line(format!("{}.\n", capital(row.words)));
            line(format!("    {}\n", row.example));
            line(format!("- Excluded by: {}", excluded.join(", ")));
            line(format!("- Usual causes: {}", row.causes));
            line(format!("- Source: {}", row.source));
        }
    }
    line("\n## Doubts\n\nWhy a verdict can be `unknown`, and what to do about it.\n".to_owned());
    line("| code | what it means | what to do |\n|---|---|---|".to_owned());
    for doubt in doubts() {
        line(format!(
            "| `{}` | {} | {} |",
            doubt.code, doubt.words, doubt.remedy
        ));
    }
    page
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_loss_has_a_row() {
        let rows = super::rows();
        for code in super::LOSSES {
            assert!(rows.iter().any(|row| row.code == code), "{code}");
        }
    }
}

//! Shortens the calls of a proof for diagrams, without losing what proves the finding.

use std::collections::BTreeSet;

use checkers::Finding;
use history::{Row, Table};

use crate::escape::{PROSE, inert};

/// A list with more items than this loses its middle.
const ITEMS: usize = 10;
/// The number of items that stay at the end of a list, where two reads usually differ.
const LAST: usize = 3;
/// What stands for the parts that are left out.
const GAP: &str = "…";

/// Returns the steps of each call of a proof. A step of a transaction is left out if no other call has touched its key.
pub(crate) fn steps(history: &dyn Table, proof: &[Row<'_>], finding: &Finding) -> Vec<Vec<String>> {
    let texts = Vec::from_iter(
        proof
            .iter()
            .map(|it| history.stand_ins().as_edn(&it.call.describe()).into_owned()),
    );
    let all = Vec::from_iter(
        proof
            .iter()
            .zip(&texts)
            .map(|(row, text)| match row.call.name() {
                "txn" => text.split(", ").collect(),
                _ => vec![text.as_str()],
            }),
    );
    let (mut once, mut shared) = (BTreeSet::new(), BTreeSet::new());
    for steps in &all {
        let own = BTreeSet::from_iter(steps.iter().map(|it| key(it)));
        shared.extend(own.into_iter().filter(|it| !once.insert(*it)));
    }
    let subject = finding.key.as_ref().map(ToString::to_string);
    let matters = |step: &str| shared.contains(key(step)) || subject.as_deref() == Some(key(step));
    let values = BTreeSet::from_iter(
        finding
            .explanation
            .split(' ')
            .map(|it| it.trim_end_matches(['.', ','])),
    );
    let abridged = |steps: &Vec<&str>| {
        let keeps_all = !steps.iter().any(|it| matters(it));
        let mut kept = Vec::from_iter(steps.iter().map(|step| match keeps_all || matters(step) {
            true => inert(&without_middle(step, &values), PROSE),
            false => GAP.to_owned(),
        }));
        kept.dedup_by(|one, other| one == other && one == GAP);
        kept
    };
    all.iter().map(abridged).collect()
}

/// Returns the key of a step such as `append 3 1`, `write 3=1` or `read 3 → [1]`.
fn key(step: &str) -> &str {
    step.split([' ', '=']).nth(1).unwrap_or_default()
}

/// Keeps of a long list its first item, its last ones, and the `values`.
fn without_middle(step: &str, values: &BTreeSet<&str>) -> String {
    let list = step.strip_suffix(']').and_then(|it| it.split_once('['));
    let Some((head, list)) = list.filter(|it| !it.1.contains(['[', '{', '"'])) else {
        return step.to_owned();
    };
    let items = Vec::from_iter(list.split([',', ' ']).filter(|it| !it.is_empty()));
    if items.len() <= ITEMS {
        return step.to_owned();
    }
    let stays = |at: usize| at == 0 || at + LAST >= items.len() || values.contains(items[at]);
    let mut kept =
        Vec::from_iter((0..items.len()).map(|at| if stays(at) { items[at] } else { GAP }));
    kept.dedup_by(|one, other| one == other && *one == GAP);
    format!("{head}[{}]", kept.join(" "))
}

/// Returns a text of at most `max` characters, with its beginning and its end.
pub(crate) fn ends(text: &str, max: usize) -> String {
    let all = Vec::from_iter(text.chars());
    if all.len() <= max {
        return text.to_owned();
    }
    let half = max.saturating_sub(1) / 2;
    format!(
        "{}{GAP}{}",
        String::from_iter(&all[..half]),
        String::from_iter(&all[all.len() - half..])
    )
}

/// Breaks steps into at most `most` lines of `width` characters. If they need more, the middle ones are left out.
pub(crate) fn lines(steps: &[String], width: usize, most: usize) -> Vec<String> {
    let mut lines = Vec::from_iter(steps.iter().flat_map(|step| {
        let words = Vec::from_iter(step.split(' ').map(|it| ends(it, width)));
        crate::terminal::lines(&words.join(" "), width)
    }));
    if lines.len() > most {
        lines.splice(most / 2..=lines.len() - most / 2, [GAP.to_owned()]);
    }
    lines
}

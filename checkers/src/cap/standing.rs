//! Says which nodes a partition has left with the majority of their group.

use std::cmp::Ordering;

use history::fault::FaultSpan;

use super::Role;

/// Returns the sides of a fault, each with its role. If it recorded none, they are the nodes that it hit, and the rest of `nodes`.
///
/// With several `groups` that each need a majority, a node counts within its own, so a side may come in several parts. A node whose group
/// is whole, or which has none, is as well off as its side is in the worst group.
pub fn standings(
    fault: &FaultSpan,
    nodes: &[String],
    groups: &[Vec<String>],
) -> Vec<(Vec<String>, Role)> {
    let whole = [fault.sides.concat()];
    let share =
        |side: &[String], group: &[String]| side.iter().filter(|it| group.contains(it)).count();
    let is_split = |group: &&Vec<String>| {
        share(&whole[0], group) > 0
            && fault
                .sides
                .iter()
                .all(|side| share(side, group) < group.len())
    };
    let split = Vec::from_iter(
        if groups.is_empty() {
            &whole[..]
        } else {
            groups
        }
        .iter()
        .filter(is_split),
    );
    let is_shared = |node: &String| {
        fault
            .sides
            .iter()
            .filter(|side| side.contains(node))
            .count()
            > 1
    };
    let mut found: Vec<(Vec<String>, Role)> = Vec::new();
    for side in fault.sides.iter().filter(|_| !split.is_empty()) {
        let first = found.len();
        for node in side {
            let own = split.iter().find(|it| it.contains(node));
            let counted = own.map_or(&split[..], std::slice::from_ref).iter();
            let role = match counted
                .clone()
                .map(|it| (2 * share(side, it)).cmp(&it.len()))
                .min()
            {
                _ if own.is_none() && is_shared(node) => continue,
                _ if counted.copied().flatten().any(is_shared) => Role::Overlapping,
                Some(Ordering::Greater) => Role::Majority,
                Some(Ordering::Equal) => Role::Half,
                Some(Ordering::Less) | None => Role::Minority,
            };
            match found[first..].iter_mut().find(|it| it.1 == role) {
                Some(part) => part.0.push(node.clone()),
                None => found.push((vec![node.clone()], role)),
            }
        }
    }
    if split.is_empty() {
        found.push((fault.nodes.clone(), Role::Targets));
    }
    if split.is_empty() || !groups.is_empty() {
        let rest = nodes
            .iter()
            .filter(|node| found.iter().all(|it| !it.0.contains(node)));
        found.push((rest.cloned().collect(), Role::Others));
    }
    found.retain(|it| !it.0.is_empty());
    found
}

//! The check `replicas`: nodes that have applied the same part of the replicated log hold the same data.

use std::collections::{BTreeMap, BTreeSet};

use checkers::{Evidence, Finding, Verdict, health::DIVERGED};
use control::{Digest, Excused};

use super::{Digests, Excuses, Judged, finding};

/// Returns the digests that can be compared with each other: those of the same data at the same position.
fn groups<'a>(digests: impl IntoIterator<Item = &'a Digest>) -> Vec<Vec<&'a Digest>> {
    let mut groups: BTreeMap<(&str, &str), Vec<&Digest>> = BTreeMap::new();
    for digest in digests {
        let key = (digest.of.as_str(), digest.position.as_str());
        groups.entry(key).or_default().push(digest);
    }
    groups.into_values().collect()
}

fn differs(group: &[&Digest]) -> bool {
    group.iter().any(|one| one.digest != group[0].digest)
}

/// Returns the names of the data of which two nodes at the same position have different digests.
pub(crate) fn differing(digests: &[Digest]) -> BTreeSet<String> {
    let groups = groups(digests).into_iter().filter(|group| differs(group));
    groups.map(|group| group[0].of.clone()).collect()
}

/// Returns whether all nodes that hold some data are at one position, and there are at least two of them.
pub(crate) fn is_settled(digests: &[Digest]) -> bool {
    let groups = groups(digests);
    let data: BTreeSet<&str> = digests.iter().map(|digest| digest.of.as_str()).collect();
    groups.len() == data.len() && groups.iter().any(|group| group.len() > 1)
}

/// Adds the check `replicas`, if any two nodes could be compared.
pub(super) fn judge(excuses: &Excuses<'_>, judged: &mut Judged) {
    let Some(Digests { at, digests, error }) = &excuses.health.digests else {
        return;
    };
    let excuse = |d: &Digest| excuses.why(Excused::Divergence, Some(&d.node), (*at, *at), &[]);
    let all = groups(digests);
    let broken = all.iter().filter(|group| differs(group)).flatten();
    if let Some((node, why)) = broken.filter_map(|d| Some((&d.node, excuse(d)?))).next() {
        let text = format!("The nodes hold different data, but {node} was not compared: {why}.");
        judged.warn(
            super::EXCUSED,
            text,
            "nothing to do; health.jsonl in the run's folder has the digests",
        );
    }
    let groups = groups(digests.iter().filter(|digest| excuse(digest).is_none()));
    let (compared, alone): (Vec<_>, Vec<_>) = groups.into_iter().partition(|group| group.len() > 1);
    if compared.is_empty() {
        // Without digests and without an error, the nodes hold no replicated data of this workload.
        let apart = (!is_settled(digests) && digests.len() > 1)
            .then(|| "no two nodes were at the same position".to_owned());
        if let Some(why) = error.clone().or(apart) {
            let text = format!("The nodes' copies of the data were not compared: {why}.");
            judged.warn(
                "not-compared",
                text,
                "if the nodes need longer to catch up, raise run.settle",
            );
        }
        return;
    }
    let mut broken = compared.iter().filter(|group| differs(group));
    let verdict = match broken.next() {
        Some(group) => Verdict::Fail(vec![Finding {
            more: broken.count() as u64,
            ..finding(
                (DIVERGED, "convergent"),
                title(group),
                explanation(group),
                (*at, *at),
            )
        }]),
        None => Verdict::Pass(Evidence {
            counts: vec![("copies compared".to_owned(), compared.concat().len() as u64)],
            notes: (alone.iter().map(|group| group[0]))
                .map(|d| {
                    format!(
                        "{} of {} was not compared: no other node was at {}",
                        d.of, d.node, d.position
                    )
                })
                .collect(),
        }),
    };
    judged.add(
        "replicas",
        "nodes at the same position hold the same data",
        verdict,
    );
}

/// Returns the nodes for each digest, with the most common digest last.
fn camps<'a>(group: &[&'a Digest]) -> Vec<(&'a str, Vec<&'a str>)> {
    let mut camps: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for one in group {
        camps.entry(&one.digest).or_default().push(&one.node);
    }
    let mut camps: Vec<_> = camps.into_iter().collect();
    camps.sort_by(|a, b| (a.1.len(), &a.1).cmp(&(b.1.len(), &b.1)));
    camps
}

fn title(group: &[&Digest]) -> String {
    let camps = camps(group);
    let (few, most) = (&camps[0].1, &camps[camps.len() - 1].1);
    format!(
        "the data of {} differs from that of {}",
        few.join(" "),
        most.join(" ")
    )
}

fn explanation(group: &[&Digest]) -> String {
    let camps = camps(group).into_iter();
    let camps: Vec<String> = camps
        .map(|(digest, nodes)| format!("{}: “{digest}”", nodes.join(" ")))
        .collect();
    format!(
        "After the final reads, the nodes were all at {}, so they must agree on {}. Their own digests differed each time they \
         were asked. {}.",
        group[0].position,
        group[0].of,
        camps.join("; ")
    )
}

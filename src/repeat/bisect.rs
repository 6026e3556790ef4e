//! Finds the release in which a bug came or went.

use subject::exit::Failure;

use crate::publish::rate::Rate;

/// The number of hits from which the rate of the bug is estimated.
const HITS: u32 = 3;

/// Where a bug begins or ends.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Edge {
    /// The first and the last release both show it, or neither does.
    None { is_seen: bool },
    /// Of the releases at these positions, only the first shows it. Those between them could not be tried.
    Between { seen: usize, unseen: usize },
}

/// Bisects as many releases as there are `rates`, and counts the tries there. `shows` makes a try, and returns `None` if that gave no verdict.
/// The two ends get `most` tries to show the bug at all.
pub(crate) fn bisect(
    rates: &mut [Rate],
    most: u32,
    shows: &mut dyn FnMut(usize) -> Result<Option<bool>, Failure>,
) -> Result<Edge, Failure> {
    let last = rates.len() - 1;
    // Returns false if three tries in a row gave no verdict.
    let mut count = |rates: &mut [Rate], at: usize, hits: u32, tries: u32| {
        let mut broken = 0;
        while rates[at].hits < hits && rates[at].tries < tries && broken < 3 {
            broken = shows(at)?.map_or(broken + 1, |hit| {
                rates[at].add(hit);
                0
            });
        }
        match broken < 3 {
            false if at == 0 || at == last => Err(Failure::infrastructure(
                "the first and the last release must give a verdict",
            )),
            is_judged => Ok(is_judged),
        }
    };
    let mut ends = (1..=most).flat_map(|tries| [(0, tries), (last, tries)]);
    let mut seen = loop {
        let Some((end, tries)) = ends.next() else {
            return Ok(Edge::None { is_seen: false });
        };
        if count(rates, end, 1, tries)? && rates[end].hits > 0 {
            break end;
        }
    };
    count(rates, seen, HITS, most)?;
    let enough = |rates: &[Rate]| {
        let own = rates.iter().filter(|it| it.hits > 0);
        own.fold(Rate::default(), |sum, it| Rate {
            hits: sum.hits + it.hits,
            tries: sum.tries + it.tries,
        })
        .enough(0.01)
    };
    let (mut unseen, mut skipped) = (last - seen, Vec::new());
    count(rates, unseen, 1, enough(rates))?;
    if rates[unseen].hits > 0 {
        return Ok(Edge::None { is_seen: true });
    }
    loop {
        let open = Vec::from_iter(
            (seen.min(unseen) + 1..seen.max(unseen)).filter(|it| !skipped.contains(it)),
        );
        let Some(&middle) = open.get(open.len() / 2) else {
            return Ok(Edge::Between { seen, unseen });
        };
        match count(rates, middle, 1, enough(rates))? {
            false => skipped.push(middle),
            true if rates[middle].hits > 0 => seen = middle,
            true => unseen = middle,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Bisects releases that have the bug (`x`), lack it (`.`) or do not run (`!`). It shows at every n-th try.
    fn edge(releases: &str, every: u32) -> (Edge, Vec<Rate>) {
        let (mut rates, mut tries) = (vec![Rate::default(); releases.len()], [0; 16]);
        let mut shows = |at: usize| {
            tries[at] += 1;
            Ok((&releases[at..=at] != "!")
                .then(|| &releases[at..=at] == "x" && tries[at] % every == 0))
        };
        (bisect(&mut rates, 20, &mut shows).unwrap(), rates)
    }

    #[test]
    fn the_edge_is_found_in_both_directions_and_a_rare_bug_gets_more_tries() {
        for every in [1, 5] {
            assert_eq!(
                edge("xxxxx...", every).0,
                Edge::Between { seen: 4, unseen: 5 }
            );
            assert_eq!(
                edge("..!xxxxx", every).0,
                Edge::Between { seen: 3, unseen: 1 }
            );
            assert_eq!(edge("x.x", every).0, Edge::None { is_seen: true });
            assert_eq!(edge("...", every).0, Edge::None { is_seen: false });
        }
        assert_eq!([1, 5].map(|every| edge("x.", every).1[1].tries), [3, 18]);
    }
}

//! Finds the releases in which a bug came or went. A fix is often made in several series, such as 3.4 and 3.5, so each is bisected apart.

use exit::Failure;
use store::publish::rate::{HITS, MOST_UNDECIDED, RISK, Rate};

/// The accepted chance that the release at an edge has the bug after all. A search has several occasions to go wrong.
const AT_THE_EDGE: f64 = 0.002;

/// A release, and its tries so far.
#[derive(Debug, Clone, Default)]
pub struct Release {
    /// The numbers of its version, without the last.
    series: Vec<u64>,
    pub rate: Rate,
    /// The number of the last tries that could not have shown the bug.
    unclear: u32,
}

/// Of the releases at these positions, only the first shows the bug. Those between them could not be tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Edge {
    pub seen: usize,
    pub unseen: usize,
}

impl Release {
    /// Returns the release whose version has these numbers.
    pub fn new(mut series: Vec<u64>) -> Self {
        series.pop();
        Self {
            series,
            ..Self::default()
        }
    }

    pub fn is_untestable(&self) -> bool {
        self.unclear >= MOST_UNDECIDED && !self.has_bug()
    }

    pub fn has_bug(&self) -> bool {
        self.rate.hits > 0
    }
}

impl Edge {
    /// Returns the chance that the tries of the release without the bug would have shown it.
    pub fn confidence(self, all: &[Release]) -> f64 {
        1.0 - rate(all).chance_to_miss(all[self.unseen].rate.tries)
    }
}

/// Returns the rate of the bug in the releases that have it.
fn rate(all: &[Release]) -> Rate {
    all.iter()
        .filter(|it| it.has_bug())
        .map(|it| it.rate)
        .fold(Rate::default(), Rate::and)
}

/// Returns the neighbours that differ, among the releases that were tested.
fn edges(all: &[Release]) -> Vec<Edge> {
    let tested = Vec::from_iter(
        (0..all.len()).filter(|at| all[*at].rate.tries > 0 && !all[*at].is_untestable()),
    );
    let edge = |pair: &[usize]| match (all[pair[0]].has_bug(), all[pair[1]].has_bug()) {
        (true, false) => Some(Edge {
            seen: pair[0],
            unseen: pair[1],
        }),
        (false, true) => Some(Edge {
            seen: pair[1],
            unseen: pair[0],
        }),
        _ => None,
    };
    // A series that branched off before a fix has not brought the bug back.
    let is_inherited = |it: &Edge| {
        let series = &all[it.unseen].series;
        it.unseen < it.seen
            && *series != all[it.seen].series
            && all.iter().any(|it| it.series == *series && it.has_bug())
    };
    tested
        .windows(2)
        .filter_map(edge)
        .filter(|it| !is_inherited(it))
        .collect()
}

/// Returns the release to try next, if any.
fn next(all: &[Release], most: u32) -> Option<usize> {
    let usable = Vec::from_iter((0..all.len()).filter(|at| !all[*at].is_untestable()));
    let series = usable.chunk_by(|a, b| all[*a].series == all[*b].series);
    let spans = series
        .filter(|it| it.len() > 1)
        .chain((!usable.is_empty()).then_some(&usable[..]));
    let ends = Vec::from_iter(spans.flat_map(|it| [it[0], it[it.len() - 1]]));
    let (rate, tries) = (rate(all), |at: &usize| all[*at].rate.tries);
    if rate.hits == 0 {
        return ends
            .into_iter()
            .min_by_key(tries)
            .filter(|at| tries(at) < most);
    }
    let lacks = |at: &usize, risk| !all[*at].has_bug() && tries(at) < rate.enough(risk);
    let for_rate = |at: &usize| {
        rate.hits < HITS
            && all[*at].has_bug()
            && tries(at) < most
            && all[*at].unclear < MOST_UNDECIDED
    };
    let is_begun = |at: &usize| (ends.contains(at) || tries(at) > 0) && lacks(at, RISK);
    let narrow = |Edge { seen, unseen }| {
        let between = Vec::from_iter(
            usable
                .iter()
                .copied()
                .filter(|at| (seen.min(unseen) + 1..seen.max(unseen)).contains(at)),
        );
        // Any wrong turn of the search ends at an edge whose release has the bug after all.
        between
            .get(between.len() / 2)
            .copied()
            .or(Some(unseen).filter(|at| lacks(at, AT_THE_EDGE)))
    };
    let each = || usable.iter().copied();
    each()
        .find(for_rate)
        .or_else(|| each().find(is_begun))
        .or_else(|| edges(all).into_iter().find_map(narrow))
}

/// Bisects releases, the oldest first. `shows` makes a try, and returns `None` if that could not have shown the bug. The ends of each
/// series get `most` tries to show it at all.
pub fn bisect(
    all: &mut [Release],
    most: u32,
    shows: &mut dyn FnMut(usize) -> Result<Option<bool>, Failure>,
) -> Result<Vec<Edge>, Failure> {
    while let Some(at) = next(all, most) {
        match shows(at)? {
            Some(hit) => {
                all[at].rate.add(hit);
                all[at].unclear = 0;
            }
            None => all[at].unclear += 1,
        }
    }
    Ok(edges(all))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Bisects releases that have the bug (`x`), lack it (`.`) or cannot be tested (`!`). A space begins a new series.
    fn found(releases: &str, mut is_lucky: impl FnMut(usize) -> bool) -> Vec<(usize, usize)> {
        let each = releases.split(' ').zip(0..).flat_map(|(text, series)| {
            text.chars()
                .map(move |it| (it, Release::new(vec![series, 0])))
        });
        let (signs, mut all): (Vec<_>, Vec<_>) = each.unzip();
        let mut shows =
            |at: usize| Ok((signs[at] != '!').then(|| signs[at] == 'x' && is_lucky(at)));
        let edges = bisect(&mut all, 20, &mut shows).unwrap();
        edges.iter().map(|it| (it.seen, it.unseen)).collect()
    }

    #[test]
    fn each_series_has_its_own_edge_and_an_untestable_release_is_none() {
        for (releases, edges) in [
            ("xxxxx...", &[(4, 5)][..]),
            ("..!xxxxx", &[(3, 1)]),
            ("xx!x.", &[(3, 4)]),
            ("xx!!", &[]),
            ("!!", &[]),
            ("x.x", &[]),
            ("...", &[]),
            ("xx.. xxx.", &[(1, 2), (6, 7)]),
            (".. xx.", &[(2, 1), (3, 4)]),
            ("x x . .", &[(1, 2)]),
        ] {
            for every in [1, 5] {
                let mut tries = [0; 8];
                let is_lucky = |at: usize| {
                    tries[at] += 1;
                    tries[at] % every == 0
                };
                assert_eq!(found(releases, is_lucky), edges, "{releases}");
            }
        }
    }

    #[test]
    fn a_rare_bug_is_seldom_put_into_the_wrong_release() {
        for every in [2, 5] {
            let mut luck = (0..).map(|it| generator::Seed(7).nth(it).0.is_multiple_of(every));
            let is_wrong = |round: &usize| {
                let fix = 1 + round % 9;
                let edges = found(&("x".repeat(fix) + &".".repeat(10 - fix)), |_| {
                    luck.next().unwrap()
                });
                edges.iter().any(|it| *it != (fix - 1, fix))
            };
            let wrong = (0..900).filter(is_wrong).count();
            assert!(wrong <= 18, "{wrong} of 900, for one run in {every}");
        }
    }
}

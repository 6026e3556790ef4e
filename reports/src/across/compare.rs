//! Compares two runs: which findings only one of them has, and which numbers differ by more than noise.
//!
//! The noise is estimated from the runs themselves, with a block bootstrap. Many random samples (draws) are taken from each run.
//! A draw picks blocks of several seconds, with replacement, until their total length is that of the run. The difference between
//! the two runs varies from draw to draw, and this variation is the noise. Whole blocks are picked because consecutive seconds of
//! a run are correlated: a fault lasts many seconds.
//!
//! - H. R. Künsch, "The jackknife and the bootstrap for general stationary observations", Ann. Stat. 17 (1989).
//! - "Student", "The probable error of a mean", Biometrika 6 (1908): with few blocks, the estimate of the noise is itself
//!   uncertain, so a difference must be larger to count as a change.

use history::Nanos;
use serde::Serialize;

use crate::across::{
    Entry, Seen,
    numbers::{Figures, Numbers, Second},
};

/// The number of draws from each run. With this many draws, the standard deviation is accurate to about 4 %.
const DRAWS: usize = 300;
/// The length of the shortest block, in seconds.
const BLOCK: usize = 5;
/// The smallest number of blocks from which the noise can be estimated.
const FEWEST: usize = 4;
/// The number of standard deviations that a difference must exceed: the 99.5th percentile of the normal distribution. The test of
/// one number then has a false alarm rate of 1 %. A comparison of two runs tests four numbers, so its rate stays below 5 %.
const Z: f64 = 2.576;
/// The smallest relative difference of interest. A smaller difference counts as noise, even if it is statistically significant.
const LEAST: f64 = 0.05;

/// The change of one number, such as the median latency, from the first run to the second.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Change {
    /// The name of the number: `p50`, `p99`, `rate`, `errors`.
    pub name: &'static str,
    /// The value in the first run. Latencies are in nanoseconds, `rate` is in calls per second, and `errors` is a share of all calls.
    pub was: f64,
    /// The value in the second run.
    pub is: f64,
    /// The relative difference between the values; for `errors`, the absolute difference.
    pub by: f64,
    /// The largest increase that chance alone may cause; `None` if a run is too short for an estimate. For latencies and rates,
    /// a noise of 1 means that chance may double the value, or halve it: see [`Change::least`].
    pub noise: Option<f64>,
}

impl Change {
    /// Returns whether the difference is more than noise.
    pub fn is_change(&self) -> bool {
        self.noise.is_some_and(|noise| self.by > noise)
            || self.least().is_some_and(|least| self.by < least)
    }

    /// Returns the largest decrease that chance alone may cause, as a negative number. For latencies and rates, the same
    /// factor applies in both directions: if chance may double the value, it may also halve the value. Returning `-noise`
    /// would be wrong for these numbers: with a noise of 1 or more, even a fall to zero would not count as a change.
    pub fn least(&self) -> Option<f64> {
        self.noise.map(|noise| match self.name {
            "errors" => -noise,
            _ => 1.0 / (1.0 + noise) - 1.0,
        })
    }
}

/// The comparison of two runs.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Comparison {
    /// The attributes in which the runs differ, such as the seed. Each entry has the name, the first value and the second value.
    pub differs: Vec<(&'static str, String, String)>,
    /// The findings that only the second run has.
    pub new: Vec<Seen>,
    /// The findings that only the first run has.
    pub gone: Vec<Seen>,
    /// The findings that both runs have.
    pub same: Vec<Seen>,
    /// The latencies, call rates and error shares of both runs; empty if either run lacks these numbers.
    pub changes: Vec<Change>,
    /// The longest time without an answer in each run. The noise of this time cannot be estimated, because a run yields only one
    /// value for it.
    pub outage: (Nanos, Nanos),
}

impl Comparison {
    /// Compares the second run with the first one.
    pub fn new((a, x): (&Entry, &Numbers), (b, y): (&Entry, &Numbers)) -> Self {
        let text = |t: &Option<String>| t.clone().unwrap_or_else(|| "unknown".to_owned());
        let differs = [
            ("case", a.case_and_faults(), b.case_and_faults()),
            ("target", a.target.clone(), b.target.clone()),
            ("version", text(&a.target_version), text(&b.target_version)),
            ("seed", text(&a.seed), text(&b.seed)),
            ("verdict", a.verdict.word().into(), b.verdict.word().into()),
        ];
        let only = |of: &Entry, other: &Entry, shared: bool| -> Vec<Seen> {
            let found = of.findings.iter();
            let found = found.filter(|f| other.shows(&f.fingerprint) == shared);
            found.cloned().collect()
        };
        Self {
            differs: differs.into_iter().filter(|(_, a, b)| a != b).collect(),
            new: only(b, a, false),
            gone: only(a, b, false),
            same: only(b, a, true),
            changes: changes(x, y),
            outage: (x.outage, y.outage),
        }
    }

    /// Returns whether both runs have the same findings, and no number differs by more than noise.
    pub fn is_no_change(&self) -> bool {
        self.new.is_empty() && self.gone.is_empty() && !self.changes.iter().any(Change::is_change)
    }
}

/// Compares the numbers of two runs. The result is deterministic, because the draws come from a fixed seed.
pub fn changes(a: &Numbers, b: &Numbers) -> Vec<Change> {
    let whole = |n: &Numbers| Figures::of(&n.seconds.iter().collect::<Vec<_>>());
    let (Some(x), Some(y)) = (whole(a), whole(b)) else {
        return Vec::new();
    };
    let blocks = blocks(a.seconds.len()).min(blocks(b.seconds.len()));
    let mut random = SplitMix(0x5eed);
    let drawn: Vec<(Figures, Figures)> = (0..if blocks < FEWEST { 0 } else { DRAWS })
        .filter_map(|_| Some((draw(a, &mut random)?, draw(b, &mut random)?)))
        .collect();
    let factor = Z * (1.0 + 2.5 / blocks as f64);
    type Take = fn(&Figures) -> f64;
    let ratios: [(&str, Take); 3] = [("p50", |f| f.p50), ("p99", |f| f.p99), ("rate", |f| f.rate)];
    let mut changes: Vec<Change> = Vec::new();
    for (name, take) in ratios {
        let log = |(x, y): &(Figures, Figures)| (take(y) / take(x)).ln();
        let band = spread(drawn.iter().map(log)).map(|sd| (factor * sd).exp() - 1.0);
        changes.push(Change {
            name,
            was: take(&x),
            is: take(&y),
            by: take(&y) / take(&x) - 1.0,
            noise: band.map(|band| band.max(LEAST)),
        });
    }
    let band = spread(drawn.iter().map(|(x, y)| y.errors - x.errors));
    changes.push(Change {
        name: "errors",
        was: x.errors,
        is: y.errors,
        by: y.errors - x.errors,
        noise: band.map(|sd| (factor * sd).max(LEAST / 10.0)),
    });
    changes
}

/// Returns the length of a block, in seconds, for a run of `seconds` seconds.
fn block(seconds: usize) -> usize {
    BLOCK.max(seconds.isqrt())
}

fn blocks(seconds: usize) -> usize {
    seconds / block(seconds)
}

/// Draws blocks from anywhere in the run until they contain as many seconds as the run. Returns the latencies, the rate and
/// the errors of these seconds.
fn draw(numbers: &Numbers, random: &mut SplitMix) -> Option<Figures> {
    let (n, block) = (numbers.seconds.len(), block(numbers.seconds.len()));
    let mut drawn: Vec<&Second> = Vec::with_capacity(n + block);
    while drawn.len() < n {
        let start = random.below(n);
        // A block that reaches the end continues at the beginning, so that the first and last seconds are drawn as
        // often as others.
        drawn.extend((0..block).map(|i| &numbers.seconds[(start + i) % n]));
    }
    drawn.truncate(n);
    Figures::of(&drawn)
}

/// Returns the standard deviation, or `None` if there are fewer than two values.
fn spread(values: impl Iterator<Item = f64>) -> Option<f64> {
    let values: Vec<f64> = values.filter(|v| v.is_finite()).collect();
    let n = values.len() as f64;
    (values.len() > 1).then(|| {
        let mean = values.iter().sum::<f64>() / n;
        (values.iter().map(|v| (v - mean).powi(2)).sum::<f64>() / (n - 1.0)).sqrt()
    })
}

/// A generator of random numbers that is small, and good enough for draws: Steele, Lea and Flood, "Fast splittable
/// pseudorandom number generators", OOPSLA 2014.
struct SplitMix(u64);

impl SplitMix {
    fn below(&mut self, n: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((u128::from(z ^ (z >> 31)) * n as u128) >> 64) as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a run with faults. After every 20 s without a fault, there are 10 s with a fault. During a fault, a third of the
    /// calls fail, and a quarter of the rest are slow. The latency also changes slowly over the whole run.
    fn long_run(random: &mut SplitMix) -> Vec<Second> {
        let mut wander: f64 = 0.0;
        (0..1200)
            .map(|t| {
                wander = 0.9 * wander + 0.02 * (random.below(2001) as f64 / 1000.0 - 1.0);
                let fault = t % 30 >= 20;
                let mut second = Second::default();
                for _ in 0..40 {
                    let tail = 1.0 + 8.0 * (random.below(1000) as f64 / 1000.0).powi(8);
                    let slow = if fault && random.below(4) == 0 {
                        20.0
                    } else {
                        1.0
                    };
                    let ms = 2.0 * (1.0 + wander) * tail * slow;
                    match random.below(3) {
                        0 if fault => second.counts.info += 1,
                        _ => second.ok(Nanos((ms * 1e6) as u64)),
                    }
                }
                second
            })
            .collect()
    }

    /// Returns another run of the same system, made of 15-second pieces of the long run.
    fn resampled(long: &[Second], random: &mut SplitMix, seconds: usize) -> Numbers {
        let mut drawn = Vec::new();
        while drawn.len() < seconds {
            let start = random.below(long.len());
            drawn.extend((0..15).map(|i| long[(start + i) % long.len()].clone()));
        }
        drawn.truncate(seconds);
        Numbers {
            seconds: drawn,
            outage: Nanos(0),
        }
    }

    #[test]
    fn the_false_alarm_rate_is_at_most_5_percent() {
        let mut random = SplitMix(7);
        let long = long_run(&mut random);
        const PAIRS: usize = 100;
        let alarms = (0..PAIRS).filter(|_| {
            let a = resampled(&long, &mut random, 60);
            let b = resampled(&long, &mut random, 60);
            changes(&a, &b).iter().any(Change::is_change)
        });
        let alarms = alarms.count();
        assert!(alarms * 20 <= PAIRS, "{alarms} of {PAIRS} pairs");
    }

    #[test]
    fn a_latency_increase_of_50_percent_is_detected() {
        let mut random = SplitMix(8);
        let long = long_run(&mut random);
        let slower: Vec<Second> = long
            .iter()
            .map(|s| Second {
                counts: s.counts,
                // The latencies form a histogram with 32 bins for each doubling. So a shift by 19 bins multiplies every latency by
                // 2^(19/32), or about 1.5.
                latencies: s.latencies.iter().map(|(bin, n)| (bin + 19, *n)).collect(),
            })
            .collect();
        let seen = (0..20).filter(|_| {
            let a = resampled(&long, &mut random, 120);
            let b = resampled(&slower, &mut random, 120);
            let changes = changes(&a, &b);
            changes[0].is_change() && changes[0].by > 0.3
        });
        let seen = seen.count();
        assert!(seen >= 19, "{seen} of 20");
    }

    #[test]
    fn a_fall_to_almost_zero_is_a_change_even_if_noise_exceeds_1() {
        let change = |name, by| Change {
            name,
            was: 100.0,
            is: 100.0 * (1.0 + by),
            by,
            noise: Some(1.5),
        };
        for (name, by, is) in [
            ("rate", -0.9, true),
            ("rate", -0.5, false),
            ("rate", 1.4, false),
            ("rate", 1.6, true),
            ("errors", -0.9, false),
        ] {
            assert_eq!(change(name, by).is_change(), is, "{name} {by}");
        }
    }

    #[test]
    fn a_run_against_itself_is_no_change_and_a_short_one_says_nothing_of_noise() {
        let long = long_run(&mut SplitMix(9));
        let numbers = |n: usize| Numbers {
            seconds: long[..n].to_vec(),
            outage: Nanos(0),
        };
        let same = changes(&numbers(60), &numbers(60));
        assert!(
            same.iter().all(|c| c.by == 0.0 && !c.is_change()),
            "{same:?}"
        );
        let short = changes(&numbers(10), &numbers(60));
        assert!(short.iter().all(|c| c.noise.is_none() && !c.is_change()));
        assert_eq!(changes(&Numbers::default(), &numbers(60)), []);
    }
}

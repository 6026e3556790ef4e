//! Estimates proportions from few observations, with confidence intervals, and tests whether two proportions differ.
//!
//! - E. B. Wilson, "Probable inference, the law of succession, and statistical inference", JASA 22 (1927): the score
//!   interval. Unlike p ± 1.96·√(p(1−p)/n) it stays accurate near 0 and 1. This matters because rare bugs have rates near 0.
//! - R. A. Fisher, "Statistical methods for research workers" (1934) §21.02: the exact test of a 2×2 table.

use serde::Serialize;

use crate::number::percent;

/// A proportion, with its 95 % confidence interval.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Interval {
    /// The number of successes: trials in which the event of interest was seen.
    pub seen: u64,
    /// The number of trials.
    pub of: u64,
    /// The lower end of the interval, from 0 to 1.
    pub low: f64,
    /// The upper end of the interval, from 0 to 1.
    pub high: f64,
}

impl Interval {
    /// Returns the proportion and its interval: `6/22 (27.3%; 13–48 %)`. Returns `0/0` if there were no trials.
    pub fn text(&self) -> String {
        if self.of == 0 {
            return "0/0".to_owned();
        }
        format!(
            "{}/{} ({}; {:.0}–{:.0} %)",
            self.seen,
            self.of,
            percent(self.seen, self.of),
            self.low * 100.0,
            self.high * 100.0
        )
    }
}

/// Returns Wilson's 95 % interval for `seen` successes in `of` trials. Without trials nothing is known, so the interval
/// is 0 to 1.
pub fn wilson(seen: u64, of: u64) -> Interval {
    /// The 97.5th percentile of the normal distribution.
    const Z: f64 = 1.959_963_984_540_054;
    let (low, high) = if of == 0 {
        (0.0, 1.0)
    } else {
        let (n, p) = (of as f64, seen.min(of) as f64 / of as f64);
        let scale = 1.0 + Z * Z / n;
        let center = (p + Z * Z / (2.0 * n)) / scale;
        let half = Z / scale * (p * (1.0 - p) / n + Z * Z / (4.0 * n * n)).sqrt();
        // Use exactly 0 if no trial succeeded, and exactly 1 if all did. The formula would have a rounding error in these cases.
        let low = if seen == 0 { 0.0 } else { center - half };
        let high = if seen >= of { 1.0 } else { center + half };
        (low.max(0.0), high.min(1.0))
    };
    Interval {
        seen,
        of,
        low,
        high,
    }
}

/// Compares `a` successes of `n` trials with `b` successes of `m` trials, by Fisher's exact test, two-sided. Returns the
/// probability that chance alone makes the two groups differ at least as much as they do. Returns 1 if there is nothing to
/// compare. O(a + b).
pub fn fisher((a, n): (u64, u64), (b, m): (u64, u64)) -> f64 {
    if n == 0 || m == 0 {
        return 1.0;
    }
    let (a, b) = (a.min(n), b.min(m));
    let seen = a + b;
    let ln = |x: u64| ln_choose(n, x) + ln_choose(m, seen - x) - ln_choose(n + m, seen);
    let here = ln(a);
    // Sum over all 2×2 tables that are at most as likely as the observed table. The 1e-9 allows for rounding errors in ties.
    let p: f64 = (seen.saturating_sub(m)..=seen.min(n))
        .map(ln)
        .filter(|other| *other <= here + 1e-9)
        .map(f64::exp)
        .sum();
    p.min(1.0)
}

/// Returns the natural logarithm of the binomial coefficient of n and k.
fn ln_choose(n: u64, k: u64) -> f64 {
    (1..=k.min(n - k))
        .map(|i| ((n - k.min(n - k) + i) as f64 / i as f64).ln())
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wilsons_interval_is_the_published_one() {
        // Newcombe, "Two-sided confidence intervals for the single proportion", Stat. Med. 17 (1998), table I, method 3.
        for (seen, of, low, high) in [
            (81, 263, 0.2553, 0.3662),
            (15, 148, 0.0624, 0.1605),
            (0, 20, 0.0, 0.1611),
            (1, 29, 0.0061, 0.1718),
        ] {
            let got = wilson(seen, of);
            assert!((got.low - low).abs() < 5e-5, "{seen}/{of}: {got:?}");
            assert!((got.high - high).abs() < 5e-5, "{seen}/{of}: {got:?}");
        }
    }

    #[test]
    fn without_trials_the_interval_is_zero_to_one() {
        let none = wilson(0, 0);
        assert_eq!((none.low, none.high), (0.0, 1.0));
        assert_eq!(none.text(), "0/0");
        assert_eq!(wilson(5, 5).high, 1.0);
    }

    #[test]
    fn the_lady_tasting_tea() {
        assert!((fisher((3, 4), (1, 4)) - 34.0 / 70.0).abs() < 1e-12);
        assert!((fisher((4, 4), (0, 4)) - 2.0 / 70.0).abs() < 1e-12);
        assert_eq!(fisher((1, 1), (0, 0)), 1.0);
        assert!(fisher((0, 41), (6, 22)) < 0.002);
    }
}

//! Counts how often an event occurs in repeated tries, and reports that rate with a confidence interval.

use std::fmt;

/// How many of several tries showed an event.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Rate {
    /// How many tries showed the event.
    pub(crate) hits: u32,
    /// How many tries there were.
    pub(crate) tries: u32,
}

impl Rate {
    /// Adds a try.
    pub(crate) fn add(&mut self, hit: bool) {
        self.tries += 1;
        self.hits += u32::from(hit);
    }

    /// Returns the number of tries that all miss the event with at most this probability. The rate is Laplace's estimate.
    pub(crate) fn enough(self, risk: f64) -> u32 {
        let miss = f64::from(self.tries.saturating_sub(self.hits) + 1) / f64::from(self.tries + 2);
        risk.log(miss).ceil() as u32
    }

    /// Returns how often a file must run to show a bug with this rate.
    pub(crate) fn repeats(self) -> u32 {
        if self.hits == 0 || self.hits == self.tries.max(3) {
            1
        } else {
            self.enough(0.05).min(10)
        }
    }

    /// Returns the 95 % confidence interval of the true rate.
    pub(crate) fn interval(self) -> (f64, f64) {
        let interval = reports::across::wilson(self.hits.into(), self.tries.into());
        (interval.low, interval.high)
    }
}

/// Formats the rate: `3 of 20 tries (15 %; 95 % confidence: 5–36 %)`.
impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let percent = |share: f64| (share * 100.0).round() as u32;
        let (low, high) = self.interval();
        let word = if self.tries == 1 { "try" } else { "tries" };
        write!(f, "{} of {} {word}", self.hits, self.tries)?;
        if self.tries == 0 {
            return Ok(());
        }
        let share = f64::from(self.hits) / f64::from(self.tries);
        write!(
            f,
            " ({} %; 95 % confidence: {}–{} %)",
            percent(share),
            percent(low),
            percent(high)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rate(hits: u32, tries: u32) -> Rate {
        Rate { hits, tries }
    }

    #[test]
    fn the_interval_is_wilsons() {
        // As in Newcombe, "Two-sided confidence intervals for the single proportion" (1998), Table I, method 3.
        for (hits, tries, low, high) in [
            (81, 263, 0.2553, 0.3662),
            (15, 148, 0.0624, 0.1605),
            (0, 20, 0.0000, 0.1611),
            (1, 29, 0.0061, 0.1718),
        ] {
            let (a, b) = rate(hits, tries).interval();
            assert!((a - low).abs() < 5e-5, "{hits}/{tries}: {a}");
            assert!((b - high).abs() < 5e-5, "{hits}/{tries}: {b}");
        }
    }

    #[test]
    fn a_rate_is_printed_with_its_confidence_interval() {
        assert_eq!(
            rate(3, 20).to_string(),
            "3 of 20 tries (15 %; 95 % confidence: 5–36 %)"
        );
        assert_eq!(
            rate(1, 1).to_string(),
            "1 of 1 try (100 %; 95 % confidence: 21–100 %)"
        );
        assert_eq!(rate(0, 0).to_string(), "0 of 0 tries");
    }
}

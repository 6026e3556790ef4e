//! Counts how often an event occurs in repeated tries, and reports that rate with a confidence interval.
//!
//! This is also the one rule for tries. A single hit shows that a bug is there. Misses show that it is not only if they are
//! [enough](Rate::enough) for its rate, and only a try that could have shown the bug is a miss.

use std::fmt;

/// The accepted chance that a bug is there, and that all tries miss it.
pub const RISK: f64 = 0.05;
/// The number of hits from which a rate is estimated.
pub const HITS: u32 = 3;
/// The largest number of tries that any rate calls for.
pub const MOST: u32 = 50;
/// The number of tries in a row without a verdict after which no more are made.
pub const MOST_UNDECIDED: u32 = 3;

/// How many of several tries showed an event.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rate {
    /// How many tries showed the event.
    pub hits: u32,
    /// How many tries there were.
    pub tries: u32,
}

impl Rate {
    /// Adds a try.
    pub fn add(&mut self, hit: bool) {
        self.tries += 1;
        self.hits += u32::from(hit);
    }

    /// Returns the sum of two counts.
    pub fn and(self, other: Self) -> Self {
        Self {
            hits: self.hits + other.hits,
            tries: self.tries + other.tries,
        }
    }

    pub fn misses(self) -> u32 {
        self.tries.saturating_sub(self.hits)
    }

    /// Returns the chance that so many further tries all miss the event, by Laplace's rule of succession. It allows for the luck in
    /// a rate from few tries.
    pub fn chance_to_miss(self, tries: u32) -> f64 {
        let next = |made| f64::from(self.misses() + made + 1) / f64::from(self.tries + made + 2);
        (0..tries).map(next).product()
    }

    /// Returns the number of tries that all miss the event with at most this probability.
    pub fn enough(self, risk: f64) -> u32 {
        (1..MOST)
            .find(|it| self.chance_to_miss(*it) <= risk + f64::EPSILON)
            .unwrap_or(MOST)
    }

    /// Returns how often a file must run to show a bug with this rate. One run does for a bug that has come each time.
    pub fn repeats(self) -> u32 {
        match self.hits {
            _ if self.tries == 0 || self.hits == self.tries.max(HITS) => 1,
            // It has come in the run that found it.
            0 => self.and(Self { hits: 1, tries: 1 }).enough(RISK),
            _ => self.enough(RISK),
        }
    }

    /// Returns the line that a bug's file needs for that, if any.
    pub fn repeat_line(self) -> String {
        match self.repeats() {
            1 => String::new(),
            times => format!("repeat: {times}\n"),
        }
    }

    /// Returns the 95 % confidence interval of the true rate.
    pub fn interval(self) -> (f64, f64) {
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
    fn a_file_repeats_more_often_for_a_rare_or_barely_tried_bug() {
        let rates = [(5, 5), (2, 2), (1, 1), (3, 10), (0, 2), (1, 12)];
        assert_eq!(
            rates.map(|it| rate(it.0, it.1).repeats()),
            [1, 3, 5, 11, 12, 44]
        );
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

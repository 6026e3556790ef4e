//! Finds out in which unit a history of another program records its times, and converts them to nanoseconds. Jepsen writes
//! nanoseconds since the test began. Other recorders write what their language's clock returns.

use std::collections::BTreeMap;

use super::{Foreign, Kind};
use crate::Datum;

/// The nanoseconds in a second, and the parts into which [`Foreign::fraction`] divides a unit.
pub(super) const BILLION: i64 = 1_000_000_000;
/// The seconds since 1970 that are taken for a date: from 2001 to 2099.
const DATES: std::ops::Range<i64> = BILLION..4_100_000_000;
/// A usual call that lasts fewer nanoseconds than this has hardly crossed a network.
const SHORTEST: i64 = 50_000;
/// A usual call does not last more nanoseconds than this.
const LONGEST: i64 = 100 * BILLION;
/// The calls that succeed do not last more nanoseconds than this on average.
const LONGEST_MEAN: i64 = 10 * BILLION;

/// A unit of time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Unit {
    /// Nanoseconds, as in Jepsen.
    #[default]
    Nanoseconds,
    /// Microseconds.
    Microseconds,
    /// Milliseconds.
    Milliseconds,
    /// Seconds.
    Seconds,
}

use Unit::{Microseconds, Milliseconds, Nanoseconds, Seconds};

impl Unit {
    fn nanos(self) -> i64 {
        match self {
            Nanoseconds => 1,
            Microseconds => 1_000,
            Milliseconds => 1_000_000,
            Seconds => BILLION,
        }
    }

    /// Returns the symbol, such as `ms`.
    pub fn symbol(self) -> &'static str {
        match self {
            Nanoseconds => "ns",
            Microseconds => "us",
            Milliseconds => "ms",
            Seconds => "s",
        }
    }

    /// Returns the name, such as `milliseconds`.
    pub fn name(self) -> &'static str {
        match self {
            Nanoseconds => "nanoseconds",
            Microseconds => "microseconds",
            Milliseconds => "milliseconds",
            Seconds => "seconds",
        }
    }

    fn is_date(self, time: i64) -> bool {
        DATES.contains(&(time / (BILLION / self.nanos())))
    }
}

/// What the first ops of a history show of its clock.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Clock {
    /// The most likely unit.
    pub unit: Unit,
    /// The other units that fit the times.
    pub others: Vec<Unit>,
    /// The earliest time, as it is written; `None` if there are no times.
    pub earliest: Option<i64>,
}

impl Clock {
    /// Judges by the size of the times and by the length of the calls.
    pub(super) fn of(ops: impl Iterator<Item = Foreign>) -> Self {
        let (mut began, mut lengths) = (BTreeMap::new(), Vec::new());
        let (mut earliest, mut has_fractions) = (None::<i64>, false);
        let (mut succeeded, mut their_time) = (0i64, 0i64);
        for op in ops {
            let Some(time) = op.time.filter(|time| *time >= 0) else {
                continue;
            };
            earliest = Some(earliest.map_or(time, |known| known.min(time)));
            has_fractions |= op.fraction > 0;
            if let Some(before) = began.insert(op.caller, time)
                && op.kind != Kind::Invoke
            {
                lengths.push(time.saturating_sub(before));
                if op.kind == Kind::Ok {
                    succeeded += 1;
                    their_time = their_time.saturating_add(time.saturating_sub(before));
                }
            }
        }
        let Some(first) = earliest else {
            return Self::default();
        };
        lengths.sort_unstable();
        let usual = lengths.get(lengths.len() / 2).copied().unwrap_or(SHORTEST);
        let fits = |unit: &Unit| usual.saturating_mul(unit.nanos()) <= LONGEST;
        let all = [Nanoseconds, Microseconds, Milliseconds, Seconds].into_iter();
        let date = all.filter(|unit| unit.is_date(first)).find(fits);
        let (unit, others) = match date {
            // The clock of a machine that has run for some weeks has such times, too.
            Some(Microseconds) if usual >= SHORTEST => (Microseconds, vec![Nanoseconds]),
            Some(unit) => (unit, Vec::new()),
            None if has_fractions && fits(&Seconds) => (Seconds, vec![Milliseconds]),
            None if usual < SHORTEST => {
                let mean = their_time / succeeded.max(1);
                let mut others = vec![Milliseconds, Microseconds];
                others.retain(|unit| mean.saturating_mul(unit.nanos()) <= LONGEST_MEAN);
                (Nanoseconds, others)
            }
            None => (Nanoseconds, Vec::new()),
        };
        Self {
            unit,
            others,
            earliest,
        }
    }
}

/// Returns the whole part and the [fraction](Foreign::fraction) of a time. It is a number, a number in a string, or a date as in
/// RFC 3339, which becomes nanoseconds since 1970. A date without a zone is taken as UTC.
pub(super) fn time(datum: &Datum) -> (Option<i64>, u32) {
    match datum {
        Datum::Float(x) if x.is_finite() && *x >= 0.0 => {
            let billionths = (x.fract() * 1e9).round().min(999_999_999.0);
            (Some(*x as i64), billionths as u32)
        }
        Datum::Text(text) => {
            let date = || {
                let date = text.parse::<chrono::DateTime<chrono::FixedOffset>>();
                date.or_else(|_| format!("{text}Z").parse())
                    .ok()?
                    .timestamp_nanos_opt()
            };
            match text.parse().ok().or_else(date) {
                Some(whole) => (Some(whole), 0),
                None => time(&text.parse().map_or(Datum::Nil, Datum::Float)),
            }
        }
        Datum::Tagged(tagged) => time(&tagged.1),
        other => (other.as_int(), 0),
    }
}

/// Converts the time of an op to nanoseconds. If the history begins at a date, its times count from `earliest`.
/// Nanoseconds stay as they are, unless `earliest` `is_of_all` ops.
pub(super) fn convert(op: &mut Foreign, unit: Unit, earliest: Option<i64>, is_of_all: bool) {
    if unit == Nanoseconds && !is_of_all {
        return;
    }
    let zero = earliest.filter(|time| unit.is_date(*time)).unwrap_or(0);
    let part = i64::from(std::mem::take(&mut op.fraction)) * unit.nanos() / BILLION;
    op.time = op.time.filter(|time| *time >= 0).map(|time| {
        let whole = (time - zero).saturating_mul(unit.nanos());
        whole.saturating_add(part).max(0)
    });
}

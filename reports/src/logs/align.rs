//! Converts the timestamps in a node's log to times since the beginning of the run.
//!
//! The offset of a node's clock was measured when the node's logs were fetched. A fault may have shifted the clock for a part of
//! the run, and this additional offset was measured, too. A log line does not say whether it was written while the clock was
//! shifted. So this module converts each timestamp both with and without the additional offset. The lines of a log are in
//! chronological order, so the module picks the result that best fits the time of the previous line.

use history::Nanos;

use crate::FaultView;

/// The difference between a node's clock and the clock of the control node (the machine on which schism runs).
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NodeClock {
    /// The time by which the node's clock is ahead, in nanoseconds.
    pub offset: i64,
    /// The uncertainty of the measurement.
    pub uncertainty: Nanos,
}

impl NodeClock {
    /// Returns the offset, or 0 if the measurement cannot tell it from that.
    pub(super) fn error(self) -> i64 {
        match self.offset.unsigned_abs() > self.uncertainty.0 {
            true => self.offset,
            false => 0,
        }
    }
}

/// A part of a run in which a fault had changed a clock.
#[derive(Debug, Clone, Copy)]
struct Wrong {
    from: i64,
    until: i64,
    offset: i64,
}

/// The tolerance, in nanoseconds, by which a line's time may precede that of the previous line. Lines that several threads write
/// at the same time may be in the wrong order.
const JITTER: i64 = 20_000_000;

/// The alignment of one log with the time of the run.
pub(super) struct Alignment {
    /// The beginning of the run on the node's clock, in nanoseconds since 1970.
    shift: i64,
    wrong: Vec<Wrong>,
    last: Option<i64>,
}

impl Alignment {
    /// Creates the alignment for the log of a node. `zero` is the time on the control node's clock at the beginning of
    /// the run, in nanoseconds since 1970.
    pub(super) fn new(
        node: &str,
        zero: i64,
        clock: Option<NodeClock>,
        faults: &[FaultView],
    ) -> Self {
        let mut wrong = Vec::new();
        for fault in faults {
            let seen = fault.span.clocks.iter();
            for reading in seen.filter(|r| r.during && r.node == node && r.offset != 0) {
                wrong.push(Wrong {
                    from: signed(fault.span.began),
                    until: fault.span.healed.map_or(i64::MAX, signed),
                    offset: reading.offset,
                });
            }
        }
        Self {
            shift: zero.saturating_add(clock.map_or(0, NodeClock::error)),
            wrong,
            last: None,
        }
    }

    /// Returns the time at which a line was written, in nanoseconds since the run began, and whether the offset of a clock
    /// fault was subtracted. Call this method for each line, in the order of the log.
    pub(super) fn place(&mut self, stamp: i64) -> (i64, bool) {
        let plain = stamp.saturating_sub(self.shift);
        let last = self.last;
        // Ranks a candidate time; the lowest rank wins. Prefer a time that does not precede the previous line, and then the time
        // closest to that line. For the first line of a log, all candidates tie, so the uncorrected time wins.
        let strange =
            |at: i64| last.map(|last| (at < last.saturating_sub(JITTER), at.abs_diff(last)));
        let corrected = self.wrong.iter().filter_map(|wrong| {
            let at = plain.saturating_sub(wrong.offset);
            let within = wrong.from.saturating_sub(JITTER)..=wrong.until.saturating_add(JITTER);
            within.contains(&at).then_some((at, true))
        });
        let (at, by_fault) = std::iter::once((plain, false))
            .chain(corrected)
            .min_by_key(|(at, _)| strange(*at))
            .unwrap_or((plain, false));
        self.last = Some(at);
        (at, by_fault)
    }
}

fn signed(at: Nanos) -> i64 {
    i64::try_from(at.0).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000_000;

    #[test]
    fn the_offset_of_the_nodes_clock_is_subtracted() {
        let clock = NodeClock {
            offset: 2 * SECOND,
            uncertainty: Nanos(5),
        };
        let mut alignment = Alignment::new("n1", 100 * SECOND, Some(clock), &[]);
        assert_eq!(alignment.place(105 * SECOND), (3 * SECOND, false));
    }

    #[test]
    fn the_offset_of_a_clock_fault_is_subtracted_only_during_the_fault() {
        let mut alignment = Alignment::new("n1", 0, None, &[]);
        alignment.wrong.push(Wrong {
            from: 9 * SECOND,
            until: 11 * SECOND,
            offset: 20 * SECOND,
        });
        let placed: Vec<_> = [8, 29, 30, 12, 13]
            .map(|stamp| alignment.place(stamp * SECOND))
            .into_iter()
            .map(|(at, by_fault)| (at / SECOND, by_fault))
            .collect();
        let wanted = [(8, false), (9, true), (10, true), (12, false), (13, false)];
        assert_eq!(placed, wanted);
    }
}

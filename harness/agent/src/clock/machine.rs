//! Reads and sets the clock of a whole machine. The clock is described by the time of the boot according to it, which stays the same
//! while the clock runs, and which only a step changes. So the result does not depend on how long a command takes to start.

use std::ffi::OsString;

use rustix::time::{ClockId, Timespec, clock_gettime, clock_settime};

const SECOND: i64 = 1_000_000_000;
/// The largest error after the clock was set, in nanoseconds.
const EXACT: i64 = 500_000;
/// The number of tries. One fails if the process is interrupted between two calls to the kernel.
const TRIES: usize = 100;

/// Runs `schism node clock boot [NANOSECONDS]`.
pub(super) fn perform(args: &[OsString]) -> Result<String, String> {
    match args {
        [] => {}
        [time] => {
            let time = time.to_str().and_then(|it| it.parse().ok());
            set(time.ok_or("the time of the boot must be a number of nanoseconds")?)?;
        }
        _ => return Err("usage: schism node clock boot [NANOSECONDS]".to_owned()),
    }
    Ok(format!("{}\n", boot()))
}

fn read(clock: ClockId) -> i64 {
    let time = clock_gettime(clock);
    time.tv_sec * SECOND + time.tv_nsec
}

/// Returns the time of the boot, from the reading that was disturbed least.
fn boot() -> i64 {
    let reading = |_| {
        let [before, wall, after] =
            [ClockId::Boottime, ClockId::Realtime, ClockId::Boottime].map(read);
        (after - before, wall - i64::midpoint(before, after))
    };
    (0..TRIES).map(reading).min().unwrap_or_default().1
}

fn set(wanted: i64) -> Result<(), String> {
    for _ in 0..TRIES {
        let now = wanted.saturating_add(read(ClockId::Boottime));
        let time = Timespec {
            tv_sec: now.div_euclid(SECOND),
            tv_nsec: now.rem_euclid(SECOND),
        };
        clock_settime(ClockId::Realtime, time).map_err(|e| format!("cannot set the clock: {e}"))?;
        if (boot() - wanted).abs() <= EXACT {
            return Ok(());
        }
    }
    let off = (boot() - wanted) / 1000;
    Err(format!("the clock was set, but is off by {off} µs"))
}

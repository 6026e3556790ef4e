//! Stops a run in which no call succeeds. If all calls of the first seconds fail, including those made before any fault was
//! injected, the rest of the run would show nothing more.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use history::Nanos;
use output::ui::Ui;
use runner::{Counters, RunClock, StopToken};

/// How long the run waits for its first successful call. If the system's recovery time is longer, that time is used instead.
const FIRST_SUCCESS_TIMEOUT: Duration = Duration::from_secs(10);
/// The minimum time without faults at the start of the workload. If the first fault comes sooner, it could be the cause of the
/// failures, so the run is not stopped.
const LEAST_TIME_WITHOUT_FAULTS: Duration = Duration::from_secs(2);
/// How often the counters are read.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How many kinds of errors are listed.
const LISTED_ERRORS: usize = 3;

/// The time of the first fault. It is unset until a fault occurs.
pub(super) type FirstFault = Arc<OnceLock<Nanos>>;

/// Stops the workload if no call succeeds, and says why. Returns true if it did so.
pub(super) async fn monitor(
    counters: Counters,
    first_fault: FirstFault,
    recovers_within: Duration,
    clock: RunClock,
    stop: StopToken,
    ui: Arc<Ui>,
) -> bool {
    let enough = FIRST_SUCCESS_TIMEOUT.max(recovers_within);
    let began = clock.now();
    while clock.now().since(began) < enough {
        if counters.snapshot().outcomes.ok > 0 {
            return false;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let unharmed = first_fault
        .get()
        .is_none_or(|at| at.since(began) >= LEAST_TIME_WITHOUT_FAULTS);
    let snapshot = counters.snapshot();
    if !unharmed || snapshot.outcomes.ok > 0 || snapshot.errors.is_empty() {
        return false;
    }
    let mut errors: Vec<_> = snapshot.errors.iter().collect();
    errors.sort_by_key(|(_, error)| std::cmp::Reverse(error.count));
    let errors = errors.iter().take(LISTED_ERRORS).map(|(class, error)| {
        let example = match error.example.as_str() {
            "" => String::new(),
            example => format!(" ({example})"),
        };
        format!("{class} × {}{example}", error.count)
    });
    ui.warn(&format!(
        "no operation succeeded in the first {enough:?}, so the run stops now: {}",
        errors.collect::<Vec<_>>().join(", ")
    ));
    stop.stop();
    true
}
